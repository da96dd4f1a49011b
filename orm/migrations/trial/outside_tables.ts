/**
 * Migrations may alter a table that none of them creates. A replay cannot know what that table was
 * like at the time: the live one may have the change already, or be gone.
 *
 * @module
 */
import { editStatements } from "../text/statements.ts";
import { createdIn, FULL_NAME, IF, NAME, objectNameOf } from "../text/postgres_names.ts";
import { keyOf, read } from "../schema_diff.ts";
import { namesIn, quote, tokensOf, unquote } from "../../sql_text/sql_tokens.ts";
import { statementsIn } from "../../sql_text/statements.ts";
import type { DriverConnection } from "../../driver.ts";

const CHANGE = new RegExp(
  String.raw`^(?:ALTER|(?<drop>DROP))\s+TABLE\s+(?<guard>${IF})(?:ONLY\s+)?(?<name>${FULL_NAME})` +
    String.raw`(?<move>\s+(?:SET\s+SCHEMA|RENAME\s+TO\s+(?<renamed>${NAME})))?`,
  "iu",
);

/** SQLite's names ignore case, and have several kinds of quotes. */
function sqliteCode(statement: string): string {
  return tokensOf(statement.toLowerCase())
    .map((token) => /^[`[]/.test(token) ? quote(unquote(token)) : token).join(" ");
}

/** Reads an `ALTER TABLE` or `DROP TABLE`. */
export function readTableChange(code: string) {
  const { name, drop, guard, move, renamed } = CHANGE.exec(code)?.groups ?? {};
  if (name === undefined) return undefined;

  return {
    ...objectNameOf(name),
    isGuarded: guard !== "",
    isDrop: drop !== undefined,
    isMove: move !== undefined,
    newName: renamed === undefined ? undefined : objectNameOf(renamed).name,
  };
}

/** The names, without their schemas, of the tables that migrations change but do not create. */
export interface OutsideTables {
  readonly altered: ReadonlySet<string>;
  /** The names that the live database may lack, because of a drop or a rename. */
  readonly transient: ReadonlySet<string>;
  /** The keys, with their schemas, of the tables that are left in the end. */
  readonly remaining: ReadonlySet<string>;
}

/** Finds such tables in the texts of migrations. */
export function findOutsideTables(texts: readonly string[], dialect: string): OutsideTables {
  const statements = texts.flatMap((text) => statementsIn(text, dialect))
    .map(({ text }) => dialect === "sqlite" ? sqliteCode(text) : text);
  const created = new Set(statements.flatMap(createdIn).map(({ name }) => name));

  const altered = new Set<string>();
  const transient = new Set<string>();
  const remaining = new Set<string>();
  for (const statement of statements) {
    const change = readTableChange(statement);
    if (change === undefined) continue;

    const { name, newName = name, isGuarded, isDrop, isMove } = change;
    if (!altered.has(name) && (isGuarded || created.has(name))) continue;

    altered.add(name).add(newName);
    if (isDrop || isMove) transient.add(name).add(newName);

    const schema = change.schema === "public" ? undefined : change.schema;
    remaining.delete(keyOf({ name, schema }));
    if (!isDrop) remaining.add(keyOf({ name: newName, schema }));
  }
  return { altered, transient, remaining };
}

/** Takes the statements on outside tables out of SQLite's migrations, for a replay. */
export async function withoutOutsideTables(
  live: DriverConnection,
  texts: readonly string[],
): Promise<readonly string[]> {
  const { altered, transient } = findOutsideTables(texts, "sqlite");
  if (altered.size === 0) return texts;

  const rows = await read(live, "SELECT name FROM sqlite_master WHERE type = 'table'");
  const present = rows.map(([name]) => String(name).toLowerCase());
  const isOutside = (name: string) =>
    transient.has(name) || (altered.has(name) && present.includes(name));

  const usesOutside = (statement: string) =>
    !/^CREATE\s+(?:TABLE|VIEW)\b/i.test(statement) &&
    namesIn(statement.toLowerCase()).some((name, at, names) =>
      isOutside(name) && /^(?:table|on|into|update|from|join)$/.test(names[at - 1] ?? "")
    );
  return texts.map((text) =>
    editStatements(text, "sqlite", (statement) => usesOutside(statement) ? "" : undefined)
  );
}
