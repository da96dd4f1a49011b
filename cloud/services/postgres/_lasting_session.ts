/**
 * A client's connection to PostgreSQL that outlives a reset. A reset replaces the engine, and a pool
 * would report every closed connection as an error. So, like a connection pooler, the session logs in
 * to the new engine and repeats what the client has set up, while the client sees none of it.
 */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { EngineLink } from "./_engine_link.ts";
import { noteLogin } from "./_failed_logins.ts";
import {
  encodeMessage,
  endOfMessage,
  HEADER_BYTES,
  joinMessages,
  MessageReader,
  stringAt,
  typeOf,
} from "./_messages.ts";
import { GSS_REQUEST, SSL_REQUEST } from "./_ssl_request.ts";

const CANCEL_REQUEST = 80_877_102;
const ENCRYPTION_REQUESTS = [SSL_REQUEST, GSS_REQUEST];
const AUTHENTICATION_OK = encodeMessage("R", "\0\0\0\0");
const READY_FOR_QUERY = "Z".charCodeAt(0);
const IDLE_STATUS = "I".charCodeAt(0);
const SYNC = encodeMessage("S", "");
/** A statement that changes only the session. */
const SETUP_STATEMENT =
  /^\s*(?:SET\s+(?!LOCAL\b|TRANSACTION\b|CONSTRAINTS\b)|RESET\s|LISTEN\s|UNLISTEN\s|PREPARE\s+(?!TRANSACTION\b)|DEALLOCATE\s|DISCARD\s)/i;
/** A session that has set up more is closed by a reset. */
const MAX_SETUP_STEPS = 10_000;

/** The server, as its sessions see it. */
export interface SessionHost {
  readonly sessions: Set<PostgresSession>;
  readonly isReadOnly: boolean;
  /** Has the current engine serve a link. It may ask for a password unless the client has proved it. */
  serve(link: Duplex, client: Socket, isAuthenticated: boolean): void;
  /** Is told that the engine has sent something, and so may have changed. */
  noteResponse(): void;
}

function isSetup(sql: string): boolean {
  return SETUP_STATEMENT.test(sql) &&
    sql.split(";").every((part) => part.trim() === "" || SETUP_STATEMENT.test(part));
}

export class PostgresSession extends Duplex {
  readonly #host: SessionHost;
  readonly #client: Socket;
  readonly #requests = new MessageReader();
  /** The messages that restore prepared statements, settings and subscriptions, oldest first. */
  readonly #setup = new Map<string, Buffer>();
  #link: EngineLink;
  #startup: Buffer | undefined;
  /** The key for cancel requests that the client knows, and the one that the engine knows. */
  #clientKey: Buffer | undefined;
  #engineKey: Buffer | undefined;
  /** The ReadyForQuery messages that the client waits for. */
  #awaited = 0;
  /** The names of this class's own requests, whose responses come first. */
  #hidden: string[] = [];
  /** The steps that the new engine has refused, such as a statement for a table that is gone. */
  readonly #failed = new Set<string>();
  #isAuthenticated = false;
  /** Whether the engine was replaced while the client proved its password. */
  #isStale = false;
  #isInBatch = false;
  #isInTransaction = false;
  #wasSimpleQuery = false;
  #isReadOnly = false;
  #reattached: PromiseWithResolvers<void> | undefined;

  /** Serves a client until either side ends. */
  constructor(host: SessionHost, client: Socket) {
    super();
    this.#host = host;
    this.#client = client;
    this.#link = this.#openLink();
    host.sessions.add(this);

    const finish = () => client.end(() => client.destroy());
    client.on("error", () => {}).once("close", () => this.destroy()).pipe(this);
    this.on("error", () => {}).once("end", finish).once("close", finish).pipe(client, {
      end: false,
    });
  }

  /** Resolves when the session has logged in again, or has ended. */
  get ready(): Promise<void> | undefined {
    return this.#reattached?.promise;
  }

