/** The proxy as the command runs it: with its ports, its certificates and reloads. */
import type { Log } from "../../_internal/log.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { DEFAULT_PORT, listen, passwordGuard } from "../commands/internal.ts";
import type { Handler, QuicProtocol } from "../internal.ts";
import { serveTls } from "../http2/mod.ts";
import type { TlsServer } from "../http2/internal.ts";
import { redirectToHttps } from "../middleware/internal.ts";
import type { HttpServer, ServeConnectionOptions } from "../server/internal.ts";
import { serve } from "../server/mod.ts";
import { Metrics } from "../telemetry/internal.ts";
import { adminGuard, adminHandler } from "./_admin.ts";
import { hostnameIn } from "./_call.ts";
import { Certificates } from "./_certificates.ts";
import type { ProxyConfig, Site } from "./_config.ts";
import { takesHost } from "./_settings.ts";
import { ReverseProxy } from "./proxy.ts";

/** The settings that a reload does not change. */
export interface ProxyServerOptions {
  readonly log: Log;
  readonly serveOptions?: ServeConnectionOptions;
  /** Serves HTTP/3 beside HTTPS. */
  readonly http3?: QuicProtocol;
  /** Every request to a route needs it. Redirects to HTTPS and ACME's challenges do not. */
  readonly password?: string | undefined;
  /** Goes around the handlers of the public ports. */
  readonly wrap?: (handler: Handler) => Handler;
}

/** The ports of a configuration. @throws {TypeError} If they do not fit its certificates. */
function portsOf({ listen, sites, defaultCertificate, admin }: ProxyConfig) {
  const hasOwnTls = sites.some(({ certificate }) => certificate);
  const isSecure = hasOwnTls || defaultCertificate !== undefined;
  const { hostname = "127.0.0.1", port = hasOwnTls ? 443 : undefined } = listen;
  const { httpPort = hasOwnTls && 80 } = listen;
  const needy = sites.find(({ certificate }) => certificate === "acme" || certificate === false);
  if (isSecure && httpPort === false && needy !== undefined) {
    throw new TypeError(`Cannot serve ${needy.hosts[0]} without "httpPort"`);
  }
  if (!isSecure && httpPort !== false) {
    throw new TypeError('Cannot use "httpPort" without a certificate: "port" is plain HTTP then');
  }
  const numbers = [port, httpPort, admin?.port].filter(Boolean);
  if (new Set(numbers).size < numbers.length) {
    throw new TypeError(`Cannot listen on the ports ${numbers.join(", ")}: they must differ`);
  }
  const adminAt = admin && { hostname: admin.hostname ?? "127.0.0.1", port: admin.port };
  return { hostname, port, isSecure, httpPort, admin: adminAt };
}

function siteOf(sites: readonly Site[], hostname: string): Site | undefined {
  const patterns = sites.flatMap(({ hosts }) => hosts).filter((each) => takesHost(each, hostname));
  const best = patterns.includes(hostname)
    ? hostname
    : patterns.sort((a, b) => b.length - a.length)[0];
  return sites.find(({ hosts }) => hosts.includes(best!));
}

export class ProxyServer implements AsyncDisposable {
  /** The addresses of the main port, and of the others if there are any. */
  readonly urls: { main: string; http?: string; admin?: string } = { main: "" };
  readonly #options: ProxyServerOptions;
  readonly #proxy: ReverseProxy;
  readonly #forward: Handler;
  readonly #metrics: Metrics;
  readonly #certificates: Certificates;
  readonly #servers: (HttpServer | TlsServer)[] = [];
  #tlsServer: TlsServer | undefined;
  #config: ProxyConfig;
  #admin: Handler | undefined;
  readonly #reloads = new Mutex();

  private constructor(
    config: ProxyConfig,
    options: ProxyServerOptions,
    proxy: ReverseProxy,
    metrics: Metrics,
  ) {
    this.#config = config;
    this.#options = options;
    this.#proxy = proxy;
    const refuse = options.password === undefined ? undefined : passwordGuard(options.password);
    this.#forward = refuse
      ? (request, info) => refuse(request) ?? proxy.fetch(request, info)
      : proxy.fetch;
    this.#metrics = metrics;
    this.#certificates = new Certificates(options.log, () => this.#useCertificates());
    metrics.register(() => [{
      name: "proxy_certificate_expiry_seconds",
      help: "When the certificate expires, in Unix time; 0 while there is none.",
      type: "gauge",
      points: this.#certificates.expiries()
        .map(([site, atMs]) => ({ labels: { site }, value: atMs / 1_000 })),
    }]);
  }

