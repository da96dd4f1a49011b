// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { TimeSeriesError } from "../../series/internal.ts";
import { tempFolder } from "../_test_monitor.ts";
import { missing } from "../http/_test_programs.ts";
import { MISTAKES, writeCase } from "./_test_cases.ts";
import { testRules } from "./test_rules.ts";

ifAllowed.test("testRules() passes right expectations, and explains wrong ones", async () => {
  using folder = tempFolder();
  assertEquals(await testRules(writeCase(folder.path)), { passed: 11, failures: [] });
  for (const [from, to, reason] of MISTAKES) {
    const failure = await testRules(writeCase(folder.path, from, to))
      .then(({ failures }) => failures.join("\n"), (error) => error.message);
    assertStringIncludes(failure, reason);
  }
});

ifAllowed.test("testRules() takes Prometheus 3's start times, histograms and fuzzy comparison", async () => {
  using folder = tempFolder();
  const yaml = (isFuzzy) => `
fuzzy_compare: ${isFuzzy}
tests:
  - start_timestamp: 2021-01-01T00:00:00Z
    input_series: [{ series: h, values: "{{count:1 sum:2 buckets:[1]}}x1" }]
    promql_expr_test:
      - { expr: time(), eval_time: 1m, exp_samples: [value: 1609459260] }
      - { expr: h * 2, exp_samples: [histogram: "{{count:2 sum:4 buckets:[2]}}"] }
      - { expr: 0.1 + 0.2, exp_samples: [value: 0.3] }`;
  assertEquals(await testRules(folder.write("a.yml", yaml(true))), { passed: 3, failures: [] });
  assertEquals((await testRules(folder.write("a.yml", yaml(false)))).passed, 2);
  const unmatched = folder.write("a.yml", `rule_files: ["*.rules"]${yaml(true)}`);
  await assertRejects(() => testRules(unmatched), TimeSeriesError, "no file matches");
  await assertRejects(() => testRules(folder.write("a.yml", "")), TimeSeriesError, "there is none");
});

Deno.test({
  name: `promtool passes and fails the same unit tests${missing("promtool")} (e2e)`,
  ignore: missing("promtool") !== "",
  async fn() {
    using folder = tempFolder();
    const run = (path) => new Deno.Command("promtool", { args: ["test", "rules", path] }).output();
    const { code, stderr } = await run(writeCase(folder.path));
    assertEquals(code, 0, new TextDecoder().decode(stderr));
    for (const [from, to] of MISTAKES) {
      assertEquals((await run(writeCase(folder.path, from, to))).code, 1, to);
    }
  },
});
