/**
 * nodes.conf in the format of Redis 7.2, whose lines `CLUSTER NODES` shows too. Files of Redis 7.0 are read as well.
 *
 * ```text
 * <id> <ip>:<port>@<bus port>[,<hostname>[,<name>=<value>]...] <flags> <primary or -> <ping> <pong> <epoch> <link> <slot>...
 * vars currentEpoch <epoch> lastVoteEpoch <epoch>
 * ```
 *
 * A slot is `5`, a range `5-9`, `[5->-<id>]` while it is leaving, or `[5-<-<id>]` while it is coming.
 */
import { dirname } from "@std/path";
import { KindError } from "../../../_internal/coded_error.ts";
import { lockFile, type StorageLock } from "../../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { decodeText } from "../../../_internal/decode_text.ts";
import { SLOTS } from "../../../cache/internal.ts";
import { toBytes, utf8 } from "../data/values.ts";
import { exists } from "../persistence/files.ts";
import { ClusterNode } from "./node.ts";
import { isNodeId } from "./packet.ts";
import { rangesOf } from "./slots.ts";
import { Topology } from "./topology.ts";

const NODE_LINE =
  /^(\S+) (\S*):(\d{1,5})@(\d{1,5})(,\S*)? (\S+) (\S+) \d+ \d+ (\d{1,15}) \S+( .*)?$/;
const FLAG = /^(?:myself|master|slave|fail\??|handshake|noaddr|nofailover|noflags)$/;
const HEALTH_FLAGS = { up: "", suspected: "fail?", failed: "fail" } as const;

/** Returns the line of a node; `port` and `suffix` are the parts of its address that depend on the reader. */
export function describeNode(
  topology: Topology,
  node: ClusterNode,
  { port, suffix, isConnected }: { port: number; suffix: string; isConnected: boolean },
): string {
  const isMyself = node === topology.myself;
  const flags = [
    isMyself && "myself",
    node.handshake ? "handshake" : node.isReplica ? "slave" : "master",
    HEALTH_FLAGS[node.health],
    !isMyself && node.ip === "" && "noaddr",
    node.noFailover && "nofailover",
  ];
  const fields = [
    node.id,
    `${node.ip}:${port}@${node.busPort}${suffix}`,
    flags.filter(Boolean).join(","),
    node.primary?.id ?? "-",
    node.pingSentMs,
    node.pongReceivedMs,
    (node.primary ?? node).configEpoch,
    isMyself || isConnected ? "connected" : "disconnected",
  ];
  for (const [first, last] of node.slotCount > 0 ? rangesOf(node.slots) : []) {
    fields.push(first === last ? first : `${first}-${last}`);
  }
  if (isMyself) {
    const { migrating, importing } = topology;
    for (
      const slot of [...new Set([...migrating.keys(), ...importing.keys()])].sort((a, b) => a - b)
    ) {
      const target = migrating.get(slot);
      fields.push(target ? `[${slot}->-${target.id}]` : `[${slot}-<-${importing.get(slot)!.id}]`);
    }
  }
  return fields.join(" ");
}

/** Returns the text of nodes.conf. `isTls` says whether the main port of each node speaks TLS. */
export function formatNodes(topology: Topology, isTls: boolean): string {
  const lines = [topology.myself, ...topology.peers].map((node) => {
    const suffix = `,${node.hostname}${node.nodeName && `,nodename=${node.nodeName}`}` +
      `,${isTls ? "tcp" : "tls"}-port=${node.otherPort},shard-id=${node.shardId}`;
    return describeNode(topology, node, { port: node.port, suffix, isConnected: false });
  });
  const { currentEpoch, lastVoteEpoch } = topology;
  return `${lines.join("\n")}\nvars currentEpoch ${currentEpoch} lastVoteEpoch ${lastVoteEpoch}\n`;
}

function checked(text: string | undefined, limit: number): number {
  if (!/^\d+$/.test(text ?? "") || Number(text) >= limit) {
    throw new Error(`"${text}" is out of range`);
  }
  return Number(text);
}

