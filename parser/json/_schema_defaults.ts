/** Adds the `default` of each absent property to a value that satisfies its schema. */
import { defineMember } from "../../_internal/records.ts";
import { isNumeric } from "./_decimal.ts";
import type { Schema, SchemaDocuments } from "./_schema_documents.ts";

type Members = Record<string, unknown>;
type Satisfies = (schema: Schema, value: unknown) => boolean;

/** One pass over a value. It goes only where validation went, which limits its depth. */
export class Defaults {
  readonly #documents: SchemaDocuments;
  readonly #satisfies: Satisfies;
  /** The schemas whose defaults are being completed, at which a recursive schema ends. */
  readonly #open = new Set<Schema>();

  constructor(documents: SchemaDocuments, satisfies: Satisfies) {
    this.#documents = documents;
    this.#satisfies = satisfies;
  }

  /** Returns the value with its defaults. Only the parts that gain a default are copied. */
  add(schema: Schema | undefined, value: unknown): unknown {
    if (typeof schema !== "object") return value;
    if (typeof value !== "object" || value === null || isNumeric(value)) return value;

    const branches = [schema.anyOf, schema.oneOf].map((choices) =>
      (choices as Schema[] | undefined)?.find((choice) => this.#satisfies(choice, value))
    );
    let result: unknown = Array.isArray(value)
      ? this.#addToItems(schema, value)
      : this.#addToMembers(schema, value as Members);
    for (const inner of [this.#target(schema), ...schema.allOf as Schema[] ?? [], ...branches]) {
      result = this.add(inner, result);
    }
    return result;
  }

  #addToItems(schema: Members, items: unknown[]): unknown[] {
    const prefix = (schema.prefixItems ?? []) as Schema[];
    const result = items.map((item, index) =>
      this.add(prefix[index] ?? schema.items as Schema, item)
    );
    return result.every((item, index) => item === items[index]) ? items : result;
  }

  #addToMembers(schema: Members, members: Members): Members {
    let result = members;
    for (
      const [name, inner] of Object.entries((schema.properties ?? {}) as Record<string, Schema>)
    ) {
      const given = Object.hasOwn(members, name) ? members[name] : undefined;
      const member = given === undefined ? this.#defaultOf(inner) : this.add(inner, given);
      if (member === given) continue;

      if (result === members) result = { ...members };
      defineMember(result, name, member);
    }
    return result;
  }

  /** A copy of a schema's default. The draft allows one that breaks the schema, which is left out. */
  #defaultOf(schema: Schema | undefined): unknown {
    if (typeof schema !== "object" || this.#open.has(schema)) return undefined;

    this.#open.add(schema);
    const value = "default" in schema
      ? structuredClone(schema.default)
      : this.#defaultOf(this.#target(schema));
    const isUsable = value !== undefined && this.#satisfies(schema, value);
    const result = isUsable ? this.add(schema, value) : undefined;
    this.#open.delete(schema);
    return result;
  }

  #target(schema: Members): Schema | undefined {
    if (typeof schema.$ref !== "string") return undefined;
    return this.#documents.resolve(schema.$ref, this.#documents.resourceOf(schema)).schema;
  }
}
