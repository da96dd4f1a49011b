// Slow: its tests start whole nodes.
/** The commands of the command line against whole nodes in this process, whose replicas are shell commands. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { runCommands } from "../../../_internal/cli/run_commands.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { PlatformNode } from "../_node.ts";
import { capture, memoryFolder, replace, setVariable } from "../_test_stubs.ts";
import { COMMANDS } from "../cli.ts";
import { Platform } from "../platform.ts";
import { PlatformClient } from "../platform_client.ts";
import { PlatformError } from "../platform_error.ts";
import { readNodeFile } from "./folder.ts";
import { FREE_PORTS } from "./_test_commands.ts";
import { clusterCommands } from "./commands.ts";

const ignore = Deno.build.os !== "linux", NEVER = new AbortController().signal;
const QUICK = { worker: true, settleMs: 0, monitorMs: 0 }, PATIENT_MS = 3_600_000;

async function command(...words: string[]): Promise<string> {
  return (await capture(() => runCommands(COMMANDS, words, NEVER))).join("\n");
}

/** Runs `serve` until it is ready, and returns what it has printed and the promise of its exit code. */
async function serve(...words: string[]): Promise<{ text: string; ended: Promise<number> }> {
  using stack = new DisposableStack();
  const printed = Promise.withResolvers<string>();
  replace(stack, console, "log", printed.resolve);
  const commands = clusterCommands((member) => PlatformNode.start(member));
  const ended = runCommands({ ...COMMANDS, commands }, ["serve", ...words], NEVER);
  return { text: await Promise.race([printed.promise, ended.then(String)]), ended };
}

