import { bindCollation, inDefaultOrder } from "./collations.ts";
import { printCollation, withCollation } from "../catalog/collations.ts";
import {
  baseType,
  call,
  constant,
  type Expr,
  isArrayType,
  junction,
  TRUE,
  unchanged,
} from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import { type Expression, type Of, type Query, startOf, type Target } from "../syntax/ast.ts";
import { MAX_NESTING, Trampoline } from "../syntax/nesting.ts";
import { syntaxError } from "../syntax/parser.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { builtinType } from "../syntax/type_names.ts";
import * as t from "../types/mod.ts";
import { analyzeCall } from "./calls.ts";
import {
  coerce,
  coerceArgument,
  comparable,
  condition,
  NULL,
  resolveUnknown,
  unify,
} from "./coercion.ts";
import { callAsField, expandStar, resolveColumn, resolveRow, systemColumnOf } from "./columns.ts";
import {
  analyzeArray,
  arrayTypeOf,
  expandKnownFields,
  hasField,
  selectPart,
} from "./constructors.ts";
import { groupingCall } from "./grouping.ts";
import {
  applyOperator,
  binary,
  inList,
  isDistinct,
  isRowConstructor,
  isTest,
  isWholeNull,
  not,
  quantify,
  sharing,
} from "./operators.ts";
import type { Relation } from "./relations.ts";
import { rowOf } from "./rows.ts";
import { located, type NamedExpr, type Scope } from "./scope.ts";
import { unqualifiedScope } from "./printed_sql.ts";

/**
 * Bind can give only 65,535, but PostgreSQL prepares a statement with more, and drivers test for
 * that.
 */
const MAX_PARAMETERS = 2 ** 20;
const INTERNAL_OID = 2_281;

function numberType(text: string): t.Type {
  if (!/^-?\d{1,30}$/.test(text)) return t.numeric;
  if ((Number(text) | 0) === Number(text)) return t.int4;
  return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? t.int8 : t.numeric;
}

function literal(scope: Scope, node: Of<Expression, "literal">): Expr {
  const { type: kind, text, pos } = node;
  const { backend, analysis: { lifted } } = scope;
  if (kind === "null") return constant(t.unknown, null);
  if (kind === "string") {
    return lifted?.parameterFor(node, t.unknown, (text) => text) ?? constant(t.unknown, text);
  }

  const type = kind === "number"
    ? numberType(text)
    : kind === "boolean"
    ? t.bool
    : scope.type(builtinType("bit")).type;
  const read = (text: string) => type.parse(text, backend);
  return lifted?.parameterFor(node, type, read) ?? constant(type, located(pos, () => read(text)));
}

function parameter(scope: Scope, number: number, position: number): Expr {
  const { types, open } = scope.analysis.parameters;
  if (number < 1 || number > (open ? MAX_PARAMETERS : types.length)) {
    throw new SqlError("42P02", `there is no parameter $${number}`, { position });
  }
  while (types.length < number) types.push(undefined);

  if (types[number - 1]) scope.analysis.untypedUses?.delete(position);
  else (scope.analysis.untypedUses ??= new Map()).set(position, number - 1);
  return { kind: "param", index: number - 1, type: types[number - 1] ?? t.unknown, args: [] };
}

/** The scope within a construct that evaluates only some of its arguments. */
function withoutSets(scope: Scope, construct: string): Scope {
  return scope.allowed.includes("set-returning")
    ? scope.in(construct, ...scope.allowed.filter((kind) => kind !== "set-returning"))
    : scope;
}

function caseExpression(scope: Scope, node: Of<Expression, "case">): Expr {
  const inner = withoutSets(scope, "CASE");
  const build = (subject?: Expr): Expr => {
    const conditions = node.branches.map(([when]) =>
      subject
        ? binary(unqualifiedScope(inner, node), "=", subject, analyzeExpr(inner, when), when.pos)
        : condition(inner, when, "CASE/WHEN")
    );
    const results = node.branches.map(([, then]) => analyzeExpr(inner, then));
    const { type, typmod, args } = unify(scope, [
      node.otherwise ? analyzeExpr(inner, node.otherwise) : NULL,
      ...results,
    ], "CASE");
    return {
      kind: "case",
      type,
      typmod,
      args: [...conditions.flatMap((when, i) => [when, args[i + 1]!]), args[0]!],
    };
  };
  return node.subject
    ? sharing(scope, resolveUnknown(scope, analyzeExpr(inner, node.subject)), build)
    : build();
}

