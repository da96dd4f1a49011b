/**
 * One connection: requests out in batches, replies matched to commands in order.
 *
 * It ends once and never comes back; what was unanswered then is handed to its owner, in two queues:
 * written and not written. Whoever owns it decides what is asked again.
 */
import { backoffMs } from "../../_internal/backoff.ts";
import { turnAfterRead } from "../../_internal/event_loop.ts";
import { microtask, sleep, systemClock, type Timer } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import { dial, type DialTls } from "../../_internal/net/dial.ts";
import { Command, CommandQueue, type Decode, type Pending, Unanswered } from "./_command.ts";
import { INCOMPLETE, Push, ReplyReader } from "./_decode.ts";
import { MAX_WRITE_BYTES, RequestBatch, type Words } from "./_encode.ts";
import {
  RedisConnectionError,
  RedisError,
  RedisProtocolError,
  RedisReplyError,
  RedisTimeoutError,
  RedisUsageError,
} from "./errors.ts";
import type { Settings } from "./_settings.ts";
import type { RedisTlsOptions } from "./options.ts";
import type { RedisReply } from "./reply.ts";

/** The waits between checks of whether a server has loaded its data. */
const LOADING_BACKOFF = { baseMs: 10, maxMs: 250, jitter: 0 };
/** Bytes of a request or a reply from which others wait as long as it moves. */
const LARGE_BYTES = 1024 * 1024;
/** How long a reply may take before other nodes of a cluster are preferred. */
const STALL_MS = 1_000;
/** How long input is read after a failed write, unless it ends sooner. */
const LAST_READS_MS = 1_000;
/** Redis 6 wraps the error of a script's command in one of its own. */
const READONLY_IN_SCRIPT = /^ERR Error running script .* -?READONLY /;

function isLoading(reply: unknown): boolean {
  return reply instanceof RedisReplyError && reply.code === "LOADING";
}

function isReadOnlyError(reply: unknown): boolean {
  return reply instanceof RedisReplyError &&
    (reply.code === "READONLY" || READONLY_IN_SCRIPT.test(reply.message));
}

async function askPassword(provide: () => string | Promise<string>): Promise<string> {
  const password = await provide();
  if (typeof password === "string") return password;
  throw new RedisUsageError("Cannot log in: the password function did not return a string");
}

function dialTlsOf({ servername, rejectUnauthorized, ...pems }: RedisTlsOptions): DialTls {
  return {
    ...pems,
    serverName: servername,
    verify: rejectUnauthorized === false ? "none" : "full",
  };
}

/** Takes messages that answer no command. */
export type PushHandler = (items: RedisReply[] | RedisReplyError) => void;

/** The callbacks of a connection's owner. */
export interface ConnectionEvents {
  /** Takes messages that answer no command. */
  onPush?: PushHandler;
  /** Called once, with what was written and not answered, and what was not written. */
  onEnd?: (error: RedisError, sent: CommandQueue, waiting: CommandQueue) => void;
}

/** A socket that speaks RESP. */
export class Connection {
  /** Takes messages that answer no command; until it is set they are dropped. */
  onPush: PushHandler | undefined;
  /** Takes what is left when it ends; without it everything fails. */
  onEnd: ConnectionEvents["onEnd"];
  /** Takes commands that the server refused because it still reads its data; without it they fail. */
  onLoading: ((command: Pending) => void) | undefined;
  /** Called when the server answers `READONLY`, if the settings ask for a new connection then. */
  onReadOnly: (() => void) | undefined;
  /** The protocol that was agreed. */
  protocol: 2 | 3 = 2;
  /** The server's number for this connection; 0 where it told none. */
  id = 0;
  /** Whether arrays are messages: a RESP2 connection that subscribes. */
  messagesOnly = false;
  /** Where to, and the limits. */
  readonly settings: Settings;
  readonly #conn: ByteStream;
  readonly #reader: ReplyReader;
  readonly #batch = new RequestBatch();
  #waiting = new CommandQueue();
  #sent = new CommandQueue();
  #scheduled = false;
  #writing = false;
  /** The error to end with once every command that was written has its reply. */
  #retiring: RedisError | undefined;
  #ended: RedisError | undefined;
  #now = 0;
  #lastReceived = systemClock.monotonic();
  /** When a part of a large request or reply was last on its way. */
  #movedAt = -Infinity;
  #pinged = false;
  #deadlineTimer: Timer | undefined;
  #aliveTimer: Timer | undefined;
  #lastReads: Timer | undefined;
  #idle: (() => void)[] = [];
  readonly #done: Promise<void>;

