import { mayHaveLongInteger } from "../../_internal/exact_integer.ts";
import { refuseRounded } from "../forms/long_integers.ts";
import { checkOptions, either, type OptionRules } from "../../_internal/options.ts";
import {
  checkSchema,
  describePath,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
} from "../../_internal/standard_schema.ts";
import { toBodyError } from "../request/body_error.ts";
import { jsonSchemaOf } from "./json_schema_of.ts";
import type { Context, RouteHandler, StatusResponse } from "../context.ts";
import type { JsonResponse, Resolved } from "../response/types.ts";
import { HttpError } from "../http_error.ts";
import { readQuery } from "./_query.ts";
import { planRequest } from "./_request_plan.ts";
import { DeclaredResponses } from "./_responses.ts";
import { FieldReader, type ReadFields } from "../forms/field_reader.ts";
import type { FormOptions } from "../forms/form_options.ts";
import { zoneNamed } from "../forms/local_time.ts";
import { placeParsedTimes } from "../forms/parsed_times.ts";
import {
  type Complaint,
  refusedForm,
  type Translate,
  violationsOf,
} from "../forms/refused_form.ts";
import { type Field, fieldsOf } from "../request/body_readers.ts";
import { mayBeOptional } from "./optional_body.ts";
import type {
  RequestValidators,
  ResponseSchemas,
  RouteDescription,
  ValidationIssue,
  ValidationProblem,
  Validator,
} from "./types.ts";

export type { SchemaIssue, SchemaResult, StandardSchema };

const VALIDATOR = either("function", "object");
const RULES: OptionRules<RouteDescription & FormOptions> = {
  json: VALIDATOR,
  form: VALIDATOR,
  query: VALIDATOR,
  params: VALIDATOR,
  headers: VALIDATOR,
  responses: "object",
  strict: "boolean",
  omitEmpty: "boolean",
  timeZone: either("string", "function"),
  onInvalid: "function",
  checkboxes: "strings",
  translate: "function",
  summary: "string",
  description: "string",
  operationId: "string",
  tags: "strings",
  deprecated: "boolean",
};

/**
 * The output of a validator.
 *
 * @category Validation
 */
export type ValidatorOutput<Given> = Given extends StandardSchema<infer _Input, infer Output>
  ? Output
  : Given extends (...args: never[]) => infer Result ? Awaited<Result>
  : never;

/**
 * The input of a validator.
 *
 * @category Validation
 */
export type ValidatorInput<Given> = Given extends StandardSchema<infer Input, infer _Output> ? Input
  : Given extends (value: infer Input) => unknown ? Input
  : never;

/** The schemas directly inside one of zod, by its public definition. */
type ZodParts<Definition> =
  | (Definition extends { shape: infer Shape } ? Shape[keyof Shape] : never)
  | Definition[keyof Definition & ("element" | "innerType" | "valueType" | "left" | "right")]
  | (Definition extends { options: readonly (infer Option)[] } ? Option : never)
  | (Definition extends { items: readonly (infer Item)[] } ? Item : never);

/** `true` if a schema of zod has a codec in its first eight levels, and otherwise `never`. */
type FindCodec<Schema, Levels extends 0[] = []> = Levels["length"] extends 8 ? never
  : Schema extends { def: infer Definition }
    ? Definition extends { reverseTransform: unknown } ? true
    : FindCodec<ZodParts<Definition>, [...Levels, 0]>
  : never;

/** The value that a handler gives to the schema of a response. */
type Returned<Schema> = Schema extends { readonly "~valid": infer Value } ? Sendable<Value>
  : Schema extends null | string ? never
  : [FindCodec<Schema>] extends [never] ? Unchanging<ValidatorInput<Schema>>
  : Unchanging<ValidatorOutput<Schema>>;

/** The value that the schema of a response makes of it. */
type Sent<Schema> = [FindCodec<Schema>] extends [never] ? ValidatorOutput<Schema>
  : ValidatorInput<Schema>;

/** A type that also admits `readonly` lists and properties. */
type Unchanging<Value> = unknown extends Value ? Value
  : Value extends string | number | bigint | boolean | Date | ((...args: never[]) => unknown)
    ? Value
  : { readonly [Key in keyof Value]: Unchanging<Value[Key]> };

/** The values that become this type in JSON: a `Date`, a `bigint` or bytes may stand for a string. */
type Sendable<Json> = Json extends string
  ? string extends Json ? string | Date | bigint | Uint8Array : Json
  : { readonly [Key in keyof Json]: Sendable<Json[Key]> };

/**
 * The responses that a route declares, as its clients get them.
 *
 * @internal
 */
