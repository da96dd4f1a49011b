/**
 * Runs `testdata/*.cases`: the command line and the operations, on the simulated cluster of `control/`. Each case
 * has three nodes with 512 MB each.
 *
 *     $ WORDS [| PATTERN]   `groundwork platform WORDS`, and its lines that match
 *     : WORD …              one of `ACTIONS`, with the step's further lines
 *
 * In an output, runs of spaces count as one. A variable `KIND` makes a program misbehave.
 */
import { createHash } from "node:crypto";
import { programName } from "../../_internal/cli/command_name.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { recordedCases, type Session } from "../../_internal/testing/recorded_cases.ts";
import { systemClock } from "../../_internal/time.ts";
import { restoreVolume } from "./_node_operations.ts";
import { Operations } from "./_operations.ts";
import { keepersOf, type Parts } from "./_parts.ts";
import { describeFiles } from "./_sources.ts";
import { capture, EPOCH_MS, memoryFolder, replace } from "./_test_stubs.ts";
import type { AppMetrics } from "./api.ts";
import { COMMANDS } from "./cli.ts";
import type { Files, LogQuery, ReplicaLine } from "./contract.ts";
import { World } from "./control/_test_world.ts";
import { type Action, type Change, put, type State } from "./control/state.ts";
import { PlatformClient } from "./platform_client.ts";

const MAX_WAIT_MS = 600_000;

class Cluster implements Disposable {
  readonly world = new World(1, [512, 512, 512]);
  readonly #stack = new DisposableStack();
  readonly folder = this.#stack.use(memoryFolder()).path;
  /** What the operations have asked of the host, the peers and the member. */
  readonly calls: string[] = [];
  /** The calls that fail, by their start. */
  readonly failing = new Set<string>();
  /** Tasks for the times at which an operation waits. */
  readonly planned: [atMs: number, run: () => unknown][] = [];
  output: string[] = [];
  metrics: AppMetrics[] = [];
  readonly parts = this.#makeParts();

  constructor() {
    const { world } = this, stack = this.#stack;
    replace(stack, systemClock, "now", () => EPOCH_MS + world.nowMs);
    replace(stack, systemClock, "monotonic", () => world.nowMs);
    const client = Object.assign(new Operations(this.parts), {
      apiUrl: "http://api",
      token: "t",
      async [Symbol.asyncDispose]() {},
    });
    replace(stack, PlatformClient, "connect", () => Promise.resolve(client));
    this.write(put("leader", "1", "node-1"));
    Deno.mkdirSync(`${this.folder}/app`);
    Deno.writeTextFileSync(`${this.folder}/app/main`, "");
  }

  write(...changes: Change[]): void {
    this.world.commit({ guards: [], changes });
  }

  #note(call: string): Promise<void> {
    this.calls.push(call);
    const fails = this.failing.values().some((start) => call.startsWith(start));
    return fails ? Promise.reject(new Error("it is broken")) : Promise.resolve();
  }

  /** A line `warn TEXT` of the output is a warning. A follower gets only the first line. */
  async *#logs(query: LogQuery, warn: (text: string) => void): AsyncGenerator<ReplicaLine> {
    await this.#note(`logs ${JSON.stringify({ ...query, id: query.id && "ID" })}`);
    for (const [index, text] of this.output.slice(0, query.follow ? 1 : undefined).entries()) {
      const timeMs = 1 + (index >> 1);
      if (text.startsWith("warn ")) warn(text.slice(5));
      else if (timeMs >= (query.sinceMs ?? 0)) yield { timeMs, replica: `${query.app}-1`, text };
    }
  }

  #makeParts(): Parts {
    const { world, planned } = this, { state } = world;
    const store = {
      state,
      wake() {},
      sync: () => this.failing.has("sync") ? Promise.reject(new Error()) : Promise.resolve(),
      async changed() {
        if (world.nowMs > MAX_WAIT_MS) throw new Error("The operation never ends");
        world.tick();
        if (planned[0] && planned[0][0] <= world.nowMs) await planned.shift()![1]();
      },
      // It asks twice, as after a write whose outcome is unknown.
      async update(decide: (state: State) => Action[]) {
        for (const _ of [1, 2]) {
          await null;
          const actions = decide(state);
          if (actions.length === 0) return;
          world.commit(state.transaction(actions, "api", systemClock.now()));
        }
      },
    };
    const host = {
      store: async (files: Files) => {
        const artifact = await describeFiles(files);
        await this.#note(`store ${files.kind} ${artifact.name}`);
        const digest = `sha256:${createHash("sha256").update(artifact.name).digest("hex")}`;
        return artifact.kind === "image" ? { ...artifact, digest } : artifact;
      },
      copyTo: (node: string) => this.#note(`copy ${node}`),
      logs: (query: LogQuery, _: unknown, warn: () => void) => this.#logs(query, warn),
      profile: (node: string, _: string, durationMs: number) =>
        this.#note(`profile ${node} ${durationMs}`).then(() => new TextEncoder().encode("pprof")),
      removeVolume: (node: string, name: string) => this.#note(`delete ${node} ${name}`),
    };
    const peers = {
      name: "node-1",
      others: () => ["node-2"],
      fetch: (node: string, path: string) =>
        this.#note(`fetch ${node} ${path.split("?")[0]}`).then(() => {
          if (path !== "/node/fail") return new Response();
          world.machines.find(({ name }) => name === node)!.kill(Infinity, true);
          world.unseat();
          return new Response();
        }, ({ message }) => new Response(message, { status: 500 })),
    };
    const member = {
      name: "node-1",
      secretKey: new Uint8Array(32),
      remove: (node: string) => this.#note(`remove ${node}`),
    };
    const metrics = { report: () => Promise.resolve(this.metrics) };
    return { store, host, peers, member, metrics } as unknown as Parts;
  }

  command(line: string): Promise<number> {
    const words = line.match(/'[^']*'|\S+/g)!.map((word) => word.replace(/^'|'$/g, ""));
    words.splice(/^(?:node|volume)$/.test(words[0]!) ? 2 : 1, 0, `--data=${this.folder}`);
    return runCommands(COMMANDS, words, new AbortController().signal);
  }

  [Symbol.dispose](): void {
    this.#stack.dispose();
  }
}

