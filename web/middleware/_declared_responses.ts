/** Reduces a route's JSON responses to what their schemas declare. */
import {
  DeclaredProperties,
  type Keywords,
  resolveLocalReference,
  type Subschema,
} from "../../_internal/declared_properties.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { isRecord } from "../../_internal/records.ts";
import {
  checkSchema,
  describePath,
  type SchemaIssue,
  type StandardSchema,
} from "../../_internal/standard_schema.ts";
import { jsonSchemaOf } from "../_json_schema_of.ts";
import { jsonText } from "../_json_text.ts";

/** Returns the declared part of a parsed body, or throws if that cannot be told. */
type Filter = (body: unknown) => unknown;

const JSON_TYPE = /^[^;]*[/+]json\s*(?:;|$)/i;
const ISO_DATE = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;

/** Where a library does not know a shape, an object could carry anything. */
const SCALAR = { type: ["string", "number", "boolean", "null"] };

/**
 * Makes the function that filters a route's responses. It throws a `TypeError` for a body that
 * cannot be reduced, and for a successful JSON response whose status has no schema.
 */
export function responseFilter(
  schemas: Readonly<Record<string, StandardSchema | null | undefined>>,
): (response: Response) => Promise<Response> {
  const filters = new Map<string, Filter | undefined>();
  for (const [status, schema] of Object.entries(schemas)) {
    filters.set(status, schema ? filterOf(schema) : undefined);
  }

  return async (response) => {
    const { status, statusText, headers } = response;
    if (response.body === null || !JSON_TYPE.test(headers.get("content-type") ?? "")) {
      return response;
    }

    const keys = [String(status), `${String(status)[0]}XX`];
    const filter = filters.get(keys.find((key) => filters.has(key)) ?? "default");
    if (filter === undefined && !response.ok) return response;

    try {
      const text = await response.text();
      if (filter === undefined) throw new TypeError("the route declares no schema for it");

      const body: unknown = JSON.parse(text);
      const declared = await filter(body);
      const filtered = new Response(declared === body ? text : jsonText(declared), {
        status,
        statusText,
        headers,
      });
      filtered.headers.delete("content-length");
      return filtered;
    } catch (cause) {
      throw new TypeError(`Cannot send the ${status} response: ${messageOf(cause)}`, { cause });
    }
  };
}

/**
 * Prefers the JSON Schema to running the validator: a handler returns the schema's output, which
 * need not be valid input, and some libraries keep unknown properties.
 */
function filterOf(schema: StandardSchema): Filter {
  let root: Keywords | undefined;
  try {
    root = jsonSchemaOf(schema, "output", SCALAR);
  } catch {
    // The validator still knows what it declares.
  }
  if (root === undefined) return (body) => validatedOutput(schema, body);

  let isAmbiguous = false;
  const chooseBranches = (inner: Keywords, value: object) => {
    const branches = branchesOf(inner, value, root);
    isAmbiguous ||= "if" in inner || branches.length > unionsOf(inner).length;
    return branches;
  };
  const declared = new DeclaredProperties(root, chooseBranches, "writeOnly");

  return async (body) => {
    isAmbiguous = false;
    const picked = declared.pick(body);
    // Only constraints tell these alternatives apart, and only the validator knows them all.
    return isAmbiguous
      ? commonPart(picked, await validatedOutput(schema, structuredClone(picked)))
      : picked;
  };
}

/** A value without the properties that another lacks. Its own values stay, which a validator may transform. */
function commonPart(value: unknown, other: unknown): unknown {
  if (Array.isArray(value) && Array.isArray(other)) {
    return value.map((item, index) => commonPart(item, other[index]));
  }
  if (!isRecord(value) || !isRecord(other)) return value;

  const kept = Object.keys(value).filter((name) => Object.hasOwn(other, name));
  return Object.fromEntries(kept.map((name) => [name, commonPart(value[name], other[name])]));
}

function branchesOf(schema: Keywords, value: object, root: Keywords): Subschema[] {
  if ("$dynamicRef" in schema) throw new TypeError("Cannot follow a $dynamicRef");
  if (Array.isArray(value) && schema.items === false) {
    const { length } = (schema.prefixItems ?? []) as Subschema[];
    if (value.length > length) throw new TypeError("it has more items than its tuple");
  }
  if (!hasType(schema, value)) {
    const found = Array.isArray(value) ? "an array" : "an object";
    throw new TypeError(
      `it has ${found} where its schema has ${[schema.type].flat().join(" or ")}`,
    );
  }

  const branches = [schema.then, schema.else].filter(Boolean) as Subschema[];
  for (const union of unionsOf(schema)) {
    const fitting = union.filter((branch) => hasShape(branch, value, root));
    if (fitting.length === 0) throw new TypeError("it fits no alternative of its schema");
    branches.push(...fitting);
  }
  return branches.filter((branch) => typeof branch === "boolean" || hasType(branch, value));
}

