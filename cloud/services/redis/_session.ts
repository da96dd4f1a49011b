/** The stack's own way to talk to its Redis server: for the console's page, checks and backups. */
import type { Activity } from "../../../servers/common/activity.ts";
import { concat } from "@std/bytes";
import { type ByteStream, streamPair, writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { systemClock, type Timer } from "../../../_internal/time.ts";
import { GREETERS } from "../../../servers/redis/internal.ts";
import {
  encodeRequest,
  type RedisServer,
  type RedisServerStats,
  ReplyParser,
  RespErrorReply,
  type RespValue,
} from "../../../servers/redis/mod.ts";
import { utf8ByteString } from "../../../servers/redis/internal.ts";

/** Where the server is, what it asks for, and what the stack itself has asked it so far. */
export interface RedisAddress {
  readonly hostname: string;
  readonly port: number;
  readonly username?: string;
  readonly password?: string;
  readonly ownUse: OwnUse;
  /** Opens a connection in place of the port. */
  readonly connect?: () => ByteStream;
}

/** A running server, as its page uses it. Reading `stats()` takes no command. */
export interface OpenRedis extends RedisAddress {
  readonly command: string;
  readonly activity: Activity;
  stats(): RedisServerStats;
}

/** The longest reply to a user's command, and to one of the stack's, which reads thousands of keys at a time. */
const MAX_REPLY_BYTES = 2 ** 20;
const MAX_OWN_REPLY_BYTES = 64 * 2 ** 20;
const TIMEOUT_MS = 2_000;
/** Rates are those of about this time. */
const RATE_MS = 3_000;

/** The stack's own use of its Redis server, which is subtracted from the figures that it shows. */
export class OwnUse {
  sessions = 0;
  commands = 0;
  hits = 0;
  misses = 0;
  #serverCount = 0;
  #beforeReset = 0;
  #samples: { timeMs: number; commands: number }[] = [];

  /** Returns the commands of others, given the server's count, which CONFIG RESETSTAT sets back. */
  commandsOfOthers(serverCount: number): number {
    if (serverCount < this.#serverCount) this.#beforeReset += this.#serverCount;
    this.#serverCount = serverCount;
    return this.#beforeReset + serverCount - this.commands;
  }

  /** Commands a second by others, from the counts at which this was called. */
  rateOf(commands: number, timeMs = systemClock.monotonic()): number {
    const samples = this.#samples;
    samples.push({ timeMs, commands });
    while (samples.length > 2 && timeMs - samples[1]!.timeMs >= RATE_MS) samples.shift();
    const [first] = samples;
    const seconds = Math.max(1, (timeMs - first!.timeMs) / 1_000);
    return Math.max(0, (commands - first!.commands) / seconds);
  }
}

/** Returns how a server of this thread is reached without a port or a certificate. */
export function addressOf(server: RedisServer, password: string | undefined): RedisAddress {
  function connect(): ByteStream {
    const [client, served] = streamPair();
    GREETERS.get(server)!(served);
    return client;
  }

  const { hostname, port } = server;
  return {
    hostname,
    port,
    connect,
    ownUse: new OwnUse(),
    ...password !== undefined && { password },
  };
}

/** A connection to the server for a few commands at a time. */
export class RedisSession implements Disposable {
  readonly #conn: ByteStream;
  readonly #ownUse: OwnUse;
  readonly #timer: Timer | undefined;
  readonly #parser: ReplyParser;
  readonly #buffer = new Uint8Array(65_536);
  #closed = false;
  #isLate = false;

  private constructor(conn: ByteStream, ownUse: OwnUse, timeoutMs: number, isOwn: boolean) {
    const maxReplyBytes = isOwn ? MAX_OWN_REPLY_BYTES : MAX_REPLY_BYTES;
    this.#parser = new ReplyParser({ maxReplyBytes, statuses: true });
    this.#conn = conn;
    this.#ownUse = ownUse;
    ownUse.sessions++;
    if (timeoutMs === Infinity) return;
    this.#timer = systemClock.after(timeoutMs, () => {
      this.#isLate = true;
      this.#close();
    });
  }

  /** Opens a session for the stack's own commands, which the server keeps out of its slow log. */
  static to(address: RedisAddress, timeoutMs = TIMEOUT_MS): Promise<RedisSession> {
    return RedisSession.#open(address, timeoutMs, true);
  }

  /** Opens a session for commands that a user has written. */
  static forUser(address: RedisAddress, timeoutMs = TIMEOUT_MS): Promise<RedisSession> {
    return RedisSession.#open(address, timeoutMs, false);
  }

  static async #open(
    { hostname, port, username, password, ownUse, connect }: RedisAddress,
    timeoutMs: number,
    isOwn: boolean,
  ): Promise<RedisSession> {
    const session = new RedisSession(
      connect?.() ?? await dial({ hostname, port }, {
        timeoutMs: timeoutMs === Infinity ? TIMEOUT_MS : timeoutMs,
      }),
      ownUse,
      timeoutMs,
      isOwn,
    );
    try {
      if (password !== undefined) {
        const login = username === undefined ? [password] : [username, password];
        const [reply] = await session.ask([["AUTH", ...login.map(utf8ByteString)]]);
        if (reply instanceof RespErrorReply) throw new Error(reply.message);
      }
      if (isOwn) await session.ask([["CLIENT", "SETINFO", "LIB-NAME", "groundwork-stack"]]);
      return session;
    } catch (error) {
      session[Symbol.dispose]();
      throw error;
    }
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Sends a command of somebody who uses the console. */
  async run(command: readonly string[]): Promise<RespValue> {
    const [reply] = await this.#exchange([command]);
    return reply!;
  }

  /** Sends commands of the stack's own, and returns their replies in order. */
  async ask(commands: readonly (readonly string[])[]): Promise<RespValue[]> {
    this.#ownUse.commands += commands.length;
    return await this.#exchange(commands);
  }

  /** Reads keys without leaving a trace in the figures of hits and misses. */
  async look(commands: readonly (readonly string[])[]): Promise<RespValue[]> {
    const info = ["INFO", "stats"];
    const [before, ...replies] = await this.ask([info, ...commands, info]);
    const after = replies.pop();
    const difference = (name: string): number =>
      Number(fieldsOf(after).get(name) ?? 0) - Number(fieldsOf(before).get(name) ?? 0);
    this.#ownUse.hits += difference("keyspace_hits");
    this.#ownUse.misses += difference("keyspace_misses");
    return replies;
  }

  /** The fields of INFO. */
  async info(...sections: string[]): Promise<Map<string, string>> {
    const [text] = await this.ask([["INFO", ...sections]]);
    if (typeof text !== "string") throw new Error("the server refuses INFO");
    return fieldsOf(text);
  }

  async #exchange(commands: readonly (readonly string[])[]): Promise<RespValue[]> {
    const sent = writeAll(this.#conn, concat(commands.map((command) => encodeRequest(command))));
    // A reply that is awaited below says more than what cut the sending off.
    sent.catch(() => {});
    const replies: RespValue[] = [];
    while (replies.length < commands.length) {
      const reply = this.#parser.next();
      replies.push(reply === undefined ? await this.receive() : reply);
    }
    await sent;
    return replies;
  }

  /** Waits for the next reply or message. */
  async receive(): Promise<RespValue> {
    for (;;) {
      const reply = this.#parser.next();
      if (reply !== undefined) return reply;

      const count = await this.#conn.read(this.#buffer).catch((error) => {
        throw this.#isLate ? new Error("it did not reply in time") : error;
      });
      if (count === null) throw new Error("the server closed the connection");
      this.#parser.feed(this.#buffer.subarray(0, count));
    }
  }

  #close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#ownUse.sessions--;
    this.#conn.close();
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel();
    this.#close();
  }
}

function fieldsOf(info: RespValue | undefined): Map<string, string> {
  return new Map(
    String(info).split("\r\n").map((line) => line.split(":", 2) as [string, string]),
  );
}
