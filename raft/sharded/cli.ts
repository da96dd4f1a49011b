/**
 * The command line of the sharded store: runs a node, and shows, changes and copies a cluster.
 *
 * @module
 */
import { format as formatBytes } from "@std/fmt/bytes";
import {
  type Arguments,
  didYouMean,
  readArguments,
  readNumber,
  readPort,
  readSize,
  runCommand,
  UsageError,
  VERSION,
} from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { consoleLog } from "../../_internal/log.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { decodeText } from "../../_internal/text_file.ts";
import { sleep } from "../../_internal/time.ts";
import { escapeBytes } from "../../kv/mod.ts";
import { statusText } from "./_status_text.ts";
import {
  repairStore,
  type ShardedAdmin,
  ShardedClient,
  ShardedNode,
  type ShardedNodeOptions,
  type TransferOptions,
  type TransferProgress,
} from "./mod.ts";

const USAGE = `Run and manage a sharded key-value store that Deno.openKv() connects to.

Usage: ${commandName("sharded")} <command> [options]

Commands:
  node --data DIR      Run a node. Without --join, an empty folder starts a new cluster.
  status               Print the stores, regions, moves under way and placement rules.
  drain STORE          Move everything off the store with this id, and wait until it is empty.
  rule PREFIX          Set or delete the placement rule of the keys with this prefix.
  backup FILE          Write all entries, as of one timestamp, to a new file.
  restore FILE         Fill an empty cluster from a backup.
  repair DIR           Make a stopped node's damaged folder usable again.
  import FILE          Copy a Deno KV file into an empty database.
  export FILE          Write a database to a new file that Deno.openKv(FILE) opens.

Options of node:
  --data <dir>             The data folder.
  --join <address>         A node of the cluster to join; several with commas.
  --port <number>          [default: 4512]
  --host <address>         The address to listen on. [default: 127.0.0.1]
  --advertise <host:port>  Where others reach this node; needed with --host 0.0.0.0.
  --region <name>          Its geographic region, for placement.
  --zone <name>            Its zone, for placement.
  --tls-cert <file>, --tls-key <file>   Serve and connect with TLS.
  --region-size <size>     The size at which a range of keys is split. [default: 64mb]
  --memory <size>          Caches and write buffers. [default: 64mb]
  --store-timeout <s>      The silence after which a store's replicas are replaced. [default: 60]
  --history <s>            How long old versions are kept. [default: 600]

Options of the other commands:
  --url <url>              A node; several with commas. [default: http://127.0.0.1:4512]
  --json                   status: print JSON.
  --replicas <number>      rule: the number of replicas. [default: 3]
  --regions <a,b>          rule: the only geographic regions that may hold them.
  --leader-region <name>, --leader-zone <name>   rule: where leaders live.
  --delete                 rule: delete it.
  --database <name>        import, export: the database at the URL /<name>, not the one at /.
  --overwrite              restore, import: write over keys that are there.

Options of all commands:
  --ca <file>              The authority that signed the nodes' certificates.

Environment:
  DENO_KV_ACCESS_TOKEN        The access token; required.
  GROUNDWORK_CLUSTER_SECRET   What nodes prove to each other. [default: the token]

Exit codes: 0; 1 when it failed; 2 for wrong arguments.
Permissions: --allow-net, --allow-env, --allow-sys, and --allow-read and --allow-write for DIR or FILE.`;

type Parsed = Arguments<string, string, never>;

interface Command {
  readonly text: readonly string[];
  readonly flags?: readonly string[];
  readonly words: number;
  run(parsed: Parsed, signal: AbortSignal): Promise<void>;
}

function readPem(path: string | undefined): string | undefined {
  return path === undefined ? undefined : decodeText(Deno.readFileSync(path)).text;
}

function accessToken(): string {
  const token = Deno.env.get("DENO_KV_ACCESS_TOKEN");
  if (token) return token;
  throw new UsageError("Set DENO_KV_ACCESS_TOKEN to the cluster's access token");
}

async function runNode({ text }: Parsed, signal: AbortSignal): Promise<void> {
  if (text.data === undefined) throw new UsageError("--data needs the node's folder");
  const { "tls-cert": cert, "tls-key": key } = text;
  if ((cert === undefined) !== (key === undefined) || text.ca && !cert) {
    throw new UsageError("TLS needs both --tls-cert and --tls-key");
  }
  const milliseconds = (name: string) => text[name] && readNumber(name, text[name], 1)! * 1_000;
  const options = {
    token: accessToken(),
    clusterSecret: Deno.env.get("GROUNDWORK_CLUSTER_SECRET") ?? accessToken(),
    path: text.data,
    join: text.join,
    port: readPort("port", text.port),
    hostname: text.host,
    advertise: text.advertise,
    region: text.region,
    zone: text.zone,
    tls: cert && { cert: readPem(cert), key: readPem(key), ca: readPem(text.ca) },
    historyMs: milliseconds("history"),
    settings: {
      regionBytes: readSize("region-size", text["region-size"]),
      memoryBytes: readSize("memory", text.memory),
      storeTimeoutMs: milliseconds("store-timeout"),
    },
    log: consoleLog({ format: "text" }),
    signal,
  };
  if (text.join !== undefined) console.log(`Joining ${text.join}`);
  const node = await ShardedNode.start(options as ShardedNodeOptions);
  console.log(`Store ${node.id} is listening on ${node.url}`);
  await node.finished;
}

