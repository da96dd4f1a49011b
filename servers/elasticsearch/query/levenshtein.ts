/**
 * Finds the terms within some edits of a word. The rows of the edit distance are the states of an
 * automaton: terms share the rows of their common prefix, and where a row is dead the dictionary is
 * entered anew at the next character that could live.
 */
import type { FuzzyOptions } from "../query.ts";
import type { Dictionary } from "../storage/dictionary.ts";

/** The number of edits that an option allows for a word. */
export function allowedEdits(word: string, fuzziness: FuzzyOptions["fuzziness"] = "auto"): number {
  if (typeof fuzziness === "number") return fuzziness;
  const [one = 3, two = 6] = fuzziness.match(/\d+/g)?.map(Number) ?? [];
  const { length } = [...word];
  return length < one ? 0 : length < two ? 1 : 2;
}

function codesOf(text: string): number[] {
  return Array.from(text, (character) => character.codePointAt(0)!);
}

export class Levenshtein {
  readonly #prefix: string;
  readonly #word: number[];
  readonly #edits: number;
  readonly #transpositions: boolean;
  /** For each length of `#path`, the distances to the word's prefixes that are within `#edits` of that length. */
  readonly #rows: number[][];
  #path: number[] = [];

  constructor(word: string, options: FuzzyOptions) {
    const { prefixLength = 0, transpositions = true } = options;
    const characters = [...word];
    this.#prefix = characters.slice(0, prefixLength).join("");
    this.#word = codesOf(word.slice(this.#prefix.length));
    const edits = this.#edits = allowedEdits(word, options.fuzziness);
    this.#transpositions = transpositions;
    const isInWord = (length: number): boolean => length >= 0 && length <= this.#word.length;
    this.#rows = [
      Array.from({ length: 2 * edits + 1 }, (_, k) => isInWord(k - edits) ? k - edits : Infinity),
    ];
  }

  /** Computes the row behind `depth` characters of the path, and tells whether it is alive. */
  #step(depth: number): boolean {
    const [word, edits, path] = [this.#word, this.#edits, this.#path];
    const above = this.#rows[depth - 1]!;
    const row = this.#rows[depth] ??= above.slice();
    const code = path[depth - 1];
    let least = Infinity;
    for (let k = 0; k < row.length; k++) {
      const length = depth + k - edits;
      let distance = Infinity;
      if (length >= 0 && length <= word.length) {
        if (length > 0) distance = above[k]! + (word[length - 1] === code ? 0 : 1);
        if (k + 1 < row.length) distance = Math.min(distance, above[k + 1]! + 1);
        if (k > 0) distance = Math.min(distance, row[k - 1]! + 1);
        const isSwap = this.#transpositions && depth > 1 && length > 1 &&
          word[length - 2] === code && word[length - 1] === path[depth - 2];
        if (isSwap) distance = Math.min(distance, this.#rows[depth - 2]![k]! + 1);
      }
      least = Math.min(least, row[k] = distance);
    }
    return least <= edits;
  }

  /** Calls `found` for each term that is close enough, and `poll` for each that is looked at. */
  walk(
    dictionary: Dictionary,
    found: (term: string, edits: number) => void,
    poll: () => void,
  ): void {
    const prefix = this.#prefix;
    let alive = 0;
    for (let ordinal = dictionary.seek(prefix); ordinal < dictionary.count;) {
      poll();
      const term = dictionary.term(ordinal);
      if (!term.startsWith(prefix)) return;
      const path = codesOf(term.slice(prefix.length));
      let depth = 0;
      while (depth < alive && path[depth] === this.#path[depth]) depth++;
      this.#path = path;
      while (depth < path.length && this.#step(depth + 1)) depth++;
      alive = depth;
      if (depth === path.length) {
        const distance = this.#rows[depth]![this.#word.length - depth + this.#edits] ?? Infinity;
        if (distance <= this.#edits) found(term, distance);
        ordinal++;
        continue;
      }
      // Only a character of the word can do better than the one that failed.
      let next = 0x10_ffff;
      const near = this.#word.slice(Math.max(0, depth - this.#edits - 1), depth + this.#edits + 2);
      for (const code of near) if (code > path[depth]! && code < next) next = code;
      const target = prefix + String.fromCodePoint(...path.slice(0, depth), next);
      ordinal = Math.max(ordinal + 1, dictionary.seek(target));
    }
  }
}
