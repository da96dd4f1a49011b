// The built-in functions, operators and casts as objects of the catalog: those recorded from PostgreSQL,
// and those that only the registries have. They are only for showing: calls never go through them.
import type { AnalyzerContext } from "../analyzer/context.ts";
import { currentOid, isDerivedOid, oidOfName } from "../catalog/derived_oids.ts";
import {
  type CatalogObject,
  FIRST_USER_OID,
  inputsOf,
  isOperator,
  isRoutine,
  type Parameter,
  PG_CATALOG,
  type Routine,
  type UserOperator,
} from "../catalog/objects.ts";
import { builtins, type Cast, type Registry, type Signature } from "../functions/mod.ts";
import { WINDOW_SIGNATURES } from "../functions/window.ts";
import { ioFunctions } from "./builtin_functions.ts";
import {
  type BuiltinEntry,
  type BuiltinOperator,
  type BuiltinRoutine,
  recordedEntries,
} from "./recorded_entries.ts";
import type { Name } from "../syntax/ast.ts";
import { isRecordedFunction, perVersion } from "../catalog/recorded.ts";
import { permissionDenied } from "../catalog/rights.ts";

/** `pg_dump` takes a cast below the OIDs of users for built in. PostgreSQL's own end before this one. */
const FIRST_CAST_OID = 12_000;

type Listed = Signature & { kind?: string; oid?: number; directArgs?: number };

function signatureText({ name, args }: Signature): string {
  return `${name}(${args.map(({ sqlName }) => sqlName)})`;
}

function place(fn: Listed) {
  const {
    name,
    extension,
    oid = oidOfName((extension ? `${extension}.` : "") + signatureText(fn)),
  } = fn;
  return { oid, name, extension, since: fn.since, schema: PG_CATALOG, parent: 0 };
}

function parametersOf({ args, argNames, variadic, columns = [] }: Signature): Parameter[] {
  const inputs = args.map((type, i): Parameter => {
    const isRest = variadic && i === args.length - 1;
    const declared = isRest && type.arrayOid || type.oid;
    return { name: argNames?.[i] ?? "", mode: isRest ? "variadic" : "in", type: declared };
  });
  return inputs.concat(columns.map(({ name, type }) => ({ name, mode: "out", type: type.oid })));
}

function routineOf(fn: Listed): BuiltinRoutine {
  return {
    kind: "function",
    ...place(fn),
    form: fn.kind === "aggregate" ? "a" : fn.kind === "window" ? "w" : "f",
    directArgs: fn.directArgs,
    language: fn.extension ? "c" : "internal",
    body: fn.name,
    strict: fn.kind !== "aggregate" && fn.strict !== false,
    volatility: fn.volatility ?? "immutable",
    securityDefiner: false,
    parallel: "safe",
    cost: 1,
    settings: [],
    parameters: parametersOf(fn),
    returns: fn.result.oid,
    returnsSet: fn.kind === "set",
  };
}

/** The function that a cast stands for, such as `int8(integer)`, unless it only changes the type. */
function castFunction({ source, target, convert, volatility, functionName }: Cast): Signature[] {
  if (functionName) {
    return builtins().functions.get(functionName)!.filter(({ args }) =>
      args[0]!.oid === source.oid
    );
  }
  const isNumeric = [source, target].every((type) =>
    type.category === "N" && !/^(?:oid|reg)/.test(type.name)
  );
  if (!convert && !isNumeric) return [];
  const extension = target.extension ?? source.extension;
  return [{
    name: target.name,
    args: [source],
    result: target,
    ...volatility && { volatility },
    ...extension && { extension },
  }];
}

function entriesOf(registries: Registry[]): Map<number, BuiltinEntry> {
  const casts = registries.flatMap((registry) => registry.casts);
  const io = ioFunctions();
  const ioSignatures = new Set(io.map(signatureText));
  const functions = [
    ...casts.flatMap(castFunction),
    ...registries.flatMap(({ functions }): Signature[] => functions.values().flat()),
    ...[...WINDOW_SIGNATURES.values()].flat(),
  ].filter((fn) => !ioSignatures.has(signatureText(fn)));
  const entries: BuiltinEntry[] = [
    ...[...functions, ...io].map(routineOf),
    ...registries.flatMap(({ operators }) => operators.values().flat()).map((
      fn,
    ): BuiltinOperator => ({
      kind: "operator",
      ...place(fn),
      types: fn.args.map(({ oid }) => oid),
      result: fn.result.oid,
      routine: 0,
      hints: {},
    })),
    ...casts.map((cast, i) => ({
      kind: "cast" as const,
      oid: FIRST_CAST_OID + i,
      name: "",
      schema: 0,
      parent: 0,
      extension: cast.target.extension ?? cast.source.extension,
      types: [cast.source.oid, cast.target.oid],
      routine: castFunction(cast).map((fn) => place(fn).oid)[0],
      context: cast.context,
    })),
  ];
  return new Map(entries.map((entry) => [entry.oid, entry]));
}

