// @ts-nocheck: tests need no type annotations
/** Runs files of Vitest in a given order, and tells which process each has had. */
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { LEAK_FILES } from "./_test_leaks.ts";
import { runProject } from "./_test_project.ts";
import { GENERATIONS, Installations } from "./_test_runners.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

export const ignore = Deno.build.os !== "linux";
const TIMEOUT_MS = 200_000;
export const REUSE = "--parallel=1 --reuse-workers";

export const installations = new Installations();
globalThis.addEventListener("unload", () => installations[Symbol.dispose]());

/**
 * Defines a test for some versions of Vitest, and a soak test for the others. The quick tests are
 * divided between versions 3 and 4, which have one of the two kinds of messages each.
 */
export function test(name, quickMajors, run, oldestMajor = 2) {
  const all = GENERATIONS.map(({ node, vitest }) => ({ node, vitest })).filter(({ vitest }) =>
    vitest >= oldestMajor
  );
  const groups = Map.groupBy(all, ({ vitest }) => quickMajors.includes(vitest));

  for (const [isQuick, group] of groups) {
    const options = { ignore: ignore || !(isQuick || IS_SOAK) };
    ifAllowed.test(isQuick ? name : `${name} (soak)`, options, async (t) => {
      for (const packages of group) await t.step(`Vitest ${packages.vitest}`, () => run(packages));
    });
  }
}

function configOf(settings) {
  const test = { globals: true, fileParallelism: false, testTimeout: TIMEOUT_MS, ...settings };
  return `const config = { test: ${JSON.stringify(test)} };
    const pathOf = (file) => file.moduleId ?? file[1];
    config.test.sequence ??= { sequencer: class {
      sort(files) { return [...files].sort((a, b) => pathOf(a).localeCompare(pathOf(b))); }
    } };
    export default config;`;
}

/**
 * Runs test files in the given order. Each is a name and the body of its test, or that and the code before it.
 * Returns the names of those that have failed, and for each run of a file its name and the number of its process.
 */
export async function run(packages, options, tests, { files = {}, config = {}, flags = "" } = {}) {
  const testFiles = tests.map(([name, body, head = ""], index) => [
    `test/${String(index).padStart(tests.length > 100 ? 3 : 2, "0")}_${name}.test.mjs`,
    `import { appendFileSync } from "node:fs";
    import kit from "../leak_kit.cjs";
    ${head}
    appendFileSync(kit.root + "/ran.log", "${name} " + process.pid + "\\n");
    test("${name}", async () => { ${body} });`,
  ]);
  const { code, output, texts } = await runProject({
    options: `${options} redis`.trim(),
    script: `vitest run --reporter=verbose --reporter=json --outputFile=report.json ${flags}`,
    files: {
      ...LEAK_FILES,
      ...Object.fromEntries(testFiles),
      ...files,
      "vitest.config.mjs": configOf(config),
    },
    modules: await installations.modulesFor(packages),
    reads: ["ran.log", "report.json", "coverage/coverage-summary.json"],
  });

  const runs = (texts["ran.log"]?.match(/.+/g) ?? []).map((line) => line.split(" "));
  const pids = [...new Set(runs.map(([, pid]) => pid))];
  const results = JSON.parse(texts["report.json"] ?? "{}").testResults ?? [];
  return {
    code,
    output,
    texts,
    runs: runs.map(([name, pid]) => `${name} ${pids.indexOf(pid)}`),
    failed: results.filter(({ status }) => status === "failed")
      .map(({ name }) => /\d_(\w+)\.test/.exec(name)[1]),
  };
}

export const expectThat = (condition) => `expect(${condition}).toBe(true);`;
export const COUNTER = 'import counter from "counter";';
