// @ts-nocheck: tests need no type annotations
// Three processes of a `ReplicatedStore` with heaps of 256 MB, against a plain model. The soak stores 1 GB.
import { assertEquals, assertLess, assertRejects, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { Random } from "../../_internal/random.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { recoverCluster } from "../mod.ts";
import { pause } from "../testdata/processes.ts";
import { blobOf, StoreMember } from "../testdata/store_member.ts";

const STATE_BYTES = IS_SOAK ? 2 ** 30 : 6 * 2 ** 20;
const BLOB_BYTES = 2 ** 16;
const ROUNDS = IS_SOAK ? 6 : 3;
/** Enough for a flush and a snapshot, and little enough for a member to catch up from the log. */
const ROUND_BYTES = (IS_SOAK ? 10 : 2) * 2 ** 20;
const WRITERS = 16;
const PAGE_WRITES = 200;
const MAX_ATTEMPTS = 600;
const IDS = [1, 2, 3];

class Cluster {
  /** The size of each acknowledged write, by its number. */
  model = new Map();
  random = new Random(1);
  members = new Map();
  peakBytes = 0;
  #addresses = Object.fromEntries(IDS.map((id) => [id, `127.0.0.1:${freePort()}`]));
  #folder = temporaryFolder();
  #nextNumber = 1;

  pathOf(name) {
    return `${this.#folder.path}/${name}`;
  }

  placeOf(id) {
    return { id, members: this.#addresses, dataDir: this.pathOf(id) };
  }

  /** Replaces a member's process by one that has not started yet. */
  async spawn(id) {
    await this.kill(id);
    this.members.set(id, new StoreMember());
    return this.members.get(id);
  }

  async start(id, { join = false, dieAfter } = {}) {
    const member = await this.spawn(id);
    const timing = IS_SOAK ? { electionMs: 1000 } : { electionMs: 300, snapshotBytes: 2 ** 19 };
    await member.call("start", { ...this.placeOf(id), ...timing, join });
    if (dieAfter !== undefined) await member.call("dieAfter", dieAfter);
  }

  /** Fails if the process has ended by itself, such as for lack of memory. */
  async kill(id) {
    const member = this.members.get(id);
    this.members.delete(id);
    if (member === undefined) return;
    this.peakBytes = Math.max(this.peakBytes, await member.call("residentBytes").catch(() => 0));
    assertEquals(await member.kill(), "SIGKILL", `The end of member ${id}`);
  }

  async loseDisk(id) {
    await this.kill(id);
    fs.rmSync(this.pathOf(id), { recursive: true });
  }

  /** Repeats a call on any of some members, until one has succeeded. */
  async insist(ids, ...call) {
    for (let attempt = 1;; attempt++) {
      try {
        return await this.members.get(this.random.pick(ids)).call(...call);
      } catch (error) {
        if (attempt === MAX_ATTEMPTS) throw error;
        await pause(50);
      }
    }
  }

  /** Makes writes, and sends every tenth again. Returns their numbers. */
  async write(count, sizeBytes = 16) {
    const numbers = Array.from({ length: count }, () => this.#nextNumber++);
    const ids = [...this.members.keys()];
    const waiting = numbers.values();
    await Promise.all(Array.from({ length: WRITERS }, async () => {
      for (const number of waiting) {
        await this.insist(ids, "write", number, sizeBytes);
        if (number % 10 === 0) await this.insist(ids, "write", number, sizeBytes);
        this.model.set(number, sizeBytes);
      }
    }));
    return numbers;
  }

  /** Makes a write that must take effect at its first attempt. Retries would carry the log past skipped entries. */
  async writeWithoutId(id) {
    const number = this.#nextNumber++;
    await this.members.get(id).call("writeWithoutId", number);
    this.model.set(number, 0);
  }

  /** Asserts that members have each acknowledged write once, and nothing else. */
  async check(ids, stage) {
    const expected = [...this.model].sort(([first], [second]) => first - second)
      .map(([number, sizeBytes]) => [number, 1, crc32c(blobOf(number, sizeBytes))]);
    await Promise.all(ids.map(async (id) => {
      const found = [];
      for (;;) {
        const page = await this.members.get(id).call("list", found.at(-1)?.[0] ?? 0, PAGE_WRITES);
        if (page.length === 0) break;
        found.push(...page);
      }
      assertEquals(found.length, expected.length, `The writes on member ${id} ${stage}`);
      assertEquals(found, expected, `Member ${id} ${stage}`);
    }));
    if (IS_SOAK) console.log(`${expected.length} writes are right ${stage}`);
  }

  /** Adds an empty member. Each of `deaths` kills it once on its way, after so many steps. */
  async add(id, deaths) {
    const others = [...this.members.keys()];
    const change = (type) => this.insist(others, "change", type, id, this.#addresses[id]);
    await change("ConfChangeAddLearnerNode");
    for (const dieAfter of deaths) {
      await this.start(id, { join: true, dieAfter });
      await this.members.get(id).call("catchUp").catch(() => {});
    }
    await this.start(id, { join: true });
    await this.members.get(id).call("catchUp");
    await change("ConfChangeAddNode");
  }

  async [Symbol.asyncDispose]() {
    await Promise.all([...this.members.values()].map((member) => member.kill()));
    this.#folder[Symbol.dispose]();
  }
}

async function fillThroughKills(cluster) {
  const { random } = cluster;
  await Promise.all(IDS.map((id) => cluster.start(id)));
  await cluster.write((STATE_BYTES - ROUNDS * ROUND_BYTES) / BLOB_BYTES, BLOB_BYTES);

  for (let round = 0; round < ROUNDS; round++) {
    const victim = IDS[round % IDS.length];
    await cluster.members.get(victim).call("dieAfter", random.below(IS_SOAK ? 12 : 6));
    await cluster.write(ROUND_BYTES / BLOB_BYTES, BLOB_BYTES);
    await cluster.start(victim);
    await cluster.members.get(victim).call("catchUp");
  }
  await cluster.check(IDS, "after kills");
}

async function replaceLostDisk(cluster) {
  await cluster.loseDisk(3);
  await cluster.insist([1, 2], "change", "ConfChangeRemoveNode", 3);
  await cluster.write(20);
  for (const id of [1, 2]) await cluster.members.get(id).call("snapshot");
  await cluster.add(3, [2 + cluster.random.below(8), 10 + cluster.random.below(8)]);
  await cluster.check([3], "after a lost disk");
}

/** Flips a bit in the entry of a write. */
function damageLog(dataDir, number) {
  const folder = `${dataDir}/member/wal`;
  for (const name of fs.readdirSync(folder).filter((name) => name.endsWith(".wal"))) {
    const bytes = fs.readFileSync(`${folder}/${name}`);
    const at = bytes.indexOf(Buffer.from(`write ${number};`));
    if (at < 0) continue;
    bytes[at] ^= 1;
    return fs.writeFileSync(`${folder}/${name}`, bytes);
  }
  throw new Error(`The log lacks write ${number}`);
}

/** The survivor's state has every write, so not even those after the damage may be missing. */
async function recoverDamagedSurvivor(cluster) {
  await cluster.members.get(3).call("snapshot");
  const numbers = await cluster.write(100);
  await cluster.members.get(3).call("catchUp");
  await cluster.kill(3);
  for (const id of [1, 2]) await cluster.loseDisk(id);
  damageLog(cluster.pathOf(3), numbers[50]);
  await assertRejects(() => cluster.start(3), Error, "corrupted");
  await cluster.kill(3);

  const { warnings } = await recoverCluster(cluster.pathOf(3));
  assertStringIncludes(warnings.join(" "), "The log is damaged");
  await cluster.start(3);
  for (let count = 0; count < 10; count++) await cluster.writeWithoutId(3);
  await cluster.check([3], "after a recovery");

  await cluster.add(1, []);
  await cluster.write(10);
  await cluster.check([1], "as a new member of a recovered cluster");
}

async function restore(cluster, path) {
  for (const id of [1, 3]) await cluster.loseDisk(id);
  const interrupted = await cluster.spawn(1);
  await interrupted.call("dieAfter", 3 + cluster.random.below(8));
  await assertRejects(() => interrupted.call("restore", path, cluster.placeOf(1)), Error, "died");
  await assertRejects(() => cluster.start(1), Error, "a restore did not finish");

  for (const id of IDS) await cluster.spawn(id);
  await Promise.all(
    IDS.map((id) => cluster.members.get(id).call("restore", path, cluster.placeOf(id))),
  );
  await Promise.all(IDS.map((id) => cluster.start(id)));
  await cluster.write(10);
  await cluster.check(IDS, "after a restore");
}

Deno.test("a `ReplicatedStore` has each write once through kills, a lost disk, a recovery and a restore", async () => {
  await using cluster = new Cluster();
  await fillThroughKills(cluster);
  await replaceLostDisk(cluster);

  const path = cluster.pathOf("backup");
  await cluster.members.get(2).call("backup", path);
  const atBackup = new Map(cluster.model);
  await recoverDamagedSurvivor(cluster);

  cluster.model = atBackup;
  await restore(cluster, path);
  for (const id of IDS) await cluster.kill(id);
  if (!IS_SOAK) return;

  // Buffers are outside the heap, so its limit alone would not show a state in memory.
  console.log(`The largest process had ${Math.round(cluster.peakBytes / 2 ** 20)} MiB`);
  assertLess(cluster.peakBytes, STATE_BYTES * 3 / 4);
});
