/**
 * Compares a value with integers that count in a coarser unit, such as a `Date` with seconds. The
 * mapping would round the value in its own way, and so move it past a stored one.
 *
 * @module
 */
import { type Codec, Sql, value } from "../sql.ts";
import { isInteger } from "./integer_sums.ts";
import { COMPARED_DIGITS, mappingOf, tidy } from "./mappings.ts";
import { asDouble, constantFor } from "./units.ts";

/** Moves a number of ticks to a whole one. */
export type Rounding = (ticks: number) => number;

/** The milliseconds of a stored 1, if `target` cannot hold every `Date`. */
function coarseTickOf(target: Sql): number | undefined {
  if (target.codec === undefined || !isInteger(target)) return undefined;
  const tickMs = mappingOf(target)!.tickMs;
  return tickMs !== undefined && tickMs > 1 ? tickMs : undefined;
}

/** Whether `target` has integers that are declared to count in another unit than the program's. */
function isCoarse(target: Sql): boolean {
  if (coarseTickOf(target) !== undefined) return true;
  return isInteger(target) && (mappingOf(target)?.perUnit ?? 1) !== 1;
}

/** The stored value of a `Date` that lies between two values of `target`; otherwise `undefined`. */
export function ticksOf(target: Sql, content: unknown): number | undefined {
  if (!(content instanceof Date)) return undefined;
  const ticks = content.valueOf() / (coarseTickOf(target) ?? NaN);
  return Number.isFinite(ticks) && !Number.isInteger(ticks) ? ticks : undefined;
}

/** Whether `given` is a placeholder whose value may lie between two values of `target`. */
export function isOpenBound(target: unknown, given: unknown): given is Sql {
  if (!(target instanceof Sql) || target.codec === undefined || !(given instanceof Sql)) {
    return false;
  }
  const [only, more] = given.chunks;
  return typeof only === "object" && only.type === "placeholder" && more === undefined &&
    isCoarse(target);
}

/**
 * The right side of a comparison with `target`, if it is a `Date` or a placeholder that the mapping
 * may round. A bound of a range is moved by `round`, so that an index still serves it.
 */
export function boundOperand(target: Sql, given: object, round?: Rounding): Sql | undefined {
  const { codec, kind } = target;
  if (codec === undefined) return undefined;

  const [only, more] = given instanceof Sql ? given.chunks : [];
  if (typeof only === "object" && only.type === "placeholder" && more === undefined) {
    if (round === undefined || !isCoarse(target)) return undefined;
    return new Sql([{ ...only, kind, target, write: boundWrite(target, round) }], kind);
  }

  const date = given instanceof Sql ? constantFor(target, given) : given;
  const ticks = ticksOf(target, date);
  if (ticks === undefined) return undefined;
  if (round === undefined) return asDouble(value(ticks, "real"));
  return new Sql([{ type: "parameter", value: boundWrite(target, round)(date), kind }], kind);
}

function boundWrite(target: Sql, round: Rounding): Codec["write"] {
  const { shape, perUnit } = mappingOf(target)!;
  return (content) => {
    const stored = shape === "scaled" && typeof content === "number"
      ? tidy(content * perUnit, COMPARED_DIGITS)
      : ticksOf(target, content);
    const isBetween = stored !== undefined && !Number.isInteger(stored);
    return isBetween ? round(stored) : target.codec!.write(content);
  };
}
