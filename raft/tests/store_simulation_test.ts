// @ts-nocheck: tests need no type annotations
/** Real members under drawn faults. A seed fixes the faults, but not the order of their messages. */
import { assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { eventually, until } from "../../_internal/testing/until.ts";
import { DAY_MS, JSON_VALUES, PATIENT, Stores } from "./_test_stores.ts";

const STEPS = 12;
const HOLD_MS = 3_600_000;
const PATIENCE = { timeoutMs: DAY_MS };

/** Version 2 adds a freeze, after which a count is also kept apart. */
const release = (version) => (tx, { name, hold, freeze }) => {
  const values = tx.namespace("values", JSON_VALUES);
  if (freeze) return values.put("frozen", true);
  if (hold) {
    if (values.has(`lock ${hold}`)) return false;
    values.put(`lock ${hold}`, name, { ttlMs: HOLD_MS });
    return true;
  }
  values.put("count", (values.get("count") ?? 0) + 1);
  if (version > 1 && values.has("frozen")) values.put("late", name);
};

class Run {
  stores = new Stores({ apply: release(2), version: 2, historyMs: 30 * DAY_MS });
  #random;
  #nextId = 4n;
  #commands = 0;
  #count = 0;
  /** The changes that the watcher has seen, and the last one's id. */
  #seen = [];
  #after = 0;

  constructor(seed) {
    this.#random = new Random(seed);
  }

  #anyMember = () => this.#random.pick([...this.stores.running.values()]);

  #propose(command, options) {
    const name = `${this.#commands++}`;
    return this.#anyMember().propose({ name, ...command }, { id: name, ...PATIENCE, ...options });
  }

  #restart(id, options) {
    return this.stores.start(id, { join: id > 3n, ...options });
  }

  faults = {
    rollback: async () => {
      await this.#propose({ freeze: true }, { version: 2 });
      const { node } = this.#anyMember();
      await node.readIndex(PATIENT);
      await this.stores.stop(node.id);
      try {
        const older = await this.#restart(node.id, { apply: release(1), version: 1 });
        await older.node.readIndex(PATIENT);
      } catch (error) {
        if (!error.message.includes("needs version 2")) throw error;
        await this.stores.stop(node.id);
        await this.#restart(node.id);
      }
    },
    clock: async () => {
      const store = this.#anyMember();
      this.stores.offsetsMs.clear();
      this.stores.offsetsMs.set(store.node.id, this.#random.pick([-9, 1, 9]) * DAY_MS);
      await eventually(() => store.read(() => true, PATIENT));
    },
    outage: async () => {
      const { network, running } = this.stores;
      network.partition([...running.keys()].map((id) => [id]));
      await until(() => [...running.values()].every(({ node }) => !node.leader));
      const hold = `after outage ${this.#commands}`;
      const waiting = this.#propose({ hold });
      this.stores.skippedMs += 2 * HOLD_MS;
      network.heal();
      assertEquals(await waiting, true);
      assertEquals(await this.#propose({ hold }), false, "A lock has two holders after an outage");
    },
    replacement: async () => {
      const { node } = this.#anyMember();
      const id = this.#nextId++;
      await node.snapshot();
      const joined = await this.#restart(id);
      await eventually(() => node.addMember(id).then(() => true));
      const removal = [{ type: "ConfChangeRemoveNode", nodeId: node.id }];
      await eventually(() => joined.node.changeMembership(removal));
      await this.stores.stop(node.id);
    },
  };

  async step(kinds) {
    const kind = this.#random.pick(kinds);
    const hold = `${this.#commands}`;
    assertEquals(await this.#propose({ hold }), true);
    await this.faults[kind]();
    // An outage outlasts the lock.
    const isTaken = await this.#propose({ hold });
    assertEquals(isTaken, kind === "outage", `The lock after the fault "${kind}"`);

    await this.#propose({});
    this.#count++;
    assertEquals((await this.stores.hashes()).size, 1, `The hashes after the fault "${kind}"`);
    await this.#watch();
  }

  async #watch() {
    const range = { ...JSON_VALUES, prefix: "count", after: this.#after };
    for await (
      const { id, changes } of await eventually(() => this.#anyMember().watch("values", range))
    ) {
      this.#after = id;
      this.#seen.push(...changes.map(({ value }) => value));
      if (this.#seen.at(-1) >= this.#count) break;
    }
    assertEquals(this.#seen, Array.from({ length: this.#count }, (_, at) => at + 1));
  }
}

ifAllowed.test("a `ReplicatedStore` agrees through rollbacks, wrong clocks and new members (seeded)", async () => {
  for (const seed of drawSeeds(2)) {
    const run = new Run(seed);
    await using stores = run.stores;
    await stores.startThree();
    try {
      for (let step = 0; step < STEPS; step++) await run.step(Object.keys(run.faults));
    } catch (cause) {
      throw new Error(`Seed ${seed}: ${cause.message}`, { cause });
    }
  }
});
