/** The types by which `register()` compares schemas with a service. */
import type { StandardSchema } from "../../_internal/standard_schema.ts";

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
