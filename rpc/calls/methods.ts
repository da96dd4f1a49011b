import { checkOptions } from "../../_internal/options.ts";
import {
  checkSchema,
  describePath,
  type SchemaIssue,
  type StandardSchema,
} from "../../_internal/standard_schema.ts";
import { RpcError, type RpcIssue } from "../rpc_error.ts";

/** A function of a service. */
// deno-lint-ignore no-explicit-any -- arguments and results are the service's own affair
export type Method = (...args: any[]) => unknown;

/**
 * Checks the arguments of a call: returns them, changed or not, or throws. It may be asynchronous.
 *
 * @category Server
 */
export type ArgumentsSchema = (args: unknown[]) => unknown[] | PromiseLike<unknown[]>;

/**
 * Options of {@linkcode RpcServer.register} and of an {@linkcode RpcTarget}.
 *
 * @category Server
 */
export interface RegisterOptions {
  /** The methods that can be called, inherited ones included. @default {those that the object's own class defines} */
  methods?: readonly string[];
  /**
   * Checks the arguments of a method, by its name: a Standard Schema of its only argument, a list with one for each argument, or a
   * function of all arguments.
   *
   * ArkType's schemas always need the list. A schema of the wrong type, such as `z.string()` for a
   * `Date`, does not compile; a wider one, such as `z.unknown()`, does. The check stops at the
   * first argument that fails.
   *
   * @default {arguments are not checked}
   */
  schemas?: Readonly<Record<string, ArgumentsSchema | StandardSchema | readonly StandardSchema[]>>;
}

/** The methods of an object that clients may call, and their schemas. */
export interface Offer {
  readonly methods: ReadonlyMap<string, Method>;
  readonly schemas: NonNullable<RegisterOptions["schemas"]>;
}

/** The most issues that a refusal lists: a long array can have one for each item. */
const MAX_ISSUES = 100;
/** The most issues that its message names. */
const MAX_NAMED_ISSUES = 10;
const MAX_TEXT_LENGTH = 1_000;
const RULES = { methods: "strings", schemas: "object" } as const;

/** The options that were given to the constructors of `RpcTarget`s. */
export const targetOptions: WeakMap<object, RegisterOptions> = new WeakMap();

/** Checks the names and types of the options. */
export function checkRegisterOptions(owner: string, options: RegisterOptions): RegisterOptions {
  return checkOptions(owner, options, RULES);
}

/**
 * Finds the methods that an object offers under a name.
 *
 * @throws {RpcError} With the code `not_found` if the options name a method that is not there.
 */
export function offerOf(name: string, target: object, options: RegisterOptions = {}): Offer {
  const methods = methodsOf(target, options.methods);
  const { schemas = {} } = options;
  for (const [method, schema] of Object.entries(schemas)) {
    if (!methods.has(method)) {
      throw new RpcError("not_found", `Cannot register ${name}: it has no method ${method}`);
    }
    if (schema === undefined || typeof schema === "function") continue;
    if ([schema].flat().every((one) => one?.["~standard"] !== undefined)) continue;
    const reason = `the schema of ${method} is neither a function nor made of Standard Schemas`;
    throw new RpcError("invalid_argument", `Cannot register ${name}: ${reason}`);
  }
  return { methods, schemas };
}

/** The schema of a method, if it has one. */
export function schemaOf({ schemas }: Offer, method: string): ArgumentsSchema | undefined {
  const schema = Object.hasOwn(schemas, method) ? schemas[method] : undefined;
  if (typeof schema === "object") return (args) => parseEach([schema].flat(), args);
  if (schema === undefined || !("~standard" in schema)) return schema;
  // ArkType's schemas are functions, which return their issues as an array.
  return async (args) => await parse(schema as StandardSchema, args) as unknown[];
}

/** A Standard Schema has thrown its `cause`. That is a failure, since it returns its refusals. */
export class SchemaFailure extends Error {}

async function parse(schema: StandardSchema, value: unknown, argument?: number): Promise<unknown> {
  let result;
  try {
    result = await checkSchema(schema, value);
  } catch (cause) {
    throw new SchemaFailure("The schema failed", { cause });
  }
  if (result.issues === undefined) return result.value;
  throw refusalOf(result.issues, argument);
}

