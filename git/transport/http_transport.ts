/**
 * The client of smart HTTP (gitprotocol-http).
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import { zlib } from "../system/builtins.ts";
import { type ByteString, concatBytes, decodeText, encodeText, fromByteString } from "../_bytes.ts";
import type { Config } from "../config.ts";
import { GitError } from "../errors.ts";
import type { Environment } from "../ident.ts";
import { type HttpClient, httpClient, httpSettings } from "./http_client.ts";
import { PacketStream } from "./packet_stream.ts";
import { bodyChunks, type GitService, type RequestBody, type Transport } from "./transport.ts";

/**
 * A user name and a password.
 *
 * @category Remotes
 */
export interface Credential {
  /** User name. */
  readonly username: string;
  /** Password or token. */
  readonly password: string;
}

/**
 * Where credentials come from and go to.
 *
 * @category Remotes
 */
export interface CredentialSource {
  /** Asks for them; `undefined` when there are none. */
  fill(url: URL, username: string | undefined): Promise<Credential | undefined>;
  /** They worked. */
  approve(url: URL, credential: Credential): Promise<void>;
  /** They did not. */
  reject(url: URL, credential: Credential): Promise<void>;
}

/**
 * Settings of an {@linkcode HttpTransport}.
 *
 * @category Remotes
 */
export interface HttpTransportOptions {
  /** Configuration, for `http.*`. @default {none} */
  config?: Config;
  /** Environment variables, for `GIT_SSL_*`. @default {none} */
  environment?: Environment;
  /** Credentials. @default {none} */
  credentials?: CredentialSource | undefined;
  /** Called for lines to show. @default {none} */
  warn?: (text: ByteString) => void;
  /**
   * Give up on a server that sends fewer bytes a second for so many seconds. Default the settings
   * `http.lowSpeedLimit` and `http.lowSpeedTime`, else never.
   */
  lowSpeed?: { readonly bytesPerSecond: number; readonly seconds: number };
  /** Stops requests. @default {none} */
  signal?: AbortSignal;
}

const MAX_REDIRECTS = 20;

interface Pace {
  readonly bytesPerSecond: number;
  readonly seconds: number;
}

function tooSlow({ bytesPerSecond, seconds }: Pace): GitError {
  return new GitError(
    "io",
    `Giving up, because the transfer stayed below ${bytesPerSecond} bytes a second for ` +
      `${seconds} seconds`,
  );
}

/** Waits for something a server does, for as long as the pace allows. */
async function inTime<T>(step: Promise<T>, pace: Pace, late: () => void): Promise<T> {
  const stopped = Promise.withResolvers<never>();
  const timer = systemClock.after(pace.seconds * 1000, () => {
    stopped.reject(tooSlow(pace));
    late();
  });
  try {
    return await Promise.race([step, stopped.promise]);
  } finally {
    timer.cancel();
  }
}

/** The chunks of a body that comes at a pace. */
async function* paced(body: ReadableStream<Uint8Array>, pace: Pace): AsyncGenerator<Uint8Array> {
  const reader = body.getReader();
  let started = systemClock.monotonic();
  let size = 0;
  let ended = false;
  try {
    for (;;) {
      const { done, value } = await inTime(reader.read(), pace, () => {});
      if (done) break;
      size += value.length;
      const now = systemClock.monotonic();
      if (now - started >= pace.seconds * 1000) {
        if (size < pace.bytesPerSecond * (now - started) / 1000) {
          throw tooSlow(pace);
        }
        started = now;
        size = 0;
      }
      yield value;
    }
    ended = true;
  } finally {
    if (!ended) reader.cancel().catch(() => {});
  }
}

