import type { Index, Table } from "../catalog/objects.ts";
import type { Accumulator, Implementation } from "../functions/mod.ts";
import type { Direction, Frame, Locking, Of, Optional } from "../syntax/ast.ts";
import type { Field, Value } from "../types/mod.ts";
import { contains, type Expr, type Slot } from "./expr.ts";

export interface SortKey extends Direction {
  expr: Expr;
}

export interface AggregateCall {
  name: string;
  slot: Slot;
  create(): Accumulator;
  strict: boolean;
  args: Expr[];
  directArgs: Expr[];
  distinct: boolean;
  order: SortKey[];
  filter: Expr | undefined;
}

/** In a RANGE frame, `locate` compares a key with the current row's key moved by the offset. */
export type WindowBound =
  & { side: number }
  & Optional<{ offset: Expr; locate(key: Value, current: Value, offset: Value): number }>;
export interface WindowFrame extends Pick<Frame, "unit" | "exclude"> {
  start: WindowBound;
  end: WindowBound;
}
/** A window function, or with `create` an aggregate over a frame. */
export type WindowCall = Pick<AggregateCall, "name" | "slot" | "strict" | "args" | "filter"> & {
  create: (() => Accumulator) | undefined;
  frame: WindowFrame;
};
export interface WindowGroup {
  partition: SortKey[];
  order: SortKey[];
  calls: WindowCall[];
}

/** A call of a set-returning function. With `expand`, the fields of each value go to the slots. */
export interface SetCall {
  name: string;
  run: Implementation<Iterable<Value>>;
  strict: boolean;
  volatile: boolean;
  /** Whether it only passes on its argument, which is the call of a function without a set. */
  isScalar?: boolean;
  args: Expr[];
  slots: number[];
  expand?: readonly Field[] | undefined;
}

/** In an index range, the key NULL: as a value it finds NULLs, and as an upper bound it ends before them. */
export const NULL_KEY: Value = Object.freeze({});

/** Values for the leading keys of an index, and inclusive bounds or a list for the next key. */
export type IndexRange =
  & { index: Index; conditions: Expr[]; equal: Expr[] }
  & Optional<{ lower: Expr; upper: Expr; anyOf: Expr; contains: Expr; backward: boolean }>;

/** The rows of a system relation that have a value, or any of a list, in an indexed column. */
export interface KeyLookup {
  column: number;
  condition: Expr;
  value: Expr;
  isList: boolean;
}

/** The change to make for an input row. `values` has the new value of each assigned column. */
export interface Action {
  kind: "insert" | "update" | "delete" | "nothing";
  when?: Expr | undefined;
  values: Map<number, Expr>;
  /** Fails for a new row that a view does not allow. It reads that row from the node's slots. */
  check?: Expr | undefined;
  /** Like `check` for the policies, which come before the constraints of the table. */
  policy?: Expr | undefined;
}
export interface Conflict {
  /** The OIDs of indexes; without a conflict target, every unique index counts. */
  arbiters: number[] | undefined;
  excluded: number[];
  update: Action | undefined;
}

/** The slots that tell RETURNING what happened to a row. Each row has its columns and then its tuple, or NULLs. */
export interface Outcome {
  /** INSERT, UPDATE or DELETE. */
  action: number;
  old: number[];
  new: number[];
}

export function outcomeSlots(outcome: Outcome | undefined): number[] {
  return outcome ? [outcome.action, ...outcome.old, ...outcome.new] : [];
}

/** How to test a newer version of a scanned row: fill the scan's `slots`, and see if `plan` has a row. */
export interface Recheck {
  slots: number[];
  plan: Plan;
}

/** How a scan finds rows that may meet its conditions: by one of these members, or else by reading all. */
export interface ScanPath {
  range?: IndexRange;
  /** The rows in any of the ranges, one for each arm of an OR. */
  union?: { condition: Expr; ranges: IndexRange[] };
  lookup?: KeyLookup;
}

/**
 * The order in which PostgreSQL would meet the rows: that of their versions, of the versions that its indexes
 * point to, or of an index.
 */
