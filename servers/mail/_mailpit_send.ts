/** Mailpit's `POST /api/v1/send`, which makes a message from JSON and puts it in the inbox. */
import { typeByExtension } from "@std/media-types";
import { Buffer } from "node:buffer";
import { randomUUID } from "node:crypto";
import { posix } from "node:path";
import { Failure } from "../../web/api/internal.ts";
import { type App, bodyLimit, contentDisposition, type Context } from "../../web/mod.ts";
import type { MailAddress } from "./_fields.ts";
import type { Field } from "./_mime.ts";
import { PRODUCTS } from "./products/products.ts";
import { badRequest, formatDate, Members } from "./_responses.ts";
import { keepMessage, Refusal, type SmtpHost } from "./_smtp_session.ts";

/** Unlike a message in SMTP, the request is held in the heap. */
const MAX_REQUEST_BYTES = 10 * 2 ** 20;
const RESERVED_FIELD =
  /^(?:from|to|cc|bcc|reply-to|subject|date|mime-version|content-(?:type|transfer-encoding))$/i;
const FIELD_NAME = /^[!-9;-~]+$/;
const PRINTABLE = /^[ -~]*$/;
const BASE64 = /^[a-z\d+/]*={0,2}$/i;
/** So many characters fit in an encoded word, even at four bytes each. */
const WORD_PIECE = /.{1,11}/gsu;

/** Returns a field's value, as encoded words (RFC 2047) if it has line breaks or is not ASCII. */
function encodeWords(text: string): string {
  if (PRINTABLE.test(text)) return text;
  const encode = (piece: string) => `=?utf-8?b?${Buffer.from(piece).toString("base64")}?=`;
  return text.match(WORD_PIECE)!.map(encode).join("\r\n ");
}

function formatMailbox({ name, address }: MailAddress): string {
  if (name === "") return `<${address}>`;
  // floor-ignore: it quotes a name for a header
  const phrase = PRINTABLE.test(name) ? `"${name.replace(/["\\]/g, "\\$&")}"` : encodeWords(name);
  return `${phrase} <${address}>`;
}

function formatFields(fields: readonly Field[]): string {
  return fields.map(([name, value]) => value && `${name}: ${value}\r\n`).join("");
}

function base64Part(fields: readonly Field[], base64: string): string {
  const header = formatFields([...fields, ["Content-Transfer-Encoding", "base64"]]);
  return `${header}\r\n${base64.replace(/.{76}(?=.)/g, "$&\r\n")}`;
}

function textPart(subtype: string, text: string): string {
  const fields: Field[] = [["Content-Type", `text/${subtype}; charset=utf-8`]];
  if (!/[^\r\n -~]/.test(text)) return `${formatFields(fields)}\r\n${text}`;
  return base64Part(fields, Buffer.from(text).toString("base64"));
}

function filePart(file: Members): string {
  const [name, id] = [file.text("Filename"), file.text("ContentID")];
  const content = file.text("Content").replace(/[\r\n]/g, "");
  if (!BASE64.test(content) || content.length % 4 !== 0) {
    badRequest(`the content of the attachment "${name}" is not Base64`);
  }

  const type = file.text("ContentType") || typeByExtension(posix.extname(name));
  return base64Part([
    ["Content-Type", encodeWords(type ?? "application/octet-stream")],
    ["Content-Disposition", contentDisposition(id ? "inline" : "attachment", name || undefined)],
    ["Content-ID", id && `<${encodeWords(id)}>`],
  ], content);
}

/** A single part needs no wrapper. */
function multipart(subtype: string, parts: readonly string[]): string {
  if (parts.length === 1) return parts[0]!;
  const boundary = randomUUID();
  const body = parts.map((part) => `--${boundary}\r\n${part}\r\n`).join("");
  return `Content-Type: multipart/${subtype}; boundary=${boundary}\r\n\r\n${body}--${boundary}--\r\n`;
}

function contentOf(request: Members): string {
  const [text, html] = [request.text("Text"), request.text("HTML")];
  const texts = multipart("alternative", [
    ...text !== "" || html === "" ? [textPart("plain", text)] : [],
    ...html !== "" ? [textPart("html", html)] : [],
  ]);

  const files = request.objects("Attachments");
  const inline = files.filter((file) => file.text("ContentID") !== "").map(filePart);
  const attached = files.filter((file) => file.text("ContentID") === "").map(filePart);
  return multipart("mixed", [multipart("related", [texts, ...inline]), ...attached]);
}

function customFields(headers: Members): Field[] {
  return headers.names.map((name) => {
    if (RESERVED_FIELD.test(name) || !FIELD_NAME.test(name)) {
      badRequest(`Headers cannot have "${name}"`);
    }
    return [name, encodeWords(headers.text(name))];
  });
}

function mailboxOf(members: Members): MailAddress {
  return { name: members.text("Name"), address: members.text("Email") };
}

function compose(request: Members, timeMs: number): { from: string; to: string[]; source: Buffer } {
  const from = mailboxOf(request.object("From"));
  const to = request.objects("To").map(mailboxOf);
  const cc = request.objects("Cc").map(mailboxOf);
  const replyTo = request.objects("ReplyTo").map(mailboxOf);
  const recipients = [...to, ...cc].map(({ address }) => address).concat(request.texts("Bcc"));

  // Here Mailpit takes a sender without a domain.
  if (!/^[^\s<>]+$/.test(from.address)) badRequest("From needs an address in Email");
  if (recipients.length === 0) badRequest("give a recipient in To, Cc or Bcc");
  for (const address of [...recipients, ...replyTo.map((mailbox) => mailbox.address)]) {
    if (!PRODUCTS.mailpit.address.test(address)) badRequest(`"${address}" is not an address`);
  }

  const header = formatFields([
    ["From", formatMailbox(from)],
    ["To", to.map(formatMailbox).join(", ")],
    ["Cc", cc.map(formatMailbox).join(", ")],
    ["Reply-To", replyTo.map(formatMailbox).join(", ")],
    ["Subject", encodeWords(request.text("Subject"))],
    ["Date", formatDate(timeMs)],
    ["X-Tags", request.texts("Tags").join(", ").replace(/\s/g, " ")],
    ...customFields(request.object("Headers")),
    ["MIME-Version", "1.0"],
  ]);
  return { from: from.address, to: recipients, source: Buffer.from(header + contentOf(request)) };
}

async function send(c: Context, host: SmtpHost): Promise<string> {
  const { from, to, source } = compose(await Members.read(c), host.clock.now());
  if (to.length > host.limits.maxRecipients) badRequest("the recipients exceed maxRecipients");

  const peer = c.info?.remoteAddr;
  const clientAddress = peer && "hostname" in peer ? peer.hostname : "";
  const client = { clientName: "localhost", clientAddress, username: "" };
  return await keepMessage(host, { from, to, ...client }, source);
}

/** Adds the route, with a limit of its own on the size of requests. */
export function addSendRoute(app: App, host: SmtpHost): void {
  app.post("/api/v1/send", bodyLimit({ maxBytes: MAX_REQUEST_BYTES }), async (c) => {
    try {
      return c.json({ ID: await send(c, host) });
    } catch (error) {
      if (!(error instanceof Failure || error instanceof Refusal)) throw error;
      return c.json({ Error: error.message }, 400);
    }
  });
}
