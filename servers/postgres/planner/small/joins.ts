// The join orders that PostgreSQL would consider: all pairs of disjoint sets of tables, smallest sets first.
import { getOrInsert } from "../../../../_internal/get_or_insert.ts";
import { comparisons, type Expr } from "../../plan/expr.ts";
import {
  freeSlots,
  isSecurityBarrier,
  isVolatile,
  outputsOf,
  type Plan,
  type SlotUsage,
  type SortKey,
} from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { hashKeys, isPinned, isPolicyWithValue, partition, rejectsNulls } from "../conditions.ts";
import { equatedBy } from "../equivalence_classes.ts";
import { pushThrough } from "../pushdown.ts";
import { type Candidate, cheapest, type Search, wholeRows } from "./candidates.ts";
import type { Guesses } from "./guesses.ts";
import { hashJoin, mergeJoin, mergeOrder, nestedLoop, type Pairing } from "./join_methods.ts";
import type { SmallTable } from "./scans.ts";

/** The search takes time that is exponential in this. */
const MAX_TABLES = 6;

/** The parts of the model that the search uses. */
export interface JoinContext {
  readonly search: Search;
  readonly guesses: Guesses;
  /** The whole plan that is modeled, and the slots that it reads. */
  readonly query: Plan;
  readonly usage: SlotUsage;
  tableOf(plan: Plan): SmallTable | undefined;
  candidatesOf(
    plan: Plan,
    conditions: Expr[],
    wanted?: readonly SortKey[],
  ): Candidate[] | undefined;
  filter(plan: Plan, conditions: Expr[]): Plan;
  /** The candidates that `find` has for the early conditions, with the others tested after them. */
  filtered(
    conditions: Expr[],
    find: (early: Expr[]) => Candidate[] | undefined,
  ): Candidate[] | undefined;
}

/** The rows of a candidate that meet conditions which cannot go further down. */
export function restricted(context: JoinContext, input: Candidate, conditions: Expr[]): Candidate {
  return {
    ...input,
    rows: wholeRows(input.rows * context.guesses.share(conditions)),
    build: () => context.filter(input.build(), conditions),
  };
}

/** Sets of tables are bit masks. */
interface Condition {
  expr: Expr;
  /** The tables that must have been joined before it can be tested. */
  needs: number;
}

interface OuterJoin {
  type: "left" | "full";
  /** The tables that the preserved side must have, and those of the other side. */
  left: number;
  right: number;
  /** The tables that later left joins may add to that other side first. */
  extra: number;
  conditions: Expr[];
}

interface Relation {
  tables: number;
  /** The other tables whose columns it reads, as a function in LATERAL does. */
  lateral: number;
  slots: number[];
  rows: number;
  candidates: Candidate[];
  /** The pairs of sets from which it can be joined. */
  splits: Split[];
}

interface Split {
  sides: [Relation, Relation];
  outerJoin: OuterJoin | null;
  /** The conditions of the join, and those that are tested on its result. */
  conditions: Expr[];
  after: Expr[];
}

/** A condition that relates tables, with the tables whose columns it reads. */
interface Link {
  expr: Expr;
  tables: number;
}

/** One side of an equality between tables, and the tables that the other side reads. */
interface MergeKey {
  expr: Expr;
  partners: number;
}

const contains = (set: number, subset: number) => (set & subset) === subset;

/** Whether a condition cannot hold if all of `slots` are NULL. */
function failsOnNulls(condition: Expr, slots: readonly number[]): boolean {
  const isOfOperand = condition.kind === "call" &&
    (condition.operator === "= ANY" || condition.id === "IS NOT NULL");
  return rejectsNulls(isOfOperand ? condition.args[0]! : condition, slots);
}

function joinTypeOf(outerJoin: OuterJoin | null, inner: Relation): Pairing["type"] {
  if (!outerJoin) return "inner";
  if (outerJoin.type === "full") return "full";
  return inner.tables & outerJoin.right ? "left" : "right";
}

function policiesOf(leaf: Plan): Of<Plan, "filter"> | undefined {
  const rows = leaf.inputs[0];
  return isSecurityBarrier(leaf) && rows?.kind === "filter" ? rows : undefined;
}

