import { assertEquals } from "@std/assert";
import { describeSkips } from "./_report.ts";

Deno.test("`describeSkips()` counts the skipped tests by the reasons in their names", () => {
  const names = [
    "calls `open()`",
    "a (ignored: needs git)",
    "b (needs git) (Deno)",
    "c (on one node) (soak)",
    "d (needs `Deno.serve()`)",
  ];
  const skipped = names.map((name) => ({ file: "a_test.ts", name, outcome: "skipped" as const }));
  const passed = { file: "a_test.ts", name: "e (needs git)", outcome: "passed" as const };

  assertEquals(describeSkips([...skipped, passed]), [
    "    2  needs git",
    "    1  its name gives no reason",
    "    1  only `deno task soak` runs it",
    "    1  needs `Deno.serve()`",
  ]);
});
