/** Bit string functions (PostgreSQL 15, section 9.6). */
import { SqlError } from "../sql_error.ts";
import { MAX_BITS } from "../types/bit.ts";
import { outOfRange, raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import { folding } from "./accumulators.ts";
import { checkBit } from "./bytea.ts";
import { BITWISE } from "./integer.ts";
import type { Library } from "./library.ts";
import { CHARACTERS, defineSequence, joinText } from "./sequence.ts";

function shiftLeft(bits: string, count: number): string {
  return count < 0
    ? bits.slice(0, count).padStart(bits.length, "0")
    : bits.slice(count).padEnd(bits.length, "0");
}

function checkIndex(bits: string, index: number): number {
  if (index >= 0 && index < bits.length) return index;
  throw new SqlError("2202E", `bit index ${index} out of valid range (0..${bits.length - 1})`);
}

export function defineBitFunctions(library: Library): void {
  defineSequence(library, "bit", {
    ...CHARACTERS,
    position: (bits, part) => bits === "" ? 0 : bits.indexOf(part) + 1,
  });
  for (const [symbol, name, combine] of BITWISE) {
    const code = (a: string, b: string) => {
      if (a.length === b.length) {
        return a.replace(/./g, (bit, at) => String(combine(Number(bit), Number(b[at]))));
      }
      throw new SqlError("22026", `cannot ${name.toUpperCase()} bit strings of different sizes`);
    };
    library.scalar(`bit ${symbol} bit -> bit`, code);
    library.aggregate(`bit_${name}(bit) -> bit`, () => folding(code));
  }
  library.scalar(
    "~ bit -> bit",
    (bits: string) => bits.replace(/./g, (bit) => bit === "0" ? "1" : "0"),
  );
  library.scalar("bit << int4 -> bit", shiftLeft);
  library.scalar("bit >> int4 -> bit", (bits, count) => shiftLeft(bits, -count));
  library.scalar("varbit || varbit -> varbit", (a, b) => joinText([a, b]));
  library.scalar("bit_length(bit) -> int4", (bits) => bits.length);
  library.scalar("octet_length(bit) -> int4", (bits) => Math.ceil(bits.length / 8));
  library.scalar("bit_count(bit) -> int8", (bits: string) => bits.replaceAll("0", "").length);
  library.scalar(
    "get_bit(bit, int4) -> int4",
    (bits, index) => Number(bits[checkIndex(bits, index)]),
  );
  library.scalar(
    "set_bit(bit, int4, int4) -> bit",
    (bits: string, index, bit) =>
      bits.slice(0, checkIndex(bits, index)) + checkBit(bit) + bits.slice(index + 1),
  );
  library.cast("bit -> varbit", "implicit");
  library.cast("varbit -> bit", "implicit");
  for (const [type, name, width] of [["int4", "integer", 32], ["int8", "bigint", 64]] as const) {
    library.cast(
      `bit -> ${type}`,
      "explicit",
      (bits) =>
        bits.length > width
          ? raise(outOfRange(name))
          : exact.of(BigInt.asIntN(width, BigInt(`0b0${bits}`))),
    );
    // The cast in the other direction depends on the declared length, so it is a function.
    library.scalar(`bit(${type}, int4) -> bit`, (value, declared) => {
      const length = declared > 0 && declared <= MAX_BITS ? declared : 1;
      return BigInt.asUintN(length, BigInt(value)).toString(2).padStart(length, "0");
    });
  }
}
