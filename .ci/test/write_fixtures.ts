/**
 * Writes the fixtures of this version for every store, as a release must. Those that exist stay.
 * The container engine's need root on Linux.
 */
import { join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { execute, inSandbox } from "../../cloud/container/_test_sandbox.ts";
import { listFiles, ROOT, TEST_CODE } from "../_project.ts";

const RECORDS = /^\s*(?:storeContract|lifeContract|recordFixtures)\(/m;
const SANDBOXED = "cloud/container/_test_folders.ts";

const files = listFiles()
  .filter((path) => path.endsWith(".ts") && TEST_CODE.test(path) && !path.startsWith("_internal/"))
  .filter((path) => RECORDS.test(Deno.readTextFileSync(join(ROOT, path))));

for (const file of files) {
  const { code, out, err } = await (file === SANDBOXED ? inSandbox : execute)([
    ...["env", "GROUNDWORK_RECORD=1", Deno.execPath(), "test", "-A", "--no-check", ...STD_FLAGS],
    ...["--filter=/^record the fixtures of /", join(ROOT, file)],
  ]);
  console.log(code === 0 ? file : `${file} has failed:\n${out}${err}`);
  if (code !== 0) Deno.exitCode = 1;
}
