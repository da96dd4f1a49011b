import { identifier, type Parser } from "./parser.ts";
import { genericOptions } from "./server_objects.ts";
import type { Definition, NewRelation } from "./statement_ast.ts";
import { tableElement } from "./table_elements.ts";

/** CREATE FOREIGN TABLE after the name. */
export function foreignTable(p: Parser, head: NewRelation): Definition {
  p.refuseAfter("CREATE FOREIGN TABLE ...", "partition of");
  const elements = p.tupleOrEmpty(tableElement);
  p.refuseAfter("CREATE FOREIGN TABLE ...", "inherits");
  const server = p.required("server", identifier);
  const foreign = { server, options: genericOptions(p) };
  return { kind: "createTable", ...head, elements, onCommit: undefined, foreign };
}
