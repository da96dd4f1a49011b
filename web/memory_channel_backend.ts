import type { Append, Appended, ChannelLog } from "../_internal/channels/channel_log.ts";
import { sequenceOf } from "../_internal/channels/channel_log.ts";
import {
  BACKEND_RULES,
  DEFAULT_TTL_MS,
  LogChannelBackend,
} from "../_internal/channels/log_backend.ts";
import type { ChannelBackendOptions, ChannelEntry } from "../_internal/channels/types.ts";
import { checkOptions } from "../_internal/options.ts";
import { callerClock } from "../_internal/time.ts";

class MemoryLog implements ChannelLog {
  onAppend: (channel: string) => void = () => {};
  /** The one that expires first comes first. */
  readonly #logs = new Map<string, { entries: ChannelEntry[]; expiresMs: number }>();
  readonly #ttlMs: number;

  constructor(ttlMs: number) {
    this.#ttlMs = ttlMs;
  }

  append(channel: string, { texts, token, keep, earlierId }: Append): Promise<Appended> {
    const entries = this.#entriesOf(channel);
    const hasEarlier = entries.findLast(({ id }) => id === earlierId) !== undefined;
    let sequence = sequenceOf(entries.at(-1)?.id ?? "0");
    for (const payload of texts) entries.push({ id: `${++sequence}-${token}`, payload });
    entries.splice(0, entries.length - keep);

    this.#logs.delete(channel);
    this.#logs.set(channel, { entries, expiresMs: callerClock.monotonic() + this.#ttlMs });
    this.onAppend(channel);
    return Promise.resolve({ sequence, hasEarlier });
  }

  read(channel: string, fromId: string): Promise<ChannelEntry[]> {
    const entries = this.#entriesOf(channel);
    // An id that is missing gives -1, and so the newest entry.
    return Promise.resolve(entries.slice(entries.findLastIndex(({ id }) => id === fromId)));
  }

  close(): Promise<void> {
    this.#logs.clear();
    return Promise.resolve();
  }

  #entriesOf(channel: string): ChannelEntry[] {
    for (const [name, { expiresMs }] of this.#logs) {
      if (expiresMs > callerClock.monotonic()) break;
      this.#logs.delete(name);
    }
    return this.#logs.get(channel)?.entries ?? [];
  }
}

/**
 * A backend of channels for a single process, and for tests. Clients get the same ids, replays and
 * notices of gaps as with Redis or PostgreSQL. A restart is a gap.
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
    const log = new MemoryLog(options.ttlMs ?? DEFAULT_TTL_MS);
    super(log, {});
    log.onAppend = (channel) => this.onAppend(channel);
  }
}
