import { checkOptions, either, oneOf, type OptionRules } from "../../_internal/options.ts";
import {
  checkSchema,
  describePath,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
} from "../../_internal/standard_schema.ts";
import { toBodyError } from "../request/body_error.ts";
import { responseOf } from "../routing/compose.ts";
import { jsonSchemaOf } from "../_json_schema_of.ts";
import type { DeclaredJson } from "../response/json_text.ts";
import type { Context, RouteHandler, StatusResponse } from "../context.ts";
import type { JsonResponse } from "../response/types.ts";
import { HttpError } from "../http_error.ts";
import { isInternalFailure } from "../../_internal/is_internal_failure.ts";
import { warnOnce } from "../../_internal/warn_once.ts";
import { responseFilter, responseWriter } from "./_declared_responses.ts";
import { checkResponseSchemas } from "./_response_checks.ts";
import { isEmptyInput } from "../request/empty_input.ts";
import { hasStrayEmptyInput } from "./_empty_fields.ts";
import { fromText } from "./_from_text.ts";
import { mayBeOptional } from "./optional_body.ts";
import { listFieldsOf } from "./schemas/list_fields.ts";
import type {
  RequestValidators,
  ResponseSchemas,
  RouteDescription,
  ValidationIssue,
  ValidationProblem,
  Validator,
} from "./validation_types.ts";

export type { SchemaIssue, SchemaResult, StandardSchema };

