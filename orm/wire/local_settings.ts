/**
 * Settings that a pooler has refused or ignored at login. Its sessions are shared, so each
 * transaction makes them for itself, in the same round trip as its first statement. A statement
 * that stands outside transactions gets them for the session, and a trailer resets them.
 */
import { warnOnce } from "../../_internal/warn_once.ts";
import type { DeadlineOptions } from "../base/deadline.ts";
import { DatabaseError } from "../errors.ts";
import * as ANSWER from "./_answer_types.ts";
import { writeCommand } from "./_commands.ts";
import { effectsOf, tokenize } from "./effects.ts";
import {
  type Operation,
  QueryOperation,
  type QueryResult,
  ScriptOperation,
  Settle,
} from "./operations.ts";
import { isPgBouncer, satisfies } from "./_pooler.ts";
import { addSettings, isControl, isEnd, originalPosition, type Piece } from "./script_settings.ts";
import {
  changedSettings,
  type SettingValues,
  standsAlone,
  undoneSettings,
} from "./session_commands.ts";
import { literal, setLocal, takesNoSnapshot } from "./set_local.ts";
import type { BasicConnection } from "./basic_connection.ts";
import { ConnectError, PostgresError, type ServerFields } from "./errors.ts";
import type { ConnectionOptions } from "./options.ts";
import type { MessageWriter } from "./writer.ts";

/** Reads a setting and the schemas in effect, makes it for this statement, and reads both again. */
const PROBE = "SELECT current_setting($1, true), current_schemas(false)::text, " +
  "CASE WHEN current_setting($1, true) = $2 THEN $2 ELSE set_config($1, $2, true) END, " +
  "current_schemas(false)::text";

/** The settings without which a statement still reads and writes the same values. */
const TUNING = /_timeout$|^(?:application_name|intervalstyle|extra_float_digits|bytea_output)$/i;

const NONE: SettingValues = new Map();

const noop = (): void => {};

function adviceFor(names: readonly string[]): string {
  return `the pooler does not pass ${names.join(", ")} on to the server. ` +
    "Use ALTER ROLE … SET, or connect directly";
}

function refuse(what: string, names: readonly string[]): never {
  throw new DatabaseError("bad_query", `Cannot ${what}: ${adviceFor(names)}`);
}

/** Refuses a statement that could lose one of some settings, unless none of them changes a result. */
function refuseLoss(what: string, names: readonly string[]): void {
  const needed = names.filter((name) => !TUNING.test(name));
  if (needed.length > 0) refuse(what, needed);
}

/** Returns the statement that makes settings. A value of `null` resets its setting. */
function configure(settings: Iterable<[string, string | null]>, isLocal: boolean): string {
  const calls = [...settings].map(([name, value]) => {
    if (!isLocal && name === "transaction_read_only") name = "default_transaction_read_only";
    return `set_config(${literal(name)}, ${value === null ? "NULL" : literal(value)}, ${isLocal})`;
  });
  return `SELECT ${calls.join(", ")};`;
}