export class JoinSearch {
  readonly #leaves: Plan[] = [];
  readonly #owners = new Map<number, number>();
  readonly #conditions: Condition[] = [];
  readonly #outerJoins: OuterJoin[] = [];
  readonly #relations = new Map<number, Relation>();
  /** The conditions on each table alone: those that the plan tests, and those that PostgreSQL would derive. */
  readonly #local: { tested: Expr[]; all: Expr[] }[] = [];

  #links: Link[] = [];
  #mergeKeys: MergeKey[] = [];
  /** The lookups of each table, by the links that they serve and their number of runs. */
  readonly #knownLookups = new Map<string, Candidate[]>();

  constructor(readonly context: JoinContext, readonly wanted: readonly SortKey[]) {}

  /** The candidates for a tree of joins and filters, unless it has a form that is not modeled. */
  candidates(plan: Plan, conditions: Expr[]): Candidate[] | undefined {
    const all = this.#collect(plan, conditions);
    if (this.#leaves.length > MAX_TABLES) return undefined;
    this.#leaves.forEach((leaf) => this.context.tableOf(leaf));
    this.#noteEqualities();
    this.#noteLinks();
    if (!this.#leaves.every((_, i) => this.#addLeaf(i))) return undefined;

    // Of equal costs the first wins, so the sets of each size are made in PostgreSQL's order.
    const bySize = [[], [...this.#relations.values()]];
    for (let size = 2; size <= this.#leaves.length; size++) {
      const known = this.#relations.size;
      for (let part = 1; 2 * part <= size; part++) {
        // One more table goes to each of the largest sets; other pairs start from the smaller set.
        const [firsts, seconds] = part === 1
          ? [bySize[size - 1]!, bySize[1]!]
          : [bySize[part]!, bySize[size - part]!];
        this.#addJoins(firsts, seconds);
      }
      bySize.push([...this.#relations.values()].slice(known));
    }
    return this.#relations.get(all)?.candidates;
  }

  #addJoins(firsts: Relation[], seconds: Relation[]): void {
    for (const [at, a] of firsts.entries()) {
      for (const b of seconds.slice(firsts === seconds ? at + 1 : 0)) {
        if (!(a.tables & b.tables)) this.#addJoin(a, b);
      }
    }
  }

  #tablesOf(node: Expr | Plan): number {
    if (node.kind === "slot") return this.#owners.get(node.slot) ?? 0;
    return freeSlots(node).reduce((set, slot) => set | (this.#owners.get(slot) ?? 0), 0);
  }

  /** Notes the tables and the conditions of a tree, to whose rows `above` applies, and later `further`. Returns its tables. */
  #collect(plan: Plan, above: Expr[], further: Expr[] = []): number {
    if (plan.kind === "filter" && !isPinned(plan)) {
      return this.#collect(plan.inputs[0]!, [...plan.conditions, ...above], further);
    }
    if (plan.kind !== "join" && plan.kind !== "fullJoin") {
      const table = 1 << this.#leaves.push(plan) - 1;
      for (const slot of outputsOf(plan)) this.#owners.set(slot, table);
      this.#conditions.push(...above.map((expr) => ({ expr, needs: table })));
      return table;
    }

    const [first, second] = plan.inputs as [Plan, Plan];
    const isInner = plan.kind === "join" &&
      (plan.type === "inner" ||
        [...above, ...further].some((one) => failsOnNulls(one, outputsOf(second))));
    const pending = isInner ? [...plan.conditions, ...above] : above;
    const within = (side: Plan, exprs: Expr[]) => {
      const slots = outputsOf(side);
      return partition(
        exprs,
        (one) =>
          plan.kind === "join" && !isVolatile(one) &&
          freeSlots(one).every((slot) => slots.includes(slot)),
      );
    };
    const [ofFirst, others] = within(first, pending);
    const [ofSecond, remaining] = within(second, isInner ? others : plan.conditions);
    const later = plan.kind === "join" ? [...pending, ...further] : [];
    const [left, right] = [
      this.#collect(first, ofFirst, later),
      this.#collect(second, ofSecond, isInner ? later : []),
    ];

    if (plan.kind === "fullJoin") {
      this.#outerJoins.push({ type: "full", left, right, extra: 0, conditions: remaining });
    } else if (!isInner) this.#addLeftJoin(left, right, remaining);
    for (const expr of isInner ? remaining : others) {
      this.#conditions.push({
        expr,
        needs: this.#withOuterJoins(this.#tablesOf(expr) || left | right),
      });
    }
    return left | right;
  }

  /** `(a LEFT b) LEFT c` equals `a LEFT (b LEFT c)`, if the last condition needs a row of `b` and nothing of `a`. */
  #addLeftJoin(left: number, right: number, conditions: Expr[]): void {
    const used = conditions.reduce((set, one) => set | this.#tablesOf(one), 0) & left;
    const slots = [...this.#owners].flatMap(([slot, table]) => table & used ? slot : []);
    const lower = this.#outerJoins.filter((one) =>
      (one.type === "full" ? one.left | one.right : one.right | one.extra) & used
    );
    const mayGoFirst = conditions.some((one) => failsOnNulls(one, slots)) &&
      lower.every((one) => one.type === "left" && contains(one.right | one.extra, used));
    if (mayGoFirst) lower.forEach((one) => one.extra |= right);

    const needed = mayGoFirst ? used : used ? this.#withOuterJoins(used) : left;
    this.#outerJoins.push({ type: "left", left: needed, right, extra: 0, conditions });
  }

  /** A column that an outer join may make NULL has its value only after that join. */
  #withOuterJoins(tables: number): number {
    return this.#outerJoins.reduceRight(
      (set, { type, left, right }) =>
        set & (type === "full" ? left | right : right) ? set | left | right : set,
      tables,
    );
  }

  /** The policies of inner joins that equate a column with a value, if any policy may fail. */
  #policyValues(): Condition[] {
    if (this.#outerJoins.length > 0) return [];

    return this.#leaves.flatMap((leaf) => this.#policiesOf(leaf)?.conditions ?? [])
      .filter((test) => equatedBy(test).some(({ kind }) => kind !== "slot"))
      .map((expr) => ({ expr, needs: this.#tablesOf(expr) }));
  }

  #noteEqualities(): void {
    const { values } = this.context.search;
    for (const { expr, needs } of this.#conditions.concat(this.#policyValues())) {
      const found = comparisons(expr).find(({ operator, left }) =>
        operator === "=" && left.kind === "slot"
      );
      if (!found || needs !== this.#tablesOf(expr)) continue;
      if (this.#tablesOf(found.right)) values.equate(found.left, found.right);
      else values.classOf(found.left).constant = found.right;
    }
    for (const { type, right, conditions } of this.#outerJoins) {
      for (
        const { operator, left: own, right: other } of type === "left"
          ? conditions.flatMap(comparisons)
          : []
      ) {
        const isOwn = operator === "=" && this.#tablesOf(own) & right &&
          !(this.#tablesOf(other) & right);
        if (isOwn) values.classOf(own).constant ??= values.classOf(other).constant;
      }
    }
  }

  /** Notes all conditions that relate tables, with those of outer joins. */
  #noteLinks(): void {
    const exprs = this.#conditions.filter(({ needs }) => needs & needs - 1).map(({ expr }) => expr)
      .concat(this.#outerJoins.flatMap(({ conditions }) => conditions));
    this.#links = exprs.map((expr) => ({ expr, tables: this.#tablesOf(expr) }));
    this.#mergeKeys = exprs.flatMap(comparisons).filter(({ operator }) => operator === "=")
      .map(({ left, right }) => ({ expr: left, partners: this.#tablesOf(right) }));
  }

  /** Whether a condition relates some tables to others. */
  #isLinked(side: number): boolean {
    return this.#links.some(({ tables }) => tables & side && tables & ~side);
  }

  /** Whether an order serves the query, or a merge join with a table outside of `tables`. */
  #isUseful(order: readonly SortKey[], tables: number): boolean {
    const { values } = this.context.search;
    const first = values.essential(order)[0];
    if (!first) return false;

    const wanted = values.essential(this.wanted)[0];
    if (wanted && values.satisfies(order, [wanted])) return true;
    if (first.descending) return false;

    const sortedBy = values.classOf(first.expr);
    return this.#mergeKeys.some(({ expr, partners }) =>
      partners & ~tables && values.classOf(expr) === sortedBy
    );
  }

  #addLeaf(at: number): boolean {
    const { context, context: { search: { values } } } = this;
    const [plan, tables] = [this.#leaves[at]!, 1 << at];
    const tested = this.#conditions.flatMap(({ expr, needs }) => needs === tables ? expr : []);

    // From `a.id = 1 AND b.a = a.id` follows `b.a = 1`.
    const all = [...tested];
    for (const { expr: link, tables: linked } of this.#links) {
      if (!(linked & tables)) continue;
      const own = comparisons(link).find(({ operator, left }) =>
        operator === "=" && this.#tablesOf(left) === tables
      );
      const constant = own && values.classOf(own.left).constant;
      const isKnown = all.flatMap(comparisons).some(({ right }) => right === constant);
      if (constant && !isKnown) all.push({ ...link, args: [own.left, constant] });
    }
    this.#local[at] = { tested, all };

    const candidates =
      context.tableOf(plan)?.candidates(all, (order) => this.#isUseful(order, tables))
        .map((one): Candidate => ({ ...one, build: () => one.buildFor(tested) })) ??
        context.candidatesOf(plan, tested);
    if (candidates) {
      this.#relations.set(tables, {
        tables,
        lateral: this.#tablesOf(plan),
        slots: outputsOf(plan),
        rows: candidates[0]!.rows,
        candidates,
        splits: [],
      });
    }
    return candidates !== undefined;
  }

  /** The outer join that two sets make, `null` for an inner join, or nothing if they cannot be joined yet. */
  #kindOf(a: number, b: number): OuterJoin | null | undefined {
    let found: OuterJoin | null = null;
    for (const outer of this.#outerJoins) {
      const { type, left, right, extra } = outer;
      const sealed = type === "full" ? [left, right] : [right];
      const isElsewhere = sealed.every((side) => !(side & (a | b))) ||
        sealed.some((side) => contains(side | extra, a | b));
      if (isElsewhere || contains(a, left | right) || contains(b, left | right)) continue;

      const fits = (one: number, other: number) =>
        contains(other, right) && contains(right | extra, other) &&
        (type === "full" ? one === left : contains(one, left));
      if (found || !(fits(a, b) || fits(b, a))) return undefined;
      found = outer;
    }
    return found;
  }

  #addJoin(a: Relation, b: Relation): void {
    const tables = a.tables | b.tables;
    const outerJoin = this.#kindOf(a.tables, b.tables);
    if (outerJoin === undefined) return;

    const due: Expr[] = [];
    for (const { expr, needs } of this.#conditions) {
      const isTested = contains(a.tables, needs) || contains(b.tables, needs);
      if (contains(tables, needs) && !isTested) due.push(expr);
    }
    const conditions = outerJoin ? outerJoin.conditions : due;
    const isProduct = conditions.length === 0 && !outerJoin && !((a.lateral | b.lateral) & tables);
    if (isProduct && this.#isLinked(a.tables) && this.#isLinked(b.tables)) return;

    const split: Split = {
      sides: outerJoin && a.tables & outerJoin.right ? [b, a] : [a, b],
      outerJoin,
      conditions,
      after: outerJoin ? due : [],
    };
    const relation = this.#relations.get(tables) ??
      {
        tables,
        lateral: (a.lateral | b.lateral) & ~tables,
        slots: [...a.slots, ...b.slots],
        rows: this.#rowsOf(split),
        candidates: [],
        splits: [],
      };

    const found = this.#candidatesOf(split, relation.rows);
    relation.splits.push(split);
    relation.candidates = this.context.search.prune(relation.candidates.concat(found));
    if (relation.candidates.length > 0) this.#relations.set(tables, relation);
  }

  /** Whether both sides of an equality are known to equal a constant. */
  #isImplied(condition: Expr): boolean {
    return comparisons(condition).some(({ operator, left }) =>
      operator === "=" && this.context.search.values.classOf(left).constant
    );
  }

  /**
   * The conditions that PostgreSQL tests. Before version 16, an outer join keeps the implied ones.
   */
  #testedOf({ outerJoin, conditions }: Split): Expr[] {
    const keepsAll = outerJoin && this.context.search.planner.backend.version < 16;
    return keepsAll ? conditions : conditions.filter((one) => !this.#isImplied(one));
  }

  #rowsOf(split: Split): number {
    const { guesses } = this.context;
    const { sides: [a, b], outerJoin, after } = split;

    // A foreign key tells the size of a join, unless another outer join may make its columns NULL.
    const nullable = this.#outerJoins.reduce(
      (set, other) => other === outerJoin ? set : set | other.right,
      0,
    );
    let share = 1;
    const others: Expr[] = [];
    for (const condition of this.#testedOf(split)) {
      const isDelayed = outerJoin && this.#tablesOf(condition) & nullable;
      const referred = isDelayed ? undefined : guesses.referredRows(condition);
      if (referred) share /= referred;
      else if (!this.#isImplied(condition)) others.push(condition);
    }

    const matched = a.rows * b.rows * share * guesses.share(others);
    const kept = outerJoin ? Math.max(a.rows, outerJoin.type === "full" ? b.rows : 0) : 0;
    return wholeRows(Math.max(matched, kept) * guesses.share(after));
  }

  /**
   * The ways to join two sets. The set `bound` is already restricted to the matches of an outer
   * row.
   */
  #candidatesOf(split: Split, rows: number, bound?: Relation): Candidate[] {
    const { sides: [a, b], outerJoin, conditions, after } = split;
    const tested = this.#testedOf(split);
    const share = this.context.guesses.share(tested.filter((one) => !this.#isImplied(one)));

    const methodsFrom = (outer: Relation, inner: Relation): Candidate[] => {
      const { keys, probes, rest } = hashKeys(tested, inner.slots);
      const type = joinTypeOf(outerJoin, inner);
      const isUnique = this.#isKeyOf(this.#leaves[Math.log2(inner.tables)], keys);
      const pairing = { type, conditions, keys, probes, rest, share, rows, isUnique };
      return this.#methods(pairing, outer, inner, inner === bound);
    };
    return methodsFrom(a, b).concat(methodsFrom(b, a)).map((one): Candidate => ({
      startup: one.startup,
      total: one.total,
      setup: one.setup ?? 0,
      rows: one.rows,
      order: this.#isUseful(one.order, a.tables | b.tables) ? one.order : [],
      build: () => this.context.filter(one.build(), after),
    }));
  }

  /** Whether a table, or a subquery, has at most one row for each value of `keys`. */
  #isKeyOf(plan: Plan | undefined, keys: Expr[]): boolean {
    if (!plan) return false;
    const positions = keys.map((key) => key.kind === "slot" ? plan.slots.indexOf(key.slot) : -1);
    switch (plan.kind) {
      case "filter":
        return this.#isKeyOf(plan.inputs[0], keys);
      case "limit":
        return this.#isKeyOf(this.#policiesOf(plan), keys);
      case "project":
        return this.#isKeyOf(plan.inputs[0], positions.flatMap((i) => plan.exprs[i] ?? []));
      case "aggregate":
        return plan.sets.length === 1 && plan.sets[0]!.every((i) => positions.includes(i));
      default:
        return this.context.tableOf(plan)?.isKey(keys) ?? false;
    }
  }

  /** The filter under a table's barrier, if a policy in the join may fail for some rows. */
  #policiesOf(leaf: Plan | undefined): Of<Plan, "filter"> | undefined {
    const mayFail = (other: Plan) => policiesOf(other)?.conditions.some(isPolicyWithValue);
    return leaf && this.#leaves.some(mayFail) ? policiesOf(leaf) : undefined;
  }

  /** The table that a set consists of, also under a volatile condition or a policy. */
  #tableIn({ tables }: Relation): SmallTable | undefined {
    const given = this.#leaves[Math.log2(tables)];
    const leaf = this.#policiesOf(given) ?? given;
    const scan = leaf?.kind === "filter" && !leaf.isGate ? leaf.inputs[0] : leaf;
    return scan && this.context.tableOf(scan);
  }

