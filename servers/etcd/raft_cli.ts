/**
 * The command line of a replicated key-value store: starts its nodes, and talks to them or to etcd.
 *
 * @module
 */
import { defined } from "../../_internal/defined.ts";
import { immediate, sleep, systemClock } from "../../_internal/time.ts";
import { readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import {
  type Command,
  command,
  type Given,
  type Group,
  showOnly,
} from "../../_internal/cli/commands.ts";
import { DENIAL } from "../../_internal/cli/denials.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import {
  readSecretFile,
  readServerFlags,
  serverFlags,
} from "../../_internal/cli/server_options.ts";
import { formatTable } from "../../_internal/cli/table.ts";
import { authorityOf } from "../../_internal/net/address.ts";
import { optionalVariable } from "../../_internal/permissions.ts";
import { withStopSignal } from "../../_internal/platform.ts";
import { EtcdClient, type EtcdMessage } from "./client.ts";
import { endProcessTree } from "./_end_process_tree.ts";
import { hasOtherMachine } from "./_durable_state.ts";
import { SERVE_ETCD } from "./command/etcd_command.ts";
import { readText } from "./command/flags.ts";
import { EtcdServer, repairEtcd, restoreBackup } from "./mod.ts";
import { parseAddress, RaftError } from "../../raft/internal.ts";
import { recoverCluster, repairLog } from "../../raft/mod.ts";
import { NodeLines, textOf } from "./_node_lines.ts";
import { drawHistory, FAULT_KINDS, simulate } from "../../raft/simulation/mod.ts";

const DEFAULT_CLUSTER = "localhost:8001,localhost:8002,localhost:8003";

/** Where the command line writes to. */
export interface RaftStreams {
  /** Takes a line of output. */
  output: (line: string) => void;
  /** Takes a line about what went wrong. */
  error: (line: string) => void;
}

/**
 * The surroundings of a command.
 *
 * @ignore
 */
export interface RaftContext {
  /** The destinations of its lines. */
  readonly streams: RaftStreams;
  /** Ends a command that goes on until it is told. */
  readonly signal: AbortSignal;
}

/** The commands accept each other's options, so that a script can pass the same to all. */
const OPTIONS = {
  "--id <number>": "This node's place in the cluster, from 1.",
  "--cluster <host:port,…>": `The addresses of all nodes. [default: ${DEFAULT_CLUSTER}]`,
  "--data <folder>": "The data folder. [default: node-ID.raft]",
  "--snapshot-count <number>": "The entries between snapshots. [default: 10000]",
  "--endpoint <host:port,…>": `The nodes to ask in turn. [default: ${DEFAULT_CLUSTER}]`,
  "--user <name:password>": "Log in; also RAFT_USER.",
  "--password-file <file>": "Log in as root, with the password in this file.",
  "--cacert <file>": "Use TLS, and trust this authority.",
  "--cert <file>": "A client certificate.",
  "--key <file>": "Its private key.",
  "--seed <number>": "The first seed. [default: 0]",
  "--runs <number>": "The number of seeds. [default: 100]",
  "--steps <number>": "The operations of the clients in each run. [default: 200]",
  "--faults <kind,…>": `Some of ${FAULT_KINDS.join(", ")}.`,
  "--html <file>": "Draw a history that is not linearizable.",
} as const;

/** Waits this long for the other nodes to have what was written. */
const REPLICATION_WAIT_MS = 300;
/** A node that takes the connection gets this long to respond. */
const SLOW_NODE_MS = 2000;
/** A node that has found a leader by then need not say that it waits for one. */
const QUIET_START_MS = 700;

/** 64-bit integers become strings, as in etcd's gateway. */
function toJson(value: unknown): string {
  return JSON.stringify(value, (_, item) => typeof item === "bigint" ? String(item) : item);
}

/** One run of a command. Each public method is a command, and returns its exit code. */
class Invocation {
  readonly #options: Given;
  readonly #streams: RaftStreams;
  readonly #signal: AbortSignal;
  readonly #endpoints: string[];

  constructor(options: Given, { streams, signal }: RaftContext, endpoints = DEFAULT_CLUSTER) {
    this.#options = options;
    this.#streams = streams;
    this.#signal = signal;
    this.#endpoints = (options.text.endpoint ?? options.text.cluster ?? endpoints).split(",");
  }

