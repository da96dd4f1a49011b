/** The rules of PromQL that its grammar does not express. */
import { quote } from "../../../_internal/go_text.ts";
import { METRIC_NAME } from "../labels.ts";
import {
  type Binary,
  type Call,
  childrenOf,
  COMPARISONS,
  type Expr,
  type Selector,
  SET_OPERATORS,
  TYPE_NAMES,
  type ValueType,
} from "./_ast.ts";
import { AGGREGATIONS, FUNCTIONS } from "./_signatures.ts";

type Fail = (reason: string, offset: number) => never;

/** The limit on nesting, which bounds the recursion of all that walks a tree. */
export const MAX_DEPTH = 500;
export const TOO_DEEP = `expression is nested more than ${MAX_DEPTH} levels deep`;

function expectType(expr: Expr, type: ValueType, context: string, fail: Fail): void {
  if (expr.type === type) return;
  fail(`expected type ${TYPE_NAMES[type]} in ${context}, got ${TYPE_NAMES[expr.type]}`, expr.start);
}

function checkSelector({ name, matchers, start }: Selector, fail: Fail): void {
  const second = name !== "" && matchers.slice(0, -1).find((one) => one.name === METRIC_NAME);
  if (second) {
    fail(`metric name must not be set twice: ${quote(name)} or ${quote(second.value)}`, start);
  }
  if (matchers.every((matcher) => matcher.matches(""))) {
    fail("vector selector must contain at least one non-empty matcher", start);
  }
}

function checkCall({ name, args, start }: Call, fail: Fail): void {
  const { parameters, repeats } = FUNCTIONS.get(name)!;
  const least = parameters.length - Math.sign(repeats), most = least + repeats;
  if (args.length < least || args.length > most) {
    const bound = args.length < least ? `at least ${least}` : `at most ${most}`;
    const expected = repeats === 0 ? least : bound;
    fail(`expected ${expected} argument(s) in call to "${name}", got ${args.length}`, start);
  }
  args.forEach((arg, i) =>
    expectType(arg, parameters[i] ?? parameters.at(-1)!, `call to function "${name}"`, fail)
  );
  const labels = name === "info" ? args[1] : undefined;
  if (labels && (labels.kind !== "selector" || labels.name !== "")) {
    const got = labels.kind === "selector" ? ", got vector selector instead" : "";
    fail(`expected label selectors only${got}`, labels.start);
  }
}

function checkBinary({ operator, left, right, matching, type, start }: Binary, fail: Fail): void {
  const isComparison = COMPARISONS.includes(operator), isSet = SET_OPERATORS.includes(operator);
  const fills = (matching.fillLeft ?? matching.fillRight) !== undefined;
  const twice = matching.isOn && matching.labels.find((name) => matching.include.includes(name));
  if (matching.isBool && !isComparison) {
    fail("bool modifier can only be used on comparison operators", left.end + 1);
  }
  if (isComparison && !matching.isBool && type === "scalar") {
    fail("comparisons between scalars must use BOOL modifier", left.end + 1);
  }
  if (twice) {
    fail(`label ${quote(twice)} must not occur in ON and GROUP clause at once`, left.end + 1);
  }
  for (const side of [left, right]) {
    if (side.type === "scalar" || side.type === "vector") continue;
    fail("binary expression must contain only scalar and instant vector types", side.start);
  }
  if (left.type === "scalar" || right.type === "scalar") {
    if (matching.labels.length > 0) {
      fail("vector matching only allowed between instant vectors", start);
    }
    if (fills) fail("filling in missing series only allowed between instant vectors", start);
    if (isSet) fail(`set operator "${operator}" not allowed in binary scalar expression`, start);
  }
  if (isSet && matching.group) fail(`no grouping allowed for "${operator}" operation`, start);
  if (isSet && fills) fail("filling in missing series not allowed for set operators", start);
  if (type === "scalar" && operator.length === 2 && operator[1] === "/") {
    fail(`operator "${operator}" not allowed for Scalar operations`, start);
  }
}

export function check(expr: Expr, fail: Fail, depth = 0): void {
  if (depth > MAX_DEPTH) fail(TOO_DEEP, expr.start);
  // The second argument of `info()` only names labels.
  const isInfo = expr.kind === "call" && expr.name === "info";
  for (const child of childrenOf(expr).slice(0, isInfo ? 1 : undefined)) {
    check(child, fail, depth + 1);
  }
  if (expr.kind === "selector") checkSelector(expr, fail);
  else if (expr.kind === "call") checkCall(expr, fail);
  else if (expr.kind === "binary") checkBinary(expr, fail);
  else if (expr.kind === "aggregation") {
    const { name, operand, parameter } = expr;
    expectType(operand, "vector", "aggregation expression", fail);
    if (parameter) expectType(parameter, AGGREGATIONS.get(name)!, "aggregation parameter", fail);
  } else if (expr.kind === "unary" && expr.type !== "scalar" && expr.type !== "vector") {
    const allowed = "unary expression only allowed on expressions of type scalar or instant vector";
    fail(`${allowed}, got "${TYPE_NAMES[expr.type]}"`, expr.start);
  } else if (expr.kind === "subquery" && expr.operand.type !== "vector") {
    fail(
      `subquery is only allowed on instant vector, got ${expr.operand.type} instead`,
      expr.start,
    );
  }
}
