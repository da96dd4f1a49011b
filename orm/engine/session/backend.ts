import { constrain } from "../analyzer/coercion.ts";
import { BY_OID, Catalog } from "../catalog/catalog.ts";
import { Names } from "../catalog/names.ts";
import { isTemporarySchema, type Routine } from "../catalog/objects.ts";
import { Rights } from "../catalog/rights.ts";
import { SharedObjects } from "../catalog/shared_objects.ts";
import type { OpenCursor } from "../commands/cursors.ts";
import { applyOnCommit, dropObjects } from "../commands/drop.ts";
import { rowBytes } from "../executor/compiler.ts";
import type { Row } from "../executor/runtime.ts";
import { SqlError, type SqlErrorFields } from "../sql_error.ts";
import type { Stages } from "../stages.ts";
import type { Lock } from "../storage/locks.ts";
import { type Forest, NO_WRITES, Snapshot } from "../storage/versions.ts";
import { ObjectNames } from "../system/object_names.ts";
import type { CallContext, Type, Value } from "../types/mod.ts";
import type { Link } from "../wire/link.ts";
import type { Database } from "./database.ts";
import type { Prepared } from "./prepared.ts";
import { Sequences } from "./sequences.ts";
import { MESSAGE_LEVELS, milliseconds, Settings, type SettingsState } from "./settings.ts";
import { Transaction } from "./transaction.ts";
import { ReplayLog, Wait } from "./wait.ts";

export interface Notice {
  severity: string;
  code: string;
  message: string;
  fields: SqlErrorFields;
}

/** The other end of a session. */
export interface Client {
  link?: Link;
  notice?(notice: Notice): void;
  notification?(pid: number, channel: string, payload: string): void;
  /** A statement starts to wait, so earlier responses should go out. */
  waiting?(): void;
  terminated?(reason: SqlError): void;
}

/** The settings that compiled statements depend on. */
const PLAN_SETTINGS = [
  "search_path",
  "row_security",
  "timezone",
  "datestyle",
  "intervalstyle",
  "enable_hashjoin",
  "enable_indexscan",
];
const MAX_CACHED_NAMES = 32;
const MAX_TIMER_MS = 2 ** 31 - 1;

/** Gives the runtime's own limits PostgreSQL's codes. Anything else is a bug in the engine. */
export function toSqlError(error: unknown): SqlError {
  if (error instanceof SqlError) return error;
  if (!(error instanceof RangeError)) {
    return Object.assign(new SqlError("XX000", `internal error: ${error}`), { cause: error });
  }
  return error.message.includes("call stack")
    ? new SqlError("54001", "stack depth limit exceeded")
    : new SqlError("54000", `program limit exceeded: ${error.message}`);
}

function canceled(reason: string, code = "57014"): SqlError {
  return new SqlError(code, `canceling statement due to ${reason}`);
}

/** The engine's side of one session. It runs one statement at a time. */
export class Backend implements CallContext {
  readonly pid: number;
  readonly settings: Settings;
  readonly sequences = new Sequences(this);
  readonly objectNames = new ObjectNames(this);
  readonly replayLog = new ReplayLog();
  readonly prepared = new Map<string, Prepared>();
  readonly cursors = new Map<string, OpenCursor>();
  readonly advisoryLocks: Lock[] = [];
  channels: ReadonlySet<string> = new Set();
  /** Whether a transaction block is open, and whether it has failed. */
  state: "idle" | "block" | "failed" = "idle";
  /** Whether the current query has several statements, which then form a transaction block. */
  inImplicitBlock = false;
  statementMicros = Date.now() * 1000;
  /** The text of the latest query. */
  query = "";
  isActive = false;
  hasTemporarySchema = false;
  /** The innermost routine that is running. */
  routine: Routine | undefined;
  #transaction: Transaction | undefined;
  #resolved: { names: Names; forest: Forest; change: unknown; settings: SettingsState } | undefined;
  /** Routines switch roles and paths back and forth, which must not cost their callers' plans. */
  readonly #namesByKey = new Map<string, Names>();
  #notices: Notice[] = [];
  #deadline = Infinity;
  #ticks = 0;
  #writtenBytes = 0;
  #interrupt: ((reason: SqlError) => void) | undefined;
  #idleTimer: ReturnType<typeof setTimeout> | undefined;
  #ended: SqlError | undefined;

  constructor(
    readonly database: Database,
    readonly client: Client = {},
    settings: Iterable<[string, string]> = [],
  ) {
    if (database.isClosed) throw new SqlError("57P03", "the database system is shutting down");
    this.settings = new Settings(settings, this, database.cluster.settings);
    this.pid = database.next.pid++;
    database.backends.set(this.pid, this);
  }

  /** The current transaction, which starts on first use. */
  get transaction(): Transaction {
    return this.#transaction ??= new Transaction(this);
  }

