import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { allInDefaultOrder } from "./collations.ts";
import { mayLackOverload } from "../catalog/missing.ts";
import { FIRST_USER_OID, isOperator, type Routine, type UserOperator } from "../catalog/objects.ts";
import { builtins, type ScalarFunction } from "../functions/mod.ts";
import { baseType, call, constant, type Expr, junction, withoutRelabeling } from "../plan/expr.ts";
import { operatorText } from "../plan/print.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Name, Of, Optional } from "../syntax/ast.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { operatorReference, syntaxError } from "../syntax/parser.ts";
import * as t from "../types/mod.ts";
import { coerce, coerceArgument, commonType, isRow } from "./coercion.ts";
import { arrayFrom, arrayTypeOf } from "./constructors.ts";
import {
  bestMatches,
  exactMatch,
  inSearchOrder,
  instantiate,
  isPolymorphic,
  reachable,
} from "./overloads.ts";
import { requireExecute } from "./privileges.ts";
import { Scope } from "./scope.ts";
import { freeReferences, isVolatile } from "../plan/plan.ts";
import { refuseLackingMember } from "../catalog/extensions.ts";
import { functionKey, systemPrivileges } from "../catalog/acl.ts";
import { ORDERING_FUNCTIONS } from "./functions.ts";
import { strategyOf } from "../catalog/default_classes.ts";
import { isObservable } from "../plan/observable.ts";

type Overload = ScalarFunction & Optional<{ definition: UserOperator; routine: Routine }>;

const MAX_CHOICES = 4096;
/** An operator such as `=` has over a hundred overloads, and a schema uses the same few again and again. */
const builtinChoices = new Map<string, Overload[]>();

/** `operator` may have a schema. */
function nameOf(operator: string): Name {
  return operator.includes(".") ? parseWhole(operator, operatorReference) : { name: operator };
}

function overloadsOf(scope: Scope, operator: string): Overload[] {
  const { backend, backend: { catalog } } = scope;
  const name = nameOf(operator);
  const defined = scope.overloads(`operator ${operator}`, name, isOperator);
  const provided = catalog.rangeRegistries.reduce(
    (all, { operators }) => all.concat(operators.get(name.name) ?? []),
    // One `@>`, that of access privileges, needs a session.
    (builtins().operators.get(name.name) ?? [])
      .concat(name.name === "@>" ? backend.systemFunctions().operators.get("@>")! : []),
  );
  // Transaction IDs have no order, but stored SQL may compare them.
  const needsOrder = !scope.stored && /^[<>]=?$/.test(name.name);
  const reached = reachable(scope, name.schema, provided).filter(({ args }) =>
    !needsOrder || args[0] !== t.xid
  );
  if (defined.length === 0) return reached;

  const all: Overload[] = [
    ...reached,
    ...defined.map((definition) => ({
      ...backend.functionByOid(definition.routine) as ScalarFunction,
      definition,
    })),
  ];

  // An operator hides the later ones with the same operands.
  const ordered = inSearchOrder(scope, name.schema, all, ({ definition }) => definition);
  return ordered.filter((one) => exactMatch(ordered, one.args) === one);
}

/** None if no operator fits, and several if the choice is ambiguous. */
function matchingOperators(scope: Scope, operator: string, types: t.Type[]): Overload[] {
  const key = choiceKey(scope, operator, types);
  if (key === undefined) return chooseOperators(scope, operator, types);
  if (builtinChoices.size >= MAX_CHOICES) builtinChoices.clear();
  return getOrInsert(builtinChoices, key, () => chooseOperators(scope, operator, types));
}

