/**
 * Keeps what each column has declared about its mapping. The database computes with stored values,
 * and only a declaration says whether a result means anything to the program.
 *
 * @module
 */
import type { ValueKind } from "./value_kind.ts";
import type { Codec } from "./codec.ts";
import { DOUBLE_DIGITS, writeDecimal } from "../base/decimal.ts";

/** How the program's values relate to the stored ones. */
export interface Mapping {
  /**
   * - `scaled`: they are a multiple of the stored numbers, as euros are of cents.
   * - `ordered`: they have the order of the stored values.
   * - `opaque`: nothing is known about them.
   */
  readonly shape: "scaled" | "ordered" | "opaque";
  /** The stored number for the program's 1, of a scaled mapping; otherwise 1. */
  readonly perUnit: number;
  /** Whether they are plain numbers, which can have any fraction. */
  readonly isNumber: boolean;
  /** The time for which a stored 1 stands, if they are moments that count from 1970. */
  readonly tickMs?: number | undefined;
  /** The object that `mapped()` was given, which several columns may share. */
  readonly source?: Codec;
}

/** An expression, as far as its mapping goes. */
interface Typed {
  readonly kind: ValueKind | undefined;
  readonly codec: Codec | undefined;
}

/** Fewer digits than a double has, so that the noise of `n * 0.01` does not count. */
export const COMPARED_DIGITS = 12;

/** That of a number without a mapping. */
export const IDENTITY: Mapping = { shape: "scaled", perUnit: 1, isNumber: true };

const OPAQUE: Mapping = { shape: "opaque", perUnit: 1, isNumber: false };

/** The codec of an integer in the program's unit. As a plain one, it can meet fractions. */
export const INTEGER_IN_UNITS: Codec = { read: Number, write: (number) => number };

const MAPPINGS = new WeakMap<Codec, Mapping>();

/** Whether a kind is one of numbers. */
export function isNumberKind(kind: ValueKind | undefined): boolean {
  return kind === "integer" || kind === "bigint" || kind === "real" || kind === "numeric";
}

/** The mapping of a codec. */
export function declaredMapping(codec: Codec): Mapping {
  return MAPPINGS.get(codec) ?? OPAQUE;
}

/** The mapping of an expression of numbers; `undefined` if it has none, or is of another kind. */
export function mappingOf({ codec, kind }: Typed): Mapping | undefined {
  return codec !== undefined && isNumberKind(kind) ? declaredMapping(codec) : undefined;
}

/** A copy of a codec that has a mapping. */
export function withMapping(codec: Codec, mapping: Mapping): Codec {
  const copy = { ...codec };
  MAPPINGS.set(copy, mapping);
  return copy;
}

/** A double without the noise in its last digits. */
export function tidy(number: number, digits: number = DOUBLE_DIGITS): number {
  return Number.isInteger(number) ? number : Number(number.toPrecision(digits));
}

/** Like {@linkcode tidy}, but the inverse of a whole number stays that: 1/12 is not cut short. */
export function tidyRatio(ratio: number): number {
  const inverse = tidy(1 / ratio);
  return Number.isSafeInteger(inverse) ? 1 / inverse : tidy(ratio);
}

/** Gives `undefined` if a program's function refuses a value. */
export function attempt<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}

function storedAs(kind: ValueKind | undefined): (number: number) => unknown {
  if (kind !== "bigint") return kind === "numeric" ? String : Number;
  // A whole decimal may have zeros after its point, and more digits than a double.
  return (number) => {
    const digits = String(number).replace(/\.0*$/, "");
    return BigInt(/^-?\d+$/.test(digits) ? digits : Math.round(Number(number)));
  };
}

/** The codec of a mapped number, for its stored values in another kind of numbers. */
export function codecAs(expression: Typed, to: ValueKind): Codec | undefined {
  const { codec, kind: from } = expression;
  if (from === to) return codec;

  return withMapping({
    read: (stored) => codec!.read(storedAs(from)(stored as number)),
    write: (given) => storedAs(to)(codec!.write(given) as number),
  }, mappingOf(expression)!);
}

/** Whether two expressions are declared to store each value alike: by one mapping, or in one unit. */
export function storeAlike(first: Typed, second: Typed): boolean {
  if (first.codec === second.codec) return true;

  const [one, other] = [first, second].map(({ codec, kind }) =>
    codec ? declaredMapping(codec) : isNumberKind(kind) ? IDENTITY : OPAQUE
  ) as [Mapping, Mapping];
  if (one.shape === "scaled" && other.shape === "scaled") return one.perUnit === other.perUnit;
  if (one.tickMs !== undefined && one.tickMs === other.tickMs) return true;
  return one.source !== undefined && one.source === other.source;
}

/** The codec of a result with `perUnit` stored units in the program's 1, which is read as a number. */
export function scaledCodec(perUnit: number, kind: ValueKind): Codec {
  const mapping = { ...IDENTITY, perUnit };
  if (perUnit === 1 && kind === "integer") return withMapping(INTEGER_IN_UNITS, mapping);

  const codec: Codec = {
    read: (stored) => Number(stored) / perUnit,
    write(given) {
      if (typeof given !== "number") return given;
      const stored = tidy(given * perUnit);
      if (kind === "numeric") return writeDecimal(String(stored));
      return kind === "real" ? stored : Math.round(stored);
    },
  };
  return withMapping(codec, mapping);
}

/** Whether a value has the type that a codec reads, and so is not a stored one. */
export function isProgramValue(codec: Codec, content: unknown): boolean {
  return typeof attempt(() => codec.read(codec.write(content))) === typeof content;
}
