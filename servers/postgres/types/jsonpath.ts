/** The type `jsonpath`, which prints its values in a canonical form. */
import { versionedText } from "./binary.ts";
import { Decimal } from "./decimal.ts";
import { invalidSyntax } from "./errors.ts";
import { identity } from "./identity.ts";
import { formatJsonb } from "./json.ts";
import {
  isPredicate,
  type JsonPath,
  JsonPathParser,
  type PathNode,
  type PathStep,
  PRECEDENCE,
} from "./jsonpath_syntax.ts";
import type { Type } from "./type.ts";
import { LATEST_VERSION } from "../versions.ts";

const quote = (text: string) => JSON.stringify(text);

function precedenceOf(node: PathNode): number {
  if ("left" in node) return PRECEDENCE.findIndex((operators) => operators.includes(node.operator));
  return node.kind === "sign" ? PRECEDENCE.length : Infinity;
}

function printStep(step: PathStep): string {
  switch (step.kind) {
    case "key":
      return `.${quote(step.name)}`;
    case "descendants": {
      const levels = [...new Set([step.first, step.last])].join(" to ").replaceAll(
        "Infinity",
        "last",
      );
      return levels === "0 to last" ? ".**" : `.**{${levels}}`;
    }
    case "subscripts":
      return `[${step.ranges.map((range) => range.map(print).join(" to "))}]`;
    case "filter":
      return `?(${print(step.predicate)})`;
    case "method":
      return `.${step.name}(${
        step.template === undefined ? step.modifiers : quote(step.template)
      })`;
    default:
      return step.kind;
  }
}

function print(node: PathNode): string {
  const operand = (child: PathNode) =>
    "operator" in child && precedenceOf(child) <= precedenceOf(node)
      ? `(${print(child)})`
      : print(child);
  if ("left" in node) return `${operand(node.left)} ${node.operator} ${operand(node.right)}`;
  switch (node.kind) {
    case "literal":
      return formatJsonb(node.value);
    case "variable":
      return `$${quote(node.name)}`;
    case "access": {
      const ambiguous = isPredicate(node.operand) ||
        node.operand.kind === "literal" && node.operand.value instanceof Decimal;
      return (ambiguous ? `(${print(node.operand)})` : operand(node.operand)) +
        printStep(node.step);
    }
    case "sign":
      return node.operator + operand(node.operand);
    case "not":
      return `!(${print(node.operand)})`;
    case "exists":
      return `exists (${print(node.operand)})`;
    case "unknown":
      return `(${print(node.operand)}) is unknown`;
    case "regex":
      return `${operand(node.operand)} like_regex ${quote(node.pattern)}${
        node.flags && ` flag "${node.flags}"`
      }`;
    default:
      return node.kind;
  }
}

function format({ strict, root }: JsonPath): string {
  return (strict ? "strict " : "") +
    ("operator" in root || root.kind === "regex" ? `(${print(root)})` : print(root));
}

function parse(input: string, version = LATEST_VERSION, checksPatterns = false): JsonPath {
  if (input.trim() === "") throw invalidSyntax("jsonpath", input);
  return new JsonPathParser(input, version, checksPatterns).parse();
}

export const jsonpath: Type<JsonPath> = {
  ...identity("jsonpath", [4072, 4073], "U", -1),
  parse: (input, context) => parse(input, context.version, !context.readsStored),
  format,
  ...versionedText((text) => parse(text), format),
};
