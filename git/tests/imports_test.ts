// Needs Deno: it reads the TypeScript source.
import { assertEquals } from "@std/assert";
import { dirname, join } from "@std/path/posix";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const MODULE = new URL("../", import.meta.url);
const IMPORT = /(?<form>from |^import |import\()\s*"(?<specifier>\.[^"]+)"/gm;
const FOR_TESTS = /_test\.ts$|^_test_|^testdata$/;

/** Yields the paths of the published source files, from the top of the module. */
function* sourcesIn(folder: string): Generator<string> {
  for (const { name, isDirectory } of Deno.readDirSync(new URL(folder, MODULE))) {
    if (FOR_TESTS.test(name)) continue;
    if (isDirectory) yield* sourcesIn(`${folder}${name}/`);
    else if (name.endsWith(".ts")) yield folder + name;
  }
}

/** Describes the imports of `commands/` in a file, those of types included. */
function commandImportsOf(file: string): string[] {
  const source = Deno.readTextFileSync(new URL(file, MODULE));
  return [...source.matchAll(IMPORT)].flatMap(({ groups }) => {
    const target = join(dirname(file), groups!["specifier"]!);
    const verb = groups!["form"] === "import(" ? "loads" : "imports";
    return target.startsWith("commands/") ? `${file} ${verb} ${target}` : [];
  });
}

ifAllowed.test("only the command line imports `commands/`, and `Git` loads it on demand", () => {
  const outside = [...sourcesIn("")].filter((file) => !file.startsWith("commands/"));

  assertEquals(outside.flatMap(commandImportsOf).sort(), [
    "cli.ts imports commands/main.ts",
    "cli.ts loads commands/help.ts",
    "methods/on_demand.ts loads commands/main.ts",
  ]);
});