function readNode(topology: Topology, line: string, isTls: boolean): void {
  const match = NODE_LINE.exec(line);
  if (match === null) throw new Error("it does not describe a node");
  const [, id, ip, port, busPort, suffix = "", flagText, primaryId, epoch, slots = ""] = match;
  const nodeOf = (id: string): ClusterNode => {
    if (!isNodeId(id)) throw new Error(`"${id}" is not a node ID`);
    return topology.nodes.get(id) ?? topology.add(id);
  };
  const flags = flagText!.split(",");
  const unknown = flags.find((flag) => !FLAG.test(flag));
  if (unknown !== undefined) throw new Error(`"${unknown}" is not a flag`);
  if (flags.includes("handshake")) return;
  const node = nodeOf(id!);
  if (flags.includes("myself") && node !== topology.myself) {
    throw new Error("a second node has the flag myself");
  }
  const [, hostname = "", ...rest] = suffix.split(",");
  const extras = new Map(rest.map((pair) => pair.split("=", 2) as [string, string]));
  const [main, other] = isTls ? ["tls-port", "tcp-port"] : ["tcp-port", "tls-port"];
  node.moveTo({
    ip: ip!,
    port: checked(extras.get(main) ?? port, 65_536),
    otherPort: checked(extras.get(other) ?? (extras.has(main) ? port : "0"), 65_536),
    busPort: checked(busPort, 65_536),
  });
  node.hostname = hostname;
  node.nodeName = extras.get("nodename") ?? "";
  node.noFailover = flags.includes("nofailover");
  if (flags.includes("fail")) node.health = "failed";
  if (isNodeId(extras.get("shard-id") ?? "")) node.shardId = extras.get("shard-id")!;
  if (flags.includes("slave")) {
    return topology.demote(node, primaryId === "-" ? undefined : nodeOf(primaryId!));
  }
  node.configEpoch = Number(epoch);
  for (const word of slots.split(" ").filter(Boolean)) {
    const [, slot, arrow, peer] = /^\[(\d+)-([<>])-(\w+)\]$/.exec(word) ?? [];
    if (peer !== undefined) {
      (arrow === ">" ? topology.migrating : topology.importing).set(
        checked(slot, SLOTS),
        nodeOf(peer),
      );
      continue;
    }
    const [first, last = first, extra] = word.split("-").map((text) => checked(text, SLOTS));
    if (extra !== undefined || last! < first!) throw new Error(`"${word}" is not a range of slots`);
    for (let each = first!; each <= last!; each++) topology.assign(each, node);
  }
}

/** Reads the text of nodes.conf; an empty one is a new node. @throws {Error} naming the line that is damaged. */
export function parseNodes(text: string, isTls: boolean): Topology {
  if (text.trim() === "") return new Topology();
  const myId = /^(\S+) \S+ (?:\S+,)?myself\b/m.exec(text)?.[1];
  if (myId === undefined) throw new Error("no line has the flag myself");
  const topology = new Topology(new ClusterNode(myId));
  const lines = text.split(/\r?\n/);
  const isWhole = /^vars /m.test(text) || lines.at(-1)!.trim() === "";
  lines.forEach((line, at) => {
    try {
      // The start of a range of slots would pass for a shorter range.
      if (!isWhole && at === lines.length - 1) throw new Error("it is cut off");
      if (line.startsWith("vars ")) {
        const [, current, vote] = /^vars currentEpoch (\S+) lastVoteEpoch (\S+)/.exec(line) ?? [];
        if (vote === undefined) throw new Error("it needs currentEpoch and lastVoteEpoch");
        topology.currentEpoch = checked(current, Number.MAX_SAFE_INTEGER);
        topology.lastVoteEpoch = checked(vote, Number.MAX_SAFE_INTEGER);
      } else if (line.trim() !== "") readNode(topology, line, isTls);
    } catch (cause) {
      throw new Error(`line ${at + 1}: ${(cause as Error).message}`, { cause });
    }
  });
  for (const node of topology.nodes.values()) {
    node.shardId = node.primary?.shardId ?? node.shardId;
    topology.currentEpoch = Math.max(topology.currentEpoch, node.configEpoch);
  }
  return topology;
}

/** The file of a node, locked against other servers. */
export class NodesFile {
  readonly #lock: StorageLock;

  /** @throws {Error} if another server has it. */
  constructor(readonly path: string, readonly isTls: boolean) {
    makePrivateFolder(dirname(path));
    const lock = lockFile(`${path}.lock`, { removeOnRelease: true, optional: true });
    if (typeof lock === "number") {
      throw new KindError(
        "in_use",
        `${path} is in use by another server: each node needs its own cluster-config-file`,
      );
    }
    this.#lock = lock;
  }

  /** Reads it. @throws {Error} if it is damaged. */
  read(): Topology {
    try {
      if (!exists(this.path)) return new Topology();
      return parseNodes(utf8(decodeText(Deno.readFileSync(this.path), this.path)), this.isTls);
    } catch (cause) {
      throw new Error(`Cannot load ${this.path}: ${(cause as Error).message}`, { cause });
    }
  }

  /** Replaces it, atomically and durably. */
  write(topology: Topology): void {
    if (this.#lock.isLost?.()) throw new Error("its folder was deleted or replaced while in use");
    replaceContents(this.path, toBytes(formatNodes(topology, this.isTls)));
  }

  /** Gives the lock back. */
  close(): void {
    this.#lock.release();
  }
}