function extreme(scope: Scope, kind: "greatest" | "least", given: Expr[]): Expr {
  const id = kind.toUpperCase();
  const { type, typmod, args } = unify(scope, given, id);
  const compare = inDefaultOrder(scope, comparable(scope, { ...args[0]!, type }, "ordering")).type
    .compare!;
  const sign = kind === "greatest" ? 1 : -1;
  const run = (...values: t.Value[]) =>
    values.reduce((best, value) =>
      best === null || (value !== null && sign * compare(value, best) > 0) ? value : best
    );
  const print = (texts: string[]) => `${id}(${texts.join(", ")})`;
  return { ...call(type, args, { id, run, strict: false, print }), typmod };
}

function nullIf(scope: Scope, given: Expr[], position: number): Expr {
  if (given.length !== 2) throw syntaxError("NULLIF takes two arguments", position);
  const { args, run } = applyOperator(scope, "=", given, position);
  // The operator takes any record, but the result keeps its composite type.
  const result = call(given[0]!.type.fields ? given[0]!.type : args[0]!.type, args, {
    id: "nullif",
    strict: false,
    run: (a, b) => a !== null && b !== null && run(a, b) ? null : a,
    print: ([a, b]) => `NULLIF(${a}, ${b})`,
  });
  return { ...result, typmod: args[0]!.typmod };
}

/** A subquery in an expression; `each` gives the value for one of its rows. */
export function subquery(
  scope: Scope,
  node: { query: Query; pos: number },
  mode: Of<Expr, "subquery">["mode"],
  each: (columns: Relation["columns"]) => Expr,
): Expr {
  if (scope.standalone) {
    throw new SqlError("0A000", `cannot use subquery in ${scope.standalone}`, {
      position: node.pos,
    });
  }
  const { plan, columns } = scope.with({ barrier: "a subquery" }).analyzeQuery(node.query);
  const value = each(columns);
  const type = mode === "array" && !isArrayType(value.type) ? arrayTypeOf(value.type) : value.type;
  return {
    kind: "subquery",
    mode,
    plan,
    type,
    typmod: value.typmod,
    args: [value],
    source: node.query,
  };
}

function compareWithQuery(
  scope: Scope,
  left: Expr,
  operator: string,
  node: { query: Query; pos: number },
  mode: "any" | "all" | "scalar",
): Expr {
  return sharing(scope, left, (value) =>
    subquery(scope, node, mode, (columns) => {
      const width = isRowConstructor(value) ? value.args.length : 1;
      if (columns.length !== width) {
        throw syntaxError(
          `subquery has too ${columns.length > width ? "many" : "few"} columns`,
          node.pos,
        );
      }
      return coerceArgument(
        scope,
        binary(
          scope,
          operator,
          value,
          isRowConstructor(value) ? rowOf(columns) : columns[0]!.expr,
          node.pos,
        ),
        t.bool,
        mode === "scalar" ? "row comparison" : mode.toUpperCase(),
      );
    }));
}

/** Whether `transform_null_equals` makes `= NULL` mean IS NULL. Stored SQL keeps its first meaning. */
function equalsTestsNull({ backend, stored, recording }: Scope): boolean {
  const isOn = stored
    ? Boolean(stored.nullEquals)
    : backend.setting("transform_null_equals") === "on";
  if (isOn && recording) recording.nullEquals = true;
  return isOn;
}

/**
 * The opposite of the comparisons that BETWEEN stands for, which is how PostgreSQL prints NOT
 * BETWEEN.
 */
function outside(node: Expression): Expression {
  if (node.kind === "operator") return { ...node, operator: node.operator === ">=" ? "<" : ">" };
  const { kind, args, pos } = node as Expression & { args: Expression[] };
  return { kind: kind === "and" ? "or" : "and", pos, args: args.map(outside) };
}

/**
 * Stored SQL knows only the user's operators that it was written with, and so not their opposites.
 */
function hasOwnOperators({ stored }: Scope): boolean {
  return Object.keys(stored?.names ?? {}).some((key) => key.startsWith("operator "));
}

/** The kind of an operand, as far as it can change the meaning of an operator. */
function operandForm(node: Expression): string {
  if (node.kind === "literal") return node.type;
  return node.kind === "subquery" ? node.mode : node.kind;
}

function operatorExpression(
  scope: Scope,
  { operator, args, pos }: Of<Expression, "operator">,
): Expr {
  const forms = args.map(operandForm);
  // A query opposite a row yields a row, and so is not an expression by itself.
  const query = forms[0] === "row" && forms[1] === "scalar" &&
    args[1] as Of<Expression, "subquery">;
  const left = analyzeExpr(scope, args[0]!);
  if (query) return compareWithQuery(scope, left, operator, { ...query, pos }, "scalar");
  if (!args[1]) return applyOperator(scope, operator, [left], pos);

  const right = analyzeExpr(scope, args[1]);
  return forms.includes("null") && operator === "=" && equalsTestsNull(scope)
    ? isTest(scope, forms[0] === "null" ? right : left, "null", false)
    : binary(scope, operator, left, right, pos);
}

