import { DatabaseError } from "../errors.ts";
import { type Bytes, bytesOf, malformed, MessageReader, readText } from "./bytes.ts";
import { ColumnCheck, type Twin, twinOf, UNDO_CHECK } from "./_column_check.ts";
import { type Effects, effectsOf } from "./effects.ts";
import { survivesRetyping } from "./_retyping.ts";
import { compileRow, type Field, readFields, type RowReader } from "./rows.ts";
import { OID, type Reader } from "./plain_readers.ts";
import type { Preamble } from "./preamble.ts";
import type { MessageWriter } from "./writer.ts";
import { ConnectionLostError, PostgresError, ProtocolError, type ServerFields } from "./errors.ts";
import type { IntegerMode } from "./options.ts";
import type { Types } from "./plain_types.ts";
import * as ANSWER from "./_answer_types.ts";
import * as MESSAGE from "./_message_types.ts";

/**
 * The result of a statement.
 *
 * @category Drivers
 */
export interface QueryResult<Row = Record<string, unknown>> {
  /** The rows. */
  rows: Row[];
  /** The columns. */
  fields: readonly Field[];
  /** The command's tag without its count: `SELECT`, `INSERT`, `CREATE TABLE`. */
  command: string;
  /** How many rows were read or changed; 0 where the command does not say. */
  rowCount: number;
}

/** The names of an unnamed portal and an unnamed statement. */
export const UNNAMED_PREFIX: Uint8Array = /* @__PURE__ */ new Uint8Array(2);

/** The settings and the version of the types for which a reader or a list of formats was made. */
interface Purpose {
  readonly settings: ReadSettings;
  readonly version: number;
}

function isMadeFor(made: Purpose | undefined, types: Types, settings: ReadSettings): boolean {
  return made?.version === types.version && made.settings.asArray === settings.asArray &&
    made.settings.integers === settings.integers && made.settings.format === settings.format;
}

/** A statement that the server has parsed under a name. */
export class Statement {
  readonly name: string;
  /** What it is kept by; see {@linkcode statementKey}. */
  readonly key: string;
  /** The parameters' types, once they are known. */
  parameters: readonly number[] | undefined;
  /** The columns, once they are known; empty for none. */
  fields: readonly Field[] | undefined;
  /** Whether the server has said that it parsed it. */
  parsed = false;
  /** Whether all of its types are known and cannot change. */
  settled = false;
  /** The name of the twin that was parsed along with it; see {@linkcode ColumnCheck}. */
  twinName: string | undefined;
  readonly effects: Readonly<Effects>;
  /** The row reader made last, and what for. */
  #reader: RowReader | undefined;
  #readerFor: Purpose | undefined;
  #formats: Uint8Array | undefined;
  #prefix: Uint8Array | undefined;

  constructor(name: string, key: string) {
    this.name = name;
    this.key = key;
    this.effects = effectsOf(key.slice(key.indexOf("\0") + 1));
  }

  /** The names of the portal (none) and of this statement, as Bind has them. */
  get prefix(): Uint8Array {
    if (this.name === "") return UNNAMED_PREFIX;
    return this.#prefix ??= new TextEncoder().encode(`\0${this.name}\0`);
  }

