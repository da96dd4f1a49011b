/**
 * Works around a cost of object spread in Node.js 20.
 *
 * There, a literal that starts with a spread is a clone, and each property added to it makes a
 * hidden class that no other object shares. The rows of the SQL engine's system catalogs are made
 * in this way, by the thousand, which doubles the CPU time of a server's first catalog queries and
 * takes 40 MB. Elsewhere cloning is the faster way, since it mostly replaces properties.
 */
import ts from "npm:typescript@5.9.3";
import { parseScript } from "./rewrite.ts";

const CATALOG_FOLDER = "servers/postgres/system/";
/** Rolldown would remove a plain `...undefined`. */
const EMPTY_SPREAD = "...globalThis.undefined, ";

/** In the modules of system catalogs, starts such literals with an empty spread. */
export function withoutCloning(code: string, path: string): string {
  if (!path.startsWith(CATALOG_FOLDER)) return code;

  const starts = [0];
  (function visit(node: ts.Node): void {
    const [first, second] = ts.isObjectLiteralExpression(node) ? node.properties : [];
    if (first && second && ts.isSpreadAssignment(first)) starts.push(first.getStart());
    ts.forEachChild(node, visit);
  })(parseScript(code));
  return starts.map((start, i) => code.slice(start, starts[i + 1])).join(EMPTY_SPREAD);
}
