/** The examples in pages and in documentation comments. */
import { basename, join } from "@std/path";
import { ROOT } from "../_project.ts";
import { pageExamples } from "./page_examples.ts";

/** A block that `deno test --doc` runs. The prefix is the indentation, with a comment's asterisk. */
const EXAMPLE = /^([ *]*)```(?:[jt]s|typescript|javascript)\n(.*?)^\1```$/gms;
const EXPORTED = /(?<=^export (?:async |abstract )?(?:function\*?|class|const|let|enum) )\w+/gm;

/** Imports the exports of its own file that an example uses without declaring them, as Deno does. */
function implicitImport(file: string, text: string, example: string): string {
  const names = [...new Set(text.match(EXPORTED))].filter((name) =>
    new RegExp(`\\b${name}\\b`).test(example) &&
    !new RegExp(`\\b(?:import [^;]*|(?:class|function|const|let|using) [^=(]*)\\b${name}\\b`)
      .test(example)
  );
  return names.length === 0 ? "" : `import { ${names.join(", ")} } from "./${basename(file)}";\n`;
}

/** Finds the examples of a file, each as a module, by the line at which it begins. */
export function examplesOf(file: string): Map<number, string> {
  const text = Deno.readTextFileSync(join(ROOT, file));
  if (file.endsWith(".md")) {
    const examples = pageExamples(text).filter(({ isRun }) => isRun);
    return new Map(examples.map(({ line, source }) => [line, source]));
  }

  return new Map(
    text.matchAll(EXAMPLE).map(({ 1: prefix, 2: block, index }) => {
      const source = block!.split("\n").map((line) => line.slice(prefix!.length)).join("\n");
      const imports = implicitImport(file, text, source);
      return [text.slice(0, index).split("\n").length, `${source}\n${imports}export {};\n`];
    }),
  );
}
