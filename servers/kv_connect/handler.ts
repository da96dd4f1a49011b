import { concat } from "@std/bytes";
import { createHash } from "node:crypto";
import { type Log, logEntry } from "../../_internal/log.ts";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { Secrets } from "../../_internal/net/secret.ts";
import { SiteGuard } from "../../_internal/net/site_guard.ts";
import { checkLimits, checkOptions, type OptionRules } from "../../_internal/options.ts";
import { type Clock, deadline, systemClock } from "../../_internal/time.ts";
import { compareBytes, KvError } from "../../kv/internal.ts";
import { ownHandler } from "../../_internal/net/request_stand_in.ts";
import { clientKey, storedKey } from "./_keys.ts";
import {
  decodeRead,
  decodeWatch,
  decodeWrite,
  encodeCommitted,
  encodeFailedChecks,
  encodeRanges,
  encodeWatchFrame,
  invalid,
} from "./_messages.ts";
import { checkLimit, planWrite } from "./_plan_write.ts";
import { ResponseBudget } from "./_response_budget.ts";
import type { KvConnectBackend } from "./backend.ts";
import { databasePrefix } from "./database_prefix.ts";
import { KvConnectError } from "./kv_connect_error.ts";
import { DEFAULT_KV_CONNECT_LIMITS, type KvConnectLimits } from "./limits.ts";

/** Options of a {@linkcode KvConnectHandler}. */
export interface KvConnectOptions {
  /** The access token that clients must present: their `DENO_KV_ACCESS_TOKEN`. */
  token: string;
  /** Replaces some of {@linkcode DEFAULT_KV_CONNECT_LIMITS}. */
  limits?: Partial<KvConnectLimits> | undefined;
  /** Receives refused tokens and unexpected errors. */
  log?: Log | undefined;
  /** Default: the real time. */
  clock?: Clock | undefined;
}

/** The counters of a {@linkcode KvConnectHandler}. */
export interface KvConnectStats {
  /** Snapshot reads since the start. */
  reads: number;
  /** Atomic writes since the start. */
  writes: number;
  /** Watches that are open. */
  watches: number;
}

export const HANDLER_RULES: OptionRules<KvConnectOptions> = {
  token: {
    expected: "printable ASCII without spaces, and not empty",
    test: (value) => typeof value === "string" && /^[!-~]+$/.test(value),
  },
  limits: "object",
  log: "log",
  clock: "clock",
};
const GUARD = new SiteGuard({ browsers: "refused", hasSecret: true });
const DATA_PATH = /^(?:\/([^/]+))?\/data\/(snapshot_read|atomic_write|watch)$/;
const METADATA_PATH = /^\/([^/]*)\/?$/;
const METADATA_TTL_MS = 3_600_000;
/** Proxies cut responses that stay silent. */
const KEEP_ALIVE_MS = 5_000;
const WARN_INTERVAL_MS = 60_000;
/** Covers the tags, lengths and versionstamp of a check or a mutation. */
const FRAMING_BYTES = 64;
/** Responses up to this size take nothing from the budget, so that they never wait behind large ones. */
const SMALL_RESPONSE_BYTES = 2 ** 20;
const STATUSES = { invalid_argument: 400, too_large: 413, disk_full: 422, unavailable: 503 };
const PROTOBUF = { headers: { "content-type": "application/x-protobuf" } };

function refusal(status: number, message: string): Response {
  return new Response(message, { status });
}

async function readBody(request: Request, limitBytes: number): Promise<Uint8Array> {
  const declared = request.headers.get("content-length");
  if (declared !== null) {
    checkLimit("bytes in a request", Number(declared), limitBytes);
    // A stream would take a tenth of a small request's time.
    return new Uint8Array(await request.arrayBuffer());
  }
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of request.body ?? []) {
    checkLimit("bytes in a request", sizeBytes += chunk.length, limitBytes);
    chunks.push(chunk);
  }
  return new Uint8Array(await new Blob(chunks as BlobPart[]).arrayBuffer());
}

function chooseVersion(body: Uint8Array): number {
  if (body.length === 0) return 1;
  let offered: unknown;
  try {
    offered = JSON.parse(new TextDecoder().decode(body)).supportedVersions;
  } catch {
    // It is refused below.
  }
  if (!Array.isArray(offered)) throw invalid(`The body must be JSON with "supportedVersions"`);
  const version = [3, 2, 1].find((version) => offered.includes(version));
  if (version === undefined) throw invalid("This server speaks versions 1 to 3 of KV Connect");
  return version;
}

/**
 * KV Connect, versions 1 to 3, as a fetch handler: the protocol of `Deno.openKv(url)`
 * (`proto/kv-connect.md` in denoland/denokv). The path of the URL names a database.
 */
