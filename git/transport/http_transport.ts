/**
 * The client of smart HTTP (gitprotocol-http).
 *
 * @module
 */
import { isDenial } from "../../_internal/permissions.ts";
import { concat } from "@std/bytes";
import { systemClock } from "../../_internal/time.ts";
import { zlib } from "../system/builtins.ts";
import { type ByteString, decodeText, encodeText, fromByteString } from "../_bytes.ts";
import type { Config } from "../config.ts";
import { GitError, unreachable } from "../errors.ts";
import type { Environment } from "../ident.ts";
import { type HttpClient, httpClient, httpSettings } from "./http_client.ts";
import { explanationOf, mediaTypeOf } from "./http_explanation.ts";
import { HTTP_LIMITS, LOGIN_RULES, type LoginRule, statusRule } from "./http_rules.ts";
import type { StreamedBody } from "./http_upload.ts";
import { PacketStream } from "./packet_stream.ts";
import { percentDecode } from "./remote.ts";
import {
  bodyChunks,
  type GitService,
  type RequestBody,
  responsesToRepeats,
  type Transport,
} from "./transport.ts";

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
  /** Returns the credentials for a URL, or `undefined` if there are none. */
  fill(url: URL, username: string | undefined): Promise<Credential | undefined>;
  /** Called when the server has accepted the credentials. */
  approve(url: URL, credential: Credential): Promise<void>;
  /** Called when the server has refused the credentials. */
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
  /** Receives warnings for the user. @default {none} */
  warn?: (text: ByteString) => void;
  /**
   * Aborts if the server sends less than `bytesPerSecond` for `seconds`. Default the settings
   * `http.lowSpeedLimit` and `http.lowSpeedTime`, else never.
   */
  lowSpeed?: { readonly bytesPerSecond: number; readonly seconds: number };
  /** Stops requests. @default {none} */
  signal?: AbortSignal;
}

/** A request, with a body that can be made again. */
export interface HttpRequest extends RequestInit {
  makeBody?: () => BodyInit;
  /** In place of `makeBody`. */
  streamed?: StreamedBody;
  /** Leaves the user's login out, unless the server asks for it. */
  isAuthenticated?: boolean;
  /** Called before it is sent again after a lost connection. */
  onRepeat?: () => void;
}

/** A login for Basic authentication. */
interface Login {
  /** `USER:PASSWORD`. A URL may have bytes that are not UTF-8. */
  readonly pair: ByteString;
  /** The form that helpers store and erase. Half a login has none, or it would replace a password. */
  readonly credential: Credential | undefined;
  readonly rule: LoginRule;
}

function loginOfUrl(url: URL): Login | undefined {
  const username = percentDecode(url.username);
  const password = percentDecode(url.password);
  if (username === "" && password === "") return undefined;

  const pair = `${username}:${password}`;
  if (username === "" || password === "") {
    return { pair, credential: undefined, rule: LOGIN_RULES.half };
  }
  const credential = { username: decodeText(username), password: decodeText(password) };
  return { pair, credential, rule: LOGIN_RULES.whole };
}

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

