/** The notions that the descriptions of the Snowball stemmers share: regions, and lists of suffixes. */

/** Suffixes by their last character, the longest first, each with the name of its group. */
export type Suffixes<Group> = Pick<ReadonlyMap<string, readonly [string, Group][]>, "get">;

/** Prepares groups of suffixes, each written as one string, for {@linkcode Word.find}. */
export function suffixes<Group extends string>(groups: Record<Group, string>): Suffixes<Group> {
  return suffixTable(Object.entries(groups) as [Group, string][]);
}

/** Like {@linkcode suffixes}, for groups that are not names. */
export function suffixTable<Group>(groups: readonly (readonly [Group, string])[]): Suffixes<Group> {
  // A program that imports all languages uses few, so a table is built on first use.
  let table: Suffixes<Group> | undefined;
  return { get: (last) => (table ??= buildTable(groups)).get(last) };
}

function buildTable<Group>(groups: readonly (readonly [Group, string])[]): Suffixes<Group> {
  const all = groups
    .flatMap(([group, list]) => list.split(/\s+/).map((suffix): [string, Group] => [suffix, group]))
    .sort(([one], [other]) => other.length - one.length);

  const table = new Map<string, [string, Group][]>();
  for (const entry of all) {
    table.set(entry[0].at(-1)!, [...table.get(entry[0].at(-1)!) ?? [], entry]);
  }
  return table;
}

/** A word that loses its suffixes. A region is the offset from which it reaches to the word's end. */
export class Word {
  text: string;
  /** The offset of the suffix that was last found. */
  at = 0;
  readonly #vowels: string;

  constructor(text: string, vowels: string) {
    this.text = text;
    this.#vowels = vowels;
  }

  isVowel(at: number): boolean {
    return at >= 0 && at < this.text.length && this.#vowels.includes(this.text[at]!);
  }

  /** Turns letters into capitals, which are not vowels: some between vowels, and others after any vowel. */
  markConsonants(between: string, after = ""): void {
    for (let at = 1; at < this.text.length; at++) {
      const letter = this.text[at]!;
      const isMarked = after.includes(letter) || (between.includes(letter) && this.isVowel(at + 1));
      if (!isMarked || !this.isVowel(at - 1)) continue;
      this.text = this.text.slice(0, at) + letter.toUpperCase() + this.text.slice(at + 1);
    }
  }

  /** Returns the region after the first vowel, or non-vowel, from an offset on. */
  after(isVowel: boolean, from: number): number {
    while (from < this.text.length && this.isVowel(from) !== isVowel) from++;
    return Math.min(from + 1, this.text.length);
  }

  /** Returns the region after the first non-vowel that follows a vowel: R1 from 0, and R2 from R1. */
  region(from = 0): number {
    return this.after(false, this.after(true, from));
  }

  /** Returns the region RV of the Romance languages. */
  romanceRegion(): number {
    if (!this.isVowel(1)) return this.after(true, 2);
    return this.isVowel(0) ? this.after(false, 2) : 3;
  }

  /** Finds the longest of the suffixes that lie in a region, and returns its group. */
  find<Group>(table: Suffixes<Group>, region = 0): Group | undefined {
    for (const [suffix, group] of table.get(this.text.at(-1)!) ?? []) {
      if (this.endsWith(suffix, region)) return group;
    }
  }

  /** Finds one suffix in a region. */
  endsWith(suffix: string, region = 0): boolean {
    if (this.text.length - suffix.length < region || !this.text.endsWith(suffix)) return false;
    this.at = this.text.length - suffix.length;
    return true;
  }

  /** Tells whether one of some letters stands before the suffix found, and in a region. */
  follows(letters: string, region = 0): boolean {
    return this.at > region && letters.includes(this.text[this.at - 1]!);
  }

  /** Removes or replaces the suffix found if it lies in a region, and tells whether it did. */
  cut(region = 0, replacement = ""): boolean {
    if (this.at < region) return false;
    this.text = this.text.slice(0, this.at) + replacement;
    return true;
  }

  /** Removes or replaces a suffix if the word has it in a region, and tells whether it did. */
  remove(suffix: string, region = 0, replacement = ""): boolean {
    return this.endsWith(suffix) && this.cut(region, replacement);
  }
}
