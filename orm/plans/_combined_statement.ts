/**
 * Writes the statement that reads rows together with their relations.
 *
 * Each select is a common table expression, so its names mean what they would mean by themselves,
 * and its order and limit apply before any join. A section is the numbered rows of one select, with
 * the to-one relations that are joined to them. The sections are appended to each other:
 *
 * ```text
 * post    cover   comment  section  position
 * 1 Tea   1 Cup   NULL     0        1
 * 2 Milk  2 Cow   NULL     0        2
 * NULL    NULL    5 1 Yes  1        1
 * ```
 *
 * Every select has cells of its own, so each value keeps its type. A row that several parents may
 * share is never joined: its section has it once.
 *
 * @module
 */
import type { Column } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import { type Identifier, identifier, join, raw, Sql, sql } from "../sql.ts";
import type { Cells, Statement } from "./_plan.ts";

/** The most parents whose relation is read as a section. The database plans it for only a few. */
export const MAX_SECTION_PARENTS = 1_000;

/** One select of a statement. */
export interface Part {
  readonly statement: Sql;
  readonly section: number;
  /** Its cells in the statement's rows. */
  readonly start: number;
  readonly end: number;
  /** The condition that joins it to its section, unless it begins the section. */
  readonly on: Sql | undefined;
}

/** The rows of a statement. */
export interface Sections {
  readonly rows: readonly Cells[];
  /** Whether a join found several rows for a key that the model calls unique. */
  readonly hasRepeats: boolean;
}

const POSITION = "\u0001position";

const cellName = (index: number) => `\u0001${index}`;
const cell = (index: number) => identifier(cellName(index));
const partName = (start: number) => identifier(`\u0001part${start}`);
const sectionName = (section: number) => identifier(`\u0001section${section}`);

function cellsOf({ start, end }: Part): Sql[] {
  return Array.from({ length: end - start }, (_, at) => cell(start + at));
}

/** A cell that stands for a column, whose stored values are checked as if it were compared itself. */
function cellFor(column: Column, index: number): Sql {
  return new Sql([{ ...column.chunks[0] as Identifier, names: [cellName(index)] }]);
}

/** The condition that joins a related key to its parent's. */
export function joinCondition(
  related: { column: Column; index: number },
  parent: { column: Column; index: number },
  dialect: Dialect,
): Sql {
  const own = cellFor(related.column, related.index);
  const other = cellFor(parent.column, parent.index);
  if (dialect.name !== "sqlite") return join([own, other], " = ");

  // The key gets the type that the program reads, and the sign has it converted like a parameter.
  const type = raw(parent.column.kind === "text" ? "TEXT" : "INTEGER");
  return join([own, sql`+CAST(${other} AS ${type})`], " = ");
}

/** The condition that a key is in a cell of a section, on PostgreSQL. */
export function sectionCondition(key: Sql, section: number, index: number): Sql {
  const keys = sql`SELECT ${cell(index)} FROM ${sectionName(section)}`;
  const isFew = sql`count(*) BETWEEN 1 AND ${raw(String(MAX_SECTION_PARENTS))}`;
  // The array is scanned like a list of keys, and so gives the rows in the same order, which a join
  // would not. Without an index it would be searched for every row, so a hash table filters first.
  return join([
    sql`(SELECT ${isFew} FROM ${sectionName(section)})`,
    sql`(${key} IN (${keys})) IS TRUE`,
    sql`${key} = ANY(ARRAY(${keys}))`,
  ], " AND ");
}

/** The statement of several parts, each of which comes after its parent. */
export function combine(parts: readonly Part[], dialect: Dialect): Sql {
  const sections = parts.filter(({ on }) => on === undefined)
    .map(({ section }) => parts.filter((part) => part.section === section));
  const definitions = sections.flatMap((members, section) => [
    ...members.map((part) => definitionOf(part, dialect)),
    sql`${sectionName(section)} AS (${sectionQuery(members, dialect)})`,
  ]);

  const selects = sections.map((_, section) => {
    const cells = parts.flatMap((part) =>
      cellsOf(part).map((name) => part.section === section ? name : raw("NULL"))
    );
    const place = [raw(String(section)), identifier(POSITION)];
    return sql`SELECT ${join([...cells, ...place])} FROM ${sectionName(section)}`;
  });
  if (sections.length > 2) {
    // PostgreSQL takes the NULLs of the first two selects for text, unless one before them has types.
    const all = join(sections.map((_, section) => sectionName(section)));
    selects.unshift(sql`SELECT ${join(parts.flatMap(cellsOf))}, 0, 0 FROM ${all} WHERE false`);
  }
  return sql`WITH ${join(definitions)} ${join(selects, " UNION ALL ")}`;
}

function definitionOf(part: Part, dialect: Dialect): Sql {
  const [name, cells] = [partName(part.start), join(cellsOf(part))];
  if (dialect.name === "sqlite") return sql`${name} (${cells}) AS (${part.statement})`;

  // The driver knows this form (see `postgres/_parameter_uses.ts`), and reuses the prepared
  // statement for the same values as it would each select by itself.
  return sql`${name} AS (SELECT * FROM (${part.statement}) AS ${identifier("cells")} (${cells}))`;
}

function sectionQuery([first, ...joined]: readonly Part[], dialect: Dialect): Sql {
  const number = dialect.name === "sqlite"
    ? raw("row_number() OVER ()")
    : raw("CAST(row_number() OVER () AS integer)");
  const rows = sql`SELECT *, ${number} AS ${identifier(POSITION)} FROM ${partName(first!.start)}`;
  const joins = joined.map(({ start, on }) => sql`LEFT JOIN ${partName(start)} ON ${on}`);
  return join([sql`SELECT * FROM (${rows}) AS ${identifier("numbered")}`, ...joins], " ");
}

/** Sorts a statement's rows into its sections, each in the order of its select. */
export function sectionsOf({ layout }: Statement, cells: Cells): Sections {
  if (layout === undefined) return { rows: [cells], hasRepeats: false };

  const { sections, width } = layout;
  const rows: Cells[] = [];
  for (let section = 0; section < sections; section++) rows.push([]);

  let hasRepeats = false;
  for (const row of cells) {
    const section = rows[Number(row[width])]!;
    const index = Number(row[width + 1]) - 1;
    if (section[index] === undefined) section[index] = row;
    else hasRepeats = true;
  }
  return { rows, hasRepeats };
}
