/** The commands that start, stop, save and restore nodes. */
import * as fs from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { text as readAll } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";
import { readNumber, UsageError } from "../../../_internal/cli/command_line.ts";

import { listenErrorOf } from "../../../_internal/net/free_port.ts";
import { absolutePath, replaceFile, syncFolder } from "../../../_internal/platform.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";
import { callNode, connectNode } from "./_dial.ts";
import {
  ETCD_OPTIONS,
  NODE_OPTIONS,
  type NodeOptions,
  type Parsed,
  readNodeOptions,
} from "./_flags.ts";
import { type NodeFile, nodeFolders, readNodeFile } from "./_folder.ts";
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
  connection,
  CONNECTION_OPTIONS,
  type Destination,
  destinationOf,
  folderOf,
  localConnection,
  tokenOf,
} from "./connection.ts";

/** A command, with the names that `readArguments()` needs. */
export interface ClusterCommand {
  readonly text: readonly string[];
  readonly flags?: readonly string[];
  readonly lists?: readonly string[];
  readonly words: number;
  run(parsed: Parsed, signal: AbortSignal): Promise<void>;
}

/** The lines of these commands in the help's list. */
export const CLUSTER_COMMANDS_USAGE =
  `  init                 Start a cluster, or start a folder's nodes again.
  join URL             Add this machine to a cluster; needs the join token.
  stop                 Stop a folder's nodes with their replicas.
  token                Print the admin token, or with --join the one that admits a node.
  backup FILE          Save applications, releases and keys. The contents of volumes are not saved.
  restore FILE         Make a cluster of one node from a backup, in an empty folder.
  install --print      Print a service that starts the node at boot.`;

/** The help's sections on their options. */
export const CLUSTER_OPTIONS_USAGE = `Options of init, join and restore, which the folder remembers:
  --name <name>            [default: the next free node-N]
  --host <address>         The address to listen on. [default: 127.0.0.1; join: the one that reaches URL]
  --advertise <host>       Where others reach this machine; needed with --host 0.0.0.0.
  --port <number>          The API's port. For all ports, 0 picks a free one. [default: 8443]
  --etcd-port <number>     etcd's port for clients; members use the next. [default: 2379 if free]
  --http-port, --https-port <number>   The proxy's ports. [default: 8080, 443]
  --mesh-port <number>     The port for traffic between proxies. [default: 8444 beside 8443, if free]
  --dns-port <number>      The DNS server's port. [default: 8053 beside 8443, if free]
  --http-host <address>    The address that the proxy listens on.
  --driver <name>          process or container. [default: process]
  --memory <size>, --cpus <number>   What replicas may reserve. [default: the machine's]
  --label <name=value>     A label for constraints; may be repeated.
  --node-timeout <s>       The silence after which a node loses its replicas. [default: 10]
  --acme-agree             Get certificates for domains, and accept the authority's terms.
  --acme-email <address>, --acme-directory <url>, --acme-ca <file>   [default: Let's Encrypt]
  --etcd <urls>            init, restore: keep the state in an existing etcd cluster.
  --etcd-ca, --etcd-cert, --etcd-key <file>, --etcd-prefix </path/>   [default: /groundwork/]

Other options of the cluster's commands:
  --foreground             init, join: stay attached, and log to the terminal.
  --nodes <number>         init: run that many nodes on this machine.
  --keep-replicas          stop: leave replicas running, for the next start to adopt.
  --format <name>          install: systemd or launchd. [default: this system's]

Options of all commands:
  --data <dir>             A node's folder. [default: GROUNDWORK_PLATFORM_DATA, or ~/.groundwork/platform]
  --server <url>           A node on another machine, instead of --data.
  --token-file <file>      The token for --server or join. [default: GROUNDWORK_PLATFORM_TOKEN]`;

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

/** Runs before anything is written, or the folder would remember a driver with which it cannot start. */
async function checkDriverOf({ driver }: Record<string, unknown>): Promise<void> {
  if (driver === "container") (await import("../host/_driver.ts")).checkDriver(driver);
}

async function startNodes(
  given: NodeOptions,
  { flags, text }: Parsed,
  start: StartNode,
  signal: AbortSignal,
): Promise<void> {
  const { folder } = given;
  const count = readNumber("nodes", text["nodes"], 1, PLATFORM_LIMITS.nodes);
  const old = readNodeFile(folder);
  await checkDriverOf({ ...old?.settings, ...given.settings });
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
        `The node of ${folder} is running. To start it in another way, run "stop --keep-replicas" first`,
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
    const ending = await runNode(options, start, onReady);
    const never = new AbortController().signal;
    await settle(nodeFolders(folder).slice(1).map((path) => stopNode(path, ending, never)));
  } else await settle([detachNode(options, signal).then(onReady), others]);
}

/** Whether any node of a folder knows that this one of them was removed. */
function wasRemoved(path: string): boolean {
  const { name, keys } = readNodeFile(path)!;
  const root = readNodeFile(dirname(path))?.keys.token === keys.token ? dirname(path) : path;
  return nodeFolders(root).some((one) => readNodeFile(one)!.members[name]?.state === "removed");
}

/** The other end of `detachNode()`. */
async function runDetached(start: StartNode): Promise<void> {
  const options: NodeOptions = JSON.parse(await readAll(process.stdin));
  const onReady = (ready: Ready) => console.log(JSON.stringify(ready));
  await runNode(options, start, onReady);
}