export type ScanOrder = { by: "position" | "root" } | {
  by: "index";
  index: Index;
  backward: boolean;
};

/** The conditions by which a scan skips rows, unless it reads the whole table. */
export function pathConditions({ range, union, lookup }: ScanPath): Expr[] | undefined {
  const condition = (union ?? lookup)?.condition;
  return condition ? [condition] : range?.conditions;
}

/** Marks the union that reads a partitioned table. It has no inputs until the planner has chosen them. */
export interface Partitions {
  table: Table;
  /** The partition that each input reads. */
  members: readonly Table[];
  /** Whether the statement sees a table as a partition, which it may not while that is being detached. */
  isAttached(partition: Table): boolean;
  /** A new scan of a partition, and the union's columns over its slots. */
  scanOf(partition: Table): { plan: Plan; columns: Expr[] };
  /** Finds the partitions that matter to one run by the values of `args`, which may be unknown. */
  selection?: { args: Expr[]; select(values: readonly (Value | undefined)[]): Table[] };
  /** The order of the rows, which each input has too. Unless the inputs are merged, they take turns. */
  order?: { keys: SortKey[]; merges: boolean };
}

export type JoinType = "inner" | "left" | "semi" | "anti";

/** A node fills its `slots` for each row that it produces. */
export type Plan =
  & {
    inputs: Plan[];
    slots: number[];
    /**
     * For EXPLAIN, the name that the statement has for the relation that the node reads or changes.
     */
    alias?: string | undefined;
  }
  & (
    // One slot for each column, then one for the tuple.
    | { kind: "scan"; table: Table; order?: ScanOrder | undefined } & ScanPath
    | { kind: "values"; rows: Expr[][] }
    // The first slot is the ordinality.
    | { kind: "functions"; calls: SetCall[]; inSelectList?: boolean }
    // A gate tests its conditions once, before it opens its input.
    | { kind: "filter"; conditions: Expr[]; isGate?: boolean }
    // With `isEarly`, it stays below the joins above it.
    | { kind: "project"; exprs: Expr[]; keepsInput?: boolean; isEarly?: boolean }
    // Opens its second input for each row of the first. `isOfList` marks a comma in FROM.
    | { kind: "join"; type: JoinType; conditions: Expr[]; isOfList?: boolean }
    // Its first input ascends by the probes, and its second by the keys.
    | { kind: "mergeJoin"; type: JoinType; conditions: Expr[]; keys: Expr[]; probes: Expr[] }
    // With `dropsOuter`, only its second input keeps the rows without a match.
    | { kind: "fullJoin"; conditions: Expr[]; keys: Expr[]; probes: Expr[] }
      & Optional<{ buckets: number; dropsOuter: boolean }>
    // Stores its input once and produces the rows whose keys equal the probes. With `buckets`, they
    // come in the order of such a table of PostgreSQL.
    | { kind: "hash"; keys: Expr[]; probes: Expr[]; buckets?: number | undefined }
      // Such a table, if empty, keeps the outer side of its join from running again.
      & Optional<{ isBuiltFirst: boolean }>
    // Slots for the keys, for the calls, then one for the index of the grouping set.
    | {
      kind: "aggregate";
      sorted?: boolean;
      /** If set, the groups come in the order of a hash table of PostgreSQL that is made for so many. */
      expectedGroups?: number;
      keys: Expr[];
      sets: number[][];
      /** Whether GROUP BY has several sets, or only the empty one. */
      hasGroupingSets?: boolean;
      calls: AggregateCall[];
    }
    | { kind: "window" } & WindowGroup
    // `bound` has the count and the offset of a limit above it.
    | { kind: "sort"; keys: SortKey[]; bound?: Expr[]; stable?: boolean }
    | { kind: "distinct"; sorted?: boolean; expectedGroups?: number; keys: Expr[] }
    | { kind: "limit"; count: Expr; offset: Expr; ties: SortKey[] | undefined }
    | { kind: "lock"; table: Table; tuple: Expr; locking: Locking; recheck?: Recheck | undefined }
    | { kind: "union" | "intersect" | "except"; all: boolean; columns: Expr[][] }
      & Optional<{ partitions: Partitions; expectedGroups: number }>
    // The last slot holds the working table.
    | { kind: "recursive"; all: boolean; columns: Expr[][] }
    // The inputs are the body and the common table, whose rows the slot holds.
    | { kind: "with"; columns: Expr[]; writes: boolean; mayInline?: boolean }
      & Optional<{ isNotMaterialized: boolean }>
    | { kind: "cteScan"; name: string; source: Slot }
    // Its slots have the old row while the actions are evaluated, and then the row for RETURNING.
    | { kind: "modify"; table: Table; actions: Action[]; merge: boolean }
      & Optional<{ tuple: Expr; conflict: Conflict; recheck: Recheck; outcome: Outcome }>
      // PostgreSQL also plans the policies for the actions that a MERGE does not have.
      & Optional<{ unusedChecks: Expr[] }>
  );

