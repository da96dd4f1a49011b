/** The commands that start nodes in the background. A shell script takes the place of Deno, and so of each node. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import process from "node:process";
import { runCommands } from "../../../_internal/cli/run_commands.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import { capture, replace, setVariable } from "../_test_stubs.ts";
import { textOf } from "../host/files.ts";
import { send } from "../host/process_table.ts";
import { PlatformError } from "../platform_error.ts";
import { ownFolder } from "./folder.ts";
import { createKeys } from "./identity.ts";
import { stopNode } from "./_node_process.ts";
import { clusterCommands } from "./commands.ts";

const ignore = Deno.build.os === "windows";
const NEVER = new AbortController().signal;
const KEYS = createKeys();
const NODE = `#!/bin/sh
read -r options; echo "$options" > options
[ -e node.json ] || cp "\${0%/*}/template" node.json
echo '{"name":"'\${PWD##*/}'","address":"127.0.0.1:1","etcdUrls":["https://a:2"],"httpUrl":"http://a:3"}'`;

class Machine implements AsyncDisposable {
  readonly stack = new DisposableStack();
  readonly #root = this.stack.use(temporaryFolder()).path;
  readonly folder = `${this.#root}/node-1`;

  constructor(script = NODE) {
    const noting = script.replace("\n", () => '\necho $$ >> "${0%/*}/pids"\n');
    Deno.writeTextFileSync(`${this.#root}/deno`, noting, { mode: 0o755 });
    Deno.writeTextFileSync(`${this.#root}/template`, this.#fileOf("node-1", {}));
    replace(this.stack, Deno, "execPath", () => `${this.#root}/deno`);
  }

  #fileOf(name: string, more: object): string {
    const place = { hostname: "127.0.0.1", host: "127.0.0.1", port: 0 };
    const settings = { cpus: 2, httpPort: 8_080 };
    return JSON.stringify({
      version: 1,
      name,
      keys: KEYS,
      members: {},
      settings,
      ...place,
      ...more,
    });
  }

  #folderOf(number: number): string {
    return number === 1 ? this.folder : `${this.folder}/node-${number}`;
  }

  put(number: number, more: object = {}): void {
    Deno.mkdirSync(this.#folderOf(number), { recursive: true });
    const text = this.#fileOf(`node-${number}`, more);
    Deno.writeTextFileSync(`${this.#folderOf(number)}/node.json`, text);
  }

  /** Holds a node's lock, as its process would. */
  occupy(number: number): void {
    this.stack.adopt(ownFolder(this.#folderOf(number)), (lock) => lock.release());
  }

  /** Returns the options that a node was last started with. */
  optionsOf(number: number): Record<string, unknown> {
    const { folder, ...options } = JSON.parse(textOf(`${this.#folderOf(number)}/options`));
    assertEquals(folder, this.#folderOf(number));
    return options;
  }

  async run(line: string): Promise<string[]> {
    const commands = clusterCommands(() => Promise.reject(new Error("No node may start here")));
    const words = [...line.split(" "), `--data=${this.folder}`];
    const lines = await capture(() =>
      runCommands({ name: "platform", summary: "", commands }, words, NEVER)
    );
    return lines.map((one) => one.replace(this.folder, "DATA").replace(/: API .*/, "").trim());
  }

  /** Waits for the scripts to exit, which the commands do not. */
  async [Symbol.asyncDispose](): Promise<void> {
    const pids = textOf(`${this.#root}/pids`).match(/\d+/g) ?? [];
    this.stack.dispose();
    await until(() => !pids.some((pid) => send(Number(pid), 0)));
    await sleep(1);
  }
}

const READY = ["API server: localhost:1", "etcd (raft): a:2", "Proxy: http://a:3", "Data: DATA"];

ifAllowed.test(
  "`init --nodes` joins further nodes to the first, on free ports",
  { ignore },
  async () => {
    await using machine = new Machine();
    assertEquals(await machine.run("init --nodes=2 --cpus=2"), [
      "Cluster initialized.",
      ...READY.toSpliced(1, 0, "Scheduler: running", "Controller: running"),
      "Started node-2",
    ]);
    assertEquals(machine.optionsOf(1), { settings: { cpus: 2 } });
    assertEquals(machine.optionsOf(2), {
      hostname: "127.0.0.1",
      advertise: "127.0.0.1",
      port: 0,
      etcdPort: 0,
      join: { url: "https://127.0.0.1:0", token: KEYS.joinToken },
      settings: { cpus: 2, httpPort: 0, httpsPort: 0, dnsPort: 0, meshPort: 0 },
    });
    assertMatch((await machine.run("init --nodes=1"))[0]!, /has 2 nodes, and --nodes removes none/);
    machine.occupy(1);
    machine.occupy(2);
    assertEquals(await machine.run("init --nodes=3"), [
      "node-1 is running already.",
      "Started node-3",
    ]);
  },
);

ifAllowed.test(
  "`init` starts the nodes that are neither running nor removed",
  { ignore },
  async () => {
    await using machine = new Machine();
    for (const number of [1, 2, 3]) machine.put(number);
    machine.put(4, { members: { "node-3": { state: "removed" }, "node-2": { state: "joined" } } });
    machine.occupy(4);
    assertEquals(
      (await machine.run("init --cpus=2 --http-port=0 --dns-port=0 --memory=1gb")).sort(),
      ["Started node-1.", ...READY, "Started node-2"].sort(),
    );
    assertEquals([machine.optionsOf(1), machine.optionsOf(2)], [
      { settings: { dnsPort: 0, memoryBytes: 2 ** 30 } },
      { settings: { cpus: 2, memoryBytes: 2 ** 30 } },
    ]);
    machine.put(2, { members: { "node-1": { state: "removed" } } });
    assertEquals(await machine.run("init"), ["Started node-2"]);
    machine.occupy(1);
    // A node that starts sets the timeout for all, so only one that runs alone has to stop for it.
    assertEquals(await machine.run("init --node-timeout=5s"), [
      "node-1 is running already.",
      "Started node-2",
    ]);
    assertMatch((await machine.run("init --cpus=3"))[0]!, /The node of DATA is running/);
  },
);

ifAllowed.test("`init --driver` first stops what another driver has left", { ignore }, async () => {
  for (
    const [line, isRunning, isCleared] of [
      ["init", false, false],
      ["init --driver=process", false, false],
      ["init --driver=container", true, false],
      ["init --driver=container", false, true],
    ] as const
  ) {
    await using machine = new Machine();
    replace(machine.stack, Deno, "uid", () => 0);
    replace(machine.stack, Deno, "build", { ...Deno.build, os: "linux" });
    for (const number of [1, 2]) machine.put(number);
    const replicas = `${machine.folder}/node-2/replicas`;
    Deno.mkdirSync(`${replicas}/left`, { recursive: true });
    if (isRunning) machine.occupy(2);
    assertEquals((await machine.run(line)).includes("Started node-1."), true, line);
    assertEquals([...Deno.readDirSync(replicas)].length, isCleared ? 0 : 1, line);
  }
});

ifAllowed.test(
  "`join` hands over its token by a pipe, and not in the environment",
  { ignore },
  async () => {
    await using machine = new Machine(
      `${NODE.replace("read", 'echo "[$GROUNDWORK_PLATFORM_TOKEN]" >&2; read')}`,
    );
    setVariable(machine.stack, "GROUNDWORK_PLATFORM_TOKEN", " secret\n");
    assertEquals(await machine.run("join 127.0.0.1:0"), ["Joined as node-1.", ...READY]);
    assertEquals(machine.optionsOf(1).join, { url: "127.0.0.1:0", token: "secret" });
    assertEquals(textOf(`${machine.folder}/node.log`), "[]\n");
  },
);

ifAllowed.test(
  "A node that ends while it starts is quoted, its last line first",
  { ignore },
  async () => {
    for (
      const [script, ...lines] of [
        ["echo 'one\n  at file.ts\nthe reason' >&2", "! the reason", "!   one"],
        ["", "! The node of DATA ended while it started"],
      ]
    ) {
      await using machine = new Machine(`#!/bin/sh\n${script}`);
      Deno.mkdirSync(machine.folder);
      Deno.writeTextFileSync(`${machine.folder}/node.log`, "an earlier run\n");
      assertEquals(await machine.run("init"), [...lines, "[exit 1]"]);
    }
  },
);

ifAllowed.test(
  "`stop` names each node, and gives up on one that does not respond",
  { ignore },
  async () => {
    await using machine = new Machine();
    assertMatch((await machine.run("stop"))[0]!, /There is no node in DATA/);
    for (const number of [1, 10, 2]) machine.put(number);
    Deno.mkdirSync(`${machine.folder}/node-3`);
    Deno.mkdirSync(`${machine.folder}/replicas`);
    assertEquals(await machine.run("stop"), [1, 2, 10].map((n) => `node-${n} was not running.`));
    assertEquals(textOf(`${machine.folder}/node.lock`), "");
    machine.occupy(1);
    let nowMs = 0;
    const { after } = systemClock;
    replace(machine.stack, systemClock, "monotonic", () => nowMs);
    replace(machine.stack, systemClock, "after", (delayMs: number, run: () => void) => {
      if (delayMs === 100) nowMs += 20_000;
      return after(delayMs === 100 ? 0 : delayMs, run);
    });
    await assertRejects(
      () => stopNode(machine.folder, "stop", NEVER),
      PlatformError,
      "Cannot stop node-1",
    );
    assertEquals(nowMs, 40_000);
  },
);

ifAllowed.test("`install` prints this system's kind of service", { ignore }, async () => {
  await using machine = new Machine();
  machine.put(1);
  for (const [platform, text] of [["darwin", "<plist"], ["linux", "systemctl daemon-reload && "]]) {
    replace(machine.stack, process, "platform", platform);
    assertEquals((await machine.run("install --print")).join().includes(text!), true);
  }
});

ifAllowed.test(
  "A node that has ended before its report is read causes no uncaught error",
  { ignore },
  async () => {
    await using machine = new Machine(NODE.replace(/^echo '.*/m, "(sleep 0.05; $&; sleep 0.05) &"));
    assertEquals((await machine.run("init"))[0], "Cluster initialized.");
    await sleep(1);
  },
);
