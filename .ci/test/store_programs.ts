/** The settings of a program that uses every store of the contract, as `collected_stores.ts` lists them. */
import { join, toFileUrl } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { listFiles, ROOT, TEST_CODE } from "../_project.ts";

const MAP = STD_FLAGS[0]!.startsWith("--import-map=") ? "import_map.json" : "deno.json";
/** Without it, Deno reads every module that a store could import, which doubles the cost of loading. */
export const LAZY_FLAG = "--unstable-lazy-dynamic-imports";

/** Lists the files of a checkout that call `storeContract()`. */
export function contractFiles(root: string, isSandboxed: boolean): string[] {
  return listFiles(root)
    .filter((path) => path.endsWith(".ts") && TEST_CODE.test(path))
    .filter((path) => path.includes("cloud/container/") === isSandboxed)
    .map((path) => join(ROOT, path))
    .filter((path) => /^\s*storeContract\(/m.test(Deno.readTextFileSync(path)));
}

/** Returns the import map of a checkout, with `collected_stores.ts` in the place of its contract. */
export function importMapOf(root: string): string {
  const url = toFileUrl(join(root, MAP));
  const map: { imports: Record<string, string> } = JSON.parse(Deno.readTextFileSync(url));
  const imports: Record<string, string> = {};
  for (const [name, target] of Object.entries(map.imports)) {
    if (!name.startsWith("@")) continue;
    imports[name] = new URL(target, url).href;
    // Only `deno.json` implies the paths below a package.
    if (target.startsWith("jsr:")) imports[`${name}/`] = `${target.replace("jsr:", "jsr:/")}/`;
  }

  const contract = toFileUrl(join(root, "_internal/testing/store_contract.ts"));
  imports[contract.href] = import.meta.resolve("./collected_stores.ts");
  return JSON.stringify({ imports });
}
