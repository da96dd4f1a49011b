// @ts-nocheck: tests need no type annotations
/** The measurements behind the hints. `_summary_test.ts` has the hints themselves. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { packageOf } from "./_test_leaks.ts";
import { runProject, twoFiles } from "./_test_project.ts";
import { install } from "./_test_runners.ts";

const ignore = Deno.build.os !== "linux" || !IS_SOAK;
const LOAD_MS = 3_000;
const SLOW_PACKAGE = packageOf(
  "slow",
  `Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${LOAD_MS});`,
);
const SAVE_EVENTS = `node -e '
  const { folder } = net.Socket[Symbol.for("groundwork.parallel")].settings;
  fs.copyFileSync(folder + "/events", "events")'`;

const BODY = 'describe("slow", () => it("runs", () => kit.redis("PING"), 200000));';
const COMMON_JS = twoFiles(
  "js",
  () => `require("slow"); const kit = require("../kit.cjs"); ${BODY}`,
);

const RUNS = [
  {
    script: "vitest run --globals",
    files: twoFiles("mjs", () => `import "slow"; import kit from "../kit.cjs"; ${BODY}`),
    type: "loading",
  },
  { script: "jest --no-cache --transform={}", files: COMMON_JS, type: "startUp" },
  { script: "mocha --timeout 0", files: COMMON_JS, type: "startUp" },
];

ifAllowed.test("each worker measures the time of a slow package (soak)", { ignore }, async (t) => {
  using installed = await install({ node: 22, vitest: 3, jest: 29, mocha: 11 });
  for (const { script, files, type } of RUNS) {
    await t.step(script, async () => {
      const { code, output, texts } = await runProject({
        options: "--parallel=2 redis",
        script: `${script}; ${SAVE_EVENTS}`,
        files: { ...files, ...SLOW_PACKAGE },
        modules: installed.modules,
        reads: ["events"],
      });
      assertEquals(code, 0, output);

      const events = texts["events"].match(/.+/g).map((line) => JSON.parse(line));
      const measured = events.filter((event) => event.type === type);
      assertEquals(measured.length, 2, texts["events"]);
      assert(measured.every(({ durationMs }) => durationMs >= LOAD_MS), texts["events"]);
    });
  }
});

ifAllowed.test(
  "a lifted singleFork is named, from a flag or a file (soak)",
  { ignore },
  async () => {
    using installed = await install({ node: 22, vitest: 3 });
    const config = "export default { test: { poolOptions: { forks: { singleFork: true } } } };";
    const ways = [["--poolOptions.forks.singleFork", {}], ["", { "vitest.config.mjs": config }]];

    for (const [flag, files] of ways) {
      const { output } = await runProject({
        options: "--parallel=1 redis",
        script: `${RUNS[0].script} ${flag}`,
        files: { ...RUNS[0].files, ...SLOW_PACKAGE, ...files },
        modules: installed.modules,
      });
      assertMatch(output, /With singleFork turned off, each of 2 files loaded its packages again/);
    }
  },
);
