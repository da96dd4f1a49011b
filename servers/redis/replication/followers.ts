/**
 * The serving side of replication. `SYNC` and `PSYNC` get a snapshot or a part of the backlog, then the stream:
 * the effects of a primary, or the very bytes that a replica has applied.
 *
 * There is no fork. A snapshot is streamed in short steps, and replicas that ask together share it.
 * It is built whole in memory only for a client that does not announce `capa eof`.
 */
import { sleep, systemClock } from "../../../_internal/time.ts";
import type { Client } from "../_client.ts";
import type { Config } from "../_config.ts";
import { EffectBuffer } from "../_effect_buffer.ts";
import type { Effect, Effects, EffectSink } from "../_effects.ts";
import type { RedisLogEntry } from "../_log.ts";
import type { Output } from "../_output.ts";
import type { Stats } from "../_stats.ts";
import { toBytes } from "../data/values.ts";
import type { ImageTarget } from "../persistence/image.ts";
import { History, randomId } from "./history.ts";

/** Bytes of a snapshot that may wait for a replica. */
const MAX_WAITING_BYTES = 1024 * 1024;
/** Effects that are collected before they are sent, even if the batch has not ended. */
const BUFFER_BYTES = 256 * 1024;
const WAIT_MS = 2;
const NEWLINE = toBytes("\n");

/** The settings that a client announces with `REPLCONF`. */
export interface Announced {
  ip?: string;
  port?: number;
  /** Whether it takes a snapshot that ends with a mark, instead of one that starts with its length. */
  takesMark?: boolean;
  /** Whether it wants only the snapshot. */
  isSnapshotOnly?: boolean;
}

/** A replica of this server. */
export interface Follower {
  readonly client: Client;
  readonly announced: Announced;
  readonly ip: string;
  /** The port that it listens on, or 0 if it has not said. */
  readonly port: number;
  /** Whether it came with `PSYNC`, and so acknowledges. */
  readonly acknowledges: boolean;
  /** Its state, by Redis' names. */
  state: "wait_bgsave" | "send_bulk" | "online";
  /** The stream since its snapshot began, or null once that is sent as it comes. */
  held: Uint8Array[] | null;
  heldBytes: number;
  /** The offset that it has applied. */
  offset: number;
  /** The offset that it has synced to its append-only file, or -1. */
  durableOffset: number;
  /** When it was last heard from, by the monotonic clock. */
  heardMs: number;
  /** The bytes that it had sent at the last check. */
  bytesIn: number;
}

/** The parts of the engine that serving replicas needs. */
export interface FollowersHost {
  readonly config: Config;
  readonly stats: Stats;
  readonly isReplica: boolean;
  readonly effects: Pick<Effects, "feed">;
  readonly output: Pick<Output, "exceedsLimit">;
  readonly host: { image(target: ImageTarget): Promise<boolean> } | null;
  log(level: RedisLogEntry["level"], message: string): void;
}

/** Returns the whole seconds since a replica was last heard from. */
export function lagOf({ heardMs }: Follower): number {
  return Math.floor((systemClock.monotonic() - heardMs) / 1000);
}

/** The replicas of this server, and the stream that they get. */
export class Followers implements EffectSink {
  /** The stream so far, without what this batch has added. */
  readonly history: History = new History(() => this.engine.config.number("repl-backlog-size"));
  /** The offset after the last change of data: pings and requests for acknowledgement do not move it. */
  writtenOffset = 0;
  readonly #followers = new Map<Client, Follower>();
  readonly #announced = new WeakMap<Client, Announced>();
  readonly #buffer = new EffectBuffer();
  #wantsAcks = false;
  /** Resolves when no replica waits for a snapshot any more. */
  sending: Promise<void> | undefined;
  #pingedMs = 0;
  #checkedMs = 0;
  #aloneSinceMs = systemClock.monotonic();

  /** @param engine The server's state. */
  constructor(readonly engine: FollowersHost) {}

  /** The offset of the stream's last byte. */
  get offset(): number {
    return this.history.offset + this.#buffer.length;
  }

