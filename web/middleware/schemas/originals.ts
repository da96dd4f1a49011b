/**
 * JSON has text for a date or a `bigint`, and nothing for `undefined`. Given only that, a library
 * would choose another alternative of a union, or none. So the handler's values are put back where a
 * schema asks for them.
 */
import type { Keywords } from "../../../_internal/declared_properties.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { isRecord, setMember } from "../../../_internal/records.ts";
import { checkSchema, type StandardSchema } from "../../../_internal/standard_schema.ts";
import { isContainer } from "../_response_shapes.ts";
import type { SchemaTree } from "./schema_tree.ts";

type Schemas = readonly StandardSchema[];

/** For a container of a parsed body, a copy with the values that JSON has changed, if it has any. */
const ORIGINALS = /* @__PURE__ */ new WeakMap<object, object>();

/** For a copy of a container of a parsed body, that container. */
const SOURCES = /* @__PURE__ */ new WeakMap<object, object>();

/** The types of zod and Valibot that may ask for a value which JSON lacks. */
const BEYOND_JSON = /any|bigint|custom|date|instance|undefined|unknown|void/i;

/** The members in which Valibot, zod 4 and zod 3 name the type of a schema. */
interface Typed {
  readonly type?: string;
  readonly _zod?: { def: { type: string } };
  readonly _def?: { typeName?: string };
}

/** Makes a function that tells whether the choice in a schema's union may depend on originals. */
export function originalsFinder(tree: SchemaTree): (schema: StandardSchema) => boolean {
  const hasUnion = tree.finder(({ kind }) => kind === "union");
  const goesBeyondJson = tree.finder(({ kind }, schema) => {
    const { type, _zod, _def } = schema as Typed;
    return kind === "transform" || BEYOND_JSON.test(_zod?.def.type ?? _def?.typeName ?? type ?? "");
  });
  return (schema) => hasUnion(schema) && goesBeyondJson(schema);
}

/** Compares a parsed body with the value that it was written from. Returns it with those values. */
export function noteOriginals(body: unknown, value: unknown): unknown {
  if (typeof value === "bigint") return body === String(value) ? value : body;
  // A transform must not change the handler's own date.
  if (value instanceof Date) return body === value.toJSON() ? new Date(value) : body;
  if (!isContainer(body) || !isContainer(value)) return body;

  const { toJSON } = value as Keywords;
  const written: object = Object(typeof toJSON === "function" ? toJSON.call(value) : value);
  let copy: Keywords | undefined;
  for (const [key, member] of Object.entries(written)) {
    const isWritten = Object.hasOwn(body, key);
    const part = (body as Keywords)[key];
    const original = isWritten ? noteOriginals(part, member) : member;
    if (isWritten ? original === part : member !== undefined) continue;

    copy ??= (Array.isArray(body) ? [...body] : { ...body }) as Keywords;
    setMember(copy, key, original);
  }
  if (copy === undefined) return body;

  ORIGINALS.set(body, copy);
  noteCopy(copy, body);
  return copy;
}

/** Notes that a copy stands for a container of a body. */
export function noteCopy(copy: object, source: object): void {
  SOURCES.set(copy, source);
}

/** Whether the handler gave a property that an object lacks: it was `undefined`, or is withheld. */
export function wasGiven(object: object, name: string): boolean {
  const source = SOURCES.get(object) ?? object;
  return Object.hasOwn(ORIGINALS.get(source) ?? source, name);
}

/** Returns a part of a body with the original values that the first fitting alternatives need. */
export async function withOriginals(
  tree: SchemaTree,
  schema: StandardSchema,
  body: unknown,
): Promise<unknown> {
  const original = isContainer(body) ? ORIGINALS.get(body) : undefined;
  return original === undefined ? body : await new Fitting(tree).fit([schema], original);
}

/** Returns the JSON for a part of an original. */
function jsonOf(original: unknown): unknown {
  if (typeof original === "bigint") return String(original);
  if (original instanceof Date) return original.toJSON();
  return isContainer(original) ? SOURCES.get(original) ?? original : original;
}

async function accepts(schema: StandardSchema, value: unknown): Promise<boolean> {
  try {
    return (await checkSchema(schema, value)).issues === undefined;
  } catch {
    // The library may never run this alternative.
    return false;
  }
}

