import { captureContext, importOutsideContext } from "../../_internal/async_context.ts";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { urlOf } from "../../_internal/net/address.ts";
import { passwordRefusal, Secrets } from "../../_internal/net/secret.ts";
import { SiteGuard } from "../../_internal/net/site_guard.ts";
import { checkOptions, either, pickOptions } from "../../_internal/options.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import { activeSpan, type Tracer } from "../../_internal/trace/tracer.ts";
import { App } from "../../web/app.ts";
import {
  type ConnectionInfo,
  type Handler as FetchHandler,
  serve,
  type ServeConnectionOptions,
  type ServeOptions,
} from "../../web/server/mod.ts";
import {
  type ByteStream,
  type ClientCertificateOptions,
  http2,
  type Http2Limits,
  type Http2ServerStream,
  serveTls,
} from "../../web/http2/mod.ts";
import type { MessageInit, ServiceType } from "../protobuf/mod.ts";
import {
  debugPage,
  FUNCTIONS,
  Latencies,
  limitsOf,
  type RpcServerStats,
  TRACER,
} from "../internal.ts";
import { ownHandler } from "../../_internal/net/request_stand_in.ts";
import { callHandler } from "../../web/request/internal.ts";
import type { Compression } from "./_compression.ts";
import { isPublicStatus } from "./_is_public_status.ts";
import { COMPRESSION } from "./_options.ts";
import { type CallHost, type ServedMethod, ServerCallCore } from "./_server_call.ts";
import { formatOf, WebStream } from "./_web_stream.ts";
import type { GrpcCorsOptions } from "./cors_options.ts";
import { DEFAULT_GRPC_LIMITS, GRPC_HTTP2_LIMITS, type GrpcLimits } from "./limits.ts";
import type { HandlerResult, MethodHandler, ServerInterceptor } from "./server_call.ts";
import {
  definitionOf,
  isSchema,
  type IsUntyped,
  localNameOf,
  type Service,
  type ServiceDefinition,
} from "./service.ts";
import { GrpcError, status, toGrpcError } from "./status.ts";

export type { Compression };

/** The implementations of a service's methods, by their names, also with a small first letter. */
export type ServiceHandlers<S extends Service> =
  // deno-lint-ignore no-explicit-any -- nobody knows better
  IsUntyped<S> extends true ? Readonly<Record<string, MethodHandler<any, any>>>
    : S extends ServiceType<infer Methods> ? {
        readonly [Name in keyof Methods]?: MethodHandler<
          Methods[Name]["request"],
          MessageInit<Methods[Name]["response"]>,
          HandlerResult<MessageInit<Methods[Name]["response"]>, Methods[Name]["serverStreaming"]>
        >;
      }
    : S extends ServiceDefinition ? {
        [Name in keyof S as Name | Uncapitalize<Name & string>]?: MethodHandler<
          ReturnType<S[Name]["requestDeserialize"]>,
          Parameters<S[Name]["responseSerialize"]>[0]
        >;
      }
    : never;

/** Options of a {@linkcode GrpcServer}. */
export interface GrpcServerOptions {
  /** Bounds on messages; those not given are {@linkcode DEFAULT_GRPC_LIMITS}. */
  limits?: Partial<GrpcLimits>;
  /** How responses are compressed for clients that can read it. @default {"identity"} */
  compression?: Compression;
  /** Run around each handler, the first one outermost. */
  interceptors?: readonly ServerInterceptor[];
  /** The time for deadlines and latencies. @default {the system's clock} */
  clock?: Clock;
  /** Records a span for each call. A caller's trace is continued without one too. */
  tracer?: Tracer;
}

const SHARED_RULES = { clock: "clock", tracer: TRACER } as const;
const RULES = {
  ...SHARED_RULES,
  limits: "object",
  compression: COMPRESSION,
  interceptors: FUNCTIONS,
} as const;
/** The options of `start()` that are used here; `serve()` checks the others. */
const START_RULES = {
  ...SHARED_RULES,
  path: "string",
  password: "secret",
  handler: either("function", "object"),
  cors: "object",
  http2Limits: "object",
} as const;

/** What a server listens on, in whatever way. */
interface Listening {
  readonly hostname: string;
  readonly port: number;
  readonly finished: Promise<void>;
  stats(): { connections: number };
  close(): Promise<void>;
}

