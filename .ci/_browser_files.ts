/**
 * The console's browser code for the packages. Node.js 20 cannot strip types, and a module from JSR
 * cannot read the files beside it, so the packages hold that code as data and leave its folder out.
 */
import { join } from "@std/path";
import ts from "npm:typescript@5.9.3";
import { BROWSER_FOLDER, ROOT } from "./_project.ts";

/** The module that reads the browser's files in a clone. */
export const BROWSER_CODE = "cloud/console/browser_code.ts";

const OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.ESNext,
  verbatimModuleSyntax: true,
  removeComments: true,
  newLine: ts.NewLineKind.LineFeed,
};

/** Returns the TypeScript that a package has in place of {@linkcode BROWSER_CODE}. It imports nothing. */
export function generateBrowserCode(): string {
  const folder = join(ROOT, BROWSER_FOLDER);
  const files = [...Deno.readDirSync(folder)].map(({ name }) => name).sort();
  const entries = files.filter((file) => file.endsWith(".ts")).map((file) => {
    const source = Deno.readTextFileSync(join(folder, file));
    const { outputText } = ts.transpileModule(source, { compilerOptions: OPTIONS });
    // No string of these files has several lines, so indentation is only weight.
    const code = outputText.replaceAll(/^ +/gm, "");
    return `  ${file.replace(/\.ts$/, "")}: ${JSON.stringify(code)},\n`;
  });
  return `const CODE: Record<string, string> = {\n${entries.join("")}};\n\n` +
    "export function browserCode(name: string): string {\n  return CODE[name]!;\n}\n";
}

/** Returns the text of a published file as the packages have it. */
export function readPublished(path: string): string {
  return path === BROWSER_CODE ? generateBrowserCode() : Deno.readTextFileSync(join(ROOT, path));
}