  get #isIdle(): boolean {
    return this.#awaited === 0 && !this.#isInBatch && !this.#isInTransaction;
  }

  /** Moves to the host's current engine. A session that is at work there cannot, and is closed. */
  reattach(): void {
    const isLoggingIn = this.#clientKey === undefined;
    if ((!this.#isIdle && !isLoggingIn) || this.#setup.size > MAX_SETUP_STEPS) {
      return void this.destroy();
    }
    // An exchange of SCRAM cannot begin again, so it ends with the old engine.
    this.#isStale = this.#startup !== undefined && !this.#isAuthenticated;
    if (this.#isStale) return;
    const old = this.#link;
    this.#link = this.#openLink();
    old.destroy();
    if (this.#startup === undefined) return;
    this.#link.send(this.#startup);
    if (isLoggingIn) return;
    this.#reattached = Promise.withResolvers();
    this.#hidden = ["login"];
    this.#failed.clear();
    this.#isReadOnly = false;
    for (const [key, step] of this.#setup) this.#sendHidden(key, step);
    this.followReadOnly();
  }

  /** Applies the host's mode, now or as soon as the session is between transactions. */
  followReadOnly(): void {
    if (this.#isReadOnly === this.#host.isReadOnly) return;
    if (this.#startup === undefined || !this.#isIdle) return;
    this.#isReadOnly = this.#host.isReadOnly;
    const setting = "default_transaction_read_only";
    const sql = this.#isReadOnly ? `SET ${setting} = on` : `RESET ${setting}`;
    this.#sendHidden("mode", encodeMessage("Q", `${sql}\0`));
  }

  #sendHidden(key: string, request: Buffer): void {
    this.#hidden.push(key);
    this.#link.send(request);
  }

  #openLink(): EngineLink {
    const link: EngineLink = new EngineLink((chunk) => link !== this.#link || this.#receive(chunk));
    const finish = () => {
      if (link !== this.#link) return;
      this.#reattached?.resolve();
      this.push(null);
    };
    link.on("error", () => {}).on("close", finish);
    this.#host.serve(link, this.#client, this.#isAuthenticated);
    return link;
  }

  /** Passes on the engine's messages, and returns whether the client can take more. */
  #receive(chunk: Buffer): boolean {
    this.#host.noteResponse();
    const isUsual = this.#clientKey !== undefined && this.#hidden.length === 0;
    if (isUsual) this.#noteStatus(chunk);
    const shown = isUsual ? chunk : this.#withoutHidden(chunk);

    if (this.#isStale && this.#isAuthenticated) this.reattach();
    this.followReadOnly();
    return shown.length === 0 || this.push(shown);
  }

  /** Looks only for ReadyForQuery, and so allocates nothing for a row. */
  #noteStatus(chunk: Buffer): void {
    for (let at = 0; at < chunk.length; at = endOfMessage(chunk, at)) {
      if (chunk[at] !== READY_FOR_QUERY) continue;
      this.#awaited--;
      this.#isInTransaction = chunk[at + HEADER_BYTES] !== IDLE_STATUS;
    }
  }

  #withoutHidden(chunk: Buffer): Buffer {
    const shown: Buffer[] = [];
    for (let at = 0; at < chunk.length; at = endOfMessage(chunk, at)) {
      const message = chunk.subarray(at, endOfMessage(chunk, at));
      this.#isAuthenticated ||= message.equals(AUTHENTICATION_OK);
      if (this.#isStale && this.#isAuthenticated) break;
      if (this.#noteResponse(message)) shown.push(message);
    }
    return joinMessages(shown);
  }

  /** Returns whether the message is for the client. */
  #noteResponse(message: Buffer): boolean {
    const type = typeOf(message);
    const endsLogin = this.#clientKey === undefined && (type === "K" || type === "E");
    if (endsLogin && this.#startup !== undefined) noteLogin(this.#startup, message);
    if (type === "K") {
      this.#engineKey = Buffer.from(message.subarray(HEADER_BYTES));
      this.#clientKey ??= this.#engineKey;
    }
    if (this.#hidden.length > 0) {
      if (type === "E") this.#failed.add(this.#hidden[0]!);
      if (type === "Z") this.#hidden.shift();
      if (this.#hidden.length === 0) this.#reattached?.resolve();
      // A notification can come at any time.
      return type === "A";
    }
    this.#noteStatus(message);
    return true;
  }

  /** Handles a message that comes before the login. */
  #begin(message: Buffer): void {
    const code = message.readUInt32BE(4);
    if (ENCRYPTION_REQUESTS.includes(code)) return void this.push("N");
    if (code === CANCEL_REQUEST) {
      const key = message.subarray(8);
      const target = [...this.#host.sessions].find((one) => one.#clientKey?.equals(key));
      if (target) target.#engineKey!.copy(key);
    } else {
      this.#startup = message;
      this.#awaited++;
    }
    this.#link.send(message);
  }

  #noteRequest(message: Buffer): void {
    const type = typeOf(message);
    if (type === "Q") this.#noteStatement(stringAt(message, HEADER_BYTES));
    else if (type === "B" && this.#failed.size > 0) this.#prepareAgain(message);
    else if (type === "P") {
      const name = stringAt(message, HEADER_BYTES);
      if (name !== "") this.#remember(`prepared ${name}`, Buffer.concat([message, SYNC]));
      this.#noteStatement(stringAt(message, HEADER_BYTES + name.length + 1));
    } else if (type === "C" && message.toString("latin1", HEADER_BYTES, HEADER_BYTES + 1) === "S") {
      this.#setup.delete(`prepared ${stringAt(message, HEADER_BYTES + 1)}`);
    }
    if ("QSF".includes(type)) this.#awaited++;
    // The engine has ignored the Sync that came before the data of COPY.
    if ("cf".includes(type) && !this.#wasSimpleQuery) this.#awaited = 0;
    if ("QE".includes(type)) this.#wasSimpleQuery = type === "Q";
    if ("QSPBDEC".includes(type)) this.#isInBatch = !"QS".includes(type);
  }

  /** Repeats a failed Parse before the Bind that needs it: the test may have made the table again. */
  #prepareAgain(bind: Buffer): void {
    const key = `prepared ${stringAt(bind, bind.indexOf(0, HEADER_BYTES) + 1)}`;
    const step = this.#setup.get(key);
    const isQuiet = this.#awaited === 0 && !this.#isInBatch;
    if (step && isQuiet && this.#failed.delete(key)) this.#sendHidden(key, step);
  }

  #noteStatement(sql: string): void {
    if (this.#isInTransaction || !isSetup(sql)) return;
    if (/^\s*DISCARD\s+ALL\b/i.test(sql)) this.#setup.clear();
    else this.#remember(`statement ${sql}`, encodeMessage("Q", `${sql}\0`));
  }

  #remember(key: string, step: Buffer): void {
    if (this.#setup.size > MAX_SETUP_STEPS) return;
    this.#failed.delete(key);
    this.#setup.delete(key);
    this.#setup.set(key, step);
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error) => void): void {
    this.#requests.feed(chunk);
    const messages: Buffer[] = [];
    try {
      for (let message; (message = this.#requests.next(this.#startup !== undefined));) {
        if (this.#startup === undefined) this.#begin(message);
        else {
          this.#noteRequest(message);
          messages.push(message);
        }
      }
    } catch (error) {
      return done(error as Error);
    }
    if (messages.length === 0) done();
    else this.#link.send(joinMessages(messages), done);
  }

  override _read(): void {
    this.#link.release();
  }

  override _final(done: () => void): void {
    this.#link.push(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#host.sessions.delete(this);
    this.#reattached?.resolve();
    this.#link.destroy();
    done(error);
  }
}
