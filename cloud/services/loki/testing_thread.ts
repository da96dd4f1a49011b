/** The thread of `startLogs()`. */
import type { Duplex } from "node:stream";
import { dialSocket } from "../../../_internal/net/dial.ts";
import type { Clock } from "../../../_internal/time.ts";
import { createHandler, type LogHandler, type LogLine, LogStore } from "../../../kv/logs/mod.ts";
import { type HttpServer, serve } from "../../../web/server/mod.ts";
import { upgradeWebSocket } from "../../../web/websocket/mod.ts";
import type { Backend } from "../../testing/backend.ts";
import { HOSTNAME } from "../../testing/control.ts";
import { runThread } from "../../testing/thread.ts";
import { LOKI } from "./definition.ts";

/** Loki's queries are the only reads that may be posted. */
const QUERY_PATH = /^\/loki\/api\/v1\/(?!push)/;

/** The HTTP server outlives each store, so that a reset closes no connection. */
class LogsBackend implements Backend<LogLine[]> {
  readonly #clock: Clock;
  readonly #server: HttpServer;
  #open: { store: LogStore; handler: LogHandler } | undefined;
  #isReadOnly = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    // The handler has its own limit on bodies.
    const limits = { bodyBytes: Infinity, requestLineBytes: 128 * 1024 };
    this.#server = serve({ port: 0, hostname: HOSTNAME, limits }, (request, info) => {
      const isRefused = this.#isReadOnly && /^P/.test(request.method) &&
        !QUERY_PATH.test(new URL(request.url).pathname);
      return isRefused
        ? new Response("the disk is full\n", { status: 503 })
        : this.#open!.handler(request, info);
    });
  }

  connect(): Promise<Duplex> {
    return dialSocket({ hostname: HOSTNAME, port: this.#server.port });
  }

  async capture(): Promise<LogLine[]> {
    const lines: LogLine[] = [];
    for await (const events of this.#open!.store.search()) {
      for (const event of events) if (event.type === "line") lines.push(event);
    }
    return lines;
  }

  async restore(lines: LogLine[]): Promise<void> {
    // A test sees its refused writes in the responses. A copy must not count as a flood.
    const limits = { maxSourceBytesPerSecond: Infinity };
    const store = await LogStore.open(undefined, { clock: this.#clock, limits, log: () => {} });
    for (const { labels, line, timeMs, fields = {} } of lines) {
      await store.write(labels, [{ line, time: timeMs, metadata: fields }]);
    }
    const handler = createHandler(store, { admin: true, upgrade: upgradeWebSocket });
    await this.#replace({ store, handler });
  }

  async #replace(next?: { store: LogStore; handler: LogHandler }): Promise<void> {
    const before = this.#open;
    this.#open = next ?? before;
    await before?.handler.close();
    await before?.store.close();
  }

  setReadOnly(isReadOnly: boolean): Promise<void> {
    this.#isReadOnly = isReadOnly;
    return Promise.resolve();
  }

  async close(): Promise<void> {
    await Promise.all([this.#replace(), this.#server.shutdown()]);
  }
}

await runThread<LogLine[]>(LOKI, {
  initialData: () => Promise.resolve([]),
  async start(data, clock) {
    const backend = new LogsBackend(clock);
    await backend.restore(data);
    return backend;
  },
});
