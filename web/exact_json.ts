/** The types of a client that also tell where JSON leaves a value out, or makes it `null`. */
import type { JsonResponse } from "./response/types.ts";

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
 * A value exactly as `c.json()` delivers it. Unlike in {@linkcode Jsonified}, a property that may be
 * `undefined` is optional, and such an item of an array is `null`.
 *
 * @category Clients
 */
export type Delivered<Value> = unknown extends Value ? Value
  : Value extends { toJSON(): infer Json } ? Delivered<Json>
  : Value extends string | number | boolean | null ? Value
  : Value extends bigint | Uint8Array ? string
  : Value extends ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | RegExp
    ? Record<never, never>
  : Value extends Unwritten ? never
  : Value extends readonly unknown[] ? {
      -readonly [Index in keyof Value]:
        | Delivered<Value[Index]>
        | ("never" extends Written<Value[Index]> ? null : never);
    }
  :
    & {
      [
        Key in keyof Value as "never" extends Written<Value[Key]> ? never : Exclude<Key, symbol>
      ]: Delivered<Value[Key]>;
    }
    & {
      [
        Key in keyof Value as "always" | "never" extends Written<Value[Key]> ? Exclude<Key, symbol>
          : never
      ]?: Delivered<Value[Key]>;
    };

/**
 * A response with its content as it is delivered, and the same marks of its status.
 *
 * @internal
 */
type DeliveredResponse<Output> = Output extends JsonResponse<infer Value>
  ? JsonResponse<Delivered<Value>> & Pick<Output, keyof Output & `~${number}`>
  : Output;

/**
 * An application's type for {@linkcode client}, with each response {@linkcode Delivered} exactly.
 *
 * @example
 * ```ts
 * import { App, client, type ExactJson } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const users = [{ id: 7 }];
 * const app = new App().get("/", (c) => c.json({ found: users.find(({ id }) => id === 8) }));
 * const api = client<ExactJson<typeof app>>("http://localhost", { fetch: app.request });
 *
 * const { found } = await (await api.get("/")).json();
 * assertEquals(found?.id, undefined); // `found.id` does not compile
 * ```
 *
 * @category Clients
 */
export type ExactJson<Application> = Application extends { readonly "~routes"?: infer Routes } ? {
    readonly "~routes"?: {
      [Key in keyof Routes]: {
        [Part in keyof Routes[Key]]: Part extends "output" ? DeliveredResponse<Routes[Key][Part]>
          : Routes[Key][Part];
      };
    };
  }
  : never;