  #connect(endpoints = this.#endpoints, timeoutMs?: number): Promise<EtcdClient> {
    const { text } = this.#options;
    const file = text["password-file"];
    if (file && text.user) throw new UsageError("Give --password-file or --user, not both.");
    const login = file
      ? `root:${readSecretFile(file)}`
      : text.user ?? optionalVariable("RAFT_USER");
    const [name, password] = login?.split(/:(.*)/s) ?? [];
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
        if (!(error instanceof RaftError) || DENIAL.test(error.message)) throw error;
        const isSlow = error.code === "timeout" && timeoutMs < SLOW_NODE_MS;
        return isSlow ? await attempt(endpoint, SLOW_NODE_MS) : undefined;
      }
    };
    return await Promise.all(this.#endpoints.map((one) => attempt(one, REPLICATION_WAIT_MS)));
  }

  /** `alone` is the address of a node that is given no cluster. */
  #readNode(alone?: string): { id: bigint; members: Map<bigint, string>; dataDir: string } {
    const { text } = this.#options;
    const addresses = (text.cluster ?? alone ?? DEFAULT_CLUSTER).split(",");
    addresses.forEach(parseAddress);
    if (new Set(addresses).size < addresses.length) {
      throw new UsageError("--cluster has an address twice.");
    }
    const id = readNumber("id", text.id, 1, addresses.length) ??
      (addresses[0] === alone ? 1 : undefined);
    if (id === undefined) throw new UsageError("--id is missing.");
    const members = new Map(addresses.map((address, i) => [BigInt(i + 1), address]));
    return { id: BigInt(id), members, dataDir: text.data ?? `node-${id}.raft` };
  }

  async restore(): Promise<number> {
    const [file] = this.#options.words as [string];
    const node = this.#readNode();
    await restoreBackup({ path: file }, node);
    this.#streams.output(`Restored node ${node.id} to ${node.dataDir}`);
    return 0;
  }

  async repair(): Promise<number> {
    const folders = this.#options.words;
    const isOwnMachine = folders.length === 1 && hasOtherMachine(folders[0]!);
    const { lastIndex, keptIn } =
      await (isOwnMachine ? repairLog(folders[0]!) : repairEtcd(folders));
    this.#streams.output(
      `Rebuilt up to entry ${lastIndex}; the old files are in ${keptIn.join(", ")}`,
    );
    return 0;
  }

  async recover(): Promise<number> {
    const dryRun = this.#options.flags["dry-run"] ?? false;
    const { id, lastIndex, lastTerm, warnings, keptIn } = await recoverCluster(
      this.#options.words[0]!,
      { dryRun },
    );
    const { output } = this.#streams;
    output(`Member ${id.toString(16)} has entries up to ${lastIndex}, of term ${lastTerm}.`);
    for (const warning of warnings) output(warning);
    output(
      dryRun
        ? "Nothing was changed."
        : `It is now the only member. The old files are in ${keptIn.join(", ")}`,
    );
    return 0;
  }

  async serve(): Promise<number> {
    const { text } = this.#options;
    const { log, ...common } = readServerFlags(text, this.#streams.error);
    const alone = (text.port ?? text.host) &&
      authorityOf(text.host ?? "127.0.0.1", common.port ?? 8_001);
    const { id, members, dataDir } = this.#readNode(alone);
    const snapshotEntries = readNumber("snapshot-count", text["snapshot-count"], 1);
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
      // A node that is alone finds its address by listening.
      ...(text.cluster || !alone) && { members },
      dataDir,
      ...common,
      signal: this.#signal,
      ...defined({ snapshotEntries, peerSecret: optionalVariable("RAFT_PEER_SECRET") }),
      onStatus: (status) => lines.show(status),
      log: (entry) => {
        if (text["log-format"] === "json") log(entry);
        else if (entry.level === "error" || "file" in entry) this.#streams.error(textOf(entry));
      },
    });
    if (alone) output(`Listening on ${server.url}${common.password ? ", for the user root" : ""}`);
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
    const [key, value] = this.#options.words as [string, string];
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
    const [key] = this.#options.words as [string];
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
    const all = await this.#askEach((one) => one.call("Maintenance", "status", {}, {}, true));
    const newest = all.filter((one) => one !== undefined)
      .reduce((a, b) => a === undefined || b.raftIndex > a.raftIndex ? b : a, undefined);
    if (newest === undefined) {
      this.#streams.error(`No node answers at ${this.#endpoints.join(", ")}`);
      return 1;
    }
    const { output } = this.#streams;
    if (this.#options.flags.json) {
      output(toJson(all.map((status = null, i) => ({ endpoint: this.#endpoints[i], status }))));
      return 0;
    }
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
    await using client = await this.#connect();
    const { members } = await client.call("Cluster", "memberList", {}, {}, true);
    const rows = members.map(({ ID, name, peerURLs, isLearner }: EtcdMessage) => [
      ID.toString(16),
      name || "-",
      `${peerURLs.join(",")}${isLearner ? " (learner)" : ""}`,
    ]);
    this.#streams.output(this.#options.flags.json ? toJson(members) : formatTable(rows));
    return 0;
  }

  async watch(): Promise<number> {
    const [key] = this.#options.words as [string];
    await using client = await this.#connect();
    for await (const { type, kv } of client.watch(key, { signal: this.#signal })) {
      this.#streams.output(type === "put" ? `${kv.name} = ${kv.text()}` : `${kv.name} was deleted`);
    }
    return 0;
  }

  async lock(): Promise<number> {
    const [name, program, ...args] = this.#options.words as [string, string, ...string[]];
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
    const [name, value] = this.#options.words as [string, string];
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

/** Returns the commands that speak etcd's API, to these endpoints unless others are given. */
function clientCommands(endpoints: string): Record<string, Command<RaftContext>> {
  const options = {
    ...showOnly(OPTIONS, ["user", "password-file", "cacert", "cert", "key"]),
    "--endpoint <host:port,…>": `The nodes to ask in turn. [default: ${endpoints}]`,
  };
  const client = (
    name: "set" | "get" | "watch" | "lock" | "elect" | "status" | "members",
    summary: string,
    usage: string,
    example: string,
  ): Command<RaftContext> => {
    const count = usage.match(/[A-Z]+/g)?.length ?? 0;
    return {
      summary,
      usage,
      words: [count, usage.endsWith("...") ? Infinity : count],
      options: count === 0 ? { ...options, "--json": "Print JSON." } : options,
      examples: [example],
      run: (given, context) => new Invocation(given, context, endpoints)[name](),
    };
  };
  return {
    set: client("set", "Write a value.", "KEY VALUE", "name Alice"),
    get: client("get", "Print a value.", "KEY", "name"),
    watch: client("watch", "Print the changes of a key.", "KEY", "name"),
    lock: client(
      "lock",
      "Run a command while holding a lock, and exit with its code.",
      "NAME -- COMMAND...",
      "nightly -- echo mine",
    ),
    elect: client("elect", "Wait to be elected, and lead until Ctrl-C.", "NAME VALUE", "jobs one"),
    status: client("status", "Show the nodes, and which one leads.", "", "--json"),
    members: client("members", "List the members, with their addresses.", "", "--json"),
  };
}

const { "--tls-cert <file>": _cert, "--tls-key <file>": _key, ...NODE_FLAGS } = serverFlags(8_001);
const NO_TLS = "the nodes share their unencrypted port with clients; etcd serve has TLS";

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<RaftContext> = {
  name: "raft",
  summary: "Run and use a key-value store that is replicated on several nodes, with etcd's API.",
  details: `Nodes that have RAFT_PEER_SECRET set require it of each other.
Needs --allow-net and --allow-env; nodes also --allow-read and --allow-write, lock --allow-run.`,
  commands: {
    serve: command({
      summary: "Run one node of a cluster, on one port for clients and other nodes.",
      options: {
        ...NODE_FLAGS,
        ...showOnly(OPTIONS, ["id", "cluster", "data", "snapshot-count"]),
        "--port <number>":
          "The port; without --cluster the node is alone. [default: its own in --cluster]",
        "--host <address>": "The address to listen on. [default: its own in --cluster]",
        "--password-file <file>": "Enable authentication, with this password for the user root. " +
          "A cluster then needs RAFT_PEER_SECRET.",
      },
      refuses: { "tls-cert": NO_TLS, "tls-key": NO_TLS },
      examples: ["--id 1 --cluster localhost:8001,localhost:8002,localhost:8003", "--port 8001"],
      run: (given, context) => new Invocation(given, context).serve(),
    }),
    ...clientCommands(DEFAULT_CLUSTER),
    restore: {
      summary: "Make a node's data folder from a backup; run it for each node.",
      usage: "FILE",
      words: [1, 1],
      options: showOnly(OPTIONS, ["id", "cluster", "data"]),
      examples: ["backup.db --id 1 --data restored-1"],
      run: (given, context) => new Invocation(given, context).restore(),
    },
    repair: {
      summary: "Rebuild damaged folders from what is left; give those of all nodes.",
      usage: "FOLDER...",
      words: [1, Infinity],
      options: showOnly(OPTIONS, []),
      examples: ["node-1.raft node-2.raft node-3.raft"],
      run: (given, context) => new Invocation(given, context).repair(),
    },
    recover: {
      summary: "After a lost quorum, make a stopped RaftNode the only member; may lose writes.",
      usage: "FOLDER",
      words: [1, 1],
      options: { "--dry-run": "Print what would be kept and lost, and change nothing." },
      examples: ["data/1 --dry-run"],
      run: (given, context) => new Invocation(given, context).recover(),
    },
    simulate: {
      summary: "Run simulated clusters through faults.",
      options: showOnly(OPTIONS, ["seed", "runs", "steps", "faults", "html"]),
      examples: ["--seed 0 --runs 10"],
      run: (given, context) => new Invocation(given, context).simulate(),
    },
    etcd: {
      name: "etcd",
      summary: "Run an etcd member, and read and write its keys.",
      commands: { serve: SERVE_ETCD, ...clientCommands("localhost:2379") },
      fallback: "serve",
    },
  },
};

/** Runs a command, and gives its exit code. `signal` ends those that go on until they are told. */
export async function main(
  args: readonly string[],
  streams: RaftStreams = { output: console.log, error: console.error },
  signal: AbortSignal = new AbortController().signal,
): Promise<number> {
  // Scripts read the version of etcd, which the member tells.
  if (args[0] === "etcd" && args[1] === "--version") args = args.toSpliced(1, 0, "serve");
  const output = { print: streams.output, error: streams.error };
  return await runCommands(COMMANDS, args, { streams, signal }, output);
}

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return withStopSignal((signal) => main(args, undefined, signal));
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
