import { DeclaredProperties } from "../../_internal/declared_properties.ts";
import { checkOptions, either } from "../../_internal/options.ts";
import { isPlainObject } from "../../_internal/records.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { POLICY } from "../internal.ts";
import { decimalOf, isNumeric, type Numeric } from "./_decimal.ts";
import { audit, findIgnored, findUnsupported } from "./_schema_audit.ts";
import { Defaults } from "./_schema_defaults.ts";
import { FORMATS } from "./_schema_formats.ts";
import { METASCHEMAS, SCHEMA_2020_12 } from "./_schema_meta.ts";
import {
  JsonSchemaError,
  type Resource,
  type Schema,
  SchemaDocuments,
  schemasOf,
} from "./_schema_documents.ts";
import type { StrictInstance } from "./_schema_types.ts";
import { equal } from "./equal.ts";
import { JsonPointer } from "./pointer.ts";

export { JsonSchemaError } from "./_schema_documents.ts";

/** Options of a {@linkcode JsonSchema}. */
export interface JsonSchemaOptions {
  /** Other schemas that references lead to, by URI. Nothing is fetched. */
  documents?: Readonly<Record<string, unknown>>;
  /** The base URI of relative references. The schema's own `$id` takes precedence. */
  uri?: string;
}

/** One way in which a value breaks a schema. */
export interface SchemaIssue {
  /** A JSON Pointer to the part of the value. */
  readonly path: string;
  /** The keyword that it breaks. */
  readonly keyword: string;
  /** The description of the problem: `must be an integer, not "80"`. */
  readonly message: string;
}

/** The keys that an object's schema requires. */
type RequiredKeys<Source> = Source extends { required: readonly (infer Key)[] } ? Key : never;

/** The keys that are certain to be there; with `Filled`, also those with a default. */
type PresentKeys<Source, Members, Filled> =
  | RequiredKeys<Source>
  | (Filled extends true ? {
      [Key in keyof Members]: Members[Key] extends { default: NonNullable<unknown> } ? Key : never;
    }[keyof Members]
    : never);

/** The types of `type` by their names. */
interface Types<Source, Filled> {
  string: string;
  number: number;
  integer: number;
  boolean: boolean;
  null: null;
  array: Source extends { items: infer Item } ? Instance<Item, Filled>[] : unknown[];
  object: Source extends { properties: infer Members } ?
      & {
        [Key in keyof Members & PresentKeys<Source, Members, Filled>]: Instance<
          Members[Key],
          Filled
        >;
      }
      & {
        [Key in Exclude<keyof Members, PresentKeys<Source, Members, Filled>>]?: Instance<
          Members[Key],
          Filled
        >;
      }
    : Record<string, unknown>;
}

/** The type of the values that satisfy a schema; with `Filled`, after its defaults are added. */
type Instance<Source, Filled = false> = Source extends { const: infer Value } ? Value
  : Source extends { enum: readonly (infer Value)[] } ? Value
  : Source extends { type: infer Type } ? Types<
      Source,
      Filled
    >[(Type extends readonly (infer Name)[] ? Name : Type) & keyof Types<Source, Filled>]
  : Source extends { anyOf: readonly (infer One)[] } | { oneOf: readonly (infer One)[] }
    ? Instance<One, Filled>
  : unknown;

const MAX_DEPTH = 1_000;
const MAX_ISSUES = 100;

/**
 * A compiled JSON Schema of draft 2020-12, with dynamic references, unevaluated members and vocabularies. `format` and `content…` describe
 * and assert nothing, as the draft specifies; {@linkcode JsonSchema.strict} checks `format`. Patterns are ECMAScript's and run in the host: take schemas from people you trust.
 *
 * @example
 * ```ts
 * import { JsonSchema } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * const schema = new JsonSchema({ properties: { port: { type: "integer", maximum: 65535 } }, required: ["port"] });
 * assertEquals(schema.isValid({ port: 80 }), true);
 * assertEquals(schema.validate({ port: "80" }), [
 *   { path: "/port", keyword: "type", message: 'must be an integer, not "80"' },
 * ]);
 * ```
 */
