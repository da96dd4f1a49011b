// Operators that produce rows from tables, indexes and functions.
import { familyOf } from "../planner/expr.ts";
import type { IndexRange, Plan, SetCall } from "../planner/plan.ts";
import { SqlError } from "../sql_error.ts";
import { collect, type Probe, scan } from "../storage/btree.ts";
import { heapOf, type IndexEntry, type Tuple } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import type { SqlArray, SqlRow, Value } from "../types/mod.ts";
import type { Compiler } from "./compiler.ts";
import { type IndexAccess, indexAccess } from "./indexes.ts";
import {
  executionOf,
  firstOccurrence,
  generated,
  load,
  type Operator,
  type Registers,
  type Row,
  rowHasher,
} from "./runtime.ts";
import { systemRows } from "./system_rows.ts";

type TupleSource = (r: Registers) => () => Tuple | undefined;

function fromList(tuples: readonly Tuple[]): () => Tuple | undefined {
  let index = 0;
  return () => tuples[index++];
}

function boundedProbe(
  access: IndexAccess,
  prefix: Row,
  lower: Value | undefined,
  upper: Value | undefined,
): Probe<IndexEntry> {
  const leading = access.probe(prefix);
  if (lower === undefined && upper === undefined) return leading;
  const compare = familyOf(access.keys[prefix.length]!.type).compare!;
  return (entry) => {
    const value = entry.key[prefix.length] as Value;
    return leading(entry) ||
      (value === null || (upper !== undefined && compare(value, upper) > 0)
        ? 1
        : lower !== undefined && compare(value, lower) < 0
        ? -1
        : 0);
  };
}

function indexSource(c: Compiler, range: IndexRange): TupleSource {
  const access = indexAccess(c.backend, range.index);
  const prefixOf = c.row(range.equal);
  const [lowerOf, upperOf, listOf] = [range.lower, range.upper, range.anyOf].map((expr) =>
    expr && c.expr(expr)
  );
  const noted = (probe: Probe<IndexEntry>) => {
    c.backend.transaction.footprint?.read(access, probe);
    return probe;
  };
  return (r) => {
    const tree = executionOf(r).snapshot.tree(access);
    const prefix = prefixOf(r), lower = lowerOf?.(r), upper = upperOf?.(r), list = listOf?.(r);
    if (prefix.includes(null) || lower === null || upper === null || list === null) {
      return fromList([]);
    }
    if (list === undefined) {
      const next = scan(tree, noted(boundedProbe(access, prefix, lower, upper)), range.backward);
      return () => next()?.tuple;
    }
    const keys = (list as SqlArray).values.filter((value) => value !== null).map((
      value,
    ) => [...prefix, value]).filter(
      firstOccurrence(rowHasher(access.keys.slice(0, prefix.length + 1))),
    );
    return fromList(
      keys.flatMap((key) => collect(tree, noted(access.probe(key)))).map(({ tuple }) => tuple).sort(
        (a, b) => a.position - b.position,
      ),
    );
  };
}

function tupleSource(c: Compiler, plan: Of<Plan, "scan">): TupleSource {
  const { table, range } = plan;
  if (table.unpopulated) {
    throw new SqlError("55000", `materialized view "${table.name}" has not been populated`, {
      hint: "Use the REFRESH MATERIALIZED VIEW command.",
    });
  }
  if (range) return indexSource(c, range);
  const computed = systemRows(c.backend, table);
  if (computed) {
    const tuplesOf = c.memoized(
      plan,
      () => computed().map((values) => ({ position: 0, rowId: 0, values })),
    );
    return (r) => fromList(tuplesOf(r));
  }
  const heap = heapOf(table.oid);
  return (r) => {
    c.backend.transaction.footprint?.read(heap);
    return scan(executionOf(r).snapshot.tree(heap));
  };
}

export function tableScan(c: Compiler, plan: Of<Plan, "scan">): Operator {
  const { backend } = c;
  const open = tupleSource(c, plan);
  const columns = [...plan.table.columns.keys()].filter((i) => c.isRead(plan.slots[i]!));
  const slots = columns.map((i) => plan.slots[i]!);
  const tupleSlot = plan.slots.at(-1)!;
  return (r) => {
    const next = open(r);
    return () => {
      const tuple = next();
      if (!tuple) return false;
      backend.tick();
      const { values } = r[tupleSlot] = tuple;
      for (let i = 0; i < slots.length; i++) r[slots[i]!] = values[columns[i]!]!;
      return true;
    };
  };
}

function outputRow({ expand }: SetCall, value: Value): Row {
  if (!expand || value === null) return [value];
  const { fields, values } = value as SqlRow;
  if (
    fields === expand ||
    (fields.length === expand.length &&
      fields.every(({ type }, i) => type.oid === expand[i]!.type.oid))
  ) return values;
  throw new SqlError("42804", "function return row and query-specified return row do not match");
}

export function functionScan(
  c: Compiler,
  { calls, inputs, slots }: Of<Plan, "functions">,
): Operator {
  const open = c.plan(inputs[0]!);
  const starters = calls.map(({ args, run, strict }) => {
    const argsOf = c.row(args);
    return (r: Registers) => {
      const values = argsOf(r);
      return (strict && values.includes(null) ? [] : run(...values))[Symbol.iterator]();
    };
  });
  return generated(function* (r) {
    for (const next = open(r); next();) {
      const iterators = starters.map((start) => start(r));
      for (let ordinality = 1;; ordinality++) {
        const steps = iterators.map((iterator) => iterator.next());
        if (steps.every(({ done }) => done)) break;
        c.backend.tick();
        calls.forEach((call, i) => load(r, call.slots, outputRow(call, steps[i]!.value ?? null)));
        yield r[slots[0]!] = ordinality;
      }
    }
  });
}
