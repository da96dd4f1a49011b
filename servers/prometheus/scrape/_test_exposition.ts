// @ts-nocheck: tests need no type annotations
import { ExpositionParser } from "./exposition.ts";

/** Parses a whole text. */
export function* parseExposition(text, options) {
  const parser = new ExpositionParser(options);
  for (let start = 0, end; start < text.length; start = end + 1) {
    end = text.indexOf("\n", start);
    if (end < 0) end = text.length;
    const entry = parser.parseLine(text.slice(start, end));
    if (entry) yield entry;
  }
  parser.end();
}
