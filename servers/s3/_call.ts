/** A request as the operations see it, and their replies. */
import { LazyRequest } from "../../web/server/internal.ts";
import type { RangeReader } from "./_contents.ts";
import type { Flavor } from "./_flavors.ts";
import type { Account, Bucket } from "./_records.ts";
import { writeXml, type XmlValue } from "./_xml.ts";
import type { ObjectStore } from "./object_store.ts";
import type { S3Limits } from "./options.ts";
import { S3Error } from "./s3_error.ts";

const MAX_KEY_BYTES = 1_024;

/** The settings of a server, with their defaults filled in. */
export interface Settings {
  readonly accessKey: string;
  /** Without one, no signature is checked and everybody is the owner. */
  readonly secretKey: string | undefined;
  readonly region: string;
  readonly flavor: Flavor;
  /** All names that the server is known by. */
  readonly hostnames: readonly string[];
  /** The names with buckets below them, the longest first. */
  readonly domains: readonly string[];
  readonly allowedOrigins: readonly string[];
  readonly refusesExistingBucket: boolean;
  readonly limits: S3Limits;
}

export type Fields = Record<string, string | undefined>;

/** A response, before the fields that all have are added. */
export interface Reply {
  /** Default: 200. */
  readonly status?: number;
  readonly headers?: Fields;
  readonly body?: string | RangeReader;
}

/** The one account that owns everything. */
export const OWNER = { ID: "groundwork", DisplayName: "groundwork" } as const;

export const NO_CONTENT: Reply = { status: 204 };

export function xmlReply(root: string, value: XmlValue, headers: Fields = {}): Reply {
  return {
    headers: { "Content-Type": "application/xml", ...headers },
    body: writeXml(root, value),
  };
}

export function isoTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

/** Undoes percent-encoding. */
export function decode(text: string): string {
  try {
    return text.includes("%") ? decodeURIComponent(text) : text;
  } catch {
    throw new S3Error("InvalidURI", "Cannot read the URI: it is not percent-encoded UTF-8.");
  }
}

/** Splits a query string into its decoded names and values. */
export function parseQuery(text: string): [name: string, value: string][] {
  return text.replaceAll("+", " ").split("&").filter((pair) => pair !== "").map((pair) => {
    const equals = pair.indexOf("=");
    if (equals < 0) return [decode(pair), ""];
    return [decode(pair.slice(0, equals)), decode(pair.slice(equals + 1))];
  });
}

/** Splits `BUCKET/KEY`, which may begin with a slash. */
export function splitPath(path: string): [bucket: string, key: string] {
  const start = path.startsWith("/") ? 1 : 0;
  const slash = path.indexOf("/", start);
  return slash < 0 ? [path.slice(start), ""] : [path.slice(start, slash), path.slice(slash + 1)];
}

/**
 * Returns a key as it is stored.
 *
 * @throws {S3Error} If an object cannot have this key.
 */
export function readKey(call: Call, key: string, bucket: string = call.bucketName): string {
  const isShort = key.length <= MAX_KEY_BYTES / 3;
  if (!isShort && new TextEncoder().encode(key).length > MAX_KEY_BYTES) {
    throw new S3Error("KeyTooLongError", `A key may have at most ${MAX_KEY_BYTES} bytes.`);
  }
  if (key.includes("\0")) throw new S3Error("InvalidArgument", "A key may not contain NUL.");
  if (!call.settings.flavor.hasPathKeys || !/(?:^|\/)[/.]/.test(key)) return key;
  // An object that was stored under another flavor must stay within reach.
  if (call.store.newest(bucket, key) !== undefined) return key;

  const path = key.replace(/^\/+/, "");
  if (/(?:^|\/)\.\.?(?:\/|$)/.test(path)) {
    throw new S3Error("XMinioInvalidResourceName", "A key may not have the segment . or ..");
  }
  if (path.includes("//") || (path === "" && key !== "")) {
    throw new S3Error("XMinioInvalidObjectName", "A key may not have an empty segment.");
  }
  return path;
}

