/** Code shared by the number and date templates of `to_char` (PostgreSQL 15, section 9.8). */

/** A pattern with its modifiers, or one literal character. */
export interface TemplateItem {
  /** The pattern in upper case; empty for a literal. */
  readonly key: string;
  /** The pattern or the character as it was written. */
  readonly text: string;
  readonly prefix?: string | undefined;
  readonly suffix?: string | undefined;
  readonly quoted?: boolean;
}

/** Splits a template. Patterns may be written in upper or lower case, or as in `patterns`. */
export function splitTemplate(
  template: string,
  patterns: readonly string[],
  prefixes = "",
  suffixes = "",
): TemplateItem[] {
  const names = patterns.flatMap((name) => [name, name.toUpperCase(), name.toLowerCase()])
    .sort((a, b) => b.length - a.length)
    .map((name) => RegExp.escape(name)).join("|");
  const item = new RegExp(
    `(${prefixes})?(?:(${names})(${suffixes})?|"((?:\\\\.|[^"])*)"?|(\\\\"|.|$))`,
    "gsu",
  );
  return [...template.matchAll(item)].flatMap<TemplateItem>(
    ([, prefix, text, suffix, quoted, literal]) => {
      if (text !== undefined) {
        return { key: text.toUpperCase(), text, prefix: prefix?.toUpperCase(), suffix };
      }
      return Array.from(
        (quoted ?? literal!).replace(/\\(.)/gs, "$1"),
        (text) => ({ key: "", text, quoted: quoted !== undefined }),
      );
    },
  );
}

/** Gives a capitalized word the case of a pattern. */
export function inCaseOf(pattern: string, word: string): string {
  if (pattern === pattern.toUpperCase()) return word.toUpperCase();
  return pattern === pattern.toLowerCase() ? word.toLowerCase() : word;
}

export function ordinalSuffix(digits: string): string {
  return digits.at(-2) === "1" ? "th" : ["th", "st", "nd", "rd"][Number(digits.at(-1))] ?? "th";
}

/** A number from 1 to 3999 in Roman numerals. */
export function romanNumeral(value: number): string {
  const shapes = ["", "0", "00", "000", "01", "1", "10", "100", "1000", "02"];
  return String(value).replace(
    /./g,
    (digit, at, all) =>
      shapes[Number(digit)]!.replace(
        /./g,
        (step) => "IVXLCDM"[(all.length - 1 - at) * 2 + Number(step)]!,
      ),
  );
}
