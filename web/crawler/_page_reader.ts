import { systemClock } from "../../_internal/time.ts";
import { cssUrls } from "./_css_urls.ts";
import { OpenElements } from "./_open_elements.ts";
import { encodeQuery } from "./_query_encoding.ts";
import { extended, Selection, tidy } from "./_selection.ts";
import type { Selector } from "./_selector.ts";
import type { CrawledPage } from "./crawl_types.ts";
import { type HtmlHandler, HtmlTokenizer } from "./html_tokenizer.ts";
import { normalizeUrl } from "./normalize_url.ts";

type Attributes = ReadonlyMap<string, string>;

const LINK_ATTRIBUTES = new Map([["a", "href"], ["area", "href"], ["frame", "src"], [
  "iframe",
  "src",
]]);
/** The elements whose `src` is loaded with the page. */
const EMBEDS = /^(?:audio|embed|img|script|source|track|video)$/;
const RESOURCE_RELATION = /(?:^|\s)(?:stylesheet|icon|manifest|preload|modulepreload)(?:\s|$)/i;
/** An image candidate: its URL, which may contain commas, and then a comma or its descriptors. */
const SRCSET_CANDIDATE = /([^\s,](?:\S*[^\s,])?)(?:,|\s[^,]*|$)/g;
const REFRESH = /^\s*[\d.]+\s*[;,]\s*(?:url\s*=\s*)?["']?([^"']+)/i;
/** HTML elements that end an `<svg>` or `<math>` that was left open. */
const LEAVES_FOREIGN = /^(?:body|div|h[1-6]|li|meta|p|span|table|ul)$/;

/** Options of a {@linkcode PageReader}. */
export interface PageReaderOptions {
  /** Whether the page is XHTML, where any element may close itself. */
  readonly isXml?: boolean;
  /** Whether images, scripts and styles are collected. */
  readonly resources?: boolean | undefined;
  /** Tells the page's encoding once it has been read. */
  readonly decoder?: { readonly encoding: string };
}

/** Collects the title, links and selected values of one HTML page from its tokens. */
export class PageReader implements HtmlHandler {
  readonly #url: string;
  readonly #maxLinks: number;
  readonly #selections: (readonly [string, Selection])[];
  readonly #elements: OpenElements | undefined;
  readonly #links = new Set<string>();
  readonly #resources = new Set<string>();
  readonly #options: PageReaderOptions;
  #isTruncated = false;
  #base: string | undefined;
  #title: string | undefined;
  #isInTitle = false;
  /** The text of the open `<style>`, if resources are collected. */
  #style: string | undefined;
  #foreignDepth = 0;
  #mayFollow = true;

  constructor(
    url: string,
    selectors: ReadonlyMap<string, Selector>,
    maxLinks: number,
    options: PageReaderOptions = {},
  ) {
    this.#options = options;
    this.#url = url;
    this.#maxLinks = maxLinks;
    this.#selections = [...selectors].map(([name, selector]) => [name, new Selection(selector)]);
    if (selectors.size > 0) {
      this.#elements = new OpenElements(this.#selections.map(([, each]) => each));
    }
  }

  async read(
    texts: AsyncIterable<string> | Iterable<string>,
    robotsTag: string | null,
  ): Promise<CrawledPage> {
    this.#obey(robotsTag ?? "");
    const { isXml = false, resources } = this.#options;
    const tokenizer = new HtmlTokenizer(this, { isForeign: () => isXml || this.#foreignDepth > 0 });
    for await (const text of texts) tokenizer.write(text);
    tokenizer.end();
    const data = this.#selections.map(([name, selection]) => [name, selection.values()]);
    return {
      url: this.#url,
      title: tidy(this.#title ?? ""),
      links: this.#mayFollow ? this.#resolve(this.#links) : [],
      ...resources && { resources: this.#resolve(this.#resources) },
      ...this.#isTruncated && { truncated: true },
      fetchedAtMs: systemClock.now(),
      ...data.length > 0 && { data: Object.fromEntries(data) },
    };
  }

  #resolve(links: ReadonlySet<string>): string[] {
    const encoding = this.#options.decoder?.encoding ?? "utf-8";
    const base = this.#base ?? this.#url;
    const urls = [...links].map((link) => normalizeUrl(encodeQuery(link, encoding), base));
    return [...new Set(urls)].filter((url) => url !== undefined);
  }

  startTag(name: string, attributes: Attributes, isSelfClosing: boolean): void {
    const isForeignRoot = name === "svg" || name === "math";
    if (isForeignRoot && !isSelfClosing) this.#foreignDepth++;
    else if (this.#foreignDepth > 0 && LEAVES_FOREIGN.test(name)) this.#foreignDepth = 0;
    const isForeign = isForeignRoot || this.#foreignDepth > 0;
    const isEmpty = isSelfClosing && (isForeign || this.#options.isXml === true);
    this.#elements?.startTag(name, attributes, isEmpty);
    this.#isInTitle = name === "title" && !isForeign && !isEmpty && this.#title === undefined;
    if (this.#options.resources) {
      this.#readCss(attributes.get("style"));
      if (name === "style" && !isEmpty) this.#style = "";
    }

    if (name === "meta") {
      this.#readMeta(attributes);
    } else if (name === "base" && attributes.has("href")) {
      this.#base ??= normalizeUrl(attributes.get("href")!, this.#url);
    } else if (LINK_ATTRIBUTES.has(name) && !/\bnofollow\b/i.test(attributes.get("rel") ?? "")) {
      this.#add(this.#links, attributes.get(LINK_ATTRIBUTES.get(name)!));
    } else if (this.#options.resources) {
      this.#readResources(name, attributes);
    }
  }

  endTag(name: string): void {
    if (this.#foreignDepth > 0 && (name === "svg" || name === "math")) this.#foreignDepth--;
    this.#isInTitle = false;
    this.#readCss(this.#style);
    this.#style = undefined;
    this.#elements?.endTag(name);
  }

  text(text: string): void {
    if (this.#isInTitle) this.#title = extended(this.#title ?? "", text);
    if (this.#style !== undefined) this.#style += text;
    this.#elements?.text(text);
  }

  #readCss(css: string | undefined): void {
    for (const url of css ? cssUrls(css) : []) this.#add(this.#resources, url);
  }

  #readMeta(attributes: Attributes): void {
    const content = attributes.get("content") ?? "";
    if (attributes.get("name")?.toLowerCase() === "robots") this.#obey(content);
    if (attributes.get("http-equiv")?.toLowerCase() === "refresh") {
      this.#add(this.#links, REFRESH.exec(content)?.[1]);
    }
  }

  #obey(directives: string): void {
    if (/(?:^|,) *(?:nofollow|none)\b/i.test(directives)) this.#mayFollow = false;
  }

  #readResources(name: string, attributes: Attributes): void {
    if (name === "link" && RESOURCE_RELATION.test(attributes.get("rel") ?? "")) {
      this.#add(this.#resources, attributes.get("href") || undefined);
    }
    if (!EMBEDS.test(name)) return;
    for (const each of ["src", "poster"]) {
      this.#add(this.#resources, attributes.get(each) || undefined);
    }
    for (const [, url] of attributes.get("srcset")?.matchAll(SRCSET_CANDIDATE) ?? []) {
      this.#add(this.#resources, url);
    }
  }

  #add(links: Set<string>, link: string | undefined): void {
    if (link === undefined) return;
    // A table of contents links to each page many times, with different fragments.
    const hash = link.indexOf("#");
    const target = hash < 0 ? link : link.slice(0, hash);
    if (links.size < this.#maxLinks) links.add(target);
    else if (!links.has(target)) this.#isTruncated = true;
  }
}
