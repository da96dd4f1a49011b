/**
 * Compiles Lua to JavaScript that can stop half-way.
 *
 * Each Lua function becomes one JavaScript function around `for (;;) switch (pc)`. Places where a function can stop
 * are cases: after each call, at each turn of a loop, at its start. To stop, the runtime throws a signal; every
 * function on the way out hands over its `pc` and its variables, and a second form of the same code, compiled when
 * it is needed, goes on from there. So coroutines, long runs that give way, deep recursion and tail calls need
 * nothing from the code that runs straight through.
 *
 * Conventions: nil is `undefined`; a list of values is an array, one value is itself. Names in the code: `n…` local
 * variables (cells `{ v }` when functions inside use them), `t…` values that are needed after a call, `x…` others.
 */
import type { Expression, FunctionNode, Statement, Variable } from "./_ast.ts";
import { firstExit, isConstant, OPERATIONS, truthOf } from "./_constants.ts";

/** A compiled function: what is needed to go on with it, and to name its lines. */
export interface Prototype {
  /** Name of the chunk in messages. */
  chunk: string;
  /** Line where it begins; 0 for the chunk itself. */
  line: number;
  lastLine: number;
  /** Line of each case. */
  lines: number[];
  /** Number of arguments of the call before each case, as far as it is known. */
  counts: Record<number, number>;
  /** Cases after which the function only returns what it is given. */
  tails: Set<number>;
  /** Text of the form that goes on. */
  resumeText: string;
  /** The same as a function; whoever loads the chunk compiles it when it is needed. */
  resume: (slots: unknown[], pc: number, value: unknown) => unknown;
  /** Range in the source, for `string.dump`. */
  start: number;
  end: number;
  /** Names of variables from outside, in the order of the cells. */
  upvalues: string[];
  parameters: number;
}

/** A compiled chunk. */
export interface CompiledChunk {
  /** Body of a function of `($, F)` that returns the factories of all functions. */
  text: string;
  /** Line that has to come before `resumeText`. */
  header: string;
  prototypes: Prototype[];
}

/** Stands for the size of a frame until it is known; literals cannot contain it, as they escape it. */
const ROOM = "\0";
/** Longest expression that is not cut into pieces: the engine parses nested ones by recursion. */
const MAX_EXPRESSION = 4_000;
/** Stack that a function takes beside its variables, in words. */
const FRAME_WORDS = 24;

/**
 * Compiles a chunk. `reflective` functions know their variables and can get another environment;
 * `traced` ones, which are reflective too, report each statement.
 */
export function compileLua(
  chunk: FunctionNode,
  name: string,
  reflective: boolean,
  traced = false,
): CompiledChunk {
  const compiler = new ChunkCompiler(name, reflective || traced, traced);
  compiler.add(chunk);
  return compiler.finish();
}

class ChunkCompiler {
  readonly prototypes: Prototype[] = [];
  readonly #texts: string[] = [];
  readonly #queue: FunctionNode[] = [];
  readonly #globals = new Map<string, number>();

  constructor(readonly name: string, readonly reflective: boolean, readonly traced: boolean) {}

  /** Number of a function, which is compiled later. */
  add(node: FunctionNode): number {
    return this.#queue.push(node) - 1;
  }

  /** The place that remembers where a global variable is. */
  global(name: string): string {
    let id = this.#globals.get(name);
    if (id === undefined) this.#globals.set(name, id = this.#globals.size);
    return `G${id}`;
  }

  finish(): CompiledChunk {
    for (let i = 0; i < this.#queue.length; i++) {
      const { prototype, text } = new FunctionCompiler(this, this.#queue[i]!, i).compile();
      this.prototypes.push(prototype);
      this.#texts.push(text);
    }
    const names = [...this.#globals].map(([name, id]) =>
      `const G${id}=$.global(${JSON.stringify(name)});`
    );
    const header = `const {S,SIG,LuaTable,EMPTY}=$;`;
    const factories = this.#texts.map((text, i) => `const F${i}=F[${i}],P${i}=${text};`);
    const all = this.#texts.map((_, i) => `P${i}`).join(",");
    return {
      text: `${header}${names.join("")}\n${factories.join("\n")}\nreturn {P:[${all}],G:[${
        names.map((_, i) => `G${i}`).join(",")
      }]};`,
      header: `${header}const ${
        [
          ...this.#texts.map((_, i) => `F${i}=F[${i}],P${i}=P[${i}]`),
          ...names.map((_, i) => `G${i}=G[${i}]`),
        ]
          .join(",")
      };`,
      prototypes: this.prototypes,
    };
  }
}

interface Loop {
  /** Case after the loop. */
  end: number;
}

class FunctionCompiler {
  #code: string[] = [];
  /** Cases so far; 0 and 1 are the start. */
  #cases = 1;
  readonly #lines: number[];
  readonly #counts: Record<number, number> = {};
  readonly #tails = new Set<number>();
  readonly #variables: string[] = [];
  #temporaries = 0;
  /** Most temporaries that the statement has used so far. */
  #peak = 0;
  #mostTemporaries = 0;
  #scratch = 0;
  #mostScratch = 0;
  readonly #loops: Loop[] = [];
  /** Local variables in scope. */
  readonly #visible: Variable[] = [];

