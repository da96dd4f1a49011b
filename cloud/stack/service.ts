/**
 * What the stack is made of, and how a module joins it.
 *
 * ## A service
 *
 * A {@linkcode Service} is an object with a name, `start`, `stop`, `state` and `endpoints`; nothing
 * has to be inherited. One of this package also has a definition; see `cloud/stack/definition.ts`.
 *
 * ## A page of the console
 *
 * A page is a file in the service's folder that exports a {@linkcode ConsolePage}, and the service
 * that it belongs to names it as its `page`. It shares the console's layout, navigation, styles and
 * live connection:
 *
 * ```ts ignore
 * // cloud/services/clock/page.ts
 * import type { ConsolePage } from "../../stack/service.ts";
 *
 * export const clockPage: ConsolePage = {
 *   path: "/clock",
 *   title: "Clock",
 *   mount(console) {
 *     // A template has the shared layout around it; actions are escaped for where they stand.
 *     console.template(`<section class="panel"><h2>{{.now}}</h2></section>`);
 *     console.get("/", (c) => console.render(c, { now: new Date() }));
 *     console.get("/now", (c) => c.json({ now: Date.now() }));
 *   },
 * };
 * ```
 *
 * The console's content security policy allows scripts and styles from its own origin only: a page
 * that needs some hands their text to `console.asset("clock.js", text)`, which returns the URL.
 * Layout classes are listed at the top of `cloud/console/style.ts`.
 *
 * @module
 */
import type { Context, RouteHandler } from "../../web/context.ts";
import type { MetricSnapshot } from "../../web/telemetry/metric_types.ts";
import type { Access } from "./access.ts";
import type { LogEntry } from "./log.ts";
import type { RequestMetrics } from "./metrics.ts";
import type { PortMemory } from "./ports.ts";

/** Where a service is in its life. */
export type ServiceState = "stopped" | "starting" | "running" | "stopping" | "failed";

/** A way to reach a service. */
export interface Endpoint {
  /** What it is: `"HTTP"`, `"Redis protocol"`. */
  readonly label: string;
  /** Its address: `http://127.0.0.1:8001/`. */
  readonly url: string;
  /** The address with the user, and with the password unless that is a secret, if clients need them. */
  readonly loginUrl?: string;
  /** A command line that talks to it. */
  readonly command?: string;
  /** A short hint on its use, if there is no command line. */
  readonly hint?: string;
  /** Whether short lists leave it out. */
  readonly isDetail?: boolean;
}