  #methods(pairing: Pairing, outer: Relation, inner: Relation, isBound: boolean): Candidate[] {
    const { search, guesses } = this.context;
    const [bestOuter, bestInner] = [cheapest(outer.candidates), cheapest(inner.candidates)];
    const hasKeys = pairing.keys.length > 0;
    const mayLoop = pairing.type === "inner" || pairing.type === "left";
    if (outer.lateral & inner.tables) return [];
    if (inner.lateral & outer.tables) {
      return mayLoop
        ? outer.candidates.map((one) => nestedLoop(pairing, one, bestInner, "plain"))
        : [];
    }

    const mayMerge = hasKeys && (pairing.type !== "full" || pairing.rest.length === 0) &&
      !pairing.keys.some((key) => search.values.classOf(key).constant);
    const lookups = mayLoop && mayMerge && !isBound ? this.#lookups(pairing, inner) : [];
    const isIndexed = this.#tableIn(inner) !== undefined;
    const misses = lookups.length > 0 ? this.#cacheMisses(pairing, outer) : 1;

    const found = mayMerge ? [mergeJoin(search, pairing, bestOuter, bestInner)] : [];
    for (const one of outer.candidates) {
      if (mayLoop) {
        found.push(nestedLoop(pairing, one, bestInner, "plain"));
        for (const lookup of lookups) {
          found.push(nestedLoop(pairing, one, lookup, { isIndexed }));
          if (isIndexed && misses < 1) {
            found.push(nestedLoop(pairing, one, lookup, { isIndexed: false, misses }));
          }
        }
        found.push(nestedLoop(pairing, one, bestInner, "stored"));
      }
      const [like] = search.values.essential(one.order);
      if (!mayMerge || !search.values.satisfies(one.order, mergeOrder(pairing.probes, like))) {
        continue;
      }
      const inners = inner.candidates.filter(({ order }) =>
        search.values.satisfies(order, mergeOrder(pairing.keys, like))
      );
      found.push(
        ...[bestInner, ...inners].map((other) => mergeJoin(search, pairing, one, other, like)),
      );
    }

