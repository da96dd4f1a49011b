// CREATE OPERATOR and CREATE CAST.
import { inputsOf, isRoutine, PG_CATALOG, type Routine } from "../../catalog/objects.ts";
import { builtins } from "../../functions/mod.ts";
import { enforce, type Refusal } from "../../refusals.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import type { Of } from "../../syntax/ast.ts";
import type { Definition, ObjectReference } from "../../syntax/statement_ast.ts";
import { inCategory } from "../../types/categories.ts";
import * as t from "../../types/mod.ts";
import {
  findObject,
  newPlace,
  placeFor,
  requireTypeUsage,
  saveObject,
} from "../catalog_changes.ts";
import type { CommandContext } from "../context.ts";
import { servesAs } from "../../analyzer/overloads.ts";
import { recorded, recordedFunctions } from "../../catalog/recorded.ts";
import { extensionOf, isPlainFunction, requireExecutable } from "../builtins/functions.ts";

/** The arguments of the functions that estimate an operator's selectivity. */
const ESTIMATOR_ARGUMENTS = {
  restrict: "internal, oid, internal, integer",
  join: "internal, oid, internal, smallint, internal",
};

/** The options that need two operands and a boolean result, with their words in the messages. */
const PREDICATE_OPTIONS = [
  { option: "commutator", ability: "have commutators", needs: ["binary"] },
  { option: "negator", ability: "have negators", needs: ["boolean"] },
  { option: "restrict", ability: "have restriction selectivity", needs: ["boolean"] },
  { option: "join", ability: "have join selectivity", needs: ["binary", "boolean"] },
  { option: "merges", ability: "merge join", needs: ["binary", "boolean"] },
  { option: "hashes", ability: "hash", needs: ["binary", "boolean"] },
];

function implementation(backend: CommandContext, reference: ObjectReference): Routine {
  const types = reference.args?.map((arg) => backend.names.type(arg).oid).join();
  const [listed, rival] = backend.overloadsOnPath(reference.name, isRoutine).filter((routine) =>
    types === undefined || inputsOf(routine).map(({ type }) => type).join() === types
  );
  // The search of the catalog reports a missing or an ambiguous name.
  const routine = listed && !rival ? listed : findObject(backend, reference) as Routine;

  requireExecutable(backend, routine);
  if (!isPlainFunction(routine) || routine.returnsSet) {
    throw unsupported("an operator or a cast on anything but a scalar function");
  }
  return routine;
}

/** The planner here ignores these options, but a dump has to load where it does not. */
function checkHints(
  backend: CommandContext,
  { name, left, hints }: Of<Definition, "createOperator">,
  routine: Routine,
): void {
  for (const [option, args] of Object.entries(ESTIMATOR_ARGUMENTS)) {
    const estimator = hints[option];
    if (estimator === undefined) continue;
    const [row] = recordedFunctions(backend.version).get(estimator) ?? [];
    const exists = row
      ? row.types.map((oid) => backend.catalog.type(oid).sqlName).join(", ") === args
      : backend.catalog.definedAs(estimator).some(isRoutine) ||
        recorded("extensionFunctions", backend.version).some(({ name }) => name === estimator);
    if (!exists) throw new SqlError("42883", `function ${estimator}(${args}) does not exist`);
  }

  const traits = { binary: left !== undefined, boolean: routine.returns === t.bool.oid };
  for (const [trait, isMet] of Object.entries(traits)) {
    const misplaced = !isMet &&
      PREDICATE_OPTIONS.find(({ option, needs }) => option in hints && needs.includes(trait));
    if (misplaced) throw new SqlError("42P13", `only ${trait} operators can ${misplaced.ability}`);
  }
  if (hints.negator === name.name) {
    const suffix = backend.version < 17 ? " or sort operator" : "";
    throw new SqlError("42P13", `operator cannot be its own negator${suffix}`);
  }
}

