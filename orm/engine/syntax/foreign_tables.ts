import { SqlError } from "../sql_error.ts";
import { identifier, label, type Parser, stringLiteral } from "./parser.ts";
import type { Definition, NewRelation } from "./statement_ast.ts";
import { tableElement } from "./table_elements.ts";

/** CREATE FOREIGN TABLE after the name. */
export function foreignTable(p: Parser, head: NewRelation): Definition {
  p.refuse("partition of");
  const elements = p.tupleOrEmpty(tableElement);
  p.refuse("inherits");
  const server = p.required("server", identifier);
  const pairs = p.accept("options") ? p.tuple(() => [label(p), stringLiteral(p)] as const) : [];
  const seen = new Set();
  for (const [name] of pairs) {
    if (seen.has(name)) throw new SqlError("42710", `option "${name}" provided more than once`);
    seen.add(name);
  }
  const foreign = { server, options: Object.fromEntries(pairs) };
  return { kind: "createTable", ...head, elements, onCommit: undefined, foreign };
}
