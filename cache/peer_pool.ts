import { concat } from "@std/bytes";
import { backoffMs } from "../_internal/backoff.ts";
import { messageOf } from "../_internal/message_of.ts";
import { refuseLiteralSecrets } from "../_internal/net/literal_secret.ts";
import { isSameSecret } from "../_internal/net/secret.ts";
import { checkOptions, either, type OptionRules, pickOptions } from "../_internal/options.ts";
import { systemClock, timeoutSignal } from "../_internal/time.ts";
import {
  readTraceContext,
  type TraceContext,
  writeTraceContext,
} from "../_internal/trace/trace_context.ts";
import {
  activeSpan,
  activeTracer,
  inClientSpan,
  inServerSpan,
  type Tracer,
} from "../_internal/trace/tracer.ts";
import { ownHandler } from "../_internal/net/request_stand_in.ts";
import type { Group, Peer, PeerDirectory, PeerValue } from "./group.ts";
import { HashRing, type HashRingOptions } from "./hash_ring.ts";
import { PeerError } from "./peer_error.ts";
import { decodeGetResponse, encodeGetResponse } from "./peers/peer_message.ts";
import { decodePeerPath, encodePeerPath } from "./peers/peer_path.ts";
import { RING_RULES } from "./_options.ts";

const BASE_PATH = "/_groundwork/";
const EXPIRES_HEADER = "groundwork-expires-at-ms";
const MESSAGE_TYPE = "application/x-protobuf";
const DEFAULT_TIMEOUT_MS = 2_000;
const DEFAULT_MAX_VALUE_BYTES = 64 * 2 ** 20;
const DEFAULT_RETRY_MS = 1_000;
const MAX_RETRY_MS = 30_000;
/** Room for the fields of the message around the value. */
const MESSAGE_OVERHEAD_BYTES = 64;

/**
 * The peers of a pool, and how it talks to them.
 *
 * @category Peers
 */
export interface PeerPoolOptions extends HashRingOptions {
  /** The base URL under which the other peers reach this process, `http://10.0.0.1:8001` say. */
  self: string;
  /**
   * The base URLs of all peers; whether this process is among them does not matter.
   *
   * @default {none}
   */
  peers?: Iterable<string>;
  /**
   * The secret that all peers present. Without it, anyone who reaches the port can read and remove;
   * an empty one, or `undefined` from a variable that is not set, is an error.
   *
   * @default {none}
   */
  secret?: string;
  /**
   * How long a peer may take for an answer, in milliseconds.
   *
   * @default {2000}
   */
  timeoutMs?: number;
  /**
   * The largest value that is accepted from a peer, in bytes.
   *
   * @default {67108864}
   */
  maxValueBytes?: number;
  /**
   * How long a peer that failed is left alone before it is asked again, in milliseconds; doubled
   * with each failure up to 30 seconds.
   *
   * @default {1000}
   */
  retryMs?: number;
  /** Sends the requests; for tests and for special transports. @default {the global `fetch`} */
  fetch?: (request: Request) => Promise<Response>;
  /**
   * Records a span for each request of a peer. Without one, a peer's trace is only passed on.
   *
   * @default {none}
   */
  tracer?: Tracer;
}

const RULES: OptionRules<PeerPoolOptions> = {
  ...RING_RULES,
  self: either("string", "url"),
  peers: either("array", "object"),
  secret: "string",
  timeoutMs: "nonNegative",
  maxValueBytes: "nonNegative",
  retryMs: "nonNegative",
  fetch: "function",
  tracer: "object",
};

/**
 * The state of one peer as this process sees it.
 *
 * @category Peers
 */
export interface PeerState {
  /** Its base URL. */
  url: string;
  /** Whether requests are sent to it. */
  healthy: boolean;
  /** Failures in a row. */
  failures: number;
}

type PeerOptions = Required<
  Omit<PeerPoolOptions, "self" | "peers" | "hash" | "replicas" | "tracer">
>;

class HttpPeer implements Peer {
  readonly url: string;
  failures = 0;
  retryAtMs = 0;
  readonly #options: PeerOptions;

  constructor(url: string, options: PeerOptions) {
    this.url = url;
    this.#options = options;
  }

  get healthy(): boolean {
    return this.failures === 0 || systemClock.monotonic() >= this.retryAtMs;
  }

  get(group: string, key: string, signal: AbortSignal): Promise<PeerValue> {
    return this.#call("GET", group, key, signal, (response) => this.#readValue(response));
  }

  remove(group: string, key: string): Promise<void> {
    return this.#call("DELETE", group, key, undefined, async ({ body }) => await body?.cancel());
  }