  constructor(readonly chunk: ChunkCompiler, readonly node: FunctionNode, readonly id: number) {
    this.#lines = [node.line, node.line];
  }

  compile(): { prototype: Prototype; text: string } {
    const { node, id } = this;
    const cells = node.upvalues.map(nameOf);
    const parameters = node.parameters.map(nameOf);
    for (const variable of node.parameters) this.#share(variable);
    if (node.argTable !== undefined) {
      const name = nameOf(node.argTable);
      this.#variables.push(name);
      if (!node.usesVararg) this.#emit(`${name}=$.argTable(va);`);
      this.#share(node.argTable);
    }
    this.#block(node.body);
    this.#emit(`S.room+=${ROOM};return EMPTY;`);
    const temporaries = numbered("t", this.#mostTemporaries);
    const scratch = numbered("x", this.#mostScratch);
    const locals = [...this.#variables, ...temporaries];
    const isReflective = this.chunk.reflective;
    const slots = [
      "E",
      ...(isReflective ? ["D"] : []),
      ...cells,
      ...parameters,
      ...locals,
      ...(node.isVararg ? ["va"] : []),
    ].join(
      ",",
    );
    const room = String(FRAME_WORDS + slots.split(",").length + scratch.length);
    const body =
      `try{for(;;)switch(pc){case 0:if((S.room-=${room})<0||--S.fuel<0){pc=1;$.enter();}case 1:${
        this.#code.join("\n").replaceAll(ROOM, room)
      }}}catch(e){throw e===SIG?$.save(F${id},pc,[${slots}]):$.left(e,F${id},pc);}`;
    const own = [...(isReflective ? [`D=$.activate(E)`] : []), ...locals, ...scratch].map((
      name,
    ) => `,${name}`).join("");
    const formal = node.isVararg ? [...parameters, "...va"] : parameters;
    const prototype: Prototype = {
      chunk: this.chunk.name,
      line: node.line,
      lastLine: node.lastLine,
      lines: this.#lines,
      counts: this.#counts,
      tails: this.#tails,
      resumeText: `return (s,pc,v)=>{let [${slots}]=s${
        scratch.map((name) => `,${name}`).join("")
      };S.room-=${room};${body}}`,
      resume: () => {
        throw new Error("not loaded");
      },
      start: node.start,
      end: node.end,
      upvalues: node.upvalues.map((variable) => variable.name),
      parameters: parameters.length,
    };
    const code = `function(${formal.join(",")}){let pc=0,v${own};${body}}`;
    // V8 compiles a function in parentheses at once; otherwise it parses it again for each level.
    const text = `(function(${["E", ...cells].join(",")}){return ${
      id === 0 ? `(${code})` : code
    }})`;
    return { prototype, text };
  }

  #emit(code: string): void {
    this.#code.push(code);
  }

  /** A case; the code before it goes on into it. */
  #case(line = 0): number {
    this.#lines.push(line);
    return ++this.#cases;
  }

  #temporary(): string {
    this.#peak = Math.max(this.#peak, ++this.#temporaries);
    this.#mostTemporaries = Math.max(this.#mostTemporaries, this.#peak);
    return `t${this.#temporaries}`;
  }

  #local(): string {
    this.#mostScratch = Math.max(this.#mostScratch, ++this.#scratch);
    return `x${this.#scratch}`;
  }

