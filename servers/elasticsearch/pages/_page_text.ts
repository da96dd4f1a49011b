/** Extracts the text of an HTML page, without its navigation. */
import { type HtmlHandler, HtmlTokenizer } from "../../../web/crawler/mod.ts";

/** The parts of a page that matter to a search. */
export interface PageText {
  title: string;
  headings: string[];
  description: string;
  /** The paragraphs, with an empty line between two. */
  text: string;
  /** The `href` of `<link rel="canonical">` and of `<base>`, as they are written. */
  canonical: string | undefined;
  base: string | undefined;
  /** The contents of `<meta name="robots">`. */
  robots: string[];
}

type Attributes = ReadonlyMap<string, string>;

const VOID = /^(?:area|base|br|col|embed|hr|img|input|link|meta|source|track|wbr)$/;
const INLINE =
  /^(?:a|abbr|b|bd[io]|cite|code|data|del|dfn|em|font|i|ins|kbd|mark|q|s|samp|small|span|strong|su[bp]|time|tt|u|var|wbr)$/;
/** These elements separate words, but not paragraphs. */
const SPACING = /^(?:br|img|t[dh])$/;
const UNREAD =
  /^(?:aside|button|dialog|iframe|nav|noscript|script|select|style|svg|template|textarea|title)$/;
const UNREAD_ROLE = /^(?:banner|complementary|contentinfo|dialog|menu|menubar|navigation|search)$/;
const UNREAD_CLASS = /(?:^|\s)(?:breadcrumbs?|menu|nav|navbar|navigation|sidebar)(?:\s|$)/;
/** A start tag of these closes an open element of the same name. */
const SELF_ENDING = /^(?:d[dt]|li|option|p|t[dhr])$/;
/** Deeper elements count as a part of the one around them, so that an end tag costs a bounded search. */
const MAX_DEPTH = 256;

/** An open element, with what its ancestors hand down. */
interface Frame {
  readonly name: string;
  readonly isUnread: boolean;
  readonly isMain: boolean;
  readonly isInArticle: boolean;
  readonly isHeading: boolean;
}

const ROOT: Frame = {
  name: "",
  isUnread: false,
  isMain: false,
  isInArticle: false,
  isHeading: false,
};

function frameOf(name: string, attributes: Attributes, parent: Frame): Frame {
  const role = attributes.get("role") ?? "";
  const isMain = name === "main" || role === "main";
  const isPageFrame = !parent.isInArticle && (name === "header" || name === "footer");
  const isLayout = name === "html" || name === "body" || isMain;
  const isUnread = UNREAD.test(name) || UNREAD_ROLE.test(role) || isPageFrame ||
    attributes.has("hidden") ||
    attributes.get("aria-hidden") === "true" ||
    (!isLayout && UNREAD_CLASS.test(`${attributes.get("class")} ${attributes.get("id")}`));
  return {
    name,
    // The main part is read even if a `<nav>` before it was never closed.
    isUnread: isUnread || (parent.isUnread && !isMain),
    isMain: parent.isMain || isMain,
    isInArticle: parent.isInArticle || isMain || name === "article" || name === "section",
    isHeading: parent.isHeading || /^h[1-6]$/.test(name),
  };
}

function tidy(text: string): string {
  return text.replace(/\s+/g, " ").trim();
}

class Reader implements HtmlHandler {
  readonly page: PageText = {
    title: "",
    headings: [],
    description: "",
    text: "",
    canonical: undefined,
    base: undefined,
    robots: [],
  };
  readonly paragraphs: { text: string; frame: Frame }[] = [];
  readonly #frames = [ROOT];
  #paragraph = "";
  #frame = ROOT;

  get isInSvg(): boolean {
    return this.#frames.some(({ name }) => name === "svg");
  }

  startTag(name: string, attributes: Attributes, isSelfClosing: boolean): void {
    this.#separate(name);
    const value = (attribute: string) => attributes.get(attribute)?.toLowerCase();
    if (name === "meta" && value("name") === "robots") {
      this.page.robots.push(value("content") ?? "");
    } else if (name === "meta" && value("name") === "description") {
      this.page.description ||= tidy(attributes.get("content") ?? "");
    } else if (name === "link" && value("rel") === "canonical") {
      this.page.canonical ??= attributes.get("href");
    } else if (name === "base") this.page.base ??= attributes.get("href");
    if (VOID.test(name) || (isSelfClosing && (name === "svg" || this.isInSvg))) return;
    if (SELF_ENDING.test(name) && this.#frames.at(-1)!.name === name) this.#frames.pop();
    if (this.#frames.length < MAX_DEPTH) {
      this.#frames.push(frameOf(name, attributes, this.#frames.at(-1)!));
    }
  }

  endTag(name: string): void {
    this.#separate(name);
    const open = this.#frames.findLastIndex((frame) => frame.name === name);
    if (open > 0) this.#frames.length = open;
  }

  text(text: string): void {
    const frame = this.#frames.at(-1)!;
    if (frame.name === "title" && !this.isInSvg) this.page.title += text;
    if (frame.isUnread) return;
    this.#paragraph += text;
    this.#frame = frame;
  }

  endParagraph(): void {
    const text = tidy(this.#paragraph);
    if (text !== "") this.paragraphs.push({ text, frame: this.#frame });
    this.#paragraph = "";
  }

  #separate(name: string): void {
    if (SPACING.test(name)) this.#paragraph += " ";
    else if (!INLINE.test(name)) this.endParagraph();
  }
}

/** Reads a page. If it marks its main part, only that part counts. */
export function readPage(html: string): PageText {
  const reader: Reader = new Reader();
  new HtmlTokenizer(reader, { isForeign: () => reader.isInSvg }).end(html);
  reader.endParagraph();
  const main = reader.paragraphs.filter(({ frame }) => frame.isMain);
  const paragraphs = main.length > 0 ? main : reader.paragraphs;
  const headings = paragraphs.filter(({ frame }) => frame.isHeading).map(({ text }) => text);
  return {
    ...reader.page,
    title: tidy(reader.page.title) || (headings[0] ?? ""),
    headings,
    text: paragraphs.map(({ text }) => text).join("\n\n"),
  };
}
