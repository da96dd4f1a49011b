/** The routes of MailHog's APIs, versions 1 and 2. They decode nothing. */
import { Failure } from "../../web/api/internal.ts";
import type { App, Context } from "../../web/mod.ts";
import { rawText } from "./_decode.ts";
import type { LongText } from "./_long_text.ts";
import { contains, type Entry, type Mail, type MailHeader } from "./_mail.ts";
import type { Field, Part } from "./_mime.ts";
import {
  announceMessages,
  contentResponse,
  countOf,
  fileResponse,
  found,
  groupFields,
  jsonResponse,
  listResponse,
  NEVER_SENDS,
  refusing,
  traceFields,
} from "./_responses.ts";
import type { MailStore } from "./_store.ts";

/** Clients that parse the text themselves count on this type. */
const TYPE = "text/json";
const PAGE_SIZE = 50;
const MAX_PAGE_SIZE = 250;
const NOT_FOUND = "There is no such message";
/** MailHog lists what follows the last boundary as a part, and tests count it. */
const CLOSING_PART = { Headers: {}, Body: "--", Size: 2, MIME: null };

const [CR, LF] = [0x0d, 0x0a];

type Places = (mail: MailHeader, store: MailStore) => (string | LongText)[];

/** The places in which each kind of search looks. */
const SEARCHES: ReadonlyMap<string, Places> = new Map<string, Places>([
  ["from", (mail) => [mail.envelope.from, ...mail.values("from")]],
  ["to", (mail) => [...mail.envelope.to, ...mail.values("to")]],
  ["containing", ({ entry }, store) => {
    const root = store.read(entry.id)?.root;
    return root ? [...root.fields.map(([, value]) => value), rawText(root.body)] : [];
  }],
]);

function pathOf(address: string): object {
  const at = address.includes("@") ? address.lastIndexOf("@") : address.length;
  return { Relays: null, Mailbox: address.slice(0, at), Domain: address.slice(at + 1), Params: "" };
}

function withoutLastBreak(bytes: Uint8Array): LongText {
  return rawText(bytes.at(-2) === CR && bytes.at(-1) === LF ? bytes.subarray(0, -2) : bytes);
}

function contentOf({ fields, body, source }: Part, added: readonly Field[] = []): object {
  return {
    Headers: groupFields([...fields, ...added], (name) => name),
    Body: withoutLastBreak(body),
    Size: source.length,
  };
}

function partsOf({ children }: Part): object | null {
  const parts = children.map((child) => ({ ...contentOf(child), MIME: partsOf(child) }));
  return parts.length > 0 ? { Parts: [...parts, CLOSING_PART] } : null;
}

function messageOf(mail: Mail): object {
  const { entry, envelope: { from, to, clientName }, root } = mail;
  const messageId: Field[] = mail.messageId === undefined ? [["Message-ID", entry.id]] : [];
  return {
    ID: entry.id,
    From: pathOf(from),
    To: to.map(pathOf),
    Content: { ...contentOf(root, [...messageId, ...traceFields(mail)]), MIME: null },
    Created: new Date(entry.receivedMs).toISOString(),
    MIME: partsOf(root),
    Raw: { From: from, To: to, Data: withoutLastBreak(root.source), Helo: clientName },
  };
}

function respondWithPage(c: Context, store: MailStore, entries: Entry[]): Promise<Response> {
  const start = countOf(c, "start", 0);
  const limit = Math.min(countOf(c, "limit", 0) || PAGE_SIZE, MAX_PAGE_SIZE);
  const page = entries.toReversed().slice(start, start + limit);

  const within = { name: "items", members: { total: entries.length, count: page.length, start } };
  return listResponse(c, store.readEach(page), { describe: messageOf, within, type: TYPE });
}

/** Adds MailHog's routes, except for those that Mailpit has at `/api/v1/messages`. */
export function addMailHogRoutes(app: App, store: MailStore): void {
  const read = (id: string): Mail => found(store.read(id), NOT_FOUND);

  app.get("/api/v2/messages", (c) => respondWithPage(c, store, store.entries()));
  app.get("/api/v2/search", async (c) => {
    const textsOf = SEARCHES.get(c.query("kind", ""));
    const query = c.query("query", "");
    if (textsOf === undefined || query === "") {
      throw new Failure(400, "bad_data", "Give a query, and the kind from, to or containing");
    }
    const entries = await store.filter((mail) =>
      textsOf(mail, store).some((text) => contains(text, query))
    );
    return await respondWithPage(c, store, entries);
  });
  app.ws("/api/v2/websocket", (socket) => announceMessages(socket, store, messageOf));

  app.get(
    "/api/v1/messages/:id",
    (c) => jsonResponse(messageOf(read(c.param("id"))), TYPE),
  );
  app.get(
    "/api/v1/messages/:id/download",
    (c) => contentResponse(read(c.param("id")).root.source, "message/rfc822"),
  );
  app.get("/api/v1/messages/:id/mime/part/:index/download", (c) => {
    const { children } = read(c.param("id")).root;
    return fileResponse(found(children[Number(c.param("index"))], "There is no such part"));
  });
  app.delete("/api/v1/messages/:id", async (c) => {
    await store.delete([read(c.param("id")).entry.id]);
    return c.body(null);
  });

  app.all("/api/v1/messages/:id/release", NEVER_SENDS);
  app.all("/api/v2/outgoing-smtp", NEVER_SENDS);
  app.all("/api/v2/jim", refusing("use the faults of startMail()"));
  app.all("/api/v1/events", refusing("use /api/v2/websocket"));
}

/** Answers `GET /api/v1/messages`. */
export function listForMailHog(c: Context, store: MailStore): Promise<Response> {
  return listResponse(c, store.readEach(store.entries().reverse()), {
    describe: messageOf,
    type: TYPE,
  });
}