const ACTIONS: Record<string, (cluster: Cluster, words: string[], text: string) => unknown> = {
  file: (_, [path], text) => Deno.writeTextFileSync(path!, text),
  show: (_, [path]) => console.log(Deno.readTextFileSync(path!)),
  wait: ({ world }, [seconds]) => world.run(Number(seconds) * 1_000),
  /** The calls since the last `calls` that match a pattern. */
  calls: ({ calls }, [pattern = "^$"]) =>
    calls.splice(0).filter((call) => call.match(pattern)).sort().forEach((one) => console.log(one)),
  break: ({ failing }, words) => void failing.add(words.join(" ")),
  mend: ({ failing }) => failing.clear(),
  output: (cluster, _, text) => void (cluster.output = text.split("\n").filter(Boolean)),
  metrics: (cluster, _, text) => void (cluster.metrics = JSON.parse(text)),
  /** Changes fields of each record in a table whose name starts so. */
  set(cluster, [table, start], text) {
    for (const [name, record] of cluster.world.state[table as "nodes"]) {
      if (!name.startsWith(start!)) continue;
      cluster.write(put(table as "nodes", name, { ...record, ...JSON.parse(text) }));
    }
  },
  /** Adds fields to the status of each replica from now on. */
  report({ world }, _, text) {
    for (const { statuses } of world.machines) {
      const set = statuses.set.bind(statuses);
      statuses.set = (id, status) => set(id, { ...status, ...JSON.parse(text) });
    }
  },
  /** Takes another action some seconds into the next operation. */
  after: (cluster, [seconds, action, ...words], text) =>
    void cluster.planned.push([
      cluster.world.nowMs + Number(seconds) * 1_000,
      () => ACTIONS[action!]!(cluster, words, text),
    ]),
  /** Begins a deployment without waiting for it. */
  begin: ({ world }, _, text) => world.deploy(JSON.parse(text)),
  deploy: ({ parts }, _, text) =>
    new Operations(parts).deploy(JSON.parse(text)).catch(({ message }) => console.error(message)),
  keepers: ({ world }) => console.log(keepersOf(world.state, "sha256:0").sort().join(" ")),
  restore: ({ parts }, [name]) =>
    restoreVolume(parts, new Request(`http://node/?${name}`)).then(
      async (response) => console.log(`${response.status} ${await response.text()}`),
      ({ message }) => console.error(message),
    ),
};

const tidy = (line: string): string => line.replace(/ +/g, " ").trim();

async function runStep(cluster: Cluster, input: string): Promise<string> {
  const [first, ...more] = input.replaceAll("$DIR", cluster.folder).split("\n");
  const [line, pattern = "."] = first!.slice("$ ".length).split(" | ");
  const [action, ...words] = line!.split(" ");
  const printed = await capture(async () =>
    first!.startsWith("$")
      ? await cluster.command(line!)
      : await ACTIONS[action!]!(cluster, words, more.map((one) => `${one}\n`).join(""))
  );

  const lines = printed.map(tidy).filter((one) => one.match(pattern) || /^\[exit/.test(one));
  // A folder's digest depends on the modes that the system gives its files.
  return lines.join("\n").replaceAll(cluster.folder, "$DIR").replaceAll(programName(), "groundwork")
    .replace(
      /\b[\da-f]{12}\b/g,
      "<digest>",
    );
}

recordedCases("The platform", {
  folder: new URL("./testdata/", import.meta.url),
  startOurs(): Promise<Session> {
    const cluster = new Cluster();
    return Promise.resolve({
      run: (input) => runStep(cluster, input),
      [Symbol.asyncDispose]: () => Promise.resolve(cluster[Symbol.dispose]()),
    });
  },
});