async function parseEach(schemas: readonly StandardSchema[], args: unknown[]): Promise<unknown[]> {
  if (args.length > schemas.length) {
    throw new RpcError("invalid_argument", `it takes at most ${schemas.length}`);
  }
  const parsed: unknown[] = [];
  for (const [at, schema] of schemas.entries()) {
    parsed.push(await parse(schema, args[at], at));
  }
  return parsed;
}

/** The issues of the errors of {@linkcode refusalOf}. */
const listed = new WeakMap<object, RpcIssue[]>();

function listOf(issues: readonly SchemaIssue[], argument: number | undefined): RpcIssue[] {
  return [...issues].slice(0, MAX_ISSUES).map(({ path, message }) => ({
    ...argument !== undefined && { argument },
    path: describePath(path).slice(0, MAX_TEXT_LENGTH),
    message: String(message).slice(0, MAX_TEXT_LENGTH),
  }));
}

/** Makes the error of a Standard Schema of the argument at an index, or else of the list of all arguments. */
function refusalOf(issues: readonly SchemaIssue[], argument?: number): Error {
  const name = argument === undefined ? "arguments" : `argument ${argument + 1}`;
  const texts = [...issues].slice(0, MAX_NAMED_ISSUES)
    .map(({ path, message }) => `${describePath(path) || name}: ${message}`);

  const error = new Error(texts.join("; "));
  listed.set(error, listOf(issues, argument));
  return error;
}

/** Lists the issues of whatever a schema threw: those of a library's `parse()`, or else its message. */
export function issuesOf(thrown: unknown): RpcIssue[] {
  const known = listed.get(thrown as object);
  if (known !== undefined) return known;

  const { issues, message = "invalid" } = Object(thrown);
  return listOf(hasIssues(thrown) ? issues : [{ message }], undefined);
}

/** Whether an error lists what is wrong with a value, in the form of Standard Schema. */
export function hasIssues(thrown: unknown): boolean {
  if (listed.has(thrown as object)) return true;

  const { issues } = Object(thrown);
  return Array.isArray(issues) && issues.length > 0 && issues.every(isSchemaIssue);
}

function isSchemaIssue(issue: Partial<SchemaIssue> | undefined): boolean {
  return typeof issue?.message === "string" && Array.isArray(issue.path ?? []);
}

const cache = new WeakMap<object, ReadonlyMap<string, Method>>();

/**
 * The methods that may be called on an object: those that its own class defines, or the functions of a plain object. Neither the
 * constructor nor inherited methods, getters or fields of an instance are among them. A list may also name inherited methods and
 * function fields.
 */
function methodsOf(target: object, names?: readonly string[]): ReadonlyMap<string, Method> {
  const prototype: object | null = Object.getPrototypeOf(target);
  const plain = prototype === Object.prototype || prototype === null;
  if (names === undefined) {
    const known = plain ? undefined : cache.get(prototype!);
    if (known !== undefined) return known;
  }
  const methods = new Map<string, Method>();
  const source = plain ? target : prototype!;
  for (const name of names ?? Object.getOwnPropertyNames(source)) {
    const own = Object.getOwnPropertyDescriptor(source, name) ??
      (names === undefined ? undefined : findProperty(target, name));
    const isMethod = typeof own?.value === "function" && name !== "constructor" &&
      name !== "__proto__";
    if (isMethod) methods.set(name, own.value);
    else if (names !== undefined) {
      throw new RpcError(
        "not_found",
        `Cannot offer '${name}': the service has no such method`,
      );
    }
  }
  if (names === undefined && !plain) cache.set(prototype!, methods);
  return methods;
}

/** A property of an object or of its classes, but not one that all objects have. */
function findProperty(target: object, name: string): PropertyDescriptor | undefined {
  let level: object | null = target;
  for (; level !== null && level !== Object.prototype; level = Object.getPrototypeOf(level)) {
    const found = Object.getOwnPropertyDescriptor(level, name);
    if (found !== undefined) return found;
  }
  return undefined;
}
