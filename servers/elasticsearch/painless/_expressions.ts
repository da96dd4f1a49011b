/** Compiles Painless' expressions into closures while it parses them. */
import { type InfixRule, Lexer, PrattParser, TokenStream } from "../../../parser/mod.ts";
import { CONSTANTS, STATICS } from "./_classes.ts";
import { callMethod, getField, getItem, setItem } from "./_methods.ts";
import { type Operator, OPERATORS } from "./_operators.ts";
import { compilePattern, DELIMITER, markPatterns, Pattern } from "./_patterns.ts";
import {
  asBoolean,
  asDouble,
  asLong,
  type Budget,
  cast,
  Exception,
  isInstance,
  ITEM_BYTES,
  ScriptError,
  type Value,
} from "./values.ts";

/** The state of one call of a script or of one of its functions. */
export interface Frame {
  readonly slots: Value[];
  readonly budget: Budget;
  /** The functions that the caller of the script provides. */
  readonly host: Readonly<Record<string, (...parameters: Value[]) => Value>>;
  /** The number of calls around it. */
  readonly depth: number;
  result: Value;
}

export type Evaluate = (frame: Frame) => Value;

/** A variable, a field or an item, whose owner and key have been evaluated. */
interface Place {
  get(): Value;
  set(value: Value, isExplicit: boolean): Value;
}

export interface Expression {
  readonly run: Evaluate;
  readonly depth: number;
  /** Present if it can be assigned to. */
  readonly place?: (frame: Frame) => Place;
}

export interface Variable {
  readonly slot: number;
  readonly type: string;
}

export const MAX_DEPTH = 250;
const ASSIGNMENT = 1;
const CONDITIONAL = 2;
const UNARY = 16;
const MEMBER = 17;
const COMPOUND = ["+", "-", "*", "/", "%", "&", "|", "^", "<<", ">>", ">>>"];
const PRIMITIVES = /^(?:def|void|boolean|byte|short|char|int|long|float|double)$/;
const KEYWORDS = "if else while do for in break continue return new try catch throw instanceof " +
  "true false null";
const PUNCTUATION = "( ) [ ] { } . ?. , ; : :: ? ?: -> ! ~ ++ -- && || =";

const LEXER = new Lexer<string>([
  { name: "space", pattern: "\\s+|//[^\\n]*|/\\*([^*]|\\*+[^*/])*\\*+/", skip: true },
  ...[
    ...`${KEYWORDS} ${PUNCTUATION}`.split(" "),
    ...Object.keys(OPERATORS),
    ...COMPOUND.map((operator) => `${operator}=`),
  ].map((literal) => ({ name: literal, literal })),
  { name: "name", pattern: "[A-Za-z_]\\w*" },
  { name: "pattern", pattern: `${DELIMITER}[^${DELIMITER}]+${DELIMITER}[a-zA-Z]*` },
  { name: "integer", pattern: "(0[xX][0-9a-fA-F]+|\\d+)[lL]?" },
  { name: "decimal", pattern: "\\d+(\\.\\d+)?([eE][-+]?\\d+)?[fFdD]?" },
  { name: "string", pattern: `"([^"\\\\]|\\\\["\\\\])*"|'([^'\\\\]|\\\\['\\\\])*'` },
], { lazy: true });

function constant(value: Value): Expression {
  return { run: () => value, depth: 0 };
}

function argumentsOf(parts: readonly Expression[], frame: Frame): Value[] {
  return parts.map(({ run }) => frame.budget.scan(run(frame)));
}

export function defaultOf(type: string): Value {
  if (type === "boolean") return false;
  return /^(?:byte|short|int|long|float|double)$/.test(type) ? cast(0n, type, false) : null;
}

/** The half of the compiler that knows expressions. Statements extend it. */
export abstract class ExpressionCompiler {
  protected readonly stream: TokenStream;
  /** The variables of the enclosing blocks, the innermost last. */
  protected scopes: Map<string, Variable>[] = [new Map()];
  #slots = 0;
  #nesting = 0;
  readonly #parser: PrattParser<string, Expression>;

  /** Compiles a block into a function that returns its result. */
  protected abstract body(): Evaluate;
  /** Returns the call of a function that the script declares. */
  protected abstract userCall(name: string, parameters: Expression[]): Evaluate;

