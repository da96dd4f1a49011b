import { Buffer } from "node:buffer";
import { systemClock } from "../../_internal/time.ts";
import { cssUrls } from "./_css_urls.ts";
import { type Chunks, latin1, limited, withHead } from "./_body.ts";
import { DocumentDecoder } from "./_document_decoder.ts";
import { FetchFailure } from "./_fetch_failure.ts";
import { type Fetched, Fetcher } from "./_fetcher.ts";
import { PageReader } from "./_page_reader.ts";
import type { Politeness } from "./_politeness.ts";
import type { Settings } from "./_settings.ts";
import { readSitemap } from "./_sitemap.ts";
import type { Outcome, Task } from "./_task.ts";
import { hostOf, normalizeEscapes, normalizeUrl, originOf } from "./normalize_url.ts";
import { RobotsTxt } from "./robots_txt.ts";

/** RFC 9309, sections 2.3.1.2, 2.4 and 2.5. */
const ROBOTS = { redirects: 5, ttlMs: 86_400_000, bytes: 512_000 };
const MAX_CACHED_ROBOTS = 1_000;
const HTML_TYPE = /^(?:text\/html|application\/xhtml\+xml)\b/i;
const CSS_TYPE = /^text\/css\b/i;

/** A response as `onHtml` takes it. */
interface Copy {
  readonly headers: Headers;
  html: string | undefined;
}

async function readStyleSheet(url: string, body: Chunks): Promise<Outcome> {
  const css = Buffer.concat(await Array.fromAsync(body)).toString();
  const urls = [...cssUrls(css)].flatMap((link) => normalizeUrl(link, url) ?? []);
  return { type: "resource", resources: [...new Set(urls)] };
}

/** Turns a task into its outcome, as far as robots.txt allows. */
export class Visitor {
  readonly #settings: Settings;
  readonly #politeness: Politeness;
  readonly #fetcher: Fetcher;
  readonly #robots = new Map<string, { rules: Promise<RobotsTxt>; expiresAtMs: number }>();

  constructor(settings: Settings, politeness: Politeness, signal: AbortSignal) {
    this.#settings = settings;
    this.#politeness = politeness;
    this.#fetcher = new Fetcher(settings, politeness, signal);
  }

  async visit(task: Task, onFetch: () => void): Promise<Outcome> {
    const { kind, url } = task;
    try {
      const robots = await this.#robotsOf(originOf(url));
      if (kind === "robots") return listSitemaps(robots, url);
      if (!robots.allows(url)) {
        return { type: "skip", problem: { url, reason: "disallowed by robots.txt" } };
      }
      const { onHtml } = this.#settings;
      let copy: Copy | undefined;
      const outcome = await this.#fetcher.get(url, (response) => {
        copy = onHtml && { headers: response.headers, html: undefined };
        return this.#read(task, response, copy);
      }, onFetch);
      // Outside of the attempt, so that its deadline and retries do not apply.
      if (copy?.html !== undefined) await onHtml?.(url, copy.headers, copy.html);
      return outcome;
    } catch (error) {
      if (!(error instanceof FetchFailure)) throw error;
      const { message: reason, cause } = error;
      return {
        type: "error",
        problem: { url, reason, ...cause instanceof Error && { detail: cause.message } },
      };
    }
  }

  async #read(
    { kind, url }: Task,
    { status, headers, location, body }: Fetched,
    copy?: Copy,
  ): Promise<Outcome> {
    if (location !== undefined) return { type: "redirect", location };
    if (status >= 300) throw FetchFailure.ofStatus(status);
    if (kind === "sitemap") return { type: "sitemap", sitemap: await readSitemap(body()) };
    const { selectors, limits, resources } = this.#settings;
    const type = headers.get("content-type") ?? "text/html";
    if (kind === "resource") {
      if (!CSS_TYPE.test(type)) return { type: "resource" };
      return await readStyleSheet(url, limited(body(), limits.bodyBytes));
    }

    const isXml = /^application\/xhtml/i.test(type);
    const decoder = new DocumentDecoder(type, isXml);
    let texts: AsyncIterable<string> | string[] = HTML_TYPE.test(type)
      ? decoder.decode(limited(body(), limits.bodyBytes))
      : [];
    if (copy && HTML_TYPE.test(type)) {
      copy.html = "";
      for await (const text of texts) copy.html += text;
      texts = [copy.html];
    }
    const reader = new PageReader(url, selectors, limits.links, { isXml, resources, decoder });
    return { type: "page", page: await reader.read(texts, headers.get("x-robots-tag")) };
  }

  #robotsOf(origin: string): Promise<RobotsTxt> {
    const cached = this.#robots.get(origin);
    if (cached !== undefined && cached.expiresAtMs > systemClock.now()) return cached.rules;
    if (this.#robots.size >= MAX_CACHED_ROBOTS) {
      this.#robots.delete(this.#robots.keys().next().value!);
    }
    const rules = this.#loadRobots(`${origin}/robots.txt`).catch((error) => {
      if (!(error instanceof FetchFailure) || error.cause !== undefined) throw error;
      throw new FetchFailure(`robots.txt: ${error.message}`);
    });
    this.#robots.set(origin, { rules, expiresAtMs: systemClock.now() + ROBOTS.ttlMs });
    return rules;
  }

  /** A file that is unavailable (4xx) allows everything; one that is unreachable (5xx) rejects. */
  async #loadRobots(first: string): Promise<RobotsTxt> {
    let url: string | undefined = first;
    let text = "";
    for (let hop = 0; url !== undefined && hop <= ROBOTS.redirects; hop++) {
      url = await this.#fetcher.get<string | undefined>(url, async ({ status, location, body }) => {
        if (status < 300) text = await readRobots(body());
        return location;
      });
    }
    // Patterns get the form that URLs have here, or `/%7Eada` would not cover `/~ada`.
    const rules = new RobotsTxt(
      Buffer.from(normalizeEscapes(text), "latin1"),
      this.#settings.product,
    );
    this.#politeness.slowDown(hostOf(first), rules.crawlDelayMs);
    return rules;
  }
}

/** The file's bytes as text, up to the last whole line within the limit. */
async function readRobots(body: Chunks): Promise<string> {
  const chunks = withHead(body, ROBOTS.bytes + 1);
  const text = latin1((await chunks.next()).value);
  await chunks.return(undefined);
  if (text.length <= ROBOTS.bytes) return text;
  return text.slice(
    0,
    Math.max(0, ...["\n", "\r"].map((end) => text.lastIndexOf(end, ROBOTS.bytes))),
  );
}

function listSitemaps(robots: RobotsTxt, base: string): Outcome {
  const links = robots.sitemaps.length > 0 ? robots.sitemaps : ["/sitemap.xml"];
  const sitemaps = links.flatMap((link) => normalizeUrl(link, base) ?? []);
  return { type: "sitemap", sitemap: { pages: [], sitemaps } };
}
