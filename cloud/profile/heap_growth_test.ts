import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { DiskArray } from "./_disk_array.ts";
import { writeSnapshot } from "./_test_snapshot.ts";
import { heapGrowth, ProfileError } from "./mod.ts";

ifAllowed.test("`heapGrowth()` names what grew and what holds it", async () => {
  using folder = temporaryFolder();
  const [before, after] = [`${folder.path}/a`, `${folder.path}/b`];
  writeSnapshot(before, 10);
  writeSnapshot(after, 30_010);
  assertEquals(await heapGrowth(before, after), {
    beforeBytes: 432,
    afterBytes: 1_200_432,
    classes: [{
      name: 'Sessiön "]',
      addedCount: 30_000,
      addedBytes: 1_200_000,
      heldBy: ["Cache.entries", "Array[]"],
    }],
  });
});

for (const root of ["(Handle scope)", "(Stack roots)", "(Strong roots)"]) {
  ifAllowed.test(`\`heapGrowth()\` names ${root} only where nothing else holds an object`, async () => {
    using folder = temporaryFolder();
    const [before, after] = [`${folder.path}/a`, `${folder.path}/b`];
    writeSnapshot(before, 1);
    const strings = ["", root, "Global", "Registry", "Session", "Local", "next"];
    const targets = [[1, 2], [4, 5], [3], [4], [], []];
    const nodes = targets.map(({ length }, at) => [at < 2 ? 0 : 1, at, 101 + 2 * at, 8, length]);
    const edges = targets.flat().map((target) => [0, 6, 5 * target]);
    const { meta } = JSON.parse(Deno.readTextFileSync(before)).snapshot;
    const snapshot = { meta, node_count: nodes.length, edge_count: edges.length };
    const json = { snapshot, nodes: nodes.flat(), edges: edges.flat(), strings };
    Deno.writeTextFileSync(after, JSON.stringify(json));
    const { classes } = await heapGrowth(before, after);
    const holderOf = (wanted: string) => classes.find(({ name }) => name === wanted)!.heldBy;
    assertEquals(holderOf("Session"), ["Global.next", "Registry.next"]);
    assertEquals(holderOf("Local"), [`${root}.next`]);
  });
}

ifAllowed.test("`heapGrowth()` refuses a snapshot that is cut off or inconsistent", async () => {
  using folder = temporaryFolder();
  const [good, bad] = [`${folder.path}/a`, `${folder.path}/b`];
  writeSnapshot(good, 3);
  const text = Deno.readTextFileSync(good);
  for (
    const [changed, code] of [
      ...[0, 50, 290, 350, text.length - 5].map((length) => [text.slice(0, length), "truncated"]),
      [text.replace('"node_count":6', '"node_count":4000000000'), "truncated"],
      [text.replace("0,4,10", "0,4,1000"), "malformed"],
      [text.replace('"self_size"', '"size"'), "malformed"],
      ["{}", "unknown_format"],
    ]
  ) {
    Deno.writeTextFileSync(bad, changed!);
    const error = await assertRejects(() => heapGrowth(good, bad), ProfileError) as ProfileError;
    assertEquals(error.code, code, changed);
  }
});

ifAllowed.test("`DiskArray` gives back what did not fit its cache, also between pushes", () => {
  using folder = temporaryFolder();
  using array = new DiskArray(`${folder.path}/array`, 8_192);
  for (let index = 0; index < 9_000; index++) {
    array.push(3 * index);
    if (index % 7 === 0) assertEquals(array.at(index >> 2), 3 * (index >> 2));
  }
  for (let index = 8_999; index >= 0; index -= 13) assertEquals(array.at(index), 3 * index);
});
