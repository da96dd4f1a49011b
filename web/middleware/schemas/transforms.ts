/** Runs or skips the transforms of a response's schema, as its route says. */
import { type Keywords, WITHHELD } from "../../../_internal/declared_properties.ts";
import { isRecord, setMember } from "../../../_internal/records.ts";
import type { SchemaResult, StandardSchema } from "../../../_internal/standard_schema.ts";
import { isContainer } from "../_response_shapes.ts";
import { breachOf, checkJson, passes } from "../_validated_output.ts";
import { noteCopy } from "./originals.ts";
import type { Parts, Transform } from "./_parts.ts";
import type { SchemaTree } from "./schema_tree.ts";
import { shapeOfOutput } from "./transform_fields.ts";
import { type Withholder, withholderOf } from "./write_only.ts";

/** The remedy for a transform in a route that has no mode. */
export const ADVICE: string = 'set transforms: "run" if the handler returns the schema\'s input, ' +
  'or transforms: "skip" if it returns the output';

/** Whether handlers return a schema's input (`run`) or its output (`skip`), if the route says so. */
export type TransformMode = "run" | "skip" | undefined;

type Schemas = readonly StandardSchema[];

/** Runs a schema on a copy. Returns `undefined` if a transform throws, as many do for an output. */
function attempt(
  schema: StandardSchema,
  value: unknown,
): Promise<SchemaResult<unknown> | undefined> {
  return checkJson(schema, structuredClone(value)).catch(() => undefined);
}

/** Turns the bodies of one response into its schema's output. Undeclared properties may remain. */
export class Transforms {
  readonly #tree: SchemaTree;
  readonly #mode: TransformMode;
  readonly #withhold: Withholder;
  readonly #hasWork: (schema: StandardSchema) => boolean;
  readonly #hasTransform: (schema: StandardSchema) => boolean;

  constructor(tree: SchemaTree, mode: TransformMode) {
    this.#tree = tree;
    this.#mode = mode;
    this.#withhold = withholderOf(tree);
    this.#hasWork = tree.finder(({ kind }) => ["transform", "fallback", "never"].includes(kind));
    this.#hasTransform = tree.finder(({ kind }) => kind === "transform");
  }

  /** Returns the output for a body, or {@linkcode WITHHELD}. Throws if that cannot be told. */
  async apply(schema: StandardSchema, body: unknown): Promise<unknown> {
    const parts = this.#tree.partsOf(schema);
    if (parts.kind === "all" && parts.mayHideTransform && this.#mode !== "skip") {
      const input = parts.inner[0]!;
      const [outer, inner] = [await attempt(schema, body), await attempt(input, body)];
      if (outer && !outer.issues && JSON.stringify(outer) !== JSON.stringify(inner)) {
        return await this.#outputOf(schema, { kind: "transform", input, stages: [] }, body);
      }
    }
    return await this.#visit([schema], body);
  }

