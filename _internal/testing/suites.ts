/** Published test data, which `deno task suites` fetches. */
import { existsSync } from "node:fs";
import { fromFileUrl, join, resolve } from "@std/path";
import { IS_ALLOWED } from "./permissions.ts";
import { setting } from "./settings.ts";
import { isInstalled } from "./programs.ts";

/** The folder of all suites: `GROUNDWORK_SUITES`, or `.suites` in the clone. */
export const SUITES: string = resolve(
  fromFileUrl(new URL("../..", import.meta.url)),
  setting("GROUNDWORK_SUITES") ?? ".suites",
);

/** Returns the folder of a suite, if it is there. */
export function findSuite(name: string): string | undefined {
  return existsSync(join(SUITES, name)) ? join(SUITES, name) : undefined;
}

/** Registers a test that gets the folder of its suite. Without that or its program, it is ignored. */
export function conformanceTest(
  name: string,
  { suite, program }: { suite?: string; program?: string },
  run: (folder: string, test: Deno.TestContext) => void | Promise<void>,
): void {
  const folder = join(SUITES, suite ?? "");
  let reason = "";
  if (!IS_ALLOWED) {
    reason = " (ignored: needs -A)";
  } else if (suite !== undefined && !existsSync(folder)) {
    reason = ` (ignored: the suite ${suite} is absent)`;
  } else if (program !== undefined && !isInstalled(program)) {
    reason = ` (ignored: ${program} is not installed)`;
  }
  Deno.test({ name: name + reason, ignore: reason !== "", fn: (test) => run(folder, test) });
}