  /** Throws what {@linkcode start} would for a configuration, without using the network. */
  static check(config: ProxyConfig, hasHttp3 = false): void {
    if (!portsOf(config).isSecure && hasHttp3) throw new TypeError("--http3 needs a certificate");
    ReverseProxy.check(config.proxy);
    if (config.admin) adminGuard(config.admin);
    using _read = new Certificates(() => {}, () => {}).prepare(config);
  }

  /** Opens the ports with the certificates that are at hand. The others are ordered meanwhile. */
  static async start(config: ProxyConfig, options: ProxyServerOptions): Promise<ProxyServer> {
    const { log } = options;
    const metrics = new Metrics({ log });
    const proxy = await ReverseProxy.start({
      ...config.proxy,
      log,
      ...config.admin && { metrics },
    });
    const server = new ProxyServer(config, options, proxy, metrics);
    try {
      server.#prepare(config).commit();
      await server.#listen();
      server.#certificates.keep();
      return server;
    } catch (error) {
      await server.close();
      throw error;
    }
  }

  #prepare(config: ProxyConfig): Disposable & { commit(): void } {
    const admin = config.admin && adminHandler(config.admin, this.#metrics, this.#proxy);
    const certificates = this.#certificates.prepare(config);
    const commit = () => {
      certificates.commit();
      this.#admin = admin;
      this.#config = config;
    };
    return { ...certificates, commit };
  }

  async #listen(): Promise<void> {
    const { hostname, port, isSecure, httpPort, admin } = portsOf(this.#config);
    const { log, wrap = (handler) => handler } = this.#options;
    const options = { ...this.#options.serveOptions, log, lazyRequests: true };
    const handler = wrap(this.#forward);
    const keep = (server: HttpServer | TlsServer): string => {
      this.#servers.push(server);
      return server.url;
    };
    this.urls.main = keep(
      await listen<HttpServer | TlsServer>(
        {
          port: port ?? DEFAULT_PORT,
          portIsAsked: port !== undefined,
          host: hostname,
          tls: undefined,
        },
        hostname,
        (address) =>
          isSecure
            ? this.#listenTls({ ...options, ...address }, handler)
            : serve({ ...options, ...address, fixedAddress: true }, handler),
      ),
    );
    if (httpPort !== false) {
      const plain = wrap(this.#certificates.withChallenges(this.#servePlain));
      this.urls.http = keep(
        serve({ ...options, hostname, port: httpPort, fixedAddress: true }, plain),
      );
    }
    if (admin !== undefined) {
      this.urls.admin = keep(
        serve(
          { ...admin, log, lazyRequests: true, fixedAddress: true },
          (...args) => this.#admin!(...args),
        ),
      );
    }
  }

  async #listenTls(
    options: ServeConnectionOptions & { hostname: string; port: number },
    handler: Handler,
  ): Promise<TlsServer> {
    const certificates = this.#certificates.current;
    const { http3 } = this.#options;
    return this.#tlsServer = await serveTls(
      { ...options, ...http3 && { http3 }, certificates },
      handler,
    );
  }

  #useCertificates(): void {
    this.#tlsServer?.setCertificates(this.#certificates.current);
  }

  /** The plain port beside HTTPS. */
  readonly #servePlain: Handler = (request, info) => {
    const { sites, defaultCertificate, listen } = this.#config;
    if (!URL.canParse(request.url)) return new Response("Invalid host", { status: 400 });
    const site = siteOf(sites, hostnameIn(new URL(request.url).host));
    const isRedirected = (site?.certificate ?? defaultCertificate) &&
      site?.redirectToHttps !== false;
    if (!isRedirected) return this.#forward(request, info);
    return redirectToHttps({ port: listen.publicPort ?? this.#tlsServer!.port })(request, info);
  };

  /**
   * Takes up changed certificate files, then a configuration. No connection is closed or refused.
   *
   * @throws {Error} If the configuration is invalid or has other ports. All of the old one stays then.
   */
  reload(read: () => ProxyConfig): Promise<void> {
    return this.#reloads.run(async () => {
      this.#certificates.rereadFiles();
      const config = read();
      if (JSON.stringify(portsOf(config)) !== JSON.stringify(portsOf(this.#config))) {
        throw new Error("Cannot change the ports, or turn HTTPS on or off, without a restart");
      }
      using prepared = this.#prepare(config);
      await this.#proxy.reload(config.proxy);
      prepared.commit();
      this.#certificates.keep();
    });
  }

  /** Closes the ports, and resolves when the requests that run are complete. */
  async close(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.close()));
    await this.#proxy.close();
    await this.#reloads.run(() => {});
    this.#certificates.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
