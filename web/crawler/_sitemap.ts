/**
 * Sitemaps by sitemaps.org: a `urlset`, a `sitemapindex`, an RSS or Atom feed, or a URL on each line;
 * each plain or gzipped.
 */
import { decode } from "../internal.ts";
import { type Chunks, limited, withHead } from "./_body.ts";
import { DocumentDecoder } from "./_document_decoder.ts";
import { FetchFailure } from "./_fetch_failure.ts";
import { extended } from "./_selection.ts";
import { type HtmlHandler, HtmlTokenizer } from "./html_tokenizer.ts";
import { normalizeUrl } from "./normalize_url.ts";

/** The protocol's limits for one file. */
const MAX_URLS = 50_000;
const MAX_BYTES = 52_428_800;
/** The element that holds a URL, by the local name of the root. */
const URL_ELEMENTS = new Map([
  ["urlset", "loc"],
  ["sitemapindex", "loc"],
  ["rss", "link"],
  ["rdf", "link"],
  ["feed", "link"],
]);

export interface Sitemap {
  readonly pages: string[];
  readonly sitemaps: string[];
  /** Set if it lists more URLs than the protocol allows. */
  truncated?: true;
}

class SitemapReader implements HtmlHandler {
  readonly found: Sitemap = { pages: [], sitemaps: [] };
  /** The local name of the root element. */
  root = "";
  /** Elements with another prefix than the root's are extensions, such as `image:loc`. */
  #prefix = "";
  #location = "";

  startTag(name: string, attributes: ReadonlyMap<string, string>): void {
    if (this.root === "") {
      this.root = name.slice(name.indexOf(":") + 1);
      this.#prefix = name.slice(0, name.indexOf(":") + 1);
    }
    this.#location = "";
    const isAtomLink = this.root === "feed" && this.#holdsUrl(name);
    if (!isAtomLink || (attributes.get("rel") ?? "alternate") !== "alternate") return;
    this.text(attributes.get("href") ?? "");
    this.endLocation();
  }

  text(text: string): void {
    this.#location = extended(this.#location, text);
  }

  endTag(name: string): void {
    if (this.#holdsUrl(name)) this.endLocation();
  }

  endLocation(): void {
    const list = this.root === "sitemapindex" ? this.found.sitemaps : this.found.pages;
    const url = this.#location === "" ? undefined : normalizeUrl(this.#location);
    this.#location = "";
    if (url === undefined) return;
    if (list.length < MAX_URLS) list.push(url);
    else this.found.truncated = true;
  }

  #holdsUrl(name: string): boolean {
    const wanted = URL_ELEMENTS.get(this.root) ?? "loc";
    return name === wanted || name === this.#prefix + wanted;
  }
}

/** @throws {FetchFailure} If the body is too large, or is not a sitemap. */
export async function readSitemap(body: Chunks): Promise<Sitemap> {
  const reader = new SitemapReader();
  const tokenizer = new HtmlTokenizer(reader, { isForeign: () => true });
  let isXml = false;
  let isBlank = true;
  const texts = new DocumentDecoder("", true).decode(limited(gunzipped(body), MAX_BYTES));
  for await (const text of texts) {
    isXml ||= text.includes("<");
    isBlank &&= text.trim() === "";
    if (isXml) {
      tokenizer.write(text);
      continue;
    }
    for (const [index, line] of text.split("\n").entries()) {
      if (index > 0) reader.endLocation();
      reader.text(line);
    }
  }
  if (isXml) tokenizer.end();
  else reader.endLocation();
  const { found, root } = reader;
  if (isBlank || found.pages.length > 0 || URL_ELEMENTS.has(root)) return found;
  throw new FetchFailure("not a sitemap");
}

async function* gunzipped(body: Chunks): Chunks {
  const chunks = withHead(body, 2);
  const head: Uint8Array = (await chunks.next()).value;
  async function* whole() {
    yield head;
    yield* chunks;
  }
  yield* head[0] === 0x1f && head[1] === 0x8b ? decode(whole(), ["gzip"]) : whole();
}
