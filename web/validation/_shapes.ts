/** Tells which alternatives of a union a part of a response belongs to. */
import {
  isWriteOnly,
  type Keywords,
  schemaOfItem,
  type SchemaReader,
  type Subschema,
  unionsOf,
} from "../../_internal/declared_properties.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";

/** Tells whether a parsed value has the `type` of a schema. */
export function hasType(schema: Keywords, value: unknown): boolean {
  if (schema.type === undefined) return true;

  const types = [schema.type].flat();
  if (value === null) return types.includes("null");
  if (Array.isArray(value)) return types.includes("array");
  return types.includes(typeof value) || Number.isInteger(value) && types.includes("integer");
}

/** Whether a parsed value is an object or an array. */
export function isContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** How closely a value must follow a schema. */
export interface ShapeOptions {
  /** Tells whether the schema of a record's keys admits a name. */
  readonly admitsName: (schema: Subschema, name: string) => boolean;
  /** Whether an object may lack a `writeOnly` property, and a record may have undeclared keys. */
  readonly isLenient: boolean;
}

/**
 * Tells alternatives apart as the type checker does: by types, literals and required properties.
 * Undeclared properties do not count, since they are about to be removed. It serves one body, and
 * remembers the verdict of each reference, which keeps the work linear on a recursive schema.
 */
export class Shapes {
  readonly #reader: SchemaReader;
  readonly #options: ShapeOptions;
  readonly #verdicts = new Map<Subschema, Map<unknown, boolean>>();
  readonly #enums = new Map<unknown[], { scalars: Set<unknown>; containers: unknown[] }>();

  constructor(reader: SchemaReader, options: ShapeOptions) {
    this.#reader = reader;
    this.#options = options;
  }

  /** Tells whether a value has the shape of a schema. Without a schema, any value has. */
  fits(schema: Subschema | undefined, value: unknown): boolean {
    if (typeof schema !== "object") return schema !== false;

    const keywords = this.#reader.keywordsOf(schema);
    if (!hasType(keywords, value) || !this.hasLiteral(keywords, value)) return false;
    // Libraries write their type `never` as `{ not: {} }`.
    if (isSame({}, keywords.not)) return false;
    if (typeof keywords.$ref === "string" && !this.#fitsTarget(keywords, value)) return false;

    const fits = (inner: Subschema) => this.fits(inner, value);
    if (!((keywords.allOf ?? []) as Subschema[]).every(fits)) return false;
    if (!unionsOf(keywords).every((union) => union.some(fits))) return false;

    return !isContainer(value) || this.#partsFit(keywords, value);
  }

  #fitsTarget(keywords: Keywords, value: unknown): boolean {
    const target = this.#reader.targetOf(keywords);
    const verdicts = getOrInsert(this.#verdicts, target, () => new Map());
    if (!verdicts.has(value)) verdicts.set(value, this.fits(target, value));
    return verdicts.get(value)!;
  }

  /** Tells whether a value is one that the `const` or `enum` of a schema lists, if it has either. */
  hasLiteral(keywords: Keywords, value: unknown): boolean {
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
      return value.every((item, at) => this.fits(schemaOfItem(keywords, at), item));
    }

    const { admitsName, isLenient } = this.#options;
    const targetOf = (referring: Keywords) => this.#reader.targetOf(referring);
    const required = (keywords.required ?? []) as string[];
    const properties = (keywords.properties ?? {}) as Record<string, Subschema>;
    const isMet = (name: string) =>
      Object.hasOwn(value, name) || isLenient && isWriteOnly(properties[name], targetOf);
    if (!required.every(isMet)) return false;

    const names = (keywords.propertyNames ?? true) as Subschema;
    const others = keywords.patternProperties ? true : keywords.additionalProperties || true;
    const memberFits = ([name, member]: [string, unknown]) => {
      if (Object.hasOwn(properties, name)) return this.fits(properties[name], member);
      if (!admitsName(names, name)) return isLenient;
      return this.fits(others as Subschema, member);
    };
    return Object.entries(value).every(memberFits);
  }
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
