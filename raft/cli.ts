/**
 * The command line of a replicated key-value store: starts its nodes, and talks to them or to etcd.
 *
 * @module
 */
import { immediate, sleep, systemClock } from "../_internal/time.ts";
import {
  type Arguments,
  readArguments,
  readNumber,
  runCommand,
  UsageError,
  VERSION,
} from "../_internal/cli/command_line.ts";
import { commandName } from "../_internal/cli/command_name.ts";
import { onStopSignal } from "../_internal/platform.ts";
import { EtcdClient } from "./etcd/client.ts";
import { defined } from "./_defined.ts";
import { endProcessTree } from "./_end_process_tree.ts";
import { runEtcd } from "./etcd/_etcd_command.ts";
import { readText, readVariable } from "./etcd/_flags.ts";
import { EtcdServer, repairEtcd, restoreBackup } from "./etcd/mod.ts";
import { hasOtherMachine } from "./etcd/_durable_state.ts";
import { repairLog } from "./repair_log.ts";
import { RaftError } from "./errors.ts";
import { NodeLines, textOf } from "./_node_lines.ts";
import { parseAddress } from "./_address.ts";
import { drawHistory, FAULT_KINDS, simulate } from "./simulation/mod.ts";

const DEFAULT_CLUSTER = "localhost:8001,localhost:8002,localhost:8003";

const USAGE = `Usage: ${commandName("raft")} COMMAND [options]

A key-value store that is replicated on several nodes, with etcd's API.

  node --id N --cluster HOST:PORT,…   run node N of the cluster
      --data-dir FOLDER               where its data lie [default: node-N.raft]
      --snapshot-count N              entries between snapshots [default: 10000]
  restore FILE --id N --cluster …     make that folder from a backup, for each node
  repair FOLDER …                     rebuild damaged folders from what is left; give those of all nodes
  etcd [FLAGS]                        run a node with etcd's flags: TLS, quota, compaction; see etcd --help
  set KEY VALUE                       write a value
  get KEY                             read it
  watch KEY                           print its changes
  lock NAME -- COMMAND …              run a command while holding a lock
  elect NAME VALUE                    wait to be elected, and lead until Ctrl-C
  status                              the nodes, and who leads
  members                             the members, with their addresses
      --endpoint HOST:PORT,…          nodes to ask in turn [default: ${DEFAULT_CLUSTER}]
      --user NAME:PASSWORD            log in; also RAFT_USER
      --cacert FILE                   use TLS, and trust this authority
      --cert FILE --key FILE          with this client certificate
  simulate                            run simulated clusters through faults
      --seed N --runs M               the first seed, and how many [default: 0 and 100]
      --steps N                       operations of the clients in each [default: 200]
      --faults KIND,…                 of ${FAULT_KINDS.join(", ")}
      --html FILE                     draw a history that is not linearizable

  -h, --help    --version

Nodes that have RAFT_PEER_SECRET set require it of each other.
Needs --allow-net and --allow-env; nodes also --allow-read and --allow-write, lock --allow-run.
Exits with 0, 1 when something failed, 2 for arguments that make no sense; lock with the code of its command.
`;

/** Where the command line writes to. */
export interface RaftStreams {
  /** Takes a line of output. */
  output: (line: string) => void;
  /** Takes a line about what went wrong. */
  error: (line: string) => void;
}

const OPTIONS = [
  ...[
    "id",
    "cluster",
    "data-dir",
    "snapshot-count",
    "endpoint",
    "user",
    "cacert",
    "cert",
    "key",
  ] as const,
  ...["seed", "runs", "steps", "faults", "html"] as const,
];

type Options = Arguments<typeof OPTIONS[number], never, never>;

