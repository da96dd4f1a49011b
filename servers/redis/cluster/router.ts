/**
 * Decides whether this node may run a request, or where its client must go instead. Source: the Redis cluster
 * specification, "Redirection and resharding".
 */
import { slotOfByteString } from "../../../cache/internal.ts";
import type { Blocking } from "../_blocking.ts";
import type { Client } from "../_client.ts";
import { type Command, keyPositions } from "../_command.ts";
import type { Config } from "../_config.ts";
import type { Db } from "../_db.ts";
import { FLAG } from "../_flags.ts";
import type { ScriptFlags } from "../scripting/script_flags.ts";
import type { ClusterNode } from "./node.ts";
import type { Topology } from "./topology.ts";

const CROSS_SLOT = "CROSSSLOT Keys in request don't hash to the same slot";
const TRY_AGAIN = "TRYAGAIN Multiple keys request during rehashing of slot";
const NOT_SERVED = "CLUSTERDOWN Hash slot not served";
const DOWN = "CLUSTERDOWN The cluster is down";
const ONLY_READS = `${DOWN} and only accepts read commands`;
/** The errors of scripts, by the start of the error that a client would get. */
const SCRIPT_ERRORS: readonly [start: string, error: string][] = [
  [CROSS_SLOT, "Command in script attempted to access keys that don't hash to the same slot"],
  [
    TRY_AGAIN,
    "Unable to execute multiple keys command in script because undeclared keys were accessed during rehashing of the slot",
  ],
  [NOT_SERVED, "Script attempted to access a slot not served"],
  [
    ONLY_READS,
    "Script attempted to execute a write command while the cluster is down and readonly",
  ],
  [DOWN, "Script attempted to access a key while the cluster is down"],
  ["", "Script attempted to access a non local key in a cluster node"],
];

/** The parts of the engine that routing needs. */
export interface RouterHost {
  readonly config: Config;
  readonly dbs: readonly Db[];
  readonly clients: ReadonlyMap<number, Client>;
  readonly blocking: Pick<Blocking, "count" | "release">;
  readonly scripts: { get(hash: string): { flags: ScriptFlags } | undefined };
  readonly functions: { get(name: string): { flags: ScriptFlags } | undefined };
}

/** The keys of a request or a transaction, and what it does with them. */
interface Access {
  readonly keys: string[];
  writes: boolean;
  /** Whether they are all shard channels. */
  isChannels: boolean;
}

/** The redirections of a node. */
export class Router {
  /** Whether the cluster is down, as far as this node can tell. */
  isDown = true;
  /** The server's `tls-port`, or 0. */
  tlsPort = 0;
  /** Whether the running request came after `ASKING`, and its slot or -1: a script inherits both. */
  #asking = false;
  #slot = -1;

  /**
   * @param engine The server's state.
   * @param topology The owners of slots.
   */
  constructor(readonly engine: RouterHost, readonly topology: Topology) {}

  /** Whether a client is connected by TLS. */
  usesTls({ transport }: Client): boolean {
    return this.tlsPort !== 0 && transport !== null && transport.local.endsWith(`:${this.tlsPort}`);
  }

  /** Returns a node's port for connections with or without TLS. */
  portOf(node: ClusterNode, isTls: boolean): number {
    return isTls === this.engine.config.yes("tls-cluster")
      ? node.port
      : node.otherPort || node.port;
  }

  /** Returns the name by which clients should reach a node; empty stands for the host that they have asked. */
  endpointOf(node: ClusterNode): string {
    const type = this.engine.config.text("cluster-preferred-endpoint-type");
    return type === "ip" ? node.ip : type === "hostname" ? node.hostname || "?" : "";
  }

  /** Returns the error reply for a request that must not run here. A refused `EXEC` ends its transaction. */
  refusal(client: Client, command: Command, args: string[]): string | undefined {
    const { queue, asking } = client;
    const { name } = command;
    // ASKING holds for one command, or for a whole transaction.
    if (asking && (queue === null ? name !== "multi" : name === "exec" || name === "discard")) {
      client.asking = false;
    }
    const isExec = name === "exec" && queue !== null;
    const access: Access = { keys: [], writes: false, isChannels: true };
    if (!isExec) this.#addAccess(access, command, args);
    else for (const each of queue) this.#addAccess(access, each.command, each.args);
    // Commands that are allowed beside a running script must not change what it has inherited.
    if ((command.flags & FLAG.allowBusy) === 0) {
      this.#asking = asking;
      this.#slot = -1;
    }
    if (access.keys.length === 0) return undefined;
    const slot = commonSlot(access.keys);
    if ((command.flags & FLAG.allowBusy) === 0) this.#slot = slot;
    const error = this.#route(client, name, access, slot, asking);
    if (error !== undefined && isExec) client.leaveTransaction();
    return error;
  }