export class JsonSchema<Value = unknown, Output = Value> {
  /** Exists for the type checker only. */
  declare readonly "~valid": Value;
  #addsDefaults = false;
  /** Present in a strict schema. */
  #declared: DeclaredProperties | undefined;
  readonly #documents: SchemaDocuments;
  readonly #patterns = new Map<string, RegExp>();

  /**
   * Reads a schema.
   *
   * @throws {JsonSchemaError} For a schema that breaks the rules for schemas or is written for another draft.
   */
  constructor(schema: unknown, options: JsonSchemaOptions = {}) {
    options = checkOptions("JsonSchema", options, {
      documents: "object",
      uri: either("string", "url"),
    }, POLICY);
    if (!isObject(schema) && typeof schema !== "boolean") {
      throw new JsonSchemaError(
        "invalid",
        `A schema is an object or a boolean, not ${show(schema)}`,
      );
    }
    this.#documents = new SchemaDocuments(schema, options.documents ?? {}, options.uri);
    if (schema === METASCHEMAS[SCHEMA_2020_12]) return;
    const [issue] = (metaschema ??= new JsonSchema(METASCHEMAS[SCHEMA_2020_12])).validate(schema);
    if (issue !== undefined) {
      throw new JsonSchemaError(
        "invalid",
        `The schema is wrong at "${issue.path}": it ${issue.message}`,
      );
    }
  }

  /**
   * Reads a schema that is written out in the program, and infers the type of its values from `type`, `properties`, `required`,
   * `items`, `enum`, `const`, `anyOf` and `oneOf`. As a Standard Schema, it adds the `default` of each absent property to a
   * copy of a valid value.
   *
   * Prefer {@linkcode JsonSchema.strict}: this form keeps undeclared properties, and only warns on the console of
   * a misspelt keyword or a `format`, neither of which it checks.
   *
   * @throws {JsonSchemaError} As the constructor.
   */
  static typed<const Source extends object>(
    schema: Source,
  ): JsonSchema<Instance<Source>, Instance<Source, true>> {
    const typed = new JsonSchema<never>(schema);
    typed.#addsDefaults = true;
    warnOfIgnored(schema as Schema);
    return typed;
  }

  /**
   * Reads a schema that is written out in the program, and infers the type of its values. It checks
   * `format`, and reports a missing property at the property's own path. As a Standard Schema, it
   * returns a copy of a valid value with the `default` of each absent property, and without the
   * properties that the schema does not declare.
   *
   * @example
   * ```ts
   * import { JsonSchema } from "@groundwork/std/parser/json";
   * import { assertEquals, assertThrows } from "@std/assert";
   *
   * const profile = JsonSchema.strict({ type: "object", properties: { bio: { type: "string" } } });
   * assertEquals(profile["~standard"].validate({ bio: "x", admin: true }), { value: { bio: "x" } });
   * assertThrows(() => JsonSchema.strict({ type: "string", minlength: 8 }));
   * ```
   *
   * @throws {JsonSchemaError} As the constructor, and with the code `invalid` for a keyword that is unknown or has no
   * effect, a `format` that cannot be checked, a `default` that breaks its schema, and a `$ref` other than `#` or
   * `#/$defs/NAME`. Annotations and keywords that begin with `x-` are allowed.
   */
  static strict<const Source extends object>(
    schema: Source,
  ): JsonSchema<StrictInstance<Source, false>, StrictInstance<Source, true>> {
    const root = JsonSchema.#withPartsInlined(schema) as Schema;
    const strict = new JsonSchema<never>(root);
    strict.#addsDefaults = true;
    strict.#declared = new DeclaredProperties(
      root,
      (inner, value) => strict.#branches(inner, value),
    );