const VALIDATOR = either("function", "object");
const RULES: OptionRules<RouteDescription> = {
  json: VALIDATOR,
  form: VALIDATOR,
  query: VALIDATOR,
  params: VALIDATOR,
  headers: VALIDATOR,
  responses: "object",
  strict: "boolean",
  omitEmpty: "boolean",
  transforms: oneOf("run", "skip"),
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

/** The type of a response. Nothing validates it, so it gets no defaults from a `JsonSchema`. */
type ResponseValue<Schema> = Schema extends { readonly "~valid": infer Value } ? Value
  : ValidatorOutput<Schema>;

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
  [Status in keyof Schemas & number]: Schemas[Status] extends null ? never
    : StatusResponse<ResponseValue<Schemas[Status]>, Status>;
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
  | JsonResponse<Sendable<ResponseValue<Schemas[keyof Schemas]>>> & { readonly "~hint": true }
  | {
    [Status in keyof Schemas]:
      & JsonResponse<Sendable<ResponseValue<Schemas[Status]>>>
      & { readonly [Other in `~${OtherStatus<Status, keyof Schemas & number>}`]?: never };
  }[keyof Schemas];

/**
 * The responses that a handler may also make if its route runs the transforms: their input.
 *
 * @internal
 */
type AllowedInput<Route extends RouteDescription> = Route["transforms"] extends "run" ? Allowed<
    {
      [Status in keyof Route["responses"]]: {
        readonly "~valid": ValidatorInput<Route["responses"][Status]>;
      };
    }
  >
  : never;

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

type Parts = Record<string, unknown>;

/** Pairs as an object: one value as it is, several as a list. */
function toObject(pairs: Iterable<readonly [string, unknown]>, omitsEmpty = false): Parts {
  const object: Parts = Object.create(null);
  for (const [name, value] of pairs) {
    if (omitsEmpty && isEmptyInput(value)) continue;
    const there = object[name];
    if (!(name in object)) object[name] = value;
    else if (Array.isArray(there)) there.push(value);
    else object[name] = [there, value];
  }
  // Some libraries ask for an ordinary object.
  return Object.defineProperties({}, Object.getOwnPropertyDescriptors(object));
}

const READERS: Readonly<
  Record<keyof RequestValidators, (c: Context, omitsEmpty: boolean) => unknown>
> = {
  json: (c) => c.lazyReq.json(),
  form: async (c, omitsEmpty) => toObject(await c.lazyReq.formData(), omitsEmpty),
  query: (c, omitsEmpty) => toObject(new URL(c.lazyReq.url).searchParams, omitsEmpty),
  params: (c) => toObject(Object.entries(c.params)),
  headers: (c) => toObject(c.lazyReq.headers),
};

/** Reads a part of a request. A body that is malformed, or absent where it is needed, is an issue. */
async function read(
  part: keyof RequestValidators,
  validator: Validator,
  c: Context,
  omitsEmpty: boolean,
): Promise<SchemaResult<unknown>> {
  try {
    return { value: await READERS[part](c, omitsEmpty) };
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

/** A function that takes apart what is not there fails in the engine's words, which help no client. */
const ENGINES_WORDS =
  /^Cannot (?:destructure|read|convert|use)|^(?:undefined|null|object null) |is not a function/;

const listFields = /* @__PURE__ */ new WeakMap<StandardSchema, string[]>();

/** A list of one arrives as its item: where the schema asks for a list, it gets one. */
async function checkFields(schema: StandardSchema, fields: Parts): Promise<SchemaResult<unknown>> {
  if (!listFields.has(schema)) listFields.set(schema, listFieldsOf(schema));
  for (const name of listFields.get(schema)!) {
    if (Object.hasOwn(fields, name) && !Array.isArray(fields[name])) fields[name] = [fields[name]];
  }

  // Other libraries, and unions, tell us through their issues.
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
    const { vendor, jsonSchema } = validator["~standard"];
    // Other libraries have conversions of their own, such as `z.coerce`.
    if (vendor === "groundwork" && part !== "json") {
      value = fromText(value, jsonSchema?.input({ target: "draft-2020-12" }));
    }
    const hasLists = part === "query" || part === "form";
    return await (hasLists
      ? checkFields(validator, value as Parts)
      : checkSchema(validator, value));
  }
  try {
    return { value: await validator(value) };
  } catch (error) {
    // One that has a status of its own is meant so; a fault of the function is not the client's.
    if (error instanceof HttpError || isInternalFailure(error)) throw error;
    const isTold = error instanceof Error && !ENGINES_WORDS.test(error.message);
    return { issues: [{ message: isTold ? error.message : `not the ${part} that is expected` }] };
  }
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

function addSpellings(headers: Parts, names: readonly string[]): void {
  for (const name of names) {
    if (Object.hasOwn(headers, name.toLowerCase())) headers[name] = headers[name.toLowerCase()];
  }
}

function isStrictRoute({ responses, strict, transforms }: RouteDescription): boolean {
  if (responses === undefined) {
    if (strict) throw new TypeError('Cannot use validate(): "strict" needs "responses"');
    return false;
  }

  if (transforms !== undefined && strict === false) {
    throw new TypeError('Cannot use validate(): "transforms" has no effect with strict: false');
  }
  return strict ?? true;
}

/**
 * Makes a handler that runs for valid requests only, and has their parts checked and typed. All
 * issues are reported together, as a {@linkcode ValidationError}. `openApi()` describes the route
 * by the same schemas.
 *
 * Up to 100 issues are reported for each part. If a validating function throws, the client sees the
 * error's message, unless the error is a failure of the network, a file or a database. To hide any
 * other error, catch it and throw `new HttpError(500)`.
 *
 * The schema's library decides what a handler gets: zod and Valibot remove undeclared properties,
 * while ArkType needs `"+": "delete"`.
 *
 * @example With a function
 * ```ts
 * import { App, validate } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * function page(query: { page?: string }): { page: number } {
 *   const page = Number(query.page ?? 1);
 *   if (!Number.isInteger(page) || page < 1) throw new Error("page must be a number from 1 on");
 *   return { page };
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
 * `responses`, or if a response schema leaves open what to send, as a transform does without
 * `transforms`.
 *
 * @category Start here
 */
export function validate<
  const Validators extends RouteDescription & { readonly responses?: undefined },
  // deno-lint-ignore no-explicit-any
  PathParameters = any,
  // deno-lint-ignore no-explicit-any
  Variables extends object = any,
  Result extends Response | Promise<Response> = Response | Promise<Response>,
>(
  validators: Validators,
  handler: (context: Context<PathParameters, Variables>, valid: ValidInput<Validators>) => Result,
): ValidatedHandler<PathParameters, Variables, ClientInput<Validators>, Awaited<Result>>;
/** Makes a handler for valid requests, which the type checker holds to the declared `responses`. */
export function validate<
  const Validators extends RouteDescription & { readonly responses: ResponseSchemas },
  // deno-lint-ignore no-explicit-any
  PathParameters = any,
  // deno-lint-ignore no-explicit-any
  Variables extends object = any,
>(
  validators: Validators,
  handler: (
    context: Context<PathParameters, Variables>,
    valid: ValidInput<Validators>,
  ) => NoInfer<
    | Allowed<Validators["responses"]>
    | AllowedInput<Validators>
    | Promise<Allowed<Validators["responses"]> | AllowedInput<Validators>>
  >,
): ValidatedHandler<
  PathParameters,
  Variables,
  ClientInput<Validators>,
  Declared<Validators["responses"]>
>;
export function validate(
  validators: RouteDescription,
  handler: (context: Context, valid: never) => Response | Promise<Response>,
): RouteHandler {
  if (typeof validators === "string") {
    throw new TypeError(
      "Cannot use validate() as middleware: " +
        "write validate({ json: schema }, (c, { json }) => …) as the route's handler",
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

  const { responses = {}, transforms, omitEmpty = false } = description;
  const isStrict = isStrictRoute(description);
  let areResponsesChecked = !isStrict || checkResponseSchemas(responses, transforms, "definition");
  const filter = isStrict ? responseFilter(responses, transforms) : undefined;
  const write = filter && responseWriter(responses);
  const headerNames = capitalizedNames(description.headers);
  const warn = description.omitEmpty === undefined ? warnOnce("GROUNDWORK_EMPTY_INPUT") : undefined;

  const validated = async (c: Context) => {
    areResponsesChecked ||= checkResponseSchemas(responses, transforms, "request");

    const valid: Parts = {};
    const issues: ValidationIssue[] = [];
    for (const [part, validator] of entries) {
      let result = await read(part, validator, c, omitEmpty);
      if (result.issues === undefined) {
        const given = result.value as Parts;
        if (part === "headers") addSpellings(given, headerNames);
        result = await check(part, validator, given);
        if (warn && part === "form" && hasStrayEmptyInput(given, result)) {
          warn(
            `The form of ${c.pattern ?? "a route"} took an empty input for a value. ` +
              "Give validate() omitEmpty: true to make such inputs absent, or false to keep them.",
          );
        }
      }
      if (result.issues === undefined) {
        valid[part] = result.value;
        continue;
      }
      if (result.issues.length === 0) issues.push({ in: part, path: "", message: "invalid" });
      for (const original of [...result.issues].slice(0, MAX_ISSUES)) {
        const issue = { in: part, path: describePath(original.path), message: original.message };
        issues.push(Object.defineProperty(issue, "original", { value: original }));
      }
    }
    if (issues.length > 0) throw new ValidationError(issues);

    if (write === undefined) return await handler(c, valid as never);

    const outer = c.declaredJson;
    const declared: DeclaredJson = c.declaredJson = { write, response: undefined };
    let response: Response;
    try {
      response = responseOf(c, await handler(c, valid as never));
    } finally {
      c.declaredJson = outer;
    }
    return response === declared.response ? response : await filter!(response);
  };
  return Object.assign(validated, { "~description": description });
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
