/** Bit strings, held as strings of the digits 0 and 1. */
import { SqlError } from "../sql_error.ts";
import { binaryForm } from "./binary.ts";
import { type Identity, identity } from "./identity.ts";
import { compareText, declaredLength } from "./text.ts";
import type { Modifier, Type } from "./type.ts";

export const MAX_BITS = 83886080;

function parse(input: string): string {
  const hex = /^x/i.test(input);
  const digits = input.replace(/^[bx]/i, "");
  const bad = (hex ? /[^\da-fA-F]/u : /[^01]/u).exec(digits);
  if (bad) {
    throw new SqlError(
      "22P02",
      `"${bad[0]}" is not a valid ${hex ? "hexadecimal" : "binary"} digit`,
    );
  }
  return hex
    ? digits.replace(/./g, (digit) => parseInt(digit, 16).toString(2).padStart(4, "0"))
    : digits;
}

function bitType(id: Identity, apply: Modifier<string>["apply"]): Type<string> {
  return {
    ...id,
    preferred: id.name === "varbit",
    modifier: {
      encode: (numbers) => declaredLength(numbers, id.name, MAX_BITS),
      format: (typmod) => `${id.sqlName}(${typmod})`,
      apply,
    },
    parse,
    format: (value) => value,
    ...binaryForm((reader) => {
      const length = reader.int(4) >>> 0;
      const bytes = reader.bytes(Math.ceil(length / 8));
      return Array.from(bytes, (byte) => byte.toString(2).padStart(8, "0")).join("").slice(
        0,
        length,
      );
    }, (writer, value) => {
      writer.int(4, value.length);
      for (const [byte] of value.matchAll(/.{1,8}/g)) {
        writer.int(1, parseInt(byte.padEnd(8, "0"), 2));
      }
    }),
    compare: compareText,
  };
}

export const bit: Type<string> = bitType(
  identity("bit", [1560, 1561], "V", -1),
  (value, length, explicit) => {
    if (explicit || value.length === length) return value.slice(0, length).padEnd(length, "0");
    throw new SqlError(
      "22026",
      `bit string length ${value.length} does not match type bit(${length})`,
    );
  },
);

export const varbit: Type<string> = bitType(
  identity("varbit", [1562, 1563], "V", -1, "bit varying"),
  (value, length, explicit) => {
    if (explicit || value.length <= length) return value.slice(0, length);
    throw new SqlError("22001", `bit string too long for type bit varying(${length})`);
  },
);