/** Returns the statements that make settings for the transaction of a text, ahead of it. */
function configureBefore(text: string, settings: SettingValues): string[] {
  if (settings.size === 0) return [];
  return takesNoSnapshot(text) ? setLocal(settings) : [configure(settings, true)];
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
  readonly #warnOfProcedure = warnOnce("GROUNDWORK_POOL_SESSION");
  readonly #warnOfChange = warnOnce("GROUNDWORK_POOL_SESSION");
  readonly #warnOfReset = warnOnce("GROUNDWORK_POOL_SESSION");
  /** The commands in progress. One that has its own message adds no text. */
  #pieces: Piece[] = [];
  #nextPiece = Infinity;
  /** The settings that the open transaction lacks. */
  #missing = NONE;
  #willBeMissing = NONE;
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
    return this.#pieces[this.#nextPiece]?.isAdded === true;
  }

  /** Writes them if the operation that follows needs them. Nothing else may be in progress. */
  write(writer: MessageWriter, operation: Operation, status: string): void {
    const { steps } = effectsOf(operation.text);
    const mayTrail = this.#hasTrailers && status === "I" && !steps.some(isControl) &&
      (operation instanceof QueryOperation || operation instanceof ScriptOperation);
    this.#hasFailed = false;
    this.#pieces = [];
    this.#nextPiece = Infinity;
    this.#isForSession = mayTrail && standsAlone(operation.text);
    this.#trailer = undefined;

    const missing = status === "I" ? this.values : status === "T" ? this.#missing : NONE;
    if (this.#isForSession) this.#writeForSession(writer);
    else if (operation.script === undefined) this.#writeForTransaction(writer, operation, missing);
    else this.#addToScript(operation, missing);

    // A procedure cannot commit in a transaction, or in a script of several statements.
    const mayCommit = status === "I" && !this.#isForSession && operation.script === undefined;
    if (mayCommit && steps.includes("procedure") && !steps.includes("begin")) {
      // A concurrent build is such a step too, but it has found its table before it commits.
      const isCall = [...tokenize(operation.text)].some(([first]) =>
        first === "call" || first === "do"
      );
      if (isCall) refuseLoss("call a procedure outside a transaction", this.#names);
      this.#warnOfProcedure(`A procedure loses settings if it commits: ${adviceFor(this.#names)}`);
    }
    this.#followChanges(operation.text, mayTrail);
  }

  #writeForTransaction(writer: MessageWriter, { text }: Operation, missing: SettingValues): void {
    const { steps } = effectsOf(text);
    const end = steps.findIndex(isEnd);
    if (end >= 0 && !steps.slice(end).every(isControl)) {
      refuse("run several transactions in one batch", this.#names);
    }

    if (!steps.every(isControl)) {
      for (const command of configureBefore(text, missing)) this.#writeCommand(writer, command);
      missing = undoneSettings(text, this.#initial);
      if (missing.size > 0 && steps.length > 1) {
        refuseLoss("run RESET in a batch", [...missing.keys()]);
        this.#warnOfReset(`A batch loses settings at a RESET: ${adviceFor([...missing.keys()])}`);
      }
    }
    this.#willBeMissing = end < 0 ? missing : this.values;
  }

  /** PostgreSQL 18 would not commit a script that follows an Execute. */
  #addToScript(operation: Operation, missing: SettingValues): void {
    const settings = { initial: this.#initial, values: this.values, missing };
    const added = addSettings(operation.text, settings, configureBefore);

    operation.script = added.pieces.map(({ text }) => text).join("");
    this.#pieces = added.pieces;
    this.#willBeMissing = added.missing;
  }

  #writeForSession(writer: MessageWriter): void {
    for (const text of ["BEGIN", configure(this.values, false), "COMMIT"]) {
      this.#writeCommand(writer, text);
    }
    this.#trailer = trailerOf(configure(this.#names.map((name) => [name, null]), false));
  }

  #writeCommand(writer: MessageWriter, text: string): void {
    writeCommand(writer, text);
    this.#pieces.push({ text: "", isAdded: true });
  }

  /** Keeps later transactions from undoing the holder's own `SET`, by reading its value back. */
  #followChanges(text: string, mayTrail: boolean): void {
    const names: string[] = [];
    for (const [name, change] of changedSettings(text, this.#names)) {
      if (change === "set") names.push(name);
      else this.values.set(name, this.#initial.get(name)!);
    }
    if (names.length === 0) return;
    if (!mayTrail) {
      return this.#warnOfChange(`This SET does not outlast its transaction: ${adviceFor(names)}`);
    }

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
  confirm(): void {
    this.#nextPiece = 0;
    this.#missing = this.#willBeMissing;
  }

  /** Takes an error, and returns it with its position in the operation's own text. */
  refused(fields: ServerFields): ServerFields {
    // The server now skips everything up to a Sync, which a script does not have.
    if (this.#isForSession && this.isPending) throw new PostgresError(fields);

    this.#nextPiece = Infinity;
    this.#hasFailed = true;
    if (fields.position === undefined) return fields;
    return { ...fields, position: originalPosition(this.#pieces, fields.position) };
  }

  /** Takes a response, and tells whether it is about the settings. */
  consumes(type: number): boolean {
    const { isPending } = this;
    if (type === ANSWER.commandComplete) this.#nextPiece++;
    return isPending;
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
    const isInEffect = satisfies(name, after!, before);
    return isInEffect || (isPublic && schemasBefore === schemasAfter) ? undefined : after;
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
      connection.useLocalSettings(new LocalSettings(missing, isPgBouncer(connection.parameters)));
    }
    connection.takeTouched();
    return connection;
  } catch (error) {
    connection.destroy();
    throw error;
  }
}
