/** The thread of `startRedis()`. */
import { Buffer } from "node:buffer";
import type { Duplex } from "node:stream";
import { closeStream, type Connection, writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial, dialSocket } from "../../../_internal/net/dial.ts";
import {
  encodeRequest,
  RedisServer,
  type RedisServerStats,
  ReplyParser,
  RespErrorReply,
  type RespValue,
} from "../../../cache/redis/mod.ts";
import type { Backend } from "../../testing/backend.ts";
import { HOSTNAME } from "../../testing/control.ts";
import { runThread } from "../../testing/thread.ts";
import { REDIS } from "./definition.ts";

/** The commands that fill an empty server. */
type RedisData = readonly string[][];

/** One for each database. Their number cannot be changed while a server runs. */
const SELECTS = Array.from({ length: 16 }, (_, index) => ["SELECT", String(index)]);
/** Commands that are sent before their replies are read. */
const PIPELINE_LENGTH = 500;
const READ_BYTES = 65_536;

class RedisBackend implements Backend<RedisData> {
  readonly #server: RedisServer;
  /** The last copy, with the counters at its end. A template is forked many times without a change. */
  #copy: { data: RedisData; stats: RedisServerStats } | undefined;

  constructor(server: RedisServer) {
    this.#server = server;
  }

  connect(): Promise<Duplex> {
    // The client may reset the counters.
    this.#copy = undefined;
    return dialSocket({ hostname: HOSTNAME, port: this.#server.port });
  }

  async #run(commands: readonly string[][]): Promise<void> {
    using session = await this.#open();
    await session.run(commands);
  }

  /** Opens a connection for one job: one that stayed open would show in `CLIENT LIST`. */
  async #open(): Promise<
    Disposable & { run(commands: readonly string[][]): Promise<RespValue[]> }
  > {
    const connection = await dial({ hostname: HOSTNAME, port: this.#server.port });
    return {
      async run(commands) {
        const replies: RespValue[] = [];
        for (let start = 0; start < commands.length; start += PIPELINE_LENGTH) {
          replies.push(
            ...await pipeline(connection, commands.slice(start, start + PIPELINE_LENGTH)),
          );
        }
        return replies;
      },
      [Symbol.dispose]: () => closeStream(connection),
    };
  }

  async capture(): Promise<RedisData> {
    const before = this.#server.stats();
    const copy = this.#copy;
    if (copy?.stats.commands === before.commands && copy.stats.keys === before.keys) {
      return copy.data;
    }
    const data = await this.#dump();
    const stats = this.#server.stats();
    const wasAlone = before.connections === 0 &&
      stats.totalConnections === before.totalConnections + 1;
    this.#copy = wasAlone ? { data, stats } : undefined;
    return data;
  }

  async #dump(): Promise<RedisData> {
    using session = await this.#open();
    const [libraries, functions, ...listed] = await session.run([
      ["FUNCTION", "LIST"],
      ["FUNCTION", "DUMP"],
      ...SELECTS.flatMap((select) => [select, ["KEYS", "*"]]),
    ]);
    const data: string[][] = [];
    if ((libraries as unknown[]).length > 0) {
      data.push(["FUNCTION", "RESTORE", functions as string]);
    }
    for (const [index, select] of SELECTS.entries()) {
      const keys = listed[2 * index + 1] as string[];
      if (keys.length === 0) continue;
      const reads = keys.flatMap((key) => [["PEXPIRETIME", key], ["DUMP", key]]);
      const replies = (await session.run([select, ...reads])).slice(1);
      data.push(select);
      for (const [at, key] of keys.entries()) {
        const [expiry, payload] = [Number(replies[2 * at]), replies[2 * at + 1]];
        if (typeof payload !== "string") continue;
        data.push(["RESTORE", key, String(Math.max(expiry, 0)), payload, "ABSTTL", "REPLACE"]);
      }
    }
    return data;
  }

  async restore(data: RedisData): Promise<void> {
    await this.#run([["FLUSHALL"], ["FUNCTION", "FLUSH"], ...data]);
  }

  async setReadOnly(isReadOnly: boolean): Promise<void> {
    await this.#run([["CONFIG", "SET", "min-replicas-to-write", isReadOnly ? "1" : "0"]]);
  }

  async afterRestart(): Promise<void> {
    await this.#run([["SCRIPT", "FLUSH"]]);
  }

  close(): Promise<void> {
    return this.#server.close({ force: true });
  }
}

async function pipeline(connection: Connection, commands: string[][]): Promise<RespValue[]> {
  await writeAll(connection, Buffer.concat(commands.map((command) => encodeRequest(command))));
  const parser = new ReplyParser();
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  const replies: RespValue[] = [];
  while (replies.length < commands.length) {
    const reply = parser.next();
    if (reply instanceof RespErrorReply) {
      throw new Error(`Redis has refused ${commands[replies.length]![0]}: ${reply.message}`);
    }
    if (reply !== undefined) replies.push(reply);
    else {
      const count = await connection.read(buffer);
      if (count === null) throw new Error("Redis has closed the connection");
      parser.feed(buffer.subarray(0, count));
    }
  }
  return replies;
}

await runThread<RedisData>(REDIS, {
  initialData: () => Promise.resolve([]),
  async start(data, clock) {
    const backend = new RedisBackend(await RedisServer.start({ port: 0, clock }));
    if (data.length > 0) await backend.restore(data);
    return backend;
  },
});
