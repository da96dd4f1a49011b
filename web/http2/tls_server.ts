import type { X509Certificate } from "node:crypto";
import { urlOf } from "../../_internal/net/address.ts";
import { checkOptions, type OptionRules, pickOptions } from "../../_internal/options.ts";
import { connectionOf, listenSockets, type SocketListener } from "../../_internal/net/listen.ts";
import {
  checkServerTls,
  PEM_TEXTS,
  type ServerTls,
  type TlsCertificate,
} from "../../_internal/net/server_tls.ts";
import type { ConnectionInfo, Handler, QuicProtocol } from "../handler.ts";
import type { HttpServerStats, ServeConnectionOptions } from "../server/http1.ts";
import { CONNECTION_RULES, HttpHost } from "../server/http_host.ts";
import { isFreePortTaken } from "../server/quic_side.ts";

export type { TlsCertificate };

/** Which clients may connect, by their certificates. */
export interface ClientCertificateOptions {
  /** The authorities that clients' certificates come from, as PEM text. */
  authorities: readonly string[];
  /** Whether clients without a certificate are refused. @default {true} */
  isRequired?: boolean;
  /**
   * Lists of revoked certificates, as PEM text. Once a list's next update is due, no certificate is
   * accepted any more.
   */
  revocationLists?: readonly string[];
}

/** Options of {@linkcode serveTls}. */
export interface ServeTlsOptions extends ServeConnectionOptions {
  /** The port; 0 for a free one. @default {8443} */
  port?: number;
  /** The address to listen on. @default {"127.0.0.1"} */
  hostname?: string;
  /** One certificate for each name; the first one also for clients that ask for none of them. */
  certificates?: readonly TlsCertificate[];
  /** The `tls` option of all servers, instead of `certificates`. */
  tls?: ServerTls;
  /** Also serves HTTP/3, on the UDP port with the same number. See `@groundwork/std/web/http3`. */
  http3?: QuicProtocol;
  /** Asks clients for certificates. */
  clientCertificates?: ClientCertificateOptions;
}

/** A client's certificate that was checked. */
export interface ClientCertificate {
  /** The subject, such as `CN=ada`. */
  readonly subject: string;
  /** The number that its authority gave it, in hexadecimal digits. */
  readonly serialNumber: string;
  /** The whole certificate. */
  readonly certificate: X509Certificate;
}

/** By the connection's own address object: an equal address that a header claims finds nothing. */
const clients = new WeakMap<Deno.Addr, ClientCertificate>();

/**
 * The certificate that a client has shown to {@linkcode serveTls}; `undefined` if it has none. Pass it
 * the handler's second argument.
 */
export function clientCertificateOf(
  connection: Pick<ConnectionInfo, "remoteAddr">,
): ClientCertificate | undefined {
  return clients.get(connection.remoteAddr);
}

const RULES: OptionRules<ServeTlsOptions> = {
  ...CONNECTION_RULES,
  port: "port",
  hostname: "string",
  certificates: "array",
  tls: "object",
  http3: "object",
  clientCertificates: "object",
};
const POLICY = { guards: ["clientCertificates"] };
const CLIENT_RULES: OptionRules<ClientCertificateOptions> = {
  authorities: PEM_TEXTS,
  isRequired: "boolean",
  revocationLists: PEM_TEXTS,
};

/**
 * Starts a server as `serve()` does, with more TLS features: several host names, certificates that
 * are replaced without closing the port, and client certificates.
 *
 * @returns The server, when it can be reached.
 * @throws {ListenError} If the port cannot be bound.
 * @throws {TypeError} If a certificate, its key or a revocation list is unusable.
 *
 * @example
 * ```ts ignore
 * import { clientCertificateOf, http2, serveTls } from "@groundwork/std/web/http2";
 *
 * const server = await serveTls({
 *   certificates: [{ cert, key }],
 *   clientCertificates: { authorities: [ca] },
 *   http2: http2(),
 * }, (_request, info) => new Response(`Hello, ${clientCertificateOf(info)?.subject}`));
 * ```
 */
