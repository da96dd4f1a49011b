/** Requests with the authentication, headers and TLS settings of a job or a receiver of alerts. */
import { Buffer } from "node:buffer";
import { unescape } from "node:querystring";
import { anySignal } from "../../../_internal/any_signal.ts";
import { VERSION } from "../../../_internal/cli/command_line.ts";
import type { ContainerView } from "../../common/cli/container_view.ts";
import { type Keys, readSecret, Settings } from "../../common/yaml/settings.ts";
import { formatDuration, quote } from "../../../_internal/go_text.ts";
import { dial, type DialTls } from "../../../_internal/net/dial.ts";
import { timeoutSignal } from "../../../_internal/time.ts";
import { HttpClient, type HttpClientResponse } from "../../../web/http_client/mod.ts";

export const ENDPOINT_KEYS: Keys = [
  "basic_auth",
  "authorization",
  "bearer_token",
  "bearer_token_file",
  "tls_config",
  "http_headers",
  "follow_redirects",
  "enable_http2",
  { unsupported: "oauth2" },
  { unsupported: "proxy_url" },
  { ignored: "no_proxy" },
  { unsupported: "proxy_from_environment", unless: "false" },
  { unsupported: "proxy_connect_header" },
];
const TLS_KEYS: Keys = [
  "ca",
  "ca_file",
  "cert",
  "cert_file",
  "key",
  "key_file",
  "server_name",
  "insecure_skip_verify",
  "min_version",
  { unsupported: "max_version", unless: "TLS13" },
];
const RESERVED_HEADER =
  /^(?:authorization|host|connection|user-agent|accept-encoding|content-(?:type|length|encoding))$/i;
const MAX_REDIRECTS = 10;

export interface EndpointRequest {
  readonly method?: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  /** For the whole exchange, in real time. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Files are read for each request, so that rotated secrets take effect. */
type Lazy<Value> = () => Value;

/** The value of `key` or the contents of `key_file`, if either is given. */
export function textOrFile(settings: Settings, key: string, isSecret: boolean) {
  settings.atMostOne(key, `${key}_file`);
  if (settings.mentions(`${key}_file`)) {
    const path = settings.path(`${key}_file`);
    return () => readSecret(path);
  }
  if (!settings.mentions(key)) return undefined;
  const text = isSecret ? settings.secret(key) : settings.text(key);
  return () => text;
}

/** Reads an HTTP URL from `key` or `key_file`. It counts as a secret. */
export function readUrl(settings: Settings, key: string): Lazy<URL> {
  const text = textOrFile(settings, key, true) ?? settings.fail(key, "a value is required");
  const read = () => {
    const url = URL.parse(text());
    return url && /^https?:$/.test(url.protocol) ? url : settings.fail(key, "expected an HTTP URL");
  };
  if (settings.mentions(key)) read();
  return read;
}

function basicOf(login: string): string {
  return `Basic ${Buffer.from(login).toString("base64")}`;
}

function authorizationOf(settings: Settings): Lazy<string> | undefined {
  settings.atMostOne("basic_auth", "authorization", "bearer_token", "bearer_token_file");
  if (settings.mentions("basic_auth")) {
    const basic = settings.child("basic_auth", [
      "username",
      "username_file",
      "password",
      "password_file",
    ]);
    const user = textOrFile(basic, "username", false),
      password = textOrFile(basic, "password", true);
    if (!user && !password) basic.fail("", "expected a username and a password");
    return () => basicOf(`${user?.() ?? ""}:${password?.() ?? ""}`);
  }
  if (settings.mentions("authorization")) {
    const given = settings.child("authorization", ["type", "credentials", "credentials_file"]);
    const type = given.text("type", "Bearer");
    const credentials = textOrFile(given, "credentials", true) ??
      given.fail("credentials", "a value is required");
    return () => `${type} ${credentials()}`;
  }
  const token = textOrFile(settings, "bearer_token", true);
  return token && (() => `Bearer ${token()}`);
}

function headersOf(settings: Settings): [name: string, value: Lazy<string>][] {
  const headers = settings.child("http_headers", undefined);
  return headers.keys().map((name) => {
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name) || RESERVED_HEADER.test(name)) {
      headers.fail("", `the header ${quote(name)} cannot be set`);
    }
    const header = headers.child(name, ["values", "secrets", "files"]),
      paths = header.paths("files");
    const values = [...header.texts("values"), ...header.secrets("secrets")];
    return [name, () => [...values, ...paths.map(readSecret)].join(", ")];
  });
}