async function stop({ text, flags }: Parsed, signal: AbortSignal): Promise<void> {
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

async function get(
  destination: Destination,
  path: string,
  signal: AbortSignal,
  use: (response: Response) => Promise<void>,
): Promise<void> {
  const { target, channelOptions, token } = await connection(destination);
  const tls = { authorities: channelOptions.tls.caCerts };
  await using client = (await connectNode(target, tls, signal)).client;
  await use(await callNode(client, token, path, { signal }));
}

async function printToken({ text, flags }: Parsed, signal: AbortSignal): Promise<void> {
  const destination = destinationOf(text);
  if ("data" in destination) {
    const { keys } = readNodeFile(nodeFolders(destination.data)[0]!)!;
    return console.log(flags["join"] ? keys.joinToken : keys.token);
  }
  await get(destination, "join-token", signal, async (response) => {
    const joinToken = await response.text();
    console.log(flags["join"] ? joinToken : destination.token);
  });
}

const counted = (count: number, noun: string) => `${count} ${noun}${count === 1 ? "" : "s"}`;

async function backup({ text, words }: Parsed, signal: AbortSignal): Promise<void> {
  const { readBackup, saveFile } = await import("./_backup.ts");
  const path = absolutePath(words[0]!);
  if (fs.existsSync(path)) throw new PlatformError("in_use", `Cannot write ${path}: it exists`);
  if (!fs.existsSync(dirname(path))) {
    throw new PlatformError("not_found", `Cannot write ${path}: its folder does not exist`);
  }
  const temporary = `${path}.${process.pid}.temp`;
  try {
    await get(destinationOf(text), "backup", signal, ({ body }) => saveFile(temporary, body!));
    const { keys, artifacts, missing, isStale } = (await readBackup(temporary)).summary;
    replaceFile(temporary, path);
    syncFolder(dirname(path));
    console.log(`Saved ${counted(keys, "key")} and ${counted(artifacts, "artifact")} to ${path}.`);
    console.log("It holds the cluster's secrets. The contents of volumes are not in it.");
    if (isStale) console.error("Warning: etcd has no quorum, so the last changes may be missing.");
    if (missing.length === 0) return;
    throw new PlatformError(
      "unavailable",
      `The backup lacks files that no running node has, and their releases can't be restored: ${
        missing.join(", ")
      }`,
    );
  } finally {
    fs.rmSync(temporary, { force: true });
  }
}

async function restore(parsed: Parsed): Promise<void> {
  const options = readNodeOptions(parsed);
  const { loadBackup, readBackup } = await import("./_backup.ts");
  const { openMember } = await import("./member.ts");
  const path = parsed.words[0]!;
  const { header: { keys, settings }, summary } = await readBackup(path);
  // The other settings describe the old machine.
  const { driver, labels, nodeTimeoutMs, acme } = settings;
  await checkDriverOf({ driver, ...options.settings });
  await using member = await openMember({
    ...options,
    settings: { driver, labels, nodeTimeoutMs, acme, ...options.settings },
    restore: { keys, load: (etcd, prefix) => loadBackup(path, options.folder, etcd, prefix) },
  });
  console.log(`Restored the cluster to ${member.folder}, with ${member.name} as its only node.`);
  console.log(
    `Copy the contents of volumes to ${member.folder}/volumes, then start it with "init".`,
  );
  if (summary.missing.length > 0) {
    console.error(`Warning: the backup lacks ${summary.missing.join(", ")}. Deploy those again.`);
  }
}

async function install({ text, flags }: Parsed): Promise<void> {
  const { format = process.platform === "darwin" ? "launchd" : "systemd" } = text;
  if (!flags["print"]) throw new UsageError("install changes nothing by itself: add --print");
  if (format !== "systemd" && format !== "launchd") {
    throw new UsageError(`--format is systemd or launchd, not "${format}"`);
  }
  const { launchdJob, systemdUnit } = await import("./_install.ts");
  const folder = nodeFolders(folderOf(text))[0]!;
  const command = [...nodeCommand(folder), "--foreground"];
  console.log((format === "systemd" ? systemdUnit : launchdJob)(folder, command));
}

/** Returns the commands by name. `start` should import the node only when it is called. */
export function clusterCommands(start: StartNode): Record<string, ClusterCommand> {
  const node = { text: NODE_OPTIONS, flags: ["acme-agree", "foreground"], lists: ["label"] };
  const explain = (error: Error) => {
    if (listenErrorOf(error)?.code !== "in_use") throw error;
    const options = "--port, --http-port, --etcd-port, --dns-port or --mesh-port";
    throw new PlatformError("in_use", `${error.message}. Choose another with ${options}`);
  };
  return {
    init: {
      ...node,
      text: [...NODE_OPTIONS, ...ETCD_OPTIONS, "nodes"],
      flags: [...node.flags, "detached"],
      words: 0,
      run: (parsed, signal) =>
        (parsed.flags["detached"]
          ? runDetached(start)
          : startNodes(readNodeOptions(parsed), parsed, start, signal)).catch(explain),
    },
    join: {
      ...node,
      text: [...NODE_OPTIONS, "token-file"],
      words: 1,
      run(parsed, signal) {
        const join = { url: parsed.words[0]!, token: tokenOf(parsed.text) };
        return startNodes({ ...readNodeOptions(parsed), join }, parsed, start, signal).catch(
          explain,
        );
      },
    },
    stop: { text: CONNECTION_OPTIONS, flags: ["keep-replicas"], words: 0, run: stop },
    token: { text: CONNECTION_OPTIONS, flags: ["join"], words: 0, run: printToken },
    backup: { text: CONNECTION_OPTIONS, words: 1, run: backup },
    restore: {
      ...node,
      text: [...NODE_OPTIONS, ...ETCD_OPTIONS],
      flags: ["acme-agree"],
      words: 1,
      run: (parsed) => restore(parsed).catch(explain),
    },
    install: { text: ["data", "format"], flags: ["print"], words: 0, run: install },
  };
}
