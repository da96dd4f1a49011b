/** The routes of MailDev's API: those of version 2, and below `/api` those of version 3. */
import { createHash } from "node:crypto";
import { Failure } from "../../web/api/internal.ts";
import type { App, Context } from "../../web/mod.ts";
import { decodeWords, withLf } from "./_decode.ts";
import { parseDate } from "./_fields.ts";
import { LongText } from "./_long_text.ts";
import { dataUrlOf, isInline, joinTexts, type Mail } from "./_mail.ts";
import { type Part, withoutBrackets } from "./_mime.ts";
import { PRODUCTS } from "./products/products.ts";
import {
  contentResponse,
  countOf,
  fileResponse,
  found,
  groupFields,
  HTML,
  jsonResponse,
  listResponse,
  NEVER_SENDS,
  PLAIN_TEXT,
  refusing,
} from "./_responses.ts";
import type { MailStore } from "./_store.ts";

const NOT_FOUND = "Email was not found";

/** The differences between the versions. */
interface Dialect {
  readonly prefix: string;
  readonly version: string;
  /** The response to the deletion of a message that does not exist. */
  readonly failedDeletion: { readonly status: number; readonly error: string };
  /** Returns the members of a message that have this version's form. */
  describe(mail: Mail): object;
}

function unlessEmpty<Item>(list: Item[]): Item[] | undefined {
  return list.length > 0 ? list : undefined;
}

function md5(data: string | Uint8Array): string {
  return createHash("md5").update(data).digest("hex");
}

/** Returns the name by which a file is downloaded. */
function generatedNameOf({ path, filename }: Part): string {
  return md5(path) + (/\.\w+$/.exec(filename)?.[0] ?? "");
}

function attachmentOf(part: Part): object {
  const content = part.content();
  return {
    contentType: part.type,
    contentDisposition: isInline(part) ? "inline" : "attachment",
    contentId: part.contentId || undefined,
    generatedFileName: generatedNameOf(part),
    transferEncoding: part.transferEncoding || undefined,
    checksum: md5(content),
    // Version 2 has the first name of each pair, and version 3 the second.
    fileName: part.filename || undefined,
    filename: part.filename,
    length: content.length,
    size: content.length,
  };
}

function priorityOf({ root }: Mail): string {
  const given = root.field("x-priority") ?? root.field("importance") ?? "";
  if (/^(?:[12]|high)/i.test(given)) return "high";
  return /^(?:[45]|low)/i.test(given) ? "low" : "normal";
}

// floor-ignore: MailDev's API has units of its own
function formatSize(sizeBytes: number): string {
  const [unit, name] = sizeBytes < 2 ** 20 ? [2 ** 10, "KB"] : [2 ** 20, "MB"];
  if (sizeBytes < unit) return `${sizeBytes} bytes`;
  return `${Number((sizeBytes / unit).toFixed(2))} ${name}`;
}

/** Returns the texts and files of a message as version 2 sorts them. */
function sortedPartsOf({ root }: Mail): object {
  const { isAttachment, textSeparator } = PRODUCTS.maildev;
  const leaves = root.leaves();
  const shown = (type: string) =>
    leaves.filter((part) => part.type === type && !isAttachment(part));
  const text = joinTexts(shown("text/plain"), textSeparator);
  const html = joinTexts(shown("text/html"), textSeparator);

  const alternatives = shown("text/calendar").map((part) => ({
    contentType: part.type,
    fileName: part.filename || undefined,
    method: part.parameters.get("method"),
    content: withLf(part.text()),
  }));
  const attachments = leaves.filter(isAttachment).map((part) => ({
    ...attachmentOf(part),
    contentDisposition: part.disposition.value || undefined,
  }));
  return {
    text: text && withLf(text),
    html: html && withLf(html),
    alternatives: unlessEmpty(alternatives),
    attachments: unlessEmpty(attachments) ?? null,
  };
}

const VERSION_2: Dialect = {
  prefix: "",
  version: "2.2.1",
  failedDeletion: { status: 500, error: "Email not found" },
  describe(mail) {
    const idsIn = (name: string) => mail.root.field(name)?.split(/\s+/).map(withoutBrackets);
    return {
      from: unlessEmpty(mail.addresses("from")),
      to: unlessEmpty(mail.addresses("to")),
      inReplyTo: idsIn("in-reply-to"),
      references: idsIn("references"),
      ...sortedPartsOf(mail),
    };
  },
};

const VERSION_3: Dialect = {
  prefix: "/api",
  version: "3.0.0",
  failedDeletion: { status: 404, error: NOT_FOUND },
  describe: (mail) => ({
    from: mail.addresses("from"),
    to: mail.addresses("to"),
    text: withLf(mail.text()),
    html: mail.htmlPart && withLf(mail.htmlWith(dataUrlOf)),
    inReplyTo: mail.root.field("in-reply-to"),
    attachments: mail.files.map(attachmentOf),
  }),
};

