import { turnIfDue } from "../../../_internal/event_loop.ts";
import { type Clock, nowMicros, type Timer } from "../../../_internal/time.ts";
import { constrain } from "../analyzer/coercion.ts";
import type { Parameters, Scope } from "../analyzer/scope.ts";
import { ANALYZER } from "../analyzer/entry_points.ts";
import type { Relation } from "../analyzer/relations.ts";
import { BY_OID, Catalog } from "../catalog/catalog.ts";
import type { Home } from "../catalog/inherited_tuples.ts";
import { Names } from "../catalog/names.ts";
import {
  type CatalogObject,
  isSearchObject,
  isTemporarySchema,
  type Routine,
  type SearchObject,
  type Table,
  type UserOperator,
} from "../catalog/objects.ts";
import { Rights } from "../catalog/rights.ts";
import { SharedObjects } from "../catalog/shared_objects.ts";
import type { Builtin, DefinitionEvent } from "../commands/context.ts";
import { applyOnCommit, dropObjects } from "../commands/drop.ts";
import { describeUtility, runUtility } from "../commands/utility.ts";
import { Basis } from "../executor/basis.ts";
import type { Compiler, Operator } from "../executor/compiler.ts";
import type { ComputedRelation, RoutineBody, Transition } from "../executor/context.ts";
import { Cursors } from "../executor/cursor.ts";
import { domainCheck } from "../executor/domains.ts";
import { compileNode } from "../executor/operators.ts";
import type { Effects } from "../executor/effects.ts";
import { moveRow } from "../executor/hierarchy_writer.ts";
import { isAttached, type PartitionMap, partitionMap } from "../executor/partitions.ts";
import type { Prepared } from "../executor/prepared.ts";
import type { Result, ResultField } from "../executor/result.ts";
import { routineFunction } from "../executor/routines.ts";
import { runInTurn } from "../executor/rule_steps.ts";
import { sealExpr } from "../executor/sealed.ts";
import type { Implementation, Registry, SqlFunction } from "../functions/mod.ts";
import type { Expr } from "../plan/expr.ts";
import type { Plan } from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import { describeFrames } from "../state/frames.ts";
import { compileProgram } from "../plpgsql/program.ts";
import { recordRow, recordTruncation } from "../replication/capture.ts";
import type { SenderState } from "../replication/context.ts";
import { SqlError, type SqlErrorFields } from "../sql_error.ts";
import { CALLS_PER_SEGMENT, CallStack } from "../state/call_stack.ts";
import type { Client, Notice } from "../state/client.ts";
import { MemoryAccount } from "../state/memory.ts";
import { missingValues } from "../state/missing_values.ts";
import { addCounts } from "../state/relation_activity.ts";
import { standInFor, switchSession } from "../state/running_session.ts";
import { Scheduler } from "../state/scheduler.ts";
import { Sequences } from "../state/sequences.ts";
import { affectsPlans, MESSAGE_LEVELS, Settings, type SettingsState } from "../state/settings.ts";
import { type RestartPoint, Transaction } from "../state/transaction.ts";
import { cannotRestart, ReplayLog, type Task, Wait } from "../state/wait.ts";
import type { Lock } from "../storage/locks.ts";
import { rowBytes } from "../storage/sizes.ts";
import { NO_WRITES, Snapshot, type Tuple } from "../storage/versions.ts";
import type { Name, TableLockMode } from "../syntax/ast.ts";
import type { ObjectReference, Utility } from "../syntax/statement_ast.ts";
import { referencedBuiltin } from "../system/builtins/references.ts";
import { systemFunctions, systemObjects } from "../system/builtin_objects.ts";
import type { SystemContext } from "../system/context.ts";
import { ObjectNames } from "../system/object_names.ts";
import { systemRows } from "../system/system_rows.ts";
import { type Encoding, encodingOf } from "../types/encodings.ts";
import type { Order } from "../types/locale.ts";
import type { Field, Type, Value } from "../types/mod.ts";
import type { Database } from "./database.ts";
import { originOfCall } from "./origin.ts";
import { currentModes } from "../commands/transactions.ts";
import { statementsOf } from "./statements.ts";
import { objectAt } from "../system/object_addresses.ts";
import { findListedRow } from "../system/builtins/listed_rows.ts";
import { overloadsOnPath } from "../system/builtin_entries.ts";
import { derivedFunctions, functionByOid } from "../system/builtins/derived_functions.ts";

