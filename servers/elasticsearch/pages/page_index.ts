import { createHash } from "node:crypto";
import { checkOptions, checkValue, either, type OptionPolicy } from "../../../_internal/options.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { SearchError } from "../errors.ts";
import type { Query } from "../query.ts";
import type { SearchRequest, SearchResult } from "../request.ts";
import type { Field, Schema } from "../schema.ts";
import { SearchIndex } from "../search_index.ts";
import { readPage } from "./_page_text.ts";
import { bandsOf, resemblance, shinglesOf } from "./_resemblance.ts";

/** Options of {@linkcode PageIndex.open}. */
export interface PageIndexOptions {
  /** The built-in analyzer for the pages' language. An existing index keeps its own. Default `"english"`. */
  analyzer?: string | undefined;
}

/** Options of {@linkcode PageIndex.addPage}. */
export interface AddPageOptions {
  /** A name for where the page comes from, such as the URL at which a crawl began. */
  source?: string;
}

/** The searchable part of a page. */
export interface Page {
  /** Its canonical URL. */
  url: string;
  /** The host of that URL. */
  host: string;
  /** Its title, or else its first heading. */
  title: string;
  /** Its headings. */
  headings: string[];
  /** The content of `<meta name="description">`. */
  description: string;
  /** Its paragraphs, without navigation. */
  text: string;
  /** The option `source` with which it was added. */
  source?: string | undefined;
}

/**
 * The effect of {@linkcode PageIndex.addPage}. A `duplicate` is found only once the page that it
 * repeats has gone or changed. A page is `excluded` by `noindex`, or if it is not HTML.
 */
export type PageOutcome = "added" | "updated" | "unchanged" | "duplicate" | "excluded";

interface Origin {
  source: string | undefined;
  etag: string | undefined;
  digest: string;
  /** The URL at which it was fetched, if that is too long for an id. */
  longUrl: string | undefined;
}

/** The document of a URL. A duplicate holds its page where nothing is indexed. */
type Entry = Origin & ((Page & { bands: string[] }) | { duplicateOf: string; hidden: Page });

/** Marks a page until its duplicates are placed, so that the next visit after a crash does that. */
const UNFINISHED = { etag: undefined, digest: "" };

const POLICY: OptionPolicy = { error: (message) => new SearchError("invalid_argument", message) };
const WEIGHTED_FIELDS = ["title^3", "headings^2", "description", "text"];
const MIN_RESEMBLANCE = 0.9;
/** The most pages that a new one is compared with. */
const MAX_COMPARED = 20;
const BATCH = 1_000;
const MAX_ID_LENGTH = 512;
/** A longer URL is stored, but is not a term. */
const MAX_TERM_LENGTH = 8_192;

function schemaOf(analyzer: string): Schema {
  const text: Field = { type: "text", analyzer };
  // A prefix or a correction needs the words as they were written.
  const withWords: Field = { ...text, variants: { words: { type: "text", analyzer: "standard" } } };
  return {
    dynamic: false,
    meta: { searchFields: WEIGHTED_FIELDS },
    fields: {
      url: { type: "keyword", ignoreAbove: MAX_TERM_LENGTH },
      host: "keyword",
      source: "keyword",
      bands: "keyword",
      duplicateOf: "keyword",
      title: withWords,
      headings: text,
      description: text,
      text: withWords,
    },
  };
}

function withoutFragment(url: string | URL, base?: string): string | undefined {
  const parsed = URL.parse(url, base);
  if (parsed === null || !/^https?:$/.test(parsed.protocol)) return undefined;
  parsed.hash = parsed.username = parsed.password = "";
  return parsed.href;
}

function hrefOf(url: string | URL): string {
  const href = withoutFragment(checkValue("a page", "url", url, either("string", "url"), POLICY));
  if (href !== undefined) return href;
  throw new SearchError(
    "invalid_argument",
    `Cannot use "${url}" for a page: it is not an HTTP URL`,
  );
}

/** A long URL ends in its hash, as a fragment, which no other id has. */
function idOf(href: string): string {
  if (href.length <= MAX_ID_LENGTH) return href;
  const hash = `#${createHash("sha256").update(href).digest("base64url")}`;
  return href.slice(0, MAX_ID_LENGTH - hash.length) + hash;
}

/** A directive after a crawler's name, as in "otherbot: noindex", is not for everybody. */
function forbidsIndexing(rules: string): boolean {
  return /(?:^|,)\s*(?:noindex|none)\b/i.test(rules);
}

function isExcluded(headers: Headers): boolean {
  const type = headers.get("content-type") ?? "text/html";
  return !/^(?:text\/html|application\/xhtml\+xml)\b/i.test(type) ||
    forbidsIndexing(headers.get("x-robots-tag") ?? "");
}

