/** The routes of Mailpit's API that list, search, read, mark and delete. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { Failure } from "../../web/api/internal.ts";
import type { App, Context } from "../../web/mod.ts";
import { type MailAddress, parseDate } from "./_fields.ts";
import {
  type Entry,
  formatAddresses,
  isNamed,
  type Mail,
  type MailHeader,
  sortFiles,
} from "./_mail.ts";
import { compileSearch } from "./_mailpit_search.ts";
import type { Field, Part } from "./_mime.ts";
import { type Product, PRODUCTS } from "./products/products.ts";
import {
  announceMessages,
  capitalize,
  contentResponse,
  countOf,
  fileResponse,
  found,
  groupFields,
  HTML,
  jsonResponse,
  listResponse,
  Members,
  NEVER_SENDS,
  PLAIN_TEXT,
  refusing,
  traceFields,
} from "./_responses.ts";
import { type MailStore, normalizeTags } from "./_store.ts";
import type { Summary } from "./_summary.ts";

/** The version whose responses these follow. */
const VERSION = "1.30.1";
const PAGE_SIZE = 50;
const NOT_FOUND = "404 page not found";
const { textSeparator } = PRODUCTS.mailpit;
/** The features that a user interface asks about. This server has none of them. */
const WEB_UI = {
  Label: "",
  MessageRelay: {
    Enabled: false,
    SMTPServer: "",
    ReturnPath: "",
    AllowedRecipients: "",
    BlockedRecipients: "",
    OverrideFrom: "",
    PreserveMessageIDs: false,
    RecipientAllowlist: "",
  },
  SpamAssassin: false,
  ChaosEnabled: false,
  DuplicatesIgnored: false,
  HideDeleteAllButton: false,
};

function mailboxesOf(addresses: readonly MailAddress[]): object[] {
  return addresses.map(({ name, address }) => ({ Name: name, Address: address }));
}

function blindCopiesOf(mail: MailHeader): MailAddress[] {
  const all = [...mail.blindCopies(), ...mail.addresses("bcc")];
  return [...new Map(all.map((mailbox) => [mailbox.address.toLowerCase(), mailbox])).values()];
}

function messageIdOf(mail: MailHeader): string {
  return mail.messageId ?? `${mail.entry.id}@mailpit`;
}

/** Returns the fields that Mailpit puts in front of a message. */
function addedFields(mail: MailHeader): Field[] {
  const fields: Field[] = [
    ["Bcc", formatAddresses(mail.blindCopies())],
    ["Message-ID", `<${messageIdOf(mail)}>`],
    ...traceFields(mail),
  ];
  const present: string[] = (["bcc", "message-id", "return-path"] as const)
    .filter((name) => mail.values(name).length > 0);
  return fields.filter(([name, value]) =>
    value !== "" && value !== "<>" && !present.includes(name.toLowerCase())
  );
}

function addedHeader(mail: MailHeader): Buffer {
  return Buffer.from(addedFields(mail).map(([name, value]) => `${name}: ${value}\r\n`).join(""));
}

/** Returns the members that a summary and a whole message share. */
function outlineOf(mail: MailHeader): object {
  return {
    ID: mail.entry.id,
    MessageID: messageIdOf(mail),
    From: mailboxesOf(mail.addresses("from"))[0] ?? { Name: "", Address: "" },
    ReplyTo: mailboxesOf(mail.addresses("reply-to")),
    Subject: mail.subject,
    Username: mail.envelope.username,
    Tags: mail.entry.tags,
    Size: addedHeader(mail).length + mail.entry.sizeBytes,
  };
}

function summaryOf(mail: Summary): object {
  const orNull = (list: MailAddress[]) => list.length > 0 ? mailboxesOf(list) : null;
  return {
    ...outlineOf(mail),
    Read: mail.entry.isRead,
    To: orNull(mail.addresses("to")),
    Cc: orNull(mail.addresses("cc")),
    Bcc: orNull(blindCopiesOf(mail)),
    Created: new Date(mail.entry.receivedMs).toISOString(),
    Attachments: mail.attachmentCount,
    Snippet: mail.snippet,
  };
}

