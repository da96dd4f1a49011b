import type { SchemaJudge } from "../../_internal/declared_properties.ts";
import { checkOptions, either, oneOf } from "../../_internal/options.ts";
import { isPlainObject } from "../../_internal/records.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { POLICY } from "../internal.ts";
import { isNumeric } from "./_decimal.ts";
import type { Strictness } from "./_schema_assertions.ts";
import {
  audit,
  findIgnored,
  findOtherType,
  findUncheckedFormat,
  findUnsupported,
} from "./_schema_audit.ts";
import { Defaults } from "./_schema_defaults.ts";
import { JsonSchemaError, SchemaDocuments } from "./_schema_documents.ts";
import { DeepValueError, Evaluation, type EvaluationOptions } from "./_schema_evaluation.ts";
import { isEverydaySchema } from "./_schema_everyday.ts";
import { isSchema, leadsToInert, mapSubschemas, type Schema } from "./_schema_keywords.ts";
import { METASCHEMAS, SCHEMA_07, SCHEMA_2020_12 } from "./_schema_meta.ts";
import { completedOutput, type SchemaOutput, strictOutput } from "./_schema_output.ts";
import { bindDynamicReferences, moveSchema } from "./_schema_parts.ts";
import { issuesOf, type SchemaIssue } from "./_schema_problems.ts";
import type { StrictInstance, TypeNames } from "./_schema_types.ts";
import { show } from "./_schema_values.ts";
import { compileChecker } from "./compiled/checker.ts";
import { compileLister } from "./compiled/lister.ts";
import { compileValidator } from "./compiled/validator.ts";
import { WhenHot } from "./compiled/when_hot.ts";
import { compileWriter } from "./compiled/writer.ts";
import { tokensOf } from "./_pointer_text.ts";

export { JsonSchemaError } from "./_schema_documents.ts";
export type { SchemaIssue } from "./_schema_problems.ts";

/**
 * Options of a {@linkcode JsonSchema}.
 *
 * @category JSON Schema
 */
export interface JsonSchemaOptions {
  /** Other schemas that references lead to, by URI. Nothing is fetched. @default {none} */
  documents?: Readonly<Record<string, unknown>>;
  /**
   * The base URI of relative references. The schema's own `$id` takes precedence.
   *
   * @default {"schema:/document"}
   */
  uri?: string;
  /**
   * The draft of a schema without `$schema`.
   *
   * @default {`"2020-12"`, or `"07"` if any `items` is a list; `documents` follow the main schema}
   */
  draft?: "2020-12" | "07";
  /**
   * Whether a value must have its `format` and `contentEncoding`. A schema is then refused if it has one
   * that cannot be checked.
   *
   * @default {false}
   */
  checkFormats?: boolean;
  /**
   * The keywords that a schema may have although they check nothing: your own, or `"format"` for
   * unknown formats. `true` allows all, as the specification does.
   *
   * @default {none, apart from known annotations and names that begin with `x-`}
   */
  allowKeywords?: readonly string[] | true;
}

/**
 * A value that {@linkcode JsonSchema.parse} has refused.
 *
 * @example
 * ```ts
 * import { JsonSchema, SchemaValidationError } from "@groundwork/std/parser/json";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const error = assertThrows(
 *   () => JsonSchema.strict({ type: "string" }).parse(1),
 *   SchemaValidationError,
 * );
 * assertEquals(error.issues[0]?.keyword, "type");
 * ```
 *
 * @category JSON Schema
 */
export class SchemaValidationError extends Error {
  /** Always `"SchemaValidationError"`. */
  override readonly name = "SchemaValidationError";
  /** The problems of the value in order, at most 100. */
  readonly issues: readonly SchemaIssue[];

  /** Made by `JsonSchema`. The message names the first issue. */
  constructor(issues: readonly SchemaIssue[]) {
    const [first] = issues.map(({ path, message }) => `${path === "" ? "it" : path} ${message}`);
    const others = issues.length > 1 ? ` (and ${issues.length - 1} more)` : "";
    super(`The value is invalid: ${first}${others}`);
    this.issues = issues;
  }
}