export function tlsOf(settings: Settings): Lazy<DialTls> {
  const tls = settings.child("tls_config", TLS_KEYS), ca = textOrFile(tls, "ca", false);
  const cert = textOrFile(tls, "cert", false), key = textOrFile(tls, "key", true);
  if (!cert !== !key) tls.fail("", "a client certificate needs both a cert and a key");
  const serverName = tls.text("server_name", "") || undefined;
  const verify = tls.flag("insecure_skip_verify", false) ? "none" : undefined;
  const isModern = tls.choice("min_version", ["TLS12", "TLS13", "TLS11", "TLS10"]) === "TLS13";
  return () => ({
    authorities: ca && [ca()],
    cert: cert?.(),
    key: key?.(),
    serverName,
    verify,
    minVersion: isModern ? "TLSv1.3" : undefined,
  });
}

export class Endpoint {
  readonly #headers: [name: string, value: Lazy<string>][];
  readonly #tls: Lazy<DialTls>;
  readonly #followsRedirects: boolean;
  readonly #view: ContainerView | undefined;

  /** Reads the `ENDPOINT_KEYS`. With `socketPath`, all requests go to that Unix socket. */
  constructor(
    settings = new Settings({}, [], { name: "", folder: "" }),
    readonly socketPath?: string,
  ) {
    const authorization = authorizationOf(settings);
    this.#headers = headersOf(settings);
    if (authorization) this.#headers.push(["authorization", authorization]);
    this.#tls = tlsOf(settings);
    this.#view = settings.origin.view;
    this.#followsRedirects = settings.flag("follow_redirects", true);
    // It permits HTTP/2 without requiring it, so HTTP/1.1 satisfies both values.
    settings.flag("enable_http2", true);
  }

  /** Sends a request on a connection of its own. Credentials never follow a redirect to another origin. */
  async exchange<Result>(
    url: URL,
    request: EndpointRequest,
    read: (response: HttpClientResponse) => Result | Promise<Result>,
  ): Promise<Result> {
    const { timeoutMs, signal: cancel, headers, ...init } = request;
    using timeout = timeoutSignal(timeoutMs);
    using stop = anySignal([cancel, timeout.signal]);
    try {
      await using client = this.#client();
      for (let next = url, redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
        const real = this.#view?.urlFor(next) ?? next;
        const bare = Object.assign(new URL(real), { username: "", password: "" });
        const all = this.#allHeaders(headers, next.origin === url.origin && url);
        using response = await client.request(bare, { ...init, headers: all, signal: stop.signal });
        const { status } = response, location = response.headers.get("location");
        const isRedirect = status === 307 || status === 308 ||
          (init.body === undefined && status >= 301 && status <= 303);
        if (!isRedirect || !this.#followsRedirects || !location) return await read(response);
        next = new URL(location, next);
      }
      throw new Error(`stopped after ${MAX_REDIRECTS} redirects`);
    } catch (error) {
      if (!timeout.signal.aborted) throw error;
      throw new Error(`no complete response within ${formatDuration(timeoutMs)}`);
    }
  }

  #client(): HttpClient {
    const path = this.socketPath;
    return new HttpClient({
      ...path && { socketPath: path },
      limits: { connectTimeoutMs: Infinity, headTimeoutMs: Infinity, bodyTimeoutMs: Infinity },
      dial: ({ address, port, hostname, tls, signal }) => {
        const own = tls && this.#tls(), serverName = own?.serverName ?? hostname;
        const place = path ? { path } : { hostname: address, port: port! };
        return dial(place, { signal, tls: own && { ...tls, ...own, serverName } });
      },
    });
  }

  #allHeaders(common: Readonly<Record<string, string>>, trusted: URL | false): Headers {
    const headers = new Headers({ ...common, "user-agent": `groundwork/${VERSION}` });
    const login = trusted ? unescape(`${trusted.username}:${trusted.password}`) : ":";
    if (login !== ":") headers.set("authorization", basicOf(login));
    for (const [name, read] of trusted ? this.#headers : []) {
      const value = read();
      // The runtime's own message would quote the secret.
      if (/[^\t -~\x80-\xff]/.test(value)) throw new Error(`the header ${name} is malformed`);
      headers.set(name, value);
    }
    return headers;
  }
}

/** The URL of a target or an Alertmanager. */
export function urlOf(scheme: string, address: string, path: string): URL {
  if (scheme !== "http" && scheme !== "https") throw new Error(`${quote(scheme)} is not a scheme`);
  if (/[/\\?#@\s]/.test(address) || !URL.canParse(`${scheme}://${address}`)) {
    const shown = quote(address.replace(/^.*@/s, "…@"));
    throw new Error(`${shown} is not a valid hostname; write an address as host:port`);
  }
  const url = new URL(`${scheme}://${address}`);
  url.pathname = path;
  return url;
}