  /** Sends a request and reads its response, both within the time limit. */
  #call<Result>(
    method: string,
    group: string,
    key: string,
    signal: AbortSignal | undefined,
    read: (response: Response) => Promise<Result>,
  ): Promise<Result> {
    const attributes = { "cache.group": group, "cache.peer": this.url };
    return inClientSpan(`cache ${method} ${group}`, attributes, async (span) => {
      using timeout = timeoutSignal(this.#options.timeoutMs);
      const request = new Request(
        `${this.url}${BASE_PATH}${encodePeerPath(group, key)}`,
        {
          method,
          headers: this.#headers(span),
          signal: signal === undefined ? timeout.signal : AbortSignal.any([signal, timeout.signal]),
        },
      );
      return await read(await this.#send(request, signal));
    });
  }

  #headers(trace: TraceContext | undefined): Headers {
    const { secret } = this.#options;
    const headers = new Headers();
    if (secret !== "") headers.set("authorization", `Bearer ${secret}`);
    if (trace !== undefined) writeTraceContext(headers, trace);
    return headers;
  }

  async #readValue(response: Response): Promise<PeerValue> {
    const body = await this.#readBody(response);
    const expires = response.headers.get(EXPIRES_HEADER);
    const expiresAtMs = expires === null ? Infinity : Number(expires);
    if (Number.isNaN(expiresAtMs)) {
      throw new PeerError("protocol", `Cannot read a peer's ${EXPIRES_HEADER}: ${expires}`);
    }
    return { ...decodeGetResponse(body), expiresAtMs };
  }

  async #send(request: Request, signal: AbortSignal | undefined): Promise<Response> {
    let response: Response;
    try {
      response = await this.#options.fetch(request);
    } catch (error) {
      signal?.throwIfAborted();
      this.#failed();
      throw new PeerError("unreachable", `Cannot reach the peer ${this.url}`, { cause: error });
    }
    if (response.ok) {
      this.failures = 0;
      return response;
    }
    const text = await response.text();
    if (response.status === 401) {
      this.#failed();
      throw new PeerError("unauthorized", `The peer ${this.url} refuses the secret`);
    }
    const message = `The peer ${this.url} cannot load a value: ${text.slice(0, 200)}`;
    throw new PeerError("load", message, { status: response.status });
  }

  async #readBody(response: Response): Promise<Uint8Array<ArrayBuffer>> {
    const limit = this.#options.maxValueBytes + MESSAGE_OVERHEAD_BYTES;
    const chunks: Uint8Array[] = [];
    let length = 0;
    try {
      for await (const chunk of response.body ?? []) {
        length += chunk.length;
        if (length > limit) break;
        chunks.push(chunk);
      }
    } catch (error) {
      this.#failed();
      throw new PeerError("unreachable", `The peer ${this.url} broke off`, { cause: error });
    }
    if (length > limit) {
      throw new PeerError("limit", `A peer's value may have ${this.#options.maxValueBytes} bytes`);
    }
    return concat(chunks);
  }

  #failed(): void {
    const backoff = { baseMs: this.#options.retryMs, maxMs: MAX_RETRY_MS, jitter: 0 };
    this.retryAtMs = systemClock.monotonic() + backoffMs(this.failures++, backoff);
  }
}

/**
 * The peers of {@linkcode Group}s over HTTP: finds each key's owner by consistent hashing, asks it,
 * and answers the others. It is a fetch handler, so it runs on any server, beside other routes.
 *
 * A peer asks with `GET /_groundwork/<group>/<key>` and gets groupcache's `GetResponse` message;
 * `DELETE` of the same drops the key. A peer that fails is left alone for a while, and its keys
 * are loaded by whoever needs them; the ring does not change, so nothing moves when it comes back.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { Group, PeerPool } from "@groundwork/std/cache";
 *
 * const pool = new PeerPool({ self: "http://127.0.0.1:8001", secret: "between peers" });
 * pool.register(
 *   new Group({ name: "names", maxBytes: 1_000, load: () => Promise.resolve(new Uint8Array(3)) }),
 * );
 * const request = new Request("http://127.0.0.1:8001/_groundwork/names/a");
 * assertEquals((await pool.fetch(request)).status, 401);
 * ```
 *
 * @category Peers
 */
export class PeerPool implements PeerDirectory {
  readonly #self: string;
  readonly #options: PeerOptions;
  readonly #ringOptions: HashRingOptions;
  readonly #groups = new Map<string, Group>();
  readonly #secret: string | undefined;
  readonly #tracer: Tracer | undefined;
  #ring: HashRing;
  #peers = new Map<string, HttpPeer>();

