/** Finds the published suites and the programs that conformance tests need. */
import { existsSync } from "node:fs";
import { fromFileUrl } from "@std/path";

const SUITES = Deno.env.get("GROUNDWORK_SUITES") ??
  fromFileUrl(new URL("../../shared/suites", import.meta.url));

function isInstalled(program: string): boolean {
  try {
    return new Deno.Command(program, { args: ["--version"] }).outputSync().success;
  } catch {
    return false;
  }
}

/** Registers a test that gets the folder of its suite; it is ignored, with the reason, where that or its program is missing. */
export function conformanceTest(
  name: string,
  { suite, program }: { suite?: string; program?: string },
  run: (folder: string, test: Deno.TestContext) => void | Promise<void>,
): void {
  const folder = `${SUITES}/${suite}`;
  let reason = "";
  if (suite !== undefined && !existsSync(folder)) {
    reason = ` (ignored: the suite ${suite} is absent)`;
  } else if (program !== undefined && !isInstalled(program)) {
    reason = ` (ignored: ${program} is not installed)`;
  }
  Deno.test({ name: name + reason, ignore: reason !== "", fn: (test) => run(folder, test) });
}
