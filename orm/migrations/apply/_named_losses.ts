/** Asks for consent to the losses that files name, unless a file gives it or nothing is lost. */
import { seeingAllRows } from "./all_rows.ts";
import { readRename } from "../text/definitions.ts";
import { statementsOf, type Step } from "../_step.ts";
import {
  type Consent,
  isDataLoss,
  LossError,
  refusedLosses,
  withFileConsent,
} from "../text/losses.ts";
import { lossesOf, read } from "../schema_diff.ts";
import { qualified } from "../../sql_text/sql_tokens.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";

const LOSES_ROWS = /^(?:(?:table|all rows of) (?<whole>.+)|(?:column|type of) (?<part>[^:]+)\.)/;
const FIND_TABLE: Readonly<Record<string, string>> = {
  sqlite: "SELECT name FROM sqlite_master WHERE type = 'table' AND name = ?",
  postgres: `SELECT relname::text, nspname::text
    FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p') AND concat_ws('.', nullif(nspname, current_schema()), relname) = $1`,
};

/** The circumstances of a check. */
interface LossCheck {
  readonly dialect: string;
  readonly connection: DriverConnection;
  readonly consent: Consent;
  /** Whether the run began on a database without migrations, which has no guard or rule to lose. */
  readonly isFresh: boolean;
  /** Whether the step's transaction is open. Before that, a table that is missing may yet come. */
  readonly isFinal: boolean;
}

/** Finds the tables that have a key now, or get it by the renames of some steps. */
async function findTables(
  check: LossCheck,
  key: string,
  steps: readonly Step[],
): Promise<string[]> {
  const keys = [key];
  for (
    const statement of steps.flatMap(({ text }) => statementsOf(text, check.dialect)).reverse()
  ) {
    const rename = readRename(statement);
    if (rename === undefined || rename.column !== undefined) continue;
    if (keys.includes(rename.table.replace(/[^.]*$/, () => rename.name))) keys.push(rename.table);
  }

  const rows: [name: string, schema?: string][] = [];
  for (const key of keys) {
    rows.push(...await read(check.connection, FIND_TABLE[check.dialect]!, key) as typeof rows);
  }
  return rows.map(([name, schema]) => qualified({ name, schema }));
}

async function hasRows(
  { dialect, connection, isFinal }: LossCheck,
  table: string,
): Promise<boolean> {
  const text = `SELECT 1 FROM ${table} LIMIT 1`;
  try {
    let rows = await read(connection, text);
    if (rows.length > 0 || !isFinal || dialect === "sqlite") return rows.length > 0;

    // No row may arrive before the step has run, and no policy may hide one.
    await connection.script(`LOCK TABLE ${table}`);
    await seeingAllRows(connection, text, async (run) => {
      await run({ text });
      rows = await read(connection, text);
    });
    return rows.length > 0;
  } catch (error) {
    if (error instanceof DatabaseError && error.code === "denied") return true;
    throw error;
  }
}

async function isReal(check: LossCheck, loss: string, steps: readonly Step[]): Promise<boolean> {
  if (!isDataLoss(loss)) return !check.isFresh;
  const { whole, part } = LOSES_ROWS.exec(loss)?.groups ?? {};
  const key = whole ?? part;
  if (key === undefined) return true;

  const tables = await findTables(check, key, steps);
  for (const table of tables) if (await hasRows(check, table)) return true;
  return tables.length === 0 && check.isFinal;
}

/** Throws a {@linkcode LossError} for the losses of the next steps that lack consent. */
export async function refuseNamedLosses(check: LossCheck, steps: readonly Step[]): Promise<void> {
  const refused = new Set<string>();
  const names = new Set<string>();
  for (const [at, { name, text }] of steps.entries()) {
    const losses = refusedLosses(lossesOf(text), withFileConsent(check.consent, [text]));
    for (const loss of losses) {
      // A denied read has ended the transaction, so nothing more can be asked.
      const isLost = check.isFinal && refused.size > 0;
      if (!isLost && !await isReal(check, loss, steps.slice(0, at + 1))) continue;
      refused.add(loss);
      names.add(name);
    }
  }
  if (refused.size > 0) throw new LossError([...refused], [...names].join(", "));
}
