/**
 * The wiki's markup: `# Headings`, paragraphs, `*emphasis*`, `**strong emphasis**`, and links as
 * `[[Page]]` or `[[Page|label]]`. A backslash makes the next mark plain text.
 *
 * Every text renders. A wrong link stays as it was typed and gets a diagnostic, and nothing that is
 * left open reaches past its own line.
 */
import { escape } from "@std/html";
import { type EditorRange, Lexer, TokenStream } from "../../../parser/mod.ts";

/** A mistake in a page, placed as an editor counts. */
export interface MarkupDiagnostic {
  readonly message: string;
  readonly range: EditorRange;
}

/** A page after parsing. */
export interface RenderedPage {
  /** The page as HTML, in which all of the author's text is escaped. */
  readonly html: string;
  /** The pages that it links to, each once, in the order of their first link. */
  readonly links: string[];
  /** The first 100 mistakes. */
  readonly diagnostics: MarkupDiagnostic[];
}

type Kind = "newline" | "space" | "hashes" | "escape" | "text" | "*" | "[[" | "|" | "]]";

const lexer = new Lexer<Kind>([
  { name: "newline", pattern: /\r\n?|\n/ },
  { name: "space", pattern: /[ \t]+/ },
  { name: "hashes", pattern: /#{1,6}/ },
  { name: "escape", pattern: /\\[\\*#|\[\]]/ },
  ...(["*", "[[", "|", "]]"] as const).map((name) => ({ name, literal: name })),
  { name: "text", pattern: /[^\r\n \t\\*|\[\]]+|[\\\[\]]/ },
]);

const WORDS: readonly Kind[] = ["text", "space", "hashes", "escape", "*"];

/** The tags of emphasis with their marks, the longer mark first. */
const EMPHASES = [{ tag: "strong", stars: 2 }, { tag: "em", stars: 1 }] as const;

/** Returns the address of a page. */
export function pageUrl(page: string): string {
  return `/pages/${encodeURIComponent(page.toWellFormed())}`;
}

/** Parses a page. `urlOf` gives the address that a link to a page leads to. */
export function renderMarkup(
  text: string,
  urlOf: (page: string) => string = pageUrl,
): RenderedPage {
  const stream = new TokenStream(lexer, text);
  const parser = new MarkupParser(stream, urlOf);
  const html = parser.page();
  const diagnostics = stream.diagnostics.map(({ message, span }) => ({
    message,
    range: stream.source.editorRange(span),
  }));
  return { html, links: [...parser.links], diagnostics };
}

/** Each rule consumes its tokens and returns their HTML. */
class MarkupParser {
  readonly links = new Set<string>();
  readonly #stream: TokenStream<Kind>;
  readonly #urlOf: (page: string) => string;

  constructor(stream: TokenStream<Kind>, urlOf: (page: string) => string) {
    this.#stream = stream;
    this.#urlOf = urlOf;
  }

  page(): string {
    const blocks: string[] = [];
    let lines: string[] = [];
    const endParagraph = () => {
      if (lines.length > 0) blocks.push(`<p>${lines.join("\n")}</p>`);
      lines = [];
    };

    while (!this.#stream.atEnd) {
      const level = this.#stream.backtracking(() => this.#headingMark());
      const line = this.#line();
      if (level !== undefined || line === "") endParagraph();
      if (level !== undefined) blocks.push(`<h${level}>${line}</h${level}>`);
      else if (line !== "") lines.push(line);
    }
    endParagraph();
    return blocks.join("\n");
  }

  /** Returns the level of a heading. */
  #headingMark(): number | false {
    const level = this.#stream.text().length;
    return this.#stream.accept("hashes") && this.#stream.accept("space") && level;
  }

  #line(): string {
    let html = "";
    while (!this.#atLineEnd()) html += this.#inline([]);
    this.#stream.accept("newline");
    return html.trim();
  }

  /** `enclosing` has the tags that are open. They do not open again, which bounds the recursion. */
  #inline(enclosing: readonly string[]): string {
    const stream = this.#stream;
    if (stream.at("[[")) return this.#linkOrText();
    if (!stream.at("*")) return escape(this.#word());

    for (const { tag, stars } of EMPHASES) {
      if (enclosing.includes(tag)) continue;
      const start = stream.mark();
      const inner = this.#emphasized(stars, [...enclosing, tag]);
      if (inner !== undefined) return `<${tag}>${inner}</${tag}>`;
      // Not backtracking(): a wrong link inside must not undo the emphasis around it.
      stream.rewind(start);
    }
    return this.#word();
  }

  /** Parses text between two marks that touch it, so that `2 * 3 * 4` stays as it is. */
  #emphasized(stars: number, enclosing: readonly string[]): string | undefined {
    const stream = this.#stream;
    if (!this.#acceptStars(stars) || stream.at("space")) return undefined;

    let html = "";
    while (!this.#atLineEnd()) {
      const isAfterSpace = stream.at("space");
      const part = this.#inline(enclosing);
      // Giving up at an unpaired star keeps a line of many stars linear.
      if (part === "*" && stream.text(stream.index - 1) === "*") return undefined;
      html += part;
      if (!isAfterSpace && this.#acceptStars(stars)) return html;
    }
    return undefined;
  }

  #acceptStars(count: number): boolean {
    const star = lexer.kind("*");
    for (let i = 0; i < count; i++) if (this.#stream.peek(i) !== star) return false;
    for (let i = 0; i < count; i++) this.#stream.advance();
    return true;
  }

  #linkOrText(): string {
    const stream = this.#stream;
    const start = stream.start;
    return stream.recovering(() => this.#link(), ["newline", "[["], ["]]"]) ??
      escape(stream.source.text.slice(start, stream.previousEnd));
  }

  #link(): string | undefined {
    const stream = this.#stream;
    const start = stream.startOf(stream.advance());
    const page = this.#words();
    const label = stream.accept("|") ? this.#words() : "";

    if (!stream.accept("]]")) {
      stream.unexpected("']]'", { span: { start, end: stream.previousEnd } });
      return undefined;
    }
    if (page === "") {
      const span = { start, end: stream.previousEnd };
      stream.report({ severity: "error", code: "empty-link", message: "expected a page", span });
      return undefined;
    }

    this.links.add(page);
    return `<a href="${escape(this.#urlOf(page))}">${escape(label || page)}</a>`;
  }

  #words(): string {
    let text = "";
    while (WORDS.some((kind) => this.#stream.at(kind))) text += this.#word();
    return text.trim();
  }

  /** Consumes any token as plain text. */
  #word(): string {
    const isEscape = this.#stream.at("escape");
    const text = this.#stream.text(this.#stream.advance());
    return isEscape ? text.slice(1) : text;
  }

  #atLineEnd(): boolean {
    return this.#stream.atEnd || this.#stream.at("newline");
  }
}
