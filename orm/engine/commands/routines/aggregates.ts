// Finds and checks the parts of a new aggregate.
import { parseValue } from "../../analyzer/coercion.ts";
import {
  bestMatches,
  exactMatch,
  instantiate,
  isBinaryCoercible,
  isCompatiblePlaceholder,
  isPolymorphic,
} from "../../analyzer/overloads.ts";
import { rootScope } from "../../analyzer/stored.ts";
import {
  type Address,
  inputsOf,
  isOperator,
  isRoutine,
  type Routine,
  type StoredAggregate,
} from "../../catalog/objects.ts";
import { recorded } from "../../catalog/recorded.ts";
import { constant } from "../../plan/expr.ts";
import { isPseudoType } from "../../plpgsql/checks.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import type { AggregateParts } from "../../syntax/aggregates.ts";
import { type Name, nameText, type TypeName } from "../../syntax/ast.ts";
import * as t from "../../types/mod.ts";
import { extensionOf, isPlainFunction, requireExecutable } from "../builtins/functions.ts";
import type { CommandContext } from "../context.ts";

/** A function of an aggregate, and the type that it returns there. */
interface Part {
  routine: Routine;
  result: t.Type;
}

function invalid(message: string): SqlError {
  return new SqlError("42P13", message);
}

function isInternal(type: t.Type): boolean {
  return type.category === "P" && type.name === "internal";
}

function signatureText(name: Name, types: readonly t.Type[]): string {
  return `${nameText(name)}(${types.map(({ sqlName }) => sqlName).join(", ")})`;
}

/** A polymorphic result stays so, unless an argument of its family has a definite type. */
function resultOf(
  backend: CommandContext,
  result: t.Type,
  declared: t.Type[],
  given: t.Type[],
): t.Type {
  const isKnown = isPolymorphic(result) &&
    declared.some((type, at) =>
      isPolymorphic(type) && type !== given[at] &&
      isCompatiblePlaceholder(type) === isCompatiblePlaceholder(result)
    );
  if (!isKnown) return result;
  const args = given.map((type) => constant(type, null));
  return instantiate(rootScope(backend), declared, args).resolve(result);
}

/** Unlike a call, this uses no defaults, and a variadic parameter takes an array. */
function findPart(backend: CommandContext, name: Name, types: t.Type[]): Part {
  const { catalog } = backend;
  const candidates = backend.overloadsOnPath(name, isRoutine)
    .map((routine) => ({ routine, args: inputsOf(routine).map(({ type }) => catalog.type(type)) }))
    .filter(({ args }) => args.length === types.length);
  const exact = exactMatch(candidates, types) ??
    candidates.find(({ args }) =>
      types.some(isPolymorphic) &&
      args.every((type, at) =>
        isPolymorphic(type) ? type === types[at] : isBinaryCoercible(types[at]!, type)
      )
    );
  const [found, rival] = exact ? [exact] : bestMatches(backend, candidates, types);
  if (!found || rival || !isPlainFunction(found.routine)) {
    throw new SqlError("42883", `function ${signatureText(name, types)} does not exist`);
  }

  const { routine, args } = found;
  if (routine.returnsSet) {
    throw new SqlError("42804", `function ${signatureText(name, types)} returns a set`);
  }
  const needed = args.map((type) => resultOf(backend, type, args, types));
  if (!types.every((type, at) => isBinaryCoercible(type, needed[at]!))) {
    throw new SqlError(
      "42804",
      `function ${signatureText(name, needed)} requires run-time type coercion`,
    );
  }
  requireExecutable(backend, routine);
  return { routine, result: resultOf(backend, catalog.type(routine.returns), args, types) };
}

/** The functions of one aggregate, as they are found. */
class PartFinder {
  /** The functions by the names of their options. */
  readonly routines: Record<string, Routine> = {};
  readonly #names: Record<string, Name | undefined>;

  constructor(
    readonly backend: CommandContext,
    readonly parts: AggregateParts,
    readonly args: t.Type[],
  ) {
    this.#names = { ...parts.functions, sfunc: parts.transition, finalfunc: parts.final };
  }

  /** Finds the function of an option, if that is given, and checks its result. */
  returning(option: string, role: string, types: t.Type[], result: t.Type): Routine | undefined {
    const part = this.#find(option, types);
    if (!part || part.result.oid === result.oid) return part?.routine;
    throw new SqlError(
      "42804",
      `return type of ${role} function ${nameText(this.#names[option]!)} is not ${result.sqlName}`,
    );
  }

