/**
 * The following side of replication: connects, synchronizes, applies the stream, and starts again
 * when it ends.
 *
 * The snapshot waits in a temporary file, or in memory if the server has no folder, and is then
 * loaded in steps while clients get `LOADING`. With TLS, the primary's chain is checked but its
 * name is not, as in Redis.
 */
import { turn } from "../../../_internal/event_loop.ts";
import { authorityOf } from "../../../_internal/net/address.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { backoffMs } from "../../../_internal/backoff.ts";
import { type Clock, sleep, systemClock } from "../../../_internal/time.ts";
import { Client, type ClientHost } from "../_client.ts";
import type { CommandTable } from "../_command.ts";
import type { Config } from "../_config.ts";
import type { Dispatcher } from "../_dispatcher.ts";
import type { Effects } from "../_effects.ts";
import type { RedisLogEntry } from "../_log.ts";
import type { Memory } from "../_memory.ts";
import { holdsJson } from "../_modules.ts";
import type { Timing } from "../_timing.ts";
import { replicationTls } from "../_tls.ts";
import { toBytes } from "../data/values.ts";
import type { Spool } from "../persistence/spool.ts";
import { encodeRequest } from "../resp.ts";
import type { Followers } from "./followers.ts";
import { PrimarySocket } from "./primary_socket.ts";

const RETRY = { baseMs: 20, maxMs: 1000, jitter: 0.25 };
const ACK_MS = 1000;
/** How long the stream keeps the server before clients get a turn. */
const TURN_MS = 4;
const PAUSED_MS = 5;

/** Where a primary listens. */
export interface PrimaryAddress {
  readonly hostname: string;
  readonly port: number;
}

/** The parts of the engine that following a primary needs. */
export interface LinkHost extends ClientHost {
  readonly commands: CommandTable;
  now: number;
  applying: boolean;
  readonly loading: boolean;
  readonly clock: Clock;
  readonly config: Config;
  readonly clients: Map<number, Client>;
  readonly dispatcher: Pick<Dispatcher, "execute">;
  readonly effects: Pick<Effects, "sink">;
  readonly followers: Followers;
  readonly memory: Pick<Memory, "checkLoad">;
  readonly pause: { readonly isRequested: boolean };
  readonly suspension: { readonly isActive: boolean };
  readonly timing: Pick<Timing, "beginBatch" | "endBatch">;
  readonly host: {
    loadJson(): Promise<void>;
    /** The port that other servers reach this one at. */
    replicationPort(): number;
    spool(): Spool;
    /** Replaces all data by a snapshot, and returns the snapshot's fields. */
    replaceData(spool: Spool): Promise<ReadonlyMap<string, string>>;
  } | null;
  logSeldom(message: string): void;
  log(level: RedisLogEntry["level"], message: string): void;
  finish(): void;
  drop(client: Client): void;
}

/** A replica's link to one primary. */
export class PrimaryLink {
  /** The state, by the names of `ROLE`. */
  state: "connect" | "connecting" | "handshake" | "sync" | "connected" = "connect";
  /** When the link was last up, by the monotonic clock. */
  lostMs: number | undefined;
  /** Resolves when the link has stopped and holds nothing open. */
  readonly finished: Promise<void>;
  readonly #stop = new AbortController();
  #socket: PrimarySocket | undefined;
  #ackedMs = 0;
  #wantsAck = false;
  #durableOffset = -1;
  /** An offset, and the number of units that the append-only file must have synced to hold it. */
  #syncing: { offset: number; units: number } | undefined;

  /**
   * @param engine The server's state.
   * @param address The primary.
   * @param db The database that the stream has selected.
   * @param onHandover With `FAILOVER`: hears whether the other server has taken over.
   */
  constructor(
    readonly engine: LinkHost,
    readonly address: PrimaryAddress,
    public db: number,
    private onHandover?: (isDone: boolean) => void,
  ) {
    this.finished = this.#run();
  }

  /** Whole seconds since the primary was heard from. */
  get silentSeconds(): number {
    return Math.floor((systemClock.monotonic() - (this.#socket?.heardMs ?? Infinity)) / 1000);
  }

  /** Bytes that have arrived on this connection. */
  get readBytes(): number {
    return this.#socket?.readBytes ?? 0;
  }

  /** Ends the link. Nothing more is applied from this moment on. */
  stop(): void {
    this.#stop.abort();
    this.#socket?.close(new Error("the link was stopped"));
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    const name = authorityOf(this.address.hostname, this.address.port);
    let logged = "";
    // The command that has made the link ends first, and so does a load by an earlier link.
    do await turn(); while (this.engine.loading);
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        await this.#follow();
      } catch (error) {
        this.#socket?.close(error as Error);
        this.#socket = undefined;
        if (signal.aborted) return;
        const wasUp = this.state === "connected";
        const what = wasUp ? "Connection with master lost" : "Cannot synchronize with the primary";
        const message = `${what} (${name}): ${(error as Error).message}`;
        if (wasUp || message !== logged) this.engine.log(wasUp ? "notice" : "warning", message);
        logged = message;
        if (wasUp) {
          const nowMs = systemClock.monotonic();
          // A link that keeps breaking at once is retried ever more slowly.
          if (nowMs - (this.lostMs ?? 0) > RETRY.maxMs) failures = 0;
          this.lostMs = nowMs;
        }
        this.state = "connect";
        this.#endHandover(false);
      }
      await sleep(backoffMs(failures, RETRY), { signal });
    }
  }

  #endHandover(isDone: boolean): void {
    const { onHandover } = this;
    this.onHandover = undefined;
    onHandover?.(isDone);
  }

