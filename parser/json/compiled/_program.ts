/**
 * What the generated validator, lister, checker and writer of a schema share. Each subschema becomes a function
 * of `value` and `depth`. Those of the checker and the writer handle only what is valid, and return
 * `undefined` for the rest, which the evaluation then decides.
 *
 * @module
 */
import type { Keywords } from "../../../_internal/declared_properties.ts";
import { tryCompileFunction } from "../../../_internal/generated_code.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import type { Strictness } from "../_schema_assertions.ts";
import { JsonSchemaError, type SchemaDocuments } from "../_schema_documents.ts";
import { Evaluation, MAX_DEPTH } from "../_schema_evaluation.ts";
import { isCheck, type Schema, subschemasOf } from "../_schema_keywords.ts";

/** A generated function. */
export type Compiled<Result> = (value: unknown) => Result | undefined;

/** How a subschema is compiled. */
export type Form =
  | { readonly kind: "anything" | "unsupported" }
  | { readonly kind: "plain"; readonly keywords: Keywords }
  | { readonly kind: "reference"; readonly target: Schema }
  | { readonly kind: "union"; readonly keywords: Keywords; readonly branches: readonly Schema[] };

/** Well below the evaluation's limit, which thus still decides about deep values. */
export const MAX_COMPILED_DEPTH = 200;

/** A verdict is kept if it took more references than this. Keeping each would triple the time. */
const MAX_REPEATED_REFERENCES = 8;

/** Made once, since a stack trace costs more than most validations. */
const GIVEN_UP = new JsonSchemaError("too-deep", "The evaluation must decide");

type Test = (value: unknown, depth: number) => boolean;

/** A name is found by comparing it with each. */
const MAX_PROPERTIES = 200;

/** The first statement of a function that calls others. */
export const LIMIT_DEPTH = `if (depth > ${MAX_COMPILED_DEPTH}) return;`;
/** The head of a loop over the members of `value`. */
export const EACH_MEMBER = `for (const name in value) {
  if (!hasOwnProperty.call(value, name)) return;
  const member = value[name];`;

const PLAIN_KEYWORD =
  /^(?:type|const|enum|format|contentEncoding|pattern|items|(?:additionalP|p)roperties|required)$/;
const LIMIT =
  /^(?:(?:min|max)(?:imum|Length|Items|Properties)|exclusiveM(?:in|ax)imum|multipleOf)$/;
/** The keywords that have no say in the output, and that the checker leaves to the validator. */
export const SIDE_CONDITIONS = ["minProperties", "maxProperties", "uniqueItems", "not"];
/** The keywords of the parts that `allOf` and `$ref` join into one plain object. */
const JOINED_KEYWORD = /^(?:type|properties|required|allOf|\$ref)$/;

const HELPERS = `
  const { getPrototypeOf, is, prototype: objectPrototype } = Object;
  const { hasOwnProperty } = objectPrototype;
  const { isArray } = Array;
  const { isFinite, isSafeInteger } = Number;
  const isScalar = (value) =>
    typeof value === "string" || isFinite(value) || typeof value === "boolean" || value === null;
  const isObject = (value) => {
    if (typeof value !== "object" || value === null) return false;
    const prototype = getPrototypeOf(value);
    return prototype === objectPrototype || prototype === null;
  };`;

/** A scalar or a JSON text as JavaScript. */
export function literal(value: unknown): string {
  return JSON.stringify(value);
}

/** Whether a schema's `type` allows one of some types. */
export function allows({ type }: Keywords, ...names: string[]): boolean {
  return type === undefined || [type].flat().some((name) => names.includes(name as string));
}

export function propertiesOf(keywords: Keywords): [name: string, schema: Schema][] {
  return Object.entries((keywords.properties ?? {}) as Record<string, Schema>);
}

export function requiredOf(keywords: Keywords): readonly string[] {
  return (keywords.required ?? []) as string[];
}

/** Whether all limits of a schema are doubles, and none is an exact number. */
export function hasPlainLimits(keywords: Keywords): boolean {
  return Object.entries(keywords).every(([keyword, value]) =>
    !LIMIT.test(keyword) && !/^m(?:in|ax)Contains$/.test(keyword) || Number.isFinite(value)
  );
}

