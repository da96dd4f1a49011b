/** Compiles some exports for Node.js, without building the whole package. */
import { join } from "@std/path";
import { dirname, join as joinPosix } from "@std/path/posix";
import { existsSync } from "node:fs";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ROOT } from "../_project.ts";
import { compileScript, vendorStd } from "../build/compile.ts";

const STD_FOLDER = "_std";
const RELATIVE_SCRIPT = /"(?<target>\.{1,2}\/[^"]+)\.js"/g;

/** Returns the path of a module's compiled code. */
export function scriptOf(path: string): string {
  return path.replace(/ts$/, "js");
}

/** Returns the code of modules and of all that they import, by their paths. */
export async function compileFrom(
  ...entries: string[]
): Promise<Map<string, string>> {
  const scripts = new Map<string, string>();
  const paths = new Set(entries);
  for (const path of paths) {
    const code = compileScript(path, Deno.readTextFileSync(join(ROOT, path)), STD_FOLDER);
    scripts.set(scriptOf(path), code);
    for (const { groups } of code.matchAll(RELATIVE_SCRIPT)) {
      const imported = joinPosix(dirname(path), `${groups!.target}.ts`);
      if (existsSync(join(ROOT, imported))) paths.add(imported);
    }
  }

  return new Map([...scripts, ...await vendorStd(STD_FOLDER, scripts.values(), [...STD_FLAGS])]);
}
