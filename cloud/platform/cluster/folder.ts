/**
 * A node's data folder, version 1.
 *
 *     node.json         {@linkcode NodeFile}, replaced atomically; a folder that has it holds a node
 *     node.json.spare   its copy
 *     node.lock         locked while the node runs
 *     unfinished        marks a first start that has not written node.json; the next start begins again
 *     etcd/             the log and database of the node's etcd member
 *     token, join-token, tls/{ca,node,node-key}.pem    copies for other programs, written at each start
 *     node.log, node.log.1                             the log of a detached node
 *     node-2/ …         the other nodes of `init --nodes`
 */
import * as fs from "node:fs";
import { lockFile, type StorageLock } from "../../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { PlatformError } from "../platform_error.ts";
import { readSpared, writeSpared } from "../spared_file.ts";
import type { KeyPair } from "../../../servers/common/net/private_authority.ts";

/** An etcd cluster that exists already. Certificates and the key are PEM text. */
export interface ExternalEtcd {
  urls: string[];
  ca?: string | undefined;
  cert?: string | undefined;
  key?: string | undefined;
  /** The prefix of the cluster's keys. [default: /groundwork/] */
  prefix?: string | undefined;
}

/** The secrets that all nodes of a cluster share. */
export interface ClusterKeys {
  authority: KeyPair;
  token: string;
  joinToken: string;
  /** Base64. */
  secretKey: string;
}

/** A node as the others know it. */
export interface MemberRecord {
  /** Random: it tells the node from one that had its name before a restore. */
  id: string;
  host: string;
  port: number;
  etcdPort: number;
  peerPort: number;
  /** Whether it is one of those that run an etcd member. */
  hasSeat: boolean;
  /** `joining` expires with a lease. `removed` stays, so that no name is used twice. */
  state: "joining" | "joined" | "removed";
}

export interface NodeFile extends Omit<MemberRecord, "hasSeat" | "state"> {
  version: 1;
  name: string;
  /** The address that it listens on; `host` is the one that it advertises. */
  hostname: string;
  /** Whether the API's port was picked at a join, and is picked again if it is taken. */
  isPortLoose?: boolean | undefined;
  keys: ClusterKeys;
  external?: ExternalEtcd | undefined;
  /** The IDs of its etcd member, in decimal, once that has a log. */
  raft?: { id: string; clusterId: string };
  /** The nodes as it last knew them, for a start without a quorum. */
  members: Record<string, MemberRecord>;
  settings: Record<string, unknown>;
}

const MIN_FREE_BYTES = 2 ** 20;
const TEMPORARY = /^(?:backup-.*|restore)\.temp$|\.(?:tmp|temp-[\da-f]{8})$/;
/** Restored volumes must be there first, since a node starts their replicas as soon as it has joined. */
const BEFORE_A_NODE = ["node.lock", "node.log", "node.log.1", "lost+found", "volumes"];

function holdsNode(folder: string): boolean {
  return ["node.json", "node.json.spare"].some((name) => fs.existsSync(`${folder}/${name}`));
}

/** Returns undefined for a folder without a node. */
export function readNodeFile(folder: string): NodeFile | undefined {
  const path = `${folder}/node.json`;
  const file = readSpared<NodeFile | null>(
    path,
    "Remove the node and join with an empty folder, or restore a backup",
  );
  if (file === undefined) return undefined;
  if (file?.version === 1 && file.keys) return file;
  throw new PlatformError(
    "unsupported",
    `Cannot read ${path}: it is of a newer version or of another program`,
  );
}

/** A start that changes nothing must work on a full disk. */
export function writeIfChanged(path: string, text: string): void {
  if (!fs.existsSync(path) || fs.readFileSync(path, "utf8") !== text) replaceContents(path, text);
}

export function writeNodeFile(folder: string, file: NodeFile): void {
  writeSpared(`${folder}/node.json`, `${JSON.stringify(file, undefined, 2)}\n`);
  fs.rmSync(`${folder}/unfinished`, { force: true });
}

/** Returns a sentence if a folder's disk has no room to speak of. */
export function diskProblem(folder: string): string | undefined {
  const { bavail, bsize, blocks } = fs.statfsSync(folder);
  // Some file systems report no size at all.
  return blocks > 0 && bavail * bsize < MIN_FREE_BYTES
    ? `The disk of ${folder} is full`
    : undefined;
}

/** Creates a folder, or checks that it is empty or a node's. */
export function prepareFolder(folder: string): void {
  makePrivateFolder(folder);
  const names = fs.readdirSync(folder);
  if (holdsNode(folder) || names.includes("unfinished")) return;
  const foreign = names.find((name) => !BEFORE_A_NODE.includes(name));
  if (foreign === undefined) return;
  throw new PlatformError(
    "invalid_argument",
    `Cannot use ${folder} for a node: it has "${foreign}" but no node.json. Choose an empty folder`,
  );
}

/** Takes a folder for this process, and clears what a process that was cut short has left. */
export function ownFolder(folder: string): StorageLock {
  prepareFolder(folder);
  const lock = lockFile(`${folder}/node.lock`);
  if (typeof lock === "number") {
    const holder = lock > 0 ? `process ${lock}` : "another process";
    throw new PlatformError("in_use", `Cannot open ${folder}: its node is running as ${holder}`);
  }
  try {
    if (!holdsNode(folder)) {
      fs.writeFileSync(`${folder}/unfinished`, "", { mode: 0o600 });
      fs.rmSync(`${folder}/etcd`, { recursive: true, force: true });
    }
    for (const name of fs.readdirSync(folder).filter((name) => TEMPORARY.test(name))) {
      fs.rmSync(`${folder}/${name}`);
    }
    return lock;
  } catch (error) {
    lock.release();
    throw error;
  }
}

/** Returns a folder and those of the other nodes that `init --nodes` has made in it. */
export function nodeFolders(folder: string): string[] {
  if (readNodeFile(folder) === undefined) {
    throw new PlatformError(
      "not_found",
      `There is no node in ${folder}. Run "init", or name its folder with --data`,
    );
  }
  const numbers = fs.readdirSync(folder).flatMap((name) => /^node-(\d+)$/.exec(name)?.[1] ?? []);
  const others = numbers.sort((a, b) => +a - +b).map((number) => `${folder}/node-${number}`);
  return [folder, ...others.filter(holdsNode)];
}
