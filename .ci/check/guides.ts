/**
 * Checks the modules' guides. Every example must have right types, and each method that one uses
 * needs an `@example` of its own. No example, in a guide or in `examples/`, and no command line may
 * use a deprecated name.
 *
 * Takes the argument that `.ci/std.ts` printed, if any, and the modules to check; by default all.
 * `--words` only prints the counts. `--no-types` leaves the types to `ok.ts`, which checks them with the source.
 */
import { join } from "@std/path";
import { LIBRARIES } from "../build/jsr_packages.ts";
import { deno, listFiles, ROOT, TEST_CODE } from "../_project.ts";
import { pagesOf, pagesToWrite, writeExamples } from "./_guide_examples.ts";
import { countProse } from "./_prose.ts";

const PROGRAM = /\/(?:examples|commands)\/|(?:cli|_command)\.ts$/;

const std = Deno.args.filter((argument) => argument.startsWith("--import-map="));
const named = Deno.args.filter((argument) => !argument.startsWith("--"));
const files = listFiles();
const read = (path: string): string => Deno.readTextFileSync(join(ROOT, path));

function checkExamples(module: string): string[] {
  const texts = pagesOf(module).map(read);
  const words = texts.reduce((sum, text) => sum + countProse(text), 0);
  const examples = texts.flatMap((text) => text.match(/^ *```(?:[jt]s|sh)\b(?! ignore)/gm) ?? []);
  console.log(`${module}: ${examples.length} examples in ${words} words`);

  const unchecked = pagesOf(module).filter((page) => /^ *```[jt]s ignore$/m.test(read(page)));
  const problems = unchecked.map((page) => `${page}: write "ts no-run" in place of "ts ignore"`);
  if (examples.length > 0) return problems;
  return [...problems, `${module}: needs an example`];
}

const modules = named.length > 0 ? named : LIBRARIES;
const problems = modules.flatMap(checkExamples);
if (Deno.args.includes("--words")) {
  const manual = files.filter((path) => /^docs\/.*\.md$/.test(path));
  console.log(`the manual: ${manual.reduce((sum, page) => sum + countProse(read(page)), 0)} words`);
  Deno.exit(0);
}

const folder = Deno.makeTempDirSync({ prefix: "groundwork-guides-" });
try {
  const guides = modules.flatMap(pagesOf);
  const examples = writeExamples(folder, guides);
  if (!Deno.args.includes("--no-types")) {
    const others = named.length === 0
      ? pagesToWrite().filter((page) => !guides.includes(page))
      : [];
    const all = [...examples, ...writeExamples(folder, others)];
    if (!await deno(["check", "--quiet", ...std, ...all])) problems.push("Some types are wrong");
  }

  const programs = files.filter((path) =>
    PROGRAM.test(path) && path.endsWith(".ts") && !path.startsWith(".") && !TEST_CODE.test(path) &&
    (named.length === 0 || named.includes(path.split("/")[0]!))
  );
  const { findPoorUses } = await import("./_used_names.ts");
  problems.push(...findPoorUses(examples, programs.map((path) => join(ROOT, path))));
} finally {
  Deno.removeSync(folder, { recursive: true });
}

for (const problem of problems) console.error(problem);
Deno.exit(problems.length === 0 ? 0 : 1);
