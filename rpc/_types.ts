/**
 * The heavy generic types: those of values that are copied to another process or thread, and those by which `register()` compares
 * schemas with a service.
 */
import type { StandardSchema } from "../_internal/standard_schema.ts";

/** @internal */
type Method = (...args: never[]) => unknown;

/** @internal */
type Data = string | number | bigint | boolean | null | undefined | void | Date | ArrayBufferView;

/**
 * The other classes that a structured clone keeps or transfers. The last two are ports and Node.js' keys.
 *
 * @internal
 */
type Cloned = ArrayBufferLike | RegExp | Error | Blob | ReadableStream | WritableStream | {
  postMessage: Method;
} | { export: Method; equals: Method };

/**
 * How a value is copied: by a codec, which calls `toJSON()`, or as a structured clone.
 *
 * @internal
 */
type Way = "codec" | "clone";

/**
 * A type in which each member that does not arrive is `never`, down to six levels.
 *
 * @internal
 */
type Stripped<T, By extends Way, Depth extends 0[] = []> = unknown extends T ? T
  : Depth["length"] extends 6 ? T
  : T extends Data | (By extends "clone" ? Cloned : never) ? T
  : T extends ArrayBuffer ? Uint8Array & T
  : T extends Method ? never
  : T extends ReadonlyMap<infer Key, infer Item>
    ? ReadonlyMap<Stripped<Key, By, [...Depth, 0]>, Stripped<Item, By, [...Depth, 0]>> & T
  : T extends ReadonlySet<infer Item> ? ReadonlySet<Stripped<Item, By, [...Depth, 0]>> & T
  : T extends readonly unknown[] ? { [Index in keyof T]: Stripped<T[Index], By, [...Depth, 0]> }
  : [By, T] extends ["codec", { toJSON(): infer Json }]
    ? Json & { [Key in Exclude<keyof T, keyof Json | "toString">]: never } & T
  : { [Key in keyof T]: Stripped<T[Key], By, [...Depth, 0]> } & T;

/**
 * A result as it arrives. Plain data keeps its type. An instance can still be passed where its class is expected, as to the next
 * call, but using a member that it has lost does not compile.
 *
 * @internal
 */
export type Received<T, By extends Way = "codec"> =
  & ([T] extends [Stripped<T, By>] ? unknown : Stripped<T, By>)
  & T;

/**
 * The type `T` of a method's parameter, unless it is a function. `Exclude` alone would stay unresolved for a generic service, so a
 * type that consists of its members passes first. `T` is compared with the method's own parameter, since a comparison with itself
 * would be decided here, for all types.
 *
 * @internal
 */
export type Sent<T, Of, Index> = Of extends (...args: infer Args) => unknown
  ? (() => { [Key in keyof T]: T[Key] }) extends () => Args[Index & keyof Args] ? T
  : Exclude<T, Method>
  : never;

/**
 * The schemas of a service. The empty tuples make the compiler infer lists as tuples.
 *
 * @internal
 */
export type MethodSchemas = Readonly<
  Record<
    string,
    | ((args: unknown[]) => [] | unknown[] | PromiseLike<[] | unknown[]>)
    | StandardSchema
    | readonly []
    | readonly StandardSchema[]
  >
>;

/** @internal */
type Output<Schema> = Schema extends
  { "~standard": { types?: { output: infer Value } | undefined } } ? Value
  : unknown;

/**
 * The arguments that a schema passes on.
 *
 * @internal
 */
type Checked<Schema> = Schema extends (args: never) => infer Result
  ? Schema extends StandardSchema ? unknown[] : Awaited<Result>
  : Schema extends readonly unknown[] ? { -readonly [Index in keyof Schema]: Output<Schema[Index]> }
  : [Output<Schema>];

/**
 * Has `true` among its members if a value can be of both types, down to six levels. A schema's type may be wider than its
 * parameter's in one property, as with a refinement, and narrower in another.
 *
 * @internal
 */
type Overlap<A, B, Depth extends 0[]> = Depth["length"] extends 6 ? true
  : A extends unknown ? B extends unknown ? A extends B ? true
      : B extends A ? true
      : [A, B] extends [readonly (infer ItemA)[], readonly (infer ItemB)[]]
        ? Overlap<ItemA, ItemB, [...Depth, 0]>
      : [A, B] extends [Record<string, unknown>, object]
        ? [Misfits<A, B, keyof B, [...Depth, 0]>] extends [never] ? true : false
      : false
    : never
  : never;

/**
 * The keys under which a schema's output `A` does not fit a parameter `B`.
 *
 * @internal
 */
type Misfits<A, B, Key, Depth extends 0[] = []> = Key extends keyof B
  ? Key extends keyof A
    ? true extends Overlap<Exclude<A[Key], undefined>, B[Key], Depth> ? never : Key
  : undefined extends B[Key] ? never
  : Key
  : never;

/**
 * The names of the methods that their schemas do not fit. Methods that are `private` cannot be compared.
 *
 * @internal
 */
type Refused<Service, Schemas, Name = keyof Schemas> = Name extends keyof Schemas & keyof Service
  ? Service[Name] extends (...args: infer Args) => unknown
    ? Service[Name] extends Taking<Checked<Schemas[Name]>> ? never
    : [Misfits<Checked<Schemas[Name]>, Args, Extract<keyof Args, `${number}`>>] extends [never]
      ? never
    : Name
  : never
  : never;

/**
 * A method that takes these arguments, or narrower ones.
 *
 * @internal
 */
type Taking<Args> = Args extends unknown[]
  ? number extends Args["length"] ? unknown : { method(...args: Args): unknown }["method"]
  : unknown;

/**
 * A service whose methods take what the schemas return. The first form also judges overloads, and a generic service by its
 * constraint, and it words the compiler's message.
 *
 * @internal
 */
export type Fitting<Service, Schemas> =
  | {
    readonly [Name in keyof Schemas as string extends Name ? never : Name]?:
      | Taking<Checked<Schemas[Name]>>
      | undefined;
  }
  | ([Refused<Service, Schemas>] extends [never] ? object : never);