/** Gives each part of one original the form that its schema takes, and prefers its JSON. */
class Fitting {
  readonly #tree: SchemaTree;
  /** The result for each union and value, which the alternatives of a recursive union meet again. */
  readonly #chosen = new Map<StandardSchema, Map<unknown, unknown>>();

  constructor(tree: SchemaTree) {
    this.#tree = tree;
  }

  async fit(given: Schemas, value: unknown): Promise<unknown> {
    const json = jsonOf(value);
    if (json === value) return value;

    const tree = this.#tree;
    const schemas = this.#unwrap(given);
    const union = schemas.find((schema) => tree.partsOf(schema).kind === "union");
    if (union !== undefined) {
      const others = schemas.filter((schema) => schema !== union);
      const known = others.length > 0
        ? new Map()
        : getOrInsert(this.#chosen, union, () => new Map());
      if (!known.has(value)) known.set(value, await this.#choose(union, others, value));
      return known.get(value);
    }

    if (!isContainer(json)) {
      // The schema of an object would take a date, and empty it.
      const scalars = schemas.filter((schema) => tree.partsOf(schema).kind !== "object");
      for (const schema of scalars) if (!await accepts(schema, json)) return value;
      return json;
    }

    const fitted = await tree.mapParts(schemas, value, (inner, part) => this.fit(inner, part));
    if (fitted === value) return json;
    if (isRecord(fitted)) this.#omitUndefined(schemas, fitted);
    return fitted;
  }

  async #choose(union: StandardSchema, others: Schemas, value: unknown): Promise<unknown> {
    const { inner } = this.#tree.partsOf(union) as { inner: Schemas };
    // In `{ data, error }`, an undefined `data` must not win against the alternative for the error.
    let empty: unknown;
    for (const alternative of inner) {
      const candidate = await this.fit([alternative, ...others], value);
      if (!await accepts(alternative, candidate)) continue;
      if (!this.#isClosedObject(alternative)) return empty ?? candidate;
      if (this.#declaresAny(alternative, value)) return candidate;
      if (!Object.values(candidate as object).includes(undefined)) return empty ?? candidate;
      empty ??= candidate;
    }
    return empty ?? jsonOf(value);
  }

  /** Returns the schemas that get a value itself: those within wrappers, and transforms' inputs. */
  #unwrap(given: Schemas): Schemas {
    const found = new Set(given);
    const unwrapped: StandardSchema[] = [];
    for (const schema of found) {
      const parts = this.#tree.partsOf(schema);
      if (parts.kind === "all" || parts.kind === "fallback") {
        for (const inner of parts.inner) found.add(inner);
      } else if (parts.kind !== "transform") unwrapped.push(schema);
      else if (parts.input !== undefined) found.add(parts.input);
    }
    return unwrapped;
  }

  /** Keeps an `undefined` property only where it is required. */
  #omitUndefined(schemas: Schemas, object: Keywords): void {
    const isRequired = (name: string) =>
      this.#objectsDeclaring(schemas, name).some((parts) => !parts.isOptional?.(name));
    for (const name of Object.keys(object)) {
      if (object[name] === undefined && !isRequired(name)) delete object[name];
    }
  }

  #isClosedObject(schema: StandardSchema): boolean {
    const levels = this.#unwrap([schema]).map((inner) => this.#tree.partsOf(inner));
    return levels.length > 0 &&
      levels.every((parts) =>
        parts.kind === "object" && !parts.isOpen && !parts.signatures.some(({ value }) => value)
      );
  }

  /** Whether a schema names any of an object's written properties. */
  #declaresAny(schema: StandardSchema, value: unknown): boolean {
    const schemas = this.#unwrap([schema]);
    const names = Object.keys(jsonOf(value) as object);
    return names.some((name) => this.#objectsDeclaring(schemas, name).length > 0);
  }

  #objectsDeclaring(schemas: Schemas, name: string) {
    return schemas.map((schema) => this.#tree.partsOf(schema))
      .filter((parts) => parts.kind === "object")
      .filter(({ members }) => Object.hasOwn(members, name));
  }
}