type Declared<Schemas> = {
  [Status in keyof Schemas & number]: Schemas[Status] extends null | string ? never
    : StatusResponse<Sent<Schemas[Status]>, Status>;
}[keyof Schemas & number];

/** The statuses that a handler is refused unless its route declares them. */
type UsualStatus = 200 | 201 | 202 | 400 | 401 | 403 | 404 | 409 | 410 | 422 | 429 | 500 | 503;

/** The statuses that the schema of one status, or of `"default"`, does not stand for. */
type OtherStatus<Status, All extends number> = Status extends number
  ? Exclude<UsualStatus | All, Status>
  : All;

/**
 * The responses that a handler may make: JSON of a declared status and schema, or no JSON at all.
 *
 * @internal
 */
type Allowed<Schemas> =
  | Response & { readonly "~json"?: never }
  // No response is of this type, but `c.json()` learns from it which literals not to widen.
  | JsonResponse<Returned<Schemas[keyof Schemas]>> & { readonly "~hint": true }
  | {
    [Status in keyof Schemas]:
      & JsonResponse<Returned<Schemas[Status]>>
      & { readonly [Other in `~${OtherStatus<Status, keyof Schemas & number>}`]?: never };
  }[keyof Schemas];

/**
 * The parts of a request that were checked, with their types.
 *
 * @category Validation
 */
export type ValidInput<Validators> = {
  readonly [Part in keyof Validators]: ValidatorOutput<Validators[Part]>;
};

/**
 * The input that a client has to send.
 *
 * @category Validation
 */
export type ClientInput<Validators> = {
  readonly [Part in keyof Validators]: ValidatorInput<Validators[Part]>;
};

/**
 * A request that did not pass its validators. The response is a problem document (RFC 9457) with all
 * {@linkcode ValidationIssue}s under `errors`.
 *
 * @see {@linkcode validate} for an example.
 *
 * @category Validation
 */
export class ValidationError extends HttpError {
  /** Always `ValidationError`. */
  override name = "ValidationError";
  /** All issues that were found. */
  readonly issues: readonly ValidationIssue[];

  /** Makes an error from the issues. */
  constructor(issues: readonly ValidationIssue[]) {
    const [first] = issues;
    const where = first === undefined
      ? ""
      : [first.in, first.path].filter((part) => part).join(".");
    super(400, first === undefined ? undefined : `Invalid request: ${where}: ${first.message}`);
    this.issues = issues;
  }

  /** The response as a problem document. */
  override toResponse(): Response {
    const problem: ValidationProblem = {
      title: "Invalid request",
      status: this.status,
      errors: [...this.issues],
    };
    const headers = { "content-type": "application/problem+json" };
    return new Response(JSON.stringify(problem), { status: this.status, headers });
  }
}

/** The most issues reported for one part: a long array can have one for each element. */
const MAX_ISSUES = 100;

/** The most issues of a form that is shown again, in which a field without a message looks right. */
const MAX_SHOWN_ISSUES = 10_000;

type Parts = Record<string, unknown>;

type Part = keyof RequestValidators;

/** Each returns the JSON, or a list of fields. */
const READERS: Readonly<Record<Part, (c: Context, reader: FieldReader) => unknown>> = {
  json: (c) => c.lazyReq.json(),
  form: (c) => fieldsOf(c.lazyReq),
  query: (c, reader) => readQuery(c.lazyReq.url, (name) => reader.takes(name)),
  params: (c) => Object.entries(c.params).filter(([, value]) => value !== undefined),
  headers: (c) => [...c.lazyReq.headers],
};

/** Reads a part of a request. A body that is malformed, or absent where it is needed, is an issue. */
async function read(
  part: keyof RequestValidators,
  validator: Validator,
  reader: FieldReader,
  c: Context,
): Promise<SchemaResult<unknown>> {
  try {
    const value = await READERS[part](c, reader);
    return part === "json" ? reader.readJson(value) : { value };
  } catch (thrown) {
    const error = toBodyError(thrown) ?? thrown;
    if (!(error instanceof HttpError) || error.status !== 400) throw thrown;

    const isAbsent = thrown instanceof SyntaxError && await c.lazyReq.text() === "";
    if (!isAbsent) return { issues: [{ message: error.message }] };
    return mayBeOptional(validator)
      ? { value: undefined }
      : { issues: [{ message: "is required" }] };
  }
}

