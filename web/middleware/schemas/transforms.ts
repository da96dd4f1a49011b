/**
 * Runs the transforms of a response's schema. Each runs by itself, because one body can hold both
 * inputs and outputs: the type checker asks for the output, but takes an input of the same type.
 */
import { WITHHELD } from "../../../_internal/declared_properties.ts";
import { isRecord } from "../../../_internal/records.ts";
import {
  describePath,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
} from "../../../_internal/standard_schema.ts";
import { jsonText } from "../../response/json_text.ts";
import { isContainer } from "../_response_shapes.ts";
import { breachOf, checkJson, passes } from "../_validated_output.ts";
import { ADVICE, chooseOutput, isSameJson } from "./_input_or_output.ts";
import { isSchema, type Parts, type Stage, type Transform } from "./_parts.ts";
import type { SchemaTree } from "./schema_tree.ts";
import { type Withholder, withholderOf } from "./write_only.ts";

export { ADVICE };

/** Whether handlers return a schema's input (`run`) or its output (`skip`), if the route says so. */
export type TransformMode = "run" | "skip" | undefined;

/** A reason for a warning that shows only when a response is sent. */
export type Doubt = "hidden_transform" | "undeclared_shape";

type Schemas = readonly StandardSchema[];

/** Larger than the usual divisors, such as the bytes of a GiB. */
const LARGE_NUMBER = 2 ** 31 - 1;

