/** Generates the conditions that strings, numbers and lists of literals put on a plain `value`. */
import type { Keywords } from "../../../_internal/declared_properties.ts";
import { multipleTest } from "../_decimal.ts";
import { ENCODINGS } from "../_schema_encodings.ts";
import { FORMATS, NUMBER_FORMATS } from "../_schema_formats.ts";
import { literal, type Program } from "./_program.ts";

/** A longer list of literals is looked up in a set. */
const MAX_COMPARED = 8;

const BOUNDS = { minimum: ">=", maximum: "<=", exclusiveMinimum: ">", exclusiveMaximum: "<" };

export function isScalar(value: unknown): boolean {
  return typeof value === "string" || Number.isFinite(value) || typeof value === "boolean" ||
    value === null;
}

/** The lists of `const` and `enum`. A value must be in each. */
export function literalsOf(keywords: Keywords): unknown[][] {
  const lists = keywords.const === undefined ? [] : [[keywords.const]];
  return keywords.enum === undefined ? lists : [...lists, keywords.enum as unknown[]];
}

/** The condition that a value is one of the scalars in a list. */
export function isAmong(program: Program, name: string, list: readonly unknown[]): string {
  const scalars = list.filter(isScalar);
  if (scalars.length > MAX_COMPARED) return `${program.constant(new Set(scalars))}.has(${name})`;
  return `(${scalars.map((scalar) => `${name} === ${literal(scalar)}`).join(" || ") || "false"})`;
}

function countCharacters(text: string): number {
  return [...text].length;
}

function formatConditions(
  program: Program,
  name: unknown,
  tests: ReadonlyMap<unknown, unknown>,
): string[] {
  const test = program.strictness.checksFormats ? tests.get(name) : undefined;
  return test === undefined ? [] : [`${program.constant(test)}(value)`];
}

/** The conditions on a string, apart from the literals. */
export function stringConditions(program: Program, keywords: Keywords): string[] {
  const { minLength, maxLength, pattern } = keywords as Record<string, number | undefined>;
  const count = `${program.constant(countCharacters)}(value)`;
  const conditions: string[] = [];
  // A character has one or two units.
  if (minLength) {
    conditions.push(`(value.length >= ${2 * minLength - 1} || ${count} >= ${minLength})`);
  }
  if (maxLength !== undefined) {
    conditions.push(`(value.length <= ${maxLength} || ${count} <= ${maxLength})`);
  }
  if (typeof pattern === "string") {
    conditions.push(`${program.constant(program.documents.patternOf(pattern))}.test(value)`);
  }
  return [
    ...conditions,
    ...formatConditions(program, keywords.format, FORMATS),
    ...formatConditions(program, keywords.contentEncoding, ENCODINGS),
  ];
}

/** The conditions on a finite double, apart from the literals. */
export function numberConditions(program: Program, keywords: Keywords): string[] {
  const conditions = Object.entries(BOUNDS)
    .filter(([keyword]) => keywords[keyword] !== undefined)
    .map(([keyword, operator]) => `value ${operator} ${literal(keywords[keyword])}`);
  if (keywords.multipleOf !== undefined) {
    conditions.push(`${program.constant(multipleTest(keywords.multipleOf as number))}(value)`);
  }
  return [...conditions, ...formatConditions(program, keywords.format, NUMBER_FORMATS)];
}