function cast(scope: Scope, { arg, type: name, pos }: Of<Expression, "cast">): Expr {
  const { type, typmod } = scope.type(name);
  const value = arg.kind === "array"
    ? analyzeArray(scope, arg.args, arg.pos, baseType(type))
    : analyzeExpr(scope, arg);
  if (type.oid === INTERNAL_OID && scope.backend.version >= 18) {
    throw new SqlError("42846", `cannot cast type ${value.type.sqlName} to internal`, {
      position: pos,
    });
  }
  if (type === t.bit && (value.type === t.int4 || value.type === t.int8)) {
    const length: Expression = { kind: "literal", type: "number", text: String(typmod), pos };
    const bits = analyzeCall(scope, {
      kind: "call",
      name: { name: "bit" },
      args: [arg, length],
      pos,
    });
    const print = ([text]: string[]) => `(${text})::${scope.backend.names.printType(type, typmod)}`;
    return { ...bits, ...bits.kind === "call" && { print }, typmod };
  }
  return { ...coerce(scope, value, type, "explicit", typmod, pos), typmod };
}

function onlyColumn(columns: NamedExpr[], position: number): Expr {
  if (columns.length !== 1) throw syntaxError("subquery must return only one column", position);
  return columns[0]!.expr;
}

function analyzeNode(scope: Scope, node: Expression): Expr {
  const { pos } = node;
  const analyze = (child: Expression) => analyzeExpr(scope, child);
  switch (node.kind) {
    case "literal":
      return literal(scope, node);
    case "column":
      return (node.star ? resolveRow : resolveColumn)(scope, node.names, pos);
    case "param":
      return parameter(scope, node.number, pos);
    case "operator":
      return operatorExpression(scope, node);
    case "and":
    case "or":
      return junction(
        node.kind,
        node.args.map((arg) => condition(scope, arg, node.kind.toUpperCase())),
      );
    case "not":
      if (node.isOfBetween && scope.trace && !hasOwnOperators(scope)) {
        return analyze(outside(node.args[0]!));
      }
      return not(condition(scope, node.args[0]!, "NOT"));
    case "is":
      if (node.isOfWhole) return isWholeNull(scope, analyze(node.arg), node.negated);
      return isTest(scope, analyze(node.arg), node.test, node.negated);
    case "distinct":
      return isDistinct(
        unqualifiedScope(scope, node),
        analyze(node.args[0]!),
        analyze(node.args[1]!),
        pos,
      );
    case "in":
      return inList(scope, analyze(node.arg), node.list.map(analyze), node.negated, pos);
    case "anyArray":
      return quantify(scope, node.operator, node.all, analyze(node.arg), analyze(node.array), pos);
    case "anyQuery":
      return compareWithQuery(
        scope,
        analyze(node.arg),
        node.operator,
        node,
        node.all ? "all" : "any",
      );
    case "subquery":
      return subquery(
        scope,
        node,
        node.mode,
        (columns) => node.mode === "exists" ? TRUE : onlyColumn(columns, pos),
      );
    case "call":
      return analyzeCall(scope, node);
    case "cast":
      return cast(scope, node);
    case "case":
      return caseExpression(scope, node);
    case "coalesce": {
      // A stored view may have sets in it.
      const inner = scope.stored ? scope : withoutSets(scope, "COALESCE");
      return {
        kind: "coalesce",
        ...unify(scope, node.args.map((arg) => analyzeExpr(inner, arg)), "COALESCE"),
      };
    }
    case "nullif":
      return nullIf(unqualifiedScope(scope, node), node.args.map(analyze), pos);
    case "greatest":
    case "least":
      return extreme(scope, node.kind, node.args.map(analyze));
    case "grouping":
      return groupingCall(scope, node.args.map(analyze), pos);
    case "array":
      return analyzeArray(scope, node.args, pos);
    case "row":
      return rowOf(analyzeList(scope, node.args).map((expr, i) => ({ name: `f${i + 1}`, expr })));
    case "indirection": {
      const container = analyze(node.arg);
      const isCall = typeof node.step === "string" && !hasField(scope, container, node.step);
      if (!isCall) return selectPart(scope, container, node.step);

      const name = node.step as string;
      return systemColumnOf(scope, node.arg, name) ?? callAsField(scope, node.arg, name) ??
        selectPart(scope, container, name);
    }
    case "expand":
      return analyze(node.arg);
    case "keyword": {
      const value = analyze(node.value);
      return call(value.type, [value], {
        id: node.text,
        strict: true,
        run: unchanged,
        print: () => node.text,
      });
    }
    case "collate": {
      const value = resolveUnknown(scope, analyze(node.arg));
      const key = bindCollation(scope, node.collation, value.type, pos);
      const id = `COLLATE ${quoteIdentifier(key)}`;
      const marked = call(value.type, [value], {
        id,
        strict: true,
        run: (text) => text,
        print: ([text]) => `(${text} COLLATE ${printCollation(scope.backend, key)})`,
      });
      return {
        ...marked,
        type: withCollation(scope.backend, value.type, key, true),
        typmod: value.typmod,
      };
    }
    case "mergeAction":
      if (scope.mergeAction) return scope.mergeAction;
      throw syntaxError(
        "MERGE_ACTION() can only be used in the RETURNING list of a MERGE command",
        pos,
      );
    case "default":
      throw syntaxError("DEFAULT is not allowed in this context", pos);
  }
}

