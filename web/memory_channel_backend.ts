import { BACKEND_RULES, LogChannelBackend } from "../_internal/channels/log_backend.ts";
import { MemoryLog } from "../_internal/channels/memory_log.ts";
import type { ChannelBackendOptions } from "../_internal/channels/types.ts";
import { checkOptions } from "../_internal/options.ts";

/**
 * A backend of channels for a single process, and for tests. Clients get the same ids, replays and
 * notices of gaps as with Redis or PostgreSQL. A restart is a gap. The histories of all its channels
 * take up to 64 MiB, beyond which the oldest are dropped.
 *
 * @example
 * ```ts
 * import { App, EventChannel, MemoryChannelBackend } from "@groundwork/std/web";
 * import { assertStringIncludes } from "@std/assert";
 *
 * await using backend = new MemoryChannelBackend();
 * const news = new EventChannel({ backend, name: "news" });
 * const app = new App().get("/news", (c) => c.sse((stream) => news.sendTo(stream)));
 *
 * const { body } = await app.request("/news", { headers: { "last-event-id": "7-1234" } });
 * const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
 * assertStringIncludes((await reader.read()).value!, "event: gap\n");
 * await reader.cancel();
 * ```
 *
 * @category Streams and events
 */
export class MemoryChannelBackend extends LogChannelBackend {
  /** Makes a backend whose channels are all empty. */
  constructor(options: Pick<ChannelBackendOptions, "ttlMs"> = {}) {
    options = checkOptions("MemoryChannelBackend", options, { ttlMs: BACKEND_RULES.ttlMs });
    const log = new MemoryLog();
    super(log, options);
    log.isWatched = (channel) => this.isWatched(channel);
  }
}

let defaultBackend: MemoryChannelBackend | undefined;
let privateNames = 0;

/** Returns the backend of the channels that were given none, and a name there that no other has. */
export function privateChannel(): { backend: MemoryChannelBackend; name: string } {
  return { backend: defaultBackend ??= new MemoryChannelBackend(), name: String(privateNames++) };
}