function emailOf(mail: Mail, dialect: Dialect): object {
  const { entry, envelope, root } = mail;
  const sentMs = parseDate(root.field("date"))?.timeMs;
  const headers = Object.entries(groupFields(root.fields, (name) => name.toLowerCase()))
    .map(([name, values]) => [name, values.length > 1 ? values : decodeWords(values[0]!)]);

  return {
    id: entry.id,
    time: new Date(sentMs ?? entry.receivedMs).toISOString(),
    date: sentMs === undefined ? undefined : new Date(sentMs).toISOString(),
    read: entry.isRead,
    subject: mail.subject,
    messageId: mail.messageId,
    priority: priorityOf(mail),
    cc: unlessEmpty(mail.addresses("cc")),
    bcc: unlessEmpty(mail.addresses("bcc")),
    replyTo: unlessEmpty(mail.addresses("reply-to")),
    calculatedBcc: mail.blindCopies(),
    headers: Object.fromEntries(headers),
    envelope: {
      from: { address: envelope.from, args: false },
      to: envelope.to.map((address) => ({ address, args: false })),
      host: envelope.clientName,
      remoteAddress: envelope.clientAddress,
    },
    size: entry.sizeBytes,
    sizeHuman: formatSize(entry.sizeBytes),
    ...dialect.describe(mail),
  };
}

/** Tells whether a path such as `to.address` leads to a value. Any item of a list may have it. */
function hasValue(email: object, path: string, wanted: string): boolean {
  let values: unknown[] = [email];
  for (const name of path.split(".")) {
    values = values.flatMap((value) => Object(value)[name] ?? []);
  }
  return values.some((value) => {
    if (value instanceof LongText) return value.head(wanted.length + 1) === wanted;
    return typeof value !== "object" && String(value) === wanted;
  });
}

function list(c: Context, store: MailStore, dialect: Dialect): Promise<Response> {
  const filters = [...c.url.searchParams].filter(([name]) => name !== "skip");
  const skip = countOf(c, "skip", 0);

  async function* matching(): AsyncGenerator<object> {
    let count = 0;
    for await (const mail of store.readEach(store.entries())) {
      const email = emailOf(mail, dialect);
      if (filters.every(([path, wanted]) => hasValue(email, path, wanted)) && ++count > skip) {
        yield email;
      }
    }
  }
  if (filters.length > 0) return listResponse(c, matching(), { describe: (email) => email });

  const describe = (mail: Mail) => emailOf(mail, dialect);
  return listResponse(c, store.readEach(store.entries().slice(skip)), { describe });
}

function addRoutes(app: App, store: MailStore, dialect: Dialect): void {
  const { prefix, version } = dialect;
  const read = (c: Context): Mail => found(store.read(c.param("id")!), NOT_FOUND);
  const email = `${prefix}/email`;

  app.use(`${email}/*`, async (c, next) => {
    try {
      return await next();
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return c.json({ error: error.message }, error.status);
    }
  });

  app.get(`${prefix}/config`, (c) => c.json({ version, isOutgoingEnabled: false }));
  app.get(email, (c) => list(c, store, dialect));
  app.get(`${email}/:id`, async (c) => {
    const mail = read(c);
    await store.markAsRead(mail);
    return jsonResponse({ ...emailOf(mail, dialect), read: true });
  });
  app.get(`${email}/:id/html`, (c) => contentResponse(read(c).htmlWith(dataUrlOf), HTML));
  app.get(`${email}/:id/source`, (c) => contentResponse(read(c).root.source, PLAIN_TEXT));
  app.get(`${email}/:id/download`, (c) => contentResponse(read(c).root.source, "message/rfc822"));
  app.get(`${email}/:id/attachment/:name`, (c) => {
    const file = read(c).files.find((part) => generatedNameOf(part) === c.param("name"));
    return fileResponse(found(file, "Attachment was not found"));
  });

  app.patch(`${email}/read-all`, async (c) => {
    return c.json(await store.mark(store.entries().map(({ id }) => id), { isRead: true }));
  });
  app.delete(`${email}/:id`, async (c) => {
    const id = c.param("id");
    const count = await store.delete(id === "all" ? id : [id]);
    const { status, error } = dialect.failedDeletion;
    return id === "all" || count > 0 ? c.json(true) : c.json({ error }, status);
  });

  app.all(`${email}/:id/relay`, NEVER_SENDS);
  app.all(`${email}/:id/relay/:address`, NEVER_SENDS);
}

export function addMailDevRoutes(app: App, store: MailStore): void {
  for (const dialect of [VERSION_2, VERSION_3]) addRoutes(app, store, dialect);
  app.all("/socket.io/*", refusing("poll the list of messages"));
}