/** How a {@linkcode GrpcServer} is started: as `serve()` is, and with these. `clock` and `tracer` replace those of the constructor. */
export interface GrpcStartOptions extends Omit<ServeOptions, "http2" | "onListen"> {
  /** The port; 0 for a free one. @default {50051} */
  port?: number;
  /** Listens on a socket in the file system instead of a port. */
  path?: string;
  /**
   * The password that each call, and each request to `handler`, must have as `authorization: Bearer …`. A call without it ends
   * with `UNAUTHENTICATED`, before any interceptor. @default {anybody who connects may call}
   */
  password?: string;
  /** Responds to requests that are not gRPC, such as an `App`. @default {404 for all} */
  handler?: FetchHandler | { fetch: FetchHandler };
  /**
   * Asks clients for certificates; needs `tls`. Handlers find them by
   * `call.getAuthContext()`.
   */
  clientCertificates?: ClientCertificateOptions;
  /** Lets pages of other origins call by gRPC-Web and Connect. @default {same origin only} */
  cors?: GrpcCorsOptions;
  /** Bounds on connections of HTTP/2. */
  http2Limits?: Partial<Http2Limits>;
}

/**
 * A gRPC server. Services are added, then it is started, or put beside a web application.
 *
 * @example
 * ```ts
 * import { grpcClient, GrpcServer } from "@groundwork/std/rpc/grpc";
 * import { assertEquals } from "@std/assert";
 *
 * const text = {
 *   encode: (message: string) => new TextEncoder().encode(message),
 *   decode: (bytes: Uint8Array) => new TextDecoder().decode(bytes),
 * };
 * const Echo = {
 *   Say: {
 *     path: "/test.Echo/Say",
 *     requestStream: false,
 *     responseStream: false,
 *     requestSerialize: text.encode,
 *     requestDeserialize: text.decode,
 *     responseSerialize: text.encode,
 *     responseDeserialize: text.decode,
 *   },
 * };
 * await using server = await new GrpcServer()
 *   .add(Echo, { say: (call) => `You said ${call.request}` })
 *   .start({ port: 0 });
 * await using client = grpcClient(Echo, `localhost:${server.port}`);
 * assertEquals(await client.say("hello"), "You said hello");
 * ```
 */
export class GrpcServer implements AsyncDisposable {
  readonly #methods = new Map<string, ServedMethod>();
  /** The paths of all methods of the services, with or without a handler. */
  readonly #declared = new Set<string>();
  readonly #services: ServiceType[] = [];
  readonly #host: CallHost;
  readonly #interceptors: readonly ServerInterceptor[];
  readonly #finished = Promise.withResolvers<void>();
  #scheme = "http";
  #listening: Listening | undefined;

