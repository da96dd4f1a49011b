import { assertLess } from "@std/assert";
import { heapGrowthPerStep } from "../../_internal/testing/heap_growth.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";

const specifier = (path: string) => JSON.stringify(import.meta.resolve(path));

ifAllowed.test("The code that reads rows is freed, however many shapes a program selects", async () => {
  const bytes = await heapGrowthPerStep(
    `import { integer, memory, table } from ${specifier("../mod.ts")};
    import { compileRow } from ${specifier("../wire/rows.ts")};
    const items = table("items", { id: integer() });
    await using db = memory();
    await db.createTables(items);
    await db.insert(items).values({ id: 1 });`,
    `await db.select({ ["key" + i]: items.id }).from(items).find();
    compileRow([{ name: "key" + i, binary: true, reader: { inline: "int4" } }], false);`,
    // The cache of selections starts anew every 10,000 steps. Soak measures twice when it is full.
    IS_SOAK ? 80_000 : 12_000,
  );
  assertLess(bytes, IS_SOAK ? 40 : 400);
});