  /** The function that reads rows. */
  rowReader(types: Types, settings: ReadSettings): RowReader {
    if (isMadeFor(this.#readerFor, types, settings)) return this.#reader!;

    const fields = this.fields ?? [];
    const columns = fields.map(({ name: column, type }) => {
      const name = settings.columnName?.(column) ?? column;
      if (settings.format === "raw") return { name, reader: RAW, binary: true };
      const reader = types.reader(type, settings.integers);
      const binary = isBinary(reader, settings.format);
      return { name, reader, binary };
    });
    this.#reader = compileRow(columns, settings.asArray);
    this.#readerFor = { settings, version: types.version };
    return this.#reader;
  }

  #formatsFor: Purpose | undefined;

  /** The columns' formats as Bind has them: their number and each. */
  resultFormats(types: Types, settings: ReadSettings): Uint8Array {
    if (isMadeFor(this.#formatsFor, types, settings)) return this.#formats!;

    const fields = this.fields ?? [];
    const formats = new Uint8Array(2 + fields.length * 2);
    formats[0] = fields.length >> 8;
    formats[1] = fields.length & 255;
    fields.forEach(({ type }, index) => {
      if (isBinary(types.reader(type, settings.integers), settings.format)) {
        formats[3 + index * 2] = 1;
      }
    });
    this.#formats = formats;
    this.#formatsFor = { settings, version: types.version };
    return formats;
  }
}

function isBinary(
  reader: { binary?: unknown; prefersBinary?: boolean },
  format: ReadSettings["format"],
): boolean {
  if (reader.binary === undefined || format === "text" || format === "raw") return false;
  return format === "binary" || reader.prefersBinary === true;
}

/** Takes a value as the bytes that came. */
const RAW: Reader = {
  text: (text) => text,
  binary: (bytes, start, end) => new Uint8Array(bytes.subarray(start, end)),
};

/** How values are written and rows read. */
export interface ReadSettings {
  readonly asArray: boolean;
  readonly columnName?: ((name: string) => string) | undefined;
  readonly integers: IntegerMode;
  readonly format: "auto" | "text" | "binary" | "raw";
  /** The parameters' types, of which 0 leaves one to the server; all of them by default. */
  readonly parameterTypes?: readonly number[];
}

/** The cache key of a statement: its text, its parameters' given types, and its identity's scope. */
function statementKey(text: string, types: readonly number[] | undefined, scope = ""): string {
  return types === undefined && scope === "" ? text : `${scope}${types ?? ""}\0${text}`;
}

/** The part of a connection that an operation uses. */
export interface Channel {
  readonly writer: MessageWriter;
  readonly types: Types;
  readonly bytes: Bytes;
  readonly view: DataView;
  /** Whether statements are kept under names. */
  readonly keepsStatements: boolean;
  /** The kept statement of this key. */
  findStatement(key: string): Statement | undefined;
  /** Makes a statement of this key, to be kept; may write messages that drop an older one. */
  makeStatement(key: string): Statement;
  /** Forgets a statement, and tells whether it was kept until now. */
  dropStatement(statement: Statement): boolean;
  /** Has all statements parsed again. */
  noteSchemaChange(): void;
  /** Keeps no statements from now on. */
  stopKeeping(): void;
  /** Keeps everything that follows from being sent. */
  block(operation: Operation): void;
  /** Lets it be sent again. */
  unblock(operation: Operation): void;
  /** Writes the trailer of an operation that had to wait before it could write its Sync. */
  writeTrailer(operation: Operation): void;
  /** Takes back the settings that were made for an operation whose Sync comes before it has run. */
  undoSettings(): void;
  /** Sends what was written. */
  flush(): void;
  /** Puts an operation before everything that was not sent. */
  restart(operation: Operation): void;
  /** Looks types up, with an operation before everything that was not sent. */
  learnTypes(oids: readonly number[]): Promise<void>;
  /** The transaction's state: `I` for none, `T`, or `E` for failed. */
  readonly status: string;
  /** Whether no operation in progress can change {@linkcode status}, other than by failing. */
  readonly isStatusCurrent: boolean;
  /** The twins that the server would not parse, as that of a write to a table with a rule. */
  readonly refusedTwins: WeakSet<Twin>;
  /** How many operations are in progress. */
  readonly underWay: number;
  /** How many wait to be sent. */
  readonly waiting: number;
  /** Notes what a statement may leave in the session. */
  noteEffects(effects: Readonly<Effects>): void;
  /** Stops reading from the server until the promise settles. */
  pauseUntil(promise: Promise<void>): void;
}

/** Something that the connection does from its messages to the server's ReadyForQuery. */
export abstract class Operation {
  /** The statement, for errors. */
  abstract readonly text: string;
  /** Whether it has been sent. */
  sent = false;
  /** Whether a signal belongs to it, so that nothing may be sent behind it. */
  cancellable = false;
  /** The text to send, if it uses the simple protocol. Local settings are added to it. */
  script: string | undefined;
  /** The role and settings to send ahead of it. */
  preamble: Preamble | undefined;
  /** An operation to send in the same write, so that a pooler gives it the same session. */
  trailer: Operation | undefined;
  /** Whether it is its caller's last, after which the functions that were called are looked up. */
  isLast = false;
  /** Whether the operations behind it are other callers', which a second attempt may follow. */
  isIndependent = false;
  /** Whether a second attempt would find the same session, so that a kept statement may be tried. */
  mayRepeat = true;
  /** Whether it was sent behind another operation, and has no caller of its own. */
  isTrailer = false;
  /** What the caller is told if the server gave up because of the signal. */
  aborted: DatabaseError | undefined;

  /** Writes its messages; `false` to be called again when the pending operations have ended. */
  abstract start(channel: Channel): boolean;
  /** Takes a message; `start` and `end` are the bounds of its content. */
  abstract handle(channel: Channel, type: number, start: number, end: number): void;
  /** Takes an error of the server. */
  abstract refused(channel: Channel, fields: ServerFields): void;
  /** Takes the end. */
  abstract ready(channel: Channel): void;
  /** Takes the connection's end, or an error before it was sent. */
  abstract fail(error: unknown): void;

  /** Called when everything that has come was taken. */
  paused(): void {}

  /** Calls something once the operation has given its result or error. */
  abstract whenSettled(call: () => void): void;

  /** The error of a server or a pooler that ended the connection while this ran. */
  fatalError(fields: ServerFields, maybeCommitted: boolean): DatabaseError {
    if (!maybeCommitted) return this.errorOf(fields);
    const message = `${fields.message}: the statement may have taken effect`;
    return new PostgresError({ ...fields, message }, this.text, "unknown_outcome");
  }

  /** Looks up the types of its rows. It has run by then, which a lost connection must not hide. */
  protected async learnResultTypes(channel: Channel, oids: readonly number[]): Promise<void> {
    const inCommit = effectsOf(this.text).steps.includes("commit");
    const maybeCommitted = inCommit || channel.status === "I";
    try {
      await channel.learnTypes(oids);
    } catch (cause) {
      if (!maybeCommitted || (cause as DatabaseError).code !== "connection") throw cause;
      const details = { sent: true, inCommit, maybeCommitted, cause, query: this.text };
      throw new ConnectionLostError("The connection was lost after the statement ran", details);
    }
  }

  /** The error of a server that refused it. */
  protected errorOf(fields: ServerFields): DatabaseError {
    return fields.sqlState === QUERY_CANCELED && this.aborted !== undefined
      ? this.aborted
      : new PostgresError(fields, this.text);
  }
}

const QUERY_CANCELED = "57014";

/** Writes a Parse of a statement; the server finds the types of parameters that are not given. */
export function writeParse(
  writer: MessageWriter,
  name: string,
  text: string,
  types: readonly number[] = [],
): void {
  const at = writer.begin(MESSAGE.parse);
  writer.cstring(name);
  writer.cstring(text);
  writer.u16(types.length);
  for (const type of types) writer.u32(type);
  writer.end(at);
}

/** Writes a Describe of a statement or a portal. */
export function writeDescribe(writer: MessageWriter, kind: "S" | "P", name: string): void {
  const at = writer.begin(MESSAGE.describe);
  writer.byte(kind.charCodeAt(0));
  writer.cstring(name);
  writer.end(at);
}

/** Writes a Close of a statement or a portal. */
export function writeClose(writer: MessageWriter, kind: "S" | "P", name: string): void {
  const at = writer.begin(MESSAGE.close);
  writer.byte(kind.charCodeAt(0));
  writer.cstring(name);
  writer.end(at);
}

/** Writes a message that has no content. */
export function writeEmpty(writer: MessageWriter, type: number): void {
  writer.end(writer.begin(type));
}

/** Writes a script. */
export function writeQuery(writer: MessageWriter, text: string): void {
  const at = writer.begin(MESSAGE.query);
  writer.cstring(text);
  writer.end(at);
}

/** Writes an Execute of a portal; 0 rows stands for all. */
export function writeExecute(writer: MessageWriter, portal: string, rows: number): void {
  const at = writer.begin(MESSAGE.execute);
  writer.cstring(portal);
  writer.u32(rows);
  writer.end(at);
}

/** Execute of the portal without a name and of all rows, then Sync. */
const EXECUTE_AND_SYNC = Uint8Array.of(0x45, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0x53, 0, 0, 0, 4);
const EXECUTE = EXECUTE_AND_SYNC.subarray(0, 10);

/** The most parameters of a statement: their number has 16 bits. */
const MAX_PARAMETERS = 65_535;

/** Writes a Bind. Without `formats` the results are text. */
export function writeBind(
  channel: Pick<Channel, "writer" | "types">,
  prefix: Uint8Array,
  types: readonly number[] | undefined,
  values: readonly unknown[],
  formats: Uint8Array | undefined,
  textOnly: boolean,
): void {
  const { writer } = channel;
  const count = values.length;
  if (count > MAX_PARAMETERS) {
    throw new DatabaseError("bad_query", `Cannot send ${count} parameters: at most 65535`);
  }
  if (types !== undefined && types.length !== count) {
    throw new DatabaseError(
      "bad_query",
      `The statement has ${types.length} parameters, and ${count} values were given`,
    );
  }
  const at = writer.begin(MESSAGE.bind);
  writer.append(prefix);
  if (types === undefined || textOnly) {
    // No formats at all stands for text throughout.
    writer.u16(0);
    writer.u16(count);
    for (let i = 0; i < count; i++) channel.types.write(writer, types?.[i] ?? 0, values[i], true);
  } else {
    writer.u16(count);
    const formatsAt = writer.length;
    writer.reserve(count * 2);
    writer.length += count * 2;
    writer.u16(count);
    for (let i = 0; i < count; i++) {
      const format = channel.types.write(writer, types[i]!, values[i], false);
      writer.patchInt16(formatsAt + i * 2, format);
    }
  }
  if (formats === undefined) writer.u16(0);
  else writer.append(formats);
  writer.end(at);
}

/** Whether the values say themselves how they are written, whatever their types are. */
export function areSimple(types: Types, values: readonly unknown[]): boolean {
  if (types.hasSerializers) return values.length === 0;
  for (let i = 0; i < values.length; i++) {
    const value = values[i];
    if (typeof value === "object" ? value !== null : typeof value === "undefined") return false;
  }
  return true;
}

/** Splits a command's tag into its words and its count. */
function readTag(bytes: Bytes, start: number, end: number): [string, number] {
  const tag = readText(bytes, start, end - 1);
  const space = tag.lastIndexOf(" ");
  if (space < 0) return [tag, 0];
  const count = tag.charCodeAt(space + 1) <= 0x39 ? Number(tag.slice(space + 1)) : NaN;
  if (Number.isNaN(count)) return [tag, 0];
  // The tag of an insert has the number 0 before the count.
  return [tag.startsWith("INSERT ") ? "INSERT" : tag.slice(0, space), count];
}

const noop = (): void => {};

const NO_FIELDS: readonly Field[] = [];
const COPY_REFUSED = "Cannot run COPY as a query: use copyIn() or copyOut()";

/** Reads the rows of one statement: what queries, batches and cursors have in common. */
export class RowCollector {
  rows: unknown[] = [];
  command = "";
  rowCount = 0;
  /** Why a row could not be read. */
  failure: unknown;
  read: RowReader | undefined;

  /** Copies of rows whose types have to be looked up before they can be read. */
  deferred: Uint8Array<ArrayBuffer>[] | undefined;

  /** Reads the deferred rows, which came as text. */
  readDeferred(types: Types, statement: Statement, settings: ReadSettings): void {
    const { deferred = [] } = this;
    this.deferred = undefined;
    this.read = statement.rowReader(types, { ...settings, format: "text" });
    for (const copy of deferred) {
      const source = { bytes: bytesOf(copy), view: new DataView(copy.buffer) };
      this.row(source, 0, copy.length, statement.fields!.length);
    }
    if (this.failure !== undefined) throw this.failure;
  }

  /** Takes a DataRow. */
  row(channel: Pick<Channel, "bytes" | "view">, start: number, end: number, columns: number): void {
    if (this.deferred !== undefined) {
      this.deferred.push(new Uint8Array(channel.bytes.subarray(start, end)));
      return;
    }
    if (end - start < 2 || channel.view.getInt16(start) !== columns || this.read === undefined) {
      malformed("a row has other columns than its description");
    }
    try {
      this.rows.push(this.read(channel.bytes, channel.view, start + 2, end));
    } catch (error) {
      // A value that the program's codec or its integers do not take ends the query alone.
      if (error instanceof ProtocolError) throw error;
      this.failure ??= error instanceof RangeError
        ? new DatabaseError("bad_value", "Cannot read a value that is too long", { cause: error })
        : error;
    }
  }

  /** Takes a CommandComplete. */
  complete(channel: Channel, start: number, end: number): void {
    const [command, count] = readTag(channel.bytes, start, end);
    this.command = command;
    this.rowCount = count;
  }

  /** The result. */
  result(fields: readonly Field[]): QueryResult<unknown> {
    return { rows: this.rows, fields, command: this.command, rowCount: this.rowCount };
  }
}

/** Reads a ParameterDescription. */
function readParameters(channel: Channel, start: number, end: number): number[] {
  const message = new MessageReader(channel.bytes, start, end);
  const count = message.int16() & 0xffff;
  const oids: number[] = [];
  for (let i = 0; i < count; i++) oids.push(message.uint32());
  message.finish();
  return oids;
}

/** Takes the messages that describe a statement; whether this was one of them, and the last. */
export function describes(
  statement: Statement,
  channel: Channel,
  type: number,
  start: number,
  end: number,
): boolean {
  switch (type) {
    case ANSWER.parameterDescription:
      statement.parameters = readParameters(channel, start, end);
      return false;
    case ANSWER.rowDescription:
      statement.fields = readFields(new MessageReader(channel.bytes, start, end));
      return true;
    case ANSWER.noData:
      statement.fields = NO_FIELDS;
      return true;
  }
  return false;
}

/** The types that have to be looked up before a statement's values can be written and read. */
export function unknownTypes(types: Types, statement: Statement): number[] {
  return types.unknown([
    ...statement.parameters ?? [],
    ...(statement.fields ?? []).map((field) => field.type),
  ]);
}

const MOMENTS: readonly number[] = [OID.date, OID.timestamp, OID.timestamptz];

/** Objects from this OID on were created in a schema, and another schema may have its own. */
export const FIRST_USER_OID = 16_384;

/**
 * Whether a described statement gives, for these values, what a new one would give. `mayRetry` says
 * that the caller parses it again if the server refuses it.
 */
export function isReusable(
  channel: Channel,
  statement: Statement,
  values: readonly unknown[],
  mayRetry = false,
): boolean {
  const { effects, parameters = [] } = statement;
  if (effects.readsClock) return false;

  for (let at = 0; at < values.length; at++) {
    const type = parameters[at]!;
    if (type >= FIRST_USER_OID) return false;
    const use = effects.inferred.get(at);
    // Another value could fail to be written as the old type, before the server has its say.
    const isVerbatim = typeof values[at] === "string" && !channel.types.hasSerializers;
    if (use === "returned" && mayRetry && isVerbatim) continue;
    if (use !== undefined && !survivesRetyping(type, values[at], use)) return false;
  }
  return statement.settled ||= unknownTypes(channel.types, statement).length === 0;
}

/** Whether a described statement is reusable for these values once its twin has passed. */
function isReusableWith(
  { inferred }: Twin,
  channel: Channel,
  statement: Statement,
  values: readonly unknown[],
): boolean {
  const { effects, parameters = [] } = statement;
  if (effects.readsClock) return false;

  for (let at = 0; at < values.length; at++) {
    // An unprepared statement sends it as the text "0".
    if (Object.is(values[at], -0)) return false;
    const use = inferred.get(at);
    if (use === "returned" || use === "stored" || use === "guarded") continue;

    const type = parameters[at]!;
    if (type >= FIRST_USER_OID) return false;
    if (use !== undefined && !survivesRetyping(type, values[at], use)) return false;
  }
  return statement.settled ||= unknownTypes(channel.types, statement).length === 0;
}

/** Returns the text of an object if no other type would spell it differently, else the object. */
function untyped(types: Types, type: number, value: unknown): unknown {
  if (typeof value !== "object" || value === null || types.hasSerializers) return value;
  if (value instanceof Date && MOMENTS.includes(type)) {
    return types.serialize(OID.timestamptz, value);
  }

  // As JSON, a list and an empty object could be mistaken for arrays, and the other way around.
  const isJson = type === OID.json || type === OID.jsonb;
  const isUnmistakable = Array.isArray(value)
    ? !isJson && value.length > 0 && value.every((item) => typeof item !== "object")
    : isJson && value.constructor === Object && Object.keys(value).length > 0;
  if (!isUnmistakable || type >= FIRST_USER_OID) return value;

  try {
    return types.serialize(type, value);
  } catch {
    // The parameter's present type decides whether the value is refused.
    return value;
  }
}

/** Errors of a Bind that did not occur when its statement was parsed. */
const OUTDATED = ["42804", "42846", "42883", "42725"];
/** The SQLSTATE of a Bind whose statement the session does not have. */
export const MISSING_STATEMENT = "26000";

/**
 * Forgets a kept statement whose Bind was refused. If keeping it caused the error, returns one that
 * says so, with the code on which transactions are retried.
 */
export function refuseKept(
  channel: Channel,
  statement: Statement,
  error: PostgresError,
): PostgresError {
  const { fields, code, query } = error;
  const wasKept = channel.dropStatement(statement);
  let advice: string;

  if (fields.sqlState === MISSING_STATEMENT && statement.parsed) {
    if (wasKept) channel.stopKeeping();
    advice = "behind a pooler, set prepare: false, or add pgbouncer=true to the URL";
  } else if (code === "serialization" || OUTDATED.includes(fields.sqlState)) {
    channel.noteSchemaChange();
    advice = "the statement was prepared for another schema; retry, or set prepare: false";
  } else return error;

  return new PostgresError(
    { ...fields, message: `${fields.message}: ${advice}` },
    query,
    "serialization",
  );
}

/** How an operation tells its caller what it came to. */
export class Settle<T> {
  resolve: (value: T) => void;
  reject: (error: unknown) => void;

  constructor(resolve: (value: T) => void, reject: (error: unknown) => void) {
    this.resolve = resolve;
    this.reject = reject;
  }

  /** Calls something before either. */
  before(call: () => void): void {
    const { resolve, reject } = this;
    this.resolve = (value) => {
      call();
      resolve(value);
    };
    this.reject = (error) => {
      call();
      reject(error);
    };
  }
}

/** A statement by the extended protocol, in one round trip where its values allow. */
export class QueryOperation extends Operation {
  readonly text: string;
  readonly #given: readonly unknown[];
  #values: readonly unknown[];
  readonly #settings: ReadSettings;
  readonly #settle: Settle<QueryResult<unknown>>;
  #keep: boolean;
  #statement: Statement | undefined;
  /** Whether this operation parses the statement. */
  #parses = false;
  /** Whether the Bind has been written. */
  #bound = false;
  /** Whether the Bind asked for text throughout, since the columns were not known. */
  #blind = false;
  /** A Sync without a Bind has been sent, to look types up first. */
  #lookup: number[] | undefined;
  #collector = new RowCollector();
  #columns = 0;
  /** Whether the server accepted the Bind; nothing has run before that. */
  #accepted = false;
  #error: unknown;
  #retried = false;
  #check: ColumnCheck | undefined;

  constructor(
    text: string,
    values: readonly unknown[],
    settings: ReadSettings,
    keep: boolean,
    settle: Settle<QueryResult<unknown>>,
  ) {
    super();
    this.text = text;
    this.#given = values;
    this.#values = values;
    this.#settings = settings;
    this.#keep = keep;
    this.#settle = settle;
  }

  start(channel: Channel): boolean {
    const { writer } = channel;
    const keep = this.#keep && this.mayRepeat && channel.keepsStatements;
    const key = statementKey(
      this.text,
      this.#settings.parameterTypes,
      this.preamble?.identity.scope,
    );
    let statement = this.#statement ?? (keep ? channel.findStatement(key) : undefined);
    if (statement !== undefined && statement.fields !== undefined) {
      const mayRetry = channel.status === "I";
      if (!this.#statement && !isReusable(channel, statement, this.#values, mayRetry)) {
        return this.#startChecked(channel, statement) || this.#startUnprepared(channel, statement);
      }
      this.#statement = statement;
      if (statement.name === "") this.#parse(writer, statement);
      this.#bind(channel, statement);
      writeEmpty(writer, MESSAGE.sync);
      return true;
    }
    // A value of a type that was given is written as one of that type.
    const simple = this.#settings.parameterTypes === undefined &&
      areSimple(channel.types, this.#values);
    if (
      simple && statement && (statement.effects.inferred.size > 0 || statement.effects.readsClock)
    ) {
      // Its types are still on the way, so these values cannot be checked against them.
      return this.#startUnprepared(channel, statement);
    }
    if (statement !== undefined && !simple) {
      // Somebody ahead has it parsed; its description is on the way.
      if (channel.underWay > 0) return false;
      channel.dropStatement(statement);
      statement = undefined;
    }
    // A pooler hands the session on at the Sync of the pending operation, and would not know of a Flush
    // behind it.
    if (!keep && !simple && channel.underWay > 0) return false;
    if (statement === undefined) {
      statement = keep ? channel.makeStatement(key) : new Statement("", key);
      if (this.#check !== undefined) this.#parseTwin(writer, statement, this.#check);
      this.#parse(writer, statement);
      writeDescribe(writer, "S", statement.name);
    }
    this.#statement = statement;
    if (simple) {
      this.#blind = true;
      try {
        this.#bind(channel, statement);
      } catch (error) {
        // Its Parse is not sent either.
        if (this.#parses) channel.dropStatement(statement);
        throw error;
      }
      writeEmpty(writer, MESSAGE.sync);
    } else {
      writeEmpty(writer, MESSAGE.flush);
      channel.block(this);
    }
    return true;
  }

  /** Has the server infer the types again. */
  #startUnprepared(channel: Channel, kept: Statement): boolean {
    this.#keep = false;
    return this.#startUntyped(channel, kept);
  }

  /** Starts with a Parse. Text saves waiting for the description. */
  #startUntyped(channel: Channel, { parameters = [] }: Statement): boolean {
    this.#values = this.#values.map((value, at) => untyped(channel.types, parameters[at]!, value));
    return this.start(channel);
  }

  /** Sends a kept write behind a check of its columns, and tells whether that was possible. */
  #startChecked(channel: Channel, kept: Statement): boolean {
    const twin = twinOf(this.text, kept.effects);
    if (twin === null || channel.refusedTwins.has(twin) || !channel.isStatusCurrent) return false;
    // The caller's next statements must not overtake a second attempt. Where some wait already,
    // holding them back would cost more than a Parse.
    const isInTransaction = channel.status !== "I";
    const isOrdered = isInTransaction || !this.isIndependent;
    if (isOrdered && channel.waiting > 1) return false;
    if (!isReusableWith(twin, channel, kept, this.#values)) return false;

    const check = new ColumnCheck(twin, isInTransaction);
    if (kept.twinName === undefined) {
      // Only a twin that is parsed along with its statement has seen the same table.
      channel.dropStatement(kept);
      this.#check = check;
      this.#startUntyped(channel, kept);
    } else if (!this.#bindChecked(channel, kept, check)) return false;

    if (isOrdered) channel.block(this);
    return true;
  }

  #parseTwin(writer: MessageWriter, statement: Statement, check: ColumnCheck): void {
    statement.twinName = `${statement.name}_twin`;
    check.writeStart(writer);
    writeParse(writer, statement.twinName, check.twin.text, this.#settings.parameterTypes);
    check.writeEnd(writer);
  }

  #bindChecked(channel: Channel, statement: Statement, check: ColumnCheck): boolean {
    const { writer } = channel;
    const mark = writer.length;
    check.writeStart(writer);
    writeDescribe(writer, "S", statement.twinName!);
    check.writeEnd(writer);
    try {
      this.#bind(channel, statement);
    } catch {
      // The column's present type decides whether a value is refused.
      writer.length = mark;
      return false;
    }

    writeEmpty(writer, MESSAGE.sync);
    this.#statement = statement;
    this.#check = check;
    return true;
  }

  /** Takes the error of a check, because of which the server has skipped the write. */
  #failCheck(channel: Channel, check: ColumnCheck, error: PostgresError): void {
    const statement = this.#statement!;
    if (this.#parses) channel.dropStatement(statement);
    if (!check.allowsRetry(error.fields)) return this.#settle.reject(error);

    if (this.#parses) channel.refusedTwins.add(check.twin);
    else refuseKept(channel, statement, error);
    this.#restart(channel);
    if (check.isInSavepoint) {
      // If this fails, so does the write behind it.
      channel.restart(new ScriptOperation(UNDO_CHECK, this.#settings, new Settle(noop, noop)));
    }
  }

  #parse(writer: MessageWriter, statement: Statement): void {
    this.#parses = true;
    writeParse(writer, statement.name, this.text, this.#settings.parameterTypes);
  }

  #bind(channel: Channel, statement: Statement): void {
    channel.noteEffects(statement.effects);
    const settings = this.#blind ? TEXT_SETTINGS[this.#settings.integers] : this.#settings;
    const described = this.#blind ? undefined : statement;
    writeBind(
      channel,
      statement.prefix,
      described?.parameters,
      this.#values,
      described?.resultFormats(channel.types, settings),
      this.#settings.format === "text",
    );
    channel.writer.append(EXECUTE);
    this.#bound = true;
  }

  #prepareRows(channel: Channel, statement: Statement): void {
    const settings: ReadSettings = this.#blind && this.#settings.format !== "raw"
      ? { ...this.#settings, format: "text" }
      : this.#settings;
    this.#columns = statement.fields!.length;
    this.#collector.read = statement.rowReader(channel.types, settings);
  }

  handle(channel: Channel, type: number, start: number, end: number): void {
    if (this.#check?.isPending) return this.#check.handle(type);

    const statement = this.#statement!;
    switch (type) {
      case ANSWER.dataRow:
        this.#collector.row(channel, start, end, this.#columns);
        return;
      case ANSWER.parseComplete:
        statement.parsed = true;
        return;
      case ANSWER.bindComplete:
        if (statement.fields === undefined) malformed("rows come before their description");
        this.#accepted = true;
        this.#startRows(channel, statement);
        return;
      case ANSWER.commandComplete:
        this.#collector.complete(channel, start, end);
        return;
      case ANSWER.emptyQuery:
      case ANSWER.closeComplete:
        return;
      case ANSWER.copyIn:
        this.#error ??= new DatabaseError("bad_query", COPY_REFUSED, { query: this.text });
        writeCopyFail(channel.writer);
        // The server ignored the Sync that came while it copied.
        writeEmpty(channel.writer, MESSAGE.sync);
        channel.flush();
        return;
      case ANSWER.copyOut:
        this.#error ??= new DatabaseError("bad_query", COPY_REFUSED, { query: this.text });
        return;
      case ANSWER.copyData:
      case ANSWER.copyDone:
        return;
    }
    if (describes(statement, channel, type, start, end)) this.#described(channel, statement);
    else if (type !== ANSWER.parameterDescription) malformed("unexpected message in a query");
  }

  #startRows(channel: Channel, statement: Statement): void {
    const looksUp = this.#blind && this.#settings.format !== "raw";
    if (looksUp && unknownTypes(channel.types, statement).length > 0) this.#collector.deferred = [];
    else this.#prepareRows(channel, statement);
  }

  #described(channel: Channel, statement: Statement): void {
    if (this.#bound) return;
    const unknown = unknownTypes(channel.types, statement);
    if (unknown.length > 0) {
      this.#lookup = unknown;
      writeEmpty(channel.writer, MESSAGE.sync);
      channel.undoSettings();
      channel.flush();
      return;
    }
    const mark = channel.writer.length;
    try {
      if (this.aborted !== undefined) throw this.aborted;
      this.#bind(channel, statement);
    } catch (error) {
      channel.writer.length = mark;
      this.#error = error;
    }
    writeEmpty(channel.writer, MESSAGE.sync);
    channel.writeTrailer(this);
    channel.flush();
    channel.unblock(this);
  }

  refused(channel: Channel, fields: ServerFields): void {
    this.#error ??= this.errorOf(fields);
    if (!this.#bound && this.#lookup === undefined) {
      // It failed to parse, and waits for a Sync.
      writeEmpty(channel.writer, MESSAGE.sync);
      channel.undoSettings();
      channel.flush();
    }
  }

  ready(channel: Channel): void {
    channel.unblock(this);
    const statement = this.#statement!;
    const error = this.#error ?? this.#collector.failure;
    if (error !== undefined) {
      if (this.#check?.isPending && !this.preamble?.isPending && error instanceof PostgresError) {
        return this.#failCheck(channel, this.#check, error);
      }

      const wasKept = this.preamble?.isPending ? this.preamble.isStale : !this.#parses;
      const stale = wasKept && !this.#accepted && mayBeStale(error);
      const failure = stale ? refuseKept(channel, statement, error) : error;
      if (this.#parses && !statement.parsed) channel.dropStatement(statement);

      const isMisspelt = !this.#accepted && mayBeStale(error) &&
        this.#values.some((value, at) => !Object.is(value, this.#given[at]));
      if ((stale || isMisspelt) && !this.#retried && channel.status === "I") {
        this.#restart(channel);
        return;
      }
      this.#settle.reject(failure);
      return;
    }
    if (this.#lookup !== undefined) {
      const lookup = this.#lookup;
      this.#lookup = undefined;
      this.#check = undefined;
      this.sent = false;
      // The rest waits behind the lookup and this operation.
      channel.block(this);
      channel.learnTypes(lookup).then(() => {
        channel.unblock(this);
        channel.restart(this);
      }, (error) => {
        channel.unblock(this);
        this.#settle.reject(error);
      });
      return;
    }
    if (this.#collector.deferred !== undefined) {
      this.learnResultTypes(channel, unknownTypes(channel.types, statement)).then(() => {
        this.#collector.readDeferred(channel.types, statement, this.#settings);
        this.#settle.resolve(this.#collector.result(statement.fields!));
      }).catch((error) => this.#settle.reject(error));
      return;
    }
    this.#settle.resolve(this.#collector.result(statement.fields ?? NO_FIELDS));
  }

  #restart(channel: Channel): void {
    this.#retried = true;
    this.#values = this.#given;
    this.#keep = false;
    this.#statement = undefined;
    this.#check = undefined;
    this.#error = undefined;
    this.#parses = false;
    this.#bound = false;
    this.#blind = false;
    this.#collector = new RowCollector();
    this.sent = false;
    channel.restart(this);
  }

  fail(error: unknown): void {
    this.#settle.reject(error);
  }

  whenSettled(call: () => void): void {
    this.#settle.before(call);
  }
}

const TEXT_SETTINGS: Readonly<Record<IntegerMode, ReadSettings>> = {
  bigint: { asArray: true, integers: "bigint", format: "text" },
  number: { asArray: true, integers: "number", format: "text" },
  mixed: { asArray: true, integers: "mixed", format: "text" },
  string: { asArray: true, integers: "string", format: "text" },
};

/** Whether a refused Bind may be due to a schema or a session that changed since the Parse. */
export function mayBeStale(error: unknown): error is PostgresError {
  return error instanceof PostgresError && /^(?:0A000|26000|22|42)/.test(error.fields.sqlState);
}

/** Writes a CopyFail. */
export function writeCopyFail(writer: MessageWriter, reason = COPY_REFUSED): void {
  const at = writer.begin(MESSAGE.copyFail);
  writer.cstring(reason.replaceAll("\0", " "));
  writer.end(at);
}

/** A script by the simple protocol: several statements, no parameters, everything as text. */
export class ScriptOperation extends Operation {
  readonly text: string;
  readonly #settings: ReadSettings;
  readonly #settle: Settle<QueryResult<unknown>[]>;
  readonly #results: QueryResult<unknown>[] = [];
  #collector = new RowCollector();
  #fields: readonly Field[] = NO_FIELDS;
  #error: unknown;
  /** The results whose rows can only be read once their types have been looked up. */
  readonly #deferred: { collector: RowCollector; statement: Statement }[] = [];

  constructor(text: string, settings: ReadSettings, settle: Settle<QueryResult<unknown>[]>) {
    super();
    this.text = text;
    this.script = text;
    this.#settings = settings.format === "raw" ? settings : { ...settings, format: "text" };
    this.#settle = settle;
  }

  start(channel: Channel): boolean {
    channel.noteEffects(effectsOf(this.text));
    writeQuery(channel.writer, this.script!);
    return true;
  }

  handle(channel: Channel, type: number, start: number, end: number): void {
    switch (type) {
      case ANSWER.dataRow:
        this.#collector.row(channel, start, end, this.#fields.length);
        return;
      case ANSWER.rowDescription: {
        const statement = new Statement("", this.text);
        this.#fields = statement.fields = readFields(
          new MessageReader(channel.bytes, start, end),
        );
        if (
          this.#settings.format === "raw" || unknownTypes(channel.types, statement).length === 0
        ) {
          this.#collector.read = statement.rowReader(channel.types, this.#settings);
        } else {
          this.#collector.deferred = [];
          this.#deferred.push({ collector: this.#collector, statement });
        }
        return;
      }
      case ANSWER.commandComplete:
        this.#collector.complete(channel, start, end);
        this.#results.push(this.#collector.result(this.#fields));
        this.#error ??= this.#collector.failure;
        this.#collector = new RowCollector();
        this.#fields = NO_FIELDS;
        return;
      case ANSWER.emptyQuery:
        this.#results.push(this.#collector.result(NO_FIELDS));
        return;
      case ANSWER.copyIn:
        this.#error ??= new DatabaseError("bad_query", COPY_REFUSED, { query: this.text });
        writeCopyFail(channel.writer);
        channel.flush();
        return;
      case ANSWER.copyOut:
        this.#error ??= new DatabaseError("bad_query", COPY_REFUSED, { query: this.text });
        return;
      case ANSWER.copyData:
      case ANSWER.copyDone:
        return;
    }
    malformed("unexpected message in a script");
  }

  refused(_channel: Channel, fields: ServerFields): void {
    this.#error ??= this.errorOf(fields);
  }

  ready(channel: Channel): void {
    if (this.#error !== undefined) return this.#settle.reject(this.#error);
    if (this.#deferred.length === 0) return this.#settle.resolve(this.#results);
    const { types } = channel;
    const unknown = new Set(this.#deferred.flatMap((one) => unknownTypes(types, one.statement)));
    this.learnResultTypes(channel, [...unknown]).then(() => {
      for (const { collector, statement } of this.#deferred) {
        collector.readDeferred(types, statement, this.#settings);
      }
      this.#settle.resolve(this.#results);
    }).catch((error) => this.#settle.reject(error));
  }

  fail(error: unknown): void {
    this.#settle.reject(error);
  }

  whenSettled(call: () => void): void {
    this.#settle.before(call);
  }
}
