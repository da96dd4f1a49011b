import type { Scope } from "../analyzer/scope.ts";
import { OpenCursor } from "../executor/cursor.ts";
import { CompiledQuery } from "../executor/query.ts";
import type { Result } from "../executor/result.ts";
import type { Plan } from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of, Query } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import type { CommandContext } from "./context.ts";
import { needsBlock } from "./transactions.ts";

function hasLock(plan: Plan): boolean {
  const inputs = plan.kind === "with" ? plan.inputs.slice(0, 1) : plan.inputs;
  return plan.kind === "lock" || inputs.some(hasLock);
}

/** The query's locking clause, unless it reads only functions and common tables, which it skips. */
function lockModeOf(query: Query, plan: Plan): string | undefined {
  const hasSubquery = query.kind === "select" && query.from.some(({ kind }) => kind === "subquery");
  return hasSubquery || hasLock(plan) ? query.locking?.[0]?.mode : undefined;
}

export function* declareCursor(
  scope: Scope<CommandContext>,
  statement: Of<Statement, "declare"> & { source?: string },
  params: Row,
): Task {
  const { name, hold, binary, query, source = "" } = statement;
  const { backend } = scope;
  const { plan, columns, rowIds = [] } = scope.analyzeQuery(
    query.kind === "select" && !hold ? { ...query, tracksRows: true } : query,
  );

  const lockMode = lockModeOf(query, plan);
  if (lockMode && (hold || statement.requiresScroll)) {
    const form = hold ? "CURSOR WITH HOLD" : "SCROLL CURSOR";
    throw new SqlError(
      "0A000",
      `DECLARE ${form} ... FOR ${lockMode.toUpperCase()} is not supported`,
      { detail: "A cursor that locks rows reads them once, within its transaction." },
    );
  }
  if (!hold && !backend.inBlock) throw needsBlock("DECLARE CURSOR");
  if (backend.cursors.has(name)) throw new SqlError("42P03", `cursor "${name}" already exists`);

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
    { sql: source, hold, scroll: statement.scroll && !lockMode, binary },
    compiled,
  );
  backend.cursors.open(name, cursor);
  if (hold || !(compiled.isStreamable || compiled.locksOnDemand)) yield* cursor.readUpTo(Infinity);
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
