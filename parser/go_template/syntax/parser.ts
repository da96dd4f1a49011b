/**
 * Reads a template into a tree. The language is that of https://pkg.go.dev/text/template: actions
 * between `{{` and `}}`, pipelines, `if`, `range`, `with`, `define`, `template`, `block`, `break`,
 * `continue`, variables, comments and trim markers. A dialect may add `extends`.
 */
import { ActionReader, type Token } from "./actions.ts";
import type { Dialect } from "./dialect.ts";
import type { Node, Operand, ParsedTemplate, Pipe } from "./tree.ts";

/** Deepest nesting of blocks, and of parentheses. */
const MAX_NESTING = 100;

const KEYWORDS = new Set([
  "if",
  "else",
  "end",
  "range",
  "with",
  "define",
  "template",
  "block",
  "break",
  "continue",
]);

/** Reads one template. It does not check the names of functions and variables. */
export function parseTemplate(text: string, dialect: Dialect): ParsedTemplate {
  return new Parser(text, dialect).parse();
}

class Parser {
  readonly #reader: ActionReader;
  readonly #dialect: Dialect;
  /** The current action, and the index of its next token. */
  #tokens: Token[] = [];
  #next = 0;
  #actionOffset = 0;
  #depth = 0;
  readonly #definitions = new Map<string, Node[]>();
  #layout: ParsedTemplate["layout"];

  constructor(text: string, dialect: Dialect) {
    this.#reader = new ActionReader(text, dialect);
    this.#dialect = dialect;
  }

  parse(): ParsedTemplate {
    const { nodes, end } = this.#parseList(false);
    if (end !== undefined) this.#fail(`unexpected {{${end}}}`, this.#actionOffset);

    const stray = this.#layout && nodes.find((node) => node.kind !== "text" || node.text.trim());
    if (stray) {
      this.#fail(
        "a template that extends a layout may hold only definitions at its top level",
        stray.offset,
      );
    }
    return { body: nodes, definitions: this.#definitions, layout: this.#layout };
  }

