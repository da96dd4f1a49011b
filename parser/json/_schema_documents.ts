/**
 * The locations of schemas: documents, the resources in them that an `$id` begins, anchors, and the targets of references
 * (JSON Schema 2020-12, core, sections 8 and 9; draft-07, core, section 8).
 */
import type { Keywords, SchemaReader } from "../../_internal/declared_properties.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { pointerOf } from "./_pointer_text.ts";
import {
  hasOlderTuple,
  isCheck,
  isSchema,
  type Schema,
  splitDependencies,
  subschemasOf,
  upgradeKeywords,
  upgradeNullable,
  upgradeSchema,
} from "./_schema_keywords.ts";
import { METASCHEMAS, SCHEMA_07, SCHEMA_2020_12 } from "./_schema_meta.ts";
import { isObject } from "./_schema_values.ts";
import { indexOf } from "./pointer.ts";

/**
 * An error in a schema.
 *
 * @example
 * ```ts
 * import { JsonSchema, JsonSchemaError } from "@groundwork/std/parser";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const check = () => new JsonSchema({ $ref: "#/$defs/user" }).isValid({});
 * assertEquals(assertThrows(check, JsonSchemaError).code, "not-found");
 * ```
 *
 * @category JSON Schema
 */
export class JsonSchemaError extends Error {
  /** Always `"JsonSchemaError"`. */
  override readonly name = "JsonSchemaError";
  /**
   * The kind of failure:
   *
   * - `not-found`: a reference cannot be resolved;
   * - `dialect`: the schema is written for a draft other than 2020-12 or 07;
   * - `invalid`: the schema is malformed;
   * - `too-deep`: it applies more than 1,000 nested schemas.
   */
  readonly code: "not-found" | "dialect" | "invalid" | "too-deep";

  /** Made by `JsonSchema`. */
  constructor(code: "not-found" | "dialect" | "invalid" | "too-deep", message: string) {
    super(message);
    this.code = code;
  }
}

/** The rules that a schema is read by. */
export interface Dialect {
  readonly draft: "2020-12" | "07";
  /** Whether it has the keywords that assert: `type`, `minimum` and so on. */
  readonly asserts: boolean;
}

/** A schema with a URI of its own. */
export interface Resource {
  readonly uri: string;
  readonly root: Schema;
  readonly dialect: Dialect;
  readonly anchors: Map<string, Schema>;
  readonly dynamicAnchors: Map<string, Schema>;
  /** The references in it that have been resolved. */
  readonly targets: Map<string, Target>;
}

/** The schema that a reference leads to. */
export interface Target {
  readonly schema: Schema;
  readonly resource: Resource;
  /** The name after the `#`, unless that is a JSON Pointer. */
  readonly anchor: string;
}

const VALIDATION = "https://json-schema.org/draft/2020-12/vocab/validation";
const OWN_BASE = "schema:/document";

/** All schemas that can be reached, by URI. */
export class SchemaDocuments implements SchemaReader {
  /** Whether any schema asks what its neighbours have looked at. */
  usesUnevaluated = false;
  /** Whether any schema has a `default`. */
  usesDefaults = false;
  usesWriteOnly = false;
  readonly root: Schema;
  readonly isObject = isObject;
  readonly #rootResource: Resource;
  readonly #defaultDialect: Dialect;
  readonly #documents: ReadonlyMap<string, unknown>;
  readonly #resources = new Map<string, Resource>();
  readonly #resourceOf = new Map<object, Resource>();
  /** The keywords of each schema with those of draft-07, as draft 2020-12 spells them. */
  readonly #upgraded = new Map<Keywords, Keywords>();
  readonly #patterns = new Map<string, RegExp>();

