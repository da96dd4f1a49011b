/** Tells which alternatives of a union a part of a response belongs to. */
import {
  type Keywords,
  type SchemaReader,
  type Subschema,
  unionsOf,
} from "../../_internal/declared_properties.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";

/** Checks the constraints of one schema on one value, without those of its subschemas. */
export type Constraints = (keywords: Keywords, value: unknown) => boolean;

/** A keyword of a required property that lets a response lack it. */
type Excuse = "default" | "writeOnly";

/** Tells whether a parsed value has the `type` of a schema. */
export function hasType(schema: Keywords, value: unknown): boolean {
  if (schema.type === undefined) return true;

  const types = [schema.type].flat();
  if (value === null) return types.includes("null");
  if (Array.isArray(value)) return types.includes("array");
  return types.includes(typeof value) || Number.isInteger(value) && types.includes("integer");
}

/** Checks the limits that JSON Schema shows, for a library whose own checks cannot run apart. */
export function meetsLimits(keywords: Keywords, value: unknown): boolean {
  const { pattern, format } = keywords;
  const limits = keywords as Record<string, number | undefined>;
  if (typeof value === "string" && (pattern ?? format) !== undefined) {
    if (typeof pattern !== "string" || !new RegExp(pattern).test(value)) return false;
  }

  const size = typeof value === "string" || Array.isArray(value) ? value.length : value;
  if (typeof size !== "number") return true;

  const { exclusiveMinimum = -Infinity, exclusiveMaximum = Infinity, multipleOf } = limits;
  const least = limits.minimum ?? limits.minLength ?? limits.minItems ?? -Infinity;
  const most = limits.maximum ?? limits.maxLength ?? limits.maxItems ?? Infinity;
  return size >= least && size <= most && size > exclusiveMinimum && size < exclusiveMaximum &&
    (multipleOf === undefined || size % multipleOf === 0);
}

/** Whether a parsed value is an object or an array. */
export function isContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/**
 * Tells alternatives apart as the type checker does: by types, literals and required properties.
 * Undeclared properties do not count, since they are about to be removed. It serves one body, and
 * remembers the verdict of each reference, which keeps the work linear on a recursive schema.
 */
export class Shapes {
  /** Whether a value has lacked a required property, and was excused. */
  hasExcused = false;
  readonly #reader: SchemaReader;
  readonly #constraints: Constraints | undefined;
  readonly #excuses: readonly Excuse[];
  readonly #excused = new Map<Subschema | undefined, boolean>();
  readonly #verdicts = new Map<Subschema, Map<unknown, boolean>>();
  readonly #enums = new Map<unknown[], { scalars: Set<unknown>; containers: unknown[] }>();

  /** @param constraints What else a value must pass. */
  constructor(reader: SchemaReader, constraints?: Constraints, excuses: readonly Excuse[] = []) {
    this.#excuses = excuses;
    this.#reader = reader;
    this.#constraints = constraints;
  }

