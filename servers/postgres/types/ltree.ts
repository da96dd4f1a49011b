/** The types of the extension `ltree` (PostgreSQL 15, appendix F.23), each held as its canonical text. */
import { SqlError } from "../sql_error.ts";
import { LATEST_VERSION } from "../versions.ts";
import { versionedText } from "./binary.ts";
import { tooDeep } from "./errors.ts";
import { identity } from "./identity.ts";
import { Scanner } from "./scanner.ts";
import { characterCount, compareText } from "./text.ts";
import type { CallContext, Type } from "./type.ts";

const MAX_LEVELS = 65_535;
const MAX_NESTING = 1_000;

/** Reads the labels of a version of PostgreSQL: 16 has added hyphens, and allows longer ones. */
class LabelScanner extends Scanner {
  readonly label: RegExp;
  readonly maxLabelCharacters: number;

  constructor(input: string, version: number) {
    super(input);
    this.label = version >= 16 ? /[\p{Alphabetic}\p{Nd}_-]+/uy : /[\p{Alphabetic}\p{Nd}_]+/uy;
    this.maxLabelCharacters = version >= 16 ? 1_000 : 255;
  }
}

/** A label with the modifiers `%` (words), `@` (any case) and `*` (prefix). */
export interface LabelPattern {
  readonly label: string;
  readonly flags: string;
}

/** One level of an `lquery`. Without variants it matches any label. */
export interface Level {
  readonly variants: readonly LabelPattern[];
  readonly isNegated: boolean;
  readonly least: number;
  readonly most: number;
  readonly isCounted: boolean;
}

export type LabelQuery = LabelPattern | { operator: "!" | "&" | "|"; operands: LabelQuery[] };

export function labelsOf(path: string): string[] {
  return path === "" ? [] : path.split(".");
}

export function checkLevels(count: number, what = "ltree levels"): void {
  if (count <= MAX_LEVELS) return;
  const limit = `exceeds the maximum allowed (${MAX_LEVELS})`;
  throw new SqlError("54000", `number of ${what} (${count}) ${limit}`);
}

function syntaxError(scanner: Scanner, type: string): SqlError {
  if (scanner.done) {
    return new SqlError("42601", `${type} syntax error`, { detail: "The text ends too early." });
  }
  const position = characterCount(scanner.text.slice(0, scanner.at)) + 1;
  return new SqlError("42601", `${type} syntax error at character ${position}`);
}

function scanLabel(scanner: LabelScanner, type: string): string {
  const label = scanner.match(scanner.label)?.[0];
  if (label === undefined) {
    if (type === "ltxtquery") throw new SqlError("42601", "operand syntax error");
    throw syntaxError(scanner, type);
  }
  if (characterCount(label) <= scanner.maxLabelCharacters) return label;
  throw new SqlError("42622", "label string is too long");
}

function scanPattern(scanner: LabelScanner, type: string): LabelPattern {
  const label = scanLabel(scanner, type);
  const given = scanner.match(/[%@*]*/y)![0];
  return { label, flags: [..."%@*"].filter((flag) => given.includes(flag)).join("") };
}

/** Reads items that dots separate, up to the end. */
function scanLevels<T>(
  scanner: LabelScanner,
  type: string,
  scan: (scanner: LabelScanner) => T,
): T[] {
  const levels = [scan(scanner)];
  while (scanner.accept(".")) levels.push(scan(scanner));
  if (!scanner.done) throw syntaxError(scanner, type);
  checkLevels(levels.length, type === "ltree" ? "ltree labels" : "lquery items");
  return levels;
}

function parsePath(input: string, { version }: CallContext): string {
  if (input === "") return input;
  scanLevels(new LabelScanner(input, version), "ltree", (scanner) => scanLabel(scanner, "ltree"));
  return input;
}