export class KvConnectHandler {
  readonly #backend: KvConnectBackend;
  readonly #token: string;
  readonly #secrets: Secrets;
  readonly #limits: KvConnectLimits;
  readonly #log: Log | undefined;
  readonly #clock: Clock;
  readonly #budget: ResponseBudget;
  readonly #watches = new Set<AbortController>();
  #reads = 0;
  #writes = 0;
  #warnedAtMs = -Infinity;

  /** Makes a handler that keeps its data in `backend`. */
  constructor(backend: KvConnectBackend, options: KvConnectOptions) {
    options = checkOptions("KvConnectHandler", options, HANDLER_RULES, { required: ["token"] });
    this.#backend = backend;
    this.#token = options.token;
    refuseLiteralSecrets("the KV Connect server", { token: options.token });
    this.#secrets = new Secrets(options.token);
    this.#limits = checkLimits("the limits", DEFAULT_KV_CONNECT_LIMITS, options.limits);
    this.#log = options.log;
    this.#clock = options.clock ?? systemClock;
    this.#budget = new ResponseBudget(this.#limits.responseBytes, this.#clock);
    ownHandler(this.fetch);
  }

  /** Tells whether the value of an `Authorization` header holds the token. */
  isAuthorized(header: string): boolean {
    if (this.#secrets.authenticate(header) !== undefined) return true;
    if (this.#clock.monotonic() - this.#warnedAtMs >= WARN_INTERVAL_MS) {
      this.#warnedAtMs = this.#clock.monotonic();
      this.#log?.(logEntry("warn", "refused a request without the access token", {}, this.#clock));
    }
    return false;
  }

  /** Answers a request. A write that may have taken effect never gets a 5xx, which clients repeat. */
  readonly fetch = async (request: Request): Promise<Response> => {
    const { headers, method } = request;
    const url = new URL(request.url);
    const refused = GUARD.refuse(request);
    if (refused) return refused;
    if (method === "GET" && url.pathname === "/health") {
      const isHealthy = this.#backend.failure?.() === undefined;
      return isHealthy ? new Response("ok\n") : refusal(503, "The store takes no more writes\n");
    }
    if (!this.isAuthorized(headers.get("authorization") ?? "")) {
      return refusal(401, "The access token is wrong or missing: set DENO_KV_ACCESS_TOKEN");
    }
    const route = DATA_PATH.exec(url.pathname) ?? METADATA_PATH.exec(url.pathname);
    if (route === null) return refusal(404, "The URL of a database is / or /NAME");
    if (method !== "POST") return new Response(null, { status: 405, headers: { allow: "POST" } });
    const [, name = "", operation] = route;
    try {
      const prefix = databasePrefix(name);
      const { writeBytes, checks, mutations } = this.#limits;
      const body = await readBody(request, writeBytes + (checks + mutations) * FRAMING_BYTES);
      if (operation === undefined) return this.#describe(url, name, chooseVersion(body));
      if (operation === "watch") return await this.#watch(body, prefix);
      const output = operation === "atomic_write"
        ? await this.#write(body, prefix)
        : await this.#read(body, prefix);
      return new Response(output, PROTOBUF);
    } catch (error) {
      if (error instanceof KvConnectError) return refusal(STATUSES[error.code], error.message);
      this.#log?.(logEntry("error", "request failed", { path: url.pathname, error }, this.#clock));
      // The backend may be the user's own, whose errors are not for clients.
      const reason = error instanceof KvError ? error.message : "The server's log has the cause";
      return operation === "atomic_write"
        ? refusal(409, `Unknown outcome: the write may or may not have taken effect. ${reason}`)
        : refusal(500, reason);
    }
  };

  #describe(url: URL, name: string, version: number): Response {
    const path = name === "" ? "/data" : `/${name}/data`;
    const id = createHash("sha256").update(name).digest("hex");
    return Response.json({
      version,
      databaseId: id.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, "$1-$2-8$3-8$4-$5"),
      // A relative URL keeps the client on the address that it was given, which may be a proxy's.
      endpoints: [{ url: version === 1 ? url.origin + path : path, consistency: "strong" }],
      token: this.#token,
      expiresAt: new Date(this.#clock.now() + METADATA_TTL_MS).toISOString(),
    });
  }

  #storedKey(prefix: Uint8Array, key: Uint8Array): Uint8Array {
    // The bound of a range may be a key with one more byte.
    checkLimit("bytes in a key", key.length, this.#limits.keyBytes + 1);
    return storedKey(prefix, key);
  }

