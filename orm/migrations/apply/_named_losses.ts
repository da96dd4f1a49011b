/** Asks for consent to the losses that files name and the drops in them, unless a file gives it or nothing is lost. */
import { seeingAllRows } from "./all_rows.ts";
import { type DroppedData, findDroppedData } from "../text/dropped_data.ts";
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
import { qualified, unquote } from "../../sql_text/sql_tokens.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";

const LOSES_ROWS = /^(?:(?:table|all rows of) (?<whole>.+)|(?:column|type of) (?<part>[^:]+)\.)/;
const FIND_TABLE: Readonly<Record<string, string>> = {
  sqlite: "SELECT name FROM sqlite_master WHERE type = 'table' AND name = ? COLLATE NOCASE",
  postgres: `SELECT relname::text, nspname::text
    FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p') AND $1 IN (concat_ws('.', nspname, relname),
      concat_ws('.', nullif(nspname, current_schema()), relname))`,
};
/** Finds a column that has data of its own, by its table's name in SQL and its name. */
const FIND_COLUMN: Readonly<Record<string, string>> = {
  sqlite: "SELECT 1 FROM pragma_table_info(?) WHERE name = ? COLLATE NOCASE",
  postgres: `SELECT 1 FROM pg_attribute
    WHERE attrelid = to_regclass($1) AND attname = $2::name AND attgenerated = ''`,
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

/** Whether a statement drops data that is there now. */
async function dropsData(
  check: LossCheck,
  { table: key, column }: DroppedData,
  steps: readonly Step[],
): Promise<boolean> {
  // A new installation has only the rows that its migrations have put there.
  if (check.isFresh && check.isFinal) return false;

  for (const table of await findTables(check, key, steps)) {
    const name = check.dialect === "sqlite" ? unquote(table) : table;
    const isStored = column === undefined ||
      (await read(check.connection, FIND_COLUMN[check.dialect]!, name, column)).length > 0;
    if (isStored && await hasRows(check, table)) return true;
  }
  return false;
}

function nameLoss({ table, column }: DroppedData): string {
  const loss = column === undefined ? `table ${table}` : `column ${table}.${column}`;
  return loss.replaceAll(/\s+/g, " ");
}

/** Throws a {@linkcode LossError} for the losses of the next steps that lack consent. */
export async function refuseNamedLosses(check: LossCheck, steps: readonly Step[]): Promise<void> {
  const refused = new Set<string>();
  const names = new Set<string>();
  for (const [at, { name, text }] of steps.entries()) {
    const named = lossesOf(text);
    const drops = new Map(
      findDroppedData(text, check.dialect).map((drop) => [nameLoss(drop), drop]),
    );
    const losses = [...new Set([...named, ...drops.keys()])];
    const passed = steps.slice(0, at + 1);
    for (const loss of refusedLosses(losses, withFileConsent(check.consent, [text]))) {
      // A denied read has ended the transaction, so nothing more can be asked.
      const isLost = check.isFinal && refused.size > 0;
      const isRefused = named.includes(loss)
        ? isLost || await isReal(check, loss, passed)
        : !isLost && await dropsData(check, drops.get(loss)!, passed);
      if (!isRefused) continue;
      refused.add(loss);
      names.add(name);
    }
  }
  if (refused.size > 0) throw new LossError([...refused], [...names].join(", "));
}
