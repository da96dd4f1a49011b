import type { Index, Table } from "../catalog/objects.ts";
import { comparisons, conjuncts, type Expr, sameExpr, withoutRelabeling } from "../plan/expr.ts";
import { pathConditions, type Plan } from "../plan/plan.ts";
import { sessionOf } from "../state/running_session.ts";
import { itemAt } from "../storage/btree.ts";
import { heapOf, type IndexEntry } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import type { PlannerContext } from "./context.ts";
import { attempt, isComputable, isConstant, tryEvaluate } from "./folding.ts";
import { type ColumnStatistics, hasDrifted, MAX_SMALL_ROWS } from "./statistics.ts";

/** The guess for functions, system catalogs and tables that are still empty. */
const DEFAULT_ROWS = 100;
/** Large, so that a file is streamed past a hash table of the other side rather than stored in one. */
const FOREIGN_ROWS = 100_000;
/** Large, since the rows of a system relation with indexes are computed when they are read. */
const INDEXED_SYSTEM_ROWS = 10_000;
const DEFAULT_DISTINCT = 10;
/** The pairs of neighbors in an index from which the number of its keys is estimated. */
const SAMPLED_PAIRS = 200;
const DEFAULT_SELECTIVITY = 1 / 3;
const CONTAINMENT_SELECTIVITY = 1 / 100;
/** Conditions that are cheap enough to try on a sample. */
const SIMPLE_TEST = /^(?:[<>=]{1,2}(?: ANY| ALL)?|!?~~\*?|@>|<@|IS .*)$/;

/** How many of the partitions that a run may skip are checked for a new size before each run. */
const SKIPPABLE_CHECKS = 4;

/** The column of a table that a slot holds. */
interface Origin {
  scan: Of<Plan, "scan">;
  column: number;
}

/** The value of LIMIT or OFFSET, if it is known. */
function amountOf(expr: Expr): number | undefined {
  return isConstant(expr) ? Math.max(0, Number(tryEvaluate(expr) ?? Infinity)) : undefined;
}

/** A table as it was when a plan was made. */
interface TableState {
  oid: number;
  rows: number;
  /** The runs of ANALYZE and VACUUM. */
  maintained: number;
}

function rowsOf({ transaction }: PlannerContext, oid: number): number {
  return transaction.latest(heapOf(oid))?.size ?? 0;
}

function maintenanceOf({ database }: PlannerContext, oid: number): number {
  const runs = database.activity.get(oid)?.runs;
  return runs ? runs.ANALYZE + runs.VACUUM : 0;
}

function hasChanged(backend: PlannerContext, then: TableState): boolean {
  const rows = rowsOf(backend, then.oid);
  return hasDrifted(then.rows, rows) || (rows > MAX_SMALL_ROWS) !== (then.rows > MAX_SMALL_ROWS) ||
    maintenanceOf(backend, then.oid) !== then.maintained;
}

function isSmall({ rows, maintained }: TableState): boolean {
  return rows <= MAX_SMALL_ROWS && maintained === 0;
}

/** Row counts for the plans of one statement, from the sizes of tables and their statistics. */
export class Estimates {
  readonly #tables = new Map<number, TableState>();
  readonly #skippable = new Set<number>();
  readonly #alwaysChecked: Set<TableState> = new Set();
  readonly #checkedInTurn: TableState[] = [];
  #turn = 0;
  readonly #known = new Map<Plan, number>();
  readonly #origins = new Map<number, Origin | undefined>();
  readonly #commonTables = new Map<number, Plan>();
  readonly #indexedExprs: { key: Expr; distinct: number }[] = [];
  readonly #implied = new Map<Expr, number>();
  /** The last selectivity that was computed for a list, by its first condition. */
  readonly #shares = new Map<Expr, { conditions: Expr[]; share: number }>();

  constructor(readonly backend: PlannerContext) {}

