/** Fails if a test file has no recorded time, since the runner would plan it as a short one. */
import { hasDuration } from "./_durations.ts";
import type { Kind } from "./kinds.ts";
import { selectFiles, testsAmong } from "./_plan.ts";

const TASKS = new Map<Kind, string>([["unit", "test"], ["e2e", "e2e"], [
  "conformance",
  "conformance",
]]);

for (const [kind, task] of TASKS) {
  const missing = testsAmong(selectFiles([]), kind).filter((file) => !hasDuration(kind, file));
  if (missing.length === 0) continue;

  console.error("Some test files have no recorded time. Run this, and commit durations.json:");
  console.error(`  deno task ${task} --save-times ${missing.join(" ")}`);
  Deno.exitCode = 1;
}
