/** Reads a template over Go's values, and checks the names in it. */
import { unquote } from "../../_internal/go_text.ts";
import {
  type Dialect,
  type Node,
  type ParsedTemplate,
  parseTemplate,
  type Pipe,
} from "./syntax/internal.ts";
import { fail, type Value } from "./values.ts";

type IsFunction = (name: string) => boolean;

const INTEGER = /^(?:0x[\da-f]+|0o?[0-7]+|0b[01]+|0|[1-9]\d*)$/i;

function numberOf(text: string): Value {
  const digits = text.replace(/^[+-]|_/g, "");
  const size = INTEGER.test(digits) ? BigInt(digits.replace(/^0(?=\d)/, "0o")) : Number(digits);
  if (Number.isNaN(size)) return undefined;
  return text.startsWith("-") ? -size : size;
}

/** A character in single quotes stands for its code. */
function quotedOf(text: string): Value {
  const content = unquote(text, fail);
  if (!text.startsWith("'")) return content;
  return content === "" ? undefined : BigInt(content.codePointAt(0)!);
}

const GO: Dialect = {
  constants: new Map([["true", true], ["false", false], ["nil", undefined]]),
  hasLayouts: false,
  hasAllForms: true,
  numberOf,
  quotedOf,
  fail: (message) => fail(message),
};

/** Checks a pipeline, and adds the variables that it declares to those in sight. */
function checkPipe(pipe: Pipe, variables: string[], isFunction: IsFunction): void {
  const checkVariable = (name: string) => {
    if (!variables.includes(name)) fail(`undefined variable "${name}"`);
  };

  for (const { base } of pipe.commands.flat()) {
    if (base.kind === "pipe") checkPipe(base.pipe, variables, isFunction);
    if (base.kind === "variable") checkVariable(base.name);
    if (base.kind === "function" && !isFunction(base.name)) {
      fail(`function "${base.name}" not defined`);
    }
  }

  if (pipe.declares) variables.push(...pipe.variables);
  else pipe.variables.forEach(checkVariable);
}

function checkNodes(nodes: readonly Node[], variables: string[], isFunction: IsFunction): void {
  const outerCount = variables.length;
  for (const node of nodes) {
    const earlierCount = variables.length;
    if ("pipe" in node && node.pipe) checkPipe(node.pipe, variables, isFunction);
    if (node.kind !== "branch") continue;

    checkNodes(node.body, variables, isFunction);
    checkNodes(node.otherwise, variables, isFunction);
    variables.length = earlierCount;
  }
  variables.length = outerCount;
}

/** @throws {TemplateError} If it is malformed, or names an unknown function or variable. */
export function parse(source: string, variables: string[], isFunction: IsFunction): ParsedTemplate {
  const parsed = parseTemplate(source, GO);
  checkNodes(parsed.body, ["$", ...variables], isFunction);
  for (const body of parsed.definitions.values()) checkNodes(body, ["$"], isFunction);
  return parsed;
}