  /** Whether a table has so many rows that the values in a statement may decide its plan. */
  get hasLargeTable(): boolean {
    return [...this.#tables.values()].some(({ rows }) => rows > MAX_SMALL_ROWS);
  }

  /** Whether statistics or sizes, as a session sees them, have changed so that the plan should be made again. */
  isStale(backend: PlannerContext): boolean {
    for (const then of this.#alwaysChecked) if (hasChanged(backend, then)) return true;

    const inTurn = this.#checkedInTurn;
    for (let left = Math.min(SKIPPABLE_CHECKS, inTurn.length); left > 0; left--) {
      if (hasChanged(backend, inTurn[this.#turn]!)) return true;
      this.#turn = (this.#turn + 1) % inTurn.length;
    }
    return false;
  }

  /** Notes partitions of which a run reads few. Checking them all each time would cost more than the run. */
  noteSkippable(partitions: readonly Table[]): void {
    for (const { oid } of partitions) {
      this.#skippable.add(oid);
      const state = this.#tables.get(oid);
      if (state && this.#alwaysChecked.delete(state)) this.#checkedInTurn.push(state);
    }
  }

  /** Whether PostgreSQL would plan for a stored table without statistics. */
  isSmall({ oid, foreign }: Table): boolean {
    return !foreign && !this.backend.catalog.builtins.definitions.has(oid) &&
      isSmall(this.#stateOf(oid));
  }

  isEmpty({ oid }: Table): boolean {
    return this.#stateOf(oid).rows === 0;
  }

  /** Notes where the slots of a node come from. Its inputs must be known. */
  register(plan: Plan): void {
    if (plan.kind === "with") this.#commonTables.set(plan.slots[0]!, plan.inputs[1]!);
    if (plan.kind === "scan") {
      plan.table.columns.forEach((_, i) =>
        this.#origins.set(plan.slots[i]!, { scan: plan, column: i })
      );
    } else if (plan.kind === "project") {
      plan.exprs.forEach((expr, i) => this.#origins.set(plan.slots[i]!, this.#originOf(expr)));
    }
  }

  /** Notes how many values the expression has that is the first key of an index. */
  registerKey(index: Index, key: Expr): void {
    const tree = sessionOf(this.backend).transaction.latest<IndexEntry>({
      id: index.oid,
      compare: () => 0,
    });
    const { compare } = key.type;
    if (!tree || tree.size < 2 || !compare) return;
    const keyAt = (rank: number) => itemAt(tree, rank).key[0]!;
    let changes = 0;
    for (let i = 0, seed = 1; i < SAMPLED_PAIRS; i++) {
      const rank = (seed = seed * 48271 % 0x7fffffff) % (tree.size - 1);
      const a = keyAt(rank), b = keyAt(rank + 1);
      if (a !== null && b !== null && compare(a, b) !== 0) changes++;
    }
    if (changes > 0) {
      this.#indexedExprs.push({ key, distinct: tree.size * changes / SAMPLED_PAIRS });
    }
  }

  /** Notes that a condition will only see rows that have passed one of its consequences. */
  noteImplied(condition: Expr, consequence: Expr): void {
    this.#shares.delete(condition);
    this.#implied.set(
      condition,
      (this.#implied.get(condition) ?? 1) * this.selectivity([consequence]) || 1,
    );
  }

  /** The indexed columns of a system relation, by name. */
  systemKeys({ oid }: Table): object | undefined {
    return this.backend.catalog.builtins.definitions.get(oid)?.keys;
  }

  isSystemKey(table: Table, column: number): boolean {
    const keys = this.systemKeys(table);
    return keys !== undefined && Object.hasOwn(keys, table.columns[column]?.name ?? "");
  }

  size(table: Table): number {
    const { oid, foreign } = table;
    if (foreign) return FOREIGN_ROWS;
    if (this.systemKeys(table)) return INDEXED_SYSTEM_ROWS;
    return this.#stateOf(oid).rows || DEFAULT_ROWS;
  }

  /** The rows of one run of a plan. */
  rows(plan: Plan): number {
    if (!this.#known.has(plan)) this.#known.set(plan, Math.min(this.#rows(plan), 1e100));
    return this.#known.get(plan)!;
  }

  /** The share of rows that meet all conditions. Those on one column are judged together. */
  selectivity(conditions: readonly Expr[]): number {
    if (conditions.length === 0) return 1;
    const known = this.#shares.get(conditions[0]!);
    if (
      known?.conditions.length === conditions.length &&
      known.conditions.every((one, i) => one === conditions[i])
    ) return known.share;
    const pairs: [Expr, Expr][] = [];
    let share = 1;
    for (const [origin, group] of Map.groupBy(conditions, (one) => this.#testedColumn(one))) {
      if (origin) share *= this.#sampled(origin, group);
      for (const condition of origin ? [] : group) {
        const [found] = comparisons(condition);
        if (found?.operator === "=") pairs.push([found.left, found.right]);
        else share *= Math.min(1, this.#guessed(condition) / (this.#implied.get(condition) ?? 1));
      }
    }
    if (pairs.length > 0) share *= this.#equalities(pairs);
    this.#shares.set(conditions[0]!, { conditions: [...conditions], share });
    return share;
  }

  /** The number of different combinations of `keys` in some rows. */
  groups(keys: readonly Expr[], rows: number): number {
    return Math.min(rows, keys.reduce((n, key) => n * (this.#distinct(key) || DEFAULT_ROWS), 1));
  }

  /** What is read from the session here does not tie the plan to it, since `isStale()` checks it. */
  #stateOf(oid: number): TableState {
    if (!this.#tables.has(oid)) {
      const session = sessionOf(this.backend);
      const state = { oid, rows: rowsOf(session, oid), maintained: maintenanceOf(session, oid) };
      this.#tables.set(oid, state);
      if (this.#skippable.has(oid)) this.#checkedInTurn.push(state);
      else this.#alwaysChecked.add(state);
    }
    return this.#tables.get(oid)!;
  }

  #originOf(expr: Expr): Origin | undefined {
    const bare = withoutRelabeling(expr);
    return bare.kind === "slot" ? this.#origins.get(bare.slot) : undefined;
  }

  #statistics({ scan: { table }, column }: Origin): ColumnStatistics {
    const backend = sessionOf(this.backend);
    const type = backend.catalog.type(table.columns[column]!.type);
    const missing = table.missing ? backend.missingValues(table)[column]! : null;
    return backend.database.statistics.of(backend, table).column(column, type, missing);
  }

  /** 0 if unknown. */
  #distinct(expr: Expr): number {
    const origin = this.#originOf(expr);
    if (origin && this.isSystemKey(origin.scan.table, origin.column)) return INDEXED_SYSTEM_ROWS;
    if (origin) return this.#statistics(origin).distinct || DEFAULT_ROWS;
    return this.#indexedExprs.find(({ key }) => sameExpr(key, expr))?.distinct ?? 0;
  }

  /** The column that a condition compares with constants, if it has a sample. */
  #testedColumn(condition: Expr): Origin | undefined {
    if (condition.kind !== "call" || !SIMPLE_TEST.test(condition.id)) return undefined;
    const variables = condition.args.filter(({ kind }) => kind !== "const");
    const origin = variables.length === 1 && this.#originOf(variables[0]!);
    // An estimate would give away values that the role may not read.
    if (origin && !this.backend.names.rights.seesAllOf(origin.scan.table)) return undefined;
    // A comparison that depends on the time zone is tried in the current one.
    const test = condition.operator ? { ...condition, volatility: undefined } : condition;
    return origin && isComputable(test, "slot") && this.#statistics(origin).distinct
      ? origin
      : undefined;
  }

  #sampled(origin: Origin, conditions: Expr[]): number {
    const { values, distinct, largeShare } = this.#statistics(origin);
    const hits = conditions.reduce((left, condition) => {
      const { args, run, strict } = condition as Of<Expr, "call">;
      const inputs = args.map((arg) => arg.kind === "const" ? arg.value : null);
      const at = args.findIndex(({ kind }) => kind !== "const");
      return attempt(() =>
        left.filter(({ value }) => {
          inputs[at] = value;
          return !(strict && inputs.includes(null)) && run(...inputs);
        })
      ) ?? left;
    }, values);

    // Large values are not tried. An equality hardly finds one, and any other condition is a guess.
    const isEquality = conditions.some((one) => one.kind === "call" && one.operator === "=");
    const guessed = isEquality ? 0 : largeShare * DEFAULT_SELECTIVITY;
    if (hits.length <= 1 && distinct > 2 * values.length) return guessed + 1 / distinct;
    return hits.reduce((sum, { share }) => sum + share, guessed) ||
      1 / this.size(origin.scan.table);
  }

  #guessed(condition: Expr): number {
    const { args } = condition;
    const without = (arg: Expr) => 1 - this.selectivity(conjuncts(arg));
    if (condition.kind === "or") return 1 - args.reduce((rest, arg) => rest * without(arg), 1);
    if (condition.kind !== "call") return DEFAULT_SELECTIVITY;
    if (condition.id === "not") return without(args[0]!);
    if (condition.operator === "@>" || condition.operator === "<@") return CONTAINMENT_SELECTIVITY;
    if (condition.id === "<>") return 1 - 1 / DEFAULT_DISTINCT;
    if (condition.id !== "= ANY") return DEFAULT_SELECTIVITY;
    const length = Math.max(args[1]!.args.length, DEFAULT_DISTINCT);
    return Math.min(DEFAULT_SELECTIVITY, length / this.#distinct(args[0]!));
  }

  /** Several equalities between two tables are taken to be at most a key of the smaller. */
  #equalities(pairs: [Expr, Expr][]): number {
    const scansOf = (pair: Expr[]) => pair.flatMap((side) => this.#originOf(side)?.scan ?? []);
    const tablesOf = (pair: Expr[]) => scansOf(pair).map(({ slots }) => slots[0]).sort().join();
    let share = 1;
    for (const group of Map.groupBy(pairs, tablesOf).values()) {
      const counts = group.map(([left, right]) =>
        Math.max(this.#distinct(left), this.#distinct(right)) || DEFAULT_DISTINCT
      );
      const sizes = scansOf(group[0]!).map(({ table }) => this.size(table));
      share /= Math.max(...counts, Math.min(counts.reduce((a, b) => a * b), ...sizes));
    }
    return share;
  }

  /** The rows of `inner` that one probe finds. */
  #matches({ keys, probes }: { keys: Expr[]; probes: Expr[] }, inner: number): number {
    return inner * this.#equalities(keys.map((key, i) => [key, probes[i]!]));
  }

  #joined(plan: Of<Plan, "join" | "mergeJoin">, outer: number, inner: number): number {
    if (plan.type === "semi" || plan.type === "anti") return outer / 2;
    const matches = plan.kind === "join" ? inner : this.#matches(plan, inner);
    return outer *
      Math.max(plan.type === "left" ? 1 : 0, matches * this.selectivity(plan.conditions));
  }

  #rows(plan: Plan): number {
    const counts = plan.inputs.map((input) => this.rows(input));
    const [first = 0, second = 0] = counts;
    switch (plan.kind) {
      case "scan":
        return this.size(plan.table) * this.selectivity(pathConditions(plan) ?? []);
      case "values":
        return plan.rows.length;
      case "functions":
      case "recursive":
        return first * DEFAULT_ROWS;
      case "cteScan": {
        const source = this.#commonTables.get(plan.source.slot);
        // Otherwise it is the working table of a recursion.
        return source ? this.rows(source) : 1;
      }
      case "filter": {
        const input = plan.inputs[0]!;
        return (input.kind === "scan" ? this.size(input.table) : first) *
          this.selectivity(plan.conditions);
      }
      case "hash":
        return this.#matches(plan, first);
      case "join":
      case "mergeJoin":
        return this.#joined(plan, first, second);
      case "aggregate":
        return plan.sets.reduce(
          (sum, set) => sum + Math.max(1, this.groups(set.map((i) => plan.keys[i]!), first)),
          0,
        );
      case "distinct":
        return this.groups(plan.keys, first);
      case "limit":
        return Math.min(first, amountOf(plan.count) ?? DEFAULT_ROWS);
      case "fullJoin":
      case "union":
        return counts.reduce((a, b) => a + b, 0);
      default:
        return first;
    }
  }
}
