/**
 * Parses Lua 5.1 (section 8 of its manual), and resolves the names of local variables on the way.
 * Statements are read by recursive descent, operators with a stack of those that lack an operand.
 */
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
const MAX_TARGETS = 200;

/** The operators from the loosest to the tightest (section 2.5.6 of the manual). */
const PRECEDENCE: readonly { infix?: string[]; prefix?: string[]; groupsRight?: true }[] = [
  { infix: ["or"] },
  { infix: ["and"] },
  { infix: ["<", ">", "<=", ">=", "~=", "=="] },
  { infix: [".."], groupsRight: true },
  { infix: ["+", "-"] },
  { infix: ["*", "/", "%"] },
  { prefix: ["not", "#", "-"] },
  { infix: ["^"], groupsRight: true },
];

interface Operator {
  symbol: string;
  /** Its row in {@linkcode PRECEDENCE}. */
  rank: number;
  groupsRight: boolean;
}

function operatorsOf(position: "infix" | "prefix"): ReadonlyMap<string, Operator> {
  const operators = new Map<string, Operator>();
  for (const [rank, { [position]: symbols = [], groupsRight = false }] of PRECEDENCE.entries()) {
    for (const symbol of symbols) operators.set(symbol, { symbol, rank, groupsRight });
  }
  return operators;
}

const INFIX = operatorsOf("infix");
const PREFIX = operatorsOf("prefix");

/** An operator whose right operand is still being read. */
interface OpenOperation {
  operator: Operator;
  /** Undefined for a prefix. */
  left: Expression | undefined;
  below: OpenOperation | undefined;
}

function complete({ operator, left }: OpenOperation, right: Expression, line: number): Expression {
  const { symbol } = operator;
  if (left === undefined) {
    return { kind: "unary", line, operator: symbol as "-" | "not" | "#", operand: right };
  }
  if (symbol === "and" || symbol === "or") return { kind: symbol, line, left, right };
  return { kind: "binary", line, operator: symbol as BinaryOperator, left, right };
}

function startsArguments(kind: string): boolean {
  return kind === "(" || kind === "{" || kind === "string";
}

class Scope {
  /** Visible local variables. */
  readonly locals: Variable[] = [];
  /** The loops around the current statement. */
  loops = 0;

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
    node.body = this.#block();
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

