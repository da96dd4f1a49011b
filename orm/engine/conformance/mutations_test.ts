import { assertEquals } from "@std/assert";
import { rounds } from "../../../_internal/testing/depth.ts";
import { runMutations } from "./mutations.ts";

Deno.test("mutated statements and messages never cause an internal error (seed 1)", async () => {
  const soaks = Deno.env.get("GROUNDWORK_SOAK");
  const report = await runMutations(soaks ? 1_000_000 : rounds(60), 1);
  if (soaks) console.log(String(report));
  assertEquals(report.faults, new Map());
});
