/**
 * The kinds of values that every supported database can store; each names what a program sees.
 *
 * @category Drivers
 */
export type ValueKind =
  /** A safe integer (`number`). */
  | "integer"
  /** A 64-bit integer (`bigint`). */
  | "bigint"
  /** A double (`number`). */
  | "real"
  /** An exact decimal (`string`, with the digits that were stored). */
  | "numeric"
  /** A `string` without NUL. */
  | "text"
  /** A `boolean`. */
  | "boolean"
  /** A `Date`, to the millisecond, in UTC. */
  | "timestamp"
  /** The same, which SQLite keeps as milliseconds since 1970. */
  | "milliseconds"
  /** The same, which SQLite keeps as seconds since 1970. */
  | "seconds"
  /** The same, which SQLite keeps as its own functions write it. */
  | "datetime"
  /** The same, which SQLite keeps as ISO 8601 with `+00:00`. */
  | "offset"
  /** A moment to the microsecond (`string`, ISO 8601 in UTC). */
  | "instant"
  /** A day (`string`, `YYYY-MM-DD`). */
  | "date"
  /** A time of day (`string`, `HH:MM:SS`). */
  | "time"
  /** A span of time (`string`, ISO 8601). */
  | "interval"
  /** A UUID (`string`, in small letters). */
  | "uuid"
  /** Bytes (`Uint8Array`). */
  | "blob"
  /** Anything that JSON can hold. */
  | "json"
  /** Whatever SQLite has stored: `bigint`, `number`, `string` or `Uint8Array`. */
  | "dynamic"
  /** A list of values of one kind. */
  | ArrayKind;

/**
 * The kinds of lists.
 *
 * @category Drivers
 */
export type ArrayKind = `${
  | "integer"
  | "bigint"
  | "real"
  | "numeric"
  | "text"
  | "boolean"
  | "timestamp"
  | "milliseconds"
  | "seconds"
  | "datetime"
  | "offset"
  | "instant"
  | "date"
  | "time"
  | "interval"
  | "uuid"
  | "blob"
  | "json"}[]`;

/**
 * The kinds of single values.
 *
 * @category Drivers
 */
export type ScalarKind = Exclude<ValueKind, ArrayKind>;