function isPlainKeyword(keyword: string): boolean {
  return PLAIN_KEYWORD.test(keyword) || LIMIT.test(keyword) || SIDE_CONDITIONS.includes(keyword);
}

function checksOf(keywords: Keywords): string[] {
  return Object.keys(keywords).filter(isCheck);
}

/**
 * The state of one call of generated code: its verdicts, and the evaluation that it can ask. It forgets
 * both at the end, since a value may change between calls.
 */
export class Run {
  readonly #documents: SchemaDocuments;
  readonly #strictness: Strictness;
  #evaluation: Evaluation | undefined;
  #verdicts: Map<Test, Map<unknown, boolean>> | undefined;
  /** The references that were followed. One whose verdict is kept counts once, with all inside it. */
  references = 0;

  constructor(documents: SchemaDocuments, strictness: Strictness) {
    this.#documents = documents;
    this.#strictness = strictness;
  }

  /** Judges the parts that the code has no test for. */
  get evaluation(): Evaluation {
    const maxDepth = MAX_DEPTH - MAX_COMPILED_DEPTH;
    return this.#evaluation ??= new Evaluation(this.#documents, { ...this.#strictness, maxDepth });
  }

  /** Returns the verdict that {@linkcode Run.note} has kept. */
  recall(test: Test, value: unknown): boolean | undefined {
    return this.#verdicts?.get(test)?.get(value);
  }

  /**
   * Keeps a verdict that was dear, since many ways can lead to the same schema and value. So the work
   * stays linear in the size of the value.
   *
   * @param start The count of references before the test.
   */
  note(test: Test, value: unknown, verdict: boolean, start: number): boolean {
    if (this.references - start > MAX_REPEATED_REFERENCES) this.#keep(test, value, verdict, start);
    return verdict;
  }

  #keep(test: Test, value: unknown, verdict: boolean, start: number): void {
    getOrInsert(this.#verdicts ??= new Map(), test, () => new Map()).set(value, verdict);
    this.references = start + 1;
  }

  /** Leaves the whole value to the evaluation. */
  giveUp(): never {
    throw GIVEN_UP;
  }

  /** Returns `undefined` in place of a schema's error, which the evaluation then reports. */
  recover(error: unknown): undefined {
    if (!(error instanceof JsonSchemaError)) throw error;
    return undefined;
  }

  end(): void {
    this.#evaluation = undefined;
    this.#verdicts = undefined;
    this.references = 0;
  }
}

/** The source of some functions, and the values that they refer to. */
export class Program {
  readonly documents: SchemaDocuments;
  readonly strictness: Strictness;
  readonly #constants = new Map<unknown, string>();
  readonly #names = new Map<string, Map<Schema, string>>();
  readonly #pending: (() => string)[] = [];

  constructor(documents: SchemaDocuments, strictness: Strictness) {
    this.documents = documents;
    this.strictness = strictness;
  }

  formOf(schema: Schema): Form {
    if (typeof schema === "boolean") return { kind: schema ? "anything" : "unsupported" };
    const given = this.documents.keywordsOf(schema);
    const checks = checksOf(given);
    if (checks.join() === "$ref") return { kind: "reference", target: this.#targetOf(given) };

    const others = checks.filter((keyword) => keyword !== "type").join();
    if (others === "anyOf" || others === "oneOf") {
      return { kind: "union", keywords: given, branches: given[others] as Schema[] };
    }

    const keywords = "allOf" in given || "$ref" in given ? this.#joined(given) ?? given : given;
    const names = [...propertiesOf(keywords).map(([name]) => name), ...requiredOf(keywords)];
    const isPlain = checksOf(keywords).every(isPlainKeyword) && hasPlainLimits(keywords) &&
      !names.includes("__proto__") && new Set(names).size <= MAX_PROPERTIES;
    return isPlain ? { kind: "plain", keywords } : { kind: "unsupported" };
  }

  /** @throws {JsonSchemaError} If the reference leads nowhere. */
  #targetOf(keywords: Keywords): Schema {
    const resource = this.documents.resourceOf(keywords);
    return this.documents.resolve(keywords.$ref as string, resource).schema;
  }

