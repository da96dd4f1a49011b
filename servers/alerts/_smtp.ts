/** Sends a mail by SMTP (RFC 5321), with STARTTLS (RFC 3207) and login (RFC 4954). */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { isLoopback } from "../../_internal/net/address.ts";
import { dialSocket, type DialTls, startTls } from "../../_internal/net/dial.ts";
import { Refusal } from "./_outbox.ts";

type Pairs = readonly (readonly [string, string])[];
/** `bodies` are alternatives by content type, the preferred one last. */
export type Mail = { from: string; to: string; headers: Pairs; bodies: Pairs };
export interface MailServer extends Record<"hostname" | "hello" | "identity" | "user", string> {
  readonly port: number;
  readonly encryption: "none" | "starttls" | "tls";
  tls(): DialTls;
  password(): string;
}

const MAX_REPLY_LENGTH = 65_536;
const ADDRESS = /^[^\s<>@\p{Cc}]+@[^\s<>@\p{Cc}]+$/u;
const base64 = (text: string) => Buffer.from(text).toString("base64");

/** The bare addresses of a list such as `Ada <ada@example.com>, ops@example.com`. */
function addressesOf(list: string): string[] {
  const items = list.replace(/"[^"]*"/g, "").split(",").filter((item) => item.trim() !== "");
  const all = items.map((item) => /<(.*)>\s*$/.exec(item)?.[1] ?? item.trim());
  if (all.length > 0 && all.every((address) => ADDRESS.test(address))) return all;
  throw new Refusal(`${JSON.stringify(list)} is not a list of mail addresses`);
}

/** RFC 2047. A line break in a label must not begin another header. */
function formatHeader([name, value]: Pairs[number]): string {
  const line = value.trim().replace(/\p{Cc}+/gu, " ");
  const encode = (text: string) =>
    text.match(/[^]{1,11}/gu)!.map((part) => `=?utf-8?b?${base64(part)}?=`).join("\r\n ");
  const isPlain = !/[^ -~]|=\?|.{900}/.test(line), hasAddresses = /^(?:From|To|Cc)$/.test(name);
  return `${name}: ${
    isPlain ? line : line.replace(hasAddresses ? /[^,<>]+(?= <)/g : /.+/s, encode)
  }`;
}

/** With bodies in Base64, no line begins with a dot or is too long. */
function formatMail({ headers, bodies }: Mail): string {
  const boundary = crypto.randomUUID();
  const parts = bodies.filter(([, text]) => text !== "").flatMap(([type, text]) => [
    `\r\n--${boundary}\r\nContent-Type: ${type}; charset=utf-8`,
    "Content-Transfer-Encoding: base64\r\n",
    ...base64(text).match(/.{1,76}/g)!,
  ]);
  const type = `MIME-Version: 1.0\r\nContent-Type: multipart/alternative; boundary="${boundary}"`;
  return [...headers.map(formatHeader), type, ...parts, `\r\n--${boundary}--`].join("\r\n");
}

/** Sends a line, if any, and returns the reply. Throws if that tells of a failure. */
function ask(socket: Socket, line?: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let reply = "";
    const onClose = () => reject(new Error("the mail server closed the connection or timed out"));
    const onData = (chunk: Buffer) => {
      reply += chunk.toString();
      if (reply.length < MAX_REPLY_LENGTH && !/^\d{3}(?: .*)?\r?\n/m.test(reply)) return;
      socket.off("data", onData).off("close", onClose);
      if (/^[23]\d\d/.test(reply)) return resolve(reply);
      // 421 and 535 concern the connection and the login, and so every message.
      const Failure = /^(?:421|535)/.test(reply) ? Error : Refusal;
      reject(new Failure(`the mail server responded with ${reply.trim().slice(0, 200)}`));
    };
    if (socket.destroyed) return onClose();
    socket.on("data", onData).on("close", onClose);
    if (line !== undefined) socket.write(`${line}\r\n`);
  });
}

function loginOf({ identity, user, password, ...server }: MailServer, features: string): string[] {
  if (!user || !/^250.AUTH\b/im.test(features)) return [];
  if (server.encryption === "none" && !isLoopback(server.hostname)) {
    throw new Error("a password is not sent without TLS; set require_tls");
  }
  const plain = `AUTH PLAIN ${base64(`${identity}\0${user}\0${password()}`)}`;
  const hasPlain = /^250.AUTH\b.*[ =]PLAIN\b/im.test(features);
  return hasPlain ? [plain] : ["AUTH LOGIN", base64(user), base64(password())];
}

/** Resolves when the server has taken the mail for all recipients. */
export async function sendMail(server: MailServer, mail: Mail, signal: AbortSignal): Promise<void> {
  const { hostname, port, encryption } = server, hello = `EHLO ${server.hello}`;
  const recipients = addressesOf(mail.to).map((address) => `RCPT TO:<${address}>`);
  const envelope = [`MAIL FROM:<${addressesOf(mail.from)[0]}>`, ...recipients, "DATA"];
  let socket = (await dialSocket({ hostname, port }, { signal })).on("error", () => {});
  const end = () => void socket.destroy();
  signal.addEventListener("abort", end);
  try {
    if (encryption === "starttls") {
      for (const it of [undefined, hello, "STARTTLS"]) await ask(socket, it);
    }
    if (encryption !== "none") {
      const tls = server.tls(), serverName = tls.serverName ?? hostname;
      socket = (await startTls(socket, { ...tls, serverName }, { signal })).on("error", () => {});
    }
    if (encryption !== "starttls") await ask(socket);
    const login = loginOf(server, await ask(socket, hello));
    for (const line of [...login, ...envelope, `${formatMail(mail)}\r\n.`]) await ask(socket, line);
    await ask(socket, "QUIT").catch(() => {});
  } finally {
    end();
  }
}