export async function serveTls(
  options: ServeTlsOptions,
  handler: Handler | { fetch: Handler },
): Promise<TlsServer> {
  options = checkOptions("serveTls()", options, RULES, POLICY);
  const { port = 8_443, hostname = "127.0.0.1", signal } = options;
  const tls = tlsOf(options);
  const host = new HttpHost(options, handler, tls);
  const listener = await listenSockets({ ...host.listenOptions, port, hostname, tls }, (socket) => {
    const stream = connectionOf(socket);
    const certificate = stream.clientCertificate;
    if (certificate !== undefined) {
      const { subject, serialNumber } = certificate;
      clients.set(stream.remoteAddr, { subject, serialNumber, certificate });
    }
    void host.serve(stream).finally(() => stream.close());
  });
  try {
    host.listenBeside(listener);
  } catch (error) {
    if (isFreePortTaken(port, error)) return await serveTls(options, handler);
    throw error;
  }
  const server = new TlsServer(listener, host, tls);
  const onAbort = () => void server.close();
  if (signal?.aborted) onAbort();
  else signal?.addEventListener("abort", onAbort, { once: true });
  host.finished.then(() => signal?.removeEventListener("abort", onAbort));
  return server;
}

/** Joins the options into one `tls`. A misspelt or empty one must not let everybody in. */
function tlsOf(options: ServeTlsOptions): ServerTls {
  const { certificates, clientCertificates } = options;
  if ((certificates === undefined) === (options.tls === undefined)) {
    throw new TypeError('Cannot use serveTls(): give either "certificates" or "tls"');
  }
  let tls = options.tls ?? { certificates: certificates! };
  if (clientCertificates !== undefined) {
    const { authorities, isRequired = true, revocationLists = [] } = checkOptions(
      "clientCertificates",
      clientCertificates,
      CLIENT_RULES,
    );
    if (!(authorities?.length > 0)) {
      throw new TypeError("Cannot check client certificates without authorities");
    }
    tls = { ...tls, revocationLists, ...isRequired ? { authorities } : { ca: authorities } };
  }
  tls = checkServerTls("serveTls()", tls);
  if ((tls.authorities ?? tls.ca) !== undefined && options.trustedProxies !== undefined) {
    throw new TypeError("Behind a proxy, clientCertificates would prove who the proxy is");
  }
  return tls;
}

/** A running server; see {@linkcode serveTls}. */
export class TlsServer implements AsyncDisposable {
  /** The address that it listens on. */
  readonly hostname: string;
  /** The port. */
  readonly port: number;
  /** The address on this machine, such as `https://127.0.0.1:8443`. */
  readonly url: string;
  /** Resolves when the last connection has ended after {@linkcode close}. */
  readonly finished: Promise<void>;
  readonly #listener: SocketListener;
  readonly #host: HttpHost;
  #tls: ServerTls;

  /** Made by {@linkcode serveTls}. */
  constructor(listener: SocketListener, host: HttpHost, tls: ServerTls) {
    this.hostname = listener.hostname;
    this.port = listener.port;
    this.url = urlOf("https", listener);
    this.finished = host.finished.then(() => listener.close());
    this.#listener = listener;
    this.#host = host;
    this.#tls = tls;
  }

  #change(owner: string, tls: ServerTls): void {
    const checked = checkServerTls(owner, tls);
    this.#listener.setTls(checked);
    this.#tls = checked;
  }

  /** Counts so far. */
  stats(): HttpServerStats {
    return this.#host.stats();
  }

  /**
   * Replaces the certificates for new connections, for example after a renewal.
   *
   * @throws {TypeError} If one of them is unusable or does not fit its key. Those in use stay then.
   */
  setCertificates(certificates: readonly TlsCertificate[]): void {
    const clientChecks = pickOptions(this.#tls, {
      authorities: "any",
      ca: "any",
      revocationLists: "any",
    });
    this.#change("setCertificates()", { ...clientChecks, certificates });
  }

  /** Checks now, rather than within a minute, whether the files of `tls` have changed. */
  async reloadCertificate(): Promise<void> {
    await this.#listener.reloadCertificate();
  }

  /**
   * Checks new connections against other revocation lists, as PEM text.
   *
   * @throws {TypeError} If no authority has signed one of them. Those in use stay then.
   */
  setRevocationLists(lists: readonly string[]): void {
    this.#change("setRevocationLists()", { ...this.#tls, revocationLists: lists });
  }

  /** Takes no more connections, and resolves when the requests that run are complete. */
  async close(): Promise<void> {
    void this.#listener.close();
    void this.#host.shutdown();
    await this.finished;
  }

  /** The same as `close()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
