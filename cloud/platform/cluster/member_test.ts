// Slow: its tests start whole nodes.
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import * as fs from "node:fs";
import { dial } from "../../../_internal/net/dial.ts";
import {
  canMountSmallDisk,
  exposedPaths,
  fillDisk,
  onSmallDisk,
} from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { startRelay } from "../../../_internal/testing/relay.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { eventually } from "../../../_internal/testing/until.ts";
import { systemClock } from "../../../_internal/time.ts";
import { EtcdClient } from "../../../servers/etcd/client.ts";
import { EtcdServer } from "../../../servers/etcd/server.ts";
import { PlatformError } from "../platform_error.ts";
import { callNode, connectNode } from "./dial.ts";
import { createKeys } from "./identity.ts";
import { TestMembers } from "./_test_members.ts";
import type { ClusterMember } from "./member.ts";

async function votesOf({ etcd }: ClusterMember): Promise<string[]> {
  const { members } = await etcd.call("Cluster", "memberList", {}, {}, true);
  return members.map(({ name, isLearner }: { name: string; isLearner: boolean }) =>
    `${name}${isLearner ? " learns" : ""}`
  ).sort();
}

async function refused(promise: Promise<unknown>, code: string, text: string): Promise<void> {
  assertEquals((await assertRejects(() => promise, PlatformError, text)).code, code);
}

ifAllowed.test("openMember() remembers a node in a private folder, and refuses what contradicts it", async () => {
  await using members = new TestMembers();
  const first = await members.open({ settings: { driver: "process", httpPort: 0 } });
  const { folder } = first;
  first.remember({ httpPort: 8081 });
  const then = Array.from({ length: 512 }, (_, n) => {
    return { type: "put", key: `${first.prefix}apps/${n}`, value: "x" } as const;
  });
  await first.etcd.transaction({ then });
  await refused(members.open({ folder }), "in_use", "its node is running");
  await first.close();
  assertEquals(exposedPaths(folder), []);

  const other = await members.open();
  await refused(members.join(other, { folder }), "invalid_argument", "another cluster");
  await refused(members.open({ folder, name: "b" }), "invalid_argument", "it holds node-1");
  const etcd = { urls: ["http://127.0.0.1:1"] };
  await refused(members.open({ folder, etcd }), "invalid_argument", "its state is elsewhere");
  await refused(members.open({ hostnme: "a" } as never), "invalid_argument", '"hostname"');
  await refused(members.open({ hostname: "0.0.0.0" }), "invalid_argument", "--advertise");
  await refused(members.open({ name: "Node_1" }), "invalid_argument", "DNS label");
  await refused(members.open({ folder: `${folder}/tls` }), "invalid_argument", "empty folder");

  const again = await members.open({ folder, settings: { driver: undefined, cpus: 2 } });
  assertEquals(again.settings, { driver: "process", httpPort: 8081, cpus: 2 });
  for (const key of ["name", "address", "token", "secretKey", "etcdUrls"] as const) {
    assertEquals(again[key], first[key]);
  }
  assertEquals((await again.etcd.list({ prefix: `${again.prefix}apps/` })).length, 512);
  await again.close();

  fs.rmSync(`${folder}/etcd`, { recursive: true });
  await refused(members.open({ folder }), "failed", "etcd is gone");
  fs.writeFileSync(`${folder}/node.json`, `{"version":2}`);
  await refused(members.open({ folder }), "unsupported", "newer version");
});

ifAllowed.test("openMember() begins again after a first start that did not finish", async () => {
  await using members = new TestMembers();
  const keys = createKeys();
  const folder = members.newFolder();
  const load = async (etcd: EtcdClient) => {
    await etcd.put("half", "done");
    throw new Error("cut short");
  };
  await assertRejects(() => members.open({ folder, restore: { keys, load } }), Error, "cut short");
  assertEquals(await (await members.open({ folder })).etcd.get("half"), undefined);
});

