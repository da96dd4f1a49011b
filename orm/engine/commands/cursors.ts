import type { Scope } from "../analyzer/scope.ts";
import { OpenCursor } from "../executor/cursor.ts";
import { CompiledQuery } from "../executor/query.ts";
import type { Result } from "../executor/result.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import type { CommandContext } from "./context.ts";
import { needsBlock } from "./transactions.ts";

export function* declareCursor(
  scope: Scope<CommandContext>,
  { name, hold, scroll, binary, query, source = "" }: Of<Statement, "declare"> & {
    source?: string;
  },
  params: Row,
): Task {
  const { backend } = scope;
  if (!hold && !backend.inBlock) throw needsBlock("DECLARE CURSOR");
  if (backend.cursors.has(name)) throw new SqlError("42P03", `cursor "${name}" already exists`);
  const { plan, columns, rowIds = [] } = scope.analyzeQuery(
    query.kind === "select" && !hold ? { ...query, tracksRows: true } : query,
  );
  const compiled = new CompiledQuery(scope, {
    plan,
    columns: [...columns, ...rowIds.map(({ expr }) => ({ name: "", expr }))],
  });
  const cursor = new OpenCursor(
    backend,
    compiled.fields.slice(0, columns.length),
    rowIds.map(({ table }) => table.oid),
    compiled.open([...params]),
    { sql: source, hold, scroll, binary },
  );
  backend.cursors.open(name, cursor);
  if (hold || !compiled.isStreamable) yield* cursor.readUpTo(Infinity);
}

export function* fetch(
  backend: CommandContext,
  { name, mode, count, move }: Of<Statement, "fetch">,
): Task<Result> {
  const cursor = backend.cursors.require(name);
  const { position: from, fields } = cursor;
  const origin = mode !== "absolute"
    ? from
    : count < 0
    ? (yield* cursor.readUpTo(Infinity)) + 1
    : 0;
  const known = yield* cursor.readUpTo(origin + count);
  const to = Math.max(0, Math.min(known + 1, origin + count));
  if (
    (to < from || (mode === "absolute" && count < -1) ||
      to === from && mode !== "scan" && !move && from > 0 && from <= known) &&
    !cursor.traits.scroll
  ) {
    throw new SqlError("55000", "cursor can only scan forward", {
      hint: "Only a cursor declared with SCROLL can move backward.",
    });
  }
  const [low, high] = mode !== "scan" ? [to, to] : to >= from ? [from + 1, to] : [to, from - 1];
  const first = Math.max(low, 1), length = Math.max(0, Math.min(high, known) - first + 1);
  const rows = move ? [] : cursor.rows(first, length);
  cursor.moveTo(to);
  return move
    ? { command: "MOVE", count: length, rows }
    : { command: "FETCH", count: length, fields, rows: to < from ? rows.reverse() : rows };
}
