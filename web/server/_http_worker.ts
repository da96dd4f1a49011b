/** One thread of a server: loads the module with the handler, and listens beside the others. */
import { messageOf } from "../../_internal/message_of.ts";
import { ListenError } from "../../_internal/net/listen_error.ts";
import { listen, type Listener } from "../../_internal/net/listen.ts";
import { describeError } from "../../_internal/log_text.ts";
import type { LogEntry } from "../../_internal/log.ts";
import type { Handler } from "../handler.ts";
import type { WorkerMessage } from "./http_workers.ts";
import { HttpHost } from "./http_host.ts";
import { linesWritten } from "../../_internal/line_writer.ts";
import { setWorkerData } from "./worker_data.ts";

/** The thread's end of the channel, which the types of the main thread lack. */
const channel = globalThis as unknown as {
  postMessage(message: WorkerMessage): void;
  onmessage: ((event: MessageEvent<WorkerMessage>) => void) | null;
};

let host: HttpHost | undefined;
let listener: Listener | undefined;

function forward(entry: LogEntry): void {
  try {
    channel.postMessage({ type: "log", entry });
  } catch {
    // Anything can be thrown, but not everything can be cloned.
    channel.postMessage({ type: "log", entry: { ...entry, error: describeError(entry.error) } });
  }
}

async function start(message: WorkerMessage & { type: "start" }): Promise<void> {
  const { module, port, hasLog, options: { hostname, tls, workerData, ...options } } = message;
  setWorkerData(workerData);
  const { default: handler } = await import(module) as {
    default?: Handler | { fetch: Handler };
  };
  if (handler === undefined) throw new TypeError("it has no default export with a fetch()");
  host = new HttpHost({ ...options, ...hasLog && { log: forward } }, handler);
  // The system spreads the connections over the threads.
  const place = { ...host.listenOptions, hostname, port, tls, reusePort: true };
  listener = await listen(place, (connection) => void host!.serve(connection));
  channel.postMessage({ type: "ready", port: listener.port });
}

async function shutdown(): Promise<void> {
  await Promise.all([listener?.close(), host?.shutdown()]);
  await linesWritten();
  channel.postMessage({ type: "finished" });
}

channel.onmessage = ({ data }) => {
  if (data.type === "start") {
    start(data).catch((error: unknown) => {
      const reason = error instanceof ListenError ? error.cause : error;
      const code = reason === error ? undefined : (reason as { code?: string }).code;
      const message = messageOf(reason);
      channel.postMessage({ type: "failed", code, message });
    });
  } else if (data.type === "stats" && host !== undefined) {
    channel.postMessage({ type: "stats", stats: host.stats() });
  } else if (data.type === "shutdown") {
    shutdown();
  }
};