  /** The database that the stream has selected. */
  get selectedDb(): number {
    return Math.max(0, this.#buffer.selected);
  }

  /** The number of replicas. */
  get size(): number {
    return this.#followers.size;
  }

  /** Lists the replicas, in the order in which they connected. */
  list(): Follower[] {
    return [...this.#followers.values()];
  }

  /** Returns the settings of a client, to be read or changed. */
  announcedBy(client: Client): Announced {
    if (!this.#announced.has(client)) this.#announced.set(client, {});
    return this.#announced.get(client)!;
  }

  /** Counts the replicas that are online and pass a test. */
  count(test: (follower: Follower) => boolean): number {
    let count = 0;
    for (const each of this.#followers.values()) if (each.state === "online" && test(each)) count++;
    return count;
  }

  /** Counts the replicas that are within `min-replicas-max-lag`. */
  countGood(): number {
    const maxLag = this.engine.config.number("min-replicas-max-lag");
    return this.count((follower) => lagOf(follower) <= maxLag);
  }

  /** Makes the effects of commands the stream, if there is one. */
  produce(): void {
    this.#buffer.deselect();
    this.writtenOffset = this.offset;
    this.#aloneSinceMs = systemClock.monotonic();
    this.engine.effects.feed = this.history.isActive ? this : null;
  }

  /** Makes a client a replica: from a position if the backlog has it, else from a snapshot. */
  add(client: Client, position?: { id: string; offset: number }): void {
    const { engine, history } = this;
    this.flush();
    client.spill();
    const announced = this.announcedBy(client);
    const missing = position && history.since(position.id, position.offset);
    const follower: Follower = {
      client,
      announced,
      ip: announced.ip ?? client.transport!.peer.replace(/^\[|\]?:\d+$/g, ""),
      port: announced.port ?? 0,
      acknowledges: position !== undefined,
      state: missing ? "online" : "wait_bgsave",
      held: missing ? null : [],
      heldBytes: 0,
      offset: 0,
      durableOffset: -1,
      heardMs: systemClock.monotonic(),
      bytesIn: 0,
    };
    if (this.size === 0) this.#pingedMs = follower.heardMs;
    client.role = "replica";
    this.#followers.set(client, follower);
    if (missing) {
      engine.stats.partialSyncs++;
      engine.log("notice", `Replica ${nameOf(follower)} continues from the backlog`);
      this.#write(follower, toBytes(`+CONTINUE ${history.id}\r\n`));
      return this.#write(follower, missing);
    }
    engine.stats.fullSyncs++;
    if (position !== undefined && position.id !== "?") engine.stats.refusedPartialSyncs++;
    engine.log("notice", `Replica ${nameOf(follower)} needs a full resynchronization`);
    if (!history.isActive && !announced.isSnapshotOnly) {
      history.begin(randomId(), history.offset);
      this.produce();
    }
    this.sending ??= this.#sendSnapshots();
  }

  #inState(state: Follower["state"]): Follower[] {
    return this.list().filter((each) => each.state === state && !each.client.closing);
  }

  /** Sends one snapshot to all replicas that wait, until none does. */
  async #sendSnapshots(): Promise<void> {
    const { config } = this.engine;
    for (;;) {
      await sleep(WAIT_MS);
      const waiting = this.#inState("wait_bgsave");
      if (waiting.length === 0) break;
      const enough = config.number("repl-diskless-sync-max-replicas") || Infinity;
      const delay = config.yes("repl-diskless-sync") && config.number("repl-diskless-sync-delay");
      if (waiting.length < enough && lagOf(waiting[0]!) < Number(delay)) continue;
      try {
        await this.#sendSnapshot();
      } catch (error) {
        for (const each of this.#inState("send_bulk")) this.#drop(each, (error as Error).message);
      }
    }
    this.sending = undefined;
  }

  async #sendSnapshot(): Promise<void> {
    const mark = randomId();
    const receivers = (): Follower[] => this.#inState("send_bulk");
    // For clients that need the length first.
    const parts: Uint8Array[] = [];
    const isWhole = await this.engine.host!.image({
      dropped: () => receivers().length === 0,
      onStart: () => {
        this.flush();
        this.#buffer.deselect();
        for (const each of this.#inState("wait_bgsave")) {
          each.state = "send_bulk";
          const start = each.acknowledges
            ? `+FULLRESYNC ${this.history.id} ${this.offset}\r\n`
            : "";
          this.#write(each, toBytes(start + (each.announced.takesMark ? `$EOF:${mark}\r\n` : "")));
        }
      },
      write: async (bytes) => {
        const streamed = receivers().filter(({ announced }) => announced.takesMark);
        if (streamed.length < receivers().length) parts.push(bytes);
        for (const each of streamed) this.#write(each, bytes);
        for (const each of streamed) await this.#drain(each);
      },
    });
    if (!isWhole) throw new Error("its snapshot was cancelled");
    for (const each of receivers()) {
      const { takesMark, isSnapshotOnly } = each.announced;
      const length = parts.reduce((sum, part) => sum + part.length, 0);
      const rest = takesMark ? [toBytes(mark)] : [toBytes(`$${length}\r\n`), ...parts];
      for (const bytes of rest) this.#write(each, bytes);
      each.state = "online";
      each.heardMs = systemClock.monotonic();
      this.engine.log("notice", `Replica ${nameOf(each)} has the snapshot`);
      if (isSnapshotOnly) each.client.transport!.close(false);
      // Redis finds the mark only where nothing follows it, so the stream waits for an acknowledgement.
      else if (!takesMark) this.#release(each);
    }
  }

  /** Waits until a replica has taken most of what was written, for at most `repl-timeout`. */
  async #drain(follower: Follower): Promise<void> {
    const { client } = follower;
    follower.heardMs = systemClock.monotonic();
    while (!client.closing && client.transport!.pendingBytes() > MAX_WAITING_BYTES) {
      if (lagOf(follower) > this.engine.config.number("repl-timeout")) {
        return this.#drop(follower, "it has not read its snapshot within repl-timeout");
      }
      await sleep(WAIT_MS);
    }
  }

  #release(follower: Follower): void {
    for (const bytes of follower.held ?? []) this.#write(follower, bytes);
    follower.held = null;
    follower.heldBytes = 0;
  }

