/**
 * The code that other programs run, for the packages: the console's for browsers, and the preload of
 * parallel runs. Node.js 20 cannot strip types, and a module from JSR cannot read the files beside it,
 * so the packages hold that code as data.
 */
import { join } from "@std/path";
import { readdirSync } from "node:fs";
import ts from "npm:typescript@5.9.3";
import { BROWSER_FOLDER, ROOT } from "../_project.ts";

/** The modules that read such files in a clone, each with its function and their folder. */
const READERS: Readonly<Record<string, { reader: string; folder: string }>> = {
  "cloud/console/browser_code.ts": { reader: "browserCode", folder: BROWSER_FOLDER },
  "cloud/parallel/preload_code.ts": { reader: "preloadCode", folder: "cloud/parallel/preload" },
};

const OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.ESNext,
  verbatimModuleSyntax: true,
  removeComments: true,
  newLine: ts.NewLineKind.LineFeed,
};

/** Returns the TypeScript that a package has in place of such a module. It imports nothing. */
function generateReader(reader: string, folder: string): string {
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).map((path) =>
    path.replaceAll("\\", "/")
  ).sort();
  const entries = files.filter((file) => /(?<!_test)\.ts$/.test(file)).map((file) => {
    const source = Deno.readTextFileSync(join(folder, file));
    const { outputText } = ts.transpileModule(source, { compilerOptions: OPTIONS });
    // No string of these files has several lines, so indentation is only weight.
    const code = outputText.replaceAll(/^ +/gm, "");
    return `  "${file.replace(/\.ts$/, "")}": ${JSON.stringify(code)},\n`;
  });
  return `const CODE: Record<string, string> = {\n${entries.join("")}};\n\n` +
    `export function ${reader}(name: string): string {\n  return CODE[name]!;\n}\n`;
}

/** Returns the text of a published file as the packages have it. */
export function readPublished(path: string): string {
  const found = READERS[path];
  if (found === undefined) return Deno.readTextFileSync(join(ROOT, path));
  return generateReader(found.reader, join(ROOT, found.folder));
}
