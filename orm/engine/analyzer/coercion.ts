// Casts and the choice of a common type (PostgreSQL 15, chapter 10).
import type { CatalogContext } from "../catalog/context.ts";
import { withDescendants } from "../catalog/inheritance.ts";
import type { Domain, Routine, UserCast } from "../catalog/objects.ts";
import { builtins, type Cast, type ScalarFunction } from "../functions/mod.ts";
import { baseType, call, constant, type Expr, unchanged } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import { taskOf } from "../state/wait.ts";
import type { Expression } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import type { AnalyzerContext } from "./context.ts";
import { checkCommitted, readLiteral } from "./literals.ts";
import { rowOf } from "./rows.ts";
import { located, type Scope } from "./scope.ts";

type Context = Cast["context"];
type Convert = (value: t.Value) => t.Value;
interface Conversion {
  run: Convert;
  volatility?: "stable" | "volatile" | undefined;
}

const RANKS = { implicit: 0, assignment: 1, explicit: 2 };
const RELABEL: Conversion = { run: unchanged };

export function isRow(type: t.Type): boolean {
  return type.oid === t.record.oid || type.fields !== undefined;
}

function rowConversion(backend: AnalyzerContext, target: t.Type): Convert {
  const fields = target.fields!;
  return (value) => {
    const row = value as t.SqlRow;
    if (row.values.length !== fields.length) throw rowMismatch(target, row.values.length);
    return new t.SqlRow(
      fields,
      fields.map((field, i) => assignValue(backend, row.values[i]!, row.fields[i]!.type, field)),
    );
  };
}

/** A row of a table is also one of the tables above it. */
function parentConversion(
  { catalog }: CatalogContext,
  source: t.Type,
  target: t.Type,
): Conversion | undefined {
  const [child, parent] = [source, target].map(({ oid }) => catalog.typeOwner(oid));
  if (parent?.kind !== "table" || !withDescendants(catalog, parent).some((one) => one === child)) {
    return undefined;
  }
  const map = target.fields!.map(({ name }) =>
    source.fields!.findIndex((one) => one.name === name)
  );
  return {
    run: (row) => new t.SqlRow(target.fields!, map.map((i) => (row as t.SqlRow).values[i]!)),
  };
}

function rowMismatch(target: t.Type, count: number, position?: number): SqlError {
  return new SqlError("42846", `cannot cast type record to ${target.sqlName}`, {
    position,
    detail: `The row has too ${
      count < target.fields!.length ? "few" : "many"
    } fields for this type.`,
  });
}

function arrayConversion(
  backend: AnalyzerContext,
  source: t.Type,
  target: t.Type,
  context: Context,
): Conversion | undefined {
  const each = findConversion(backend, source, target, context);
  if (!each || (each === RELABEL && !target.base)) return each;
  const run = (value: t.Value) => {
    const { values, lengths, lowerBounds } = value as t.SqlArray;
    return new t.SqlArray(
      values.map((one) => constrain(backend, target, one === null ? null : each.run(one))),
      lengths,
      lowerBounds,
    );
  };
  return { run, volatility: each.volatility };
}

/** A vector has one dimension that starts at 0, and no NULL. */
function vectorConversion(
  backend: AnalyzerContext,
  source: t.Type,
  target: t.Type,
  context: Context,
): Conversion | undefined {
  const each = context === "explicit"
    ? findConversion(backend, source, target.element!, context)
    : undefined;
  const run = (value: t.Value) => {
    const { values } = value as t.SqlArray;
    if (values.includes(null)) throw new SqlError("42804", `array is not a valid ${target.name}`);
    return new t.SqlArray(values.map(each!.run), [values.length], [0]);
  };
  return each && { run };
}

function throughText(backend: AnalyzerContext, source: t.Type, target: t.Type): Conversion {
  const isStable = [source, target].some(({ category }) => "DTACE".includes(category));
  return {
    run: (value) => parseValue(backend, target, source.format(value, backend)),
    volatility: isStable ? "stable" : undefined,
  };
}

