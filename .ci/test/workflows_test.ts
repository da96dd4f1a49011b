import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { parse } from "@std/yaml";
import { listFiles, ROOT } from "../_project.ts";

interface Job {
  "continue-on-error"?: boolean;
  env?: Record<string, string>;
  if?: string;
  needs?: string[];
  strategy?: { matrix: unknown };
  steps?: { run?: string; uses?: string }[];
  uses?: string;
  with?: Record<string, unknown>;
}

const RUNS_TESTS = /\.ci\/run\b|task (?:test|e2e|conformance|soak|install-check)/;

const jobs = listFiles().filter((path) => path.startsWith(".github/workflows/")).flatMap((path) => {
  const workflow = parse(Deno.readTextFileSync(join(ROOT, path))) as { jobs: Record<string, Job> };
  return Object.entries(workflow.jobs).map(([name, job]) => ({ name: `${path}: ${name}`, ...job }));
});

const job = (name: string) => jobs.find((other) => other.name === `.github/workflows/${name}`)!;

Deno.test("each job whose tests can fail a workflow installs their programs, and checks its skips", () => {
  const testing = jobs.filter((job) =>
    !job["continue-on-error"] && job.steps?.some(({ run = "" }) => RUNS_TESTS.test(run))
  );
  assert(testing.length > 0);

  for (const { name, env, steps = [] } of testing) {
    const setUpAt = steps.findIndex(({ uses }) => uses === "./.github/actions/set_up");
    for (const [index, { run = "" }] of steps.entries()) {
      if (!RUNS_TESTS.test(run)) continue;
      assert(setUpAt >= 0 && setUpAt < index, name);
      if (run.includes(".ci/run")) assert(env?.["GROUNDWORK_STRICT"], name);
      else assertStringIncludes(steps[index + 1]?.run ?? "", ".ci/test/check_skips.ts", name);
    }
  }
});

Deno.test("publication needs a soak of every folder that has tests", () => {
  assert(job("publish.yml: publish").needs?.includes("soak"));
  assertEquals(job("publish.yml: publish").if, undefined);
  assertEquals(job("publish.yml: soak").uses, "./.github/workflows/soak.yml");

  const soaked = JSON.stringify(job("soak.yml: soak").strategy).split(/[" ]/);
  const tests = listFiles().filter((path) => path.endsWith("_test.ts"));
  assertEquals(tests.filter((path) => !soaked.includes(path.split("/")[0]!)), []);
});

Deno.test("a soak has fixed seeds only if publication asks for them", () => {
  assertEquals(job("publish.yml: soak").with, { "fixed-seeds": true });

  const { run = "" } = job("soak.yml: soak").steps!.find(({ run }) => run?.includes("task soak"))!;
  assertStringIncludes(run, "${{ inputs.fixed-seeds && '--fixed-seeds' || '' }}");
});
