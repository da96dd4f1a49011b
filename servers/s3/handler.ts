import { Buffer } from "node:buffer";
import { CodedError, isOutcomeUnknown, UNKNOWN_OUTCOME } from "../../_internal/coded_error.ts";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { type Log, logEntry } from "../../_internal/log.ts";
import { SiteGuard } from "../../_internal/net/site_guard.ts";
import { checkLimits } from "../../_internal/options.ts";
import { type ConnectionInfo, HttpError } from "../../web/internal.ts";
import { lendingStreamOf, withCheckedFields } from "../../web/server/internal.ts";
import { ownHandler } from "../../_internal/net/request_stand_in.ts";
import { authenticate } from "./_authenticate.ts";
import { DEFAULT_REGION } from "./_bucket_operations.ts";
import { Call, type Fields, type Reply, type Settings, xmlReply } from "./_call.ts";
import { type RangeReader, READ_BYTES } from "./_contents.ts";
import { corsFields, preflight } from "./_cors.ts";
import { FLAVORS } from "./_flavors.ts";
import { DAY_MS, expireBucket } from "./_lifecycle.ts";
import { dispatch } from "./_routes.ts";
import type { ObjectStore } from "./object_store.ts";
import {
  DEFAULT_ACCESS_KEY,
  DEFAULT_S3_LIMITS,
  type S3Options,
  WELL_KNOWN_SECRETS,
} from "./options.ts";
import { notImplemented, S3Error } from "./s3_error.ts";

/** The limits of the HTTP server in front of a handler, which has its own limit on bodies. */
export const HTTP_LIMITS = {
  bodyBytes: Infinity,
  readAheadBytes: 256 * 1024,
  // A client that sends its body at once would see a broken pipe in place of the refusal.
  drainBytes: 64 * 2 ** 20,
  // Programs pipe objects through slow steps, and a socket takes nothing until much of it is read.
  bodyTimeoutMs: 5 * 60_000,
  writeTimeoutMs: 5 * 60_000,
} as const;

/** Names that lead to this machine. The last two are in the public DNS for LocalStack's users. */
const LOCAL_DOMAINS = [
  "localhost",
  "s3.localhost",
  "localhost.localstack.cloud",
  "s3.localhost.localstack.cloud",
];
const LOCAL_PAGE = /^https?:\/\/(?:(?:[\w-]+\.)*localhost|127(?:\.\d+){3}|\[::1\])(?::\d+)?$/;

const LOCALSTACK_HEALTH_PATH = /^\/_localstack\/(?:health|init\/ready)$/;
/** Scripts search it as text, with these spaces. */
const LOCALSTACK_HEALTH = '{"services": {"s3": "running"}, "completed": true}';
const OTHER_API_PATH = /^\/(?:minio\/(?:admin|v2|metrics)|_localstack|_aws)(?=\/)/;
const MAX_LOGGED_REFUSALS = 100;

/** The counters of an S3 server. */
export interface S3Stats {
  /** Requests since the start. */
  requests: number;
  /** Those of them that got a status of 400 or more. */
  errors: number;
}

function settingsOf(options: S3Options): Settings {
  const flavor = FLAVORS[options.flavor ?? "amazon"];
  const inLowerCase = (names: readonly string[] = []) => names.map((name) => name.toLowerCase());
  const given = inLowerCase(options.domains);
  const names = [...LOCAL_DOMAINS, ...given];
  const domains = names.filter((name) => flavor.hasBucketsBelow(name, given.includes(name)));
  return {
    accessKey: options.accessKey ?? DEFAULT_ACCESS_KEY,
    secretKey: options.password,
    region: options.region ?? DEFAULT_REGION,
    flavor,
    hostnames: [...names, ...inLowerCase(options.hostnames)],
    domains: domains.sort((left, right) => right.length - left.length),
    allowedOrigins: options.allowedOrigins ?? [],
    refusesExistingBucket: (options.existingBucket ?? flavor.existingBucket) === "refuse",
    limits: checkLimits("the limits of S3", DEFAULT_S3_LIMITS, options.limits),
  };
}