function unionsOf(schema: Keywords): Subschema[][] {
  return [schema.anyOf, schema.oneOf].filter(Array.isArray);
}

function hasType(schema: Keywords, value: unknown): boolean {
  if (schema.type === undefined) return true;

  const types = [schema.type].flat();
  if (value === null) return types.includes("null");
  if (Array.isArray(value)) return types.includes("array");
  return types.includes(typeof value) || Number.isInteger(value) && types.includes("integer");
}

/**
 * Tells the alternatives of a union apart as the type checker does: by types, literals and required
 * properties. Undeclared properties do not count, since they are about to be removed.
 */
function hasShape(schema: Subschema | undefined, value: unknown, root: Keywords): boolean {
  if (typeof schema !== "object") return schema !== false;
  if (!hasType(schema, value)) return false;

  const literals = "const" in schema ? [schema.const] : schema.enum as unknown[] | undefined;
  if (literals?.every((literal) => JSON.stringify(literal) !== JSON.stringify(value))) return false;

  const fits = (inner: Subschema | undefined) => hasShape(inner, value, root);
  if (typeof schema.$ref === "string" && !fits(resolveLocalReference(root, schema.$ref))) {
    return false;
  }
  if (!((schema.allOf ?? []) as Subschema[]).every(fits)) return false;
  if (!unionsOf(schema).every((union) => union.some(fits))) return false;

  return typeof value !== "object" || value === null || partsHaveShape(schema, value, root);
}

function partsHaveShape(schema: Keywords, value: object, root: Keywords): boolean {
  if (Array.isArray(value)) {
    const prefix = (schema.prefixItems ?? []) as Subschema[];
    return value.every((item, index) =>
      hasShape(prefix[index] ?? schema.items as Subschema, item, root)
    );
  }

  const required = (schema.required ?? []) as string[];
  if (!required.every((name) => Object.hasOwn(value, name))) return false;

  const properties = (schema.properties ?? {}) as Record<string, Subschema>;
  const others = schema.patternProperties ? true : schema.additionalProperties as Subschema || true;
  return Object.entries(value).every(([name, member]) =>
    hasShape(Object.hasOwn(properties, name) ? properties[name] : others, member, root)
  );
}

/** Runs a validator on a body. Where it refuses the text of a date or a `bigint`, it gets the value. */
async function validatedOutput(schema: StandardSchema, body: unknown): Promise<unknown> {
  const holder = { body };
  let result = await checkSchema(schema, body);
  if (result.issues !== undefined) {
    for (const issue of result.issues) revive(holder, issue);
    result = await checkSchema(schema, holder.body);
  }
  if (result.issues !== undefined) {
    // An issue of a union does not lead to the date.
    const withDates = JSON.parse(jsonText(holder.body)!, (_key, value) => dateOrSame(value));
    const retried = await checkSchema(schema, withDates);
    if (retried.issues === undefined) result = retried;
  }

  // The validator may have removed properties in place, so the body must not pass for unchanged.
  if (result.issues === undefined) return JSON.parse(jsonText(result.value) ?? "null");

  const [issue] = result.issues;
  throw new TypeError(`it breaks its schema at "${describePath(issue?.path)}": ${issue?.message}`);
}

function dateOrSame(value: unknown): unknown {
  return typeof value === "string" && ISO_DATE.test(value) ? new Date(value) : value;
}

function revive(holder: Keywords, { path = [] }: SchemaIssue): void {
  let parent = holder;
  let key = "body";
  for (const step of path) {
    const inner = parent[key];
    key = describePath([step]);
    if (typeof inner !== "object" || inner === null || !Object.hasOwn(inner, key)) return;
    parent = inner as Keywords;
  }

  const text = parent[key];
  if (typeof text !== "string") return;
  if (ISO_DATE.test(text)) parent[key] = new Date(text);
  else if (/^-?\d+$/.test(text)) parent[key] = BigInt(text);
}
