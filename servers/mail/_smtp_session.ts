/**
 * The server's side of SMTP (RFC 5321), with AUTH (4954), STARTTLS (3207), SIZE (1870), 8BITMIME
 * (6152), SMTPUTF8 (6531) and PIPELINING (2920). Every message ends in the store.
 */
import { Buffer } from "node:buffer";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import {
  CodedError,
  isOutcomeUnknown,
  reasonOf,
  UNKNOWN_OUTCOME,
} from "../../_internal/coded_error.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { type Log, logEntry } from "../../_internal/log.ts";
import { messageOf } from "../../_internal/message_of.ts";
import type { TlsAcceptor } from "../../_internal/net/tls_acceptor.ts";
import type { Clock } from "../../_internal/time.ts";
import type { Logins } from "./_logins.ts";
import type { Envelope } from "./_mail.ts";
import type { Product } from "./products/products.ts";
import { Disconnect, type SmtpConnection } from "./_smtp_connection.ts";
import type { MailStore } from "./_store.ts";
import type { MailLimits } from "./limits.ts";
import type { MailEncryption } from "./options.ts";

/** The parts that all sessions of a server share. */
export interface SmtpHost {
  readonly store: MailStore;
  readonly product: Product;
  readonly clock: Clock;
  readonly limits: MailLimits;
  readonly logins: Logins;
  readonly tls: { readonly acceptor: TlsAcceptor; readonly mode: MailEncryption } | undefined;
  readonly hiddenExtensions: readonly string[];
  readonly log: Log | undefined;
  readonly counters: { accepted: number; refused: number; pendingBytes: number };
}

/** Ends a command. The message is its reply. */
export class Refusal extends Error {}