ifAllowed.test("members join, vote from the third on, outlive the first and can be removed", async () => {
  await using members = new TestMembers();
  const one = await members.open();
  const two = await members.join(one);
  assertEquals(await votesOf(one), ["node-1", "node-2 learns"]);
  await two.etcd.put("by", "a learner");
  await two.close();
  assertEquals((await one.etcd.get("by"))?.text(), "a learner");
  const second = await members.open({ folder: two.folder });
  await refused(members.join(one, { name: "node-2" }), "in_use", "it is taken");
  const three = await members.join(second);
  await eventually(async () => (await votesOf(three)).join() === "node-1,node-2,node-3");
  assertEquals([three.token, three.secretKey], [one.token, one.secretKey]);

  three.handle("/echo/", (request) => new Response(request.body));
  const upload = new TransformStream<Uint8Array, Uint8Array>();
  const writer = upload.writable.getWriter();
  void writer.write(Uint8Array.of(1));
  const init = { method: "POST", body: upload.readable };
  const echo = (await one.fetch("node-3", three.address, "/echo/", init)).body!.getReader();
  assertEquals([...(await echo.read()).value!], [1]);
  await writer.close();
  assert((await echo.read()).done);
  await refused(one.fetch("node-2", three.address, "/echo/"), "unavailable", "Cannot connect");

  await refused(one.remove("node-1"), "invalid_argument", "its own API");
  await three.remove("node-1");
  assertEquals((await one.failure).code, "unauthorized");
  assertEquals([three.isNode("node-1"), three.isNode("node-2")], [false, true]);
  const late = await one.fetch("node-3", three.address, "/echo/");
  assertEquals([late.status, await late.text()], [403, "node-1 is not a node of this cluster\n"]);
  await using old = await EtcdClient.connect(three.etcdUrls, {
    tls: { caCerts: [one.tls.ca], cert: one.tls.cert, key: one.tls.key },
  });
  await assertRejects(() => old.get("by"), Error, "permission denied");
  await refused(members.join(three, { name: "node-1" }), "in_use", "was removed");

  await Promise.all([second.close(), three.close()]);
  const alone = await members.open({ folder: three.folder });
  assertEquals([alone.isNode("node-1"), alone.isNode("node-2")], [false, true]);
  assertEquals((await alone.etcd.get("by", { serializable: true }))?.text(), "a learner");
});

ifAllowed.test("a join that dies gives way to its next attempt, and the eleventh node is refused", async () => {
  await using members = new TestMembers();
  const one = await members.open();
  await using client = (await connectNode(one.address, { authorities: [one.tls.ca] })).client;
  const apply = async (fields: object) => {
    const node = { id: "0".repeat(16), host: "127.0.0.1", etcdPort: 0, peerPort: 0, ...fields };
    const init = { method: "POST", body: JSON.stringify(node) };
    return (await (await callNode(client, one.joinToken, "join", init)).json()).name;
  };
  assertEquals(await apply({ name: "web", port: 1 }), "web");
  const dead = { peerURLs: ["https://127.0.0.1:0"], isLearner: true };
  await one.etcd.call("Cluster", "memberAdd", dead);
  await members.join(one, { name: "web" });
  assertEquals(await votesOf(one), ["node-1", "web learns"]);
  const { peerPort } = JSON.parse(fs.readFileSync(`${one.folder}/node.json`, "utf8"));
  await refused(apply({ port: 1, peerPort }), "in_use", 'run "node remove node-1" first');
  await refused(apply({ port: "x" }), "invalid_argument", "port");
  await refused(apply({ port: 1, host: "node.example" }), "invalid_argument", "loopback");
  const names = await Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map((port) => apply({ port })));
  assertEquals(names.sort(), [2, 3, 4, 5, 6, 7, 8, 9].map((number) => `node-${number}`));
  await refused(members.join(one), "too_large", "at most 10 nodes");
  await one.etcd.put("quorum", "kept");
});

ifAllowed.test("discoveryEnv reads registrations and nothing else", async () => {
  await using members = new TestMembers();
  const { etcd, prefix, discoveryEnv: env, folder } = await members.open();
  await using _instance = await etcd.register("shop", "tcp://127.0.0.1:9000");
  const tls = { caCerts: [env.DISCOVERY_CA!], cert: env.DISCOVERY_CERT!, key: env.DISCOVERY_KEY! };
  await using replica = await EtcdClient.connect(env.DISCOVERY_ENDPOINTS!, { tls });
  for await (const found of replica.resolver("shop").watch(new AbortController().signal)) {
    assertEquals(found, [{ url: "tcp://127.0.0.1:9000" }]);
    break;
  }
  for (
    const call of [
      () => replica.list({ prefix }),
      () => replica.put("shop/x", "y"),
      () => replica.transaction({ then: [{ type: "delete", key: { prefix: "shop/" } }] }),
      () => replica.lease(),
      () => replica.call("KV", "compact", { revision: 2n }),
    ]
  ) await assertRejects(call, Error, "permission denied");

  const { peerPort } = JSON.parse(fs.readFileSync(`${folder}/node.json`, "utf8"));

  const peer = await dial({ hostname: "127.0.0.1", port: peerPort }, { tls });
  await peer.write(new TextEncoder().encode("GET /raft/members HTTP/1.1\r\nHost: a\r\n\r\n"));
  const response = new Uint8Array(12);
  await peer.read(response);
  peer.close();
  assertStringIncludes(new TextDecoder().decode(response), " 403");
});