/** Everything that decides the choice of an operator, unless a user's definition may take part. */
function choiceKey(scope: Scope, operator: string, types: t.Type[]): string | undefined {
  const { catalog, version } = scope.backend;
  const name = nameOf(operator);
  const isBuiltin =
    types.every((type) => type.oid < FIRST_USER_OID && !isRow(type.element ?? type)) &&
    catalog.ofKind("cast").length === 0 && catalog.ofKind("range").length === 0 &&
    scope.overloads(`operator ${operator}`, name, isOperator).length === 0;
  if (!isBuiltin) return undefined;

  const oids = types.map(({ oid }) => oid);
  return JSON.stringify([name.name, oids, version, !scope.stored, scope.providers(name.schema)]);
}

function chooseOperators(scope: Scope, operator: string, types: t.Type[]): Overload[] {
  const overloads = overloadsOf(scope, operator);
  const known = types.find((type) => type !== t.unknown) ?? t.unknown;
  const assumed = types.map((type) => type === t.unknown ? known : type);
  const exact = exactMatch(overloads, assumed) ?? exactMatch(overloads, assumed.map(baseType));
  if (exact) return [exact];
  return bestMatches(
    scope.backend,
    overloads.filter(({ args }) => args.length === types.length),
    types,
  );
}

export function findOperator(
  scope: Scope,
  operator: string,
  types: t.Type[],
  position?: number,
): Overload {
  const { names } = scope.backend;
  const matches = matchingOperators(scope, operator, types);
  if (matches.length === 1) return matches[0]!;
  const text = types.map((type) => names.printType(type)).toSpliced(-1, 0, operator).join(" ");
  if (matches.length > 1) {
    throw new SqlError("42725", `operator is not unique: ${text}`, {
      position,
      hint: "Several operators fit equally well. Cast an operand to choose one.",
    });
  }
  if (types[0] === types[1]) {
    refuseLackingMember(names, "operator", { ...nameOf(operator), pos: position });
  }
  if (mayLackOverload(operator, types)) {
    throw unsupported(`operator ${text}`, position);
  }
  const advice = types.length > 1
    ? "the types on both sides; a cast may be missing."
    : "its operand's type; a cast may be missing.";
  throw new SqlError("42883", `operator does not exist: ${text}`, {
    position,
    hint: `Check the operator and ${advice}`,
  });
}

/** An operator's name, with its schema unless the search path finds it for these operands. */
export function printOperator(scope: Scope, operator: Overload, types: t.Type[]): string {
  const { names, catalog } = scope.backend;
  const { name, definition, extension } = operator;
  const owner = definition ?? catalog.ofKind("extension").find((one) => one.name === extension);
  if (owner) {
    return operatorText(
      names.print({ ...owner, kind: "operator", name: definition?.name ?? name } as UserOperator),
    );
  }

  // The operands of a polymorphic operator are printed without casts, so an extension's may fit too.
  const isContested = operator.args.some(isPolymorphic) &&
    matchingOperators(new Scope(scope.analysis), name, types).some((rival) => rival.extension);
  return isContested ? operatorText(`pg_catalog.${name}`) : name;
}

const ORDERING = new Set(["<", "<=", ">", ">="]);

/** Whether a column with a lenient collation is compared with a value, which its own index can find. */
function isPlainLookup([left, right]: readonly Expr[]): boolean {
  const column = withoutRelabeling(left!);
  return column.kind === "slot" && t.isLenient(column) && !right?.type.collation &&
    (right?.kind === "const" || right?.kind === "param");
}