/** The context that a service receives when it starts. */
export interface ServiceContext {
  /** Address to listen on. */
  readonly hostname: string;
  /** Folder for everything that is kept; each service takes a folder of its own in it. */
  readonly dataDir: string;
  /** Folder for the service's named snapshots; by default `snapshots/NAME` in `dataDir`. */
  readonly snapshotDir?: string;
  /**
   * The data that its snapshots belong to, if `snapshotDir` also has those of other data.
   *
   * @ignore
   */
  readonly snapshotScope?: {
    /** The folder whose bin takes deleted snapshots; by default `dataDir`. */
    readonly root: string;
    readonly project?: string | undefined;
    /** A snapshot belongs to the data with which it shares one of these texts. The first is shown. */
    readonly marks?: readonly string[] | undefined;
    /** The other projects in `root` whose snapshots a list names. */
    readonly formerProjects?: readonly string[] | undefined;
  } | undefined;
  /** Aborted when the stack begins to stop. */
  readonly signal: AbortSignal;
  /** All services of the stack, in the order in which they start. */
  readonly services: readonly Service[];
  /** Where HTTP services report their requests to. */
  readonly metrics: RequestMetrics;
  /**
   * Who may talk to a service. One that serves HTTP puts its middleware around all routes, one with a
   * protocol of its own asks for its password.
   */
  readonly access?: Access;
  /** Ports that the services had before; {@linkcode PortMemory.claim} chooses one. */
  readonly ports?: PortMemory;
  /** Takes an entry for the log. */
  readonly record?: (entry: LogEntry) => void;
  /**
   * Takes whole lines that the original server would write to standard error. Only a container has it, and they
   * go to that container's log alone.
   */
  readonly print?: (text: string) => void;
  /** Hears that a client has shut the server down. Only a container has it, which then may exit. */
  readonly onShutdown?: () => void;
  /** Hears that a snapshot has replaced the server's data, and perhaps its login. */
  readonly onRestore?: () => void;
  /**
   * Is given the path of Redis' snapshot at the start, and whenever the server may have written it. Only a
   * container has it, which shows the file at its data path.
   */
  readonly followSnapshot?: ((path: string) => void) | undefined;
  /**
   * Hands each entry of the log to a function, until the result is disposed of. It begins with the first
   * 1,000 entries that nobody has followed, such as those of services that started earlier.
   */
  readonly followLog?: (follow: (entry: LogEntry) => void) => Disposable;
  /** Whether the stack can do its work. */
  readonly health?: () => HealthReport;
  /** Stops a service by its name until it is started again this way, or starts it. */
  readonly control?: (name: string, action: "start" | "stop") => Promise<void>;
  /** Collects the figures of `/metrics`, but for those whose `stats()` have a cost. */
  readonly collectMetrics?: () => Promise<MetricSnapshot[]>;
  /** Memory that this service may fill with what it keeps, by its {@linkcode Service.memoryShare}. */
  readonly memoryBytes?: number;
  /** Whether somebody has chosen that memory, so that it overrides what the service has kept. */
  readonly isMemoryChosen?: boolean;
  /** How long all services together may take to stop, in milliseconds. */
  readonly stopTimeoutMs?: number;
  /** Tells the operator something, in one line. */
  readonly log: (line: string) => void;
}

/** The result of {@linkcode ServiceContext.health}. */
export interface HealthReport {
  /** Whether every service runs and can do its work. */
  readonly ok: boolean;
  /** The services, in the order in which they start. */
  readonly services: readonly ServiceHealth[];
}

/** One service of a {@linkcode HealthReport}. */
export interface ServiceHealth {
  /** The service's name. */
  readonly name: string;
  /** Where it is in its life. */
  readonly state: ServiceState;
  /** Why it cannot do its work, if it cannot. */
  readonly problem?: string;
}

/**
 * A part of the stack.
 *
 * The stack watches `state`: a service that is `"failed"` is started again, after a second at first and
 * half a minute at last. What is optional here is used where it is there.
 *
 * An HTTP service that is built on `serviceApp()` inherits the stack's password, checks of names
 * and origins, request ids, log and metrics. A service with another protocol must ask for
 * `context.access.password`, and must end a connection that begins with `POST` or `Host:`, so that
 * web pages cannot reach it. `context.ports.claim()` gives it a port that the data folder keeps.
 */