  async #visit(given: Schemas, value: unknown): Promise<unknown> {
    if (!given.some(this.#hasWork)) return value;
    const tree = this.#tree;

    // A fallback must not replace the output of a transform within it.
    const isWrapper = (parts: Parts) =>
      parts.kind === "fallback" && this.#mode !== "run" && parts.inner.some(this.#hasTransform);
    const schemas = await tree.expand(given, value, isWrapper);
    if (value === null && await this.#keepsNull(given[0]!)) return null;

    for (const schema of schemas) {
      const parts = tree.partsOf(schema);
      if (parts.kind !== "fallback" || isWrapper(parts) || this.#mode === "skip") continue;

      if (await passes(parts.inner[0]!, value)) {
        const others = schemas.filter((other) => tree.partsOf(other).kind === "object");
        return await this.#visit([...parts.inner, ...others], value);
      }
      const result = await attempt(schema, value);
      if (result && !result.issues) return result.value === undefined ? WITHHELD : result.value;
    }

    const kinds = schemas.map((schema) => tree.partsOf(schema).kind);
    // An object that fails all alternatives belongs to the one that describes objects.
    const hasRival = kinds.includes("union") &&
      (kinds.includes("object") || kinds.includes("array"));
    const outputs: unknown[] = [];
    for (const schema of schemas) {
      const parts = tree.partsOf(schema);
      if (parts.kind !== "transform" || hasRival && !await passes(schema, value)) continue;
      outputs.push(await this.#outputOf(schema, parts, value));
    }
    if (outputs.length > 0) {
      const output = await this.#merge(schemas, value, outputs);
      return output === undefined ? WITHHELD : await this.#withhold(given, output);
    }

    const isForbidden = kinds.every((kind) => kind === "never" || kind === "all");
    if (isForbidden) return WITHHELD;

    const output = await tree.mapParts(schemas, value, (inner, part) => this.#visit(inner, part));
    if (isRecord(value) && isRecord(output) && output !== value) {
      noteCopy(output, value);
      const objects = schemas.filter((_, at) => kinds[at] === "object");
      // Of a union's alternatives, zod runs only the first that fits.
      const running = kinds.includes("union") ? objects.slice(0, 1) : objects;
      for (const object of running) await this.#addAbsent(object, value, output);
    }

    // ArkType describes a union as "anything" if one alternative has a transform.
    if (!kinds.includes("union") || !tree.library.keepsUndeclared) return output;
    return await this.#withhold(schemas, await this.#declared(schemas, output, false));
  }

  /** Adds what zod's transforms return for the optional properties that an input lacks. */
  async #addAbsent(schema: StandardSchema, input: object, output: Keywords): Promise<void> {
    const parts = this.#tree.partsOf(schema);
    if (this.#mode !== "run" || parts.kind !== "object" || !("_zod" in schema)) return;

    for (const [name, member] of Object.entries(parts.members)) {
      if (Object.hasOwn(input, name) || !parts.isOptional?.(name)) continue;
      if (this.#tree.partsOf(member).kind !== "transform") continue;

      const result = await attempt(member, undefined);
      if (result === undefined || result.issues || result.value === undefined) continue;
      const sent = await this.#withhold([member], result.value);
      if (sent !== WITHHELD) setMember(output, name, sent);
    }
  }

  /** Joins the outputs of an intersection's transforms with the members of its other sides. */
  async #merge(schemas: Schemas, value: unknown, outputs: unknown[]): Promise<unknown> {
    if (!isRecord(value) || !outputs.every(isRecord)) return outputs[0];

    const objects = schemas.filter((schema) => this.#tree.partsOf(schema).kind === "object");
    const visitDeclared = async (inner: Schemas, part: unknown) =>
      inner.length > 0 ? await this.#visit(inner, part) : WITHHELD;
    const plain = objects.length > 0
      ? await this.#tree.mapParts(objects, value, visitDeclared)
      : {};
    return Object.fromEntries([plain as object, ...outputs.reverse()].flatMap(Object.entries));
  }

  /** Whether a wrapper such as `nullable()` returns `null` before any transform sees it. */
  async #keepsNull(schema: StandardSchema): Promise<boolean> {
    const result = await attempt(schema, null);
    return result !== undefined && !result.issues && result.value === null;
  }

  /** Removes the undeclared properties that a library would keep, from an input or an output. */
  async #declared(given: Schemas, value: unknown, isInput: boolean): Promise<unknown> {
    if (!this.#tree.library.keepsUndeclared || !isContainer(value)) return value;

    const enters = ({ kind }: Parts) => isInput && kind === "transform";
    const schemas = await this.#tree.expand(given, value, enters);
    return await this.#tree.mapParts(
      schemas,
      value,
      async (inner, part) =>
        inner.length > 0 ? await this.#declared(inner, part, isInput) : WITHHELD,
    );
  }

  async #outputOf(schema: StandardSchema, transform: Transform, value: unknown): Promise<unknown> {
    // The check of the route's schemas cannot see every transform.
    if (this.#mode === undefined) throw new TypeError(`its schema has a transform; ${ADVICE}`);
    if (this.#mode === "skip") return await this.#asOutput(transform, value);

    const input = await this.#declared([schema], value, true);
    const result = await checkJson(schema, structuredClone(input));
    if (result.issues) throw breachOf(result.issues);
    return result.value;
  }

  /** Takes a value as a transform's output. Its own parts may still have transforms. */
  async #asOutput(transform: Transform, value: unknown): Promise<unknown> {
    if (!isContainer(value)) return value;

    const shape = shapeOfOutput(this.#tree, transform);
    if (shape === "undeclared") {
      throw new TypeError("the output of a transform has no declared shape; add one with to()");
    }
    if (shape === undefined) return value;

    const output = await this.#visit([shape], value);
    return shape === transform.input ? await this.#declared([shape], output, false) : output;
  }
}
