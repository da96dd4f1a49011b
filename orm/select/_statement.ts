/** Writes the SQL of a select, with its subqueries and set operations. */
import { temporalKindOf } from "../values/temporal.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { DETACHED, type Executor } from "../execution/executor.ts";
import { marked } from "../execution/rights.ts";
import { DECIMAL_FRACTIONS, FRACTION_QUERIES, withAllDigits } from "../values/integer_sums.ts";
import { CheckedTemplate } from "../statements/foreign_values.ts";
import { limitClause, writtenLimit } from "../statements/limit.ts";
import { layOut, layOutJoin, layOutTable, listOf, type Selection } from "../statements/mapper.ts";
import { noteSubquery } from "../statements/select_hooks.ts";
import { startShape } from "../statements/statement_shapes.ts";
import { Column } from "../column.ts";
import { DatabaseError } from "../errors.ts";
import { and, comparable, Order, orderList, over, rowNumber } from "../expressions.ts";
import { toOrder } from "../expressions/order.ts";
import { dialectText, identifier, join, Sql, sql, type SqlChunk, value, valueFor } from "../sql.ts";
import {
  computedColumn,
  makeTable,
  sourceSql,
  TABLE,
  type TableBase,
  type TableInfo,
} from "../table.ts";
import {
  combinedRows,
  distinctRows,
  type Fields,
  hasAmbiguousRows,
  hasMixedForms,
  hasMixedScales,
  hasSeveralSpellings,
  leadingField,
  readerOf,
} from "./_equal_rows.ts";
import { SELECTED_COLUMNS } from "../columns/references.ts";
import { enumerationOf, markEnumeration } from "../values/enumerations.ts";
import { isKeyed } from "../values/keys.ts";
import { difference, inFormatOf, inTypeOf, typed, withPlainList } from "../values/kinds.ts";
import { EMPTY, type SelectState, type SetOperand } from "./_state.ts";
import { checkSameUnit, constantFor, type FieldChange, INSERTED_QUERIES } from "../values/units.ts";

const LATERAL = dialectText(({ name }) => {
  if (name !== "sqlite") return "LATERAL ";
  throw new DatabaseError(
    "bad_query",
    "SQLite has no LATERAL: use a relation with a limit, or distinctOn()",
  );
});

/** Why SQLite may tell rows apart that are equal on PostgreSQL. */
export const BY_STORED_VALUES = "it compares the stored values";

/** The fields of the first select of a compound, which the others follow. */
type FirstFields = Pick<Selection, "names" | "expressions">;

/**
 * Renders an operand of a set operation with its fields in the order and the formats of `first`.
 * `compared` says that the operation compares its rows.
 */
export function aligned({ query, state }: SetOperand, first: FirstFields, compared: boolean): Sql {
  return state ? inOrderOf(state, first, compared) : query.toSql();
}

/** The fields of an operand's selects, for each of the first select's. Unknown for plain SQL. */
export function fieldsBeside({ state }: SetOperand, { names }: FirstFields): Fields[] {
  const unknown = names.map(() => [new Sql([])]);
  if (!state) return unknown;

  const selection = selectionOf(state);
  const fields = fieldsOfAll(state, selection);
  return positionsOf(names, selection)?.map((at) => fields[at]!) ?? unknown;
}

/** A select under a name, with a column for each field. */
export function subqueryOf(state: SelectState, name: string): TableBase {
  const selection = selectionOf(state);
  const { names, expressions } = selection;
  const readers = state.compounds.length === 0
    ? expressions
    : fieldsOfAll(state, selection).map(readerOf);
  const columns = new Map(names.map((key, index) => {
    const inner = readers[index]!;
    if (!(inner instanceof Column)) return [key, computedColumn(name, key, inner)];
    const { kind, codec } = inner.definition;
    const column = new Column(name, key, { kind, ...(codec && { codec }) });
    SELECTED_COLUMNS.set(column.definition, inner);
    return [key, markEnumeration(column, [inner])];
  }));
  const info: TableInfo = {
    name,
    alias: name,
    columns,
    options: { primaryKey: [] },
    source: statementOf(state, true),
  };
  noteSubquery(info, state);
  const subquery = makeTable(info);

  INSERTED_QUERIES.set(subquery, (change) => {
    const changed = withFields(state, change);
    return changed === state ? subquery : subqueryOf(changed, name);
  });

  const { distinct, compounds } = state;
  const comparesRows = distinct || compounds.length > 0;
  if (!comparesRows && expressions.some((one) => DECIMAL_FRACTIONS.has(one))) {
    FRACTION_QUERIES.set(subquery, (keys) => {
      const change: FieldChange = (key, field) => keys.includes(key) ? withAllDigits(field) : field;
      return subqueryOf(withFields(state, change), name);
    });
  }
  if (compounds.length > 0) {
    FRACTION_QUERIES.set(subquery, () => {
      const widest = fieldsOfAll(state, selection).map((fields, at) =>
        [names[at]!, computedColumn(name, names[at]!, leadingField(fields))] as const
      );
      return makeTable({ ...info, columns: new Map(widest) });
    });
  }
  return subquery;
}

