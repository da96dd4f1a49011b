/** The messages of the keywords that look at one value alone, for the evaluation and for generated code. */
import type { Keywords } from "../../_internal/declared_properties.ts";
import { describeLiterals } from "./_schema_problems.ts";
import { namesOf, show } from "./_schema_values.ts";

/** Takes a keyword's value in the schema, and returns the message for a value that breaks it. */
type Wording = (wanted: unknown) => (value: unknown) => string;

const TYPES: Readonly<Record<string, string>> = {
  array: "an array",
  boolean: "true or false",
  integer: "an integer",
  null: "null",
  number: "a number",
  object: "an object",
  string: "a string",
};

function quoting(start: string): (value: unknown) => string {
  return (value) => start + show(value);
}

function bound(words: string): Wording {
  return (limit) => quoting(`must be ${words} ${limit}, not `);
}

function size(words: string, unit: string): Wording {
  return (limit) => {
    const start = `must have ${words} ${limit} ${unit}, and has `;
    return (value) => start + sizeOf(value);
  };
}

/** The number of a string's characters, an array's items or an object's members. */
export function sizeOf(value: unknown): number {
  if (typeof value === "string") return [...value].length;
  return Array.isArray(value) ? value.length : namesOf(value as Keywords).length;
}

/** By keyword, in the order in which issues are listed. */
export const MESSAGES = {
  type: (types) =>
    quoting(`must be ${[types].flat().map((type) => TYPES[type as string]).join(" or ")}, not `),
  enum: (list) => quoting(describeLiterals([list as unknown[]])),
  const: (wanted) => quoting(`must be ${show(wanted)}, not `),
  maximum: bound("at most"),
  minimum: bound("at least"),
  exclusiveMaximum: bound("below"),
  exclusiveMinimum: bound("above"),
  multipleOf: (factor) => quoting(`must be a multiple of ${factor}, unlike `),
  maxLength: size("at most", "characters"),
  minLength: size("at least", "characters"),
  pattern: (pattern) => quoting(`must match /${pattern}/, unlike `),
  maxItems: size("at most", "items"),
  minItems: size("at least", "items"),
  uniqueItems: () => () => "must have no item twice",
  maxProperties: size("at most", "members"),
  minProperties: size("at least", "members"),
  format: (format) => quoting(`must be a valid ${format}, not `),
  contentEncoding: (encoding) => quoting(`must be in ${encoding}, not `),
} as const satisfies Record<string, Wording>;

/** A keyword of {@linkcode MESSAGES}. */
export type Assertion = keyof typeof MESSAGES;
