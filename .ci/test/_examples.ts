/** The examples in pages and in documentation comments. */
import { basename, join, toFileUrl } from "@std/path";
import { ROOT } from "../_project.ts";
import { definitionOf } from "./definition.ts";
import { pageExamples } from "./page_examples.ts";

/** A block that `deno test --doc` runs. The prefix is the indentation, with a comment's asterisk. */
const EXAMPLE = /^([ *]*)```(?:[jt]s|typescript|javascript)\n(.*?)^\1```$/gms;
const EXPORTED = /(?<=^export (?:async |abstract )?(?:function\*?|class|const|let|enum) )\w+/gm;
/** The specifiers that depend on where the importing file is. */
const LOCAL_SPECIFIER = /(?<=\bfrom "|\bimport[ (]")[@.][^"]*/g;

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

/**
 * Runs an example of a file, and then the tests that it has declared, as steps.
 *
 * @param path A new file for its code.
 */
export async function runExample(
  file: string,
  source: string,
  path: string,
  context: Deno.TestContext,
): Promise<void> {
  const resolve = (specifier: string) =>
    specifier.startsWith(".")
      ? new URL(specifier, toFileUrl(join(ROOT, file))).href
      : import.meta.resolve(specifier);
  Deno.writeTextFileSync(path, source.replaceAll(LOCAL_SPECIFIER, resolve));

  const tests: Deno.TestDefinition[] = [];
  Object.assign(Deno, { test: (...args: unknown[]) => tests.push(definitionOf(args)) });
  await import(toFileUrl(path).href);
  for (const test of tests) await context.step(test);
}
