/** Adds the `default` of each absent property to a value that has been evaluated. */
import { hasMember, type SchemaReader, unionsOf } from "../../_internal/declared_properties.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { defineMember } from "../../_internal/records.ts";
import type { Schema } from "./_schema_keywords.ts";

type Members = Record<string, unknown>;
type Satisfies = (schema: Schema, value: unknown) => boolean;

/** Completes one value. It goes only where validation went, which limits its depth. */
export class Defaults {
  readonly #reader: SchemaReader;
  readonly #satisfies: Satisfies;
  readonly #isStrict: boolean;
  /** The schema that each object or array made from a default comes from. */
  readonly #origins = new Map<unknown, Schema>();
  /** The schemas of the defaults around the current part, at which a recursive schema ends. */
  readonly #open = new Set<Schema>();
  /** The schemas whose default would get the same default inside it. */
  readonly #endless = new Set<Schema>();
  /** The results by schema and value, since several schemas may lead to the same pair. */
  readonly #results = new Map<Schema, Map<unknown, unknown>>();

  /** @param isStrict Whether to leave out a default to which each call would add a level. */
  constructor(reader: SchemaReader, satisfies: Satisfies, isStrict: boolean) {
    this.#reader = reader;
    this.#satisfies = satisfies;
    this.#isStrict = isStrict;
  }

  /** Returns the value with its defaults. Only the parts that gain a default are copied. */
  complete(value: unknown): unknown {
    while (true) {
      const known = this.#endless.size;
      const result = this.#add(this.#reader.root, value);
      if (!this.#isStrict || this.#endless.size === known) return result;
      // A default shows that it is endless only after it has been added.
      this.#results.clear();
    }
  }

  #add(schema: Schema | undefined, value: unknown): unknown {
    if (typeof schema !== "object") return value;
    if (!Array.isArray(value) && !this.#reader.isObject(value)) return value;

    const results = getOrInsert(this.#results, schema, () => new Map());
    if (results.has(value)) return results.get(value);

    const origin = this.#origins.get(value);
    const opens = origin !== undefined && !this.#open.has(origin);
    if (opens) this.#open.add(origin);

    const keywords = this.#reader.keywordsOf(schema);
    const branches = unionsOf(keywords)
      .map((union) => union.find((choice) => this.#satisfies(choice, value)));
    let result: unknown = Array.isArray(value)
      ? this.#addToItems(keywords, value)
      : this.#addToMembers(keywords, value);
    for (
      const inner of [this.#target(keywords), ...keywords.allOf as Schema[] ?? [], ...branches]
    ) {
      result = this.#add(inner, result);
    }
    for (const inner of this.#conditionalsOf(keywords, result)) result = this.#add(inner, result);

    if (opens) this.#open.delete(origin);
    if (origin !== undefined) this.#origins.set(result, origin);
    results.set(value, result);
    return result;
  }

  /** The schemas under `then`, `else` and `dependentSchemas` that apply to a value. */
  #conditionalsOf(keywords: Members, value: unknown): Schema[] {
    const dependent = Object.entries((keywords.dependentSchemas ?? {}) as Record<string, Schema>)
      .filter(([name]) => this.#reader.isObject(value) && hasMember(value, name))
      .map(([, inner]) => inner);
    if (keywords.if === undefined) return dependent;

    const branch = this.#satisfies(keywords.if as Schema, value) ? keywords.then : keywords.else;
    return [branch as Schema, ...dependent];
  }

  /** The schemas of an object's members: those of `properties`, and those of the others that it has. */
  #schemasOfMembers(schema: Members, members: Members): [string, Schema][] {
    const properties = (schema.properties ?? {}) as Record<string, Schema>;
    const schemas = Object.entries(properties);

    const patterns = Object.entries((schema.patternProperties ?? {}) as Record<string, Schema>);
    for (const name of Object.keys(members).filter((name) => hasMember(members, name))) {
      const matching = patterns.filter(([source]) => this.#reader.patternOf(source).test(name));
      for (const [, inner] of matching) schemas.push([name, inner]);
      if (matching.length === 0 && !Object.hasOwn(properties, name)) {
        schemas.push([name, schema.additionalProperties as Schema]);
      }
    }
    return schemas;
  }

  #addToItems(schema: Members, items: unknown[]): unknown[] {
    const prefix = (schema.prefixItems ?? []) as Schema[];
    const result = items.map((item, index) =>
      this.#add(prefix[index] ?? schema.items as Schema, item)
    );
    return result.every((item, index) => Object.is(item, items[index])) ? items : result;
  }

  #addToMembers(schema: Members, members: Members): Members {
    let result = members;
    for (const [name, inner] of this.#schemasOfMembers(schema, members)) {
      const given = Object.hasOwn(result, name) ? result[name] : undefined;
      const member = given === undefined ? this.#defaultOf(inner) : this.#add(inner, given);
      if (Object.is(member, given)) continue;

      if (result === members) result = { ...members };
      defineMember(result, name, member);
    }
    return result;
  }

  /** A copy of a schema's default. One that breaks the schema makes the value invalid. */
  #defaultOf(schema: Schema | undefined): unknown {
    if (typeof schema !== "object") return undefined;
    if (this.#open.has(schema)) this.#endless.add(schema);
    if ((this.#isStrict ? this.#endless : this.#open).has(schema)) return undefined;

    const value = structuredClone(this.#declaredDefaultOf(schema));
    if (value === undefined) return undefined;
    // In OpenAPI, `default: null` on a type without `null` says that there is no default.
    if (value === null && !this.#satisfies(schema, value)) return undefined;

    if (typeof value === "object") this.#origins.set(value, schema);
    return this.#add(schema, value);
  }

  /** The `default` of a schema, or else of the one that it refers to. */
  #declaredDefaultOf(schema: Members): unknown {
    const chain = new Set<Schema | undefined>([schema]);
    for (const link of chain) {
      if (typeof link !== "object") break;
      if ("default" in link) return link.default;
      chain.add(this.#target(link));
    }
    return undefined;
  }

  #target(schema: Members): Schema | undefined {
    return typeof schema.$ref === "string" ? this.#reader.targetOf(schema) : undefined;
  }
}