function definedConversion(
  backend: AnalyzerContext,
  cast: UserCast,
  source: t.Type,
  target: t.Type,
): Conversion {
  if (!cast.routine) return throughText(backend, source, target);
  const { catalog } = backend;
  const { bind, volatility } = backend.routineFunction(
    catalog.get<Routine>(cast.routine),
  ) as ScalarFunction;
  return { run: bind({ args: [source], result: target, context: backend }), volatility };
}

/** The conversion between the base types of two types, if the context allows one. */
export function findConversion(
  backend: AnalyzerContext,
  from: t.Type,
  to: t.Type,
  context: Context,
): Conversion | undefined {
  const source = baseType(from);
  const target = baseType(to);
  if (source.oid === target.oid || (target === t.record && source.fields)) return RELABEL;
  const cast = builtins().findCast(source, target) ??
    backend.systemFunctions().findCast(source, target);
  if (cast && (cast.since ?? 0) <= backend.version) {
    if (RANKS[cast.context] > RANKS[context]) return undefined;
    const { convert, volatility } = cast;
    return convert ? { run: (value) => convert(value, backend), volatility } : RELABEL;
  }
  const defined = backend.catalog.findCast(source, target);
  if (defined) {
    return RANKS[defined.context] > RANKS[context]
      ? undefined
      : definedConversion(backend, defined, source, target);
  }
  if (source.oid === t.record.oid && target.fields) return { run: rowConversion(backend, target) };
  const inherited = source.fields && target.fields && parentConversion(backend, source, target);
  if (inherited) return inherited;
  if (source.element && (target === t.oidvector || target === t.int2vector)) {
    return vectorConversion(backend, source.element, target, context);
  }
  if (source.element && target.element?.arrayOid === target.oid) {
    return arrayConversion(backend, source.element, target.element, context);
  }
  const isTextual = source === t.unknown || (target.category === "S" && context !== "implicit") ||
    (source.category === "S" && context === "explicit");
  return isTextual ? throughText(backend, source, target) : undefined;
}

/** Applies the constraints of the domains in a type, and refuses uncommitted enum labels, at any depth. */
export function constrain(backend: AnalyzerContext, type: t.Type, value: t.Value): t.Value {
  if (type.base) {
    return backend.domainCheck(type)(constrain(backend, type.base, value));
  }
  if (type.labels && value !== null) checkCommitted(backend, type, value as string);
  if (!(value instanceof t.SqlRow || value instanceof t.SqlArray && type.element)) return value;
  // A domain may pad or round a part.
  const parts = value.values.map((part, i) =>
    constrain(backend, value instanceof t.SqlRow ? value.fields[i]!.type : type.element!, part)
  );
  if (parts.every((part, i) => Object.is(part, value.values[i]))) return value;
  return value instanceof t.SqlRow
    ? new t.SqlRow(value.fields, parts)
    : new t.SqlArray(parts, value.lengths, value.lowerBounds);
}

export function applyModifier(type: t.Type, value: t.Value, typmod: number): t.Value {
  return value !== null && typmod >= 0 && type.modifier
    ? type.modifier.apply(value, typmod, false)
    : value;
}

/** Reads the text form of a value, with its modifier and domain constraints. */
export function parseValue(
  backend: AnalyzerContext,
  type: t.Type,
  text: string | null,
  typmod = -1,
): t.Value {
  return constrain(
    backend,
    type,
    text === null ? null : applyModifier(type, type.parse(text, backend, typmod), typmod),
  );
}

/** Converts a value at run time as PL/pgSQL does: by an assignment cast, or else through text. */
export function assignValue(
  backend: AnalyzerContext,
  value: t.Value,
  source: t.Type,
  { type, typmod }: Omit<t.Field, "name">,
): t.Value {
  if (source.oid === type.oid) return applyModifier(type, value, typmod);
  const { run } = findConversion(backend, source, type, "assignment") ??
    throughText(backend, source, type);
  return constrain(backend, type, value === null ? null : applyModifier(type, run(value), typmod));
}

