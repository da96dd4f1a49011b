/** The type that `JsonSchema.strict()` infers. It mirrors what `DeclaredProperties` keeps. */
import type { StandardSchema } from "../../_internal/standard_schema.ts";

/**
 * The whole schema, whether defaults have been added, and the `type` that an enclosing schema gives
 * the same value.
 */
interface Scope {
  root: unknown;
  filled: boolean;
  type: unknown;
}

/** The type of the values of a strict schema; with `Filled`, after its defaults are added. */
export type StrictInstance<Source, Filled extends boolean> = Part<
  Source,
  { root: Source; filled: Filled; type: undefined }
>;

/** The type of a property or an item. */
type Part<Source, Around extends Scope> = Combined<
  Source,
  { root: Around["root"]; filled: Around["filled"]; type: undefined }
> extends infer Value ? Opened<Value> : never;

/** An object whose schemas say nothing about properties may have any. */
type Opened<Value> = Value extends object
  ? [keyof Value] extends [never] ? object extends Value ? Record<string, unknown> : Value : Value
  : Value;

/** The `type` of a schema, with `"null"` if it is `nullable`. */
export type TypeNames<Source, Type> =
  | (Type extends readonly (infer Name)[] ? Name : Type)
  | (Source extends { nullable: true } ? "null" : never);

type Combined<Source, Around extends Scope> = Source extends false ? never
  : Source extends StandardSchema<infer Input, infer Output>
    ? Around["filled"] extends true ? Output : Input
  : Source extends { const: infer Value } ? Value
  : Source extends { enum: readonly (infer Value)[] } ? Value
  : Source extends { type: infer Type } ? Applied<
      Source,
      { root: Around["root"]; filled: Around["filled"]; type: TypeNames<Source, Type> }
    >
  : Applied<Source, Around>;

type Applied<Source, Around extends Scope> =
  & OfType<Source, Around, Around["type"]>
  & (Source extends { $ref: infer Reference } ? Combined<Target<Reference, Around["root"]>, Around>
    : unknown)
  & (Source extends { allOf: infer List } ? AllOf<List, Around> : unknown)
  & (Source extends { anyOf: readonly (infer Branch)[] } ? Combined<Branch, Around> : unknown)
  & (Source extends { oneOf: readonly (infer Branch)[] } ? Combined<Branch, Around> : unknown);

type Target<Reference, Root> = Reference extends "#" ? Root
  : Reference extends `#/${infer Pointer}` ? At<Root, Pointer>
  : unknown;

/** The schema at the steps of a pointer. An escaped step is not followed. */
type At<Source, Pointer> = Pointer extends `${infer Step}/${infer Rest}`
  ? At<At<Source, Step>, Rest>
  : Pointer extends keyof Source ? Source[Pointer]
  : unknown;

type AllOf<List, Around extends Scope> = List extends readonly [infer First, ...infer Rest]
  ? Combined<First, Around> & AllOf<Rest, Around>
  : unknown;

type OfType<Source, Around extends Scope, Name> = Name extends "string"
  ? Source extends { format: "binary" } ? File : string
  : Name extends "number" | "integer" ? number
  : Name extends "boolean" ? boolean
  : Name extends "null" ? null
  : Name extends "array" ? ArrayOf<Source, Around>
  : Name extends "object" ? ObjectOf<Source, Around>
  : unknown;

type ArrayOf<Source, Around extends Scope> = Source extends
  { prefixItems: infer Prefix extends readonly unknown[] }
  ? TupleOf<Source, Around, PartsOf<Prefix, Around>, "items">
  : Source extends { items: infer Prefix extends readonly unknown[] }
    ? TupleOf<Source, Around, PartsOf<Prefix, Around>, "additionalItems">
  : Source extends { items: infer Item } ? Part<Item, Around>[]
  : unknown[];

type PartsOf<List, Around extends Scope> = {
  -readonly [Index in keyof List]: Part<List[Index], Around>;
};

/** The items of a tuple are optional, unless `minItems` is their number. `Rest` has the others. */
type TupleOf<Source, Around extends Scope, Head, Rest extends string> = Head extends unknown[] ? [
    ...(Source extends { minItems: Head["length"] } ? Head : Partial<Head>),
    ...(Source extends Record<Rest, infer Item> ? Part<Item, Around> : unknown)[],
  ]
  : never;

type ObjectOf<Source, Around extends Scope> =
  & MembersOf<
    Source extends { properties: infer Members } ? Members : unknown,
    Source extends { required: readonly (infer Key extends string)[] } ? Key : never,
    Around
  >
  & OtherMembers<Source, Around>
  & ([ConditionalKeys<Source>] extends [never] ? unknown
    : { [Key in ConditionalKeys<Source>]?: unknown });

type MembersOf<Members, Required extends string, Around extends Scope> =
  [keyof Members | Required] extends [never] ? object
    :
      & {
        -readonly [Key in Required | DefaultKeys<Members, Around>]: Key extends keyof Members
          ? Part<Members[Key], Around>
          : unknown;
      }
      & {
        -readonly [Key in Exclude<keyof Members, Required | DefaultKeys<Members, Around>>]?: Part<
          Members[Key],
          Around
        >;
      };

type DefaultKeys<Members, Around extends Scope> = Around["filled"] extends true ? {
    [Key in keyof Members]: Members[Key] extends { default: null }
      ? null extends Part<Members[Key], Around> ? Key : never
      : Members[Key] extends { default: unknown } ? Key
      : never;
  }[keyof Members]
  : never;

/** The properties that a schema admits without naming them. */
type OtherMembers<Source, Around extends Scope> = Source extends { patternProperties: object }
  ? Record<string, unknown>
  : Source extends { additionalProperties: infer Other extends object | true }
    ? Source extends { properties: object } ? Record<string, unknown>
    : { [name: string]: Part<Other, Around> }
  : Source extends { unevaluatedProperties: object | true } ? Record<string, unknown>
  : unknown;

/** The properties that are declared only under a condition. */
type ConditionalKeys<Source> = KeysOf<
  | Source[keyof Source & ("if" | "then" | "else")]
  | (Source extends { dependentSchemas: infer Schemas } ? Schemas[keyof Schemas] : never)
>;

type KeysOf<Source> = Source extends { properties: infer Members } ? keyof Members & string : never;