/** A select in which `change` has been applied to each field; the same if it changes none. */
function withFields(state: SelectState, change: FieldChange): SelectState {
  const { names, expressions } = selectionOf(state);
  const fields = names.map((key, at) => [key, change(key, expressions[at]!)] as const);
  const isSame = fields.every(([, field], at) => field === expressions[at]);
  return isSame ? state : { ...state, fields: Object.fromEntries(fields) };
}

/** For each field, the fields that all selects of the compound have there. */
function fieldsOfAll(state: SelectState, selection: Selection): Fields[] {
  const others = state.compounds.map((other) => fieldsBeside(other, selection));
  return selection.expressions.map((field, at) => [field, ...others.flatMap((all) => all[at]!)]);
}

/** Brings a field into the form of the first select's. A view's stored SQL converts only formats. */
function inFormOf(state: SelectState, first: Sql, field: Sql): Sql {
  const constant = constantFor(first, field);
  if (constant !== undefined) return typed(valueFor(first, constant));
  checkSameUnit(first, field);
  return state.executor === DETACHED ? inFormatOf(first, field) : inTypeOf(first, field);
}

function inOrderOf(state: SelectState, first: FirstFields, compared: boolean): Sql {
  const selection = selectionOf(state);
  const positions = positionsOf(first.names, selection);
  if (positions === undefined) return statementOf(state, true, selection, compared);

  const names = positions.map((at) => selection.names[at]!);
  const fields = positions.map((at) => selection.expressions[at]!);
  const expressions = fields.map((field, at) => inFormOf(state, first.expressions[at]!, field));
  const isSame = expressions.every((field, at) =>
    field === selection.expressions[at] && names[at] === selection.names[at]
  );
  if (isSame) return statementOf(state, true, selection, compared);

  if (state.compounds.length > 0 || state.distinctOn.length > 0) {
    const list = names.map((name, at) => {
      const field = new Sql(identifier(name).chunks, fields[at]!.kind);
      const converted = inFormOf(state, first.expressions[at]!, field);
      return converted === field ? field : sql`${converted} AS ${identifier(name)}`;
    });
    const inner = statementOf(state, true, selection, compared);
    return sql`SELECT ${join(list)} FROM (${inner}) AS ${identifier("aligned")}`;
  }
  // A subquery would not do here: SQLite refuses one in the step of a recursive query.
  return statementOf(state, true, { ...selection, names, expressions }, compared);
}

/** The fields of a select, and how its rows are read. */
export function selectionOf(state: SelectState): Selection {
  const selection = layOutSelect(state);
  if (state.compounds.length === 0) return selection;

  const positions = fieldsOfAll(state, selection);
  const keepsDigits = positions.some(hasMixedScales);
  const readers = positions.map(readerOf);
  if (!keepsDigits && readers.every((reader, at) => reader === selection.expressions[at])) {
    return selection;
  }
  return { ...selection, mapper: (dialect) => selection.mapper(dialect, keepsDigits, readers) };
}

function layOutSelect(state: SelectState): Selection {
  const { fields, source, joins } = state;
  if (fields !== undefined) return layOut(fields);
  if (source === undefined) throw new DatabaseError("bad_query", "A select needs from()");
  if (joins.length === 0) return layOutTable(source);
  return layOutJoin([source, ...joins.map((one) => one.source)]);
}

function fromItem(state: SelectState, info: TableInfo, alive: Sql | undefined): Sql {
  if (info.source === undefined && alive === undefined) return sourceSql(info);
  const name = identifier(info.alias);
  const known = state.with.some((other) => other.source === info.source);
  if (info.source !== undefined && known) return name;
  const renamed = sourceSql(info);
  return info.source !== undefined || alive === undefined
    ? renamed
    : sql`(SELECT * FROM ${renamed} WHERE ${alive}) AS ${name}`;
}