  /**
   * Finds the transition and the final function, and returns the aggregate's result type. The
   * options of the moving-aggregate mode have the prefix `m`.
   */
  mode(prefix: "" | "m", state: t.Type, initial: string | undefined): t.Type {
    const { backend, args, parts: { directArgs = 0, hints } } = this;
    if (initial !== undefined && !isPseudoType(state)) parseValue(backend, state, initial);

    const types = [state, ...args.slice(directArgs)];
    const { strict } = this.returning(`${prefix}sfunc`, "transition", types, state)!;
    if (strict && initial === undefined && !(args[0] && isBinaryCoercible(args[0], state))) {
      throw invalid(
        "must not omit initial value when transition function is strict and transition type is not compatible with input type",
      );
    }
    const inverse = prefix && this.returning("minvfunc", "inverse transition", types, state);
    if (inverse && inverse.strict !== strict) {
      throw invalid(
        "strictness of aggregate's forward and inverse transition functions must match",
      );
    }

    const hasExtra = hints?.[`${prefix}finalfunc_extra`] !== undefined;
    const passed = hasExtra ? args : args.slice(0, directArgs);
    const final = this.#find(`${prefix}finalfunc`, [state, ...passed]);
    if (hasExtra && final?.routine.strict) {
      throw invalid("final function with extra arguments must not be declared STRICT");
    }
    return final?.result ?? state;
  }

  #find(option: string, types: t.Type[]): Part | undefined {
    const name = this.#names[option];
    const part = name && findPart(this.backend, name, types);
    if (part) this.routines[option] = part.routine;
    return part;
  }
}

function stateType({ names }: CommandContext, name: TypeName, args: t.Type[]): t.Type {
  const type = names.type({ ...name, pos: undefined }, true);
  if (isPolymorphic(type)) {
    const families = args.filter(isPolymorphic).map(isCompatiblePlaceholder);
    if (families.includes(isCompatiblePlaceholder(type))) return type;
    throw new SqlError("42P13", "cannot determine transition data type", {
      detail: "A polymorphic state needs an argument of the same family of types.",
    });
  }
  if (!isPseudoType(type) || (isInternal(type) && names.rights.role.superuser)) return type;
  throw invalid(`aggregate transition data type cannot be ${type.sqlName}`);
}

/** The engine never aggregates in parallel, but a dump has to load where it does. */
function checkParallelParts(finder: PartFinder, state: t.Type): void {
  const combiner = finder.returning("combinefunc", "combine", [state, state], state);
  if (combiner?.strict && isInternal(state)) {
    throw invalid("combine function with transition type internal must not be declared STRICT");
  }

  const { serialfunc, deserialfunc } = finder.parts.functions ?? {};
  if (!serialfunc !== !deserialfunc) {
    throw invalid("must specify both or neither of serialization and deserialization functions");
  }
  if (serialfunc && !isInternal(state)) {
    throw invalid(
      "serialization functions may be specified only when the aggregate transition data type is internal",
    );
  }
  finder.returning("serialfunc", "serialization", [state], t.bytea);
  finder.returning("deserialfunc", "deserialization", [t.bytea, state], state);
}

function findSortOperator(backend: CommandContext, name: Name, args: t.Type[]): number {
  const [type] = args;
  if (!type || args.length > 1) {
    throw invalid("sort operator can only be specified for single-argument aggregates");
  }
  const found = backend.overloadsOnPath(name, isOperator)
    .find(({ types: [left, right] }) => left === type.oid && right === type.oid);
  if (found) return found.oid;
  throw new SqlError(
    "42883",
    `operator does not exist: ${type.sqlName} ${nameText(name)} ${type.sqlName}`,
  );
}

/** A state of the type `internal` is private to the built-in aggregate that has these functions. */
function findModel({ version }: CommandContext, { routines, parts }: PartFinder): number {
  const model = recorded("aggregates", version).find(({ transfn, finalfn, kind }) =>
    transfn === routines.sfunc!.oid && finalfn === routines.finalfunc?.oid &&
    kind === (parts.directArgs === undefined ? "n" : "o")
  );
  if (model) return model.fnoid;
  throw unsupported("an internal state with other functions than those of a built-in aggregate");
}

/** Checks a new aggregate with arguments of these types, and binds the names in it. */
export function defineAggregate(
  backend: CommandContext,
  parts: AggregateParts,
  args: t.Type[],
): { aggregate: StoredAggregate; returns: number } {
  const { catalog } = backend;
  const finder = new PartFinder(backend, parts, args);
  const state = stateType(backend, parts.state, args);
  const result = finder.mode("", state, parts.initial);
  checkParallelParts(finder, state);

  const movingState = parts.movingState && stateType(backend, parts.movingState, args);
  const movingResult = movingState && finder.mode("m", movingState, parts.hints?.minitcond);
  if (movingResult && movingResult.oid !== result.oid) {
    throw invalid(
      `moving-aggregate implementation returns type ${movingResult.sqlName}, but plain implementation returns type ${result.sqlName}`,
    );
  }

  const routines = Object.entries(finder.routines);
  const oids = Object.fromEntries(routines.map(([option, { oid }]) => [option, oid]));
  oids.stype = state.oid;
  if (movingState) oids.mstype = movingState.oid;
  if (parts.sortOperator) oids.sortop = findSortOperator(backend, parts.sortOperator, args);
  const model = isInternal(state) && !isInternal(result) ? findModel(backend, finder) : undefined;

  const used = [
    ...Object.values(oids).map((oid) => catalog.typeOwner(oid) ?? catalog.find(oid)),
    ...routines.map(([, routine]) => extensionOf(backend, routine)),
  ];
  const uses = [...new Set(used)].flatMap((object): Address[] => object ? [[object.oid]] : []);
  return { aggregate: { ...parts, oids, model, uses }, returns: result.oid };
}