  /** Follows the primary for the life of one connection. @throws why that has ended. */
  async #follow(): Promise<never> {
    const { engine } = this;
    const { history } = engine.followers;
    this.state = "connecting";
    // Applying the stream cannot wait for code to load.
    await engine.host!.loadJson();
    const socket = this.#socket = new PrimarySocket(
      await dial(this.address, {
        signal: this.#stop.signal,
        timeoutMs: engine.config.number("repl-timeout") * 1000,
        tls: replicationTls(engine.config),
        keepAlive: true,
      }),
    );
    this.#stop.signal.throwIfAborted();
    this.state = "handshake";
    await this.#introduce(socket);
    const position = history.isActive ? [history.id, String(history.offset + 1)] : ["?", "-1"];
    const reply = await socket.ask("PSYNC", ...position, ...this.onHandover ? ["FAILOVER"] : []);
    const [, id, offset] = /^\+FULLRESYNC (\w{40}) (\d{1,15})$/.exec(reply) ?? [];
    const continued = history.isActive && /^\+CONTINUE(?: (\w{40}))?$/.exec(reply);
    if (id === undefined && !continued) throw new Error(`PSYNC was answered with ${reply}`);
    this.#endHandover(true);
    if (continued) {
      engine.log("notice", "Continuing from the primary's backlog");
      if ((continued[1] ?? history.id) !== history.id) {
        history.shift(continued[1]!);
        engine.followers.disconnect();
      }
    } else await this.#load(socket, id!, Number(offset));
    this.state = "connected";
    return await this.#stream(socket);
  }

  async #introduce(socket: PrimarySocket): Promise<void> {
    const { config, host } = this.engine;
    const pong = await socket.ask("PING");
    if (!/^(?:\+|-NOAUTH|-NOPERM)/.test(pong)) throw new Error(`PING was answered with ${pong}`);
    if (config.text("masterauth") !== "") {
      const login = [config.text("masteruser"), config.text("masterauth")].filter(Boolean);
      const reply = await socket.ask("AUTH", ...login);
      if (reply !== "+OK") throw new Error(`Unable to AUTH to MASTER: ${reply}`);
    }
    const port = config.number("replica-announce-port") || host!.replicationPort();
    await socket.ask("REPLCONF", "listening-port", String(port));
    const ip = config.text("replica-announce-ip");
    if (ip !== "") await socket.ask("REPLCONF", "ip-address", ip);
    await socket.ask("REPLCONF", "capa", "eof", "capa", "psync2");
  }

  /** Takes a full resynchronization. The old data stays until the whole snapshot has arrived. */
  async #load(socket: PrimarySocket, id: string, offset: number): Promise<void> {
    const { engine } = this;
    this.state = "sync";
    using spool = engine.host!.spool();
    await socket.snapshot((bytes) => {
      engine.stats.replicationBytesIn += bytes.length;
      spool.write(bytes);
    });
    while (engine.suspension.isActive) await turn();
    this.#stop.signal.throwIfAborted();
    engine.followers.disconnect();
    engine.followers.history.end();
    engine.log("notice", "Loading the primary's snapshot");
    const fields = await engine.host!.replaceData(spool);
    if (holdsJson(engine.dbs)) engine.commands.enableJson();
    engine.followers.history.begin(id, offset);
    this.db = Number(fields.get("repl-stream-db") ?? 0);
    this.#durableOffset = -1;
    this.#syncing = undefined;
    socket.heardMs = systemClock.monotonic();
    engine.log("notice", "The primary's snapshot is loaded");
  }

  async #stream(socket: PrimarySocket): Promise<never> {
    const { engine } = this;
    const { localAddr } = socket.conn;
    const client = new Client(engine, {
      peer: authorityOf(this.address.hostname, this.address.port),
      local: localAddr && "hostname" in localAddr
        ? authorityOf(localAddr.hostname, localAddr.port)
        : "",
      write: () => {},
      pendingBytes: () => 0,
      close: () => socket.close(new Error("the connection was killed")),
    });
    client.role = "primary";
    client.user = engine.acl.system;
    client.db = engine.dbs[this.db] ?? client.db;
    engine.clients.set(client.id, client);
    const unapplied = new Unapplied();
    try {
      this.#acknowledge();
      for (let busyMs = 0;;) {
        const bytes = await socket.read();
        engine.memory.checkLoad(bytes.length);
        engine.stats.replicationBytesIn += bytes.length;
        client.bytesIn += bytes.length;
        client.parser.feed(bytes);
        unapplied.add(bytes);
        do {
          while (engine.suspension.isActive || engine.pause.isRequested) {
            await sleep(PAUSED_MS);
            socket.throwIfClosed();
            socket.heardMs = systemClock.monotonic();
          }
          busyMs += this.#apply(client, unapplied);
        } while (engine.suspension.isActive);
        if (busyMs < TURN_MS) continue;
        busyMs = 0;
        await turn();
      }
    } finally {
      engine.drop(client);
    }
  }

  /** Runs the commands that have arrived, and returns the milliseconds that they took. */
  #apply(client: Client, unapplied: Unapplied): number {
    const { engine } = this;
    const { parser } = client;
    const { commands } = engine.stats;
    const start = engine.timing.beginBatch();
    let leftBytes = unapplied.length;
    engine.now = engine.clock.now();
    engine.applying = true;
    try {
      for (let args; !engine.suspension.isActive && (args = parser.next()) !== null;) {
        if (args.length === 2) this.#refuseMissingDatabase(args);
        engine.dispatcher.execute(client, engine.commands.resolveStored(args));
        if (client.errors > 0) this.#refused(client, args);
        client.out = "";
        // The offset never points into a transaction.
        if (client.queue === null) leftBytes = parser.pendingBytes;
      }
    } finally {
      engine.applying = false;
      this.db = client.db.index;
      for (const bytes of unapplied.takeAllBut(leftBytes)) engine.followers.send(bytes);
    }
    const ms = engine.timing.endBatch(start, engine.stats.commands - commands);
    // The append-only file gets the commands before the primary is told of them.
    engine.finish();
    if (this.#wantsAck) this.#acknowledge();
    return ms;
  }

  /** @throws {Error} For a SELECT that would fail, since all that follows it would change the wrong database. */
  #refuseMissingDatabase([name, index]: string[]): void {
    const { engine } = this;
    if (name!.length !== 6 || name!.toLowerCase() !== "select" || engine.dbs[Number(index)]) return;
    const reason = `the primary uses database ${Number(index)}, which this replica lacks`;
    engine.logSeldom(`Replication cannot go on: ${reason}. Give both the same "databases"`);
    throw new Error(reason);
  }

  #refused(client: Client, args: string[]): void {
    this.engine.stats.unexpectedErrors++;
    const command = args[0]!.slice(0, 64).toLowerCase();
    const reply = client.out.slice(0, 200).trim();
    this.engine.log(
      "warning",
      `This replica may now differ, since the primary's '${command}' failed here: ${reply}`,
    );
  }

  /** Answers `REPLCONF GETACK` at the end of the batch. */
  requestAck(): void {
    this.#wantsAck = true;
  }

  #acknowledge(): void {
    const { offset } = this.engine.followers;
    this.#wantsAck = false;
    this.#ackedMs = systemClock.monotonic();
    this.#trackDurable();
    const durable = this.#durableOffset < 0 ? [] : ["FACK", String(this.#durableOffset)];
    this.#socket!.write(encodeRequest(["REPLCONF", "ACK", String(offset), ...durable]));
  }

  /** Moves the offset that the append-only file has synced; true if it has moved. */
  #trackDurable(): boolean {
    const before = this.#durableOffset;
    const progress = this.engine.effects.sink?.progress;
    if (progress === undefined) return false;
    const { offset } = this.engine.followers;
    if (progress.synced >= progress.appended) this.#durableOffset = offset;
    else if (this.#syncing === undefined || progress.synced >= this.#syncing.units) {
      this.#durableOffset = Math.max(before, this.#syncing?.offset ?? -1);
      this.#syncing = { offset, units: progress.appended };
    }
    return this.#durableOffset !== before;
  }

  /** Runs the periodic work: acknowledgements and the timeout. */
  tick(): void {
    const socket = this.#socket;
    if (socket === undefined) return;
    const isDue = systemClock.monotonic() - this.#ackedMs >= ACK_MS;
    if (this.engine.loading) socket.write(toBytes("\n"));
    else if (this.silentSeconds > this.engine.config.number("repl-timeout")) {
      socket.close(new Error("Timeout connecting to the PRIMARY, or reading from it"));
    } else if (this.state === "connected" && (this.#trackDurable() || isDue)) this.#acknowledge();
  }
}

/** Bytes of the stream that have arrived and whose commands have not run. */
class Unapplied {
  length = 0;
  readonly #parts: Uint8Array[] = [];

  add(bytes: Uint8Array): void {
    this.#parts.push(bytes);
    this.length += bytes.length;
  }

  takeAllBut(leftBytes: number): Uint8Array[] {
    const taken: Uint8Array[] = [];
    while (this.length > leftBytes) {
      const first = this.#parts[0]!;
      const count = Math.min(first.length, this.length - leftBytes);
      taken.push(first.subarray(0, count));
      if (count === first.length) this.#parts.shift();
      else this.#parts[0] = first.subarray(count);
      this.length -= count;
    }
    return taken;
  }
}