/** A list of one arrives as its item. A schema that we cannot look into asks for it in an issue. */
async function checkFields(schema: StandardSchema, fields: Parts): Promise<SchemaResult<unknown>> {
  const result = await checkSchema(schema, fields);
  const lists = (result.issues ?? []).flatMap((issue: SchemaIssue & { expected?: unknown }) => {
    const name = describePath(issue.path);
    const isSingle = Object.hasOwn(fields, name) && !Array.isArray(fields[name]);
    const wantsList = /\b(?:array|tuple)\b/i.test(String(issue.expected ?? issue.message));
    return isSingle && wantsList ? [[name, [fields[name]]] as const] : [];
  });
  if (lists.length === 0) return result;
  return await checkSchema(schema, { ...fields, ...Object.fromEntries(lists) });
}

async function check(
  part: keyof RequestValidators,
  validator: Validator,
  value: unknown,
): Promise<SchemaResult<unknown>> {
  if ("~standard" in validator) {
    const hasLists = part === "query" || part === "form";
    return await (hasLists
      ? checkFields(validator, value as Parts)
      : checkSchema(validator, value));
  }
  try {
    return { value: await validator(value) };
  } catch (error) {
    const issues = findIssues(error);
    if (issues === undefined) throw error;
    return { issues };
  }
}

/** Returns what a function's error tells the client: a 400's message, or the issues of a schema. */
function findIssues(error: unknown): readonly SchemaIssue[] | undefined {
  if (error instanceof ValidationError) return undefined;
  if (error instanceof HttpError) {
    return error.status === 400 ? [{ message: error.message }] : undefined;
  }

  const issues = (error as { issues?: unknown } | undefined)?.issues;
  if (!Array.isArray(issues)) return undefined;
  // A `JsonSchema` reports a path as a JSON Pointer.
  return issues.map((issue) =>
    typeof issue.path === "string" ? { ...issue, path: issue.path.split("/").slice(1) } : issue
  );
}

/** The names of headers that a schema spells with capitals. A request has them in lower case. */
function capitalizedNames(validator: Validator | undefined): string[] {
  if (validator === undefined || !("~standard" in validator)) return [];
  try {
    const names = Object.keys(jsonSchemaOf(validator, "input")?.properties ?? {});
    return names.filter((name) => name !== name.toLowerCase());
  } catch {
    // The library cannot describe this schema.
    return [];
  }
}

function withSpellings(headers: readonly Field[], names: readonly string[]): Field[] {
  const respelled = names.flatMap((name) =>
    headers.filter(([sent]) => sent === name.toLowerCase()).map(([, value]): Field => [name, value])
  );
  return [...headers, ...respelled];
}

function hasLongDigits([, value]: Field): boolean {
  return typeof value === "string" && value.length >= 16 && /\d{16}/.test(value);
}

/** Adds the fields that could not be read. The schema's issues for those would only mislead. */
function withUnread(
  result: SchemaResult<unknown>,
  { value, issues, withoutUnsent }: ReadFields,
): SchemaResult<unknown> {
  if (issues.length === 0 && !result.issues) return { value: withoutUnsent(result.value) };

  const unread = new Set(issues.map(({ path }) => describePath(path)));
  if (issues.length > 0 && Object.keys(value).length === 0) unread.add("");
  const others = [...result.issues ?? []].filter(({ path }) => !unread.has(describePath(path)));
  return { issues: [...issues, ...others] };
}

/** The form that `onInvalid` would show again. */
interface SentForm {
  readonly part: Part;
  readonly fields: readonly Field[];
  readonly read: ReadFields;
}

/** Returns the messages for an error, or none if correcting the form would not mend it. */
function complaintsOf(error: unknown, { part, read }: SentForm, translate: Translate): Complaint[] {
  if (!(error instanceof ValidationError)) return violationsOf(error, read.value, translate);
  if (error.issues.some((issue) => issue.in !== part)) return [];
  return error.issues.map(({ path, message }) => ({ path: path.split("."), message }));
}

/** Effect converts no text by itself, so it would refuse every number and box of a form. */
function checkFormSchema(validator: Validator | undefined): void {
  const standard = validator && "~standard" in validator ? validator["~standard"] : undefined;
  if (standard?.vendor !== "effect" || standard.jsonSchema !== undefined) return;
  throw new TypeError(
    "Cannot read a form by a schema without JSON Schema: wrap it in Schema.toStandardJSONSchemaV1()",
  );
}

function isStrictRoute({ responses, strict }: RouteDescription): boolean {
  if (responses !== undefined) return strict ?? true;
  if (strict) throw new TypeError('Cannot use validate(): "strict" needs "responses"');
  return false;
}

