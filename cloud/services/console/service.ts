import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { sleep } from "../../../_internal/time.ts";
import {
  type App,
  type Context,
  type HttpServer,
  type Middleware,
  type SseStream,
  TemplateSet,
} from "../../../web/mod.ts";
import { httpStats, listenHttp } from "../../stack/listen.ts";
import { DefinedService, siteOf } from "../../stack/defined_service.ts";
import { ICON, LAYOUT, NOT_FOUND } from "../../console/layout.ts";
import { assetUrl, pageRoutes } from "../../stack/mounting.ts";
import { overviewPage } from "./_overview.ts";
import { profilerPage, servePprof } from "./_profiler.ts";
import { CONTENT_POLICY, CONTENT_TYPES, serveModule } from "../../console/assets.ts";
import { STYLE } from "../../console/style.ts";
import { stackMetrics } from "../../stack/stack_metrics.ts";
import { serviceApp } from "../../stack/service_app.ts";
import type {
  ConsoleMount,
  ConsolePage,
  Endpoint,
  RenderOptions,
  Service,
  ServiceContext,
  ServiceState,
} from "../../stack/service.ts";
import { CONSOLE } from "./definition.ts";
import { shownEndpoint } from "../../console/hide_passwords.ts";

/** Options of {@linkcode webConsole}. */
export interface WebConsoleOptions {
  /** Port that must be free; without it 8000, or the next free one. 0 for any. */
  port?: number;
}

/** What the Git host takes in a push; every page reads far less of a body than this. */
const MAX_PUSH_BYTES = 2 * 1024 ** 3;
/** Browsers keep one connection a page; more than this are refused. */
const MAX_LIVE_CONNECTIONS = 64;
/** Probes, files of pages, and figures that they poll: they say nothing about use. */
const QUIET =
  /^\/(?:healthz|metrics|assets\/.*|logs\/v1\/.*|[\w-]+\/(?:api\/v1\/query\w*|choices|complete|count|live|session|stats|tree))$/;
const GROUPS = ["", "Databases", "Messages", "Monitoring", "Hosting"];
const REQUESTS_EVERY_MS = 250;
const MAX_REQUESTS_AN_EVENT = 50;

/**
 * The service that shows the stack in a browser: an overview at `/`, and the pages of all services.
 *
 * Its page at `/` streams states, rates, latencies and requests over server-sent events
 * (`/events`); `/api/status` has the same as JSON once. {@linkcode Access} says who may use it.
 */
export function webConsole(options: WebConsoleOptions = {}): Service {
  return new WebConsole(CONSOLE, options);
}

interface Asset {
  readonly type: string;
  readonly text: string;
}

