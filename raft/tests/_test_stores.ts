// @ts-nocheck: tests need no type annotations
/** Members of a `ReplicatedStore` on one `MemoryNetwork`, each with a folder and a clock of its own. */
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { systemClock } from "../../_internal/time.ts";
import { ReplicatedStore } from "../kv.ts";
import { MemoryNetwork } from "../mod.ts";

export const PATIENT = { timeoutMs: 120_000 };
export const JSON_VALUES = { keyEncoding: "utf8", valueEncoding: "json" };
export const DAY_MS = 86_400_000;

export class Stores {
  network = new MemoryNetwork();
  running = new Map();
  /** How far each member's wall clock is off. */
  offsetsMs = new Map();
  /** Time that passes for all clocks, without a wait. */
  skippedMs = 0;
  #folder = temporaryFolder();
  #options;

  constructor(options) {
    this.#options = options;
  }

  async start(id, options = {}) {
    const store = await ReplicatedStore.start({
      id,
      members: new Map([1n, 2n, 3n, id].map((id) => [id, ""])),
      dataDir: `${this.#folder.path}/${id}`,
      transport: this.network.transport(id),
      clock: {
        ...systemClock,
        now: () => Date.now() + this.skippedMs + (this.offsetsMs.get(id) ?? 0),
        monotonic: () => systemClock.monotonic() + this.skippedMs,
      },
      log() {},
      ...this.#options,
      ...options,
    });
    this.running.set(id, store);
    return store;
  }

  startThree() {
    return Promise.all([1n, 2n, 3n].map((id) => this.start(id)));
  }

  async stop(id) {
    const store = this.running.get(id);
    this.running.delete(id);
    await store?.close();
  }

  /** Resolves to the leader, and then the followers. */
  async byRole() {
    const stores = [...this.running.values()];
    await stores[0].node.readIndex(PATIENT);
    const leader = await stores[0].node.waitForLeader(PATIENT);
    return stores.toSorted((a, b) => (b.node.id === leader) - (a.node.id === leader));
  }

  /** Resolves to the different hashes of the members at one index. */
  async hashes() {
    const stores = [...this.running.values()];
    for (const { node } of stores) await node.readIndex(PATIENT);
    try {
      const { index } = await stores[0].hash(PATIENT);
      const results = await Promise.all(stores.map((store) => store.hash({ index, ...PATIENT })));
      return new Set(results.map(({ hash }) => hash));
    } catch (error) {
      // An election or a transfer has come between.
      if (error.code !== "outcome_unknown" && error.code !== "compacted") throw error;
      return await this.hashes();
    }
  }

  async [Symbol.asyncDispose]() {
    await Promise.all([...this.running.keys()].map((id) => this.stop(id)));
    this.#folder[Symbol.dispose]();
  }
}