  /** Goes a level down or up. */
  #nest(levels: 1 | -1): void {
    this.#levels += levels;
    if (this.#levels > MAX_LEVELS) {
      this.lexer.errorAt("chunk has too many syntax levels", this.lexer.line);
    }
  }

  #declare(name: string): Variable {
    const { locals, node } = this.#scope;
    if (locals.length >= MAX_LOCALS) this.#exceed(node, `${MAX_LOCALS} local variables`);
    const variable = { name, id: this.#variables++, owner: node, captured: false, assigned: false };
    locals.push(variable);
    return variable;
  }

  /** Fails because a function has too many of something. */
  #exceed(node: FunctionNode, amount: string): never {
    const subject = node.outer === undefined ? "main function" : `function at line ${node.line}`;
    this.lexer.errorAt(`${subject} has more than ${amount}`, this.lexer.line);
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
        if (upvalues.length >= MAX_UPVALUES) this.#exceed(user.node, `${MAX_UPVALUES} upvalues`);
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

  /** Takes a token. For one that closes something, the error names an opener on an earlier line. */
  #expect(kind: string, opener?: string, openerLine = this.lexer.line): void {
    if (this.#accept(kind)) return;
    const hint = openerLine < this.lexer.line
      ? ` (to close '${opener}' at line ${openerLine})`
      : "";
    this.lexer.error(`'${kind}' expected${hint}`);
  }

  #name(): string {
    if (this.lexer.kind !== "name") this.lexer.error("'<name>' expected");
    const { text } = this.lexer;
    this.lexer.advance();
    return text;
  }

  #names(): string[] {
    const names = [this.#name()];
    while (this.#accept(",")) names.push(this.#name());
    return names;
  }

  #atBlockEnd(): boolean {
    const { kind } = this.lexer;
    return kind === "<eof>" || kind === "end" || kind === "else" || kind === "elseif" ||
      kind === "until";
  }

  /** Reads the statements of a block. Their local variables stay visible. */
  #statements(): Statement[] {
    const statements: Statement[] = [];
    this.#nest(1);

    while (!this.#atBlockEnd()) {
      const statement = this.#statement();
      statements.push(statement);
      this.#accept(";");
      if (statement.kind === "return" || statement.kind === "break") break;
    }

    this.#nest(-1);
    return statements;
  }

  #block(): Statement[] {
    const { locals } = this.#scope;
    const visible = locals.length;
    const statements = this.#statements();
    locals.length = visible;
    return statements;
  }

  /** Reads `do … end` of a loop, in which the control variables with these names are visible. */
  #loop(
    keyword: string,
    line: number,
    names: string[],
  ): { variables: Variable[]; body: Statement[] } {
    const scope = this.#scope;
    this.#expect("do");
    const variables = names.map((name) => this.#declare(name));

    scope.loops++;
    const body = this.#block();
    scope.loops--;

    scope.locals.length -= variables.length;
    this.#expect("end", keyword, line);
    return { variables, body };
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
        const { body } = this.#loop("while", line, []);
        return { kind: "while", line, condition, body };
      }
      case "do": {
        lexer.advance();
        const body = this.#block();
        this.#expect("end", "do", line);
        return { kind: "do", line, body };
      }
      case "for":
        return this.#for(line);
      case "repeat":
        return this.#repeat(line);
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
        if (this.#scope.loops === 0) lexer.error("no loop to break");
        return { kind: "break", line };
      default:
        return this.#callOrAssignment(line);
    }
  }

  #if(line: number): Statement {
    const { lexer } = this;
    const clauses: { condition: Expression; body: Statement[] }[] = [];
    do {
      lexer.advance();
      const condition = this.#expression();
      this.#expect("then");
      clauses.push({ condition, body: this.#block() });
    } while (lexer.kind === "elseif");
    const otherwise = this.#accept("else") ? this.#block() : undefined;
    this.#expect("end", "if", line);
    return { kind: "if", line, clauses, otherwise };
  }

  #repeat(line: number): Statement {
    const scope = this.#scope;
    const visible = scope.locals.length;
    this.lexer.advance();

    scope.loops++;
    const body = this.#statements();
    scope.loops--;

    // The condition sees the locals of the body.
    this.#expect("until", "repeat", line);
    const condition = this.#expression();
    scope.locals.length = visible;
    return { kind: "repeat", line, condition, body };
  }

  #for(line: number): Statement {
    const { lexer } = this;
    lexer.advance();
    const names = this.#names();

    if (this.#accept("in")) {
      // An error in the iterator is reported where its expressions start.
      const valuesLine = lexer.line;
      const values = this.#expressions();
      const { variables, body } = this.#loop("for", line, names);
      return { kind: "forin", line: valuesLine, variables, values, body };
    }

    if (names.length > 1) lexer.error("'in' expected");
    if (!this.#accept("=")) lexer.error("'=' or 'in' expected");
    const from = this.#expression();
    this.#expect(",");
    const to = this.#expression();
    const step = this.#accept(",") ? this.#expression() : undefined;
    const { variables, body } = this.#loop("for", line, names);
    return { kind: "for", line, variable: variables[0]!, from, to, step, body };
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
    const names = this.#names();
    const values = this.#accept("=") ? this.#expressions() : [];
    return { kind: "local", line, variables: names.map((name) => this.#declare(name)), values };
  }

  #callOrAssignment(line: number): Statement {
    const first = this.#chain();
    if (first.kind === "call" || first.kind === "method") {
      return { kind: "callstatement", line, call: first };
    }

    const targets = [this.#target(first)];
    while (this.#accept(",")) {
      const count = targets.push(this.#target(this.#chain()));
      if (count > MAX_TARGETS) {
        this.#exceed(this.#scope.node, `${MAX_TARGETS} variables in assignment`);
      }
    }

    this.#expect("=");
    const values = this.#expressions();
    return { kind: "assign", line: this.lexer.previousLine, targets, values };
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

  /** Reads the manual's `prefixexp`: a name or parentheses, then any number of indexes and calls. */
  #chain(): Expression {
    const { lexer } = this;
    const { line } = lexer;
    let chain = lexer.kind === "name" ? this.#variable(this.#name(), line) : this.#parentheses();

    for (;;) {
      const { kind } = lexer;
      if (kind === "." || kind === "[") chain = this.#index(chain);
      else if (kind === ":" || startsArguments(kind)) chain = this.#call(chain);
      else return chain;
    }
  }

  #parentheses(): Expression {
    const { line } = this.lexer;
    if (!this.#accept("(")) this.lexer.error("unexpected symbol");
    const inner = this.#expression();
    this.#expect(")", "(", line);
    return { kind: "parentheses", line, inner };
  }

  #index(object: Expression): Expression {
    const { lexer } = this;
    const { kind, line } = lexer;
    lexer.advance();

    const key: Expression = kind === "."
      ? { kind: "string", line, value: this.#name() }
      : this.#expression();
    if (kind === "[") this.#expect("]");
    return { kind: "index", line: lexer.previousLine, object, key };
  }

  #call(head: Expression): Expression {
    const { lexer } = this;
    const name = this.#accept(":") ? this.#name() : undefined;
    const { kind, line } = lexer;
    if (!startsArguments(kind)) lexer.error("function arguments expected");
    // The manual forbids a line break before the parenthesis (section 2.5.8).
    if (kind === "(" && line > lexer.previousLine) {
      lexer.error("ambiguous syntax (function call x new statement)");
    }

    let args: Expression[];
    if (this.#accept("(")) {
      args = lexer.kind === ")" ? [] : this.#expressions();
      this.#expect(")", "(", line);
    } else args = [this.#operand()];

    return name === undefined
      ? { kind: "call", line, callee: head, args }
      : { kind: "method", line, object: head, name, args };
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
    this.#expect("}", "{", line);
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
    node.body = this.#block();
    node.lastLine = lexer.line;
    node.end = lexer.start + "end".length;
    this.#expect("end", "function", line);
    this.#scope = this.#scope.outer!;
    return node;
  }

  /** The expression that the current token is on its own, if any. */
  #literal(): Expression | undefined {
    const { lexer } = this;
    const { kind, line } = lexer;
    if (kind === "number") return { kind, line, value: lexer.value };
    if (kind === "string") return { kind, line, value: lexer.text };
    if (kind === "nil" || kind === "true" || kind === "false") return { kind, line };
    if (kind !== "...") return undefined;

    const { node } = this.#scope;
    if (!node.isVararg) lexer.error("cannot use '...' outside a vararg function");
    node.usesVararg = true;
    return { kind: "vararg", line };
  }

  #operand(): Expression {
    const { lexer } = this;
    const literal = this.#literal();
    if (literal !== undefined) {
      lexer.advance();
      return literal;
    }

    if (this.#accept("function")) return this.#function(lexer.line, false);
    return lexer.kind === "{" ? this.#table() : this.#chain();
  }

  /** Reads operands and operators in turn. An operation gets the line on which it ends. */
  #expression(): Expression {
    const { lexer } = this;
    let open: OpenOperation | undefined;
    this.#nest(1);

    for (;;) {
      let operator = PREFIX.get(lexer.kind);
      let operand: Expression | undefined;

      if (operator === undefined) {
        operand = this.#operand();
        operator = INFIX.get(lexer.kind);

        // The operand completes the open operations that hold it tighter than the next operator.
        const weakest = operator === undefined ? 0 : operator.rank + Number(operator.groupsRight);
        for (; open !== undefined && open.operator.rank >= weakest; open = open.below) {
          operand = complete(open, operand, lexer.previousLine);
          this.#nest(-1);
        }

        if (operator === undefined) {
          this.#nest(-1);
          return operand;
        }
      }

      open = { operator, left: operand, below: open };
      lexer.advance();
      this.#nest(1);
    }
  }
}
