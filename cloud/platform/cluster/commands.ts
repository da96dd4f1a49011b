/** The commands that start, stop, save and restore nodes. */
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { text as readAll } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";
import { readChoice, readNumber, UsageError } from "../../../_internal/cli/command_line.ts";
import { commandLine } from "../../../_internal/cli/command_name.ts";
import type { Command, Given } from "../../../_internal/cli/commands.ts";
import { listenErrorOf } from "../../../_internal/net/free_port.ts";
import { absolutePath, replaceFile, syncFolder } from "../../../_internal/platform.ts";
import type { SealedSecret } from "../control/state.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";
import { ETCD_OPTIONS, NODE_OPTIONS, type NodeOptions, readNodeOptions } from "./_flags.ts";
import { type NodeFile, nodeFolders, readNodeFile } from "./folder.ts";
import {
  askToStop,
  detachNode,
  isRunning,
  nodeCommand,
  type Ready,
  runNode,
  type StartNode,
  stopNode,
} from "./_node_process.ts";
import {
  callCluster,
  connection,
  DATA_OPTION,
  destinationOf,
  folderOf,
  localConnection,
  tokenOf,
  withConnection,
} from "./connection.ts";

const FOREGROUND = { "--foreground": "Stay attached, and log to the terminal." };
const NODES = { "--nodes <number>": "Run that many nodes on this machine." };
const REMEMBERED = "The folder remembers the node's options; one that is left out stays as it was.";
const OWN_AUTHORITY =
  "the cluster is its own certificate authority; for domains, see --certificate";
const FREE_PORTS = { httpPort: 0, httpsPort: 0, dnsPort: 0, meshPort: 0 };

