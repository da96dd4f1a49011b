/**
 * The locations of schemas: documents, the resources in them that an `$id` begins, anchors, and the targets of references
 * (JSON Schema 2020-12, core, sections 8 and 9).
 */
import { METASCHEMAS, SCHEMA_2020_12 } from "./_schema_meta.ts";
import { indexOf } from "./pointer.ts";

/** A schema: an object of keywords, or whether everything is valid. */
export type Schema = Record<string, unknown> | boolean;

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
 */
export class JsonSchemaError extends Error {
  /** Always `"JsonSchemaError"`. */
  override readonly name = "JsonSchemaError";
  /**
   * `not-found`: a reference leads nowhere; `dialect`: it is written for another draft; `invalid`: it breaks the rules for
   * schemas; `too-deep`: it applies schemas inside schemas without end.
   */
  readonly code: "not-found" | "dialect" | "invalid" | "too-deep";

  /** Made by `JsonSchema`. */
  constructor(code: "not-found" | "dialect" | "invalid" | "too-deep", message: string) {
    super(message);
    this.code = code;
  }
}

/** A schema with a URI of its own. */
export interface Resource {
  readonly uri: string;
  readonly root: Schema;
  readonly anchors: Map<string, Schema>;
  readonly dynamicAnchors: Map<string, Schema>;
  /** Whether its dialect has the keywords that assert: `type`, `minimum` and so on. */
  readonly asserts: boolean;
}

const VALIDATION = "https://json-schema.org/draft/2020-12/vocab/validation";
const OWN_BASE = "schema:/document";
const ONE: ReadonlySet<string> = new Set([
  ..."additionalProperties items contains propertyNames not if then else".split(" "),
  ..."unevaluatedItems unevaluatedProperties contentSchema".split(" "),
]);
const LISTS: ReadonlySet<string> = new Set(["allOf", "anyOf", "oneOf", "prefixItems"]);
const MAPS: ReadonlySet<string> = new Set(
  ["$defs", "definitions", "properties", "patternProperties", "dependentSchemas"],
);

/** The schemas that a keyword holds. */
export function schemasOf(keyword: string, value: unknown): unknown[] {
  if (ONE.has(keyword)) return [value];
  if (LISTS.has(keyword)) return Array.isArray(value) ? value : [];
  return MAPS.has(keyword) && typeof value === "object" && value !== null
    ? Object.values(value)
    : [];
}

function isSchema(value: unknown): value is Schema {
  return typeof value === "boolean" ||
    typeof value === "object" && value !== null && !Array.isArray(value);
}

/** All schemas that can be reached, by URI. */
export class SchemaDocuments {
  /** Whether any schema asks what its neighbours have looked at. */
  usesUnevaluated = false;
  /** Whether any schema has a `default`. */
  usesDefaults = false;
  readonly root: Resource;
  readonly #documents: ReadonlyMap<string, unknown>;
  readonly #resources = new Map<string, Resource>();
  readonly #resourceOf = new Map<object, Resource>();

  constructor(root: Schema, documents: Readonly<Record<string, unknown>>, uri = OWN_BASE) {
    this.#documents = new Map(
      [...Object.entries(METASCHEMAS), ...Object.entries(documents)].map((
        [uri, schema],
      ) => [uri.replace(/#$/, ""), schema]),
    );
    // A document may hold others: all of them count from the start.
    for (const [uri, schema] of Object.entries(documents)) {
      if (isSchema(schema)) this.#index(schema, uri.replace(/#$/, ""));
    }
    this.root = this.#index(root, uri);
  }

  /** The resource that a schema is in. */
  resourceOf(schema: object): Resource {
    return this.#resourceOf.get(schema) ?? this.root;
  }

  /** Resolves a reference in a schema of `from`. */
  resolve(
    reference: string,
    from: Resource,
  ): { schema: Schema; resource: Resource; anchor: string } {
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
    const resource = this.#newResource(root, base, true);
    this.#resources.set(uri, resource);
    if (typeof root === "object") this.#walk(root, resource);
    return resource;
  }

  #newResource(root: Schema, uri: string, asserts: boolean): Resource {
    const dialect = typeof root === "object" ? root.$schema : undefined;
    const resource: Resource = {
      uri,
      root,
      anchors: new Map(),
      dynamicAnchors: new Map(),
      asserts: dialect === undefined ? asserts : this.#asserts(dialect),
    };
    this.#resources.set(uri, resource);
    return resource;
  }

  #asserts(dialect: unknown): boolean {
    const uri = String(dialect).replace(/#$/, "");
    if (uri === SCHEMA_2020_12) return true;
    const meta = this.#documents.get(uri) as { $vocabulary?: Record<string, boolean> } | undefined;
    if (meta === undefined) {
      throw new JsonSchemaError(
        "dialect",
        `The schema is written for ${uri}, and only 2020-12 is read: rewrite it (a list under "items" is now ` +
          `"prefixItems", "dependencies" are "dependentSchemas") and set "$schema": "${SCHEMA_2020_12}"`,
      );
    }
    return meta.$vocabulary === undefined || Object.hasOwn(meta.$vocabulary, VALIDATION);
  }

  /** Notes identifiers and anchors below a schema, without the host's stack. */
  #walk(start: Record<string, unknown>, from: Resource): void {
    const pending: [Record<string, unknown>, Resource][] = [[start, from]];
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      const [schema, around] = next;
      if (this.#resourceOf.has(schema)) continue;
      let resource = around;
      if (typeof schema.$id === "string" && schema !== around.root) {
        resource = this.#newResource(schema, resolveId(schema.$id, around.uri), around.asserts);
      }
      this.#resourceOf.set(schema, resource);
      const { $anchor, $dynamicAnchor } = schema;
      if (typeof $anchor === "string") resource.anchors.set($anchor, schema);
      if (typeof $dynamicAnchor === "string") {
        resource.anchors.set($dynamicAnchor, schema);
        resource.dynamicAnchors.set($dynamicAnchor, schema);
      }
      for (const [keyword, value] of Object.entries(schema)) {
        if (keyword.startsWith("unevaluated")) this.usesUnevaluated = true;
        if (keyword === "default") this.usesDefaults = true;
        for (const inner of schemasOf(keyword, value)) {
          if (isSchema(inner) && typeof inner === "object") pending.push([inner, resource]);
        }
      }
    }
  }
}

function resolveId(id: string, base: string): string {
  try {
    return new URL(id, base).href.replace(/#$/, "");
  } catch {
    throw new JsonSchemaError("invalid", `"${id}" is not an identifier`);
  }
}
