import { existsSync } from "node:fs";
import { fromFileUrl } from "@std/path";

/** The folder of a published suite; undefined where it is absent. */
export function findSuite(name: string): string | undefined {
  const suites = Deno.env.get("GROUNDWORK_SUITES") ??
    fromFileUrl(new URL("../../../shared/suites", import.meta.url));
  return existsSync(`${suites}/${name}`) ? `${suites}/${name}` : undefined;
}