/** Waits this long for the other nodes to have what was written. */
const REPLICATION_WAIT_MS = 300;
/** A node that takes the connection gets this long to respond. */
const SLOW_NODE_MS = 2000;
/** A node that has found a leader by then need not say that it waits for one. */
const QUIET_START_MS = 700;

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

  #connect(endpoints = this.#endpoints, timeoutMs?: number): Promise<EtcdClient> {
    const { text } = this.#options;
    const [name, password] = (text.user ?? readVariable("RAFT_USER"))?.split(/:(.*)/s) ?? [];
    if (name && password === undefined) throw new UsageError("--user needs NAME:PASSWORD.");
    const [ca, cert, key] = [text.cacert, text.cert, text.key].map((path) =>
      path && readText(path)
    );
    return EtcdClient.connect(
      endpoints,
      defined({
        timeoutMs,
        user: name ? { name, password: password! } : undefined,
        tls: ca || cert ? defined({ caCerts: ca ? [ca] : undefined, cert, key }) : undefined,
      }),
    );
  }

  /** Asks each node by itself; undefined where it does not answer. */
  async #askEach<T>(ask: (client: EtcdClient) => Promise<T>): Promise<(T | undefined)[]> {
    const attempt = async (endpoint: string, timeoutMs: number): Promise<T | undefined> => {
      try {
        await using client = await this.#connect([endpoint], timeoutMs);
        return await ask(client);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        const isSlow = error.code === "timeout" && timeoutMs < SLOW_NODE_MS;
        return isSlow ? await attempt(endpoint, SLOW_NODE_MS) : undefined;
      }
    };
    return await Promise.all(this.#endpoints.map((one) => attempt(one, REPLICATION_WAIT_MS)));
  }

  #readNode(): { id: bigint; members: Map<bigint, string>; dataDir: string } {
    const { text } = this.#options;
    const addresses = (text.cluster ?? DEFAULT_CLUSTER).split(",");
    addresses.forEach(parseAddress);
    if (new Set(addresses).size < addresses.length) {
      throw new UsageError("--cluster has an address twice.");
    }
    const id = readNumber("id", text.id, 1, addresses.length);
    if (id === undefined) throw new UsageError("--id is missing.");
    const members = new Map(addresses.map((address, i) => [BigInt(i + 1), address]));
    return { id: BigInt(id), members, dataDir: text["data-dir"] ?? `node-${id}.raft` };
  }

  async restore(): Promise<number> {
    const [file] = this.#words("FILE") as [string];
    const node = this.#readNode();
    await restoreBackup({ path: file }, node);
    this.#streams.output(`Restored node ${node.id} to ${node.dataDir}`);
    return 0;
  }

  async repair(): Promise<number> {
    const folders = this.#options.words.slice(1);
    if (folders.length === 0) throw new UsageError("FOLDER is missing.");
    const isOwnMachine = folders.length === 1 && hasOtherMachine(folders[0]!);
    const { lastIndex, keptIn } =
      await (isOwnMachine ? repairLog(folders[0]!) : repairEtcd(folders));
    this.#streams.output(
      `Rebuilt up to entry ${lastIndex}; the old files are in ${keptIn.join(", ")}`,
    );
    return 0;
  }

  async node(): Promise<number> {
    this.#words();
    const { id, members, dataDir } = this.#readNode();
    const snapshotEntries = readNumber("snapshot-count", this.#options.text["snapshot-count"], 1);
    const addresses = [...members.values()];
    const { output } = this.#streams;
    const { hostname, port } = parseAddress(members.get(id)!);
    output(`Node ${id} starting...`);
    const lines = new NodeLines(output);
    await using server = await EtcdServer.start({
      id,
      name: `node-${id}`,
      hostname,
      port,
      members,
      dataDir,
      signal: this.#signal,
      ...defined({ snapshotEntries, peerSecret: readVariable("RAFT_PEER_SECRET") }),
      onStatus: (status) => lines.show(status),
      log: (entry) => {
        if (entry.level === "error" || "file" in entry) this.#streams.error(textOf(entry));
      },
    });
    const { lastIndex } = server.status();
    const hadEntries = lastIndex > addresses.length ? lastIndex : undefined;
    for (let waited = 0; waited < QUIET_START_MS; waited += 10) {
      if (server.status().leader !== undefined) break;
      await sleep(10, { signal: this.#signal });
    }
    if (server.status().leader === undefined) {
      output(`Cluster: [${addresses.join(", ")}]`);
      output("[FOLLOWER] Waiting for leader...");
    }
    lines.begin(server.status(), hadEntries, () => server.member.node.readIndex());
    await server.finished;
    return 0;
  }

  async set(): Promise<number> {
    const [key, value] = this.#words("KEY", "VALUE") as [string, string];
    await using client = await this.#connect();
    const revision = await client.put(key, value);
    const total = this.#endpoints.length;
    let count = 0;
    const end = systemClock.monotonic() + REPLICATION_WAIT_MS;
    do {
      const found = await this.#askEach((one) => one.call("Maintenance", "status", {}, {}, true));
      count = found.filter((status) => status?.header.revision >= revision).length;
    } while (count < total && systemClock.monotonic() < end);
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
    });
    const stop = AbortSignal.any([this.#signal, lock.lost]);
    stop.throwIfAborted();
    const child = command.spawn();
    let ending: Promise<boolean> | undefined;
    const end = () => void (ending = endProcessTree(child.pid));
    stop.addEventListener("abort", end);
    const { code } = await child.status;
    stop.removeEventListener("abort", end);
    const isEnded = await ending;
    if (!lock.lost.aborted) return code;
    const rest = isEnded ? "" : "; programs that it started may still be running";
    this.#streams.error(`The lock was lost, so the command was ended${rest}`);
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
        if (text.html && result.report) {
          await Deno.writeTextFile(text.html, drawHistory(result.report));
        }
        error(`seed ${seed}: ${result.violation}`);
      }
      const done = seed - first + 1;
      if (done % 100 === 0 || done === runs) {
        output(`${done} of ${runs} runs, ${violations} violations, last trace ${hash}`);
      }
      await new Promise<void>(immediate); // lets a signal through
    }
    return violations === 0 ? 0 : 1;
  }
}

const COMMANDS = [
  ...["node", "restore", "repair", "simulate"] as const,
  ...["set", "get", "watch", "lock", "elect", "status", "members"] as const,
];

/** Runs a command, and gives its exit code. `signal` ends those that go on until they are told. */
export async function main(
  args: readonly string[],
  streams: RaftStreams = { output: console.log, error: console.error },
  signal: AbortSignal = new AbortController().signal,
): Promise<number> {
  return await runCommand(async () => {
    if (args[0] === "etcd") return await runEtcd(args.slice(1), streams, signal);
    // What follows `--` belongs to another command.
    const end = args.indexOf("--");
    const own = end < 0 ? args : args.slice(0, end);
    const options = readArguments(own, { text: OPTIONS });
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

/** Runs the command line as this process's program, and returns the exit code. */
export async function runProgram(args: readonly string[]): Promise<number> {
  const stopping = new AbortController();
  using _listeners = onStopSignal(() => stopping.abort(), { stopNow: () => Deno.exit(130) });
  return await main(args, undefined, stopping.signal);
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