/**
 * A repository behind an HTTP address.
 *
 * @example
 * ```ts
 * import { FetchSession, HttpTransport, Repository } from "@groundwork/std/git";
 * import { createGitHost } from "@groundwork/std/git/host";
 * import { serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const root = await Deno.makeTempDir();
 * Repository.init(`${root}/app.git`, { bare: true }).close();
 * const host = createGitHost({ root });
 * await using server = serve({ port: 0 }, (request) => host(request));
 *
 * const session = await FetchSession.open(new HttpTransport(`${server.url}/app.git`));
 * assertEquals(session.objectFormat, "sha1");
 * await session.close();
 * await Deno.remove(root, { recursive: true });
 * ```
 *
 * @category Remotes
 */
export class HttpTransport implements Transport {
  readonly stateless = true;
  readonly #options: HttpTransportOptions;
  /** Without credentials, without a slash at the end. */
  #base: URL;
  /** Where the address led before any redirect. */
  readonly #origin: string;
  #credential: Credential | undefined;
  #username: string | undefined;
  #approved = false;
  #version = 0;
  #client: HttpClient | undefined;
  readonly #pace: Pace | undefined;

  /** Throws `GitError` ("invalid") for an address that is none. */
  constructor(url: ByteString, options: HttpTransportOptions = {}) {
    let parsed: URL;
    try {
      parsed = new URL(decodeText(url));
    } catch {
      throw new GitError("invalid", `unable to access '${url}': the URL is malformed`);
    }
    if (parsed.username !== "") {
      this.#username = decodeURIComponent(parsed.username);
      if (parsed.password !== "") {
        this.#credential = {
          username: this.#username,
          password: decodeURIComponent(parsed.password),
        };
      }
    }
    parsed.username = "";
    parsed.password = "";
    parsed.pathname = parsed.pathname.replace(/\/+$/, "");
    this.#base = parsed;
    this.#origin = parsed.origin;
    this.#options = options;
    this.#pace = options.lowSpeed ?? configuredPace(options.config, parsed);
  }

  /**
   * Sends a request with the settings of this remote, as the LFS API needs it. Credentials go to the
   * remote's own host only. `makeBody` is called again when the server asks for them.
   */
  send(url: URL, init: RequestInit & { makeBody?: () => BodyInit }): Promise<Response> {
    return this.#send(url, init);
  }

  /** The address as shown to the user. */
  get #shown(): ByteString {
    return encodeText(`${this.#base.href.replace(/\/+$/, "")}/`);
  }

  #headers(): Headers {
    const headers = new Headers({
      "user-agent": decodeText(
        this.#options.config?.get("http.useragent") ?? "git/2.39.5 (groundwork)",
      ),
      accept: "*/*",
      pragma: "no-cache",
    });
    const extra = this.#options.config === undefined
      ? []
      : httpSettings(this.#options.config, this.#base, "extraheader");
    // An empty value drops those before it.
    for (const line of extra.slice(extra.lastIndexOf("") + 1)) {
      const colon = line.indexOf(":");
      const name = line.slice(0, colon).trim().toLowerCase();
      // Credentials for one host must not follow a redirect to another.
      if (this.#base.origin !== this.#origin && (name === "authorization" || name === "cookie")) {
        continue;
      }
      if (colon > 0) {
        headers.append(line.slice(0, colon).trim(), decodeText(line.slice(colon + 1).trim()));
      }
    }
    if (this.#version > 0) headers.set("git-protocol", `version=${this.#version}`);
    if (this.#credential !== undefined) {
      const { username, password } = this.#credential;
      const bytes = new TextEncoder().encode(`${username}:${password}`);
      let text = "";
      for (const byte of bytes) text += String.fromCharCode(byte);
      headers.set("authorization", `Basic ${btoa(text)}`);
    }
    return headers;
  }

  async #send(url: URL, init: RequestInit & { makeBody?: () => BodyInit }): Promise<Response> {
    for (let attempt = 0; attempt < 3; attempt++) {
      const own = url.origin === this.#base.origin;
      const headers = own ? this.#headers() : new Headers();
      this.#client ??= httpClient(this.#base, this.#options.config, this.#options.environment);
      for (const [name, value] of Object.entries(init.headers ?? {})) headers.set(name, value);
      let response: Response;
      const stop = new AbortController();
      const signals = [stop.signal, ...(this.#options.signal ? [this.#options.signal] : [])];
      try {
        const answer = this.#client.fetch(url, {
          ...(init.method === undefined ? {} : { method: init.method }),
          headers,

          ...(init.makeBody === undefined ? {} : { body: init.makeBody() }),
          signal: AbortSignal.any(signals),
        });
        response = this.#pace === undefined
          ? await answer
          : await inTime(answer, this.#pace, () => stop.abort());
      } catch (error) {
        if (this.#options.signal?.aborted || error instanceof GitError) throw error;
        throw new GitError(
          "io",
          `unable to access '${this.#shown}': ${encodeText((error as Error).message)}`,
          { cause: error },
        );
      }
      if (!own) return response;
      if (response.status !== 401) {
        if (this.#credential !== undefined && !this.#approved && response.ok) {
          this.#approved = true;
          await this.#options.credentials?.approve(this.#base, this.#credential);
        }
        return response;
      }
      await response.body?.cancel();
      if (this.#credential !== undefined) {
        await this.#options.credentials?.reject(this.#base, this.#credential);
        throw unauthenticated(`Authentication failed for '${this.#shown}'`);
      }
      const found = await this.#options.credentials?.fill(this.#base, this.#username);
      if (found === undefined) {
        throw unauthenticated(
          `The server '${this.#base.origin}' needs a login, and none was given or stored`,
        );
      }
      this.#credential = found;
    }
    throw unauthenticated(`Authentication failed for '${this.#shown}'`);
  }

  #stream(response: Response): PacketStream {
    if (response.body === null) return new PacketStream(bodyChunks(new Uint8Array(0)));
    return new PacketStream(
      this.#pace === undefined ? response.body : paced(response.body, this.#pace),
    );
  }

  async open(service: GitService, version: number): Promise<PacketStream> {
    this.#version = service === "git-upload-pack" ? version : 0;
    const suffix = `/info/refs`;
    const follow = this.#options.config === undefined ? "initial" : decodeText(
      httpSettings(this.#options.config, this.#base, "followredirects").at(-1) ?? "initial",
    );
    let url = new URL(this.#base.href);
    url.pathname += suffix;
    url.searchParams.set("service", service);
    let response: Response;
    for (let hops = 0;; hops++) {
      response = await this.#send(url, {});
      const location = response.headers.get("location");
      if (response.status < 300 || response.status >= 400 || location === null) break;
      await response.body?.cancel();
      if (follow === "false" || hops >= MAX_REDIRECTS) {
        throw new GitError(
          "refused",
          `unable to access '${this.#shown}': it redirects` +
            (follow === "false"
              ? ", and http.followRedirects is false"
              : ` more than ${MAX_REDIRECTS} times`),
        );
      }
      const next = new URL(location, url);
      if (next.protocol !== "http:" && next.protocol !== "https:") {
        throw new GitError(
          "unsafe",
          `unable to access '${this.#shown}': redirect to another protocol`,
        );
      }
      if (url.protocol === "https:" && next.protocol === "http:") {
        throw new GitError(
          "unsafe",
          `unable to access '${this.#shown}': redirect from https to http`,
        );
      }
      if (!next.pathname.endsWith(suffix) || next.searchParams.get("service") !== service) {
        throw new GitError(
          "protocol",
          `Cannot follow the redirect from ${encodeText(url.href)} to ` +
            `${encodeText(next.href)}: it does not lead to a repository`,
        );
      }
      const base = new URL(next.href);
      base.search = "";
      base.username = "";
      base.password = "";
      base.pathname = base.pathname.slice(0, -suffix.length);
      if (base.origin !== this.#base.origin) {
        // Credentials were for the other host.
        this.#credential = undefined;
        this.#approved = false;
        this.#username = undefined;
      }
      this.#base = base;
      this.#options.warn?.(`The repository has moved to ${this.#shown}`);
      url = next;
    }
    if (!response.ok) {
      await response.body?.cancel();
      if (response.status === 404 || response.status === 410) {
        throw new GitError("not_found", `repository '${this.#shown}' not found`);
      }
      throw new GitError(
        "refused",
        `unable to access '${this.#shown}': The requested URL returned error: ` +
          `${response.status}`,
      );
    }
    const type = response.headers.get("content-type");
    if (type !== `application/x-${service}-advertisement`) {
      await response.body?.cancel();
      throw new GitError(
        "protocol",
        `The server at ${this.#shown} does not answer like a Git host; check the URL`,
      );
    }
    const stream = this.#stream(response);
    try {
      const first = await stream.peek();
      if (first instanceof Uint8Array && first[0] === 35) {
        await stream.next();
        await stream.next();
      }
      return stream;
    } catch (error) {
      await stream.close();
      throw error;
    }
  }

  async request(service: GitService, body: RequestBody): Promise<PacketStream> {
    const url = new URL(this.#base.href);
    url.pathname += `/${service}`;
    const accept = `application/x-${service}-result`;
    const bufferBytes = this.#options.config?.int("http.postbuffer") ?? 1 << 20;

    const post = ({ makeBody, headers }: Upload) =>
      this.#send(url, {
        method: "POST",
        headers: { ...headers, accept, "content-type": `application/x-${service}-request` },
        makeBody,
      });
    const fits = (body instanceof Uint8Array ? body.length : body.size) <= bufferBytes;

    // A server that has not asked for a login yet may still do so, and cut a long upload short.
    if (!fits && !this.#approved) {
      await (await post(await buffered(fromByteString("0000"), false))).body?.cancel();
    }
    const response = await post(
      fits
        ? await buffered(body, service === "git-upload-pack")
        : { makeBody: () => ReadableStream.from(bodyChunks(body)) },
    );

    const type = response.headers.get("content-type") ?? "";
    if (response.ok && type === accept) return this.#stream(response);

    await response.body?.cancel();
    throw response.ok
      ? new GitError(
        "protocol",
        `The server answered with the content type '${encodeText(type)}', which is not Git's`,
      )
      : new GitError("refused", `The server answered the request with status ${response.status}`);
  }

  close(): Promise<void> {
    this.#client?.close();
    this.#client = undefined;
    return Promise.resolve();
  }
}