  /** @param draft The draft of documents without `$schema`. By default it is that of the root. */
  constructor(
    root: Schema,
    documents: Readonly<Record<string, unknown>> = {},
    uri = OWN_BASE,
    draft?: Dialect["draft"],
  ) {
    this.root = root;
    this.#documents = new Map(
      [...Object.entries(METASCHEMAS), ...Object.entries(documents)].map((
        [uri, schema],
      ) => [uri.replace(/#$/, ""), schema]),
    );
    draft ??= this.#dialectOf(root)?.draft ?? (hasOlderTuple(root) ? "07" : "2020-12");
    this.#defaultDialect = { draft, asserts: true };

    // A document may hold others: all of them count from the start.
    for (const [uri, schema] of Object.entries(documents)) {
      if (isSchema(schema)) this.#index(schema, uri.replace(/#$/, ""));
    }
    this.#rootResource = this.#index(root, uri);
  }

  /** The resource that a schema is in. */
  resourceOf(schema: Schema): Resource {
    return typeof schema === "object" && this.#resourceOf.get(schema) || this.#rootResource;
  }

  keywordsOf(schema: Keywords): Keywords {
    return this.#upgraded.get(schema) ?? schema;
  }

  /** Returns the root in the keywords of draft 2020-12, at every depth. */
  upgradeRoot(): Schema {
    if (this.#upgraded.size === 0) return this.root;
    return upgradeSchema(this.root, (schema) => this.keywordsOf(schema));
  }

  targetOf(keywords: Keywords): Schema {
    return this.#tryToResolve(keywords.$ref, this.resourceOf(keywords)) ?? true;
  }

  patternOf(source: string): RegExp {
    return getOrInsert(this.#patterns, source, () => compilePattern(source));
  }

  /** Resolves a reference in a schema of `from`. */
  resolve(reference: string, from: Resource): Target {
    return getOrInsert(from.targets, reference, () => this.#find(reference, from));
  }

  /**
   * Yields each schema that the root reaches, with its place: a JSON Pointer, or one that continues a
   * reference. It looks into a schema only after it has yielded it. A reference that leads nowhere is
   * left to fail when a value needs it.
   */
  *reachable(): Generator<[schema: Keywords, place: string]> {
    const places = new Map<Schema, string>([[this.root, ""]]);
    for (const [schema, place] of places) {
      if (typeof schema !== "object") continue;
      yield [schema, place];

      for (const [reference, target] of this.referencesOf(schema)) {
        getOrInsert(places, target, () => reference.includes("#") ? reference : `${reference}#`);
      }
      for (const [keyword, value] of Object.entries(schema)) {
        if (!isCheck(keyword)) continue;
        for (const { steps, schema: inner } of subschemasOf(keyword, value)) {
          getOrInsert(places, inner, () => place + pointerOf(steps));
        }
      }
    }
  }

  /** Yields the references among a schema's own keywords that lead somewhere, with their targets. */
  *referencesOf(schema: Keywords): Generator<[reference: string, target: Schema]> {
    const keywords = this.keywordsOf(schema);
    for (const reference of [keywords.$ref, keywords.$dynamicRef]) {
      const target = this.#tryToResolve(reference, this.resourceOf(schema));
      if (target !== undefined) yield [reference as string, target];
    }
  }

  #tryToResolve(reference: unknown, from: Resource): Schema | undefined {
    if (typeof reference !== "string") return undefined;
    try {
      return this.resolve(reference, from).schema;
    } catch (error) {
      if (error instanceof JsonSchemaError) return undefined;
      throw error;
    }
  }

  #find(reference: string, from: Resource): Target {
    let url: URL;
    let fragment: string;
    try {
      url = new URL(reference, from.uri);
      fragment = decodeURIComponent(url.hash.slice(1));
    } catch {
      throw new JsonSchemaError("invalid", `"${reference}" is not a reference`);
    }
    url.hash = "";
    const uri = url.href.replace(/#$/, "");
    const resource = this.#resources.get(uri) ?? this.#load(uri, reference);
    const nowhere = () =>
      new JsonSchemaError("not-found", `The reference "${reference}" leads to no schema`);
    if (fragment !== "" && !fragment.startsWith("/")) {
      const schema = resource.anchors.get(fragment);
      if (schema === undefined) throw nowhere();
      return { schema, resource, anchor: fragment };
    }
    let value: unknown = resource.root;
    let base = resource;
    for (const token of fragment.split("/").slice(1)) {
      const name = token.replaceAll("~1", "/").replaceAll("~0", "~");
      const known = typeof value === "object" && value !== null &&
        (Array.isArray(value) ? indexOf(name) >= 0 : true) && Object.hasOwn(value, name);
      if (!known) throw nowhere();
      value = (value as Record<string, unknown>)[name];
      if (typeof value === "object" && value !== null) base = this.#resourceOf.get(value) ?? base;
    }
    if (!isSchema(value)) throw nowhere();
    // It may stand where no keyword leads.
    if (typeof value === "object" && !this.#resourceOf.has(value)) this.#walk(value, base);
    return { schema: value, resource: base, anchor: "" };
  }

  #load(uri: string, reference: string): Resource {
    const document = this.#documents.get(uri);
    if (!isSchema(document)) {
      throw new JsonSchemaError(
        "not-found",
        `The reference "${reference}" leads to ${uri}: pass that document in, since nothing is fetched`,
      );
    }
    return this.#index(document, uri);
  }

  /** Takes a document in; `uri` is where it was found. */
  #index(root: Schema, uri: string): Resource {
    const own = typeof root === "object" && typeof root.$id === "string" ? root.$id : undefined;
    const base = own === undefined ? uri : resolveId(own, uri);
    const resource = this.#newResource(root, base, this.#defaultDialect);
    this.#resources.set(uri, resource);
    if (typeof root === "object") this.#walk(root, resource);
    return resource;
  }

  #newResource(root: Schema, uri: string, around: Dialect): Resource {
    const resource: Resource = {
      uri,
      root,
      dialect: this.#dialectOf(root) ?? around,
      anchors: new Map(),
      dynamicAnchors: new Map(),
      targets: new Map(),
    };
    this.#resources.set(uri, resource);
    return resource;
  }

  /** The dialect that a schema names in `$schema`, if it has that keyword. */
  #dialectOf(schema: Schema): Dialect | undefined {
    if (typeof schema !== "object" || schema.$schema === undefined) return undefined;

    const uri = String(schema.$schema).replace(/#$/, "");
    if (uri === SCHEMA_2020_12) return { draft: "2020-12", asserts: true };
    if (uri.replace(/^https:/, "http:") === SCHEMA_07) return { draft: "07", asserts: true };

    const meta = this.#documents.get(uri) as { $vocabulary?: Record<string, boolean> } | undefined;
    if (meta === undefined) {
      throw new JsonSchemaError(
        "dialect",
        `The schema is written for ${uri}, and only drafts 2020-12 and 07 are read: rewrite it, ` +
          `and set "$schema" to "${SCHEMA_2020_12}" or "${SCHEMA_07}#"`,
      );
    }
    const asserts = meta.$vocabulary === undefined || Object.hasOwn(meta.$vocabulary, VALIDATION);
    return { draft: "2020-12", asserts };
  }

  /** Notes identifiers and anchors below a schema, without the host's stack. */
  #walk(start: Keywords, from: Resource): void {
    const pending: [Keywords, Resource][] = [[start, from]];
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      const [schema, around] = next;
      if (this.#resourceOf.has(schema)) continue;

      const resource = this.#resourceBegunBy(schema, around) ?? around;
      this.#resourceOf.set(schema, resource);
      if (resource.dialect.draft === "07") this.#noteDraft07(schema, resource);
      else this.#noteDraft2020(schema, resource);

      for (const [keyword, value] of Object.entries(schema)) {
        if (keyword.startsWith("unevaluated")) this.usesUnevaluated = true;
        if (keyword === "default") this.usesDefaults = true;
        if (keyword === "writeOnly") this.usesWriteOnly = true;
        for (const { schema: inner } of subschemasOf(keyword, value)) {
          if (typeof inner === "object") pending.push([inner, resource]);
        }
      }
    }
  }

  #resourceBegunBy(schema: Keywords, around: Resource): Resource | undefined {
    const { $id, $ref } = schema;
    if (typeof $id !== "string" || schema === around.root) return undefined;

    // In draft-07, `$ref` hides an `$id` beside it.
    if (around.dialect.draft === "07" && $ref !== undefined) return undefined;

    // An `$id` such as `#name` or `#/definitions/a` names a place in a resource, and begins none.
    const uri = resolveId($id, around.uri);
    if (uri === around.uri || $id.includes("#/")) return undefined;
    return this.#newResource(schema, uri, around.dialect);
  }

