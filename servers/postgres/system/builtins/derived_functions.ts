// The functions that PostgreSQL's catalogs define in terms of something that the engine has: an
// operator, an aggregate, a type or another function. `pg_proc` gives their signatures. Nothing is
// derived until a statement names such a function.
import { findConversion } from "../../analyzer/coercion.ts";
import { bestMatches, exactMatch } from "../../analyzer/overloads.ts";
import { bindInRange } from "../../analyzer/windows.ts";
import { aclitem, systemTypes } from "../../catalog/builtin_types.ts";
import { inputsOf, isRoutine } from "../../catalog/objects.ts";
import {
  functionOid,
  isRecordedFunction,
  perVersion,
  recorded,
  recordedFunctions,
  type RecordedTables,
} from "../../catalog/recorded.ts";
import { spreading } from "../../executor/native_routines.ts";
import { findHash } from "../../executor/partition_hash.ts";
import { stateFunctions } from "../../functions/aggregate_states.ts";
import {
  type Accumulator,
  type AggregateFunction,
  builtins,
  type CallSite,
  type ScalarFunction,
  type SqlFunction,
} from "../../functions/mod.ts";
import { typeIoFunctions } from "../../functions/type_io.ts";
import { baseType } from "../../plan/expr.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import { raise } from "../../types/errors.ts";
import * as exact from "../../types/exact.ts";
import { tid } from "../../types/handles.ts";
import * as t from "../../types/mod.ts";
import { findBuiltin } from "../builtin_entries.ts";
import type { SystemContext } from "../context.ts";
import type { BuiltinRoutine } from "../recorded_entries.ts";
import { bindActivity } from "../statistics_functions.ts";

type Binder = ScalarFunction["bind"];
/** The OID of a function, and its code. */
type Derivation = [oid: number, bind: Binder];

const BTREE = 403;
const HASH = 405;
/** The numbers of a B-tree's operators and support functions (PostgreSQL 15, section 38.16). */
const STRATEGIES = { less: 1, greater: 5 };
const SUPPORT = { compare: 1, inRange: 3 };

/** The types that PostgreSQL hashes by their layout in memory, which the engine does not have. */
const UNHASHED = [tid.oid, t.oidvector.oid, aclitem.oid];

/** The functions that PostgreSQL runs only for an aggregate, with their names in its message. */
const ONLY_IN_AGGREGATES: Record<string, string> = {
  int4_avg_combine: "aggregate function",
  range_intersect_agg_transfn: "range_intersect_agg_transfn",
  multirange_intersect_agg_transfn: "multirange_intersect_agg_transfn",
};

/** The overload that the engine would choose for a call. It may be narrower than PostgreSQL's. */
function findForm(
  list: "functions" | "operators",
  { name, extension }: Pick<BuiltinRoutine, "name" | "extension">,
  { args, context }: CallSite,
): SqlFunction | undefined {
  const backend = context as SystemContext;
  const registries = [builtins(), backend.systemFunctions(), typeIoFunctions()];
  const candidates = registries.concat(backend.catalog.rangeRegistries)
    .flatMap((registry): SqlFunction[] => registry[list].get(name) ?? [])
    .filter((form) => form.extension === extension && (form.since ?? 0) <= backend.version)
    .filter((form) => form.variadic || form.args.length === args.length)
    .map((form) => ({ form, args: args.map((_, at) => form.args[at] ?? form.args.at(-1)!) }));
  return (exactMatch(candidates, args) ?? bestMatches(backend, candidates, args)[0])?.form;
}

function asOperator(name: string): Binder {
  return (site) => {
    const form = findForm("operators", { name }, site) as ScalarFunction | undefined;
    if (form) return form.bind(site);
    const operands = site.args.map(({ sqlName }) => sqlName);
    throw unsupported(`operator ${operands.toSpliced(-1, 0, name).join(" ")}`);
  };
}

/** The function of a cast has the name of its result type. */
function asFunction(routine: Pick<BuiltinRoutine, "name" | "extension">): Binder {
  return (site) => {
    const form = findForm("functions", routine, site);
    if (form?.kind === "aggregate") return skippingNulls(form, site);
    if (form) return form.bind(site);

    const { args, result, context } = site;
    const cast = args.length === 1 && routine.name === result.name &&
      builtins().findCast(args[0]!, result) &&
      findConversion(context as SystemContext, args[0]!, result, "explicit");
    if (cast) return cast.run;
    throw unsupported(`function ${routine.name}`);
  };
}

/** Where the state of an aggregate is its result, a transition is the aggregate of two values. */
function asAggregateOfTwo(name: string): Binder {
  return (site) => {
    const single = { ...site, args: [site.result] };
    const create = (findForm("functions", { name }, single) as AggregateFunction).bind(single);
    return (a, b) => {
      const accumulator = create();
      if (a !== null) accumulator.add(a);
      if (b !== null) accumulator.add(b);
      return accumulator.result();
    };
  };
}

function asComparison(less: string, greater: string): Binder {
  return (site) => {
    const isLess = asOperator(less)({ ...site, result: t.bool });
    const isGreater = asOperator(greater)({ ...site, result: t.bool });
    return (a, b) => isLess(a, b) ? -1 : Number(isGreater(a, b));
  };
}

const bindHash: Binder = ({ args: [type], context }) => (value, seed) => {
  // An anonymous record brings its fields along.
  const actual = value instanceof t.SqlRow ? { ...type!, fields: value.fields } : type!;
  const hash = findHash(context as SystemContext, actual);
  if (!hash) {
    const { sqlName } = actual.element ?? actual;
    throw new SqlError("42883", `could not identify a hash function for type ${sqlName}`);
  }

  if (seed === undefined) return Number(BigInt.asIntN(32, hash(value, 0n)));
  return exact.of(BigInt.asIntN(64, hash(value, BigInt.asUintN(64, BigInt(seed)))));
};

