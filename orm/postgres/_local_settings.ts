/**
 * Settings that a pooler has refused or ignored at login. Its sessions are shared, so each
 * transaction makes them for itself, in the same round trip as its first statement. A statement
 * that stands outside transactions gets them for the session, and a trailer resets them.
 */
import type { DeadlineOptions } from "../_deadline.ts";
import { quoteText } from "../_sql_tokens.ts";
import { DatabaseError } from "../errors.ts";
import * as ANSWER from "./_answer_types.ts";
import { effectsOf, type Step } from "./_effects.ts";
import {
  type Operation,
  QueryOperation,
  type QueryResult,
  ScriptOperation,
  Settle,
  writeBind,
  writeExecute,
  writeParse,
} from "./_operations.ts";
import { PLAIN_TYPES } from "./_plain_types.ts";
import { isPgBouncer } from "./_pooler.ts";
import { changedSettings, standsAlone } from "./_session_commands.ts";
import type { BasicConnection } from "./basic_connection.ts";
import { ConnectError, PostgresError, type ServerFields } from "./errors.ts";
import type { ConnectionOptions } from "./options.ts";
import type { MessageWriter } from "./writer.ts";

/** The names of the unnamed portal and statement. */
const UNNAMED = Uint8Array.of(0, 0);

/** Reads a setting and the schemas in effect, makes it for this statement, and reads both again. */
const PROBE = "SELECT current_setting($1, true), current_schemas(false)::text, " +
  "set_config($1, $2, true), current_schemas(false)::text";

const noop = (): void => {};
const literal = (text: string): string => `E${quoteText(text).replaceAll("\\", "\\\\")}`;

const isEnd = (step: Step): boolean => step === "commit" || step === "rollback";
/** An isolation level must be chosen before any query, so these go ahead of the settings. */
const isControl = (step: Step): boolean => step === "begin" || step === "mode" || isEnd(step);

function refuse(what: string, names: readonly string[]): never {
  throw new DatabaseError(
    "bad_query",
    `Cannot ${what}: the pooler does not pass ${names.join(", ")} on to the server. ` +
      "Use ALTER ROLE … SET, or connect directly",
  );
}

/** Returns the statement that makes settings. A value of `null` resets its setting. */
function configure(settings: Iterable<[string, string | null]>, isLocal: boolean): string {
  const calls = [...settings].map(([name, value]) => {
    if (!isLocal && name === "transaction_read_only") name = "default_transaction_read_only";
    return `set_config(${literal(name)}, ${value === null ? "NULL" : literal(value)}, ${isLocal})`;
  });
  return `SELECT ${calls.join(", ")};`;
}

function trailerOf(text: string, onRow: (row: string[]) => void = noop): Operation {
  const take = ([result]: QueryResult<unknown>[]) => onRow(result!.rows[0] as string[]);
  return new ScriptOperation(
    text,
    { asArray: true, integers: "string", format: "text" },
    new Settle(take, noop),
  );
}

/** Writes settings ahead of a transaction's first statement, and consumes the responses. */
export class LocalSettings {
  readonly #initial: ReadonlyMap<string, string>;
  readonly #names: readonly string[];
  /** Whether the pooler is known to give a trailer the session of its operation. */
  readonly #hasTrailers: boolean;
  /** The settings as the connection's holder has left them. */
  readonly values: Map<string, string>;
  #writtenCommands = 0;
  #pendingCommands = 0;
  #isApplied = false;
  #isForSession = false;
  #hasFailed = false;
  #trailer: Operation | undefined;

  constructor(settings: ReadonlyMap<string, string>, hasTrailers: boolean) {
    this.#initial = settings;
    this.#names = [...settings.keys()];
    this.#hasTrailers = hasTrailers;
    this.values = new Map(settings);
  }

  /** Whether the server's next messages are about the settings. */
  get isPending(): boolean {
    return this.#pendingCommands > 0;
  }

  /** Writes them if the operation that follows needs them. Nothing else may be in progress. */
  write(writer: MessageWriter, operation: Operation, status: string): void {
    const { steps } = effectsOf(operation.text);
    const end = steps.findIndex(isEnd);
    if (end >= 0 && !steps.slice(end).every(isControl)) {
      refuse("run several transactions in one script", this.#names);
    }

    const mayTrail = this.#hasTrailers && status === "I" && !steps.some(isControl) &&
      (operation instanceof QueryOperation || operation instanceof ScriptOperation);
    this.#hasFailed = false;
    this.#writtenCommands = 0;
    this.#isForSession = mayTrail && standsAlone(operation.text);
    this.#trailer = undefined;

    if (status === "I") this.#isApplied = false;
    if (this.#isForSession) this.#writeForSession(writer);
    else if (!this.#isApplied && status !== "E" && !steps.every(isControl)) {
      this.#writeForTransaction(writer, operation);
    }
    this.#followChanges(operation.text, mayTrail);
  }

  #writeForTransaction(writer: MessageWriter, operation: Operation): void {
    const text = configure(this.values, true);
    if (operation.scriptPrefix === undefined) return this.#writeCommand(writer, text);

    // PostgreSQL 18 would not commit a script that follows an Execute.
    operation.scriptPrefix = text;
    this.#writtenCommands++;
  }

  #writeForSession(writer: MessageWriter): void {
    for (const text of ["BEGIN", configure(this.values, false), "COMMIT"]) {
      this.#writeCommand(writer, text);
    }
    this.#trailer = trailerOf(configure(this.#names.map((name) => [name, null]), false));
  }

