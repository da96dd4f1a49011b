// A connection with `replication=database`, which takes the commands of the replication protocol beside SQL.
import { parseReplicationCommand, type ReplicationCommand } from "../replication/command_syntax.ts";
import { allSlots, findSlot } from "../replication/find_slot.ts";
import { parseBoolean, type PluginOption } from "../replication/plugin.ts";
import {
  createSlot,
  dropSlot,
  holdingSlot,
  requireFree,
  requireReplicationRole,
} from "../replication/slots.ts";
import type { Backend } from "../session/backend.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { formatLsn } from "../state/change_log.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import { invalidParameter } from "../types/errors.ts";
import * as t from "../types/mod.ts";
import { ChangeStream } from "./change_stream.ts";
import { type Channel, protocolViolation } from "./channel.ts";
import { sendDescription, writeRow } from "./rows.ts";

/** Nothing is ever promoted. */
const TIMELINE = 1;
const SNAPSHOT_USES = ["export", "nothing", "use"];

type Column = [name: string, type: t.Type, value: t.Value];

/** The values of a slot's options by name. */
function slotOptions(list: PluginOption[], known: string[]): Map<string, string> {
  const options = new Map<string, string>();
  for (const [name, value = "true"] of list) {
    if (!known.includes(name)) throw new SqlError("XX000", `unrecognized option: ${name}`);
    if (options.has(name)) throw syntaxError("conflicting or redundant options");
    options.set(name, value);
  }
  return options;
}

function flagOf(options: Map<string, string>, name: string): boolean {
  const value = parseBoolean(options.get(name) ?? "off");
  if (value === undefined) throw syntaxError(`${name} requires a Boolean value`);
  return value;
}

export class ReplicationCommands {
  /** Whether the session's transaction is open only for the snapshot of a new slot. */
  #hasExported = false;

  /** Throws unless the session may replicate. */
  constructor(readonly backend: Backend, readonly channel: Channel) {
    requireReplicationRole(backend, "sender");
    const limit = Number(backend.setting("max_wal_senders"));
    if (backend.database.cluster.backends().filter(({ sender }) => sender).length >= limit) {
      const setting = backend.version >= 17 ? '"max_wal_senders"' : "max_wal_senders";
      throw new SqlError(
        "53300",
        `number of requested standby connections exceeds ${setting} (currently ${limit})`,
      );
    }
    backend.sender = {
      state: "startup",
      sentLsn: 0,
      writeLsn: 0,
      flushLsn: 0,
      replayLsn: 0,
      replyTime: undefined,
    };
  }

  /** It takes only simple queries. */
  checkMessage(type: string): void {
    if (!"PBDECF".includes(type)) return;
    const feature = type === "F" ? "fastpath function calls" : "extended query protocol";
    throw protocolViolation(`${feature} not supported in a replication connection`);
  }

  /** The task that runs a command and returns its tag; nothing for SQL. Either ends an exported snapshot. */
  commandOf(text: string): Task<string> | undefined {
    if (this.#hasExported) this.backend.rollback();
    this.#hasExported = false;
    const command = parseReplicationCommand(text);
    return command && this.#run(command);
  }

  *#run(command: ReplicationCommand): Task<string> {
    const { backend } = this;
    if (backend.state === "failed") {
      throw new SqlError(
        "25P02",
        "current transaction is aborted, commands ignored until end of transaction block",
      );
    }
    // `statement_timeout` is for SQL.
    backend.scheduler.startStatement(backend.clock.now(), 0);

    if (command.kind === "IDENTIFY_SYSTEM") this.#identifySystem();
    if (command.kind === "READ_REPLICATION_SLOT") this.#readSlot(command.name);
    if (command.kind === "CREATE_REPLICATION_SLOT") yield* this.#createSlot(command);
    if (command.kind === "ALTER_REPLICATION_SLOT") this.#alterSlot(command);
    if (command.kind === "DROP_REPLICATION_SLOT") {
      yield* dropSlot(backend, command.name, command.waits);
    }
    if (command.kind === "START_REPLICATION") yield* this.#startReplication(command);
    return command.kind;
  }

