/** Finds the columns behind the names that plain SQL has in its text. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { ColumnDefinition } from "../column.ts";
import type { ValueKind } from "../values/value_kind.ts";
import type { Sql, SqlChunk } from "../sql.ts";

/** The kinds that SQLite compares as they are stored. */
export const PLAIN_KIND: RegExp = /^(?:integer|bigint|real|text|boolean|uuid|blob|dynamic)$/;

/** The names, in lower case, that any table gives to a column of another kind. */
const SPECIAL_NAMES = new Set<string>();
/** Those of the text columns that name no collation, and so may have `COLLATE "C"`. */
const BYTEWISE_NAMES = new Set<string>();
/** Those of ranges, for which `lower()` and `upper()` are bounds. */
const RANGE_NAMES = new Set<string>();

/** The columns of each table, by the chunk that names it in a statement. */
const TABLES = new WeakMap<object, ReadonlyMap<string, Sql>>();

const WORD = /[\p{L}_][\p{L}\p{N}_$]*/gu;
const wordsOf = (text: string): string[] => text.toLowerCase().match(WORD) ?? [];

/** Notes a column, so that plain SQL without its name need not be looked at again. */
export function noteColumn(name: string, definition: ColumnDefinition): void {
  const { kind, databaseType, collation } = definition;
  const word = name.toLowerCase();
  if (!PLAIN_KIND.test(kind)) SPECIAL_NAMES.add(word);
  else if (kind === "text" && (databaseType ?? collation) === undefined) BYTEWISE_NAMES.add(word);
  if (databaseType !== undefined && /range/i.test(databaseType)) RANGE_NAMES.add(word);
}

/** Notes the columns of the table that `name` stands for, and returns `name`. */
export function noteTable(name: Sql, columns: ReadonlyMap<string, Sql>): Sql {
  TABLES.set(name.chunks[0] as object, columns);
  return name;
}

/** The words of each template. A tag gets the same texts whenever its line runs. */
const TEMPLATE_WORDS = new WeakMap<readonly string[], readonly string[]>();

/** Whether the texts of a template may name a decimal, a time or JSON. */
export function mayNameSpecial(texts: readonly string[]): boolean {
  if (SPECIAL_NAMES.size === 0) return false;
  const words = getOrInsert(TEMPLATE_WORDS, texts, () => wordsOf(texts.join(" ")));
  return words.some((word) => SPECIAL_NAMES.has(word));
}

/** Whether a text names a column whose collation may know only the letters A to Z. */
export function namesBytewiseText(text: string): boolean {
  const words = wordsOf(text);
  return words.some((word) => BYTEWISE_NAMES.has(word)) &&
    !words.some((word) => RANGE_NAMES.has(word));
}

/** The columns of a statement's tables that a text names. */
export interface NamedColumns {
  /** Their kinds, by their names in lower case. */
  readonly kinds: ReadonlyMap<string, ValueKind>;
  /** A name that two tables give to columns which SQLite compares in different ways. */
  readonly ambiguous: string | undefined;
}

/** Looks up the words of a text in the tables of a statement. */
export function lookUpNames(text: string, statement: readonly SqlChunk[]): NamedColumns {
  const words = new Set(wordsOf(text.replaceAll(/'[^']*'|\[\0[^\]]*\]/g, " ")));
  const kinds = new Map<string, ValueKind>();
  let ambiguous: string | undefined;
  for (const chunk of statement) {
    for (const [key, column] of TABLES.get(chunk as object) ?? []) {
      const name = ((column as { name?: string }).name ?? key).toLowerCase();
      const { kind } = column;
      if (kind === undefined || !words.has(name)) continue;

      const known = kinds.get(name) ?? kind;
      if (known !== kind && !(PLAIN_KIND.test(known) && PLAIN_KIND.test(kind))) ambiguous = name;
      kinds.set(name, kind);
    }
  }
  return { kinds, ambiguous };
}