ifAllowed.test("A node is served, used, saved, stopped and restored", { ignore }, async () => {
  using folder = memoryFolder(), stack = new DisposableStack();
  const { path } = folder, data = `--data=${path}/node`, restored = `--data=${path}/restored`;
  await using _stop = {
    [Symbol.asyncDispose]: async () =>
      void [await command("stop", data), await command("stop", restored)],
  };
  const first = await serve(data, ...FREE_PORTS, "--node-timeout=1h", "--label=a=b");
  assertMatch(
    first.text,
    /^Cluster initialized\.\n {2}API server: localhost:\d+\n {2}Scheduler: running\n.*\n {2}etcd \(raft\): /,
  );
  const { keys, port } = readNodeFile(`${path}/node`)!;
  assertEquals(
    await command("init", data, ...FREE_PORTS, "--label=a=b"),
    "node-1 is running already.",
  );
  for (const change of ["--cpus=1", "--name=other", "--node-timeout=9s", "--foreground"]) {
    assertMatch(await command("init", data, change), /^! The node of .* is running/, change);
  }
  assertEquals([await command("token", data), await command("token", data, "--join")], [
    keys.token,
    keys.joinToken,
  ]);
  Deno.writeTextFileSync(`${path}/token`, keys.token, { mode: 0o600 });
  const remote = [`--server=127.0.0.1:${port}`, `--password-file=${path}/token`];
  assertEquals(await command("token", ...remote, "--join"), keys.joinToken);
  assertEquals(
    await command("token", data, "--join", "--rotate"),
    readNodeFile(`${path}/node`)!.keys.joinToken,
  );

  Deno.mkdirSync(`${path}/app`);
  Deno.writeTextFileSync(
    `${path}/app/main`,
    `cat "$SECRETS_DIR/key" > data/key; echo up; exec sleep 600`,
  );
  await using client = await PlatformClient.connect({ data: `${path}/node` });
  const progress: string[] = [];
  await client.deploy([{
    ...QUICK,
    name: "db",
    source: { kind: "folder", path: `${path}/app` },
    command: ["sh", "main"],
    secrets: [{ name: "key", value: new TextEncoder().encode("hidden") }],
    volumes: [{ name: "data", target: "data" }],
  }], { progress: (line) => void progress.push(line) });
  assertEquals([progress[0], progress.at(-1)], ["Deploying db...", "  db: 1 running"]);
  for await (const { text } of client.logs("db", { follow: true })) if (text === "up") break;
  const [release] = await client.releases("db");
  assertEquals([release!.secrets, Object.keys(release!.artifact).sort()], [[{ name: "key" }], [
    "digest",
    "kind",
    "name",
    "sizeBytes",
  ]]);
  const { nodes: [node] } = await client.status();
  assertEquals([node!.isLeader, node!.labels, node!.replicas], [true, { a: "b" }, 1]);
  assertEquals((await client.events("node-1"))[0]!.message, "Joined the cluster");
  assertEquals((await client.metrics("db")).map(({ ready }) => ready), [1]);
  for (
    const [call, code, message] of [
      [() => client.releases("none"), "not_found", "There is no application"],
      [() => client.scale("none", 1), "not_found", "There is no application"],
      [() => client.restart(1 as never), "invalid_argument", "name"],
      [() => client.removeVolume("data"), "in_use", "db uses it"],
      [() => client.removeNode("none"), "not_found", "There is no node"],
      [() => client.failNode("node-1"), "invalid_argument", "the only node that is alive"],
      [() => client.profile("db-1", { durationMs: 1 }), "unsupported", "does not run Deno"],
      [
        () => client.deploy([{ name: "a", source: { kind: "image", reference: "a" } }]),
        "unsupported",
        "No node runs images",
      ],
      [() => Array.fromAsync(client.logs("none")), "not_found", "There is no application"],
    ] as const
  ) assertEquals((await assertRejects(call, PlatformError, message)).code, code);
  for (
    const [route, status] of [["/console/", 200], ["/metrics", 200], ["/git/A.git", 404], [
      "/other",
      404,
    ]] as const
  ) {
    const response = await fetch(client.apiUrl + route, {
      headers: { authorization: `Bearer ${keys.token}` },
    });
    await response.text();
    assertEquals(response.status, status, route);
  }
  const written = { stdout: "", stderr: "" };
  replace(stack, Deno.stdin, "read", () => Promise.resolve(null));
  for (const name of ["stdout", "stderr"] as const) {
    replace(stack, Deno[name], "isTerminal", () => false);
    replace(stack, Deno[name], "write", (bytes: Uint8Array) => {
      written[name] += new TextDecoder().decode(bytes);
      return Promise.resolve(bytes.length);
    });
  }
  assertEquals(
    await command("exec", data, "db", "--", "sh", "-c", "cat data/key; echo e >&2; exit 3"),
    "[exit 3]",
  );
  assertEquals(written, { stdout: "hidden", stderr: "e\n" });

  assertMatch(await command("backup", data, `${path}/none/file`), /its folder does not exist/);
  assertMatch(
    await command("backup", data, `${path}/file`),
    /^Saved \d+ keys and 1 artifact to .*\n.*It has 1 volume\.$/,
  );
  assertMatch(await command("backup", data, `${path}/file`), /it exists/);
  assertMatch(
    await command("volume", "restore", data, "other", `${path}/file`),
    /has no volume "other"/,
  );
  assertMatch(await command("volume", "restore", data, "data", `${path}/file`), /data exists/);
  await client.close();
  assertEquals([await command("stop", data, "--keep-replicas"), await first.ended], [
    "Stopped node-1; its replicas keep running.",
    0,
  ]);
  assertEquals(await command("stop", data, "--keep-replicas"), "node-1 was not running.");
  assertEquals(await command("stop", data), "node-1 was not running; stopped its replicas.");
  assertMatch(
    await command("install", data, "--print", "--format=systemd"),
    /^ExecStart=.* --foreground"?$/m,
  );

  assertMatch(
    await command("restore", restored, ...FREE_PORTS, "--new-keys", `${path}/file`),
    /^Restored the cluster .*\nStart it with .*$/,
  );
  assert(readNodeFile(`${path}/restored`)!.keys.token !== keys.token);
  Deno.writeTextFileSync(`${path}/restored/volumes/data/key`, "");
  const second = await serve(restored);
  assertMatch(second.text, /^Started node-1\.\n {2}API server: .*\n {2}etcd/);
  await until(() => Deno.readTextFileSync(`${path}/restored/volumes/data/key`) === "hidden");
  assertEquals([await command("stop", restored), await second.ended], ["Stopped node-1.", 0]);
});

