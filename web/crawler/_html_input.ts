/** More than the longest text that a state looks at: a named reference and the character after it. */
const LOOKAHEAD = 40;

/** A set of ASCII characters, as a table. */
export function charSet(characters: string): Uint8Array {
  return Uint8Array.from(
    { length: 128 },
    (_, code) => +characters.includes(String.fromCharCode(code)),
  );
}

/**
 * The tokenizer's input, with newlines normalised. The end of each chunk is held back until the next
 * one comes, so that a state can look ahead without caring where chunks were cut.
 */
export class HtmlInput {
  text = "";
  at = 0;
  #limit = 0;
  #endedWithCr = false;
  #hasNull = false;

  push(chunk: string): void {
    if (chunk === "") return;
    const fresh = this.#endedWithCr && chunk[0] === "\n" ? chunk.slice(1) : chunk;
    this.#endedWithCr = chunk.endsWith("\r");
    // Joined rather than added: a flat string is faster to index.
    this.text = [this.text.slice(this.at), fresh.replace(/\r\n?/g, "\n")].join("");
    this.at = 0;
    this.#hasNull = this.text.includes("\0");
    this.#limit = this.text.length - LOOKAHEAD;
    if (this.text.codePointAt(this.#limit - 1)! > 0xffff) this.#limit--;
  }

  end(): void {
    this.#limit = this.text.length;
  }

  /** Whether there is a character, with enough behind it to look ahead. */
  get isReady(): boolean {
    return this.at < this.#limit;
  }

  /** The next character; empty at the end. */
  peek(): string {
    return this.text.charAt(this.at);
  }

  next(): string {
    return this.text.charAt(this.at++);
  }

  /** Consumes a literal if it comes next. */
  skip(literal: string): boolean {
    const isNext = this.text.startsWith(literal, this.at);
    if (isNext) this.at += literal.length;
    return isNext;
  }

  /** Consumes the match of a sticky pattern if it comes next. */
  match(pattern: RegExp): boolean {
    pattern.lastIndex = this.at;
    const isNext = pattern.test(this.text);
    if (isNext) this.at = pattern.lastIndex;
    return isNext;
  }

  /** Consumes up to a character of the set. If `isReady` afterwards, that character comes next. */
  until(stops: Uint8Array, keepsNull = false): string {
    const { text, at: start } = this;
    const limit = this.#limit;
    let end = start;
    for (; end < limit; end++) {
      const code = text.charCodeAt(end);
      if (code < 128 && stops[code] === 1) break;
    }
    this.at = end;
    const run = text.slice(start, end);
    return this.#hasNull && !keepsNull ? run.replaceAll("\0", "\ufffd") : run;
  }
}