    refuse(audit(
      root,
      (keyword, inner) => findIgnored(keyword, inner) ?? findUnsupported(keyword, inner, root),
    ));
    // Defaults can be evaluated only once the references and patterns are known to be sound.
    refuse(audit(root, (keyword, inner) => {
      const isBroken = keyword === "default" && !strict.#satisfies(inner, inner.default);
      return isBroken ? "breaks its own schema" : undefined;
    }));
    return strict;
  }

  /** Returns a source in which each `JsonSchema` is replaced by its own source. */
  static #withPartsInlined(source: unknown): unknown {
    if (source instanceof JsonSchema) {
      const { root } = source.#documents.root;
      const advice = "would lead elsewhere: a schema that has a $ref cannot be a part of another";
      refuse(audit(root, (keyword) => keyword === "$ref" ? advice : undefined));
      return root;
    }
    if (!isPlainObject(source)) return source;

    const entries = Object.entries(source).map(([keyword, value]) => {
      const parts = schemasOf(keyword, value);
      const inlined = parts.map(JsonSchema.#withPartsInlined);
      if (inlined.every((part, at) => part === parts[at])) return [keyword, value];
      if (parts[0] === value) return [keyword, inlined[0]];
      const named = Object.keys(value as object).map((name, at) => [name, inlined[at]]);
      return [keyword, Array.isArray(value) ? inlined : Object.fromEntries(named)];
    });
    return Object.fromEntries(entries);
  }

  /**
   * Whether {@linkcode JsonSchema.strict} made the schema.
   *
   * @internal
   */
  get "~strict"(): boolean {
    return this.#declared !== undefined;
  }

  /** The schema as a Standard Schema, which `validate()` of `web` and the services of `rpc` take. */
  get "~standard"(): StandardSchema<Value, Output>["~standard"] {
    const { root } = this.#documents.root;
    const source = () => typeof root === "object" ? root : root ? {} : { not: {} };
    const validate = (value: unknown) => {
      const { output, problems } = this.#parse(value);
      const issues = problems
        .map(({ path, message }) => ({ message, path: new JsonPointer(path).tokens }));
      return issues.length > 0 ? { issues } : { value: output as Output };
    };
    const jsonSchema = { input: source, output: source };
    return { version: 1, vendor: "groundwork", validate, jsonSchema };
  }

  /** Tells whether a value satisfies the schema. @throws {JsonSchemaError} For a reference that cannot be resolved or is circular. */
  isValid(value: unknown): boolean {
    return this.#satisfies(this.#documents.root.root, value);
  }

  /** Lists the problems of a value in order, at most 100; none if it is valid. @throws {JsonSchemaError} As `isValid()`. */
  validate(value: unknown): SchemaIssue[] {
    const issues: SchemaIssue[] = [];
    this.#satisfies(this.#documents.root.root, value, issues);
    return issues.slice(0, MAX_ISSUES);
  }

  #parse(value: unknown): { output?: unknown; problems: SchemaIssue[] } {
    const problems = this.validate(value);
    if (problems.length > 0) return { problems };

    const declared = this.#declared === undefined ? value : this.#declared.pick(value);
    // Undeclared properties must not be what satisfies `minProperties` or `uniqueItems`. That the
    // rest now fits a `not`, or a further alternative of a `oneOf`, is not the sender's fault.
    const remaining = declared === value ? [] : this.validate(declared);
    return {
      output: this.#withDefaults(declared),
      problems: remaining.filter(({ keyword }) => keyword !== "oneOf" && keyword !== "not"),
    };
  }

  /** The alternatives and conditional schemas that apply to a valid value. */
  #branches(schema: Record<string, unknown>, value: unknown): Schema[] {
    const alternatives = [schema.anyOf ?? [], schema.oneOf ?? []].flat() as Schema[];
    const branches = alternatives.filter((branch) => this.#satisfies(branch, value));
    if (schema.if === undefined) return branches;

    const condition = schema.if as Schema;
    if (this.#satisfies(condition, value)) {
      return [...branches, condition, schema.then as Schema ?? true];
    }

    // Without the properties that made it fail, the condition would hold.
    const tested = typeof condition === "object" ? Object.keys(condition.properties ?? {}) : [];
    return [...branches, { required: tested }, schema.else as Schema ?? true];
  }

  #withDefaults(value: unknown): unknown {
    if (!this.#addsDefaults || !this.#documents.usesDefaults) return value;

    const satisfies = (schema: Schema, part: unknown) => this.#satisfies(schema, part);
    return new Defaults(this.#documents, satisfies).add(this.#documents.root.root, value);
  }

  #satisfies(schema: Schema, value: unknown, issues?: SchemaIssue[]): boolean {
    const evaluation = new Evaluation(this.#documents, this.#patterns, issues, this["~strict"]);
    return evaluation.apply(schema, value, undefined) !== undefined;
  }
}

