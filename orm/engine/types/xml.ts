/** `xml`, held as its text. Input is checked for the shape of tags, their nesting and references. */
import { SqlError } from "../sql_error.ts";
import { identity } from "./identity.ts";
import { Scanner } from "./scanner.ts";
import { stringType } from "./text.ts";
import type { Type } from "./type.ts";

const TEXT = /[^<&]+|&(?:lt|gt|amp|apos|quot|#\d+|#x[\da-fA-F]+);/y;
const OPAQUE = /<!--.*?-->|<!\[CDATA\[.*?\]\]>|<\?.*?\?>|<!DOCTYPE[^[>]*>/sy;
const NAME = /[:A-Z_a-z\u00c0-\uffff][\w:.\u00b7\u00c0-\uffff-]*/y;
const ATTRIBUTE_VALUE = /\s*=\s*(?:"[^"<]*"|'[^'<]*')/y;

function isWellFormed(text: string): boolean {
  const open: string[] = [];
  for (const scanner = new Scanner(text); !scanner.done;) {
    if (scanner.match(TEXT) || scanner.match(OPAQUE)) continue;
    const start = scanner.match(/<\/?/y)?.[0];
    const name = start && scanner.match(NAME)?.[0];
    if (!name || start === "</" && open.pop() !== name) return false;
    if (start === "<") {
      while (scanner.skipSpace().match(NAME)) if (!scanner.match(ATTRIBUTE_VALUE)) return false;
      if (!scanner.accept("/")) open.push(name);
    }
    if (!scanner.skipSpace().accept(">")) return false;
  }
  return open.length === 0;
}

export const xml: Type<string> = stringType(identity("xml", [142, 143], "U", -1), (text) => {
  if (isWellFormed(text)) return text;
  throw new SqlError("2200N", "invalid XML content");
});
