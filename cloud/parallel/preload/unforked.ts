/** The test runners whose workers get no forks. */
import { basename } from "node:path";
import { writeSync } from "./real_files.ts";
import type { RunFolder } from "./run_folder.ts";

const STANDARD_ERROR = 2;

/** By the names of their programs or packages. Each runs tests under the subcommand `test`. */
const RUNNERS = new Map([
  ["playwright", "Playwright"],
  ["@playwright/test", "Playwright"],
  ["bun", "bun test"],
]);

/** Returns the name of such a runner, if these words start one. */
export function findUnforked([program = "", ...args]: readonly string[]): string | undefined {
  if (args.find((word) => !word.startsWith("-")) !== "test") return undefined;
  return RUNNERS.get(program) ?? RUNNERS.get(basename(program, ".exe"));
}

/** Warns of a runner at once, unless the run has done so. */
export function announceUnforked(files: RunFolder, name: string): void {
  if (files.events().some((event) => event.type === "unforked" && event.name === name)) return;
  files.record({ type: "unforked", name });
  writeSync(
    STANDARD_ERROR,
    `groundwork: ${name} gets no forks from --parallel, so its workers and files share the same data.\n`,
  );
}