/** Whether `JSON.parse()` may have changed a number that a schema takes as one of these types. */
function isInexact(value: number, type: unknown): boolean {
  if (!Number.isFinite(value)) return true;
  if (Math.abs(value) <= Number.MAX_SAFE_INTEGER) return false;
  const types = [type].flat();
  return types.includes("integer") && !types.includes("number");
}

function refuse(findings: string[]): void {
  if (findings.length === 0) return;
  throw new JsonSchemaError("invalid", `The schema is wrong: ${findings.join("; ")}`);
}

const MAX_WARNINGS = 100;
/** A program may make its schemas anew for each request, so each warning is printed once. */
const warnings = new Set<string>();

function warnOfIgnored(root: Schema): void {
  const findings = audit(
    root,
    (keyword, schema) => keyword === "format" ? "is not checked" : findIgnored(keyword, schema),
  );
  const warning = findings.join("; ");
  if (warning === "" || warnings.has(warning) || warnings.size >= MAX_WARNINGS) return;

  warnings.add(warning);
  console.warn(`JsonSchema.typed(): ${warning}. Use JsonSchema.strict(), which skips no check.`);
}

/** Checks schemas; made when the first one is read. */
let metaschema: JsonSchema | undefined;

/** The way to a part of the value. */
interface Path {
  readonly around: Path | undefined;
  readonly name: string | number;
}

/** The members and items that a schema has looked at; kept only where some schema asks. */
interface Seen {
  members: Set<string> | "all";
  items: Set<number> | "all";
}

const NOTHING: Seen = { members: new Set(), items: new Set() };
const TYPES: Readonly<Record<string, string>> = {
  array: "an array",
  boolean: "true or false",
  integer: "an integer",
  null: "null",
  number: "a number",
  object: "an object",
  string: "a string",
};

class Evaluation {
  readonly #documents: SchemaDocuments;
  readonly #patterns: Map<string, RegExp>;
  #issues: SchemaIssue[] | undefined;
  /** The resources that were entered on the way, the outermost first. */
  readonly #scope: Resource[] = [];
  #depth = 0;
  readonly #isStrict: boolean;

  constructor(
    documents: SchemaDocuments,
    patterns: Map<string, RegExp>,
    issues: SchemaIssue[] | undefined,
    isStrict: boolean,
  ) {
    this.#isStrict = isStrict;
    this.#documents = documents;
    this.#patterns = patterns;
    this.#issues = issues;
  }

  /** Applies a schema: what it has seen, or undefined where the value breaks it. */
  apply(
    schema: Schema,
    value: unknown,
    path: Path | undefined,
    within?: Resource,
  ): Seen | undefined {
    if (schema === true) return NOTHING;
    if (schema === false) return this.#fail(path, "false", "must not be there");
    if (++this.#depth > MAX_DEPTH) {
      throw new JsonSchemaError(
        "too-deep",
        `The schema applies more than ${MAX_DEPTH} nested schemas`,
      );
    }
    const resource = within ?? this.#documents.resourceOf(schema);
    const entered = this.#scope.at(-1) !== resource;
    if (entered) this.#scope.push(resource);
    try {
      return this.#keywords(schema, value, path, resource);
    } finally {
      if (entered) this.#scope.pop();
      this.#depth--;
    }
  }