const shown = (url: string) =>
  url.replace(/^https?:\/\//, "").replace(/^127\.0\.0\.1:/, "localhost:");

function withoutPorts(settings: Record<string, unknown> = {}): Record<string, unknown> {
  return Object.fromEntries(Object.entries(settings).filter(([name]) => !(name in FREE_PORTS)));
}

/** Leaves out the options that a folder remembers already. A port of 0 keeps the one that was picked. */
function changesTo(file: NodeFile, { folder, settings = {}, ...rest }: NodeOptions): NodeOptions {
  const changed = (given: object, known: Record<string, unknown>) =>
    Object.fromEntries(
      Object.entries(given).filter(([name, value]) =>
        !isDeepStrictEqual(value, known[name]) && !(value === 0 && name in known)
      ),
    );
  const known = { ...file, advertise: file.host, etcd: file.external };
  return { ...changed(rest, known), folder, settings: changed(settings, file.settings) };
}

function printReady(how: "found" | "join" | "resume", ready: Ready, folder: string): void {
  const { name, address, etcdUrls, httpUrl } = ready;
  const etcd = readNodeFile(folder)!.external ? "etcd (external)" : "etcd (raft)";
  const title = { found: "Cluster initialized.", join: `Joined as ${name}.` };
  console.log([
    how === "resume" ? `Started ${name}.` : title[how],
    `API server: ${shown(address)}`,
    ...how === "found" ? ["Scheduler: running", "Controller: running"] : [],
    `${etcd}: ${etcdUrls.map(shown).join(", ")}`,
    `Proxy: ${httpUrl}`,
    `Data: ${folder}`,
  ].join("\n  "));
}

function printOther({ name, address, httpUrl }: Ready): void {
  console.log(`Started ${name}: API ${shown(address)}, proxy ${httpUrl}`);
}

/** Waits for all, so that none is left half done, and then throws the first failure. */
async function settle(tasks: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(tasks);
  await Promise.all(tasks);
}

/** Adds nodes to a folder until it has `count`. One at a time, since etcd adds its members so. */
async function addNodes(folder: string, count: number, signal: AbortSignal): Promise<void> {
  const first = readNodeFile(folder)!;
  for (let number = 2; nodeFolders(folder).length < count; number++) {
    const path = `${folder}/node-${number}`;
    if (readNodeFile(path)) continue;
    const options = {
      folder: path,
      hostname: first.hostname,
      advertise: first.host,
      port: 0,
      etcdPort: 0,
      join: { url: localConnection(first).target, token: first.keys.joinToken },
      settings: { ...first.settings, ...FREE_PORTS },
    };
    printOther(await detachNode(options, signal));
  }
}

/** Runs before anything is written, or the folder would remember a setting with which it cannot start. */
async function checkSettings(settings: Record<string, unknown>): Promise<void> {
  const { checkNodeSettings } = await import("../_node_settings.ts");
  const { driver, trustedProxies, certificates } = checkNodeSettings(settings);
  if (trustedProxies || certificates) (await import("../mesh/ingress.ts")).checkIngress(settings);
  if (driver === "container") (await import("../host/driver.ts")).checkDriver(driver);
}

async function startNodes(
  given: NodeOptions,
  { flags, text }: Given,
  start: StartNode,
  signal: AbortSignal,
): Promise<void> {
  const { folder } = given;
  const count = readNumber("nodes", text["nodes"], 1, PLATFORM_LIMITS.nodes);
  const old = readNodeFile(folder);
  await checkSettings({ driver: old?.settings["driver"], ...given.settings });
  const how = old ? "resume" : given.join ? "join" : "found";
  const options = old ? { ...given, settings: changesTo(old, given).settings! } : given;
  const folders = old ? nodeFolders(folder) : [folder];
  if (count !== undefined && count < folders.length) {
    throw new UsageError(`${folder} has ${folders.length} nodes, and --nodes removes none`);
  }
  const dead = folders.slice(1).filter((path) => !isRunning(path) && !wasRemoved(path));
  const isFirstRunning = isRunning(folder);
  if (isFirstRunning) {
    const { folder: _, settings, ...rest } = old ? changesTo(old, given) : given;
    // Any node that starts sets the timeout for the whole cluster.
    const changes = Object.keys({ ...rest, ...settings })
      .filter((name) => name !== "nodeTimeoutMs" || dead.length === 0);
    if (changes.length > 0 || flags["foreground"] || !old) {
      throw new PlatformError(
        "in_use",
        `The node of ${folder} is running. To start it in another way, run "${
          commandLine("platform stop --keep-replicas")
        }" first`,
      );
    }
  }
  // One driver cannot adopt what another has left running, and both would write to the volumes.
  for (const path of old && given.settings?.["driver"] ? folders : []) {
    const { driver = "process" } = readNodeFile(path)!.settings;
    if (driver !== given.settings!["driver"] && !isRunning(path)) {
      await stopNode(path, "stop", signal);
    }
  }
  // All at once: a node may wait for a quorum.
  const settings = withoutPorts(given.settings);
  const others = settle(
    dead.map(async (path) => printOther(await detachNode({ folder: path, settings }, signal))),
  );
  others.catch(() => {});
  const onReady = async (ready?: Ready) => {
    if (ready) printReady(how, ready, folder);
    await others;
    await addNodes(folder, count ?? 1, signal);
  };
  if (isFirstRunning || folders.length > 1 && wasRemoved(folder)) {
    if (isFirstRunning) console.log(`${old!.name} is running already.`);
    await onReady();
  } else if (flags["foreground"]) {
    const ending = await runNode(options, start, onReady, text["log-format"]);
    const never = new AbortController().signal;
    await settle(nodeFolders(folder).slice(1).map((path) => stopNode(path, ending, never)));
  } else await settle([detachNode(options, signal).then(onReady), others]);
}

/** Whether any node of a folder knows that this one of them was removed. */
function wasRemoved(path: string): boolean {
  const { name, keys } = readNodeFile(path)!;
  const root = readNodeFile(dirname(path))?.keys.secretKey === keys.secretKey
    ? dirname(path)
    : path;
  return nodeFolders(root).some((one) => readNodeFile(one)!.members[name]?.state === "removed");
}

/** The other end of `detachNode()`. */
async function runDetached(start: StartNode): Promise<void> {
  const options: NodeOptions = JSON.parse(await readAll(process.stdin));
  const onReady = (ready: Ready) => console.log(JSON.stringify(ready));
  await runNode(options, start, onReady);
}

async function stop({ text, flags }: Given, signal: AbortSignal): Promise<void> {
  const ending = flags["keep-replicas"] ? "leave" : "stop";
  const destination = destinationOf(text);
  if ("server" in destination) {
    return console.log(
      `Stopped ${await askToStop(await connection(destination), ending, signal)}.`,
    );
  }
  const stopping = nodeFolders(destination.data).map((path) => stopNode(path, ending, signal));
  for (const result of await Promise.allSettled(stopping)) {
    if (result.status === "fulfilled") console.log(result.value);
  }
  await Promise.all(stopping);
}

async function printToken({ text, flags }: Given, signal: AbortSignal): Promise<void> {
  const destination = destinationOf(text);
  if (flags["rotate"]) {
    const path = flags["join"] ? "token?join" : "token";
    await using response = await callCluster(destination, path, signal, "");
    const { token, behind } = await response.json();
    console.log(token);
    if (behind.length === 0) return;
    const reason = `The old token stays valid on ${behind.join(", ")} until they have heard of it`;
    throw new PlatformError("unavailable", reason);
  }
  if ("data" in destination) {
    const { keys } = readNodeFile(nodeFolders(destination.data)[0]!)!;
    return console.log(flags["join"] ? keys.joinToken : keys.token);
  }
  await using response = await callCluster(destination, "join-token", signal);
  console.log(flags["join"] ? await response.text() : destination.token);
}

const counted = (count: number, noun: string) => `${count} ${noun}${count === 1 ? "" : "s"}`;

async function backup({ text, words }: Given, signal: AbortSignal): Promise<void> {
  const { readBackup, saveFile } = await import("./backup.ts");
  const path = absolutePath(words[0]!);
  if (fs.existsSync(path)) throw new PlatformError("in_use", `Cannot write ${path}: it exists`);
  if (!fs.existsSync(dirname(path))) {
    throw new PlatformError("not_found", `Cannot write ${path}: its folder does not exist`);
  }
  const temporary = `${path}.${process.pid}.temp`;
  try {
    await using response = await callCluster(destinationOf(text), "backup", signal);
    await saveFile(temporary, response.body!);
    const { keys, artifacts, volumes = [], missing, isStale } =
      (await readBackup(temporary)).summary;
    replaceFile(temporary, path);
    syncFolder(dirname(path));
    console.log(`Saved ${counted(keys, "key")} and ${counted(artifacts, "artifact")} to ${path}.`);
    console.log(`It holds the cluster's secrets. It has ${counted(volumes.length, "volume")}.`);
    if (isStale) console.error("Warning: etcd has no quorum, so the last changes may be missing.");
    if (missing.length === 0) return;
    throw new PlatformError(
      "unavailable",
      `The backup lacks files that no running node has, and which can't be restored: ${
        missing.join(", ")
      }`,
    );
  } finally {
    fs.rmSync(temporary, { force: true });
  }
}

async function restore(parsed: Given): Promise<void> {
  const options = readNodeOptions(parsed);
  const { loadBackup, readBackup } = await import("./backup.ts");
  const { openMember } = await import("./member.ts");
  const path = parsed.words[0]!;
  const { header: { keys: old, settings }, summary } = await readBackup(path);
  const { seal, unseal } = await import("../_secrets.ts");
  const keys = parsed.flags["new-keys"] ? (await import("./identity.ts")).createKeys() : old;
  const [from, to] = [old, keys].map(({ secretKey }) => Buffer.from(secretKey, "base64"));
  const reseal = keys === old
    ? undefined
    : (secret: SealedSecret) => seal(to!, unseal(from!, secret));
  // The other settings describe the old machine.
  const { driver, labels, nodeTimeoutMs, acme } = settings;
  await checkSettings({ driver, ...options.settings });
  await using member = await openMember({
    ...options,
    settings: { driver, labels, nodeTimeoutMs, acme, ...options.settings },
    restore: {
      keys,
      load: (etcd, prefix) => loadBackup(path, options.folder, etcd, prefix, reseal),
    },
  });
  console.log(`Restored the cluster to ${member.folder}, with ${member.name} as its only node.`);
  const start = summary.volumes
    ? "Start"
    : `Copy the contents of volumes to ${member.folder}/volumes, then start`;
  console.log(`${start} it with "${commandLine("platform init")}".`);
  if (summary.missing.length > 0) {
    console.error(`Warning: the backup lacks ${summary.missing.join(", ")}. Deploy those again.`);
  }
}

async function install({ text, flags }: Given): Promise<void> {
  const format = readChoice("format", text["format"], ["systemd", "launchd"]) ??
    (process.platform === "darwin" ? "launchd" : "systemd");
  if (!flags["print"]) throw new UsageError("install changes nothing by itself: add --print");
  const { launchdJob, systemdUnit } = await import("./_install.ts");
  const folder = nodeFolders(folderOf(text))[0]!;
  const command = [...nodeCommand(folder), "--foreground"];
  console.log((format === "systemd" ? systemdUnit : launchdJob)(folder, command));
}

/** Returns the commands by name. `start` should import the node only when it is called. */
export function clusterCommands(start: StartNode): Record<string, Command<AbortSignal>> {
  const explain = (error: Error) => {
    if (listenErrorOf(error)?.code !== "in_use") throw error;
    const options = "--port, --http-port, --etcd-port, --dns-port or --mesh-port";
    throw new PlatformError("in_use", `${error.message}. Choose another with ${options}`);
  };
  const init = (given: Given, signal: AbortSignal) =>
    startNodes(readNodeOptions(given), given, start, signal).catch(explain);
  return {
    init: {
      summary: "Start a cluster in the background, or start a folder's nodes again.",
      options: { ...NODE_OPTIONS, ...ETCD_OPTIONS, ...NODES, ...FOREGROUND, "--detached": null },
      details: REMEMBERED,
      examples: ["", "--host 0.0.0.0 --advertise 10.0.0.1"],
      run: (given, signal) =>
        given.flags["detached"] ? runDetached(start).catch(explain) : init(given, signal),
    },
    serve: {
      summary: "Do the same as init, but stay attached and log to the terminal.",
      options: {
        ...NODE_OPTIONS,
        ...ETCD_OPTIONS,
        ...NODES,
        "--log-format <format>": "text or json. [default: text]",
      },
      refuses: {
        "password-file": 'a cluster always needs the token that it makes, which "token" prints',
        "tls-cert": OWN_AUTHORITY,
        "tls-key": OWN_AUTHORITY,
      },
      details: REMEMBERED,
      examples: ["--data cluster"],
      run(given, signal) {
        readChoice("log-format", given.text["log-format"], ["text", "json"]);
        return init({ ...given, flags: { ...given.flags, foreground: true } }, signal);
      },
    },
    join: {
      summary: "Add this machine to a cluster.",
      usage: "URL",
      words: [1, 1],
      options: {
        "--password-file <file>": "The join token. [default: GROUNDWORK_PLATFORM_TOKEN]",
        ...NODE_OPTIONS,
        ...FOREGROUND,
      },
      details: REMEMBERED,
      examples: ["https://10.0.0.1:8443 --password-file join-token"],
      run(given, signal) {
        const join = { url: given.words[0]!, token: tokenOf(given.text) };
        return startNodes({ ...readNodeOptions(given), join }, given, start, signal).catch(explain);
      },
    },
    stop: withConnection({
      summary: "Stop a folder's nodes with their replicas.",
      options: { "--keep-replicas": "Leave replicas running, for the next start to adopt." },
      examples: ["--keep-replicas"],
      run: stop,
    }),
    token: withConnection({
      summary: "Print the admin token.",
      options: {
        "--join": "Print the token that admits a node instead.",
        "--rotate": "Replace it by a new one first.",
      },
      examples: ["--join"],
      run: printToken,
    }),
    backup: withConnection({
      summary: "Save applications, releases, volumes and keys.",
      usage: "FILE",
      words: [1, 1],
      examples: ["cluster.backup"],
      run: backup,
    }),
    restore: {
      summary: "Make a cluster of one node from a backup, in an empty folder.",
      usage: "FILE",
      words: [1, 1],
      options: {
        ...NODE_OPTIONS,
        ...ETCD_OPTIONS,
        "--new-keys": "Replace the authority, the tokens and the key of secrets.",
      },
      examples: ["cluster.backup --data restored"],
      run: (given) => restore(given).catch(explain),
    },
    install: {
      summary: "Print a service that starts the node at boot.",
      options: {
        "--print": "Print it. This is required, since the command changes nothing.",
        "--format <name>": "systemd or launchd. [default: this system's]",
        ...DATA_OPTION,
      },
      examples: ["--print"],
      run: install,
    },
  };
}