  /**
   * Makes a server without services.
   *
   * @throws {RangeError} If a limit is unknown or not a positive number.
   */
  constructor(options: GrpcServerOptions = {}) {
    options = checkOptions("GrpcServer", options, RULES);
    this.#interceptors = options.interceptors ?? [];
    this.#host = {
      limits: limitsOf("GrpcServer", DEFAULT_GRPC_LIMITS, options.limits),
      compression: options.compression ?? "identity",
      interceptors: this.#interceptors,
      clock: options.clock ?? systemClock,
      tracer: options.tracer,
      log: undefined,
    };
    ownHandler(this.fetch);
  }

  /**
   * Adds a service whose handlers return their responses. Methods without a handler respond `UNIMPLEMENTED`.
   *
   * @throws {TypeError} If a handler takes a callback or is for no method of the service, or the service is there.
   */
  add<S extends Service>(service: S, handlers: ServiceHandlers<S>): this {
    return this.#add(service, handlers, false);
  }

  /**
   * Adds a service whose handlers were written for grpc-js. Unlike with {@linkcode add}, what they
   * return is ignored: a response is given to the callback, and a stream ends at `call.end()`. A thrown error
   * other than a `GrpcError` is `UNKNOWN`, whatever its `code`.
   *
   * @throws {TypeError} If a handler is for no method of the service, or the service is there.
   */
  addService<S extends Service>(service: S, handlers: ServiceHandlers<S>): this {
    return this.#add(service, handlers, true);
  }

  #add(service: Service, handlers: object, isGrpcJs: boolean): this {
    const given = new Map<string, MethodHandler<unknown, unknown>>();
    for (const name of handlerNames(handlers)) {
      const handler = (handlers as Record<string, unknown>)[name];
      if (typeof handler !== "function") continue;
      given.set(name, handler as MethodHandler<unknown, unknown>);
    }
    for (const [name, definition] of Object.entries(definitionOf(service, isGrpcJs))) {
      if (this.#methods.has(definition.path)) {
        throw new TypeError(`The method ${definition.path} has been added already`);
      }
      const localName = localNameOf(name, definition);
      const handler = given.get(name) ?? given.get(localName);
      given.delete(name);
      given.delete(localName);
      this.#declared.add(definition.path);
      if (handler === undefined) continue;
      if (!isGrpcJs && handler.length >= 2) {
        throw new TypeError(
          `Cannot add ${definition.path}: its handler takes a callback. Return the response, or use addService()`,
        );
      }
      const schema = isSchema(service) ? service.method(name) : undefined;
      this.#methods.set(definition.path, {
        definition,
        handler: isGrpcJs ? withoutThrownCodes(handler.bind(handlers)) : handler.bind(handlers),
        isGrpcJs,
        schema,
        latencies: new Latencies(),
      });
    }
    if (isSchema(service)) this.#services.push(service);
    const [unknown] = given.keys();
    if (unknown !== undefined && Object.getPrototypeOf(handlers) === Object.prototype) {
      throw new TypeError(`The service has no method ${unknown}`);
    }
    return this;
  }

  /** The services that come from `.proto` files. */
  get services(): readonly ServiceType[] {
    return this.#services;
  }

  /**
   * Takes a request if it is a gRPC call: for `http2({ onStream })`, where a web application and
   * gRPC share a port.
   */
  readonly onStream = (stream: Http2ServerStream, connection: ByteStream): boolean => {
    const { method, path, fields } = stream.request;
    const type = fields.find(([name]) => name === "content-type")?.[1] ?? "";
    if (!/^application\/grpc(?:[+;]|$)/.test(type) || method !== "POST") return false;
    const served = this.#methods.get(path);
    if (served === undefined) {
      stream.respond(200, [
        ["content-type", "application/grpc"],
        ["grpc-status", String(status.UNIMPLEMENTED)],
        ["grpc-message", `The server does not implement the method ${encodeURI(path)}`],
      ], true);
      stream.discard();
    } else {
      new ServerCallCore(stream, connection, served, this.#host).run();
    }
    return true;
  };

  /**
   * Responds to gRPC-Web and to the Connect protocol: what browsers can speak. {@linkcode start} does
   * this by itself; elsewhere it is a handler for the paths of the services.
   */
  readonly fetch = async (request: Request, info: ConnectionInfo): Promise<Response> => {
    const served = this.#methods.get(new URL(request.url).pathname);
    if (served === undefined) return new Response("There is no such method\n", { status: 404 });
    const format = formatOf(request.headers.get("content-type") ?? "");
    const { requestStream, responseStream } = served.definition;
    const isUnary = !requestStream && !responseStream;
    const fits = format !== undefined && (format.kind === "grpc-web" ||
      (format.kind === "connect-unary") === isUnary &&
        (!format.isJson || served.schema !== undefined));
    if (request.method !== "POST" || !fits) {
      const isWrongMethod = request.method !== "POST";
      return new Response(null, { status: isWrongMethod ? 405 : 415, headers: { allow: "POST" } });
    }
    const stream = new WebStream(
      request,
      format,
      served.schema,
      this.#host.limits.receiveMessageBytes,
    );
    const call = new ServerCallCore(stream, info, served, this.#host);
    captureContext().run(() => call.run(activeSpan()));
    return await stream.response;
  };

  /** Whether a request is for {@linkcode fetch}, or asks a browser's question about one. Other paths belong to a `handler`, if there is one. */
  #isWebCall({ method, url, headers }: Request, hasHandler: boolean): boolean {
    const isCall = method === "POST" && formatOf(headers.get("content-type") ?? "") !== undefined;
    const isPreflight = method === "OPTIONS" && headers.has("access-control-request-method");
    return (isCall || isPreflight) && (!hasHandler || this.#declared.has(new URL(url).pathname));
  }

  /**
   * Listens for calls.
   *
   * @returns The server itself, when it can be called.
   * @throws {TypeError} If it has been started already, or an option is not one.
   * @throws {ListenError} If the port cannot be bound.
   */
  async start(options: GrpcStartOptions = {}): Promise<this> {
    if (this.#listening !== undefined) throw new TypeError("This server has been started already");
    const own = checkOptions("GrpcServer.start()", pickOptions(options, START_RULES), START_RULES, {
      guards: ["password"],
    });
    const { handler = notFound, http2Limits, cors: corsOptions, path } = own;
    const others: ServeOptions = Object.fromEntries(
      Object.entries(options).filter(([name]) => !Object.hasOwn(START_RULES, name)),
    );
    if (others.signal?.aborted) throw others.signal.reason;
    others.clock = this.#host.clock = own.clock ?? this.#host.clock;
    if (own.tracer !== undefined) others.tracer = this.#host.tracer = own.tracer;
    this.#host.log = others.log ?? undefined;
    refuseLiteralSecrets("the gRPC server", { password: own.password });
    const secrets = new Secrets(own.password);
    const guards = secrets.isRequired ? [requirePassword(secrets)] : [];
    this.#host.interceptors = [...guards, ...this.#interceptors];
    const protocol = http2({
      onStream: this.onStream,
      limits: { ...GRPC_HTTP2_LIMITS, ...http2Limits },
    });
    const calls = new App();
    if (corsOptions !== undefined) {
      // Most servers need no middleware, and need not load it.
      const { cors } = await importOutsideContext(() => import("../../web/middleware/mod.ts"));
      calls.use(cors(corsOptions));
    }
    calls.all("/*", async (c) => {
      const { lazyReq: req, info } = c;
      if (req.method === "POST" && mayBeRebound(req, info) && !await allowsOrigin(calls, req)) {
        return new Response("This name is not served here: allow its origin with cors\n", {
          status: 421,
        });
      }
      const response = await this.fetch(req, info);
      if (corsOptions !== undefined) {
        // Metadata travels in headers, which a page can read only if they are named.
        const names = new Set([
          ...EXPOSED,
          ...corsOptions.exposeHeaders ?? response.headers.keys(),
        ]);
        c.header("access-control-expose-headers", [...names].join(", "));
      }
      return response;
    });
    const respond = ownHandler<FetchHandler>((request, info) =>
      this.#isWebCall(request, handler !== notFound)
        ? calls.fetch(request, info)
        : passwordRefusal(secrets, request) ?? callHandler(handler, request, info)
    );
    this.#listening = await listen({ port: 50_051, ...others, http2: protocol }, path, respond);
    if (others.tls !== undefined) this.#scheme = "https";
    void this.#listening.finished.then(this.#finished.resolve, this.#finished.reject);
    return this;
  }

  /**
   * The target for {@linkcode grpcClient}: `http://127.0.0.1:50051`, `https://…` or `unix:/path`.
   *
   * @throws {TypeError} If the server has not been started.
   */
  get url(): string {
    const listening = this.#started();
    return listening.port === 0 ? `unix:${listening.hostname}` : urlOf(this.#scheme, listening);
  }

  /** Resolves when the server is closed and its last connection has ended. */
  get finished(): Promise<void> {
    return this.#finished.promise;
  }

  /**
   * The port; 0 for a socket in the file system.
   *
   * @throws {TypeError} If the server has not been started.
   */
  get port(): number {
    return this.#started().port;
  }

  /**
   * The address, or the path of the socket.
   *
   * @throws {TypeError} If the server has not been started.
   */
  get hostname(): string {
    return this.#started().hostname;
  }

  #started(): Listening {
    if (this.#listening === undefined) throw new TypeError("This server has not been started");
    return this.#listening;
  }

  /** Counts so far, by the paths of methods too. */
  stats(): RpcServerStats {
    const methods = Object.fromEntries(
      [...this.#methods].map(([path, { latencies }]) => [path.slice(1), latencies.stats()]),
    );
    const sum = (name: "calls" | "active") =>
      Object.values(methods).reduce((total, method) => total + method[name], 0);
    const connections = this.#listening?.stats().connections ?? 0;
    return { connections, active: sum("active"), calls: sum("calls"), methods };
  }

  /**
   * A page with the services, their calls, failures and latencies. It shows names of methods to whoever
   * may open it.
   */
  statusPage(): Response {
    const { methods, ...totals } = this.stats();
    const services: Record<string, string[]> = {};
    const named: RpcServerStats["methods"] = {};
    for (const [path, found] of Object.entries(methods)) {
      const [service, method] = path.split("/") as [string, string];
      (services[service] ??= []).push(method);
      named[`${service}.${method}`] = found;
    }
    const html = debugPage(services, { ...totals, methods: named });
    return new Response(html, { headers: { "content-type": "text/html; charset=utf-8" } });
  }

  /** Takes no more calls, and resolves when those that run are complete. */
  async close(): Promise<void> {
    await this.#listening?.close();
    this.#finished.resolve();
  }

  /** Closes. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/** Wraps a handler of grpc-js, where the `code` of a thrown error is not a status. A `GrpcError` keeps its own. */
function withoutThrownCodes(
  handler: MethodHandler<unknown, unknown>,
): MethodHandler<unknown, unknown> {
  return async (call, callback) => {
    try {
      const result = handler(call, callback);
      if (result instanceof Promise) await result;
    } catch (cause) {
      if (cause instanceof GrpcError) throw cause;
      const error = new Error(toGrpcError(cause).details, { cause });
      throw Object.assign(error, { expose: isPublicStatus(cause) });
    }
  };
}

function requirePassword(secrets: Secrets): ServerInterceptor {
  return async ({ metadata }, next) => {
    if (secrets.authenticate(String(metadata.get("authorization")[0] ?? "")) === undefined) {
      throw new GrpcError(status.UNAUTHENTICATED, "The password is missing or wrong");
    }
    await next();
  };
}

/** The headers that gRPC-Web clients read. */
const EXPOSED = ["grpc-status", "grpc-message", "grpc-status-details-bin"];

/** Only its names count: other origins are the business of `cors`. */
const GUARD = new SiteGuard({ browsers: "expected" });

/**
 * Tells whether a call comes from a page that may have pointed its own name at this machine. Such a
 * page names the server's own port, which one behind a reverse proxy does not, and cannot pass TLS.
 */
function mayBeRebound(request: Request, info: ConnectionInfo): boolean {
  const origin = request.headers.get("origin");
  return origin !== null && !info.secure && GUARD.hasUnknownName(request, info) &&
    Number(URL.parse(origin)?.port || 80) === (info.localAddr as Deno.NetAddr).port;
}

/** Asks the CORS middleware of `calls`, if there is any, as a browser would for another site. */
async function allowsOrigin(calls: App, { url, headers }: Request): Promise<boolean> {
  const response = await calls.request(url, {
    method: "OPTIONS",
    headers: { origin: headers.get("origin")!, "access-control-request-method": "POST" },
  });
  return response.headers.has("access-control-allow-origin");
}

async function listen(
  options: ServeOptions & { clientCertificates?: ClientCertificateOptions },
  path: string | undefined,
  handler: FetchHandler,
): Promise<Listening> {
  const { clientCertificates, ...own } = options;
  if (path !== undefined && own.tls !== undefined) {
    throw new TypeError("Cannot use tls on a Unix socket");
  }
  if (clientCertificates !== undefined) {
    return await listenForKnown(own, clientCertificates, handler);
  }
  if (path === undefined) {
    const server = serve({ ...own, fixedAddress: true }, handler);
    const { hostname, port } = server.addr;
    return {
      hostname,
      port,
      finished: server.finished,
      stats: () => server.stats(),
      close: () => server.close(),
    };
  }
  const { port: _, hostname: __, tls: ___, ...shared } = own;
  const server = serve({ ...shared as ServeConnectionOptions, path, fixedAddress: true }, handler);
  return {
    hostname: path,
    port: 0,
    finished: server.finished,
    stats: () => server.stats(),
    close: () => server.close(),
  };
}

/** Listens for clients that show certificates. */
async function listenForKnown(
  { tls, signals, port = 0, hostname = "127.0.0.1", ...shared }: ServeOptions,
  clientCertificates: ClientCertificateOptions,
  handler: FetchHandler,
): Promise<Listening> {
  if (tls === undefined) throw new TypeError("clientCertificates need tls with cert and key");
  const server = await serveTls(
    { ...shared, port, hostname, tls, clientCertificates },
    handler,
  );
  if (signals) {
    const listening = onStopSignal(() => void server.close());
    server.finished.then(() => listening[Symbol.dispose]());
  }
  return server;
}

function notFound(): Response {
  return new Response("Not Found\n", { status: 404 });
}

/** The names of an object's functions: of an instance, those of its class too. */
function handlerNames(handlers: object): Set<string> {
  const names = new Set<string>();
  for (
    let level = handlers;
    level !== null && level !== Object.prototype;
    level = Object.getPrototypeOf(level)
  ) {
    for (const name of Object.getOwnPropertyNames(level)) {
      if (name !== "constructor") names.add(name);
    }
  }
  return names;
}
