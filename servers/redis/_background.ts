/** Periodic work: expiry, eviction, timeouts, statistics, scheduled persistence. */
import { type Clock, systemClock, type Timer } from "../../_internal/time.ts";
import type { Db } from "./_db.ts";
import type { Persistence } from "./persistence/persistence.ts";
import type { Config } from "./_config.ts";
import type { Client } from "./_client.ts";
import type { Stats } from "./_stats.ts";
import type { Effects } from "./_effects.ts";
import type { Memory } from "./_memory.ts";
import type { Output } from "./_output.ts";
import type { Pause } from "./_pause.ts";
import type { Suspension } from "./_suspension.ts";
import type { Timing } from "./_timing.ts";
import type { Tracking } from "./_tracking.ts";

/** Time that expiry takes at once. */
const EXPIRE_BUDGET_MS = 4;
/** After which it goes on when that was not enough. */
const EXPIRE_PAUSE_MS = 12;
/** Keys that are sampled at a time. */
const EXPIRE_SAMPLE = 20;
/** The share of expired keys that may stay in memory (redis.conf, `active-expire-effort`). */
const TOLERATED_STALE_SHARE = 0.1;
/** The weight of the latest sample in the estimates of INFO. */
const SAMPLE_WEIGHT = 1 / 16;
/** Keys of a writable replica that are checked at a time. */
const OWN_EXPIRE_SAMPLE = 1_000;
/** Least value of maxmemory-clients that counts, so that a connection can always raise it again. */
const MIN_CLIENTS_BYTES = 128 * 1024;

/** The parts of the engine that periodic work needs. */
export interface BackgroundHost {
  now: number;
  readonly clock: Clock;
  readonly config: Config;
  readonly clients: ReadonlyMap<number, Client>;
  readonly dbs: readonly Db[];
  readonly stats: Stats;
  readonly effects: Pick<Effects, "flush">;
  readonly replication: { tick(): void };
  readonly isReplica: boolean;
  readonly loading: boolean;
  readonly memory: Pick<Memory, "makeRoom" | "used">;
  readonly output: Pick<Output, "exceedsLimit">;
  readonly pause: Pick<Pause, "isActive" | "tick">;
  readonly suspension: Pick<Suspension, "isActive">;
  readonly timing: Pick<Timing, "countCycle">;
  readonly tracking: Pick<Tracking, "flushBroadcasts">;
  finish(): void;
  logSeldom(message: string): void;
  readonly activeExpire: boolean;
}

/**
 * The periodic work of a server. It is paced by real time and reads the server's clock, so a test that
 * advances that clock by a month does not wait for millions of ticks.
 */
export class Background {
  #timer: Timer | undefined;
  #moreExpiry: Timer | undefined;
  #lastCommands = 0;
  #lastIn = 0;
  #lastCycles = 0;
  #lastCycleUsec = 0;
  #lastOut = 0;
  #lastSample = 0;
  #expireDb = 0;

  /**
   * @param engine The server's state.
   * @param persistence The files.
   */
  constructor(readonly engine: BackgroundHost, readonly persistence: Persistence) {}

  /** Starts the timer, again when `hz` has changed. */
  start(): void {
    this.#timer?.cancel();
    const hz = this.engine.config.number("hz");
    this.#lastSample = this.engine.clock.now();
    this.#timer = systemClock.every(Math.max(2, Math.floor(1000 / hz)), () => this.#tick());
  }

  /** Stops the timer. */
  stop(): void {
    this.#timer?.cancel();
    this.#moreExpiry?.cancel();
  }