function castNode(
  scope: Scope,
  arg: Expr,
  type: t.Type,
  typmod: number,
  context: Context,
  conversion: Conversion,
): Expr {
  const cast = context === "explicit" ? context : "implicit";
  const print = ([text]: string[]) =>
    `${text}::${scope.backend.names.printCastTarget(type, typmod)}`;
  const node = call(type, [arg], {
    id: `cast ${typmod}`,
    cast,
    strict: !type.base,
    print,
    ...conversion,
  });
  const { lifted } = scope.analysis;
  // PostgreSQL casts a constant while it plans, and so fails even if no row needs the value.
  if (lifted && arg.kind === "param" && !node.volatility && !type.base && !taskOf(node.run)) {
    const run = (value: t.Value) => value === null ? null : conversion.run(value);
    return { ...lifted.derive(arg, node.type, `${cast} ${typmod}`, run), typmod };
  }
  return { ...node, typmod };
}

function typeLiteral(scope: Scope, text: string, type: t.Type, typmod: number): t.Value {
  return readLiteral(scope, text, type, typmod, (value) => constrain(scope.backend, type, value));
}

function typeParameter(scope: Scope, expr: Expr & { index: number }, type: t.Type): Expr {
  const known = scope.analysis.parameters.types[expr.index] ??= type;
  if (known.oid === type.oid) return { ...expr, type };
  throw new SqlError("42P08", `inconsistent types deduced for parameter $${expr.index + 1}`, {
    detail: `${known.sqlName} versus ${type.sqlName}`,
    position: expr.pos,
  });
}

function convertType(
  scope: Scope,
  expr: Expr,
  type: t.Type,
  context: Context,
  typmod: number,
): Expr | undefined {
  if (expr.type.oid === type.oid || (type === t.anyarray && expr.type.element)) return expr;
  const { backend, analysis: { lifted } } = scope;
  const isUntyped = expr.type === t.unknown && expr.kind === "param";
  if (isUntyped && !lifted) return typeParameter(scope, expr, type);
  if (type.base) {
    const inner = tryCoerce(
      scope,
      expr,
      type.base,
      context,
      scope.backend.catalog.get<Domain>(type.oid).value.typmod,
    );
    return inner &&
      castNode(scope, inner, type, -1, context, {
        run: scope.backend.domainCheck(type),
      });
  }
  if (isUntyped) {
    const read = (text: t.Value) =>
      constrain(backend, type, type.parse(text as string, backend, typmod));
    return lifted!.derive(expr, type, `input ${typmod}`, read);
  }
  if (expr.type === t.unknown && expr.kind === "const") {
    return {
      ...expr,
      type,
      value: expr.value === null
        ? null
        : located(expr.pos, () => typeLiteral(scope, expr.value as string, type, typmod)),
    };
  }
  if (expr.kind === "call" && expr.id === "row" && type.fields) {
    if (expr.args.length !== type.fields.length) {
      throw rowMismatch(type, expr.args.length, expr.pos);
    }
    const columns = type.fields.map((field, i) => ({
      name: field.name,
      expr: coerce(scope, expr.args[i]!, field.type, context, field.typmod),
    }));
    return castNode(scope, rowOf(columns, type), type, -1, context, RELABEL);
  }
  if (scope.recording) scope.use(scope.backend.catalog.findCast(expr.type, type));
  const conversion = findConversion(scope.backend, expr.type, type, context);
  return conversion && castNode(scope, expr, type, -1, context, conversion);
}

export function tryCoerce(
  scope: Scope,
  expr: Expr,
  type: t.Type,
  context: Context,
  typmod = -1,
): Expr | undefined {
  const converted = convertType(scope, expr, type, context, typmod);
  if (converted === expr && context === "explicit" && typmod < 0 && (expr.typmod ?? -1) >= 0) {
    return castNode(scope, expr, type, typmod, context, RELABEL);
  }
  const { modifier } = type;
  if (!converted || typmod < 0 || !modifier || converted.typmod === typmod) return converted;
  return castNode(scope, converted, type, typmod, context, {
    run: (value) => modifier.apply(value, typmod, context === "explicit"),
  });
}

export function coerce(
  scope: Scope,
  expr: Expr,
  type: t.Type,
  context: Context = "implicit",
  typmod = -1,
  position = expr.pos,
): Expr {
  const result = tryCoerce(scope, expr, type, context, typmod);
  if (result) return result;
  throw new SqlError("42846", `cannot cast type ${expr.type.sqlName} to ${type.sqlName}`, {
    position,
  });
}