  private constructor(conn: ByteStream, settings: Settings) {
    this.#conn = conn;
    this.settings = settings;
    this.#reader = new ReplyReader(settings);
    if (settings.keepAliveMs > 0) this.#watch(settings.keepAliveMs);
    this.#done = this.#read();
  }

  /**
   * Connects, authenticates and greets.
   *
   * @throws {RedisConnectionError} `ERR_REDIS_CONNECT` when the server cannot be reached.
   * @throws {RedisTimeoutError} when that takes too long.
   * @throws {RedisReplyError} when the server refuses.
   */
  static async open(settings: Settings, signal?: AbortSignal): Promise<Connection> {
    signal?.throwIfAborted();
    const failed = Promise.withResolvers<never>();
    const stop = new AbortController();
    failed.promise.catch((reason) => stop.abort(reason));
    const abort = (): void => failed.reject(signal!.reason);
    signal?.addEventListener("abort", abort);
    const timer = systemClock.after(settings.connectTimeoutMs, () => {
      failed.reject(
        new RedisTimeoutError(
          `Cannot connect to ${
            describe(settings)
          }: not ready within ${settings.connectTimeoutMs} ms`,
          settings.connectTimeoutMs,
        ),
      );
    });
    try {
      const { path, discovery } = settings;
      const { hostname, port } = discovery ? await discovery.locate(stop.signal) : settings;
      const tls = settings.tls && dialTlsOf(settings.tls);
      const conn = path === undefined
        ? await dial({ hostname, port }, { tls, signal: stop.signal })
        : await dial({ path }, { signal: stop.signal });
      const connection = outsideTrace(() => new Connection(conn, settings));
      try {
        await Promise.race([connection.#greet(), failed.promise]);
        if (discovery) {
          await Promise.race([discovery.accept(connection, { hostname, port }), failed.promise]);
        }
      } catch (error) {
        await connection.destroy();
        throw error;
      }
      return connection;
    } catch (error) {
      if (error instanceof RedisError && !(error instanceof RedisConnectionError)) throw error;
      if (signal?.aborted && error === signal.reason) throw error;
      throw new RedisConnectionError(
        "ERR_REDIS_CONNECT",
        `Cannot connect to ${describe(settings)}: ${(error as Error).message}`,
        { cause: error },
      );
    } finally {
      timer.cancel();
      signal?.removeEventListener("abort", abort);
    }
  }

  async #greet(): Promise<void> {
    const { username, password: given, clientName, db, greeting } = this.settings;
    const password = typeof given === "function" ? await askPassword(given) : given;

    if (this.settings.protocol === 3) {
      const words = ["HELLO", "3"];
      if (password !== undefined) words.push("AUTH", username ?? "default", password);
      if (clientName !== undefined) words.push("SETNAME", clientName);
      try {
        const reply = await this.call(words);
        this.protocol = 3;
        const id = reply instanceof Map ? reply.get("id") : undefined;
        if (typeof id === "number") this.id = id;
      } catch (error) {
        const refused = error instanceof RedisReplyError &&
          (error.code === "NOPROTO" || /unknown command|syntax error/i.test(error.message));
        if (!refused) throw error;
      }
    }
    if (this.protocol === 2) {
      if (password !== undefined) {
        await this.call(username === undefined ? ["AUTH", password] : ["AUTH", username, password]);
      }
      if (clientName !== undefined) await this.call(["CLIENT", "SETNAME", clientName]);
    }
    if (db !== 0) await this.#callWhenLoaded(["SELECT", String(db)]);
    for (const words of greeting) await this.#callWhenLoaded(words);
  }

  /** Calls again as long as the server reads its data. */
  async #callWhenLoaded(words: Words): Promise<void> {
    for (let attempt = 0;; attempt++) {
      try {
        await new Promise<RedisReply>((resolve, reject) => {
          const command = new Command<RedisReply>(words, false, undefined, resolve, reject);
          command.isProbe = true;
          this.send(command);
        });
        return;
      } catch (error) {
        if (!isLoading(error)) throw error;
      }
      await sleep(backoffMs(attempt, LOADING_BACKOFF));
    }
  }