function aliveCondition({ deleted }: SelectState, info: TableInfo): Sql | undefined {
  const readsDeleted = typeof deleted === "boolean" ? deleted : deleted.includes(info.alias);
  const column = readsDeleted ? undefined : info.options.softDelete;
  return column && sql`${column} IS NULL`;
}

/** DISTINCT ON by a window function, which both databases have. */
function firstOfEach(
  state: SelectState,
  { names, expressions }: Selection,
  compared: boolean,
): Sql {
  const { distinctOn, orderBy, limit, offset, compounds } = state;
  if (compounds.length > 0) {
    throw new DatabaseError(
      "bad_query",
      "Name a query with distinctOn() by as() before combining it",
    );
  }
  if (state.distinct && !distinctOn.every((expression) => expressions.includes(expression))) {
    throw new DatabaseError(
      "bad_query",
      "Name a query with distinctOn() by as() before removing its duplicates with distinct()",
    );
  }
  const orders = orderBy.map(toOrder);
  const place = over(rowNumber(), { partitionBy: distinctOn, orderBy });
  const all = [...expressions, ...orders.map(({ expression }) => expression), place];
  const fields = Object.fromEntries(all.map((expression, at) => [`c${at}`, expression]));
  const ranked = {
    ...state,
    fields,
    distinctOn: [],
    orderBy: [],
    limit: undefined,
    offset: undefined,
  };
  const source = subqueryOf(ranked, "ranked")[TABLE];

  const columns = [...source.columns.values()];
  const outer = {
    ...EMPTY,
    executor: state.executor,
    source,
    where: sql`${columns.at(-1)} = 1`,
    orderBy: orders.map(({ direction, nulls }, at) =>
      new Order(columns[names.length + at]!, direction, nulls)
    ),
    limit,
    offset,
  };
  const selection = { ...selectionOf(state), expressions: columns.slice(0, names.length) };
  return statementOf(outer, true, selection, compared);
}

function comparesWholeRows(state: SelectState): boolean {
  const { distinct, compounds } = state;
  return distinct || compounds.some(({ operator }) => operator !== "UNION ALL");
}

/** The fields by whose keys SQLite has to compare whole rows. A view must do without our functions. */
function keyedFieldsOf(state: SelectState, selection: Selection): Selection | undefined {
  if (!comparesWholeRows(state) || state.executor === DETACHED) return undefined;
  if (state.executor.dialect.name !== "sqlite") return undefined;

  const fields = fieldsOfAll(state, selection);
  const isSelected = (order: Sql | Order) =>
    selection.expressions.includes(toOrder(order).expression);
  return fields.some(hasSeveralSpellings) && state.orderBy.every(isSelected)
    ? { ...selection, expressions: fields.map(leadingField) }
    : undefined;
}

/** Whether SQLite may tell rows apart that are equal on PostgreSQL. */
function mayMissEqualRows(state: SelectState, selection: Selection): boolean {
  if (!comparesWholeRows(state)) return false;
  const positions = fieldsOfAll(state, selection);
  const converted = positions.map((fields) =>
    fields.map((one) => inFormOf(state, fields[0]!, one))
  );
  if (converted.some(hasMixedForms)) return true;

  return state.executor === DETACHED &&
    hasAmbiguousRows(
      positions,
      (fields) => hasSeveralSpellings(fields) || fields[0]!.kind === "json",
    );
}

