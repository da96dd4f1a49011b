/** Rules of options that hold PEM text. */
import type { CustomRule } from "../options.ts";
import { decodeText } from "../decode_text.ts";

const toText = (value: unknown) =>
  value instanceof Uint8Array ? decodeText(value, "the PEM text") : value;

/** The rule for PEM text. The bytes of a file are decoded, since `node:tls` takes those too. */
export const PEM_TEXT: CustomRule = {
  expected: "PEM text",
  test: (value) => typeof value === "string" && value !== "",
  convert: toText,
};

/** The rule for an array of PEM texts. */
export const PEM_TEXTS: CustomRule = {
  expected: "an array of PEM texts",
  test: (value) => Array.isArray(value) && value.every(PEM_TEXT.test),
  convert: (value) => Array.isArray(value) ? value.map(toText) : value,
};
