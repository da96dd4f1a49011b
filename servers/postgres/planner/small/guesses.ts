// What PostgreSQL assumes about a table that has never been analyzed.
import type { Catalog } from "../../catalog/catalog.ts";
import type { Column, Table } from "../../catalog/objects.ts";
import { baseType, comparisons, type Expr, sameExpr, withoutRelabeling } from "../../plan/expr.ts";
import { freeSlots } from "../../plan/plan.ts";
import * as t from "../../types/mod.ts";
import { partition } from "../conditions.ts";
import { wholeRows } from "./candidates.ts";
import { callsVolatile } from "../../plan/observable.ts";

export const TABLE_PAGES = 10;
const DEFAULT_DISTINCT = 200;
const PAGE_BYTES = 8168;
const ROW_OVERHEAD_BYTES = 28;
const USUAL_WIDTH_BYTES = 32;
/** The share of rows for a test that few pass, such as IS NULL or BETWEEN. */
const RARE = 0.005;
/** The share for a bound on one side. */
const OPEN_RANGE = 1 / 3;
/** The guess for the length of a list that is a parameter. */
const LIST_LENGTH = 3;

function widthOf(catalog: Catalog, { type: oid, typmod }: Column): number {
  const type = catalog.type(oid);
  if (type.length > 0) return type.length;
  if (typmod < 0 || type.element) return USUAL_WIDTH_BYTES;

  const longest = type === t.numeric ? 8 + ((typmod - 4 >> 16) + 6 >> 2) * 2 : (typmod - 4) * 4 + 4;
  if (type === t.bpchar || longest <= USUAL_WIDTH_BYTES) return longest;
  return USUAL_WIDTH_BYTES + (Math.min(longest, 1000) - USUAL_WIDTH_BYTES >> 1);
}

/** As many rows as fit ten pages. */
export function assumedRows(catalog: Catalog, { columns }: Table): number {
  const width = columns.reduce((sum, one) => sum + (one.dropped ? 0 : widthOf(catalog, one)), 0);
  return wholeRows(TABLE_PAGES * Math.floor(PAGE_BYTES / (width + ROW_OVERHEAD_BYTES)));
}

export function listLength(list: Expr): number {
  if (list.kind === "const") return (list.value as t.SqlArray | null)?.values.length || 1;
  if (list.kind === "call" && list.cast) return listLength(list.args[0]!);
  if (list.kind !== "call" || list.id !== "array") return LIST_LENGTH;
  return list.args.reduce((sum, item) => sum + (item.type.element ? listLength(item) : 1), 0);
}

/** The default COST of a user's function, in operators. */
export const ROUTINE_COST = 100;

/** The number of operators that the conditions run for a row. */
export function operatorCount(conditions: readonly Expr[]): number {
  return conditions.reduce((sum, given) => {
    const expr = withoutRelabeling(given);
    if (expr.kind !== "call") return sum + operatorCount(expr.args);
    if (expr.routine !== undefined && expr.volatility) {
      return sum + ROUTINE_COST + operatorCount(expr.args);
    }
    if (/ A(?:NY|LL)$/.test(expr.id)) return sum + Math.min(listLength(expr.args[1]!) / 2, 4);
    return sum + Number(!/^(?:IS |not$|array$|default )/.test(expr.id)) + operatorCount(expr.args);
  }, 0);
}

function patternShare(pattern: Expr): number {
  if (pattern.kind !== "const" || typeof pattern.value !== "string") return RARE;
  const rest = pattern.value.replace(/^[^%_]*/, "");
  const prefixShare = rest === pattern.value ? 1 : RARE;
  const share = [...rest.replace(/^[%_]*/, "")]
    .reduce((product, one) => product * (one === "%" ? 5 : one === "_" ? 0.9 : 0.2), 1);
  return Math.max(prefixShare * Math.min(share, 1), 0.0001);
}

/**
 * The share of rows with a value, or with any of a list. PostgreSQL sees the values of parameters; here a value
 * is taken to be asked for as often as it occurs.
 */
function shareOfValues(shares: Record<string, number>, wanted: Expr): number {
  if (wanted.kind === "const") {
    const values = wanted.value instanceof t.SqlArray ? wanted.value.values : [wanted.value];
    return values.reduce((sum: number, value) => sum + (shares[String(value)] ?? 0), 0);
  }
  const count = wanted.type.element ? listLength(wanted) : 1;
  return Object.values(shares).reduce((sum, share) => sum + share * (1 - (1 - share) ** count), 0);
}

/** A table, a function or a subquery. */
export interface Source {
  readonly rows: number;
  /** The share of its rows that meet its own conditions. */
  readonly share: number;
}

export interface ColumnFacts {
  source: Source;
  isUnique: boolean;
  /** Whether it is a foreign key on its own. */
  isReference: boolean;
  /** The operators that compute it, for a function in the select list. */
  operators?: number;
  /** From statistics, which only catalogs have: the number of values, or the share of each. */
  distinct?: number | undefined;
  shares?: Record<string, number> | undefined;
}

function distinctIn({ distinct, isUnique, source }: ColumnFacts): number {
  return distinct ?? (isUnique ? source.rows : Math.min(source.rows, DEFAULT_DISTINCT));
}

/** Shares of rows, from nothing but the types of columns and their keys. */
export class Guesses {
  /** The columns by slot. */
  readonly columns = new Map<number, ColumnFacts>();

  /** Notes the columns of something that has no statistics, only a number of rows. */
  addSource(slots: readonly number[], rows: number, known: Partial<ColumnFacts> = {}): void {
    const facts = { source: { rows, share: 1 }, isUnique: false, isReference: false, ...known };
    for (const slot of slots) this.columns.set(slot, facts);
  }