/** The SQL of a select. `named` labels its fields; `compared` says that its rows are compared. */
export function statementOf(
  state: SelectState,
  named: boolean,
  selection: Selection = selectionOf(state),
  compared = false,
): Sql {
  if (state.distinctOn.length > 0) return firstOfEach(state, selection, compared);

  const { joins, groupBy, having, orderBy, limit, offset, distinct, compounds, lock } = state;
  const keyedFields = compared ? undefined : keyedFieldsOf(state, selection);
  const comparesKeys = keyedFields !== undefined;
  // PostgreSQL sorts distinct rows only by what they select, which a rank is not.
  const ranksDistinct = distinct && orderBy.some(isRanked) &&
    orderBy.every((order) => selection.expressions.includes(toOrder(order).expression));
  const compound = compounds.length > 0 || comparesKeys || ranksDistinct;
  // PostgreSQL sees two expressions where one and the same value has two numbers.
  const grouped = groupBy.length > 0 || (distinct && orderBy.length > 0);
  const share = grouped ? sharing() : same;
  compared ||= comparesWholeRows(state);
  // Where whole rows are compared, JSON must not differ by the order of its keys.
  const expressions = compared
    ? selection.expressions.map((one) => one.kind === "json" ? comparable(one) : one)
    : selection.expressions;
  const list = named || compound
    ? join(
      expressions.map((expression, index) =>
        sql`${withPlainList(expression)} AS ${identifier(selection.names[index]!)}`
      ),
    )
    : distinct
    ? join(expressions)
    : listOf(selection);

  const parts: Sql[] = [];
  if (state.with.length > 0) parts.push(withClause(state.with));

  const keyword = distinct ? "SELECT DISTINCT " : "SELECT ";
  // Only a select with named fields can be a part of another statement.
  let body: Sql[] = [clause(named ? marked(keyword, state.executor) : keyword, share(list))];
  // Where rows of a table may come back as NULL, what is deleted must go before the join.
  const early = joins.some(({ kind }) => kind === "RIGHT JOIN" || kind === "FULL JOIN");
  const read = (info: TableInfo) =>
    fromItem(state, info, early ? aliveCondition(state, info) : undefined);
  if (state.source !== undefined) body.push(clause("FROM ", read(state.source)));
  for (const { kind, source, on, lateral } of joins) {
    const alive = early ? undefined : aliveCondition(state, source);
    const condition = on === undefined ? alive : alive === undefined ? on : and(on, alive);
    const head = `${condition && !on ? "INNER JOIN" : kind} `;
    body.push(clause(head, lateral ? sql`${LATERAL}${read(source)}` : read(source)));
    if (condition !== undefined) body.push(clause("ON ", condition));
  }

  const alive = early ? undefined : state.source && aliveCondition(state, state.source);
  const where = alive === undefined ? state.where : and(state.where, alive);
  if (where !== undefined) body.push(clause("WHERE ", where));
  if (groupBy.length > 0) {
    body.push(sql`GROUP BY ${share(join(groupBy.map((one) => comparable(one))))}`);
  }
  if (having !== undefined) body.push(sql`HAVING ${share(having)}`);

  if (comparesKeys && distinct) body = [distinctRows(join(body, " "), keyedFields)];
  for (const [index, operand] of compounds.entries()) {
    const { operator } = operand;
    const other = aligned(operand, selection, compared && !comparesKeys);
    if (comparesKeys && operator !== "UNION ALL") {
      body = [combinedRows(join(body, " "), operator, other, keyedFields)];
      continue;
    }
    // INTERSECT binds closer than the others in PostgreSQL, and as close as they in SQLite.
    if (operator === "INTERSECT" && index > 0) {
      body = [sql`SELECT * FROM (${join(body, " ")}) AS ${identifier("compound")}`];
    }
    // PostgreSQL makes the constants of a subquery text, but needs one around a lock. A view keeps
    // the SQL that its migrations have stored.
    const isSubquery = state.executor === DETACHED || !operand.state || operand.state.lock ||
      state.executor.dialect.name === "sqlite";
    const rows = isSubquery
      ? sql`SELECT * FROM (${other}) AS ${identifier("other")}`
      : sql`(${other})`;
    body.push(clause(`${operator} `, rows));
  }
  parts.push(...body);

  const orders = compound
    ? orderBy.map((order) => orderByName(order, selection, fieldsOfAll(state, selection)))
    : orderBy;
  if (
    compound && orders.some((order) => isRanked(order) || isKeyed(toOrder(order).expression.kind))
  ) {
    // A compound is sorted by names only, and enumerations, decimals and the like need more than that.
    const inner = parts.splice(state.with.length > 0 ? 1 : 0);
    parts.push(sql`SELECT * FROM (${join(inner, " ")}) AS ${identifier("compound")}`);
  }
  if (orderBy.length > 0) {
    const outer = joins.some(({ kind }) => kind !== "INNER JOIN" && kind !== "CROSS JOIN");
    parts.push(sql`ORDER BY ${share(orderList(orders, outer || compound))}`);
  }
  if (limit !== undefined) parts.push(limitClause(limit, !named));
  if (offset !== undefined) {
    // SQLite has no OFFSET without a LIMIT.
    if (limit === undefined) parts.push(dialectText((to) => to.noLimit));
    parts.push(sql`OFFSET ${value(offset, "integer")}`);
  }

  let result = join(parts, " ");
  if (mayMissEqualRows(state, selection)) {
    const place = `the distinct rows of (${selection.names.join(", ")})`;
    result = join([result, difference(place, BY_STORED_VALUES)], "");
  }
  if (lock === undefined) return result;
  // A lock holds names only, no values.
  return sql`${result}${
    dialectText((dialect) => dialect.hasRowLocks ? lock.prepare(dialect).text : "")
  }`;
}