    if (!hasKeys) return found;
    const quickest = outer.candidates.reduce((best, one) =>
      one.startup < best.startup ? one : best
    );
    return found.concat(
      [...new Set([quickest, bestOuter])].map((one) => hashJoin(guesses, pairing, one, bestInner)),
    );
  }

  /** The share of outer rows whose keys no earlier row had. */
  #cacheMisses({ probes }: Pairing, outer: Relation): number {
    const { guesses } = this.context;
    if (probes.some((probe) => guesses.isUnknown(probe))) return 1;
    return guesses.groupCount(probes, outer.rows) / outer.rows;
  }

  /** The ways to find the matches of one outer row, starting from an index. */
  #lookups(pairing: Pairing, inner: Relation): Candidate[] {
    const read = pairing.conditions.reduce((set, one) => set | this.#tablesOf(one), 0);
    const start = this.#relations.get(read & inner.tables);
    const table = start && this.#tableIn(start);
    if (!table || (start !== inner && pairing.type !== "left")) return [];

    const sources = pairing.probes.map((probe) =>
      this.#relations.get(this.#tablesOf(probe))?.rows ?? 1
    );
    const loops = Math.min(...sources);
    const links = pairing.conditions.map((one) =>
      this.#links.findIndex(({ expr }) => expr === one)
    );

    return getOrInsert(this.#knownLookups, `${inner.tables} ${loops} ${links}`, () => {
      if (start !== inner) return this.#joinedLookups(pairing, inner, start);

      const at = Math.log2(inner.tables);
      const [leaf, { tested, all }] = [this.#leaves[at]!, this.#local[at]!];
      const { conditions } = pairing;
      const find = (own: Expr[]) =>
        table.candidates([...own, ...all, ...conditions], undefined, loops, conditions)
          .map((one) => ({
            ...one,
            build: () => one.buildFor([...own, ...tested, ...conditions]),
          }));
      if (leaf.kind === "filter") return this.context.filtered(leaf.conditions, find)!;

      const policies = this.#policiesOf(leaf);
      if (!policies) return find([]);

      // Only conditions that can reveal nothing may see the rows that policies hide.
      if (pushThrough(leaf, [...tested, ...conditions]).kept.length > 0) return [];
      return this.context.filtered(policies.conditions, find)!
        .map((one) => ({ ...one, build: () => ({ ...leaf, inputs: [one.build()] }) }));
    });
  }

  /** Like `#lookups()` for several tables: the others are joined to what is found in `start`. */
  #joinedLookups(pairing: Pairing, inner: Relation, start: Relation): Candidate[] {
    const found = inner.splits.flatMap((split) => {
      const side = split.sides.find(({ tables }) => tables & start.tables)!;
      const isPreserved = !split.outerJoin ||
        (split.outerJoin.type === "left" && side === split.sides[0]);
      const candidates = isPreserved ? this.#lookups(pairing, side) : [];
      if (candidates.length === 0) return [];

      const bound = { ...side, candidates, rows: candidates[0]!.rows };
      const [a, b] = split.sides;
      const restricted: Split = { ...split, sides: a === side ? [bound, b] : [a, bound] };
      return this.#candidatesOf(restricted, Math.min(inner.rows, this.#rowsOf(restricted)), bound);
    });
    return this.context.search.prune(found);
  }
}
