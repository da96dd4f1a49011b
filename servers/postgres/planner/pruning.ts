// Leaving out the partitions that conditions exclude. Constants do that before the scans of the
// partitions are made, so a statement costs what its partitions do, however many others there are.
// Parameters, stable functions and the columns of outer rows do it each time the scan starts.
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { withoutDefaultOrder } from "../analyzer/collations.ts";
import type { Table } from "../catalog/objects.ts";
import {
  baseType,
  call,
  comparisons,
  conjuncts,
  constant,
  type Expr,
  rewrite,
  sameExpr,
  TRUE,
  withoutRelabeling,
} from "../plan/expr.ts";
import {
  isVolatile,
  NULL_KEY,
  outputsOf,
  type PartitionScan,
  type Plan,
  type SortKey,
} from "../plan/plan.ts";
import type { Of } from "../syntax/ast.ts";
import { hasOwnOrder, inputCollation, isLenient } from "../types/collation.ts";
import type { Order } from "../types/locale.ts";
import { bool, type SqlArray, type Value } from "../types/mod.ts";
import { readsAny, rejectsNulls } from "./conditions.ts";
import { isFoldable } from "./folding.ts";
import type { Planner } from "./planner.ts";
import type { KeyFilter, Limit, PartitionBounds } from "./partition_bounds.ts";
import { pushThrough } from "./pushdown.ts";
import { type Restriction, restrictions } from "./restrictions.ts";

/** Like a restriction of an index. Its operator may also be `<>` or `<> ALL`, or compare in an `order`. */
type Term = Omit<Restriction, "condition"> & { order?: Order | undefined };

/** Terms that all hold, and for each OR its arms, one of which holds. */
interface Test {
  terms: Term[];
  alternatives: Test[][];
}

/** Returns the value of an expression, or `undefined` if that is not known. */
type Values = (expr: Expr) => Value | undefined;

/** A partitioned table, with its keys over the slots of the table that the statement names. */
interface Level {
  bounds: PartitionBounds;
  keys: Expr[];
}

const INEQUALITY = /^[<>]=?$/;
const FALSE = constant(bool, false);

function exclusions(condition: Of<Expr, "call">): Term[] {
  const { id, args } = condition;
  if (id === "IS NOT NULL") {
    const left = withoutRelabeling(args[0]!);
    return [{ left, operator: "<>", right: constant(left.type, NULL_KEY) }];
  }

  const isList = id === "<> ALL";
  if (!isList && condition.operator !== "<>") return [];
  const opposite = isList
    ? restrictions({ ...condition, id: "= ANY" })
    : comparisons({ ...condition, operator: "=" });
  return opposite.map((term) => ({ ...term, operator: isList ? id : "<>" }));
}

/** No index answers an inequality under a collation, but bounds that are in the same order do. */
function collatedInequalities({ operator = "", args }: Of<Expr, "call">): Term[] {
  if (!INEQUALITY.test(operator) || !args.some(hasOwnOrder)) return [];
  const order = inputCollation(args.map(({ type }) => type))?.order;
  if (!order || baseType(args[0]!.type).oid !== baseType(args[1]!.type).oid) return [];

  const [left, right] = args.map((arg) => withoutRelabeling(withoutDefaultOrder(arg))) as [
    Expr,
    Expr,
  ];
  const commuted = (operator[0] === "<" ? ">" : "<") + operator.slice(1);
  return [{ left, operator, right, order }, {
    left: right,
    operator: commuted,
    right: left,
    order,
  }];
}

function termsOf(condition: Expr): Term[] {
  const whole = { left: condition, operator: "=", right: TRUE };
  if (condition.kind !== "call") return [whole];

  const { id, operator, routine, args, args: [left] } = condition;
  if (id === "IS TRUE") return [{ ...whole, left: left! }];
  if (id === "not" || id === "IS FALSE") return [{ ...whole, left: left!, right: FALSE }];
  // The bounds of a pattern are in the order of code points, which that of the partitions need not be.
  if (routine || operator === "~~" || args.some(isLenient)) return [];
  return [
    whole,
    ...restrictions(condition),
    ...exclusions(condition),
    ...collatedInequalities(condition),
  ];
}

/** From `a = b AND b = c` follows `a = c`, where `b` is a column. */
function implied(terms: Term[]): Term[] {
  const equalities = terms.filter(({ operator }) => operator === "=" || operator === "any");
  return equalities.filter(({ operator, right }) => operator === "=" && right.kind === "slot")
    .flatMap(({ left, right }) =>
      equalities.filter((other) => sameExpr(other.left, right)).map((other) => ({ ...other, left }))
    );
}

/** The test that conditions imply for the rows in some slots. */
function testOf(conditions: readonly Expr[], slots: number[]): Test {
  const terms = conditions.flatMap(termsOf);
  return {
    terms: [...terms, ...implied(terms)].filter(({ left, right }) =>
      readsAny(left, slots) && !readsAny(right, slots) && !isVolatile(right)
    ),
    alternatives: conditions.filter(({ kind }) => kind === "or")
      .map(({ args }) => args.map((arm) => testOf(conjuncts(arm), slots))),
  };
}