  /** Settles when the server has read its data, or the connection has ended. */
  async loaded(): Promise<void> {
    try {
      await this.#callWhenLoaded(["PING"]);
    } catch {
      // Other refusals are for whoever asks for something.
    }
  }

  /** Whether it has ended. */
  get ended(): boolean {
    return this.#ended !== undefined;
  }

  /** The error that ended it. */
  get error(): RedisError | undefined {
    return this.#ended;
  }

  /** Whether the next reply is overdue, or its caller has already given up on it. */
  get isStalled(): boolean {
    const { head } = this.#sent;
    return head !== null && (head.settled || systemClock.monotonic() - head.issuedAt > STALL_MS);
  }

  /** How many commands wait, written or not. */
  get pending(): number {
    return this.#waiting.size + this.#sent.size;
  }

  /** Sends a command. After the end it fails at once. */
  send(command: Pending): void {
    if (this.#ended !== undefined) {
      command.fail(
        new RedisConnectionError("ERR_REDIS_CONNECT", this.#ended.message, { cause: this.#ended }),
      );
      return;
    }
    if (this.pending >= this.settings.maxPendingCommands) {
      command.fail(
        new RedisConnectionError(
          "ERR_REDIS_QUEUE_FULL",
          `Cannot send ${command.name}: ${this.pending} commands wait for their replies`,
        ),
      );
      return;
    }
    // The commands of one tick share one reading of the clock.
    if (!this.#scheduled || this.#writing) this.#now = systemClock.monotonic();
    this.#schedule();
    if (command.issuedAt === 0) command.issuedAt = this.#now;
    if (this.#deadlineTimer === undefined) this.#armDeadline(this.settings.commandTimeoutMs);
    this.#waiting.push(command);
  }

  /** Sends a request and gives its value. */
  call<T = RedisReply>(
    words: Words,
    decode?: Decode<T>,
    asBytes = false,
    exempt = false,
  ): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const command = new Command<T>(words, asBytes, decode, resolve, reject);
      if (exempt) command.issuedAt = Infinity;
      this.send(command);
    });
  }

  /** Settles when nothing waits any more, or it has ended. */
  drained(): Promise<void> {
    if (this.pending === 0 || this.ended) return Promise.resolve();
    return new Promise((resolve) => this.#idle.push(resolve));
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    if (!this.#writing) microtask(this.#flushSoon);
  }

  /** One more turn of the microtask queue lets callers that await in between join the batch. */
  readonly #flushSoon = (): void => microtask(this.#flush);

  readonly #flush = (): void => {
    this.#scheduled = false;
    if (this.#writing || this.#ended !== undefined || this.#retiring !== undefined) return;
    const batch = this.#batch;
    const waiting = this.#waiting;
    const sent = this.#sent;
    while (batch.sizeBytes < MAX_WRITE_BYTES) {
      const command = waiting.shift();
      if (command === null) break;
      if (command.settled) continue;
      batch.mark();
      try {
        command.encode(batch);
      } catch (cause) {
        batch.rollback();
        command.fail(
          new RedisUsageError(`Cannot encode ${command.name}: ${(cause as Error).message}`, {
            cause,
          }),
        );
        continue;
      }
      if (command instanceof Unanswered) continue;
      command.sent = true;
      sent.push(command);
    }
    if (batch.sizeBytes === 0) return this.#notifyIdle();
    this.#writing = true;
    this.#write(batch).then(this.#written, this.#failed);
  };

  async #write(batch: RequestBatch): Promise<void> {
    for (const piece of batch.take()) {
      let at = await this.#conn.write(piece) ?? piece.length;
      while (at < piece.length) {
        if (piece.length > LARGE_BYTES) this.#movedAt = systemClock.monotonic();
        at += await this.#conn.write(piece.subarray(at)) ?? piece.length;
      }
    }
  }

  readonly #written = (): void => {
    this.#writing = false;
    if (this.#waiting.head !== null) this.#flush();
    else this.#notifyIdle();
  };

  /** Reads on after a failed write: replies to earlier commands may have come before. */
  readonly #failed = (error: Error): void => {
    if (this.#ended !== undefined) return;
    this.#lastReads = systemClock.after(LAST_READS_MS, () => void this.#end(this.#lost(error)));
  };

  #lost(cause: unknown): RedisConnectionError {
    const why = cause instanceof Error ? cause.message : "the server closed it";
    return new RedisConnectionError(
      "ERR_REDIS_CONNECT",
      `The connection to ${describe(this.settings)} ended: ${why}`,
      cause instanceof Error ? { cause } : {},
    );
  }

