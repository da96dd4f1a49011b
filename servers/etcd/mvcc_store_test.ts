import { assertEquals, assertGreater } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { bytes, temporaryFolder } from "../../raft/testdata/cluster.ts";
import { EtcdMember, restoreBackup } from "./mod.ts";

async function contents(member: EtcdMember, revision: number): Promise<Record<string, number>> {
  const { kvs } = await member.call("KV", "range", {
    key: bytes("a"),
    rangeEnd: bytes("z"),
    revision: BigInt(revision),
  });
  return Object.fromEntries(
    kvs.map((
      { key, value }: Record<string, Uint8Array>,
    ) => [String.fromCharCode(key![0]!), value!.length]),
  );
}

ifAllowed.test("every revision since a compaction reads like a model's, also after a restore (seeded)", async () => {
  for (const seed of drawSeeds([0])) {
    const random = new Random(seed);
    await using member = await EtcdMember.start();
    const models: Record<string, number>[] = [{}, {}];
    let compacted = 1;
    for (let step = 0; step < 150; step++) {
      const name = random.pick([..."abcdef"]);
      const { [name]: before, ...others } = models.at(-1)!;
      // With every fifth seed, the snapshot takes several steps to write.
      const value = before !== undefined && random.chance(0.4)
        ? undefined
        : new Uint8Array(seed % 5 === 0 && step > 140 ? 900_000 : step);
      await member.call("KV", value ? "put" : "deleteRange", {
        key: bytes(name),
        ...(value && { value }),
      });
      models.push(value ? { ...others, [name]: value.length } : others);
      if (random.chance(0.9)) continue;
      compacted += 1 + random.below(models.length - 1 - compacted);
      await member.call("KV", "compact", { revision: BigInt(compacted) });
    }
    if (IS_SHORT_FORM) assertGreater(compacted, 1);
    using folder = temporaryFolder();
    await restoreBackup(await member.snapshot(), { dataDir: folder.path });
    await using restored = await EtcdMember.start({ dataDir: folder.path });
    assertEquals(restored.stats(), member.stats(), `seed ${seed}`);
    for (let revision = compacted; revision < models.length; revision++) {
      for (const one of [member, restored]) {
        assertEquals(await contents(one, revision), models[revision], `seed ${seed}`);
      }
    }
  }
});