export interface Service {
  /** A short name, unique in the stack. Its folder, JSON and metrics have it. */
  readonly name: string;
  /** Its name in commands, messages and the log, such as `"postgres"` for `"sql"`; `name` unless given. */
  readonly displayName?: string;
  /** The name that people know it by, such as `"PostgreSQL"`; `name` unless given. */
  readonly title?: string;
  /** Whether it only demonstrates a module. Such services are shown apart from the others. */
  readonly isDemo?: boolean;
  /** One sentence: what it is for. */
  readonly description: string;
  /** Where it is in its life. Kept by the service; `"failed"` is for one that died by itself. */
  readonly state: ServiceState;
  /** How it is reached; empty unless it runs. */
  readonly endpoints: readonly Endpoint[];
  /** Its page in the console. */
  readonly page?: ConsolePage;
  /**
   * Starts, and resolves when it can be used. When it rejects it holds nothing: no port, no file.
   */
  start(context: ServiceContext): Promise<void>;
  /**
   * Finishes what runs, lets go of everything, and resolves. `signal` is aborted at the deadline:
   * from then on what still runs is to be cut off. Stopping what does not run does nothing.
   */
  stop(signal: AbortSignal): Promise<void>;
  /** How much of the stack's memory it needs for what it keeps, in relation to the others' shares. */
  readonly memoryShare?: number;
  /** Resolves when the service can do its work, rejects with the reason otherwise. Called often. */
  check?(): Promise<void>;
  /**
   * Figures of this moment, by names like `connections`, for `/metrics`. One whose name ends in
   * `_refused` counts what a limit has turned away: the log tells when it grows. That frequent look
   * passes `"limits"`, so that figures with a cost can be left out.
   */
  stats?(
    purpose?: "limits",
  ): Readonly<Record<string, number>> | Promise<Readonly<Record<string, number>>>;
  /**
   * Writes all that the service keeps, as it is at one moment, into a folder that is empty: in the form
   * in which `start` finds it in the data folder. Work goes on meanwhile. A copy for a `"fork"`, which
   * starts at once, may also have state that a restart loses.
   */
  backup?(folder: string, purpose?: "fork"): Promise<void>;
  /** Reads all that the service keeps; rejects when something is damaged. */
  verify?(): Promise<void>;
  /** Whether its clients need a secret at present. A console without a password then takes one. */
  needsLogin?(): Promise<boolean>;
}

/** A page of the console. */
export interface ConsolePage {
  /** Where it is: a slash and a name, `"/files"`. */
  readonly path: string;
  /** What the navigation calls it. */
  readonly title: string;
  /** The heading under which the navigation lists it, such as `"Databases"`. */
  readonly group?: string;
  /** Its sign in the navigation: an SVG path in a box of 24 by 24, drawn as a line. */
  readonly icon?: string;
  /** Whether the requests below its path are those of clients, as Git's are, and count as traffic. */
  readonly servesClients?: boolean;
  /** Registers its template, assets and routes. Called once for each start of the console. */
  mount(console: ConsoleMount): void;
}

/** The console as a page sees it. */
export interface ConsoleMount {
  /** What the stack runs on. */
  readonly context: ServiceContext;
  /** Where the page is. It is not the page's own path if a second server of its kind has it. */
  readonly path: string;
  /** Registers a GET route below the page's path: `"/"` is the page itself. */
  get(pattern: string, handler: RouteHandler): void;
  /**
   * Registers a POST route below the page's path. Requests of other origins are refused, and bodies of
   * more than `maxBodyBytes`, which is 262,144 by default.
   */
  post(pattern: string, handler: RouteHandler, options?: { maxBodyBytes?: number }): void;
  /**
   * Registers a route for every method below the page's path, for a protocol of its own: the handler
   * gets the request as it came, without a limit on its body. Requests of other origins are refused.
   */
  handle(
    pattern: string,
    handler: (request: Request, c: Context) => Response | Promise<Response>,
  ): void;
  /** Sets the page's template: what stands inside the shared layout. */
  template(text: string): void;
  /** Answers with the template run on `data`, in the layout. */
  render(c: Context, data: unknown, options?: RenderOptions): Response;
  /**
   * Serves a text of the page's own as a file, and returns its URL. It may be kept by browsers for
   * ever: the URL changes with the text.
   */
  asset(name: string, text: string): string;
}

/** Options of {@linkcode ConsoleMount.render}. */
export interface RenderOptions {
  /** Status of the answer; 200 unless given. */
  readonly status?: number;
  /** Title of the document; the page's unless given. */
  readonly title?: string;
  /** URLs of scripts, from {@linkcode ConsoleMount.asset}; loaded as modules. */
  readonly scripts?: readonly string[];
  /** URLs of style sheets, from {@linkcode ConsoleMount.asset}. */
  readonly styles?: readonly string[];
}