  async #read(): Promise<void> {
    const reader = this.#reader;
    for (;;) {
      let count: number | null;
      try {
        count = await this.#conn.read(reader.space());
      } catch (error) {
        return this.#end(this.#lost(error));
      }
      if (count === null) return this.#end(this.#lost(undefined));
      if (this.#ended !== undefined) return;
      reader.commit(count);
      if (reader.pendingBytes > LARGE_BYTES) this.#movedAt = systemClock.monotonic();
      this.#lastReceived = systemClock.monotonic();
      this.#pinged = false;
      try {
        this.#dispatch();
      } catch (error) {
        return this.#end(
          error instanceof RedisError
            ? error
            : new RedisProtocolError("The server sent a reply that is too large", { cause: error }),
        );
      }
      if (this.#retiring !== undefined && this.#sent.size === 0) return this.#end(this.#retiring);
      this.#notifyIdle();

      const turn = turnAfterRead(count);
      if (turn !== undefined) await turn;
    }
  }

  #dispatch(): void {
    const reader = this.#reader;
    const sent = this.#sent;
    for (;;) {
      const head = sent.head;
      reader.asBytes = head !== null ? head.asBytes : this.messagesOnly && reader.pushBytes;
      const reply = reader.next();
      if (reply === INCOMPLETE) return;
      if (isReadOnlyError(reply) && this.settings.reconnectsOnReadOnly) this.onReadOnly?.();
      if (reply instanceof Push) {
        this.onPush?.(reply.items);
      } else if (head === null) {
        if (this.messagesOnly && (Array.isArray(reply) || reply instanceof RedisReplyError)) {
          this.onPush?.(reply);
        } else if (!this.messagesOnly || reply !== "PONG") {
          throw new RedisProtocolError("The server sent a reply that nobody asked for");
        }
      } else if (
        this.onLoading !== undefined && head instanceof Command && !head.isProbe && isLoading(reply)
      ) {
        sent.shift();
        head.sent = false;
        this.onLoading(head);
      } else if (head.receive(reply)) {
        sent.shift();
      }
    }
  }

  #notifyIdle(): void {
    if (this.#idle.length === 0 || this.pending > 0) return;
    const waiters = this.#idle;
    this.#idle = [];
    for (const waiter of waiters) waiter();
  }

  #armDeadline(afterMs: number): void {
    if (this.settings.commandTimeoutMs === 0) return;
    this.#deadlineTimer = systemClock.after(afterMs, this.#onDeadline);
  }

  readonly #onDeadline = (): void => {
    this.#deadlineTimer = undefined;
    const limit = this.settings.commandTimeoutMs;
    const before = systemClock.monotonic() - limit;
    // Commands queued behind a large value are waiting for that value, not for the server.
    if (this.#movedAt > before) {
      return this.#armDeadline(Math.max(1, Math.ceil(this.#movedAt - before)));
    }
    const late = (command: Pending): Error => timedOut(command, limit);
    this.#sent.expire(before, late);
    this.#waiting.expire(before, late);
    const oldest = this.#sent.oldest ?? this.#waiting.oldest;
    if (oldest === undefined) return;
    this.#armDeadline(Math.max(1, Math.ceil(oldest + limit - systemClock.monotonic())));
  };

  #watch(afterMs: number): void {
    this.#aliveTimer = systemClock.after(afterMs, () => {
      const limit = this.settings.keepAliveMs;
      const silent = systemClock.monotonic() - this.#lastReceived;
      if (silent < limit * 0.9) return this.#watch(limit - silent);
      if (this.#pinged) {
        void this.#end(
          new RedisConnectionError(
            "ERR_REDIS_CONNECT",
            `The connection to ${describe(this.settings)} is dead: silent for ${
              Math.round(silent)
            } ms`,
          ),
        );
        return;
      }
      this.#pinged = true;
      this.#ping();
      this.#watch(limit);
    });
  }

  #ping(): void {
    if (!this.messagesOnly) return void this.call(["PING"], undefined, false, true).catch(() => {});
    // Answered by a message of its own, so nothing is queued for it.
    this.writeRaw(["PING"]);
  }

  /** Writes a request whose reply is a message. */
  writeRaw(words: Words): void {
    if (this.#ended !== undefined) return;
    this.#waiting.push(new Unanswered(words));
    this.#schedule();
  }

  /** Whether strings of messages are given as bytes. */
  set pushBytes(on: boolean) {
    this.#reader.pushBytes = on;
  }

  /**
   * Writes nothing more, and ends after the last outstanding reply, so that no command is left with an
   * unknown outcome. Call it from {@linkcode Connection.onReadOnly}.
   */
  retire(): void {
    this.#retiring ??= this.#lost(new Error("the server is a read-only replica"));
  }

  /** Ends the connection; what waits fails with `ERR_REDIS_CLOSED`. */
  destroy(reason?: RedisError): Promise<void> {
    void this.#end(
      reason ?? new RedisConnectionError("ERR_REDIS_CLOSED", "The connection was closed"),
    );
    return this.#done;
  }

  // deno-lint-ignore require-await -- callers in promise chains await it
  async #end(error: RedisError): Promise<void> {
    if (this.#ended !== undefined) return;
    this.#ended = error;
    this.#deadlineTimer?.cancel();
    this.#aliveTimer?.cancel();
    this.#lastReads?.cancel();
    closeStream(this.#conn);
    const sent = this.#sent;
    const waiting = this.#waiting;
    this.#sent = new CommandQueue();
    this.#waiting = new CommandQueue();
    this.#notifyIdle();
    if (this.onEnd !== undefined) this.onEnd(error, sent, waiting);
    else failAll(error, sent, waiting);
  }
}