/**
 * Makes a handler that runs for valid requests only, and has their parts checked and typed. All
 * issues are reported together, as a {@linkcode ValidationError}. `openApi()` describes the route
 * by the same schemas.
 *
 * Up to 100 issues are reported for each part. A validating function refuses a value with
 * `new HttpError(400, message)`, or with the error of a schema's `parse()`. Any other error is handled
 * like one of the handler.
 *
 * The schema's library decides what a handler gets: zod and Valibot remove undeclared properties,
 * while ArkType needs `"+": "delete"`.
 *
 * @example With a function
 * ```ts
 * import { App, HttpError, validate } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * function page(query: { page?: string }): { page: number } {
 *   const page = Number(query.page ?? 1);
 *   if (Number.isInteger(page) && page >= 1) return { page };
 *   throw new HttpError(400, "page must be a number from 1 on");
 * }
 *
 * const app = new App();
 * app.get("/users", validate({ query: page }, (c, { query }) => c.json(query.page + 1)));
 *
 * assertEquals(await (await app.request("/users?page=2")).json(), 3);
 * const wrong = await app.request("/users?page=x");
 * assertEquals(wrong.status, 400);
 * assertEquals((await wrong.json()).errors, [
 *   { in: "query", path: "", message: "page must be a number from 1 on" },
 * ]);
 * ```
 *
 * @example With zod
 * ```ts ignore
 * import { App, validate } from "@groundwork/std/web";
 * import { z } from "npm:zod";
 *
 * const User = z.object({ name: z.string().min(1), age: z.number() });
 * new App().post("/users", validate({ json: User }, (c, { json }) => c.json({ hello: json.name })));
 * ```
 *
 * @throws {TypeError} If a request part is unknown or has no validator, if `strict` has no
 * `responses`, if a response schema cannot keep undeclared or `writeOnly` values from being
 * sent, if `onInvalid` has no form or query, if a form's schema of Effect has no JSON Schema, or if the time zone is unknown.
 *
 * @category Start here
 */
export function validate<
  const Validators extends RouteDescription & FormOptions & { readonly responses?: undefined },
  // deno-lint-ignore no-explicit-any
  PathParameters = any,
  // deno-lint-ignore no-explicit-any
  Variables extends object = any,
  Result extends Response | Promise<Response> = Response | Promise<Response>,
>(
  validators: Validators,
  handler: (context: Context<PathParameters, Variables>, valid: ValidInput<Validators>) => Result,
): ValidatedHandler<PathParameters, Variables, ClientInput<Validators>, Resolved<Result>>;
/** Makes a handler for valid requests, which the type checker holds to the declared `responses`. */
export function validate<
  const Validators extends RouteDescription & FormOptions & { readonly responses: ResponseSchemas },
  // deno-lint-ignore no-explicit-any
  PathParameters = any,
  // deno-lint-ignore no-explicit-any
  Variables extends object = any,
>(
  validators: Validators,
  handler: (
    context: Context<PathParameters, Variables>,
    valid: ValidInput<Validators>,
  ) => NoInfer<Allowed<Validators["responses"]> | Promise<Allowed<Validators["responses"]>>>,
): ValidatedHandler<
  PathParameters,
  Variables,
  ClientInput<Validators>,
  Declared<Validators["responses"]>