  get transactionMicros(): number {
    return this.#transaction?.startMicros ?? this.statementMicros;
  }

  /** Definitions are always the latest, whatever the isolation level. */
  get names(): Names {
    const { forest } = this.database;
    const writes = this.#transaction?.writes.current ?? NO_WRITES;
    const change = writes.get(BY_OID.id)?.last;
    const settings = this.settings.state;
    const known = this.#resolved;
    if (
      known && known.forest === forest && known.change === change && known.settings === settings
    ) return known.names;
    const catalog = Catalog.of(new Snapshot(forest, writes), this.stages.systemObjects());
    if (known?.names.catalog !== catalog || this.#namesByKey.size > MAX_CACHED_NAMES) {
      this.#namesByKey.clear();
    }
    const { currentRole } = this.settings;
    const key = [currentRole, ...PLAN_SETTINGS.map((name) => this.setting(name))].join("\0");
    const names = this.#namesByKey.get(key) ??
      new Names(
        catalog,
        this.setting("search_path"),
        `pg_temp_${this.pid}`,
        new Rights(new SharedObjects(catalog, this.database), currentRole),
      );
    this.#namesByKey.set(key, names);
    this.#resolved = { names, forest, change, settings };
    return names;
  }

  get stages(): Stages {
    return this.database.stages;
  }

  get catalog(): Catalog {
    return this.names.catalog;
  }

  /** Whether triggers and foreign keys are switched off. */
  get isReplica(): boolean {
    return this.setting("session_replication_role") === "replica";
  }

  get inBlock(): boolean {
    return this.state !== "idle" || this.inImplicitBlock || this.routine !== undefined;
  }

  setting(name: string): string {
    return this.settings.get(name);
  }

  typeByOid(oid: number): Type | undefined {
    return this.catalog.findType(oid);
  }

  notice(severity: string, code: string, message: string, fields: SqlErrorFields = {}): void {
    if (
      severity !== "INFO" &&
      MESSAGE_LEVELS.indexOf(severity.toLowerCase()) <
        MESSAGE_LEVELS.indexOf(this.setting("client_min_messages"))
    ) return;
    this.countWritten([message]);
    this.#notices.push({ severity, code, message, fields });
  }

  checkDomain(type: Type, value: Value): void {
    constrain(this, type, value);
  }

  checkInterrupt(): void {
    if (this.#deadline < Infinity && Date.now() >= this.#deadline) {
      throw canceled("statement timeout");
    }
  }

