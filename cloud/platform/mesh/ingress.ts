/** A node's HTTP and HTTPS ports, which find a request's application by its host. */
import type { Log } from "../../../_internal/log.ts";
import { isAnyAddress, isLoopback } from "../../../_internal/net/address.ts";
import type { ByteStream } from "../../../_internal/net/byte_stream.ts";
import { loadCertificates, type LoadedCertificate } from "../../../_internal/net/server_tls.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { http2, serveTls, type TlsServer } from "../../../web/http2/mod.ts";
import { TrustedProxies } from "../../../web/internal.ts";
import {
  type ConnectionInfo,
  type Handler,
  type HttpServer,
  serve,
  serveConnection,
  type ServeConnectionOptions,
} from "../../../web/server/mod.ts";
import type { Member, Route } from "../contract.ts";
import { Certificates, type MeshAcmeOptions } from "./_certificates.ts";
import { type Forwarding, isUdp } from "./ports.ts";
import type { Protocol, Service } from "./_service.ts";

const SHUTDOWN_TIMEOUT_MS = 2_000;
/** A gRPC stream may be silent for hours, so pings find the clients that have vanished. */
const HTTP2 = http2({
  limits: { bodyTimeoutMs: Infinity, stallTimeoutMs: Infinity, keepaliveMs: 60_000 },
});
const ROOT = /^\w+:\/\/(?:[^/?#]*@)?(\[[^\]/]*\]|[^:/?#]*)[^/?#]*\/?/;
const CHALLENGE = /^http:\/\/[^/]*\/\.well-known\/acme-challenge\/([\w-]{1,256})$/;
const HEALTH_PATH = "/_platform/health";
/** The ticks after which the files of certificates are read again. */
const RELOAD_TICKS = 10;

interface IngressOptions {
  trustedProxies?: readonly string[];
  certificates?: readonly string[];
  isInService?(): boolean;
  member: Member;
  httpHostname: string;
  httpPort: number;
  httpsPort?: number | undefined;
  acme?: MeshAcmeOptions | undefined;
  /** Whether an address is that of one of this node's containers. */
  isContainer(address: string): boolean;
  /** Whether a client may reach an application, which for a container takes a network in common. */
  admits(client: Deno.Addr, app: string): Promise<boolean>;
  log: Log;
}

type Serve = (
  request: Request,
  info: ConnectionInfo,
  protocol: Protocol,
) => Response | Promise<Response>;

/** The application at the URLs that begin with `root`. */
interface Site {
  readonly root: string;
  readonly hostname: string;
  readonly service: Service | undefined;
  /** Whether the name is only for this machine. */
  readonly isInternal: boolean;
}

function notFound(name: string): Response {
  return new Response(`No application is at ${name}\n`, { status: 404 });
}

const load = (path: string) => loadCertificates({ certFile: path, keyFile: path })[0]!;

/** Throws for a range that is not one, and for a certificate that cannot be used. */
export function checkIngress(
  { trustedProxies = [], certificates = [] }: Partial<IngressOptions>,
): void {
  new TrustedProxies(trustedProxies);
  certificates.forEach(load);
}

export function isFromThisMachine(
  { httpHostname, isContainer }: Pick<IngressOptions, "httpHostname" | "isContainer">,
  { headers }: Request,
  { remoteAddr, localAddr }: ConnectionInfo,
): boolean {
  const peer = (remoteAddr as Deno.NetAddr).hostname;
  // A proxy on one address cannot be reached over loopback.
  const isHere = isLoopback(peer) || isContainer(peer.replace(/^::ffff:/, "")) ||
    !isAnyAddress(httpHostname) && peer === (localAddr as Deno.NetAddr).hostname;
  // A load balancer on this machine passes on the requests of others.
  return isHere && !headers.has("x-forwarded-for") && !headers.has("forwarded");
}

export class Ingress {
  readonly #trusted: TrustedProxies;
  /** The node's own certificates, by their files. */
  readonly #own = new Map<string, LoadedCertificate>();
  #ownProblems: string[] = [];
  #ticks = 0;
  readonly #options: IngressOptions;
  readonly #certificates: Certificates | undefined;
  readonly #changes = new Mutex();
  readonly #closing = new AbortController();
  readonly #connections = new Set<Promise<void>>();
  #services: ReadonlyMap<string, Service> = new Map();
  #byHost = new Map<string, Service>();
  #internalHosts = new Set<string>();
  /** The applications whose address for containers has the number of the HTTP port. */
  #byAddress = new Map<string, string>();
  /** That of the last request, which the next one often shares. */
  #lastSite: Site | undefined;
  #http: HttpServer | undefined;
  #https: TlsServer | undefined;
  #httpsProblem: string | undefined;

  constructor(options: IngressOptions) {
    const { member, acme, log } = this.#options = options;
    this.#certificates = acme && new Certificates(member, acme, log, () => this.#useCertificates());
    this.#trusted = new TrustedProxies(options.trustedProxies ?? []);
  }

  /** A file that has become unusable leaves its last certificate in use. */
  #loadOwn(): void {
    this.#ownProblems = [];
    for (const path of this.#options.certificates ?? []) {
      try {
        const before = this.#own.get(path)?.cert;
        if (this.#own.set(path, load(path)).get(path)!.cert !== before) this.#useCertificates();
      } catch (error) {
        this.#ownProblems.push((error as Error).message);
      }
    }
  }

  #hasOwn(domain: string): boolean {
    // Deno's check knows no wildcards.
    const names = [domain, domain.replace(/^[^.]+/, "*")];
    return this.#own.values().some(({ leaf }) => names.some((name) => leaf.checkHost(name)));
  }

  /** Opens the HTTP port, and returns it. */
  listen(): number {
    const { httpHostname: hostname, httpPort: port } = this.#options;
    const [options, handler] = this.#serverOf(this.#serve);
    this.#loadOwn();
    this.#http = serve({ ...options, hostname, port, fixedAddress: true }, handler);
    return this.#http.port;
  }

  /** Only requests of HTTP/2 can be gRPC, which spares all others a look at their fields. */
  #serverOf(serve: Serve): [ServeConnectionOptions, Handler] {
    const handler: Handler = (request, info) => {
      const isGrpc = /^application\/grpc(?:$|[+;])/.test(request.headers.get("content-type") ?? "");
      return serve(request, info, isGrpc ? "h2c" : "http");
    };
    const options: ServeConnectionOptions = {
      lazyRequests: true,
      log: this.#options.log,
      shutdownTimeoutMs: SHUTDOWN_TIMEOUT_MS,
      limits: { bodyTimeoutMs: 60_000 },
      http2: (stream, server, first) => HTTP2(stream, { ...server, handler }, first),
    };
    return [options, (request, info) => serve(request, info, "http")];
  }

  readonly #serve: Serve = (request, info, protocol) => {
    const app = this.#byAddress.size > 0 &&
      this.#byAddress.get((info.localAddr as Deno.NetAddr).hostname);
    if (app) return this.#serveInner(app, request, info, protocol);
    const { url } = request;
    const { root, hostname, service, isInternal } = this.#siteOf(url);
    if (url.endsWith(HEALTH_PATH) && url.length === root.length - 1 + HEALTH_PATH.length) {
      return new Response(null, { status: this.#options.isInService?.() ? 200 : 503 });
    }
    if (isInternal) {
      if (!isFromThisMachine(this.#options, request, info)) return notFound(hostname);
      return this.#serveInner(service!.route.app, request, info, protocol);
    }
    if (this.#certificates === undefined && this.#own.size === 0 || info.secure) {
      return service?.fetch(request, info, protocol) ?? notFound(hostname);
    }

    const told = this.#trusted.read(info.remoteAddr, (name) => request.headers.get(name));
    const forward = () =>
      this.#https && told?.protocol !== "https" &&
        (this.#certificates?.has(hostname) || this.#hasOwn(hostname))
        ? this.#redirect(request)
        : service?.fetch(request, info, protocol) ?? notFound(hostname);
    const token = CHALLENGE.exec(request.url)?.[1];
    if (token === undefined || !this.#certificates) return forward();
    return this.#certificates.challenge(token).then((text) =>
      text === undefined ? forward() : new Response(text)
    );
  };

  async #serveInner(app: string, ...call: Parameters<Serve>): Promise<Response> {
    const isAdmitted = await this.#options.admits(call[1].remoteAddr, app);
    return isAdmitted && await this.#services.get(app)?.fetch(...call) || notFound(app);
  }

  /** Whether strangers get no more by an application's own names than by its domains or published ports. */
  #isOpen({ isPublic, domains, ports, targets }: Route): boolean {
    const { httpHostname } = this.#options;
    const isPublished = ports.some(({ target, hostname = httpHostname }) =>
      target === targets[0] && (isAnyAddress(hostname) || hostname === httpHostname)
    );
    const isPlain = domains.some((domain) =>
      !this.#hasOwn(domain) && (!this.#certificates || domain.startsWith("*"))
    );
    return isPublic || isPublished || isPlain;
  }

  #siteOf(url: string): Site {
    if (this.#lastSite !== undefined && url.startsWith(this.#lastSite.root)) return this.#lastSite;
    const [root, host] = ROOT.exec(url)!, hostname = host!.toLowerCase().replace(/\.$/, "");
    const service = this.#byHost.get(hostname) ?? this.#byHost.get(hostname.replace(/^[^.]+/, "*"));
    const site = { root, hostname, service, isInternal: this.#internalHosts.has(hostname) };
    // Without its slash, a root is also the start of longer names.
    if (root.endsWith("/")) this.#lastSite = site;
    return site;
  }

  #redirect(request: Request): Response {
    const url = new URL(request.url);
    url.protocol = "https:";
    // A client that has come by port 80 expects 443, also where a router maps them to others.
    if (url.port !== "") url.port = String(this.#https!.port);
    return new Response(null, { status: 308, headers: { location: url.href } });
  }

  /** Serves a connection whose requests are all for one application, whatever their host. */
  async serveConnection(stream: ByteStream, find: () => Service | undefined): Promise<void> {
    const [options, handler] = this.#serverOf((request, info, protocol) =>
      find()?.fetch(request, info, protocol) ?? notFound("this port")
    );
    const served = serveConnection(stream, { ...options, signal: this.#closing.signal }, handler);
    this.#connections.add(served);
    await served.finally(() => this.#connections.delete(served));
  }

  setServices(services: ReadonlyMap<string, Service>): void {
    const byHost = new Map<string, Service>();
    for (const service of services.values()) {
      for (const domain of service.route.domains) byHost.set(domain.toLowerCase(), service);
    }
    this.#certificates?.setDomains(
      [...byHost.keys()].filter((domain) => !domain.startsWith("*") && !this.#hasOwn(domain)),
    );
    this.#internalHosts = new Set();
    const isReachable = !isLoopback(this.#options.httpHostname);
    for (const [app, service] of services) {
      if (service.route.targets.length === 0) continue;
      for (const host of [`${app}.local`, `${app}.localhost`]) {
        byHost.set(host, service);
        if (isReachable && !this.#isOpen(service.route)) this.#internalHosts.add(host);
      }
    }
    this.#services = services;
    this.#byHost = byHost;
    this.#lastSite = undefined;
  }

  /** Takes the forwardings whose port the HTTP server has on all addresses, and returns the others. */
  adopt(forwardings: readonly Forwarding[]): Forwarding[] {
    const isCovered = (each: Forwarding) =>
      isAnyAddress(this.#options.httpHostname) && each.port === this.#http!.port && !isUdp(each);
    this.#byAddress = new Map(
      forwardings.filter(isCovered).map(({ hostname, app }) => [hostname, app]),
    );
    return forwardings.filter((each) => !isCovered(each));
  }

  #useCertificates(): void {
    void this.#changes.run(async () => {
      const own = this.#own.values().map(({ cert, key }) => ({ cert, key }));
      const certificates = [...own, ...this.#certificates?.current ?? []];
      const { httpHostname: hostname, httpsPort: port = 443 } = this.#options;
      this.#httpsProblem = undefined;
      if (certificates.length === 0 || this.#closing.signal.aborted) return;
      try {
        const [options, handler] = this.#serverOf(this.#serve);
        if (this.#https !== undefined) this.#https.setCertificates(certificates);
        else this.#https = await serveTls({ ...options, hostname, port, certificates }, handler);
      } catch (error) {
        this.#httpsProblem = `HTTPS is not served. ${(error as Error).message}`;
      }
    });
  }

  tick(): void {
    if (++this.#ticks % RELOAD_TICKS === 0) this.#loadOwn();
    this.#certificates?.tick();
    if (this.#httpsProblem !== undefined) this.#useCertificates();
  }

  problems(): string[] {
    return [
      ...this.#ownProblems,
      ...this.#certificates?.problems() ?? [],
      ...this.#httpsProblem ? [this.#httpsProblem] : [],
    ];
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#certificates?.close();
    await this.#changes.run(() => {});
    await Promise.allSettled([this.#http?.close(), this.#https?.close(), ...this.#connections]);
  }
}
