/** Parses Lua 5.1 by recursive descent, and resolves the names of local variables on the way. */
import type {
  BinaryOperator,
  Expression,
  FunctionNode,
  Statement,
  TableItem,
  Target,
  Variable,
} from "./_ast.ts";
import { Lexer } from "./_lexer.ts";

/** Blocks, functions and operators inside one another. */
const MAX_LEVELS = 200;
const MAX_LOCALS = 200;
const MAX_UPVALUES = 60;

/** How tightly operators bind to the left and to the right. */
const BINARY: Record<string, [left: number, right: number]> = {
  or: [1, 1],
  and: [2, 2],
  "<": [3, 3],
  ">": [3, 3],
  "<=": [3, 3],
  ">=": [3, 3],
  "~=": [3, 3],
  "==": [3, 3],
  "..": [5, 4],
  "+": [6, 6],
  "-": [6, 6],
  "*": [7, 7],
  "/": [7, 7],
  "%": [7, 7],
  "^": [10, 9],
};
const UNARY_POWER = 8;

interface Block {
  /** Locals of the function that were visible when the block began. */
  locals: number;
  isLoop: boolean;
}

class Scope {
  /** Visible local variables. */
  readonly locals: Variable[] = [];
  readonly blocks: Block[] = [];

  constructor(readonly node: FunctionNode, readonly outer: Scope | undefined) {}
}

/** Parses a chunk. @throws {LuaSyntaxFault} */
export function parseLua(source: string, name: string): FunctionNode {
  return new Parser(new Lexer(source, name)).chunk();
}

class Parser {
  #scope!: Scope;
  #levels = 0;
  #variables = 0;

  constructor(readonly lexer: Lexer) {}

  chunk(): FunctionNode {
    const { lexer } = this;
    lexer.advance();
    const node = this.#open(0);
    node.isVararg = true;
    node.body = this.#block(false);
    if (lexer.kind !== "<eof>") lexer.error("'<eof>' expected");
    node.end = lexer.source.length;
    node.lastLine = lexer.line;
    return node;
  }

