import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { EtcdClient } from "../../../servers/etcd/client.ts";
import { GrpcError } from "../../../rpc/grpc/mod.ts";
import { raftService } from "./service.ts";
import type { Service } from "../../stack/service.ts";
import { Stack, type StackOptions } from "../../stack/stack.ts";
import { webConsole } from "../console/service.ts";

async function withStack(
  options: StackOptions,
  use: (at: { raft: Service; url: string; page: string }) => Promise<void>,
): Promise<void> {
  const { dataDir = await Deno.makeTempDir() } = options;
  const [raft, console] = [raftService({ port: 0 }), webConsole({ port: 0 })];
  const stack = new Stack([raft, console], { ...options, dataDir });
  await stack.start();
  try {
    await use({ raft, url: raft.endpoints[0]!.url, page: `${console.endpoints[0]!.url}raft` });
  } finally {
    await stack.stop();
    await Deno.remove(dataDir, { recursive: true });
  }
}

async function statusOf(url: string, init: RequestInit = {}): Promise<number> {
  const response = await fetch(url, init);
  await response.body?.cancel();
  return response.status;
}

ifAllowed.test("The Raft service serves with any two nodes, and is unhealthy with one", () =>
  withStack({}, async ({ raft, url, page }) => {
    const act = (action: string, node: string) =>
      statusOf(page, { method: "POST", body: new URLSearchParams({ action, node }) });
    await using client = await EtcdClient.connect(url, { timeoutMs: 30_000 });
    await client.put("a", "1");
    assertEquals(await act("stop", "1"), 204);
    assertEquals((await client.get("a"))?.text(), "1");
    await client.put("a", "2");
    await act("partition", "2");
    await assertRejects(() => raft.check!(), Error, "no quorum");
    await act("restart", "1");
    assertEquals((await client.get("a"))?.text(), "2");
    assertEquals([await act("stop", "4"), await act("melt", "1")], [400, 400]);
    await assertRejects(
      () => client.call("Cluster", "memberRemove", { ID: 2n }),
      GrpcError,
      "are fixed",
    );
  }));

ifAllowed.test("The Raft service asks for the stack's password, and refuses other sites", () =>
  withStack({ password: "open sesame" }, async ({ url, page }) => {
    const connect = (password: string, name = "root") =>
      EtcdClient.connect(url, { user: { name, password }, timeoutMs: 60_000 });
    await assertRejects(() => EtcdClient.connect(url), GrpcError, "user name is empty");
    await assertRejects(() => connect("wrong"), GrpcError, "authentication failed");
    await assertRejects(() => connect("open sesame", "ada"), GrpcError, "authentication failed");
    await using client = await connect("open sesame");
    assertEquals(await client.put("a", "1"), 2n);
    const post = (path: string, headers = {}) =>
      statusOf(`${url}/v3/${path}`, { method: "POST", headers, body: '{"key":"YQ=="}' });
    for (const path of ["kv/range", "watch", "cluster/member/list", "maintenance/snapshot"]) {
      assertEquals(
        [await post(path), await post(path, { authorization: "wrong" })],
        [400, 401],
        path,
      );
    }
    const authorization = `Basic ${btoa("ada:open sesame")}`;
    assertEquals(await post("kv/range", { authorization }), 200);
    assertEquals(await post("kv/range", { authorization, origin: "http://a.example" }), 403);
    assertEquals([await statusOf(`${url}/metrics`), await statusOf(`${page}/stats`)], [401, 401]);
  }));

ifAllowed.test("The Raft service starts from its backup with the same keys and revisions", () =>
  withStack({}, async ({ raft, url }) => {
    await using client = await EtcdClient.connect(url, { timeoutMs: 60_000 });
    for (const key of ["a", "b", "a"]) await client.put(key, key);
    const dataDir = await Deno.makeTempDir();
    await raft.backup!(`${dataDir}/raft`);
    await withStack({ dataDir }, async (restored) => {
      await restored.raft.verify!();
      await using other = await EtcdClient.connect(restored.url, { timeoutMs: 60_000 });
      assertEquals(await other.list({ prefix: "" }), await client.list({ prefix: "" }));
      assertEquals(await other.put("c", ""), 5n);
    });
  }));