  /** The one schema that equals an object's schema with its parts, if they have different properties. */
  #joined(start: Keywords): Keywords | undefined {
    const parts = new Set<Keywords>();
    // The order is that in which defaults are added.
    const pending: Schema[] = [start];
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      if (typeof next === "boolean") return undefined;
      const part = this.documents.keywordsOf(next);
      const isObject = part.type === undefined || part.type === "object";
      const isJoinable = isObject && checksOf(part).every((name) => JOINED_KEYWORD.test(name));
      if (!isJoinable || parts.has(part)) return undefined;

      parts.add(part);
      pending.push(...(part.allOf as Schema[] ?? []).toReversed());
      if ("$ref" in part) pending.push(this.#targetOf(part));
    }

    const all = [...parts];
    const properties = all.flatMap(propertiesOf);
    const isDistinct = new Set(properties.map(([name]) => name)).size === properties.length;
    if (!isDistinct || !all.some((part) => part.type) || properties.length === 0) return undefined;
    const required = [...new Set(all.flatMap(requiredOf))];
    return { type: "object", properties: Object.fromEntries(properties), required };
  }

  /** Whether a schema, or one that it contains or refers to, has one of some keywords. */
  reaches(start: Schema, wanted: readonly string[]): boolean {
    const reached = new Set([start]);
    for (const schema of reached) {
      if (typeof schema === "boolean") continue;
      const keywords = this.documents.keywordsOf(schema);
      if (wanted.some((keyword) => keyword in keywords)) return true;

      if ("$ref" in keywords) reached.add(this.documents.targetOf(keywords));
      for (const [keyword, value] of Object.entries(keywords)) {
        if (keyword === "$defs" || keyword === "definitions") continue;
        for (const inner of subschemasOf(keyword, value)) reached.add(inner.schema);
      }
    }
    return false;
  }

  /** The keywords of a schema, and of those that its `$ref` leads to. */
  chainOf(schema: Schema): Keywords[] {
    const chain = new Set<Keywords>();
    for (let link = schema; typeof link === "object";) {
      const keywords = this.documents.keywordsOf(link);
      if (chain.has(keywords)) break;
      chain.add(keywords);
      link = typeof keywords.$ref === "string" && this.documents.targetOf(keywords);
    }
    return [...chain];
  }

  /** Returns the name by which the code reads a value. */
  constant(value: unknown): string {
    return getOrInsert(this.#constants, value, () => `constant${this.#constants.size}`);
  }

  /**
   * Returns the name of a schema's function of some purpose. Its body is written once, and later.
   *
   * @param more The parameters after `value` and `depth`.
   */
  declare(purpose: string, schema: Schema, body: () => string, more = ""): string {
    const names = this.#names.get(purpose) ?? new Map<Schema, string>();
    this.#names.set(purpose, names);
    const known = names.get(schema);
    if (known !== undefined) return known;

    const name = `${purpose}${names.size}`;
    names.set(schema, name);
    this.#pending.push(() => `function ${name}(value, depth, ${more}) {\n${body()}\n}`);
    return name;
  }

  /** Compiles a function and all that it calls; `undefined` where the host forbids that. */
  compile<Result>(entry: string): Compiled<Result> | undefined {
    const functions: string[] = [];
    // A body adds the functions that it calls.
    for (const write of this.#pending) functions.push(write());

    const source = `${HELPERS}
      const [run, ${[...this.#constants.values()].join(", ")}] = constants;
      ${functions.join("\n")}
      return (value) => {
        try {
          return ${entry}(value, 0);
        } catch (error) {
          return run.recover(error);
        } finally {
          run.end();
        }
      };`;
    const constants = [new Run(this.documents, this.strictness), ...this.#constants.keys()];
    return tryCompileFunction<Compiled<Result>>(["constants"], source)?.(constants);
  }
}
