/** A small SMTP client for tests. */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { dialSocket } from "../../_internal/net/dial.ts";
import { Waiters } from "../../_internal/sync/waiters.ts";
import { Database } from "../../kv/mod.ts";

const REPLY = /^(?:\d{3}-.*\r\n)*\d{3} .*\r\n/;

export class SmtpClient implements AsyncDisposable {
  readonly #changes = new Waiters();
  readonly #sockets: Socket[] = [];
  #received = "";

  private constructor(socket: Socket) {
    this.#use(socket);
  }

  /** Connects, and reads nothing yet. */
  static async dial(url: string): Promise<SmtpClient> {
    const { hostname, port } = new URL(url);
    return new SmtpClient(await dialSocket({ hostname, port: Number(port) }));
  }

  /** Connects and greets; with an authority it uses STARTTLS. */
  static async connect(url: string, ca?: string): Promise<SmtpClient> {
    const client = await SmtpClient.dial(url);
    await client.read();
    if (ca !== undefined) {
      await client.expect("STARTTLS");
      await client.secure(ca);
    }
    await client.expect("EHLO client.test");
    return client;
  }

  get socket(): Socket {
    return this.#sockets.at(-1)!;
  }

  #use(socket: Socket): void {
    this.#sockets.push(socket);
    socket.on("error", () => {}).on("close", () => this.#changes.wake());
    socket.on("end", () => socket.destroy()).on("data", (chunk) => {
      this.#received += chunk;
      this.#changes.wake();
    }).resume();
  }

  /** Without an authority, it accepts any certificate. */
  secure(ca?: string): Promise<void> {
    const socket = this.socket.removeAllListeners("data");
    return new Promise((resolve, reject) => {
      const options = { socket, ca, servername: "localhost", rejectUnauthorized: ca !== undefined };
      this.#use(connectTls(options, resolve).once("error", reject));
    });
  }

  /** Returns the next reply, or `closed`. */
  async read(): Promise<string> {
    while (!REPLY.test(this.#received)) {
      if (this.socket.destroyed) return "closed";
      await this.#changes.wait();
    }

    const [reply] = REPLY.exec(this.#received)!;
    this.#received = this.#received.slice(reply.length);
    return reply.trimEnd();
  }

  say(line: string): Promise<string> {
    this.socket.write(`${line}\r\n`);
    return this.read();
  }

  /** Like `say()`, but a refusal is an error. */
  async expect(line: string): Promise<string> {
    const reply = await this.say(line);
    if (!/^[23]/.test(reply)) throw new Error(reply);
    return reply;
  }

  /** Sends a message whose lines end in LF, and returns its ID. */
  async send(source: string, to = ["bob@b.test"], from = "ada@a.test"): Promise<string> {
    await this.expect(`MAIL FROM:<${from}>`);
    for (const address of to) await this.expect(`RCPT TO:<${address}>`);
    await this.expect("DATA");

    const data = source.replace(/^\./gm, "..").replaceAll("\n", "\r\n");
    return (await this.expect(`${data}\r\n.`)).split(" ").at(-1)!;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await Promise.resolve();
  }
}

/** Sends one message on a connection of its own, and returns its ID. */
export async function sendMail(
  url: string,
  ...message: Parameters<SmtpClient["send"]>
): Promise<string> {
  await using client = await SmtpClient.connect(url);
  return await client.send(...message);
}

/** Fills a folder as the releases without summaries did. The message number `n` has the ID `idn`. */
export async function storeInFormat1(
  folder: string,
  sources: readonly (string | Uint8Array)[],
): Promise<void> {
  await using database = await Database.open(folder);
  const envelope = '{"from":"ada@a.test","to":["bob@b.test"],"clientName":"client.test",' +
    '"clientAddress":"127.0.0.1","username":""}\n';

  for (const [index, source] of sources.entries()) {
    const bytes = Buffer.from(source);
    const number = index + 1;
    const key = (kind: string) => Buffer.from(`mail1/${kind}/${String(number).padStart(15, "0")}`);
    const entry = `{"number":${number},"id":"id${number}","receivedMs":1700000000000,` +
      `"sizeBytes":${bytes.length},"isRead":false,"tags":[]}`;
    await database.put(key("message"), Buffer.concat([Buffer.from(envelope), bytes]));
    await database.put(key("entry"), Buffer.from(entry));
  }
}

/** A message with both kinds of text, an inline image and an attachment. */
export const RICH_MESSAGE = `From: =?utf-8?q?Zo=C3=AB?= <zoe@a.test>
To: Bob <bob@b.test>, carl@b.test
Subject: =?utf-8?b?R3LDvMOfZQ==?=
Message-ID: <two@a.test>
Date: Tue, 01 Jul 2025 10:00:00 +0200
Content-Type: multipart/mixed; boundary=outer

--outer
Content-Type: multipart/alternative; boundary=inner

--inner
Content-Type: text/plain; charset=iso-8859-1
Content-Transfer-Encoding: quoted-printable

Caf=E9 (see https://a.test/plain).
--inner
Content-Type: multipart/related; boundary=related

--related
Content-Type: text/html

<p>Please <a href="https://a.test/?a=1&amp;b=2">confirm</a><img src="cid:logo"></p>
--related
Content-Type: image/png
Content-ID: <logo>
Content-Transfer-Encoding: base64

UE5H
--related--
--inner--
--outer
Content-Type: application/pdf
Content-Disposition: attachment; filename*=utf-8''%C3%A4.pdf

PDF
--outer--`;
