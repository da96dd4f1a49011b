/**
 * What the generated checker and writer of a strict schema share. Each subschema becomes a function of
 * `value` and `depth`. It handles only what is plain and valid, and returns `undefined` for the rest,
 * which the evaluation then decides.
 *
 * @module
 */
import type { Keywords } from "../../../_internal/declared_properties.ts";
import { tryCompileFunction } from "../../../_internal/generated_code.ts";
import type { SchemaDocuments } from "../_schema_documents.ts";
import type { Schema } from "../_schema_keywords.ts";

/** A generated function. */
export type Compiled<Result> = (value: unknown) => Result | undefined;

/** How a subschema is compiled. */
export type Form =
  | { readonly kind: "anything" | "unsupported" }
  | { readonly kind: "plain"; readonly keywords: Keywords }
  | { readonly kind: "reference"; readonly target: Schema }
  | { readonly kind: "union"; readonly keywords: Keywords; readonly branches: readonly Schema[] };

/** Well below the evaluation's limit, which thus still decides about deep values. */
const MAX_DEPTH = 200;
/** A name is found by comparing it with each. */
const MAX_PROPERTIES = 200;

/** The first statement of a function that calls others. */
export const LIMIT_DEPTH = `if (depth > ${MAX_DEPTH}) return;`;
/** The head of a loop over the members of `value`. */
export const EACH_MEMBER = `for (const name in value) {
  if (!hasOwnProperty.call(value, name)) return;
  const member = value[name];`;

const ANNOTATION = new RegExp(
  "^(?:x-.*|\\$(?:comment|defs|id|schema)|content(?:Encoding|MediaType)|default|definitions|" +
    "deprecated|description|discriminator|examples?|externalDocs|(?:read|write)Only|title|xml)$",
);
const PLAIN_KEYWORD =
  /^(?:type|const|enum|format|pattern|items|(?:additionalP|p)roperties|required)$/;
const LIMIT = /^(?:(?:min|max)(?:imum|Length|Items)|exclusiveM(?:in|ax)imum)$/;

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

function isPlainKeyword(keyword: string, keywords: Keywords): boolean {
  return LIMIT.test(keyword) ? Number.isFinite(keywords[keyword]) : PLAIN_KEYWORD.test(keyword);
}

/** The source of some functions, and the values that they refer to. */
export class Program {
  readonly documents: SchemaDocuments;
  readonly #constants: unknown[] = [];
  readonly #names = new Map<string, Map<Schema, string>>();
  readonly #pending: (() => string)[] = [];

  constructor(documents: SchemaDocuments) {
    this.documents = documents;
  }

  formOf(schema: Schema): Form {
    if (typeof schema === "boolean") return { kind: schema ? "anything" : "unsupported" };
    const keywords = this.documents.keywordsOf(schema);
    const checks = Object.keys(keywords).filter((keyword) => !ANNOTATION.test(keyword));
    if (checks.join() === "$ref") {
      return { kind: "reference", target: this.documents.targetOf(keywords) };
    }

    const others = checks.filter((keyword) => keyword !== "type").join();
    if (others === "anyOf" || others === "oneOf") {
      return { kind: "union", keywords, branches: keywords[others] as Schema[] };
    }

    const names = [...propertiesOf(keywords).map(([name]) => name), ...requiredOf(keywords)];
    const isPlain = checks.every((keyword) => isPlainKeyword(keyword, keywords)) &&
      !names.includes("__proto__") && new Set(names).size <= MAX_PROPERTIES;
    return isPlain ? { kind: "plain", keywords } : { kind: "unsupported" };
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
    if (!this.#constants.includes(value)) this.#constants.push(value);
    return `constant${this.#constants.indexOf(value)}`;
  }

  /** Returns the name of a schema's function of some purpose. Its body is written once, and later. */
  declare(purpose: string, schema: Schema, body: () => string): string {
    const names = this.#names.get(purpose) ?? new Map<Schema, string>();
    this.#names.set(purpose, names);
    const known = names.get(schema);
    if (known !== undefined) return known;

    const name = `${purpose}${names.size}`;
    names.set(schema, name);
    this.#pending.push(() => `function ${name}(value, depth) {\n${body()}\n}`);
    return name;
  }

  /** Compiles a function and all that it calls; `undefined` where the host forbids that. */
  compile<Result>(entry: string): Compiled<Result> | undefined {
    const functions: string[] = [];
    // A body adds the functions that it calls.
    for (const write of this.#pending) functions.push(write());

    const names = this.#constants.map((_, at) => `constant${at}`);
    const source = `${HELPERS}
      const [${names.join(", ")}] = constants;
      ${functions.join("\n")}
      return (value) => ${entry}(value, 0);`;
    return tryCompileFunction<Compiled<Result>>(["constants"], source)?.(this.#constants);
  }
}
