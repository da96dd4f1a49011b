/** Decides what is stored of a job's input, through the public interface of its schema. */
import { isDeepStrictEqual } from "node:util";
import {
  type Keywords,
  resolveLocalReference,
  schemaOfItem,
  unionsOf,
} from "../../_internal/declared_properties.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { isPlainObject, isRecord } from "../../_internal/records.ts";
import { checkSchema, describePath, type StandardSchema } from "../../_internal/standard_schema.ts";
import { DatabaseError } from "../errors.ts";
import { hasFields, readInput, type StoredInput, writeInput } from "./_input_json.ts";
import { getMember, keepRead, recordReads } from "./_input_reads.ts";

const MAX_ISSUES = 5;

/** Asks zod, Valibot and ArkType to describe the rest of a schema that has a part such as a `Date`. */
const LENIENT = {
  unrepresentable: "any",
  errorMode: "ignore",
  fallback: ({ base }: { base: unknown }): unknown => base,
};

/** Returns the columns for a value, or the reason why there are none. */
function tryToWrite(value: unknown): StoredInput | Error {
  try {
    return writeInput(value);
  } catch (error) {
    return error as Error;
  }
}

function isSame(first: StoredInput | Error, second: StoredInput | Error): boolean {
  if (first instanceof Error || second instanceof Error) return false;
  return first.input === second.input && first.types === second.types;
}

/** Returns some schemas with all that they refer to or combine. */
function expand(schemas: unknown[], root: Keywords): Keywords[] {
  const found = new Set(schemas);
  for (const schema of found) {
    if (!isRecord(schema)) continue;
    if (typeof schema.$ref === "string") found.add(resolveLocalReference(root, schema.$ref));
    for (const part of [...unionsOf(schema), schema.allOf].flat()) found.add(part);
  }
  return [...found].filter(isRecord);
}

/** Removes the properties that a JSON Schema does not name from its objects, unless `given` has them. */
function keepNamed(value: unknown, given: unknown, schemas: unknown[], root: Keywords): unknown {
  if (!Array.isArray(value) && !hasFields(value)) return value;
  const all = expand(schemas, root);
  if (all.length === 0) return value;

  if (Array.isArray(value)) {
    return value.map((item, at) =>
      keepNamed(item, getMember(given, at), all.map((schema) => schemaOfItem(schema, at)), root)
    );
  }

  const isMap = all.every(({ properties }) => properties === undefined);
  const kept = Object.entries(value).flatMap(([key, member]) => {
    const named = all.map(({ properties }) => getMember(properties, key)).filter(Boolean);
    const passed = getMember(given, key);
    if (named.length === 0 && !isMap && passed === undefined) return [];

    const inner = named.length > 0 ? named : all.map((schema) => schema.additionalProperties);
    return [[key, keepNamed(member, passed, inner, root)]];
  });
  return Object.fromEntries(kept);
}

/** Removes the properties of an input that its output lacks at the same place. */
function keepPassed(given: unknown, output: unknown): unknown {
  if (Array.isArray(given)) return given.map((item, at) => keepPassed(item, getMember(output, at)));
  if (!hasFields(given) || !isPlainObject(output)) return given;

  const kept = Object.entries(given).filter(([key]) => Object.hasOwn(output, key))
    .map(([key, member]) => [key, keepPassed(member, output[key])]);
  return Object.fromEntries(kept);
}

/** Whether a value shows all that it holds. An instance or a function may have private state. */
function isComparable(value: unknown): boolean {
  const found = new Set([value]);
  for (const part of found) {
    if (typeof part === "function") return false;
    if (!Array.isArray(part) && !hasFields(part)) continue;
    if (!Array.isArray(part) && !isPlainObject(part)) return false;
    for (const member of Object.values(part)) found.add(member);
  }
  return true;
}

/** Returns an input with the properties that only its output has, such as defaults. */
function addMissing(given: unknown, output: unknown): unknown {
  if (Array.isArray(given)) return given.map((item, at) => addMissing(item, getMember(output, at)));
  if (!hasFields(given) || !hasFields(output)) return given;

  const members = Object.entries(given).filter(([, member]) => member !== undefined)
    .map(([key, member]) => [key, addMissing(member, getMember(output, key))]);
  return { ...output, ...Object.fromEntries(members) };
}