function scanLevel(scanner: LabelScanner): Level {
  const isAny = scanner.accept("*"), isNegated = !isAny && scanner.accept("!");
  const variants: LabelPattern[] = [];
  if (!isAny) {
    do variants.push(scanPattern(scanner, "lquery")); while (scanner.accept("|"));
  }
  if (!scanner.accept("{")) {
    return {
      variants,
      isNegated,
      least: isAny ? 0 : 1,
      most: isAny ? MAX_LEVELS : 1,
      isCounted: isAny,
    };
  }
  const [bounds, low, comma, high] = scanner.match(/(\d*)(,?)(\d*)/y)!;
  if (bounds === "" || !scanner.accept("}")) throw syntaxError(scanner, "lquery");
  const least = Number(low), most = comma ? Number(high || MAX_LEVELS) : least;
  if (Math.max(least, most) > MAX_LEVELS) {
    throw new SqlError("54000", "low or high limit is too large");
  }
  if (least > most) {
    throw new SqlError("42601", "lquery syntax error", {
      detail: `The minimum, ${least}, is above the maximum, ${most}.`,
    });
  }
  return { variants, isNegated, least, most, isCounted: true };
}

export function parseLquery(input: string, version = LATEST_VERSION): Level[] {
  return scanLevels(new LabelScanner(input, version), "lquery", scanLevel);
}

function formatLevel({ variants, isNegated, least, most, isCounted }: Level): string {
  const head = variants.map(({ label, flags }) => label + flags).join("|") || "*";
  const bounds = least === most
    ? `{${least}}`
    : `{${least || ""},${most < MAX_LEVELS ? most : ""}}`;
  const isImplied = !isCounted || (head === "*" && bounds === "{,}");
  return `${isNegated ? "!" : ""}${head}${isImplied ? "" : bounds}`;
}

export function parseLtxtquery(input: string, version = LATEST_VERSION): LabelQuery {
  const scanner = new LabelScanner(input, version);
  const fail = () => new SqlError("42601", "syntax error");
  const operand = (depth: number): LabelQuery => {
    if (depth > MAX_NESTING) throw tooDeep();
    if (scanner.skipSpace().accept("!")) return { operator: "!", operands: [operand(depth + 1)] };
    if (scanner.accept("(")) {
      const inner = chain("|", depth + 1);
      if (!scanner.accept(")")) throw fail();
      return inner;
    }
    return scanPattern(scanner, "ltxtquery");
  };
  const chain = (operator: "&" | "|", depth: number): LabelQuery => {
    const operands: LabelQuery[] = [];
    do operands.push(operator === "|" ? chain("&", depth) : operand(depth)); while (
      scanner.skipSpace().accept(operator)
    );
    return operands.length === 1 ? operands[0]! : { operator, operands };
  };
  const query = chain("|", 0);
  if (!scanner.done) throw fail();
  return query;
}

function formatLabelQuery(query: LabelQuery, isOutermost = true): string {
  if ("label" in query) return query.label + query.flags;
  const { operator, operands } = query;
  if (operator === "!") {
    const inner = formatLabelQuery(operands[0]!);
    return "label" in operands[0]! ? `!${inner}` : `!( ${inner} )`;
  }
  const parts = operands.map((operand) => formatLabelQuery(operand, false));
  if (operator === "&") return parts.join(" & ");
  const text = parts.reduce((left, right, at) => `${at > 1 ? `( ${left} )` : left} | ${right}`);
  return isOutermost ? text : `( ${text} )`;
}

function canonicalType(name: string, oid: number, parse: Type<string>["parse"]): Type<string> {
  const format = (value: string) => value;
  const id = identity(name, [oid, oid + 1], "U", -1);
  return { ...id, extension: "ltree", parse, format, ...versionedText(parse, format) };
}

/** Compares label by label. A dot is below every character of a label but the hyphen. */
function comparePaths(a: string, b: string): number {
  if (!a.includes("-") && !b.includes("-")) return compareText(a, b);
  return compareText(a.replaceAll(".", " "), b.replaceAll(".", " "));
}

export const ltree: Type<string> = {
  ...canonicalType("ltree", 16218, parsePath),
  compare: comparePaths,
};
export const lquery: Type<string> = canonicalType(
  "lquery",
  16220,
  (input, { version }) => parseLquery(input, version).map(formatLevel).join("."),
);
export const ltxtquery: Type<string> = canonicalType(
  "ltxtquery",
  16222,
  (input, { version }) => formatLabelQuery(parseLtxtquery(input, version)),
);
