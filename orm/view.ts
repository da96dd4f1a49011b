import { checkOptions, oneOf } from "../_internal/options.ts";
import { guarding } from "./base/options.ts";
import { VIEW_BUILDER } from "./statements/view_builder.ts";
import { Column } from "./column.ts";
import { DatabaseError } from "./errors.ts";
import type { ResultOf, Scope, Select, Subquery } from "./query.ts";
import type { Session } from "./session.ts";
import { Sql } from "./sql.ts";
import {
  type ColumnMap,
  GRANTS_RULE,
  makeTable,
  TABLE,
  type Table,
  table,
  type TableBase,
  type TableInfo,
  type ViewOptions,
} from "./table.ts";
import { DECLARED_VIEWS } from "./values/scales.ts";

/**
 * The builder of a view's query, which belongs to no database.
 *
 * @category Tables and columns
 */
export type ViewBuilder = Pick<Session, "select">;

function checkViewOptions(name: string, options: ViewOptions | undefined): ViewOptions | undefined {
  const rules = {
    securityInvoker: "boolean",
    securityBarrier: "boolean",
    checkOption: oneOf("local", "cascaded", false),
  } as const;
  const guards = guarding(...Object.keys(rules));
  return checkOptions(`the view ${name}`, options, { ...rules, grants: GRANTS_RULE }, guards);
}

/**
 * Declares a view by its query. It is read like a table; `createTables()` and migrations create it, and
 * migrations replace it when the query changes. Over a table with policies, it shows each role only
 * that role's rows: see {@linkcode ViewOptions}.
 *
 * On SQLite, a view calculates with the stored values. If plain SQL has stored decimals with more digits
 * than their column's scale, it does not round them first, whereas a select does.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { gte, integer, memory, table, view } from "@groundwork/std/orm";
 *
 * const users = table("users", { id: integer().primaryKey(), age: integer() });
 * const adults = view("adults", (q) => q.select({ id: users.id }).from(users).where(gte(users.age, 18)));
 *
 * await using db = memory();
 * await db.createTables(users, adults);
 * await db.insert(users).values([{ age: 7 }, { age: 36 }]).run();
 * assertEquals(await db.select().from(adults).find(), [{ id: 2 }]);
 * ```
 *
 * @category Tables and columns
 */
export function view<const N extends string, F, S extends Scope, J extends boolean>(
  name: N,
  query: (builder: ViewBuilder) => Select<F, S, J>,
  options?: ViewOptions,
): Subquery<N, ResultOf<F, S, J>>;
/** Declares a view by its columns and its SQL. Without SQL it exists already, and migrations leave it alone. */
export function view<const N extends string, C extends ColumnMap>(
  name: N,
  columns: C,
  query?: Sql,
  options?: ViewOptions,
): Table<N, C>;
export function view(
  name: string,
  content: ColumnMap | ((builder: ViewBuilder) => Select<unknown, Scope, boolean>),
  query?: Sql | ViewOptions,
  given?: ViewOptions,
): TableBase {
  if (typeof content !== "function") {
    if (query !== undefined && !(query instanceof Sql)) {
      throw new DatabaseError("bad_query", "A view's query is made by sql`…`");
    }
    if (query === undefined && given !== undefined) {
      throw new DatabaseError("bad_query", `The view ${name} needs its query to have options`);
    }
    const info = table(name, content)[TABLE];
    const origin = { name };
    DECLARED_VIEWS.add(origin);
    const columns = new Map(
      [...info.columns].map(([key, { definition }]) => [
        key,
        new Column(name, key, definition, origin),
      ]),
    );
    return makeTable({ ...info, columns, view: { query, options: checkViewOptions(name, given) } });
  }
  const options = checkViewOptions(name, query as ViewOptions | undefined);
  const { source, ...info }: TableInfo = content(VIEW_BUILDER).as(name)[TABLE];
  const columns = new Map([...info.columns].map(([key, column]) => [
    key,
    column instanceof Column ? new Column(name, key, column.definition, { name }) : column,
  ]));
  return makeTable({ ...info, columns, view: { query: source, options } });
}
