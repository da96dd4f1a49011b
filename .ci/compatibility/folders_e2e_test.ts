// Needs Deno: it loads the source of a release.
/** Every store of an earlier release writes its folder, and this version opens it. */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { join } from "@std/path";
import { existsSync } from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { execute, inSandbox, obstacle } from "../../cloud/container/_test_sandbox.ts";
import { ROOT } from "../_project.ts";
import { contractFiles, importMapOf, LAZY_FLAG } from "../test/store_programs.ts";

const RELEASES = ["GROUNDWORK_V0_5_0", "GROUNDWORK_V0_4_0"];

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
