/** The forms of numbers that PostgreSQL 16 has added. */
import { needsVersion } from "../versions.ts";
import { invalidSyntax } from "./errors.ts";
import type { CallContext } from "./type.ts";

const OTHER_BASE = /^([+-]?)(0x(?:_?[\da-f])+|0o(?:_?[0-7])+|0b(?:_?[01])+)$/i;

/**
 * A number in the plain decimal form, from one with underscores or in another base.
 *
 * @throws {SqlError} If it has neither, or the version is before 16.
 */
export function plainDigits(
  input: string,
  type: string,
  { version }: Pick<CallContext, "version">,
): string {
  const text = input.trim();
  const [, sign, digits] = OTHER_BASE.exec(text) ?? [];
  const plain = digits
    ? sign! + BigInt(digits.replaceAll("_", ""))
    : text.replace(/(?<=\d)_(?=\d)/g, "");
  if (plain === text || plain.includes("_")) throw invalidSyntax(type, input);
  if (version < 16) throw needsVersion(invalidSyntax(type, input), 16);
  return plain;
}
