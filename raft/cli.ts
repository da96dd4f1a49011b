/**
 * The command line of a replicated key-value store: starts its nodes, and talks to them or to etcd.
 *
 * @module
 */
import {
  type Arguments,
  readArguments,
  readNumber,
  runCommand,
  UsageError,
  VERSION,
} from "../parser/command_line.ts";
import { onStopSignal } from "../parser/platform.ts";
import { EtcdClient } from "./client.ts";
import { EtcdServer } from "./etcd/mod.ts";
import { NodeLines } from "./_node_lines.ts";
import { parseAddress } from "./tcp_transport.ts";
import { FAULT_KINDS, simulate } from "./simulation/mod.ts";

const DEFAULT_CLUSTER = "localhost:8001,localhost:8002,localhost:8003";

const USAGE = `Usage: raft COMMAND [options]

A key-value store that is replicated on several nodes, with etcd's API.

  node --id N --cluster HOST:PORT,…   run node N of the cluster
      --data-dir FOLDER               where its log lies [default: node-N.raft]
  set KEY VALUE                       write a value
  get KEY                             read it
  watch KEY                           print its changes
  lock NAME -- COMMAND …              run a command while holding a lock
  elect NAME VALUE                    wait to be elected, and lead until Ctrl-C
  status                              the nodes, and who leads
  members                             the members, with their addresses
      --endpoint HOST:PORT,…          nodes to ask in turn [default: ${DEFAULT_CLUSTER}]
  simulate                            run simulated clusters through faults
      --seed N --runs M               the first seed, and how many [default: 0 and 100]
      --steps N                       operations of the clients in each [default: 200]
      --faults KIND,…                 of ${FAULT_KINDS.join(", ")}

  -h, --help    --version

Needs --allow-net; node also --allow-read and --allow-write for its folder, lock --allow-run.
Exits with 0, 1 when something failed, 2 for arguments that make no sense; lock with the code of its command.
`;

/** Where the command line writes to. */
export interface RaftStreams {
  /** Takes a line of output. */
  output: (line: string) => void;
  /** Takes a line about what went wrong. */
  error: (line: string) => void;
}

type Options = Arguments<
  "id" | "cluster" | "data-dir" | "endpoint" | "seed" | "runs" | "steps" | "faults",
  never,
  never
>;

/** Waits this long for the other nodes to have what was written. */
const REPLICATION_WAIT_MS = 300;
/** A node that has found a leader by then need not say that it waits for one. */
const QUIET_START_MS = 200;

const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

class Command {
  readonly #options: Options;
  readonly #streams: RaftStreams;
  readonly #signal: AbortSignal;

  constructor(options: Options, streams: RaftStreams, signal: AbortSignal) {
    this.#options = options;
    this.#streams = streams;
    this.#signal = signal;
  }

