// Finds the function that a call means and arranges its arguments.
import { functionKey, systemPrivileges } from "../catalog/acl.ts";
import { allInDefaultOrder } from "./collations.ts";
import { systemTypes } from "../catalog/builtin_types.ts";
import { mayLackOverload, refuseMissingFunction } from "../catalog/missing.ts";
import { inputsOf, isRoutine, type Routine } from "../catalog/objects.ts";
import { builtins, type CallSite, type SqlFunction } from "../functions/mod.ts";
import { WINDOW_SIGNATURES, type WindowSignature } from "../functions/window.ts";
import { baseType, constant, type Expr } from "../plan/expr.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { type Call, nameText } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import { coerce, isCastWithoutFunction, isRow } from "./coercion.ts";
import {
  bestMatches,
  type Candidate,
  exactMatch,
  inSearchOrder,
  instantiate,
  isPolymorphic,
  reachable,
} from "./overloads.ts";
import { requireExecute } from "./privileges.ts";
import { recordOf } from "./rows.ts";
import type { Scope } from "./scope.ts";
import { storedExpr } from "./stored.ts";
import { LATEST_VERSION, needsVersion } from "../versions.ts";
import { JSON_FORM_VERSIONS } from "../syntax/sql_json.ts";
import { refuseLackingMember } from "../catalog/extensions.ts";

const MAX_ARGUMENTS = 100;
/** The built-in functions that compare their arguments, or parts of them, by order. */
export const ORDERING_FUNCTIONS =
  /^(?:min|max|array_sort|width_bucket|(?:text|bpchar|array|record|jsonb|citext)_?(?:[lg][te]|larger|smaller|cmp)|bt(?:text|array|record)cmp)$/;

export type Callable = (SqlFunction | WindowSignature) & {
  routine?: Routine;
  /** Whether `args` includes the OUT parameters, as it does for CALL. */
  takesOutputs?: boolean;
  /** For a form with clauses of its own, writes it as SQL, given its arguments as SQL. */
  print?(args: string[], order?: string): string;
  /** The type modifier of its result. */
  typmod?: number;
};
export interface ResolvedCall {
  fn: Callable;
  args: Expr[];
  /** `isSpread` says that the last argument is an array with the values of a variadic parameter. */
  site: CallSite & { isSpread?: boolean | undefined };
}

interface Overload extends Candidate {
  fn: Callable;
  /** The parameter that each argument is for. */
  places: number[];
}

function overloadsNamed(scope: Scope, { name, pos }: Call, version = scope.version): Callable[] {
  const { names, catalog } = scope.backend;
  const routines = scope.overloads(`function ${nameText(name)}`, name, isRoutine);
  if (name.schema !== undefined && !scope.stored) names.schema(name.schema, pos);
  const schema = name.schema === "information_schema" ? undefined : name.schema;
  const provided = [
    builtins().functions,
    scope.backend.systemFunctions().functions,
    WINDOW_SIGNATURES,
    ...catalog.rangeRegistries.map(({ functions }) => functions),
  ].flatMap((
    byName,
  ): Callable[] => byName.get(name.name) ?? []);
  if (provided.length === 0) provided.push(...scope.backend.derivedFunctions(name.name));
  const reached = reachable(scope, schema, provided).filter((fn) => (fn.since ?? 0) <= version);
  const defined = routines.map((routine) => scope.backend.routineFunction(routine));
  const all = [...reached, ...defined];
  const isMixed = reached.length > 0 &&
    (defined.length > 0 || reached.some(({ extension }) => extension));
  return isMixed ? inSearchOrder(scope, schema, all, ({ routine }) => routine) : all;
}

/** A procedure as CALL sees it: with an argument for each OUT parameter too. */
function withOutputs({ backend: { catalog } }: Scope, fn: Callable): Callable {
  if (fn.routine?.kind !== "procedure") return fn;
  const { parameters } = fn.routine;
  const inputs = inputsOf(fn.routine);
  return {
    ...fn,
    takesOutputs: true,
    args: parameters.map((each) => fn.args[inputs.indexOf(each)] ?? catalog.type(each.type)),
    argNames: parameters.map(({ name }) => name),
  };
}

function declaredType(fn: Callable, place: number, spread = false): t.Type {
  const type = fn.args[place] ?? fn.args.at(-1)!;
  if (!spread || !fn.variadic || place < fn.args.length - 1 || type === t.any) return type;
  return type === t.anyelement
    ? t.anyarray
    : type === t.anycompatible
    ? t.anycompatiblearray
    : t.arrayOf(type);
}

