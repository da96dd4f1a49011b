import { assert, assertEquals } from "@std/assert";
import { rounds } from "../../../_internal/testing/depth.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { runMutations } from "./mutations.ts";

ifAllowed.test("mutated statements and messages never cause an internal error (seeded)", async () => {
  for (const seed of drawSeeds(1)) {
    const report = await runMutations(IS_SOAK ? 500 : rounds(60), seed);
    assertEquals(report.faults, new Map());
    if (IS_SHORT_FORM) assert(report.codes.size > 1 && report.messages > 0, String(report));
  }
});
