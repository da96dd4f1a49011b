// Needs Deno: it loads the source of a release.
/** Every store of an earlier release writes its folder, and this version opens it. */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import { existsSync } from "node:fs";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { execute, inSandbox, obstacle } from "../../cloud/container/_test_sandbox.ts";
import { listFiles, ROOT, TEST_CODE } from "../_project.ts";

const RELEASES = ["GROUNDWORK_V0_5_0", "GROUNDWORK_V0_4_0"];
const MAP = STD_FLAGS[0]!.startsWith("--import-map=") ? ".ci/std_npm.json" : "deno.json";
/** Without it, Deno reads every module that a store could import, which doubles the cost of loading. */
const LAZY_FLAG = "--unstable-lazy-dynamic-imports";

function contractFiles(root: string, isSandboxed: boolean): string[] {
  return listFiles(root)
    .filter((path) => path.endsWith(".ts") && TEST_CODE.test(path))
    .filter((path) => path.includes("cloud/container/") === isSandboxed)
    .map((path) => join(ROOT, path))
    .filter((path) => /^\s*storeContract\(/m.test(Deno.readTextFileSync(path)));
}

/** Returns the import map of a checkout, with `_stores.ts` in the place of its contract. */
function importMapOf(root: string): string {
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
  imports[contract.href] = import.meta.resolve("./_stores.ts");
  return JSON.stringify({ imports });
}

/** Returns the names of the stores that it has written or read. */
async function useStores(
  action: "write" | "read",
  root: string,
  folder: string,
  isSandboxed: boolean,
): Promise<string> {
  const map = join(folder, `${action}.json`);
  Deno.writeTextFileSync(map, importMapOf(root));

  const { out, err } = await (isSandboxed ? inSandbox : execute)([
    ...[Deno.execPath(), "run", "-A", "--no-check", LAZY_FLAG, `--import-map=${map}`],
    ...[import.meta.resolve("./_use_stores.ts"), action, folder],
    ...contractFiles(root, isSandboxed),
  ]);
  const report = join(folder, `${action}.txt`);
  assert(existsSync(report), `Cannot ${action} the folders: ${out}${err}`);
  return Deno.readTextFileSync(report);
}

for (const variable of RELEASES) {
  const release = setting(variable);
  for (const isSandboxed of [false, true]) {
    const stores = isSandboxed ? "the container engine" : "every store";
    const name = `${stores} opens the folder of ${variable}, after a close and after a kill`;
    const reason = release ? isSandboxed && await obstacle() : `needs ${variable}`;

    Deno.test(reason ? `${name} (${reason})` : name, { ignore: Boolean(reason) }, async () => {
      using folder = temporaryFolder();
      const written = await useStores("write", release!, folder.path, isSandboxed);
      assertNotEquals(written, "");
      assertEquals(await useStores("read", ROOT, folder.path, isSandboxed), written);
    });
  }
}
