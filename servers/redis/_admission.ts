/** The checks that a request passes before it is run or queued. */
import { type Acl, explain } from "./acl/acl.ts";
import type { Client } from "./_client.ts";
import { type Command, fitsArity, wrongArity } from "./_command.ts";
import { FLAG } from "./_flags.ts";
import { type Memory, OUT_OF_MEMORY } from "./_memory.ts";
import type { Config } from "./_config.ts";
import type { Followers } from "./replication/followers.ts";
import type { Suspension } from "./_suspension.ts";

/** The size of a transaction from which queueing any command needs room on the heap. */
const LONG_QUEUE_BYTES = 1024 * 1024;
const ENDS_TRANSACTION = new Set(["exec", "discard", "reset", "quit"]);
const SUBSCRIBED_COMMANDS = new Set([
  "subscribe",
  "psubscribe",
  "ssubscribe",
  "unsubscribe",
  "punsubscribe",
  "sunsubscribe",
  "ping",
  "quit",
  "reset",
]);

/** The parts of the engine that admission needs. */
export interface AdmissionHost {
  readonly config: Config;
  readonly loading: boolean;
  readonly isReplica: boolean;
  readonly applying: boolean;
  readonly replication: { readonly isStale: boolean };
  readonly cluster: {
    readonly router: {
      refusal(client: Client, command: Command, args: string[]): string | undefined;
    };
  } | null;
  readonly acl: Pick<Acl, "check" | "needsAuth">;
  readonly followers: Pick<Followers, "countGood">;
  readonly memory: Pick<Memory, "makeHeapRoom" | "makeRoom">;
  readonly suspension: Pick<Suspension, "busyReply" | "isActive">;
}

/** The states of a server in which it refuses commands. */
export class Admission {
  /** Why the last snapshot failed, while save points are set, or empty. */
  saveFailed = "";
  /** Why the append-only file cannot be written, or empty. */
  sinkFault = "";
  /** Which folder has vanished, or empty. */
  folderFault = "";
  /** Whether memory was over the limit when the running request began; nothing is evicted inside one. */
  wasFull = false;
  #evictable = false;
  #minReplicas = 0;

  /** @param engine The server's state. */
  constructor(readonly engine: AdmissionHost) {}

  /** Takes over the parameters that are kept in fields. */
  applyConfig(): void {
    const { config } = this.engine;
    this.#evictable = config.number("maxmemory") > 0;
    this.#minReplicas = config.number("min-replicas-to-write");
  }

  /** Why a request may not run now, as an error reply, or undefined. */
  refusal(client: Client, command: Command, args: string[]): string | undefined {
    const { flags } = command;
    const { acl, suspension, memory } = this.engine;
    if (!fitsArity(command, args)) return wrongArity(command);
    if (client.role !== "normal") {
      // The primary has accepted the command already, and refusing it would make the data differ.
      if (client.role === "primary") return void (this.wasFull = false);
      if (flags & (FLAG.write | FLAG.readonly)) {
        return "ERR Replica can't interact with the keyspace";
      }
    }
    if (acl.needsAuth(client) && (flags & FLAG.noAuth) === 0) {
      return "NOAUTH Authentication required.";
    }
    const denial = acl.check(client, command, args);
    if (denial !== undefined) return `NOPERM ${explain(client.user, denial)}`;
    if (this.engine.cluster !== null && client.transport !== null) {
      const redirection = this.engine.cluster.router.refusal(client, command, args);
      if (redirection !== undefined) return redirection;
    }
    if (this.engine.loading && lacksFlag(client, command, FLAG.loading)) {
      return "LOADING Redis is loading the dataset in memory";
    }
    if (suspension.isActive && (flags & FLAG.allowBusy) === 0) return suspension.busyReply;
    if (client.resp === 2 && client.subscribed && !SUBSCRIBED_COMMANDS.has(command.name)) {
      return `ERR Can't execute '${command.fullName}': only (P|S)SUBSCRIBE / ` +
        "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context";
    }
    if (!suspension.isActive) {
      this.wasFull = this.#evictable && !memory.makeRoom();
      const grows = hasFlag(client, command, FLAG.denyoom) ||
        (client.queueBytes > LONG_QUEUE_BYTES && !ENDS_TRANSACTION.has(command.name));
      // A script is refused later, and only if it writes.
      if (grows || command.group === "scripting") {
        this.wasFull ||= !memory.makeHeapRoom(command, args, client.db);
      }
      if (this.wasFull && grows) return OUT_OF_MEMORY;
    }
    const fault = hasFlag(client, command, FLAG.write) ? this.whyReadOnly() : undefined;
    if (fault !== undefined) return fault;
    if (
      this.engine.isReplica && this.engine.replication.isStale &&
      lacksFlag(client, command, FLAG.stale)
    ) {
      return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
    }
    // Health checks that use PING must notice a failing disk.
    return command.name === "ping" ? this.#diskFault() : undefined;
  }

  /** Why no command may change data now, as an error reply, or undefined. */
  whyReadOnly(): string | undefined {
    const { config, followers, isReplica, applying } = this.engine;
    if (applying) return undefined;
    const fault = this.#diskFault();
    if (fault !== undefined) return fault;
    if (isReplica) {
      if (!config.yes("replica-read-only")) return undefined;
      return "READONLY You can't write against a read only replica.";
    }
    if (this.#minReplicas === 0 || config.number("min-replicas-max-lag") === 0) return undefined;
    if (followers.countGood() >= this.#minReplicas) return undefined;
    return "NOREPLICAS Not enough good replicas to write.";
  }

  #diskFault(): string | undefined {
    if (this.folderFault !== "") return `MISCONF ${this.folderFault}`;
    if (this.saveFailed !== "" && this.engine.config.yes("stop-writes-on-bgsave-error")) {
      return `MISCONF Errors writing snapshots to disk: ${this.saveFailed}. Writes are refused ` +
        "until a snapshot succeeds (stop-writes-on-bgsave-error).";
    }
    return this.sinkFault === "" ? undefined : `MISCONF ${this.sinkFault}`;
  }
}

/** Whether a command has a flag; EXEC has those of the commands that it would run. */
function hasFlag({ queue }: Client, command: Command, flag: number): boolean {
  if (queue === null || command.name !== "exec") return (command.flags & flag) !== 0;
  return queue.some((entry) => (entry.command.flags & flag) !== 0);
}

/** Whether a command lacks a flag; EXEC does if one of its commands does. */
function lacksFlag({ queue }: Client, command: Command, flag: number): boolean {
  if (queue === null || command.name !== "exec") return (command.flags & flag) === 0;
  return queue.some((entry) => (entry.command.flags & flag) === 0);
}
