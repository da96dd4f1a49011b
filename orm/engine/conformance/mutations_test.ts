import { assertEquals } from "@std/assert";
import { rounds } from "../../../_internal/testing/depth.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { runMutations } from "./mutations.ts";

ifAllowed.test("mutated statements and messages never cause an internal error (seed 1)", async () => {
  const soaks = IS_SOAK;
  const report = await runMutations(soaks ? 1_000_000 : rounds(60), 1);
  if (soaks) console.log(String(report));
  assertEquals(report.faults, new Map());
});