export class InputSchema {
  readonly #name: string;
  readonly #schema: StandardSchema | undefined;
  /** Read on first use, since a recursive schema may not be complete when the job is defined. */
  #jsonSchema: Keywords | null | undefined;

  constructor(name: string, schema: StandardSchema | undefined) {
    this.#name = name;
    this.#schema = schema;
  }

  /**
   * Returns the columns for a caller's input. They hold the first of these for which the schema gives
   * the same output: that output, the input, and the input with its defaults, each without
   * undeclared properties. Failing that, they hold the input without the properties that the schema does not read.
   */
  async encode(input: unknown): Promise<StoredInput> {
    // The schema gets what a worker would get. A part that cannot be stored may yet be stripped.
    const whole = tryToWrite(input);
    const output = await this.#validate(whole instanceof Error ? input : readInput(whole));
    const written = tryToWrite(output);
    if (isSame(whole, written)) return whole as StoredInput;

    const given = whole instanceof Error ? input : readInput(whole);
    for (const create of this.#listCandidates(given, output)) {
      try {
        const stored = writeInput(await create());
        if (isSame(stored, whole)) continue;

        const again = await this.decode(stored);
        if (isDeepStrictEqual(again, output) || isSame(tryToWrite(again), written)) return stored;
      } catch {
        // A transform need not take its own output, and JSON need not hold it.
      }
    }

    // A transform may fail on the watched copy, as `structuredClone()` does.
    const stored = tryToWrite(await this.#keepRead(given, given).catch(() => given));
    return stored instanceof Error ? this.#refuse(messageOf(stored), stored) : stored;
  }

  #listCandidates(given: unknown, output: unknown): (() => unknown)[] {
    if (!isComparable(output)) return [];

    const root = this.#getJsonSchema();
    const passed = () => keepPassed(given, output);
    if (root === null) return [() => this.#keepAskedFor(output, given), passed];
    return [
      () => keepNamed(output, given, [root], root),
      passed,
      () => keepNamed(given, undefined, [root], root),
      () => keepNamed(addMissing(given, output), undefined, [root], root),
    ];
  }

  async #keepRead(value: unknown, input: unknown): Promise<unknown> {
    return keepRead(value, input, await recordReads(input, (copy) => this.#validate(copy)));
  }

  /** Keeps an output's defaults, which a schema asks its input for, and drops what a transform adds. */
  async #keepAskedFor(output: unknown, given: unknown): Promise<unknown> {
    const kept = await this.#keepRead(output, given);
    // The input has no place for the properties within a default.
    return await this.#keepRead(kept, kept);
  }

  /** Returns the schema's output for a stored input. */
  decode(stored: StoredInput): Promise<unknown> {
    return this.#validate(readInput(stored));
  }

  #getJsonSchema(): Keywords | null {
    try {
      this.#jsonSchema ??= this.#schema?.["~standard"].jsonSchema
        ?.input({ target: "draft-2020-12", libraryOptions: LENIENT });
    } catch {
      // The standard lets a library throw for a schema that it cannot describe.
    }
    return this.#jsonSchema ??= null;
  }

  async #validate(input: unknown): Promise<unknown> {
    if (this.#schema === undefined) {
      if (input === undefined) return undefined;
      this.#refuse('it takes none; give its definition a schema as "input"');
    }

    const result = await checkSchema(this.#schema, input);
    if (result.issues === undefined) return result.value;

    const problems = result.issues.slice(0, MAX_ISSUES)
      .map(({ path, message }) => path?.length ? `${describePath(path)}: ${message}` : message);
    this.#refuse(problems.join("; "), result.issues);
  }

  #refuse(reason: string, cause?: unknown): never {
    throw new DatabaseError("bad_value", `Invalid input for the job ${this.#name}: ${reason}`, {
      cause,
    });
  }
}