  #words(...names: string[]): string[] {
    const words = this.#options.words.slice(1);
    if (words.length < names.length) throw new UsageError(`${names[words.length]} is missing.`);
    if (words.length > names.length) {
      throw new UsageError(`Unexpected argument "${words[names.length]}".`);
    }
    return words;
  }

  get #endpoints(): string[] {
    return (this.#options.text.endpoint ?? DEFAULT_CLUSTER).split(",");
  }

  #connect(): Promise<EtcdClient> {
    return EtcdClient.connect(this.#endpoints);
  }

  /** Asks each node by itself; undefined where it does not answer. */
  async #askEach<T>(ask: (client: EtcdClient) => Promise<T>): Promise<(T | undefined)[]> {
    return await Promise.all(this.#endpoints.map(async (endpoint) => {
      try {
        await using client = await EtcdClient.connect(endpoint, { timeoutMs: REPLICATION_WAIT_MS });
        return await ask(client);
      } catch {
        return undefined;
      }
    }));
  }

  async node(): Promise<number> {
    this.#words();
    const { text } = this.#options;
    const addresses = (text.cluster ?? DEFAULT_CLUSTER).split(",");
    const id = readNumber("id", text.id, 1, addresses.length);
    if (id === undefined) throw new UsageError("node needs --id.");
    const { output } = this.#streams;
    const { hostname, port } = parseAddress(addresses[id - 1]!);
    output(`Node ${id} starting...`);
    const lines = new NodeLines(output);
    await using server = await EtcdServer.start({
      id: BigInt(id),
      name: `node-${id}`,
      hostname,
      port,
      members: new Map(addresses.map((address, i) => [BigInt(i + 1), address])),
      dataDir: text["data-dir"] ?? `node-${id}.raft`,
      onStatus: (status) => lines.show(status),
      log: ({ level, message }) => {
        if (level === "error") this.#streams.error(message);
      },
    });
    const { lastIndex } = server.status();
    const hadEntries = lastIndex > addresses.length ? lastIndex : undefined;
    for (let waited = 0; waited < QUIET_START_MS; waited += 10) {
      if (server.status().leader !== undefined) break;
      await sleep(10);
    }
    if (server.status().leader === undefined) {
      output(`Cluster: [${addresses.join(", ")}]`);
      output("[FOLLOWER] Waiting for leader...");
    }
    lines.begin(server.status(), hadEntries, () => server.member.node.readIndex());
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    server.finished.then(resolve, reject);
    this.#signal.addEventListener("abort", () => resolve(), { once: true });
    await promise;
    return 0;
  }

  async set(): Promise<number> {
    const [key, value] = this.#words("KEY", "VALUE") as [string, string];
    await using client = await this.#connect();
    const revision = await client.put(key, value);
    const total = this.#endpoints.length;
    let count = 0;
    const end = performance.now() + REPLICATION_WAIT_MS;
    do {
      const found = await this.#askEach((one) => one.get(key, { serializable: true }));
      count = found.filter((kv) => kv !== undefined && kv.modRevision >= revision).length;
    } while (count < total && performance.now() < end);
    this.#streams.output(`OK (committed to ${count}/${total} nodes)`);
    return 0;
  }

  async get(): Promise<number> {
    const [key] = this.#words("KEY") as [string];
    await using client = await this.#connect();
    const kv = await client.get(key);
    if (kv === undefined) {
      this.#streams.error(`There is no key "${key}"`);
      return 1;
    }
    const node = this.#endpoints.indexOf(client.endpoint) + 1;
    this.#streams.output(node > 1 ? `${kv.text()} (from node ${node})` : kv.text());
    return 0;
  }

  async status(): Promise<number> {
    this.#words();
    const all = await this.#askEach((one) => one.call("Maintenance", "status", {}, {}, true));
    const newest = all.filter((one) => one !== undefined)
      .reduce((a, b) => a === undefined || b.raftIndex > a.raftIndex ? b : a, undefined);
    if (newest === undefined) {
      this.#streams.error(`No node answers at ${this.#endpoints.join(", ")}`);
      return 1;
    }
    const { output } = this.#streams;
    output("Cluster Status:");
    all.forEach((one, i) => {
      if (one === undefined) return output(`  Node ${i + 1}: DOWN`);
      const isLeader = one.leader === one.header.memberId;
      const role = (isLeader ? "LEADER" : "FOLLOWER").padEnd(8);
      output(`  Node ${i + 1}: ${role}  (log: ${one.raftIndex} entries)${isLeader ? " *" : ""}`);
    });
    output(`  Commit index: ${newest.raftIndex}`);
    output(`  Last applied: ${newest.raftAppliedIndex}`);
    return 0;
  }

  async members(): Promise<number> {
    this.#words();
    await using client = await this.#connect();
    const { members } = await client.call("Cluster", "memberList", {}, {}, true);
    for (const { ID, name, peerURLs, isLearner } of members) {
      const kind = isLearner ? " (learner)" : "";
      this.#streams.output(`${ID.toString(16)}  ${name || "-"}  ${peerURLs.join(",")}${kind}`);
    }
    return 0;
  }

  async watch(): Promise<number> {
    const [key] = this.#words("KEY") as [string];
    await using client = await this.#connect();
    for await (const { type, kv } of client.watch(key, { signal: this.#signal })) {
      this.#streams.output(type === "put" ? `${kv.name} = ${kv.text()}` : `${kv.name} was deleted`);
    }
    return 0;
  }

  async lock(): Promise<number> {
    const [name, program, ...args] = this.#options.words.slice(1);
    if (name === undefined) throw new UsageError("NAME is missing.");
    if (program === undefined) {
      throw new UsageError("What to run is missing: lock NAME -- COMMAND.");
    }
    await using client = await this.#connect();
    await using lock = await client.lock(name, { signal: this.#signal });
    const command = new Deno.Command(program, {
      args,
      // Whoever writes elsewhere can refuse those with a lower token.
      env: { RAFT_FENCING_TOKEN: String(lock.revision) },
      signal: AbortSignal.any([this.#signal, lock.lost]),
    });
    const { code } = await command.spawn().status;
    if (!lock.lost.aborted) return code;
    this.#streams.error("The lock was lost, so the command was ended");
    return 1;
  }

  async elect(): Promise<number> {
    const [name, value] = this.#words("NAME", "VALUE") as [string, string];
    await using client = await this.#connect();
    await using leadership = await client.campaign(name, value, { signal: this.#signal });
    this.#streams.output(`Elected: ${value}`);
    await new Promise<void>((resolve) => {
      const ends = AbortSignal.any([this.#signal, leadership.lost]);
      if (ends.aborted) resolve();
      else ends.addEventListener("abort", () => resolve(), { once: true });
    });
    if (!leadership.lost.aborted) return 0;
    this.#streams.error("The leadership was lost");
    return 1;
  }

  async simulate(): Promise<number> {
    this.#words();
    const { text } = this.#options;
    const first = readNumber("seed", text.seed) ?? 0;
    const runs = readNumber("runs", text.runs, 1) ?? 100;
    const operations = readNumber("steps", text.steps, 1) ?? 200;
    const kinds = text.faults?.split(",");
    const unknown = kinds?.find((kind) => !FAULT_KINDS.includes(kind));
    if (unknown !== undefined) throw new UsageError(`There is no fault "${unknown}".`);
    const { output, error } = this.#streams;
    let violations = 0;
    let hash = "";
    for (let seed = first; seed < first + runs && !this.#signal.aborted; seed++) {
      const result = simulate({ seed, operations, ...(kinds && { kinds }) });
      hash = result.hash;
      if (result.violation !== undefined) {
        violations++;
        error(`seed ${seed}: ${result.violation}`);
      }
      const done = seed - first + 1;
      if (done % 100 === 0 || done === runs) {
        output(`${done} of ${runs} runs, ${violations} violations, last trace ${hash}`);
      }
      await sleep(0); // lets a signal through
    }
    return violations === 0 ? 0 : 1;
  }
}

const COMMANDS = [
  ...["node", "set", "get", "watch", "lock", "elect", "status", "members", "simulate"] as const,
];

/** Runs a command, and gives its exit code. `signal` ends those that go on until they are told. */
export async function main(
  args: readonly string[],
  streams: RaftStreams = { output: console.log, error: console.error },
  signal: AbortSignal = new AbortController().signal,
): Promise<number> {
  return await runCommand(async () => {
    // What follows `--` belongs to another command.
    const end = args.indexOf("--");
    const own = end < 0 ? args : args.slice(0, end);
    const options = readArguments(own, {
      text: ["id", "cluster", "data-dir", "endpoint", "seed", "runs", "steps", "faults"],
    });
    if (options === "help" || options === "version") {
      streams.output(options === "help" ? USAGE.trimEnd() : VERSION);
      return 0;
    }
    const [name] = options.words;
    const command = COMMANDS.find((one) => one === name);
    if (command === undefined) {
      throw new UsageError(name === undefined ? "No command" : `There is no command "${name}"`);
    }
    if (end >= 0) options.words.push(...args.slice(end + 1));
    return await new Command(options, streams, signal)[command]();
  }, streams.error);
}

if (import.meta.main) {
  const stopping = new AbortController();
  using _listeners = onStopSignal(() => stopping.abort(), { stopNow: () => Deno.exit(130) });
  Deno.exit(await main(Deno.args, undefined, stopping.signal));
}