let known: Map<number, BuiltinEntry> | undefined;

function allEntries(backend: AnalyzerContext): Map<number, BuiltinEntry> {
  return known ??= entriesOf([builtins(), backend.systemFunctions()]);
}

/** A member of an extension is in the extension's schema, if that is installed. */
function installed(
  { catalog, version }: AnalyzerContext,
  entry: BuiltinEntry,
): BuiltinEntry | undefined {
  if (entry.since && entry.since > version) return undefined;
  if (!entry.extension) return entry;
  const extension = catalog.extension(entry.extension);
  return extension && (entry.kind === "cast" ? entry : { ...entry, schema: extension.schema });
}

/** It also finds the forms that are not listed, such as `lower(int4range)`, whose OIDs folders may hold. */
export function findBuiltin(backend: AnalyzerContext, given: number): BuiltinEntry | undefined {
  const oid = currentOid("regproc", given);
  if (oid >= FIRST_USER_OID && !isDerivedOid(oid)) return undefined;
  const recorded = recordedEntries(backend.version).get(oid);
  if (recorded) return recorded;
  const entry = allEntries(backend).get(oid);
  return entry && installed(backend, entry);
}

let knownByName: Map<string, BuiltinEntry[]> | undefined;

/** The members of the installed extensions: those with a name, or all. */
function extensionMembers(backend: AnalyzerContext, name?: string): BuiltinEntry[] {
  if (backend.catalog.ofKind("extension").length === 0) return [];
  const all = allEntries(backend);
  knownByName ??= Map.groupBy(all.values(), ({ name }) => name);

  const found = name === undefined ? [...all.values()] : knownByName.get(name) ?? [];
  return found.flatMap((entry) => entry.extension && installed(backend, entry) || []);
}

/** Those of PostgreSQL, and those of the installed extensions. */
export function builtinEntries(backend: AnalyzerContext): BuiltinEntry[] {
  return backend.names.cached(
    builtinEntries,
    () => [...recordedEntries(backend.version).values(), ...extensionMembers(backend)],
  );
}

export function builtinRoutines(backend: AnalyzerContext): BuiltinRoutine[] {
  return builtinEntries(backend).filter((entry) => "form" in entry);
}

export function inputTypesOf(object: Routine | UserOperator): number[] {
  return "types" in object ? object.types : inputsOf(object).map(({ type }) => type);
}

const recordedByName = perVersion((version) =>
  Map.groupBy(recordedEntries(version).values(), ({ name }) => name)
);

/** The functions or operators with a name, built in or not, in any schema. */
export function overloadsNamed<T extends Routine | UserOperator>(
  backend: AnalyzerContext,
  name: string,
  test: (object: CatalogObject) => object is T,
): T[] {
  // A user's function is found without building the recorded entries.
  const mayBeRecorded = !/\w/.test(name) || isRecordedFunction(name);
  const all: CatalogObject[] = [
    ...mayBeRecorded && recordedByName(backend.version).get(name) || [],
    ...extensionMembers(backend, name),
    ...backend.catalog.definedAs(name),
  ];
  return all.filter(test);
}

/**
 * The functions or operators that a name can mean, built in or not, in the order of the search
 * path. One hides those after it that take the same types.
 */
export function overloadsOnPath<T extends Routine | UserOperator>(
  backend: AnalyzerContext,
  name: Name,
  test: (object: CatalogObject) => object is T,
): T[] {
  const { names } = backend;
  const all = overloadsNamed(backend, names.local(name).name, test);
  const path = name.schema === undefined ? names.permanentPath : [names.findSchema(name.schema)];
  if (name.schema !== undefined && path[0] && !names.mayUse(path[0])) {
    throw permissionDenied(backend.catalog.get(path[0]), name.pos);
  }

  const visible = new Map<string, T>();
  for (const one of path.flatMap((schema) => all.filter((one) => one.schema === schema))) {
    const key = inputTypesOf(one).join();
    if (!visible.has(key)) visible.set(key, one);
  }
  return [...visible.values()];
}

/**
 * Whether the search path finds a function or an operator by its name and types, or by its name
 * alone.
 */
export function isOverloadVisible(
  backend: AnalyzerContext,
  object: Routine | UserOperator,
  hasTypes = true,
): boolean {
  const { names } = backend;
  if (!names.permanentPath.includes(object.schema)) return false;
  // psql asks this of every function, and nothing hides those of the first schema.
  if (hasTypes && names.permanentPath[0] === object.schema) return true;

  const types = inputTypesOf(object).join();
  return overloadsOnPath<Routine | UserOperator>(
    backend,
    { name: object.name },
    isOperator(object) ? isOperator : isRoutine,
  ).every((one) => one.oid === object.oid || hasTypes && inputTypesOf(one).join() !== types);
}
