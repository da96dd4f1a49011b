/** The keywords that look at one value alone: the validation vocabulary, and `format`. */
import { hasMember, type Keywords } from "../../_internal/declared_properties.ts";
import { isUnsafe } from "../../_internal/exact_integer.ts";
import { decimalOf, isNumeric, type Numeric } from "./_decimal.ts";
import type { SchemaDocuments } from "./_schema_documents.ts";
import { ENCODINGS } from "./_schema_encodings.ts";
import { hasFormat } from "./_schema_formats.ts";
import { KEYWORDS_BY_TYPE } from "./_schema_keywords.ts";
import { describeLiterals, type Finding, notAmong } from "./_schema_problems.ts";
import { isObject, isOpaque, namesOf, show, ValueIds } from "./_schema_values.ts";

/** The choices that the specification leaves to a validator. */
export interface Strictness {
  readonly checksFormats: boolean;
  /** Whether inexact numbers are refused, and a missing member is reported at its own path. */
  readonly isStrict: boolean;
  /** Whether an instance of any class has the type `object`, although nothing in it is checked. */
  readonly admitsOpaque?: boolean;
}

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
function sizeOf(value: unknown): number {
  if (typeof value === "string") return [...value].length;
  return Array.isArray(value) ? value.length : namesOf(value as Keywords).length;
}

/** By keyword, in the order in which issues are listed. Generated code uses them too. */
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
type Assertion = keyof typeof MESSAGES;

const BOUNDS: readonly { keyword: Assertion; holds: (order: number) => boolean }[] = [
  { keyword: "maximum", holds: (order) => order <= 0 },
  { keyword: "minimum", holds: (order) => order >= 0 },
  { keyword: "exclusiveMaximum", holds: (order) => order < 0 },
  { keyword: "exclusiveMinimum", holds: (order) => order > 0 },
];

/** The keywords that limit a size. */
type SizeKeywords = Readonly<Record<"max" | "min", Assertion>>;

const LENGTH: SizeKeywords = { max: "maxLength", min: "minLength" };
const ITEMS: SizeKeywords = { max: "maxItems", min: "minItems" };
const MEMBERS: SizeKeywords = { max: "maxProperties", min: "minProperties" };

/** Checks the values of one evaluation. */
export class Assertions {
  readonly #documents: SchemaDocuments;
  readonly #strictness: Strictness;
  readonly #ids = new ValueIds();

  constructor(documents: SchemaDocuments, strictness: Strictness) {
    this.#documents = documents;
    this.#strictness = strictness;
  }

  /** Lists the keywords that a value breaks. */
  check(schema: Keywords, value: unknown): Finding[] {
    const findings: Finding[] = [];
    if (this.#strictness.isStrict && schema.format === "binary") {
      if (value instanceof File) return findings;
      if (typeof value === "string") {
        return [{ keyword: "format", describe: () => `must be a file, not ${show(value)}` }];
      }
    }
    this.#checkType(schema, value, findings);
    this.#checkLiterals(schema, value, findings);

    if (isNumeric(value)) checkNumber(schema, value, findings);
    else if (typeof value === "string") this.#checkString(schema, value, findings);
    else if (Array.isArray(value)) this.#checkArray(schema, value, findings);
    else if (isObject(value)) this.#checkObject(schema, value, findings);

    const { format } = schema;
    if (this.#strictness.checksFormats && typeof format === "string" && !hasFormat(value, format)) {
      findings.push(broken(schema, "format", value));
    }

    const isEncoded = this.#strictness.checksFormats && ENCODINGS.get(schema.contentEncoding);
    if (isEncoded && typeof value === "string" && !isEncoded(value)) {
      findings.push(broken(schema, "contentEncoding", value));
    }
    return findings;
  }

  #checkType(schema: Keywords, value: unknown, findings: Finding[]): void {
    const fail = (describe: () => string) => findings.push({ keyword: "type", describe });
    const types = typeof schema.type === "string" ? [schema.type] : schema.type as string[] ?? [];
    if (this.#strictness.admitsOpaque && isOpaque(value) && types.includes("object")) return;

    if (types.length > 0 && !types.some((type) => hasType(value, type))) {
      findings.push(broken(schema, "type", value));
    } else if (isOpaque(value) && KEYWORDS_BY_TYPE.object!.some((keyword) => keyword in schema)) {
      fail(() => `must be a plain object, not ${show(value)}`);
    } else if (typeof value === "number" && (this.#strictness.isStrict || types.length > 0)) {
      const isTooLarge = this.#strictness.isStrict ? isInexact(value, types) : !isFinite(value);
      if (Number.isNaN(value)) fail(() => "must be a number, not NaN");
      else if (isTooLarge) fail(() => "is too large to keep its digits");
    } else if (typeof value === "bigint" && this.#strictness.isStrict && types.length > 0) {
      // The inferred type is `number`.
      if (isUnsafe(Number(value))) fail(() => "is too large to keep its digits");
      else fail(() => "must be a number, not a bigint");
    }
  }

  #checkLiterals(schema: Keywords, value: unknown, findings: Finding[]): void {
    const allowed = schema.enum as unknown[] | undefined;
    if (allowed !== undefined && !this.#ids.includes(allowed, value)) {
      findings.push(notAmong([allowed], value, allowed.length === 1));
    }
    if (schema.const !== undefined && !this.#ids.areEqual(schema.const, value)) {
      findings.push({
        ...broken(schema, "const", value),
        literals: { lists: [[schema.const]], value, isTag: true },
      });
    }
  }