  #fail(message: string, offset: number): never {
    return this.#dialect.fail(message, offset);
  }

  #enter(offset: number): void {
    if (++this.#depth > MAX_NESTING) {
      this.#dialect.fail(`nesting is deeper than ${MAX_NESTING}`, offset, true);
    }
  }

  #isKeyword({ kind, text }: Token): boolean {
    return kind === "name" && (text === "extends" ? this.#dialect.hasLayouts : KEYWORDS.has(text));
  }

  /** Nodes up to `{{end}}` or `{{else…}}`, which is returned with its tokens still unread. */
  #parseList(inLoop: boolean): { nodes: Node[]; end: "end" | "else" | undefined } {
    const nodes: Node[] = [];
    while (true) {
      const { offset, text } = this.#reader.text();
      const last = nodes.at(-1);
      // Text on both sides of a comment is one text: markup may go on across it.
      if (last?.kind === "text") last.text += text;
      else if (text !== "") nodes.push({ kind: "text", offset, text });

      const action = this.#reader.action();
      if (action === undefined) return { nodes, end: undefined };
      const [first] = action.tokens;
      if (first === undefined) continue;

      this.#tokens = action.tokens;
      this.#actionOffset = action.offset;
      const keyword = this.#isKeyword(first) ? first.text : "";
      if (keyword === "end" || keyword === "else") {
        this.#next = 1;
        return { nodes, end: keyword };
      }
      const node = this.#parseAction(keyword, first.offset, inLoop);
      if (node !== undefined) nodes.push(node);
    }
  }

  #parseAction(keyword: string, offset: number, inLoop: boolean): Node | undefined {
    if (keyword === "") {
      this.#next = 0;
      const pipe = this.#parsePipe(false);
      this.#finish();
      return { kind: "action", offset, pipe };
    }
    this.#next = 1;
    switch (keyword) {
      case "if":
      case "with":
      case "range":
        return this.#parseBranch(keyword, offset, inLoop);
      case "break":
      case "continue":
        this.#finish();
        if (!inLoop) this.#fail(`{{${keyword}}} outside {{range}}`, offset);
        return { kind: "exit", keyword, offset };
      case "extends": {
        const name = this.#name("extends");
        this.#finish();
        if (this.#layout !== undefined || this.#depth > 0) {
          this.#fail("{{extends}} must stand once, at the top level", offset);
        }
        this.#layout = { name, offset };
        return undefined;
      }
      case "template": {
        const name = this.#name("template");
        const pipe = this.#next < this.#tokens.length ? this.#parsePipe(false) : undefined;
        this.#finish();
        return { kind: "template", offset, name, pipe };
      }
      case "define": {
        const name = this.#name("define");
        this.#finish();
        if (this.#depth > 0) this.#fail("{{define}} must stand at the top level", offset);
        this.#define(name, offset);
        return undefined;
      }
      default: {
        const name = this.#name("block");
        const pipe = this.#parsePipe(false);
        this.#finish();
        this.#define(name, offset);
        return { kind: "template", offset, name, pipe };
      }
    }
  }

  #define(name: string, offset: number): void {
    this.#refuseDefined(name, offset);
    this.#enter(offset);
    const { nodes, end } = this.#parseList(false);
    if (end !== "end") this.#fail(`{{define}} or {{block}} "${name}" has no {{end}}`, offset);
    this.#finish();
    this.#depth--;
    this.#refuseDefined(name, offset);
    this.#definitions.set(name, nodes);
  }

  #refuseDefined(name: string, offset: number): void {
    if (this.#definitions.has(name) && !this.#dialect.hasAllForms) {
      this.#fail(`template "${name}" is defined twice`, offset);
    }
  }

  #parseBranch(kind: "if" | "with" | "range", offset: number, inLoop: boolean): Node {
    this.#enter(offset);
    const pipe = this.#parsePipe(kind === "range");
    this.#finish();
    const { nodes: body, end } = this.#parseList(inLoop || kind === "range");
    let otherwise: Node[] = [];
    if (end === undefined) this.#fail(`{{${kind}}} has no {{end}}`, offset);
    if (end === "else") {
      const next = this.#tokens[1];
      const chained = next?.kind === "name" && (next.text === "if" || next.text === "with");
      if (chained && next.text === kind) {
        // {{else if}} nests; the {{end}} of the inner one closes both.
        this.#next = 2;
        otherwise = [this.#parseBranch(kind, next.offset, inLoop)];
        this.#depth--;
        return { kind: "branch", keyword: kind, offset, pipe, body, otherwise };
      }
      this.#finish();
      const rest = this.#parseList(inLoop);
      if (rest.end !== "end") {
        this.#fail(
          rest.end === "else" ? "{{else}} after {{else}}" : `{{${kind}}} has no {{end}}`,
          rest.end === "else" ? this.#actionOffset : offset,
        );
      }
      otherwise = rest.nodes;
    }
    this.#finish();
    this.#depth--;
    return { kind: "branch", keyword: kind, offset, pipe, body, otherwise };
  }

  #name(keyword: string): string {
    const token = this.#tokens[this.#next++];
    if (typeof token?.value !== "string") {
      this.#fail(`{{${keyword}}} needs a name in quotes`, token?.offset ?? this.#actionOffset);
    }
    return token.value;
  }

  /** Refuses tokens that nothing read. */
  #finish(): void {
    const token = this.#tokens[this.#next];
    if (token !== undefined) this.#fail(`unexpected "${token.text}"`, token.offset);
  }

  #isSymbol(index: number, symbol: string): boolean {
    const token = this.#tokens[index];
    return token?.kind === "symbol" && token.text === symbol;
  }

  #parsePipe(isRange: boolean): Pipe {
    const first = this.#tokens[this.#next];
    const offset = first?.offset ?? this.#actionOffset;
    const pipe: Pipe = { offset, variables: [], declares: false, commands: [] };
    if (first?.kind === "variable") {
      let at = this.#next + 1;
      const variables = [first.text];
      if (isRange && this.#isSymbol(at, ",") && this.#tokens[at + 1]?.kind === "variable") {
        variables.push(this.#tokens[at + 1]!.text);
        at += 2;
      }
      if (this.#isSymbol(at, ":=") || this.#isSymbol(at, "=")) {
        pipe.variables = variables;
        pipe.declares = this.#isSymbol(at, ":=");
        this.#next = at + 1;
      }
    }
    pipe.commands.push(this.#parseCommand());
    while (this.#isSymbol(this.#next, "|")) {
      this.#next++;
      const at = this.#next;
      const command = this.#parseCommand();
      if (command[0]!.base.kind === "literal") {
        this.#fail("a literal cannot take a piped value", this.#tokens[at]!.offset);
      }
      pipe.commands.push(command);
    }
    return pipe;
  }

  #parseCommand(): Operand[] {
    const operands: Operand[] = [];
    while (this.#next < this.#tokens.length) {
      const token = this.#tokens[this.#next]!;
      if (token.kind === "symbol" && (token.text === "|" || token.text === ")")) break;
      if (operands.length > 0 && !token.spaced) {
        this.#fail(`unexpected "${token.text}"`, token.offset);
      }
      operands.push(this.#parseOperand());
    }
    if (operands.length === 0) {
      const token = this.#tokens[this.#next] ?? this.#tokens.at(-1);
      this.#fail("missing value", token?.offset ?? this.#actionOffset);
    }
    return operands;
  }

  #parseOperand(): Operand {
    const token = this.#tokens[this.#next++]!;
    const { offset } = token;
    const { constants, hasAllForms } = this.#dialect;
    const path: string[] = [];
    let base: Operand["base"];
    switch (token.kind) {
      case "field":
        base = { kind: "dot" };
        if (token.text !== "") path.push(token.text);
        break;
      case "variable":
        base = { kind: "variable", name: token.text };
        break;
      case "literal":
        return { offset, base: { kind: "literal", value: token.value }, path };
      case "name":
        if (constants.has(token.text)) {
          return { offset, base: { kind: "literal", value: constants.get(token.text) }, path };
        }
        if (this.#isKeyword(token)) this.#fail(`unexpected {{${token.text}}}`, offset);
        base = { kind: "function", name: token.text };
        if (!hasAllForms) return { offset, base, path };
        break;
      case "symbol": {
        if (token.text !== "(") this.#fail(`unexpected "${token.text}"`, offset);
        this.#enter(offset);
        const pipe = this.#parsePipe(false);
        if (pipe.variables.length > 0 && !hasAllForms) {
          this.#fail("a variable cannot be set in parentheses", offset);
        }
        if (!this.#isSymbol(this.#next, ")")) this.#fail("this parenthesis is not closed", offset);
        this.#next++;
        this.#depth--;
        base = { kind: "pipe", pipe };
      }
    }

    while (true) {
      const field = this.#tokens[this.#next];
      if (field?.kind !== "field" || field.spaced || field.text === "") break;
      path.push(field.text);
      this.#next++;
    }
    return { offset, base, path };
  }
}
