import type { Frontier } from "./_frontier.ts";
import type { Settings } from "./_settings.ts";
import { keyOf, type Outcome, type Task } from "./_task.ts";
import type { CrawledPage, CrawlProblem } from "./crawl_types.ts";
import { hostOf, originOf } from "./normalize_url.ts";

const MAX_REFERRERS = 100;

/**
 * Decides what is visited, without I/O. A page that turns out to be closer to the start than it seemed
 * has its links followed again from memory, so the result does not depend on the order of responses.
 * Resuming is the same walk over outcomes that are known beforehand.
 */
export class SiteGraph {
  readonly pages: CrawledPage[] = [];
  readonly errors: CrawlProblem[] = [];
  readonly skipped: CrawlProblem[] = [];
  /** Whether a URL was left out for a limit. */
  isCut = false;
  resultBytes = 0;
  readonly #settings: Settings;
  readonly #frontier: Frontier;
  readonly #hosts: Set<string>;
  readonly #tasks = new Map<string, Task>();
  /** Tasks with an outcome whose links are still to be followed. */
  readonly #unexpanded = new Set<Task>();
  #outcomes = new Map<string, Outcome>();

  constructor(settings: Settings, frontier: Frontier) {
    this.#settings = settings;
    this.#frontier = frontier;
    this.#hosts = new Set(settings.hosts);
  }

  start(known: Map<string, Outcome>): void {
    this.#outcomes = known;
    this.#reach("page", this.#settings.start, 0);
    this.#expandAll();
  }

  /** Takes the outcome of a visit, and returns what it counts as. */
  finish(task: Task, visited: Outcome): Outcome {
    const outcome = this.#record(task, visited);
    this.#expandAll();
    return outcome;
  }