const ALLOW_KEYWORDS = /* @__PURE__ */ either("strings", /* @__PURE__ */ oneOf(true));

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
  : Source extends { type: infer Type }
    ? Types<Source, Filled>[TypeNames<Source, Type> & keyof Types<Source, Filled>]
  : Source extends { anyOf: readonly (infer One)[] } | { oneOf: readonly (infer One)[] }
    ? Instance<One, Filled>
  : unknown;

/**
 * A JSON Schema of draft 2020-12, with dynamic references, unevaluated members and vocabularies, or
 * of draft-07. `format` and `contentEncoding` are checked only if you set `checkFormats`, and the other
 * `content…` keywords never are. Patterns run as JavaScript regular expressions, which can be very slow, so use
 * only trusted schemas. Apart from patterns, the work is linear in the size of the value.
 *
 * A member that is `undefined` counts as absent. Only the own properties of a class instance are
 * checked. A `Map`, a `Date` or an instance with only getters does not match the type `object`.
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
 *
 * @category Start here
 */
export class JsonSchema<Value = unknown, Output = Value> {
  /** Exists for the type checker only. */
  declare readonly "~valid": Value;
  #kind: "loaded" | "typed" | "strict" = "loaded";
  readonly #documents: SchemaDocuments;
  readonly #checksFormats: boolean;
  /** The schema in the keywords of draft 2020-12, once it has been asked for. */
  #upgraded: Schema | undefined;
  readonly #validator = new WhenHot(() => compileValidator(this.#documents, this.#strictness));
  readonly #lister = new WhenHot(() => compileLister(this.#documents, this.#strictness));
  /** Gives the output of most valid values, if the schema can change a value. */
  #checker: WhenHot<unknown> | undefined;
  #standard: StandardSchema<Value, Output>["~standard"] | undefined;

