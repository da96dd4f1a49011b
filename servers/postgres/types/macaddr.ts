/** `macaddr` and `macaddr8`, held as lower-case hexadecimal digits. */
import { bytesOf, invalidBinary } from "./binary.ts";
import { encodeHex } from "./bytes.ts";
import { invalidSyntax, raise } from "./errors.ts";
import { identity } from "./identity.ts";
import { compareText } from "./text.ts";
import type { Type } from "./type.ts";

/** An address has one kind of separator. That of six bytes also has groups of one size, which suits the separator. */
const GROUPINGS: Record<number, RegExp> = {
  6: /^(?:\w{12}|\w{6}[:-]\w{6}|\w{4}(?<wide>[.-])\w{4}\k<wide>\w{4}|\w\w(?<narrow>[:-])\w\w(?:\k<narrow>\w\w){4})$/,
  8: /^(?:[\w:]+|[\w.]+|[\w-]+)$/,
};

function addressType(name: string, oids: [number, number], size: number): Type<string> {
  /** Six bytes become eight with FF FE in the middle. */
  const fit = (hex: string) =>
    hex.length === 2 * size
      ? hex
      : hex.length === 12
      ? `${hex.slice(0, 6)}fffe${hex.slice(6)}`
      : undefined;
  return {
    ...identity(name, oids, "U", size),
    parse(input, context) {
      const text = input.trim().toLowerCase().replace(/\b\w\b/g, "0$&");
      const isValid = /^[\da-f]{2}(?:[:.-]?[\da-f]{2}){5,7}$/.test(text) &&
        (GROUPINGS[size]!.test(text) || context.readsStored);
      return isValid && fit(text.replace(/\W/g, "")) || raise(invalidSyntax(name, input));
    },
    format: (hex) => hex.match(/../g)!.join(":"),
    receive: (bytes) => fit(encodeHex(bytes)) ?? raise(invalidBinary()),
    send: (hex) => bytesOf(hex, "hex"),
    compare: compareText,
  };
}

export const macaddr: Type<string> = addressType("macaddr", [829, 1040], 6);
export const macaddr8: Type<string> = addressType("macaddr8", [774, 775], 8);
