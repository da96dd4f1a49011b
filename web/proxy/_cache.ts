/** A shared HTTP cache (RFC 9111) around the function that forwards a request. */
import { HttpError, LIMITS } from "../internal.ts";
import { systemClock } from "../../_internal/time.ts";
import { checkLimits, checkValue } from "../../_internal/options.ts";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import {
  discard,
  type Field,
  fieldValue,
  type IncomingResponse,
  type OutgoingRequest,
} from "../http_client/internal.ts";
import { cacheControl } from "./_cache_control.ts";
import {
  CONDITIONS,
  confirms,
  type Entry,
  freshenedFields,
  responseFrom,
  validationOf,
} from "./_cache_entry.ts";
import { type Fill, Fills } from "./_cache_fills.ts";
import { CachePolicy } from "./_cache_policy.ts";
import { CacheStore } from "./_cache_store.ts";
import { without } from "./_fields.ts";
import { type BodyWatcher, WatchedBody } from "./_watched_body.ts";
import type { ProxyCacheOptions } from "./options.ts";
import type { ProxyCacheStats } from "./stats.ts";

/** A request at the cache. */
export interface Lookup {
  /** The URL that the client asked for. */
  readonly url: string;
  readonly request: OutgoingRequest;
  readonly forward: (request: OutgoingRequest) => Promise<IncomingResponse>;
  /** The lifetime of a response that states none. */
  readonly ttlMs?: number | undefined;
  /** Whether the request must reach an upstream, and its response is not stored. */
  readonly isBypassing?: boolean | undefined;
}

type Judged = IncomingResponse & { readonly policy: CachePolicy };

const DEFAULTS = {
  maxBytes: 67_108_864,
  maxEntryBytes: 8_388_608,
  lockTimeoutMs: 5_000,
  maxStaleMs: 60_000,
};
const SAFE_METHODS = ["GET", "HEAD", "OPTIONS", "TRACE", "QUERY"];
/** RFC 5861, section 4. */
const ERROR_STATUSES = [500, 502, 503, 504];

/** Adds the field `Cache-Status`: RFC 9211. */
function withStatus(response: IncomingResponse, status: string): IncomingResponse {
  return { ...response, fields: [...response.fields, ["cache-status", `groundwork; ${status}`]] };
}

/** A body is not part of the key, and only the origin judges these preconditions: section 4.3.2. */
function isCacheable({ method, body, upgrade, fields }: OutgoingRequest): boolean {
  return (method === "GET" || method === "HEAD") && body === undefined && upgrade === undefined &&
    !fields.some(([name]) => name === "if-match" || name === "if-unmodified-since");
}

/** Fields that browsers and proxies send for everybody. Any other one may be a credential. */
const IMPERSONAL = new RegExp(
  "^(?:accept|sec-|if-|x-forwarded-|(?:user-agent|referer|origin|forwarded|via|cache-control|" +
    "pragma|priority|range|te|dnt|upgrade-insecure-requests|traceparent|tracestate|x-real-ip|" +
    "x-request-id)$)",
);

/** Everything that may tell an upstream whose request this is, as one text. */
function userOf({ fields }: OutgoingRequest): string {
  return fields.filter(([name]) => !IMPERSONAL.test(name)).sort().join("\n");
}

export class HttpCache {
  readonly options: Required<ProxyCacheOptions>;
  readonly #now: () => number;
  readonly #store: CacheStore;
  readonly #fills = new Fills();
  readonly #counts = { hits: 0, misses: 0 };
  /** Bodies that are being gathered have a budget of `maxBytes` too. */
  #gatheredBytes = 0;

  constructor(
    { storeCookies, heuristicFreshness, ...limits }: ProxyCacheOptions,
    now: () => number = systemClock.now,
  ) {
    this.options = {
      storeCookies: checkValue("cache", "storeCookies", storeCookies ?? false, "boolean"),
      heuristicFreshness: checkValue(
        "cache",
        "heuristicFreshness",
        heuristicFreshness ?? false,
        "boolean",
      ),
      ...checkLimits("cache", DEFAULTS, limits, LIMITS),
    };
    this.#now = now;
    this.#store = new CacheStore(this.options.maxBytes);
  }

