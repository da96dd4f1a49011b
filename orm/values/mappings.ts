/**
 * Finds out what a mapping does to numbers, by reading a few samples through it.
 *
 * The database computes with stored values. Whether the result means anything in the program's unit
 * depends on the mapping, of which a program gives only its two functions.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { ValueKind } from "./value_kind.ts";
import type { Codec, Sql } from "../sql.ts";
import { DOUBLE_DIGITS, writeDecimal } from "../base/decimal.ts";

/** How the program's values relate to the stored numbers. */
export interface Mapping {
  /** The stored number for the program's 1, of a scaled mapping; otherwise 1. */
  readonly perUnit: number;
  /**
   * - `scaled`: they are a multiple of the stored numbers, as euros are of cents.
   * - `curved`: they rise or fall with them in another way, as degrees Celsius do with kelvins.
   * - `scrambled`: they are numbers in another order, such as disguised IDs.
   * - `opaque`: they show no number.
   */
  readonly shape: "scaled" | "curved" | "scrambled" | "opaque";
  /** Whether they are plain numbers, which can have any fraction. */
  readonly isNumber: boolean;
  /** Whether they fall where the stored numbers rise. */
  readonly isFalling: boolean;
  /** The constant by which they exceed the stored numbers, of a curved mapping that only adds one. */
  readonly shift: number | undefined;
  /** The line on which they lie, of a curved mapping that multiplies and adds. */
  readonly line?: { readonly slope: number; readonly intercept: number } | undefined;
  /** The time for which a stored 1 stands, if they are `Date`s that count from 1970. */
  readonly tickMs?: number | undefined;
}

const SAMPLES = [0, 1, 2, 3, 7, 10, 60, 100];
/** For a mapping that refuses small numbers, as one of years may. */
const LARGE_SAMPLES = [1_999, 2_000, 2_024, 100_000, 123_456, 1_000_000];
/** Values of the other kinds that keys have. */
const OTHER_SAMPLES: Partial<Record<ValueKind, readonly unknown[]>> = {
  text: ["a", "Ab", "12", "a:b"],
  uuid: ["0a1b2c3d-0000-4000-8000-00000000000f"],
  date: ["2024-02-29"],
  time: ["10:20:30"],
  boolean: [true, false],
  interval: ["P1D"],
  instant: ["2024-02-29T10:20:30.123456Z"],
  blob: [/* @__PURE__ */ Uint8Array.of(1, 2)],
  json: [{ a: 1 }, "a"],
  dynamic: ["a", 12n],
};
/** The sample of the kinds that remain, which are the formats of `timestamp()`. */
const SAMPLE_TIME_MS = 1_709_202_030_000;
const MIN_SAMPLES = 3;
/** A number of the program's that is large enough for rounding to hide little of its unit. */
const MANY_UNITS = 1e12;
/** Fewer digits than a double has, so that the noise of `n * 0.01` does not count. */
export const COMPARED_DIGITS = 12;

/** That of a number without a mapping. */
export const IDENTITY: Mapping = {
  shape: "scaled",
  perUnit: 1,
  isNumber: true,
  isFalling: false,
  shift: undefined,
};

/** The codec of an integer in the program's unit. As a plain one, it can meet fractions. */
export const INTEGER_IN_UNITS: Codec = { read: Number, write: (number) => number };

const MAPPINGS = new WeakMap<Codec, Mapping>();

/** For the codec of each column, the mapping that `mapped()` was given. */
export const DECLARED_MAPPINGS: WeakMap<Codec, Codec> = new WeakMap();

/** Whether a kind is one of numbers. */
export function isNumberKind(kind: ValueKind | undefined): boolean {
  return kind === "integer" || kind === "bigint" || kind === "real" || kind === "numeric";
}