  constructor(source: string) {
    this.stream = new TokenStream(LEXER, markPatterns(source));
    const token = (read: (text: string) => Value) => () => constant(read(this.take()));
    const unary = (apply: (value: Value) => Value) => ({
      power: UNARY,
      build: (_: number, operand: Expression) =>
        this.#node((frame) => apply(operand.run(frame)), operand),
    });
    const steps = (isPrefix: boolean) => ({
      "++": (target: Expression) => this.#assign(target, constant(1n), "+", !isPrefix),
      "--": (target: Expression) => this.#assign(target, constant(1n), "-", !isPrefix),
    });
    this.#parser = new PrattParser<string, Expression>(LEXER, {
      atoms: {
        integer: token((text) =>
          BigInt.asIntN(64, BigInt(text.replace(/l$/i, "").replace(/^0(?=[0-7]+$)/, "0o")))
        ),
        decimal: token((text) => cast(parseFloat(text), /f$/i.test(text) ? "float" : "def", true)),
        string: token((text) => text.slice(1, -1).replace(/\\(.)/g, "$1")),
        pattern: () => {
          const regexp = compilePattern(this.take());
          return this.#node(({ budget }) => new Pattern(regexp, budget));
        },
        true: token(() => true),
        false: token(() => false),
        null: token(() => null),
        name: () => this.#name(),
        new: () => this.#construction(),
        "(": () => this.#parenthesis(),
        "[": () => this.#collection(),
      },
      prefix: {
        "!": unary((value) => !asBoolean(value)),
        "~": unary((value) => ~asLong(value)),
        "+": unary((value) => typeof value === "bigint" ? value : asDouble(value)),
        "-": unary((value) => typeof value === "bigint" ? -value : -asDouble(value)),
        "++": { power: UNARY, build: (_, target) => steps(true)["++"](target) },
        "--": { power: UNARY, build: (_, target) => steps(true)["--"](target) },
      },
      infix: this.#infixRules(),
      postfix: {
        "++": { power: MEMBER, build: steps(false)["++"] },
        "--": { power: MEMBER, build: steps(false)["--"] },
        ".": { power: MEMBER, build: (owner) => this.#member(owner, false) },
        "?.": { power: MEMBER, build: (owner) => this.#member(owner, true) },
        "[": { power: MEMBER, build: (owner) => this.#item(owner) },
        "?": { power: CONDITIONAL, build: (test) => this.#conditional(test) },
        instanceof: {
          power: 10,
          build: (operand) => {
            const type = this.type();
            return this.#node((frame) => isInstance(operand.run(frame), type), operand);
          },
        },
      },
    }, { maxDepth: MAX_DEPTH });
  }

  #infixRules(): Record<string, InfixRule<Expression>> {
    const rule = (
      power: number,
      combine: (left: Evaluate, right: Evaluate) => Evaluate,
    ): InfixRule<Expression> => ({
      power,
      build: (left, _, right) => this.#node(combine(left.run, right.run), left, right),
    });
    const rules: Record<string, InfixRule<Expression>> = {
      "?:": rule(3, (left, right) => (frame) => left(frame) ?? right(frame)),
      "||": rule(4, (left, right) => (frame) => asBoolean(left(frame)) || asBoolean(right(frame))),
      "&&": rule(5, (left, right) => (frame) => asBoolean(left(frame)) && asBoolean(right(frame))),
    };
    for (const [name, [power, apply]] of Object.entries(OPERATORS)) {
      rules[name] = rule(power, (a, b) => (frame) => apply(a(frame), b(frame), frame.budget));
    }
    for (const operator of ["", ...COMPOUND]) {
      rules[`${operator}=`] = {
        power: ASSIGNMENT,
        associativity: "right",
        build: (target, _, value) => this.#assign(target, value, operator, false),
      };
    }
    return rules;
  }

  /** Throws the first syntax error, if there is one. */
  protected check(): void {
    const [first] = this.stream.diagnostics;
    if (first) throw new ScriptError(`${first.message} at offset ${first.span.start}`);
  }

  protected expect(kind: string): string {
    const text = this.stream.text();
    this.stream.expect(kind);
    this.check();
    return text;
  }

  protected take(): string {
    return this.stream.text(this.stream.advance());
  }

  protected ahead(offset: number): string {
    return LEXER.nameOf(this.stream.peek(offset));
  }

  /** Compiles something that may contain its like, in a scope of its own. */
  protected nested<Result>(compile: () => Result): Result {
    if (++this.#nesting > MAX_DEPTH) throw new ScriptError("The script is nested too deeply");
    this.scopes.push(new Map());
    const result = compile();
    this.scopes.pop();
    this.#nesting--;
    return result;
  }

  protected declare(name: string, type: string): Variable {
    if (this.#find(name)) throw new ScriptError(`variable [${name}] is already defined`);
    const variable = { slot: this.#slots++, type };
    this.scopes.at(-1)!.set(name, variable);
    return variable;
  }

  #find(name: string): Variable | undefined {
    return this.scopes.findLast((scope) => scope.has(name))?.get(name);
  }

  /** Returns the number of tokens of the type that starts `offset` tokens ahead, or 0. */
  protected typeLength(offset = 0): number {
    if (this.ahead(offset) !== "name") return 0;
    const name = this.stream.text(this.stream.index + offset);
    if (!PRIMITIVES.test(name) && (!/^[A-Z]/.test(name) || this.#find(name))) return 0;
    let length = name === "Map" && this.ahead(offset + 1) === "." ? 3 : 1;
    while (this.ahead(offset + length) === "[" && this.ahead(offset + length + 1) === "]") {
      length += 2;
    }
    return length;
  }

  protected type(): string {
    const length = this.typeLength();
    if (length === 0) this.stream.unexpected("a type");
    this.check();
    return Array.from({ length }, () => this.take()).join("");
  }

  protected expression(minimum = 0): Expression {
    const expression = this.nested(() => this.#parser.parse(this.stream, minimum));
    this.check();
    return expression!;
  }

  protected list<Item>(close: string, item: () => Item): Item[] {
    const items: Item[] = [];
    this.stream.separated(",", close, () => items.push(item()));
    this.check();
    return items;
  }

  /** Reads the parameters of a function or a lambda, behind their opening parenthesis. */
  protected parameters(): Variable[] {
    return this.list(")", () => {
      const length = this.typeLength();
      const type = length > 0 && this.ahead(length) === "name" ? this.type() : "def";
      return this.declare(this.expect("name"), type);
    });
  }

  #node(run: Evaluate, ...parts: Expression[]): Expression {
    const depth = 1 + parts.reduce((most, part) => Math.max(most, part.depth), 0);
    if (depth > MAX_DEPTH) throw new ScriptError("The script is nested too deeply");
    return { run, depth };
  }

  #arguments(): Expression[] {
    this.expect("(");
    return this.list(")", () => this.expression());
  }

  #static(name: string): Expression {
    const parts = this.#arguments();
    const call = STATICS.get(name);
    if (call === undefined) return this.#node(this.userCall(name, parts), ...parts);
    return this.#node((frame) => {
      frame.budget.step();
      return call(argumentsOf(parts, frame), frame.budget);
    }, ...parts);
  }

  #name(): Expression {
    if (this.ahead(1) === "->") return this.#lambda(() => [this.declare(this.take(), "def")]);
    const name = this.take();
    if (this.stream.at("(")) return this.#static(name);
    const variable = this.#find(name);
    if (variable) {
      const { slot, type } = variable;
      const place = ({ slots }: Frame): Place => ({
        get: () => slots[slot]!,
        set: (value, isExplicit) => slots[slot] = cast(value, type, isExplicit),
      });
      return { run: ({ slots }) => slots[slot] ?? null, depth: 0, place };
    }
    if (this.stream.accept("::")) return this.#reference(name, this.take());
    const member = this.stream.accept(".") ? `${name}.${this.take()}` : name;
    if (this.stream.at("(")) return this.#static(member);
    if (CONSTANTS.has(member)) return constant(CONSTANTS.get(member)!);
    throw new ScriptError(`cannot resolve symbol [${member}]`);
  }

