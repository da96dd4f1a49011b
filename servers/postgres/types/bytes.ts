/** `bytea` and `uuid`. */
import { Buffer } from "node:buffer";
import { SqlError } from "../sql_error.ts";
import { binaryForm, bufferOf, bytesOf, encodeUtf8 } from "./binary.ts";
import { invalidParameter, invalidSyntax } from "./errors.ts";
import { identity } from "./identity.ts";
import { compareText } from "./text.ts";
import type { Type } from "./type.ts";

export function encodeHex(bytes: Uint8Array): string {
  return bufferOf(bytes).toString("hex");
}

/** Reads pairs of digits, with any white space between the pairs. */
export function decodeHex(text: string): Uint8Array {
  for (const { 0: run, index } of text.matchAll(/[^ \t\r\n]+/g)) {
    const odd = run.length % 2 === 1;
    const bad = /[^\da-fA-F]/u.exec(run)?.[0] ?? (odd ? text[index + run.length] : undefined);
    if (bad !== undefined) throw invalidParameter(`invalid hexadecimal digit: "${bad}"`);
    if (odd) throw invalidParameter("invalid hexadecimal data: odd number of digits");
  }
  return bytesOf(text.replace(/\s+/g, ""), "hex");
}

/** Writes backslashes twice, and in octal the bytes that `special` matches. */
export function encodeEscapes(bytes: Uint8Array, special: RegExp): string {
  return bufferOf(bytes).toString("latin1").replaceAll("\\", "\\\\")
    .replace(special, (byte) => `\\${byte.charCodeAt(0).toString(8).padStart(3, "0")}`);
}

export function decodeEscapes(text: string): Uint8Array {
  const raw = bufferOf(encodeUtf8(text)).toString("latin1");
  const decoded = raw.replace(/\\(\\|[0-3][0-7]{2})?/g, (_, escape?: string) => {
    if (escape === undefined) throw new SqlError("22P02", "invalid input syntax for type bytea");
    return escape === "\\" ? escape : String.fromCharCode(parseInt(escape, 8));
  });
  return bytesOf(decoded, "latin1");
}

export const bytea: Type<Uint8Array> = {
  ...identity("bytea", [17, 1001], "U", -1),
  parse: (input) => input.startsWith("\\x") ? decodeHex(input.slice(2)) : decodeEscapes(input),
  format: (value, context) =>
    context.setting("bytea_output") === "escape"
      ? encodeEscapes(value, /[^ -~]/g)
      : `\\x${encodeHex(value)}`,
  receive: (bytes) => new Uint8Array(bytes),
  send: (value) => value,
  compare: (a, b) => Buffer.compare(a, b),
  hashKey: (value) => bufferOf(value).toString("latin1"),
};

/** The UUID with these 32 lower-case digits. */
export function uuidOfHex(digits: string): string {
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

const CANONICAL_UUID = /^[\da-f]{8}-[\da-f]{4}-[\da-f]{4}-[\da-f]{4}-[\da-f]{12}$/;

export const uuid: Type<string> = {
  ...identity("uuid", [2950, 2951], "U", 16),
  parse(input) {
    if (CANONICAL_UUID.test(input)) return input;
    const bare = input.replace(/^\{(.*)\}$/, "$1").toLowerCase();
    if (!/^([\da-f]{4}-?){7}[\da-f]{4}$/.test(bare)) throw invalidSyntax("uuid", input);
    return uuidOfHex(bare.replaceAll("-", ""));
  },
  format: (value) => value,
  ...binaryForm(
    (reader) => uuidOfHex(encodeHex(reader.bytes(16))),
    (writer, value) => writer.bytes(bytesOf(value.replaceAll("-", ""), "hex")),
  ),
  compare: compareText,
};