  #record(task: Task, visited: Outcome): Outcome {
    const outcome = visited.type === "redirect" && this.#refusal(task, visited.location) || visited;
    this.#outcomes.set(keyOf(task.kind, task.url), outcome);
    this.#unexpanded.add(task);
    this.resultBytes += JSON.stringify(outcome).length;
    if (outcome.type === "page") {
      this.pages.push(outcome.page);
      this.isCut ||= outcome.page.truncated === true;
    } else if (outcome.type === "sitemap") {
      this.isCut ||= outcome.sitemap.truncated === true;
    } else if (outcome.type === "error" || outcome.type === "skip") {
      // A URL may be both a link and a resource.
      const twin = task.kind === "page" ? "resource" : "page";
      const isKnown = this.#tasks.has(keyOf(twin, task.url)) &&
        this.#outcomes.get(keyOf(twin, task.url))?.type === outcome.type;
      if (!isKnown) (outcome.type === "error" ? this.errors : this.skipped).push(outcome.problem);
    }
    return outcome;
  }

  /** The errors, each with the pages that refer to it. */
  errorsWithReferrers(): CrawlProblem[] {
    const referrers = new Map(this.errors.map(({ url }) => [url, new Set<string>()]));
    const note = (kind: Task["kind"], links: readonly string[], page: string): void => {
      for (const link of links) {
        const found = referrers.get(this.#destinationOf(kind, link));
        if (found !== undefined && found.size < MAX_REFERRERS) found.add(page);
      }
    };
    for (const { url, links, resources = [] } of referrers.size > 0 ? this.pages : []) {
      note("page", links, url);
      note("resource", resources, url);
    }
    for (const [key, { url }] of referrers.size > 0 ? this.#tasks : []) {
      const outcome = this.#outcomes.get(key);
      if (outcome?.type === "resource") note("resource", outcome.resources ?? [], url);
    }
    return this.errors.map((problem) => {
      const linkedFrom = [...referrers.get(problem.url)!].sort();
      return linkedFrom.length === 0 ? problem : { ...problem, linkedFrom };
    });
  }

  #destinationOf(kind: Task["kind"], url: string): string {
    for (let count = 0; count < this.#settings.limits.redirects; count++) {
      const outcome = this.#outcomes.get(keyOf(kind, url));
      if (outcome?.type !== "redirect") break;
      url = outcome.location;
    }
    return url;
  }

  /** Why a redirect is not followed, if it is not. */
  #refusal({ kind, url, depth, redirects }: Task, location: string): Outcome | undefined {
    if (!this.#isInScope(kind, location, depth)) {
      return {
        type: "skip",
        problem: { url, reason: "redirects to another host", detail: location },
      };
    }
    if (!this.#isWanted(kind, location, depth)) {
      return {
        type: "skip",
        problem: { url, reason: "redirects to an excluded URL", detail: location },
      };
    }
    for (let at = location, count = redirects; count < this.#settings.limits.redirects; count++) {
      if (at === url) return { type: "error", problem: { url, reason: "redirect loop" } };
      const next = this.#outcomes.get(keyOf(kind, at));
      if (next?.type !== "redirect") return undefined;
      at = next.location;
    }
    return { type: "error", problem: { url, reason: "too many redirects" } };
  }

  /** The start may redirect anywhere, as to `www`, and sitemaps may be on any host. */
  #isInScope(kind: Task["kind"], url: string, depth: number): boolean {
    if (depth === 0 || kind === "sitemap" || kind === "robots") return true;
    return this.#hosts.has("*") || this.#hosts.has(hostOf(url));
  }

  /** Applies `include` and `exclude`. Unlike `test()`, `search()` keeps no state in a global pattern. */
  #isWanted(kind: Task["kind"], url: string, depth: number): boolean {
    if (depth === 0 || kind === "sitemap" || kind === "robots") return true;
    const { include, exclude } = this.#settings;
    const matches = (pattern: RegExp) => url.search(pattern) >= 0;
    if (exclude.some(matches)) return false;
    return kind === "resource" || include.length === 0 || include.some(matches);
  }

  #expandAll(): void {
    for (const task of this.#unexpanded) {
      this.#unexpanded.delete(task);
      this.#expand(task, this.#outcomes.get(keyOf(task.kind, task.url))!);
    }
  }

  #expand({ kind, url, depth, redirects }: Task, outcome: Outcome): void {
    if (depth === 0) this.#hosts.add(hostOf(url));
    if (outcome.type === "redirect") {
      return this.#reach(kind, outcome.location, depth, redirects + 1);
    }
    if (depth === 0 && this.#settings.sitemaps) {
      this.#reach("robots", `${originOf(url)}/robots.txt`, 1);
    }
    if (outcome.type === "page") {
      for (const link of outcome.page.links) this.#reach("page", link, depth + 1);
      for (const link of outcome.page.resources ?? []) this.#reach("resource", link, 1);
    } else if (outcome.type === "resource") {
      for (const link of outcome.resources ?? []) this.#reach("resource", link, 1);
    } else if (outcome.type === "sitemap") {
      for (const link of outcome.sitemap.pages) this.#reach("page", link, 1);
      for (const link of outcome.sitemap.sitemaps) this.#reach("sitemap", link, 1);
    }
  }

  #reach(kind: Task["kind"], url: string, depth: number, redirects = 0): void {
    if (depth > this.#settings.depth && kind !== "resource") return;
    const key = keyOf(kind, url);
    const seen = this.#tasks.get(key);
    if (seen === undefined) {
      if (!this.#isInScope(kind, url, depth) || !this.#isWanted(kind, url, depth)) return;
      this.#add(key, { kind, url, depth, redirects });
    } else if (depth < seen.depth) {
      Object.assign(seen, { depth, redirects });
      if (this.#outcomes.has(key)) this.#unexpanded.add(seen);
    }
  }

  #add(key: string, task: Task): void {
    const isFull = this.#tasks.size >= this.#settings.limits.urls;
    this.isCut ||= isFull;
    if (isFull) return;
    this.#tasks.set(key, task);
    const known = this.#outcomes.get(key);
    if (known === undefined) this.#frontier.push(task);
    else this.#record(task, known);
  }
}
