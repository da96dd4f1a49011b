/** The routes of smtp4dev's API that list, read, mark and delete. The fields are those that its clients declare. */
import { Failure } from "../../web/api/internal.ts";
import type { App, Context } from "../../web/mod.ts";
import { decodeWords } from "./_decode.ts";
import { contains, type Entry, type Mail, type MailHeader } from "./_mail.ts";
import type { Part } from "./_mime.ts";
import { PRODUCTS } from "./products/products.ts";
import {
  contentResponse,
  countOf,
  fileResponse,
  found,
  HTML,
  jsonResponse,
  listResponse,
  NEVER_SENDS,
  PLAIN_TEXT,
  refusing,
} from "./_responses.ts";
import type { MailStore } from "./_store.ts";
import type { Summary } from "./_summary.ts";

const { isAttachment, textSeparator } = PRODUCTS.smtp4dev;
const NOT_FOUND = "There is no such message or part";
const UNSUPPORTED = refusing("this server only lists, searches, reads and deletes messages");
/** Clients parse IDs as GUIDs, which are longer than the store's IDs by these digits. */
const GUID_PADDING = "0000000000";
/** The query parameters that have one value here. */
const FIXED = { mailboxName: "Default", folderName: "INBOX", sortColumn: "receivedDate" };

function guidOf({ id }: Entry): string {
  return (GUID_PADDING + id).replace(/(?<=^(?:.{8}|.{12}|.{16}|.{20}))/g, "-");
}

function idOf(guid: string): string {
  return guid.replaceAll("-", "").toLowerCase().slice(GUID_PADDING.length);
}

function partUrlOf({ entry }: Mail, part: Part): string {
  return `api/messages/${guidOf(entry)}/part/${part.id}/content`;
}

function outlineOf({ entry, envelope, subject }: MailHeader): object {
  const receivedDate = new Date(entry.receivedMs).toISOString();
  return { id: guidOf(entry), from: envelope.from, subject, receivedDate };
}

function summaryOf(mail: Summary): object {
  return {
    ...outlineOf(mail),
    to: mail.envelope.to,
    deliveredTo: mail.envelope.to.join(", "),
    attachmentCount: mail.attachmentCount,
    isUnread: !mail.entry.isRead,
    isRelayed: false,
  };
}

function headersOf({ fields }: Part): object[] {
  return fields.map(([name, value]) => ({ name, value: decodeWords(value) }));
}

function partOf(mail: Mail, part: Part): object {
  return {
    id: part.id,
    messageId: guidOf(mail.entry),
    contentId: part.contentId,
    isAttachment: part.children.length === 0 && isAttachment(part),
    name: part.filename || part.type,
    size: part.source.length,
    headers: headersOf(part),
    childParts: part.children.map((child) => partOf(mail, child)),
    attachments: part.leaves().filter(isAttachment)
      .map((file) => ({
        id: file.id,
        contentId: file.contentId,
        fileName: file.filename,
        url: partUrlOf(mail, file),
      })),
  };
}

function messageOf(mail: Mail): object {
  return {
    ...outlineOf(mail),
    to: mail.addresses("to").map(({ address }) => address),
    cc: mail.addresses("cc").map(({ address }) => address),
    bcc: mail.blindCopies().map(({ address }) => address),
    deliveredTo: mail.envelope.to,
    hasHtmlBody: mail.htmlPart !== undefined,
    hasPlainTextBody: mail.textPart !== undefined,
    headers: headersOf(mail.root),
    parts: [partOf(mail, mail.root)],
  };
}

function checkQuery(c: Context): void {
  for (const [name, value] of Object.entries(FIXED)) {
    if (c.query(name, value).toLowerCase() === value.toLowerCase()) continue;
    throw new Failure(501, "unsupported", `A ${name} other than ${value} is not supported`);
  }
}

async function list(c: Context, store: MailStore): Promise<Response> {
  checkQuery(c);
  const terms = c.query("searchTerms", "");
  const entries = await store.filter(({ subject, envelope }) =>
    [subject, envelope.from, ...envelope.to].some((text) => contains(text, terms))
  );
  if (c.query("sortIsDescending", "").toLowerCase() !== "false") entries.reverse();

  const rowCount = entries.length;
  const currentPage = countOf(c, "page", 0) || 1;
  const pageSize = countOf(c, "pageSize", 0) || Math.max(rowCount, 1);
  const start = (currentPage - 1) * pageSize;
  const members = {
    currentPage,
    pageCount: Math.ceil(rowCount / pageSize),
    pageSize,
    rowCount,
    firstRowOnPage: start + 1,
    lastRowOnPage: Math.min(start + pageSize, rowCount),
  };
  return await listResponse(c, store.summarize(entries.slice(start, start + pageSize)), {
    describe: summaryOf,
    within: { name: "results", members },
  });
}

function addMessageRoutes(app: App, store: MailStore, messages: string): void {
  const read = (c: Context): Mail => found(store.read(idOf(c.param("id")!)), NOT_FOUND);
  const message = `${messages}/:id`;

  app.get(messages, (c) => list(c, store));
  app.get(`${messages}/new`, UNSUPPORTED);
  app.get(message, (c) => jsonResponse(messageOf(read(c))));
  app.get(`${message}/html`, (c) => {
    const mail = read(c);
    found(mail.htmlPart, NOT_FOUND);
    return contentResponse(mail.htmlWith((image) => `/${partUrlOf(mail, image)}`), HTML);
  });
  app.get(`${message}/plaintext`, (c) => {
    const mail = read(c);
    found(mail.textPart, NOT_FOUND);
    return contentResponse(mail.text(textSeparator), PLAIN_TEXT);
  });
  app.get(`${message}/raw`, (c) => contentResponse(read(c).root.source, PLAIN_TEXT));
  app.get(`${message}/source`, (c) => contentResponse(read(c).root.source, PLAIN_TEXT));
  app.get(`${message}/download`, (c) => contentResponse(read(c).root.source, "message/rfc822"));
  app.get(`${message}/part/:part/content`, (c) => {
    return fileResponse(found(read(c).findPart(c.param("part")), NOT_FOUND));
  });

  app.post(`${message}/markRead`, async (c) => {
    await store.mark([read(c).entry.id], { isRead: true });
    return c.body(null);
  });
  app.post(`${messages}/markAllRead`, async (c) => {
    checkQuery(c);
    await store.mark(store.entries().map(({ id }) => id), { isRead: true });
    return c.body(null);
  });

  const remove = async (c: Context): Promise<Response> => {
    checkQuery(c);
    await store.delete((c.param("id") ?? "*") === "*" ? "all" : [read(c).entry.id]);
    return c.body(null);
  };
  app.delete(messages, remove);
  app.delete(message, remove);
  app.all(`${message}/relay`, NEVER_SENDS);
}

/** Adds the routes, in the two spellings that clients use. */
export function addSmtp4devRoutes(app: App, store: MailStore): void {
  for (const path of ["/api/messages", "/api/Messages"]) addMessageRoutes(app, store, path);
  // Scripts wait for this route.
  for (const path of ["/api/server", "/api/Server"]) {
    app.get(path, (c) => c.json({}));
  }
  for (const path of ["/api/*", "/hubs/*"]) app.all(path, UNSUPPORTED);
}
