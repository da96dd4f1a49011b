import { assertEquals, assertLessOrEqual } from "@std/assert";
import { expectedSeconds } from "./_durations.ts";
import { planTests, selectFiles } from "./_plan.ts";
import { filesOfShard, parseShard } from "./_shards.ts";

Deno.test("Shards have each file once, and about the same work", () => {
  const files = selectFiles(["cache"]);
  const planned = planTests("e2e", files).flatMap((batch) => batch.files);
  const shards = [1, 2, 3].map((number) => filesOfShard("e2e", files, { number, count: 3 }));
  assertEquals(shards.flat().sort(), planned.sort());

  const loads = shards.map((shard) => expectedSeconds("e2e", shard));
  const longest = Math.max(...planned.map((file) => expectedSeconds("e2e", [file])));
  assertLessOrEqual(Math.max(...loads) - Math.min(...loads), longest);
});

Deno.test("`parseShard()` accepts only a part that exists", () => {
  assertEquals(parseShard("3/3"), { number: 3, count: 3 });
  for (const text of ["", "2", "0/3", "4/3", "1/0", "a/b"]) {
    assertEquals(parseShard(text), undefined);
  }
});
