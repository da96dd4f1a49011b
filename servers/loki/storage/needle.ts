import { templateOf } from "./_text_column.ts";
import { hashesOf, mayContain } from "./_token_filter.ts";

/** Finds any of some texts. */
export class TextFinder {
  readonly #first: string;
  /** Only literals, so it cannot backtrack. */
  readonly #pattern: RegExp | undefined;

  constructor(texts: readonly string[], ignoreCase: boolean) {
    this.#first = texts[0]!;
    if (texts.length === 1 && !ignoreCase) return;
    const escaped = texts.map((text) => RegExp.escape(text));
    this.#pattern = new RegExp(escaped.join("|"), ignoreCase ? "giu" : "g");
  }

  /** The offset of the first occurrence from `start` on, or -1. */
  find(text: string, start: number): number {
    if (!this.#pattern) return text.indexOf(this.#first, start);
    this.#pattern.lastIndex = start;
    return this.#pattern.exec(text)?.index ?? -1;
  }
}

/** Texts of which a line must contain one. A scan uses them to skip chunks and lines. */
export class Needle extends TextFinder {
  /** Finds what the template of such a line contains, if anything. */
  readonly inTemplates: TextFinder | undefined;
  /** Whether that is the texts themselves. */
  readonly isAllInTemplates: boolean;
  readonly #hashes: Int32Array[];

  /** With a `label`, the text is its value, which is in the metadata unless the stream has the label. */
  constructor(texts: readonly string[], ignoreCase = false, readonly label?: string) {
    super(texts, ignoreCase);
    const parts = texts.map(templateOf);
    this.inTemplates = parts.includes("") ? undefined : new TextFinder(parts, ignoreCase);
    this.isAllInTemplates = parts.every((part, i) => part === texts[i] && !part.includes("0"));
    this.#hashes = texts.map((text) => hashesOf(text, ignoreCase));
  }

  /** Whether a token filter can rule it out. */
  get hasTokens(): boolean {
    return this.#hashes.every((hashes) => hashes.length > 0);
  }

  passes(filter: Uint8Array): boolean {
    return this.#hashes.some((hashes) => mayContain(filter, hashes));
  }
}