export function applyOperator(
  scope: Scope,
  operator: string,
  operands: readonly Expr[],
  position?: number,
): Of<Expr, "call"> {
  const found = findOperator(scope, operator, operands.map(({ type }) => type), position);
  // A stored definition keeps the meaning that it was accepted with.
  if (!scope.stored && found.args.includes(t.anyenum) && operands.some(({ type }) => type.base)) {
    const signature = operands.map(({ type }) => type.sqlName).join(` ${operator} `);
    throw new SqlError("42883", `operator does not exist: ${signature}`, {
      position,
      hint: "Cast the domain's value to its enum.",
    });
  }
  const { args: typed, resolve } = instantiate(scope, found.args, operands);
  const isOrdering = !found.routine &&
    (found.definition ? ORDERING_FUNCTIONS.test(found.name) : ORDERING.has(found.name));
  const args = isOrdering ? allInDefaultOrder(scope, typed) : typed;
  const isOfOtherOrder = args.every(({ type }) => type.withoutClass) ||
    (args.some(t.isLenient) && !isPlainLookup(args));
  const result = resolve(found.result);
  const { definition, routine } = found;
  if (definition) {
    scope.bindOverload(`operator ${operator}`, definition);
    scope.use(definition);
    requireExecute(
      scope,
      routine ?? systemPrivileges(scope.backend.catalog, "function", functionKey(found)),
    );
  }
  if (scope.recording) scope.use(scope.backend.catalog.extension(found.extension));
  scope.analysis.useExtension(found.extension);
  const run = found.bind({
    args: args.map(({ type }) => routine ? type : baseType(type)),
    result,
    context: scope.backend,
  });
  return call(result, args, {
    id: definition ? `operator ${definition.oid}` : found.name,
    // The planner understands only the operators of a type's own order, and equality of one collation.
    operator: definition
      ? strategyOf(scope.backend.catalog, definition)
      : isOfOtherOrder
      ? undefined
      : found.name,
    run,
    strict: found.strict ?? true,
    // Concatenation is only as mutable as the text forms of its operands.
    volatility: found.args.includes(t.anynonarray) && args.every(({ type }) =>
        t.inCategory(type, "numeric", "string", "boolean", "user-defined") &&
        !type.name.startsWith("reg")
      )
      ? undefined
      : found.volatility,
    print: (texts) =>
      `(${
        texts.toSpliced(
          -1,
          0,
          printOperator(
            scope,
            found,
            args.map(({ type }) =>
              type
            ),
          ),
        ).join(" ")
      })`,
  });
}

export function isRowConstructor(expr: Expr): boolean {
  return expr.kind === "call" && expr.id === "row";
}

/** Builds an expression that uses `value` several times but evaluates it once. */
export function sharing(scope: Scope, value: Expr, body: (value: Expr) => Expr): Expr {
  if (value.args.length === 0 ? value.kind !== "call" : isRowConstructor(value)) return body(value);
  const slot = { ...scope.newSlot(value.type), boundTo: value, pos: value.pos };
  const result = body(slot);
  return {
    kind: "let",
    type: result.type,
    typmod: result.typmod,
    pos: value.pos,
    slot: slot.slot,
    args: [value, result],
  };
}

function pairFields(left: Expr, right: Expr, position?: number): [Expr, Expr][] {
  if (left.args.length !== right.args.length) {
    throw syntaxError("unequal number of entries in row expressions", position);
  }
  return left.args.map((arg, i) => [arg, right.args[i]!]);
}

/** Whether an index on `key` might be searched for `bound`. */
function mayBeIndexed(key: Expr, bound: Expr): boolean {
  const others = freeReferences(bound);
  return !isObservable(key) &&
    freeReferences(key).some(({ relation, level }) =>
      !relation || !others.some((other) => other.relation === relation && other.level === level)
    );
}

/** Whether fields have stable calls, and repeating them would not let an index find the rows. */
function repeatsCallsInVain(pairs: [Expr, Expr][]): boolean {
  if (!pairs.flat().some(isObservable)) return false;

  const [left, right] = pairs[0]!;
  return !mayBeIndexed(left, right) && !mayBeIndexed(right, left);
}

