/** `test`, `[ … ]` and `[[ … ]]`. */
import type { FileInfo, Files } from "../_files.ts";
import { compile, matchesGlob, regexpSource } from "../_patterns.ts";
import type { Program } from "../_process.ts";
import { EXIT_CODE, Failure } from "../errors.ts";
import { calculate } from "./arithmetic.ts";
import type { Expander } from "./expansion.ts";
import type { Scope } from "./scope.ts";
import { bareTextOf, type Word } from "./syntax.ts";

const MAX_TOKENS = 1_000;

const FILE_TESTS: Readonly<Record<string, (info: FileInfo) => boolean>> = {
  "-e": () => true,
  "-r": () => true,
  "-w": () => true,
  "-f": (info) => !info.isDirectory,
  "-d": (info) => info.isDirectory,
  "-s": (info) => info.sizeBytes > 0,
  "-x": (info) => info.isExecutable,
};
const COMPARISONS: Readonly<Record<string, <Value>(a: Value, b: Value) => boolean>> = {
  "=": (a, b) => a === b,
  "==": (a, b) => a === b,
  "!=": (a, b) => a !== b,
  "<": (a, b) => a < b,
  ">": (a, b) => a > b,
  "-eq": (a, b) => a === b,
  "-ne": (a, b) => a !== b,
  "-lt": (a, b) => a < b,
  "-le": (a, b) => a <= b,
  "-gt": (a, b) => a > b,
  "-ge": (a, b) => a >= b,
};

type Test = () => boolean | Promise<boolean>;

/** How the two forms differ. Operands are given by their places among the tokens. */
interface Dialect {
  readonly and: string;
  readonly or: string;
  unary(operator: string, operand: number): ReturnType<Test>;
  binary(operator: string, left: number, right: number): ReturnType<Test>;
}

function parse(tokens: readonly (string | undefined)[], dialect: Dialect): Test {
  let at = 0;
  const fail = (): never => {
    throw new Failure(`${tokens[at] ?? tokens[0]}: unexpected operator`, EXIT_CODE.usage);
  };
  const joined = (operator: string, parseOperand: () => Test) => (): Test => {
    const tests = [parseOperand()];
    while (tokens[at] === operator) {
      at++;
      tests.push(parseOperand());
    }
    const decisive = operator === dialect.or;
    return async () => {
      for (const test of tests) if (await test() === decisive) return decisive;
      return !decisive;
    };
  };
  const primary = (): Test => {
    const first = at++;
    const token = tokens[first] ?? "";
    const operator = tokens[at] ?? "";
    if (first >= tokens.length) fail();
    if (at + 1 < tokens.length && (Object.hasOwn(COMPARISONS, operator) || operator === "=~")) {
      at += 2;
      return () => dialect.binary(operator, first, first + 2);
    }
    if (at === tokens.length || !/^(?:[!(]|-[a-zA-Z])$/.test(token)) {
      return () => dialect.unary("-n", first);
    }
    if (token === "!") {
      const negated = primary();
      return async () => !await negated();
    }
    const test = token === "(" ? alternatives() : () => dialect.unary(token, first + 1);
    if (token === "(" && tokens[at] !== ")") fail();
    at++;
    return test;
  };
  const alternatives = joined(dialect.or, joined(dialect.and, primary));

  if (tokens.length > MAX_TOKENS) fail();
  const test = alternatives();
  return at < tokens.length ? fail() : test;
}

function testUnary(operator: string, operand: string, files: Files): boolean {
  if (operator === "-n") return operand !== "";
  if (operator === "-z") return operand === "";
  // No file here is a socket, a pipe or a device.
  const info = files.stat(operand);
  return info !== undefined && (FILE_TESTS[operator]?.(info) ?? false);
}

function integerOf(text: string): bigint {
  if (/^\s*[-+]?\d+\s*$/.test(text)) return BigInt(text);
  throw new Failure(`${text}: integer expression expected`, EXIT_CODE.usage);
}

export const test: Program = async ({ name, args, files }) => {
  if (name === "[" && args.at(-1) !== "]") throw new Failure("missing `]'", EXIT_CODE.usage);
  const tokens = name === "[" ? args.slice(0, -1) : args;
  if (tokens.length === 0) return 1;
  const isTrue = await parse(tokens, {
    and: "-a",
    or: "-o",
    unary: (operator, operand) => testUnary(operator, tokens[operand]!, files),
    binary(operator, left, right) {
      const compare = COMPARISONS[operator];
      if (compare === undefined) throw new Failure("binary operator expected", EXIT_CODE.usage);
      const [a, b] = [tokens[left]!, tokens[right]!];
      return operator[0] === "-" ? compare(integerOf(a), integerOf(b)) : compare(a, b);
    },
  })();
  return isTrue ? 0 : 1;
};

/** Evaluates `[[ … ]]`. */
export async function testConditional(
  words: readonly Word[],
  expander: Expander,
  scope: Scope,
): Promise<boolean> {
  return await parse(words.map(bareTextOf), {
    and: "&&",
    or: "||",
    async unary(operator, at) {
      const operand = await expander.text(words[at]!);
      if (operator === "-v") return scope.get(operand) !== undefined;
      return testUnary(operator, operand, scope.files);
    },
    async binary(operator, leftAt, rightAt) {
      const left = await expander.text(words[leftAt]!);
      if (!operator.includes("=")) {
        const right = await expander.text(words[rightAt]!);
        if (operator[0] !== "-") return COMPARISONS[operator]!(left, right);
        return COMPARISONS[operator]!(calculate(left, scope), calculate(right, scope));
      }

      const pattern = await expander.pattern(words[rightAt]!);
      if (operator !== "=~") return matchesGlob(pattern, left) === (operator !== "!=");
      const match = compile(regexpSource(pattern, true)).exec(left);
      scope.setArray("BASH_REMATCH", [...match ?? []].map((group) => group ?? ""));
      return match !== null;
    },
  })();
}
