/** The filters that split words such as `Wi-Fi`, `PowerShot` and `SD500` into their parts. */
import type { Parameters } from "./parameters.ts";
import type { Filter, Token } from "./_token.ts";

/** A piece of a term, which spans the positions `from` to `to` within it. */
interface Part {
  term: string;
  start: number;
  end: number;
  from: number;
  to: number;
}

function readPartPattern(parameters: Parameters): RegExp {
  const letters = parameters.boolean("split_on_case_change", true) ? "(?:U+L*|L+)" : "[UL]+";
  const splitsNumbers = parameters.boolean("split_on_numerics", true);
  const mixed = letters === "[UL]+" ? "[ULD]+" : "[ULD](?:[LD]|(?<!L)U)*";
  return new RegExp(splitsNumbers ? `${letters}|D+` : mixed, "g");
}

/** Writes for each code unit U, L, D or a space: a capital, another letter, a digit or a delimiter. */
function shapeOf(term: string): string {
  return term.replace(
    /(\p{Lu})|([\p{L}\p{M}\u{10000}-\u{10ffff}])|(\p{N})|./gsu,
    (one, upper, letter, digit) =>
      (upper ? "U" : letter ? "L" : digit ? "D" : " ").repeat(one.length),
  );
}

function joined(parts: Part[]): Part {
  const { start, from } = parts[0]!;
  const { end, to } = parts.at(-1)!;
  return { term: parts.map(({ term }) => term).join(""), start, end, from, to };
}

/** Reads the parameters, and returns the function that finds a term's parts. */
function readSplitter(parameters: Parameters): (term: string) => Part[] {
  const pattern = readPartPattern(parameters);
  const generates = [
    parameters.boolean("generate_word_parts", true),
    parameters.boolean("generate_number_parts", true),
  ];
  const catenates = [
    parameters.boolean("catenate_words", false),
    parameters.boolean("catenate_numbers", false),
  ];
  const catenatesAll = parameters.boolean("catenate_all", false);
  const dropsPossessive = parameters.boolean("stem_english_possessive", true);
  return (term) => {
    const shape = shapeOf(
      dropsPossessive ? term.replace(/(?<=\p{L})'s(?![\p{L}\p{N}])/giu, "  ") : term,
    );
    const all = [...shape.matchAll(pattern)].map(({ 0: { length }, index }): Part => {
      return {
        term: term.slice(index, index + length),
        start: index,
        end: index + length,
        from: 0,
        to: 1,
      };
    });
    if (all.length <= 1) return all;
    const kindOf = (part: Part | undefined) => part ? Number(shape[part.start] === "D") : -1;
    const parts: Part[] = [];
    let position = 0;
    for (let first = 0, last = 0; first < all.length; first = last) {
      const kind = kindOf(all[first]);
      while (kindOf(all[last]) === kind) last++;
      const run = all.slice(first, last);
      for (const part of run) {
        part.from = position;
        part.to = generates[kind] ? ++position : position + 1;
        if (generates[kind]) parts.push(part);
      }
      if (catenates[kind] && (run.length > 1 || !generates[kind])) parts.push(joined(run));
      if (catenates[kind] && !generates[kind]) position++;
    }
    const whole = { ...joined(all), to: Math.max(position, 1) };
    if (catenatesAll && !parts.some((part) => part.term === whole.term)) parts.push(whole);
    return parts;
  };
}

/** Makes the filter `word_delimiter_graph`, or `word_delimiter`, whose tokens span one position each. */
export function wordDelimiter(parameters: Parameters, isGraph: boolean): Filter {
  const split = readSplitter(parameters);
  const keepsOriginal = parameters.boolean("preserve_original", false);
  const protectedWords = new Set(parameters.strings("protected_words", []));
  const adjustsOffsets = !isGraph || parameters.boolean("adjust_offsets", true);
  const ignoresKeywords = isGraph && parameters.boolean("ignore_keywords", false);
  const partsOf = ({ term, isKeyword }: Token): Part[] => {
    const whole = { term, start: 0, end: term.length, from: 0, to: 1 };
    if (protectedWords.has(term) || (ignoresKeywords && isKeyword)) return [whole];
    const parts = split(term).sort((a, b) => a.from - b.from || (isGraph ? b.to - a.to : 0));
    if (!keepsOriginal || (parts.length === 1 && parts[0]!.term === term)) return parts;
    return [{ ...whole, to: parts.reduce((last, { to }) => Math.max(last, to), 1) }, ...parts];
  };
  return {
    open(next) {
      let pending = 0;
      return {
        push(token) {
          const parts = partsOf(token);
          // A token of nothing but delimiters leaves a gap in a graph only.
          pending += parts.length > 0 || isGraph
            ? token.increment
            : Math.max(token.increment - 1, 0);
          const hasOffsets = adjustsOffsets && token.end - token.start === token.term.length;
          let position = 0;
          for (const { term, start, end, from, to } of parts) {
            const offsets = hasOffsets && { start: token.start + start, end: token.start + end };
            const increment = pending + from - position;
            next.push({ ...token, ...offsets, term, increment, length: isGraph ? to - from : 1 });
            pending = 0;
            position = from;
          }
        },
        finish: (skipped) => next.finish(skipped),
      };
    },
  };
}