/** Whether a term says something about a key that the bounds of the partitions can answer. */
function restrictsKey({ bounds, keys }: Level, key: number, term: Term): boolean {
  const { left, operator, order } = term;
  if (operator === "@>") return false;

  if (INEQUALITY.test(operator)) {
    const type = bounds.types[key]!;
    const orderOfBounds = hasOwnOrder({ type }) ? type.collation!.order : undefined;
    if (bounds.strategy === "hash" || order !== orderOfBounds) return false;
  }
  return sameExpr(left, keys[key]);
}

/** Moves the lower or upper limit of a filter, if an inequality is narrower. */
function narrowLimits(
  filter: KeyFilter,
  { bounds }: Level,
  key: number,
  operator: string,
  value: Value,
): void {
  const limit: Limit = { value, isStrict: operator === "<" || operator === ">" };
  const side = operator.startsWith(">") ? "lower" : "upper";

  const old = filter[side];
  if (old) {
    const order = bounds.compareKey(key, value, old.value);
    const inward = side === "lower" ? order : -order;
    if (inward < 0 || (inward === 0 && !limit.isStrict)) return;
  }
  filter[side] = limit;
}

/** Adds the values that an equality allows, or that `<>` excludes, to a filter. */
function narrowValues(filter: KeyFilter, operator: string, value: Value): void {
  const isList = operator === "any" || operator === "<> ALL";
  const list = isList
    ? (value as SqlArray).values.filter((element) => element !== null)
    : [value === NULL_KEY ? null : value];

  if (operator === "=" || operator === "any") {
    if (!filter.allowed || list.length < filter.allowed.length) filter.allowed = list;
  } else if (list.length > 0) {
    // Only an empty list lets NULL pass.
    filter.excluded = filter.excluded.concat(list, [null]);
  }
}

function filterOf(level: Level, key: number, terms: Term[], values: Values): KeyFilter {
  const filter: KeyFilter = { excluded: [] };

  for (const term of terms) {
    if (!restrictsKey(level, key, term)) continue;
    const value = values(term.right);
    if (value === undefined) continue;
    if (value === null) return { allowed: [], excluded: [] };

    if (INEQUALITY.test(term.operator)) narrowLimits(filter, level, key, term.operator, value);
    else narrowValues(filter, term.operator, value);
  }
  return filter;
}

function testsKey(level: Level, { terms, alternatives }: Test): boolean {
  return terms.some(({ left }) => level.keys.some((key) => sameExpr(left, key))) ||
    alternatives.some((arms) => arms.every((arm) => testsKey(level, arm)));
}

/** The indexes of the partitions that may pass a test, in any order, or `undefined` for all. */
function passing(level: Level, test: Test, values: Values): number[] | undefined {
  const filters = level.keys.map((_, key) => filterOf(level, key, test.terms, values));
  let found = level.bounds.matching(filters);

  for (const arms of test.alternatives) {
    // Such an arm excludes nothing, and may guard a value of another that cannot be computed.
    if (!arms.every((arm) => testsKey(level, arm))) continue;

    const parts = arms.map((arm) => passing(level, arm, values));
    if (parts.includes(undefined)) continue;
    const any = new Set((parts as number[][]).flat());
    found = found ? found.filter((index) => any.has(index)) : [...any];
  }
  return found;
}

function levelOf(planner: Planner, { partitions, slots }: PartitionScan, table: Table): Level {
  const { bounds, keys } = planner.backend.partitionMap(table);
  const { columns } = partitions.table;
  const inUnion = (part: Expr) => {
    if (part.kind !== "slot" || !part.origin) return undefined;
    const { name } = table.columns[part.origin[1]]!;
    return { ...part, slot: slots[columns.findIndex((one) => one.name === name && !one.dropped)]! };
  };
  return {
    bounds,
    keys: keys.map((key) => withoutRelabeling(planner.foldStored(rewrite(key, inUnion)))),
  };
}

/** Finds the partitions that may have rows for which some conditions hold. */
class Pruner {
  readonly #test: Test;
  /** The first search fills this while planning. Later ones know more values, and visit no others. */
  readonly #levels = new Map<Table, Level>();

  constructor(
    readonly planner: Planner,
    readonly union: PartitionScan,
    conditions: readonly Expr[],
  ) {
    const isEnabled = planner.backend.setting("enable_partition_pruning") === "on";
    this.#test = testOf(isEnabled ? conditions : [], union.slots);
  }