  stats(): ProxyCacheStats {
    return { ...this.#counts, sizeBytes: this.#store.sizeBytes };
  }

  /** Drops the responses whose URL starts with a prefix, or passes a test. */
  purge(which: string | ((url: string) => boolean)): void {
    for (const url of [...this.#store.urls(), ...this.#fills.urls()]) {
      if (typeof which === "string" ? url.startsWith(which) : which(url)) this.#invalidate(url);
    }
  }

  #invalidate(url: string): void {
    this.#store.delete(url);
    this.#fills.outdate(url);
  }

  async fetch(lookup: Lookup, mayWait = true): Promise<IncomingResponse> {
    const { url, request } = lookup;
    if (lookup.isBypassing || !isCacheable(request)) return await this.#passThrough(lookup);
    const asked = cacheControl(request.fields);
    const entry = this.#store.get(url, request.fields);
    const usability = entry?.policy.usability(asked, this.#now());
    if (entry !== undefined && usability !== "after-validation") {
      this.#counts.hits++;
      if (usability === "while-revalidating") this.#fillInBackground(lookup, entry);
      return withStatus(responseFrom(entry, request, this.#now()), "hit");
    }
    if (asked.has("only-if-cached")) throw new HttpError(504);
    if (mayWait && this.#fills.has(url) && !this.#store.isUncacheable(url)) {
      // Until a URL has proved cacheable, another user's response is unlikely to be of use.
      const user = entry === undefined ? userOf(request) : undefined;
      const waiting = this.#fills.wait(url, user, this.options.lockTimeoutMs);
      if (waiting !== undefined) return await waiting.then(() => this.fetch(lookup, false));
    }
    this.#counts.misses++;
    if (entry === undefined) return withStatus(await this.#fill(lookup, undefined), "fwd=miss");
    return withStatus(await this.#validate(lookup, entry), "fwd=stale");
  }

  /** Forwards a request that the cache cannot serve, and drops what it has changed: section 4.4. */
  async #passThrough({ url, request, forward }: Lookup): Promise<IncomingResponse> {
    const response = await forward(request);
    if (SAFE_METHODS.includes(request.method) || response.status >= 400) return response;
    this.#invalidate(url);
    for (const [name, value] of response.fields) {
      if ((name !== "location" && name !== "content-location") || !URL.canParse(value, url)) {
        continue;
      }
      const { origin, pathname, search } = new URL(value, url);
      if (url.startsWith(`${origin}/`)) this.#invalidate(origin + pathname + search);
    }
    return response;
  }

  async #validate(lookup: Lookup, entry: Entry): Promise<IncomingResponse> {
    try {
      const response = await this.#fill(lookup, entry);
      const isError = ERROR_STATUSES.includes(response.status);
      if (!isError || !entry.policy.replacesError(0, this.#now())) return response;
      discard(response);
    } catch (error) {
      if (!entry.policy.replacesError(this.options.maxStaleMs, this.#now())) throw error;
    }
    return responseFrom(entry, lookup.request, this.#now());
  }

  /** Asks the upstream, conditionally where there is an entry, and stores what may be stored. */
  async #fill(lookup: Lookup, entry: Entry | undefined): Promise<IncomingResponse> {
    const { url, request, forward } = lookup;
    const fill = this.#fills.begin(url, userOf(request));
    const sentAtMs = this.#now();
    try {
      let response = await forward(entry ? validationOf(entry, request) : request);
      if (entry !== undefined && response.status === 304) {
        discard(response);
        if (confirms(response.fields, entry)) {
          const fresh = this.#judge(lookup, {
            ...entry,
            fields: freshenedFields(entry, response.fields),
          }, sentAtMs);
          this.#finish(lookup, fill, this.#mayKeep(fresh) ? fresh : undefined);
          return responseFrom(fresh, request, this.#now());
        }
        response = await forward(request);
      }
      const { status } = response;
      // These say nothing against what is stored.
      const isAside = request.method === "HEAD" || status === 206 || status === 304 ||
        (entry !== undefined && ERROR_STATUSES.includes(status));
      if (!isAside) return this.#keep(lookup, fill, this.#judge(lookup, response, sentAtMs));
      fill.end();
      if (status === 206) this.#completeRange(lookup, response);
      return response;
    } catch (error) {
      fill.end();
      throw error;
    }
  }

  /** Gives a response its policy, and a `Date` where it has none: RFC 9110, section 6.6.1. */
  #judge<Given extends IncomingResponse>(
    { request, ttlMs }: Lookup,
    response: Given,
    sentAtMs: number,
  ): Given & Judged {
    const nowMs = this.#now();
    const fields: readonly Field[] = fieldValue(response.fields, "date") === undefined
      ? [...response.fields, ["date", new Date(nowMs).toUTCString()]]
      : response.fields;
    return {
      ...response,
      fields,
      policy: new CachePolicy(request.fields, response.status, fields, sentAtMs, nowMs, ttlMs),
    };
  }

  #mayKeep({ policy, fields }: Judged): boolean {
    const { maxEntryBytes, storeCookies, heuristicFreshness } = this.options;
    return policy.isStorable && (heuristicFreshness || !policy.isHeuristic) &&
      Number(fieldValue(fields, "content-length") ?? 0) <= maxEntryBytes &&
      (storeCookies || fieldValue(fields, "set-cookie") === undefined);
  }

  /** Stores a response as its body goes by to the client. */
  #keep(lookup: Lookup, fill: Fill, response: Judged): IncomingResponse {
    const { body } = response;
    if (!this.#mayKeep(response)) this.#finish(lookup, fill, undefined);
    else if (body instanceof Uint8Array) this.#finish(lookup, fill, { ...response, body });
    else {
      const gatherer = this.#gatherer(lookup, fill, response);
      return { ...response, body: new WatchedBody(body, gatherer) };
    }
    return response;
  }

  #gatherer(lookup: Lookup, fill: Fill, response: Judged): BodyWatcher {
    const { maxBytes, maxEntryBytes } = this.options;
    let sink: ByteWriter | undefined = new ByteWriter(0);
    const end = (isComplete: boolean): void => {
      if (sink === undefined) return;
      if (isComplete) {
        this.#finish(lookup, fill, { ...response, body: sink.bytes.slice(0, sink.length) });
      }
      this.#gatheredBytes -= sink.length;
      sink = undefined;
      fill.end();
    };
    const data = (chunk: Uint8Array): void => {
      if (sink === undefined) return;
      sink.append(chunk);
      this.#gatheredBytes += chunk.length;
      if (sink.length > maxEntryBytes || this.#gatheredBytes > maxBytes) end(false);
    };
    return { data, end };
  }

  #finish({ url, request }: Lookup, fill: Fill, entry: Entry | undefined): void {
    if (!fill.isOutdated) this.#store.set(url, request.fields, entry);
    fill.end();
  }

  /** Parts are not stored. Where the whole would be, it is fetched for the ranges to come. */
  #completeRange(lookup: Lookup, part: IncomingResponse): void {
    const sizeBytes = Number(fieldValue(part.fields, "content-range")?.split("/")[1]);
    const { maxBytes, maxEntryBytes } = this.options;
    const fits = sizeBytes <= Math.min(maxEntryBytes, maxBytes / 2);
    if (!fits || fieldValue(lookup.request.fields, "range") === undefined) return;
    const whole = this.#judge(lookup, { ...part, status: 200 }, this.#now());
    if (this.#mayKeep(whole)) this.#fillInBackground(lookup, undefined);
  }

  async #fillInBackground(lookup: Lookup, entry: Entry | undefined): Promise<void> {
    if (this.#fills.has(lookup.url)) return;
    const fields = without(lookup.request.fields, CONDITIONS);
    const request = {
      ...lookup.request,
      method: "GET",
      fields,
      signal: undefined,
      onInterim: undefined,
    };
    try {
      const { body } = await this.#fill({ ...lookup, request }, entry);
      if (body instanceof Uint8Array) return;
      while (this.#fills.has(lookup.url) && await body.read() !== null);
      body.cancel();
    } catch {
      // The upstream has counted its failure, and the next request tries again.
    }
  }
}