ifAllowed.test(
  "`Platform` runs commands, and replaces the replicas of a node that fails",
  { ignore },
  async () => {
    using folder = memoryFolder(), nodesFolder = memoryFolder(), stack = new DisposableStack();
    setVariable(stack, "TMPDIR", nodesFolder.path);
    Deno.writeTextFileSync(`${folder.path}/note`, "original\n");
    await using platform = await Platform.start({ nodes: 2, nodeTimeoutMs: PATIENT_MS });
    const source = { kind: "folder", path: folder.path } as const, lines: string[] = [];
    const progress = (line: string) => void lines.push(line);
    await platform.deploy([
      { ...QUICK, name: "mail", source, command: ["sleep", "600"], replicas: 2 },
      { ...QUICK, name: "web", source, command: ["false"], replicas: 0, worker: false },
    ]);
    assertMatch(await platform.urlOf("web"), /^http:\/\/127\./);
    await assertRejects(() => platform.urlOf("mail"), PlatformError, "that listens");
    const health = await fetch(`${platform.url}/_platform/health`);
    assertEquals([health.status, await health.text()], [200, ""]);
    assertEquals([
      await platform.run("mail", ["sh", "-c", "cat note; exit 4"], { progress }),
      lines.splice(0),
    ], [4, ["original"]]);
    await assertRejects(
      () => platform.removeNode("node-1"),
      PlatformError,
      "drain or stop it first",
    );
    await platform.failNode("node-2", { progress });
    assertMatch(lines.join("\n"), /mail-\d → node-1/);
    await platform.removeNode("node-2");
    await platform.remove("mail");
    const { nodes, apps } = await platform.status();
    assertEquals([...nodes, ...apps].map(({ name }) => name), ["node-1", "web"]);
  },
);

ifAllowed.test("`serve` refuses a setting that no node starts with, before the folder remembers it", async () => {
  using folder = memoryFolder();
  for (
    const [option, word] of [["--label=name=a", "labels"], ["--node-timeout=2h", "nodeTimeoutMs"], [
      "--trusted-proxy=a",
      "trustedProxies",
    ]]
  ) {
    assertMatch(
      await command("serve", `--data=${folder.path}`, ...FREE_PORTS, option!),
      new RegExp(word!),
    );
    assertEquals([...Deno.readDirSync(folder.path)], []);
  }
});

ifAllowed.test("No release gets the file of a `--secret`", { ignore }, async () => {
  using folder = memoryFolder();
  const app = `${folder.path}/app`, data = `--data=${folder.path}/node`;
  await serve(data, ...FREE_PORTS, "--node-timeout=1h");
  await using _stop = { [Symbol.asyncDispose]: async () => void await command("stop", data) };
  await using client = await PlatformClient.connect({ data: `${folder.path}/node` });
  Deno.mkdirSync(app);
  Deno.writeTextFileSync(`${app}/main`, 'echo $(ls) $(cat "$SECRETS_DIR/key"); exec sleep 600');
  Deno.writeTextFileSync(`${app}/password`, "hidden");
  const quick = ["--worker", "--monitor=0", "--settle=0", "--", "sh", "main"];
  const deploy = (name: string, ...more: string[]) =>
    command("deploy", name, data, `--dir=${app}`, ...more, ...quick);

  await deploy("shop", `--secret=key=@${app}/password`);
  for await (const { text } of client.logs("shop", { follow: true })) {
    assertEquals(text, "main hidden");
    break;
  }

  for (const name of ["shop", "other"]) {
    assertMatch(await deploy(name), /"password" holds the secret key of shop.*\.dockerignore/s);
  }
  assertEquals((await client.releases("shop")).length, 1);

  Deno.writeTextFileSync(`${app}/.dockerignore`, "password");
  await deploy("shop");
  assertEquals((await client.releases("shop")).length, 2);
});