/** A binary operator, which compares two row constructors field by field. */
export function binary(
  scope: Scope,
  operator: string,
  left: Expr,
  right: Expr,
  position?: number,
): Expr {
  if (!isRowConstructor(left) || !isRowConstructor(right)) {
    return applyOperator(scope, operator, [left, right], position);
  }
  const pairs = pairFields(left, right, position);
  if (pairs.length === 0) {
    throw new SqlError("0A000", "cannot compare rows of zero length", { position });
  }
  const compare = (symbol: string, pair: Expr[]): Expr =>
    applyOperator(scope, symbol, pair, position);
  const symbol = nameOf(operator).name;
  const qualifier = operator.slice(0, -symbol.length);
  if (symbol === "=" || symbol === "<>") {
    return junction(
      symbol === "=" ? "and" : "or",
      pairs.map((pair) => compare(operator, pair)),
    );
  }
  if (!/^[<>]=?$/.test(symbol)) {
    throw new SqlError(
      "0A000",
      `could not determine interpretation of row comparison operator ${operator}`,
      { position },
    );
  }
  const last = compare(operator, pairs.pop()!);
  const tie = (pair: Expr[]): Expr => ({ ...compare(`${qualifier}=`, pair), isUncharged: true });
  if (!scope.trace && ([left, right].some(isVolatile) || repeatsCallsInVain(pairs))) {
    // Each field is computed at most once, and only if those before it are equal.
    const decide = (pair: Expr[], rest: Expr): Expr => (
      {
        kind: "case",
        type: t.bool,
        args: [tie(pair), rest, { ...compare(operator, pair), isUncharged: true }],
      }
    );
    return pairs.reduceRight<Expr>(
      (rest, [a, b]) => sharing(scope, a, (a) => sharing(scope, b, (b) => decide([a, b], rest))),
      // PostgreSQL also charges for the constant fields, which are folded away here.
      { ...last, chargedFields: left.args.length },
    );
  }

  const hasCalls = !scope.trace && [left, right].some(isObservable);
  return pairs.reduceRight((rest, pair): Expr => {
    const onTie = junction("and", [tie(pair), rest]);
    const either = junction("or", [compare(qualifier + symbol[0], pair), onTie]);
    return hasCalls ? { ...either, comparesRows: true } : either;
  }, last);
}

export function not(arg: Expr): Expr {
  return call(t.bool, [arg], {
    id: "not",
    strict: true,
    run: (value) => !value,
    print: ([text]) => `(NOT ${text})`,
  });
}

export function isDistinct(scope: Scope, left: Expr, right: Expr, position?: number): Expr {
  if (isRowConstructor(left) && isRowConstructor(right)) {
    return junction(
      "or",
      pairFields(left, right, position).map(([a, b]) => isDistinct(scope, a, b, position)),
    );
  }
  const hasNull = [left, right].some((side) => side.kind === "const" && side.value === null);
  const { args, run } = hasNull
    ? { args: [left, right], run: Object.is }
    : applyOperator(scope, "=", [left, right], position);
  return call(t.bool, args, {
    id: "IS DISTINCT",
    strict: false,
    run: (a, b) => a === null || b === null ? a !== b : !run(a, b),
    print: ([a, b]) => `(${a} IS DISTINCT FROM ${b})`,
  });
}

export function isTest(
  scope: Scope,
  arg: Expr,
  test: "null" | "true" | "false" | "unknown",
  negated: boolean,
): Expr {
  const id = `IS ${negated ? "NOT " : ""}${test.toUpperCase()}`;
  const expected = test === "true" ? true : test === "false" ? false : null;
  const check = (value: t.Value) => (value === expected) !== negated;
  const run = isRow(arg.type)
    ? (row: t.SqlRow | null) => row ? row.values.every(check) : !negated
    : check;
  return call(t.bool, [test === "null" ? arg : coerceArgument(scope, arg, t.bool, id)], {
    id,
    run,
    strict: false,
    print: ([text]) => `(${text} ${id})`,
  });
}

/** IS [NOT] DISTINCT FROM NULL. Unlike IS NULL, it does not look at the fields of a row. */
export function isWholeNull(scope: Scope, arg: Expr, negated: boolean): Expr {
  if (!isRow(arg.type)) return isTest(scope, arg, "null", negated);
  const id = `IS ${negated ? "" : "NOT "}DISTINCT FROM NULL`;
  return call(t.bool, [arg], {
    id,
    strict: false,
    run: (value) => (value === null) !== negated,
    print: ([text]) => `(${text} ${id})`,
  });
}