/** Coerces the argument of a construct such as WHERE or LIMIT. */
export function coerceArgument(scope: Scope, expr: Expr, type: t.Type, construct: string): Expr {
  const result = tryCoerce(scope, expr, type, "assignment");
  if (result) return result;
  throw new SqlError(
    "42804",
    `argument of ${construct} must be type ${type.sqlName}, not type ${expr.type.sqlName}`,
    { position: expr.pos },
  );
}

/** Coerces a value that is stored in a column. */
export function coerceToColumn(
  scope: Scope,
  expr: Expr,
  { name, type, typmod }: t.Field,
  noun = "expression",
): Expr {
  const result = tryCoerce(scope, expr, type, "assignment", typmod);
  if (result) return result;
  throw new SqlError(
    "42804",
    `column "${name}" is of type ${type.sqlName} but ${noun} is of type ${expr.type.sqlName}`,
    {
      position: expr.pos,
      hint: "Cast the expression to the type that is expected.",
      routine: "transformAssignedExpr",
    },
  );
}

/** Gives an untyped literal or parameter the type text. */
export function resolveUnknown(scope: Scope, expr: Expr): Expr {
  return expr.type === t.unknown ? coerce(scope, expr, t.text) : expr;
}

export const NULL = constant(t.unknown, null);

export function isImplicit(backend: AnalyzerContext, source: t.Type, target: t.Type): boolean {
  return findConversion(backend, source, target, "implicit") !== undefined;
}

/** The best type for all of `types`, and the index of the first of another category, or -1. */
function selectType(backend: AnalyzerContext, types: readonly t.Type[]): [t.Type, number] {
  if (types[0] && types[0] !== t.unknown && types.every(({ oid }) => oid === types[0]!.oid)) {
    return [types[0], -1];
  }
  let best: t.Type | undefined;
  for (const [index, type] of types.map(baseType).entries()) {
    if (type === t.unknown || type.oid === best?.oid) continue;
    if (best && best.category !== type.category) return [best, index];
    if (
      !best ||
      (!best.preferred && isImplicit(backend, best, type) && !isImplicit(backend, type, best))
    ) best = type;
  }
  return [best ?? t.text, -1];
}

export function commonType(backend: AnalyzerContext, types: readonly t.Type[]): t.Type | undefined {
  const [best, mismatch] = selectType(backend, types);
  return mismatch < 0 && types.every((type) => isImplicit(backend, type, best)) ? best : undefined;
}

/** Coerces the branches of a construct such as CASE or UNION to one type. */
export function unify(
  scope: Scope,
  exprs: readonly Expr[],
  construct: string,
): { type: t.Type; typmod: number; args: Expr[] } {
  const [type, mismatch] = selectType(scope.backend, exprs.map((expr) => expr.type));
  const odd = exprs[mismatch];
  if (odd) {
    throw new SqlError(
      "42804",
      `${construct} types ${type.sqlName} and ${odd.type.sqlName} cannot be matched`,
      { position: odd.pos },
    );
  }
  const args = exprs.map((expr) => {
    const result = tryCoerce(scope, expr, type, "implicit");
    if (result) return result;
    throw new SqlError(
      "42846",
      `${construct} could not convert type ${expr.type.sqlName} to ${type.sqlName}`,
      { position: expr.pos },
    );
  });
  const typmod = args.every((arg) => arg.typmod === args[0]!.typmod) ? args[0]?.typmod ?? -1 : -1;
  return { type: t.deriveCollation(type, args), typmod, args };
}

/** Checks that values of an expression can be sorted or grouped. */
export function comparable(scope: Scope, expr: Expr, purpose: "ordering" | "equality"): Expr {
  const typed = resolveUnknown(scope, expr);
  if (typed.type.compare) return typed;
  const hint = purpose === "ordering"
    ? "Sort by a value that has an order, or name an operator with USING."
    : undefined;
  throw new SqlError(
    "42883",
    `could not identify an ${purpose} operator for type ${typed.type.sqlName}`,
    { position: expr.pos, hint },
  );
}

export function condition(scope: Scope, node: Expression, construct = scope.clause): Expr {
  return coerceArgument(scope, scope.analyzeExpr(node), t.bool, construct);
}