/** Checks the signatures of the chunks of a body, in their order. */
export interface ChunkVerifier {
  chunk(sha256: string, signature: string | undefined): void;
  trailer(sha256: string, signature: string | undefined): void;
}

export class Call {
  readonly request: Request;
  readonly store: ObjectStore;
  readonly settings: Settings;
  readonly method: string;
  /** By names in lower case. The values of a repeated field are joined by commas. */
  readonly headers: Map<string, string> = new Map();
  /** The scheme and the authority. */
  readonly origin: string;
  readonly host: string;
  /** As it was sent. */
  readonly path: string;
  /** Whether the host is one of the server's names, or is below one of its domains. */
  isKnownHost = false;
  /** Whether the host names the bucket. */
  isVirtualHosted = false;
  queryPairs: readonly [name: string, value: string][] = [];
  query: ReadonlyMap<string, string> = new Map();
  /** Empty for a request to the service, as `key` is for one to a bucket. */
  bucketName = "";
  key = "";
  /** Whether it has the owner's rights. */
  isOwner = false;
  /** The user or the service account whose key it names. */
  account: Account | undefined;
  chunkVerifier: ChunkVerifier | undefined;
  readonly #queryText: string;

  /** @param target The path and the query, in place of the request's. */
  constructor(request: Request, store: ObjectStore, settings: Settings, target?: string) {
    this.request = request;
    this.store = store;
    this.settings = settings;
    this.method = request.method;
    for (const [name, value] of LazyRequest.fields(request)) {
      const before = this.headers.get(name);
      this.headers.set(name, before === undefined ? value : `${before},${value}`);
    }

    // `URL` would resolve the dots in a key such as `a/../b`.
    const { url } = request;
    const hostStart = url.indexOf("//") + 2;
    const pathStart = `${url}/`.indexOf("/", hostStart);
    this.origin = url.slice(0, pathStart);
    this.host = this.headers.get("host") ?? url.slice(hostStart, pathStart);
    this.headers.set("host", this.host);

    target ??= url.slice(pathStart);
    const question = `${target}?`.indexOf("?");
    this.path = target.slice(0, question) || "/";
    this.#queryText = target.slice(question + 1);
  }

  /** Reads the bucket, the key and the query. */
  parseTarget(): void {
    const name = this.host.toLowerCase().replace(/:\d*$/, "");
    const domain = this.settings.domains.find((known) =>
      name === known || name.endsWith(`.${known}`)
    );
    this.isVirtualHosted = domain !== undefined && name !== domain;
    this.isKnownHost = domain !== undefined || this.settings.hostnames.includes(name);

    const path = decode(this.path);
    [this.bucketName, this.key] = this.isVirtualHosted
      ? [name.slice(0, -domain!.length - 1), path.slice(1)]
      : splitPath(path);
    this.key = readKey(this, this.key);
    if (this.bucketName === "" && path !== "/" && path !== "//") {
      throw new S3Error("InvalidBucketName", "The name of the bucket is empty.");
    }

    if (this.#queryText === "") return;
    this.queryPairs = parseQuery(this.#queryText);
    this.query = new Map(this.queryPairs);
  }

  /** Reads the bucket anew, since it may change while a body arrives. */
  bucket(): Bucket {
    return this.store.bucket(this.bucketName);
  }

  /** Reads a parameter that is an integer from `least` to `most`. */
  integer(name: string, least: number, most: number = 2 ** 31 - 1): number | undefined {
    const text = this.query.get(name);
    if (text === undefined) return undefined;

    const value = /^\d{1,10}$/.test(text) ? Number(text) : NaN;
    if (value >= least && value <= most) return value;
    throw new S3Error("InvalidArgument", `${name} must be an integer from ${least} to ${most}.`, {
      ArgumentName: name,
    });
  }
}