/** The union of the scans of a table's partitions. */
export type PartitionScan = Of<Plan, "union"> & { partitions: Partitions };

export function isPartitionScan(plan: Plan): plan is PartitionScan {
  return plan.kind === "union" && plan.partitions !== undefined;
}

export const SINGLE_ROW: Plan = { kind: "values", inputs: [], slots: [], rows: [[]] };

export function filter(input: Plan, conditions: Expr[]): Plan {
  return conditions.length === 0
    ? input
    : { kind: "filter", inputs: [input], slots: [], conditions };
}

export function gate(input: Plan, conditions: Expr[]): Plan {
  return conditions.length === 0
    ? input
    : { kind: "filter", inputs: [input], slots: [], conditions, isGate: true };
}

export function join(
  type: JoinType,
  left: Plan,
  right: Plan,
  conditions: Expr[] = [],
): Of<Plan, "join"> {
  return { kind: "join", type, inputs: [left, right], slots: [], conditions };
}

export function sort(input: Plan, keys: SortKey[]): Plan {
  return keys.length === 0 ? input : { kind: "sort", inputs: [input], slots: [], keys };
}

/** Stores the rows of a plan, so that it runs only once. */
export function materialize(input: Plan): Of<Plan, "hash"> {
  return { kind: "hash", inputs: [input], slots: [], keys: [], probes: [] };
}

/** Whether it is a limit without a count or an offset, which keeps conditions away from hidden rows. */
export function isSecurityBarrier(plan: Plan): boolean {
  return plan.kind === "limit" &&
    [plan.count, plan.offset].every((one) => one.kind === "const" && one.value === null);
}

/** The keys that tell groups apart. The rest, which follow them, depend on a primary key. */
export function groupingKeys({ keys, sets }: Of<Plan, "aggregate">): Expr[] {
  return keys.slice(0, new Set(sets.flat()).size);
}

export function keyExprs(keys: readonly SortKey[]): Expr[] {
  return keys.map(({ expr }) => expr);
}

function listExpressions(plan: Plan): (Expr | undefined)[] {
  switch (plan.kind) {
    case "scan":
      if (plan.lookup) return [plan.lookup.value];
      return (plan.range ? [plan.range] : plan.union?.ranges ?? []).flatMap((range) => [
        ...range.equal,
        range.lower,
        range.upper,
        range.anyOf,
        range.contains,
      ]);
    case "values":
      return plan.rows.flat();
    case "functions":
      return plan.calls.flatMap(({ args }) => args);
    case "filter":
    case "join":
      return plan.conditions;
    case "project":
      return plan.exprs;
    case "mergeJoin":
    case "fullJoin":
      return [...plan.conditions, ...plan.keys, ...plan.probes];
    case "hash":
      return [...plan.keys, ...plan.probes];
    case "aggregate":
      return [
        ...plan.keys,
        ...plan.calls.flatMap((
          one,
        ) => [...one.args, ...one.directArgs, ...keyExprs(one.order), one.filter]),
      ];
    case "window":
      return [
        ...keyExprs([...plan.partition, ...plan.order]),
        ...plan.calls.flatMap((
          { args, filter, frame },
        ) => [...args, filter, frame.start.offset, frame.end.offset]),
      ];
    case "sort":
      return keyExprs(plan.keys);
    case "distinct":
      return plan.keys;
    case "limit":
      return [plan.count, plan.offset];
    case "lock":
      return [plan.tuple];
    case "cteScan":
      return [plan.source];
    case "modify":
      return [
        plan.tuple,
        ...[...plan.actions, plan.conflict?.update].flatMap((action) =>
          action ? [action.when, action.policy, action.check, ...action.values.values()] : []
        ),
      ];
    case "union":
      return plan.columns.flat().concat(plan.partitions?.selection?.args ?? []);
    default:
      return plan.columns.flat();
  }
}