const MAX_CACHED_NAMES = 32;
const IDLE_TIMEOUTS = {
  session: { code: "57P05", noun: "idle-session" },
  transaction: { code: "25P03", noun: "idle-in-transaction" },
};

/** Gives the runtime's own limits PostgreSQL's codes. Anything else is a bug in the engine. */
export function toSqlError(error: unknown): SqlError {
  if (error instanceof SqlError) return error;
  if (error instanceof Wait) return cannotRestart();
  if (!(error instanceof RangeError)) {
    return Object.assign(new SqlError("XX000", `internal error: ${error}`), { cause: error });
  }
  return error.message.includes("call stack")
    ? new SqlError("54001", "stack depth limit exceeded")
    : new SqlError("54000", `program limit exceeded: ${error.message}`);
}

/** The engine's side of one session. It runs one statement at a time. */
export class Backend implements SystemContext {
  readonly pid: number;
  readonly version: number;
  readonly clock: Clock;
  readonly settings: Settings;
  readonly analyzer = ANALYZER;
  readonly sequences: Sequences = new Sequences(this);
  readonly objectNames: ObjectNames = new ObjectNames(this);
  readonly replayLog = new ReplayLog();
  readonly prepared = new Map<string, Prepared>();
  readonly cursors = new Cursors();
  readonly frames: (() => string)[] = [];
  readonly scheduler: Scheduler = new Scheduler(this);
  readonly memory: MemoryAccount = new MemoryAccount(this);
  readonly advisoryLocks: Lock[] = [];
  channels: ReadonlySet<string> = new Set();
  /** Whether a transaction block is open, and whether it has failed. */
  state: "idle" | "block" | "failed" = "idle";
  /** Whether the current query has several statements, which then form a transaction block. */
  inImplicitBlock = false;
  readonly startMicros: number;
  statementMicros: number;
  /** The text of the latest query. */
  query = "";
  isActive = false;
  hasTemporarySchema = false;
  readonly transitions: (Transition | undefined)[] = [];
  definitionLock: TableLockMode = "access exclusive";
  scriptOwner: number | undefined;
  definitionEvent: DefinitionEvent | undefined;
  definitionLog: SystemContext["definitionLog"];
  links: Disposable | undefined;
  sender: SenderState | undefined;
  /** The innermost routine that is running. */
  routine: Routine | undefined;
  /** If present, it collects the names of the settings that types and functions read. */
  settingsRead: Set<string> | undefined;
  #transaction: Transaction | undefined;
  #resolved:
    | { names: Names; version: number; change: unknown; settings: SettingsState }
    | undefined;
  /** Routines switch roles and paths back and forth, which must not cost their callers' plans. */
  readonly #namesByKey = new Map<string, Names>();
  #notices: Notice[] = [];
  #atomicCallers = 0;
  #calls: CallStack | undefined;
  #callDepth = 0;
  /** The folder's latest failed write when the transaction began. It sees none of the commits that this undid. */
  #knownRefusal: SqlError | undefined;
  #idleTimer: Timer | undefined;
  #transactionTimer: Timer | undefined;
  /** The cluster's settings as this session last read them. A reload replaces the map. */
  #clusterSettings: object | undefined;

  constructor(
    readonly database: Database,
    readonly client: Client = {},
    settings: Iterable<[string, string]> = [],
  ) {
    if (database.isClosed) throw new SqlError("57P03", "the database system is shutting down");
    this.version = database.config.version;
    this.clock = database.config.clock;
    this.#knownRefusal = database.disk?.folder.refusal;
    this.startMicros = this.statementMicros = nowMicros(this.clock);
    this.settings = new Settings(settings, this, this.#readSystemSettings());
    this.pid = database.next.pid++;
    database.backends.set(this.pid, this);
  }

  #readSystemSettings(): [string, string][] {
    const { cluster, config } = this.database;
    this.#clusterSettings = cluster.settings;
    return [...cluster.settings, ...config.settings];
  }

