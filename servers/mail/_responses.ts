/** The parts that the HTTP APIs share. */
import { Failure, respondInParts } from "../../web/api/internal.ts";
import type { Context, RouteHandler } from "../../web/mod.ts";
import { contentDisposition } from "../../web/mod.ts";
import { LongText, toJson } from "./_long_text.ts";
import type { Mail, MailHeader } from "./_mail.ts";
import type { Field, Part } from "./_mime.ts";
import type { MailStore } from "./_store.ts";
import type { Summary } from "./_summary.ts";

/**
 * A message is a stranger's content: it gets no origin, runs no script, and loads nothing. Its
 * links still open.
 */
const MESSAGE_POLICY = "sandbox allow-popups allow-popups-to-escape-sandbox; default-src 'none'; " +
  "img-src data:; font-src data:; style-src 'unsafe-inline'; base-uri 'none'; " +
  "form-action 'none'; frame-ancestors 'self'";
/** The messages that may wait for a WebSocket's client before it is dropped. */
const MAX_UNSENT_BYTES = 16 * 2 ** 20;

export const PLAIN_TEXT = "text/plain; charset=utf-8";
export const HTML = "text/html; charset=utf-8";

/** Returns a response with some of a message's content. */
export function contentResponse(body: LongText | Uint8Array, type: string): Response {
  return new Response((body instanceof LongText ? body.bytes() : body) as BodyInit, {
    headers: {
      "content-type": type,
      "content-security-policy": MESSAGE_POLICY,
      "x-content-type-options": "nosniff",
      "x-dns-prefetch-control": "off",
      "referrer-policy": "no-referrer",
    },
  });
}

/** Returns a response with a message as JSON. The value may have long texts in it. */
export function jsonResponse(value: object, type = "application/json"): Response {
  return contentResponse(toJson(value), type);
}

/** Returns a part as a download. */
export function fileResponse(part: Part): Response {
  const response = contentResponse(part.content(), part.type);
  const disposition = contentDisposition("attachment", part.filename || undefined);
  response.headers.set("content-disposition", disposition);
  return response;
}

/** Returns a value, or fails with 404 in these words. */
export function found<Value>(value: Value | undefined, message: string): Value {
  if (value === undefined) throw new Failure(404, "not_found", message);
  return value;
}

/** Returns a route that says why it does nothing. */
export function refusing(reason: string): RouteHandler {
  return (c) => {
    throw new Failure(501, "unsupported", `${c.method} ${c.path} is not supported: ${reason}`);
  };
}

/** The route in the place of those that relay or release a message. */
export const NEVER_SENDS: RouteHandler = refusing("this server never sends mail on");

/** Returns a query parameter that is a whole number, or else the default. */
export function countOf(c: Context, name: string, defaultValue: number): number {
  const text = c.query(name, "");
  return /^\d{1,15}$/.test(text) ? Number(text) : defaultValue;
}

/** Fails with 400. */
export function badRequest(reason: string): never {
  throw new Failure(400, "bad_data", `Error: ${reason}`);
}

/**
 * A JSON object in a request. Its names are taken in any case, a missing member is empty, and one
 * of the wrong type fails with 400.
 */
export class Members {
  /** The names as they were sent. */
  readonly names: readonly string[];
  readonly #values: ReadonlyMap<string, unknown>;

  private constructor(label: string, value: unknown) {
    if (typeof value !== "object" || Array.isArray(value)) badRequest(`${label} is not an object`);
    const entries = Object.entries(value ?? {});
    this.names = entries.map(([name]) => name);
    this.#values = new Map(entries.map(([name, member]) => [name.toLowerCase(), member]));
  }

  /** Reads a request's body, which may be empty. */
  static async read(c: Context): Promise<Members> {
    const text = await c.req.text();
    let value: unknown;
    try {
      value = JSON.parse(text.trim() || "{}");
    } catch {
      badRequest("the body is not JSON");
    }
    return new Members("the body", value);
  }

  isTrue(name: string): boolean {
    return this.#values.get(name.toLowerCase()) === true;
  }

  text(name: string): string {
    const value = this.#values.get(name.toLowerCase()) ?? "";
    return typeof value === "string" ? value : badRequest(`${name} is not a string`);
  }

  texts(name: string): string[] {
    const list = this.#list(name);
    if (list.every((item) => typeof item === "string")) return list;
    return badRequest(`${name} is not a list of strings`);
  }

  object(name: string): Members {
    return new Members(name, this.#values.get(name.toLowerCase()) ?? {});
  }

  objects(name: string): Members[] {
    return this.#list(name).map((item) => new Members(`an item of ${name}`, item));
  }

  #list(name: string): unknown[] {
    const value = this.#values.get(name.toLowerCase()) ?? [];
    return Array.isArray(value) ? value : badRequest(`${name} is not a list`);
  }
}

/** The form of a list of messages. */
interface ListForm<Item> {
  /** Returns a message's JSON value. */
  describe(item: Item): unknown;
  /** Makes the list a member of an object: its name, and the members before it. */
  within?: { name: string; members: object };
  type?: string;
}

/** Sends messages as a JSON array, and holds only one of them in memory at a time. */
export function listResponse<Item>(
  c: Context,
  items: AsyncIterable<Item>,
  { describe, within, type = "application/json" }: ListForm<Item>,
): Promise<Response> {
  const empty = JSON.stringify(within ? { ...within.members, [within.name]: [] } : []);
  const inside = empty.lastIndexOf("]");

  return respondInParts(c.req, { headers: { "content-type": type } }, async function* () {
    let separator = "";
    yield empty.slice(0, inside);
    for await (const item of items) {
      for (const piece of toJson(describe(item))) {
        yield separator + piece;
        separator = "";
      }
      separator = ",";
    }
    yield empty.slice(inside);
  });
}

/** The end of a WebSocket that events go to. */
interface Subscriber {
  readonly closed: Promise<unknown>;
  readonly bufferedAmount: number;
  send(text: string): unknown;
  terminate(): void;
}

/** Sends each new message as JSON, until the client leaves. */
export async function announceMessages(
  socket: Subscriber,
  store: MailStore,
  describe: (mail: Mail, summary: Summary) => unknown,
): Promise<void> {
  using _subscription = store.subscribe((mail, summary) => {
    if (socket.bufferedAmount > MAX_UNSENT_BYTES) socket.terminate();
    else socket.send(toJson(describe(mail, summary)).head(Infinity));
  });
  await socket.closed;
}

/** Returns the values of fields by their names, which a function spells. */
export function groupFields(
  fields: readonly Field[],
  spell: (name: string) => string,
): Record<string, string[]> {
  const grouped: Record<string, string[]> = Object.create(null);
  for (const [name, value] of fields) (grouped[spell(name)] ??= []).push(value);
  return grouped;
}

/** Spells a field's name as in `Message-Id`. */
export function capitalize(name: string): string {
  return name.toLowerCase().replace(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
}

/** Writes a time for a header field (RFC 5322, section 3.3). */
export function formatDate(timeMs: number): string {
  return new Date(timeMs).toUTCString().replace("GMT", "+0000");
}

/** Returns the fields that the last server adds to a message (RFC 5321, section 4.4). */
export function traceFields({ envelope, entry }: MailHeader): Field[] {
  const { from, clientName, clientAddress } = envelope;
  const date = formatDate(entry.receivedMs);
  return [
    ["Return-Path", `<${from}>`],
    ["Received", `from ${clientName} ([${clientAddress}]) by localhost with SMTP; ${date}`],
  ];
}
