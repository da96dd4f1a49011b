/** The keys that identify a row, and the parts of them that a condition fixes. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { Column } from "../column.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import { bindAll, type Sql, type SqlChunk } from "../sql.ts";
import { primaryKeyOf, type TableInfo } from "../table.ts";
import type { RowRead } from "./executor.ts";
import { fingerprint } from "./_fingerprints.ts";

const NO_WORD = /[^\p{L}\p{N}_]+/gu;
/** Strings, types and qualified names. The server qualifies the columns of a subquery, and no others. */
const NO_OWN_COLUMN = /'[^']*'|::\w+|(?:\w+|"[^"]*")\.(?:\w+|"[^"]*")/g;
/** The kinds whose parameters are spelt as the server prints them. */
const PINNED_KINDS: readonly unknown[] = ["integer", "bigint", "text", "uuid", "date", "boolean"];
/** PostgreSQL allows NUL in no text and in no name. */
export const KEY_SEPARATOR = "\0";

/** The columns that identify a row, by their names. */
export interface Key {
  /** Those of a unique index. */
  readonly unique: readonly string[];
  /** Those that the condition of a partial index tests, which may be NULL. */
  readonly tested: readonly string[];
  /** Whether `unique` lacks columns that a policy may fix, so that it holds only for some roles. */
  readonly isConfined?: boolean;
}

/** Gives the cell of a column in one row; `undefined` if it is unknown. */
export type CellOf = (name: string) => unknown;

/** By the column's name, the values that a condition demands. */
export type Pins = Map<string, DriverValue>;

/** Whether a column's parameters are spelt as the server prints them, unlike those of `char(8)`. */
export function isPrinted(info: TableInfo, name: string): boolean {
  const definition = definitionOf(info, name);
  return PINNED_KINDS.includes(definition?.kind) &&
    (definition!.databaseType ?? definition!.collation) === undefined;
}

export function definitionOf(
  { columns }: TableInfo,
  name: string,
): Column["definition"] | undefined {
  return columns.values().find((column) => column.name === name)?.definition;
}

/** Whether a text has a name as a whole word, in any case. */
export function mentions(text: string, name: string): boolean {
  const words = (content: string) => ` ${content.toLowerCase().replaceAll(NO_WORD, " ").trim()} `;
  return words(text).includes(words(name));
}

const KEYS = /* @__PURE__ */ new WeakMap<TableInfo, readonly Key[]>();

/** The unique keys of a table, from the primary key to the partial indexes. */
export function keysOf(info: TableInfo): readonly Key[] {
  return getOrInsert(KEYS, info, () => {
    const { uniques = [], indexes = [] } = info.options;
    const all = [...info.columns.values()];
    const keys: { columns: readonly unknown[]; where?: Sql | undefined }[] = [
      { columns: primaryKeyOf(info) },
      ...all.filter(({ definition }) => definition.unique).map((column) => ({ columns: [column] })),
      ...uniques.map((columns) => ({ columns })),
      ...indexes.filter(({ unique }) => unique),
    ];
    return keys
      .filter(({ columns }) =>
        columns.length > 0 && columns.every((part) => part instanceof Column)
      )
      .map(({ columns, where }) => {
        const unique = columns.map((part) => (part as Column).name);
        const words = where?.chunks.map(wordsOf).join(" ") ?? "";
        const tested = all.map(({ name }) => name)
          .filter((name) => mentions(words, name) && !unique.includes(name));
        return { unique, tested };
      })
      .sort((first, second) => first.tested.length - second.tested.length);
  });
}

/** The keys that remain without the columns which policies, as the server prints them, may fix. */
export function confinedKeys(info: TableInfo, policies: string): Key[] {
  const equations = policies.replaceAll(NO_OWN_COLUMN, " ")
    .split(/\b(?:AND|OR|WHERE|ON)\b/)
    .filter((term) => / = (?!ANY\b)/.test(term))
    .join(" ");

  // A role may pass by one policy of several, so each column is also left out by itself.
  return keysOf(info).flatMap(({ unique, tested }) => {
    const named = unique.filter((name) => mentions(equations, name));
    return [...named.map((name) => [name]), ...named.length > 1 ? [named] : []].map((fixed) => (
      { unique: unique.filter((name) => !fixed.includes(name)), tested, isConfined: true }
    ));
  }).sort((first, second) => second.unique.length - first.unique.length);
}

function wordsOf(chunk: SqlChunk): string {
  if (typeof chunk === "string") return chunk;
  return chunk.type === "identifier" ? chunk.names.at(-1)! : "";
}

export function partsOf({ unique, tested }: Key): string[] {
  return [...unique, ...tested];
}

/** The text of a row's key; `undefined` if a part is unknown, or a unique part is NULL. */
export function idOf({ unique, tested }: Key, cellOf: CellOf): string | undefined {
  let id = unique.length === 0 ? "" : undefined;
  for (const name of unique) {
    const cell = cellOf(name);
    if (cell === undefined || cell === null) return undefined;
    id = id === undefined ? fingerprint(cell) : id + KEY_SEPARATOR + fingerprint(cell);
  }
  for (const name of tested) {
    const cell = cellOf(name);
    if (cell === undefined) return undefined;
    id += cell === null ? KEY_SEPARATOR : `${KEY_SEPARATOR}=${fingerprint(cell)}`;
  }
  return id;
}

/** The values that a condition demands of a table's columns, through `eq()`, `isNull()` and `and()`. */
export function pinsOf(
  dialect: Dialect,
  { where, values }: Pick<RowRead, "where" | "values">,
  info: TableInfo,
  alias: string,
): Pins {
  const pins: Pins = new Map();
  const pending = where === undefined ? [] : [where.chunks];
  for (let chunks; (chunks = pending.pop()) !== undefined;) {
    if (chunks[0] === "(") {
      for (const term of termsOf(chunks)) pending.push(term);
      continue;
    }

    // What the dialect adds for SQLite's sake is empty here.
    const [left, sign, right, more] = chunks.filter((chunk) =>
      typeof chunk === "string" || chunk.type !== "dialect" || chunk.render(dialect) !== ""
    );
    if (typeof left !== "object" || left.type !== "identifier" || more !== undefined) continue;
    if (left.names.length !== 2 || left.names[0] !== alias) continue;
    if (sign === " IS NULL" && right === undefined) pins.set(left.names[1]!, null);
    if (sign !== " = " || typeof right !== "object") continue;
    if (right.type !== "parameter" && right.type !== "placeholder") continue;
    if (isPrinted(info, left.names[1]!) && !PINNED_KINDS.includes(right.kind)) continue;

    const cell = bindAll(dialect, [right], values)[0]!;
    const isUuid = right.kind === "uuid" && typeof cell === "string";
    pins.set(left.names[1]!, isUuid ? cell.toLowerCase() : cell);
  }
  return pins;
}

/** The terms of `(…) AND (…)`; none for a condition of another form. */
function termsOf(chunks: readonly SqlChunk[]): SqlChunk[][] {
  const terms: SqlChunk[][] = [];
  let depth = 0;
  let start = 0;
  for (const [at, chunk] of chunks.entries()) {
    if (depth === 0) {
      if (chunk === " AND ") continue;
      if (chunk !== "(") return [];
      start = at + 1;
    }
    if (typeof chunk !== "string") continue;

    depth += chunk.split("(").length - chunk.split(")").length;
    if (depth > 0) continue;
    if (chunk !== ")") return [];
    terms.push(chunks.slice(start, at));
  }
  return terms;
}
