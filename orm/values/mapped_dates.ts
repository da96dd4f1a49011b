/**
 * Compares a `Date` with integers that count a coarser time, such as seconds. The mapping would round
 * the `Date` in its own way, and so move it past a stored value.
 *
 * @module
 */
import { DatabaseError } from "../errors.ts";
import { type Codec, Sql, value } from "../sql.ts";
import { isInteger } from "./integer_sums.ts";
import { mappingOf } from "./mappings.ts";
import { asDouble, constantFor } from "./units.ts";

/** Moves a number of ticks to a whole one. */
export type Rounding = (ticks: number) => number;

/** The milliseconds of a stored 1, if `target` cannot hold every `Date`. */
function coarseTickOf(target: Sql): number | undefined {
  if (target.codec === undefined || !isInteger(target)) return undefined;
  const tickMs = mappingOf(target)!.tickMs;
  return tickMs !== undefined && tickMs > 1 ? tickMs : undefined;
}

/** The stored value of a `Date` that lies between two values of `target`; otherwise `undefined`. */
export function ticksOf(target: Sql, content: unknown): number | undefined {
  if (!(content instanceof Date)) return undefined;
  const ticks = content.valueOf() / (coarseTickOf(target) ?? NaN);
  return Number.isFinite(ticks) && !Number.isInteger(ticks) ? ticks : undefined;
}

/** Whether `given` is a placeholder whose `Date` may lie between two values of `target`. */
export function isOpenDate(target: unknown, given: unknown): given is Sql {
  if (!(target instanceof Sql) || target.codec === undefined || !(given instanceof Sql)) {
    return false;
  }
  const [only, more] = given.chunks;
  return typeof only === "object" && only.type === "placeholder" && more === undefined &&
    coarseTickOf(target) !== undefined;
}

/**
 * The right side of a comparison with `target`, if it is a `Date` or a placeholder that the mapping
 * may round. A bound of a range is moved by `round`, so that an index still serves it.
 */
export function dateOperand(target: Sql, given: object, round?: Rounding): Sql | undefined {
  const { codec, kind } = target;
  if (codec === undefined) return undefined;

  const [only, more] = given instanceof Sql ? given.chunks : [];
  if (typeof only === "object" && only.type === "placeholder" && more === undefined) {
    if (coarseTickOf(target) === undefined) return undefined;
    return new Sql([{ ...only, kind, target, write: boundWrite(target, round) }], kind);
  }

  const date = given instanceof Sql ? constantFor(target, given) : given;
  const ticks = ticksOf(target, date);
  if (ticks === undefined) return undefined;
  if (round === undefined) return asDouble(value(ticks, "real"));
  return new Sql([{ type: "parameter", value: boundWrite(target, round)(date), kind }], kind);
}

function boundWrite(target: Sql, round: Rounding | undefined): Codec["write"] {
  const { write } = target.codec!;
  return (content) => {
    const ticks = ticksOf(target, content);
    if (ticks === undefined) return write(content);
    if (round !== undefined) return write(new Date(round(ticks) * coarseTickOf(target)!));

    throw new DatabaseError(
      "bad_value",
      `Cannot use ${(content as Date).toISOString()} for a placeholder, since the mapping would ` +
        "round it. Round it first, or write the date in place of the placeholder",
    );
  };
}