function pageOf(href: string, headers: Headers, html: string): Page | undefined {
  const { robots, canonical, base, ...texts } = readPage(html);
  if (robots.some(forbidsIndexing)) return undefined;
  const declared = /<([^<>]*)>\s*;\s*rel="?canonical\b/i.exec(headers.get("link") ?? "")?.[1] ??
    canonical;
  const target = withoutFragment(declared ?? href, withoutFragment(base ?? href, href) ?? href) ??
    href;
  // No site may take the place of another one's page.
  const { host } = new URL(href);
  return { url: new URL(target).host === host ? target : href, host, ...texts };
}

/** Tells whether a page should be the one that is found: it is at its canonical URL, or has the shorter one. */
function isPreferred([id, page]: [string, Page], [otherId, other]: [string, Page]): boolean {
  const isCanonical = id === idOf(page.url);
  if (isCanonical !== (otherId === idOf(other.url))) return isCanonical;
  return id.length === otherId.length ? id < otherId : id.length < otherId.length;
}

function originOf({ source, etag, digest, longUrl }: Origin): Origin {
  return { source, etag, digest, longUrl };
}

function pageIn(entry: Entry): Page {
  if ("hidden" in entry) return entry.hidden;
  const { url, host, title, headings, description, text } = entry;
  return { url, host, title, headings, description, text };
}

/**
 * An index of web pages, which takes them from any crawler.
 *
 * @example
 * ```ts
 * import { PageIndex } from "@groundwork/std/servers/elasticsearch/pages";
 * import { assertEquals } from "@std/assert";
 *
 * await using pages = await PageIndex.open();
 * const html = "<title>Tea</title><nav>Coffee</nav><p>Green teas, steamed.";
 * await pages.addPage("https://example.com/tea", { etag: '"1"' }, html);
 *
 * assertEquals((await pages.search("steaming")).hits[0]?.document.title, "Tea");
 * assertEquals((await pages.search("coffee")).hits, []);
 * ```
 */
export class PageIndex implements AsyncDisposable {
  readonly #index: SearchIndex<Entry>;
  /** Each write decides by what the earlier ones have left, so they take turns. */
  readonly #writes = new Mutex();

  private constructor(index: SearchIndex<Entry>) {
    this.#index = index;
  }

  /**
   * Opens or creates the index in a folder, or in memory without a path.
   *
   * @throws {SearchError} `invalid_argument` if the folder holds another kind of index, or one with
   * another analyzer than the one named; and as {@linkcode SearchIndex.open} does.
   */
  static async open(path?: string, options: PageIndexOptions = {}): Promise<PageIndex> {
    const { analyzer } = checkOptions("PageIndex.open()", options, { analyzer: "string" }, POLICY);
    const index = await SearchIndex.open<Entry>(path);
    try {
      const fields = (index.schema().fields ?? {}) as Record<string, Field>;
      if (Object.keys(fields).length > 0 && fields.duplicateOf === undefined) {
        throw new SearchError(
          "invalid_argument",
          `Cannot open ${path}: it is not an index of pages`,
        );
      }
      await index.extend(schemaOf(analyzer ?? fields.text?.analyzer ?? "english"));
      return new PageIndex(index);
    } catch (error) {
      await index.close();
      throw error;
    }
  }

  /**
   * Adds a page, or replaces the one at that URL. With the same `ETag` as before, the HTML is not read.
   *
   * @param headers The headers of the response.
   * @throws {SearchError} `invalid_argument` for a URL that is not HTTP, or HTML that is not a string.
   */
  async addPage(
    url: string | URL,
    headers: HeadersInit,
    html: string,
    options: AddPageOptions = {},
  ): Promise<PageOutcome> {
    const href = hrefOf(url);
    const id = idOf(href);
    checkValue("addPage()", "html", html, "string", POLICY);
    const { source } = checkOptions("addPage()", options, { source: "string" }, POLICY);
    const fields = new Headers(headers);
    const etag = fields.get("etag") ?? undefined;
    return await this.#inTurn(async () => {
      if (isExcluded(fields)) return await this.#remove(id).then(() => "excluded");
      const old = (await this.#index.get(id))?.document;
      if (etag !== undefined && etag === old?.etag) return "unchanged";
      const page = pageOf(href, fields, html);
      if (page === undefined) return await this.#remove(id).then(() => "excluded");
      const digest = createHash("sha256").update(JSON.stringify(page)).digest("base64url");
      if (digest === old?.digest) {
        if (etag !== old.etag) await this.#index.put(id, { ...old, etag });
        return "unchanged";
      }
      const longUrl = id === href ? undefined : href;
      const origin = { source, etag, digest, longUrl };
      const isShown = await (old ? this.#replace(id, origin, page) : this.#place(id, origin, page));
      return !isShown ? "duplicate" : old ? "updated" : "added";
    });
  }

  /** Removes a page that has gone, and tells whether the index had it. One of its duplicates takes its place. */
  async removePage(url: string | URL): Promise<boolean> {
    const id = idOf(hrefOf(url));
    return await this.#inTurn(() => this.#remove(id));
  }

