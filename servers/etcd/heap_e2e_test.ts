import { assertEquals } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

ifAllowed.test("a member refuses writes before the heap is full, and still reads and deletes", async () => {
  const output = await runWithHeap(
    96,
    `import { EtcdMember } from "${import.meta.resolve("./member.ts")}";
    const member = await EtcdMember.start({ snapshotEntries: 1e9 });
    const keyOf = (index) => new TextEncoder().encode(String(index).padEnd(10_000, "k"));
    try {
      for (let index = 0; index < 50_000; index++) await member.call("KV", "put", { key: keyOf(index) });
    } catch (error) {
      console.log(error.details);
    }
    console.log(String((await member.call("KV", "range", { key: keyOf(0) })).count));
    console.log(String((await member.call("KV", "deleteRange", { key: keyOf(0) })).deleted));
    await member.close();`,
    44,
  );
  assertEquals(output.split("\n"), ["etcdserver: mvcc: database space exceeded", "1", "1"]);
});