/** The expressions that a node itself evaluates. */
export function expressionsOf(plan: Plan): Expr[] {
  return listExpressions(plan).filter((expr) => expr !== undefined);
}

const REPLACES_ROW = new Set(["project", "aggregate", "union", "intersect", "except", "recursive"]);

/** The slots that make up a row of the plan. */
export function outputsOf(plan: Plan): number[] {
  if (plan.kind === "with") return outputsOf(plan.inputs[0]!);
  return REPLACES_ROW.has(plan.kind) && !(plan.kind === "project" && plan.keepsInput)
    ? plan.slots
    : plan.inputs.flatMap(outputsOf).concat(plan.slots);
}

/** The slots that hold values for the current row of a plan: its outputs, and what they were projected from. */
export function slotsWithin(plan: Plan): number[] {
  if (plan.kind === "with") return slotsWithin(plan.inputs[0]!);
  if (plan.kind !== "project" && REPLACES_ROW.has(plan.kind)) return plan.slots;
  return plan.inputs.flatMap(slotsWithin).concat(plan.slots);
}

/** The slots that plans and expressions read and those that they fill, subqueries included. */
export class SlotUsage {
  readonly read: Slot[] = [];
  readonly commonTables: number[] = [];
  readonly #filled = new Set<number>();

  add(node: Plan | Expr): this {
    if ("inputs" in node) {
      if (node.kind === "cteScan") this.commonTables.push(node.source.slot);
      for (const slot of node.slots) this.#filled.add(slot);
      if (node.kind === "modify") {
        outcomeSlots(node.outcome).forEach((slot) => this.#filled.add(slot));
      }
      for (const input of node.inputs) this.add(input);
      for (const expr of expressionsOf(node)) this.add(expr);
      return this;
    }
    if (node.kind === "slot") this.read.push(node);
    else if (node.kind === "let") this.#filled.add(node.slot);
    else if (node.kind === "subquery") this.add(node.plan);
    for (const arg of node.args) this.add(arg);
    return this;
  }

  get free(): Slot[] {
    return this.read.filter(({ slot }) => !this.#filled.has(slot));
  }
}

/** The references to slots that something outside of `node` fills. */
export function freeReferences(node: Plan | Expr): Slot[] {
  return new SlotUsage().add(node).free;
}

export function freeSlots(node: Plan | Expr): number[] {
  return [...new Set(freeReferences(node).map(({ slot }) => slot))];
}

/** The free slots that hold columns, as opposed to common tables. */
export function outerSlots(node: Plan | Expr): number[] {
  const usage = new SlotUsage().add(node);
  return usage.free.map(({ slot }) => slot).filter((slot) => !usage.commonTables.includes(slot));
}

/** Whether a plan reads columns of the rows around it. */
export function isCorrelated(plan: Plan): boolean {
  return outerSlots(plan).length > 0;
}

export function isVolatile(node: Plan | Expr): boolean {
  if (!("inputs" in node)) {
    return contains(
      node,
      (expr) =>
        expr.kind === "call"
          ? expr.volatility === "volatile"
          : expr.kind === "subquery" && isVolatile(expr.plan),
    );
  }
  if (node.kind === "functions" && node.calls.some((one) => one.volatile)) return true;
  return node.inputs.some(isVolatile) || expressionsOf(node).some(isVolatile);
}