  #write({ client }: Follower, bytes: Uint8Array): void {
    if (bytes.length === 0 || client.closing) return;
    client.bytesOut += bytes.length;
    this.engine.stats.replicationBytesOut += bytes.length;
    client.transport!.write(bytes);
  }

  #drop(follower: Follower, reason: string): void {
    if (follower.client.closing) return;
    this.engine.log("warning", `Disconnecting replica ${nameOf(follower)}: ${reason}`);
    follower.client.transport!.close(true);
  }

  /** Records a `REPLCONF ACK`. */
  acknowledge(client: Client, offset: number, durableOffset: number): void {
    const follower = this.#followers.get(client);
    if (follower === undefined) return;
    follower.offset = Math.max(follower.offset, offset);
    follower.durableOffset = Math.max(follower.durableOffset, durableOffset);
    follower.heardMs = systemClock.monotonic();
    if (follower.state === "online") this.#release(follower);
  }

  /** Asks all replicas for their offsets at the end of the batch. */
  requestAcks(): void {
    this.#wantsAcks = this.size > 0 && !this.engine.isReplica;
  }

  /** Forgets a client that has gone. */
  delete(client: Client): void {
    const follower = this.#followers.get(client);
    if (follower === undefined) return;
    this.#followers.delete(client);
    this.#aloneSinceMs = systemClock.monotonic();
    this.engine.log("notice", `Replica ${nameOf(follower)} is gone`);
  }

  /** Disconnects all replicas, so that they learn of a new ID when they come back. */
  disconnect(): void {
    for (const client of this.#followers.keys()) client.transport!.close(true);
    this.#followers.clear();
  }

  /** Adds the effects of a unit to the stream. */
  append(effects: readonly Effect[]): void {
    this.#buffer.add(effects);
    this.writtenOffset = this.offset;
    if (this.#buffer.length > BUFFER_BYTES) this.flush();
  }

  /** Sends what the batch has added, in one write for each replica. */
  flush(): void {
    if (this.#wantsAcks && !this.engine.isReplica) {
      this.#buffer.command(["REPLCONF", "GETACK", "*"]);
    }
    this.#wantsAcks = false;
    if (this.#buffer.length === 0) return;
    const bytes = this.#buffer.contents.slice();
    this.#buffer.clear();
    this.send(bytes);
  }

  /** Adds bytes to the stream. They must not change afterwards. */
  send(bytes: Uint8Array): void {
    this.history.append(bytes);
    for (const follower of this.#followers.values()) {
      if (follower.state === "wait_bgsave" || follower.announced.isSnapshotOnly) continue;
      const { client, held } = follower;
      if (this.engine.output.exceedsLimit(client, follower.heldBytes + bytes.length)) continue;
      if (held === null) this.#write(follower, bytes);
      else {
        held.push(bytes);
        follower.heldBytes += bytes.length;
      }
    }
  }

  /** Runs the periodic work: pings, timeouts, and the end of a backlog that nobody needs. */
  tick(mayPing: boolean): void {
    const { config, isReplica } = this.engine;
    if (!this.history.isActive) return;
    const nowMs = systemClock.monotonic();
    if (this.size === 0) {
      const ttlMs = config.number("repl-backlog-ttl") * 1000;
      if (isReplica || ttlMs === 0 || nowMs - this.#aloneSinceMs <= ttlMs) return;
      this.flush();
      this.history.end();
      return this.produce();
    }
    if (nowMs - this.#checkedMs < 1000) return;
    this.#checkedMs = nowMs;
    const periodMs = config.number("repl-ping-replica-period") * 1000;
    if (mayPing && !isReplica && nowMs - this.#pingedMs >= periodMs) {
      this.#pingedMs = nowMs;
      this.#buffer.command(["ping"]);
    }
    for (const each of this.#inState("wait_bgsave")) this.#write(each, NEWLINE);
    for (const each of this.#inState("online")) {
      // A replica that loads its snapshot sends empty lines, which are bytes but not commands.
      const isLoading = each.held !== null && each.client.bytesIn !== each.bytesIn;
      each.bytesIn = each.client.bytesIn;
      if (isLoading) each.heardMs = nowMs;
      if (each.acknowledges && lagOf(each) > config.number("repl-timeout")) {
        this.#drop(each, "it has been silent for longer than repl-timeout");
      }
    }
  }
}

function nameOf({ ip, port }: Follower): string {
  return `${ip}:${port}`;
}