const SERVER_NAME = "localhost";
const OK = "250 2.0.0 OK";
const MAX_NAME_LENGTH = 320;
const MAX_FAILED_LOGINS = 10;
const PATH =
  /^(?<word>FROM|TO): *(?:<(?<bracketed>(?:"(?:[^"\\]|\\.)*")?[^<>]*)>|(?<bare>[^\s<>]+))(?<parameters>(?: .*)?)$/i;
const SOURCE_ROUTE = /^@[^:]*:/;
const BASE64 = /^[a-z0-9+/]*={0,2}$/i;
/** A web page can post commands to any port, but they come after such a line. */
const HTTP_LINE = /^(?:(?:GET|HEAD|POST|PUT|DELETE|OPTIONS|PATCH) |host:)/i;

function readPath(
  word: "FROM" | "TO",
  argument: string,
  product: Product,
): [address: string, parameters: string[]] {
  const path = PATH.exec(argument)?.groups;
  const address = path?.["bracketed"] ?? (product.needsBrackets ? undefined : path?.["bare"]);
  if (address === undefined || path!["word"]!.toUpperCase() !== word) {
    throw new Refusal(`501 5.5.4 Expected ${word}:<address>`);
  }

  if (address.length > MAX_NAME_LENGTH) throw new Refusal("501 5.1.3 The address is too long");
  if (address !== "" && !product.address.test(address)) {
    throw new Refusal(
      `${product.badAddressCode} 5.1.3 Expected an address such as ada@example.com`,
    );
  }
  return [address.replace(SOURCE_ROUTE, ""), path!["parameters"]!.toUpperCase().split(" ")];
}

function refuseMessage({ counters, log }: SmtpHost, reply: string): never {
  counters.refused++;
  log?.(logEntry("warn", "a message was refused", { reply }));
  throw new Refusal(reply);
}

function checkSize(host: SmtpHost, sizeBytes: number): void {
  const limit = host.limits.maxMessageBytes;
  if (sizeBytes <= limit) return;
  refuseMessage(host, `552 5.3.4 The message is larger than maxMessageBytes, ${limit} bytes`);
}

/**
 * Stores a message, and returns its ID.
 *
 * @throws {Refusal} If it is too large, or the store fails.
 */
export async function keepMessage(
  host: SmtpHost,
  envelope: Envelope,
  source: Uint8Array,
): Promise<string> {
  const { store, product, counters, log } = host;
  checkSize(host, source.length);

  const copies = product.hasMailboxes ? envelope.to.map((address) => [address]) : [envelope.to];
  let id = "";
  try {
    for (const to of copies) id = (await store.add({ ...envelope, to }, source)).id;
  } catch (error) {
    // Some mailboxes may have their copies by now.
    const outcome = id !== "" || isOutcomeUnknown(error) ? `. ${UNKNOWN_OUTCOME}` : "";
    const isFull = error instanceof CodedError && reasonOf(error) === "disk_full";
    if (isFull) refuseMessage(host, `452 4.3.1 The disk is full${outcome}`);
    log?.(logEntry("error", "a message cannot be stored", { reason: messageOf(error) }));
    refuseMessage(host, `451 4.3.0 The message cannot be stored${outcome}`);
  }

  counters.accepted++;
  log?.(logEntry("info", "a message has arrived", { id, sizeBytes: source.length }));
  return id;
}

/** One client's session. */
export class SmtpSession {
  readonly #host: SmtpHost;
  readonly #connection: SmtpConnection;
  readonly #clientAddress: string;
  #clientName: string | undefined;
  #username: string | undefined;
  #transaction: { from: string; to: string[] } | undefined;
  #failedLogins = 0;

  constructor(host: SmtpHost, connection: SmtpConnection, clientAddress: string) {
    this.#host = host;
    this.#connection = connection;
    this.#clientAddress = clientAddress;
  }

  /** Serves the client, and closes its connection. It never rejects. */
  async run(): Promise<void> {
    const { tls, log } = this.#host;
    const connection = this.#connection;

    try {
      if (tls?.mode === "implicit") await connection.secure(tls.acceptor);
      await connection.reply(`220 ${SERVER_NAME} ESMTP groundwork`);
      while (true) await this.#serveCommand();
    } catch (error) {
      if (error instanceof Disconnect) return connection.close(error.message);
      log?.(logEntry("error", "an SMTP session has failed", { reason: messageOf(error) }));
      connection.close("421 4.3.0 Internal error");
    }
  }

  async #serveCommand(): Promise<void> {
    await turnIfDue();
    const line = await this.#connection.readLine();
    if (HTTP_LINE.test(line)) throw new Disconnect("421 4.7.0 This port speaks SMTP, not HTTP");

    let reply: string | undefined;
    try {
      reply = await this.#execute(line);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      reply = error.message;
    }
    if (reply !== undefined) await this.#connection.reply(reply);
  }

  #execute(line: string): string | Promise<string | undefined> {
    const [verb = ""] = line.split(/\s/, 1);
    const argument = line.slice(verb.length).trim();
    if (this.#host.product.missingCommands.includes(verb.toUpperCase())) {
      return "502 5.5.1 This command is not supported";
    }

    switch (verb.toUpperCase()) {
      case "EHLO":
        return this.#greet(argument, this.#extensions());
      case "HELO":
        return this.#greet(argument, []);
      case "STARTTLS":
        return this.#startTls();
      case "AUTH":
        return this.#logIn(argument);
      case "MAIL":
        return this.#begin(argument);
      case "RCPT":
        return this.#addRecipient(argument);
      case "DATA":
        // People who type or pipe their commands end all lines so.
        return this.#receive(!line.endsWith("\r\n"));
      case "RSET":
        this.#transaction = undefined;
        return OK;
      case "NOOP":
        return OK;
      case "VRFY":
        return "252 2.1.5 Mail for any address is accepted";
      case "HELP":
        return "214 2.0.0 This server keeps all mail, and never sends it on";
      case "QUIT":
        throw new Disconnect("221 2.0.0 Bye");
      default:
        return "500 5.5.2 Unknown command";
    }
  }

  get #lacksTls(): boolean {
    return this.#host.tls?.mode === "required" && !this.#connection.isSecure;
  }

  #extensions(): string[] {
    const { tls, limits: { maxMessageBytes }, hiddenExtensions, logins, product } = this.#host;
    const offersAuth = !this.#lacksTls && (logins.areRequired || product.offersOptionalAuth);
    return [
      ...["PIPELINING", "8BITMIME", "SMTPUTF8", "ENHANCEDSTATUSCODES"],
      `SIZE ${maxMessageBytes < Infinity ? Math.floor(maxMessageBytes) : 0}`,
      ...tls !== undefined && !this.#connection.isSecure ? ["STARTTLS"] : [],
      ...offersAuth ? ["AUTH PLAIN LOGIN"] : [],
    ].filter((extension) => !hiddenExtensions.includes(extension.split(" ")[0]!));
  }

  #greet(clientName: string, extensions: readonly string[]): string {
    if (!this.#host.product.clientName.test(clientName)) {
      throw new Refusal("501 5.5.4 Expected the client's name");
    }
    this.#clientName = clientName.slice(0, MAX_NAME_LENGTH).split(/\s/)[0];
    this.#transaction = undefined;

    const lines = [SERVER_NAME, ...extensions];
    return lines.map((text, index) => `250${index < lines.length - 1 ? "-" : " "}${text}`)
      .join("\r\n");
  }

  async #startTls(): Promise<undefined> {
    const { tls } = this.#host;
    if (tls === undefined) throw new Refusal("502 5.5.1 This server was started without TLS");
    if (this.#connection.isSecure) throw new Refusal("503 5.5.1 TLS is already in use");

    await this.#connection.secure(tls.acceptor, "220 2.0.0 Ready for TLS");
    this.#clientName = undefined;
    this.#username = undefined;
    this.#transaction = undefined;
  }

  /** Checks what both a login and a transaction need. */
  #checkReady(): void {
    if (this.#lacksTls) throw new Refusal("530 5.7.0 Send STARTTLS first");
    if (this.#clientName === undefined) throw new Refusal("503 5.5.1 Send EHLO first");
    if (this.#transaction !== undefined) throw new Refusal("503 5.5.1 A message is in progress");
  }

  async #logIn(argument: string): Promise<string> {
    if (this.#host.hiddenExtensions.includes("AUTH")) {
      throw new Refusal("502 5.5.1 This server was started without AUTH");
    }
    this.#checkReady();
    if (this.#username !== undefined) throw new Refusal("503 5.5.1 Already logged in");

    const [mechanism = "", initial] = argument.split(/ +/);
    const [username, password] = await this.#readLogin(mechanism.toUpperCase(), initial);
    if (this.#host.logins.accept(username, password)) {
      this.#username = username.slice(0, MAX_NAME_LENGTH);
      return "235 2.7.0 Logged in";
    }

    this.#host.log?.(logEntry("warn", "a login has failed", { client: this.#clientAddress }));
    if (++this.#failedLogins < MAX_FAILED_LOGINS) return "535 5.7.8 Wrong user name or password";
    throw new Disconnect("421 4.7.0 Too many failed logins");
  }

  async #readLogin(mechanism: string, initial: string | undefined): Promise<[string, string]> {
    if (mechanism === "LOGIN") {
      return [await this.#ask("Username:", initial), await this.#ask("Password:")];
    }
    if (mechanism !== "PLAIN") throw new Refusal("504 5.5.4 The mechanisms are PLAIN and LOGIN");

    const [, username, password] = (await this.#ask("", initial)).split("\0");
    if (password === undefined) throw new Refusal("501 5.5.2 Expected a user name and a password");
    return [username!, password];
  }

  /** Returns the client's response to a challenge, which it may have sent in advance. */
  async #ask(challenge: string, response?: string): Promise<string> {
    if (response === undefined) {
      await this.#connection.reply(`334 ${btoa(challenge)}`);
      response = (await this.#connection.readLine()).trim();
    }

    if (response === "*") throw new Refusal("501 5.7.0 The login is cancelled");
    if (!BASE64.test(response)) throw new Refusal("501 5.5.2 Expected Base64");
    return Buffer.from(response, "base64").toString();
  }

  #begin(argument: string): string {
    const { product } = this.#host;
    if (product.restartsAtMail) this.#transaction = undefined;
    this.#checkReady();
    if (this.#host.logins.areRequired && this.#username === undefined) {
      throw new Refusal("530 5.7.0 Authentication required");
    }

    // Mailpit and MailDev ignore other parameters, such as those of delivery notifications.
    const [from, parameters] = readPath("FROM", argument, product);
    const size = parameters.find((word) => word.startsWith("SIZE="))?.split("=")[1] ?? "0";
    if (!/^\d+$/.test(size)) throw new Refusal("501 5.5.4 SIZE needs a number");
    checkSize(this.#host, Number(size));

    const needsTls = product.honorsRequireTls && parameters.includes("REQUIRETLS");
    if (needsTls && !this.#connection.isSecure) {
      throw new Refusal("530 5.7.10 REQUIRETLS needs TLS");
    }

    this.#transaction = { from, to: [] };
    return "250 2.1.0 OK";
  }

  #addRecipient(argument: string): string {
    if (this.#transaction === undefined) throw new Refusal("503 5.5.1 Send MAIL first");
    const [address] = readPath("TO", argument, this.#host.product);
    if (address === "") throw new Refusal("501 5.1.3 The address is empty");

    const { to } = this.#transaction;
    if (to.length >= this.#host.limits.maxRecipients) {
      throw new Refusal("452 4.5.3 Too many recipients");
    }
    to.push(address);
    return "250 2.1.5 OK";
  }

  async #receive(allowsBareLf: boolean): Promise<string> {
    if (!this.#transaction?.to.length) throw new Refusal("503 5.5.1 Send MAIL and RCPT first");
    const envelope: Envelope = {
      ...this.#transaction,
      clientName: this.#clientName!,
      clientAddress: this.#clientAddress,
      username: this.#username ?? "",
    };
    this.#transaction = undefined;
    await this.#connection.reply("354 End the message with a line that has only a dot");

    const { limits, counters } = this.#host;
    const source = new ByteWriter();
    let sizeBytes = 0;
    let keptBytes = 0;
    try {
      // A message that does not fit is still read to its end, where the client expects the reply.
      await this.#connection.readData(allowsBareLf, (piece) => {
        const isWhole = keptBytes === sizeBytes;
        const hasRoom = counters.pendingBytes + piece.length <= limits.maxPendingBytes;
        sizeBytes += piece.length;
        if (!isWhole || !hasRoom || sizeBytes > limits.maxMessageBytes) return;

        source.append(piece);
        keptBytes += piece.length;
        counters.pendingBytes += piece.length;
      });

      checkSize(this.#host, sizeBytes);
      if (keptBytes < sizeBytes) {
        refuseMessage(this.#host, "452 4.3.1 The messages exceed maxPendingBytes");
      }
      // Tests read the ID from this wording, which the other mail catchers share.
      return `250 2.0.0 Ok: queued as ${await keepMessage(this.#host, envelope, source.view())}`;
    } finally {
      counters.pendingBytes -= keptBytes;
    }
  }
}
