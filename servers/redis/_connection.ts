/** A connection of a client: one reader, one writer, nothing copied that need not be. */
import type { Activity } from "../common/activity.ts";
import { executeWatched } from "./_monitor.ts";
import { concat } from "@std/bytes";
import { type Clock, microtask, systemClock } from "../../_internal/time.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import { authorityOf } from "../../_internal/net/address.ts";
import type { Blocking } from "./_blocking.ts";
import { Client, type ClientHost, type Transport } from "./_client.ts";
import { turn } from "../../_internal/event_loop.ts";
import { prefetch } from "./_prefetch.ts";
import { RespProtocolError } from "./resp.ts";
import type { CommandTable } from "./_command.ts";
import type { Config } from "./_config.ts";
import type { Dispatcher } from "./_dispatcher.ts";
import type { Pause } from "./_pause.ts";
import type { Suspension } from "./_suspension.ts";
import type { Timing } from "./_timing.ts";

/** Output at which a client's further requests wait. */
const PAUSE_OUTPUT_BYTES = 64 * 1024 * 1024;
/** Room that is made before bytes arrive, for all clients together. */
const AHEAD_BYTES = 16 * 1024 * 1024;
const MAX_AHEAD_BYTES = 1024 * 1024;
/** Requests after which the clock is looked at. */
const CLOCK_INTERVAL = 256;
/** How long one client keeps the server, over as many reads as it takes, before others get a turn. */
const TURN_MS = 4;
/** A pause between two reads in which others had a turn anyway. */
const IDLE_MS = 0.5;
/** The most reads that an early client's first command waits for. A client that has left sends no more. */
const MAX_EARLY_READS = 256;

function addressOf(address: Deno.Addr): string {
  if (!("hostname" in address)) return `${"path" in address ? address.path : "unix"}:0`;
  return authorityOf(address.hostname, address.port);
}

/** The parts of the engine that a connection needs. */
export interface ConnectionHost extends ClientHost {
  readonly commands: CommandTable;
  now: number;
  readonly activity: Activity | undefined;
  readonly clock: Clock;
  readonly config: Config;
  readonly clients: ReadonlyMap<number, Client>;
  readonly dispatcher: Pick<Dispatcher, "execute">;
  readonly blocking: Pick<Blocking, "mustWait">;
  readonly pause: Pick<Pause, "mustWait">;
  readonly suspension: Pick<Suspension, "mustWait">;
  readonly timing: Pick<Timing, "beginBatch" | "endBatch">;
  finish(): void;
  finishSoon(): void;
  drop(client: Client): void;
}

/** A connection and its client. */
export class Connection implements Transport {
  /** Peer's address. */
  readonly peer: string;
  /** Own address. */
  readonly local: string;
  /** The client. */
  readonly client: Client;
  readonly #conn: ByteStream;
  readonly #engine: ConnectionHost;
  readonly #onEnd: (connection: Connection) => void;
  #queue: Uint8Array[] = [];
  #queued = 0;
  #writing = false;
  #closed = false;
  #closeWhenDrained = false;
  #stalled = false;
  #reading = false;
  /** Whether its requests are held, and are dropped if the client leaves meanwhile. */
  #watchesEnd = false;
  /** The buffer of the last read. */
  #space: Uint8Array | undefined;
  /** A request that was read and has to wait. */
  #held: string[] | null = null;
  /** Milliseconds that this client has kept the server since others had a turn. */
  #turnMs = 0;
  #turnEnd = 0;

  /**
   * @param conn The socket.
   * @param engine The server's state.
   * @param onEnd Called once, when the connection has ended.
   */
  constructor(conn: ByteStream, engine: ConnectionHost, onEnd: (connection: Connection) => void) {
    this.#conn = conn;
    this.#engine = engine;
    this.#onEnd = onEnd;
    this.local = addressOf(conn.localAddr ?? conn.remoteAddr);
    this.peer = "hostname" in conn.remoteAddr ? addressOf(conn.remoteAddr) : this.local;
    this.client = new Client(engine, this);
  }

  /**
   * Starts reading.
   *
   * @param isEarly Whether the client has come while the server was loading. Redis would have refused its
   * commands, so they run only if it is still there.
   */
  start(isEarly: boolean): void {
    if (isEarly) this.#confirmPresence();
    this.#read();
  }