  /** Puts a variable into a cell when functions inside use it. */
  #share(variable: Variable): void {
    if (variable.captured) this.#emit(`${nameOf(variable)}={v:${nameOf(variable)}};`);
  }

  #declare(variable: Variable, value: string): void {
    const name = nameOf(variable);
    this.#visible.push(variable);
    if (!this.#variables.includes(name)) this.#variables.push(name);
    this.#emit(variable.captured ? `${name}={v:${value}};` : `${name}=${value};`);
  }

  /** Keeps a value across what follows. */
  #hold(code: string): string {
    if (isStable(code)) return code;
    const name = this.#temporary();
    this.#emit(`${name}=${code};`);
    return name;
  }

  /**
   * Compiles expressions whose values are needed together. What was not evaluated when a later one needs statements
   * is evaluated before them, so that the order stays.
   */
  #together(codes: string[], expressions: readonly Expression[]): string[] {
    for (const expression of expressions) {
      const at = this.#code.length;
      const code = this.#value(expression);
      if (this.#code.length > at) {
        const held: string[] = [];
        // Names that the statements behind do not use.
        this.#temporaries = this.#peak;
        codes = codes.map((earlier) => {
          if (isStable(earlier)) return earlier;
          const name = this.#temporary();
          held.push(`${name}=${earlier};`);
          return name;
        });
        this.#code.splice(at, 0, ...held);
      }
      codes = [...codes, code];
    }
    return codes;
  }

  /** The values of a list as elements of an array or arguments; the last may be several. */
  #list(expressions: readonly Expression[], before: string[] = []): string[] {
    const last = expressions.at(-1);
    if (last === undefined || !isMany(last)) return this.#together(before, expressions);
    const codes = this.#together(before, expressions.slice(0, -1));
    if (last.kind === "vararg") return [...codes, "...va"];
    const held = codes.map((code) => this.#hold(code));
    const all = this.#call(last, "many");
    return [...held, `...$.list(${all})`];
  }

  // Statements.

  #block(statements: readonly Statement[]): void {
    const visible = this.#visible;
    const outer = visible.length;
    for (const statement of statements) {
      const before = visible.length;
      this.#temporaries = this.#peak = this.#scratch = 0;
      if (this.chunk.traced) this.#trace(statement.line);
      this.#statement(statement);
      if (statement.kind === "for" || statement.kind === "forin") visible.length = before;
    }
    visible.length = outer;
  }

  /** Reports a statement to a debugger, which may pause before it. */
  #trace(line: number): void {
    const entries = [...this.node.upvalues, ...this.node.parameters, ...this.#visible]
      .map((variable) => `[${quote(variable.name)},${access(variable)}]`);
    const stop = this.#case(line);
    this.#emit(`pc=${stop};$.trace(D,${line},[${entries.join(",")}]);case ${stop}:`);
  }

  #statement(statement: Statement): void {
    switch (statement.kind) {
      case "local":
        return this.#localStatement(statement.variables, statement.values);
      case "localfunction": {
        const { variable, value } = statement;
        this.#declare(variable, "undefined");
        this.#emit(`${access(variable)}=${this.#closure(value)};`);
        return;
      }
      case "assign":
        return this.#assign(statement);
      case "callstatement":
        this.#call(statement.call, "none");
        return;
      case "do":
        return this.#block(statement.body);
      case "while": {
        const loop = this.#loop();
        this.#unless(statement.condition, loop.end);
        this.#block(statement.body);
        return this.#turn(loop);
      }
      case "repeat": {
        const loop = this.#loop();
        this.#block(statement.body);
        this.#temporaries = this.#peak = this.#scratch = 0;
        const condition = this.#condition(statement.condition);
        this.#emit(`if(${condition}){pc=${loop.end};continue;}`);
        return this.#turn(loop);
      }
      case "if":
        return this.#if(statement);
      case "for":
        return this.#for(statement);
      case "forin":
        return this.#forIn(statement);
      case "return":
        return this.#return(statement.values);
      case "break":
        this.#emit(`pc=${this.#loops.at(-1)!.end};continue;`);
    }
  }

  #loop(): Loop & { head: number } {
    const head = this.#case();
    const end = this.#case();
    this.#emit(`case ${head}:`);
    const loop = { head, end };
    this.#loops.push(loop);
    return loop;
  }

  /** Goes back to the start of a loop, and ends it. */
  #turn(loop: Loop & { head: number }): void {
    const stop = this.#case();
    this.#emit(
      `if(--S.fuel<0){pc=${stop};$.tick();}case ${stop}:pc=${loop.head};continue;`,
    );
    this.#emit(`case ${loop.end}:`);
    this.#loops.pop();
  }

  #unless(condition: Expression, target: number): void {
    this.#emit(`if(!(${this.#condition(condition)})){pc=${target};continue;}`);
  }

  #if(statement: Extract<Statement, { kind: "if" }>): void {
    const end = this.#case();
    const { clauses, otherwise } = statement;
    clauses.forEach(({ condition, body }, i) => {
      this.#temporaries = this.#peak = this.#scratch = 0;
      const code = this.#condition(condition);
      const isLast = i === clauses.length - 1 && otherwise === undefined;
      // A body without cases can stay where it is.
      const outer = this.#code;
      const before = this.#cases;
      this.#code = [];
      this.#block(body);
      const inner = this.#code;
      this.#code = outer;
      if (isLast && this.#cases === before) {
        this.#emit(`if(${code}){${inner.join("\n")}}`);
        return;
      }
      const next = isLast ? end : this.#case();
      this.#emit(`if(!(${code})){pc=${next};continue;}`);
      for (const line of inner) this.#emit(line);
      if (!isLast) this.#emit(`pc=${end};continue;case ${next}:`);
    });
    if (otherwise !== undefined) this.#block(otherwise);
    this.#emit(`case ${end}:`);
  }

  /** A variable of a loop that no program sees. */
  #hidden(): string {
    const name = `h${this.#variables.length}`;
    this.#variables.push(name);
    return name;
  }

  #for(statement: Extract<Statement, { kind: "for" }>): void {
    const { from, to, step, variable, line } = statement;
    const codes = this.#together([], step === undefined ? [from, to] : [from, to, step]);
    const [at, limit, by] = [this.#hidden(), this.#hidden(), this.#hidden()];
    const constant = step === undefined ? 1 : numberOf(step);
    this.#emit(`${at}=${codes[0]};${limit}=${codes[1]};${by}=${codes[2] ?? "1"};`);
    this.#emit(
      `if(typeof ${at}!=="number"||typeof ${limit}!=="number"||typeof ${by}!=="number"){` +
        `${at}=$.loopNumber(${at},"initial",${line});${limit}=$.loopNumber(${limit},"limit",${line});` +
        `${by}=$.loopNumber(${by},"step",${line});}`,
    );
    // Lua subtracts the step first, and adds it again: fractions may differ by that.
    if (constant === undefined || !Number.isInteger(constant)) {
      this.#emit(`${at}=${at}-${by}+${by};`);
    } else if (numberOf(from) === undefined) {
      this.#emit(`if(!Number.isInteger(${at}))${at}=${at}-${by}+${by};`);
    }
    const loop = this.#loop();
    const test = constant === undefined
      ? `${by}>0?${at}<=${limit}:${limit}<=${at}`
      : constant > 0
      ? `${at}<=${limit}`
      : `${limit}<=${at}`;
    this.#emit(`if(!(${test})){pc=${loop.end};continue;}`);
    this.#declare(variable, at);
    if (!variable.captured && !variable.assigned) this.#counters.add(variable);
    this.#block(statement.body);
    this.#emit(`${at}+=${constant ?? by};`);
    this.#turn(loop);
  }

  #forIn(statement: Extract<Statement, { kind: "forin" }>): void {
    const { variables, values, line } = statement;
    const [iterate, state, control] = [this.#hidden(), this.#hidden(), this.#hidden()];
    this.#spread([iterate, state, control], values);
    const loop = this.#loop();
    const after = this.#case(line);
    // The function of `pairs` is called here without a call.
    this.#emit(
      `if(${iterate}===$.next&&${state} instanceof LuaTable){v=${state}.next(${control});` +
        `if(v===void 0)$.badNext(${line});}` +
        `else{pc=${after};v=(typeof ${iterate}==="function"?${iterate}:$.callee(${iterate},${line}))(${state},${control});}`,
    );
    this.#emit(`case ${after}:`);
    const [first, ...others] = variables;
    this.#emit(`${control}=v instanceof Array?v[0]:v;`);
    this.#emit(`if(${control}===void 0){pc=${loop.end};continue;}`);
    others.forEach((variable, i) =>
      this.#declare(variable, `v instanceof Array?v[${i + 1}]:undefined`)
    );
    this.#declare(first!, control);
    this.#block(statement.body);
    this.#turn(loop);
  }

  #return(values: readonly Expression[]): void {
    const only = values.length === 1 ? values[0]! : undefined;
    if (only !== undefined && (only.kind === "call" || only.kind === "method")) {
      this.#call(only, "return");
      this.#emit(`S.room+=${ROOM};return v;`);
      return;
    }
    let code: string;
    if (only !== undefined && only.kind !== "vararg") code = this.#value(only);
    else if (values.length === 0) code = "EMPTY";
    else if (only !== undefined) code = "va.length===1?va[0]:va";
    else code = `[${this.#list(values).join(",")}]`;
    this.#emit(`v=${code};S.room+=${ROOM};return v;`);
  }

  /** Gives the values of a list to variables of the code; the list may be longer or shorter. */
  #spread(names: readonly string[], values: readonly Expression[]): void {
    const last = values.at(-1);
    if (last !== undefined && isMany(last) && values.length <= names.length) {
      const codes = this.#together([], values.slice(0, -1));
      let all: string;
      if (last.kind === "vararg") all = "va";
      else {
        const held = codes.map((code) => this.#hold(code));
        codes.splice(0, codes.length, ...held);
        all = this.#call(last, "many");
      }
      const rest = this.#local();
      this.#emit(`${rest}=${all};`);
      names.forEach((name, i) => {
        if (i < codes.length) return this.#emit(`${name}=${codes[i]};`);
        const at = i - codes.length;
        this.#emit(
          last.kind === "vararg"
            ? `${name}=${rest}[${at}];`
            : `${name}=${rest} instanceof Array?${rest}[${at}]:${at === 0 ? rest : "undefined"};`,
        );
      });
      return;
    }
    const codes = this.#together([], values);
    const extra = codes.slice(names.length);
    names.forEach((name, i) => this.#emit(`${name}=${codes[i] ?? "undefined"};`));
    for (const code of extra) if (!isStable(code)) this.#emit(`${code};`);
  }

  #localStatement(variables: readonly Variable[], values: readonly Expression[]): void {
    if (values.length === 0) {
      for (const variable of variables) this.#declare(variable, "undefined");
    } else if (variables.length === 1 && values.length === 1) {
      this.#declare(variables[0]!, this.#value(values[0]!));
    } else {
      const names = variables.map(() => this.#temporary());
      this.#spread(names, values);
      variables.forEach((variable, i) => this.#declare(variable, names[i]!));
    }
  }

  #assign(statement: Extract<Statement, { kind: "assign" }>): void {
    const { targets, values, line } = statement;
    if (targets.length === 1 && values.length === 1) {
      const target = targets[0]!;
      if (target.kind !== "index") return this.#store(target, [], this.#value(values[0]!), line);
      const [object, key, value] = this.#together([], [target.object, target.key, values[0]!]);
      return this.#store(target, [object!, key!], value!, line);
    }
    // Tables and keys are evaluated first, then all values; then it is assigned from the right.
    const places = targets.map((target) =>
      target.kind === "index"
        ? this.#together([], [target.object, target.key]).map((code) => this.#fix(code))
        : []
    );
    const names = targets.map(() => this.#temporary());
    this.#spread(names, values);
    for (let i = targets.length - 1; i >= 0; i--) {
      this.#store(targets[i]!, places[i]!, names[i]!, line);
    }
  }

  /** Keeps a value even if the variable that it comes from is assigned to. */
  #fix(code: string): string {
    if (/^(?:"|-?\d|t\d)/.test(code)) return code;
    const name = this.#temporary();
    this.#emit(`${name}=${code};`);
    return name;
  }

  #store(
    target: Extract<Statement, { kind: "assign" }>["targets"][number],
    place: readonly string[],
    value: string,
    line: number,
  ): void {
    if (target.kind === "local") return this.#emit(`${access(target.variable)}=${value};`);
    if (target.kind === "global") {
      return this.#emit(`${this.chunk.global(target.name)}.set(E.t,${value},${line});`);
    }
    const [object, key] = place as [string, string];
    const [table, index, kept] = [this.#local(), this.#local(), this.#local()];
    const name = this.#describe(target.object);
    const set = target.key.kind === "string"
      ? `${table}.setText(${index},${kept})`
      : `${table}.put(${index},${kept},${line})`;
    this.#emit(
      `${table}=${object};${index}=${key};${kept}=${value};` +
        `if(${table} instanceof LuaTable&&${table}.isPlain)${set};` +
        `else $.setIndex(${table},${index},${kept},${line}${name});`,
    );
  }

  // Expressions.

  #closure(node: FunctionNode): string {
    const id = this.chunk.add(node);
    const cells = node.upvalues.map(nameOf);
    if (this.chunk.reflective) return `$.closure(F${id},P${id},E,[${cells.join(",")}])`;
    return `P${id}(${["E", ...cells].join(",")})`;
  }

  /** The name of an expression in messages, as further arguments. */
  #describe(expression: Expression): string {
    let name: string | undefined;
    switch (expression.kind) {
      case "parentheses":
        return isMany(expression.inner) ? "" : this.#describe(expression.inner);
      case "and":
      case "or": {
        // Lua names the right side where a constant or a jump leads to it.
        const { kind, left, right } = expression;
        return (truthOf(left) ?? firstExit(left)) === (kind === "and") ? this.#describe(right) : "";
      }
      case "local":
        name = `${
          expression.variable.owner === this.node ? "local" : "upvalue"
        } '${expression.variable.name}'`;
        break;
      case "global":
        name = `global '${expression.name}'`;
        break;
      case "index":
        name = `field '${expression.key.kind === "string" ? expression.key.value : "?"}'`;
        break;
      case "method":
        name = `method '${expression.name}'`;
    }
    return name === undefined ? "" : `,${quote(name.replace(/\0.*(?='$)/s, ""))}`;
  }

  /** The (first) value of an expression as code; what it needs before is emitted. */
  #value(expression: Expression): string {
    // Long chains lean to the left: they are walked, not recursed into.
    const chain: Expression[] = [];
    let at = expression;
    for (;;) {
      const left = leftOf(at);
      if (left === undefined) break;
      chain.push(at);
      at = left;
    }
    let code = this.#simple(at);
    while (chain.length > 0) {
      if (code.length > MAX_EXPRESSION) code = this.#hold(code);
      code = this.#extend(code, chain.pop()!);
    }
    return code;
  }

  #simple(expression: Expression): string {
    switch (expression.kind) {
      case "nil":
        return "undefined";
      case "true":
      case "false":
        return expression.kind;
      case "number":
        return numberCode(expression.value);
      case "string":
        return quote(expression.value);
      case "vararg":
        return "va[0]";
      case "local":
        return access(expression.variable);
      case "global":
        return `${this.chunk.global(expression.name)}.get(E.t,${expression.line})`;
      case "unary":
        return this.#unary(expression);
      case "table":
        return this.#table(expression);
      case "function":
        return this.#closure(expression);
      default:
        throw new Error(`no simple expression: ${expression.kind}`);
    }
  }

  /** The value of an expression whose left part is compiled. */
  #extend(left: string, expression: Expression): string {
    switch (expression.kind) {
      case "parentheses":
        return left;
      case "index":
        return this.#index(left, expression);
      case "binary":
        return this.#binary(left, expression);
      case "and":
      case "or":
        return this.#logical(left, expression);
      default:
        return this.#call(expression, "one", left);
    }
  }

  #index(object: string, expression: Extract<Expression, { kind: "index" }>): string {
    const [table, key] = this.#together([object], [expression.key]) as [string, string];
    const [x, found] = [this.#local(), this.#local()];
    const name = this.#describe(expression.object);
    if (expression.key.kind === "string") {
      return `((${x}=${table}) instanceof LuaTable&&(${found}=${x}.getText(${key}))!==void 0?${found}:` +
        `$.index(${x},${key},${expression.line}${name}))`;
    }
    const index = this.#local();
    return `(${x}=${table},${index}=${key},${x} instanceof LuaTable&&(${found}=${x}.get(${index}))!==void 0?${found}:` +
      `$.index(${x},${index},${expression.line}${name}))`;
  }

  #logical(left: string, expression: Extract<Expression, { kind: "and" | "or" }>): string {
    const outer = this.#code;
    this.#code = [];
    const right = this.#value(expression.right);
    const inner = this.#code;
    this.#code = outer;
    const x = this.#local();
    const isFalse = `(${x}=${left})===void 0||${x}===false`;
    if (inner.length === 0) {
      return expression.kind === "and"
        ? `(${isFalse}?${x}:${right})`
        : `(${isFalse}?${right}:${x})`;
    }
    const result = this.#temporary();
    const end = this.#case();
    this.#emit(`${result}=${left};`);
    const test = `${result}===void 0||${result}===false`;
    this.#emit(`if(${expression.kind === "and" ? test : `!(${test})`}){pc=${end};continue;}`);
    for (const line of inner) this.#emit(line);
    this.#emit(`${result}=${right};case ${end}:`);
    return result;
  }

  #unary(expression: Extract<Expression, { kind: "unary" }>): string {
    const { operator, operand, line } = expression;
    if (operator === "not") return `!(${this.#condition(operand)})`;
    if (operator === "-" && operand.kind === "number") return numberCode(-operand.value);
    const x = this.#local();
    const value = this.#value(operand);
    const name = this.#describe(operand);
    return operator === "-"
      ? `(typeof(${x}=${value})==="number"?-${x}:$.negate(${x},${line}${name}))`
      : `(typeof(${x}=${value})==="string"?${x}.length:$.length(${x},${line}${name}))`;
  }

  #binary(first: string, expression: Extract<Expression, { kind: "binary" }>): string {
    const { operator, left, right, line } = expression;
    // Lua reads a local variable from its register when the operator runs, after a call on the right changed it.
    const isRegister = left.kind === "local" && left.variable.owner === this.node &&
      operator !== "..";
    const [a, b] = isRegister
      ? [first, this.#value(right)]
      : this.#together([first], [right]) as [string, string];
    if (operator === "==" || operator === "~=") {
      const not = operator === "==" ? "" : "!";
      if (isConstant(left) || isConstant(right)) return `(${a}${not === "" ? "===" : "!=="}${b})`;
      const [x, y] = [this.#local(), this.#local()];
      return `${not}((${x}=${a})===(${y}=${b})||typeof ${x}==="object"&&$.equals(${x},${y}))`;
    }
    const isNumber = (side: Expression): boolean =>
      side.kind === "number" ||
      (side.kind === "local" && !side.variable.assigned && this.#counters.has(side.variable));
    const [x, y] = [a, b].map((code) => isStable(code) ? code : this.#local()) as [string, string];
    const set = [[x, a], [y, b]].filter(([name, code]) => name !== code)
      .map(([name, code]) => `${name}=${code},`).join("");
    const names = `${this.#describe(left) || ",undefined"}${this.#describe(right)}`;
    if (operator === ".." && (left.kind === "number" || right.kind === "number")) {
      return `(${set}$.concat(${x},${y},${line}${names}))`;
    }
    if (operator === "..") {
      return `(${set}typeof ${x}==="string"&&typeof ${y}==="string"&&${x}.length+${y}.length<1024?${x}+${y}:` +
        `$.concat(${x},${y},${line}${names}))`;
    }
    const checks = [[left, x], [right, y]].filter(([side]) => !isNumber(side as Expression))
      .map(([, name]) => `typeof ${name}==="number"`).join("&&");
    const wrap = (fast: string, slow: string): string =>
      checks === "" ? `(${set}${fast})` : `(${set}${checks}?${fast}:${slow})`;
    switch (operator) {
      case "<":
      case "<=":
        return wrap(
          `${x}${operator}${y}`,
          `$.${operator === "<" ? "less" : "atMost"}(${x},${y},${line})`,
        );
      case ">":
      case ">=":
        return wrap(
          `${x}${operator}${y}`,
          `$.${operator === ">" ? "less" : "atMost"}(${y},${x},${line})`,
        );
      default: {
        const name = OPERATIONS[operator]!;
        const fast = operator === "%"
          ? `${x}-Math.floor(${x}/${y})*${y}`
          : operator === "^"
          ? `$.power(${x},${y})`
          : `${x}${operator}${y}`;
        return wrap(fast, `$.arithmetic("${name}",${x},${y},${line}${names})`);
      }
    }
  }

  /** Variables of loops: numbers as long as nobody assigns to them. */
  readonly #counters = new Set<Variable>();

  /** Whether an expression is true, as a condition of JavaScript. */
  #condition(expression: Expression): string {
    switch (expression.kind) {
      case "true":
      case "number":
      case "string":
        return "true";
      case "nil":
      case "false":
        return "false";
      case "parentheses":
        return this.#condition(expression.inner);
      case "unary":
        if (expression.operator === "not") return `!(${this.#condition(expression.operand)})`;
        break;
      case "binary":
        if (/^(?:[<>=~]=?|==)$/.test(expression.operator)) return this.#value(expression);
    }
    const value = this.#value(expression);
    if (isStable(value)) return `(${value}!==void 0&&${value}!==false)`;
    const x = this.#local();
    return `((${x}=${value})!==void 0&&${x}!==false)`;
  }

  #table(expression: Extract<Expression, { kind: "table" }>): string {
    const { items } = expression;
    if (items.length === 0) return "new LuaTable()";
    const plain = items.length <= 50 && items.every((item) => item.key === undefined);
    if (plain) {
      const codes = this.#list(items.map((item) => item.value));
      return `$.array([undefined,${codes.join(",")}])`;
    }
    const table = this.#temporary();
    const [temporaries, scratch] = [this.#temporaries, this.#scratch];
    this.#emit(`${table}=$.table(${items.filter((item) => item.key === undefined).length});`);
    let index = 1;
    items.forEach((item, i) => {
      this.#temporaries = temporaries;
      this.#scratch = scratch;
      if (item.key !== undefined) {
        const [key, value] = this.#together([], [item.key, item.value]);
        this.#emit(`${table}.put(${key},${value},${item.line});`);
      } else if (i === items.length - 1 && isMany(item.value)) {
        const all = item.value.kind === "vararg"
          ? "va"
          : `$.list(${this.#call(item.value, "many")})`;
        this.#emit(`$.append(${table},${index},${all});`);
      } else this.#emit(`${table}.setIndex(${index++},${this.#value(item.value)});`);
    });
    return table;
  }

  /**
   * Emits a call; returns the variable with its first value, or with all of them.
   *
   * @param left The callee, or the object of a method, where it is compiled already.
   */
  #call(expression: Expression, want: "none" | "one" | "many" | "return", left?: string): string {
    let callee: string;
    let args: string[];
    const { line } = expression;
    if (expression.kind === "method") {
      const first = left ?? this.#value(expression.object);
      const object = this.#hold(first);
      const found = this.#local();
      const key = quote(expression.name);
      const name = this.#describe(expression.object);
      const method =
        `(${object} instanceof LuaTable&&(${found}=${object}.getText(${key}))!==void 0?${found}:` +
        `$.index(${object},${key},${line}${name}))`;
      [callee, , ...args] = this.#list(expression.args, [method, object]) as [
        string,
        string,
        ...string[],
      ];
      args = [object, ...args];
    } else if (expression.kind === "call") {
      const first = left ?? this.#value(expression.callee);
      [callee, ...args] = this.#list(expression.args, [first]) as [string, ...string[]];
    } else throw new Error(`no call: ${expression.kind}`);
    const x = isStable(callee) ? callee : this.#local();
    const set = x === callee ? x : `(${x}=${callee})`;
    const name = this.#describe(expression.kind === "call" ? expression.callee : expression);
    const after = this.#case(line);
    if (want === "return") this.#tails.add(after);
    this.#counts[after] = args.length;
    const site = this.chunk.reflective ? `$.at(D,${line}${name});` : "";
    this.#emit(
      `pc=${after};${site}v=(typeof ${set}==="function"?${x}:$.callee(${x},${line}${name}))(${
        args.join(",")
      });case ${after}:`,
    );
    if (want === "none" || want === "return") return "";
    const result = this.#temporary();
    this.#emit(want === "many" ? `${result}=v;` : `${result}=v instanceof Array?v[0]:v;`);
    return result;
  }
}