function onCluster(
  words: number,
  { text = [], flags = [] }: { text?: string[]; flags?: string[] },
  run: (admin: ShardedAdmin, parsed: Parsed, signal: AbortSignal) => Promise<void>,
): Command {
  return {
    words,
    flags,
    text: ["url", "ca", ...text],
    async run(parsed, signal) {
      const { url = "http://127.0.0.1:4512", ca } = parsed.text;
      await using client = await ShardedClient.connect(url, {
        token: accessToken(),
        ca: readPem(ca),
      });
      await run(client.admin, parsed, signal);
    },
  };
}

function showProgress(line: string): void {
  if (Deno.stderr.isTerminal()) Deno.stderr.writeSync(new TextEncoder().encode(`${line}\x1b[K\r`));
}

async function transfer(
  verb: string,
  signal: AbortSignal,
  run: (options: TransferOptions) => Promise<TransferProgress>,
): Promise<void> {
  const describe = ({ entries, sizeBytes }: TransferProgress) =>
    `${verb} ${entries.toLocaleString("en-US")} ${entries === 1 ? "entry" : "entries"}, ${
      formatBytes(sizeBytes, { binary: true })
    }`;
  const total = await run({ signal, onProgress: (progress) => showProgress(describe(progress)) });
  showProgress("");
  console.log(describe(total));
}

async function drain(admin: ShardedAdmin, { words }: Parsed, signal: AbortSignal): Promise<void> {
  if (!/^\d{1,9}$/.test(words[0]!)) {
    throw new UsageError(`"drain" needs a store's id, as "status" prints it`);
  }
  const id = Number(words[0]);
  await admin.drain(id);
  for (;;) {
    const store = (await admin.status({ signal })).stores.find((store) => store.id === id);
    if (store === undefined || store.state === "drained") break;
    showProgress(`${store.replicas} replicas left`);
    await sleep(200, { signal });
  }
  showProgress("");
  console.log(`Store ${id} is empty and can be stopped`);
}

const RULE_OPTIONS = ["replicas", "regions", "leader-region", "leader-zone"];

function setRule(admin: ShardedAdmin, { words, text, flags }: Parsed): Promise<void> {
  const prefix = new TextEncoder().encode(words[0]);
  if (flags.delete) {
    if (RULE_OPTIONS.some((name) => text[name])) {
      throw new UsageError("--delete takes only the prefix");
    }
    return admin.deleteRule(prefix);
  }
  return admin.setRule({
    prefix,
    replicas: readNumber("replicas", text.replicas, 1) ?? 3,
    regions: text.regions?.split(","),
    leaderRegion: text["leader-region"],
    leaderZone: text["leader-zone"],
  });
}

const COMMANDS: Readonly<Record<string, Command>> = {
  node: {
    text:
      "data join port host advertise region zone tls-cert tls-key ca region-size memory store-timeout history"
        .split(" "),
    words: 0,
    run: runNode,
  },
  status: onCluster(0, { flags: ["json"] }, async (admin, { flags }, signal) => {
    const status = await admin.status({ signal });
    const withText = (_: string, value: unknown) =>
      value instanceof Uint8Array ? escapeBytes(value) : value;
    console.log(flags.json ? JSON.stringify(status, withText) : statusText(status));
  }),
  repair: {
    text: [],
    words: 1,
    run: async ({ words }) => console.log(await repairStore(words[0]!)),
  },
  drain: onCluster(1, {}, drain),
  rule: onCluster(1, { text: RULE_OPTIONS, flags: ["delete"] }, setRule),
  backup: onCluster(
    1,
    {},
    (admin, { words }, signal) =>
      transfer("Saved", signal, (options) => admin.backup(words[0]!, options)),
  ),
  restore: onCluster(
    1,
    { flags: ["overwrite"] },
    (admin, { words, flags }, signal) =>
      transfer("Restored", signal, (options) => admin.restore(words[0]!, { ...options, ...flags })),
  ),
  import: onCluster(
    1,
    { text: ["database"], flags: ["overwrite"] },
    (admin, { words, text: { database }, flags }, signal) =>
      transfer(
        "Imported",
        signal,
        (options) => admin.importDenoKv(words[0]!, { ...options, ...flags, database }),
      ),
  ),
  export: onCluster(
    1,
    { text: ["database"] },
    (admin, { words, text: { database } }, signal) =>
      transfer(
        "Exported",
        signal,
        (options) => admin.exportDenoKv(words[0]!, { ...options, database }),
      ),
  ),
};

async function main([name, ...args]: readonly string[], signal: AbortSignal): Promise<number> {
  const names = Object.keys(COMMANDS);
  if (name === undefined) {
    throw new UsageError(`A command is missing; there are ${names.join(", ")}`);
  }
  const command = names.includes(name) ? COMMANDS[name]! : undefined;
  const parsed = command
    ? readArguments(args, {
      text: command.text,
      flags: command.flags ?? [],
      words: [command.words, command.words],
    })
    : name.startsWith("-") && readArguments([name], {});
  if (typeof parsed === "string") console.log(parsed === "help" ? USAGE : VERSION);
  else if (command && parsed) await command.run(parsed, signal);
  else throw new UsageError(`Unknown command "${name}".${didYouMean(name, names)}`);
  return 0;
}

/** Runs the command line as this process's program, and returns the exit code. */
export async function runProgram(args: readonly string[]): Promise<number> {
  const stop = new AbortController();
  using _listeners = onStopSignal(() => stop.abort(new Error("Stopped")), {
    stopNow: () => Deno.exit(130),
  });
  return await runCommand(() => main(args, stop.signal));
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