>;
export function validate(
  validators: RouteDescription & FormOptions,
  handler: (context: Context, valid: never) => Response | Promise<Response>,
): RouteHandler {
  if (typeof validators === "string") {
    throw new TypeError(
      "Cannot use validate() as middleware: " +
        "write validate({ json: schema }, (c, { json }) => …) as the route's handler",
    );
  }
  if (Object.hasOwn(validators ?? {}, "transforms")) {
    throw new TypeError(
      'Cannot use validate() with "transforms": a response\'s schema always runs, ' +
        "so remove the option and return the schema's input",
    );
  }
  const description = checkOptions("validate()", validators, RULES);
  const entries = Object.entries(validators)
    .filter(([name]) => name in READERS) as [keyof RequestValidators, Validator][];
  for (const [part, validator] of entries) {
    if (typeof validator === "function" || validator?.["~standard"] !== undefined) continue;
    throw new TypeError(`Cannot use validate(): "${part}" has neither a schema nor a function`);
  }
  if (typeof handler !== "function") throw new TypeError("Cannot use validate() without a handler");

  const { responses = {}, omitEmpty = false } = description;
  const declared = isStrictRoute(description) ? new DeclaredResponses(responses) : undefined;
  const headerNames = capitalizedNames(description.headers);
  const readers = new Map(entries.map(([part, validator]) => [part, new FieldReader(validator)]));

  checkFormSchema(description.form);
  const { timeZone, onInvalid, checkboxes, translate } = description;
  if (typeof timeZone === "string") zoneNamed(timeZone);
  const shownPart = readers.has("form") ? "form" : "query";
  if (onInvalid !== undefined && !readers.has(shownPart)) {
    throw new TypeError('Cannot use validate(): "onInvalid" needs "form" or "query"');
  }

  const toIssue = (c: Context, part: Part, original: SchemaIssue): ValidationIssue => {
    const path = describePath(original.path);
    const message = translate?.(original.message, path, c) ?? original.message;
    return Object.defineProperty({ in: part, path, message }, "original", { value: original });
  };

  const run = async (c: Context, zoneName?: string, onForm?: (form: SentForm) => void) => {
    const valid: Parts = {};
    const issues: ValidationIssue[] = [];
    const zone = zoneName === undefined ? undefined : zoneNamed(zoneName);
    for (const [part, given] of entries) {
      const reader = readers.get(part)!;
      const { validator, mayParseDates } = planRequest(given);
      let result = await read(part, given, reader, c);
      if (result.issues === undefined && part === "json") {
        const json = result.value;
        const revived = reader.reviveJson(json, zone);
        result = await check(part, validator, revived);
        if (mayParseDates) result = placeParsedTimes(revived, result, zone);
        if (mayHaveLongInteger(json)) result = refuseRounded(json, result);
      } else if (result.issues === undefined) {
        const sent = result.value as readonly Field[];
        const named = part === "headers" ? withSpellings(sent, headerNames) : sent;
        const fields = part === "headers" || part === "params" ? reader.splitLists(named) : named;
        const read = await reader.read(fields, {
          isForm: part === "form",
          omitEmpty: omitEmpty && (part === "form" || part === "query"),
          zone,
          checkboxes: part === "form" ? checkboxes : undefined,
        });
        if (part === shownPart) onForm?.({ part, fields, read });
        const runSchema = () => check(part, read.schema ?? validator, read.value);
        result = await runSchema();
        if (result.issues && read.omitRefused(result.issues)) result = await runSchema();
        const hasTime = fields.some(([, value]) =>
          typeof value === "string" && value.includes(":")
        );
        if (hasTime && mayParseDates) {
          result = placeParsedTimes(read.value, result, zone);
        }
        if (fields.some(hasLongDigits)) result = refuseRounded(read.value, result);
        result = withUnread(result, read);
      }
      if (result.issues === undefined) {
        valid[part] = result.value;
        continue;
      }
      if (result.issues.length === 0) issues.push({ in: part, path: "", message: "invalid" });
      const maxIssues = onInvalid && part === shownPart ? MAX_SHOWN_ISSUES : MAX_ISSUES;
      for (const issue of [...result.issues].slice(0, maxIssues)) {
        issues.push(toIssue(c, part, issue));
      }
    }
    if (issues.length > 0) throw new ValidationError(issues);

    try {
      if (declared === undefined) return await handler(c, valid as never);
      return await declared.run(c, () => handler(c, valid as never));
    } catch (error) {
      // The ORM checks a JSON column once its update has merged the fields into the stored value.
      const late = (error as { "~issues"?: SchemaIssue[] } | null)?.["~issues"];
      if (late === undefined) throw error;
      throw new ValidationError(late.map((issue) => toIssue(c, shownPart, issue)));
    }
  };

  const runForm = async (c: Context) => {
    const zoneName = typeof timeZone === "function" ? await timeZone(c) : timeZone;
    let sent: SentForm | undefined;
    try {
      return await run(c, zoneName, (form) => sent = form);
    } catch (error) {
      const complaints = onInvalid && sent
        ? complaintsOf(error, sent, (message, path) => translate?.(message, path, c) ?? message)
        : [];
      if (complaints.length === 0) throw error;

      c.status(422);
      return await onInvalid!(c, refusedForm(sent!.fields, sent!.read, complaints, zoneName));
    }
  };

  const hasFormOptions = timeZone !== undefined || onInvalid !== undefined;
  return Object.assign(hasFormOptions ? runForm : (c: Context) => run(c), {
    "~description": description,
  });
}

/**
 * A handler that tells the type checker what a client has to send; see {@linkcode client}.
 *
 * @category Validation
 */
export type ValidatedHandler<PathParameters, Variables extends object, Input, Result> =
  & RouteHandler<PathParameters, Variables>
  & ((context: Context<PathParameters, Variables>) => Promise<Result>)
  & {
    /** Exists for the type checker only. */
    readonly "~input"?: Input;
  };
