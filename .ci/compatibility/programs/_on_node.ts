/** Runs a program on Node.js with one export of a release, without building its whole package. */
import { join, relative } from "@std/path";
import { run } from "../../_programs.ts";
import { writeFile } from "../../build/compile.ts";
import { compileFrom, scriptOf } from "./compile_from.ts";
import type { Release } from "./releases.ts";

/** Returns what `program` prints. It has the export `name` as `groundwork`. */
export async function runOnNode(
  release: Release,
  name: string,
  program: string,
  ...args: string[]
): Promise<string> {
  const entry = relative(release.root, release.fileOf(name)).replaceAll("\\", "/");
  const files = await compileFrom(release.root, entry);
  files.set("package.json", '{ "type": "module" }');
  files.set("program.js", `import * as groundwork from "./${scriptOf(entry)}";\n${program}`);

  const folder = await Deno.makeTempDir();
  try {
    for (const [path, text] of files) writeFile(join(folder, path), text);
    return await run(folder, ["node", "program.js", ...args]);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}
