import { Deque } from "@std/data-structures/deque";
import { turnAfterRead } from "../../_internal/event_loop.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions } from "../../_internal/options.ts";
import { immediate, microtask, sleep, systemClock, type Timer } from "../../_internal/time.ts";
import type { Attributes } from "../../_internal/trace/span.ts";
import { activeSpan, outsideTrace } from "../../_internal/trace/active_trace.ts";
import { abortedError, startDeadline, streamWithDeadline } from "../base/deadline.ts";
import { BAD_QUERY } from "../base/options.ts";
import {
  inStatementSpan,
  IS_RETRIED,
  type MayBeRetried,
  withStatementSpan,
} from "../base/spans.ts";
import { DatabaseError } from "../errors.ts";
import { bindListener, callListener } from "./call_listener.ts";
import { allocate, type Bytes, malformed, MessageReader } from "./bytes.ts";
import { EarlyBegin, OWN_SCRIPTS } from "./_early_begin.ts";
import { courseOf, type Effects, effectsOf } from "./effects.ts";
import { readServerFields } from "./_fields.ts";
import type { FunctionVerdicts } from "./_function_verdicts.ts";
import {
  type Channel,
  type Operation,
  QueryOperation,
  type QueryResult,
  type ReadSettings,
  ScriptOperation,
  Settle,
  type Statement,
  writeEmpty,
  writeQuery,
} from "./operations.ts";
import type { LocalSettings } from "./local_settings.ts";
import { isProxied, restoreScript } from "./_pooler.ts";
import { preambleOf } from "./preamble.ts";
import { noteSchemaChange } from "./schema_version.ts";
import { StatementCache } from "./_statement_cache.ts";
import { type Session, setParameter } from "./_startup.ts";
import {
  type CursorBatch,
  CursorOperation,
  CursorState,
  DescribeOperation,
  FetchOperation,
} from "./_streams.ts";
import { endpointOf, openTransport, type Transport } from "./_transport.ts";
import { MessageWriter } from "./writer.ts";
import { ConnectError, ConnectionLostError, PostgresError } from "./errors.ts";
import {
  checkQuery,
  type ConnectionOptions,
  CURSOR_RULES,
  type IntegerMode,
  NARROW_ROWS,
  QUERY_RULES,
  WIDE_ROWS,
} from "./options.ts";
import type { Login } from "./login.ts";
import type { CatalogQuery, Types } from "./plain_types.ts";
import * as ANSWER from "./_answer_types.ts";
import * as MESSAGE from "./_message_types.ts";

/**
 * Options of one query.
 *
 * @category Drivers
 */
export interface QueryOptions {
  /** Whether rows are arrays in the order of the columns; `false`, objects, by default. */
  asArray?: boolean;
  /** How 64-bit integers are read; as the connection's options say by default. */
  integers?: IntegerMode;
  /**
   * The wire format of values. `auto` chooses the faster one for each type, with the same result. A
   * type that has only one format always uses it. `raw` returns the bytes of the text form.
   *
   * @default {"auto"}
   */
  format?: "auto" | "text" | "binary" | "raw";
  /** The OID of each parameter's type; 0 lets the server infer it. @default {all are inferred} */
  parameterTypes?: readonly number[];
  /** Whether the statement is kept prepared; as the connection's options say by default. */
  prepare?: boolean;
  /**
   * Ends the query: one that waits is dropped, one that runs is cancelled on the server. Nothing is
   * sent behind a query with a signal until it has ended, so that no other is hit. If the server
   * does not respond within `cancelTimeoutMs` after that, the connection counts as lost.
   *
   * @default {none}
   */
  signal?: AbortSignal | undefined;
  /**
   * Ends the query as `signal` does, after this many milliseconds; 0 for no limit.
   *
   * @default {the connection's `queryTimeoutMs`}
   */
  timeoutMs?: number | undefined;
}

/**
 * A message that another session sent with NOTIFY.
 *
 * @category Drivers
 */
export interface Notification {
  /** The channel. */
  readonly channel: string;
  /** The text; empty for none. */
  readonly payload: string;
  /** The process that sent it. */
  readonly processId: number;
}

/** The receive buffer's size at first, and the size beyond which it is not kept. */
const FIRST_BUFFER_BYTES = 64 * 1024;
const MAX_KEPT_BUFFER_BYTES = 512 * 1024;
/** From this many bytes on, what was written is sent before more is. */
const MAX_BATCH_BYTES = 256 * 1024;
/** The pause before a cancellation is repeated. */
const CANCEL_AGAIN_MS = 200;
/** How long after a `BEGIN` has succeeded on a connection the same one is expected to succeed. */
const TRUST_BEGIN_MS = 1_000;
/** How long input is read after a failed write, unless it ends sooner. */
const LAST_READS_MS = 1_000;

const noop = (): void => {};

/** Puts a session back into its first state, but for its prepared statements. */
const RESET = "CLOSE ALL; SET SESSION AUTHORIZATION DEFAULT; RESET ALL; UNLISTEN *; " +
  "SELECT pg_advisory_unlock_all(); DISCARD TEMP; DISCARD SEQUENCES";

/** Tags of commands after which a statement may mean something else. */
const CHANGES_SCHEMA =
  /^(?:ALTER|DROP|CREATE (?:FUNCTION|EXTENSION|VIEW|RULE|POLICY|AGGREGATE|OPERATOR|CAST|FOREIGN))\b/;
/** Tags of commands that may leave something in the session. */
const TOUCHES = /^(?:SET|RESET|LISTEN|LOAD|PREPARE|DECLARE|CREATE TABLE|SELECT INTO|DISCARD)\b/;

/**
 * Options of a cursor.
 *
 * @category Drivers
 */
export interface CursorOptions extends QueryOptions {
  /** The most rows in a batch. @default {100} */
  batchRows?: number;
  /** Gets the names of the columns before the first batch. @default {none} */
  onColumns?: (names: readonly string[]) => void;
}

/** What operations see of the connection; the connection itself sets the buffer. */
type MutableChannel = { -readonly [K in keyof Channel]: Channel[K] };

/**
 * The part of a connection that the ORM needs: queries, scripts and cursors. It is the
 * base class of `PostgresConnection`.
 *
 * @see {@linkcode PostgresPool} for an example.
 *
 * @category Drivers
 */