  /** The current transaction, which starts on first use. */
  get transaction(): Transaction {
    if (this.#transaction) return this.#transaction;
    // Checking a kept plan starts it between statements, and now() must not be the time of the last one.
    if (!this.isActive) {
      this.#stamp();
      this.#knownRefusal = this.database.disk?.folder.refusal;
    }
    return this.#transaction = new Transaction(this);
  }

  get transactionId(): number | undefined {
    return this.#transaction?.id;
  }

  get transactionMicros(): number {
    return this.#transaction?.startMicros ?? this.statementMicros;
  }

  /**
   * Each reading takes a later microsecond, also if a test's clock stands still. The last of a millisecond is
   * repeated: a statement can read faster than that, and must not push the time into the future.
   */
  currentMicros(): number {
    const { database } = this;
    const micros = database.readClock();
    const lastOfMs = micros - micros % 1000 + 999;
    const next = Math.min(Math.max(micros, database.latestMicros + 1), lastOfMs);
    database.latestMicros = Math.max(database.latestMicros, next);
    return database.latestMicros;
  }

  /** Definitions are always the latest, whatever the isolation level. */
  get names(): Names {
    const { forest, version } = this.database;
    const writes = this.#transaction?.writes.current ?? NO_WRITES;
    const change = writes.get(BY_OID.id)?.last;
    const settings = this.settings.state;
    const known = this.#resolved;
    if (
      known && known.version === version && known.change === change && known.settings === settings
    ) return known.names;
    const catalog = Catalog.of(new Snapshot(forest, writes), systemObjects(this.version));
    if (known?.names.catalog === catalog && known.settings === settings) {
      return Object.assign(known, { version, change }).names;
    }
    if (known?.names.catalog !== catalog || this.#namesByKey.size > MAX_CACHED_NAMES) {
      this.#forgetNames();
    }
    const { currentRole } = this.settings;
    const key = `${currentRole}\0${this.settings.signature}`;
    const names = this.#namesByKey.get(key) ??
      new Names(
        catalog,
        this.setting("search_path"),
        `pg_temp_${this.pid}`,
        new Rights(new SharedObjects(catalog, this.database), currentRole),
        key,
      );
    this.#namesByKey.set(key, names);
    this.#resolved = { names, version, change, settings };
    return names;
  }

  get uncommittedBytes(): number {
    const writes = this.#transaction?.writes.current;
    return writes?.size ? new Snapshot(this.database.forest, writes).growthBytes : 0;
  }

  /** Resolves when the commits that results may reflect are durable. Nothing is reported before. */
  get durability(): Promise<unknown> | undefined {
    const { disk } = this.database;
    if (!disk) return undefined;
    const { folder } = disk;
    if (folder.refusal !== this.#knownRefusal) {
      const refused = Promise.reject(folder.refusal);
      // Some callers only ask whether there is anything to wait for.
      refused.catch(() => {});
      return refused;
    }
    if (folder.failure) return undefined;
    if (this.setting("synchronous_commit") !== "off") return folder.flushed;
    folder.acknowledge();
    return undefined;
  }

  get defaultOrder(): Order {
    return this.names.shared.defaultOrder;
  }

  get catalog(): Catalog {
    return this.names.catalog;
  }

  get clientEncoding(): Encoding | undefined {
    return encodingOf(this.settings.get("client_encoding"));
  }

  /** Whether triggers and foreign keys are switched off. */
  get isReplica(): boolean {
    return this.setting("session_replication_role") === "replica";
  }

  get inBlock(): boolean {
    return this.state !== "idle" || this.inImplicitBlock || this.routine !== undefined;
  }

  setting(name: string): string {
    this.settingsRead?.add(name);
    if (Basis.current && !affectsPlans(name)) Basis.current.reads.isIncomplete = true;
    return this.settings.get(name);
  }

  typeByOid(oid: number): Type | undefined {
    return this.catalog.findType(oid);
  }

  searchDefinition(oid: number): SearchObject | undefined {
    const object = this.catalog.find(oid);
    return isSearchObject(object) ? object : undefined;
  }

  notice(severity: string, code: string, message: string, fields: SqlErrorFields = {}): void {
    if (
      severity !== "INFO" &&
      MESSAGE_LEVELS.indexOf(severity.toLowerCase()) <
        MESSAGE_LEVELS.indexOf(this.setting("client_min_messages"))
    ) {
      return this.client.hiddenNotice?.({
        severity,
        code,
        message,
        fields: { where: describeFrames(this.frames), ...fields },
      });
    }
    this.countWritten([message]);
    this.#notices.push({
      severity,
      code,
      message,
      fields: { ...originOfCall(this.notice), where: describeFrames(this.frames), ...fields },
    });
  }

  /** The number of notices that have not been delivered. */
  get noticeCount(): number {
    return this.#notices.length;
  }

  /** Takes back the notices after the first `count`, for work that will be done again. */
  withdrawNotices(count: number): void {
    this.#notices.splice(count);
  }

  deliverNotices(): void {
    if (this.#notices.length === 0) return;
    for (const notice of this.#notices.splice(0)) this.client.notice?.(notice);
  }

  checkDomain(type: Type, value: Value): void {
    constrain(this, type, value);
  }

  checkInterrupt(): void {
    this.scheduler.check();
  }

  /** Counts a unit of work in code that cannot pause, and now and then checks for a timeout. */
  tick(): void {
    if ((--this.scheduler.fuel & 1023) === 0) this.checkInterrupt();
  }

  /** Fails if the statement cannot have this much more memory. */
  checkMemory(bytes: number): void {
    this.memory.check(bytes);
  }

  countWritten(row: Row): void {
    this.memory.write(rowBytes(row));
  }

  checkWritable(command: string): void {
    if (this.routine && this.routine.volatility !== "volatile" && !command.endsWith("()")) {
      throw new SqlError("0A000", `${command} is not allowed in a non-volatile function`);
    }
    if (this.setting("transaction_read_only") === "on") {
      throw new SqlError("25006", `cannot execute ${command} in a read-only transaction`);
    }
  }

  *inRoutine<T>(routine: Routine, work: () => Task<T>): Task<T> {
    const outer = this.routine;
    const leave = this.settings.enter(routine);
    try {
      this.routine = routine;
      const isDeep = ++this.#callDepth % CALLS_PER_SEGMENT === 0;
      const mayCommit = routine.kind === "procedure" && routine.language === "plpgsql" &&
        !routine.securityDefiner && routine.settings.length === 0;
      const task = mayCommit ? work() : this.atomically(work());
      if (!isDeep) return yield* task;
      return yield* (this.#calls ??= new CallStack(this.scheduler)).segment(task, this.#callDepth);
    } finally {
      this.#callDepth--;
      this.routine = outer;
      leave();
    }
  }

  /** Runs a task within which no procedure may end the transaction. */
  *atomically<T>(task: Task<T>): Task<T> {
    this.#atomicCallers++;
    try {
      return yield* task;
    } finally {
      this.#atomicCallers--;
    }
  }

  *endTransactionInRoutine(
    action: "commit" | "rollback",
    chain = false,
    guardedBlocks = 0,
  ): Task {
    if (!this.mayEndTransaction(guardedBlocks)) {
      throw new SqlError("2D000", "invalid transaction termination");
    }
    if (guardedBlocks > 0) {
      const verb = action === "commit" ? action : "roll back";
      throw new SqlError("2D000", `cannot ${verb} while a subtransaction is active`);
    }

    for (const reader of this.transaction.readers) yield* this.atomically(reader.readRest());

    const modes = chain ? currentModes(this) : [];
    if (action === "commit") yield* this.finish();
    else this.rollback();
    if (this.durability) yield* this.wait(this.durability);
    this.replayLog.noteUnrepeatable();
    this.memory.endStatement();
    this.transaction.startMicros = this.currentMicros();
    for (const [name, value] of modes) this.settings.set(name, value, true);
  }

  mayEndTransaction(guardedBlocks = 0): boolean {
    return this.#atomicCallers <= guardedBlocks && this.state === "idle" && !this.inImplicitBlock;
  }

  /** Waits for a promise, unless the statement is interrupted first. */
  wait<T>(promise: PromiseLike<T>): Task<T> {
    return this.scheduler.wait(promise);
  }

  /** Runs a task without suspending it. Where it has to wait, it throws {@linkcode Wait}. */
  complete<T>(task: Task<T>): T {
    const outer = switchSession(this);
    try {
      return this.scheduler.complete(task);
    } finally {
      switchSession(outer);
    }
  }

  /** Runs one step of the client's request, at once if it need not wait. An error fails the transaction. */
  execute<T>(task: Task<T>): T | Promise<T> {
    if (this.scheduler.ended) throw this.scheduler.ended;
    if (!this.#transaction) this.#knownRefusal = this.database.disk?.folder.refusal;
    // Not within a block, whose rollback would bring the old values back.
    if (this.#clusterSettings !== this.database.cluster.settings && !this.inBlock) {
      this.settings.reload(this.#readSystemSettings());
    }
    this.#startStatement();
    let step;
    try {
      step = this.#advance(task);
    } catch (error) {
      throw this.#abortStatement(error);
    }
    if (!step.done || this.database.disk) return this.#resume(task, step);
    this.#endStatement();
    return step.value;
  }

  /** Separates two statements of one task, each of which has its own timeout and limits. */
  *nextStatement(): Task {
    const pause = turnIfDue(8);
    if (pause) yield pause;
    this.checkInterrupt();
    this.#endStatement();
    this.#startStatement();
  }

  /** Like `execute()` for work that cannot be suspended, and so runs again after each wait. */
  async run<T>(work: () => T): Promise<T> {
    return await this.execute(this.retrying(work));
  }

  *retrying<T>(work: () => T): Task<T> {
    for (const point = this.restartPoint();;) {
      try {
        return work();
      } catch (error) {
        yield* this.restart(point, error);
      }
    }
  }

  restartPoint(): RestartPoint {
    return {
      rollback: this.#transaction?.mark() ?? this.transaction.savepoints[0]!.rollback,
      notices: this.#notices.length,
      effects: this.replayLog.length,
    };
  }

  /** Rethrows anything but a {@linkcode Wait}, for which it returns to an earlier point and waits. */
  *restart({ rollback, notices, effects }: RestartPoint, thrown: unknown): Task {
    if (!(thrown instanceof Wait)) throw thrown;
    this.replayLog.rewind(effects);
    rollback(true);
    this.#notices.splice(notices);
    const { until } = thrown;
    yield* typeof until === "number" ? this.scheduler.sleep(until) : this.scheduler.acquire(until);
  }

  /** Undoes the work since the last savepoint, or ends the transaction if no block is open. */
  fail(): void {
    this.database.feed.dropTemporary(this.pid);
    if (this.state === "idle") return this.rollback();
    this.state = "failed";
    const { savepoints, draft } = this.transaction;
    savepoints.at(-1)!.rollback();
    // Nothing can bring its changes back, and other sessions may be short of their room.
    if (savepoints.length === 1) draft?.end(false);
  }

  commit(): void {
    if (this.scheduler.ended) throw this.scheduler.ended;
    const { feed } = this.database;
    let isSealed;
    try {
      if (this.transaction.deferred.length > 0) this.complete(this.transaction.runDeferred(true));
      if (this.hasTemporarySchema) applyOnCommit(this);
      const refusal = this.database.disk?.folder.refusal;
      // It may have read commits that were undone.
      if (refusal !== this.#knownRefusal && this.transaction.writes.current.size > 0) throw refusal;
      isSealed = feed.seal(this.transaction);
      this.transaction.publish();
    } catch (error) {
      if (!(error instanceof Wait)) this.rollback();
      throw error;
    }
    const isDefinition = this.transaction.writes.current.has(BY_OID.id);
    this.database.counts.commits++;
    if (isSealed) feed.announce();
    this.#endTransaction(true);
    if (isDefinition) this.database.cluster.shareObjects(this.database);
  }

  /** Runs the checks and triggers that were put off until the commit. A failure ends the transaction. */
  *beforeCommit(): Task {
    try {
      yield* this.transaction.runDeferred(true);
    } catch (error) {
      if (!(error instanceof Wait)) this.rollback();
      throw error;
    }
  }

  /** Commits unless a transaction block is open. */
  *finish(): Task {
    if (this.state !== "idle" || !this.#transaction) return;
    if (this.#transaction.deferred.length === 0 && !this.hasTemporarySchema) return this.commit();
    for (const point = this.restartPoint();;) {
      try {
        yield* this.beforeCommit();
        return this.commit();
      } catch (error) {
        yield* this.restart(point, error);
      }
    }
  }

  rollback(): void {
    if (this.#transaction?.isIdShown) this.database.cluster.aborted.add(this.#transaction.id);
    this.#transaction?.savepoints[0]?.rollback();
    if (this.#transaction) this.database.counts.rollbacks++;
    this.#endTransaction(false);
  }

  /** Cancels the statement that is running. */
  cancel(): void {
    this.scheduler.interrupt();
  }

  /** Ends the session, rolling back and releasing all that it holds. */
  close(
    reason = new SqlError("57P01", "terminating connection due to administrator command"),
  ): void {
    if (this.scheduler.ended) return;
    this.#idleTimer?.cancel();
    this.scheduler.interrupt(reason);
    this.rollback();
    this.scheduler.ended = reason;
    this.links?.[Symbol.dispose]();
    this.cursors.clear();
    this.#forgetNames();
    this.database.locks.release(this.advisoryLocks.splice(0));
    this.database.backends.delete(this.pid);
    this.database.feed.dropTemporary(this.pid);
    if (this.hasTemporarySchema) dropTemporary(this.database);
    this.client.terminated?.(reason);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  // SQL is recursive: a cast checks a domain, and a function runs statements. Earlier stages reach the
  // later ones through the following methods, so that imports point one way.

  systemFunctions(): Registry {
    return systemFunctions();
  }

  findListed(reference: ObjectReference, column: string | undefined): Builtin | undefined {
    return findListedRow(this, reference, column);
  }

  derivedFunctions(name: string): SqlFunction[] {
    return derivedFunctions(this, name);
  }

  functionByOid(oid: number): SqlFunction {
    return functionByOid(this, oid);
  }

  overloadsOnPath<T extends Routine | UserOperator>(
    name: Name,
    test: (object: CatalogObject) => object is T,
  ): T[] {
    return overloadsOnPath(this, name, test);
  }

  findBuiltin(reference: ObjectReference): Builtin | undefined {
    return referencedBuiltin(this, reference);
  }

  objectAt(listedIn: number, oid: number): CatalogObject | undefined {
    return objectAt(this, listedIn, oid);
  }

  statementsOf(text: string, parameters: Parameters): Prepared[] {
    return statementsOf(this, text, parameters);
  }

  systemRows(table: Table): ComputedRelation | undefined {
    return systemRows(this, table);
  }

  recordRow(table: Table, old: Row | undefined, row: Row | undefined): void {
    recordRow(this, table, old, row);
  }

  recordTruncation(tables: Table[], cascade: boolean, restart: boolean): void {
    recordTruncation(this, tables, cascade, restart);
  }

  routineFunction(routine: Routine): SqlFunction & { routine: Routine } {
    return routineFunction(this.catalog, routine);
  }

  domainCheck(type: Type): (value: Value) => Value {
    return domainCheck(this, type);
  }

  missingValues(table: Table): Row {
    return missingValues(this, table);
  }

  partitionMap(table: Table): PartitionMap {
    return partitionMap(this, table);
  }

  seesPartition(partition: Table): boolean {
    return isAttached(this, partition);
  }

  moveRow(effects: Effects, root: Table, home: Home, values: Row): Task<Tuple | undefined> {
    return moveRow(this, effects, root, home, values);
  }

  sealExpr(scope: Scope<this>, expr: Expr): Expr {
    return sealExpr(scope, expr);
  }

  runInTurn(
    scope: Scope<this>,
    steps: Relation[],
    primary: Relation | undefined,
  ): Implementation<Iterable<Value>> {
    return runInTurn(scope, steps, primary);
  }

  compileNode(compiler: Compiler, plan: Plan): Operator {
    return compileNode(compiler, plan);
  }

  compileProgram(routine: Routine, inputs: readonly Field[], result: Type): RoutineBody {
    return compileProgram(standInFor<Backend>(this), routine, inputs, result);
  }

  describeUtility(scope: Scope<this>, statement: Utility): readonly ResultField[] | undefined {
    return describeUtility(scope, statement);
  }

  runUtility(scope: Scope<this>, statement: Utility, params: Row): Task<Result> {
    return runUtility(scope, statement, params);
  }

  /** Runs a task until it pauses or ends, as the session that shared plans act for. */
  #advance<T>(task: Task<T>): IteratorResult<Promise<void>, T> {
    const outer = switchSession(this);
    try {
      return task.next();
    } finally {
      switchSession(outer);
    }
  }

  #forgetNames(): void {
    for (const names of this.#namesByKey.values()) names.release();
    this.#namesByKey.clear();
  }

  #endTransaction(isCommitted: boolean): void {
    const counts = this.#transaction?.counts;
    if (counts) addCounts(this.database, counts, isCommitted, this.statementMicros);
    if (this.cursors.size > 0) {
      this.cursors.forEach(({ traits }, name) => traits.hold || this.cursors.delete(name));
    }
    this.#transaction?.end();
    this.#transaction = undefined;
    this.state = "idle";
    this.settings.endTransaction();
    this.#limitTransaction(false);
  }

  /** Starts or stops the timer of `transaction_timeout`. */
  #limitTransaction(isRunning: boolean): void {
    const limitMs = isRunning ? this.settings.timeouts.wholeTransaction : 0;
    if (limitMs > 0) {
      this.#transactionTimer ??= this.clock.after(
        limitMs,
        () =>
          this.close(new SqlError("25P04", "terminating connection due to transaction timeout")),
      );
    } else if (this.#transactionTimer) {
      this.#transactionTimer.cancel();
      this.#transactionTimer = undefined;
    }
  }

  /** Returns the clock's time in whole milliseconds. */
  #stamp(): number {
    const { database } = this;
    const micros = database.readClock();
    database.latestMicros = this.statementMicros = Math.max(micros, database.latestMicros + 1);
    return Math.floor(micros / 1000);
  }

  #startStatement(): void {
    this.#idleTimer?.cancel();
    this.#idleTimer = undefined;
    this.isActive = true;
    const now = this.#stamp();
    this.scheduler.startStatement(now, this.settings.timeouts.statement);
    this.#limitTransaction(true);
  }

  #endStatement(): void {
    this.isActive = false;
    this.scheduler.endStatement();
    this.memory.endStatement();
    this.#transaction?.endStatement();
    this.replayLog.clear();
    this.deliverNotices();
    this.#limitTransaction(this.state !== "idle" || this.#transaction !== undefined);
    this.startIdleTimer();
  }

  /** Ends the session if its client sends no statement in time. It also runs before the first. */
  startIdleTimer(): void {
    const kind = this.state === "idle" ? "session" : "transaction";
    const idleMs = this.settings.timeouts[kind];
    if (idleMs > 0) {
      const { code, noun } = IDLE_TIMEOUTS[kind];
      this.#idleTimer = this.clock.after(
        idleMs,
        () => this.close(new SqlError(code, `terminating connection due to ${noun} timeout`)),
      );
    }
  }

  #abortStatement(error: unknown): SqlError {
    this.fail();
    this.#endStatement();
    return toSqlError(error);
  }

  async #resume<T>(task: Task<T>, step: IteratorResult<Promise<void>, T>): Promise<T> {
    try {
      for (; !step.done; step = this.#advance(task)) await step.value;
      await this.durability;
    } catch (error) {
      throw this.#abortStatement(error);
    }
    this.#endStatement();
    return step.value;
  }
}

/** Drops the temporary schemas of sessions that have ended. One that is locked is left for the next time. */
export function dropTemporary(database: Database): void {
  if (database.isClosed) return;
  using backend = new Backend(database);
  try {
    // The numbers of sessions start anew with each opening, so this one may have that of an orphan.
    const isOpen = (pid: number) => pid !== backend.pid && database.backends.has(pid);
    const orphans = backend.catalog.ofKind("schema").filter((object) =>
      isTemporarySchema(object) && !isOpen(Number(object.name.split("_")[2]))
    );
    dropObjects(backend, orphans.map(({ oid }) => [oid]), "silent");
    backend.commit();
  } catch (error) {
    if (!(error instanceof Wait || error instanceof SqlError)) throw error;
  }
}