  /**
   * Makes a pool without groups.
   *
   * @throws {TypeError} If a base URL is malformed, or the secret is empty.
   */
  constructor(options: PeerPoolOptions) {
    options = checkOptions("PeerPool", options, RULES, { required: ["self"], guards: ["secret"] });
    refuseLiteralSecrets("PeerPool", { secret: options.secret });
    if (options.secret === "") {
      throw new TypeError("Cannot make a pool: its secret is empty; leave it out for none");
    }
    this.#tracer = options.tracer;
    this.#self = baseUrl(options.self);
    this.#options = {
      secret: options.secret ?? "",
      timeoutMs: options.timeoutMs ?? DEFAULT_TIMEOUT_MS,
      maxValueBytes: options.maxValueBytes ?? DEFAULT_MAX_VALUE_BYTES,
      retryMs: options.retryMs ?? DEFAULT_RETRY_MS,
      fetch: options.fetch ?? ((request) => fetch(request)),
    };
    this.#ringOptions = pickOptions(options, RING_RULES);
    this.#secret = options.secret;
    this.#ring = new HashRing([], this.#ringOptions);
    this.setPeers(options.peers ?? []);
    ownHandler(this.fetch);
  }

  /**
   * Replaces the list of peers while the pool runs; what is known of a peer that stays is kept.
   *
   * @throws {TypeError} If an entry is not a base URL.
   *
   * @example
   * ```ts
   * import { Group, PeerPool } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const load = (key: string) => Promise.resolve(new TextEncoder().encode(key));
   * const group = new Group({ name: "echo", maxBytes: 1_000, load });
   * const pool = new PeerPool({ self: "http://127.0.0.1:8001", secret: "shared by all peers" });
   * pool.register(group);
   * pool.setPeers(["http://127.0.0.1:8001"]); // this process alone
   *
   * assertEquals(new TextDecoder().decode(await group.get("a")), "a");
   * ```
   */
  setPeers(urls: Iterable<string>): void {
    const wanted = new Set([this.#self, ...[...urls].map(baseUrl)]);
    const peers = new Map<string, HttpPeer>();
    for (const url of wanted) {
      if (url === this.#self) continue;
      peers.set(url, this.#peers.get(url) ?? new HttpPeer(url, this.#options));
    }
    this.#peers = peers;
    this.#ring = new HashRing(wanted, this.#ringOptions);
  }

  /**
   * Makes a group answer peers and ask them.
   *
   * @example
   * ```ts
   * import { Group, PeerPool } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const load = (key: string) => Promise.resolve(new TextEncoder().encode(key));
   * const group = new Group({ name: "echo", maxBytes: 1_000, load });
   * const pool = new PeerPool({ self: "http://127.0.0.1:8001", secret: "shared by all peers" });
   * pool.register(group);
   * pool.setPeers(["http://127.0.0.1:8001"]); // this process alone
   *
   * assertEquals(new TextDecoder().decode(await group.get("a")), "a");
   * ```
   */
  register(group: Group): void {
    this.#groups.set(group.name, group);
    group.connect(this);
  }

  pick(key: string): Peer | undefined {
    const peer = this.#peers.get(this.#ring.get(key)!);
    return peer?.healthy ? peer : undefined;
  }

  ownerOf(key: string): Peer | undefined {
    return this.#peers.get(this.#ring.get(key)!);
  }

  others(): Iterable<Peer> {
    return this.#peers.values();
  }

  /** The other peers and whether they answer. */
  states(): PeerState[] {
    return [...this.#peers.values()].map(({ url, healthy, failures }) => ({
      url,
      healthy,
      failures,
    }));
  }

  /** Answers peers; 404 for any path that is not theirs. Bound, so it can be passed on as it is. */
  readonly fetch = async (request: Request): Promise<Response> => {
    const { pathname } = new URL(request.url);
    if (!pathname.startsWith(BASE_PATH)) return new Response("Not found\n", { status: 404 });
    const authorization = request.headers.get("authorization") ?? "";
    if (this.#secret && !isSameSecret(authorization, `Bearer ${this.#secret}`)) {
      return new Response("Unauthorized\n", { status: 401 });
    }
    const asked = decodePeerPath(pathname.slice(BASE_PATH.length));
    if (asked === undefined) return new Response("Bad path\n", { status: 400 });
    const { name, key } = asked;
    const group = this.#groups.get(name);
    if (group === undefined) return new Response("No such group\n", { status: 404 });
    // A span that is active already is that of the application's `trace()` middleware.
    const caller = activeSpan() ?? readTraceContext(request.headers);
    const tracer = this.#tracer ?? activeTracer();
    const serve = () => this.#serve(request.method, group, key);
    if (caller === undefined && tracer === undefined) return await serve();
    return await inServerSpan(tracer, caller, `cache ${request.method} ${name}`, {
      "cache.group": name,
    }, serve);
  };

  async #serve(method: string, group: Group, key: string): Promise<Response> {
    if (method === "DELETE") {
      group.removeLocally(key);
      return new Response(null, { status: 204 });
    }
    if (method !== "GET") {
      return new Response("Method not allowed\n", {
        status: 405,
        headers: { allow: "GET, DELETE" },
      });
    }
    return await this.#answer(group, key);
  }

  /** A load goes on when the peer has gone: its value is kept here, and will be asked for again. */
  async #answer(group: Group, key: string): Promise<Response> {
    let answer: PeerValue;
    try {
      answer = await group.getForPeer(key);
    } catch (error) {
      if (error instanceof PeerError && error.code === "limit") {
        return new Response("Key too long\n", { status: 414 });
      }
      return new Response(`${messageOf(error)}\n`, { status: 500 });
    }
    const headers = new Headers({ "content-type": MESSAGE_TYPE });
    if (answer.expiresAtMs !== Infinity) headers.set(EXPIRES_HEADER, String(answer.expiresAtMs));
    return new Response(encodeGetResponse(answer), { headers });
  }
}

function baseUrl(text: string): string {
  const url = new URL(text);
  return `${url.origin}${url.pathname.replace(/\/+$/, "")}`;
}
