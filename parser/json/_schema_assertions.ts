/** The keywords that look at one value alone: the validation vocabulary, and `format`. */
import { hasMember, type Keywords } from "../../_internal/declared_properties.ts";
import { isUnsafe } from "../../_internal/exact_integer.ts";
import { decimalOf, isNumeric, type Numeric } from "./_decimal.ts";
import type { SchemaDocuments } from "./_schema_documents.ts";
import { ENCODINGS } from "./_schema_encodings.ts";
import { hasFormat } from "./_schema_formats.ts";
import { KEYWORDS_BY_TYPE } from "./_schema_keywords.ts";
import { type Finding, notAmong } from "./_schema_problems.ts";
import { isObject, isOpaque, namesOf, show, ValueIds } from "./_schema_values.ts";

/** The choices that the specification leaves to a validator. */
export interface Strictness {
  readonly checksFormats: boolean;
  /** Whether inexact numbers are refused, and a missing member is reported at its own path. */
  readonly isStrict: boolean;
  /** Whether an instance of any class has the type `object`, although nothing in it is checked. */
  readonly admitsOpaque?: boolean;
}

const TYPES: Readonly<Record<string, string>> = {
  array: "an array",
  boolean: "true or false",
  integer: "an integer",
  null: "null",
  number: "a number",
  object: "an object",
  string: "a string",
};

const BOUNDS: readonly { keyword: string; words: string; holds: (order: number) => boolean }[] = [
  { keyword: "maximum", words: "at most", holds: (order) => order <= 0 },
  { keyword: "minimum", words: "at least", holds: (order) => order >= 0 },
  { keyword: "exclusiveMaximum", words: "below", holds: (order) => order < 0 },
  { keyword: "exclusiveMinimum", words: "above", holds: (order) => order > 0 },
];

/** The keywords that limit a size, and its unit in a message. */
type SizeKeywords = Readonly<Record<"max" | "min" | "unit", string>>;

const LENGTH: SizeKeywords = { max: "maxLength", min: "minLength", unit: "characters" };
const ITEMS: SizeKeywords = { max: "maxItems", min: "minItems", unit: "items" };
const MEMBERS: SizeKeywords = { max: "maxProperties", min: "minProperties", unit: "members" };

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
      const describe = () => `must be a valid ${format}, not ${show(value)}`;
      findings.push({ keyword: "format", describe });
    }

    const isEncoded = this.#strictness.checksFormats && ENCODINGS.get(schema.contentEncoding);
    if (isEncoded && typeof value === "string" && !isEncoded(value)) {
      const describe = () => `must be in ${schema.contentEncoding}, not ${show(value)}`;
      findings.push({ keyword: "contentEncoding", describe });
    }
    return findings;
  }

  #checkType(schema: Keywords, value: unknown, findings: Finding[]): void {
    const fail = (describe: () => string) => findings.push({ keyword: "type", describe });
    const types = typeof schema.type === "string" ? [schema.type] : schema.type as string[] ?? [];
    if (this.#strictness.admitsOpaque && isOpaque(value) && types.includes("object")) return;

    if (types.length > 0 && !types.some((type) => hasType(value, type))) {
      fail(() => `must be ${types.map((type) => TYPES[type]).join(" or ")}, not ${show(value)}`);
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
        keyword: "const",
        describe: () => `must be ${show(schema.const)}, not ${show(value)}`,
        literals: { lists: [[schema.const]], value, isTag: true },
      });
    }
  }

  #checkString(schema: Keywords, value: string, findings: Finding[]): void {
    checkSize(schema, LENGTH, () => [...value].length, findings);

    const pattern = schema.pattern as string | undefined;
    if (pattern !== undefined && !this.#documents.patternOf(pattern).test(value)) {
      const describe = () => `must match /${pattern}/, unlike ${show(value)}`;
      findings.push({ keyword: "pattern", describe });
    }
  }

  #checkArray(schema: Keywords, value: unknown[], findings: Finding[]): void {
    checkSize(schema, ITEMS, () => value.length, findings);
    if (schema.uniqueItems === true && !this.#ids.areDistinct(value)) {
      findings.push({ keyword: "uniqueItems", describe: () => "must have no item twice" });
    }
  }

  #checkObject(schema: Keywords, value: Keywords, findings: Finding[]): void {
    checkSize(schema, MEMBERS, () => namesOf(value).length, findings);

    for (const name of (schema.required ?? []) as string[]) {
      if (!hasMember(value, name)) findings.push(this.#missing("required", name, ""));
    }

    const dependent = (schema.dependentRequired ?? {}) as Record<string, string[]>;
    for (const [present, names] of Object.entries(dependent)) {
      if (!hasMember(value, present)) continue;
      const isDraft07 = this.#documents.resourceOf(schema).dialect.draft === "07";
      const keyword = isDraft07 ? "dependencies" : "dependentRequired";
      for (const name of names.filter((name) => !hasMember(value, name))) {
        findings.push(this.#missing(keyword, name, ` beside ${show(present)}`));
      }
    }
  }

  #missing(keyword: string, name: string, because: string): Finding {
    const missing = [[name]];
    return this.#strictness.isStrict
      ? { keyword, missing, at: name, describe: () => `is required${because}` }
      : { keyword, missing, describe: () => `must have a member ${show(name)}${because}` };
  }
}

function checkSize(
  schema: Keywords,
  { max, min, unit }: SizeKeywords,
  measure: () => number,
  findings: Finding[],
): void {
  const most = schema[max] as number | undefined;
  const least = schema[min] as number | undefined;
  if (most === undefined && least === undefined) return;

  const size = measure();
  const fail = (keyword: string, wanted: string) =>
    findings.push({ keyword, describe: () => `must have ${wanted} ${unit}, and has ${size}` });
  if (most !== undefined && !(size <= most)) fail(max, `at most ${most}`);
  if (least !== undefined && !(size >= least)) fail(min, `at least ${least}`);
}

function checkNumber(schema: Keywords, value: Numeric, findings: Finding[]): void {
  for (const { keyword, words, holds } of BOUNDS) {
    const limit = schema[keyword] as Numeric | undefined;
    if (limit !== undefined && !holds(compare(value, limit))) {
      findings.push({ keyword, describe: () => `must be ${words} ${limit}, not ${value}` });
    }
  }

  const factor = schema.multipleOf as Numeric | undefined;
  if (factor !== undefined && !decimalOf(value).isMultipleOf(decimalOf(factor))) {
    const describe = () => `must be a multiple of ${factor}, unlike ${value}`;
    findings.push({ keyword: "multipleOf", describe });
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
