// The simple and extended query protocols and COPY (PostgreSQL 15, section 55.2).
import { AsyncResource } from "node:async_hooks";
import type { Buffer } from "node:buffer";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { type Activity, MAX_ACTIVITY_TEXT } from "../../common/activity.ts";
import { systemClock } from "../../../_internal/time.ts";
import type { Tracer } from "../../../_internal/trace/tracer.ts";
import { rootScope } from "../analyzer/stored.ts";
import { inputsOf } from "../catalog/objects.ts";
import { decodeValue } from "../commands/client_values.ts";
import { copyTarget } from "../commands/copy/statements.ts";
import { CHUNK_BYTES, CopyData } from "../commands/copy/data.ts";
import { findPrepared, storePrepared } from "../commands/prepared_statements.ts";
import { OpenCursor } from "../executor/cursor.ts";
import { Prepared } from "../executor/prepared.ts";
import type { ResultField } from "../executor/result.ts";
import type { Row } from "../plan/rows.ts";
import type { EngineServerLimits } from "../server_limits.ts";
import { Backend, toSqlError } from "../session/backend.ts";
import type { Database } from "../session/database.ts";
import { prepareText, statementsOf } from "../session/statements.ts";
import { SqlError } from "../sql_error.ts";
import { displayName, type SettingsState } from "../state/settings.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { findBuiltin } from "../system/builtin_entries.ts";
import type { Type } from "../types/mod.ts";
import { BUFFER_BYTES, type Channel, type Message, protocolViolation } from "./channel.ts";
import { LocalSocket } from "./local_socket.ts";
import { andThen, type Outcome } from "./outcome.ts";
import { Portal } from "./portal.ts";
import type { ReplicationCommands } from "./replication_commands.ts";
import { routineOf } from "./routines.ts";
import { binaryFlags, sendCopyData, sendDescription, writeRow, writeValues } from "./rows.ts";
import { SessionLog } from "./session_log.ts";
import { traceStatement } from "./trace.ts";
import { encodeUtf8 } from "../types/binary.ts";
import type { Encoding } from "../types/encodings.ts";

/** ReadyForQuery follows a `last` message. Those of COPY are ignored outside of one. */
const MESSAGE_ROLES: Record<string, "step" | "last" | "copy" | undefined> = {
  P: "step",
  B: "step",
  D: "step",
  E: "step",
  C: "step",
  H: "step",
  Q: "last",
  S: "last",
  F: "last",
  d: "copy",
  c: "copy",
  f: "copy",
};
const STATUS = { idle: "I", block: "T", failed: "E" };
const REPORTED = [
  "application_name",
  "client_encoding",
  "datestyle",
  "default_transaction_read_only",
  "in_hot_standby",
  "integer_datetimes",
  "intervalstyle",
  "is_superuser",
  "server_encoding",
  "server_version",
  "session_authorization",
  "standard_conforming_strings",
  "timezone",
];

const MAX_SHOWN_PARAMETERS = 50;
const FIRST_WITH_CONNECTION_CHECK = 14;

let answeredCount = 0;

/** The number of messages that all connections of this thread have taken up. */
export function messageCount(): number {
  return answeredCount;
}

export interface ConnectionOptions {
  readonly limits: EngineServerLimits;
  readonly tracer?: Tracer | undefined;
  readonly activity?: Activity;
  readonly serverLog?: ((text: string) => void) | undefined;
  /** Hears the message of each error that says that a feature is not supported. */
  readonly onRefusal?: ((message: string) => void) | undefined;
}

/** A statement of the simple protocol, whose rows are described. The last one of a query commits. */
interface SimpleStep {
  commits: boolean;
}