  /** The partitions without partitions of their own, in the order of their bounds. */
  leaves(values: Values, isAttached = (_: Table) => true): Table[] {
    const visit = (table: Table): Table[] => {
      if (!table.partitionKey) return [table];
      const level = getOrInsert(
        this.#levels,
        table,
        () => levelOf(this.planner, this.union, table),
      );
      const { partitions } = level.bounds;
      const indexes = passing(level, this.#test, values);
      const found = indexes
        ? [...new Set(indexes)].sort((a, b) => a - b).map((index) => partitions[index]!)
        : partitions;
      return found.flatMap((one) => isAttached(one.table) ? visit(one.table) : []);
    };
    return visit(this.union.partitions.table);
  }
}

function constantValue(expr: Expr): Value | undefined {
  return expr.kind === "const" ? expr.value : undefined;
}

/** Given conditions without which the rows of a naive node are of no use, returns those for one input. */
export function neededOfInput(plan: Plan, input: number, needed: Expr[]): Expr[] {
  if (plan.kind === "filter" || (plan.kind === "join" && plan.type === "inner")) {
    return [...needed, ...plan.conditions];
  }
  if (plan.kind !== "join") return pushThrough(plan, needed).pushed[input] ?? [];
  if (input === 0) return needed;

  // A row that loses its match gets NULLs, which must not make it pass.
  const nullable = outputsOf(plan.inputs[1]!);
  return [...plan.conditions, ...needed.filter((one) => rejectsNulls(one, nullable))];
}

/** Gives the union of a partitioned table the scans of those partitions that the conditions leave. */
export function withPartitions(
  planner: Planner,
  union: PartitionScan,
  conditions: Expr[],
): PartitionScan {
  const { partitions } = union;
  const folded = conditions.flatMap((one) => conjuncts(planner.fold(one)));
  const members = new Pruner(planner, union, folded).leaves(constantValue, partitions.isAttached);

  const scans = members.map(partitions.scanOf);
  return {
    ...union,
    inputs: scans.map(({ plan }) => plan),
    columns: scans.map(({ columns }) => columns),
    partitions: { ...partitions, members },
  };
}

/** Lets the union of some partitions skip those that the conditions exclude when it starts. */
export function withSelection(
  planner: Planner,
  union: PartitionScan,
  conditions: Expr[],
): PartitionScan {
  const { partitions } = union;
  // A single partition is worth skipping only for its policies, which may fail for its rows.
  if (union.inputs.length < (partitions.table.rowSecurity ? 1 : 2)) return union;

  const pruner = new Pruner(planner, union, conditions);
  const unknown = new Set<Expr>();
  pruner.leaves((expr) => expr.kind === "const" ? expr.value : void unknown.add(expr));
  const args = [...unknown].filter((expr) => union.inputs.length > 1 || isFoldable(expr, "param"));
  if (args.length === 0) return union;

  const select = (values: readonly (Value | undefined)[]) =>
    pruner.leaves((expr) => expr.kind === "const" ? expr.value : values[args.indexOf(expr)]);
  planner.estimates.noteSkippable(partitions.members);
  return { ...union, partitions: { ...partitions, selection: { args, select } } };
}

/**
 * The condition that PostgreSQL's plan keeps a partition. It prunes with parameters too, so this is
 * a constant only if none of them restricts a key.
 */
export function keepsPartition(
  planner: Planner,
  union: PartitionScan,
  conditions: readonly Expr[],
): Expr {
  const pruner = new Pruner(planner, union, conditions);
  const hasLeaf = (values: Values) => pruner.leaves(values, union.partitions.isAttached).length > 0;

  const parameters = new Set<Expr>();
  const mayKeep = hasLeaf((expr) => {
    if (expr.kind !== "const" && isFoldable(expr, "param")) parameters.add(expr);
    return constantValue(expr);
  });
  if (!mayKeep || parameters.size === 0) return constant(bool, mayKeep);

  const args = [...parameters];
  return call(bool, args, {
    id: `keeps partition ${union.slots[0]}`,
    strict: false,
    run: (...values: Value[]) =>
      hasLeaf((expr) => expr.kind === "const" ? expr.value : values[args.indexOf(expr)]),
    print: (texts) => `keeps_partition(${texts.join(", ")})`,
  });
}

/** The keys of a partitioned table, over the slots of its scan. */
export function partitionKeys(planner: Planner, union: PartitionScan): Expr[] {
  return levelOf(planner, union, union.partitions.table).keys;
}

/** Whether conditions give each key of a partitioned table one value, so that one partition is read. */
export function selectsOne(planner: Planner, union: PartitionScan, conditions: Expr[]): boolean {
  const { terms } = testOf(conditions, union.slots);
  return partitionKeys(planner, union).every((key) =>
    terms.some(({ left, operator }) => operator === "=" && sameExpr(left, key))
  );
}

/** Whether rows that are in order within each partition are so overall, if the partitions take turns. */
export function followsBounds(planner: Planner, union: PartitionScan, order: SortKey[]): boolean {
  const { table, members } = union.partitions;
  const { bounds, keys } = levelOf(planner, union, table);
  const hasPlace = ({ bound, inherits }: Table) =>
    inherits![0] === table.oid &&
    (bound!.kind === "range" ||
      (bound!.kind === "list" && bound!.values.length === 1 && bound!.values[0] !== null));
  return members.every(hasPlace) && !bounds.types.some((type) => hasOwnOrder({ type })) &&
    order.slice(0, keys.length).every(({ expr, descending }, i) =>
      sameExpr(expr, keys[i]) && descending === order[0]!.descending && !hasOwnOrder(expr)
    );
}
