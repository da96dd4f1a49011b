import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as fs from "node:fs";
import { exposedPaths, temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { succeeds } from "../../../_internal/testing/programs.ts";
import { listenSync } from "../../../_internal/net/listen.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { eventually } from "../../../_internal/testing/until.ts";
import { Http2Client } from "../../../web/http2/mod.ts";
import { PlatformClient } from "../platform_client.ts";
import { readNodeFile } from "./folder.ts";
import { isRunning } from "./_node_process.ts";
import { CLI, execute, FREE_PORTS, output, writeApplication } from "./_test_commands.ts";

const platform = (...args: string[]) => output(...CLI, ...args);
const pidOf = (folder: string) => Number(fs.readFileSync(`${folder}/node.lock`, "utf8"));

/** A temporary folder whose nodes are stopped at the end. */
function workFolder(): AsyncDisposable & { path: string } {
  const root = temporaryFolder();
  return {
    path: root.path,
    async [Symbol.asyncDispose]() {
      for (const name of fs.readdirSync(root.path)) {
        const path = `${root.path}/${name}`;
        if (fs.existsSync(`${path}/node.json`)) await execute([...CLI, "stop", "--data", path]);
      }
      root[Symbol.dispose]();
    },
  };
}

/** Asks the replica of `shop` directly, so that it can be asked while its node is down. */
async function replicaOf(data: string): Promise<() => Promise<unknown[]>> {
  await using client = await PlatformClient.connect({ data });
  const ready = async () =>
    (await client.status()).apps[0]?.replicas.find(({ state }) => state === "ready");
  await eventually(ready);
  const { address } = (await ready())!;
  return async () => {
    await using replica = await Http2Client.connect(`http://${address}`);
    return await (await replica.fetch("/")).json();
  };
}

function needing(program: string, flag: string, name: string): { name: string; ignore: boolean } {
  const ignore = !succeeds(program, flag);
  return { name: ignore ? `${name} (needs ${program})` : name, ignore };
}

ifAllowed.test("init starts a node that other programs can use, and stop ends it", async (t) => {
  await using work = workFolder();
  const data = `${work.path}/my cluster`;
  assertMatch(
    await platform("init", "--data", data, ...FREE_PORTS, "--label=zone=a", "--memory=1gb"),
    /^Cluster initialized.\n {2}API server: localhost:\d+\n {2}Scheduler: running\n {2}Controller: running\n {2}etcd \(raft\): localhost:\d+\n/,
  );
  const { port, etcdPort, keys } = readNodeFile(data)!;
  {
    await using client = await PlatformClient.connect({ data });
    const [{ labels, memoryBytes }] = (await client.status()).nodes as [never];
    assertEquals([labels, memoryBytes], [{ zone: "a" }, 2 ** 30]);
  }

  await t.step({
    ...needing("etcdctl", "version", "etcdctl"),
    async fn() {
      const limits = ["--dial-timeout=2m", "--command-timeout=2m"];
      const etcdctl = ["etcdctl", `--endpoints=https://localhost:${etcdPort}`, ...limits];
      const files = { cacert: "ca", cert: "node", key: "node-key" };
      const tls = Object.entries(files).map(([flag, file]) => `--${flag}=${data}/tls/${file}.pem`);
      assertStringIncludes(await output(...etcdctl, ...tls, "member", "list"), "started, node-1");
      const listing = ["get", "--prefix", "--keys-only", "/groundwork/nodes/"];
      assertEquals(
        (await output(...etcdctl, ...tls, ...listing)).trim(),
        "/groundwork/nodes/node-1",
      );
    },
  });
  await t.step({
    ...needing("grpcurl", "-version", "grpcurl"),
    async fn() {
      const token = ["-H", `authorization: Bearer ${keys.token}`];
      for (const way of [["-plaintext"], ["-cacert", `${data}/tls/ca.pem`]]) {
        const list = [...way, `localhost:${port}`, "list"];
        assertMatch(await output("grpcurl", ...token, ...list), /Platform/);
        assertStringIncludes((await execute(["grpcurl", ...list])).text, "Unauthenticated");
      }
    },
  });

  assertEquals(await platform("stop", "--data", data), "Stopped node-1.\n");
  assertEquals([isRunning(data), exposedPaths(data)], [false, []]);
  const log = fs.readFileSync(`${data}/node.log`, "utf8");
  assertStringIncludes(log, "the node has stopped");
  assert(!log.includes(keys.token));
});

ifAllowed.test({
  name: "replicas outlive an upgrade and a kill, and come back from a backup (soak)",
  ignore: !IS_SOAK,
}, async () => {
  await using work = workFolder();
  const [data, copy, file] = [`${work.path}/one`, `${work.path}/copy`, `${work.path}/backup`];
  await platform("init", "--data", data, ...FREE_PORTS);
  fs.writeFileSync(`${work.path}/secret`, "hello");
  const secret = `--secret=greeting=@${work.path}/secret`;
  await platform("deploy", "shop", "--data", data, secret, ...writeApplication(`${work.path}/app`));
  const ask = await replicaOf(data);
  const first = await ask();
  assertMatch(await platform("backup", file, "--data", data), /1 artifact.*\n.*It has 0 volumes/);
  assertEquals(exposedPaths(file), []);
  assertStringIncludes((await execute([...CLI, "backup", file, "--data", data])).text, "it exists");
  const changed = await execute([...CLI, "init", "--data", data, "--cpus=1"]);
  assertEquals([changed.code, /is running/.test(changed.text)], [1, true]);

  await platform("stop", "--keep-replicas", "--data", data);
  assertEquals(await ask(), first);
  assertMatch(await platform("init", "--data", data), /^Started node-1\./);
  Deno.kill(pidOf(data), "SIGTERM");
  await eventually(() => !isRunning(data));
  await platform("init", "--data", data);
  assertEquals(await (await replicaOf(data))(), first);
  Deno.kill(pidOf(data), "SIGKILL");
  await eventually(() => !isRunning(data));
  // The ID of a process that has ended may be anybody's by now.
  fs.writeFileSync(`${data}/node.lock`, `${Deno.pid}\n`);
  assertEquals(
    await platform("stop", "--data", data),
    "node-1 was not running; stopped its replicas.\n",
  );
  assertEquals(await ask().catch(() => "gone"), "gone");

  assertEquals((await execute([...CLI, "restore", file, "--data", data])).code, 1);
  await platform("restore", file, "--data", copy, ...FREE_PORTS);
  await platform("init", "--data", copy);
  const [name, , greeting] = await (await replicaOf(copy))();
  assertEquals([name, greeting], ["shop-1", "hello"]);
});

ifAllowed.test(
  "init --nodes 3 starts the dead ones again (soak)",
  { ignore: !IS_SOAK },
  async () => {
    await using work = workFolder();
    const data = `${work.path}/three`;
    assertMatch(
      await platform("init", "--data", data, "--nodes=3", ...FREE_PORTS),
      /node-2.*node-3/s,
    );
    await platform("node", "failure", "node-1", "--data", data);
    await eventually(() => !isRunning(data));
    const states = async () => {
      await using client = await PlatformClient.connect({ data });
      return (await client.status()).nodes.map(({ state }) => state).join();
    };
    assertEquals(await states(), "lost,healthy,healthy");
    assertMatch(await platform("init", "--data", data), /^Started node-1\.\n/);
    await eventually(async () => await states() === "healthy,healthy,healthy");
    const { settings } = readNodeFile(data)!;
    Deno.kill(pidOf(`${data}/node-3`), "SIGKILL");
    await eventually(() => !isRunning(`${data}/node-3`));
    assertMatch(
      await platform("init", "--data", data, "--nodes=3", ...FREE_PORTS),
      /^node-1 is running already\.\nStarted node-3/,
    );
    assertMatch(await platform("stop", "--data", data), /^(?:Stopped node-\d\.\n){3}$/);
    await platform("init", "--data", data, ...FREE_PORTS);
    assertEquals(readNodeFile(data)!.settings, settings);
    await eventually(async () => await states() === "healthy,healthy,healthy");

    await platform("node", "drain", "node-1", "--data", data);
    await platform("node", "remove", "node-1", "--data", data);
    await eventually(() => !isRunning(data));
    await platform("stop", "--data", data);
    await platform("init", "--data", data);
    await eventually(async () => await states() === "healthy,healthy");
  },
);

const WITH_ETCD = needing("etcd", "--version", "nodes keep their state in a real etcd");

ifAllowed.test({ ...WITH_ETCD, ignore: WITH_ETCD.ignore || !IS_SOAK }, async () => {
  const ports = [0, 0].map((port) => listenSync({ port }, () => {}));
  const [url, peerUrl] = ports.map(({ port }) => `http://127.0.0.1:${port}`);
  await Promise.all(ports.map((listener) => listener.close()));
  using state = temporaryFolder();
  await using _etcd = new Deno.Command("etcd", {
    args: [
      `--data-dir=${state.path}/etcd`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${peerUrl}`,
    ],
    stdout: "null",
    stderr: "null",
  }).spawn();
  await using work = workFolder();
  const [one, two] = [`${work.path}/one`, `${work.path}/two`];
  const free = ["--port=0", "--http-port=0"];
  assertMatch(await platform("init", "--data", one, "--etcd", url!, ...free), /etcd \(external\)/);
  const server = `127.0.0.1:${readNodeFile(one)!.port}`;
  const joined = platform(
    "join",
    server,
    `--password-file=${one}/join-token`,
    "--data",
    two,
    ...free,
  );
  assertMatch(await joined, /^Joined as node-2\./);
  const remote = ["--server", server, `--password-file=${two}/token`];
  await platform(
    "deploy",
    "shop",
    ...remote,
    "--replicas=2",
    ...writeApplication(`${work.path}/app`),
  );
  assertMatch(await platform("backup", `${work.path}/backup`, ...remote), /1 artifact/);
  await platform("node", "failure", "node-1", "--data", two);
  const { apps } = JSON.parse(await platform("status", "--json", "--data", two));
  assertEquals([apps[0].ready, fs.existsSync(`${one}/etcd`)], [2, false]);
});

ifAllowed.test({
  name:
    "exec passes streams on, and volumes and secrets come back from a backup with new keys (soak)",
  ignore: Deno.build.os === "windows",
}, async () => {
  await using work = workFolder();
  const [data, copy, file] = [`${work.path}/one`, `${work.path}/copy`, `${work.path}/backup`];
  await platform("init", "--data", data, ...FREE_PORTS);
  fs.mkdirSync(`${work.path}/app`);
  fs.writeFileSync(`${work.path}/app/secret`, "hello");
  await platform(
    ...[
      "deploy",
      "db",
      "--data",
      data,
      "--dir",
      `${work.path}/app`,
      "--worker",
      "--volume=rows:rows",
    ],
    ...[`--secret=key=@${work.path}/app/secret`, "--monitor=0", "--settle=0", "--", "sleep", "600"],
  );
  const exec = (
    data: string,
    script: string,
  ) => [...CLI, "exec", "db", "--data", data, "--", "sh", "-c", script];
  const piped = ["sh", "-c", 'head -c 3000000 /dev/zero | "$@"', "sh"];
  assertEquals(await execute([...piped, ...exec(data, "cat > rows/a; echo oh >&2; exit 3")]), {
    code: 3,
    text: "oh\n",
  });
  assertMatch(await platform("backup", file, "--data", data), /It has 1 volume\./);
  const restore = [...CLI, "volume", "restore", "rows", file, "--data", data];
  assertMatch((await execute(restore)).text, /rows exists/);
  await platform("stop", "--data", data);

  await platform("restore", file, "--new-keys", "--data", copy, ...FREE_PORTS);
  const [before, after] = [data, copy].map((folder) =>
    Object.values(readNodeFile(folder)!.keys).map((it) => JSON.stringify(it))
  );
  assertEquals(after!.filter((key) => before!.includes(key)), []);
  await platform("init", "--data", copy);
  const read = exec(copy, "echo $(wc -c < rows/a) $(cat $SECRETS_DIR/key)");
  assertEquals(await eventually(() => output(...read)), "3000000 hello\n");
});