class WebConsole extends DefinedService<WebConsoleOptions> {
  readonly page: ConsolePage = overviewPage;
  #server: HttpServer | undefined;

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    const choice = {
      ...this.portChoice(),
      bodyBytes: MAX_PUSH_BYTES,
    };
    this.#server = await listenHttp(context, choice, createConsoleApp(context).fetch);
    const site = siteOf(CONSOLE, context, {}, [this.#server.addr.port]);
    return CONSOLE.endpoints({ ...site, consoleUrl: context.access?.publicUrl });
  }

  stats(): Record<string, number> {
    return httpStats(this.#server);
  }

  protected override async close(): Promise<void> {
    await this.#server?.close();
    this.#server = undefined;
  }
}

/**
 * The console as an application of its own, without a server: what {@linkcode webConsole} serves.
 *
 * @throws {TypeError} when two services have pages at one path.
 */
export function createConsoleApp(context: ServiceContext): App {
  const app = serviceApp(context, CONSOLE.name, {
    around: securityHeaders,
    isQuiet: (path) => QUIET.test(path),
    trafficOf: (path) =>
      context.services.find(({ page }) => page?.servesClients && path.startsWith(`${page.path}/`))
        ?.name,
    beforePassword: (open) => open.get("/healthz", (c) => answerHealth(c, context)),
  });
  const metrics = stackMetrics(context);
  app.get("/metrics", (c) => metrics.fetch(c.lazyReq));
  const console = new ConsoleFrame(app, context);
  const pages: ConsolePage[] = [];
  for (const { page } of context.services) {
    if (page !== undefined) pages.push(page);
  }
  // The overview leads whatever the order of services is.
  pages.sort((a, b) => Number(b.path === "/") - Number(a.path === "/"));
  for (const page of [...pages, profilerPage]) console.mount(page);
  app.get("/debug/pprof/*", (c) => servePprof(c.lazyReq));
  let connections = 0;
  app.get("/events", (c) => {
    if (connections >= MAX_LIVE_CONNECTIONS) {
      return c.text("Too many live connections\n", 503, { "retry-after": "5" });
    }
    return c.sse(async (stream) => {
      connections++;
      try {
        await streamStatus(stream, context);
      } finally {
        connections--;
      }
    });
  });
  app.get("/api/status", (c) => {
    c.header("cache-control", "no-store");
    return c.json(statusOf(context));
  });
  app.notFound((c) => console.renderNotFound(c));
  return app;
}

const securityHeaders: Middleware = async (c, next) => {
  await next();
  c.header("content-security-policy", CONTENT_POLICY, "default");
  c.header("x-content-type-options", "nosniff");
  // "no-referrer" would make browsers send forms with `Origin: null`.
  c.header("referrer-policy", "same-origin");
  c.header("cross-origin-opener-policy", "same-origin");
  c.header("cross-origin-resource-policy", "same-origin");
};

/** Says to load balancers whether to send requests here; why not is told on the console's page only. */
function answerHealth(c: Context, { health }: ServiceContext): Response {
  const { ok, services } = health?.() ?? { ok: true, services: [] };
  const states = services.map(({ name, state, problem }) => [
    name,
    state === "running" && problem !== undefined ? "failing" : state,
  ]);
  const body = { status: ok ? "ok" : "failing", services: Object.fromEntries(states) };
  return c.json(body, ok ? 200 : 503, { "cache-control": "no-store" });
}

/** Assets, layout and navigation, shared by all pages. */
class ConsoleFrame {
  readonly #app: App;
  readonly #context: ServiceContext;
  readonly #templates = new TemplateSet();
  readonly #assets = new Map<string, Asset>();
  readonly #shared: { readonly style: string; readonly script: string; readonly icon: string };
  readonly #pages: ConsolePage[] = [];

  constructor(app: App, context: ServiceContext) {
    this.#app = app;
    this.#context = context;
    this.#templates.add("layout", LAYOUT).add("not found", NOT_FOUND);
    this.#shared = {
      style: this.asset("console.css", STYLE),
      script: serveModule(this, "frame"),
      icon: this.asset("icon.svg", ICON),
    };
    app.get("/assets/:name", (c) => {
      const asset = this.#assets.get(c.path);
      if (asset === undefined) return this.renderNotFound(c);
      return c.body(asset.text, 200, {
        "content-type": asset.type,
        "cache-control": "public, max-age=31536000, immutable",
      });
    });
    app.get("/favicon.ico", (c) => c.redirect(this.#shared.icon));
  }

  /** Keeps a text as a file, and returns its URL, which has its hash in it. */
  asset(name: string, text: string): string {
    const url = assetUrl(name, text);
    this.#assets.set(url, { type: CONTENT_TYPES[name.split(".")[1]!]!, text });
    return url;
  }

  /** Adds a page to the routes and the navigation. */
  mount(page: ConsolePage): void {
    if (!/^\/[a-z0-9-]*$/.test(page.path)) {
      throw new TypeError(
        `Cannot mount page "${page.title}": "${page.path}" is not a valid path for it`,
      );
    }
    if (this.#pages.some(({ path }) => path === page.path)) {
      throw new TypeError(
        `Cannot mount page "${page.title}": there is one at ${page.path} already`,
      );
    }
    this.#pages.push(page);
    const template = `page ${page.path}`;
    const mount: ConsoleMount = {
      context: this.#context,
      ...pageRoutes(this.#app, page.path),
      template: (text) => {
        const frame =
          `{{extends "layout"}}{{define "content"}}{{template "${page.path}" .data}}{{end}}`;
        this.#templates.add(page.path, text).add(template, frame);
      },
      render: (c, data, options) =>
        this.#render(c, template, page.path, data, { title: page.title, ...options }),
      asset: (name, text) => this.asset(name, text),
    };
    page.mount(mount);
  }

  /** Answers 404 with a page. */
  renderNotFound(c: Context): Response {
    const data = { path: c.path.slice(0, 200) };
    return this.#render(c, "not found", "", data, { title: "Not found", status: 404 });
  }

  /** The pages of the services that run, by group. Demonstrations come last. */
  #navigation(current: string): Record<string, unknown>[] {
    const groups = new Map(GROUPS.map((title) => [title, [] as object[]]));
    const demos: object[] = [];
    for (const page of this.#pages) {
      const { path, title, icon, group = "" } = page;
      const service = this.#context.services.find((service) => service.page === page);
      const isCurrent = path === current;
      if (!isCurrent && path !== "/" && (service?.state ?? "running") !== "running") continue;
      const list = service?.isDemo ? demos : getOrInsert(groups, group, () => []);
      list.push({ path, title, icon, isCurrent });
    }
    return [...groups.set("Demonstrations", demos)].filter(([, pages]) => pages.length > 0)
      .map(([title, pages]) => ({ title, pages }));
  }

  /** The service of a page, if it is stopped and the console can start it. */
  #stoppedService(path: string): object | undefined {
    const { services, control } = this.#context;
    const service = services.find(({ page }) => page?.path === path);
    if (control === undefined || service === undefined || path === "/") return undefined;
    if (service.state !== "stopped" && service.state !== "failed") return undefined;
    return { name: service.name, title: service.title ?? service.name, path };
  }

  #render(
    c: Context,
    template: string,
    path: string,
    data: unknown,
    options: RenderOptions,
  ): Response {
    const html = this.#templates.render(template, {
      title: options.title,
      assets: this.#shared,
      styles: options.styles,
      scripts: options.scripts,
      isPosted: c.method === "POST",
      stopped: this.#stoppedService(path),
      navigation: this.#navigation(path),
      current: this.#pages.find((page) => page.path === path)?.title ?? "Pages",
      data,
    });
    return c.html(html, options.status ?? 200, { "cache-control": "no-cache" });
  }
}