  /** Counts a unit of work, and now and then checks for a timeout. */
  tick(): void {
    if ((this.#ticks = (this.#ticks + 1) & 1023) === 0) this.checkInterrupt();
  }

  /** Fails if one sort, hash table or result has grown past the limit. */
  checkMemory(bytes: number): void {
    const limit = this.database.config.maxQueryBytes;
    if (bytes > limit) {
      throw new SqlError("53200", "out of memory", {
        detail: `The statement needs more than maxQueryBytes (${limit}).`,
      });
    }
  }

  countWritten(row: Row): void {
    this.checkMemory(this.#writtenBytes += rowBytes(row));
  }

  checkWritable(command: string): void {
    if (this.routine && this.routine.volatility !== "volatile" && !command.endsWith("()")) {
      throw new SqlError("0A000", `${command} is not allowed in a non-volatile function`);
    }
    if (this.setting("transaction_read_only") === "on") {
      throw new SqlError("25006", `cannot execute ${command} in a read-only transaction`);
    }
  }

  inRoutine<T>(routine: Routine, work: () => T): T {
    const outer = this.routine;
    const leave = this.settings.enter(routine);
    try {
      this.routine = routine;

      return work();
    } finally {
      this.routine = outer;
      leave();
    }
  }

  /** Runs one step of the client's request, again after each wait. An error fails the transaction. */
  async run<T>(work: () => T): Promise<T> {
    if (this.#ended) throw this.#ended;
    this.#startStatement();
    try {
      let outcome;
      while ((outcome = this.#attempt(work)) instanceof Wait) await this.#wait(outcome);
      // Nothing is reported, not even a read, before the commits that it may reflect are durable.
      if (this.database.disk && this.setting("synchronous_commit") === "on") {
        await this.database.disk.flushed;
      }
      return outcome;
    } catch (error) {
      this.fail();
      throw toSqlError(error);
    } finally {
      this.#endStatement();
    }
  }

  /** Undoes the work since the last savepoint, or ends the transaction if no block is open. */
  fail(): void {
    if (this.state === "idle") return this.rollback();
    this.state = "failed";
    this.transaction.savepoints.at(-1)!.rollback();
  }

  commit(): void {
    if (this.#ended) throw this.#ended;
    try {
      this.transaction.runDeferred(true);
      if (this.hasTemporarySchema) applyOnCommit(this);
      this.transaction.publish();
    } catch (error) {
      if (!(error instanceof Wait)) this.rollback();
      throw error;
    }
    const isDefinition = this.transaction.writes.current.has(BY_OID.id);
    this.#endTransaction(true);
    if (isDefinition) this.stages.shareObjects(this.database);
  }

  /** Commits unless a transaction block is open. */
  autocommit(): void {
    if (this.state === "idle" && this.#transaction) this.commit();
  }

  rollback(): void {
    this.#transaction?.savepoints[0]?.rollback();
    this.#endTransaction(false);
  }

  /** Cancels the statement if it is waiting. */
  cancel(): void {
    this.#interrupt?.(canceled("user request"));
  }

  /** Ends the session, rolling back and releasing all that it holds. */
  close(
    reason = new SqlError("57P01", "terminating connection due to administrator command"),
  ): void {
    if (this.#ended) return;
    clearTimeout(this.#idleTimer);
    this.#interrupt?.(reason);
    this.rollback();
    this.#ended = reason;
    this.database.locks.release(this.advisoryLocks.splice(0));
    this.database.backends.delete(this.pid);
    if (this.hasTemporarySchema) dropTemporary(this.database);
    this.client.terminated?.(reason);
  }

  #endTransaction(committed: boolean): void {
    for (const [name, { hold, transaction }] of this.cursors) {
      if (!hold || (!committed && transaction === this.#transaction?.id)) this.cursors.delete(name);
    }
    this.#transaction?.end();
    this.#transaction = undefined;
    this.state = "idle";
    this.settings.endTransaction();
  }

  #startStatement(): void {
    const now = Date.now();
    if (this.#idleTimer !== undefined) clearTimeout(this.#idleTimer);
    this.isActive = true;
    this.statementMicros = this.database.clock = Math.max(now * 1000, this.database.clock + 1);
    this.#deadline = now + (milliseconds(this.setting("statement_timeout")) || Infinity);
  }

  #endStatement(): void {
    this.isActive = false;
    this.#deadline = Infinity;
    this.#transaction?.endStatement();
    this.replayLog.clear();
    for (const notice of this.#notices.splice(0)) this.client.notice?.(notice);
    const idleMs = this.state === "idle"
      ? 0
      : milliseconds(this.setting("idle_in_transaction_session_timeout"));
    if (idleMs > 0) {
      this.#idleTimer = setTimeout(() =>
        this.close(
          new SqlError("25P03", "terminating connection due to idle-in-transaction timeout"),
        ), idleMs);
    }
  }

  #attempt<T>(work: () => T): T | Wait {
    if (this.#ended) throw this.#ended;
    const rollback = this.#transaction?.mark() ?? this.transaction.savepoints[0]!.rollback;
    this.#notices.length = this.#writtenBytes = 0;
    try {
      return work();
    } catch (error) {
      if (!(error instanceof Wait)) throw error;
      rollback(true);
      this.replayLog.rewind();
      return error;
    }
  }

  #wait({ until }: Wait): Promise<void> {
    const { locks } = this.database;
    this.client.waiting?.();
    return new Promise((resolve, reject) => {
      const timers: ReturnType<typeof setTimeout>[] = [];
      const finish = this.#interrupt = (reason?: SqlError) => {
        timers.forEach((timer) => clearTimeout(timer));
        this.#interrupt = undefined;
        locks.dequeue(this.pid);
        if (reason) reject(reason);
        else resolve();
      };
      const after = (ms: number, action: () => void) =>
        ms <= MAX_TIMER_MS && timers.push(setTimeout(action, Math.max(0, ms)));
      after(this.#deadline - Date.now(), () => finish(canceled("statement timeout")));
      if (typeof until === "number") return after(until, () => finish());
      after(
        milliseconds(this.setting("lock_timeout")) || Infinity,
        () => finish(canceled("lock timeout", "55P03")),
      );
      const granted = () => {
        this.transaction.holdForStatement([until]);
        finish();
      };
      const checkDeadlock = () =>
        locks.isDeadlocked(until) && finish(new SqlError("40P01", "deadlock detected"));
      if (locks.isUpgradeDeadlock(until)) return checkDeadlock();
      after(milliseconds(this.setting("deadlock_timeout")), checkDeadlock);
      locks.enqueue(until, granted);
    });
  }
}

/** Drops the temporary schemas of sessions that have ended. One that is locked is left for the next time. */
export function dropTemporary(database: Database): void {
  if (database.isClosed) return;
  const backend = new Backend(database);
  try {
    const orphans = backend.catalog.objects.filter((object) =>
      isTemporarySchema(object) && !database.backends.has(Number(object.name.split("_")[2]))
    );
    dropObjects(backend, orphans.map(({ oid }) => [oid]), "silent");
    backend.commit();
  } catch (error) {
    if (!(error instanceof Wait || error instanceof SqlError)) throw error;
  } finally {
    backend.close();
  }
}
