import { jsonText } from "./response/json_text.ts";
import { callerClock, type Timer } from "../_internal/time.ts";
import { checkOptions, type OptionRules } from "../_internal/options.ts";
import {
  bodyFrom,
  type BodyOwner,
  type BodyWriter,
  forEachUntilAborted,
} from "./response/body_writer.ts";

const RULES: OptionRules<SseOptions> = { keepAliveMs: "number" };

/**
 * One server-sent event (WHATWG HTML, section 9.2).
 *
 * @category Streams and events
 */
export interface SseEvent {
  /**
   * The payload: text as it is (each of its lines becomes a `data` field), all else as JSON. An event
   * that has a type and no payload is received with an empty one.
   */
  data?: unknown;
  /** The event's type; the browser's default is `message`. */
  event?: string;
  /** The id that a client sends back as `Last-Event-ID` when it connects again. */
  id?: string;
  /** How long a client waits before it connects again, in milliseconds. */
  retryMs?: number;
}

/**
 * Options of {@linkcode Context.sse}.
 *
 * @category Streams and events
 */
export interface SseOptions {
  /**
   * How long the stream may be silent before a comment keeps it open, in milliseconds; 0 for never.
   *
   * @default {15000}
   */
  keepAliveMs?: number;
}

const LINE_BREAK = /\r\n|\r|\n/;

/**
 * Formats an event as `text/event-stream`.
 *
 * @throws {TypeError} If the type or the id has a line break or a NUL in it, the payload has no JSON
 * form, or the retry time is not a whole number of milliseconds.
 */
export function formatSseEvent(event: SseEvent): string {
  let text = "";
  if (event.event !== undefined) text += `event: ${checkField("type", event.event)}\n`;
  if (event.id !== undefined) text += `id: ${checkField("id", event.id)}\n`;
  if (event.retryMs !== undefined) {
    if (!Number.isSafeInteger(event.retryMs) || event.retryMs < 0) {
      throw new TypeError(`Cannot send the event: the retry time ${event.retryMs} is not valid`);
    }
    text += `retry: ${event.retryMs}\n`;
  }
  if (event.data !== undefined) {
    for (const line of dataText(event.data).split(LINE_BREAK)) text += `data: ${line}\n`;
  } else if (event.event !== undefined) {
    // Clients drop an event without data.
    text += "data:\n";
  }
  return text + "\n";
}

/** Returns an event's payload as text. */
export function dataText(data: unknown): string {
  const text = typeof data === "string" ? data : jsonText(data);
  if (text === undefined) throw new TypeError("Cannot send the event: its data has no JSON form");
  return text;
}

function checkField(field: string, value: string): string {
  if (/[\r\n\0]/.test(value)) {
    throw new TypeError(`Cannot send the event: its ${field} has a line break or NUL in it`);
  }
  return value;
}

/**
 * The sending end of a stream of server-sent events; see {@linkcode Context.sse}.
 *
 * @example
 * ```ts
 * import { App, SseStream } from "@groundwork/std/web";
 * import { assertStringIncludes } from "@std/assert";
 *
 * const app = new App().get(
 *   "/",
 *   (c) => c.sse((stream: SseStream) => stream.send({ data: "hello" })),
 * );
 * assertStringIncludes(await (await app.request("/")).text(), "data: hello\n\n");
 * ```
 *
 * @category Streams and events
 */
export class SseStream {
  readonly #writer: BodyWriter;
  /** The id of the last event that the client had when it connected again. */
  readonly lastEventId: string | undefined;

  /** Sends through `writer`. */
  constructor(writer: BodyWriter, lastEventId: string | undefined) {
    this.#writer = writer;
    this.lastEventId = lastEventId;
  }

  /** Aborted when the client is gone. */
  get signal(): AbortSignal {
    return this.#writer.signal;
  }

  /**
   * Sends an event; resolves when there is room for the next one.
   *
   * @throws {TypeError} If its type or id has a line break or a NUL, its data has no JSON form, or
   * its retry time is not a whole number.
   * @throws The reason of {@linkcode signal} if the client is gone. A producer need not catch it.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => c.sse((stream) => stream.send({ event: "tick", data: 1 })));
   *
   * const response = await app.request("/");
   * assertEquals(await response.text(), "event: tick\ndata: 1\n\n");
   * ```
   */
  send(event: SseEvent): Promise<void> {
    return this.#writer.write(formatSseEvent(event));
  }

  /** Sends a comment, which clients ignore. Resolves when there is room for more. */
  comment(text = ""): Promise<void> {
    const lines = text.split(LINE_BREAK).map((line) => `: ${line}`.trimEnd());
    return this.#writer.write(lines.join("\n") + "\n\n");
  }
}

/** A field's value as the text that a client made of UTF-8 sent: header values come as Latin-1. */
export function decodeLastEventId(value: string): string {
  const bytes = Uint8Array.from(value, (char) => char.charCodeAt(0));
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return value;
  }
}

/** Writes a comment whenever a stream has been silent for a while. Returns a function that stops it. */
function keepAlive(writer: BodyWriter, silenceMs: number): () => void {
  let seen = writer.chunks;
  let timer: Timer;
  const check = () => {
    const isSilent = writer.chunks === seen;
    const leftMs = isSilent ? 0 : silenceMs - (callerClock.monotonic() - writer.writtenAtMs);
    // A reader that is behind has bytes to read: it needs no comment, and gets none queued.
    if (leftMs <= 0 && !writer.isBusy) writer.write(":\n\n").catch(() => {});
    seen = writer.chunks;
    timer = callerClock.after(leftMs > 0 ? Math.round(leftMs) : silenceMs, check);
  };
  timer = callerClock.after(silenceMs, check);
  return () => timer.cancel();
}

/** Makes the body of a stream of events: the producer's, with comments while it is silent. */
export function sseBody(
  source: AsyncIterable<SseEvent> | ((stream: SseStream) => void | Promise<void>),
  lastEventId: string | undefined,
  options: SseOptions,
  owner: BodyOwner,
): ReadableStream<Uint8Array> {
  options = checkOptions("sse()", options, RULES);
  const keepAliveMs = options.keepAliveMs ?? 15_000;
  return bodyFrom(async (writer) => {
    const stopTimer = keepAliveMs > 0 ? keepAlive(writer, keepAliveMs) : () => {};
    writer.signal.addEventListener("abort", stopTimer, { once: true });
    const stream = new SseStream(writer, lastEventId);
    try {
      if (typeof source === "function") await source(stream);
      else await forEachUntilAborted(source, writer.signal, (event) => stream.send(event), owner);
    } finally {
      stopTimer();
    }
  }, owner);
}
