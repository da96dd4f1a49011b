/** `jq` with paths, pipes, comparisons, `//`, `select()`, `keys` and `length`: enough to read a reply. */
import { isDeepStrictEqual } from "node:util";
import { tryParseJson } from "../../../_internal/is_json.ts";
import { readOptions } from "../_options.ts";
import { openInput, type Process, type Program } from "../_process.ts";
import { decode } from "../_text.ts";
import { EXIT_CODE, Failure, Unsupported } from "../errors.ts";

type Filter = (input: unknown) => unknown[];

const TOKEN = /"(?:[^"\\]|\\.)*"|\.?[A-Za-z_]\w*|-?\d+(?:\.\d+)?|[=!]=|\/\/|\S/g;
/** It also limits the depth of the parser's recursion. */
const MAX_TOKENS = 200;
const JQ_EXIT = { noResult: 4, error: 5 } as const;

function isTrue(value: unknown): boolean {
  return value !== null && value !== false;
}

function containerOf(value: unknown): Record<string, unknown> {
  if (typeof value === "object" && value !== null) return value as Record<string, unknown>;
  throw new Failure(`${JSON.stringify(value)} is not an object or an array`, JQ_EXIT.error);
}

function memberOf(value: unknown, key: unknown): unknown {
  if (value === null) return null;
  if (Array.isArray(value) !== (typeof key === "number")) {
    throw new Failure(`this value cannot have the key ${JSON.stringify(key)}`, JQ_EXIT.error);
  }
  if (Array.isArray(value)) return value.at(key as number) ?? null;
  const object = containerOf(value);
  return Object.hasOwn(object, String(key)) ? object[String(key)] : null;
}

function lengthOf(value: unknown): number {
  if (typeof value === "number") return Math.abs(value);
  return (typeof value === "string" ? [...value] : Object.keys(containerOf(value ?? []))).length;
}

function pipe(left: Filter, right: Filter): Filter {
  return (input) => left(input).flatMap(right);
}

function comparing(test: (left: unknown, right: unknown) => boolean): typeof pipe {
  return (left, right) => (input) =>
    right(input).flatMap((b) => left(input).map((a) => test(a, b)));
}

/** From the loosest to the tightest. */
const OPERATORS: readonly [token: string, join: typeof pipe][] = [
  ["|", pipe],
  [",", (left, right) => (input) => [...left(input), ...right(input)]],
  ["//", (left, right) => (input) => {
    const found = left(input).filter(isTrue);
    return found.length > 0 ? found : right(input);
  }],
  ["or", comparing((a, b) => isTrue(a) || isTrue(b))],
  ["and", comparing((a, b) => isTrue(a) && isTrue(b))],
  ["==", comparing(isDeepStrictEqual)],
  ["!=", comparing((a, b) => !isDeepStrictEqual(a, b))],
];

const FUNCTIONS = new Map<string, Filter>([
  [".", (input) => [input]],
  ["empty", () => []],
  ["not", (input) => [!isTrue(input)]],
  ["length", (input) => [lengthOf(input)]],
  [
    "keys",
    (input) => [Array.isArray(input) ? [...input.keys()] : Object.keys(containerOf(input)).sort()],
  ],
]);

class Parser {
  readonly #text: string;
  readonly #tokens: string[];

  constructor(text: string) {
    this.#text = text;
    this.#tokens = text.match(TOKEN) ?? ["."];
  }

  parse(): Filter {
    if (this.#tokens.length > MAX_TOKENS) this.#refuse();
    return this.#until(undefined);
  }

  #until(end: string | undefined): Filter {
    const filter = this.#expression(0);
    return this.#tokens.shift() === end ? filter : this.#refuse();
  }

  #expression(level: number): Filter {
    if (level === OPERATORS.length) return this.#path();
    const [token, join] = OPERATORS[level]!;
    let filter = this.#expression(level + 1);
    while (this.#take(token)) filter = join(filter, this.#expression(level + 1));
    return filter;
  }

  #path(): Filter {
    let filter = this.#field() ?? this.#term();
    for (let step; (step = this.#field() ?? this.#index());) filter = pipe(filter, step);
    return filter;
  }

  #field(): Filter | undefined {
    if (!/^\.\w/.test(this.#tokens[0] ?? "")) return undefined;
    const name = this.#tokens.shift()!.slice(1);
    return (input) => [memberOf(input, name)];
  }

  #index(): Filter | undefined {
    if (!this.#take("[")) return undefined;
    if (this.#take("]")) return (input) => Object.values(containerOf(input));
    const key = this.#literal();
    return this.#take("]") ? (input) => [memberOf(input, key)] : this.#refuse();
  }

  #term(): Filter {
    if (FUNCTIONS.has(this.#tokens[0]!)) return FUNCTIONS.get(this.#tokens.shift()!)!;
    if (this.#take("(")) return this.#until(")");
    if (this.#take("select")) {
      const test = this.#take("(") ? this.#until(")") : this.#refuse();
      return (input) => test(input).filter(isTrue).map(() => input);
    }
    const value = this.#literal();
    return () => [value];
  }

  #literal(): unknown {
    const value = tryParseJson(this.#tokens.shift() ?? "");
    return value === undefined ? this.#refuse() : value;
  }

  #take(token: string): boolean {
    return this.#tokens[0] === token && this.#tokens.shift() !== undefined;
  }

  #refuse(): never {
    throw new Unsupported(`jq '${this.#text}'`);
  }
}

/** @throws {Unsupported} For any other filter. */
export function parseJq(call: Pick<Process, "name" | "args">): Filter {
  return new Parser(readOptions("jq", call).operands[0] ?? "").parse();
}

/** Reads one document, or one from each line. */
function documentsOf(text: string): unknown[] {
  const whole = tryParseJson(text);
  if (whole !== undefined) return [whole];
  const documents = text.split("\n").filter((line) => line.trim()).map((line) =>
    tryParseJson(line)
  );
  if (documents.includes(undefined)) throw new Failure("the input is not JSON", EXIT_CODE.usage);
  return documents;
}

export const jq: Program = async (process) => {
  const options = readOptions("jq", process);
  const filter = parseJq(process);
  const paths = options.operands.slice(1);
  const indent = options.has("compact-output") ? 0 : 2;

  let status: number = JQ_EXIT.noResult;
  for (const path of paths.length > 0 ? paths : ["-"]) {
    const documents = documentsOf(decode(await openInput(process, path).readAll()));
    for (const result of documents.flatMap(filter)) {
      const isRaw = options.has("raw-output") && typeof result === "string";
      await process.stdout.write(`${isRaw ? result : JSON.stringify(result, null, indent)}\n`);
      status = Number(!isTrue(result));
    }
  }
  return options.has("exit-status") ? status : 0;
};
