import { expression, operand, primary } from "./expressions.ts";
import { plannable } from "./modifications.ts";
import { Parser } from "./parser.ts";
import type { Grammar } from "./recursion.ts";
import { BASE_VERSION, LATEST_VERSION, needsVersion } from "../versions.ts";
import { SqlError } from "../sql_error.ts";

export const GRAMMAR: Grammar = { expression, operand, primary, plannable };

function parseIn<T>(version: number, source: string, rule: (p: Parser) => T): T {
  const p = new Parser(source, GRAMMAR, version);
  const result = rule(p);
  return p.peek().kind === "end" ? result : p.fail();
}

function parsesIn(version: number, source: string, rule: (p: Parser) => unknown): boolean {
  try {
    parseIn(version, source, rule);
    return true;
  } catch {
    return false;
  }
}

/** Parses all of `source` by one rule. If only a later version's grammar allows it, the error says so. */
export function parseWhole<T>(source: string, rule: (p: Parser) => T, version = LATEST_VERSION): T {
  try {
    return parseIn(version, source, rule);
  } catch (error) {
    if (!(error instanceof SqlError) || error.fields.hint?.includes("--pg-version")) throw error;
    for (let later = Math.max(version, BASE_VERSION) + 1; later <= LATEST_VERSION; later++) {
      if (parsesIn(later, source, rule)) throw needsVersion(error, later);
    }
    throw error;
  }
}
