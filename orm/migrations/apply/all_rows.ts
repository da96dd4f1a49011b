/**
 * Lets PostgreSQL's migrations see every row.
 *
 * They run with `row_security` off, so that a statement fails where a policy would hide rows from
 * it. Forced row-level security is then lifted from that table until the end of the step. Nobody else
 * notices, since the transaction keeps the table locked. Other tables are neither changed nor locked.
 *
 * @module
 */
import { runStatement } from "../text/statements.ts";
import { restoreSettings } from "./_session_settings.ts";
import { read } from "../schema_diff.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import type { ScriptStatement } from "../../sql_text/statements.ts";

/** Runs one statement of a migration. */
export type RunStatement = (statement: ScriptStatement) => Promise<void>;

const INSUFFICIENT_PRIVILEGE = "42501";
/** The SQLSTATE of an `ALTER TABLE` while deferred triggers of the table are pending. */
const OBJECT_IN_USE = "55006";

const SEE_ALL_ROWS = "SET LOCAL row_security = off";
const GUARDED =
  `SELECT oid::text, relname::text, relforcerowsecurity AND pg_has_role(relowner, 'USAGE'),
    row_security_active(oid) FROM pg_class WHERE relrowsecurity`;
type GuardedRow = [oid: string, name: string, canLift: unknown, isActive: unknown];

const MENTIONS_SWITCH = /\bROW\s+LEVEL\s+SECURITY\b/i;
/** Statements that must find the tables as they are: they set the switch, or a rollback returns to them. */
const NEEDS_SWITCHES = /\bFORCE\s+ROW\s+LEVEL\s+SECURITY\b|^SAVEPOINT\b/i;
/** Statements that read no rows, and that a savepoint around them would disturb. */
const CONTROLS_SESSION = /^(?:SAVEPOINT|RELEASE|ROLLBACK|RESET|SET(?!\s+CONSTRAINTS))\b/i;
const RESETS_SETTING = /^RESET\s+(?:ALL|row_security)\b/i;
/** A block with a handler may swallow the failure. */
const HANDLES_ERRORS = /^DO\b[^]*\bEXCEPTION\s+WHEN\b/i;
const MAY_COMMIT = /^(?:CALL\b|DO\b[^]*\b(?:COMMIT|ROLLBACK)\b)/i;
/** Statements that may read rows, and that a transaction accepts. */
const MAY_READ =
  /^(?:SELECT|DO|REFRESH|CREATE\s+(?:\w+\s+){0,2}?(?:TABLE|VIEW)|ALTER\s+TABLE(?![^]*\bCONCURRENTLY\b))\b/i;

const REMEDY = "A migration must see every row. Run it as the table's owner, in a transaction, " +
  "or as a role with BYPASSRLS";

async function guardedTables(connection: DriverConnection): Promise<GuardedRow[]> {
  return await read(connection, GUARDED) as GuardedRow[];
}

function mentions(text: string, name: string): boolean {
  return text.includes(`"${name}"`) || text.toLowerCase().split(/[^\p{L}\w$]+/u).includes(name);
}

/** The tables from which one transaction has lifted forced row-level security. */
class Lifts {
  readonly #connection: DriverConnection;
  /** The role that lifted it, by the table's OID. A migration may rename tables and change its role. */
  readonly #roles = new Map<string, string>();

  constructor(connection: DriverConnection) {
    this.#connection = connection;
  }