/** Returns a range as the body of a response: at once if it is small, and otherwise as a stream. */
function bodyOf(reader: RangeReader, sizeBytes: number, info?: ConnectionInfo): BodyInit {
  const read = (mayLend?: boolean): Uint8Array | null => {
    try {
      return reader.read(mayLend);
    } catch (error) {
      reader.cancel();
      throw error;
    }
  };

  if (sizeBytes > READ_BYTES) {
    // The connection may fail before anybody has touched the stream.
    info?.completed?.then(reader.cancel, reader.cancel);
    return lendingStreamOf({
      read: (mayLend) => Promise.try(read, mayLend),
      cancel: reader.cancel,
    });
  }
  const pieces: Uint8Array[] = [];
  for (let bytes = read(); bytes !== null; bytes = read()) pieces.push(bytes);
  return (pieces.length === 1 ? pieces[0] : Buffer.concat(pieces)) as Uint8Array<ArrayBuffer>;
}

/** The S3 API of a store, as a fetch handler. */
export class S3Handler {
  readonly #store: ObjectStore;
  readonly #settings: Settings;
  readonly #log: Log | undefined;
  /** Present if a web page could know the credentials. */
  readonly #guard: SiteGuard | undefined;
  readonly #stats: S3Stats = { requests: 0, errors: 0 };
  readonly #loggedRefusals = new Set<string>();
  readonly #requestIdPrefix = crypto.randomUUID().slice(0, 8).toUpperCase();
  /** The last day on which lifecycle rules were applied, counted from 1970. */
  #expiryDay: number | undefined;
  #runningExpiry: Promise<void> | undefined;

  constructor(store: ObjectStore, options: S3Options = {}) {
    this.#store = store;
    this.#settings = settingsOf(options);
    this.#log = options.log;
    const { password } = options;
    const isGuessable = password === undefined || WELL_KNOWN_SECRETS.includes(password);
    this.#guard = isGuessable ? new SiteGuard() : undefined;
    ownHandler(this.fetch);
  }

  /** Answers a client's request. */
  readonly fetch = (request: Request, info?: ConnectionInfo): Promise<Response> => {
    return this.#respond(new Call(request, this.#store, this.#settings), info);
  };

