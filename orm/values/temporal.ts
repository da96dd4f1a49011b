/** Temporal's classes as values of columns. They are known by their tags, since a runtime may lack them. */
import type { ValueKind } from "./value_kind.ts";

/**
 * An instance of a class of `Temporal`, for compilers with or without its declarations.
 *
 * @category Tables and columns
 */
export interface TemporalValue<Name extends string> {
  /** The name of its class. */
  readonly [Symbol.toStringTag]: `Temporal.${Name}`;
}

/**
 * The values that a column takes besides those that it returns, such as a `Temporal.PlainDate`.
 *
 * @internal
 */
export type AlsoTaken<C> = C extends
  { readonly alsoTakes: { value(value: infer Also): void } | object } ? Also
  : never;

/** The classes that a kind of column stands for. The others have no such kind. */
const KINDS: Readonly<Record<string, ValueKind>> = {
  "Temporal.Instant": "instant",
  "Temporal.ZonedDateTime": "instant",
  "Temporal.PlainDate": "date",
  "Temporal.PlainTime": "time",
  "Temporal.Duration": "interval",
};

/** Returns the kind that holds a value of Temporal's, if it is one. */
export function temporalKindOf(content: unknown): ValueKind | undefined {
  if (typeof content !== "object" || content === null) return undefined;
  return KINDS[(content as TemporalValue<string>)[Symbol.toStringTag]];
}

/** Writes a value of Temporal's in ISO 8601, without the names of its zone and its calendar. */
export function temporalText(content: unknown): string {
  const zoned = content as { toInstant?(): unknown };
  return String(zoned.toInstant?.() ?? content).replace(/\[.*/, "");
}