export function analyzeExpr(scope: Scope, node: Expression): Expr {
  scope.level.nesting ??= new Trampoline(
    MAX_NESTING,
    (expr) => scope.backend.sealExpr(scope, expr),
  );
  return scope.level.nesting.call(node, () => locatedExpr(scope, node));
}

function locatedExpr(scope: Scope, node: Expression): Expr {
  scope.backend.tick();
  const expr = analyzeNode(scope, node);
  const pos = startOf(node);
  if (!scope.analysis.isDefinition) return expr.pos === pos ? expr : { ...expr, pos };
  const marked = { ...withSyntax(expr, node), pos };
  scope.trace?.exprs.set(node, marked);
  return marked;
}

function withSyntax(expr: Expr, syntax: Expression): Expr {
  return expr.kind === "let"
    ? { ...expr, args: [expr.args[0]!, withSyntax(expr.args[1]!, syntax)] }
    : { syntax, ...expr };
}

function queryName(query: Query): string | undefined {
  if (query.kind !== "select") return query.kind === "values" ? "column1" : queryName(query.left);
  const [first] = query.targets;
  return first && (first.alias ?? columnName(first.expr) ?? "?column?");
}

/** The name that an expression gives its column. The names of types and "case" are a last resort. */
export function columnName(node: Expression, lastResort = true): string | undefined {
  switch (node.kind) {
    case "column":
      return node.names.at(-1);
    case "call":
      return node.standard && /^(?:xmlisdocument|is_json)$/.test(node.name.name)
        ? undefined
        : node.name.name;
    case "keyword":
      return node.name;
    case "indirection":
      return typeof node.step === "string" ? node.step : columnName(node.arg, lastResort);
    case "collate":
      return columnName(node.arg, lastResort);
    case "cast":
      return columnName(node.arg, false) ?? (lastResort ? node.type.name : undefined);
    case "case":
      return (node.otherwise && columnName(node.otherwise, false)) ??
        (lastResort ? "case" : undefined);
    case "subquery":
      return node.mode === "scalar" ? node.name ?? queryName(node.query) : node.mode;
    case "mergeAction":
      return "merge_action";
    case "array":
    case "row":
    case "coalesce":
    case "nullif":
    case "greatest":
    case "least":
    case "grouping":
      return node.kind;
  }
}

export function analyzeTarget(scope: Scope, target: Target): NamedExpr[] {
  const columns = targetColumns(scope, target);
  scope.trace?.targets.set(target, columns.map((column) => ({ ...column })));
  return columns;
}

function targetColumns(scope: Scope, { expr: node, alias }: Target): NamedExpr[] {
  if (node.kind === "column" && node.star) return expandStar(scope, node.names, node.pos);
  const expr = analyzeExpr(scope, node);
  if (node.kind === "expand") return expandKnownFields(scope, expr);
  const inner = node.kind === "subquery" && node.mode === "scalar" && !node.name
    ? expr.args[0]
    : undefined;
  return [{
    name: alias ?? (inner?.kind === "slot" ? inner.name : columnName(node)) ?? "?column?",
    expr,
  }];
}

/** A list of expressions in which `name.*` is expanded. */
export function analyzeList(scope: Scope, nodes: Expression[]): Expr[] {
  const exprs: Expr[] = [];
  for (const expr of nodes) {
    for (const column of targetColumns(scope, { expr })) exprs.push(column.expr);
  }
  scope.trace?.rows.set(nodes, exprs);
  return exprs;
}