function arrange(fn: Callable, node: Call, count: number): Overload | undefined {
  if (count > fn.args.length && (!fn.variadic || node.variadic)) return undefined;
  const required = fn.args.length - (fn.defaults?.length ?? 0);
  if (count < required) return undefined;

  const places: number[] = [];
  for (let i = 0; i < count; i++) {
    const place = node.argNames?.[i] ? fn.argNames?.indexOf(node.argNames[i]!) ?? -1 : i;
    if (place < 0 || places.includes(place)) return undefined;
    places.push(place);
  }
  if (places.filter((place) => place < required).length < required) return undefined;
  return { fn, places, args: places.map((place) => declaredType(fn, place, node.variadic)) };
}

function defaultArgument(scope: Scope, fn: Callable, place: number): Expr {
  const parameters = fn.routine && (fn.takesOutputs ? fn.routine.parameters : inputsOf(fn.routine));
  const stored = parameters?.[place]?.default;
  if (stored) {
    if (isPolymorphic(fn.args[place]!)) return storedExpr(scope, stored);
    return coerce(
      scope.with({ stored }),
      storedExpr(scope, stored),
      declaredType(fn, place, true),
      "assignment",
    );
  }
  return constant(t.unknown, fn.defaults!.at(place - fn.args.length)!);
}

export function describeCall({ backend }: Scope, node: Call, args: readonly Expr[]): string {
  const types = args.map(({ type }, i) =>
    (node.argNames?.[i] ? `${node.argNames[i]} => ` : "") + backend.names.printType(type)
  );
  return `${nameText(node.name)}(${types.join(", ")})`;
}

/** Whether two routines of one schema take the same arguments once their defaults are left out. */
function areIndistinct(a: Overload, b: Overload): boolean {
  return a.fn.routine !== undefined && a.fn.routine.schema === b.fn.routine?.schema &&
    a.fn.variadic === b.fn.variadic && a.args.every(({ oid }, i) => oid === b.args[i]!.oid);
}

function choose(scope: Scope, node: Call, given: Expr[], noun: Routine["kind"]): Overload {
  const position = node.pos;
  if (given.length > MAX_ARGUMENTS) {
    throw new SqlError("54023", `cannot pass more than ${MAX_ARGUMENTS} arguments to a function`, {
      position,
    });
  }
  const types = given.map(({ type }) => type);
  const all = overloadsNamed(scope, node).flatMap((fn) =>
    arrange(noun === "procedure" ? withOutputs(scope, fn) : fn, node, given.length) ?? []
  );
  const exact = exactMatch(all, types);
  const matches = exact
    ? [exact]
    : bestMatches(scope.backend, all.filter((one) => exactMatch(all, one.args) === one), types);
  const rivals = matches.length === 1 ? all.filter((one) => areIndistinct(one, matches[0]!)) : [];
  if (matches.length === 1 && rivals.length <= 1) return matches[0]!;
  const advice = "Check the name and the arguments' types; a cast may be missing.";
  if (matches.length > 0) {
    throw new SqlError("42725", `${noun} ${describeCall(scope, node, given)} is not unique`, {
      position,
      hint: `Several ${noun}s fit equally well. ${advice}`,
    });
  }
  if (overloadsNamed(scope, node).length === 0) {
    refuseMissingFunction(node.name, scope.version);
    refuseLackingMember(scope.backend.names, "function", node.name);
  }
  if (
    (overloadsNamed(scope, node).some((fn) => !fn.routine) ||
      systemTypes().byName.has(node.name.name)) && mayLackOverload(node.name.name, types)
  ) {
    throw unsupported(`function ${describeCall(scope, node, given)}`, position);
  }
  const error = new SqlError(
    "42883",
    `${noun} ${describeCall(scope, node, given)} does not exist`,
    {
      position,
      hint: `No ${noun} fits this call. ${advice}`,
    },
  );
  const later = overloadsNamed(scope, node, LATEST_VERSION)
    .flatMap((fn) => arrange(fn, node, given.length) ?? []);
  const since = bestMatches(scope.backend, later, types)[0]?.fn.since ??
    JSON_FORM_VERSIONS.get(node.name.name) ?? 0;
  throw since > scope.backend.version ? needsVersion(error, since) : error;
}

/** A function of an extension with the volatility that ALTER FUNCTION has given it. */
function asAltered({ backend }: Scope, fn: Callable): Callable {
  const { volatility } = systemPrivileges(backend.catalog, "function", functionKey(fn)).traits ??
    {};
  if (!volatility) return fn;
  const { volatility: _, ...immutable } = fn;
  return volatility === "immutable" ? immutable : { ...fn, volatility };
}

