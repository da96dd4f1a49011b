/** The rules of a lexer that its automaton cannot match, such as those with `\b` or lookahead. */
import { messageOf } from "../_internal/message_of.ts";
import { LexerDefinitionError } from "./_lexer_pattern.ts";

/** Compiles a rule's pattern to match at a given place, with `^` and `$` at the ends of each line. */
export function compileRegExp(name: string, source: string, flags: string): RegExp {
  try {
    return new RegExp(source, [...new Set(`${flags}my`)].join(""));
  } catch (cause) {
    throw new LexerDefinitionError(`Cannot read the rule '${name}': ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** Returns the end of the match that starts at `at`, or -1. It never splits a character. */
export function findMatchEnd(regExp: RegExp, text: string, at: number): number {
  regExp.lastIndex = at;
  if (!regExp.test(text)) return -1;

  const end = regExp.lastIndex;
  const isInsidePair = (text.codePointAt(end - 1) ?? 0) > 0xffff;
  return isInsidePair ? end + 1 : end;
}