  #open(line: number): FunctionNode {
    const node: FunctionNode = {
      kind: "function",
      line,
      lastLine: line,
      start: 0,
      end: 0,
      parameters: [],
      isVararg: false,
      argTable: undefined,
      usesVararg: false,
      upvalues: [],
      body: [],
      outer: this.#scope?.node,
    };
    this.#scope = new Scope(node, this.#scope);
    return node;
  }

  #enter(): void {
    if (++this.#levels > MAX_LEVELS) {
      this.lexer.errorAt("chunk has too many syntax levels", this.lexer.line);
    }
  }

  #declare(name: string): Variable {
    const { locals, node } = this.#scope;
    if (locals.length >= MAX_LOCALS) this.#limit(MAX_LOCALS, "local variables");
    const variable = { name, id: this.#variables++, owner: node, captured: false, assigned: false };
    locals.push(variable);
    return variable;
  }

  #limit(limit: number, what: string, { line }: FunctionNode = this.#scope.node): never {
    const where = line === 0 ? "main function" : `function at line ${line}`;
    this.lexer.errorAt(`${where} has more than ${limit} ${what}`, this.lexer.line);
  }

  /** The variable that a name stands for; undefined for a global one. */
  #resolve(name: string): Variable | undefined {
    for (let scope: Scope | undefined = this.#scope; scope !== undefined; scope = scope.outer) {
      const found = scope.locals.findLast((variable) => variable.name === name);
      if (found === undefined) continue;
      for (let user = this.#scope; user !== scope; user = user.outer!) {
        const { upvalues } = user.node;
        if (upvalues.includes(found)) continue;
        found.captured = true;
        if (upvalues.length >= MAX_UPVALUES) this.#limit(MAX_UPVALUES, "upvalues", user.node);
        upvalues.push(found);
      }
      return found;
    }
    return undefined;
  }

  #accept(kind: string): boolean {
    if (this.lexer.kind !== kind) return false;
    this.lexer.advance();
    return true;
  }

  #expect(kind: string): void {
    if (!this.#accept(kind)) this.lexer.error(`'${kind}' expected`);
  }

  /** Expects what closes something; when that is on another line, the message says where. */
  #close(kind: string, open: string, line: number): void {
    if (this.#accept(kind)) return;
    if (line === this.lexer.line) this.lexer.error(`'${kind}' expected`);
    this.lexer.error(`'${kind}' expected (to close '${open}' at line ${line})`);
  }

  #name(): string {
    if (this.lexer.kind !== "name") this.lexer.error("<name> expected");
    const { text } = this.lexer;
    this.lexer.advance();
    return text;
  }

  #atBlockEnd(): boolean {
    const { kind } = this.lexer;
    return kind === "<eof>" || kind === "end" || kind === "else" || kind === "elseif" ||
      kind === "until";
  }

  #block(isLoop: boolean, declare?: () => void, close?: () => void): Statement[] {
    const { locals, blocks } = this.#scope;
    const before = locals.length;
    blocks.push({ locals: before, isLoop });
    declare?.();
    const statements: Statement[] = [];
    this.#enter();
    while (!this.#atBlockEnd()) {
      const statement = this.#statement();
      statements.push(statement);
      this.#accept(";");
      if (statement.kind === "return" || statement.kind === "break") break;
    }
    close?.();
    this.#levels--;
    locals.length = before;
    blocks.pop();
    return statements;
  }

  #statement(): Statement {
    const { lexer } = this;
    const { line } = lexer;
    switch (lexer.kind) {
      case "if":
        return this.#if(line);
      case "while": {
        lexer.advance();
        const condition = this.#expression();
        this.#expect("do");
        const body = this.#block(true);
        this.#close("end", "while", line);
        return { kind: "while", line, condition, body };
      }
      case "do": {
        lexer.advance();
        const body = this.#block(false);
        this.#close("end", "do", line);
        return { kind: "do", line, body };
      }
      case "for":
        return this.#for(line);
      case "repeat": {
        lexer.advance();
        let condition!: Expression;
        // The condition sees the locals of the block.
        const body = this.#block(true, undefined, () => {
          this.#close("until", "repeat", line);
          condition = this.#expression();
        });
        return { kind: "repeat", line, condition, body };
      }
      case "function":
        return this.#functionStatement(line);
      case "local":
        lexer.advance();
        if (this.#accept("function")) {
          const variable = this.#declare(this.#name());
          return { kind: "localfunction", line, variable, value: this.#function(line, false) };
        }
        return this.#local(line);
      case "return": {
        lexer.advance();
        const isBare = this.#atBlockEnd() || (lexer.kind as string) === ";";
        const values = isBare ? [] : this.#expressions();
        return { kind: "return", line, values };
      }
      case "break":
        lexer.advance();
        if (!this.#scope.blocks.some((block) => block.isLoop)) lexer.error("no loop to break");
        return { kind: "break", line };
      default:
        return this.#expressionStatement(line);
    }
  }

  #if(line: number): Statement {
    const { lexer } = this;
    const clauses: { condition: Expression; body: Statement[] }[] = [];
    do {
      lexer.advance();
      const condition = this.#expression();
      this.#expect("then");
      clauses.push({ condition, body: this.#block(false) });
    } while (lexer.kind === "elseif");
    const otherwise = this.#accept("else") ? this.#block(false) : undefined;
    this.#close("end", "if", line);
    return { kind: "if", line, clauses, otherwise };
  }

  #for(line: number): Statement {
    const { lexer } = this;
    lexer.advance();
    const names = [this.#name()];
    if (lexer.kind === "=") {
      lexer.advance();
      const from = this.#expression();
      this.#expect(",");
      const to = this.#expression();
      const step = this.#accept(",") ? this.#expression() : undefined;
      this.#expect("do");
      let variable!: Variable;
      const body = this.#block(true, () => variable = this.#declare(names[0]!));
      this.#close("end", "for", line);
      return { kind: "for", line, variable, from, to, step, body };
    }
    if (lexer.kind !== "," && lexer.kind !== "in") lexer.error("'=' or 'in' expected");
    while (this.#accept(",")) names.push(this.#name());
    this.#expect("in");
    // Errors of the loop belong to the line where its values begin.
    const { line: valuesLine } = lexer;
    const values = this.#expressions();
    this.#expect("do");
    let variables!: Variable[];
    const body = this.#block(true, () => variables = names.map((name) => this.#declare(name)));
    this.#close("end", "for", line);
    return { kind: "forin", line: valuesLine, variables, values, body };
  }

  #functionStatement(line: number): Statement {
    const { lexer } = this;
    lexer.advance();
    let target = this.#variable(this.#name(), line);
    let isMethod = false;
    while (lexer.kind === "." || lexer.kind === ":") {
      isMethod = lexer.kind === ":";
      lexer.advance();
      const key: Expression = { kind: "string", line, value: this.#name() };
      target = { kind: "index", line, object: target, key };
      if (isMethod) break;
    }
    const value = this.#function(line, isMethod);
    return { kind: "assign", line, targets: [target], values: [value] };
  }

  #local(line: number): Statement {
    const names = [this.#name()];
    while (this.#accept(",")) names.push(this.#name());
    const values = this.#accept("=") ? this.#expressions() : [];
    return { kind: "local", line, variables: names.map((name) => this.#declare(name)), values };
  }

  #expressionStatement(line: number): Statement {
    const { lexer } = this;
    const first = this.#suffixed();
    if (first.kind === "call" || first.kind === "method") {
      return { kind: "callstatement", line, call: first };
    }
    const targets = [this.#target(first)];
    while (this.#accept(",")) {
      targets.push(this.#target(this.#suffixed()));
      if (targets.length > MAX_LEVELS) this.#limit(MAX_LEVELS, "variables in assignment");
    }
    if (lexer.kind !== "=") lexer.error("'=' expected");
    lexer.advance();
    const values = this.#expressions();
    return { kind: "assign", line: lexer.previousLine, targets, values };
  }

  #target(expression: Expression): Target {
    const { kind } = expression;
    if (kind === "local") expression.variable.assigned = true;
    if (kind === "local" || kind === "global" || kind === "index") return expression;
    this.lexer.error("syntax error");
  }

  #expressions(): Expression[] {
    const list = [this.#expression()];
    while (this.#accept(",")) list.push(this.#expression());
    return list;
  }

  #variable(name: string, line: number): Target {
    const variable = this.#resolve(name);
    return variable === undefined
      ? { kind: "global", line, name }
      : { kind: "local", line, variable };
  }

  #primary(): Expression {
    const { lexer } = this;
    const { line } = lexer;
    if (lexer.kind === "name") return this.#variable(this.#name(), line);
    if (lexer.kind !== "(") lexer.error("unexpected symbol");
    lexer.advance();
    const inner = this.#expression();
    this.#close(")", "(", line);
    return { kind: "parentheses", line, inner };
  }

  #suffixed(): Expression {
    const { lexer } = this;
    let expression = this.#primary();
    for (;;) {
      const { line } = lexer;
      switch (lexer.kind) {
        case ".": {
          lexer.advance();
          const key: Expression = { kind: "string", line, value: this.#name() };
          expression = { kind: "index", line: lexer.previousLine, object: expression, key };
          break;
        }
        case "[": {
          lexer.advance();
          const key = this.#expression();
          this.#expect("]");
          expression = { kind: "index", line: lexer.previousLine, object: expression, key };
          break;
        }
        case ":": {
          lexer.advance();
          const name = this.#name();
          const { line } = lexer;
          const args = this.#arguments();
          expression = { kind: "method", line, object: expression, name, args };
          break;
        }
        case "(":
        case "string":
        case "{":
          expression = { kind: "call", line, callee: expression, args: this.#arguments() };
          break;
        default:
          return expression;
      }
    }
  }

  #arguments(): Expression[] {
    const { lexer } = this;
    const { line } = lexer;
    if (lexer.kind === "string") {
      const value = lexer.text;
      lexer.advance();
      return [{ kind: "string", line, value }];
    }
    if (lexer.kind === "{") return [this.#table()];
    if (lexer.kind !== "(") lexer.error("function arguments expected");
    if (line !== lexer.previousLine) {
      lexer.error("ambiguous syntax (function call x new statement)");
    }
    lexer.advance();
    if (this.#accept(")")) return [];
    const args = this.#expressions();
    this.#close(")", "(", line);
    return args;
  }

  #table(): Expression {
    const { lexer } = this;
    const { line } = lexer;
    const items: TableItem[] = [];
    lexer.advance();
    while (lexer.kind !== "}") {
      const item = { key: undefined as Expression | undefined, line: lexer.line };
      if (lexer.kind === "name" && lexer.peek() === "=") {
        item.key = { kind: "string", line: lexer.line, value: this.#name() };
        lexer.advance();
      } else if (this.#accept("[")) {
        item.key = this.#expression();
        this.#expect("]");
        this.#expect("=");
      }
      items.push({ ...item, value: this.#expression() });
      if (!this.#accept(",") && !this.#accept(";")) break;
    }
    this.#close("}", "{", line);
    return { kind: "table", line, items };
  }

  #function(line: number, isMethod: boolean): FunctionNode {
    const { lexer } = this;
    const node = this.#open(line);
    node.start = lexer.start;
    if (isMethod) node.parameters.push(this.#declare("self"));
    this.#expect("(");
    while (lexer.kind !== ")") {
      if (this.#accept("...")) {
        node.isVararg = true;
        node.argTable = this.#declare("arg");
        break;
      }
      if (lexer.kind !== "name") lexer.error("<name> or '...' expected");
      node.parameters.push(this.#declare(this.#name()));
      if (!this.#accept(",")) break;
      if (lexer.kind === ")") lexer.error("<name> or '...' expected");
    }
    this.#expect(")");
    node.body = this.#block(false);
    node.lastLine = lexer.line;
    node.end = lexer.start + "end".length;
    this.#close("end", "function", line);
    this.#scope = this.#scope.outer!;
    return node;
  }

  #simple(): Expression {
    const { lexer } = this;
    const { line, kind } = lexer;
    switch (kind) {
      case "number": {
        const { value } = lexer;
        lexer.advance();
        return { kind, line, value };
      }
      case "string": {
        const value = lexer.text;
        lexer.advance();
        return { kind, line, value };
      }
      case "nil":
      case "true":
      case "false":
        lexer.advance();
        return { kind, line };
      case "...": {
        const { node } = this.#scope;
        if (!node.isVararg) lexer.error("cannot use '...' outside a vararg function");
        node.usesVararg = true;
        lexer.advance();
        return { kind: "vararg", line };
      }
      case "{":
        return this.#table();
      case "function":
        lexer.advance();
        return this.#function(line, false);
      default:
        return this.#suffixed();
    }
  }

  #expression(limit = 0): Expression {
    const { lexer } = this;
    this.#enter();
    let left: Expression;
    const { kind } = lexer;
    if (kind === "not" || kind === "-" || kind === "#") {
      lexer.advance();
      const operand = this.#expression(UNARY_POWER);
      left = { kind: "unary", line: lexer.previousLine, operator: kind, operand };
    } else left = this.#simple();
    for (;;) {
      const operator = lexer.kind;
      const power = BINARY[operator];
      if (power === undefined || power[0] <= limit) break;
      lexer.advance();
      const right = this.#expression(power[1]);
      // An operator belongs to the line where its last operand ends.
      const { previousLine: line } = lexer;
      left = operator === "and" || operator === "or"
        ? { kind: operator, line, left, right }
        : { kind: "binary", line, operator: operator as BinaryOperator, left, right };
    }
    this.#levels--;
    return left;
  }
}
