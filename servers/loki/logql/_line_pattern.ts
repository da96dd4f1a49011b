/** The patterns of `| pattern` and `|>`: literal text with captures such as `<ip>` and `<_>`. */
import type { Visit } from "./fields.ts";

export class LinePattern {
  /** The text before, between and after the captures. Only the first and the last may be empty. */
  readonly literals: readonly string[];
  readonly names: readonly string[];

  constructor(source: string) {
    const parts = source.split(/<([a-zA-Z_]\w*)>/);
    this.literals = parts.filter((_, i) => i % 2 === 0);
    this.names = parts.filter((_, i) => i % 2 === 1);
    if (this.literals.slice(1, -1).includes("")) throw new Error("found consecutive captures");
    const named = this.names.filter((name) => name !== "_");
    if (new Set(named).size < named.length) throw new Error("found a duplicate capture name");
  }

  get hasNames(): boolean {
    return this.names.some((name) => name !== "_");
  }

  /** Visits the named captures. One whose following text is missing takes the rest of the line. */
  extract(line: string, visit: Visit): void {
    const { literals, names } = this;
    if (line === "" || !line.startsWith(literals[0]!)) return;
    for (let i = 0, at = literals[0]!.length; i < names.length; i++) {
      const literal = literals[i + 1]!, end = literal === "" ? -1 : line.indexOf(literal, at);
      if (names[i] !== "_") visit(names[i]!, line.slice(at, end < 0 ? undefined : end));
      if (end < 0) return;
      at = end + literal.length;
    }
  }

  /** Whether the whole line matches, with some text for each capture. */
  test(line: string): boolean {
    const { literals } = this, last = literals.at(-1)!;
    if (literals.length === 1) return line === last;
    if (!line.startsWith(literals[0]!) || !line.endsWith(last)) return false;
    let at = literals[0]!.length;
    for (let i = 1; i < literals.length - 1; i++) {
      const found = line.indexOf(literals[i]!, at + 1);
      if (found < 0) return false;
      at = found + literals[i]!.length;
    }
    return at < line.length - last.length;
  }
}