  /** Without a Sync, what follows stays in the same session, and in its transaction. */
  #writeCommand(writer: MessageWriter, text: string): void {
    writeParse(writer, "", text);
    writeBind({ writer, types: PLAIN_TYPES }, UNNAMED, undefined, [], undefined, true);
    writeExecute(writer, "", 0);
    this.#writtenCommands++;
  }

  /** Keeps later transactions from undoing the holder's own `SET`, by reading its value back. */
  #followChanges(text: string, mayTrail: boolean): void {
    const names: string[] = [];
    for (const [name, change] of changedSettings(text, this.#names)) {
      if (change === "set") names.push(name);
      else this.values.set(name, this.#initial.get(name)!);
    }
    if (names.length === 0 || !mayTrail) return;

    const calls = names.map((name) => `current_setting(${literal(name)})`);
    this.#trailer = trailerOf(`SELECT ${calls.join(", ")}`, (row) => {
      if (!this.#hasFailed) names.forEach((name, at) => this.values.set(name, row[at]!));
    });
  }

  /** Returns what must follow the Sync of the last {@linkcode write}'s operation, once. */
  takeTrailer(): Operation | undefined {
    const trailer = this.#trailer;
    this.#trailer = undefined;
    return trailer;
  }

  /** Records that the text of the last {@linkcode write} is sent. */
  confirm(text: string): void {
    this.#pendingCommands = this.#writtenCommands;
    this.#isApplied = (this.#isApplied || this.isPending) && !effectsOf(text).steps.some(isEnd);
  }

  /** Takes an error, and returns it with its position in the operation's own text. */
  refused({ scriptPrefix = "" }: Operation, fields: ServerFields): ServerFields {
    // The server now skips everything up to a Sync, which a script does not have.
    if (this.#isForSession && this.isPending) throw new PostgresError(fields);

    this.#pendingCommands = 0;
    this.#hasFailed = true;
    if (fields.position === undefined) return fields;
    return { ...fields, position: fields.position - [...scriptPrefix].length };
  }

  /** Takes a response. */
  handle(type: number): void {
    if (type === ANSWER.commandComplete) this.#pendingCommands--;
  }
}

/** Returns a setting's value as the server spells it, unless it is in effect already. */
async function missingValue(
  connection: BasicConnection,
  name: string,
  value: string,
  deadline: DeadlineOptions,
): Promise<string | undefined> {
  try {
    const options = { ...deadline, asArray: true, prepare: false };
    const { rows } = await connection.query<string[]>(PROBE, [name, value], options);
    const [before, schemasBefore, after, schemasAfter] = rows[0]!;

    // Another path may name a schema that is created later.
    const isPublic = name === "search_path" && /^"?public"?$/.test(value);
    return before === after || (isPublic && schemasBefore === schemasAfter) ? undefined : after;
  } catch (cause) {
    const { code, message } = cause as DatabaseError;
    if (code === "aborted" ? deadline.signal?.aborted : code !== "unknown_outcome") throw cause;
    throw new ConnectError(`Cannot check the setting ${name}: ${message}`, { cause });
  }
}

/** Finds the settings that a new connection's session lacks. */
async function findMissing(
  connection: BasicConnection,
  deadline: DeadlineOptions,
): Promise<Map<string, string>> {
  const missing = new Map<string, string>();
  for (const [name, given] of connection.doubtfulSettings) {
    const value = await missingValue(connection, name, given, deadline);
    if (value === undefined) continue;

    // A default comes too late for a transaction that has begun.
    if (name === "default_transaction_read_only" && value === "on") {
      missing.set("transaction_read_only", value);
    } else if (name.startsWith("default_transaction_")) refuse("connect", [name]);
    else missing.set(name, value);
  }
  return missing;
}

/** Has a new connection's transactions make the settings that it lacks. A failure closes it. */
export async function ensureSettings<Connection extends BasicConnection>(
  connection: Connection,
  { connectTimeoutMs = 10_000 }: ConnectionOptions,
  signal?: AbortSignal,
): Promise<Connection> {
  try {
    const missing = await findMissing(connection, { signal, timeoutMs: connectTimeoutMs });
    if (missing.size > 0) {
      connection.localSettings = new LocalSettings(missing, isPgBouncer(connection.parameters));
    }
    connection.takeTouched();
    return connection;
  } catch (error) {
    connection.destroy();
    throw error;
  }
}
