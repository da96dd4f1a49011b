/** The syntax of Go's templates: https://pkg.go.dev/text/template */
import { unquote } from "../../_internal/go_text.ts";
import { fail, type Value } from "./values.ts";

/** A term, and the fields that follow it. The dot is the variable `.`. */
export type Operand =
  & { readonly fields: readonly string[] }
  & (
    | { readonly kind: "constant"; readonly value: Value }
    | { readonly kind: "variable" | "function"; readonly name: string }
    | { readonly kind: "pipeline"; readonly pipeline: Pipeline }
  );

export interface Pipeline {
  readonly variables: readonly string[];
  readonly isAssignment: boolean;
  readonly commands: readonly (readonly Operand[])[];
}

export interface Branch {
  readonly kind: "if" | "with" | "range";
  readonly pipeline: Pipeline;
  readonly body: readonly Node[];
  readonly otherwise: readonly Node[];
}

export type Node =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "action"; readonly pipeline: Pipeline }
  | { readonly kind: "template"; readonly name: string; readonly pipeline: Pipeline | undefined }
  | { readonly kind: "break" | "continue" }
  | Branch;

const WORD = "[\\p{L}\\p{Nd}_]", FIELDS = `(?:\\.(?!\\d)${WORD}+)`;
const TOKEN = new RegExp(
  [
    "\\s+-\\}\\}\\s*|\\s*\\}\\}",
    "\\s*(?:\"(?:[^\"\\\\\\n]|\\\\.)*\"|`[^`]*`|'(?:[^'\\\\\\n]|\\\\.)+'|:=|[=|,(]|" +
    `[+-]?\\.?\\d(?:[eEpP][+-]|[\\w.])*|(?:\\)|\\$${WORD}*|${WORD}+)${FIELDS}*|${FIELDS}+|\\.)`,
  ].join("|"),
  "uy",
);
const COMMENT = /\/\*[^]*?\*\/(?:\s-\}\}\s*|\}\})/y;
const CONSTANTS = new Map<string, Value>([["true", true], ["false", false], ["nil", undefined]]);
const MAX_DEPTH = 100;

/** Splits a template into texts, and the tokens of each action. */
function split(source: string): (string | string[])[] {
  const parts: (string | string[])[] = [];
  for (let at = 0;;) {
    const open = source.indexOf("{{", at);
    if (open < 0) return [...parts, source.slice(at)];
    const trims = /^-\s/.test(source.slice(open + 2, open + 4)), text = source.slice(at, open);
    parts.push(trims ? text.trimEnd() : text);
    COMMENT.lastIndex = at = open + (trims ? 4 : 2);
    if (COMMENT.test(source)) {
      at = COMMENT.lastIndex;
      continue;
    }
    const tokens: string[] = [];
    for (;;) {
      TOKEN.lastIndex = at;
      const token = TOKEN.exec(source)?.[0].trim(), next = token ?? source.slice(at).trim()[0];
      if (token === undefined) fail(next ? `unexpected "${next}" in an action` : "unclosed action");
      at = TOKEN.lastIndex;
      if (token === "}}" || token === "-}}") break;
      tokens.push(token);
    }
    parts.push(tokens);
  }
}

function numberOf(token: string): Value {
  const digits = token.replace(/^[+-]|_/g, ""), isNegative = token[0] === "-";
  if (/^(?:0x[\da-f]+|0o?[0-7]+|0b[01]+|0|[1-9]\d*)$/i.test(digits)) {
    return BigInt(digits.replace(/^0(?=\d)/, "0o")) * (isNegative ? -1n : 1n);
  }
  const value = Number(digits);
  return Number.isNaN(value) ? fail(`bad number syntax: "${token}"`) : isNegative ? -value : value;
}

export class TemplateParser {
  /** The templates that `define` and `block` have named. */
  readonly definitions = new Map<string, readonly Node[]>();
  readonly #parts: (string | string[])[];
  readonly #isFunction: (name: string) => boolean;
  /** The rest of the current action. */
  #tokens: string[] = [];
  #variables: string[];
  #depth = 0;
  #loops = 0;

  constructor(source: string, variables: string[], isFunction: (name: string) => boolean) {
    this.#parts = split(source).reverse();
    this.#variables = ["$", ...variables];
    this.#isFunction = isFunction;
  }

  /** @throws {TemplateError} */
  parse(): Node[] {
    const [nodes, end] = this.#list();
    return end === undefined ? nodes : fail(`unexpected {{${end}}}`);
  }

  /** Reads up to the end of the text, or up to the keyword `end` or `else`, which it returns. */
  #list(): [Node[], string | undefined] {
    const nodes: Node[] = [];
    for (let part; (part = this.#parts.pop()) !== undefined;) {
      if (typeof part === "string") {
        if (part !== "") nodes.push({ kind: "text", text: part });
        continue;
      }
      this.#tokens = part;
      if (part[0] === "end" || part[0] === "else") return [nodes, part.shift()];
      const node = this.#nested(() => this.#action());
      this.#endAction();
      if (node) nodes.push(node);
    }
    return [nodes, undefined];
  }