/** The mapping of an expression of numbers; `undefined` if it has none, or is of another kind. */
export function mappingOf({ codec, kind }: Sql): Mapping | undefined {
  if (codec === undefined || !isNumberKind(kind)) return undefined;
  return getOrInsert(MAPPINGS, codec, () => examine(codec, kind!));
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

/** The number that a value is, or that is its only numeric member; otherwise NaN. */
export function numberIn(content: unknown): number {
  const direct = (one: unknown) =>
    /^(?:number|bigint|string)$/.test(typeof one) ? Number(one) : NaN;
  if (typeof content !== "object" || content === null) return direct(content);
  if (content instanceof Date || Array.isArray(content)) return NaN;

  const { toNumber } = content as { toNumber?: () => unknown };
  const own = attempt(() => Number(toNumber?.call(content) ?? content)) ?? NaN;
  if (!Number.isNaN(own)) return own;

  const inherited = Object.getOwnPropertyNames(Object.getPrototypeOf(content) ?? {});
  const members = [...Object.keys(content), ...inherited]
    .map((name) => direct(attempt(() => (content as Record<string, unknown>)[name])))
    .filter((member) => !Number.isNaN(member));
  return members.length === 1 ? members[0]! : NaN;
}

/** A program's function may refuse a sample, which then tells nothing. */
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
export function codecAs(expression: Sql, to: ValueKind): Codec | undefined {
  const { codec, kind: from } = expression;
  if (from === to) return codec;

  const mapping = mappingOf(expression)!;
  if (mapping.line && mapping.isNumber && (to === "real" || to === "numeric")) {
    return lineCodec(mapping, false);
  }
  return withMapping({
    read: (stored) => codec!.read(storedAs(from)(stored as number)),
    write: (given) => storedAs(to)(codec!.write(given) as number),
  }, mapping);
}

/** The codec of a result under a linear mapping, whose own functions may not take a fraction. */
export function lineCodec(mapping: Mapping, isDecimal: boolean): Codec {
  const { slope, intercept } = mapping.line!;
  const inType = (number: number) => isDecimal ? writeDecimal(String(tidy(number))) : number;
  return withMapping({
    read: (stored) => inType(intercept + slope * Number(stored)),
    write: (given) => inType(tidy((Number(given) - intercept) / slope)),
  }, { ...mapping, isNumber: !isDecimal });
}

/** Stored values with which to try the mapping of an expression. */
export function samplesOf({ kind }: Pick<Sql, "kind">): readonly unknown[] {
  if (kind?.endsWith("[]")) return [samplesOf({ kind: kind.slice(0, -2) as ValueKind })];
  if (isNumberKind(kind)) return [...SAMPLES, ...LARGE_SAMPLES].map(storedAs(kind));
  return OTHER_SAMPLES[kind!] ?? [new Date(SAMPLE_TIME_MS)];
}

/** Whether two expressions have one mapping, which `mapped()` was given for both. */
export function haveOneMapping({ codec: first }: Sql, { codec: second }: Sql): boolean {
  const declared = (codec: Codec | undefined) => codec && DECLARED_MAPPINGS.get(codec) || codec;
  return declared(first) === declared(second);
}

/** Whether each number that `from` reads is stored by `to` as it was, as far as samples show. */
export function storeAlike(to: Sql, from: Sql): boolean {
  if (to.codec === undefined || from.codec === undefined) return false;
  if (haveOneMapping(to, from)) return true;

  const rewrite = (by: Codec, content: unknown) => Number(attempt(() => by.write(content)));
  const contents = samplesOf(from).map((stored) => attempt(() => from.codec!.read(stored)))
    .filter((content) => !Number.isNaN(rewrite(from.codec!, content ?? undefined)));
  return contents.length > 0 &&
    contents.every((content) => rewrite(to.codec!, content) === rewrite(from.codec!, content));
}

/** Whether one stored text is read as two different strings or numbers, as far as samples show. */
export function readApart(first: Sql, second: Sql): boolean {
  if (haveOneMapping(first, second)) return false;
  return samplesOf(first).some((stored) => {
    const [one, other] = [first, second].map(({ codec }) =>
      codec ? attempt(() => codec.read(stored)) : stored
    );
    const isPrimitive = typeof one === "string" || typeof one === "number";
    return isPrimitive && typeof one === typeof other && !Object.is(one, other);
  });
}

/** The unit of a mapping that multiplies by a constant and then rounds, as `Math.round(n / 100)` does. */
function roundedUnit(codec: Codec, asStored: (number: number) => unknown): number | undefined {
  const perUnit = tidyRatio(Number(attempt(() => codec.write(MANY_UNITS))) / MANY_UNITS);
  const errors = [...SAMPLES, ...LARGE_SAMPLES].map((stored) =>
    Math.abs(Number(attempt(() => codec.read(asStored(stored)))) - stored / perUnit)
  );
  return errors[0] === 0 && errors.every((error) => error < 1) ? perUnit : undefined;
}

/** The milliseconds of a stored 1, if all samples are read as that many times their number. */
function tickOf(samples: readonly { stored: number; read: unknown }[]): number | undefined {
  const ticks = samples.filter(({ stored }) => stored !== 0)
    .map(({ stored, read }) => read instanceof Date ? read.valueOf() / stored : NaN);
  return ticks.every((tick) => tick > 0 && tick === ticks[0]) ? ticks[0] : undefined;
}

function examine(codec: Codec, kind: ValueKind): Mapping {
  const asStored = storedAs(kind);
  const readAll = (samples: readonly number[]) =>
    samples.map((stored) => ({ stored, read: attempt(() => codec.read(asStored(stored))) }))
      .filter(({ read }) => read !== undefined && read !== null);
  let samples = readAll(SAMPLES);
  if (samples.length < MIN_SAMPLES) samples = [...samples, ...readAll(LARGE_SAMPLES)];

  const isNumber = samples.some(({ read }) => typeof read === "number");
  const points = samples.map(({ stored, read }) => [stored, numberIn(read)] as const)
    .filter(([, number]) => Number.isFinite(number));
  const [lastStored, last] = points.at(-1) ?? [NaN, NaN];
  const steps = points.slice(1).map(([, number], at) => number - points[at]![1]);
  // Some texts, such as hexadecimal IDs, only look like numbers.
  const isUnknown = steps.every((step) => step === 0) ||
    (!isNumber && points.length < samples.length);
  const isSame = (a: number, b: number) => tidy(a, COMPARED_DIGITS) === tidy(b, COMPARED_DIGITS);
  const ratio = tidyRatio(lastStored / last);
  const isExact = !isUnknown && points.every(([stored, number]) => isSame(number * ratio, stored));
  const perUnit = isExact ? ratio : isNumber ? roundedUnit(codec, asStored) : undefined;
  if (perUnit !== undefined) {
    return { ...IDENTITY, perUnit, isNumber, isFalling: perUnit < 0 };
  }

  if (isUnknown) {
    // Only integers need a smaller unit, and 0 and 1 are what truth values count as.
    const isOwnUnit = kind === "real" || kind === "numeric" ||
      typeof samples[0]?.read === "boolean";
    const tickMs = tickOf(samples);
    return { ...IDENTITY, isNumber, tickMs, shape: isOwnUnit ? "scaled" : "opaque" };
  }

  const isFalling = steps.every((step) => step <= 0);
  const shift = tidy(last - lastStored, COMPARED_DIGITS);
  const [firstStored, first] = points[0]!;
  const slope = tidyRatio((last - first) / (lastStored - firstStored));
  const intercept = tidy(first - slope * firstStored);
  const isLine = points.every(([stored, number]) => isSame(intercept + slope * stored, number));
  return {
    ...IDENTITY,
    line: isLine ? { slope, intercept } : undefined,
    shape: isFalling || steps.every((step) => step >= 0) ? "curved" : "scrambled",
    isNumber,
    isFalling,
    shift: points.every(([stored, number]) => isSame(number - stored, shift)) ? shift : undefined,
  };
}

/** A copy of a codec, with a mapping that samples would not show. */
export function withMapping(codec: Codec, mapping: Mapping): Codec {
  const copy = { ...codec };
  MAPPINGS.set(copy, mapping);
  return copy;
}

/** The codec of a result with `perUnit` stored units in the program's 1, which is read as a number. */
export function scaledCodec(perUnit: number, kind: ValueKind): Codec {
  const mapping = { ...IDENTITY, perUnit, isFalling: perUnit < 0 };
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
