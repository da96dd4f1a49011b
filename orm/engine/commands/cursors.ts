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
  if (hold && query.locking) {
    throw new SqlError(
      "0A000",
      `DECLARE CURSOR WITH HOLD ... FOR ${query.locking[0]!.mode.toUpperCase()} is not supported`,
      { detail: "A cursor that outlasts its transaction cannot lock rows." },
    );
  }
  const { plan, columns, rowIds = [] } = scope.analyzeQuery(
    query.kind === "select" && !hold ? { ...query, tracksRows: true } : query,
  );
  scope.analysis.isOfCursor = true;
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
    compiled,
  );
  backend.cursors.open(name, cursor);
  if (hold || !compiled.isStreamable) yield* cursor.readUpTo(Infinity);
}

type Fetch = Of<Statement, "fetch">;

/** The positions of a cursor before and after a FETCH or MOVE. Rows count from 1. */
interface Movement {
  from: number;
  to: number;
  /** The number of rows that the cursor has read so far. */
  known: number;
}

/** Reads as many rows as it takes to find where a statement leaves the cursor. */
function* findMovement(cursor: OpenCursor, { mode, count }: Fetch): Task<Movement> {
  const from = cursor.position;

  let origin = from;
  if (mode === "absolute") {
    // A negative position counts from the end.
    origin = count < 0 ? (yield* cursor.readUpTo(Infinity)) + 1 : 0;
  }

  const known = yield* cursor.readUpTo(origin + count);
  const to = Math.max(0, Math.min(known + 1, origin + count));
  return { from, to, known };
}

function needsScroll({ mode, count, move }: Fetch, { from, to, known }: Movement): boolean {
  if (to < from) return true;
  if (mode === "absolute" && count < -1) return true;

  // Fetching the current row again takes a step back.
  const isOnRow = from > 0 && from <= known;
  return to === from && isOnRow && mode !== "scan" && !move;
}

/** The rows of the result: all that a scan passes, or else the row at which the cursor stops. */
function rowsReached(
  { mode }: Fetch,
  { from, to, known }: Movement,
): { first: number; length: number } {
  let low = to;
  let high = to;
  if (mode === "scan") {
    if (to >= from) low = from + 1;
    else high = from - 1;
  }

  const first = Math.max(low, 1);
  const last = Math.min(high, known);
  return { first, length: Math.max(0, last - first + 1) };
}

export function* fetch(backend: CommandContext, statement: Fetch): Task<Result> {
  const cursor = backend.cursors.require(statement.name);
  const { fields } = cursor;

  const movement = yield* findMovement(cursor, statement);
  if (needsScroll(statement, movement) && !cursor.traits.scroll) {
    throw new SqlError("55000", "cursor can only scan forward", {
      hint: "Only a cursor declared with SCROLL can move backward.",
    });
  }

  const { first, length } = rowsReached(statement, movement);
  const rows = statement.move ? [] : cursor.rows(first, length);
  cursor.moveTo(movement.to);
  if (statement.move) return { command: "MOVE", count: length, rows };

  if (movement.to < movement.from) rows.reverse();
  return { command: "FETCH", count: length, fields, rows };
}