/** The content of one POST. */
interface Upload {
  makeBody(): BodyInit;
  headers?: Record<string, string>;
}

/** Compression pays only if it saves about one network packet. */
const MIN_SAVING_BYTES = 1400;

/** Reads a body into memory, and compresses it if that is allowed and turns out to pay. */
async function buffered(body: RequestBody, mayCompress: boolean): Promise<Upload> {
  const plain = concatBytes(await Array.fromAsync(bodyChunks(body))) as Uint8Array<ArrayBuffer>;
  const packed = mayCompress && plain.length > MIN_SAVING_BYTES
    ? new Uint8Array(zlib().gzipSync(plain))
    : plain;
  return plain.length - packed.length < MIN_SAVING_BYTES
    ? { makeBody: () => plain }
    : { makeBody: () => packed, headers: { "content-encoding": "gzip" } };
}

function configuredPace(config: Config | undefined, url: URL): Pace | undefined {
  if (config === undefined) return undefined;
  const value = (key: string): number => Number(httpSettings(config, url, key).at(-1) ?? "0");
  const bytesPerSecond = value("lowspeedlimit");
  const seconds = value("lowspeedtime");
  return bytesPerSecond > 0 && seconds > 0 ? { bytesPerSecond, seconds } : undefined;
}

function unauthenticated(message: string): GitError {
  return new GitError("refused", message, { reason: "authentication_failed" });
}
