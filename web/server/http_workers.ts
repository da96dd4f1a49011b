import { reportCallback } from "../failures/callbacks.ts";
import { callSafely } from "../../_internal/call_safely.ts";
import { checkServerTls } from "../../_internal/net/server_tls.ts";
import { urlOf } from "../../_internal/net/address.ts";
import { whole } from "../_options.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { isDeno } from "../../_internal/runtime.ts";
import { ListenError } from "../../_internal/net/listen_error.ts";
import { hostAddressFor, takeHostAddress, unusableAddress } from "./_host_address.ts";
import { completeLimits } from "./http_host.ts";
import { type Log, type LogEntry, logEntry } from "../../_internal/log.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import type { HttpServerStats, ServeOptions, TlsOptions } from "./http1.ts";
import { describeError, formatTime } from "../../_internal/log_text.ts";

const RULES: OptionRules<ServeWorkersOptions> = {
  port: "port",
  hostname: "string",
  signal: "signal",
  limits: "object",
  shutdownTimeoutMs: "nonNegative",
  handlerGraceMs: "nonNegative",
  trustedProxies: "array",
  forwardedHeaders: "strings",
  log: "log",
  signals: "boolean",
  fixedAddress: "boolean",
  onListen: "function",
  workers: whole(1),
  tls: "object",
  workerData: "any",
};

/**
 * Options of `serve({ workers })`.
 *
 * @category Server
 */
export interface ServeWorkersOptions extends
  Pick<
    ServeOptions,
    | "port"
    | "fixedAddress"
    | "hostname"
    | "signal"
    | "limits"
    | "shutdownTimeoutMs"
    | "handlerGraceMs"
    | "trustedProxies"
    | "forwardedHeaders"
    | "log"
    | "signals"
    | "onListen"
  > {
  /**
   * How many threads serve.
   *
   * @default {the number of processor cores}
   */
  workers?: number;
  /** Serves HTTPS instead of HTTP. @default {no TLS} */
  tls?: TlsOptions;
  /**
   * Cloned for each thread, which reads it by {@linkcode workerData}; a `SharedArrayBuffer` is
   * shared.
   *
   * @default {none}
   */
  workerData?: unknown;
}

/** The messages to and from a worker thread. */
export type WorkerMessage =
  | {
    type: "start";
    module: string;
    port: number;
    hasLog: boolean;
    options: Pick<
      ServeWorkersOptions,
      | "hostname"
      | "limits"
      | "shutdownTimeoutMs"
      | "handlerGraceMs"
      | "trustedProxies"
      | "forwardedHeaders"
      | "tls"
      | "workerData"
    >;
  }
  | { type: "ready"; port: number }
  | { type: "failed"; code: string | undefined; message: string }
  | { type: "stats"; stats: HttpServerStats }
  | { type: "log"; entry: LogEntry }
  | { type: "shutdown" }
  | { type: "finished" };

/** One thread, as the others' server holds it. */
class Thread {
  readonly worker: Worker;
  readonly finished: Promise<void>;
  /** Called when the thread has died of an error. */
  onCrash: (error: string) => void = () => {};
  readonly #done = Promise.withResolvers<void>();
  #waiting: PromiseWithResolvers<WorkerMessage> | undefined;

  constructor(log: Log | undefined) {
    if (!isDeno()) {
      throw new TypeError("Cannot use serve({ workers }): it needs Deno");
    }
    const url = new URL("./_http_worker.ts", import.meta.url);
    this.worker = new Worker(url, { type: "module", name: "groundwork http" });
    this.finished = this.#done.promise;
    this.worker.onmessage = ({ data }: MessageEvent<WorkerMessage>) => {
      if (data.type === "finished") this.#end();
      else if (data.type === "log") log?.(data.entry);
      else this.#waiting?.resolve(data);
    };
    this.worker.onerror = (event) => {
      event.preventDefault();
      this.#waiting?.reject(new Error(event.message));
      this.#end();
      this.onCrash(event.message);
    };
  }

  #end(): void {
    this.worker.terminate();
    this.#done.resolve();
  }

  /** Sends a message and waits for the next one that comes. */
  async ask(message: WorkerMessage): Promise<WorkerMessage> {
    while (this.#waiting !== undefined) await this.#waiting.promise.catch(() => {});
    this.#waiting = Promise.withResolvers();
    try {
      this.worker.postMessage(message);
      return await this.#waiting.promise;
    } finally {
      this.#waiting = undefined;
    }
  }

  stop(): void {
    this.worker.postMessage({ type: "shutdown" } satisfies WorkerMessage);
  }
}

/**
 * A running server on several threads; see `serve({ workers })`.
 *
 * @example
 * ```ts
 * import { HttpWorkers, serve } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = `
 *   import { workerData } from "${import.meta.resolve("@groundwork/std/web")}";
 *   export default () => new Response(workerData());`;
 * const module = `data:text/javascript,${encodeURIComponent(app)}`;
 *
 * await using server: HttpWorkers = await serve(
 *   { port: 0, workers: 1, workerData: "hello" },
 *   module,
 * );
 * assertEquals(await (await fetch(server.url)).text(), "hello");
 * ```
 *
 * @category Server
 */
