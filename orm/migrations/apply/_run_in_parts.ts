/**
 * Runs a migration that is not one transaction: it has its own `COMMIT`, or is marked
 * `-- no transaction`. Its progress is recorded in the transactions that it commits, so that a failure
 * or a kill leaves it dirty at the right statement.
 *
 * @module
 */
import { needsAllRows, runAlone, seeingAllRows } from "./all_rows.ts";
import type { BypassWatch, CommitCheck } from "./_bypass_watch.ts";
import { withoutConcurrently } from "../generate/concurrent_indexes.ts";
import { editStatements, runStatement, transactionControlOf } from "../text/statements.ts";
import type { MigrationLock } from "./_lock.ts";
import { restoreLocally, type SessionSettings } from "./_session_settings.ts";
import { isProgressOf, progressMarks, type StateTable } from "./state_table.ts";
import type { Step } from "../_step.ts";
import { NO_TRANSACTION, read } from "../schema_diff.ts";
import { FULL_NAME, IF, NAME, nameOf } from "../text/postgres_names.ts";
import { type ScriptStatement, statementsIn } from "../../sql_text/statements.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import type { Migration } from "../migration.ts";

/** Statements that every transaction accepts, and that must not be repeated after a kill. */
const CHANGES_ROWS = /^(?:INSERT|UPDATE|DELETE|MERGE|REPLACE|WITH|COPY)\b/i;
/** Statements that every transaction accepts, and that may open a way around a policy. */
const CHANGES_ACCESS = new RegExp(
  String.raw`^(?:GRANT|REVOKE|REASSIGN|(?:CREATE|ALTER)\s+(?:\w+\s+){0,3}?VIEW|` +
    String.raw`(?:CREATE|ALTER)\s+(?:SCHEMA|ROLE|USER|FOREIGN\s+TABLE)|` +
    String.raw`ALTER\s+TABLE\b[^]*\bROW\s+LEVEL\s+SECURITY)\b`,
  "i",
);
/** Statements that run code, whose effects only the catalog shows. */
const RUNS_BLOCK = /^(?:DO|CALL|SELECT)\b/i;
/** Statements after which a transaction may still set its isolation level. */
const PRECEDES_LEVEL = /^(?:LOCK\b|SET\b(?!\s+TRANSACTION\s+ISOLATION\b))/i;
const SETS_LEVEL = /^SET\s+TRANSACTION\s+ISOLATION\b/i;
/** Statements that only set up the session, which a resumed migration needs again. */
const SETS_SESSION =
  /^(?:SET\s+(?!LOCAL\b|TRANSACTION\b|CONSTRAINTS\b)|RESET\b|SELECT\s+(?:pg_catalog\.)?set_config\s*\()/i;
const BUILDS_INDEX = new RegExp(
  String.raw`^CREATE\s+(?:UNIQUE\s+)?INDEX\s+CONCURRENTLY\s+${IF}` +
    String.raw`(?<index>${NAME})\s+ON\s+(?:ONLY\s+)?(?<table>${FULL_NAME})`,
  "iu",
);
const INVALID_INDEX =
  `SELECT indexrelid::regclass::text FROM pg_index JOIN pg_class c ON c.oid = indexrelid
  WHERE NOT indisvalid AND indrelid = to_regclass($1) AND relname = $2::name`;
/** Stands for a statement of transaction control while a text is split. No SQL holds it. */
const SEPARATOR = "\0";

/** A step that is about to run, in the transaction that holds the lock of migrations. */
export interface StepRun {
  readonly dialect: Dialect;
  readonly connection: DriverConnection;
  readonly lock: MigrationLock;
  readonly table: StateTable;
  readonly migration: Migration;
  readonly step: Step;
  /** The table's record of an earlier attempt. */
  readonly progress: string | null;
  /** The settings that the step may change, as they were before it. */
  readonly settings: SessionSettings;
  /** Whether the run began on a database without migrations, where an index blocks nobody. */
  readonly isFresh: boolean;
  readonly bypasses: BypassWatch;
  readonly mayCommit: CommitCheck;
  /** Runs a part of the step's text, within a transaction. */
  apply(text: string): Promise<void>;
}

/** Whether a text is not simply one transaction. */
export function hasParts(text: string, dialect: Dialect): boolean {
  return NO_TRANSACTION.test(text) ||
    statementsIn(text, dialect.name).some((one) => transactionControlOf(one.text) !== undefined);
}

/** The texts between a script's statements of transaction control, with their comments. */
function partsOf(text: string, dialect: Dialect): string[] {
  const separate = (statement: string) => transactionControlOf(statement) && SEPARATOR;
  return editStatements(text, dialect.name, separate).split(SEPARATOR);
}

/** Runs all parts of a step in the present transaction, for a dry run. */
export async function rehearseParts({ dialect, step, progress, apply }: StepRun): Promise<void> {
  const statements = statementsIn(step.text, dialect.name);
  const rollsBack = statements.some(({ text }) => transactionControlOf(text)?.verb === "ROLLBACK");
  if (NO_TRANSACTION.test(step.text) || rollsBack || progress !== null) {
    throw new DatabaseError(
      "bad_query",
      `Migration ${step.name} runs without a transaction: it cannot be tried`,
    );
  }
  for (const part of partsOf(step.text, dialect)) await apply(withoutConcurrently(part));
}

/** The number of statements that an earlier attempt has run. */
function startOf({ step, progress }: StepRun, statements: readonly ScriptStatement[]): number {
  if (progress === null) return 0;
  const [direction, count] = progress.split(" ");
  if (direction !== (step.isUp ? "up" : "down")) {
    throw new DatabaseError("bad_query", `Migration ${step.name} stopped partway ${direction}`);
  }
  if (isProgressOf(progress, statements) === false) {
    throw new DatabaseError(
      "bad_query",
      `Migration ${step.name} is changed: its first ${count} statements have run, and must stay`,
    );
  }
  return Number(count);
}

/** A concurrent build that fails leaves an invalid index, which `IF NOT EXISTS` would take as done. */
async function dropInvalidIndex(connection: DriverConnection, statement: string): Promise<void> {
  const { index, table } = BUILDS_INDEX.exec(statement)?.groups ?? {};
  if (index === undefined || table === undefined) return;

  for (const [invalid] of await read(connection, INVALID_INDEX, table, nameOf(index))) {
    await connection.script(`DROP INDEX CONCURRENTLY ${invalid}`);
  }
}

/** Runs a step from where it stopped, and leaves a transaction open only for a bypass. */
export async function runInParts(run: StepRun): Promise<void> {
  const { dialect, connection, lock, table, migration, step, settings, bypasses } = run;
  const statements = statementsIn(step.text, dialect.name);
  const isPostgres = dialect.name === "postgres";
  const controls = statements.map(({ text }) => transactionControlOf(text));
  const parts = partsOf(step.text, dialect);
  const start = startOf(run, statements);
  const marks = progressMarks(step.isUp, statements);
  const record = async (count: number, baseline?: string) => {
    await restoreLocally(connection, settings);
    const isDone = count === statements.length;
    if (isDone && !step.isUp) return await table.remove(step.name);
    await table.save(migration, isDone ? null : marks[count]!, baseline);
  };
  const begin = async () => {
    if (!bypasses.isHolding) await lock.begin();
  };
  const commit = async (count: number) => {
    const mayCommit = await run.mayCommit(count);
    if (mayCommit || count === statements.length) await record(count);
    if (mayCommit) await connection.script("COMMIT");
  };
  // The role that a migration has taken may have no right to the table.
  const outsideTransaction = async (write: () => Promise<void>) => {
    if (!settings.has("role")) return await write();

    await connection.script("BEGIN");
    await restoreLocally(connection, settings);
    await write();
    await connection.script("COMMIT");
  };

  let isOpen = start === 0 ? !NO_TRANSACTION.test(step.text) : controls[start - 1]?.chains === true;
  if (!isOpen) await commit(start);
  for (const { text } of statements.slice(0, start)) {
    if (SETS_SESSION.test(text)) await connection.script(text);
  }
  if (run.progress !== null && !isOpen && isPostgres) {
    await dropInvalidIndex(connection, statements[start]?.text ?? "");
  }

  for (let at = start; at < statements.length; at++) {
    lock.check();
    const statement = statements[at]!;
    const control = controls[at];
    if (control?.verb === "BEGIN") {
      if (!isOpen && !bypasses.isHolding) {
        await connection.script(statement.text);
        // The level must be set before our own queries. To set it again with its part is harmless.
        const next = statements.slice(at + 1).find(({ text }) => !PRECEDES_LEVEL.test(text));
        if (next !== undefined && SETS_LEVEL.test(next.text)) await connection.script(next.text);
      }
      isOpen = true;
    } else if (control !== undefined) {
      if ((isOpen || bypasses.isHolding) && control.verb === "COMMIT") await commit(at + 1);
      else if (bypasses.isHolding) throw bypasses.refusal();
      else {
        if (isOpen) await connection.script("ROLLBACK");
        // The rollback may have taken the table with it.
        await outsideTransaction(() => table.prepare());
        await outsideTransaction(() => record(at + 1));
      }
      isOpen = control.chains;
      if (isOpen) await begin();
    } else if (isOpen) {
      await run.apply(parts[controls.slice(0, at).filter(Boolean).length]!);
      while (at + 1 < statements.length && controls[at + 1] === undefined) at++;
    } else if (
      bypasses.isHolding || CHANGES_ROWS.test(statement.text) ||
      CHANGES_ACCESS.test(statement.text) ||
      (isPostgres && await needsAllRows(connection, statement))
    ) {
      await begin();
      const isPlain = bypasses.isHolding && run.isFresh;
      const text = isPlain ? withoutConcurrently(statement.text) : statement.text;
      if (isPostgres) await seeingAllRows(connection, text, (run) => run({ ...statement, text }));
      else await runStatement(connection, statement);
      await commit(at + 1);
    } else if (isPostgres && RUNS_BLOCK.test(statement.text)) {
      await outsideTransaction(() => record(at, bypasses.noteBlock()));
      await runAlone(connection, statement);
      await begin();
      // It counts as done only after the check, so that a resumed run meets the same refusal.
      await commit(at + 1);
    } else {
      // After a kill, only this statement is in doubt.
      await (isPostgres ? runAlone : runStatement)(connection, statement);
      // An event trigger may have opened a bypass, so the last record needs the check too.
      isOpen = at === statements.length - 1;
      await (isOpen ? begin() : outsideTransaction(() => record(at + 1)));
    }
  }

  if (isOpen) await commit(statements.length);
}
