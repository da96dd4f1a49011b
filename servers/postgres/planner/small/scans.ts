// How PostgreSQL would read a small table: whole, through an index, or through a bitmap of an index.
import type { Index } from "../../catalog/objects.ts";
import { type Expr, sameExpr } from "../../plan/expr.ts";
import { freeSlots, keyExprs, type Plan, type ScanOrder, type SortKey } from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { usableIndexes } from "../indexes.ts";
import type { Planner } from "../planner.ts";
import { ascending } from "../ordering.ts";
import { type Restriction, restrictions } from "../restrictions.ts";
import { type Candidate, OPERATOR_COST, ROW_COST, type Search, wholeRows } from "./candidates.ts";
import { type CatalogFacts, factsOf } from "./catalog_facts.ts";
import { assumedRows, type Guesses, listLength, operatorCount, TABLE_PAGES } from "./guesses.ts";

type Scan = Of<Plan, "scan">;

const RANDOM_PAGE_COST = 4;
const INDEX_ROW_COST = 0.005;
/** The index of a small table has a page of metadata and one of entries. */
const INDEX_PAGES = 2;
const EMPTY_INDEX_PAGES = 1;
const DESCENT_COST = 50 * OPERATOR_COST;
/** Whether an index is read backward. */
const DIRECTIONS = [false, true];

/** The pages that are read to fetch rows at random, after Mackert and Lohman (1989). */
function pagesFetched(rows: number, pages: number): number {
  return Math.min(pages, Math.ceil(2 * pages * rows / (2 * pages + rows)));
}

function reversed(keys: readonly SortKey[]): SortKey[] {
  return keys.map(({ expr, descending, nullsFirst }) => (
    { expr, descending: !descending, nullsFirst: !nullsFirst }
  ));
}

export interface ScanCandidate extends Candidate {
  /** The conditions that an index answers. */
  indexed: readonly Expr[];
  /** Like `build()`, with other conditions than those of the model. */
  buildFor(conditions: Expr[]): Plan;
}

/** An index as PostgreSQL sees it. */
interface ModeledIndex {
  /** Absent for a catalog, whose rows the engine finds in other ways. */
  stored?: Index;
  keys: SortKey[];
  isUnique: boolean;
  pages: number;
}

/** The use of one index. `loops` is the number of runs that share its pages. */
interface IndexUse {
  index: ModeledIndex;
  /** For each key, the restrictions on it. */
  matched: Restriction[][];
  loops: number;
}

export class SmallTable {
  readonly rows: number;
  /** The share of its rows that meet its own conditions. */
  share = 1;
  readonly #facts: CatalogFacts | undefined;
  readonly #pages: number;
  readonly #uniqueKeys: Expr[][];

  constructor(
    readonly planner: Planner,
    readonly search: Search,
    readonly guesses: Guesses,
    readonly scan: Scan,
  ) {
    const facts = this.#facts = factsOf(planner.backend.catalog, scan.table);
    this.rows = facts?.rows ?? assumedRows(planner.backend.catalog, scan.table);
    this.#pages = facts?.pages ?? TABLE_PAGES;

    this.#uniqueKeys = this.#indexes([]).filter(({ isUnique }) => isUnique)
      .map(({ keys }) => keyExprs(keys));
    const unique = this.#uniqueKeys.filter((keys) => keys.length === 1).flat();
    const references = planner.backend.catalog.children(scan.table.oid, "constraint")
      .flatMap(({ type, columns }) => type === "foreign" && columns.length === 1 ? columns : []);
    for (const [column, slot] of scan.slots.entries()) {
      const isUnique = unique.some((key) => key.kind === "slot" && key.slot === slot);
      const name = scan.table.columns[column]?.name ?? "";
      guesses.columns.set(slot, {
        source: this,
        isUnique,
        isReference: references.includes(column),
        distinct: facts?.distinct?.[name],
        shares: facts?.shares?.[name],
      });
    }
  }

