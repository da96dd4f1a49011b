/**
 * The command line of the sharded store: runs a node, and shows, changes and copies a cluster.
 *
 * @module
 */
import { format as formatBytes } from "@std/fmt/bytes";
import {
  readDuration,
  readNumber,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import { type Command, command, type Given, type Group } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import {
  readSecretFile,
  readServerFlags,
  serverFlags,
} from "../../_internal/cli/server_options.ts";
import { writeLine } from "../../_internal/line_writer.ts";
import { withStopSignal } from "../../_internal/platform.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { sleep } from "../../_internal/time.ts";
import { escapeBytes } from "../../_internal/bytes/escape_bytes.ts";
import { statusText } from "./_status_text.ts";
import { shortageOf } from "./store/violations.ts";
import {
  repairStore,
  type ShardedAdmin,
  ShardedClient,
  ShardedNode,
  type ShardedNodeOptions,
  type TransferProgress,
} from "./mod.ts";

const DEFAULT_URL = "http://127.0.0.1:4512";

function readPem(path: string | undefined): string | undefined {
  return path === undefined ? undefined : decodeText(Deno.readFileSync(path), path);
}

function accessToken(file: string | undefined): string {
  const token = file === undefined ? Deno.env.get("DENO_KV_ACCESS_TOKEN") : readSecretFile(file);
  if (token) return token;
  throw new UsageError(
    "Give the cluster's access token in --password-file or DENO_KV_ACCESS_TOKEN",
  );
}

const ACCESS_OPTIONS = {
  "--password-file <file>": "The access token. [default: $DENO_KV_ACCESS_TOKEN]",
  "--ca <file>": "The authority that signed the nodes' certificates.",
} as const;

const SERVE: Command<AbortSignal> = command({
  summary: "Run a node. Without --join, an empty folder starts a new cluster.",
  options: {
    ...serverFlags(4_512),
    ...ACCESS_OPTIONS,
    "--data <folder>": "The data folder. [default: in memory, for a node that is alone]",
    "--tls-cert <file>": "Serve and connect with TLS, with this certificate.",
    "--join <address>": "A node of the cluster to join; several with commas.",
    "--advertise <host:port>": "Where others reach this node; needed with --host 0.0.0.0.",
    "--region <name>": "Its geographic region, for placement.",
    "--zone <name>": "Its zone, for placement.",
    "--region-size <size>": "The size at which a range of keys is split. [default: 64mb]",
    "--memory <size>": "Caches and write buffers. [default: 64mb]",
    "--store-timeout <duration>":
      "The silence after which a store's replicas are replaced. [default: 60s]",
    "--history <duration>": "How long old versions are kept. [default: 10m]",
  },
  details: "GROUNDWORK_CLUSTER_SECRET is what nodes prove to each other. [default: the token]",
  examples: [
    "--data one --password-file token",
    "--port 4513 --data two --password-file token --join 127.0.0.1:4512",
  ],
  async run({ text }, signal) {
    if (text.join && !text.data) throw new UsageError("--join needs --data.");
    // A log in JSON is kept apart from the lines for people.
    const writeLog = text["log-format"] === "json" ? console.error : writeLine;
    const { tls, ...common } = readServerFlags(text, writeLog);
    if (text.ca && !tls) throw new UsageError("--ca needs --tls-cert and --tls-key.");
    const password = common.password ?? accessToken(undefined);
    const options = {
      ...common,
      password,
      clusterSecret: Deno.env.get("GROUNDWORK_CLUSTER_SECRET") ?? password,
      join: text.join,
      advertise: text.advertise,
      region: text.region,
      zone: text.zone,
      tls: tls && { ...tls, ca: readPem(text.ca) },
      historyMs: readDuration("history", text.history, "s"),
      settings: {
        regionBytes: readSize("region-size", text["region-size"]),
        memoryBytes: readSize("memory", text.memory),
        storeTimeoutMs: readDuration("store-timeout", text["store-timeout"], "s"),
      },
      signal,
    };
    if (text.join !== undefined) console.log(`Joining ${text.join}`);
    const node = await ShardedNode.start(options as ShardedNodeOptions);
    console.log(`Store ${node.id} is listening on ${node.url}`);
    if (!text.data) console.log("The data is in memory; give --data to keep it");
    await node.finished;
  },
});

/** Defines a command that connects to a cluster. It takes one word if it has a `usage`. */
function onCluster(
  help: Pick<Command<AbortSignal>, "summary" | "usage" | "options" | "examples">,
  run: (admin: ShardedAdmin, given: Given, signal: AbortSignal) => Promise<void>,
): Command<AbortSignal> {
  return {
    ...help,
    words: help.usage ? [1, 1] : [0, 0],
    options: {
      ...help.options,
      "--url <url>": `A node; several with commas. [default: ${DEFAULT_URL}]`,
      ...ACCESS_OPTIONS,
    },
    async run(given, signal) {
      const { url = DEFAULT_URL, ca, "password-file": file } = given.text;
      const options = { token: accessToken(file), ca: readPem(ca) };
      await using client = await ShardedClient.connect(url, options);
      await run(client.admin, given, signal);
    },
  };
}

function showProgress(line: string): void {
  if (Deno.stderr.isTerminal()) Deno.stderr.writeSync(new TextEncoder().encode(`${line}\x1b[K\r`));
}

/** Defines a command that copies entries between a cluster and a file. */
function transfer(
  method: "backup" | "restore" | "importDenoKv" | "exportDenoKv",
  verb: string,
  help: Pick<Command<AbortSignal>, "summary" | "options" | "examples">,
): Command<AbortSignal> {
  const describe = ({ entries, sizeBytes }: TransferProgress) =>
    `${verb} ${entries.toLocaleString("en-US")} ${entries === 1 ? "entry" : "entries"}, ${
      formatBytes(sizeBytes, { binary: true })
    }`;
  return onCluster({ ...help, usage: "FILE" }, async (admin, { words, text, flags }, signal) => {
    const onProgress = (progress: TransferProgress) => showProgress(describe(progress));
    const database = text.database?.replace(/^\//, "");
    const total = await admin[method](words[0]!, { ...flags, database, signal, onProgress });
    showProgress("");
    console.log(describe(total));
  });
}

async function drain(admin: ShardedAdmin, { words }: Given, signal: AbortSignal): Promise<void> {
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

async function setRule(admin: ShardedAdmin, { words, text, flags }: Given): Promise<void> {
  const prefix = new TextEncoder().encode(words[0]);
  if (flags.delete) {
    if (RULE_OPTIONS.some((name) => text[name])) {
      throw new UsageError("--delete takes only the prefix");
    }
    return await admin.deleteRule(prefix);
  }

  const rule = {
    prefix,
    replicas: readNumber("replicas", text.replicas, 1) ?? 3,
    regions: text.regions?.split(","),
    leaderRegion: text["leader-region"],
    leaderZone: text["leader-zone"],
  };
  await admin.setRule(rule);

  const { stores } = await admin.status();
  const staying = stores.filter(({ state }) => state === "up" || state === "silent");
  const shortage = shortageOf(rule, staying);
  if (shortage !== undefined) console.error(`The rule waits for more stores: ${shortage}`);
}

const OVERWRITE = { "--overwrite": "Write over keys that are there." };
const DATABASE = { "--database <name>": "The database at the URL /NAME, not the one at /." };
const ONE_DATABASE = { "--database <name>": "Only the database at the URL /NAME, or at /." };

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<AbortSignal> = {
  name: "denokv",
  summary: "Run and manage a sharded key-value store that Deno.openKv() connects to.",
  details:
    "Needs --allow-net, --allow-env and --allow-sys, and for files --allow-read and --allow-write.",
  commands: {
    serve: SERVE,
    status: onCluster({
      summary: "Show the stores, regions, moves under way and placement rules.",
      options: { "--json": "Print JSON." },
      examples: ["--json"],
    }, async (admin, { flags }, signal) => {
      const status = await admin.status({ signal });
      const withText = (_: string, value: unknown) =>
        value instanceof Uint8Array ? escapeBytes(value) : value;
      console.log(flags.json ? JSON.stringify(status, withText) : statusText(status));
    }),
    drain: onCluster({
      summary: "Move everything off the store with this id, and wait until it is empty.",
      usage: "STORE",
      examples: ["2"],
    }, drain),
    rule: onCluster({
      summary: "Set or delete the placement rule of the keys with this prefix.",
      usage: "PREFIX",
      options: {
        "--replicas <number>": "The number of replicas. [default: 3]",
        "--regions <a,b>": "The only geographic regions that may hold them.",
        "--leader-region <name>": "The region where leaders live.",
        "--leader-zone <name>": "The zone where leaders live.",
        "--delete": "Delete the rule.",
      },
      examples: ["'!deno!' --replicas 5"],
    }, setRule),
    backup: transfer("backup", "Saved", {
      summary: "Write all entries, as of one timestamp, to a new file.",
      options: ONE_DATABASE,
      examples: ["all.backup", "shop.backup --database shop"],
    }),
    restore: transfer("restore", "Restored", {
      summary: "Fill an empty cluster or database from a backup.",
      options: { ...ONE_DATABASE, ...OVERWRITE },
      examples: ["all.backup", "all.backup --database shop"],
    }),
    repair: {
      summary: "Make a stopped node's damaged folder usable again.",
      usage: "FOLDER",
      words: [1, 1],
      examples: ["one"],
      run: async ({ words }) => console.log(await repairStore(words[0]!)),
    },
    import: transfer("importDenoKv", "Imported", {
      summary: "Copy a Deno KV file into an empty database.",
      options: { ...DATABASE, ...OVERWRITE },
      examples: ["app.sqlite3 --database staging"],
    }),
    export: transfer("exportDenoKv", "Exported", {
      summary: "Write a database to a new file that Deno.openKv(FILE) opens.",
      options: DATABASE,
      examples: ["app.sqlite3"],
    }),
  },
};

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return withStopSignal((signal) => runCommands(COMMANDS, args, signal), new Error("Stopped"));
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
