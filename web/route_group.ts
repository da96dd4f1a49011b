import { checkHandlerIsLast, isGuard, isResponder } from "./routing/idle_guards.ts";
import { webSocketRoute } from "./websocket/route.ts";
import { callHandler } from "./request/hand_over.ts";
import { Endpoint, type RouteParts } from "./routing/endpoint.ts";
import {
  addLayer,
  type Layer,
  onlyFor,
  type Registration,
  withAllBelow,
} from "./routing/layers.ts";
import { prefixed } from "./routing/prefixed.ts";
import { markMounted } from "./routing/mount.ts";
import {
  checkNotJoined,
  entered,
  type RouteTable,
  scopes,
  tables,
  withPath,
} from "./routing/route_table.ts";
import { markReadsRest, readsRest, restOf } from "./routing/wildcard_path.ts";
import type { Context, Middleware, RouteHandler } from "./context.ts";
import type { ConnectionInfo } from "./handler.ts";
import type { JoinedPathParams } from "./routing/path_params.ts";
import type {
  AllVariables,
  Joinable,
  JoinedRoutes,
  MiddlewareList,
  ProvidedBy,
  RouteMethod,
  UnlessGeneric,
  VariablesBehind,
} from "./routing/route_types.ts";
import type { WebSocketConnection } from "./websocket/websocket_connection.ts";
import type { WebSocketServerOptions } from "./websocket/types.ts";
import { markCopy } from "../_internal/net/request_copies.ts";

/**
 * The whole prefix of a group within another.
 *
 * @internal
 */
type GroupPrefix<Outer extends string, Inner extends string> = Inner extends "/" ? Outer
  : `${Outer}${Inner}`;

type Registered = Middleware | readonly Middleware[] | RouteHandler;

/**
 * Routes that share a prefix and middleware; see {@linkcode App.group}.
 *
 * Middleware with a path covers that path and all below it, wherever it is registered. Without a path,
 * it covers the routes that are added below the group's prefix later; in a group without a prefix,
 * only that group's. The first registered is outermost, and a group's runs inside its parent's.
 * A route whose last function takes `next` is middleware for exactly that method and
 * pattern, as in `app.post("/api/*", bearerAuth(…))`.
 *
 * @example
 * ```ts
 * import { App, bearerAuth } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * const admin = app.group("/admin");
 * admin.use(bearerAuth({ token: "secret" }));
 * admin.get("/users", (c) => c.json([]));
 * assertEquals((await app.request("/admin/users")).status, 401);
 * ```
 *
 * @category Application
 */
export class RouteGroup<
  Prefix extends string = "",
  Variables extends object = Record<string, unknown>,