  async #read(body: Uint8Array, prefix: Uint8Array): Promise<BodyInit> {
    const ranges = decodeRead(body);
    checkLimit("ranges", ranges.length, this.#limits.ranges);
    if (ranges.some(({ limit }) => limit < 1)) {
      throw invalid("The limit of a range must be positive");
    }
    const { entries, keyBytes, valueBytes } = this.#limits;
    const count = ranges.reduce((sum, { limit }) => sum + limit, 0);
    checkLimit("entries", count, entries);
    const stored = ranges.map((range) => ({
      ...range,
      start: this.#storedKey(prefix, range.start),
      end: this.#storedKey(prefix, range.end),
    }));
    this.#reads++;
    // A client takes a short page for the last, so a read cannot stop early: it reserves the most.
    const mostBytes = Math.min(count * (keyBytes + valueBytes), Number.MAX_SAFE_INTEGER / 1_024);
    if (mostBytes > SMALL_RESPONSE_BYTES && !this.#budget.hasRoom(mostBytes)) {
      // Most ranges hold far less than their limit, and those need not wait for each other.
      const few = Math.ceil(SMALL_RESPONSE_BYTES / (keyBytes + valueBytes) / ranges.length);
      const short = stored.map((range) => ({ ...range, limit: Math.min(range.limit, few) }));
      const found = await this.#backend.read(short);
      if (found.every(({ length }) => length < few)) {
        return concat([...encodeRanges(found, prefix.length)]);
      }
    }
    const reservation = mostBytes > SMALL_RESPONSE_BYTES
      ? await this.#budget.reserve(Math.floor(mostBytes))
      : undefined;
    let sizeBytes = 0;
    try {
      const found = await this.#backend.read(stored);
      const pieces = encodeRanges(found, prefix.length);
      const foundBytes = found.flat().reduce((sum, it) => sum + it.key.length + it.value.length, 0);
      if (reservation === undefined || foundBytes <= SMALL_RESPONSE_BYTES) {
        const all = [...pieces];
        return all.length === 1 ? all[0]! : concat(all);
      }
      sizeBytes = foundBytes;
      return this.#budget.stream(pieces, reservation);
    } finally {
      reservation?.shrink(sizeBytes);
    }
  }

  async #write(body: Uint8Array, prefix: Uint8Array): Promise<Uint8Array<ArrayBuffer>> {
    const write = decodeWrite(body);
    this.#writes++;
    const result = await this.#backend.write(planWrite(write, prefix, this.#limits));
    if ("version" in result) return encodeCommitted(result.version);
    const failed = result.failed.map((key) => clientKey(key, prefix.length));
    return encodeFailedChecks(
      write.checks.flatMap(({ key }, index) =>
        failed.some((other) => compareBytes(key, other) === 0) ? [index] : []
      ),
    );
  }

  async *#frames(
    keys: Uint8Array[],
    prefixBytes: number,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array, undefined> {
    let sent: number[] | undefined;
    for await (const entries of this.#backend.watch(keys, signal)) {
      const versions = entries.map((entry) => entry?.version ?? 0);
      const hasChanged = versions.some((version, index) => version !== sent?.[index]);
      if (!sent || hasChanged) yield encodeWatchFrame(entries, prefixBytes);
      sent = versions;
    }
  }

  async #watch(body: Uint8Array, prefix: Uint8Array): Promise<Response> {
    const keys = decodeWatch(body).map((key) => this.#storedKey(prefix, key));
    checkLimit("watched keys", keys.length, this.#limits.watchedKeys);
    checkLimit("open watches", this.#watches.size + 1, this.#limits.watches);
    const stop = new AbortController();
    this.#watches.add(stop);
    const frames = this.#frames(keys, prefix.length, stop.signal);
    const cancel = async () => {
      stop.abort();
      this.#watches.delete(stop);
      await frames.return(undefined);
    };
    let next: Promise<IteratorResult<Uint8Array, undefined>> | undefined = frames.next();
    // A failure of the first read still gets a status. After that, clients reconnect when the stream ends.
    await next.catch(async (error) => {
      await cancel();
      throw error;
    });
    const stream = new ReadableStream<Uint8Array>({
      pull: async (controller) => {
        next ??= frames.next().catch(() => ({ done: true, value: undefined }));
        const result = await deadline(next, KEEP_ALIVE_MS, () => undefined, this.#clock);
        if (!this.#watches.has(stop)) return;
        if (result === undefined) return controller.enqueue(new Uint8Array(4));
        next = undefined;
        if (!result.done) return controller.enqueue(result.value);
        controller.close();
        await cancel();
      },
      cancel,
    }, { highWaterMark: 0 });
    return new Response(stream, { headers: { "content-type": "application/octet-stream" } });
  }

  /** Returns the counters. */
  stats(): KvConnectStats {
    return { reads: this.#reads, writes: this.#writes, watches: this.#watches.size };
  }

  /** Ends the open watches, whose responses would hold up a graceful shutdown. */
  endWatches(): void {
    for (const stop of this.#watches) stop.abort();
  }
}