function isAboutFraction({ path = [] }: SchemaIssue, value: unknown): boolean {
  for (const step of path) value = Object(value)[describePath([step])];
  return typeof value === "number" && !Number.isInteger(value);
}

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
  readonly #onDoubt: (doubt: Doubt) => void;

  constructor(tree: SchemaTree, mode: TransformMode, onDoubt: (doubt: Doubt) => void) {
    this.#onDoubt = onDoubt;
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
      if (outer && !outer.issues && !isSameJson(outer, inner)) {
        if (this.#mode === undefined) this.#onDoubt("hidden_transform");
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
    // ArkType describes a union as "anything" if one alternative has a transform.
    if (!kinds.includes("union") || !tree.library.keepsUndeclared) return output;
    return await this.#withhold(schemas, await this.#declared(schemas, output, false));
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
    if (this.#mode === "skip") return await this.#asOutput(transform, value);

    const input = await this.#declared([schema], value, true);
    if (this.#mode === "run") {
      const result = await checkJson(schema, structuredClone(input));
      if (result.issues) throw breachOf(result.issues);
      return result.value;
    }

    const once = await attempt(schema, input);
    if (once === undefined || once.issues) return await this.#afterRefusal(transform, value, once);
    if (isSameJson(once.value, value)) return once.value;
    // A lookup gives nothing for its own output, but so does a transform that hides a value.
    if (once.value === undefined || once.value === null) return once.value;
    if (typeof value === "number" && once.value === 0 && await this.#divides(transform)) {
      return value;
    }

    // If the output is not an input, the value is probably not an output. The two can overlap.
    const twice = await this.#runAgain(schema, transform, once.value);
    if (twice === undefined) return once.value;

    const renamed = this.#renamedMembers(transform, value);
    const first = renamed ? { ...once.value, ...renamed } : once.value;
    return chooseOutput(value, first, twice.value);
  }

  /** Runs a transform on its own result. Returns `undefined` if that is not an input. */
  async #runAgain(
    schema: StandardSchema,
    transform: Transform,
    result: unknown,
  ): Promise<{ value: unknown } | undefined> {
    const twice = await attempt(schema, result);
    if (twice?.issues === undefined) return twice;

    // A refused fraction proves nothing: of the prices 19 and 0.19, one is also whole cents.
    if (![...twice.issues].every((issue) => isAboutFraction(issue, result))) return undefined;
    return await this.#runUnchecked(transform, structuredClone(result))
      .then((value) => ({ value: JSON.parse(jsonText(value) ?? "null") }), () => undefined);
  }

  /** Tells an integer division from a mask or a rounding, which a second run does not change. */
  async #divides(transform: Transform): Promise<boolean> {
    const run = (number: unknown) => this.#runUnchecked(transform, number).catch(() => undefined);
    const once = await run(LARGE_NUMBER);
    const twice = await run(once);
    return typeof once === "number" && typeof twice === "number" && twice < once;
  }

  /**
   * Returns the members that only the output declares, if a transform replaces some names and the
   * value has only the output's. Such a value is also a valid input if the old names are optional.
   */
  #renamedMembers({ input, stages }: Transform, value: unknown): object | undefined {
    const last = stages.at(-1);
    let before = input && this.#tree.partsOf(input);
    while (before?.kind === "transform") before = before.input && this.#tree.partsOf(before.input);
    const after = isSchema(last) ? this.#tree.partsOf(last) : undefined;
    if (!isRecord(value) || before?.kind !== "object" || after?.kind !== "object") return undefined;

    const oldNames = Object.keys(before.members);
    const isInOutput = (name: string) => Object.hasOwn(after.members, name);
    if (oldNames.every(isInOutput) || !Object.keys(value).every(isInOutput)) return undefined;

    const renamed = Object.entries(value).filter(([name]) => !oldNames.includes(name));
    return renamed.length > 0 ? Object.fromEntries(renamed) : undefined;
  }

  /** Tells an output from an input that breaks a constraint, and must still be masked. */
  async #afterRefusal(
    transform: Transform,
    value: unknown,
    refusal: SchemaResult<unknown> | undefined,
  ): Promise<unknown> {
    const hasInputType = refusal?.issues
      ? [...refusal.issues].every(this.#tree.library.isConstraint)
      : this.#takesContainer(transform);
    if (hasInputType && isContainer(value)) {
      throw new TypeError(`a transform of its schema refuses a value; ${ADVICE}`);
    }

    if (hasInputType && typeof value === "string") {
      const run = (text: unknown) => this.#runUnchecked(transform, text).catch(() => undefined);
      const once = await run(value);
      if (typeof once === "string" && once !== value && once === await run(once)) return once;
    }
    return await this.#asOutput(transform, value);
  }

  #takesContainer({ input }: Transform): boolean {
    const parts = input && this.#tree.partsOf(input);
    if (parts?.kind === "transform") return this.#takesContainer(parts);
    return parts?.kind === "object" || parts?.kind === "array";
  }

  /** Runs the user's functions without the checks between them. */
  async #runUnchecked({ input, stages }: Transform, value: unknown): Promise<unknown> {
    const steps: readonly Stage[] = input ? [input, ...stages] : stages;
    for (const step of steps) {
      if (!isSchema(step)) {
        value = await step.run(value);
        continue;
      }
      const parts = this.#tree.partsOf(step);
      if (parts.kind === "transform") value = await this.#runUnchecked(parts, value);
    }
    return value;
  }

  /** Takes a value as a transform's output. Its own parts may still have transforms. */
  async #asOutput(transform: Transform, value: unknown): Promise<unknown> {
    if (!isContainer(value)) return value;

    const { input, stages } = transform;
    if (this.#mode === "skip" && input && this.#onlyChecks(stages)) {
      return await this.#declared([input], await this.#visit([input], value), false);
    }

    const last = stages.at(-1) ?? input;
    if (isSchema(last) && this.#tree.partsOf(last).kind !== "transform") {
      return await this.#visit([last], value);
    }
    if (this.#tree.library.keepsUndeclared && this.#takesContainer(transform)) {
      // An input that is invalid would go out with all of its secrets.
      if (this.#mode !== "skip" && this.#hasShapeOfInput(transform, value)) {
        throw new TypeError("the output of a transform has no declared shape; add one with to()");
      }
      this.#onDoubt("undeclared_shape");
    }
    return value;
  }

  /** Whether stages leave the shape to the input, as ArkType's `narrow()` after a morph does. */
  #onlyChecks(stages: readonly Stage[]): boolean {
    const isCheck = (stage: Stage) => isSchema(stage) && this.#tree.partsOf(stage).kind === "other";
    return this.#tree.library.keepsUndeclared && stages.length > 0 && stages.every(isCheck);
  }

  /** Whether a container is of the input's kind, and has every member that the input requires. */
  #hasShapeOfInput({ input }: Transform, value: object): boolean {
    const parts = this.#tree.partsOf(input!);
    if (parts.kind === "transform") return this.#hasShapeOfInput(parts, value);
    if (parts.kind !== "object") return Array.isArray(value);

    const isThere = (name: string) => Object.hasOwn(value, name) || parts.isOptional?.(name);
    return isRecord(value) && Object.keys(parts.members).every(isThere);
  }
}
