/** The writes inside `with()`, and the `WITH` clause in front of a write. */
import { DatabaseError } from "../errors.ts";
import { type Executor, GUARDS } from "../execution/executor.ts";
import { marked, RIGHTS } from "../execution/rights.ts";
import { EMPTY } from "./_state.ts";
import { subqueryOf, withClause } from "./_statement.ts";
import { join, Sql, sql } from "../sql.ts";
import { infoOf, makeTable, TABLE, type TableBase, type TableInfo } from "../table.ts";
import { layOut, type SelectionFields } from "../statements/mapper.ts";

/** A write that is a part of another statement. */
interface InnerWrite {
  readonly info: TableInfo;
  /** The operations whose hooks it would run by itself. */
  readonly operations: readonly ("insert" | "update" | "delete")[];
  readonly statement: Sql;
}

/** The start of a write that follows `with()`. */
export interface CommonTables {
  readonly clause: Sql;
  readonly hasWrites: boolean;
  /** Whether a table is known only by its name, so that no other statement can read it. */
  readonly needsClause: boolean;
}

const WRITES = new WeakMap<TableInfo, InnerWrite>();

/** Creates the error for a write that `with()` cannot run as it would run by itself. */
export function cannotCombine({ name }: TableInfo, reason: string): DatabaseError {
  return new DatabaseError(
    "bad_query",
    `Cannot write to ${name} in a statement of with(): ${reason}. Run the write by itself`,
    { table: name },
  );
}

/** Returns the table of a write's returned rows. Queries name it, and only `with()` defines it. */
export function nameWrite(
  executor: Executor,
  name: string,
  fields: SelectionFields | undefined,
  write: InnerWrite,
): TableBase {
  if (executor.dialect.name === "sqlite") {
    throw cannotCombine(write.info, "SQLite has only selects there");
  }
  if (fields === undefined) throw cannotCombine(write.info, "it has no returning()");

  const { source: _, ...info } = subqueryOf({ ...EMPTY, executor, fields }, name)[TABLE];
  const returning = join(layOut(fields).expressions);
  const statement = sql`${new Sql([
    marked("", executor),
  ])}${write.statement} RETURNING ${returning}`;
  WRITES.set(info, { ...write, statement });
  return makeTable(info);
}

/** Refuses a write whose hooks or check for lost updates would be skipped. */
function checkWrite(executor: Executor, { info, operations }: InnerWrite): void {
  for (const operation of operations) {
    if (executor.hooks("before", operation, info) ?? executor.hooks("after", operation, info)) {
      throw cannotCombine(info, `its ${operation} hook would not run`);
    }
  }
  if (operations.includes("update")) refuseUnguarded(executor, info);
}

/** Refuses an update that the transaction's guard would have to check. */
export function refuseUnguarded(executor: Executor, info: TableInfo): void {
  if (!GUARDS.get(executor)?.hasRead(info)) return;
  throw cannotCombine(info, "the transaction has read it, so a lost update would go unnoticed");
}

/** Returns an executor that checks the writes at each run, and sends nothing to a replica. */
function checkingWrites(executor: Executor, writes: readonly InnerWrite[]): Executor {
  const checked = () => {
    for (const write of writes) checkWrite(executor, write);
    return executor;
  };
  const checking: Executor = {
    dialect: executor.dialect,
    execute: (query, wide, _, deadline) => checked().execute(query, wide, false, deadline),
    stream: (query, wide, how) => checked().stream(query, wide, { ...how, replica: false }),
    atomic: (run, deadline) => checked().atomic(run, deadline),
    checkEarly: () => checked().checkEarly?.(),
    watch: (call) => executor.watch?.(call) ?? call,
    hooks: (moment, operation, table) => executor.hooks(moment, operation, table),
  };
  RIGHTS.set(checking, RIGHTS.get(executor)!);
  const guard = GUARDS.get(executor);
  if (guard !== undefined) GUARDS.set(checking, guard);
  return checking;
}

/** Returns the definitions of the arguments of `with()`, and the executor for their statement. */
export function defineCommonTables(
  session: Executor,
  queries: readonly TableBase[],
): { executor: Executor; tables: TableInfo[]; common: () => CommonTables | undefined } {
  const given = queries.map(infoOf);
  const writes = given.flatMap((info) => WRITES.get(info) ?? []);
  const tables = given.map((info) =>
    WRITES.has(info) ? { ...info, source: WRITES.get(info)!.statement } : info
  );

  const hasWrites = writes.length > 0;
  const needsClause = hasWrites || tables.some(({ recursive }) => recursive);
  const common = () =>
    tables.length === 0 ? undefined : { clause: withClause(tables), hasWrites, needsClause };
  return { executor: hasWrites ? checkingWrites(session, writes) : session, tables, common };
}

/** Puts the `WITH` clause, if there is one, in front of a write. */
export function afterCommonTables(common: CommonTables | undefined, statement: Sql): Sql {
  return common === undefined ? statement : sql`${common.clause} ${statement}`;
}
