/** The extension `citext`: text that ignores case (PostgreSQL 15, appendix F.10). */
import { compareText, lowerCase, trimBlanks, upperCase } from "../../types/text.ts";
import type { CallContext } from "../../types/type.ts";
import { defineExtremes } from "../aggregates.ts";
import { Library } from "../library.ts";
import { bindIlike, defineLike } from "../like.ts";
import { compileRegex } from "../regex.ts";
import {
  defineRegexOperators,
  defineRegexSearches,
  replaceMatches,
  splitAtMatches,
} from "../regexp.ts";
import { CHARACTERS } from "../sequence.ts";
import { translate } from "../text.ts";
import { ORDERINGS } from "../comparison.ts";

function splitPart(
  context: CallContext,
  text: string,
  delimiter: string,
  position: number,
): string | null {
  return splitAtMatches(compileRegex(delimiter, "iq"), text, context)[position - 1] ?? null;
}

export function defineCitext({ registry }: Library): void {
  const library = new Library(registry, "citext");
  library.cast("citext -> text varchar", "implicit");
  library.cast("citext -> bpchar", "assignment");
  library.cast("text varchar -> citext", "assignment");
  library.cast("bpchar -> citext", "assignment", trimBlanks);
  library.cast("bool -> citext", "assignment", String);
  for (const right of ["citext", "text"]) {
    defineRegexOperators(library, "citext", right, "i");
    for (const symbol of ["~~", "~~*"]) defineLike(library, "citext", symbol, right, bindIlike);
  }
  for (const { symbol, suffix, ordered } of ORDERINGS) {
    library.scalar(
      `citext ~${symbol}~ citext as citext_pattern_${suffix} -> bool`,
      ordered((a, b) => compareText(lowerCase(a), lowerCase(b))),
    );
  }
  defineRegexSearches(library, "citext", "i");
  defineExtremes(library, "citext");
  for (const [name, sign] of [["smaller", -1], ["larger", 1]] as const) {
    library.generic(
      `citext_${name}(citext, citext) -> citext`,
      ({ result }) => (a, b) => result.compare!(a, b) * sign > 0 ? a : b,
    );
  }
  library.scalar(
    "strpos(citext, citext) -> int4",
    (text, part) => CHARACTERS.position(lowerCase(text), lowerCase(part)),
  );
  library.contextual(
    "replace(citext, citext, citext) -> text",
    (context, text, from, to) =>
      replaceMatches({ context, compile: compileRegex }, text, from, to, 1, 0, "iq"),
    {},
  );
  library.contextual("split_part(citext, citext, int4) -> text", splitPart, {});
  library.scalar(
    "translate(citext, citext, text) -> text",
    (text, from, to) => translate(translate(text, lowerCase(from), to), upperCase(from), to),
  );
}