export function resolveFunction(scope: Scope, node: Call, given: Expr[]): ResolvedCall {
  return applyOverload(scope, node, given, choose(scope, node, given, "function"));
}

/** The arguments for OUT parameters take part in the choice, but are never evaluated. */
export function resolveProcedure(scope: Scope, node: Call, given: Expr[]): ResolvedCall {
  const { fn, args, site } = applyOverload(
    scope,
    node,
    given,
    choose(scope, node, given, "procedure"),
  );
  const isInput = (_: unknown, place: number) =>
    !fn.takesOutputs || fn.routine!.parameters[place]?.mode !== "out";
  return { fn, args: args.filter(isInput), site: { ...site, args: site.args.filter(isInput) } };
}

function applyOverload(
  scope: Scope,
  node: Call,
  given: Expr[],
  { fn: chosen, places }: Overload,
): ResolvedCall {
  const fn = chosen.extension ? asAltered(scope, chosen) : chosen;
  if (fn.routine) {
    scope.bindOverload(`function ${nameText(node.name)}`, fn.routine);
    requireExecute(scope, fn.routine);
  } else if (!scope.backend.names.rights.role.superuser) {
    const holder = systemPrivileges(scope.backend.catalog, "function", functionKey(fn));
    requireExecute(scope, holder, fn.kind === "aggregate" && `aggregate ${fn.name}`);
  }
  scope.analysis.useExtension(fn.extension);
  scope.use(
    scope.backend.catalog.extension(fn.extension) ?? fn.routine,
  );
  const ordered = Array.from(
    { length: Math.max(fn.args.length, given.length) },
    (_, place) => given[places.indexOf(place)] ?? defaultArgument(scope, fn, place),
  );
  const isSpread = node.variadic ||
    (fn.routine !== undefined && fn.variadic && !places.includes(fn.args.length - 1));
  const { args: typed, resolve } = instantiate(
    scope,
    ordered.map((_, place) => declaredType(fn, place, isSpread)),
    ordered,
  );
  const isOrdering = !fn.routine && ORDERING_FUNCTIONS.test(fn.name);
  const args = isOrdering ? allInDefaultOrder(scope, typed) : typed;
  const result = fn.columns && fn.result === t.record
    ? recordOf(fn.columns.map((column) => ({ ...column, type: resolve(column.type) })))
    : t.deriveCollation(resolve(fn.result), args);
  return {
    fn,
    args,
    site: {
      args: args.map(({ type }) => fn.routine ? type : baseType(type)),
      result,
      context: scope.backend,
      isSpread,
    },
  };
}

/**
 * Whether a call is a cast although functions have the type's name: none takes the argument exactly, and the cast
 * needs no function (PostgreSQL 15, section 10.3).
 */
function prefersCast(scope: Scope, node: Call, arg: Expr, type: t.Type): boolean {
  const [written] = node.args;
  if (written!.kind === "literal" && written!.type === "string" && !node.argNames) return true;
  const overloads = overloadsNamed(scope, node).flatMap((fn) => arrange(fn, node, 1) ?? []);
  if (overloads.length === 0) return true;

  // Stored SQL keeps the function that it was bound to.
  const key = `cast ${nameText(node.name)}`;
  if (scope.stored && !scope.stored.names[key]) return false;
  if (exactMatch(overloads, [arg.type])) return false;

  const isCast = arg.type === t.unknown
    ? arg.kind === "const"
    : isCastWithoutFunction(scope.backend, arg.type, type);
  if (isCast) scope.bind(key, () => type.oid);
  return isCast;
}

/** Whether a name with one argument is a cast, as in `int4(x)`, and to which type. */
export function castByName(scope: Scope, node: Call, arg: Expr): t.Type | undefined {
  if (node.argNames?.[0] && !scope.stored) return undefined;
  const { names, catalog } = scope.backend;
  const bound = scope.stored?.names[`type ${nameText(node.name)}`];
  const type = bound
    ? catalog.type(bound)
    : names.findType(scope.stored ? { ...node.name, schema: undefined } : node.name);
  if (!type || type.fields || !prefersCast(scope, node, arg, type)) return undefined;
  // A row becomes a string only by the syntax of a cast.
  if (type.category === "S" && isRow(arg.type) && !scope.stored) return undefined;
  return scope.type({ ...node.name, modifiers: [], array: false }).type;
}
