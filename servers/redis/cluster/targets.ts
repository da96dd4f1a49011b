/** Connections to the servers that keys are sent to. They are kept, since resharding sends many small batches. */
import { concat } from "@std/bytes";
import { authorityOf } from "../../../_internal/net/address.ts";
import { closeStream, type Connection } from "../../../_internal/net/byte_stream.ts";
import { dial, type DialTls } from "../../../_internal/net/dial.ts";
import { systemClock, type Timer } from "../../../_internal/time.ts";
import { toByteString } from "../data/values.ts";
import { encodeRequest } from "../resp.ts";

const IDLE_MS = 10_000;
const MAX_IDLE = 64;
const MAX_LINE_BYTES = 64 * 1024;
/** Bytes of one write: the timeout applies to each, not to the whole of a large value. */
const WRITE_BYTES = 256 * 1024;

/** A server, and how to talk to it. */
export interface Target {
  readonly hostname: string;
  readonly port: number;
  readonly tls?: DialTls | undefined;
  /** The longest time without any progress. */
  readonly timeoutMs: number;
  /** Commands such as `AUTH` and `SELECT`, which must succeed before any other is sent. */
  readonly greeting: readonly string[][];
}

/** The outcome of some requests. */
export interface Exchange {
  /** The first line of each reply that has come, such as `+OK`. */
  readonly replies: string[];
  /** The error reply to the greeting, if any. */
  refusal?: string;
  /** The step at which the connection has failed, if it has. */
  failure?: "connecting" | "writing" | "reading";
}

interface Idle {
  readonly conn: Connection;
  readonly greeting: string;
  readonly timer: Timer;
}

/** The connections of one sender, which makes one exchange at a time. */
export class Targets {
  readonly #idle = new Map<string, Idle>();
  #stop = new AbortController();

  /** The number of connections that are kept. */
  get size(): number {
    return this.#idle.size;
  }

  /** Sends requests whose replies have one line each. It never rejects. */
  async exchange(target: Target, requests: readonly string[][]): Promise<Exchange> {
    const name = authorityOf(target.hostname, target.port);
    const greeting = JSON.stringify(target.greeting);
    const idle = this.#take(name);
    if (idle !== undefined && idle.greeting !== greeting) closeStream(idle.conn);
    const kept = idle?.greeting === greeting ? idle.conn : undefined;
    const { signal } = this.#stop;
    const { hostname, port, tls, timeoutMs } = target;
    const conn = kept ??
      await dial({ hostname, port }, { signal, timeoutMs, tls }).catch((error) => error as Error);
    const outcome: Exchange = { replies: [] };
    if (conn instanceof Error) {
      // Redis notices a closed port only when it writes.
      const isRefused = (conn as { code?: string }).code === "ECONNREFUSED";
      return { ...outcome, failure: isRefused ? "writing" : "connecting" };
    }

    const call = new Call(conn, timeoutMs, signal);
    try {
      const greeted: string[] = [];
      // Also on a connection that was kept: the password may have changed.
      await call.run(target.greeting, greeted);
      const refusal = greeted.find((line) => line.startsWith("-"));
      if (refusal !== undefined) outcome.refusal = refusal;
      else {
        await call.run(requests, outcome.replies);
        this.#keep(name, conn, greeting);
        return outcome;
      }
    } catch {
      outcome.failure = "reading";
    } finally {
      call.end();
    }
    closeStream(conn);
    // The other side may have closed a connection while it was idle.
    const wasStale = kept !== undefined && outcome.replies.length === 0 && !call.isCut;
    return wasStale ? await this.exchange(target, requests) : outcome;
  }

  #take(name: string): Idle | undefined {
    const idle = this.#idle.get(name);
    this.#idle.delete(name);
    idle?.timer.cancel();
    return idle;
  }

  #drop(name: string): void {
    closeStream(this.#take(name)!.conn);
  }

  #keep(name: string, conn: Connection, greeting: string): void {
    if (this.#idle.size >= MAX_IDLE) this.#drop(this.#idle.keys().next().value!);
    this.#idle.set(name, {
      conn,
      greeting,
      timer: systemClock.after(IDLE_MS, () => this.#drop(name)),
    });
  }

  /** Closes all connections, and fails the exchange that is going on. Later ones connect again. */
  close(): void {
    this.#stop.abort();
    this.#stop = new AbortController();
    for (const name of this.#idle.keys()) this.#drop(name);
  }
}

/** The use of a connection for one exchange, which is cut off when it makes no progress. */
class Call {
  /** Whether the timeout or the signal has ended it. */
  isCut = false;
  #timer: Timer | undefined;

  constructor(readonly conn: Connection, readonly timeoutMs: number, readonly signal: AbortSignal) {
    signal.addEventListener("abort", this.#cut);
  }

  readonly #cut = (): void => {
    this.isCut = true;
    closeStream(this.conn);
  };

  #progress(): void {
    this.#timer?.cancel();
    this.#timer = systemClock.after(this.timeoutMs, this.#cut);
  }

  /** Adds the replies to `lines` as they come. It reads while it writes, so that neither side's buffers fill up. */
  async run(requests: readonly string[][], lines: string[]): Promise<void> {
    if (this.signal.aborted) this.#cut();
    this.#progress();
    const steps = [
      this.#write(concat(requests.map(encodeRequest))),
      this.#read(requests.length, lines),
    ];
    try {
      await Promise.all(steps);
    } catch (error) {
      closeStream(this.conn);
      await Promise.allSettled(steps);
      throw error;
    }
  }

  async #write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; this.#progress()) {
      at += await this.conn.write(bytes.subarray(at, at + WRITE_BYTES));
    }
  }

  async #read(count: number, lines: string[]): Promise<void> {
    const buffer = new Uint8Array(4096);
    for (let rest = ""; lines.length < count; this.#progress()) {
      const length = await this.conn.read(buffer);
      if (length === null) throw new Error("The connection has ended");
      const parts = (rest + toByteString(buffer.subarray(0, length))).split("\r\n");
      rest = parts.pop()!;
      // A key is deleted on the strength of its reply, so anything but a status or an error ends the exchange.
      if (rest.length > MAX_LINE_BYTES || parts.some((line) => !/^[+-]/.test(line))) {
        throw new Error("The reply is not that of a Redis server");
      }
      lines.push(...parts.slice(0, count - lines.length));
    }
  }

  end(): void {
    this.#timer?.cancel();
    this.signal.removeEventListener("abort", this.#cut);
  }
}
