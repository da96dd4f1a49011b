// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { chooseSeed } from "../../_internal/testing/random.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { Database, MemoryFileSystem } from "../mod.ts";

/** Starts overlapping writes on a failing disk. Returns what each was told, by its key. */
async function writeWithFailures(db, fileSystem, random) {
  fileSystem.fail = ({ name }) => {
    if (name === "append") return random.chance(0.2) ? "short" : undefined;
    return random.chance(0.03) ? "EIO" : undefined;
  };

  const outcomes = [];
  for (let key = 0; key < 12; key++) {
    const sync = random.chance(0.5);
    const value = new Uint8Array(random.chance(0.2) ? 300_000 : 10);
    outcomes.push(
      db.put(Uint8Array.of(key), value, { sync }).then(
        () => sync ? "durable" : "written",
        (error) => error.isOutcomeUnknown ? "unknown" : "refused",
      ),
    );
    if (random.chance(0.5)) await Promise.resolve();
  }
  return await Promise.all(outcomes);
}

Deno.test("a write that fails is absent after a power cut, or its error says otherwise", async () => {
  const seen = new Set();
  const firstSeed = chooseSeed();
  for (let seed = firstSeed; seed < firstSeed + (IS_SOAK ? 3_000 : 60); seed++) {
    const random = new Random(seed);
    const fileSystem = new MemoryFileSystem();
    await using db = await Database.open("/db", { fileSystem, memtableBytes: 700_000 });
    const outcomes = await writeWithFailures(db, fileSystem, random);
    fileSystem.fail = undefined;

    const left = fileSystem.crash((count) => random.below(count));
    await using reopened = await Database.open("/db", { fileSystem: left });
    for (const [key, outcome] of outcomes.entries()) {
      seen.add(outcome);
      if (outcome === "written" || outcome === "unknown") continue;
      const isThere = reopened.hasSync(Uint8Array.of(key));
      assertEquals(isThere, outcome === "durable", `seed ${seed}: key ${key} was ${outcome}`);
    }
  }
  assertEquals([...seen].sort(), ["durable", "refused", "unknown", "written"]);
});
