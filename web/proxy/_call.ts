/** A client's request, read once into the form that routes, balancers and upstreams need. */
import { immediate } from "../../_internal/time.ts";
import {
  type ConnectionInfo,
  contentOf,
  HttpError,
  joined,
  listOf,
  normalizePath,
  parseCookies,
  type TrustedProxies,
} from "../internal.ts";
import { LazyRequest } from "../server/internal.ts";
import {
  type BodySource,
  type Field,
  fieldValue,
  headersOf,
  type OutgoingRequest,
  sourceOf,
} from "../http_client/internal.ts";
import { describesClient, endToEnd, type FieldChanges, safeTrailers } from "./_fields.ts";

const URL_PARTS = /^(\w+):\/\/(?:[^/?#]*@)?([^/?#]*)([^?#]*)([^#]*)/;
const VIA = "1.1 groundwork";
/** A request that has passed this many proxies is in a loop. */
const MAX_HOPS = 16;

/** The upstream's connection writes the first two; CGI would turn `Proxy` into `HTTP_PROXY`. */
function isForwarded(name: string): boolean {
  return name !== "host" && name !== "content-length" && name !== "expect" && name !== "proxy" &&
    !describesClient(name);
}

export class Call {
  readonly request: Request;
  readonly info: ConnectionInfo;
  readonly fields: readonly Field[];
  /** Scheme, host and address are the client's own, also behind a trusted proxy. */
  readonly scheme: string;
  readonly host: string;
  readonly address: string;
  /** In its normal form, which is routed. */
  readonly path: string;
  /** As the client wrote it. */
  readonly rawPath: string;
  /** With its question mark, or empty. */
  readonly query: string;
  /** The upstream that responded. */
  upstreamId: string | undefined;
  /** The name that has logged in. */
  user: string | undefined;
  /** Whether the response comes through the cache. */
  usesCache = false;
  readonly #peer: string;

  constructor(request: Request, info: ConnectionInfo, trusted: TrustedProxies | undefined) {
    const parts = URL_PARTS.exec(request.url)!;
    const { remoteAddr, secure = parts[1] === "https" } = info;
    this.request = request;
    this.info = info;
    this.fields = LazyRequest.fields(request);
    const told = trusted?.read(remoteAddr, (name) => this.field(name) ?? null);
    this.#peer = "hostname" in remoteAddr ? remoteAddr.hostname : "unknown";
    this.scheme = told?.protocol ?? (secure ? "https" : "http");
    this.host = (told?.host ?? parts[2]!).toLowerCase();
    this.address = told?.address?.hostname ?? this.#peer;
    this.rawPath = parts[3] || "/";
    this.path = normalizePath(decodeUnreserved(this.rawPath));
    this.query = parts[4]!;
    // Only a target in absolute form can bring these, which would break out of `Forwarded`.
    if (/["\\]/.test(this.host)) throw new HttpError(400, "Invalid host");
  }

  get hostname(): string {
    return hostnameIn(this.host);
  }

  /** A part of the request, by a name such as `address` or `cookie:session`. */
  key(key: string): string | undefined {
    if (key === "address" || key === "path") return this[key];
    const name = key.slice(key.indexOf(":") + 1);
    if (key.startsWith("header")) return this.field(name.toLowerCase());
    if (key.startsWith("query")) return new URLSearchParams(this.query).get(name) ?? undefined;
    return parseCookies(this.field("cookie") ?? "").get(name);
  }

  urlWith(path: string): string {
    return `${this.scheme}://${this.host}${path}${this.query}`;
  }

  field(name: string): string | undefined {
    return fieldValue(this.fields, name);
  }

  /** The body; `undefined`, without a promise, where there is certainly none. */
  body(replayBytes: number, changes: FieldChanges): Promise<OutgoingRequest["body"]> | undefined {
    const { request, info } = this;
    const length = this.#statedLength();
    if (length === 0) return undefined;
    // A `Request` has no stream for these, but the project's servers read their bodies at once.
    if (request.method === "GET" || request.method === "HEAD") {
      if (length > 0 || this.field("transfer-encoding")) return request.bytes();
      if (!LazyRequest.hasBody(request)) return undefined;
      return request.bytes().then((bytes) => bytes.length > 0 ? bytes : undefined);
    }
    if (length > 0 && length <= replayBytes) return contentOf(request).then(joined);
    if (request.body === null) return undefined;
    const source = sourceOf(
      request.body,
      async () => changes.untouched(safeTrailers([...await info.trailers ?? []])),
    );
    return length > 0 ? Promise.resolve(source) : unlessEmpty(source);
  }

  #statedLength(): number {
    const stated = this.field("content-length");
    return stated !== undefined && /^\d{1,15}$/.test(stated) ? Number(stated) : -1;
  }

  /** The request for an upstream. */
  outgoing(path: string, changes: FieldChanges, body: OutgoingRequest["body"]): OutgoingRequest {
    return {
      method: this.request.method,
      target: path + this.query,
      host: this.host,
      fields: changes.apply(this.#forwardedFields(), this),
      body,
      contentLength: body === undefined ? -1 : this.#statedLength(),
      upgrade: body === undefined ? this.#upgrade() : undefined,
      signal: LazyRequest.signal(this.request),
      onInterim: (status, fields) => {
        if (status === 103) this.info.earlyHints?.(headersOf(endToEnd(fields))).catch(() => {});
      },
    };
  }

  #forwardedFields(): Field[] {
    const { address, host, scheme } = this;
    if ((this.field("via")?.split(",").length ?? 0) >= MAX_HOPS) throw new HttpError(508);
    const fields = endToEnd(this.fields, isForwarded);
    const node = address.includes(":") ? `"[${address}]"` : address;
    fields.push(
      ["forwarded", `for=${node};host="${host}";proto=${scheme}`],
      ["x-forwarded-for", address === this.#peer ? address : `${address}, ${this.#peer}`],
      ["x-forwarded-host", host],
      ["x-forwarded-proto", scheme],
      ["via", VIA],
    );
    // gRPC servers insist on it.
    if (this.field("te")?.includes("trailers")) fields.push(["te", "trailers"]);
    return fields;
  }

  #upgrade(): string | undefined {
    const protocol = this.field("upgrade");
    if (protocol === undefined || this.info.upgrade === undefined) return undefined;
    // A tunnel that carries HTTP would take requests past the routes.
    if (/\b(?:h2|http\b|tls\b)/i.test(protocol)) return undefined;
    return listOf(this.field("connection") ?? "").includes("upgrade") ? protocol : undefined;
  }
}

/** A host without its port and its final dot. */
export function hostnameIn(host: string): string {
  return host.replace(/\.?(?::\d*)?$/, "");
}

/** The host and the normal path of a URL. */
export function placeOf(url: string): [hostname: string, path: string] {
  const [, , host, path] = URL_PARTS.exec(url)!;
  return [hostnameIn(host!.toLowerCase()), normalizePath(decodeUnreserved(path || "/"))];
}

/** `/%61dmin` is `/admin`: RFC 3986, section 6.2.2.2. */
function decodeUnreserved(path: string): string {
  if (!path.includes("%")) return path;
  // After a stray percent sign, decoded digits would form a new escape.
  if (/%(?![\da-f]{2})/i.test(path)) throw new HttpError(400, "Malformed path");
  return path.replace(/%[2-7][\da-f]/gi, (escape) => {
    const char = decodeURIComponent(escape);
    return /[\w.~-]/.test(char) ? char : escape;
  });
}

/** A request without a body has an empty stream too, and some servers refuse `DELETE` in chunks. */
async function unlessEmpty(source: BodySource): Promise<BodySource | undefined> {
  const ahead = [source.read()];
  const first = await Promise.race([ahead[0], new Promise<void>(immediate)]);
  if (first === null && source.trailers.length === 0) return undefined;
  return {
    read: () => ahead.pop() ?? source.read(),
    cancel: () => source.cancel(),
    get trailers() {
      return source.trailers;
    },
  };
}
