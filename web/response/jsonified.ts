/** The type of a value after its way through JSON. */
import type { Flat } from "../routing/path_params.ts";

/**
 * The values that JSON has no form for.
 *
 * @internal
 */
type Unwritten = undefined | void | symbol | ((...args: never[]) => unknown);

/**
 * Whether JSON writes a member `"always"`, `"never"`, or either, as the union of both.
 *
 * @internal
 */
type Written<Value> = unknown extends Value ? "always"
  : Value extends { toJSON(): infer Json } ? Written<Json>
  : Value extends Unwritten ? "never"
  : "always";

/**
 * A value as `c.json()` delivers it. Dates, bigints and bytes are text, and functions are gone. A
 * property that may be `undefined` is optional, and such an item of an array is `null`.
 *
 * @category Clients
 */
export type Jsonified<Value> = unknown extends Value ? Value
  : Value extends { toJSON(): infer Json } ? Jsonified<Json>
  : Value extends string | number | boolean | null ? Value
  : Value extends bigint | Uint8Array ? string
  : Value extends RegExp ? Record<never, never>
  : Value extends Unwritten | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> ? never
  : Value extends readonly unknown[] ? {
      -readonly [Index in keyof Value]:
        | Jsonified<Value[Index]>
        | ("never" extends Written<Value[Index]> ? null : never);
    }
  : Flat<
    & {
      [
        Key in keyof Value as "never" extends Written<Value[Key]> ? never : Exclude<Key, symbol>
      ]: Jsonified<Value[Key]>;
    }
    & {
      [
        Key in keyof Value as "always" | "never" extends Written<Value[Key]> ? Exclude<Key, symbol>
          : never
      ]?: Jsonified<Value[Key]>;
    }
  >;