  /**
   * Reads a schema.
   *
   * @throws {JsonSchemaError} If the schema, or one that its references lead to, breaks the rules for schemas or is written
   * for another draft. Also for a keyword that would check nothing, such as a misspelt one, unless it is in `allowKeywords`.
   */
  constructor(schema: unknown, options: JsonSchemaOptions = {}) {
    const checked = checkOptions("JsonSchema", options, {
      documents: "object",
      uri: either("string", "url"),
      draft: oneOf("2020-12", "07"),
      checkFormats: "boolean",
      allowKeywords: ALLOW_KEYWORDS,
    }, POLICY);
    const { documents, uri, draft, checkFormats = false, allowKeywords } = checked;
    if (!isSchema(schema) || isNumeric(schema)) {
      throw new JsonSchemaError(
        "invalid",
        `A schema is an object or a boolean, not ${show(schema)}`,
      );
    }
    this.#documents = new SchemaDocuments(schema, documents, uri, draft);
    this.#checksFormats = checkFormats;
    if (!isEverydaySchema(schema)) checkAgainstMetaschemas(this.#documents);

    const rules = checkFormats ? [findIgnored, findUncheckedFormat] : [findIgnored];
    audit(this.#documents, rules, allowKeywords);
  }

  /**
   * Reads a schema that is written out in the program, and infers the type of its values from `type`, `properties`, `required`,
   * `items`, `enum`, `const`, `anyOf` and `oneOf`. In `parse()` and as a Standard Schema, it adds the `default` of each
   * absent property to a copy of the value.
   *
   * Unlike {@linkcode JsonSchema.strict}, it keeps undeclared properties.
   *
   * @throws {JsonSchemaError} As the constructor, and with the code `invalid` for a keyword of another type, such
   * as `minLength` on an array.
   */
  static typed<const Source extends object>(
    schema: Source,
    options: Pick<JsonSchemaOptions, "allowKeywords"> = {},
  ): JsonSchema<Instance<Source>, Instance<Source, true>> {
    const typed = JsonSchema.#readWritten("typed", schema, options);
    if (typed.#documents.usesDefaults) {
      typed.#checker = new WhenHot(() => compileChecker(typed.#documents, typed.#strictness));
    }
    return typed;
  }

  /**
   * Reads a schema that is written out in the program, and infers the type of its values. It checks
   * `format`, and reports a missing property at the property's own path. In `parse()` and as a Standard
   * Schema, it returns a copy of a valid value with the `default` of each absent property, and without
   * the properties that the schema does not declare. It refuses the value if that copy is not valid, or if an
   * object with `patternProperties` would lose a key. As in
   * OpenAPI, a string with the format `binary` stands for an upload: its value is a `File`.
   *
   * @example
   * ```ts
   * import { JsonSchema } from "@groundwork/std/parser/json";
   * import { assertEquals, assertThrows } from "@std/assert";
   *
   * const profile = JsonSchema.strict({ type: "object", properties: { bio: { type: "string" } } });
   * assertEquals(profile.parse({ bio: "x", admin: true }), { bio: "x" });
   * assertThrows(() => JsonSchema.strict({ type: "string", minlength: 8 }));
   * ```
   *
   * @throws {JsonSchemaError} As the constructor, and with the code `invalid` for a keyword of another type, such
   * as `minLength` on an array, and for a `$dynamicRef` unless its `$dynamicAnchor` is unique or the root's.
   * Also for a broken reference or pattern.
   */
  static strict<const Source extends object>(
    schema: Source,
    options: Pick<JsonSchemaOptions, "allowKeywords"> = {},
  ): JsonSchema<StrictInstance<Source, false>, StrictInstance<Source, true>> {
    const written = JsonSchema.#readWritten("strict", schema, options);
    const bound = bindDynamicReferences(written.#documents);
    const strict = bound === undefined
      ? written
      : JsonSchema.#readWritten("strict", bound, options);
    // Its source keeps the dynamic references, so that a schema around it can extend it.
    if (strict !== written) strict.#upgraded = written.#source;

    audit(strict.#documents, [findUnsupported]);
    strict.#checker = new WhenHot(() => compileChecker(strict.#documents, strict.#strictness));
    return strict;
  }

  /** Reads a schema that is written out in the program. */
  static #readWritten(
    kind: "typed" | "strict",
    source: object,
    options: Pick<JsonSchemaOptions, "allowKeywords">,
  ): JsonSchema<never> {
    const rules = { allowKeywords: ALLOW_KEYWORDS };
    const { allowKeywords = [] } = checkOptions(`JsonSchema.${kind}()`, options, rules, POLICY);

    const root = JsonSchema.#withPartsInlined(source as Schema, []);
    const schema = new JsonSchema<never>(root, { allowKeywords, checkFormats: true });
    schema.#kind = kind;
    audit(schema.#documents, [findOtherType], allowKeywords);
    return schema;
  }

  /** Returns a source in which each `JsonSchema` is replaced by its own source. */
  static #withPartsInlined(source: Schema, path: readonly string[]): Schema {
    if (source instanceof JsonSchema) return moveSchema(source.#source, path);
    if (!isPlainObject(source)) return source;
    return mapSubschemas(
      source,
      (inner, steps) => JsonSchema.#withPartsInlined(inner, [...path, ...steps]),
    );
  }

  /** The schema in the keywords of draft 2020-12. */
  get #source(): Schema {
    return this.#upgraded ??= this.#documents.upgradeRoot();
  }

  /**
   * Whether {@linkcode JsonSchema.strict} made the schema.
   *
   * @internal
   */
  get "~strict"(): boolean {
    return this.#kind === "strict";
  }

  /**
   * Makes the judge of one response of a strict route. A program's own values may be deeper than a request.
   *
   * @internal
   */
  "~judge"(): unknown {
    const exact = this.#newEvaluation({ maxDepth: Infinity });
    return {
      reader: this.#documents,
      satisfies: (schema, value) => exact.satisfies(schema, value),
      admits: (schema, value) => exact.admits(schema, value),
      withDefaults: (value) => {
        if (this.#kind === "loaded" || !this.#documents.usesDefaults) return value;
        const admits = (schema: Schema, part: unknown) => exact.admits(schema, part);
        return new Defaults(this.#documents, admits, this["~strict"]).complete(value);
      },
    } satisfies SchemaJudge;
  }

  /**
   * Returns a function that writes the declared part of a response as JSON, and `undefined` for a value
   * that it leaves to `~judge`.
   *
   * @internal
   */
  "~writer"(
    stringify: (value: unknown) => string | undefined,
  ): (value: unknown) => string | undefined {
    const writer = new WhenHot(() =>
      this["~strict"] ? compileWriter(this.#documents, stringify) : undefined
    );
    return (value) => writer.decide(value);
  }

  /** The schema as a Standard Schema, which `validate()` of `web` and the services of `rpc` take. */
  get "~standard"(): StandardSchema<Value, Output>["~standard"] {
    return this.#standard ??= this.#newStandard();
  }

  #newStandard(): StandardSchema<Value, Output>["~standard"] {
    const source = () => {
      const root = this.#source;
      return typeof root === "object" ? root : root ? {} : { not: {} };
    };
    const validate = (input: unknown) => {
      const quick = this.#quickOutputOf(input);
      if (quick !== undefined) return { value: quick as Output };

      const { value, issues } = this.#resultOf(input);
      if (issues.length === 0) return { value: value as Output };
      return { issues: issues.map(({ path, message }) => ({ message, path: tokensOf(path) })) };
    };
    const jsonSchema = { input: source, output: source };
    return { version: 1, vendor: "groundwork", validate, jsonSchema };
  }

  /**
   * Tells whether a value satisfies the schema.
   *
   * @throws {JsonSchemaError} For a reference that cannot be resolved or is circular, and for a value so deep that more than
   * 1,000 schemas apply inside one another.
   *
   * @example
   * ```ts
   * import { JsonSchema } from "@groundwork/std/parser/json";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new JsonSchema({ type: "integer", minimum: 1 }).isValid(0), false);
   * ```
   */
  isValid(value: unknown): boolean {
    return this.#validator.decide(value) ??
      this.#newEvaluation().satisfies(this.#documents.root, value);
  }

  /**
   * Lists the problems of a value in order, at most 100; none if it is valid.
   *
   * @throws {JsonSchemaError} As `isValid()`.
   *
   * @example
   * ```ts
   * import { JsonSchema } from "@groundwork/std/parser/json";
   * import { assertEquals } from "@std/assert";
   *
   * const issues = new JsonSchema({ required: ["port"] }).validate({});
   * assertEquals(issues.map(({ keyword }) => keyword), ["required"]);
   * ```
   */
  validate(value: unknown): SchemaIssue[] {
    if (this.#validator.decide(value)) return [];
    return this.#lister.decide(value) ??
      issuesOf(this.#newEvaluation().problemsOf(this.#documents.root, value));
  }

  /**
   * Returns a valid value with its type. A typed schema adds its defaults, and a strict one also removes the undeclared
   * properties. The given value is never changed.
   *
   * @example
   * ```ts
   * import { JsonSchema, SchemaValidationError } from "@groundwork/std/parser/json";
   * import { assertEquals, assertThrows } from "@std/assert";
   *
   * const config = JsonSchema.strict({ type: "object", properties: { port: { type: "integer", default: 80 } } });
   * assertEquals(config.parse({}).port, 80);
   * assertEquals(assertThrows(() => config.parse({ port: "80" }), SchemaValidationError).issues[0]?.path, "/port");
   * ```
   *
   * @throws {SchemaValidationError} If the value is invalid, or nested too deeply.
   * @throws {JsonSchemaError} For a reference that cannot be resolved or is circular.
   */
  parse(value: unknown): Output {
    const quick = this.#quickOutputOf(value);
    if (quick !== undefined) return quick as Output;

    const output = this.#resultOf(value);
    if (output.issues.length > 0) throw new SchemaValidationError(output.issues);
    return output.value as Output;
  }

  /** Gives the output of most valid values, and `undefined` for the rest. */
  #quickOutputOf(value: unknown): unknown {
    if (this.#checker !== undefined) return this.#checker.decide(value);
    return this.#validator.decide(value) ? value : undefined;
  }

  /** Gives the output of any value, which is of use only if there are no issues. */
  #resultOf(given: unknown): { value: unknown; issues: SchemaIssue[] } {
    // A default may supply a required property.
    const addsDefaults = this.#kind !== "loaded" && this.#documents.usesDefaults;
    const issues = addsDefaults ? undefined : this.#lister.decide(given);
    if (issues?.length) return { value: given, issues };

    const { value, problems } = this.#outputOf(given);
    return { value, issues: issuesOf(problems) };
  }

  #outputOf(value: unknown): SchemaOutput {
    const evaluation = this.#newEvaluation();
    try {
      const problems = evaluation.problemsOf(this.#documents.root, value);
      if (this.#kind === "loaded") return { value, problems };
      if (this.#kind === "typed") return completedOutput(this.#documents, evaluation, value, false);
      if (problems.length === 0) return strictOutput(this.#documents, evaluation, value);

      // The defaults may supply a required property.
      const completed = completedOutput(this.#documents, evaluation, value, true);
      if (completed.problems.length > 0) return completed;
      return strictOutput(this.#documents, evaluation, completed.value);
    } catch (error) {
      if (!(error instanceof DeepValueError)) throw error;
      return { value, problems: [{ keyword: "$ref", describe: () => "is nested too deeply" }] };
    }
  }

  get #strictness(): Strictness {
    return { checksFormats: this.#checksFormats, isStrict: this["~strict"] };
  }

  #newEvaluation(options?: Partial<EvaluationOptions>): Evaluation {
    return new Evaluation(this.#documents, { ...this.#strictness, ...options });
  }
}

/** The rewrites for OpenAPI 3.0, where these keywords are booleans. */
const EXCLUSIVE_BOUND_ADVICE: ReadonlyMap<string | undefined, string> = new Map([
  ["exclusiveMinimum", ' (in place of true, move the number from "minimum" here; remove false)'],
  ["exclusiveMaximum", ' (in place of true, move the number from "maximum" here; remove false)'],
]);

/** The rules for schemas; read when the first schema needs them. */
let metaschemas: SchemaDocuments | undefined;

/** Checks the root, and each target of a reference, which may stand where the rules do not look. */
function checkAgainstMetaschemas(documents: SchemaDocuments): void {
  metaschemas ??= new SchemaDocuments(true, METASCHEMAS);
  // An instance that stands for a subschema is left to the audit, which has better advice.
  const options = { checksFormats: false, isStrict: false, admitsOpaque: true };
  const evaluation = new Evaluation(metaschemas, options);
  const issuesIn = (schema: Schema) => {
    const isDraft07 = documents.resourceOf(schema).dialect.draft === "07";
    const rules = METASCHEMAS[isDraft07 ? SCHEMA_07 : SCHEMA_2020_12] as Schema;
    return issuesOf(evaluation.problemsOf(rules, schema));
  };
  const report = (name: string, issue: SchemaIssue | undefined) => {
    if (issue === undefined) return;
    const advice = EXCLUSIVE_BOUND_ADVICE.get(tokensOf(issue.path).at(-1)) ?? "";
    throw new JsonSchemaError(
      "invalid",
      `${name} is wrong at "${issue.path}": it ${issue.message}${advice}`,
    );
  };

  report("The schema", issuesIn(documents.root)[0]);
  // Published definitions have slips such as `"description": null`, which change no verdict.
  const matters = ({ path }: SchemaIssue) => !leadsToInert(tokensOf(path));
  for (const [schema] of documents.reachable()) {
    for (const [reference, target] of documents.referencesOf(schema)) {
      report(`The schema "${reference}"`, issuesIn(target).find(matters));
    }
  }
}
