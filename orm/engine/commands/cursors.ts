import type { Scope } from "../analyzer/scope.ts";
import type { ResultField } from "../executor/query.ts";
import type { Row } from "../executor/runtime.ts";
import type { Backend } from "../session/backend.ts";
import { compileQuery, type Result } from "../session/prepared.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { needsBlock } from "./transactions.ts";

/** A cursor holds its whole result. `position` is 0 before the first row. */
export interface OpenCursor {
  fields: ResultField[];
  rows: Row[];
  position: number;
  hold: boolean;
  scroll: boolean;
  transaction: number;
}

export function findCursor(backend: Backend, name: string): OpenCursor {
  const cursor = backend.cursors.get(name);
  if (!cursor) throw new SqlError("34000", `cursor "${name}" does not exist`);
  return cursor;
}

export function declareCursor(
  scope: Scope,
  { name, hold, scroll, query }: Of<Statement, "declare">,
  params: Row,
): void {
  const { backend } = scope;
  if (!hold && !backend.inBlock) throw needsBlock("DECLARE CURSOR");
  if (backend.cursors.has(name)) throw new SqlError("42P03", `cursor "${name}" already exists`);
  const compiled = compileQuery(scope, query);
  backend.cursors.set(name, {
    fields: compiled.fields,
    rows: compiled.run(params),
    position: 0,
    hold,
    scroll,
    transaction: backend.transaction.id,
  });
}

export function fetch(
  backend: Backend,
  { name, mode, count, move }: Of<Statement, "fetch">,
): Result {
  const cursor = findCursor(backend, name);
  const { position: from, rows: all, fields } = cursor;
  const origin = mode !== "absolute" ? from : count < 0 ? all.length + 1 : 0;
  const to = Math.max(0, Math.min(all.length + 1, origin + count));
  if (to < from && !cursor.scroll) {
    throw new SqlError("55000", "cursor can only scan forward", {
      hint: "Declare it with SCROLL option to enable backward scan.",
    });
  }
  cursor.position = to;
  const first = Math.max(to - 1, 0);
  const rows = mode !== "scan"
    ? all.slice(first, to)
    : to >= from
    ? all.slice(from, to)
    : all.slice(first, from - 1).reverse();
  return move
    ? { command: "MOVE", count: rows.length, rows: [] }
    : { command: "FETCH", count: rows.length, fields, rows };
}