  /** Tells whether a value has the shape of a schema. Without a schema, any value has. */
  fits(schema: Subschema | undefined, value: unknown): boolean {
    if (typeof schema !== "object") return schema !== false;

    const keywords = this.#reader.keywordsOf(schema);
    if (!hasType(keywords, value) || !this.#hasLiteral(keywords, value)) return false;
    // Libraries write their type `never` as `{ not: {} }`.
    if (isSame({}, keywords.not)) return false;
    if (typeof keywords.$ref === "string" && !this.#fitsTarget(keywords, value)) return false;

    const fits = (inner: Subschema) => this.fits(inner, value);
    if (!((keywords.allOf ?? []) as Subschema[]).every(fits)) return false;
    // Every alternative is tried, so that one walk meets all the constraints that may matter.
    if (!unionsOf(keywords).every((union) => union.map(fits).includes(true))) return false;

    if (isContainer(value) && !this.#partsFit(keywords, value)) return false;
    return this.#constraints?.(keywords, value) ?? true;
  }

  /** Whether some schemas name a property of a value, at any depth, that some others do not. */
  namesMore(schemas: Subschema[], others: Subschema[], value: unknown): boolean {
    if (!isContainer(value) || schemas.length === 0) return false;

    const sides = [this.#flatten(schemas), this.#flatten(others)];
    return Object.entries(value).some(([name, part]) => {
      const [isNamed, isNamedByOthers] = sides.map((side) =>
        side.some(({ properties = {} }) => Object.hasOwn(properties as Keywords, name))
      );
      const [inner, innerOthers] = sides.map((side) =>
        side.map((keywords) => schemaOfPart(keywords, value, name))
          .filter((schema) => schema !== undefined)
      );
      return isNamed && !isNamedByOthers || this.namesMore(inner!, innerOthers!, part);
    });
  }

  /** Lists some schemas with all that they refer to or combine. */
  #flatten(schemas: (Subschema | undefined)[]): Keywords[] {
    const found = new Set(schemas);
    const flat: Keywords[] = [];
    for (const schema of found) {
      if (typeof schema !== "object") continue;

      const keywords = this.#reader.keywordsOf(schema);
      flat.push(keywords);
      if (typeof keywords.$ref === "string") found.add(this.#reader.targetOf(keywords));
      for (const inner of [...unionsOf(keywords), keywords.allOf as Subschema[] ?? []].flat()) {
        found.add(inner);
      }
    }
    return flat;
  }

  #excusesAbsence(schema: Subschema | undefined): boolean {
    const excuses = (keywords: Keywords) =>
      this.#excuses.some((name) => name === "default" ? name in keywords : keywords[name] === true);
    const isExcused = getOrInsert(
      this.#excused,
      schema,
      () => this.#flatten([schema]).some(excuses),
    );
    this.hasExcused ||= isExcused;
    return isExcused;
  }

  #fitsTarget(keywords: Keywords, value: unknown): boolean {
    const target = this.#reader.targetOf(keywords);
    const verdicts = getOrInsert(this.#verdicts, target, () => new Map());
    if (!verdicts.has(value)) verdicts.set(value, this.fits(target, value));
    return verdicts.get(value)!;
  }

  #hasLiteral(keywords: Keywords, value: unknown): boolean {
    if ("const" in keywords) return isSame(keywords.const, value);
    const literals = keywords.enum as unknown[] | undefined;
    if (literals === undefined) return true;

    const { scalars, containers } = getOrInsert(this.#enums, literals, () => ({
      scalars: new Set(literals),
      containers: literals.filter(isContainer),
    }));
    return scalars.has(value) || containers.some((literal) => isSame(literal, value));
  }

  #partsFit(keywords: Keywords, value: object): boolean {
    if (Array.isArray(value)) {
      const prefix = (keywords.prefixItems ?? []) as Subschema[];
      return value.every((item, at) => this.fits(prefix[at] ?? keywords.items as Subschema, item));
    }

    const required = (keywords.required ?? []) as string[];
    const properties = (keywords.properties ?? {}) as Record<string, Subschema>;
    const mayLack = (name: string) => this.#excusesAbsence(properties[name]);
    if (!required.every((name) => Object.hasOwn(value, name) || mayLack(name))) return false;

    const others = keywords.patternProperties ? true : keywords.additionalProperties || true;
    return Object.entries(value).every(([name, member]) =>
      this.fits(Object.hasOwn(properties, name) ? properties[name] : others as Subschema, member)
    );
  }
}

function schemaOfPart(keywords: Keywords, value: object, name: string): Subschema | undefined {
  const [named = {}, rest] = Array.isArray(value)
    ? [keywords.prefixItems, keywords.items]
    : [keywords.properties, keywords.additionalProperties];
  return (Object.hasOwn(named as Keywords, name) ? (named as Keywords)[name] : rest) as Subschema;
}

/** Compares a value with a literal, and goes no deeper than the literal. */
function isSame(literal: unknown, value: unknown): boolean {
  if (!isContainer(literal)) return literal === value;
  // An exact number stands for the number that it writes.
  if (!isContainer(value)) return JSON.stringify(literal) === JSON.stringify(value);

  const entries = Object.entries(literal);
  return Array.isArray(literal) === Array.isArray(value) &&
    entries.length === Object.keys(value).length &&
    entries.every(([name, part]) => isSame(part, (value as Keywords)[name]));
}