  /** Returns why a script that `caller` runs may not call a command. */
  scriptRefusal(
    caller: Client,
    flags: ScriptFlags,
    command: Command,
    args: string[],
  ): string | undefined {
    // The primary and the append-only file repeat what was allowed before.
    if (caller.role === "primary" || caller.transport === null) return undefined;
    const access: Access = { keys: [], writes: false, isChannels: true };
    this.#addAccess(access, command, args);
    if (access.keys.length === 0) return undefined;
    const slot = commonSlot(access.keys);
    const error = this.#route(caller, command.name, access, slot, this.#asking);
    if (error !== undefined) return SCRIPT_ERRORS.find(([start]) => error.startsWith(start))![1];
    if (this.#slot === -1) this.#slot = slot;
    if (slot === this.#slot || !flags.declared || flags.allowsCrossSlot) return undefined;
    return "Script attempted to access keys that do not hash to the same slot";
  }

  #addAccess(access: Access, command: Command, args: string[]): void {
    access.writes ||= (command.flags & FLAG.write) !== 0 ||
      (command.group === "scripting" && this.#declaresWrites(command.name, args[1] ?? ""));
    for (const at of keyPositions(command, args) ?? []) {
      access.keys.push(args[at]!);
      access.isChannels &&= (command.flags & FLAG.pubsub) !== 0;
    }
  }

  /** Whether a script has flags and `no-writes` is not among them. One without flags is checked call by call. */
  #declaresWrites(name: string, called: string): boolean {
    if (name === "eval") return called.startsWith("#!") && !/^[^\n]*\bno-writes\b/.test(called);
    const { scripts, functions } = this.engine;
    const script = name === "evalsha"
      ? scripts.get(called.toLowerCase())
      : name === "fcall" && functions.get(called);
    return script ? script.flags.declared && !script.flags.noWrites : false;
  }

  #route(
    client: Client,
    name: string,
    access: Access,
    slot: number,
    asking: boolean,
  ): string | undefined {
    if (slot === -1) return CROSS_SLOT;
    const { myself, owners, migrating, importing } = this.topology;
    const owner = owners[slot];
    if (owner === undefined) return NOT_SERVED;
    const outage = this.isDown ? this.#outage(access) : undefined;
    if (outage !== undefined) return outage;
    if (owner === myself) {
      const target = migrating.size === 0 ? undefined : migrating.get(slot);
      if (target === undefined || access.isChannels || name === "migrate") return undefined;
      const missing = this.#countMissing(access.keys);
      if (missing === 0) return undefined;
      return missing < access.keys.length
        ? TRY_AGAIN
        : this.#redirection("ASK", client, slot, target);
    }
    if (importing.has(slot) && (asking || name === "restore-asking" || name === "migrate")) {
      const isSeveral = !access.isChannels && name !== "migrate" &&
        access.keys.some((key) => key !== access.keys[0]);
      return isSeveral && this.#countMissing(access.keys) > 0 ? TRY_AGAIN : undefined;
    }
    if (owner === myself.primary && !access.writes && (client.readsReplica || access.isChannels)) {
      return undefined;
    }
    return this.#redirection("MOVED", client, slot, owner);
  }

  #outage({ isChannels, writes }: Access): string | undefined {
    const { config } = this.engine;
    if (
      !config.yes(
        isChannels ? "cluster-allow-pubsubshard-when-down" : "cluster-allow-reads-when-down",
      )
    ) return DOWN;
    return writes ? ONLY_READS : undefined;
  }

  #countMissing(keys: readonly string[]): number {
    const db = this.engine.dbs[0]!;
    return keys.filter((key) => !db.dict.has(key) || db.isExpired(key)).length;
  }

  #redirection(kind: "ASK" | "MOVED", client: Client, slot: number, node: ClusterNode): string {
    return `${kind} ${slot} ${this.endpointOf(node)}:${this.portOf(node, this.usesTls(client))}`;
  }

  /** Ends the wait of clients whose keys this node no longer serves: no write would ever wake them. */
  redirectBlocked(): void {
    const { blocking, clients } = this.engine;
    if (blocking.count === 0) return;
    const { myself, owners, importing } = this.topology;
    for (const client of clients.values()) {
      if (client.blocked === null || client.blocked.keys.length === 0) continue;
      const { keys, command } = client.blocked;
      const slot = slotOfByteString(keys[0]!);
      // A missing key is what most of them wait for, but a group's stream has left with MIGRATE.
      const staysHere = importing.has(slot) ||
        (owners[slot] === myself && command.name !== "xreadgroup");
      if (staysHere && !this.isDown) continue;
      const access = { keys, writes: (command.flags & FLAG.write) !== 0, isChannels: false };
      const error = this.#route(client, command.name, access, slot, false);
      if (error === undefined) continue;
      command.failed++;
      blocking.release(client);
      client.error(error);
    }
  }
}

/** Returns the slot of all keys, or -1 if they have several. */
function commonSlot(keys: readonly string[]): number {
  const slot = slotOfByteString(keys[0]!);
  for (let i = 1; i < keys.length; i++) if (slotOfByteString(keys[i]!) !== slot) return -1;
  return slot;
}