  /** Holds the requests until all that has arrived is read, since only a further read shows the socket's end. */
  async #confirmPresence(): Promise<void> {
    const { client } = this;
    client.paused = this.#watchesEnd = true;
    let bytesIn = -1;
    for (let reads = 0; reads < MAX_EARLY_READS && bytesIn < client.bytesIn; reads++) {
      bytesIn = client.bytesIn;
      await turn();
      await turn();
    }
    this.resume();
  }

  /** Whether to read on. Commands that wait only for a turn or for a script run even if their client has left. */
  get #wantsInput(): boolean {
    return !this.#stalled && (!this.client.paused || this.#watchesEnd);
  }

  #read(): void {
    if (this.#closed || this.#reading) return;
    this.#reading = true;
    this.#space = this.client.parser.space();
    this.#conn.read(this.#space).then(this.#onRead, this.#onFail);
  }

  readonly #onFail = (): void => this.#end();

  readonly #onRead = (count: number | null): void => {
    this.#reading = false;
    if (count === null || this.#closed) return this.#end();
    const { client } = this;
    const engine = this.#engine;
    engine.now = engine.clock.now();
    engine.stats.bytesIn += count;
    engine.stats.totalReads++;
    client.bytesIn += count;
    // Few clients get room for long arguments at once; a crowd that announces them does not.
    client.parser.maxAheadBytes = Math.min(
      MAX_AHEAD_BYTES,
      Math.floor(AHEAD_BYTES / engine.clients.size),
    );
    client.parser.commit(count);
    if (this.#queryTooLarge()) return;
    prefetch(client.db.dict, this.#space!, count);
    this.process();
    engine.finishSoon();
    if (this.#wantsInput) this.#read();
  };

  #queryTooLarge(): boolean {
    const limit = this.#engine.config.number("client-query-buffer-limit");
    if (this.client.parser.pendingBytes <= limit) return false;
    this.#engine.stats.queryBufferDisconnects++;
    this.#end();
    return true;
  }

  /** Runs the requests that have arrived. */
  process(): void {
    if (this.#closed) return;
    const { timing, stats } = this.#engine;
    const before = stats.commands;
    const start = timing.beginBatch();
    // A socket that is always full is read again without a turn of the event loop.
    if (start - this.#turnEnd > IDLE_MS) this.#turnMs = 0;
    this.#run(start);
    const ms = timing.endBatch(start, stats.commands - before);
    this.#turnMs += ms;
    this.#turnEnd = start + ms;

    // A blocked client runs nothing, and only a read shows that it has left and must get no element.
    const isWaiting = this.client.paused || this.client.blocked !== null;
    if (this.#turnMs > TURN_MS && !isWaiting) this.#giveWay();
  }

  /** Lets others have a turn before this client goes on. */
  #giveWay(): void {
    const { client } = this;
    client.paused = true;
    turn().then(() => {
      this.#turnMs = 0;
      this.resume();
    });
  }

  /** Goes on with what was held back. */
  resume(): void {
    const { client } = this;
    const engine = this.#engine;
    if (this.#closed) return;
    client.paused = this.#watchesEnd = false;
    engine.now = engine.clock.now();
    this.process();
    engine.finishSoon();
    if (this.#wantsInput) this.#read();
  }

  #run(start: number): void {
    const { client } = this;
    const engine = this.#engine;
    const { parser } = client;
    let left = CLOCK_INTERVAL;
    try {
      while (client.blocked === null && !client.closing && !client.paused) {
        if (this.#queued > PAUSE_OUTPUT_BYTES) {
          this.#stalled = true;
          return;
        }
        const args = this.#held ?? engine.commands.resolve(parser.next());
        this.#held = null;
        if (args === null) return;
        if (client.debugger !== undefined) {
          client.debugger.take(args);
          continue;
        }
        if (this.#mustWait(args)) {
          this.#held = args;
          return;
        }
        if (engine.activity?.isWatched) executeWatched(engine, engine.activity, client, args);
        else engine.dispatcher.execute(client, args);
        if (--left === 0 && client.blocked === null) {
          left = CLOCK_INTERVAL;
          if (this.#turnMs + systemClock.monotonic() - start > TURN_MS) return this.#giveWay();
        }
      }
    } catch (error) {
      if (!(error instanceof RespProtocolError)) throw error;
      client.error(`ERR Protocol error: ${error.message}`);
      client.closing = true;
    }
  }

  #mustWait(args: string[]): boolean {
    const { client } = this;
    const { suspension, pause, blocking } = this.#engine;
    if (suspension.mustWait(client)) return true;
    if (!pause.mustWait(client, args)) return blocking.mustWait(client);
    this.#watchesEnd = true;
    return true;
  }

  /** Bytes not yet handed to the system. */
  pendingBytes(): number {
    return this.#queued;
  }

  /** Queues bytes. */
  write(bytes: Uint8Array): void {
    if (this.#closed) return;
    this.#queued += bytes.length;
    if (this.#writing) {
      this.#queue.push(bytes);
      return;
    }
    this.#writing = true;
    this.#send(bytes);
  }

  #send(bytes: Uint8Array): void {
    this.#engine.stats.totalWrites++;
    this.#conn.write(bytes).then((taken) => {
      const count = taken ?? bytes.length;
      this.#queued -= count;
      if (count < bytes.length) return this.#send(bytes.subarray(count));
      const { length } = this.#queue;
      if (length > 0) {
        const next = length === 1 ? this.#queue[0]! : concat(this.#queue);
        this.#queue = [];
        return this.#send(next);
      }
      this.#writing = false;
      if (this.#closeWhenDrained) return this.#end();
      if (this.#stalled) {
        this.#stalled = false;
        this.resume();
      }
    }, this.#onFail);
  }

  /** Ends the connection. */
  close(now: boolean): void {
    this.client.closing = true;
    if (now || !this.#writing) {
      if (this.#closed) return;
      // The end waits for the running command: it may still use the client.
      microtask(() => this.#end());
    } else this.#closeWhenDrained = true;
  }

  #end(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#queue = [];
    this.#queued = 0;
    closeStream(this.#conn);
    this.#engine.now = this.#engine.clock.now();
    this.#engine.drop(this.client);
    this.client.debugger?.leave();
    this.#onEnd(this);
    this.#engine.finish();
  }
}