export class BasicConnection implements AsyncDisposable {
  static {
    OWN_SCRIPTS.add(this.prototype.script);
  }

  readonly #options: ConnectionOptions;
  readonly #transport: Transport;
  readonly #session: Session;
  readonly #queue = new Deque<Operation>();
  /** Lookups of types, which what waits needs: they are sent even where that is kept back. */
  readonly #priority = new Deque<Operation>();
  readonly #underWay = new Deque<Operation>();
  readonly #statements: StatementCache;
  readonly #channel: MutableChannel;
  readonly #settings: ReadSettings;
  readonly #maxQueued: number;
  readonly #maxMessageBytes: number;
  #mayBePooled: boolean;
  #readCount = 0;
  #start = 0;
  #end = 0;
  #status = "I";
  #isStatusCurrent = true;
  #blocker: Operation | undefined;
  /** The `BEGIN` that the server has yet to confirm, although its function is running. */
  #begin: EarlyBegin | undefined;
  /** When each form of `BEGIN` last succeeded. */
  readonly #begunMs = new Map<string, number>();
  /** How many trailers are under way. */
  #trailers = 0;
  #trailed: Promise<void> | undefined;
  /** Whether a trailer has reset the session, and nothing has been queued since. */
  #isReset = false;
  #scheduled = false;
  #holdsProcess = true;
  #writing = false;
  readonly #waitingToWrite: (() => void)[] = [];
  #gate: Promise<void> | undefined;
  #cursorNumber = 0;
  #keepsStatements: boolean;
  /** Whether a command of the running operation has completed. */
  #hasCompleted = false;
  /** Whether the open transaction has changed a schema, which others see only once it has ended. */
  #isSchemaPending = false;
  #closing: Promise<void> | undefined;
  #lost: unknown;
  #lastReads: Timer | undefined;
  #cancelling: Promise<void> | undefined;
  #fatal: PostgresError | undefined;
  /** The FATAL error that only an early `BEGIN` has met, until a statement has reported it. */
  #fatalAtBegin: PostgresError | undefined;
  #touched = false;
  /** The functions that were called since {@linkcode takeTouched}, apart from the common ones. */
  readonly #called = new Set<string>();
  #onNotification: ((notification: Notification) => void) | undefined;
  #notify: ((notification: Notification) => void) | undefined;
  #ended: () => void = noop;
  #onIdle: () => void = noop;
  /** Settles when the connection has ended, for whatever reason; never rejects. */
  readonly ended: Promise<void>;
  /**
   * The settings that a pooler may not have passed on to the server.
   *
   * @internal
   */
  readonly doubtfulSettings: ReadonlyMap<string, string>;
  /**
   * The settings that each transaction has to make for itself.
   *
   * @internal
   */
  localSettings: LocalSettings | undefined;
  /**
   * The statements that clean the session.
   *
   * @internal
   */
  resetScript: string;
  /**
   * When its pool cleans the session.
   *
   * @internal
   */
  reset: "auto" | "always" | "never" = "never";
  /**
   * Its pool's knowledge of functions. Without it, any function may have changed the session.
   *
   * @internal
   */
  functions: FunctionVerdicts | undefined;
  /**
   * Whether the pool's `onConnect` has set the session up, which a reset undoes.
   *
   * @internal
   */
  isSetUp = false;