const bindSend: Binder = ({ args: [type], context }) => {
  if (!type!.send) throw unsupported(`the binary form of type ${type!.sqlName}`);
  return (value) => type!.send!(value, context);
};

function byOid<Row extends { oid: number }>(rows: readonly Row[]): Map<number, Row> {
  return new Map(rows.map((row) => [row.oid, row]));
}

/** Functions with the same symbol, such as `dexp` and `exp`, are the same function. */
function* fromSynonyms(version: number): Iterable<Derivation> {
  for (const { name, src, types, rettype } of recorded("functions", version)) {
    const [synonym] = recordedFunctions(version).get(src ?? "") ?? [];
    const isSame = synonym?.rettype === rettype && synonym.types.join() === types.join();
    if (isSame && builtins().functions.get(name)) yield [synonym.oid, asFunction({ name })];
  }
}

function* fromAggregates(version: number): Iterable<Derivation> {
  const functions = byOid(recorded("functions", version));
  for (const { fnoid, transfn, finalfn, transtype } of recorded("aggregates", version)) {
    const { name, types } = functions.get(fnoid)!;
    if (!finalfn && types[0] === transtype) yield [transfn, asAggregateOfTwo(name)];
  }
  for (const [name, run] of Object.entries(stateFunctions())) {
    for (const { oid } of recordedFunctions(version).get(name) ?? []) yield [oid, () => run];
  }
}

function* fromOperatorFamilies(version: number): Iterable<Derivation> {
  const operators = byOid(recorded("operators", version));
  const families = Map.groupBy(recorded("familyOperators", version), ({ family }) => family);

  for (const { family, num, routine, lefttype } of recorded("familyFunctions", version)) {
    const members = families.get(family)!;
    const symbol = (wanted: number) =>
      operators.get(members.find(({ strategy }) => strategy === wanted)!.opr)!.name;
    const { method } = members[0]!;

    if (method === HASH && !UNHASHED.includes(lefttype)) yield [routine, bindHash];
    if (method === BTREE && num === SUPPORT.inRange) yield [routine, bindInRange];
    if (method === BTREE && num === SUPPORT.compare) {
      yield [routine, asComparison(symbol(STRATEGIES.less), symbol(STRATEGIES.greater))];
    }
  }
}

/** A later source is more direct, and replaces an earlier one. */
const derivations = perVersion((version) =>
  new Map<number, Binder>([
    [functionOid("pg_stat_get_activity", version), bindActivity],
    ...fromSynonyms(version),
    ...fromAggregates(version),
    ...fromOperatorFamilies(version),
    ...recorded("types", version).map(({ send }): Derivation => [send, bindSend]),
    ...recorded("operators", version).map(({ code, name }): Derivation => [code, asOperator(name)]),
  ])
);

/** Whether a row of `pg_proc` is derived, and takes and returns values that SQL has, unlike `internal`. */
export function isDerived(
  { oid, rettype, types }: RecordedTables["functions"],
  version: number,
): boolean {
  return derivations(version).has(oid) &&
    [rettype, ...types].every((type) => systemTypes().byOid.has(type));
}

/** The derived overloads of a name that no registry has. */
export function derivedFunctions(backend: SystemContext, name: string): SqlFunction[] {
  if (systemTypes().byName.has(name) || !isRecordedFunction(name)) return [];
  const ofType = typeIoFunctions().functions.get(name);
  if (ofType) return ofType;

  const found = (recordedFunctions(backend.version).get(name) ?? [])
    .filter((row) => isDerived(row, backend.version))
    .map(({ oid }) => functionByOid(backend, oid));
  const subject = ONLY_IN_AGGREGATES[name];
  if (!subject) return found;
  const refuse = () => raise(new SqlError("XX000", `${subject} called in non-aggregate context`));
  return found.map((fn) => ({ ...fn, bind: () => refuse }));
}

function builtinFunction(backend: SystemContext, entry: BuiltinRoutine): SqlFunction {
  const { routine: _, ...signature } = backend.routineFunction(entry);
  const derived = !signature.variadic && derivations(backend.version).get(entry.oid);
  const bind = derived || asFunction(entry);
  return {
    ...signature,
    ...entry.form === "a" && { kind: "aggregate" },
    ...entry.extension && { extension: entry.extension },
    bind: (site: CallSite) => bind({ ...site, args: site.args.map(baseType) }),
  } as SqlFunction;
}

/** The function of an operator, a cast or an aggregate, whether it is built in or not. */
export function functionByOid(backend: SystemContext, oid: number): SqlFunction {
  const { catalog } = backend;
  const entry = catalog.find(oid) ?? findBuiltin(backend, oid);
  if (!entry || !isRoutine(entry)) {
    throw new SqlError("42883", `function with OID ${oid} does not exist`);
  }

  const fn = "form" in entry
    ? builtinFunction(backend, entry as BuiltinRoutine)
    : backend.routineFunction(entry);
  if (!fn.variadic || fn.args.at(-1) === t.any) return fn;
  const args = inputsOf(entry).map(({ type }) => catalog.type(type));
  return { ...fn as ScalarFunction, args, variadic: false, bind: spreading(fn.bind as Binder) };
}

/** Binds a built-in aggregate so that it skips the rows with NULL itself, if it is strict. */
function skippingNulls(
  { bind, strict = true }: AggregateFunction,
  site: CallSite,
): () => Accumulator {
  const create = bind(site);
  if (!strict) return create;
  return () => {
    const accumulator = create();
    return {
      add(...values) {
        if (!values.includes(null)) accumulator.add(...values);
      },
      result: (...direct) => accumulator.result(...direct),
    };
  };
}