  #tick(): void {
    const { engine } = this;
    // Nothing changes while a script is half done.
    if (engine.suspension.isActive) return;
    engine.now = engine.clock.now();
    engine.replication.tick();
    // Half of a primary's snapshot must be neither saved nor expired.
    if (engine.loading) return;
    const start = systemClock.monotonic();
    this.#expireCycle();
    this.#sample();
    this.#clients();
    this.#evictClients();
    engine.pause.tick();
    if (engine.config.number("maxmemory") > 0 && !engine.pause.isActive) engine.memory.makeRoom();
    this.persistence.tick();
    engine.effects.flush();
    engine.tracking.flushBroadcasts();
    engine.finish();
    const usec = (systemClock.monotonic() - start) * 1000;
    engine.stats.cycles.cronUsec += usec;
    engine.timing.countCycle(usec, 0);
  }

  #sample(): void {
    const { engine } = this;
    // The clock may have been set back.
    this.#lastSample = Math.min(this.#lastSample, engine.now);
    const elapsed = engine.now - this.#lastSample;
    if (elapsed < 1000) return;
    const { stats } = engine;
    // CONFIG RESETSTAT sets the counters back.
    const rate = (now: number, then: number): number => Math.max(0, now - then) * 1000 / elapsed;
    stats.opsPerSecond = Math.round(rate(stats.commands, this.#lastCommands));
    stats.inputPerSecond = rate(stats.bytesIn, this.#lastIn);
    stats.outputPerSecond = rate(stats.bytesOut, this.#lastOut);
    const { cycles } = stats;
    const turns = Math.max(0, cycles.count - this.#lastCycles);
    cycles.perSecond = Math.round(rate(cycles.count, this.#lastCycles));
    cycles.recentUsec = turns === 0 ? 0 : Math.max(0, cycles.usec - this.#lastCycleUsec) / turns;
    this.#lastCycles = cycles.count;
    this.#lastCycleUsec = cycles.usec;
    this.#lastCommands = stats.commands;
    this.#lastIn = stats.bytesIn;
    this.#lastOut = stats.bytesOut;
    this.#lastSample = engine.now;
    engine.memory.used();
  }

  #clients(): void {
    const { engine } = this;
    const timeout = engine.config.number("timeout") * 1000;
    for (const client of engine.clients.values()) {
      if (client.transport === null) continue;
      // The stream that is held back for a replica is checked whenever it grows.
      const isHeld = client.role === "replica" && client.transport.pendingBytes() === 0;
      if (client.softLimitSince > 0 && !isHeld) engine.output.exceedsLimit(client, 0);
      const idle = engine.now - client.lastActive;
      if (idle > 2000) client.parser.shrink();
      if (
        timeout > 0 && idle > timeout && client.blocked === null && !client.subscribed &&
        !client.monitor && client.role === "normal"
      ) {
        client.closing = true;
        client.transport.close(true);
      }
    }
  }

  /** Disconnects the largest clients until all together are within maxmemory-clients. */
  #evictClients(): void {
    const { engine } = this;
    const text = engine.config.text("maxmemory-clients");
    const limit = text.endsWith("%")
      ? Math.floor(engine.config.number("maxmemory") * parseInt(text) / 100)
      : Number(text);
    if (limit === 0) return;
    const clients = [...engine.clients.values()].filter((client) => client.role === "normal");
    let excess = clients.reduce((sum, client) => sum + client.memoryBytes, 0) -
      Math.max(limit, MIN_CLIENTS_BYTES);
    if (excess <= 0) return;
    for (const client of clients.sort((a, b) => b.memoryBytes - a.memoryBytes)) {
      if (excess <= 0) return;
      if (client.noEvict) continue;
      excess -= client.memoryBytes;
      engine.stats.evictedClients++;
      engine.logSeldom(`Clients are disconnected: maxmemory-clients allows ${limit} bytes`);
      client.transport?.close(true);
    }
  }

  #expireCycle(): void {
    const { engine } = this;
    if (!engine.activeExpire || engine.pause.isActive) return;
    const start = systemClock.monotonic();
    const { dbs } = engine;
    for (let n = 0; n < dbs.length; n++) {
      const db = dbs[this.#expireDb++ % dbs.length]!;
      if (engine.isReplica) this.#expireOwnKeys(db);
      else {
        this.#expireKeys(db, start);
        this.#expireFields(db, start);
      }
      if (systemClock.monotonic() - start > EXPIRE_BUDGET_MS) {
        engine.stats.timeCapReached++;
        // Many keys have expired: go on soon, so that their memory is not held for long.
        this.#moreExpiry ??= systemClock.after(EXPIRE_PAUSE_MS, () => {
          this.#moreExpiry = undefined;
          if (engine.suspension.isActive) return;
          engine.now = engine.clock.now();
          this.#expireCycle();
          engine.effects.flush();
          engine.finish();
        });
        break;
      }
    }
    engine.stats.expireCycleUsec += (systemClock.monotonic() - start) * 1000;
  }

  /** Checks some of the keys that a writable replica expires by itself, each in its turn. */
  #expireOwnKeys(db: Db): void {
    let left = Math.min(db.ownExpiries.size, OWN_EXPIRE_SAMPLE);
    for (const key of db.ownExpiries) {
      if (left-- === 0) return;
      db.ownExpiries.delete(key);
      if (db.isExpired(key)) db.expireNow(key);
      else db.ownExpiries.add(key);
    }
  }

  /** Takes at least one step, so that many expired keys do not keep fields waiting. */
  #expireFields(db: Db, start: number): void {
    do {
      const [key] = db.expiringHashes.due(this.engine.now, 1);
      if (key === undefined) return;
      if (!db.expireIfNeeded(key)) db.expireFields(key);
    } while (systemClock.monotonic() - start <= EXPIRE_BUDGET_MS);
  }

  /** Takes samples until one shows few expired keys (EXPIRE, "How Redis expires keys"). */
  #expireKeys(db: Db, start: number): void {
    if (db.expires.size === 0) db.averageTtl = 0;
    while (db.expires.size > 0 && this.#expireSample(db) > TOLERATED_STALE_SHARE) {
      if (systemClock.monotonic() - start > EXPIRE_BUDGET_MS) return;
    }
  }

  /**
   * Deletes the expired keys of a sample, and returns their share. Neighbors in the table were set
   * at about the same time, so the sample is spread evenly over it.
   */
  #expireSample(db: Db): number {
    const { now, stats } = this.engine;
    const { keys, values: deadlines } = db.expires;
    const stride = Math.ceil(keys.length / EXPIRE_SAMPLE);
    const expired: string[] = [];
    let living = 0;
    let totalTtlMs = 0;
    for (let at = db.expires.randomAt() % stride; at < keys.length; at += stride) {
      if (deadlines[at]! <= now) {
        expired.push(keys[at]!);
      } else {
        living++;
        totalTtlMs += deadlines[at]! - now;
      }
    }
    for (const key of expired) db.expireNow(key);

    const staleShare = expired.length / (expired.length + living);
    stats.expiredStalePercent += (100 * staleShare - stats.expiredStalePercent) * SAMPLE_WEIGHT;
    if (living > 0) {
      const weight = db.averageTtl === 0 ? 1 : SAMPLE_WEIGHT;
      db.averageTtl += (totalTtlMs / living - db.averageTtl) * weight;
    }
    return staleShare;
  }
}