function attachmentOf(part: Part): object {
  const content = part.content();
  const digest = (algorithm: string) => createHash(algorithm).update(content).digest("hex");
  return {
    PartID: part.id,
    FileName: part.filename || part.contentId,
    ContentType: part.type,
    ContentID: part.contentId,
    Size: content.length,
    Checksums: { MD5: digest("md5"), SHA1: digest("sha1"), SHA256: digest("sha256") },
  };
}

/** Returns the `Date` field in its own zone, or else the time of arrival. */
function dateOf({ root, entry }: Mail): string {
  const date = parseDate(root.field("date"));
  if (date === undefined) return new Date(entry.receivedMs).toISOString();

  const { timeMs, offsetMinutes } = date;
  const local = new Date(timeMs + offsetMinutes * 60_000).toISOString().slice(0, 19);
  const offset = new Date(Math.abs(offsetMinutes) * 60_000).toISOString().slice(11, 16);
  return local + (offsetMinutes === 0 ? "Z" : `${offsetMinutes < 0 ? "-" : "+"}${offset}`);
}

function messageOf(mail: Mail): object {
  const { attachments, inline } = sortFiles(mail);
  const unsubscribe = mail.root.field("list-unsubscribe") ?? "";
  return {
    ...outlineOf(mail),
    To: mailboxesOf(mail.addresses("to")),
    Cc: mailboxesOf(mail.addresses("cc")),
    Bcc: mailboxesOf(blindCopiesOf(mail)),
    ReturnPath: mail.envelope.from,
    ListUnsubscribe: {
      Header: unsubscribe,
      Links: [...unsubscribe.matchAll(/<([^<>]+)>/g)].map(([, link]) => link),
      Errors: "",
      HeaderPost: mail.root.field("list-unsubscribe-post") ?? "",
    },
    Date: dateOf(mail),
    Text: mail.text(textSeparator),
    HTML: mail.html(),
    Inline: inline.map(attachmentOf),
    Attachments: attachments.filter(isNamed).map(attachmentOf),
  };
}

function countUnread(entries: readonly Entry[]): number {
  return entries.filter(({ isRead }) => !isRead).length;
}

function idsOf(entries: readonly Entry[]): string[] {
  return entries.map(({ id }) => id);
}

/** Returns how many messages have each tag, in the order of the tags. */
function countTags(store: MailStore): Map<string, number> {
  const tags = store.entries().flatMap(({ tags }) => tags);
  const counts = new Map<string, number>();
  for (const tag of tags) counts.set(tag, (counts.get(tag) ?? 0) + 1);
  return new Map([...counts].sort(([a], [b]) => a.toLowerCase() < b.toLowerCase() ? -1 : 1));
}

/** Sends a page of entries, the newest first. */
function respondWithPage(c: Context, store: MailStore, entries: Entry[]): Promise<Response> {
  const start = countOf(c, "start", 0);
  const page = entries.toReversed().slice(
    start,
    start + (countOf(c, "limit", PAGE_SIZE) || Infinity),
  );
  const members = {
    total: store.count,
    unread: countUnread(store.entries()),
    count: page.length,
    messages_count: entries.length,
    messages_unread: countUnread(entries),
    start,
    tags: [...countTags(store).keys()],
  };
  return listResponse(c, store.summarize(page), {
    describe: summaryOf,
    within: { name: "messages", members },
  });
}

function search(c: Context, store: MailStore, query = c.query("query", "")): Promise<Entry[]> {
  if (/^(?!UTC$)./.test(c.query("tz", "")) && /\b(?:after|before):/i.test(query)) {
    throw new Failure(501, "unsupported", "tz is not supported: give the date with its offset");
  }
  return store.filter(compileSearch(query));
}

