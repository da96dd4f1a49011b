/** Writes the declarations of the npm package once, as CommonJS, which ES modules can import too. */
import { join } from "@std/path";
import { basename, dirname, join as joinPosix } from "@std/path/posix";
import { cached, writeFile } from "./compile.ts";
import { listPublished, readConfig, ROOT } from "../_project.ts";
import { bypassBarrels } from "./_bypass_barrels.ts";
import { createEmitter, readGlobals, withTabs } from "./_emit_declarations.ts";
import { joinDeclarations } from "./_join_declarations.ts";
import { pruneDeclarations } from "./_prune_declarations.ts";
import { freeNames, NODE_FOLDER, relativeSpecifier } from "./rewrite.ts";
import { parse } from "./_syntax.ts";

const TYPES = `${NODE_FOLDER}/types.ts`;
const RELATIVE = /((?:\bfrom |\bimport\(|^import )")(\.{1,2}\/[^"]+)\.ts"/gm;

/** Makes the declarations that the exports lead to, each with the path of its source. */
function declare(globals: string): [path: string, text: string][] {
  const entries = [TYPES, ...Object.values(readConfig().exports).map((one) => joinPosix(one))];
  const emit = createEmitter(entries, globals);
  const supplied = Deno.readTextFileSync(join(ROOT, TYPES))
    .match(/(?<=^export type (?:\* as )?)\w+/gm)!;
  const pruned = pruneDeclarations(entries, (path) => {
    let text = emit(path);
    const free = freeNames(parse("file.d.ts", text));
    const missing = supplied.filter((name) => free.has(name));
    if (missing.length > 0 && dirname(path) !== NODE_FOLDER) {
      text += `import type { ${missing.join(", ")} } from "${relativeSpecifier(path, TYPES)}";\n`;
    }
    return text;
  });
  return [...joinDeclarations(bypassBarrels(new Map(pruned), entries), entries)];
}

/** Writes the declarations. An installation from a git URL builds the same source twice. */
export async function writeDeclarations(out: string): Promise<void> {
  const globals = await readGlobals();
  const sources = [
    ...listPublished(),
    ".ci/build/_bypass_barrels.ts",
    ".ci/build/_declarations.ts",
    ".ci/build/_emit_declarations.ts",
    ".ci/build/_join_declarations.ts",
    ".ci/build/_prune_declarations.ts",
  ]
    .flatMap((path) => [path, Deno.readTextFileSync(join(ROOT, path))]);
  const json = cached(
    ["declarations", globals, ...sources],
    () => JSON.stringify(declare(globals)),
  );
  const entries = new Set(Object.values(readConfig().exports).map((path) => joinPosix(path)));
  for (const [path, text] of JSON.parse(json) as [string, string][]) {
    const declarations = withTabs(text).replaceAll(RELATIVE, '$1$2.cjs"');
    writeFile(join(out, path.replace(/ts$/, "d.cts")), declarations);
    if (!entries.has(path)) continue;
    // From CommonJS, a default export would be the whole module.
    const forModules = /^export default /m.test(text)
      ? declarations
      : `export * from "./${basename(path, ".ts")}.cjs";\n`;
    writeFile(join(out, path.replace(/ts$/, "d.ts")), forModules);
  }
}
