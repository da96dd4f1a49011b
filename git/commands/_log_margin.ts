/**
 * The left margin of a log: `--line-prefix`, and the drawing of `--graph`.
 *
 * @module
 */
import { type ByteString, splitLines } from "../_bytes.ts";
import type { HistoryGraph } from "../graph.ts";
import type { Cli } from "./cli.ts";

/** Writes text, and puts the margin before each of its lines. */
export class LogMargin {
  readonly #cli: Cli;
  readonly #prefix: ByteString;
  readonly #graph: HistoryGraph | undefined;
  /** Whether the current line has its margin. */
  #isLineOpen = false;

  constructor(cli: Cli, prefix: ByteString, graph: HistoryGraph | undefined) {
    this.#cli = cli;
    this.#prefix = prefix;
    this.#graph = graph;
  }

  write(text: ByteString): void {
    if (this.#graph === undefined && this.#prefix === "") return this.#cli.out(text);
    for (const line of splitLines(text)) this.#put(line);
  }

  /** Writes lines that begin with the prefix already, as those of a diff do. */
  writePrefixed(text: ByteString): void {
    if (this.#graph === undefined) return this.#cli.out(text);
    for (const line of splitLines(text)) {
      this.#put(line.startsWith(this.#prefix) ? line.slice(this.#prefix.length) : line);
    }
  }

  /** Writes the text of a commit, which starts beside its mark, and the rest of its drawing. */
  writeEntry(text: ByteString): void {
    const rows = [];
    while (this.#graph?.isDrawn === false) rows.push(this.#graph.drawRow());
    if (this.#graph === undefined) {
      this.#cli.out(this.#prefix);
      this.#isLineOpen = true;
      return this.write(text);
    }

    // Drawing and text are two columns, of which the shorter is padded.
    const ending = text.endsWith("\n") ? "\n" : "";
    const lines = text.slice(0, text.length - ending.length).split("\n");
    const markAt = Math.max(0, rows.findIndex(({ commit }) => commit));
    while (rows.length < markAt + lines.length) rows.push(this.#graph.drawRow());

    const block = rows.map((row, at) => this.#prefix + row.text + (lines[at - markAt] ?? ""));
    this.#cli.out(block.join("\n") + ending);
    this.#isLineOpen = ending === "";
  }

  /** Writes the line feed or NUL that ends an entry or stands between two. */
  writeDelimiter(delimiter: ByteString): void {
    if (delimiter === "\n") return this.write(delimiter);
    this.#cli.out(delimiter);
  }

  #put(piece: ByteString): void {
    const margin = this.#isLineOpen ? "" : this.#prefix + (this.#graph?.drawSpacer() ?? "");
    this.#cli.out(margin + piece);
    this.#isLineOpen = !piece.endsWith("\n");
  }
}
