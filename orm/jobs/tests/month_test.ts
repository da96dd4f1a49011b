import { assertEquals } from "@std/assert";
import { Random } from "../../../_internal/random.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { JobQueue, jobTables } from "../../jobs.ts";
import { open } from "../../mod.ts";
import { simulateMonth } from "./_test_month.ts";

ifAllowed.test("A month of outages, releases and crashes goes as a plain model says", async () => {
  for (let seed = 1; seed <= (IS_SOAK ? 20 : 1); seed++) {
    using folder = temporaryFolder();
    const url = `sqlite:${folder.path}/jobs.db`;
    const library = { JobQueue, jobTables, open };
    const { actual, expected } = await simulateMonth(library, url, new Random(seed));
    assertEquals(actual, expected, `Seed ${seed}`);
  }
});