> {
  readonly #table: RouteTable;
  readonly #parent: RouteGroup<string, Variables> | undefined;
  readonly #prefix: string;
  readonly #layers: Layer[] = [];
  /** The pattern for a route that is given none. Calls whose types do not record one clear it. */
  #chainedPattern: string | undefined = "/";

  /**
   * Registers a route for `GET`, and `HEAD` unless that has its own.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/users/:id", (c) => c.json({ id: c.param("id") }));
   *
   * const response = await app.request("/users/7");
   * assertEquals(await response.json(), { id: "7" });
   * ```
   */
  readonly get: RouteMethod<Prefix, Variables, this, "GET">;
  /**
   * Registers a route for `POST`.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.post("/notes", async (c) => c.json(await c.req.json(), 201));
   *
   * const response = await app.request("/notes", { method: "POST", body: "{}" });
   * assertEquals(response.status, 201);
   * ```
   */
  readonly post: RouteMethod<Prefix, Variables, this, "POST">;
  /** Registers a route for `PUT`. */
  readonly put: RouteMethod<Prefix, Variables, this, "PUT">;
  /** Registers a route for `PATCH`. */
  readonly patch: RouteMethod<Prefix, Variables, this, "PATCH">;
  /** Registers a route for `DELETE`. */
  readonly delete: RouteMethod<Prefix, Variables, this, "DELETE">;
  /** Registers a route for `HEAD`, in place of the automatic one. */
  readonly head: RouteMethod<Prefix, Variables, this, "HEAD">;
  /** Registers a route for `OPTIONS`, in place of the automatic one. */
  readonly options: RouteMethod<Prefix, Variables, this, "OPTIONS">;
  /** Registers a route for every method that has none of its own with the same pattern. */
  readonly all: RouteMethod<Prefix, Variables, this>;

  /** Made by {@linkcode App.group}. */
  constructor(
    table: RouteTable,
    prefix: string,
    parent: RouteGroup<string, Variables> | undefined,
  ) {
    this.#table = table;
    tables.set(this, table);
    this.#prefix = prefix;
    this.#parent = parent;
    const method = <Name extends string>(
      name: Name,
    ): RouteMethod<Prefix, Variables, this, Name> => {
      const add = (...given: unknown[]) => {
        const isChained = typeof [given[0]].flat()[0] === "function";
        const pattern = (isChained ? this.#chainedPattern : given.shift()) as string;
        this.#add(name, pattern, given as Registered[]);
        this.#chainedPattern = pattern;
        return this;
      };
      return add as RouteMethod<Prefix, Variables, this, Name>;
    };
    this.get = method("GET");
    this.post = method("POST");
    this.put = method("PUT");
    this.patch = method("PATCH");
    this.delete = method("DELETE");
    this.head = method("HEAD");
    this.options = method("OPTIONS");
    this.all = method("*");
  }

  /**
   * Registers a route for one method of any name, or for several, with any middleware before the handler.
   *
   * @throws {RoutePatternError} If the pattern is malformed or conflicts with an earlier one.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().on(["PUT", "PATCH"], "/name", (c) => c.text(c.method));
   * assertEquals(await (await app.request("/name", { method: "PUT" })).text(), "PUT");
   * ```
   */
  on<Pattern extends string>(
    methods: string | readonly string[],
    patterns: Pattern | readonly Pattern[],
    ...handlers: [
      ...Middleware<Variables>[],
      RouteHandler<JoinedPathParams<Prefix, Pattern>, Variables>,
    ]
  ): this {
    for (const method of [methods].flat()) {
      const name = method.toUpperCase();
      for (const pattern of [patterns].flat() as string[]) {
        this.#add(name === "ALL" ? "*" : name, pattern, handlers);
      }
    }
    return this;
  }

  /**
   * Registers a WebSocket route; see {@linkcode upgradeWebSocket}. Middleware runs before the
   * upgrade, so a login can refuse it. An error thrown by the handler goes to the application's
   * error handler.
   *
   * @throws {TypeError} If the handler is not a function, or an option is unknown.
   *
   * @example
   * ```ts
   * import { App, connectWebSocket, serve } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().ws("/chat", async (socket) => {
   *   for await (const message of socket) socket.send(message);
   * });
   * await using server = serve({ port: 0 }, app);
   *
   * await using socket = await connectWebSocket(`${server.url}/chat`);
   * socket.send("Hello");
   * assertEquals(await socket.receive(), "Hello");
   * ```
   */
  ws<Pattern extends string>(
    pattern: Pattern,
    handler: (
      socket: WebSocketConnection,
      context: Context<JoinedPathParams<Prefix, Pattern>, Variables>,
    ) => unknown,
    options: WebSocketServerOptions = {},
  ): this {
    return this.on("GET", pattern, webSocketRoute(pattern, handler, options));
  }

  /**
   * Adds middleware around the routes that are registered from now on. With a pattern first, it
   * covers that path and all below it, also for earlier routes; the pattern is below the group's
   * prefix. Wrap Hono's middleware in {@linkcode fromHono}.
   *
   * @throws {RoutePatternError} If the pattern is malformed.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.use("/api/*", (c, next) => {
   *   c.header("x-version", "2");
   *   return next();
   * });
   * app.get("/api/users", (c) => c.json([]));
   *
   * assertEquals((await app.request("/api/users")).headers.get("x-version"), "2");
   * ```
   */
  use<List extends Middleware<Variables>[]>(
    this: UnlessGeneric<Variables>,
    ...middleware: List | Middleware<Variables>[]
  ): unknown extends ProvidedBy<List> ? this
    : RouteGroup<Prefix, VariablesBehind<Variables, List>> & this;
  /** Adds middleware for a pattern. The result's handlers know the variables that it provides. */
  use<List extends Middleware<Variables>[]>(
    this: UnlessGeneric<Variables>,
    pattern: string,
    ...middleware: List | Middleware<Variables>[]
  ): unknown extends ProvidedBy<List> ? this
    : RouteGroup<Prefix, VariablesBehind<Variables, List>> & this;
  /** Adds middleware around the routes that are registered from now on. */
  use(...middleware: Middleware<Variables>[]): this;
  /** Adds middleware around the routes whose path matches a pattern. */
  use(pattern: string, ...middleware: Middleware<Variables>[]): this;
  /** Adds typed middleware. The result's handlers know its variables. */
  use<Added extends object[], List extends unknown[] = unknown[]>(
    ...middleware: MiddlewareList<Added> & List
  ): RouteGroup<Prefix, VariablesBehind<Variables & AllVariables<Added>, List>> & this;
  /** Adds typed middleware for a pattern. The result's handlers know its variables. */
  use<Added extends object[], List extends unknown[] = unknown[]>(
    pattern: string,
    ...middleware: MiddlewareList<Added> & List
  ): RouteGroup<Prefix, VariablesBehind<Variables & AllVariables<Added>, List>> & this;
  use(...given: unknown[]): this {
    const [first, ...rest] = given as [string | Middleware, ...Middleware[]];
    // A list may be empty; a pattern without a guard is a mistake.
    if (first === undefined && rest.length === 0) return this;
    const middleware = typeof first === "string" ? rest : [first, ...rest];
    if (middleware.length === 0 || middleware.some((entry) => typeof entry !== "function")) {
      throw new TypeError("Cannot use a middleware that is not a function");
    }
    checkNotJoined(this.#table, "add a middleware");
    this.#chainedPattern = undefined;

    if (typeof first === "string") this.#useAt("path", "*", first, middleware);
    else {
      const sharesOnly = this.#parent !== undefined && this.#parent.#prefix === this.#prefix;
      const reach = sharesOnly ? "group" : "later";
      const pattern = `${this.#prefix}/*`;
      for (const inner of this.#prefixed(middleware)) {
        this.#layers.push(this.#addLayer({ kind: "plain", method: "*", pattern, inner, reach }));
      }
    }
    return this;
  }

  /**
   * Makes a group of routes under a prefix, which may hold parameters, with middleware of its own.
   * Without a prefix, or with `/`, the group only shares its middleware.
   *
   * @example Usage
   * ```ts
   * import { App, bearerAuth } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * const api = app.group("/api/v1");
   * api.use(bearerAuth({ token: "secret" }));
   * api.get("/profile", (c) => c.json({ name: "Ada" }));
   *
   * assertEquals((await app.request("/api/v1/profile")).status, 401);
   * const headers = { authorization: "Bearer secret" };
   * assertEquals((await app.request("/api/v1/profile", { headers })).status, 200);
   * ```
   *
   * @throws {TypeError} If the prefix does not start with a slash, or ends with one and is not `/`.
   */
  group<Inner extends string = "">(
    prefix: Inner = "" as Inner,
    define?: (group: RouteGroup<GroupPrefix<Prefix, Inner>, Variables>) => void,
  ): RouteGroup<GroupPrefix<Prefix, Inner>, Variables> {
    const added = prefix === "/" ? "" : prefix;
    if (added !== "") checkPrefix(added);
    const group = new RouteGroup<GroupPrefix<Prefix, Inner>, Variables>(
      this.#table,
      this.#prefix + added,
      this as unknown as RouteGroup<string, Variables>,
    );
    define?.(group);
    return group;
  }

  /**
   * Adds the routes of another application below a prefix, which may be `/` or hold parameters. They
   * share this one's variables, parameters, signal and options, and run behind its middleware. An error
   * goes to the child's `onError` first, if it has one. Register all of the child's routes first.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const posts = new App<{ user: string }>().get("/", (c) => c.text(`${c.get("user")}'s posts`));
   * const app = new App<{ user: string }>().use((c, next) => {
   *   c.set("user", "Ada");
   *   return next();
   * }).route("/posts", posts);
   * assertEquals(await (await app.request("/posts")).text(), "Ada's posts");
   * ```
   *
   * @throws {TypeError} If the prefix is malformed, or the child is not an `App`.
   * @throws {RoutePatternError} If one of its routes conflicts with an earlier one.
   */
  route<Inner extends string, Child extends Joinable<Child, `${Prefix}${Inner}`>>(
    prefix: Inner,
    child: Child,
  ): this & JoinedRoutes<Child, Inner extends "/" ? Prefix : `${Prefix}${Inner}`> {
    if (prefix !== "/") checkPrefix(prefix);
    const table = tables.get(child);
    if (table === undefined || !("fetch" in child)) {
      throw new TypeError("Cannot join what is not an App: use mount() for a fetch handler");
    }
    table.isJoined = true;
    const base = this.#prefix + (prefix === "/" ? "" : prefix);
    this.#table.mounted.push(...table.mounted);

    const outer = this.inheritedLayers();
    if (table.onError !== undefined) {
      const scope = { method: "*", pattern: `${base}/*` };
      const inner = entering(table);
      outer.push(this.#addLayer({ ...scope, kind: "plain", inner, reach: "group" }));
    }

    const hasRoutes = table.router.routes.length > 0;
    const start = this.#table.layers.length;
    const moved: Layer[] = [];
    for (const layer of table.layers) {
      moved.push(this.#addLayer({
        ...layer,
        // A child without routes stands for its prefix, as a path with a wildcard does.
        kind: !hasRoutes && layer.kind === "plain" ? "path" : layer.kind,
        pattern: join(base, layer.pattern),
        inner: prefixed(layer.inner, base),
        source: layer.source && moved[layer.source.order],
      }));
    }

    for (const { method, pattern, value: { parts } } of table.router.routes) {
      const full = join(base, pattern);
      const listed = parts.listed.map((entry) => prefixed(scopes.get(entry)?.inner ?? entry, base));
      this.#register(method, full, {
        inherited: [...outer, ...parts.inherited.map(({ order }) => moved[order]!)],
        position: parts.position === 0 ? start : moved[parts.position - 1]!.order + 1,
        listed: withRestOf(full, listed),
        handler: prefixed(parts.handler, base),
      });
    }
    return this as ReturnType<typeof this.route<Inner, Child>>;
  }

  /**
   * Hands all requests below a prefix to another application or fetch handler, which sees their paths
   * without the prefix. The middleware of this one runs around it, but they share no variables,
   * parameters or error handler: {@linkcode RouteGroup.route} does that.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const blog = new App();
   * blog.get("/posts/:id", (c) => c.text(`Post ${c.param("id")}`));
   * const app = new App();
   * app.mount("/blog", blog);
   * assertEquals(await (await app.request("/blog/posts/7")).text(), "Post 7");
   * ```
   *
   * @throws {TypeError} If the prefix does not start with a slash, or ends with one and is not `/`.
   */
  mount(
    prefix: string,
    mounted:
      | ((request: Request, info: ConnectionInfo) => Response | Promise<Response>)
      | { fetch(request: Request, info: ConnectionInfo): Response | Promise<Response> },
  ): this {
    if (prefix === "/") prefix = "";
    else checkPrefix(prefix);
    if (arguments[2] !== undefined) {
      throw new TypeError(
        `Cannot mount with options: write app.all("${prefix}/*", (c) => handler(c.req, …)) to choose the arguments`,
      );
    }
    const handler = markReadsRest((context: Context): Response | Promise<Response> => {
      const { lazyReq, path, info } = context;
      const rest = restOf(context) ?? "";
      const request = withPath(lazyReq, path, rest || "/");
      markCopy(request, lazyReq);
      markMounted(request, context, path.slice(0, path.length - rest.length));
      return callHandler(mounted, request, info);
    });
    this.#table.mounted.push(mounted);
    if (prefix !== "") this.#add("*", prefix, [handler]);
    return this.#add("*", `${prefix}/*`, [handler]);
  }

  /**
   * The middleware of this group and its parents, outermost first.
   *
   * @internal
   */
  protected inheritedLayers(): Layer[] {
    return [...this.#parent?.inheritedLayers() ?? [], ...this.#layers];
  }

  #addLayer(registration: Registration): Layer {
    checkNotJoined(this.#table, "add a middleware");
    const { layers } = this.#table;

    // Middleware that leaves a group without a prefix stays behind that group's login.
    const enclosing = registration.reach === "group" ? [] : this.inheritedLayers();
    for (const source of enclosing.filter(({ reach }) => reach === "group")) {
      const isTaken = layers.some((layer) =>
        layer.source === source && layer.pattern === registration.pattern &&
        layer.method === registration.method && layer.reach === registration.reach
      );
      if (!isTaken) addLayer(layers, { ...registration, inner: source.inner, source });
    }
    return addLayer(layers, registration);
  }

  #prefixed(middleware: readonly Middleware[]): Middleware[] {
    return middleware.map((entry) => prefixed(entry, this.#prefix));
  }

  /** Adds middleware for a method and a pattern. */
  #useAt(
    kind: "path" | "route",
    method: string,
    pattern: string,
    middleware: readonly Middleware[],
  ): void {
    const patterns = [join(this.#prefix, pattern)];
    // In the group `/a`, a route "b" is `/ab`. A guard "b" is more likely meant for `/a/b`.
    if (this.#prefix !== "" && /^[\w:]/.test(pattern)) patterns.push(`${this.#prefix}/${pattern}`);

    const isAmbiguous = patterns.length > 1;

    // A fallback must not take the requests of earlier routes.
    const isFallback = (inner: Middleware) =>
      kind === "route" ? !isGuard(inner) : isResponder(inner);
    for (const full of patterns) {
      for (const inner of this.#prefixed(middleware)) {
        // Programs for Hono often give one function both `/a` and `/a/*`.
        const isRepeated = kind === "path" &&
          this.#layers.some((layer) =>
            layer.kind === kind && layer.inner === inner &&
            withAllBelow(layer.pattern) === withAllBelow(full)
          );
        if (isRepeated) continue;

        const reach = isFallback(inner) ? "later" : "all";
        this.#layers.push(
          this.#addLayer({ kind, method, pattern: full, inner, reach, isAmbiguous }),
        );
      }
    }
  }

  #add(method: string, pattern: string, handlers: readonly Registered[]): this {
    if (typeof pattern !== "string") {
      throw new TypeError(
        `Cannot add a route for ${method}: its pattern must be text; write ("/path", handler)`,
      );
    }
    this.#chainedPattern = undefined;
    const full = join(this.#prefix, pattern);
    const handler = handlers.at(-1) as RouteHandler;
    if (typeof handler !== "function") {
      throw new TypeError(`Cannot add the route ${method} "${pattern}": it has no handler`);
    }
    if (handler.length >= 2 && !readsRest(handler)) {
      checkHandlerIsLast({ method, pattern: full }, handlers.flat() as Middleware[]);
      // As a route it would lose against more specific ones, which it may be meant to guard.
      this.#useAt("route", method, pattern, handlers.flat() as Middleware[]);
      return this;
    }

    this.#register(method, full, {
      inherited: this.inheritedLayers(),
      position: this.#table.layers.length,
      listed: withRestOf(full, this.#prefixed(handlers.slice(0, -1).flat() as Middleware[])),
      handler: prefixed(handler, this.#prefix),
    });
    return this;
  }

  #register(method: string, full: string, parts: RouteParts): void {
    checkNotJoined(this.#table, `add the route ${method} "${full}"`);
    this.#table.router.add(method, full, new Endpoint(this.#table.layers, full, parts));
  }
}

function join(prefix: string, pattern: string): string {
  if (pattern === "*") return `${prefix}/*`;
  if (prefix === "") return pattern.startsWith("/") ? pattern : `/${pattern}`;
  return pattern === "/" ? prefix : prefix + pattern;
}

/** Lets the middleware that a route lists see what the route's wildcard took. */
function withRestOf(pattern: string, listed: readonly Middleware[]): Middleware[] {
  return listed.map((entry) => readsRest(entry) ? onlyFor({ method: "*", pattern }, entry) : entry);
}

/** Makes errors from here on go to the error handler of a joined application. */
function entering(table: RouteTable): Middleware {
  return async (context, next) => {
    const outer = entered.get(context) ?? [];
    entered.set(context, [table, ...outer]);
    const response = await next();
    // What the parent's middleware throws on the way out is not the child's to handle.
    entered.set(context, outer);
    return response;
  };
}

function checkPrefix(prefix: string): void {
  if (typeof prefix === "string" && prefix.startsWith("/") && !prefix.endsWith("/")) return;
  throw new TypeError(
    `Cannot use the prefix "${prefix}": it must start with a slash, not end with one`,
  );
}