function addListRoutes(app: App, store: MailStore): void {
  app.get("/api/v1/search", async (c) => await respondWithPage(c, store, await search(c, store)));
  app.get("/api/v1/tags", (c) => c.json([...countTags(store).keys()]));
  app.get("/api/v1/webui", (c) => c.json(WEB_UI));
  app.get("/api/v1/info", (c) =>
    c.json({
      Version: VERSION,
      LatestVersion: "disabled",
      DatabaseSize: store.sizeBytes,
      Messages: store.count,
      Unread: countUnread(store.entries()),
      Tags: Object.fromEntries(countTags(store)),
    }));
  app.ws(
    "/api/events",
    (socket) =>
      announceMessages(socket, store, (_, summary) => ({ Type: "new", Data: summaryOf(summary) })),
  );
}

function addChangeRoutes(app: App, store: MailStore, product: Product): void {
  app.delete("/api/v1/messages", async (c) => {
    const ids = (await Members.read(c)).texts("IDs");
    await store.delete(ids.length > 0 ? ids : "all");
    return c.text(product.deletionReply);
  });
  app.delete("/api/v1/search", async (c) => {
    await store.delete(idsOf(await search(c, store)));
    return c.text("ok");
  });

  app.put("/api/v1/messages", async (c) => {
    const change = await Members.read(c);
    const [ids, query] = [change.texts("IDs"), change.text("Search")];
    const matching = query === "" ? store.entries() : await search(c, store, query);
    await store.mark(ids.length > 0 ? ids : idsOf(matching), { isRead: change.isTrue("Read") });
    return c.text("ok");
  });
  app.put("/api/v1/tags", async (c) => {
    const change = await Members.read(c);
    await store.mark(change.texts("IDs"), { tags: normalizeTags(change.texts("Tags")) });
    return c.text("ok");
  });
}

function addMessageRoutes(app: App, store: MailStore): void {
  const read = async (c: Context, id: string): Promise<Mail> => {
    if (id !== "latest") return found(store.read(id), NOT_FOUND);
    const entries = c.query("query") ? await search(c, store) : store.entries();
    return found(store.read(entries.at(-1)?.id ?? ""), "Message not found");
  };

  app.get("/api/v1/message/:id", async (c) => {
    const mail = await read(c, c.param("id"));
    await store.markAsRead(mail);
    return jsonResponse(messageOf(mail));
  });
  app.get("/api/v1/message/:id/headers", async (c) => {
    const mail = await read(c, c.param("id"));
    return c.json(groupFields([...addedFields(mail), ...mail.root.fields], capitalize));
  });
  app.get("/api/v1/message/:id/raw", async (c) => {
    const mail = await read(c, c.param("id"));
    return contentResponse(Buffer.concat([addedHeader(mail), mail.root.source]), PLAIN_TEXT);
  });
  app.get("/api/v1/message/:id/part/:part", async (c) => {
    const mail = await read(c, c.param("id"));
    return fileResponse(found(mail.findPart(c.param("part")), NOT_FOUND));
  });

  app.get("/view/:file", async (c) => {
    const [id = "", extension] = c.param("file").split(".");
    const mail = await read(c, id);
    if (extension === undefined) return c.redirect(`/?id=${mail.entry.id}`);
    if (extension === "txt") return contentResponse(mail.text(textSeparator), PLAIN_TEXT);

    found(mail.htmlPart, "This message does not contain a HTML part");
    const urlOf = (image: Part) => `/api/v1/message/${mail.entry.id}/part/${image.id}`;
    return contentResponse(mail.htmlWith(urlOf), HTML);
  });
}

/** Adds Mailpit's routes, except for the list that MailHog has at the same path. */
export function addMailpitRoutes(app: App, store: MailStore, product: Product): void {
  addListRoutes(app, store);
  addChangeRoutes(app, store, product);
  addMessageRoutes(app, store);

  app.all("/api/v1/message/:id/release", NEVER_SENDS);
  app.all("/api/v1/chaos", refusing("use the faults of startMail()"));
  const others = ["message/:id/:check", "message/:id/part/:part/thumb", "tags/:tag"];
  for (const path of others) {
    app.all(`/api/v1/${path}`, refusing("this server only lists, searches, reads and deletes"));
  }
}

/** Answers `GET /api/v1/messages`. */
export function listForMailpit(c: Context, store: MailStore): Promise<Response> {
  return respondWithPage(c, store, store.entries());
}