/** The part of an expression that is evaluated first and may be a long chain itself. */
function leftOf(expression: Expression): Expression | undefined {
  switch (expression.kind) {
    case "parentheses":
      return expression.inner;
    case "index":
    case "method":
      return expression.object;
    case "call":
      return expression.callee;
    case "binary":
    case "and":
    case "or":
      return expression.left;
  }
}

const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i + 1}`);

const nameOf = (variable: Variable): string => `n${variable.id}`;

function access(variable: Variable): string {
  return variable.captured ? `${nameOf(variable)}.v` : nameOf(variable);
}

/** Whether code gives the same value later on, whatever runs in between. */
function isStable(code: string): boolean {
  return /^(?:[nth]\d+|-?[\d.]+(?:e[+-]?\d+)?|undefined|true|false|"(?:[^"\\]|\\.)*")$/.test(code);
}

function isMany({ kind }: Expression): boolean {
  return kind === "call" || kind === "method" || kind === "vararg";
}

function numberOf(expression: Expression): number | undefined {
  if (expression.kind === "number") return expression.value;
  const negated = expression.kind === "unary" && expression.operator === "-" &&
    expression.operand.kind === "number";
  return negated ? -(expression.operand as { value: number }).value : undefined;
}

function numberCode(value: number): string {
  if (Object.is(value, -0)) return "(-0)";
  return value < 0 ? `(${value})` : String(value);
}

/** A byte string as a literal of JavaScript, which has no other way out of its quotes. */
function quote(text: string): string {
  return JSON.stringify(text);
}
