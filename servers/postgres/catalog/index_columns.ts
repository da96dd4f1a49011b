// The columns behind the keys of an index.
import { expression } from "../syntax/expressions.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { type IndexKey, versionOf } from "./objects.ts";

const collatedColumns = new WeakMap<object, number | undefined>();

/** The column of a key that is not an expression. One with a COLLATE clause is stored as SQL. */
export function keyColumn({ source }: IndexKey): number | undefined {
  if (typeof source === "number") return source;

  if (!collatedColumns.has(source)) {
    let node = parseWhole(source.sql, expression, versionOf(source));
    const isCollated = node.kind === "collate";
    while (node.kind === "collate") node = node.arg;
    const [, column] = source.uses.find(([, column]) => column !== undefined) ?? [];
    collatedColumns.set(source, isCollated && node.kind === "column" ? column : undefined);
  }
  return collatedColumns.get(source);
}
