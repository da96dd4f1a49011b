import { checkOptions } from "../_internal/options.ts";
import { RpcError } from "./rpc_error.ts";

/** A function of a service. */
// deno-lint-ignore no-explicit-any -- arguments and results are the service's own affair
export type Method = (...args: any[]) => unknown;

/** Checks the arguments of a call: returns them, changed or not, or throws. It may be asynchronous. */
export type ArgumentsSchema = (args: unknown[]) => unknown[] | PromiseLike<unknown[]>;

/** Options of {@linkcode RpcServer.register} and of an {@linkcode RpcTarget}. */
export interface RegisterOptions {
  /** The methods that can be called, inherited ones included. @default {those that the object's own class defines} */
  methods?: readonly string[];
  /** Checks the arguments of a method, by its name: returns them, changed or not, or throws. */
  schemas?: Readonly<Record<string, ArgumentsSchema>>;
}

/** The methods of an object that clients may call, and their schemas. */
export interface Offer {
  readonly methods: ReadonlyMap<string, Method>;
  readonly schemas: Readonly<Record<string, ArgumentsSchema>>;
}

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
  const missing = Object.keys(schemas).find((method) => !methods.has(method));
  if (missing === undefined) return { methods, schemas };
  throw new RpcError("not_found", `Cannot register ${name}: it has no method ${missing}`);
}

/** The schema of a method, if it has one. */
export function schemaOf({ schemas }: Offer, method: string): ArgumentsSchema | undefined {
  return Object.hasOwn(schemas, method) ? schemas[method] : undefined;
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
