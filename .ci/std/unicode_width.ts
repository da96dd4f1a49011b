/** Stands in for `@std/cli/unicode-width`. */
import { eastAsianWidth } from "npm:get-east-asian-width@1.3.0";

/** The npm build of the package lacks the table that the real function reads. */
export function unicodeWidth(text: string): number {
  let width = 0;
  for (const character of text) {
    if (!/[\p{M}\p{Cf}\p{Cc}]/u.test(character)) width += eastAsianWidth(character.codePointAt(0)!);
  }
  return width;
}
