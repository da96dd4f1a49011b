/**
 * Used memory, and eviction by maxmemory-policy. There are two limits: `maxmemory` applies to an estimate,
 * and the heap, at whose end V8 aborts the process, is measured.
 */
import { heapGuard } from "../../_internal/memory.ts";
import { lfuDecay } from "./_access.ts";
import { type Command, keyPositions } from "./_command.ts";
import { type Db, KEY_OVERHEAD, sizeOfValue } from "./_db.ts";
import { hasHeapRoom, RESERVE_BYTES } from "./data/values.ts";
import type { Config } from "./_config.ts";
import type { Client } from "./_client.ts";
import type { Stats } from "./_stats.ts";
import type { PubSub } from "./_pubsub.ts";
import type { Effects } from "./_effects.ts";
import type { Tracking } from "./_tracking.ts";

/** Keys evicted before a command at most. */
const MAX_EVICTIONS = 10_000;
/** A cautious ratio of a value's size on the heap to its estimate. */
const HEAP_PER_ESTIMATE = 2;
/** Small requests are reported to the guard of the heap together, once they have this many bytes. */
const REPORT_BYTES = 8_192;
const HEAP_ADVICE = "raise its size with --max-old-space-size";
const TOO_LARGE = `the data does not fit in the JavaScript heap: ${HEAP_ADVICE}`;

/** The reply to a command that needs memory when there is none. */
export const OUT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'.";

/** Estimates the bytes that storing the arguments of a request takes. */
export function sizeOfRequest(args: readonly string[]): number {
  let bytes = 64 * args.length;
  for (let i = 1; i < args.length; i++) bytes += args[i]!.length;
  return bytes;
}

/** Estimates by how many bytes a command may grow the heap. */
function growthOf(command: Command, args: string[], db: Db): number {
  let bytes = sizeOfRequest(args);
  if (!command.copies) return bytes;
  for (const at of keyPositions(command, args) ?? []) {
    const value = db.dict.get(args[at]!);
    if (typeof value === "object") bytes += sizeOfValue(value) * HEAP_PER_ESTIMATE;
  }
  return bytes;
}

/** The parts of the engine that eviction needs. */
export interface MemoryHost {
  readonly now: number;
  readonly config: Config;
  readonly isReplica: boolean;
  readonly clients: ReadonlyMap<number, Client>;
  readonly dbs: readonly Db[];
  readonly stats: Stats;
  readonly effects: Pick<Effects, "add" | "evictionDeletion" | "flush">;
  readonly pubsub: Pick<PubSub, "notify">;
  readonly tracking: Pick<Tracking, "bytes">;
  logSeldom(message: string): void;
}

/** The memory of a server. */
export class Memory {
  #clientBytes = 0;
  #evictDb = 0;
  #unreportedBytes = 0;

  /** @param engine The server's state. */
  constructor(readonly engine: MemoryHost) {}

  /** Used memory by estimate, in bytes: keys, buffers, tables. */
  used(): number {
    let clients = 0;
    for (const client of this.engine.clients.values()) {
      // Evictions add to the output of replicas, so counting it would evict ever more.
      if (client.role !== "replica") clients += client.memoryBytes;
    }
    this.#clientBytes = clients;
    return this.rough();
  }

  /** Used memory like {@linkcode Memory.used}, with the buffers of clients as they were at the last look. */
  rough(): number {
    let total = 1_000_000 + this.#clientBytes + this.engine.tracking.bytes;
    for (const db of this.engine.dbs) total += db.bytes;
    if (total > this.engine.stats.peakMemory) this.engine.stats.peakMemory = total;
    return total;
  }

  /** Evicts until memory is below the limit; false when nothing can go. */
  makeRoom(): boolean {
    const { engine } = this;
    const limit = engine.config.number("maxmemory");
    if (limit === 0) return true;
    if (engine.isReplica && engine.config.yes("replica-ignore-maxmemory")) return true;
    const policy = engine.config.text("maxmemory-policy");
    // Exact only where it decides: a walk over all clients for every command would be slow.
    let used = this.rough();
    if (used <= limit) return true;
    used = this.used();
    if (used <= limit) return true;
    if (policy === "noeviction") return false;
    return this.#evict(policy, used - limit) >= used - limit;
  }

