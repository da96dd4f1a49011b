/**
 * A node's one port for gRPC, HTTP and calls between nodes. A connection's first byte tells TLS from plain text, which
 * only this machine may use. Every request is checked here before a service sees it.
 */
import type { Socket } from "node:net";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { isLoopback } from "../../../_internal/net/address.ts";
import { connectionOf, listenSockets } from "../../../_internal/net/listen.ts";
import { Secrets } from "../../../_internal/net/secret.ts";
import { SiteGuard } from "../../../_internal/net/site_guard.ts";
import { TlsAcceptor } from "../../../_internal/net/tls_acceptor.ts";
import { systemClock } from "../../../_internal/time.ts";
import { GRPC_HTTP2_LIMITS, type GrpcServer, status } from "../../../rpc/grpc/mod.ts";
import { http2, type Http2Options } from "../../../web/http2/mod.ts";
import { type ConnectionInfo, type Handler, serveConnection } from "../../../web/server/mod.ts";
import type * as contract from "../contract.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";
import { STATUS_OF } from "./dial.ts";

/** The services behind the admin token. */
export interface Services {
  grpc: Pick<GrpcServer, "onStream">;
  http: Handler;
}

/** The means of telling who calls. */
export interface Guard {
  tls: { cert: string; key: string; ca: string };
  keys: { token: string; joinToken: string };
  isNode(name: string, id: string): Promise<boolean>;
  join: contract.Handler;
}

const TLS_HANDSHAKE = 0x16;
const HANDSHAKE_TIMEOUT_MS = 10_000;
const MAX_HANDSHAKES = 256;
const MAX_CONNECTIONS = 4_096;
const SHUTDOWN_TIMEOUT_MS = 250;
/** With room to spare, so that the service refuses a release that is too large, and says so. */
const BODY_LIMITS = { bodyBytes: 2 * PLATFORM_LIMITS.releaseBytes, bodyTimeoutMs: 60_000 };
const STATIC_FILE = /^\/console(?:\/(?:[\w.-]+\.(?:html|js|css|svg|ico))?)?$/;
const NEEDS_TOKEN = `The token is missing or wrong. "token" on a node prints it`;
const STARTING = "The node is starting";
const NEEDS_TLS = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n" +
  "Other machines must connect with TLS\n";

const PLAIN_GUARD = new SiteGuard({ hostname: "127.0.0.1" });
/** The certificate keeps a name that was pointed at this machine from working, and so does the token. */
const TLS_GUARD = new SiteGuard({ hasSecret: true });

const refuse = (status: number, reason: string, headers: HeadersInit = {}) =>
  new Response(`${reason}\n`, { status, headers });

function hasToken(authorization: string | null | undefined, token: string): boolean {
  return new Secrets(token).authenticate(authorization) !== undefined;
}

export class ApiPort {
  /** Handlers for nodes, by the prefix of their paths. */
  readonly forNodes = new Map<string, contract.Handler>();
  /** Handlers for the admin token, by method and path, which come before the services. */
  readonly forAdmins = new Map<string, contract.Handler>();
  services: Services | undefined;
  readonly #log: Log;
  readonly #closing = new AbortController();
  /** The oldest first. */
  readonly #handshakes = new Set<Socket>();
  readonly #served = new Set<Promise<void>>();
  /** The subjects of verified certificates, by the address object of their connection. */
  readonly #subjects = new WeakMap<Deno.Addr, string>();
  #listener!: Awaited<ReturnType<typeof listenSockets>>;
  #guard!: Guard;
  #acceptor: TlsAcceptor | undefined;

  private constructor(log: Log) {
    this.#log = log;
  }

  /** Takes the port. Connections are dropped until {@linkcode open}. */
  static async bind(hostname: string, port: number, log: Log): Promise<ApiPort> {
    const api = new ApiPort(log);
    const options = { hostname, port, keepAlive: true };
    api.#listener = await listenSockets(options, (socket) => api.#accept(socket));
    return api;
  }

  get port(): number {
    return this.#listener.port;
  }

  open(guard: Guard): void {
    this.#guard = guard;
    this.#acceptor = new TlsAcceptor(guard.tls, ["h2", "http/1.1"]);
  }

  #accept(socket: Socket): void {
    socket.on("error", () => {});
    const acceptor = this.#acceptor;
    if (acceptor === undefined || this.#served.size >= MAX_CONNECTIONS) {
      return void socket.destroy();
    }
    const drop = (one: Socket) => this.#handshakes.delete(one) && one.destroy();
    if (this.#handshakes.add(socket).size > MAX_HANDSHAKES) drop([...this.#handshakes][0]!);
    const timer = systemClock.after(HANDSHAKE_TIMEOUT_MS, () => drop(socket));
    const settle = () => {
      timer.cancel();
      return this.#handshakes.delete(socket);
    };
    const serve = (ready: Socket) => settle() ? this.#serve(ready) : ready.destroy();
    const onEnd = () => drop(socket);
    socket.once("close", settle).once("end", onEnd).once("data", (first: Uint8Array) => {
      socket.off("end", onEnd).pause().unshift(first);
      if (first[0] === TLS_HANDSHAKE) acceptor.accept(socket).then(serve, () => drop(socket));
      else if (isLoopback(socket.remoteAddress ?? "")) serve(socket);
      else socket.once("end", onEnd).resume().end(NEEDS_TLS);
    });
  }