  /** @internal */
  constructor({ options, transport, session, doubtfulSettings }: Login, types: Types) {
    const { prepare = true, maxStatements = 256 } = options;
    const mayBePooled = !prepare || isProxied(session);
    this.#keepsStatements = !mayBePooled && maxStatements !== 0;
    this.#statements = new StatementCache(maxStatements);
    this.doubtfulSettings = doubtfulSettings;
    this.#mayBePooled = mayBePooled;
    this.resetScript = mayBePooled ? RESET + restoreScript(session) : RESET;

    this.#options = options;
    this.#transport = transport;
    this.#session = session;
    const { integers = "bigint", columnName } = options;
    this.#settings = { asArray: false, integers, format: "auto", columnName };
    this.#maxQueued = options.maxQueued ?? 100_000;
    this.#maxMessageBytes = options.maxMessageBytes ?? 0x3fffffff;
    this.ended = new Promise((resolve) => this.#ended = resolve);
    this.#channel = this.#makeChannel(types);
    this.#status = session.status;
    this.#start = session.start;
    this.#end = session.end;
    outsideTrace(() => this.#receive());
  }

  #makeChannel(types: Types): MutableChannel {
    const status = () => this.#status;
    const isStatusCurrent = () => this.#isStatusCurrent;
    const underWay = () => this.#underWay.length;
    const waiting = () => this.#queue.length;
    // After a SET, names may lead to other tables, and a transaction cannot repeat what fails.
    const keeps = () => this.#keepsStatements && (this.#status === "I" || !this.touched);
    const { bytes, parameters } = this.#session;
    return {
      writer: new MessageWriter(),
      types,
      bytes,
      view: new DataView(bytes.buffer, bytes.byteOffset, bytes.length),
      get keepsStatements() {
        return keeps();
      },
      get status() {
        return status();
      },
      get isStatusCurrent() {
        return isStatusCurrent();
      },
      refusedTwins: new WeakSet(),
      get underWay() {
        return underWay();
      },
      get waiting() {
        return waiting();
      },
      noteEffects: (effects) => this.#noteEffects(effects),
      findStatement: (key) => keeps() ? this.#statements.find(key) : undefined,
      makeStatement: (key) => this.#statements.add(key, this.#channel.writer),
      dropStatement: (statement) => this.#statements.drop(statement),
      noteSchemaChange,
      stopKeeping: () => this.#keepsStatements = false,
      block: (operation) => this.#blocker = operation,
      unblock: (operation) => {
        // One with a signal keeps the rest back until its end.
        if (this.#blocker !== operation || (operation.cancellable && operation.sent)) return;
        this.#blocker = undefined;
        if (this.#queue.length > 0) this.#schedule();
      },
      writeTrailer: (operation) => this.#writeTrailer(operation),
      undoSettings: () => this.#trail(this.localSettings?.takeTrailer()),
      flush: () => this.#flush(),
      restart: (operation) => {
        if (this.#lost !== undefined) return operation.fail(this.#lossOf(operation));
        if (operation.aborted !== undefined) return operation.fail(operation.aborted);
        this.#queue.pushFront(operation);
        this.#schedule();
      },
      learnTypes: async (oids) =>
        await types.lookUp?.(oids, parameters.get("server_version") ?? "", this.#queryCatalog),
      pauseUntil: (promise) => this.#gate = promise,
    };
  }

  /**
   * Has each transaction make the settings that the login has lost, which only a pooler does.
   *
   * @internal
   */
  useLocalSettings(settings: LocalSettings): void {
    this.localSettings = settings;
    if (!this.#mayBePooled) this.resetScript += restoreScript(this.#session);
    this.#mayBePooled = true;
    this.#keepsStatements = false;
  }

  /**
   * The options that lead to this connection's server.
   *
   * @internal
   */
  get serverOptions(): ConnectionOptions {
    return this.#options;
  }

  /**
   * A number that changes when something arrives; `undefined` unless the server owes a response. A
   * COPY and a cursor outside a transaction may be waiting for the program instead.
   *
   * @internal
   */
  get awaitedRead(): number | undefined {
    const { running } = this;
    if (running === undefined || this.#writing || this.#gate !== undefined) return undefined;
    if (running instanceof CursorOperation || effectsOf(running.text).copies) return undefined;
    return this.#readCount;
  }

  /**
   * Ends a connection that has gone silent.
   *
   * @internal
   */
  giveUp(): void {
    this.#lose(new ConnectError("The server has stopped responding"));
  }

  /** Runs a query of the catalog ahead of everything that waits. */
  readonly #queryCatalog: CatalogQuery = async (text, parameter) => {
    const { rows } = await new Promise<QueryResult<unknown>>((resolve, reject) => {
      const settings: ReadSettings = { asArray: true, integers: "string", format: "text" };
      const settle = new Settle(resolve, reject);
      const operation = new QueryOperation(text, [parameter], settings, false, settle);
      if (this.#lost !== undefined) return reject(this.#lossOf(operation));
      this.#priority.pushBack(operation);
      this.#schedule();
    });
    return rows as (string | null)[][];
  };

  /** Called with each NOTIFY that arrives. */
  get onNotification(): ((notification: Notification) => void) | undefined {
    return this.#onNotification;
  }

  /** The listener runs in the async context of this assignment. */
  set onNotification(listener: ((notification: Notification) => void) | undefined) {
    this.#onNotification = listener;
    this.#notify = listener && bindListener(listener.bind(this));
  }

  /** The server's settings as it last reported them: `server_version`, `TimeZone` and others. */
  get parameters(): ReadonlyMap<string, string> {
    return this.#session.parameters;
  }

  /** The server's process ID, or the number that a pooler has made up. */
  get processId(): number {
    return this.#session.processId;
  }

  /** The transaction's state after the last query: none, in one, or in one that has failed. */
  get transactionStatus(): "idle" | "open" | "failed" {
    return this.#status === "I" ? "idle" : this.#status === "T" ? "open" : "failed";
  }

  /** Whether it is closed. */
  get closed(): boolean {
    return this.#closing !== undefined || this.#lost !== undefined;
  }

  /** Why it ended; `undefined` while it has not. */
  get lost(): unknown {
    return this.#lost;
  }

  /** How many queries wait or run. */
  get pending(): number {
    return this.#queue.length + this.#priority.length + this.#underWay.length;
  }

  /**
   * Runs one statement with parameters `$1`, `$2`, ….
   *
   * @throws {PostgresError} If the server refuses it.
   * @throws {ConnectionLostError} If the connection ends before the answer.
   * @throws {DatabaseError} With code `bad_value` for a parameter that its type cannot take, `aborted`
   * for the signal, `closed` after {@linkcode close}.
   */
  query<Row = Record<string, unknown>>(
    text: string,
    parameters: readonly unknown[] = [],
    options?: QueryOptions,
  ): Promise<QueryResult<Row>> {
    const result = new Promise<QueryResult<unknown>>((resolve, reject) => {
      checkQuery(text, parameters);
      const known = this.#knownSettings(options);
      if (known === undefined) options = checkOptions("query()", options, QUERY_RULES, BAD_QUERY);
      const keep = options?.prepare ?? true;
      const settings = known ?? this.settingsOf(options!);
      const operation = new QueryOperation(
        text,
        parameters,
        settings,
        keep,
        new Settle(resolve, reject),
      );
      operation.preamble = preambleOf(options, keep);
      this.enqueueWithDeadline(operation, options, reject);
    });
    return this.traced(text, result, options) as Promise<QueryResult<Row>>;
  }

  /** Returns the settings of the options that nearly every query has, which need no check. */
  #knownSettings(options: QueryOptions | undefined): ReadSettings | undefined {
    if (options === undefined) return this.#settings;
    return options === NARROW_ROWS ? NARROW_ROWS : options === WIDE_ROWS ? WIDE_ROWS : undefined;
  }

  /**
   * Gives a statement that was just queued a span, if a trace is active. Its text is sent unchanged.
   *
   * @internal
   */
  traced<T>(text: string, result: Promise<T>, options?: QueryOptions): Promise<T> {
    if (activeSpan() === undefined) return result;
    const isRetried = (options as MayBeRetried | undefined)?.[IS_RETRIED];
    return inStatementSpan(this.#spanAttributes(), text, () => result, isRetried);
  }

  #spanAttributes(): Attributes {
    const { user = "postgres", database = user, socket } = this.#options;
    const { host, port } = endpointOf(this.#options);
    return {
      "db.system.name": "postgresql",
      "db.namespace": database,
      ...(socket === undefined && { "server.address": host, "server.port": port }),
    };
  }

  /**
   * Runs several statements without parameters, which take effect atomically unless the text
   * begins and ends transactions itself. Gives each statement's result.
   *
   * @throws {PostgresError} If the server refuses one.
   */
  script(text: string, options: QueryOptions = {}): Promise<QueryResult[]> {
    const results = new Promise<QueryResult<unknown>[]>((resolve, reject) => {
      checkQuery(text);
      options = checkOptions("script()", options, QUERY_RULES, BAD_QUERY);
      const settings = this.settingsOf(options);
      const operation = new ScriptOperation(text, settings, new Settle(resolve, reject));
      this.enqueueWithDeadline(operation, options, reject);
    });
    return this.traced(text, results) as Promise<QueryResult[]>;
  }

  /**
   * Begins a transaction and calls its function, which must end it. Where the `BEGIN` is expected
   * to succeed, the function starts at once, and its first statement shares the round trip.
   *
   * @internal
   */
  async transact<T>(begin: string, options: QueryOptions, run: () => Promise<T>): Promise<T> {
    if (!this.#mayBeginEarly(begin, options)) {
      await this.script(begin, options);
      this.#begunMs.set(begin, systemClock.now());
      return await run();
    }

    let refusal: DatabaseError | undefined;
    const begun = new Promise<void>((resolve, reject) => {
      this.#begin = new EarlyBegin(begin, new Settle(resolve, reject));
      this.#queue.pushBack(this.#begin);
    });
    this.#status = "T";
    this.#isReset = false;
    this.traced(begin, begun).then(
      () => this.#begunMs.set(begin, systemClock.now()),
      // The function learns of a lost connection from its own statements.
      (error: DatabaseError) => refusal = error.code === "connection" ? undefined : error,
    );

    try {
      const result = run();
      // The transaction's time must not depend on what its function waits for first.
      if (!this.#scheduled) immediate(this.#pump);
      return await result;
    } catch (error) {
      throw refusal ?? error;
    }
  }

  /** A pooler may make a `BEGIN` wait or refuse it, and a connection that was idle may be dead. */
  #mayBeginEarly(begin: string, options: QueryOptions): boolean {
    if (!OWN_SCRIPTS.has(this.script)) return false;
    if (options.signal || (options.timeoutMs ?? this.#options.queryTimeoutMs)) return false;
    if (!this.#keepsStatements || this.localSettings !== undefined) return false;
    if (this.closed || this.isBusy || this.#trailers > 0 || this.#status !== "I") return false;
    return Math.abs(systemClock.now() - (this.#begunMs.get(begin) ?? -Infinity)) <= TRUST_BEGIN_MS;
  }

  /**
   * Lets queries gather until {@linkcode sendHeld}.
   *
   * @internal
   */
  hold(): void {
    this.#scheduled = true;
  }

  /** @internal */
  sendHeld(): void {
    this.#pump();
  }

  /**
   * The operation that was queued last, unless it has been sent.
   *
   * @internal
   */
  get lastQueued(): Operation | undefined {
    return this.#queue.peekBack();
  }

  /**
   * The operation that the server is working on.
   *
   * @internal
   */
  get running(): Operation | undefined {
    return this.#underWay.peekFront();
  }

  /**
   * Cancels the running operation. The request may hit one that was sent behind it instead.
   *
   * @internal
   */
  cancelRunning(): void {
    const { running } = this;
    if (running !== undefined) this.#cancelHead(running);
  }

  /** @internal */
  protected describeStatement(
    text: string,
    options: QueryOptions,
  ): Promise<Statement> {
    const { parameterTypes, signal } = options;
    checkQuery(text);
    return new Promise<Statement>((resolve, reject) => {
      const settle = new Settle(resolve, reject);
      const operation = new DescribeOperation(text, parameterTypes, settle);
      operation.preamble = preambleOf(options, false);
      this.enqueue(operation, signal, reject);
    });
  }

  /**
   * Runs one statement and reads its rows a batch at a time, as fast as the caller asks for them.
   * Ending the iteration early closes it on the server. Within a transaction other queries may run
   * between two batches; outside one, they wait until all rows have arrived. If the reader then
   * takes over 100 ms for a batch, the remaining rows are buffered in memory so that they can run.
   *
   * @throws {PostgresError} If the server refuses it.
   */
  cursor<Row = Record<string, unknown>>(
    text: string,
    parameters: readonly unknown[] = [],
    options: CursorOptions = {},
  ): AsyncGenerator<Row[], void, void> {
    const batches = this.#cursor<Row>(text, parameters, options);
    if (activeSpan() === undefined) return batches;
    return withStatementSpan(this.#spanAttributes(), text, batches);
  }

  async *#cursor<Row>(
    text: string,
    parameters: readonly unknown[],
    options: CursorOptions,
  ): AsyncGenerator<Row[], void, void> {
    options = checkOptions("cursor()", options, CURSOR_RULES, BAD_QUERY);
    yield* streamWithDeadline(
      { ...options, loneStatement: this.#status === "I" ? text : undefined },
      (signal) => this.#readCursor<Row>(text, parameters, { ...options, signal }),
    );
  }

  async *#readCursor<Row>(
    text: string,
    parameters: readonly unknown[],
    options: CursorOptions,
  ): AsyncGenerator<Row[], void, void> {
    const { batchRows = 100, signal } = options;
    const settings = this.settingsOf(options);
    const statement = await this.describeStatement(text, options);
    options.onColumns?.(statement.fields?.map((field) => field.name) ?? []);
    const state = new CursorState(text, statement, parameters, settings, batchRows);
    const name = `c${++this.#cursorNumber}`;
    let opening!: CursorOperation;
    let batch = await new Promise<CursorBatch>((resolve, reject) => {
      opening = new CursorOperation(state, name, new Settle(resolve, reject));
      opening.preamble = preambleOf(options, false);
      this.enqueue(opening, signal, reject);
    });
    const later = (close: boolean) =>
      new Promise<CursorBatch>((resolve, reject) => {
        const settle = new Settle(resolve, reject);
        if (!close && !state.shared) opening.fetch(settle);
        else this.enqueue(new FetchOperation(state, close, settle), signal, reject);
      });
    try {
      for (;;) {
        if (batch.rows.length > 0) yield batch.rows as Row[];
        if (batch.done) break;
        if (state.failure !== undefined) throw state.failure;
        batch = await later(false);
      }
    } finally {
      if (!state.shared) await opening.close();
      // A transaction that failed or ended has closed it.
      else if (!state.done && this.#status === "T") await later(true).catch(noop);
    }
  }

  /**
   * Marks the statement that was just queued as its caller's last, and returns its result. A reset
   * then shares its round trip. A pooler hands the session on at once, so a reset that is sent later
   * would also clean the wrong one.
   *
   * @internal
   */
  asLast<T>(result: T): T {
    const operation = this.lastQueued;
    if (operation === undefined) return result;
    operation.isIndependent = true;
    if (this.reset === "never") return result;

    const effects = effectsOf(operation.text);
    const isTouched = this.reset === "always" || this.#touched;
    if (effects.isShareable && !isTouched && this.#called.size === 0) return result;
    // A server that waits for the data of a COPY takes no other message.
    if (effects.copies && !this.#mayBePooled) return result;

    this.#noteEffects(effects);
    operation.isLast = true;
    const areHarmless = this.functions?.areHarmless(this.#called);
    const needsReset = isTouched || effects.leaves || effects.steps.includes("setting") ||
      areHarmless === false;
    // Behind a pooler, the lookup's verdict would come too late for a reset.
    if (needsReset || (this.#mayBePooled && !areHarmless)) {
      operation.trailer = this.#resetTrailer();
      operation.mayRepeat = !this.isSetUp;
    }
    return result;
  }

  #resetTrailer(): Operation {
    const done = () => {
      // A rollback would undo it, and local settings follow only the resets that pass through them.
      this.#isReset = this.#status === "I" && this.pending === this.#trailers &&
        this.localSettings === undefined;
    };
    return new ScriptOperation(this.resetScript, this.#settings, new Settle(done, noop));
  }

  #noteEffects({ leaves, calls, isPlain }: Readonly<Effects>): void {
    if (!isPlain) this.#isStatusCurrent = false;
    if (leaves || (calls.length > 0 && this.functions === undefined)) this.#touched = true;
    else for (let at = 0; at < calls.length; at++) this.#called.add(calls[at]!);
  }

  /**
   * Settles when the trailers have ended; `undefined` if none is under way.
   *
   * @internal
   */
  get trailing(): Promise<void> | undefined {
    return this.#trailers > 0 ? this.#trailed : undefined;
  }

  /**
   * Whether a trailer has reset the session after its last statement.
   *
   * @internal
   */
  get isReset(): boolean {
    return this.#isReset;
  }

  /**
   * Looks up the called functions that no trailer has covered, unless a reset is due anyway.
   *
   * @internal
   */
  lookUpCalls(): Promise<void> | undefined {
    if (this.#touched || this.functions?.areHarmless(this.#called) !== undefined) return undefined;

    const lookup = this.functions?.lookUp(this.#called);
    return lookup && new Promise((resolve) => {
      lookup.whenSettled(resolve);
      this.enqueue(lookup, undefined, (error) => lookup.fail(error));
    });
  }

  /** Sends an operation's trailer, once the operation has written its Sync. */
  #writeTrailer(operation: Operation): void {
    const forSettings = this.localSettings?.takeTrailer();
    // The operation's own trailer resets the whole session, and so covers the settings.
    this.#trail(operation.trailer ?? forSettings);

    const lookup = operation.isLast ? this.functions?.lookUp(this.#called) : undefined;
    if (lookup !== undefined) this.#sendBehind(lookup);
  }

  #trail(trailer: Operation | undefined): void {
    if (trailer === undefined) return;

    // The pool must set the session up again, even if the operation fails.
    this.#touched = true;
    this.#sendBehind(trailer);
  }

  #sendBehind(trailer: Operation): void {
    writeQuery(this.#channel.writer, trailer.text);
    trailer.sent = true;
    trailer.isTrailer = true;
    this.#trailers++;
    this.#trailed = new Promise((resolve) => trailer.whenSettled(resolve));
    this.#underWay.pushBack(trailer);
  }

  /**
   * Lets the process end although the connection is open, until it next sends something.
   *
   * @internal
   */
  releaseProcess(): void {
    const isWaiting = this.pending > 0 || this.#onNotification !== undefined;
    if (this.#holdsProcess && !isWaiting) this.#holdProcess(false);
  }

  #holdProcess(holds: boolean): void {
    this.#holdsProcess = holds;
    this.#transport.holdProcess(holds);
  }

  /** Ends a cursor outside a transaction that its reader has left half-read. */
  endCursor(): void {
    if (this.#blocker instanceof CursorOperation) this.#blocker.abandon();
  }

  /** Checks that the server responds within `connectTimeoutMs`, and destroys the connection if not. */
  async ping(): Promise<boolean> {
    const timer = systemClock.after(this.#patienceMs, () => this.destroy());
    await this.script("SELECT 1").catch(() => this.destroy());
    timer.cancel();
    return !this.closed;
  }

  /** @internal */
  get cancelTimeoutMs(): number {
    return this.#options.cancelTimeoutMs ?? this.#patienceMs;
  }

  /**
   * Settles when the cancellation in progress, if any, can no longer hit a later statement.
   *
   * @internal
   */
  get cancelling(): Promise<void> | undefined {
    return this.#cancelling;
  }

  /**
   * Whether a caller's statement or its cancellation is still in progress.
   *
   * @internal
   */
  get isBusy(): boolean {
    return this.pending > this.#trailers || this.#cancelling !== undefined;
  }

  get #patienceMs(): number {
    return this.#options.connectTimeoutMs || 10_000;
  }

  /**
   * What a writer of much waits for; `undefined` while little is waiting to be sent.
   *
   * @internal
   */
  readonly drained = (): Promise<void> | undefined => {
    this.#flush();
    if (this.#channel.writer.length < MAX_BATCH_BYTES) return undefined;
    return new Promise((resolve) => this.#waitingToWrite.push(resolve));
  };

  /** @internal */
  protected settingsOf(options: QueryOptions): ReadSettings {
    const { asArray = false, integers = this.#settings.integers, format = "auto" } = options;
    const { parameterTypes } = options;
    return {
      asArray,
      integers,
      format,
      columnName: this.#settings.columnName,
      ...(parameterTypes === undefined ? {} : { parameterTypes }),
    };
  }

  /** @internal */
  enqueueWithDeadline(
    operation: Operation,
    options: QueryOptions | undefined,
    reject: (error: unknown) => void,
  ): void {
    const timeoutMs = options?.timeoutMs ?? this.#options.queryTimeoutMs;
    if (!timeoutMs) return this.enqueue(operation, options?.signal, reject);

    const { signal, stop } = startDeadline({ signal: options?.signal, timeoutMs });
    operation.whenSettled(stop);
    this.enqueue(operation, signal, (error) => operation.fail(error));
  }

  /** @internal */
  enqueue(
    operation: Operation,
    signal: AbortSignal | undefined,
    reject: (error: unknown) => void,
  ): void {
    if (this.#closing !== undefined) {
      return reject(new DatabaseError("closed", "The connection is closed"));
    }
    if (this.#lost !== undefined) return this.#failUnsent(operation);
    if (this.#queue.length >= this.#maxQueued) {
      return reject(
        new DatabaseError("busy", `${this.#maxQueued} queries wait on the connection already`),
      );
    }
    if (signal !== undefined && !this.#watch(operation, signal, reject)) return;
    this.#isReset = false;
    this.#queue.pushBack(operation);
    if (this.#blocker instanceof CursorOperation) this.#blocker.readAhead();
    this.#schedule();
  }

  /**
   * Cancels an operation that was sent, or drops one that waits.
   *
   * @internal
   */
  protected withdraw(operation: Operation): void {
    if (operation.sent) this.#cancelHead(operation);
    else if (this.#queue.removeFirst((queued) => queued === operation)) this.#schedule();
  }

  /** Lets a signal end an operation; `false` if it has already. */
  #watch(
    operation: Operation,
    signal: AbortSignal,
    reject: (error: unknown) => void,
  ): boolean {
    const aborted = () => abortedError("The query", signal.reason, operation.text);
    if (signal.aborted) {
      reject(aborted());
      return false;
    }
    operation.cancellable = true;
    const timers: Timer[] = [];
    const abort = () => {
      operation.aborted = aborted();
      if (this.#queue.removeFirst((queued) => queued === operation)) {
        reject(operation.aborted);
        this.#schedule();
        return;
      }

      this.#cancelHead(operation);
      timers.push(
        // The server ignores a request that overtakes the statement, as in a pooler's queue.
        systemClock.every(CANCEL_AGAIN_MS, () => this.#cancelHead(operation)),
        // On a connection that the network has dropped, the cancellation gets no response either.
        systemClock.after(this.cancelTimeoutMs, () => this.#lose(operation.aborted)),
      );
    };
    signal.addEventListener("abort", abort);
    operation.whenSettled(() => {
      for (const timer of timers) timer.cancel();
      signal.removeEventListener("abort", abort);
    });
    return true;
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    microtask(this.#pump);
  }

  /** Writes what waits, as far as it may be sent, and sends it. */
  readonly #pump = (): void => {
    this.#scheduled = false;
    if (this.#lost !== undefined) return;
    const { writer } = this.#channel;
    while (this.#cancelling === undefined && writer.length < MAX_BATCH_BYTES) {
      const queue = this.#priority.length > 0 ? this.#priority : this.#queue;
      const operation = queue.peekFront();
      if (operation === undefined || (this.#blocker !== undefined && queue === this.#queue)) break;
      // Its cancellation would hit whatever runs when it arrives.
      if (operation.cancellable && this.#underWay.length > 0) break;
      // Whether they are needed depends on the state of the transaction.
      if (this.localSettings !== undefined && this.#underWay.length > 0) break;
      if (this.#begin?.holdsBack(operation)) break;

      const mark = writer.length;
      try {
        this.localSettings?.write(writer, operation, this.#status);
        operation.preamble?.write(this.#channel, operation.mayRepeat);
        if (!operation.start(this.#channel)) {
          this.#unwrite(operation, mark);
          break;
        }
      } catch (error) {
        this.#unwrite(operation, mark);
        queue.popFront();
        operation.fail(error);
        continue;
      }
      this.#statements.confirm(true);
      this.localSettings?.confirm();
      if (this.#begin?.sent) this.#begin.isJoined = true;
      queue.popFront();
      operation.sent = true;
      this.#underWay.pushBack(operation);
      if (this.#blocker !== operation) this.#writeTrailer(operation);
      if (operation.cancellable) this.#blocker = operation;
    }
    this.#begin?.endWrite(writer);
    this.#flush();
  };

  /** Takes back the messages of an operation that cannot be sent now. */
  #unwrite(operation: Operation, mark: number): void {
    this.#channel.writer.length = mark;
    this.#statements.confirm(false);
    operation.preamble?.withdraw(this.#channel);
  }

  #flush(): void {
    const { writer } = this.#channel;
    if (this.#writing || writer.length === 0) return;
    this.#writing = true;
    if (!this.#holdsProcess) this.#holdProcess(true);
    this.#transport.write(writer.take()).then(this.#written, this.#writeFailed);
  }

  /** Reads on: earlier results, or the server's reason for closing, may have come before. */
  readonly #writeFailed = (error: unknown): void => {
    if (this.#lost !== undefined) return;
    this.#lastReads = systemClock.after(LAST_READS_MS, () => this.#lose(error));
  };

  readonly #written = (): void => {
    this.#writing = false;
    this.#channel.writer.giveBack();
    if (this.#queue.length > 0) this.#pump();
    else this.#flush();
    if (this.#waitingToWrite.length > 0) {
      for (const resolve of this.#waitingToWrite.splice(0)) resolve();
    }
  };

  async #receive(): Promise<void> {
    const channel = this.#channel;
    try {
      this.#parse();
      for (;;) {
        while (this.#gate !== undefined) {
          const gate = this.#gate;
          await gate;
          if (this.#gate === gate) this.#gate = undefined;
          this.#parse();
        }
        this.#makeRoom();
        const target = channel.bytes.subarray(this.#end) as Uint8Array<ArrayBuffer>;
        const count = await this.#transport.read(target);
        if (count === null) throw new ConnectError("The server closed the connection");
        this.#end += count;
        this.#readCount++;
        this.#parse();
        if (this.#gate === undefined) this.#underWay.peekFront()?.paused();

        const turn = turnAfterRead(count);
        if (turn !== undefined) await turn;
      }
    } catch (error) {
      this.#lose(error);
    }
  }

  /** Makes room behind what is not parsed yet: by moving it to the front, or a larger buffer. */
  #makeRoom(): void {
    const channel = this.#channel;
    const held = this.#end - this.#start;
    const size = channel.bytes.length;
    if (held === 0) {
      this.#start = this.#end = 0;
      if (size > MAX_KEPT_BUFFER_BYTES) this.#setBuffer(allocate(FIRST_BUFFER_BYTES));
      return;
    }
    if (held * 2 > size) {
      // It grows with what has come, not with what the server says will come.
      const larger = allocate(size * 2);
      larger.set(channel.bytes.subarray(this.#start, this.#end));
      this.#setBuffer(larger);
    } else if (this.#start > 0) channel.bytes.copyWithin(0, this.#start, this.#end);
    this.#start = 0;
    this.#end = held;
  }

  #setBuffer(bytes: Bytes): void {
    this.#channel.bytes = bytes;
    this.#channel.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** Takes the whole messages that are there. */
  #parse(): void {
    const { bytes, view } = this.#channel;
    while (this.#end - this.#start >= 5 && this.#gate === undefined) {
      const at = this.#start;
      const length = view.getInt32(at + 1);
      if (length < 4) malformed("a message's length is less than itself");
      if (length > this.#maxMessageBytes) {
        malformed(`a message of ${length} bytes is longer than ${this.#maxMessageBytes}`);
      }
      const next = at + 1 + length;
      if (next > this.#end) return;
      this.#start = next;
      const type = bytes[at]!;
      const operation = this.#underWay.peekFront();
      const isAdded = this.localSettings?.isPending || operation?.preamble?.isPending;
      if (type === ANSWER.dataRow && operation !== undefined && !isAdded) {
        operation.handle(this.#channel, type, at + 5, next);
      } else this.#handle(operation, type, at + 5, next);
    }
  }

  #handle(operation: Operation | undefined, type: number, start: number, end: number): void {
    const { bytes } = this.#channel;
    switch (type) {
      case ANSWER.readyForQuery: {
        if (end - start !== 1) malformed("ReadyForQuery has a wrong length");
        this.#status = String.fromCharCode(bytes[start]!);
        if (this.#isSchemaPending && this.#status === "I") {
          this.#isSchemaPending = false;
          noteSchemaChange();
        }
        if (operation === undefined) malformed("an answer has no question");
        this.#underWay.popFront();
        this.#finish(operation);
        return;
      }
      case 0x4e: { // N: NoticeResponse
        const fields = readServerFields(new MessageReader(bytes, start, end));
        callListener("onNotice", () => this.#options.onNotice?.(fields));
        // A commit whose wait for a synchronous standby is cancelled only warns, and then succeeds.
        if (operation?.aborted && fields.routine === "SyncRepWaitForLSN") throw operation.aborted;
        return;
      }
      case 0x53: { // S: ParameterStatus
        const message = new MessageReader(bytes, start, end);
        const [name, value] = setParameter(this.#session.parameters, message);
        // Literals were read by the old setting.
        if (name === "TimeZone" || name === "DateStyle") this.#statements.clear();
        callListener("onParameter", () => this.#options.onParameter?.(name, value));
        return;
      }
      case 0x41: { // A: NotificationResponse
        const message = new MessageReader(bytes, start, end);
        const processId = message.int32();
        const channel = message.cstring();
        const payload = message.cstring();
        callListener(
          "onNotification",
          () => this.#notify?.({ channel, payload, processId }),
        );
        return;
      }
      case ANSWER.error: {
        const fields = readServerFields(new MessageReader(bytes, start, end));
        const fatal = fields.severity === "FATAL" || fields.severity === "PANIC";
        // One without a question announces the end as well.
        if (fatal || operation === undefined) {
          throw this.#fatal = new PostgresError(fields, operation?.text);
        }
        if (operation.aborted && courseOf(operation.text, this.#status !== "I").mayCommitPartly) {
          const message = `${operation.aborted.message}, and a part of it may have taken effect`;
          const { cause, query } = operation.aborted;
          operation.aborted = new DatabaseError("unknown_outcome", message, { cause, query });
        }
        if (operation.preamble?.isPending) operation.preamble.refused(this.#channel, fields);
        operation.refused(this.#channel, this.localSettings?.refused(fields) ?? fields);
        return;
      }
    }
    if (operation === undefined) malformed("a message has no question");
    if (this.localSettings?.consumes(type)) return;
    if (operation.preamble?.isPending) return operation.preamble.handle(type);
    operation.handle(this.#channel, type, start, end);
    if (type !== ANSWER.commandComplete) return;

    if (operation === this.#begin && this.#begin.isJoined) this.#finish(this.#underWay.popFront()!);
    else this.#watchCommand(start, end);
  }

  /** Ends an operation that the server is ready after. */
  #finish(operation: Operation): void {
    if (operation.cancellable && this.#blocker === operation) this.#blocker = undefined;
    if (operation.isTrailer) this.#trailers--;
    if (operation === this.#begin) this.#begin = undefined;
    if (this.#underWay.length === 0) this.#isStatusCurrent = true;
    operation.sent = false;
    this.#hasCompleted = false;
    operation.ready(this.#channel);
    if (this.#queue.length + this.#priority.length > 0) this.#schedule();
    else if (this.#underWay.length === 0) this.#onIdle();
  }

  /** Some commands drop the prepared statements on the server, or leave something in the session. */
  #watchCommand(start: number, end: number): void {
    this.#hasCompleted = true;

    // The most frequent ones are told by a letter: SELECT, UPDATE, INSERT, DELETE.
    const { bytes } = this.#channel;
    const first = bytes[start]!;
    const second = bytes[start + 1]!;
    if (first === 0x53 && second === 0x45 && bytes[start + 2] === 0x4c) return;
    if (first === 0x55 && second === 0x50) return;
    if (first === 0x49 || (first === 0x44 && second === 0x45 && bytes[start + 2] === 0x4c)) return;
    const tag = bytes.latin1Slice(start, end - 1);
    if (tag === "DEALLOCATE ALL" || tag === "DISCARD ALL") this.#statements.clear();
    if (CHANGES_SCHEMA.test(tag)) {
      this.#isSchemaPending = true;
      noteSchemaChange();
    }
    if (TOUCHES.test(tag)) this.#touched = true;
  }

  /** @internal */
  get keepsStatements(): boolean {
    return this.#keepsStatements;
  }

  /** Whether a command may have left something in the session; see {@linkcode takeTouched}. */
  get touched(): boolean {
    return this.#touched || (this.#called.size > 0 && !this.functions!.areHarmless(this.#called));
  }

  /**
   * Whether a command since the last call may have left state in the session: settings, a temporary
   * table or a LISTEN. State left by triggers and views is not detected.
   */
  takeTouched(): boolean {
    const { touched } = this;
    this.#touched = false;
    if (this.#called.size > 0) this.#called.clear();
    return touched;
  }

  /** Ends everything that waits or runs. */
  readonly #lose = (reason: unknown): void => {
    if (this.#lost !== undefined) return;
    this.#lost = this.#fatal ?? reason ?? new ConnectError("The connection is closed");
    this.#lastReads?.cancel();
    this.#transport.close();
    this.#blocker = undefined;
    this.#trailers = 0;
    this.#failUnderWay();
    for (const queue of [this.#priority, this.#queue]) {
      for (let operation; (operation = queue.popFront()) !== undefined;) {
        this.#failUnsent(operation);
      }
    }
    for (const resolve of this.#waitingToWrite.splice(0)) resolve();
    this.#onIdle();
    this.#ended();
  };

  #failUnderWay(): void {
    // A server's FATAL answers the first operation, and none behind it has run. A pooler's, which
    // is of class 08, says nothing about what the server has done.
    let fatal = this.#fatal;
    const isCertain = fatal !== undefined && fatal.severity !== "PANIC" &&
      !fatal.fields.sqlState.startsWith("08");
    let isOpen = this.#status !== "I";

    for (let operation; (operation = this.#underWay.popFront()) !== undefined;) {
      const course = courseOf(operation.text, isOpen);
      if (fatal === undefined) {
        operation.fail(this.#lossOf(operation, course.mayCommit && !isCertain));
      } else {
        const isUndone = isCertain && !this.#hasCompleted && !course.mayCommitPartly;
        operation.fail(operation.fatalError(fatal.fields, course.mayCommit && !isUndone));
      }
      isOpen = course.isOpen;
      // Nobody waits for an early BEGIN, so its first statement reports the reason too.
      if (operation !== this.#begin) fatal = undefined;
    }

    if (this.#begin !== undefined) this.#fatalAtBegin = fatal;
  }

  #failUnsent(operation: Operation): void {
    const fatal = operation === this.#begin ? undefined : this.#fatalAtBegin;
    if (fatal === undefined) return operation.fail(this.#lossOf(operation));

    this.#fatalAtBegin = undefined;
    operation.fail(operation.fatalError(fatal.fields, false));
  }

  /** What an operation is told that the connection's end left without an answer. */
  #lossOf(operation: Operation, maybeCommitted = false): DatabaseError {
    const { sent, text } = operation;
    const inCommit = effectsOf(text).steps.includes("commit");
    if (operation.aborted !== undefined && !maybeCommitted) return operation.aborted;

    const cause = this.#lost;
    const outcome = !sent
      ? "the statement was not sent"
      : maybeCommitted
      ? "the statement may have taken effect"
      : "the statement had no effect";
    return new ConnectionLostError(`The connection was lost (${messageOf(cause)}): ${outcome}`, {
      sent,
      inCommit,
      maybeCommitted,
      cause,
      query: text,
    });
  }

  #cancelHead(operation: Operation): void {
    if (this.#cancelling !== undefined || this.#underWay.peekFront() !== operation) return;
    // The next query waits until the server has passed the request on: it must not hit that one.
    // A request that is not confirmed may arrive at any time, so the connection is given up.
    const timer = systemClock.after(
      Math.min(this.cancelTimeoutMs, this.#patienceMs),
      () => this.#lose(operation.aborted),
    );
    this.#cancelling = this.cancel().catch(noop).then(() => {
      timer.cancel();
      this.#cancelling = undefined;
      if (this.#lost === undefined) this.#pump();
    });
  }

  /**
   * Asks the server, over a connection of its own, to cancel the query that this one is running.
   * The server does not say whether it did.
   *
   * @throws {ConnectError} If the server cannot be reached.
   */
  async cancel(): Promise<void> {
    let transport: Transport | undefined;
    const timeout = new AbortController();
    const timer = systemClock.after(this.#patienceMs, () => {
      timeout.abort();
      transport?.close();
    });
    try {
      transport = await openTransport(this.#options, timeout.signal);
      const { processId, secretKey } = this.#session;
      const request = new Uint8Array(16);
      const view = new DataView(request.buffer);
      view.setInt32(0, 16);
      view.setInt32(4, 80_877_102);
      view.setInt32(8, processId);
      view.setInt32(12, secretKey);
      await transport.write(request);
      // The server closes when it has passed the request on.
      await transport.read(new Uint8Array(1)).catch(noop);
    } catch (cause) {
      throw new ConnectError("Cannot reach the server to cancel a query", { cause });
    } finally {
      timer.cancel();
      transport?.close();
    }
  }

  /**
   * Waits for the queries in progress, then ends the session. Later queries are refused. A second call
   * waits for the first.
   */
  close(): Promise<void> {
    return this.#closing ??= this.#close();
  }

  async #close(): Promise<void> {
    if (!this.#holdsProcess) this.#holdProcess(true);
    while (this.pending > 0 && this.#lost === undefined) {
      await new Promise<void>((resolve) => this.#onIdle = resolve);
    }
    if (this.#cancelling !== undefined) await this.#cancelling;
    if (this.#lost === undefined) {
      while (this.#writing && this.#lost === undefined) await sleep(0);
      this.#lost ??= new DatabaseError("closed", "The connection is closed");
      const { writer } = this.#channel;
      writeEmpty(writer, MESSAGE.terminate);
      await this.#transport.write(writer.take()).catch(noop);
      this.#transport.close();
      this.#ended();
    }
  }

  /** Closes at once. Queued and running queries fail. */
  destroy(): void {
    this.#closing ??= Promise.resolve();
    this.#lose(new DatabaseError("closed", "The connection was destroyed"));
  }

  /** The same as {@linkcode close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