  #listToEnd(): Node[] {
    this.#endAction();
    const [nodes, end] = this.#list();
    return end === "end" ? nodes : fail(end ? "unexpected {{else}}" : "missing {{end}}");
  }

  #nested<Result>(read: () => Result): Result {
    if (++this.#depth > MAX_DEPTH) fail(`it nests more than ${MAX_DEPTH} levels`);
    const result = read();
    this.#depth--;
    return result;
  }

  #endAction(): void {
    if (this.#tokens.length > 0) fail(`unexpected "${this.#tokens[0]}" in an action`);
  }

  #action(): Node | undefined {
    const kind = this.#tokens[0];
    switch (kind) {
      case "if":
      case "with":
      case "range":
        return this.#branch(kind);
      case "break":
      case "continue":
        this.#tokens.shift();
        return this.#loops > 0 ? { kind } : fail(`{{${kind}}} outside {{range}}`);
      case "define":
      case "block":
      case "template": {
        const [, quoted = ""] = this.#tokens.splice(0, 2);
        if (!/^["`]/.test(quoted)) fail(`{{${kind}}} needs a name in quotes`);
        const name = unquote(quoted, fail);
        const pipeline = kind !== "define" && this.#tokens.length > 0
          ? this.#pipeline()
          : undefined;
        if (kind !== "template") {
          const [variables, loops] = [this.#variables, this.#loops];
          [this.#variables, this.#loops] = [["$"], 0];
          this.definitions.set(name, this.#listToEnd());
          [this.#variables, this.#loops] = [variables, loops];
        }
        return kind === "define" ? undefined : { kind: "template", name, pipeline };
      }
      default:
        return { kind: "action", pipeline: this.#pipeline() };
    }
  }

  #branch(kind: Branch["kind"]): Branch {
    this.#tokens.shift();
    const known = this.#variables.length, pipeline = this.#pipeline(kind === "range" ? 2 : 1);
    const declared = this.#variables.length;
    this.#endAction();
    if (kind === "range") this.#loops++;
    const [body, end] = this.#list();
    if (kind === "range") this.#loops--;
    if (end === undefined) fail("missing {{end}}");
    this.#variables.length = declared;
    let otherwise: Node[] = [];
    if (end === "else") {
      const isChained = kind !== "range" && this.#tokens[0] === kind;
      otherwise = isChained ? [this.#nested(() => this.#branch(kind))] : this.#listToEnd();
    }
    this.#variables.length = known;
    return { kind, pipeline, body, otherwise };
  }

  #pipeline(maxVariables = 1): Pipeline {
    const tokens = this.#tokens, count = maxVariables === 2 && tokens[1] === "," ? 2 : 1;
    const operator = tokens[2 * count - 1], isAssignment = operator === "=";
    const variables = isAssignment || operator === ":="
      ? tokens.splice(0, 2 * count).filter((_, i) => i % 2 === 0)
      : [];
    for (const name of variables) {
      if (!/^\$[^.]*$/.test(name)) fail(`"${name}" is not a variable`);
      if (isAssignment) this.#checkVariable(name);
    }
    const commands: Operand[][] = [[]];
    for (let token; (token = tokens[0]) !== undefined && token[0] !== ")";) {
      tokens.shift();
      if (token === "|") commands.push([]);
      else commands.at(-1)!.push(this.#operand(token));
    }
    if (commands.some((command) => command.length === 0)) fail("missing value for command");
    this.#variables.push(...variables);
    return { variables, isAssignment, commands };
  }

  #operand(token: string): Operand {
    const constant = (value: Value) => ({ kind: "constant", value, fields: [] } as const);
    if (token[0] === '"' || token[0] === "`") return constant(unquote(token, fail));
    if (token[0] === "'") return constant(BigInt(unquote(token, fail).codePointAt(0)!));
    if (/^[+-]?\.?\d/.test(token)) return constant(numberOf(token));
    if (CONSTANTS.has(token)) return constant(CONSTANTS.get(token));
    if (token === "(") {
      const pipeline = this.#nested(() => this.#pipeline());
      const close = this.#tokens.shift() ?? fail("unclosed left parenthesis");
      return { kind: "pipeline", pipeline, fields: close.split(".").slice(1) };
    }
    const [name = "", ...fields] = token === "." ? [] : token.split(".");
    if (name === "") return { kind: "variable", name: ".", fields };
    if (name[0] === "$") this.#checkVariable(name);
    else if (!this.#isFunction(name)) fail(`function "${name}" not defined`);
    return { kind: name[0] === "$" ? "variable" : "function", name, fields };
  }

  #checkVariable(name: string): void {
    if (!this.#variables.includes(name)) fail(`undefined variable "${name}"`);
  }
}