  /** Runs a function under a savepoint, and returns its error if that has the SQLSTATE. */
  async #attempt(sqlState: string, run: () => unknown): Promise<DatabaseError | undefined> {
    await this.#connection.script("SAVEPOINT _all_rows");
    try {
      await run();
    } catch (error) {
      if (!(error instanceof DatabaseError) || error.sqlState !== sqlState) throw error;
      await this.#connection.script("ROLLBACK TO _all_rows; RELEASE _all_rows");
      return error;
    }
    await this.#connection.script("RELEASE _all_rows");
    return undefined;
  }

  async #role(): Promise<string> {
    return (await read(this.#connection, "SELECT current_setting('role')"))[0]![0] as string;
  }

  async #alter(oid: string, action: "FORCE" | "NO FORCE"): Promise<void> {
    const query = "SELECT oid::regclass::text FROM pg_class WHERE oid = $1::text::oid";
    for (const [table] of await read(this.#connection, query, oid)) {
      const alter = () =>
        this.#connection.script(`ALTER TABLE ${table} ${action} ROW LEVEL SECURITY`);
      if (await this.#attempt(OBJECT_IN_USE, alter) === undefined) continue;

      await this.run({ text: "SET CONSTRAINTS ALL IMMEDIATE" });
      await alter();
    }
  }

  /** Lifts it from the tables that a text names. Returns whether there were any. */
  async #lift(isNamed: (name: string) => boolean): Promise<boolean> {
    const tables = (await guardedTables(this.#connection))
      .filter(([, name, canLift]) => canLift && isNamed(name));
    for (const [oid] of tables) {
      this.#roles.set(oid, await this.#role());
      await this.#alter(oid, "NO FORCE");
    }
    return tables.length > 0;
  }

  /** Forces row-level security again wherever it was lifted. */
  async restore(): Promise<void> {
    const setRole = (role: string) =>
      read(this.#connection, "SELECT set_config('role', $1, true)", role);
    for (const [oid, role] of this.#roles) {
      const present = await this.#role();
      if (role !== present) await setRole(role);
      await this.#alter(oid, "FORCE");
      if (role !== present) await setRole(present);
      this.#roles.delete(oid);
    }
  }

  readonly run: RunStatement = async (statement) => {
    const { text } = statement;
    const run = () => runStatement(this.#connection, statement);
    if (NEEDS_SWITCHES.test(text)) await this.restore();
    else if (HANDLES_ERRORS.test(text)) await this.#lift((name) => mentions(text, name));
    if (CONTROLS_SESSION.test(text)) {
      await run();
      if (RESETS_SETTING.test(text)) await this.#connection.script(SEE_ALL_ROWS);
      return;
    }

    // Each round lifts at least one more table.
    for (;;) {
      const error = await this.#attempt(INSUFFICIENT_PRIVILEGE, run);
      if (error === undefined) return;

      // Only the message names the table, in the server's language and quotes.
      const isNamed = (name: string) => mentions(error.message, name);
      if (await this.#lift(isNamed)) continue;

      const isHidden = /row-level security/.test(error.message);
      if (isHidden) error.message += `. ${REMEDY}`;
      throw error;
    }
  };
}

/** Gives a function the way to run the statements of `text`, within the open transaction. */
export async function seeingAllRows(
  connection: DriverConnection,
  text: string,
  apply: (run: RunStatement) => Promise<void>,
): Promise<void> {
  if (!MENTIONS_SWITCH.test(text) && (await guardedTables(connection)).length === 0) {
    return await apply((statement) => runStatement(connection, statement));
  }

  await connection.script(SEE_ALL_ROWS);
  const lifts = new Lifts(connection);
  // A failure rolls the transaction back, and the lifts with it.
  await apply(lifts.run);
  await lifts.restore();
}

/** Finds a procedure that may end its transaction. One that is written in C has no text to tell. */
const COMMITTING_PROCEDURE = `SELECT 1 FROM pg_proc JOIN pg_language l ON l.oid = prolang
  WHERE prokind = 'p' AND (lanname NOT IN ('sql', 'plpgsql') OR prosrc ~* 'commit|rollback')`;

/** Whether a statement outside a transaction needs one of its own to see every row. */
export async function needsAllRows(
  connection: DriverConnection,
  { text }: ScriptStatement,
): Promise<boolean> {
  const fitsTransaction = /^CALL\b/i.test(text)
    ? (await read(connection, COMMITTING_PROCEDURE)).length === 0
    : MAY_READ.test(text) && !MAY_COMMIT.test(text);
  return fitsTransaction && (await guardedTables(connection)).length > 0;
}

/** The SQL engine's superuser stands in for production's owner, and so is refused the same. */
const HIDES_ROWS = `SELECT relname::text, pg_backend_pid() FROM pg_class
  WHERE relrowsecurity AND (relkind = 'p' OR pg_relation_size(oid) > 0)
    AND (row_security_active(oid) OR relforcerowsecurity AND version() LIKE '%groundwork SQL engine%')`;

/**
 * Runs a statement outside a transaction. If it commits by itself, nothing can be lifted for it, since
 * others would see that. It fails where a policy would hide rows from it.
 */
export async function runAlone(
  connection: DriverConnection,
  statement: ScriptStatement,
): Promise<void> {
  const tables = MAY_COMMIT.test(statement.text) ? await read(connection, HIDES_ROWS) : [];
  if (tables.length === 0) return await runStatement(connection, statement);

  // A pooler would give the setting to another client, and a procedure may use any table.
  const { isShared, processId = tables[0]![1] } = connection;
  const isPooled = isShared || processId !== tables[0]![1];
  const [hidden] =
    tables.find(([name]) =>
      mentions(statement.text, name as string) || (isPooled && /^CALL\b/i.test(statement.text))
    ) ?? [];
  if (hidden !== undefined) {
    const message =
      `Row-level security hides rows of ${hidden} from a statement that commits. ${REMEDY}`;
    throw new DatabaseError("bad_query", message, { table: hidden as string });
  }
  if (isPooled) return await runStatement(connection, statement);

  const [[before]] = await read(connection, "SELECT current_setting('row_security')") as [[string]];
  await connection.script("SET row_security = off");
  try {
    await runStatement(connection, statement);
  } finally {
    await restoreSettings(connection, new Map([["row_security", before]]));
  }
}
