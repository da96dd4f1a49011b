/** The types of values that are copied to another process or thread. */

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
    ? ReadonlyMap<Key, Stripped<Item, By, [...Depth, 0]>> & T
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