  /** Returns the `ETag` that a page had, for `If-None-Match`. */
  async etagOf(url: string | URL): Promise<string | undefined> {
    return (await this.#index.get(idOf(hrefOf(url))))?.document.etag;
  }

  /** Lists the URLs with which pages were added, duplicates included; all, or those of one source. */
  async urls(source?: string): Promise<string[]> {
    const ids = await this.#ids(
      source === undefined ? { type: "all" } : { type: "term", field: "source", value: source },
    );
    for (const [at, id] of ids.entries()) {
      if (id.includes("#")) ids[at] = (await this.#index.get(id))?.document.longUrl ?? id;
    }
    return ids;
  }

  /**
   * Finds the pages with all of some words, and highlights their `text`. A word in the title counts
   * three times, and one in a heading twice.
   *
   * @param request Further parts of the search, such as `limit`, or `facets` of `host`.
   */
  async search(
    words: string,
    request: Omit<SearchRequest, "query"> = {},
  ): Promise<SearchResult<Page>> {
    const match = { type: "match", text: words, fields: WEIGHTED_FIELDS } as const;
    const query: Query = {
      type: "bool",
      filter: [{ ...match, combine: "cross", operator: "and" }],
      must: [{ ...match, combine: "most" }],
    };
    const highlight = { fields: ["text"], fragments: 2, noMatchLength: 150 };
    return await this.#index.search({ highlight, ...request, query }) as SearchResult<Page>;
  }

  /**
   * The index underneath, for queries and suggestions of your own. The fields `title.words` and
   * `text.words` have no stemmer. Do not write to it.
   */
  get index(): SearchIndex<Page> {
    return this.#index as unknown as SearchIndex<Page>;
  }

  /** Finishes the writes that were begun, and closes the index. */
  async close(): Promise<void> {
    await this.#inTurn(() => this.#index.close());
  }

  /** Closes the index. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #inTurn<Result>(write: () => Promise<Result>): Promise<Result> {
    return this.#writes.run(write);
  }

  async #ids(query: Query): Promise<string[]> {
    using snapshot = this.#index.snapshot();
    const ids: string[] = [];
    let after: SearchRequest["after"];
    while (true) {
      const request: SearchRequest = {
        query,
        sort: [{ field: "_doc" }],
        limit: BATCH,
        documents: "none",
      };
      const { hits } = await snapshot.search(after ? { ...request, after } : request);
      ids.push(...hits.map(({ id }) => id));
      if (hits.length < BATCH) return ids;
      after = hits.at(-1)!.cursor;
    }
  }

  async #remove(id: string): Promise<boolean> {
    const entry = (await this.#index.get(id))?.document;
    if (entry === undefined) return false;

    const duplicates = await this.#duplicatesOf(id);
    if (duplicates.length > 0) {
      const withdrawn = { duplicateOf: "", hidden: pageIn(entry) };
      await this.#index.put(id, { ...originOf(entry), ...UNFINISHED, ...withdrawn });
      await this.#placeAgain(duplicates);
    }
    await this.#index.delete(id);
    return true;
  }

  /** Stores a page that has changed, and gives its duplicates their new places. */
  async #replace(id: string, origin: Origin, page: Page): Promise<boolean> {
    const duplicates = await this.#duplicatesOf(id);
    if (duplicates.length === 0) return await this.#place(id, origin, page);

    const isShown = await this.#place(id, { ...origin, ...UNFINISHED }, page);
    await this.#placeAgain(duplicates);
    await this.#index.put(id, { ...(await this.#index.get(id))!.document, ...origin });
    return isShown;
  }

  /** Stores a page as one that is found, or as a duplicate, and tells whether it is found. */
  async #place(
    id: string,
    origin: Origin,
    page: Page,
  ): Promise<boolean> {
    const shingles = shinglesOf(`${page.title} ${page.text}`);
    const bands = bandsOf(shingles);
    const should: Query[] = [
      { type: "terms", field: "url", values: [page.url], boost: bands.length + 1 },
      ...bands.map((band): Query => ({ type: "terms", field: "bands", values: [band] })),
    ];
    const { hits } = await this.#index.search({
      query: { type: "bool", should },
      limit: MAX_COMPARED,
    });
    const twin = hits.find((hit) => {
      const { url, title, text } = pageIn(hit.document);
      return hit.id !== id &&
        (url === page.url ||
          resemblance(shingles, shinglesOf(`${title} ${text}`)) >= MIN_RESEMBLANCE);
    });
    if (twin && !isPreferred([id, page], [twin.id, pageIn(twin.document)])) {
      await this.#index.put(id, { ...origin, duplicateOf: twin.id, hidden: page });
      return false;
    }
    await this.#index.put(id, { ...page, ...origin, bands });
    if (twin) {
      await this.#index.put(twin.id, {
        ...originOf(twin.document),
        duplicateOf: id,
        hidden: pageIn(twin.document),
      });
    }
    return true;
  }

  #duplicatesOf(id: string): Promise<string[]> {
    return this.#ids({ type: "term", field: "duplicateOf", value: id });
  }

  async #placeAgain(ids: readonly string[]): Promise<void> {
    for (const other of ids) {
      const entry = (await this.#index.get(other))!.document;
      await this.#place(other, originOf(entry), pageIn(entry));
    }
  }
}
