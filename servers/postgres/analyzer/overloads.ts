// The choice among overloads (PostgreSQL 15, sections 10.2 and 10.3) and polymorphism (38.2.5).
import { baseType, type Expr } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import * as t from "../types/mod.ts";
import { coerce, commonType, isImplicit } from "./coercion.ts";
import { arrayTypeOf } from "./constructors.ts";
import type { AnalyzerContext } from "./context.ts";
import type { Scope } from "./scope.ts";
import { type CatalogObject, PG_CATALOG } from "../catalog/objects.ts";
import { builtins } from "../functions/mod.ts";
import { CORE } from "../catalog/names.ts";

/** An overload, with the declared type of each argument of the call. */
export interface Candidate {
  readonly args: readonly t.Type[];
}

export function isPolymorphic(type: t.Type): boolean {
  return type.category === "P" && type !== t.any && type.name.startsWith("any");
}

function isArrayPlaceholder(type: t.Type): boolean {
  return type === t.anyarray || type === t.anycompatiblearray;
}

/** The kind of range that a polymorphic type stands for, if it stands for one. */
export function rangePlaceholder(type: t.Type): "range" | "multirange" | undefined {
  if (!isPolymorphic(type) || !type.name.endsWith("range")) return undefined;
  return type.name.endsWith("multirange") ? "multirange" : "range";
}

export function isCompatiblePlaceholder(type: t.Type): boolean {
  return type.name.startsWith("anycompatible");
}

/** The names of the pseudo-types that stand for a type which is not a domain. */
function placeholdersOf(type: t.Type): string[] {
  const family = type.rangeTypes?.();
  const shapes = [
    type.element ? "array" : "nonarray",
    ...(["range", "multirange"] as const).filter((kind) => family?.[kind].oid === type.oid),
  ];
  return [
    "any",
    "anyelement",
    "anycompatible",
    ...shapes.flatMap((shape) => [`any${shape}`, `anycompatible${shape}`]),
    ...type.labels ? ["anyenum"] : [],
    ...type.fields ? ["record"] : [],
  ];
}

/** Whether a value of one type serves as a value of another without a conversion. */
export function servesAs(from: t.Type, to: t.Type): boolean {
  const base = baseType(from);
  const cast = builtins().findCast(base, to);
  // Numbers of several types are the same value here, but not in PostgreSQL.
  const isRelabeled = cast?.context === "implicit" && !cast.convert && base.length === to.length;
  return (to.category === "P" ? placeholdersOf(base).includes(to.name) : isRelabeled) ||
    [from.oid, base.oid].includes(to.oid);
}

/** Returns a function from declared to actual types, unless the arguments contradict each other. */
function bindPolymorphic(
  backend: AnalyzerContext,
  declared: readonly t.Type[],
  actual: readonly t.Type[],
): ((type: t.Type) => t.Type) | undefined {
  let element: t.Type | undefined;
  const compatibles = [];
  /** A range of each of the two groups of polymorphic types, by whether it is `anycompatible`. */
  const ranges = new Map<boolean, t.Type>();
  for (const [i, type] of declared.entries()) {
    if (!isPolymorphic(type) || actual[i] === t.unknown) continue;
    const kind = rangePlaceholder(type), group = isCompatiblePlaceholder(type);
    if (kind) {
      const family = (ranges.get(group) ?? actual[i]!).rangeTypes?.();
      if (family?.[kind].oid !== baseType(actual[i]!).oid) return undefined;
      ranges.set(group, actual[i]!);
    }
    const given = kind
      ? actual[i]!.subtype
      : isArrayPlaceholder(type)
      ? actual[i]!.element
      : actual[i];
    if (!given || (type.name.endsWith("nonarray") && given.element)) return undefined;
    if (group) compatibles.push(given);
    else if ((element ??= given).oid !== given.oid) return undefined;
  }
  const compatible = commonType(backend, compatibles);
  if (!compatible || (declared.includes(t.anyenum) && !element?.labels)) return undefined;
  if (ranges.has(true) && ranges.get(true)!.subtype!.oid !== compatible.oid) return undefined;
  return (type) => {
    if (!isPolymorphic(type)) return type;
    const kind = rangePlaceholder(type), group = isCompatiblePlaceholder(type);
    const bound = kind ? ranges.get(group)?.rangeTypes?.()[kind] : group ? compatible : element;
    if (!bound) {
      throw new SqlError(
        "42804",
        "could not determine polymorphic type because input has type unknown",
      );
    }
    return isArrayPlaceholder(type) ? arrayTypeOf(bound) : bound;
  };
}

