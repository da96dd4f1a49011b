/** PostgreSQL rewrites a table once for each statement, so one statement converts all its columns. */
import { QUOTED } from "./postgres_names.ts";

const SETS_TYPE = `ALTER COLUMN ${QUOTED} TYPE `;
const HEAD = new RegExp(String.raw`^ALTER TABLE (?:${QUOTED}\.)?${QUOTED} (?=${SETS_TYPE})`);
const JOINT = new RegExp(String.raw`,\r?\n {2}(?=${SETS_TYPE})`);

/** Puts the statements of a table's columns into one list, with one statement for all new types. */
export function joinConversions(columns: readonly (readonly string[])[]): string[] {
  const before: string[] = [];
  const conversions: string[] = [];
  const after: string[] = [];
  for (const statements of columns) {
    const at = statements.findIndex((statement) => HEAD.test(statement));
    if (at >= 0) {
      before.push(...statements.slice(0, at));
      conversions.push(statements[at]!.replace(HEAD, conversions.length === 0 ? "$&" : ""));
    }
    after.push(...statements.slice(at + 1));
  }
  return conversions.length === 0 ? after : [...before, conversions.join(",\n  "), ...after];
}

/** Cuts such a statement into a piece for each column. Any other stays whole. */
export function cutConversions(statement: string): string[] {
  return HEAD.test(statement) ? statement.split(JOINT) : [statement];
}

/** Like {@linkcode cutConversions}, but makes a statement of each piece. */
export function splitConversions(statement: string): string[] {
  const head = HEAD.exec(statement)?.[0];
  return cutConversions(statement).map((piece, at) => at === 0 ? piece : head + piece);
}
