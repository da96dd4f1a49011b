import { fromFileUrl, join } from "@std/path";
import { existsSync } from "node:fs";

/** Registers a test of a published suite, as ignored if its folder is missing. */
export function suiteTest(name: string, folder: string, run: (path: string) => void): void {
  const suites = Deno.env.get("GROUNDWORK_SUITES") ??
    fromFileUrl(new URL("../../../shared/suites", import.meta.url));
  const path = join(suites, folder);
  const ignore = !existsSync(path);
  Deno.test(
    ignore ? `${name} (the suite ${folder} is missing)` : name,
    { ignore },
    () => run(path),
  );
}