  /** Notes the columns that a subquery passes on as they are. */
  project(slots: readonly number[], exprs: readonly Expr[]): void {
    for (const [i, expr] of exprs.entries()) {
      const facts = this.columnOf(expr);
      if (facts) this.columns.set(slots[i]!, facts);
    }
  }

  columnOf(expr: Expr): ColumnFacts | undefined {
    const bare = withoutRelabeling(expr);
    return bare.kind === "slot" ? this.columns.get(bare.slot) : undefined;
  }

  distinct(expr: Expr): number {
    const column = this.columnOf(expr);
    if (baseType(expr.type) === t.bool) return 2;
    return column ? distinctIn(column) : DEFAULT_DISTINCT;
  }

  /**
   * Whether the number of an expression's values is only the default, with nothing to derive it
   * from.
   */
  isUnknown(expr: Expr): boolean {
    return this.distinct(expr) === DEFAULT_DISTINCT && !this.columnOf(expr)?.isUnique;
  }

  /** The share of rows that meet all conditions. */
  share(conditions: readonly Expr[]): number {
    if (conditions.length === 0) return 1;

    const bounds = conditions.map((one) =>
      comparisons(one).find(({ left }) => this.columnOf(left))
    );
    const directionOf = (i: number) => bounds[i]?.operator.match(/^([<>])=?$/)?.[1];
    const earlierBounds = (i: number) =>
      bounds.slice(0, i).flatMap((bound, j) =>
        directionOf(i) && directionOf(j) && sameExpr(bounds[i]!.left, bound!.left)
          ? directionOf(j)
          : []
      );
    return conditions.reduce((product, one, i) => {
      // A condition without columns, such as a query builder's `1 = $1`, keeps all rows or needs no plan.
      const isTestedOnce = one.policyLevel === undefined && !callsVolatile(one);
      if (isTestedOnce && freeSlots(one).length === 0) return product;

      // A column's bounds on one side count once, and those on both sides make a narrow range.
      const earlier = earlierBounds(i);
      if (earlier.length === 0) return product * this.#shareOf(one);
      return earlier.includes(directionOf(i)) ? product : product * RARE / OPEN_RANGE;
    }, 1);
  }

  /** The rows of the table that an equality refers to, if it follows a foreign key. */
  referredRows(condition: Expr): number | undefined {
    if (condition.kind !== "call" || condition.id !== "=") return undefined;
    const facts = condition.args.map((arg) => this.columnOf(arg));
    return facts.find((column, i) => column?.isUnique && facts[1 - i]?.isReference)?.source.rows;
  }

  /**
   * The share of a table's rows that one outer row finds, for which its columns are unknown
   * constants.
   */
  lookupShare(conditions: readonly Expr[], slots: readonly number[]): number {
    if (conditions.length === 0) return 1;

    const alone = new Guesses();
    for (const slot of slots) alone.columns.set(slot, this.columns.get(slot)!);
    return alone.share(conditions);
  }

  /** The number of groups that keys form among some rows. */
  groupCount(keys: readonly Expr[], rows: number): number {
    const [flags, exprs] = partition([...keys], ({ type }) => type === t.bool);
    const columns = [...new Set(exprs.flatMap(freeSlots))].flatMap((slot) =>
      this.columns.get(slot) ?? []
    );

    let count = 2 ** flags.length;
    for (const [source, own] of Map.groupBy(columns, ({ source }) => source)) {
      const counts = own.map(distinctIn);
      const most = own.length > 1 ? Math.max(source.rows / 10, ...counts) : source.rows;
      const distinct = Math.min(most, counts.reduce((a, b) => a * b));
      count *= wholeRows(distinct * (1 - (1 - source.share) ** (source.rows / distinct)));
    }
    return wholeRows(Math.min(rows, count));
  }

  /** The share of rows in which a column with statistics is true, or has one of some values. */
  #knownShare(condition: Expr): number | undefined {
    const [left = condition, right] = condition.args;
    const shares = this.columnOf(left)?.shares;
    if (!shares) return undefined;
    if (condition.kind === "slot") return shares.true ?? 0;
    if (condition.kind !== "call" || !right || this.columnOf(right)) return undefined;

    const share = shareOfValues(shares, right);
    if (condition.id === "=" || condition.id === "= ANY") return Math.min(1, share);
    return condition.id === "<>" || condition.id === "<> ALL" ? Math.max(0, 1 - share) : undefined;
  }

  #shareOf(condition: Expr): number {
    const known = this.#knownShare(condition);
    if (known !== undefined) return known;

    const [left, right] = condition.args as [Expr, Expr];
    if (condition.kind === "and") return this.share(condition.args);
    if (condition.kind === "or") {
      return 1 - condition.args.reduce((rest, arm) => rest * (1 - this.#shareOf(arm)), 1);
    }
    if (condition.kind !== "call") return 0.5;

    const equal = () => {
      const columns = condition.args.filter((arg) => this.columnOf(arg));
      return 1 / Math.max(...(columns[0] ? columns : [left]).map((arg) => this.distinct(arg)));
    };
    switch (condition.id) {
      case "=":
        return equal();
      case "IS DISTINCT":
      case "<>":
        return 1 - equal();
      case "= ANY":
        return Math.min(1, listLength(right) * equal());
      case "<> ALL":
        return Math.max(0, 1 - listLength(right) * equal());
      case "not":
        return 1 - this.#shareOf(left);
      case "IS NULL":
        return RARE;
      case "IS NOT NULL":
        return 1 - RARE;
      case "~~":
      case "~~*":
        return patternShare(right);
      default:
        return /^IS /.test(condition.id)
          ? 0.5
          : /^(?:@>|<@|&&)$/.test(condition.id)
          ? 0.01
          : OPEN_RANGE;
    }
  }
}
