/** The routes of MailCatcher's API. They know a message by its number. */
import type { App } from "../../web/mod.ts";
import { rawText } from "./_decode.ts";
import type { LongText } from "./_long_text.ts";
import type { Mail, MailHeader } from "./_mail.ts";
import type { Part } from "./_mime.ts";
import {
  contentResponse,
  fileResponse,
  found,
  HTML,
  jsonResponse,
  listResponse,
  PLAIN_TEXT,
} from "./_responses.ts";
import type { MailStore } from "./_store.ts";

const NOT_FOUND = "There is no such message or format";

function summaryOf({ entry, envelope, subject }: MailHeader): object {
  return {
    id: entry.number,
    sender: `<${envelope.from}>`,
    recipients: envelope.to.map((address) => `<${address}>`),
    subject,
    size: String(entry.sizeBytes),
    created_at: `${new Date(entry.receivedMs).toISOString().slice(0, 19)}+00:00`,
  };
}

function cidOf({ contentId, path }: Part): string {
  return contentId || `part-${path}`;
}

function messageOf(mail: Mail): object {
  return {
    ...summaryOf(mail),
    type: mail.root.type,
    source: rawText(mail.root.source),
    formats: ["source", ...mail.htmlPart ? ["html"] : [], ...mail.textPart ? ["plain"] : []],
    attachments: mail.files.map((part) => ({
      cid: cidOf(part),
      type: part.type,
      filename: part.filename,
      size: part.content().length,
      href: `/messages/${mail.entry.number}/parts/${encodeURIComponent(cidOf(part))}`,
    })),
  };
}

/** Tests that were written against MailCatcher expect LF in ASCII text, and CRLF in other text. */
function plainTextOf(mail: Mail): LongText {
  const text = mail.text();
  if (mail.textPart?.transferEncoding === "base64") return text;
  for (const piece of text) {
    if (/\P{ASCII}/u.test(piece)) return text;
  }

  // A piece may end between CR and LF.
  return text.map((piece) => piece.replace(/\r(?=\n|$)/g, ""));
}

function respondIn(format: string | undefined, mail: Mail): Response | undefined {
  switch (format) {
    case "json":
      return jsonResponse(messageOf(mail));
    case "html": {
      const urlOf = (image: Part) => `${mail.entry.number}/parts/${cidOf(image)}`;
      return mail.htmlPart && contentResponse(mail.htmlWith(urlOf), HTML);
    }
    case "plain":
      return mail.textPart && contentResponse(plainTextOf(mail), PLAIN_TEXT);
    case "source":
      return contentResponse(mail.root.source, PLAIN_TEXT);
    case "eml":
      return contentResponse(mail.root.source, "message/rfc822");
  }
}

export function addMailCatcherRoutes(app: App, store: MailStore): void {
  const read = (number: string | undefined): Mail => {
    const entry = store.entries().find((entry) => String(entry.number) === number);
    return found(entry && store.read(entry.id), NOT_FOUND);
  };

  app.get(
    "/messages",
    (c) => listResponse(c, store.summarize(store.entries()), { describe: summaryOf }),
  );
  app.get("/messages/:file", (c) => {
    const [number, format] = c.param("file").split(".");
    return found(respondIn(format, read(number)), NOT_FOUND);
  });
  app.get("/messages/:number/parts/:cid", (c) => {
    const file = read(c.param("number")).files.find((part) => cidOf(part) === c.param("cid"));
    return fileResponse(found(file, "There is no such part"));
  });

  app.delete("/messages", async (c) => {
    await store.delete("all");
    return c.body(null, 204);
  });
  app.delete("/messages/:number", async (c) => {
    await store.delete([read(c.param("number")).entry.id]);
    return c.body(null, 204);
  });
}
