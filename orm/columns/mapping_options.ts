/** Reads the declarations of `mapped()` and `scaled()`. */
import { checkOptions, oneOf } from "../../_internal/options.ts";
import { BAD_QUERY } from "../base/options.ts";
import { DatabaseError } from "../errors.ts";
import type { Codec } from "../values/codec.ts";
import { isNumberKind, type Mapping, tidy, tidyRatio } from "../values/mappings.ts";
import type { ValueKind } from "../values/value_kind.ts";

/**
 * Options of {@linkcode ColumnBuilder.mapped}, which declare how the program's values relate to the
 * stored ones.
 *
 * @category Tables and columns
 */
export interface MappingOptions {
  /**
   * Whether the values have the order of the stored ones. This allows sorting, ranges, `min()` and
   * `max()`, and calculating with dates and intervals. `scale` and `epoch` imply it.
   *
   * @default {false}
   */
  keepsOrder?: boolean;
  /**
   * The stored number for the program's 1, such as 100 for a class of money that is stored in cents.
   * This allows arithmetic. A result is rounded to what the column can hold, and passed to `read`.
   *
   * @default {none}
   */
  scale?: number;
  /**
   * The unit in which the stored numbers count from 1970, if the values are moments.
   *
   * @default {none}
   */
  epoch?: "seconds" | "milliseconds";
}

const TICKS_MS = { seconds: 1_000, milliseconds: 1 };
const RULES = {
  keepsOrder: "boolean",
  scale: "any",
  epoch: /* @__PURE__ */ oneOf("seconds", "milliseconds"),
} as const;

/** The mapping that options declare for a column of a kind. */
export function readMapping(kind: ValueKind, options: MappingOptions): Mapping {
  const { keepsOrder, scale, epoch } = checkOptions("mapped()", options, RULES, BAD_QUERY);
  const isValid = scale === undefined
    ? epoch === undefined || isNumberKind(kind)
    : epoch === undefined && isNumberKind(kind) && Number.isFinite(scale) && scale > 0;
  if (!isValid) {
    throw new DatabaseError(
      "bad_query",
      "A unit is either a scale above 0 or an epoch, on a column of numbers",
    );
  }

  const shape = scale ? "scaled" : keepsOrder || epoch ? "ordered" : "opaque";
  const tickMs = epoch && TICKS_MS[epoch];
  return { shape, perUnit: tidyRatio(scale ?? 1), isNumber: false, tickMs };
}

/** The conversion of a column that stores `scale` times the program's number. */
export function scaledColumnCodec(kind: ValueKind, scale: number): Codec<number> {
  return {
    // A scale such as 0.1 is not an exact double, and leaves noise in whole numbers.
    read: (stored) => scale < 1 ? tidy(Number(stored) / scale) : Number(stored) / scale,
    write(given) {
      const stored = given * scale;
      if (kind === "real") return stored;
      if (kind === "numeric") return String(scale === 1 ? stored : tidy(stored));

      // A half rounds away from zero, also where the product has noise: 1.005 * 100 is below 100.5.
      const whole = Math.sign(stored) * Math.round(tidy(Math.abs(stored)));
      return kind === "bigint" && Number.isFinite(whole) ? BigInt(whole) : whole;
    },
  };
}