  /** Evicts until the heap has room for what a command stores; false when the command has to be refused. */
  makeHeapRoom(command: Command, args: string[], db: Db): boolean {
    const growthBytes = growthOf(command, args, db);
    const excessBytes = this.#excessBytes(growthBytes);
    if (excessBytes === 0) return true;
    const { engine } = this;
    const policy = engine.config.text("maxmemory-policy");
    const mayEvict = policy !== "noeviction" && !engine.isReplica &&
      growthBytes < heapGuard.limitBytes;
    engine.logSeldom(
      `The JavaScript heap is nearly full, so ${
        mayEvict ? "keys are evicted" : "writes are refused"
      }: ${HEAP_ADVICE}`,
    );
    if (!mayEvict) return false;
    const freedBytes = this.#evict(policy, excessBytes / HEAP_PER_ESTIMATE) * HEAP_PER_ESTIMATE;
    heapGuard.released(freedBytes);
    // A large excess is worked off over several commands, each of which frees more than it stores.
    return freedBytes >= Math.min(excessBytes, growthBytes);
  }

  /** Whether a command of a running script, which cannot evict, would use up the heap's reserve. */
  isExhausted(command: Command, args: string[], db: Db): boolean {
    return this.#excessBytes(growthOf(command, args, db)) > RESERVE_BYTES;
  }

  /** Counts data that is loaded from a file. @throws {Error} when the heap cannot hold it. */
  checkLoad(bytes: number): void {
    if (this.#excessBytes(bytes + KEY_OVERHEAD) <= RESERVE_BYTES) return;
    throw new Error(TOO_LARGE);
  }

  /**
   * Counts a loaded value that is on the heap already, so that a measurement includes it.
   *
   * @throws {Error} when the heap has too little room left.
   */
  checkBuilt(bytes: number): void {
    if (bytes < REPORT_BYTES) return this.checkLoad(bytes);
    if (!hasHeapRoom(0)) throw new Error(TOO_LARGE);
  }

  /** By how many bytes the heap would be over its limit after this growth. */
  #excessBytes(growthBytes: number): number {
    this.#unreportedBytes += growthBytes;
    if (this.#unreportedBytes < REPORT_BYTES) return 0;
    const excessBytes = heapGuard.excessBytes(this.#unreportedBytes);
    // While the heap is full, every request asks.
    this.#unreportedBytes = excessBytes === 0 ? 0 : REPORT_BYTES;
    return excessBytes;
  }

  /** Evicts keys of about this many estimated bytes, and returns how many bytes went. */
  #evict(policy: string, wantedBytes: number): number {
    const { engine } = this;
    let freedBytes = 0;
    for (let n = 0; n < MAX_EVICTIONS && freedBytes < wantedBytes; n++) {
      const victim = this.#victim(policy);
      if (victim === undefined) break;
      const [db, key] = victim;
      const before = db.bytes;
      db.remove(key);
      freedBytes += before - db.bytes;
      engine.stats.evictedKeys++;
      engine.effects.add(db.index, [engine.effects.evictionDeletion, key]);
      engine.pubsub.notify("e", "evicted", key, db.index);
      db.changed(key, null);
    }
    engine.effects.flush();
    return freedBytes;
  }

  #victim(policy: string): [Db, string] | undefined {
    const { engine } = this;
    const { dbs, config } = engine;
    const volatile = policy.startsWith("volatile");
    const samples = config.number("maxmemory-samples");
    let best: [Db, string] | undefined;
    let bestScore = -Infinity;
    for (let n = 0; n < dbs.length; n++) {
      const db = dbs[this.#evictDb++ % dbs.length]!;
      const table = volatile ? db.expires : db.dict;
      if (table.size === 0) continue;
      const random = policy.endsWith("random");
      for (let i = 0; i < (random ? 1 : samples); i++) {
        const key = table.keys[table.randomAt()]!;
        let score: number;
        if (random) score = 0;
        else if (policy === "volatile-ttl") score = -db.expires.get(key)!;
        else {
          const word = db.dict.meta![db.dict.find(key)]!;
          score = policy.endsWith("lfu")
            ? 255 - lfuDecay(word, engine.now, config)
            : Math.floor(engine.now / 1000) - word;
        }
        if (score > bestScore) {
          bestScore = score;
          best = [db, key];
        }
      }
      if (random && best !== undefined) return best;
    }
    return best;
  }
}
