/** The part of JMESPath (jmespath.org/specification.html) that scripts give to `aws --query`. */
import { tryParseJson } from "../../../_internal/is_json.ts";
import { isRecord } from "../../../_internal/records.ts";
import { Failure, Unsupported } from "../errors.ts";
import { AWS_EXIT } from "./aws_syntax.ts";

type Query = (value: unknown) => unknown;

/** This also bounds the depth of the parser. */
const MAX_TOKENS = 256;
const TOKEN = /'[^']*'|`[^`]*`|"[^"]*"|-?\w+|\[\*?\]|\[\?|[=!<>]=|\|\||&&|\S/g;

function isTruthy(value: unknown): boolean {
  if (value === null || value === false || value === "") return false;
  return typeof value !== "object" || Object.keys(value).length > 0;
}

function isEqual(left: unknown, right: unknown): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}

function ordering(holds: (left: number, right: number) => boolean) {
  return (left: unknown, right: unknown) =>
    left !== null && typeof left === typeof right ? holds(left as number, right as number) : null;
}

type Binary = (left: unknown, right: unknown) => unknown;

/** The binary operators but the pipe, from the loosest to the tightest. */
const OPERATORS: readonly ReadonlyMap<string, Binary>[] = [
  new Map([["||", (left, right) => isTruthy(left) ? left : right]]),
  new Map([["&&", (left, right) => isTruthy(left) ? right : left]]),
  new Map<string, Binary>([
    ["==", isEqual],
    ["!=", (left, right) => !isEqual(left, right)],
    ["<", ordering((left, right) => left < right)],
    ["<=", ordering((left, right) => left <= right)],
    [">", ordering((left, right) => left > right)],
    [">=", ordering((left, right) => left >= right)],
  ]),
];

const FUNCTIONS: ReadonlyMap<string, Binary> = new Map<string, Binary>([
  ["length", (value) => Object.keys(value as object).length],
  ["starts_with", (text, start) => String(text).startsWith(String(start))],
  ["ends_with", (text, end) => String(text).endsWith(String(end))],
  [
    "contains",
    (whole, part) =>
      Array.isArray(whole) ? whole.includes(part) : String(whole).includes(String(part)),
  ],
]);

const CURRENT: Query = (value) => value;

function compose(first: Query, second: Query): Query {
  return (value) => second(first(value));
}

function projection(select: (items: unknown[]) => unknown[], each: Query): Query {
  return (value) =>
    Array.isArray(value) ? select(value).map(each).filter((item) => item !== null) : null;
}

class Parser {
  readonly #source: string;
  readonly #tokens: string[];

  constructor(source: string) {
    this.#source = source;
    this.#tokens = source.match(TOKEN) ?? [];
  }

  parse(): Query {
    if (this.#tokens.length > MAX_TOKENS) this.#refuse();
    const query = this.#expression();
    if (this.#tokens.length > 0) this.#refuse();
    return query;
  }

  #refuse(): never {
    throw new Unsupported(`aws --query ${this.#source}`);
  }

  #take(token: string): boolean {
    const isNext = this.#tokens[0] === token;
    if (isNext) this.#tokens.shift();
    return isNext;
  }

  #expect(token: string): void {
    if (!this.#take(token)) this.#refuse();
  }

  #expression(): Query {
    const left = this.#binary(0);
    return this.#take("|") ? compose(left, this.#expression()) : left;
  }

  #binary(level: number): Query {
    if (level === OPERATORS.length) return this.#path();
    const left = this.#binary(level + 1);
    const apply = OPERATORS[level]!.get(this.#tokens[0] ?? "");
    if (apply === undefined) return left;

    this.#tokens.shift();
    const right = this.#binary(level);
    return (value) => apply(left(value), right(value));
  }

  #path(): Query {
    const startsWithStep = /^\[[-\d*?\]]/.test(this.#tokens.slice(0, 2).join(""));
    let query = compose(startsWithStep ? CURRENT : this.#primary(), this.#steps());
    while (this.#take("[]")) {
      query = compose(query, projection((items) => items.flat(), this.#steps()));
    }
    return query;
  }

  /** Reads the steps up to the next `[]`, which ends all projections. */
  #steps(): Query {
    if (this.#take(".")) return compose(this.#primary(), this.#steps());
    if (this.#take("[*]")) return projection((items) => items, this.#steps());
    if (this.#take("[?")) {
      const test = this.#expression();
      this.#expect("]");
      return projection((items) => items.filter((item) => isTruthy(test(item))), this.#steps());
    }
    if (!this.#take("[")) return CURRENT;

    const index = Number(this.#tokens.shift());
    if (!Number.isInteger(index)) this.#refuse();
    this.#expect("]");
    return compose((value) => Array.isArray(value) ? value.at(index) ?? null : null, this.#steps());
  }

  #list<Item>(end: string, read: () => Item): Item[] {
    const items = [read()];
    while (this.#take(",")) items.push(read());
    this.#expect(end);
    return items;
  }

  #name(): string {
    const token = this.#tokens.shift() ?? "";
    return /^(?:[a-z_]|".)/i.test(token) ? token.replaceAll('"', "") : this.#refuse();
  }

  #primary(): Query {
    if (this.#take("@")) return CURRENT;
    if (this.#take("[")) {
      const items = this.#list("]", () => this.#expression());
      return (value) => value === null ? null : items.map((item) => item(value));
    }
    if (this.#take("{")) return this.#hash();
    if (/^['`]./.test(this.#tokens[0] ?? "")) return this.#literal();

    const name = this.#name();
    if (this.#take("(")) return this.#call(name);
    return (value) => isRecord(value) && Object.hasOwn(value, name) ? value[name] : null;
  }

  #literal(): Query {
    const token = this.#tokens.shift()!;
    const text = token.slice(1, -1);
    const json = token.startsWith("`") ? tryParseJson(text) : undefined;
    return () => json === undefined ? text : json;
  }

  #hash(): Query {
    const members = this.#list("}", () => {
      const name = this.#name();
      this.#expect(":");
      return [name, this.#expression()] as const;
    });
    return (value) =>
      value === null ? null : Object.fromEntries(members.map(([name, get]) => [name, get(value)]));
  }

  #call(name: string): Query {
    const apply = FUNCTIONS.get(name) ?? this.#refuse();
    const args = this.#list(")", () => this.#expression());
    if (args.length !== apply.length) this.#refuse();

    return (value) => {
      const [first, second] = args.map((arg) => arg(value));
      if (first === null) throw new Failure(`${name}() cannot take null`, AWS_EXIT.other);
      return apply(first, second);
    };
  }
}

/** @throws {Unsupported} For slices, most functions, and whatever else it cannot read. */
export function compileQuery(source: string): Query {
  return new Parser(source).parse();
}
