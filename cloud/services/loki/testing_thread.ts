/** The thread of `startLogs()`. */
import { createHandler, type LogLine, LogStore } from "../../../kv/logs/mod.ts";
import { upgradeWebSocket } from "../../../web/websocket/mod.ts";
import { httpDriver } from "../../testing/http_driver.ts";
import { runThread } from "../../testing/thread.ts";
import { LOKI } from "./definition.ts";

/** Loki's queries are the only reads that may be posted. */
const QUERY_PATH = /^\/loki\/api\/v1\/(?!push)/;

async function capture(store: LogStore): Promise<LogLine[]> {
  const lines: LogLine[] = [];
  for await (const events of store.search()) {
    for (const event of events) if (event.type === "line") lines.push(event);
  }
  return lines;
}

const driver = httpDriver<LogLine>({
  limits: { requestLineBytes: 128 * 1024 },
  async open(lines, clock) {
    // A test sees its refused writes in the responses. A copy must not count as a flood.
    const limits = { maxSourceBytesPerSecond: Infinity };
    const store = await LogStore.open(undefined, { clock, limits, log: () => {} });
    for (const { labels, line, timeMs, fields = {} } of lines) {
      await store.write(labels, [{ line, time: timeMs, metadata: fields }]);
    }
    const handler = createHandler(store, { admin: true, upgrade: upgradeWebSocket });
    const close = async () => {
      await handler.close();
      await store.close();
    };
    return { handler, capture: () => capture(store), close };
  },
  refusal({ method, url }) {
    const isWrite = /^P/.test(method) && !QUERY_PATH.test(new URL(url).pathname);
    return isWrite ? new Response("the disk is full\n", { status: 503 }) : undefined;
  },
});
await runThread(LOKI, driver);