/** A client that has logged in. */
export class Connection {
  readonly backend: Backend;
  /** Present if the client has asked for a replication connection. */
  replication: ReplicationCommands | undefined;
  readonly #log: SessionLog | undefined;
  readonly #reported = new Map<string, string>();
  #reportedState: SettingsState | undefined;
  readonly #notifications: [number, string, string][] = [];
  #unnamed: Portal | undefined;
  /** The portal that runs, while the console watches. */
  #executed: Portal | undefined;
  #backlogBytes = 0;
  #isIdle = false;
  /** Whether a message is being answered, or the connection has ended. */
  #isBusy = false;
  /** Whether an error has made it ignore all messages up to the next Sync. */
  #isSkipping = false;
  readonly #end = Promise.withResolvers<void>();

  constructor(
    readonly channel: Channel,
    database: Database,
    settings: [string, string][],
    readonly options: ConnectionOptions,
  ) {
    this.backend = new Backend(database, {
      notice: (notice) => {
        this.#log?.report(notice.severity, notice);
        channel.report("N", notice.severity, notice);
      },
      notification: (...notification) => this.#notify(notification),
      isBehind: () => channel.stream.writableNeedDrain,
      waiting: () => channel.flush(),
      terminated: (reason) => {
        // A client that leaves ends its session in this way too.
        if (channel.stream.writable) this.#log?.report("FATAL", reason, !this.#isIdle);
        channel.report("E", "FATAL", reason);
        channel.close();
      },
    }, settings);
    channel.stream.once("close", () => {
      if (!this.#outlivesClient()) this.backend.close();
    });

    if (options.serverLog === undefined) return;
    const log = this.#log = new SessionLog(this.backend, options.serverLog);
    this.backend.client.hiddenNotice = (notice) => log.report(notice.severity, notice);
  }

  /**
   * Whether a running statement goes on although the stream has closed, as in PostgreSQL. It stops if
   * the server has closed the stream, or if the client is in this process, which it would keep alive.
   */
  #outlivesClient(): boolean {
    const { backend, channel: { stream } } = this;
    const hasLeft = stream.readableEnded || Boolean(stream.errored);
    if (!this.#isBusy || !hasLeft || this.replication || stream instanceof LocalSocket) {
      return false;
    }

    return backend.version < FIRST_WITH_CONNECTION_CHECK ||
      backend.setting("client_connection_check_interval") === "0";
  }

  /** Resolves when the client has said goodbye, and rejects with the error that ends the connection. */
  serve(): Promise<void> {
    const answer = () => this.#answerAll();
    // The events of a local socket come in the context of its writer, whose clock and trace are others.
    const context = this.channel.stream instanceof LocalSocket && new AsyncResource("connection");
    this.channel.onChange = context ? () => context.runInAsyncScope(answer) : answer;
    this.#ready();
    this.backend.startIdleTimer();
    answer();
    return this.#end.promise;
  }