/** Lifts a comparison to an array: it looks for an element with the `decisive` outcome. */
function searchFor(
  decisive: boolean,
  test: (a: t.Value, b: t.Value) => t.Value,
): (value: t.Value, array: t.SqlArray | null) => boolean | null {
  return (value, array) => {
    if (array?.values.length === 0) return !decisive;
    if (array === null || value === null) return null;

    let settled = 0;
    for (const element of array.values) {
      const outcome = element === null ? null : test(value, element);
      if (outcome === decisive) return decisive;
      if (outcome !== null) settled++;
    }
    return settled === array.values.length ? !decisive : null;
  };
}

/** `left operator ANY (array)`, or ALL. */
export function quantify(
  scope: Scope,
  operator: string,
  all: boolean,
  left: Expr,
  array: Expr,
  position: number,
): Expr {
  const element = array.type === t.unknown ? t.unknown : array.type.element;
  // The comparison with a single element is the model of the whole.
  const model = element &&
    applyOperator(scope, operator, [left, constant(element, null)], position);
  if (model?.type !== t.bool) {
    throw new SqlError(
      "42809",
      `op ANY/ALL (array) requires ${model ? "operator to yield boolean" : "array on right side"}`,
      { position },
    );
  }

  const [value, sample] = model.args as [Expr, Expr];
  const quantifier = all ? "ALL" : "ANY";
  const id = `${model.id} ${quantifier}`;
  return call(t.bool, [value, coerce(scope, array, arrayTypeOf(sample.type))], {
    id,
    operator: t.isLenient(value) ? undefined : model.operator && id,
    run: searchFor(!all, model.run),
    volatility: model.volatility,
    strict: false,
    print: ([a, b]) => model.print([a!, `${quantifier} (${b})`]),
  });
}

export function inList(
  scope: Scope,
  left: Expr,
  list: Expr[],
  negated: boolean,
  position: number,
): Expr {
  const operator = negated ? "<>" : "=";
  if (list.length === 1) return binary(scope, operator, left, list[0]!, position);
  const hasColumn = (item: Expr) =>
    freeReferences(item).some(({ level }) => scope.trace || (level ?? scope.level) === scope.level);
  // An array would compute an item even if an earlier one matches. Only an index makes up for that.
  const mayFail = (item: Expr) =>
    withoutRelabeling(item).args.length > 0 && !isRowConstructor(item) && hasColumn(item) &&
    !mayBeIndexed(left, item);
  const columns = scope.trace || isObservable(left) || list.some(isObservable) || list.some(mayFail)
    ? list.filter(hasColumn)
    : [];
  if (columns.length > 0) {
    // PostgreSQL makes an array only for several items without columns, and a comparison for each
    // other.
    const constants = list.filter((item) => !columns.includes(item));
    const compare = (item: Expr) => binary(scope, operator, left, item, position);
    const parts = constants.length > 1
      ? [inList(scope, left, constants, negated, position), ...columns.map(compare)]
      : list.map(compare);
    return parts.reduce((a, b) => junction(negated ? "and" : "or", [a, b]));
  }

  const type = commonType(scope.backend, [left, ...list].map((expr) => expr.type));
  if (type && !isRow(type) && !type.element) {
    return quantify(
      scope,
      operator,
      negated,
      left,
      arrayFrom(list.map((item) => coerce(scope, item, type)), type),
      position,
    );
  }
  const items = list.map((item) =>
    type?.fields && item.type === t.unknown ? coerce(scope, item, type) : item
  );
  return sharing(
    scope,
    left,
    (value) =>
      junction(
        negated ? "and" : "or",
        items.map((item) => binary(scope, operator, value, item, position)),
      ),
  );
}
