import type { Clock } from "../../../_internal/time.ts";
import type { Encoding } from "./encodings.ts";
import type { Order } from "./locale.ts";

/**
 * A SQL value, which is immutable; `null` is NULL. Its static type says how to read it: `boolean`; `number`
 * for int2, int4, oid and floats; for int8 a `number` if it is a safe integer and a `bigint` otherwise;
 * `string` for character types; `Uint8Array` for bytea; {@linkcode SqlArray}; {@linkcode SqlRow}.
 * The representation of any other type is private to it.
 */
export type Value = null | boolean | number | bigint | string | object;

/** A primitive that is the same key of a `Map` exactly for equal values of one type. */
export type HashKey = boolean | number | bigint | string;

/** An array, in row-major order. An empty one has no dimensions. */
export class SqlArray {
  constructor(
    readonly values: readonly Value[],
    readonly lengths: readonly number[] = values.length === 0 ? [] : [values.length],
    readonly lowerBounds: readonly number[] = lengths.map(() => 1),
  ) {}
}

/** An attribute of a composite type, or a column of a result. */
export interface Field {
  readonly name: string;
  readonly type: Type;
  /** The type modifier, or -1. */
  readonly typmod: number;
}

/** A composite value. It carries its fields because the type `record` does not. */
export class SqlRow {
  constructor(readonly fields: readonly Field[], readonly values: readonly Value[]) {}
}

/** A configuration, which has the OIDs of the dictionaries for each token type, or a dictionary. */
export type SearchDefinition =
  | { kind: "text search configuration"; mappings: Record<number, number[]> }
  | {
    kind: "text search dictionary";
    template: "simple" | "snowball" | "unaccent" | "synonym" | "ispell" | "thesaurus";
    parameters: Record<string, string>;
  };

/** The session as types and functions see it. The object lasts as long as the session. */
export interface CallContext {
  /** The current value of a setting by its lower-case name, as SHOW prints it. */
  setting(name: string): string;
  /** The encoding of text within binary forms, unless it is UTF-8. */
  readonly clientEncoding?: Encoding | undefined;
  /** The major version of PostgreSQL that the engine stands for. */
  readonly version: number;
  /** The order and the letters of the database's default collation. */
  readonly defaultOrder?: Order;
  /** The time of the engine. */
  readonly clock: Clock;
  /** The start of the transaction in microseconds since 1970. */
  readonly transactionMicros: number;
  /** The start of the statement in microseconds since 1970. */
  readonly statementMicros: number;
  /** Reads the present time in microseconds since 1970. It never goes back. */
  currentMicros(): number;
  /**
   * Whether the text to parse is the stored form of a value. Functions can make values that no input could
   * give, such as a circle with a negative radius, and those must be read back too.
   */
  readonly readsStored?: boolean;
  /** Sends a notice to the client. */
  notice(
    severity: "NOTICE" | "WARNING",
    code: string,
    message: string,
    fields?: { detail: string },
  ): void;
  /** Throws if the statement has timed out. Long loops call it now and then. */
  checkInterrupt(): void;
  /** The built-in or user-defined type with this OID. */
  typeByOid(oid: number): Type | undefined;
  /** Translates between names and OIDs for `regclass` and the other OID alias types; `type` is the type's name. */
  readonly objectNames?: {
    parse(type: string, text: string): number;
    format(type: string, oid: number): string | undefined;
  };
  /** The present OID for a stored value of an OID alias type. */
  currentOid?(type: string, oid: number): number;
  /** The text search configuration or dictionary with this OID. */
  searchDefinition?(oid: number): SearchDefinition | undefined;
  /** Throws if a value, which may be NULL, violates a constraint of the domain `type`, or is an uncommitted label. */
  checkDomain?(type: Type, value: Value): void;
}

/** The handling of a type modifier, as in `varchar(10)`, in PostgreSQL's encoding. */
export interface Modifier<T> {
  /** Validates and encodes the numbers in parentheses. */
  encode(numbers: readonly number[], context: CallContext): number;
  /** The whole name of the type with its modifier, as `format_type` prints it. */
  format(typmod: number): string;
  /** Rounds, pads or refuses a value. */
  apply(value: T, typmod: number, explicit: boolean): T;
}

export interface TypeCollation {
  /** The name of a built-in collation, or the key of a user's. */
  readonly name: string;
  /** The collation, if a user has defined it. */
  readonly defined?: { readonly oid: number; readonly name: string } | undefined;
  /** Whether it comes from a COLLATE clause, and not from a column. */
  readonly explicit: boolean;
  readonly order: Order;
}

/** A data type. Its methods never see NULL and do not use `this`. Types are equal if their OIDs are. */
export interface Type<T extends Value = Value> {
  readonly oid: number;
  /** The OID of the array of this type, or 0. */
  readonly arrayOid: number;
  /** `pg_type.typname`: `int4`, `_int4`. */
  readonly name: string;
  /** The name in messages: `integer`, `integer[]`. */
  readonly sqlName: string;
  /** `pg_type.typcategory`: `P` for pseudo-types, `X` for `unknown`. */
  readonly category: string;
  readonly preferred?: boolean;
  /** `pg_type.typlen`. */
  readonly length: number;
  /** The extension that must be installed for the type to be visible. */
  readonly extension?: string;
  /** The type of an array's elements. */
  readonly element?: Type;
  /** The type of the bounds of a range or a multirange. */
  readonly subtype?: Type;
  /** For a range or a multirange, the two types that belong together. */
  rangeTypes?(): { readonly range: Type; readonly multirange: Type };
  /** The attributes of a composite type. */
  readonly fields?: readonly Field[];
  /** The labels of an enum in order. Its values are the labels. */
  readonly labels?: readonly string[];
  /** The base type of a domain, whose methods and representation it shares. */
  readonly base?: Type;
  /** For a user's base type, the OID of the built-in type whose values and text forms it has. */
  readonly like?: number;
  /** The modifier that a domain gives its base type. */
  readonly baseTypmod?: number;
  /** The collation that `compare` follows, unless it is the default. An array has that of its elements. */
  readonly collation?: TypeCollation;
  /** If `compare` follows a user's operator class, the type as the built-in operators order it. */
  readonly withoutClass?: Type;
  readonly modifier?: Modifier<T>;
  /** Reads the text form. The caller applies the modifier; `typmod` is for types whose syntax depends on it. */
  parse(text: string, context: CallContext, typmod?: number): T;
  format(value: T, context: CallContext): string;
  /** Reads the binary form. */
  receive?(bytes: Uint8Array, context: CallContext): T;
  send?(value: T, context: CallContext): Uint8Array;
  /** The B-tree order; absent if the type has neither order nor equality. */
  compare?(a: T, b: T): number;
  /** Absent if a value is its own key. */
  hashKey?(value: T): HashKey;
}
