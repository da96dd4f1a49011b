/** Follows a value through the schema of a library, and finds the schemas of its parts. */
import { WITHHELD } from "../../../_internal/declared_properties.ts";
import { isRecord, setMember } from "../../../_internal/records.ts";
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import { isContainer } from "../_response_shapes.ts";
import { passes } from "../_validated_output.ts";
import { ARKTYPE } from "./_arktype.ts";
import { childrenOf, type Library, type Parts } from "./_parts.ts";
import { VALIBOT } from "./_valibot.ts";
import { ZOD } from "./_zod.ts";
import { ZOD_3 } from "./_zod3.ts";

const LIBRARIES: Readonly<Record<string, Library>> = {
  arktype: ARKTYPE,
  valibot: VALIBOT,
  zod: ZOD,
};

/** A lazy schema can make new ones without end. */
const MAX_SEARCHED_SCHEMAS = 5_000;

type Schemas = readonly StandardSchema[];

/** Returns what stands in the place of a member or an item, or {@linkcode WITHHELD}. */
type Visitor = (schemas: Schemas, part: unknown) => Promise<unknown>;

/** The schemas of one library, as a tree. */
export class SchemaTree {
  readonly library: Library;
  readonly #parts = new WeakMap<StandardSchema, Parts>();

  /** Returns `undefined` for a library that we cannot look into. */
  static of(schema: StandardSchema): SchemaTree | undefined {
    const library = LIBRARIES[schema["~standard"].vendor];
    return library && new SchemaTree(library);
  }

  /** Like {@linkcode SchemaTree.of}, but also looks into zod 3, whose requests only it validates. */
  static ofResponse(schema: StandardSchema): SchemaTree | undefined {
    const isZod3 = schema["~standard"].vendor === "zod" && !("_zod" in schema);
    return isZod3 ? new SchemaTree(ZOD_3) : SchemaTree.of(schema);
  }

  constructor(library: Library) {
    this.library = library;
  }

  partsOf(schema: StandardSchema): Parts {
    if (!this.#parts.has(schema)) this.#parts.set(schema, this.library.partsOf(schema));
    return this.#parts.get(schema)!;
  }

  /** Makes a function that tells whether a schema, or any below it, passes a test. */
  finder(
    test: (parts: Parts, schema: StandardSchema) => boolean,
  ): (schema: StandardSchema) => boolean {
    const search = (root: StandardSchema) => {
      const found = new Set([root]);
      for (const schema of found) {
        const parts = this.partsOf(schema);
        if (test(parts, schema) || found.size > MAX_SEARCHED_SCHEMAS) return true;
        for (const child of childrenOf(parts)) found.add(child);
      }
      return false;
    };

    const verdicts = new WeakMap<StandardSchema, boolean>();
    return (schema) => {
      if (!verdicts.has(schema)) verdicts.set(schema, search(schema));
      return verdicts.get(schema)!;
    };
  }

  /**
   * Lists some schemas with all that they wrap, and with the alternatives that fit the value, in
   * the library's order. `enters` says which transforms and fallbacks count as wrappers.
   */
  async expand(
    schemas: Schemas,
    value: unknown,
    enters: (parts: Parts) => boolean,
    found: Set<StandardSchema> = new Set(),
  ): Promise<Schemas> {
    for (const schema of schemas) {
      if (found.has(schema)) continue;
      found.add(schema);

      const parts = this.partsOf(schema);
      if (parts.kind === "union") {
        await this.expand(await this.#choose(parts.inner, value), value, enters, found);
      } else if (parts.kind === "all" || enters(parts)) {
        await this.expand(childrenOf(parts), value, enters, found);
      }
    }
    return [...found];
  }

  /** A value that is partly output satisfies no alternative, and so gets all that come close. */
  async #choose(alternatives: Schemas, value: unknown): Promise<Schemas> {
    const close: StandardSchema[] = [];
    for (const schema of alternatives) {
      if (await this.#isClose(schema, value)) close.push(schema);
    }
    if (close.length < 2) return close;

    const valid: StandardSchema[] = [];
    for (const schema of close) {
      if (await passes(schema, value)) valid.push(schema);
    }
    if (valid.length > 0) return isContainer(value) ? valid : valid.slice(0, 1);
    return close;
  }

  /** Whether a value is the right kind of container, and has the right discriminators. */
  async #isClose(schema: StandardSchema, value: unknown): Promise<boolean> {
    const parts = this.partsOf(schema);
    if (parts.kind === "array") return Array.isArray(value);
    if (parts.kind === "literal" || parts.kind === "never") return await passes(schema, value);
    if (parts.kind !== "object") return true;
    if (!isRecord(value)) return false;

    for (const [name, member] of Object.entries(parts.members)) {
      const isTag = this.partsOf(member).kind === "literal" && Object.hasOwn(value, name);
      if (isTag && !await passes(member, value[name])) return false;
    }
    return true;
  }

  /** Copies a container, whose schemas are expanded, with a visitor's result for each part. */
  async mapParts(schemas: Schemas, value: unknown, visit: Visitor): Promise<unknown> {
    const levels = schemas.map((schema) => this.partsOf(schema));
    if (Array.isArray(value)) return await mapItems(levels, value, visit);
    return isRecord(value) ? await this.#mapMembers(levels, value, visit) : value;
  }

  async #mapMembers(levels: Parts[], members: object, visit: Visitor): Promise<object> {
    const objects = levels.filter((parts) => parts.kind === "object");
    if (objects.length === 0) return members;

    const copy = {};
    for (const [name, member] of Object.entries(members)) {
      const named = objects.filter((parts) => Object.hasOwn(parts.members, name));
      const schemas = named.map((parts) => parts.members[name]!);
      const keys: StandardSchema[] = [];

      const others = objects.filter((parts) => !named.includes(parts));
      for (const { key, value } of others.flatMap((parts) => parts.signatures)) {
        if (key && this.library.keepsUndeclared && !await passes(key, name)) continue;
        if (key) keys.push(key);
        if (value) schemas.push(value);
      }

      const newName = keys.length > 0 ? await visit(keys, name) : name;
      const kept = await visit(schemas, member);
      if (kept !== WITHHELD && newName !== WITHHELD) setMember(copy, String(newName), kept);
    }
    return copy;
  }
}

async function mapItems(levels: Parts[], items: unknown[], visit: Visitor): Promise<unknown[]> {
  const arrays = levels.filter((parts) => parts.kind === "array");
  if (arrays.length === 0) return items;

  const copy: unknown[] = [];
  for (const [index, item] of items.entries()) {
    const schemas = arrays.flatMap((parts) =>
      parts.items[index] ?? parts.last?.at(index - items.length) ?? parts.rest ?? []
    );
    const kept = await visit(schemas, item);

    if (kept !== WITHHELD) copy.push(kept);
    // The other items of a tuple keep their positions.
    else if (arrays.some((parts) => index < parts.items.length)) copy.push(null);
  }
  return copy;
}