  #fail(path: Path | undefined, keyword: string, message: string): undefined {
    this.#issues?.push({ path: pointerOf(path), keyword, message });
    return undefined;
  }

  #keywords(
    schema: Record<string, unknown>,
    value: unknown,
    path: Path | undefined,
    resource: Resource,
  ): Seen | undefined {
    const seen: Seen = this.#documents.usesUnevaluated
      ? { members: new Set(), items: new Set() }
      : NOTHING;
    let valid = true;
    const fail = (keyword: string, message: string) => {
      valid = false;
      this.#fail(path, keyword, message);
    };
    const also = (inner: Seen | undefined) => {
      if (inner === undefined) valid = false;
      else merge(seen, inner);
    };
    const quietly = (inner: Schema) => this.#quietly(() => this.apply(inner, value, path));

    if (typeof schema.$ref === "string") {
      const target = this.#documents.resolve(schema.$ref, resource);
      also(this.apply(target.schema, value, path, this.#home(target)));
    }
    if (typeof schema.$dynamicRef === "string") {
      const target = this.#dynamic(schema.$dynamicRef, resource);
      also(this.apply(target.schema, value, path, this.#home(target)));
    }
    if (resource.asserts) assertions(schema, value, fail, this.#patterns);
    if (resource.asserts && isObject(value) && !this.#required(schema, value, path)) valid = false;
    if (this.#isStrict && typeof value === "number" && isInexact(value, schema.type)) {
      fail("type", "is too large to keep its digits");
    }
    if (this.#isStrict && typeof value === "string" && typeof schema.format === "string") {
      const hasFormat = FORMATS.get(schema.format)!(value);
      if (!hasFormat) fail("format", `must be a valid ${schema.format}, not ${show(value)}`);
    }

    for (const inner of (schema.allOf ?? []) as Schema[]) also(this.apply(inner, value, path));
    if (schema.anyOf !== undefined) {
      const results = (schema.anyOf as Schema[]).map(quietly);
      for (const result of results) if (result) merge(seen, result);
      if (!results.some(Boolean)) {
        valid = false;
        this.#closest(schema.anyOf as Schema[], value, path, "anyOf");
      }
    }
    if (schema.oneOf !== undefined) {
      const results = (schema.oneOf as Schema[]).map(quietly).filter((result) =>
        result !== undefined
      );
      if (results.length === 1) merge(seen, results[0]!);
      else if (results.length > 1) {
        fail("oneOf", `must fit one alternative only, and fits ${results.length}`);
      } else {
        valid = false;
        this.#closest(schema.oneOf as Schema[], value, path, "oneOf");
      }
    }
    if (schema.not !== undefined && quietly(schema.not as Schema)) {
      fail("not", "must not fit the schema under `not`");
    }
    if (schema.if !== undefined) {
      const condition = quietly(schema.if as Schema);
      if (condition) merge(seen, condition);
      const branch = (condition ? schema.then : schema.else) as Schema | undefined;
      if (branch !== undefined) also(this.apply(branch, value, path));
    }
    if (Array.isArray(value)) valid = this.#array(schema, value, path, seen, resource) && valid;
    else if (isObject(value)) valid = this.#object(schema, value, path, seen) && valid;
    return valid ? seen : undefined;
  }

  /** Checks `required` and `dependentRequired`. */
  #required(schema: Record<string, unknown>, value: object, path: Path | undefined): boolean {
    let valid = true;
    const requireNames = (names: readonly string[], keyword: string, because: string) => {
      for (const name of names) {
        if (Object.hasOwn(value, name)) continue;
        valid = false;
        if (this.#isStrict) this.#fail({ around: path, name }, keyword, `is required${because}`);
        else this.#fail(path, keyword, `must have a member ${show(name)}${because}`);
      }
    };

    requireNames((schema.required ?? []) as string[], "required", "");
    const dependent = (schema.dependentRequired ?? {}) as Record<string, string[]>;
    for (const [name, names] of Object.entries(dependent)) {
      if (Object.hasOwn(value, name)) {
        requireNames(names, "dependentRequired", ` beside ${show(name)}`);
      }
    }
    return valid;
  }

  /** The target of a reference: a schema outside all keywords does not belong to a resource by itself. */
  #home({ schema, resource }: { schema: Schema; resource: Resource }): Resource | undefined {
    return typeof schema === "object" ? undefined : resource;
  }

  #dynamic(reference: string, resource: Resource): { schema: Schema; resource: Resource } {
    const target = this.#documents.resolve(reference, resource);
    const { anchor } = target;
    if (!target.resource.dynamicAnchors.has(anchor)) return target;
    const outermost = this.#scope.find((entered) => entered.dynamicAnchors.has(anchor));
    return outermost
      ? { schema: outermost.dynamicAnchors.get(anchor)!, resource: outermost }
      : target;
  }

  #quietly<T>(run: () => T): T {
    const issues = this.#issues;
    this.#issues = undefined;
    try {
      return run();
    } finally {
      this.#issues = issues;
    }
  }

  /** Reports the alternative that comes closest, where one goes into the value; else that none fits. */
  #closest(schemas: Schema[], value: unknown, path: Path | undefined, keyword: string): void {
    const issues = this.#issues;
    if (issues === undefined) return;
    const here = pointerOf(path);
    let best: SchemaIssue[] | undefined;
    for (const schema of schemas) {
      const found: SchemaIssue[] = this.#issues = [];
      this.apply(schema, value, path);
      if (found.every((issue) => issue.path !== here) && (!best || found.length < best.length)) {
        best = found;
      }
    }
    this.#issues = issues;
    if (best) issues.push(...best);
    else this.#fail(path, keyword, `must fit one of ${schemas.length} alternatives`);
  }

  #array(
    schema: Record<string, unknown>,
    value: readonly unknown[],
    path: Path | undefined,
    seen: Seen,
    resource: Resource,
  ): boolean {
    let valid = true;
    const check = (inner: Schema, index: number) => {
      if (!this.apply(inner, value[index], { around: path, name: index })) valid = false;
      if (seen !== NOTHING && seen.items !== "all") seen.items.add(index);
    };
    const prefix = (schema.prefixItems ?? []) as Schema[];
    for (let i = 0; i < Math.min(prefix.length, value.length); i++) check(prefix[i]!, i);
    if (schema.items !== undefined) {
      for (let i = prefix.length; i < value.length; i++) check(schema.items as Schema, i);
    }
    if (schema.contains !== undefined) {
      let count = 0;
      for (const [index, item] of value.entries()) {
        const inner = { around: path, name: index };
        if (!this.#quietly(() => this.apply(schema.contains as Schema, item, inner))) continue;
        count++;
        if (seen !== NOTHING && seen.items !== "all") seen.items.add(index);
      }
      const least = resource.asserts ? schema.minContains as number ?? 1 : 1;
      const most = resource.asserts ? schema.maxContains as number ?? Infinity : Infinity;
      if (count < least || count > most) {
        valid = false;
        const keyword = count > most ? "maxContains" : count === 0 ? "contains" : "minContains";
        const wanted = count > most ? `at most ${most}` : `at least ${least}`;
        this.#fail(
          path,
          keyword,
          `must have ${wanted} items that fit \`contains\`, and has ${count}`,
        );
      }
    }
    if (schema.unevaluatedItems !== undefined && seen.items !== "all") {
      const known = seen.items;
      for (const index of value.keys()) {
        if (!known.has(index)) check(schema.unevaluatedItems as Schema, index);
      }
      seen.items = "all";
    }
    return valid;
  }

  #object(
    schema: Record<string, unknown>,
    value: Record<string, unknown>,
    path: Path | undefined,
    seen: Seen,
  ): boolean {
    let valid = true;
    const check = (inner: Schema, name: string) => {
      if (!this.apply(inner, value[name], { around: path, name })) valid = false;
      if (seen !== NOTHING && seen.members !== "all") seen.members.add(name);
    };
    const properties = (schema.properties ?? {}) as Record<string, Schema>;
    const patterns = Object.entries((schema.patternProperties ?? {}) as Record<string, Schema>)
      .map(([source, inner]): [RegExp, Schema] => [patternOf(source, this.#patterns), inner]);
    const { additionalProperties, propertyNames, unevaluatedProperties } = schema as Record<
      string,
      Schema
    >;
    for (const name of Object.keys(value)) {
      let known = false;
      if (Object.hasOwn(properties, name)) {
        known = true;
        check(properties[name]!, name);
      }
      for (const [pattern, inner] of patterns) {
        if (!pattern.test(name)) continue;
        known = true;
        check(inner, name);
      }
      if (!known && additionalProperties !== undefined) check(additionalProperties, name);
      if (
        propertyNames !== undefined && !this.#quietly(() => this.apply(propertyNames, name, path))
      ) {
        valid = false;
        this.#fail(path, "propertyNames", `must not have a member called ${show(name)}`);
      }
    }
    const dependent = (schema.dependentSchemas ?? {}) as Record<string, Schema>;
    for (const [name, inner] of Object.entries(dependent)) {
      if (!Object.hasOwn(value, name)) continue;
      const result = this.apply(inner, value, path);
      if (result) merge(seen, result);
      else valid = false;
    }
    if (unevaluatedProperties !== undefined && seen.members !== "all") {
      const known = seen.members;
      for (const name of Object.keys(value)) {
        if (!known.has(name)) check(unevaluatedProperties, name);
      }
      seen.members = "all";
    }
    return valid;
  }
}

function merge(into: Seen, from: Seen): void {
  if (into === NOTHING || from === NOTHING) return;
  if (from.members === "all") into.members = "all";
  else if (into.members !== "all") { for (const name of from.members) into.members.add(name); }
  if (from.items === "all") into.items = "all";
  else if (into.items !== "all") { for (const index of from.items) into.items.add(index); }
}

/** The keywords of the validation vocabulary that look at the value alone. */
function assertions(
  schema: Record<string, unknown>,
  value: unknown,
  fail: (keyword: string, message: string) => void,
  patterns: Map<string, RegExp>,
): void {
  if (schema.type !== undefined) {
    const types = [schema.type].flat() as string[];
    if (!types.some((type) => hasType(value, type))) {
      fail(
        "type",
        `must be ${types.map((type) => TYPES[type] ?? type).join(" or ")}, not ${show(value)}`,
      );
    }
  }
  if (schema.enum !== undefined && !(schema.enum as unknown[]).some((item) => equal(item, value))) {
    fail(
      "enum",
      `must be one of ${(schema.enum as unknown[]).map(show).join(", ")}, not ${show(value)}`,
    );
  }
  if (schema.const !== undefined && !equal(schema.const, value)) {
    fail("const", `must be ${show(schema.const)}, not ${show(value)}`);
  }
  const bound = (
    keyword: string,
    actual: number,
    holds: (limit: number) => boolean,
    unit: string,
  ) => {
    const limit = schema[keyword] as number | undefined;
    if (limit === undefined || holds(limit)) return;
    fail(
      keyword,
      `must have at ${
        keyword.startsWith("max") ? "most" : "least"
      } ${limit} ${unit}, and has ${actual}`,
    );
  };
  if (isNumeric(value)) numberAssertions(schema, value, fail);
  else if (typeof value === "string") {
    if (schema.maxLength !== undefined || schema.minLength !== undefined) {
      const length = [...value].length;
      bound("maxLength", length, (limit) => length <= limit, "characters");
      bound("minLength", length, (limit) => length >= limit, "characters");
    }
    if (
      schema.pattern !== undefined && !patternOf(schema.pattern as string, patterns).test(value)
    ) {
      fail("pattern", `must match /${schema.pattern}/, unlike ${show(value)}`);
    }
  } else if (Array.isArray(value)) {
    const { length } = value;
    bound("maxItems", length, (limit) => length <= limit, "items");
    bound("minItems", length, (limit) => length >= limit, "items");
    if (schema.uniqueItems === true && hasRepeated(value)) {
      fail("uniqueItems", "must have no item twice");
    }
  } else if (isObject(value)) {
    const { length } = Object.keys(value);
    bound("maxProperties", length, (limit) => length <= limit, "members");
    bound("minProperties", length, (limit) => length >= limit, "members");
  }
}

function numberAssertions(
  schema: Record<string, unknown>,
  value: Numeric,
  fail: (keyword: string, message: string) => void,
): void {
  const number = decimalOf(value);
  const compare = (keyword: string, holds: (order: number) => boolean, words: string) => {
    const limit = schema[keyword] as Numeric | undefined;
    if (limit !== undefined && !holds(number.compare(decimalOf(limit)))) {
      fail(keyword, `must be ${words} ${limit}, not ${value}`);
    }
  };
  compare("maximum", (order) => order <= 0, "at most");
  compare("minimum", (order) => order >= 0, "at least");
  compare("exclusiveMaximum", (order) => order < 0, "below");
  compare("exclusiveMinimum", (order) => order > 0, "above");
  const factor = schema.multipleOf as Numeric | undefined;
  if (factor !== undefined && !number.isMultipleOf(decimalOf(factor))) {
    fail("multipleOf", `must be a multiple of ${factor}, unlike ${value}`);
  }
}

function hasType(value: unknown, type: string): boolean {
  switch (type) {
    case "array":
      return Array.isArray(value);
    case "null":
      return value === null;
    case "object":
      return isObject(value);
    case "number":
      return isNumeric(value);
    case "integer":
      return isNumeric(value) && decimalOf(value).isInteger;
    case "string":
      return typeof value === "string";
    default:
      return type === "boolean" && typeof value === "boolean";
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !isNumeric(value);
}

function patternOf(source: string, patterns: Map<string, RegExp>): RegExp {
  let pattern = patterns.get(source);
  if (pattern === undefined) {
    try {
      pattern = new RegExp(source, "u");
    } catch (error) {
      throw new JsonSchemaError(
        "invalid",
        `The pattern of the schema is wrong: ${(error as Error).message}`,
      );
    }
    patterns.set(source, pattern);
  }
  return pattern;
}

/** Whether two items are equal. Only those that look alike are compared. */
function hasRepeated(items: readonly unknown[]): boolean {
  const alike = new Map<string, unknown[]>();
  for (const item of items) {
    const key = typeof item === "object" && item !== null && !isNumeric(item)
      ? `${Array.isArray(item)} ${Object.keys(item).sort().join("\0")} ${firstScalar(item)}`
      : isNumeric(item)
      ? `number ${Number(item)}`
      : `${typeof item} ${item}`;
    const others = alike.get(key);
    if (others === undefined) alike.set(key, [item]);
    else if (others.some((other) => equal(other, item))) return true;
    else others.push(item);
  }
  return false;
}

function firstScalar(value: object): string {
  const first = Object.keys(value).sort().map((key) => (value as Record<string, unknown>)[key])
    .find((item) => typeof item === "string" || typeof item === "boolean");
  return String(first);
}

function pointerOf(path: Path | undefined): string {
  const names: (string | number)[] = [];
  for (let at = path; at !== undefined; at = at.around) names.push(at.name);
  return JsonPointer.from(names.reverse()).toString();
}

/** A value in a message, shortened. */
function show(value: unknown): string {
  if (isNumeric(value)) return String(value);
  if (Array.isArray(value)) return value.length === 0 ? "[]" : "an array";
  if (typeof value === "object" && value !== null) return "an object";
  const text = JSON.stringify(value) ?? String(value);
  return text.length > 60 ? `${text.slice(0, 60)}…` : text;
}