function accepts(
  backend: AnalyzerContext,
  { args }: Candidate,
  actual: readonly t.Type[],
): boolean {
  return args.every((type, i) =>
    type === t.any || isPolymorphic(type) || isImplicit(backend, actual[i]!, type)
  ) && bindPolymorphic(backend, args, actual) !== undefined;
}

function keepBest<T extends Candidate>(
  candidates: T[],
  matches: (declared: t.Type, index: number) => boolean | undefined,
): T[] {
  const scores = candidates.map(({ args }) => args.filter(matches).length);
  const best = Math.max(...scores);
  return candidates.filter((_, i) => scores[i] === best);
}

function byUnknownCategories<T extends Candidate>(candidates: T[], actual: readonly t.Type[]): T[] {
  let kept = candidates;
  for (const [i, type] of actual.entries()) {
    if (type !== t.unknown) continue;
    const declared = candidates.map(({ args }) => args[i]!);
    const categories = new Set(declared.map(({ category }) => category));
    if (categories.size > 1 && !categories.has("S")) return candidates;
    const category = categories.has("S") ? "S" : declared[0]!.category;
    const hasPreferred = declared.some((one) => one.category === category && one.preferred);
    kept = kept.filter(({ args }) =>
      args[i]!.category === category && (!hasPreferred || args[i]!.preferred)
    );
  }
  return kept.length > 0 ? kept : candidates;
}

/** The built-in overloads that a name with this schema can mean. */
export function reachable<T extends { extension?: string }>(
  scope: Scope,
  schema: string | undefined,
  overloads: readonly T[],
): T[] {
  if (overloads.length === 0) return [];
  const providers = scope.providers(schema);
  return overloads.filter(({ extension = CORE }) => providers.includes(extension));
}

/**
 * Sorts overloads by the place of their schemas in the search path. A built-in one is in
 * `pg_catalog`, or in the schema of its extension. Stored SQL has only those of the catalog that it
 * chose, so these come first.
 */
export function inSearchOrder<T extends { extension?: string }>(
  scope: Scope,
  schema: string | undefined,
  overloads: readonly T[],
  definitionOf: (overload: T) => CatalogObject | undefined,
): T[] {
  const { backend: { names, catalog }, stored } = scope;
  const kept = stored && scope.providers(schema);
  const path = schema === undefined ? names.path : [names.findSchema(schema)];
  const rank = (overload: T) => {
    const definition = definitionOf(overload);
    if (kept) return definition ? -1 : kept.indexOf(overload.extension ?? CORE);
    const owner = definition ?? catalog.extension(overload.extension);
    const at = path.indexOf(owner?.schema ?? PG_CATALOG);
    return at < 0 ? path.length : at;
  };
  return overloads.toSorted((a, b) => rank(a) - rank(b));
}

export function exactMatch<T extends Candidate>(
  candidates: readonly T[],
  types: readonly t.Type[],
): T | undefined {
  return candidates.find(({ args }) =>
    args.length === types.length && args.every(({ oid }, i) => oid === types[i]!.oid)
  );
}

/** The best candidates: none if no overload fits, several if the call is ambiguous. */
export function bestMatches<T extends Candidate>(
  backend: AnalyzerContext,
  candidates: readonly T[],
  types: readonly t.Type[],
): T[] {
  let kept = candidates.filter((candidate) => accepts(backend, candidate, types));
  if (kept.length <= 1) return kept;
  const actual = types.map(baseType);
  kept = keepBest(kept, (type, i) => type.oid === actual[i]!.oid);
  kept = keepBest(
    kept,
    (type, i) =>
      type.oid === actual[i]!.oid || (type.preferred && type.category === actual[i]!.category),
  );
  kept = byUnknownCategories(kept, actual);
  const [known, ...others] = new Set(actual.filter((type) => type !== t.unknown));
  if (kept.length === 1 || !known || others.length > 0) return kept;
  const assumed = kept.filter((candidate) => accepts(backend, candidate, actual.map(() => known)));
  return assumed.length === 1 ? assumed : kept;
}

/** Coerces the arguments to the chosen overload. `resolve` replaces polymorphic types. */
export function instantiate(
  scope: Scope,
  declared: readonly t.Type[],
  given: readonly Expr[],
): { args: Expr[]; resolve(type: t.Type): t.Type } {
  const resolve = bindPolymorphic(scope.backend, declared, given.map(({ type }) => type));
  if (!resolve) throw new SqlError("42804", "arguments declared polymorphic are not all alike");
  return {
    resolve,
    args: given.map((arg, i) =>
      declared[i] === t.any ? arg : coerce(scope, arg, resolve(declared[i]!))
    ),
  };
}
