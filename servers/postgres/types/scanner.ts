/** A position in a text that advances over literal strings and sticky patterns. */
export class Scanner {
  at = 0;

  constructor(readonly text: string) {}

  get done(): boolean {
    return this.at >= this.text.length;
  }

  peek(): string | undefined {
    return this.text[this.at];
  }

  /** Takes one code point; an empty string at the end. */
  next(): string {
    return this.text.slice(this.at, this.at += this.text.codePointAt(this.at)! > 0xffff ? 2 : 1);
  }

  accept(literal: string): boolean {
    const found = this.text.startsWith(literal, this.at);
    if (found) this.at += literal.length;
    return found;
  }

  match(sticky: RegExp): RegExpExecArray | null {
    sticky.lastIndex = this.at;
    const match = sticky.exec(this.text);
    if (match !== null) this.at = sticky.lastIndex;
    return match;
  }

  skipSpace(): this {
    while (!this.done && " \t\n\r\v\f".includes(this.text[this.at]!)) this.at++;
    return this;
  }
}