export class HttpWorkers implements AsyncDisposable {
  /** The address that all threads listen on. */
  readonly addr: Deno.NetAddr;
  /** The IP address or name that they listen on. */
  readonly hostname: string;
  /** The port. */
  readonly port: number;
  /** The address on this machine, such as `http://127.0.0.1:8000`. */
  readonly url: string;
  /** Resolves when the last thread has ended after a shutdown. */
  readonly finished: Promise<void>;
  readonly #threads: Set<Thread>;
  readonly #start: () => Promise<Thread>;
  readonly #log: Log | undefined;
  readonly #done = Promise.withResolvers<void>();
  #isStopping = false;

  /** Made by `serve({ workers })`. */
  constructor(
    addr: Deno.NetAddr,
    threads: readonly { worker: Worker }[],
    start: () => Promise<{ worker: Worker }>,
    secure: boolean,
    log?: Log,
  ) {
    this.addr = addr;
    this.finished = this.#done.promise;
    this.#threads = new Set(threads as Thread[]);
    this.#start = start as () => Promise<Thread>;
    this.#log = log;
    this.hostname = addr.hostname;
    this.port = addr.port;
    this.url = urlOf(secure ? "https" : "http", addr);
    for (const thread of this.#threads) this.#watch(thread);
  }

  #report(message: string, error: unknown): void {
    const entry = logEntry("error", message, { error });
    if (this.#log !== undefined) this.#log(entry);
    else console.error(`[${formatTime(entry.time)}] Error: ${message}: ${describeError(error)}`);
  }

  /** A thread that dies takes its connections along, and is replaced. */
  #watch(thread: Thread): void {
    thread.onCrash = (error) => this.#report("a thread has died", error);
    thread.finished.then(async () => {
      this.#threads.delete(thread);
      if (this.#isStopping) {
        if (this.#threads.size === 0) this.#done.resolve();
        return;
      }
      try {
        const next = await this.#start();
        this.#threads.add(next);
        this.#watch(next);
        if (this.#isStopping) next.stop();
      } catch (error) {
        this.#report("a thread cannot be replaced", error);
      }
    });
  }

  /** Counts of all threads together. */
  async stats(): Promise<HttpServerStats> {
    const total: HttpServerStats = { connections: 0, active: 0, requests: 0, refused: 0 };
    const empty: HttpServerStats = { ...total };
    for (const thread of this.#threads) {
      const message = await thread.ask({ type: "stats", stats: empty });
      if (message.type !== "stats") continue;
      for (const name of Object.keys(total) as (keyof HttpServerStats)[]) {
        total[name] += message.stats[name];
      }
    }
    return total;
  }

  /** Shuts all threads down gracefully; see the method of `HttpServer`. */
  async close(): Promise<void> {
    if (!this.#isStopping) {
      this.#isStopping = true;
      for (const thread of this.#threads) thread.stop();
      if (this.#threads.size === 0) this.#done.resolve();
    }
    await this.finished;
  }

  /** Shuts down. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/**
 * Starts the threads, which share one port.
 *
 * @throws {Error} If the module cannot be loaded, or with a `ListenError` as its cause.
 */
export async function startWorkers(
  options: ServeWorkersOptions,
  module: string | URL,
): Promise<HttpWorkers> {
  options = checkOptions("serve({ workers })", options, RULES);
  const hosted = hostAddressFor(options);
  if (hosted !== undefined) {
    if (hosted.isDuplicate || "path" in hosted.place) throw unusableAddress("serve({ workers })");
    options = { ...options, ...hosted.place };
    takeHostAddress();
  }

  const { workers = navigator.hardwareConcurrency, hostname = "127.0.0.1" } = options;
  let { port = 8_000 } = options;
  const { shutdownTimeoutMs, handlerGraceMs, trustedProxies, forwardedHeaders, workerData } =
    options;
  const limits = completeLimits(options.limits);
  const tls = options.tls && checkServerTls("serve({ tls })", options.tls);
  const given = Object.fromEntries(
    Object.entries({
      hostname,
      limits,
      shutdownTimeoutMs,
      handlerGraceMs,
      trustedProxies,
      forwardedHeaders,
      tls,
      workerData,
    })
      .filter(([, value]) => value !== undefined),
  );
  const start = async (): Promise<Thread> => {
    const thread = new Thread(options.log);
    const message: WorkerMessage = {
      type: "start",
      module: String(module),
      port,
      hasLog: options.log !== undefined,
      options: given,
    };
    const answer = await thread.ask(message);
    if (answer.type === "ready") {
      port = answer.port;
      return thread;
    }
    thread.worker.terminate();
    const text = answer.type === "failed" ? answer.message : "no answer";
    const code = answer.type === "failed" ? answer.code : undefined;
    const cause = code && new ListenError(hostname, port, Object.assign(new Error(text), { code }));
    throw new Error(
      `Cannot serve "${module}" on ${hostname}:${port}: ${text}`,
      cause ? { cause } : {},
    );
  };
  // The first one chooses the port.
  const threads = [await start()];
  try {
    threads.push(...await Promise.all(Array.from({ length: workers - 1 }, start)));
  } catch (error) {
    for (const thread of threads) thread.worker.terminate();
    throw error;
  }
  const addr: Deno.NetAddr = { transport: "tcp", hostname, port };
  const server = new HttpWorkers(addr, threads, start, tls !== undefined, options.log);
  const stop = (): void => void server.close();
  const signals = options.signals ? onStopSignal(stop) : undefined;
  if (options.signal?.aborted) stop();
  else options.signal?.addEventListener("abort", stop, { once: true });
  server.finished.then(() => {
    signals?.[Symbol.dispose]();
    options.signal?.removeEventListener("abort", stop);
  });
  callSafely(() => options.onListen?.(addr), reportCallback("onListen"));
  return server;
}