  #identifySystem(): void {
    const { version, database: { cluster, feed, config } } = this.backend;
    this.#sendRow([
      ["systemid", t.text, String(cluster.identifier)],
      ["timeline", version >= 16 ? t.int8 : t.int4, TIMELINE],
      ["xlogpos", t.text, formatLsn(feed.currentLsn)],
      ["dbname", t.text, config.database],
    ]);
  }

  /** It is for physical slots, of which there are none. */
  #readSlot(name: string): void {
    if (allSlots(this.backend).some(({ slot }) => slot.name === name)) {
      throw new SqlError(
        "0A000",
        "cannot use READ_REPLICATION_SLOT with a logical replication slot",
      );
    }
    this.#sendRow([
      ["slot_type", t.text, null],
      ["restart_lsn", t.text, null],
      ["restart_tli", t.int8, null],
    ]);
  }

  *#createSlot(command: Of<ReplicationCommand, "CREATE_REPLICATION_SLOT">): Task {
    const { backend } = this;
    const known = ["snapshot", "two_phase", ...backend.version >= 17 ? ["failover"] : []];
    const options = slotOptions(command.options, known);
    const use = options.get("snapshot") ?? "export";
    this.#checkSnapshotUse(use);

    const { name, plugin, confirmedLsn } = yield* createSlot(backend, {
      ...command,
      isTwoPhase: flagOf(options, "two_phase"),
      failover: flagOf(options, "failover"),
    });
    // Nothing has been committed since the slot's first LSN.
    if (use === "use") backend.transaction.snapshot();
    this.#hasExported = use === "export";
    const snapshot = use === "export" ? backend.transaction.exportSnapshot() : null;

    const durable = backend.database.feed.durable();
    if (durable) yield* backend.wait(durable);
    this.#sendRow([
      ["slot_name", t.text, name],
      ["consistent_point", t.text, formatLsn(confirmedLsn!)],
      ["snapshot_name", t.text, snapshot],
      ["output_plugin", t.text, plugin],
    ]);
  }

  #checkSnapshotUse(use: string): void {
    const { backend } = this;
    if (!SNAPSHOT_USES.includes(use)) {
      throw invalidParameter(
        `unrecognized value for CREATE_REPLICATION_SLOT option "snapshot": "${use}"`,
      );
    }
    const fault = use === "export"
      ? backend.state !== "idle" && "must not be called inside a transaction"
      : use === "use" && this.#faultOfUse();
    if (fault) {
      throw new SqlError("XX000", `CREATE_REPLICATION_SLOT ... (SNAPSHOT '${use}') ${fault}`);
    }
  }

  /** Why the session's transaction cannot take the snapshot of a new slot, if it cannot. */
  #faultOfUse(): string | undefined {
    const { backend } = this;
    if (backend.state === "idle") return "must be called inside a transaction";
    if (backend.setting("transaction_isolation") !== "repeatable read") {
      return "must be called in REPEATABLE READ isolation mode transaction";
    }
    if (backend.version >= 16 && backend.setting("transaction_read_only") !== "on") {
      return "must be called in a read-only transaction";
    }
    if (backend.transaction.hasQueried) return "must be called before any query";
    if (backend.transaction.savepoints.length > 1) return "must not be called in a subtransaction";
  }

  #alterSlot({ name, options: list }: Of<ReplicationCommand, "ALTER_REPLICATION_SLOT">): void {
    const options = slotOptions(list, ["failover", "two_phase"]);
    const { slot, feed } = findSlot(this.backend, name);
    requireFree(this.backend, slot);
    if (flagOf(options, "two_phase")) {
      throw unsupported("decoding prepared transactions (two_phase)");
    }
    if (options.has("failover")) feed.update(slot, { failover: flagOf(options, "failover") });
  }

  *#startReplication({ name, lsn, options }: Of<ReplicationCommand, "START_REPLICATION">): Task {
    const { backend, channel } = this;
    if (backend.state !== "idle") {
      throw new SqlError("25001", "START_REPLICATION cannot run inside a transaction block");
    }
    // It stops the timer of `transaction_timeout`.
    backend.rollback();
    yield* holdingSlot(
      backend,
      name,
      "stream",
      (slot) => new ChangeStream(backend, channel, slot, options).run(lsn),
    );
    channel.send("C", (out) => out.cstring("COPY 0"));
  }

  #sendRow(columns: Column[]): void {
    const fields = columns.map(([name, type]) => ({ name, type, typmod: -1 }));
    const row = columns.map(([, , value]) => value);
    sendDescription(this.channel, fields);
    this.channel.send("D", (out) => writeRow(out, this.backend, fields, [], row));
  }
}