export function defineOperator(
  backend: CommandContext,
  node: Of<Definition, "createOperator">,
): void {
  const { name, left, right, hints } = node;
  if (!node.routine || !right) {
    throw new SqlError(
      "42P13",
      `operator ${node.routine ? "right argument type" : "function"} must be specified`,
    );
  }

  const place = placeFor(backend, name);
  const args = left ? [left, right] : [right];
  const routine = implementation(backend, { kind: "function", name: node.routine, args });
  checkHints(backend, node, routine);
  requireTypeUsage(backend, [...inputsOf(routine).map(({ type }) => type), routine.returns]);
  saveObject(backend, {
    kind: "operator",
    ...place,
    hints,
    types: args.map((one) => backend.names.type(one).oid),
    routine: routine.oid,
    provider: extensionOf(backend, routine)?.oid,
  });
}

interface CastFacts {
  source: t.Type;
  target: t.Type;
  exists: boolean;
  ownsEither: boolean;
  /** The types of the function, if the cast has a function. */
  via: { inputs: t.Type[]; result: t.Type } | undefined;
}

const SIDES = ["source", "target"] as const;

/** The pair of types, then each joint on a value's way through the function, then the function's other inputs. */
const BAD_CASTS: Refusal<CastFacts>[] = [
  {
    code: "42501",
    when: ({ ownsEither }) => !ownsEither,
    message: ({ source, target }) =>
      `must be owner of type ${source.sqlName} or type ${target.sqlName}`,
  },
  {
    code: "42P17",
    when: ({ source, target }) => source.oid === target.oid,
    message: "source data type and target data type are the same",
  },
  {
    code: "42710",
    when: ({ exists }) => exists,
    message: ({ source, target }) =>
      `cast from type ${source.sqlName} to type ${target.sqlName} already exists`,
  },
  ...SIDES.map((side): Refusal<CastFacts> => ({
    code: "42809",
    when: (facts) => inCategory(facts[side], "pseudo", "unknown"),
    message: (facts) => `${side} data type ${facts[side].sqlName} is a pseudo-type`,
  })),
  {
    code: "42P17",
    when: ({ source, via }) => via?.inputs[0] && !servesAs(source, via.inputs[0]),
    message: "argument of cast function must match or be binary-coercible from source data type",
  },
  {
    code: "42P17",
    when: ({ target, via }) => via?.inputs[0] && !servesAs(via.result, target),
    message:
      "return data type of cast function must match or be binary-coercible to target data type",
  },
  {
    code: "0A000",
    when: ({ via }) => via && [2, 3].includes(via.inputs.length),
    message: "a cast by a function of several arguments is not supported",
  },
  {
    code: "42P17",
    when: ({ via }) => via && via.inputs.length !== 1,
    message: "cast function must take one to three arguments",
  },
];

export function defineCast(backend: CommandContext, node: Of<Definition, "createCast">): void {
  const { names, catalog } = backend;
  const [source, target] = node.types.map((one) => names.type(one)) as [t.Type, t.Type];
  const types = [source.oid, target.oid];
  const routine = node.routine && implementation(backend, node.routine);
  const facts: CastFacts = {
    source,
    target,
    exists: Boolean(builtins().findCast(source, target) ?? catalog.findCast(source, target)),
    ownsEither: types.some((oid) =>
      names.rights.owns(catalog.typeOwner(oid) ?? catalog.get(PG_CATALOG))
    ),
    via: routine &&
      {
        inputs: inputsOf(routine).map(({ type }) => catalog.type(type)),
        result: catalog.type(routine.returns),
      },
  };
  requireTypeUsage(backend, types);
  enforce(BAD_CASTS, facts);

  // PostgREST finds such casts in the catalog, and calls their functions itself.
  const domain = SIDES.find((side) => facts[side].base);
  if (domain) {
    backend.notice(
      "WARNING",
      "42809",
      `cast will be ignored because the ${domain} data type is a domain`,
    );
  }
  saveObject(backend, {
    kind: "cast",
    ...newPlace(backend, types.join()),
    types,
    routine: routine?.oid,
    provider: routine && extensionOf(backend, routine)?.oid,
    context: node.context,
  });
}
