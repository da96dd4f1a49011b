/**
 * Settings that a pooler has refused or ignored at login. Its sessions are shared, so each
 * transaction makes them for itself, in the same round trip as its first statement.
 */
import type { DeadlineOptions } from "../_deadline.ts";
import { quoteText } from "../_sql_tokens.ts";
import { DatabaseError } from "../errors.ts";
import * as ANSWER from "./_answer_types.ts";
import { effectsOf, type Step } from "./_effects.ts";
import { type Operation, writeBind, writeExecute, writeParse } from "./_operations.ts";
import { PLAIN_TYPES } from "./_plain_types.ts";
import type { BasicConnection } from "./basic_connection.ts";
import { ConnectError, type ServerFields } from "./errors.ts";
import type { ConnectionOptions } from "./options.ts";
import type { MessageWriter } from "./writer.ts";

/** The names of the unnamed portal and statement. */
const UNNAMED = Uint8Array.of(0, 0);

/** Reads a setting and the schemas in effect, makes it for this statement, and reads both again. */
const PROBE = "SELECT current_setting($1, true), current_schemas(false)::text, " +
  "set_config($1, $2, true), current_schemas(false)::text";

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

/** Writes settings ahead of a transaction's first statement, and consumes the responses. */
export class LocalSettings {
  readonly #names: readonly string[];
  readonly #text: string;
  #isWritten = false;
  #isApplied = false;
  /** Whether the server's next messages are about the settings. */
  isPending = false;

  constructor(settings: ReadonlyMap<string, string>) {
    this.#names = [...settings.keys()];
    const calls = [...settings].map((pair) => `set_config(${pair.map(literal).join(", ")}, true)`);
    this.#text = `SELECT ${calls.join(", ")};`;
  }

  /** Writes them if the operation that follows needs them. Nothing else may be in progress. */
  write(writer: MessageWriter, operation: Operation, status: string): void {
    const { steps } = effectsOf(operation.text);
    const end = steps.findIndex(isEnd);
    if (end >= 0 && !steps.slice(end).every(isControl)) {
      refuse("run several transactions in one script", this.#names);
    }

    if (status === "I") this.#isApplied = false;
    this.#isWritten = !this.#isApplied && status !== "E" && !steps.every(isControl);
    if (!this.#isWritten) return;

    // PostgreSQL 18 would not commit a script that follows an Execute.
    if (operation.scriptPrefix !== undefined) {
      operation.scriptPrefix = this.#text;
      return;
    }

    // Without a Sync, what follows belongs to the same transaction.
    writeParse(writer, "", this.#text);
    writeBind({ writer, types: PLAIN_TYPES }, UNNAMED, undefined, [], undefined, true);
    writeExecute(writer, "", 0);
  }

  /** Records that the text of the last {@linkcode write} is sent. */
  confirm(text: string): void {
    this.isPending = this.#isWritten;
    this.#isApplied = (this.#isApplied || this.#isWritten) && !effectsOf(text).steps.some(isEnd);
  }

  /** Takes an error, and returns it with its position in the operation's own text. */
  refused({ scriptPrefix = "" }: Operation, fields: ServerFields): ServerFields {
    this.isPending = false;
    if (fields.position === undefined) return fields;
    return { ...fields, position: fields.position - [...scriptPrefix].length };
  }

  /** Takes a response. */
  handle(type: number): void {
    if (type === ANSWER.commandComplete) this.isPending = false;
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
    if (missing.size > 0) connection.localSettings = new LocalSettings(missing);
    connection.takeTouched();
    return connection;
  } catch (error) {
    connection.destroy();
    throw error;
  }
}
