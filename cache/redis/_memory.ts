/** The estimate of used memory, and eviction by maxmemory-policy. */
import { lfuDecay } from "./_access.ts";
import type { Db } from "./_db.ts";
import type { Engine } from "./_engine.ts";

/** Keys evicted before a command at most. */
const MAX_EVICTIONS = 10_000;

/** The memory of a server. */
export class Memory {
  #clientBytes = 0;
  #evictDb = 0;

  /** @param engine The server's state. */
  constructor(readonly engine: Engine) {}

  /** Used memory by estimate, in bytes: keys, buffers, tables. */
  used(): number {
    let clients = 0;
    for (const client of this.engine.clients.values()) clients += client.memoryBytes;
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
    const policy = engine.config.text("maxmemory-policy");
    // Exact only where it decides: a walk over all clients for every command would be slow.
    let used = this.rough();
    if (used <= limit) return true;
    used = this.used();
    if (used <= limit) return true;
    if (policy === "noeviction") return false;
    for (let n = 0; n < MAX_EVICTIONS && used > limit; n++) {
      const victim = this.#victim(policy);
      if (victim === undefined) return false;
      const [db, key] = victim;
      const before = db.bytes;
      db.remove(key);
      used -= before - db.bytes;
      engine.stats.evictedKeys++;
      engine.effects.add(db.index, [engine.effects.evictionDeletion, key]);
      engine.pubsub.notify("e", "evicted", key, db.index);
      db.changed(key, null);
    }
    engine.effects.flush();
    return used <= limit;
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