function servicesOf(
  context: ServiceContext,
): { name: string; state: ServiceState; endpoints: readonly Endpoint[] }[] {
  return context.services.map(({ name, state, endpoints }) => ({
    name,
    state,
    endpoints: endpoints.map((endpoint) => shownEndpoint(context, endpoint)),
  }));
}

/** Everything that a page needs to draw itself. */
function statusOf(context: ServiceContext): Record<string, unknown> {
  const { metrics } = context;
  return {
    uptimeSeconds: metrics.uptimeSeconds,
    windowSeconds: metrics.windowSeconds,
    services: servicesOf(context),
    summary: metrics.summary(),
    series: metrics.series(),
    recent: metrics.recent().slice(-MAX_REQUESTS_AN_EVENT),
  };
}

/**
 * Sends a snapshot, then each second its figures, and requests four times a second, until the
 * client leaves or the stack stops.
 */
async function streamStatus(stream: SseStream, context: ServiceContext): Promise<void> {
  const { metrics } = context;
  const signal = AbortSignal.any([stream.signal, context.signal]);
  let sequence = metrics.sequence;
  await stream.send({ event: "snapshot", data: statusOf(context), retryMs: 1_000 });
  let second = metrics.uptimeSeconds;
  for (;;) {
    await sleep(REQUESTS_EVERY_MS, { signal });
    if (signal.aborted) break;
    const requests = metrics.recent(sequence);
    if (requests.length > 0) {
      const skipped = metrics.sequence - sequence -
        Math.min(requests.length, MAX_REQUESTS_AN_EVENT);
      sequence = metrics.sequence;
      const shown = requests.slice(-MAX_REQUESTS_AN_EVENT);
      await stream.send({ event: "requests", data: { requests: shown, skipped } });
    }
    const current = metrics.uptimeSeconds;
    // Seconds that a slow client missed come one by one, so that its charts keep their time.
    second = Math.max(second, current - metrics.windowSeconds);
    for (; second < current; second++) {
      const [point] = metrics.series(current - second);
      if (point === undefined) continue;
      await stream.send({
        event: "second",
        data: {
          point,
          uptimeSeconds: current,
          services: servicesOf(context),
          summary: metrics.summary(),
        },
      });
    }
  }
}