  /** Whether at most one row has given values for these expressions. */
  isKey(exprs: readonly Expr[]): boolean {
    return this.#uniqueKeys.some((keys) =>
      keys.every((key) => exprs.some((one) => sameExpr(one, key)))
    );
  }

  /**
   * The ways to read the rows that meet the conditions. `isUseful` tells which orders may save a sort.
   * With `links`, only those that look up one of these conditions on outer rows, `loops` times.
   */
  candidates(
    conditions: Expr[],
    isUseful: (order: SortKey[]) => boolean = () => false,
    loops = 1,
    links?: Expr[],
  ): ScanCandidate[] {
    const rowsWith = (some: Expr[]) =>
      wholeRows(this.rows * this.guesses.lookupShare(some, this.scan.slots));
    const rows = rowsWith(conditions);
    if (!links) this.share = rows / this.rows;
    const rowCost = ROW_COST + OPERATOR_COST * operatorCount(conditions);
    const candidate = (
      costs: [number, number],
      how: ScanOrder | undefined,
      indexed: Expr[] = [],
      order: SortKey[] = [],
    ): ScanCandidate => {
      const buildFor = (all: Expr[]): Plan => {
        const plan = this.planner.scan(this.scan, all, this.#facts ? undefined : how);
        return this.#facts && order.length > 0
          ? { kind: "sort", inputs: [plan], slots: [], keys: order, stable: true }
          : plan;
      };
      const [startup, total] = costs;
      return { startup, total, rows, order, indexed, buildFor, build: () => buildFor(conditions) };
    };

    const found = [candidate([0, this.#pages + this.rows * rowCost], { by: "position" })];
    const bitmaps: ScanCandidate[] = [];
    for (const use of this.#uses(conditions, loops)) {
      const isMatched = use.matched.some((some) => some.length > 0);
      const orders = DIRECTIONS.map((backward) => {
        const keys = backward ? reversed(use.index.keys) : use.index.keys;
        return isUseful(keys) ? keys : [];
      });
      const { stored } = use.index;
      if (!isMatched && !stored?.where && orders.every((order) => order.length === 0)) continue;

      const indexed = [...new Set(use.matched.flat().map(({ condition }) => condition))];
      const fetched = rowsWith(indexed);
      const [startup, indexCost] = this.#indexCosts(use);

      const heapCost = pagesFetched(fetched * loops, this.#pages) * RANDOM_PAGE_COST / loops +
        fetched * (rowCost - OPERATOR_COST * operatorCount(indexed));
      for (const backward of DIRECTIONS) {
        const order = orders[Number(backward)]!;
        if (order.length === 0 && (backward || (indexed.length === 0 && !stored?.where))) {
          continue;
        }
        const how = stored && { by: "index", index: stored, backward } as const;
        found.push(candidate([startup, indexCost + heapCost], how, indexed, order));
      }
      if (indexed.length > 0) {
        bitmaps.push(
          candidate(this.#bitmapCosts(indexCost, fetched, rowCost, loops), { by: "root" }, indexed),
        );
      }
    }

    for (const condition of conditions) {
      const indexCost = this.#disjunctionCost(condition, loops);
      if (indexCost === Infinity) continue;
      const fetched = rowsWith([condition]);
      bitmaps.push(
        candidate(this.#bitmapCosts(indexCost, fetched, rowCost, loops), { by: "root" }, [
          condition,
        ]),
      );
    }
    const isWanted = ({ indexed }: ScanCandidate) =>
      links?.some((one) => indexed.includes(one)) ?? true;
    return this.search.prune([...found, ...bitmaps].filter(isWanted)) as ScanCandidate[];
  }

  /** The B-trees that have all rows that meet the conditions. */
  #indexes(conditions: Expr[]): ModeledIndex[] {
    if (this.#facts) {
      return this.#facts.indexes.map(({ columns, pages, unique = true }) => (
        { keys: ascending(columns.map((name) => this.#column(name))), isUnique: unique, pages }
      ));
    }
    return usableIndexes(this.planner, this.scan, conditions)
      .filter(({ index }) => index.method === "btree")
      .map(({ index, keys }) => ({
        stored: index,
        keys: keys.map((expr, i) => {
          const { descending, nullsFirst } = index.keys[i]!;
          return { expr, descending, nullsFirst };
        }),
        isUnique: index.unique,
        pages: !this.planner.isKept && this.planner.estimates.isEmpty(this.scan.table)
          ? EMPTY_INDEX_PAGES
          : INDEX_PAGES,
      }));
  }

  #column(name: string): Expr {
    const { table: { columns }, slots } = this.scan;
    const at = columns.findIndex((column) => column.name === name);
    const field = this.planner.backend.catalog.field(columns[at]!);
    return { kind: "slot", slot: slots[at]!, args: [], ...field };
  }

  /** The newest index comes first. */
  #uses(conditions: Expr[], loops: number): IndexUse[] {
    const available = conditions.flatMap((condition) =>
      condition.kind === "call" && condition.id !== "~~" ? restrictions(condition) : []
    ).filter(({ right }) => !freeSlots(right).some((slot) => this.scan.slots.includes(slot)));
    return this.#indexes(conditions).map((index) => {
      const matched = index.keys.map(({ expr }) =>
        available.filter(({ left }) => sameExpr(left, expr))
      );
      return { index, matched, loops };
    }).reverse();
  }

  /** The costs of reading the entries, until the first one and in all. */
  #indexCosts({ index, matched, loops }: IndexUse): [number, number] {
    const isEqual = ({ operator }: Restriction) => operator === "=" || operator === "any";
    const open = matched.findIndex((some) => !some.some(isEqual));
    const bounding = (open < 0 ? matched : matched.slice(0, open + 1)).flat();
    const lists = matched.flat().filter(({ operator }) => operator === "any");
    // Since version 17, one descent serves all the values of a list that are on a page.
    const descents = this.planner.backend.version >= 17
      ? 1
      : lists.reduce((product, { right }) => product * listLength(right), 1);

    const share = this.guesses.lookupShare(
      bounding.map(({ condition }) => condition),
      this.scan.slots,
    );
    const isSingle = index.isUnique && open < 0 && lists.length === 0;
    const entries = isSingle ? 1 : wholeRows(share * this.rows / descents);
    const pagesEach = Math.ceil(entries * index.pages / this.rows);
    const pages = descents * loops > 1
      ? pagesFetched(pagesEach * descents * loops, index.pages) / loops
      : pagesEach;

    const levels = index.pages > INDEX_PAGES ? 2 : 1;
    const descent = Math.ceil(Math.log2(this.rows)) * OPERATOR_COST + levels * DESCENT_COST;
    const entryCost = INDEX_ROW_COST + OPERATOR_COST * matched.flat().length;
    return [descent, pages * RANDOM_PAGE_COST + descents * (descent + entries * entryCost)];
  }

  #bitmapCosts(
    indexCost: number,
    fetched: number,
    rowCost: number,
    loops: number,
  ): [number, number] {
    const pages = Math.ceil(pagesFetched(fetched * loops, this.#pages) / loops);
    const pageCost = RANDOM_PAGE_COST -
      (pages >= 2 ? (RANDOM_PAGE_COST - 1) * Math.sqrt(pages / this.#pages) : 0);
    const startup = indexCost + 0.1 * OPERATOR_COST * fetched;
    return [startup, startup + pages * pageCost + fetched * rowCost];
  }

  /** The cost of a bitmap for each arm of an OR, if all have an index. */
  #disjunctionCost(condition: Expr, loops: number): number {
    if (condition.kind !== "or") return Infinity;
    return condition.args.reduce((sum, arm) => {
      const uses = this.#uses(arm.kind === "and" ? [...arm.args] : [arm], loops)
        .filter(({ matched }) => matched.flat().length > 0);
      return sum + Math.min(...uses.map((use) => this.#indexCosts(use)[1]));
    }, 0);
  }
}