/** The chunks of a body that comes at a pace. Node.js would cancel it if its response were dropped before the first read. */
async function* paced(response: Response, pace: Pace): AsyncGenerator<Uint8Array> {
  const reader = response.body!.getReader();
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
 * import { FetchSession, HttpTransport, Repository } from "@groundwork/std/git/plumbing";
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
  #login: Login | undefined;
  /** The URL's login, while it waits for the server to ask. */
  #offer: Login | undefined;
  #username: string | undefined;
  #approved = false;
  #version = 0;
  #client: HttpClient | undefined;
  readonly #pace: Pace | undefined;

  /** Makes a transport. Throws `GitError` ("invalid") if the URL is malformed. */
  constructor(url: ByteString, options: HttpTransportOptions = {}) {
    let parsed: URL;
    try {
      parsed = new URL(decodeText(url));
    } catch {
      throw new GitError("invalid", `unable to access '${url}': the URL is malformed`);
    }
    if (parsed.username !== "") this.#username = decodeText(percentDecode(parsed.username));
    const login = loginOfUrl(parsed);
    if (login?.rule.isSentAtOnce) this.#login = login;
    else this.#offer = login;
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

  /** @internal Like `send()`, for the transfer of an LFS object. */
  transfer(url: URL, request: unknown): Promise<Response> {
    return this.#send(url, request as HttpRequest);
  }

  /** The address as shown to the user. */
  get #shown(): ByteString {
    return encodeText(`${this.#base.href.replace(/\/+$/, "")}/`);
  }

  #headers(login: Login | undefined): Headers {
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
    if (login !== undefined) headers.set("authorization", `Basic ${btoa(login.pair)}`);
    return headers;
  }

  async #sendOnce(url: URL, request: HttpRequest, login: Login | undefined): Promise<Response> {
    const headers = url.origin === this.#base.origin ? this.#headers(login) : new Headers();
    for (const [name, value] of Object.entries(request.headers ?? {})) headers.set(name, value);
    this.#client ??= httpClient(this.#base, this.#options.config, this.#options.environment);

    const stop = new AbortController();
    const signals = [stop.signal, ...(this.#options.signal ? [this.#options.signal] : [])];
    try {
      const answer = this.#client.fetch(url, {
        ...(request.method === undefined ? {} : { method: request.method }),
        headers,
        ...(request.makeBody === undefined ? {} : { body: request.makeBody() }),
        signal: AbortSignal.any(signals),
      }, request.streamed);
      return this.#pace === undefined
        ? await answer
        : await inTime(answer, this.#pace, () => stop.abort());
    } catch (error) {
      if (this.#options.signal?.aborted || error instanceof GitError) throw error;
      const message = `unable to access '${this.#shown}': ${encodeText((error as Error).message)}`;
      // A request with a body may have arrived.
      const isDown = request.makeBody === undefined && !isDenial(error);
      throw isDown ? unreachable(message, error) : new GitError("io", message, { cause: error });
    }
  }

  /**
   * A server may close a connection that was kept alive just as the next request is on its way, so
   * that request is sent once more. A push names each ref's old value, and so cannot be applied twice.
   */
  async #sendAgainIfLost(url: URL, request: HttpRequest, login: Login | undefined) {
    try {
      return await this.#sendOnce(url, request, login);
    } catch (error) {
      const cause = error instanceof GitError ? error.cause : undefined;
      if (cause === undefined || isDenial(cause)) throw error;
      request.onRepeat?.();
      return await this.#sendOnce(url, request, login);
    }
  }

  /** Returns the next login to try: the URL's, and then that of the credentials' source. */
  async #nextLogin(): Promise<Login | undefined> {
    const offer = this.#offer;
    this.#offer = undefined;
    if (offer !== undefined) return offer;

    const credential = await this.#options.credentials?.fill(this.#base, this.#username);
    if (credential === undefined) return undefined;
    const pair = encodeText(`${credential.username}:${credential.password}`);
    return { pair, credential, rule: LOGIN_RULES.whole };
  }

  /** Sends a request, and logs in if the server asks. Each round uses up a source of logins. */
  async #send(url: URL, request: HttpRequest, mayRepeat = false): Promise<Response> {
    const { credentials } = this.#options;
    for (let login = request.isAuthenticated ? undefined : this.#login;; login = this.#login) {
      const response = mayRepeat
        ? await this.#sendAgainIfLost(url, request, login)
        : await this.#sendOnce(url, request, login);
      // A request's own token says nothing about the user's login.
      const hasToken = new Headers(request.headers).has("authorization");
      if (url.origin !== this.#base.origin || (hasToken && request.isAuthenticated)) {
        return response;
      }

      // Once a login has worked, a 403 is about the request.
      const isAboutLogin = response.status === 401 || !this.#approved;
      const givesWay = isAboutLogin && login?.rule.givesWayAfter.includes(response.status);
      if (response.status !== 401 && !givesWay) {
        if (login !== undefined && !this.#approved && response.ok) {
          this.#approved = true;
          if (login.credential) await credentials?.approve(this.#base, login.credential);
        }
        return response;
      }

      const words = await explanationOf(response);
      if (login === undefined && this.#login !== undefined) continue;
      const next = login === undefined || givesWay ? await this.#nextLogin() : undefined;
      if (next !== undefined) {
        this.#login = next;
        this.#approved = false;
        continue;
      }

      if (response.status !== 401) throw this.#refusal(response.status, words);
      if (login?.credential) await credentials?.reject(this.#base, login.credential);
      const hint = givesWay && login?.pair.endsWith(":")
        ? ": the URL has a token that is refused, or a user name without a password"
        : "";
      throw unauthenticated(
        login === undefined
          ? `The server '${this.#base.origin}' needs a login, and none was given or stored${words}`
          : `Authentication failed for '${this.#shown}'${hint}${words}`,
      );
    }
  }

  #refusal(status: number, words: ByteString): GitError {
    const code = statusRule(status).refs;
    const text = code === "not_found"
      ? `repository '${this.#shown}' not found`
      : `unable to access '${this.#shown}': The requested URL returned error: ${status}`;
    return new GitError(code, text + words);
  }

  #stream(response: Response): PacketStream {
    if (response.body === null) return new PacketStream(bodyChunks(new Uint8Array(0)));
    return new PacketStream(
      this.#pace === undefined ? response.body : paced(response, this.#pace),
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
      response = await this.#send(url, {}, true);
      const location = response.headers.get("location");
      if (response.status < 300 || response.status >= 400 || location === null) break;
      await response.body?.cancel();
      if (follow === "false" || hops >= HTTP_LIMITS.gitRedirects) {
        throw new GitError(
          "refused",
          `unable to access '${this.#shown}': it redirects` +
            (follow === "false"
              ? ", and http.followRedirects is false"
              : ` more than ${HTTP_LIMITS.gitRedirects} times`),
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
        this.#login = undefined;
        this.#offer = undefined;
        this.#approved = false;
        this.#username = undefined;
      }
      this.#base = base;
      this.#options.warn?.(`The repository has moved to ${this.#shown}`);
      url = next;
    }
    if (!response.ok) throw this.#refusal(response.status, await explanationOf(response));
    if (mediaTypeOf(response) !== `application/x-${service}-advertisement`) {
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

    let wasRepeated = false;
    const post = ({ makeBody, headers }: Upload, onRepeat = () => {}) =>
      this.#send(url, {
        method: "POST",
        headers: { ...headers, accept, "content-type": `application/x-${service}-request` },
        makeBody,
        onRepeat,
      }, true);
    const fits = (body instanceof Uint8Array ? body.length : body.size) <= bufferBytes;

    // A server that has not asked for a login yet may still do so, and cut a long upload short.
    if (!fits && !this.#approved) {
      await (await post(await buffered(fromByteString("0000"), false))).body?.cancel();
    }
    const response = await post(
      fits
        ? await buffered(body, service === "git-upload-pack")
        : { makeBody: () => ReadableStream.from(bodyChunks(body)) },
      () => wasRepeated = true,
    );

    if (!response.ok) {
      const words = await explanationOf(response);
      throw new GitError(
        "refused",
        `The server answered the request with status ${response.status}${words}`,
      );
    }

    // Git takes any type here. A web page, such as a proxy's form for logins, gets a clearer error.
    const type = mediaTypeOf(response);
    if (type !== "text/html") {
      const stream = this.#stream(response);
      if (wasRepeated) responsesToRepeats.add(stream);
      return stream;
    }
    await response.body?.cancel();
    throw new GitError(
      "protocol",
      `The server answered with the content type '${type}', which is not Git's`,
    );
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
  const plain = concat(await Array.fromAsync(bodyChunks(body))) as Uint8Array<ArrayBuffer>;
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
