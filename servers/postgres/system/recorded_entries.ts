// PostgreSQL's own functions, operators and casts as objects of the catalog, whether or not the engine
// implements them.
import {
  type Parameter,
  PG_CATALOG,
  type Routine,
  type UserCast,
  type UserOperator,
} from "../catalog/objects.ts";
import { perVersion, recorded, type RecordedTables } from "../catalog/recorded.ts";
import type { SystemRow } from "./system_table.ts";

interface Origin {
  extension?: string | undefined;
  since?: number | undefined;
  /** Columns of its catalog that are known as they are. */
  facts?: SystemRow;
}
/** `form` is the function's `prokind`. */
export type BuiltinRoutine = Routine & Origin & { form: string; directArgs?: number | undefined };
export type BuiltinOperator = UserOperator & Origin & { result: number };
export type BuiltinEntry = BuiltinRoutine | BuiltinOperator | UserCast & Origin;

const MODES: Record<string, Parameter["mode"]> = {
  o: "out",
  b: "inout",
  v: "variadic",
  t: "table",
};
const VOLATILITIES = { i: "immutable", s: "stable", v: "volatile" } as const;
const PARALLEL_MODES = { s: "safe", r: "restricted", u: undefined } as const;
const CONTEXTS = { i: "implicit", a: "assignment", e: "explicit" } as const;

function routineOf(row: RecordedTables["functions"]): BuiltinRoutine {
  const { oid, name, lang, support, nargdefaults } = row;
  return {
    kind: "function",
    oid,
    name,
    schema: PG_CATALOG,
    parent: 0,
    form: row.kind,
    facts: { lang, support, nargdefaults },
    language: "internal",
    body: row.src ?? name,
    strict: row.isstrict,
    leakproof: row.leakproof,
    volatility: VOLATILITIES[row.volatile as keyof typeof VOLATILITIES],
    parallel: PARALLEL_MODES[row.parallel as keyof typeof PARALLEL_MODES],
    securityDefiner: false,
    cost: row.cost,
    rows: row.rows,
    settings: [],
    parameters: row.types.map((type, i) => ({
      name: row.argnames?.[i] ?? "",
      mode: MODES[row.argmodes?.[i] ?? ""] ?? "in",
      type,
    })),
    returns: row.rettype,
    returnsSet: row.retset,
  };
}

function operatorOf(row: RecordedTables["operators"]): BuiltinOperator {
  const { oid, name, left, right, result, code } = row;
  const types = left ? [left, right] : [right];
  const place = { oid, name, schema: PG_CATALOG, parent: 0 };
  return { kind: "operator", ...place, types, result, routine: code, hints: {}, facts: row };
}

function castOf(row: RecordedTables["casts"]): BuiltinEntry {
  return {
    kind: "cast",
    oid: row.oid,
    name: "",
    schema: 0,
    parent: 0,
    types: [row.source, row.target],
    routine: row.func,
    context: CONTEXTS[row.context as keyof typeof CONTEXTS],
    facts: row,
  };
}

export const recordedEntries: (version: number) => ReadonlyMap<number, BuiltinEntry> = perVersion(
  (version) => {
    const entries = [
      ...recorded("functions", version).map(routineOf),
      ...recorded("operators", version).map(operatorOf),
      ...recorded("casts", version).map(castOf),
    ];
    return new Map(entries.map((entry) => [entry.oid, entry]));
  },
);