/** Compiles a select. One that only joins, filters and sorts tables may be kept by its shape. */
export function compileSelect(
  executor: Executor,
  state: SelectState,
  selection: Selection,
): CheckedTemplate {
  const { source, deleted } = state;
  const shape = startShape(executor);
  if (shape === undefined || source === undefined || !isPlainSelect(state)) {
    return new CheckedTemplate(executor, statementOf(state, false, selection));
  }

  const { tokens } = shape;
  const fields = state.fields === undefined ? [] : selection.expressions;
  tokens.push(deleted, fields.length, state.joins.length, state.orderBy.length);
  for (const field of fields) {
    if (field instanceof Column) tokens.push(field);
    else shape.add(field);
  }
  for (const joined of state.joins) {
    tokens.push(joined.kind, joined.source, joined.lateral);
    shape.add(joined.on);
  }
  for (const term of state.orderBy) {
    if (term instanceof Order) tokens.push(term.expression, term.direction, term.nulls);
    else tokens.push(term, undefined, undefined);
  }
  shape.add(state.where);
  const limit = shape.addCount(writtenLimit(state.limit));
  const offset = shape.addCount(state.offset);

  const write = () => statementOf({ ...state, limit, offset }, false, selection);
  return shape.compile(source, write);
}

/** Whether a select has no clauses but those that {@linkcode compileSelect} makes tokens of. */
function isPlainSelect(state: SelectState): boolean {
  const { source, joins, orderBy, groupBy, distinctOn, compounds } = state;
  return groupBy.length + distinctOn.length + compounds.length + state.with.length === 0 &&
    (state.having ?? state.lock ?? source!.source) === undefined &&
    !state.distinct && typeof state.deleted === "boolean" &&
    joins.every((joined) => joined.source.source === undefined) &&
    orderBy.every((term) => (term instanceof Order ? term.expression : term) instanceof Column);
}

/** The `WITH` clause that defines named queries. */
export function withClause(tables: readonly TableInfo[]): Sql {
  const definitions = tables.map((info) => {
    const names = join([...info.columns.keys()].map((key) => identifier(key)));
    return sql`${identifier(info.alias)} (${names}) AS (${info.source!})`;
  });
  const isRecursive = tables.some((info) => info.recursive);
  return clause(isRecursive ? "WITH RECURSIVE " : "WITH ", join(definitions));
}

/** A keyword and what follows it, without the cost of a template. */
const clause = (keyword: SqlChunk, { chunks }: Sql): Sql => new Sql([keyword, ...chunks]);

const same = (piece: Sql): Sql => piece;

/** Makes equal values of several clauses one parameter. */
function sharing(): (piece: Sql) => Sql {
  const known = new Map<string, SqlChunk>();
  return (piece) => {
    const chunks = piece.chunks.map((chunk) => {
      if (typeof chunk !== "object" || chunk.type !== "parameter") return chunk;
      const { kind, value: content } = chunk;
      const isTemporal = temporalKindOf(content) !== undefined;
      if (typeof content === "object" && !(content instanceof Date) && !isTemporal) return chunk;
      const key = `${kind} ${typeof content} ${isTemporal || Number(content)} ${content}`;
      return getOrInsert(known, key, () => ({ ...chunk, shared: true }));
    });
    return new Sql(chunks, piece.kind);
  };
}

/** Fields are matched by name if both sides have the same names, and otherwise by position. */
function positionsOf(first: readonly string[], { names }: Selection): number[] | undefined {
  if (first.length !== names.length) return undefined;
  const isByName = first.every((name) => names.includes(name));
  return first.map((name, at) => isByName ? names.indexOf(name) : at);
}

function orderByName(
  order: Sql | Order,
  { names, expressions }: Selection,
  fields: readonly Fields[],
): Order {
  const { expression, direction, nulls } = toOrder(order);
  const index = expressions.indexOf(expression);
  if (index < 0) {
    throw new DatabaseError("bad_query", "A compound query is ordered by what it selects");
  }
  const name = new Sql(identifier(names[index]!).chunks, leadingField(fields[index]!).kind);
  return new Order(markEnumeration(name, [expression]), direction, nulls);
}

/** Whether an order is that of an enumeration. */
function isRanked(order: Sql | Order): boolean {
  return enumerationOf(order instanceof Order ? order.expression : order) !== undefined;
}