/** Fails what a connection left behind: what was written may have run, the rest has not. */
export function failAll(error: RedisError, sent: CommandQueue, waiting: CommandQueue): void {
  for (let command = sent.shift(); command !== null; command = sent.shift()) {
    command.fail(inFlight(command, error));
  }
  for (let command = waiting.shift(); command !== null; command = waiting.shift()) {
    command.fail(
      error instanceof RedisConnectionError ? error : new RedisConnectionError(
        "ERR_REDIS_CONNECT",
        `Cannot send ${command.name}: ${error.message}`,
        { cause: error },
      ),
    );
  }
}

/** The error of a command that was written and not answered. */
export function inFlight(command: Pending, error: RedisError): RedisConnectionError {
  if (error instanceof RedisConnectionError && error.code === "ERR_REDIS_CLOSED") {
    const message = `${error.message}; ${command.name} may have run`;
    return new RedisConnectionError(error.code, message, { cause: error, sent: true });
  }
  return new RedisConnectionError(
    "ERR_REDIS_IN_FLIGHT",
    `${command.name} was sent and not answered; it may have run: ${error.message}`,
    { cause: error, sent: true },
  );
}

/** The error of a command whose time is up. */
export function timedOut(command: Pending, timeoutMs: number): RedisTimeoutError {
  const outcome = command.sent && !command.repeatable ? "; it may have run, or still run" : "";
  const message = `${command.name} took more than ${timeoutMs} ms${outcome}`;
  return new RedisTimeoutError(message, timeoutMs, command.sent);
}

/** Where a client connects to, for messages. */
export function describe(settings: Settings): string {
  if (settings.discovery) return settings.discovery.description;
  return settings.path ?? `${settings.hostname}:${settings.port}`;
}
