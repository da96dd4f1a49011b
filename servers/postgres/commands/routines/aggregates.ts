// Finds and checks the parts of a new aggregate.
import { parseValue } from "../../analyzer/coercion.ts";
import {
  bestMatches,
  instantiate,
  isCompatiblePlaceholder,
  isPolymorphic,
  servesAs,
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

/** A function of an aggregate. */
interface Part {
  routine: Routine;
  /** The types of the values that the aggregate passes to it. */
  passed: t.Type[];
  /** Its own types, with the polymorphic ones resolved. */
  accepted: t.Type[];
  result: t.Type;
}

/** The plain or the moving implementation of an aggregate. */
interface Mode {
  state: t.Type;
  args: t.Type[];
  /** The number of direct arguments, which come first. */
  direct: number;
  initial: string | undefined;
  /** Whether the final function gets a NULL for each aggregated argument. */
  hasExtra: boolean;
}

type Step = "sfunc" | "invfunc" | "finalfunc";
type BoundMode = Mode & Partial<Record<Step, Part>>;

function stateAndRow({ state, args, direct }: Mode): t.Type[] {
  return [state, ...args.slice(direct)];
}

/** The signatures in the manual's CREATE AGGREGATE. A step with a `role` returns the next state. */
const STEPS: { step: Step; role?: string; takes(mode: Mode): t.Type[] }[] = [
  { step: "sfunc", role: "transition", takes: stateAndRow },
  { step: "invfunc", role: "inverse transition", takes: stateAndRow },
  {
    step: "finalfunc",
    takes: (
      { state, args, direct, hasExtra },
    ) => [state, ...hasExtra ? args : args.slice(0, direct)],
  },
];

/** The strictness that a step must have, or `undefined` where it may have either. */
const STRICTNESS: {
  step: Step;
  required(mode: BoundMode): boolean | undefined;
  message: string;
}[] = [
  {
    step: "finalfunc",
    // The extra arguments are always NULL, so a strict function would never run.
    required: ({ hasExtra }) => hasExtra ? false : undefined,
    message: "final function with extra arguments must not be declared STRICT",
  },
  {
    step: "sfunc",
    // A strict function starts from the initial value, or else from the first input.
    required: ({ initial, args: [first], state }) =>
      initial !== undefined || (first && servesAs(first, state)) ? undefined : false,
    message:
      "must not omit initial value when transition function is strict and transition type is not compatible with input type",
  },
  {
    step: "invfunc",
    required: ({ sfunc }) => sfunc!.routine.strict,
    message: "strictness of aggregate's forward and inverse transition functions must match",
  },
];

/** The flaws of a function that a query could call but an aggregate cannot, and the types that each message shows. */
const FLAWS: { flaw: string; shows: "passed" | "accepted"; isIn(part: Part): boolean }[] = [
  {
    flaw: "requires run-time type coercion",
    shows: "accepted",
    isIn: ({ passed, accepted }) => passed.some((type, at) => !servesAs(type, accepted[at]!)),
  },
  { flaw: "returns a set", shows: "passed", isIn: ({ routine }) => routine.returnsSet },
];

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

/**
 * The nearest overload wins. The rules for calls know only definite types, and decide among inexact
 * overloads for those. Unlike a call, this uses no defaults, and a variadic parameter takes an array.
 */
function bestParts(backend: CommandContext, name: Name, passed: t.Type[]): Part[] {
  const { catalog } = backend;
  const overloads = backend.overloadsOnPath(name, isRoutine).flatMap((routine) => {
    const args = inputsOf(routine).map(({ type }) => catalog.type(type));
    return args.length === passed.length
      ? { routine, args, distance: distanceTo(args, passed) }
      : [];
  });
  const limit = passed.some(isPolymorphic) ? passed.length : 0;
  const nearest = overloads.filter(({ distance }) => distance <= limit).sort((a, b) =>
    a.distance - b.distance
  ).slice(0, 1);

  return (nearest.length > 0 ? nearest : bestMatches(backend, overloads, passed)).map(
    ({ routine, args }) => {
      const [result, ...accepted] = [catalog.type(routine.returns), ...args].map((type) =>
        resultOf(backend, type, args, passed)
      );
      return { routine, passed, accepted, result: result! };
    },
  );
}

/** The number of values that change their type's name on the way, or infinity if any needs more than that. */
function distanceTo(declared: t.Type[], passed: t.Type[]): number {
  return declared.reduce((sum, type, at) => {
    if (type.oid === passed[at]!.oid) return sum;
    return !isPolymorphic(type) && servesAs(passed[at]!, type) ? sum + 1 : Infinity;
  }, 0);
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
  returning(option: string, role: string, types: t.Type[], result: t.Type): Part | undefined {
    const part = this.#find(option, types);
    if (!part || part.result.oid === result.oid) return part;
    throw new SqlError(
      "42804",
      `return type of ${role} function ${nameText(this.#names[option]!)} is not ${result.sqlName}`,
    );
  }

  /** Finds the steps of a mode. The options of the moving mode have the prefix `m`. */
  bind(prefix: "" | "m", state: t.Type, initial: string | undefined): BoundMode {
    const { args, parts: { directArgs: direct = 0, hints = {} } } = this;
    const mode: BoundMode = {
      state,
      args,
      direct,
      initial,
      hasExtra: `${prefix}finalfunc_extra` in hints,
    };
    for (const { step, role, takes } of STEPS) {
      const part = role
        ? this.returning(prefix + step, role, takes(mode), state)
        : this.#find(prefix + step, takes(mode));
      if (part) mode[step] = part;
    }
    return mode;
  }

  #find(option: string, passed: t.Type[]): Part | undefined {
    const name = this.#names[option];
    if (!name) return undefined;
    const [part, rival] = bestParts(this.backend, name, passed);
    if (!part || rival || !isPlainFunction(part.routine)) {
      throw new SqlError("42883", `function ${signatureText(name, passed)} does not exist`);
    }

    for (const { flaw, shows, isIn } of FLAWS) {
      if (isIn(part)) {
        throw new SqlError("42804", `function ${signatureText(name, part[shows])} ${flaw}`);
      }
    }
    this.routines[option] = part.routine;
    return part;
  }
}

/** Returns the result type of a mode whose parts fit together. */
function checkMode(backend: CommandContext, mode: BoundMode): t.Type {
  for (const { step, required, message } of STRICTNESS) {
    const strict = required(mode);
    if (strict !== undefined && mode[step]?.routine.strict === !strict) throw invalid(message);
  }

  const { state, initial, finalfunc } = mode;
  if (initial !== undefined && !isPseudoType(state)) parseValue(backend, state, initial);
  return finalfunc?.result ?? state;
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
  if (combiner?.routine.strict && isInternal(state)) {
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
  const result = checkMode(backend, finder.bind("", state, parts.initial));
  checkParallelParts(finder, state);

  const movingState = parts.movingState && stateType(backend, parts.movingState, args);
  const movingResult = movingState &&
    checkMode(backend, finder.bind("m", movingState, parts.hints?.minitcond));
  if (movingResult && movingResult.oid !== result.oid) {
    throw invalid(
      `moving-aggregate implementation returns type ${movingResult.sqlName}, but plain implementation returns type ${result.sqlName}`,
    );
  }

  const routines = Object.entries(finder.routines);
  for (const [, routine] of routines) requireExecutable(backend, routine);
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
