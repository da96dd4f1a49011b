import { Buffer } from "node:buffer";
import { hostnameOf } from "../../_internal/net/address.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { codingsOf, decode, retryDelayMs } from "../internal.ts";
import { HttpClient } from "../http_client/mod.ts";
import type { HttpClientResponse } from "../http_client/internal.ts";
import type { Chunks } from "./_body.ts";
import { FetchFailure } from "./_fetch_failure.ts";
import type { Politeness } from "./_politeness.ts";
import { isPublicAddress } from "./_public_address.ts";
import type { Settings } from "./_settings.ts";
import { hostOf, normalizeUrl, originOf } from "./normalize_url.ts";

const REDIRECTS = new Set([301, 302, 303, 307, 308]);

/** A response that is not worth another attempt. */
export interface Fetched {
  readonly status: number;
  readonly headers: Headers;
  /** The normalised target, if it is a redirect that can be followed. */
  readonly location: string | undefined;
  /** The body, decompressed. */
  body(): Chunks;
}

/** Every request of a crawl goes through here: the address check, politeness, a deadline, retries. */
export class Fetcher {
  readonly #settings: Settings;
  readonly #politeness: Politeness;
  readonly #signal: AbortSignal;
  readonly #client: HttpClient;

  /** Aborting the signal ends all requests, and closes the connections. */
  constructor(settings: Settings, politeness: Politeness, signal: AbortSignal) {
    const start = new URL(settings.start);
    const namedPorts = start.port === "" ? [80, 443] : [Number(start.port)];
    this.#settings = settings;
    this.#politeness = politeness;
    this.#signal = signal;
    this.#client = new HttpClient({
      ...settings.network,
      lenientHeaders: true,
      limits: { headTimeoutMs: Infinity, bodyTimeoutMs: Infinity },
      checkAddress: (address, hostname, port) =>
        isPublicAddress(address) || settings.allowAddresses.has(address) ||
        (hostname === hostnameOf(start) && namedPorts.includes(port)),
    });
    signal.addEventListener("abort", () => this.#client.close());
  }

  /** @throws {FetchFailure} After the last attempt; anything once the signal has aborted. */
  async get<Result>(
    url: string,
    read: (response: Fetched) => Promise<Result>,
    onStart?: () => void,
  ): Promise<Result> {
    const signal = this.#signal;
    for (let attempt = 0;; attempt++) {
      await this.#politeness.turn(hostOf(url), signal);
      onStart?.();
      try {
        return await this.#attempt(url, read, attempt);
      } catch (error) {
        const failure = FetchFailure.from(error);
        if (!failure.isTransient || attempt === this.#settings.retries) throw failure;
      }
      await sleep(retryDelayMs(attempt), { signal });
      signal.throwIfAborted();
    }
  }

  async #attempt<Result>(
    url: string,
    read: (response: Fetched) => Promise<Result>,
    attempt: number,
  ): Promise<Result> {
    const deadline = new AbortController();
    const expire = () => deadline.abort(new FetchFailure("timeout", true));
    const timer = systemClock.after(this.#settings.limits.timeoutMs, expire);
    try {
      using response = await this.#client.request(url, {
        headers: this.#headersFor(url),
        signal: deadline.signal,
      });
      const { status, headers } = response;
      if (status === 429 || status === 503) {
        this.#politeness.pause(hostOf(url), retryDelayMs(attempt, headers.get("retry-after")));
      }
      const failure = status >= 400 ? FetchFailure.ofStatus(status) : undefined;
      if (failure?.isTransient) throw failure;
      return await read({
        status,
        headers,
        location: locationOf(response, url),
        body: () => bodyOf(response),
      });
    } finally {
      timer.cancel();
    }
  }

  #headersFor(url: string): Record<string, string> {
    const { userAgent, start, headers } = this.#settings;
    return {
      "user-agent": userAgent,
      accept: "text/html,*/*;q=0.8",
      "accept-encoding": "gzip, br",
      ...originOf(url) === originOf(start) && headers,
    };
  }
}

function locationOf({ status, headers }: HttpClientResponse, url: string): string | undefined {
  const bytes = REDIRECTS.has(status) ? headers.get("location") : null;
  // Servers send raw UTF-8 here, and browsers take it.
  return bytes === null ? undefined : normalizeUrl(Buffer.from(bytes, "latin1").toString(), url);
}

function bodyOf(response: HttpClientResponse): Chunks {
  async function* chunks() {
    for (let chunk; (chunk = await response.read()) !== null;) yield chunk;
  }
  const codings = codingsOf(response.headers);
  return codings.length === 0 ? chunks() : decode(chunks(), codings);
}