ifAllowed.test("members keep their state in an existing etcd, and open while it is down", async () => {
  await using members = new TestMembers();
  const server = await EtcdServer.start({ port: 0 });
  const etcd = { urls: [server.url] };
  const one = await members.open({ etcd });
  const two = await members.join(one);
  await refused(members.open({ etcd }), "in_use", "--etcd-prefix");
  assertEquals((await members.open({ etcd: { ...etcd, prefix: "/b/" } })).name, "node-1");
  assertEquals(two.discoveryEnv, { DISCOVERY_ENDPOINTS: server.url });
  await one.remove("node-2");
  assertEquals((await two.failure).code, "unauthorized");
  await two.close();
  await refused(members.open({ folder: two.folder }), "unauthorized", "has been removed");
  await one.close();
  await server.close();
  assertEquals((await members.open({ folder: one.folder })).etcdUrls, etcd.urls);
});

Deno.test({
  name: "the sixth node is a client, and takes the seat of a removed one (soak)",
  ignore: !IS_SOAK,
}, async () => {
  await using members = new TestMembers();
  const all = [await members.open()];
  all.push(...await Promise.all([2, 3, 4, 5].map(() => members.join(all[0]!))));
  all.push(await members.join(all.at(-1)!));
  const [one, six] = [all[0]!, all[5]!];
  await eventually(async () =>
    (await votesOf(six)).join() === "node-1,node-2,node-3,node-4,node-5"
  );
  assertEquals(six.etcdUrls.length, 5);
  await one.close();
  await eventually(() => six.etcd.put("without", "node-1"));
  await six.remove("node-1");
  const returned = await members.open({ folder: one.folder });
  assertEquals((await returned.failure).code, "unauthorized");
  await eventually(async () =>
    (await votesOf(six)).join() === "node-2,node-3,node-4,node-5,node-6"
  );
  assertEquals(six.etcdUrls.length, 1);
});

Deno.test(
  { name: "a member leaves a silent endpoint of an etcd with TLS (soak)", ignore: !IS_SOAK },
  async () => {
    await using members = new TestMembers();
    const { etcdUrls: [url], tls } = await members.open();
    await using relay = await startRelay(Number(new URL(url!).port));
    const urls = [`https://127.0.0.1:${relay.port}`, url!];
    const { etcd } = await members.open({ etcd: { urls, ...tls, prefix: "/guest/" } });
    assertEquals(etcd.endpoint, urls[0]);
    relay.stall();
    const startMs = systemClock.monotonic();
    await etcd.get("a", { timeoutMs: 60_000 });
    assertEquals(etcd.endpoint, url);
    console.log(`Left after ${Math.round(systemClock.monotonic() - startMs)} ms`);
  },
);

const FULL_DISK = "a member with a full disk uses the others, and then its own again (soak)";

Deno.test(
  { name: FULL_DISK, ignore: !IS_SOAK || !canMountSmallDisk() },
  () =>
    onSmallDisk(FULL_DISK, async (disk) => {
      await using members = new TestMembers();
      let one = await members.open({ folder: `${disk}/node` });
      const own = one.etcdUrls.join();
      const [two] = [await members.join(one), await members.join(one)];
      {
        using _full = fillDisk(disk);
        await eventually(async () => {
          await two.etcd.put("large", new Uint8Array(2 ** 20));
          return one.etcdUrls.join() !== own;
        });
        await eventually(() => one.etcd.put("while", "full"));
        await one.close();
        one = await members.open({ folder: one.folder });
      }
      await eventually(() => one.etcdUrls.join() === own);
      assertEquals((await one.etcd.get("while"))?.text(), "full");
    }),
);

ifAllowed.test("A token that is rotated is replaced on every node, also on one that was down", async () => {
  await using members = new TestMembers();
  const first = await members.open();
  const second = await members.join(first);
  const { token: old, joinToken: oldJoin } = first;
  const call = async (member: ClusterMember, token: string, path: string, method = "POST") => {
    await using client =
      (await connectNode(member.address, { authorities: [first.tls.ca] })).client;
    return await (await callNode(client, token, path, { method })).text();
  };
  const joining = JSON.parse(await call(first, old, "token?join"));
  assertEquals([joining.behind, second.joinToken, second.token], [[], joining.token, old]);
  await refused(
    members.open({ join: { url: second.address, token: oldJoin } }),
    "unauthorized",
    "join token is wrong",
  );

  await second.close();
  const { token, behind } = JSON.parse(await call(first, old, "token"));
  assertEquals(behind, ["node-2"]);
  await refused(call(first, old, "join-token", "GET"), "unauthorized", "missing or wrong");
  const back = await members.open({ folder: second.folder });
  await eventually(() => back.token === token);
  assertEquals(await call(back, token, "join-token", "GET"), joining.token);
  assertEquals(fs.readFileSync(`${back.folder}/token`, "utf8"), `${token}\n`);
  assert(
    !(await first.etcd.list({ prefix: first.prefix })).some((entry) =>
      entry.text().includes(token)
    ),
  );
});