  /** Answers the messages that have arrived, within the socket's event, until one has to wait. */
  #answerAll(): void {
    const { channel } = this;
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      while (channel.hasMessage(this.options.limits.maxMessageBytes, true, true)) {
        const message = channel.take();
        if (message.type === "X") return this.#end.resolve();
        const waiting = this.#answer(message);
        if (!waiting) continue;
        waiting.then(() => {
          this.#isBusy = false;
          this.#answerAll();
        }, this.#end.reject);
        return;
      }
      this.#isBusy = false;
    } catch (error) {
      this.#end.reject(error);
    }
  }

  #answer(message: Message): Outcome {
    const { type } = message;
    const role = MESSAGE_ROLES[type];
    answeredCount++;
    if (!role) throw protocolViolation(`invalid frontend message type ${type.charCodeAt(0)}`);
    if (role === "copy" || (this.#isSkipping && type !== "S")) return;
    const endsCycle = role === "last";
    this.#isSkipping = this.#isIdle = false;
    if (endsCycle) this.backend.scheduler.carryDeadline(false);

    try {
      const running = this.options.activity?.isWatched
        ? this.#handleWatched(message)
        : this.#handle(message);
      if (running) {
        return running.catch((error) => this.#fail(toSqlError(error), endsCycle))
          .then(() => this.#conclude(endsCycle));
      }
    } catch (error) {
      this.#fail(toSqlError(error), endsCycle);
    }
    return this.#conclude(endsCycle);
  }

  /** Follows each message. It waits if the client is behind, or a pipeline has kept others waiting. */
  #conclude(endsCycle: boolean): Outcome {
    const { channel } = this;
    // PostgreSQL notices that the client has left when it sends ReadyForQuery.
    if (endsCycle) channel.checkOpen();
    if (endsCycle) this.#ready();
    if (channel.out.length > BUFFER_BYTES) return channel.drain();
    return endsCycle && channel.hasInput ? turnIfDue() : undefined;
  }

  /** Handles a message, and records it if it runs a statement or fails. */
  async #handleWatched(message: Message): Promise<void> {
    const { backend } = this;
    const startMs = systemClock.monotonic();
    let error: string | undefined;
    try {
      await this.#handle(message);
    } catch (thrown) {
      const failure = toSqlError(thrown);
      error = `${failure.message} (${failure.code})`;
      throw failure;
    } finally {
      if (error !== undefined || "QE".includes(message.type)) {
        const portal = message.type === "E" ? this.#executed : undefined;
        const values = portal?.params.slice(0, MAX_SHOWN_PARAMETERS).map((value, at) => {
          const text = value === null
            ? null
            : portal.prepared.parameterTypes[at]!.format(value, backend);
          return `$${at + 1} = ${JSON.stringify(text?.slice(0, MAX_ACTIVITY_TEXT) ?? null)}`;
        });
        this.options.activity!.record({
          text: (portal?.prepared.sql ?? backend.query) +
            (values?.length ? `\n-- ${values.join(", ")}` : ""),
          client: `${backend.pid} ${
            backend.setting("application_name")
          } ${backend.database.config.database}`,
          durationMs: systemClock.monotonic() - startMs,
          error,
        });
      }
      this.#executed = undefined;
    }
  }

  #handle(message: Message): Outcome {
    const { backend, channel } = this;
    this.replication?.checkMessage(message.type);
    switch (message.type) {
      case "Q": {
        const sql = message.string();
        return this.#traced(sql, () => this.#query(sql));
      }
      case "P":
        return this.#parse(message.string(), message.string(), message.list(() => message.int32()));
      case "B":
        return andThen(
          backend.execute(this.#bind(message)),
          () => backend.scheduler.carryDeadline(true),
        );
      case "D":
        backend.scheduler.checkCarriedDeadline();
        return this.#describe(message.character(), message.string());
      case "E": {
        const name = message.string(), maxRows = message.int32();
        const portal = this.#portal(name, maxRows);
        if (this.options.activity?.isWatched) this.#executed = portal;
        const run = () => this.#execute(portal, maxRows);
        const log = this.#log;
        const { sql } = portal.prepared;
        if (!log?.watchesStatements) return this.#traced(sql, run);
        return this.#traced(sql, () => log.execute(portal, name, run));
      }
      case "S":
        return backend.execute(backend.finish());
      case "H":
        return channel.drain();
      case "C":
        if (message.character() === "S") backend.prepared.delete(message.string());
        else this.#closePortal(message.string());
        return channel.send("3");
      default:
        return backend.execute(this.#call(message));
    }
  }

  #traced(sql: string, run: () => Outcome): Outcome {
    if (this.options.activity) this.options.activity.requestCount++;
    return traceStatement(this.options.tracer, sql, this.backend.database.config.database, run);
  }

  #fail(error: SqlError, endsCycle: boolean): void {
    this.backend.fail();
    // Positions count characters, not UTF-16 units.
    error.fields.position &&= [...this.backend.query.slice(0, error.fields.position - 1)].length +
      1;
    const routine = routineOf(error.code, error.message, this.backend.version);
    if (routine) error.fields.routine ??= routine;
    if (this.channel.stream.writable) this.#log?.report("ERROR", error);
    if (error.code === "0A000") this.options.onRefusal?.(error.message);
    this.channel.report("E", "ERROR", error);
    this.#isSkipping = !endsCycle;
    // The client can then stop sending the rest of its pipeline.
    if (this.#isSkipping) this.channel.flush();
  }

  #ready(): void {
    const { backend, channel } = this;
    channel.out.encoding = backend.clientEncoding;
    if (backend.settings.state !== this.#reportedState) this.#reportSettings();
    backend.inImplicitBlock = false;
    this.#isIdle = backend.state === "idle";
    if (backend.state !== "block") this.#unnamed = undefined;
    this.#deliver();
    channel.send("Z", (out) => out.text(STATUS[backend.state]));
  }

  #reportSettings(): void {
    const { backend, channel } = this;
    const { encoding } = channel.out;
    for (const name of REPORTED) {
      const value = backend.setting(name);
      if (this.#reported.get(name) === value) continue;
      this.#reported.set(name, value);
      channel.send("S", (out) => {
        out.cstring(displayName(name));
        out.cstring(encoding?.approximate(value) ?? value);
      });
    }
    this.#reportedState = backend.settings.state;
  }

  #notify(notification: [number, string, string]): void {
    const { stream } = this.channel;
    this.#backlogBytes += notification.join().length;
    if (this.#backlogBytes + stream.writableLength > this.options.limits.maxBacklogBytes) {
      return void stream.destroy();
    }
    this.#notifications.push(notification);
    this.#deliver();
    if (this.#isIdle) this.channel.flush();
  }

  /** Notifications go out between transactions only. */
  #deliver(): void {
    if (!this.#isIdle || this.#notifications.length === 0) return;
    this.#backlogBytes = 0;
    for (const [pid, ...texts] of this.#notifications.splice(0)) {
      this.channel.send("A", (out) => {
        out.u32(pid);
        for (const text of texts) out.cstring(this.channel.out.encoding?.approximate(text) ?? text);
      });
    }
  }

  #query(sql: string): Outcome {
    const { backend } = this;
    backend.query = sql;
    const command = this.replication?.commandOf(sql);
    if (command) {
      return andThen(
        backend.execute(command),
        (tag) => this.channel.send("C", (out) => out.cstring(tag)),
      );
    }
    const statements = statementsOf(backend, sql);
    if (!this.#log?.watchesStatements) return this.#runStatements(statements);
    return this.#log.query(sql, statements, () => this.#runStatements(statements));
  }

  #runStatements(statements: Prepared[]): Outcome {
    this.backend.inImplicitBlock = statements.length > 1;
    if (statements.length === 0) return this.channel.send("I");
    if (statements.length > 1) return this.#runScript(statements);
    return this.#execute(this.#simplePortal(statements[0]!), 0, { commits: true });
  }

  async #runScript(statements: Prepared[]): Promise<void> {
    // Each plan is dropped once it has run, since a script may have thousands.
    statements.reverse();
    for (let statement; (statement = statements.pop());) {
      const portal = this.#simplePortal(statement);
      await this.#execute(portal, 0, { commits: statements.length === 0 });
    }
  }

  #parse(name: string, sql: string, oids: number[]): Outcome {
    const { backend } = this;
    if (name === "") backend.prepared.delete(name);
    const types = oids.map((oid) => {
      if (oid === 0) return undefined;
      if (!backend.typeByOid(oid)) {
        throw new SqlError("42704", `type with OID ${oid} does not exist`);
      }
      return backend.typeByOid(oid);
    });
    backend.query = sql;
    const parsing = backend.retrying(() => {
      const prepared = prepareText(backend, sql, types, name !== "");
      // Its parameters have the types of columns, which must not change before it has run.
      if (prepared.isWrite) prepared.lockTables();
      return prepared;
    });
    return andThen(backend.execute(parsing), (prepared) => {
      storePrepared(backend, name, prepared);
      backend.scheduler.carryDeadline(true);
      this.channel.send("1");
    });
  }

  *#bind(message: Message): Task {
    const { backend } = this;
    const [portal, name] = [message.string(), message.string()];
    const codes = () => message.list(() => message.uint16());
    const [inputCodes, values, outputCodes] = [
      codes(),
      message.list(() => message.sized()),
      codes(),
    ];
    const prepared = findPrepared(backend, name);
    if (portal !== "" && backend.cursors.has(portal)) {
      throw new SqlError("42P03", `cursor "${portal}" already exists`);
    }
    backend.query = prepared.sql;
    yield* backend.retrying(() => {
      const isBinary = binaryFlags(inputCodes, values.length, "parameters");
      const width = prepared.plan()?.length ?? outputCodes.length;
      const types = prepared.parameterTypes;
      if (values.length !== types.length) {
        throw new SqlError(
          "08P01",
          `bind message supplies ${values.length} parameters, but prepared statement "${name}" requires ${types.length}`,
          { routine: "exec_bind_message" },
        );
      }
      prepared.checkPlan();
      const params = this.#decode(types, values, isBinary);
      const binary = binaryFlags(outputCodes, width, "results");
      this.#openPortal(portal, new Portal(prepared, params, binary, name));
    });
    this.channel.send("2");
  }

  /** The FunctionCall message, by which libpq and JDBC read and write large objects. */
  *#call(message: Message): Task {
    const { backend } = this;
    const oid = message.int32() >>> 0;
    const inputCodes = message.list(() => message.uint16());
    const values = message.list(() => message.sized());
    const binary = binaryFlags([message.uint16()], 1, "results");
    const portal = yield* backend.retrying(() => {
      const prepared = this.#callOf(oid);
      const types = prepared.parameterTypes;
      if (values.length !== types.length) {
        throw protocolViolation(
          `function call message contains ${values.length} arguments but function requires ${types.length}`,
        );
      }
      const isBinary = binaryFlags(inputCodes, values.length, "arguments");
      return new Portal(prepared, this.#decode(types, values, isBinary));
    });
    const { fields, rows: [row] } = yield* portal.refill(Infinity);
    yield* backend.finish();
    if (backend.durability) yield* backend.wait(backend.durability);
    backend.deliverNotices();
    this.channel.send("V", (out) => writeValues(out, backend, fields!, binary, row!));
  }

  /** The query that calls a function with its parameters. */
  #callOf(oid: number): Prepared {
    const { backend, backend: { catalog } } = this;
    const routine = catalog.find(oid) ?? findBuiltin(backend, oid);
    if (routine?.kind !== "function") {
      throw new SqlError("42883", `function with OID ${oid} does not exist`);
    }
    if (routine.returnsSet || routine.aggregate) {
      throw new SqlError("0A000", `cannot call function "${routine.name}" via fastpath interface`);
    }
    const inputs = inputsOf(routine);
    const name = [catalog.get(routine.schema).name, routine.name].map(quoteIdentifier).join(".");
    const args = inputs.map(({ mode }, i) => `${mode === "variadic" ? "VARIADIC " : ""}$${i + 1}`);
    const sql = `SELECT ${name}(${args})`;
    const types = inputs.map(({ type }) => catalog.type(type));
    return prepareText(backend, sql, types, false);
  }

  #decode(types: Type[], values: (Buffer | null)[], isBinary: readonly boolean[]): Row {
    return values.map((bytes, i) => decodeValue(this.backend, types[i]!, bytes, isBinary[i]));
  }

  /** A portal with a name is among the session's cursors. */
  #openPortal(name: string, portal: Portal): void {
    const { backend } = this;
    if (name === "") {
      this.#unnamed?.close();
      this.#unnamed = portal;
      return;
    }
    const { prepared } = portal;
    const fields = prepared.describe() ?? [];
    const traits = { sql: prepared.sql };
    const cursor = new OpenCursor(backend, fields, [], portal, traits, prepared.compiled);
    backend.cursors.open(name, cursor);
  }

  #closePortal(name: string): void {
    if (name !== "") return void this.backend.cursors.delete(name);
    this.#unnamed?.close();
    this.#unnamed = undefined;
  }

  /** A cursor of DECLARE is a portal too, which fetches its next `maxRows` rows. */
  #portal(name: string, maxRows = 0): Portal {
    const { backend } = this;
    const source = name === "" ? this.#unnamed : backend.cursors.get(name)?.run;
    if (source instanceof Portal) {
      if (backend.state === "failed") source.prepared.describe();
      return source;
    }
    const count = maxRows > 0 ? maxRows : Infinity;
    const fetch = new Prepared(backend, { kind: "fetch", name, mode: "scan", count, move: false });
    // In a failed transaction this throws, as it would for a portal that the failure has closed.
    fetch.describe();
    if (!source) throw new SqlError("34000", `portal "${name}" does not exist`);
    return this.#simplePortal(fetch);
  }

  /** Without a Bind message, only a cursor declared BINARY gives binary rows. */
  #simplePortal(prepared: Prepared): Portal {
    const { statement } = prepared;
    const cursor = statement?.kind === "fetch"
      ? this.backend.cursors.get(statement.name)
      : undefined;
    return new Portal(prepared, [], cursor?.traits.binary ? cursor.fields.map(() => true) : []);
  }

  #describe(kind: string, name: string): Outcome {
    const portal = kind === "S" ? undefined : this.#portal(name);
    const prepared = portal?.prepared ?? findPrepared(this.backend, name);
    // A failed transaction is reported before the parameters, and an outdated statement after them.
    if (this.backend.state === "failed") prepared.describe();
    if (!portal) {
      this.channel.send("t", (out) => {
        out.u16(prepared.parameterTypes.length);
        for (const { oid } of prepared.parameterTypes) out.u32(oid);
      });
    }
    if (portal || !prepared.isWrite) {
      return sendDescription(this.channel, prepared.describe(), portal?.binary);
    }

    const describing = this.backend.retrying(() => {
      const fields = prepared.describe();
      prepared.lockTables();
      return fields;
    });
    return andThen(
      this.backend.execute(describing),
      (fields) => sendDescription(this.channel, fields, undefined),
    );
  }

  #execute(portal: Portal, maxRows: number, simple?: SimpleStep): Outcome {
    const { statement } = portal.prepared;
    if (!statement) return this.channel.send("I");
    const limit = maxRows > 0 && statement.kind !== "copyTo" ? maxRows : Infinity;
    const sent = statement.kind === "copyFrom" && statement.file === undefined && !portal.result
      ? this.#copyFromClient(portal, statement, simple)
      : this.backend.execute(this.#run(portal, limit, simple));
    return andThen(sent, (count) => this.#complete(portal, count, limit));
  }

  async #copyFromClient(
    portal: Portal,
    statement: Of<Statement, "copyFrom">,
    simple: SimpleStep | undefined,
  ): Promise<number> {
    const { backend } = this;
    portal.prepared.describe();
    const { columns, format } = await backend.run(() => copyTarget(rootScope(backend), statement));
    this.#startCopy("G", columns.length, format.binary);
    using data: CopyData = new CopyData(backend, () => this.#receiveCopy(data));
    portal.params = [data];
    return await backend.execute(this.#run(portal, Infinity, simple));
  }

  #complete(portal: Portal, sent: number, limit: number): void {
    this.backend.scheduler.carryDeadline(sent === limit);
    if (sent === limit) return this.channel.send("s");
    const { command, count, fields, copy } = portal.result!;
    const tag = count === undefined
      ? command
      : `${command}${command === "INSERT" ? " 0" : ""} ${fields || copy ? sent : count}`;
    this.channel.send("C", (out) => out.cstring(tag));
  }

  /** Returns the number of rows sent. */
  *#run(portal: Portal, limit: number, simple?: SimpleStep): Task<number> {
    const { backend, channel } = this;
    if (portal.result) backend.checkInterrupt();
    if (simple && backend.inImplicitBlock) yield* backend.nextStatement();

    // Clients tell by the description which statement of a script an error belongs to.
    let isDescribed = false;
    const describe = simple && ((fields: readonly ResultField[]) => {
      channel.out.encoding = backend.clientEncoding;
      if (!isDescribed) sendDescription(channel, fields, portal.binary);
      isDescribed = true;
    });
    const { fields, copy, rows, more } = portal.result ??= yield* portal.start(limit, describe);
    channel.out.encoding = backend.clientEncoding;
    if (fields) describe?.(fields);
    if (copy) this.#startCopy("H", copy.fields.length, copy.binary);
    if (copy?.binary) portal.binary = copy.fields.map(() => true);
    if (copy?.header) this.#sendCopyLine(copy.header, copy.encoding);

    const sent = rows.length > 0 || more ? yield* this.#sendRows(portal, limit) : 0;
    backend.deliverNotices();
    if (copy?.binary) sendCopyData(channel, sent, (out) => out.u16(-1));
    if (copy) channel.send("c");
    if (simple?.commits && backend.state === "idle") yield* backend.finish();
    return sent;
  }

  /** Rows are computed no faster than the client reads them. */
  *#sendRows(portal: Portal, limit: number): Task<number> {
    const { backend, channel } = this;
    const result = portal.result!, { fields, copy, more } = result;
    let sent = 0;
    for (; sent < limit; sent++) {
      if (more && portal.taken === result.rows.length) yield* portal.refill(limit - sent);
      if (portal.taken === 0 && result.rows.length > 0 && backend.durability) {
        yield* backend.wait(backend.durability);
      }
      backend.deliverNotices();
      if (portal.taken === result.rows.length) break;
      const row = result.rows[portal.taken++]!;
      if (copy?.binary) {
        sendCopyData(
          channel,
          sent,
          (out) => writeRow(out, backend, copy.fields, portal.binary, row),
        );
      } else if (copy) this.#sendCopyLine(copy.line(row), copy.encoding);
      else channel.send("D", (out) => writeRow(out, backend, fields!, portal.binary, row));
      if (channel.out.length > BUFFER_BYTES) {
        channel.checkOpen();
        yield* backend.wait(channel.drain());
      }
    }
    return sent;
  }

  /** Notices and errors between the lines keep the client's encoding. */
  #sendCopyLine(line: string, encoding: Encoding | undefined): void {
    const { channel } = this;
    if (encoding === channel.out.encoding) return channel.send("d", (out) => out.text(line));

    const bytes = encoding?.toBytes(line) ?? encodeUtf8(line);
    channel.send("d", (out) => out.append(bytes));
  }

  #startCopy(type: "G" | "H", width: number, binary: boolean): void {
    this.channel.send(type, (out) => {
      out.byte(Number(binary));
      out.u16(width);
      for (let i = 0; i < width; i++) out.u16(Number(binary));
    });
  }

  /**
   * Adds the data that has arrived, and waits only if there is none. Returns whether it is
   * complete.
   */
  *#receiveCopy(data: CopyData): Task<boolean> {
    for (let receivedBytes = 0; receivedBytes < CHUNK_BYTES;) {
      // The message stays in the channel until it is complete, so that a cancellation loses nothing.
      const more = this.channel.pending(this.options.limits.maxMessageBytes);
      if (more) {
        if (receivedBytes > 0) break;
        yield* this.backend.scheduler.wait(more, "ClientRead");
        continue;
      }
      const message = this.channel.take();
      if (message.type === "c") return true;
      if (message.type === "f") {
        throw new SqlError("57014", `COPY from stdin failed: ${message.string()}`);
      }
      if (!"dHS".includes(message.type)) {
        throw protocolViolation("unexpected message type during COPY from stdin");
      }
      if (message.type === "d") {
        data.append(message.bytes, message.start, message.end - message.start);
        receivedBytes += message.end - message.start;
      }
    }
    return false;
  }
}
