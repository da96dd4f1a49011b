/** Reduces a JSON value to the properties that its JSON Schema declares. */
import { getOrInsert } from "./get_or_insert.ts";
import { defineMember } from "./records.ts";

/** The keywords of a schema. */
export type Keywords = Record<string, unknown>;

/** A schema: an object of keywords, or whether everything is valid. */
export type Subschema = Keywords | boolean;

/** Chooses the subschemas of `anyOf`, `oneOf`, `if`, `then` and `else` that apply to a value. */
export type ChooseBranches = (schema: Keywords, value: object) => Subschema[];

const OBJECT_KEYWORDS = [
  "properties",
  "patternProperties",
  "additionalProperties",
  "unevaluatedProperties",
];

/** Resolves a reference that is a JSON Pointer into the same schema; `undefined` for any other. */
export function resolveLocalReference(root: Subschema, reference: string): Subschema | undefined {
  if (reference !== "#" && !reference.startsWith("#/")) return undefined;

  let target: unknown = root;
  for (const token of decodeURIComponent(reference).split("/").slice(1)) {
    const name = token.replaceAll("~1", "/").replaceAll("~0", "~");
    if (typeof target !== "object" || target === null || !Object.hasOwn(target, name)) {
      return undefined;
    }
    target = (target as Keywords)[name];
  }
  return target as Subschema;
}

/**
 * Removes the properties that no applicable schema declares, at every depth. An object whose schemas
 * say nothing about properties stays whole. It descends only as far as the schema does, so the caller
 * limits the depth of values for a recursive schema.
 */
export class DeclaredProperties {
  readonly #root: Subschema;
  readonly #chooseBranches: ChooseBranches;
  readonly #omitted: string | undefined;
  readonly #patterns = new Map<string, RegExp>();

  /** @param omitted An annotation, such as `writeOnly`, whose properties count as undeclared. */
  constructor(root: Subschema, chooseBranches: ChooseBranches, omitted?: string) {
    this.#omitted = omitted;
    this.#root = root;
    this.#chooseBranches = chooseBranches;
  }

  /**
   * Returns the declared part of a value. Only the parts that lose a property are copied.
   *
   * @throws {TypeError} If a reference leads outside the schema.
   */
  pick(value: unknown): unknown {
    return this.#pick([this.#root], value);
  }

  #pick(given: readonly Subschema[], value: unknown): unknown {
    if (typeof value !== "object" || value === null || given.length === 0) return value;

    const schemas = this.#applicable(given, value);
    if (schemas.some((schema) => "const" in schema || "enum" in schema)) return value;
    return Array.isArray(value)
      ? this.#pickItems(schemas, value)
      : this.#pickMembers(schemas, value as Keywords);
  }

  /** The given schemas, and all that they apply to the same value. */
  #applicable(given: readonly Subschema[], value: object): Keywords[] {
    const schemas = new Set(given);
    for (const schema of schemas) {
      if (typeof schema !== "object") continue;

      if (typeof schema.$ref === "string") {
        const target = resolveLocalReference(this.#root, schema.$ref);
        if (target === undefined) throw new TypeError(`Cannot follow the $ref "${schema.$ref}"`);
        schemas.add(target);
      }
      for (const inner of (schema.allOf ?? []) as Subschema[]) schemas.add(inner);
      for (const inner of this.#chooseBranches(schema, value)) schemas.add(inner);
      for (const [name, inner] of Object.entries(schema.dependentSchemas ?? {})) {
        if (Object.hasOwn(value, name)) schemas.add(inner);
      }
    }
    return [...schemas].filter((schema) => typeof schema === "object");
  }

  #pickItems(schemas: Keywords[], items: unknown[]): unknown[] {
    const picked = items.map((item, index) => {
      const declared = schemas.flatMap((schema) => {
        const positional = (schema.prefixItems as Subschema[] | undefined)?.[index];
        return positional === undefined ? valuesOf([schema], "items") : [positional];
      });
      return this.#pick(
        declared.length > 0 ? declared : valuesOf(schemas, "unevaluatedItems"),
        item,
      );
    });
    return picked.every((item, index) => item === items[index]) ? items : picked;
  }

  #pickMembers(schemas: Keywords[], members: Keywords): Keywords {
    const isDescribed = schemas.some((schema) => OBJECT_KEYWORDS.some((key) => key in schema));
    if (!isDescribed) return members;

    const picked: Keywords = {};
    let isChanged = false;
    for (const [name, member] of Object.entries(members)) {
      const declared = this.#declarationsOf(schemas, name);
      if (declared.length === 0) {
        isChanged = true;
        continue;
      }

      const kept = this.#pick(declared, member);
      defineMember(picked, name, kept);
      isChanged ||= kept !== member;
    }
    return isChanged ? picked : members;
  }

  /** The schemas of a property; none if it is not declared. */
  #declarationsOf(schemas: Keywords[], name: string): Subschema[] {
    const nameSchemas = valuesOf(schemas, "propertyNames") as Keywords[];
    if (!nameSchemas.every((schema) => this.#admitsName(schema, name))) return [];

    const declared = schemas.flatMap((schema) => this.#declarationsIn(schema, name));
    const omitted = this.#omitted;
    if (omitted && declared.some((schema) => (schema as Keywords)[omitted] === true)) return [];
    if (declared.length === 0) declared.push(...valuesOf(schemas, "unevaluatedProperties"));

    const isRequired = (schema: Keywords) =>
      (schema.required as string[] | undefined)?.includes(name);
    if (declared.length === 0 && schemas.some(isRequired)) return [true];
    return declared.filter((schema) => schema !== false);
  }

  #admitsName({ const: only, enum: names, pattern }: Keywords, name: string): boolean {
    const listed = only === undefined ? names as unknown[] | undefined : [only];
    if (listed?.every((allowed) => String(allowed) !== name)) return false;
    return typeof pattern !== "string" || this.#matches(pattern, name);
  }

  #matches(source: string, name: string): boolean {
    return getOrInsert(this.#patterns, source, () => new RegExp(source, "u")).test(name);
  }

  #declarationsIn(schema: Keywords, name: string): Subschema[] {
    const properties = (schema.properties ?? {}) as Record<string, Subschema>;
    const declared = Object.hasOwn(properties, name) ? [properties[name]!] : [];

    for (const [source, inner] of Object.entries(schema.patternProperties ?? {})) {
      if (this.#matches(source, name)) declared.push(inner);
    }
    return declared.length > 0 ? declared : valuesOf([schema], "additionalProperties");
  }
}

/** The subschemas under a keyword, except those that admit nothing. */
function valuesOf(schemas: Keywords[], keyword: string): Subschema[] {
  return schemas.map((schema) => schema[keyword]).filter(Boolean) as Subschema[];
}