  #reference(owner: string, method: string): Expression {
    const call = STATICS.get(`${owner}.${method}`);
    return this.#node(({ budget }) => (...values) =>
      call ? call(values, budget) : callMethod(values[0] ?? null, method, values.slice(1), budget)
    );
  }

  #lambda(readParameters: () => Variable[]): Expression {
    return this.nested(() => {
      const parameters = readParameters();
      this.expect("->");
      const body = this.stream.at("{") ? this.body() : this.expression().run;
      return this.#node((frame) => (...values) => {
        frame.budget.step();
        parameters.forEach(({ slot }, at) => frame.slots[slot] = values[at] ?? null);
        return body(frame);
      });
    });
  }

  #parenthesis(): Expression {
    this.take();
    let close = 0;
    while (/^(?:name|,)$/.test(this.ahead(close))) close++;
    if (this.ahead(close) === ")" && this.ahead(close + 1) === "->") {
      return this.#lambda(() => this.parameters());
    }
    const length = this.typeLength();
    const type = length > 0 && this.ahead(length) === ")" ? this.type() : undefined;
    const inner = type === undefined ? this.expression() : undefined;
    this.expect(")");
    if (inner) return inner;
    const operand = this.expression(UNARY);
    return this.#node((frame) => cast(operand.run(frame), type!, true), operand);
  }

  #listOf(parts: Expression[]): Expression {
    return this.#node((frame) => {
      frame.budget.allocate(ITEM_BYTES * (1 + parts.length));
      return parts.map(({ run }) => run(frame));
    }, ...parts);
  }

  #collection(): Expression {
    this.take();
    let isMap = this.stream.accept(":");
    const entries = this.list("]", () => {
      const first = this.expression();
      isMap ||= this.stream.at(":");
      if (!isMap) return first;
      this.expect(":");
      return this.#listOf([first, this.expression()]);
    });
    const list = this.#listOf(entries);
    return isMap ? this.#node((frame) => new Map(list.run(frame) as [Value, Value][]), list) : list;
  }

  #construction(): Expression {
    this.take();
    const type = this.type();
    if (type.endsWith("[]")) {
      this.expect("{");
      const items = this.list("}", () => this.expression());
      const itemType = type.slice(0, -"[]".length);
      return this.#listOf(
        items.map((item) => this.#node((frame) => cast(item.run(frame), itemType, false), item)),
      );
    }
    if (type.endsWith("Exception")) {
      const [message] = this.#arguments();
      const exception = type.replace(/\B[A-Z]/g, "_$&").toLowerCase();
      return this.#node((frame) => new Exception(exception, message?.run(frame) ?? null));
    }
    if (!this.stream.accept("[")) return this.#static(`new ${type}`);
    const size = this.expression();
    this.expect("]");
    return this.#node((frame) => {
      const length = Math.max(0, Number(asLong(size.run(frame))));
      frame.budget.allocate(ITEM_BYTES * length);
      return new Array(length).fill(defaultOf(type));
    }, size);
  }

  #conditional(test: Expression): Expression {
    const yes = this.expression();
    this.expect(":");
    const no = this.expression(ASSIGNMENT);
    const run: Evaluate = (frame) => (asBoolean(test.run(frame)) ? yes : no).run(frame);
    return this.#node(run, test, yes, no);
  }

  #placeIn(owner: Expression, key: Expression): (frame: Frame) => Place {
    return (frame) => {
      const self = owner.run(frame);
      const name = frame.budget.scan(key.run(frame));
      return {
        get: () => getItem(self, name),
        set(value) {
          setItem(self, name, value, frame.budget);
          return value;
        },
      };
    };
  }

  #item(owner: Expression): Expression {
    const key = this.expression();
    this.expect("]");
    const node = this.#node(
      (frame) => getItem(owner.run(frame), frame.budget.scan(key.run(frame))),
      owner,
      key,
    );
    return { ...node, place: this.#placeIn(owner, key) };
  }

  #member(owner: Expression, isNullSafe: boolean): Expression {
    // A keyword is a name like any other here, as in `ctx._source.new`.
    const name = /^[a-z]+$/.test(this.stream.text()) ? this.take() : this.expect("name");
    const parts = this.stream.at("(") ? this.#arguments() : undefined;
    const node = this.#node(
      (frame) => {
        const self = owner.run(frame);
        if (self === null && isNullSafe) return null;
        if (parts === undefined) return getField(self, name, frame.budget);
        return callMethod(self, name, argumentsOf(parts, frame), frame.budget);
      },
      owner,
      ...parts ?? [],
    );
    return parts || isNullSafe ? node : { ...node, place: this.#placeIn(owner, constant(name)) };
  }

  #assign(target: Expression, value: Expression, operator: string, givesOld: boolean): Expression {
    const { place } = target;
    if (place === undefined) throw new ScriptError("invalid assignment: cannot assign to a value");
    const apply: Operator | undefined = OPERATORS[operator]?.[1];
    return this.#node(
      (frame) => {
        const found = place(frame);
        if (apply === undefined) return found.set(value.run(frame), false);
        const old = found.get();
        const now = found.set(apply(old, value.run(frame), frame.budget), true);
        return givesOld ? old : now;
      },
      target,
      value,
    );
  }
}
