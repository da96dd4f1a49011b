/** The functions that show how text search works (PostgreSQL 15, sections 12.4.2 and 12.8). */
import { operation, type QueryNode } from "../types/tsquery.ts";
import { type CallContext, SqlArray, type Value } from "../types/type.ts";
import { lexize, searchDefinition } from "./dictionaries.ts";
import { TOKEN_IDS, TOKEN_TYPES } from "./token_types.ts";
import { split } from "./tokens.ts";

/** The rows of `ts_debug`. */
export function* debugRows(
  context: CallContext,
  configuration: number,
  document: string,
): Generator<Value[]> {
  const { mappings } = searchDefinition(context, "text search configuration", configuration);
  for (const { type, text } of split(document)) {
    const dictionaries = mappings[TOKEN_IDS.get(type)!] ?? [];
    const lexemes = dictionaries.map((oid) =>
      lexize(searchDefinition(context, "text search dictionary", oid), text, context.version)
    );
    const at = lexemes.findIndex((lexeme) => lexeme !== undefined);
    const found = at < 0 ? null : new SqlArray(lexemes[at] ? [lexemes[at]] : []);
    yield [
      type,
      TOKEN_TYPES[type],
      text,
      new SqlArray(dictionaries),
      dictionaries[at] ?? null,
      found,
    ];
  }
}

/** The part of a query that an index can answer, which leaves out all that is negated. */
export function indexablePart(node: QueryNode): QueryNode | undefined {
  if (node.kind === "term") return node;
  if (node.kind === "not") return undefined;
  const [left, right] = node.operands.map(indexablePart);
  if (left && right) return operation(node.kind, [left, right], node.distance);
  return node.kind === "or" ? undefined : left ?? right;
}
