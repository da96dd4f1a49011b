/**
 * Reduces a body that is already the output of a schema without a JSON Schema. The library validates
 * each part that has no transform, and the parts around a transform are followed here.
 */
import { isRecord, setMember } from "../../../_internal/records.ts";
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import { isContainer } from "../_response_shapes.ts";
import { checkJson } from "../_validated_output.ts";
import { wasGiven, withOriginals } from "./originals.ts";
import { isSchema, type Parts, type Transform } from "./_parts.ts";
import type { SchemaTree } from "./schema_tree.ts";

/** The declared part of a value, or the reason why it does not fit. */
type Outcome = { readonly value: unknown; readonly misfit?: undefined } | Misfit;

interface Misfit {
  readonly misfit: string;
  readonly path: readonly (string | number)[];
}

type ObjectParts = Extract<Parts, { kind: "object" }>;
type ArrayParts = Extract<Parts, { kind: "array" }>;

function misfit(reason: string): Misfit {
  return { misfit: reason, path: [] };
}

function within(step: string | number, inner: Misfit): Misfit {
  return { misfit: inner.misfit, path: [step, ...inner.path] };
}

/** Returns the schema of a transform's output, or `undefined` if only a function decides it. */
function outputSchemaOf({ input, stages }: Transform): StandardSchema | undefined {
  const last = stages.findLast((stage) => isSchema(stage) || !stage.keepsType);
  if (last === undefined) return input;
  return isSchema(last) ? last : undefined;
}

/** Joins what the two sides of an intersection declare of one value. */
function join(left: unknown, right: unknown): unknown {
  if (Array.isArray(left) && Array.isArray(right)) {
    return left.map((item, index) => join(item, right[index]));
  }
  if (!isRecord(left) || !isRecord(right)) return left;

  const joined = { ...left };
  for (const [name, member] of Object.entries(right)) {
    setMember(joined, name, Object.hasOwn(left, name) ? join(left[name], member) : member);
  }
  return joined;
}

async function validated(schema: StandardSchema, value: unknown): Promise<Outcome> {
  const result = await checkJson(schema, structuredClone(value));
  if (result.issues === undefined) return { value: result.value };

  const [issue] = result.issues;
  const path = (issue?.path ?? []).map((step) => String(isRecord(step) ? step.key : step));
  return { misfit: issue?.message ?? "it is invalid", path };
}

/** Takes the bodies of one response as its schema's output. */
export class SkippedTransforms {
  readonly #tree: SchemaTree;
  readonly #hasTransform: (schema: StandardSchema) => boolean;

  constructor(tree: SchemaTree) {
    this.#tree = tree;
    this.#hasTransform = tree.finder(({ kind }) => kind === "transform");
  }

  /**
   * Returns the part of a body that a schema declares.
   *
   * @throws {TypeError} If the body does not fit.
   */
  async pick(schema: StandardSchema, body: unknown): Promise<unknown> {
    const outcome = await this.#pick(schema, body);
    if (outcome.misfit === undefined) return outcome.value ?? null;
    throw new TypeError(`it breaks its schema at "${outcome.path.join(".")}": ${outcome.misfit}`);
  }

  async #pick(schema: StandardSchema, value: unknown): Promise<Outcome> {
    if (!this.#hasTransform(schema)) {
      return await validated(schema, await withOriginals(this.#tree, schema, value));
    }
    // Only the transform could tell whether it returns nothing, and this reveals nothing.
    if (value === undefined || value === null) return { value };

    const parts = this.#tree.partsOf(schema);
    switch (parts.kind) {
      case "transform": {
        const output = outputSchemaOf(parts);
        if (output !== undefined) return await this.#pick(output, value);
        if (!isContainer(value)) return { value };
        return misfit("the output of a transform has no declared shape; add one with pipe()");
      }
      case "object":
        return isRecord(value) ? await this.#pickMembers(parts, value) : misfit("not an object");
      case "array":
        return Array.isArray(value) ? await this.#pickItems(parts, value) : misfit("not an array");
      case "union":
        return await this.#pickAlternative(parts.inner, value);
      case "all":
      case "fallback":
        return await this.#pickAll(parts.inner, value);
      default:
        return await validated(schema, value);
    }
  }

  async #pickMembers(parts: ObjectParts, members: Record<string, unknown>): Promise<Outcome> {
    const picked = {};
    const unnamed = parts.signatures.find(({ value }) => value !== undefined);
    for (const name of new Set([...Object.keys(members), ...Object.keys(parts.members)])) {
      const member = Object.hasOwn(members, name) ? members[name] : undefined;
      const isNamed = Object.hasOwn(parts.members, name);
      const schema = isNamed ? parts.members[name] : unnamed?.value;
      if (schema === undefined) {
        if (parts.isOpen) setMember(picked, name, member);
        continue;
      }

      // An object may forbid other members by their schema, and a record by their key.
      if (!isNamed && this.#tree.partsOf(schema).kind === "never") continue;
      if (!isNamed && unnamed?.key && (await this.#pick(unnamed.key, name)).misfit) continue;

      const outcome = await this.#pick(schema, member);
      if (outcome.misfit === undefined) {
        if (outcome.value !== undefined) setMember(picked, name, outcome.value);
      } else if (member !== undefined || !parts.isOptional?.(name)) return within(name, outcome);
    }
    return { value: picked };
  }

  async #pickItems(parts: ArrayParts, items: unknown[]): Promise<Outcome> {
    const picked: unknown[] = [];
    for (const [index, item] of items.entries()) {
      const schema = parts.items[index] ?? parts.rest;
      if (schema === undefined) {
        if (parts.isOpen) picked.push(item);
        continue;
      }

      const outcome = await this.#pick(schema, item);
      if (outcome.misfit !== undefined) return within(index, outcome);
      picked.push(outcome.value);
    }
    return { value: picked };
  }

  /**
   * Takes the first alternative that fits, as the libraries do. One that fits only because a transform
   * may return nothing gives way to a later one that has all of its members.
   */
  async #pickAlternative(alternatives: readonly StandardSchema[], value: unknown) {
    let incomplete: Outcome | undefined;
    for (const schema of alternatives) {
      const outcome = await this.#pick(schema, value);
      if (outcome.misfit !== undefined) continue;
      if (!await this.#lacksMember(schema, value)) return outcome;
      incomplete ??= outcome;
    }
    return incomplete ?? misfit("it fits no alternative");
  }

  /** Whether a value lacks a member that the schema's input requires, at any depth of objects. */
  async #lacksMember(schema: StandardSchema, value: unknown): Promise<boolean> {
    if (!this.#hasTransform(schema) || !isRecord(value)) return false;

    const parts = this.#tree.partsOf(schema);
    if (parts.kind === "all") {
      for (const inner of parts.inner) if (await this.#lacksMember(inner, value)) return true;
    }
    if (parts.kind !== "object") return false;

    for (const [name, member] of Object.entries(parts.members)) {
      const isLacking = Object.hasOwn(value, name)
        ? await this.#lacksMember(member, value[name])
        : !parts.isOptional?.(name) && !wasGiven(value, name);
      if (isLacking) return true;
    }
    return false;
  }

  async #pickAll(schemas: readonly StandardSchema[], value: unknown): Promise<Outcome> {
    const picked: unknown[] = [];
    for (const schema of schemas) {
      const outcome = await this.#pick(schema, value);
      if (outcome.misfit !== undefined) return outcome;
      picked.push(outcome.value);
    }
    return { value: picked.reduce(join) };
  }
}
