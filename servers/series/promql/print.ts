/** Queries as text, in the form that Prometheus gives them. */
import { formatDecimal, formatDuration, formatGeneral, quote } from "../../../_internal/go_text.ts";
import { formatLabelName } from "../labels.ts";
import { type Aggregation, type Binary, childrenOf, type Expr, type Timing } from "./_ast.ts";

const MAX_LINE_LENGTH = 100;

function printNames(names: readonly string[]): string {
  return `(${names.map(formatLabelName).join(", ")})`;
}

function printDuration(expr: Expr): string {
  return expr.kind === "number" ? formatDuration(expr.value * 1000) : printQuery(expr);
}

function printTiming(
  { range, at, offset, edges, step, kind }: Timing & { kind: string; step?: Expr | undefined },
): string {
  const resolution = kind === "subquery" ? `:${step ? printDuration(step) : ""}` : "";
  return [
    range ? `[${printDuration(range)}${resolution}]` : "",
    edges ? ` ${edges}` : "",
    at === undefined ? "" : ` @ ${typeof at === "number" ? (at / 1000).toFixed(3) : `${at}()`}`,
    offset ? ` offset ${printDuration(offset)}` : "",
  ].join("");
}

/** An aggregation without its arguments: `sum by (job) `. */
export function printAggregator({ name, without, grouping }: Aggregation): string {
  if (!without && grouping.length === 0) return name;
  return `${name} ${without ? "without" : "by"} ${printNames(grouping)} `;
}

/** A binary operator with its modifiers. */
export function printOperator({ operator, matching }: Binary): string {
  const { isBool, isOn, labels, group, include, fillLeft, fillRight } = matching;
  const fill = (name: string, value: number | undefined) =>
    value === undefined ? "" : ` ${name} (${formatGeneral(value)})`;
  return [
    operator,
    isBool ? " bool" : "",
    isOn || group || labels.length > 0 ? ` ${isOn ? "on" : "ignoring"} ${printNames(labels)}` : "",
    group ? ` group_${group} ${printNames(include)}` : "",
    fillLeft === fillRight
      ? fill("fill", fillLeft)
      : fill("fill_left", fillLeft) + fill("fill_right", fillRight),
  ].join("");
}

/** A query on one line. */
export function printQuery(expr: Expr): string {
  switch (expr.kind) {
    case "number":
      return expr.isDuration ? printDuration(expr) : formatDecimal(expr.value);
    case "string":
      return quote(expr.value);
    case "selector": {
      const matchers = (expr.name === "" ? expr.matchers : expr.matchers.slice(0, -1)).map(String);
      const braces = matchers.length > 0 || expr.name === "" ? `{${matchers.sort().join()}}` : "";
      return expr.name + braces + printTiming(expr);
    }
    case "subquery":
      return printQuery(expr.operand) + printTiming(expr);
    case "binary":
      return `${printQuery(expr.left)} ${printOperator(expr)} ${printQuery(expr.right)}`;
    case "unary":
      return expr.operator + printQuery(expr.operand);
    default:
      return `${headOf(expr)}(${childrenOf(expr).map(printQuery).join(", ")})`;
  }
}

function headOf(expr: Expr): string {
  return expr.kind === "aggregation"
    ? printAggregator(expr)
    : expr.kind === "call"
    ? expr.name
    : "";
}

/** A query in which each part that is too long for a line is split and indented. */
export function prettyQuery(expr: Expr, indent = ""): string {
  const line = printQuery(expr), inner = (child: Expr) => prettyQuery(child, `${indent}  `);
  if (line.length <= MAX_LINE_LENGTH || childrenOf(expr).length === 0) return indent + line;
  switch (expr.kind) {
    case "subquery":
      return prettyQuery(expr.operand, indent) + printTiming(expr);
    case "binary":
      return `${inner(expr.left)}\n${indent}${printOperator(expr)}\n${inner(expr.right)}`;
    case "unary":
      return indent + expr.operator + prettyQuery(expr.operand, indent).trimStart();
    default:
      return `${indent}${headOf(expr)}(\n${childrenOf(expr).map(inner).join(",\n")}\n${indent})`;
  }
}