  #checkString(schema: Keywords, value: string, findings: Finding[]): void {
    checkSize(schema, LENGTH, value, findings);

    const pattern = schema.pattern as string | undefined;
    if (pattern !== undefined && !this.#documents.patternOf(pattern).test(value)) {
      findings.push(broken(schema, "pattern", value));
    }
  }

  #checkArray(schema: Keywords, value: unknown[], findings: Finding[]): void {
    checkSize(schema, ITEMS, value, findings);
    if (schema.uniqueItems === true && !this.#ids.areDistinct(value)) {
      findings.push(broken(schema, "uniqueItems", value));
    }
  }

  #checkObject(schema: Keywords, value: Keywords, findings: Finding[]): void {
    checkSize(schema, MEMBERS, value, findings);

    for (const name of (schema.required ?? []) as string[]) {
      if (!hasMember(value, name)) {
        findings.push(missingMember(this.#strictness, "required", name, ""));
      }
    }

    const dependent = (schema.dependentRequired ?? {}) as Record<string, string[]>;
    for (const [present, names] of Object.entries(dependent)) {
      if (!hasMember(value, present)) continue;
      const isDraft07 = this.#documents.resourceOf(schema).dialect.draft === "07";
      const keyword = isDraft07 ? "dependencies" : "dependentRequired";
      for (const name of names.filter((name) => !hasMember(value, name))) {
        findings.push(missingMember(this.#strictness, keyword, name, ` beside ${show(present)}`));
      }
    }
  }
}

/** The finding for a member that an object lacks. */
export function missingMember(
  { isStrict }: Strictness,
  keyword: string,
  name: string,
  because: string,
): Finding {
  const missing = [[name]];
  return isStrict
    ? { keyword, missing, at: name, describe: () => `is required${because}` }
    : { keyword, missing, describe: () => `must have a member ${show(name)}${because}` };
}

function broken(schema: Keywords, keyword: Assertion, value: unknown): Finding {
  return { keyword, describe: () => MESSAGES[keyword](schema[keyword])(value) };
}

function checkSize(
  schema: Keywords,
  { max, min }: SizeKeywords,
  value: unknown,
  findings: Finding[],
): void {
  const most = schema[max] as number | undefined;
  const least = schema[min] as number | undefined;
  if (most === undefined && least === undefined) return;

  const size = sizeOf(value);
  if (most !== undefined && !(size <= most)) findings.push(broken(schema, max, value));
  if (least !== undefined && !(size >= least)) findings.push(broken(schema, min, value));
}

function checkNumber(schema: Keywords, value: Numeric, findings: Finding[]): void {
  for (const { keyword, holds } of BOUNDS) {
    const limit = schema[keyword] as Numeric | undefined;
    if (limit !== undefined && !holds(compare(value, limit))) {
      findings.push(broken(schema, keyword, value));
    }
  }

  const factor = schema.multipleOf as Numeric | undefined;
  if (factor !== undefined && !decimalOf(value).isMultipleOf(decimalOf(factor))) {
    findings.push(broken(schema, "multipleOf", value));
  }
}

function compare(left: Numeric, right: Numeric): number {
  // Doubles have the order of the decimals that they stand for.
  if (Number.isFinite(left) && Number.isFinite(right)) return Number(left) - Number(right);
  return decimalOf(left).compare(decimalOf(right));
}

/** Whether `JSON.parse()` may have changed a number that a schema takes as one of these types. */
function isInexact(value: number, types: readonly string[]): boolean {
  if (!Number.isFinite(value)) return true;
  if (Math.abs(value) <= Number.MAX_SAFE_INTEGER) return false;
  return types.includes("integer") && !types.includes("number");
}

function hasType(value: unknown, type: string): boolean {
  switch (type) {
    case "array":
      return Array.isArray(value);
    case "null":
      return value === null;
    case "object":
      // No other type can stand for the file of a form.
      return isObject(value) || value instanceof Blob;
    case "number":
      return isNumeric(value);
    case "integer":
      return Number.isInteger(value) || isNumeric(value) && decimalOf(value).isInteger;
    case "string":
      return typeof value === "string";
    default:
      return type === "boolean" && typeof value === "boolean";
  }
}