  #noteDraft2020(schema: Keywords, resource: Resource): void {
    noteAnchors(schema, resource);
    // Its metaschema keeps `dependencies`, and most schemas without `$schema` mean it.
    if (schema.dependencies === undefined && schema.nullable === undefined) return;

    const keywords = upgradeNullable(splitDependencies(schema));
    this.#upgraded.set(schema, keywords);
    this.#resourceOf.set(keywords, resource);
    for (const inner of Object.values(keywords.dependentSchemas ?? {})) {
      if (isObject(inner) && inner.allOf !== undefined) this.#walk(inner, resource);
    }
  }

  #noteDraft07(schema: Keywords, resource: Resource): void {
    const keywords = upgradeKeywords(schema);
    this.#upgraded.set(schema, keywords);
    this.#resourceOf.set(keywords, resource);

    const anchor = typeof schema.$id === "string" ? schema.$id.split("#")[1] : undefined;
    if (anchor && schema.$ref === undefined) resource.anchors.set(anchor, schema);
  }
}

function noteAnchors(schema: Keywords, resource: Resource): void {
  const { $anchor, $dynamicAnchor } = schema;
  if (typeof $anchor === "string") resource.anchors.set($anchor, schema);
  if (typeof $dynamicAnchor === "string") {
    resource.anchors.set($dynamicAnchor, schema);
    resource.dynamicAnchors.set($dynamicAnchor, schema);
  }
}

/** Returns the URI of an `$id`, without a fragment. */
function resolveId(id: string, base: string): string {
  try {
    return new URL(id, base).href.replace(/#.*/s, "");
  } catch {
    throw new JsonSchemaError("invalid", `"${id}" is not an identifier`);
  }
}

function compilePattern(source: string): RegExp {
  try {
    return new RegExp(source, "u");
  } catch (error) {
    try {
      // Many published patterns have escapes such as `\_`, which only the older syntax allows.
      return new RegExp(source);
    } catch {
      const reason = (error as Error).message;
      throw new JsonSchemaError("invalid", `The pattern of the schema is wrong: ${reason}`);
    }
  }
}