  #serve(socket: Socket): void {
    const stream = connectionOf(socket);
    const subject = stream.clientCertificate?.subject;
    if (subject !== undefined) this.#subjects.set(stream.remoteAddr, subject);
    const served = serveConnection(stream, {
      signal: this.#closing.signal,
      shutdownTimeoutMs: SHUTDOWN_TIMEOUT_MS,
      lazyRequests: true,
      limits: BODY_LIMITS,
      log: this.#log,
      http2: http2({
        onStream: this.#onStream,
        // A volume may be large and a terminal silent, so pings find the clients that have vanished.
        limits: {
          ...GRPC_HTTP2_LIMITS,
          bodyBytes: 2 ** 50,
          bodyTimeoutMs: Infinity,
          keepaliveMs: 30_000,
        },
      }),
    }, (request, info) => this.#respond(request, info)).finally(() => {
      stream.close();
      this.#served.delete(served);
    });
    this.#served.add(served);
  }

  /** No browser sends gRPC's content type without asking first, so only the token is checked. */
  readonly #onStream: NonNullable<Http2Options["onStream"]> = (stream, connection) => {
    const field = (wanted: string) => stream.request.fields.find(([name]) => name === wanted)?.[1];
    if (!/^application\/grpc(?:[+;]|$)/.test(field("content-type") ?? "")) return false;
    const isAdmin = hasToken(field("authorization"), this.#guard.keys.token);
    if (isAdmin && this.services) return this.services.grpc.onStream(stream, connection);
    stream.respond(200, [
      ["content-type", "application/grpc"],
      ["grpc-status", String(isAdmin ? status.UNAVAILABLE : status.UNAUTHENTICATED)],
      ["grpc-message", isAdmin ? STARTING : NEEDS_TOKEN],
    ], true);
    stream.discard();
    return true;
  };

  async #respond(request: Request, info: ConnectionInfo): Promise<Response> {
    try {
      return await this.#route(request, info);
    } catch (error) {
      if (error instanceof PlatformError) return refuse(STATUS_OF[error.code], error.message);
      throw error;
    }
  }

  async #route(request: Request, info: ConnectionInfo): Promise<Response> {
    const { pathname } = new URL(request.url);
    const route = `${request.method} ${pathname}`;
    const refusal = (info.secure ? TLS_GUARD : PLAIN_GUARD).refuse(request, info);
    if (refusal) return refusal;
    if (route === "GET /cluster/authority") return new Response(this.#guard.tls.ca);
    const authorization = request.headers.get("authorization");
    const subject = this.#subjects.get(info.remoteAddr);
    if (subject !== undefined && authorization === null) {
      return await this.#routeNode(subject, pathname, request);
    }
    if (route === "POST /cluster/join") {
      return info.secure && hasToken(authorization, this.#guard.keys.joinToken)
        ? await this.#guard.join(request)
        : refuse(401, `The join token is wrong. "token --join" on a node prints it`);
    }
    const isPublic = /^(?:GET|HEAD)$/.test(request.method) && STATIC_FILE.test(pathname);
    if (!isPublic && !hasToken(authorization, this.#guard.keys.token)) {
      // Git sends its password after a challenge. A page that sent a token must not get the browser's dialog.
      const scheme = /^bearer/i.test(authorization ?? "") ? "Bearer" : "Basic";
      return refuse(401, NEEDS_TOKEN, { "www-authenticate": `${scheme} realm="groundwork"` });
    }
    const handler = this.forAdmins.get(route) ?? this.services?.http;
    return await handler?.(request, info) ?? refuse(503, STARTING);
  }

  async #routeNode(subject: string, path: string, request: Request): Promise<Response> {
    const [name = "", id = ""] = [/^CN=(.+)$/m, /^OU=(.+)$/m].map((it) => it.exec(subject)?.[1]);
    if (!await this.#guard.isNode(name, id)) {
      this.#log(logEntry("warn", "refused a certificate that is not a node's", { name }));
      return refuse(403, `${name} is not a node of this cluster`);
    }
    for (const [prefix, handler] of this.forNodes) {
      if (path.startsWith(prefix)) return await handler(request);
    }
    return this.services ? refuse(404, "Nothing is served at this path") : refuse(503, STARTING);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    for (const socket of this.#handshakes) socket.destroy();
    this.#handshakes.clear();
    await Promise.all([this.#listener.close(), ...this.#served]);
  }
}
