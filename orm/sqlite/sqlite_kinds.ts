/**
 * SQLite stores many kinds of values in one type, so a table records them in comments, which SQLite
 * keeps and other programs ignore. A `kindsMark()` follows the table's opening parenthesis, and a
 * `kindComment()` follows the name of each column whose type does not imply its kind and size. The
 * mark has the version of this format:
 *
 * - Without a mark, a column without a comment may hold any kind.
 * - In version 1, a column whose comment has no size may have any size.
 * - In version 2, such a column has no limit.
 *
 * @module
 */
import { allTokensOf, unquote } from "../sql_text/sql_tokens.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { DatabaseError } from "../errors.ts";
import type { Renames, SchemaDescription } from "../ddl/schema_description.ts";
import { isLimited, readLabel, type Size, type SizedKind, writeLabel } from "./sqlite_sizes.ts";

/** The version of the format from which a table records each fact. */
export const KINDS_VERSIONS = { none: 0, kinds: 1, sizes: 2 } as const;

const KINDS_MARK = /\/\* kinds v(?<version>\d) \*\//;
const KIND_COMMENT = /^\/\* kind: (?<label>\S+) \*\/$/;

const commentOf = (label: SizedKind) => `/* kind: ${writeLabel(label)} */`;

/** The mark of a table in this version of the format, with a space before it. */
export function kindsMark(version: number): string {
  return version === KINDS_VERSIONS.none ? "" : ` /* kinds v${version} */`;
}

/** The version in the first mark of some SQL. */
export function kindsVersion(sql: string): number {
  return Number(KINDS_MARK.exec(sql)?.groups?.["version"] ?? KINDS_VERSIONS.none);
}

const KINDS = ("integer bigint real numeric text boolean timestamp datetime seconds milliseconds " +
  "offset instant date time interval uuid blob json dynamic").split(" ");

const IMPLIED: ReadonlyMap<string, ValueKind> = new Map([
  ["INTEGER", "integer"],
  ["REAL", "real"],
  ["TEXT", "text"],
  ["BLOB", "blob"],
  ["", "dynamic"],
]);

/** The kind of a column without a comment, in a table that records kinds. */
export function impliedKind(type: string): ValueKind | undefined {
  return IMPLIED.get(type.toUpperCase());
}

/** The comment that records a column's kind; empty if the kind is unknown or the type implies it. */
export function kindComment(
  kind: ValueKind | undefined,
  size: Size | undefined,
  type: string,
): string {
  if (kind === undefined) return "";
  if (isLimited(size)) return commentOf({ kind, size });
  return kind === impliedKind(type) ? "" : commentOf({ kind, size: undefined });
}

/** The kinds in the comments of a CREATE TABLE, by the names of their columns. */
export function commentedKinds(createTable: string): Map<string, SizedKind> {
  const tokens = allTokensOf(createTable).filter((token) => token.trim() !== "");
  return new Map(tokens.flatMap((token, at) => {
    const kind = readLabel(KIND_COMMENT.exec(token)?.groups?.["label"] ?? "");
    return kind === undefined || at === 0 ? [] : [[unquote(tokens[at - 1]!), kind] as const];
  }));
}

/** A CREATE TABLE that records a column's kind; `undefined` if it has no such column. */
export function withKind(createTable: string, column: string, kind: SizedKind): string | undefined {
  const tokens = allTokensOf(createTable);
  let depth = 0;
  let startsItem = false;
  for (const [at, token] of tokens.entries()) {
    if (/^(?:\s|--|\/\*)/.test(token)) continue;
    if (startsItem && unquote(token) === column) {
      const hasComment = KIND_COMMENT.test(tokens[at + 2] ?? "");
      return tokens.toSpliced(at + 1, hasComment ? 2 : 0, ` ${commentOf(kind)}`).join("");
    }
    if (token === "(") depth++;
    if (token === ")") depth--;
    startsItem = depth === 1 && (token === "(" || token === ",");
  }
  return undefined;
}

/**
 * A description of SQLite's in which columns have the declared kinds, without limits.
 *
 * @throws {DatabaseError} With code `bad_query` if a column or a kind does not exist.
 */
export function withKinds(schema: SchemaDescription, { kinds = {} }: Renames): SchemaDescription {
  const tables = new Map(schema.tables);
  for (const [key, kind] of Object.entries(kinds)) {
    const at = key.lastIndexOf(".");
    const table = tables.get(key.slice(0, at));
    const sql = table && withKind(table.sql, key.slice(at + 1), { kind, size: {} });
    const isKind = KINDS.includes(kind.replace(/\[\]$/, ""));
    if (table === undefined || sql === undefined || !isKind) {
      const reason = isKind ? "there is no such column" : `the kinds are ${KINDS.join(", ")}`;
      throw new DatabaseError("bad_query", `Cannot declare ${key} as ${kind}: ${reason}`);
    }
    tables.set(table.name, { ...table, sql });
  }
  return { ...schema, tables };
}
