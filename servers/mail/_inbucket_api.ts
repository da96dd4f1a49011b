/** The routes of Inbucket's REST API (https://book.inbucket.org). */
import { createHash } from "node:crypto";
import type { App, Context } from "../../web/mod.ts";
import type { MailAddress } from "./_fields.ts";
import type { Entry, Mail, MailHeader } from "./_mail.ts";
import type { Part } from "./_mime.ts";
import { PRODUCTS } from "./products/products.ts";
import {
  capitalize,
  contentResponse,
  fileResponse,
  found,
  groupFields,
  jsonResponse,
  listResponse,
  Members,
  PLAIN_TEXT,
  refusing,
} from "./_responses.ts";
import type { MailStore } from "./_store.ts";

const MAILBOX = "/api/v1/mailbox/:name";
const NOT_FOUND = "404 page not found";

/** Returns the mailbox of an address: `ada` for `Ada+news@example.com`. */
function mailboxOf(address: string): string {
  return address.split(/[+@]/, 1)[0]!.toLowerCase();
}

function formatMailbox({ name, address }: MailAddress): string {
  return `${name} <${address}>`.trimStart();
}

function attachmentsOf(mail: Mail): Part[] {
  return mail.files.filter(PRODUCTS.inbucket.isAttachment);
}

function summaryOf(mail: MailHeader): object {
  const { entry, envelope } = mail;
  return {
    mailbox: mailboxOf(envelope.to[0]!),
    id: entry.id,
    from: formatMailbox(mail.addresses("from")[0] ?? { name: "", address: envelope.from }),
    to: mail.addresses("to").map(formatMailbox),
    subject: mail.subject,
    date: new Date(entry.receivedMs).toISOString(),
    "posix-millis": entry.receivedMs,
    size: entry.sizeBytes,
    seen: entry.isRead,
  };
}

function messageOf(mail: Mail, url: URL): object {
  const attachments = attachmentsOf(mail).map((part, index) => {
    const link = new URL(`${mail.entry.id}/attach/${index}`, url).href;
    return {
      filename: part.filename,
      "content-type": part.type,
      "download-link": link,
      "view-link": link,
      md5: createHash("md5").update(part.content()).digest("hex"),
    };
  });
  return {
    ...summaryOf(mail),
    body: { text: mail.text(PRODUCTS.inbucket.textSeparator), html: mail.html() },
    header: groupFields(mail.root.fields, capitalize),
    attachments,
  };
}

/** Adds the routes. They need a store that has a copy of a message for each recipient. */
export function addInbucketRoutes(app: App, store: MailStore): void {
  const isInMailbox = (c: Context, { envelope }: MailHeader): boolean =>
    mailboxOf(envelope.to[0]!) === mailboxOf(c.param("name")!);
  const list = (c: Context): Promise<Entry[]> => store.filter((mail) => isInMailbox(c, mail));
  const read = async (c: Context): Promise<Mail> => {
    const id = c.param("id") === "latest" ? (await list(c)).at(-1)?.id : c.param("id");
    const mail = store.read(id ?? "");
    return found(mail && isInMailbox(c, mail) ? mail : undefined, NOT_FOUND);
  };

  app.get(MAILBOX, async (c) => {
    return await listResponse(c, store.summarize(await list(c)), { describe: summaryOf });
  });
  app.get(`${MAILBOX}/:id`, async (c) => jsonResponse(messageOf(await read(c), c.url)));
  app.get(`${MAILBOX}/:id/source`, async (c) => {
    return contentResponse((await read(c)).root.source, PLAIN_TEXT);
  });
  app.get(`${MAILBOX}/:id/attach/:index`, async (c) => {
    return fileResponse(found(attachmentsOf(await read(c))[Number(c.param("index"))], NOT_FOUND));
  });

  app.patch(`${MAILBOX}/:id`, async (c) => {
    const { entry } = await read(c);
    if ((await Members.read(c)).isTrue("seen")) await store.mark([entry.id], { isRead: true });
    return c.json("OK");
  });
  app.delete(`${MAILBOX}/:id`, async (c) => {
    await store.delete([(await read(c)).entry.id]);
    return c.json("OK");
  });
  app.delete(MAILBOX, async (c) => {
    await store.delete((await list(c)).map(({ id }) => id));
    return c.json("OK");
  });

  for (const path of ["/api/v1/monitor/*", "/api/v2/monitor/*", "/serve/*"]) {
    app.all(path, refusing("use /api/v1/mailbox/NAME"));
  }
}