  /** Answers a request of the program's own, which needs no signature. `target` is its path and query. */
  asOwner(target: string, init: RequestInit = {}): Promise<Response> {
    const request = new Request("http://localhost/", { ...init, duplex: "half" } as RequestInit);
    const call = new Call(request, this.#store, this.#settings, target);
    call.isOwner = true;
    return this.#respond(call, undefined);
  }

  /**
   * Applies the lifecycle rules, unless that has been done today. Objects expire at midnight UTC, so
   * whoever waits for this sees none that has expired, however the clock has moved.
   */
  expire(): Promise<void> | undefined {
    if (this.#runningExpiry !== undefined) return this.#runningExpiry.then(() => this.expire());
    const day = Math.floor(this.#store.clock.now() / DAY_MS);
    if (day === this.#expiryDay || !this.#settings.flavor.expiresObjects) return undefined;

    this.#expiryDay = day;
    this.#runningExpiry = this.#expireBuckets().finally(() => this.#runningExpiry = undefined);
    return this.#runningExpiry;
  }

  async #expireBuckets(): Promise<void> {
    try {
      for (const { name } of this.#store.buckets()) await expireBucket(this.#store, name);
    } catch (error) {
      // Reads must go on when the disk takes no writes.
      this.#log?.(logEntry("error", "cannot apply the lifecycle rules", { error }));
    }
  }

  stats(): S3Stats {
    return { ...this.#stats };
  }

  async #respond(call: Call, info: ConnectionInfo | undefined): Promise<Response> {
    const requestId = this.#requestIdPrefix +
      (++this.#stats.requests).toString(16).padStart(8, "0");
    let cors: Fields | undefined;
    try {
      call.parseTarget();
      cors = corsFields(call);
      const reply = call.method === "OPTIONS"
        ? preflight(call, cors)
        : this.#probe(call) ?? await this.#run(call, cors !== undefined, info);
      return toResponse(reply, { ...cors, "x-amz-request-id": requestId }, info);
    } catch (error) {
      this.#stats.errors++;
      const reply = errorReply(this.#explain(error, call), call, requestId);
      return toResponse(reply, { ...cors, "x-amz-request-id": requestId }, info);
    }
  }

  /** Answers the health checks of MinIO, S3Mock and LocalStack. */
  #probe({ method, path, isVirtualHosted, headers }: Call): Reply | undefined {
    if (isVirtualHosted || (method !== "GET" && method !== "HEAD")) return undefined;
    if (headers.has("authorization")) return undefined;

    const isLocalStack = LOCALSTACK_HEALTH_PATH.test(path);
    if (!isLocalStack && !this.#settings.flavor.healthPaths.test(path)) return undefined;
    if (this.#store.failure !== undefined) return { status: 503 };
    if (!isLocalStack) return {};
    return { headers: { "Content-Type": "application/json" }, body: LOCALSTACK_HEALTH };
  }

  #run(call: Call, hasCors: boolean, info: ConnectionInfo | undefined): Reply | Promise<Reply> {
    const otherApi = call.isVirtualHosted ? undefined : OTHER_API_PATH.exec(call.path)?.[0];
    if (otherApi !== undefined) throw notImplemented(`the API below ${otherApi}`);

    if (!call.isOwner) {
      this.#checkSite(call, hasCors, info);
      authenticate(call);
    }
    return this.expire()?.then(() => dispatch(call)) ?? dispatch(call);
  }

  /**
   * Keeps the pages of other sites out where no secret does. They may embed objects, as with S3, and
   * the browser lets them read those only with CORS. Forms need no CORS, so a write is checked here.
   */
  #checkSite(call: Call, hasCors: boolean, info: ConnectionInfo | undefined): void {
    const { request, headers, method } = call;
    if (this.#guard === undefined) return;

    const isOwnName = call.isKnownHost || call.host.startsWith("127.0.0.1:");
    if (!isOwnName && this.#guard.hasUnknownName(request, info)) {
      const advice = "add it to the domains, or set a secret key of your own";
      throw new S3Error(
        "MisdirectedRequest",
        `This server is not known as ${call.host}: ${advice}.`,
      );
    }

    const origin = headers.get("origin");
    if (origin === undefined || method === "GET" || method === "HEAD") return;
    if (hasCors || LOCAL_PAGE.test(origin)) return;
    throw new S3Error("AccessForbidden", `No CORS rule of the bucket allows pages of ${origin}.`);
  }

  /** Turns whatever was thrown into an error for the client, and logs what the operator should know. */
  #explain(error: unknown, { method, path }: Call): S3Error {
    if (error instanceof S3Error) {
      if (error.code === "NotImplemented") this.#logRefusal(error.message);
      return error;
    }
    if (error instanceof HttpError) {
      return new S3Error(error.status === 408 ? "RequestTimeout" : "IncompleteBody", error.message);
    }

    this.#log?.(logEntry("error", "a request has failed", { method, path, error }));
    if (isOutcomeUnknown(error)) {
      return new S3Error("InternalError", `${UNKNOWN_OUTCOME}. The server's log has the reason.`);
    }
    if (error instanceof CodedError && error.code === "disk_full") {
      return new S3Error("InsufficientStorage", error.message);
    }
    if (isDiskFull(error)) return new S3Error("InsufficientStorage", "The disk is full.");
    return new S3Error("InternalError", "The request has failed. The server's log has the reason.");
  }

  /** Applications often catch the error and go on, so the log names each missing feature once. */
  #logRefusal(message: string): void {
    const logged = this.#loggedRefusals;
    if (logged.has(message) || logged.size >= MAX_LOGGED_REFUSALS) return;
    logged.add(message);
    this.#log?.(logEntry("warn", message, {}));
  }
}

function errorReply(error: S3Error, call: Call, requestId: string): Reply {
  const { code: Code, message: Message, details, headers, status } = error;
  const fields = { Code, Message, ...details, Resource: call.path, RequestId: requestId };
  return { ...xmlReply("Error", fields, headers), status };
}

function toResponse(reply: Reply, common: Fields, info: ConnectionInfo | undefined): Response {
  const { status = 200, headers = {}, body } = reply;
  const fields = Object.entries({ ...headers, ...common })
    .filter((field): field is [string, string] => field[1] !== undefined);

  // A text as the body would bring a content type of its own.
  const content = typeof body === "string"
    ? Buffer.from(body)
    : body && bodyOf(body, Number(headers["Content-Length"]), info);
  return withCheckedFields(new Response(content ?? null, { status }), fields);
}
