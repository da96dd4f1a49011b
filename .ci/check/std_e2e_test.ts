// Needs Deno: it runs `deno check` in a project that links the clone.
/** The link `without_jsr` gives a project's own imports of `@std` whole packages. */
import { assertEquals } from "@std/assert";
import { dirname, fromFileUrl, join } from "@std/path";
import { readdirSync } from "node:fs";
import "npm:deno-std@1.4.0/path/join.js"; // downloads the build
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { run } from "../_programs.ts";
import { readConfig, ROOT } from "../_project.ts";

const LINK = join(ROOT, ".ci", "without_jsr");
const BUILD = "npm:deno-std@1.4.0";
const BUILD_FOLDER = dirname(dirname(fromFileUrl(import.meta.resolve(`${BUILD}/path/join.js`))));

/** Private files, a table, and a test that the build has kept. */
const NOT_AN_ENTRY = /(?:^|\/)(?:_|vendor\/|test\.js$)/;
/** These lack a table in the build, so a facade supplies `unicodeWidth()`. */
const CANNOT_LOAD = ["cli/mod.js", "cli/unicode_width.js"];

const OWN_PROGRAM = `
import { assertEquals, AssertionError, assertThrows, fail } from "@std/assert";
import { parseArgs } from "@std/cli/parse-args";
import { CsvParseStream, stringify } from "@std/csv";
import { parse } from "@std/csv/parse";
import { BinaryHeap } from "@std/data-structures/binary-heap";
import { join } from "@std/path/windows/join";
import * as yaml from "@std/yaml";

const csv = "name\\r\\nAda\\r\\n";
const rows: Record<string, string>[] = parse(csv, { skipFirstRow: true });
assertEquals(rows, [{ name: "Ada" }]);
assertEquals(stringify(rows, { columns: ["name"] }), csv);
const stream = ReadableStream.from(["Ada"]).pipeThrough(new CsvParseStream({ columns: ["name"] }));
assertEquals((await Array.fromAsync(stream)).map((row) => row.name), ["Ada"]);

const flags = parseArgs(["--tag=a"], { string: ["tag", "port"], collect: "tag" });
assertEquals(flags.tag.map((tag) => tag.toUpperCase()), ["A"]);
// @ts-expect-error: a flag without a default may be absent
assertThrows(() => flags.port.length, TypeError);

assertEquals([...BinaryHeap.from([1, 3, 2]).drain()], [3, 2, 1]);
assertEquals(join("a", "b"), "a\\\\b");
assertEquals(yaml.stringify({ b: 1, a: 2 }, { sortKeys: true }), "a: 2\\nb: 1\\n");
assertThrows(() => fail(), AssertionError);
console.log("passed");
`;

/** The folders of the linked packages, such as `media_types`. */
function listPackages(): string[] {
  return [...Deno.readDirSync(LINK)].filter((entry) => entry.isDirectory).map(({ name }) => name);
}

/** Returns the specifier of a file of the build: `@std/csv/parse-stream` for `csv/parse_stream.js`. */
function toSpecifier(file: string): string {
  return `@std/${file.replace(/(?:\/mod)?\.js$/, "").replaceAll("_", "-")}`;
}

/** Runs `deno` on a program of a project that has the link, and its own imports from JSR. */
async function runInProject(args: string[], program: string): Promise<string> {
  using folder = temporaryFolder();
  const names = listPackages().map((name) => toSpecifier(name));
  const imports = Object.fromEntries(names.map((name) => [name, readConfig().imports[name]]));
  const config = { links: [ROOT, LINK], imports, lock: false };
  Deno.writeTextFileSync(join(folder.path, "deno.json"), JSON.stringify(config));
  Deno.writeTextFileSync(join(folder.path, "main.ts"), program);
  return await run(folder.path, [Deno.execPath(), ...args, "--quiet", "main.ts"]);
}

Deno.test("`without_jsr` has every path and every export of each package that it replaces", async () => {
  const files = listPackages()
    .flatMap((name) =>
      readdirSync(join(BUILD_FOLDER, name), { recursive: true, encoding: "utf8" })
        .map((file) => `${name}/${file.replaceAll("\\", "/")}`)
    )
    .filter((file) => file.endsWith(".js") && !NOT_AN_ENTRY.test(file));

  const expected: Record<string, string[]> = {};
  for (const file of files) {
    const module = CANNOT_LOAD.includes(file)
      ? { unicodeWidth: true }
      : await import(`${BUILD}/${file}`);
    expected[toSpecifier(file)] = Object.keys(module);
  }

  const program = `
    for (const [specifier, names] of Object.entries(${JSON.stringify(expected)})) {
      const module = await import(specifier);
      for (const name of names) if (module[name] === undefined) console.log(specifier, name);
    }`;
  assertEquals(await runInProject(["run", "--allow-read"], program), "");
});

Deno.test("a project's own use of `@std` passes the type check and runs with `without_jsr`", async () => {
  assertEquals((await runInProject(["run", "--check"], OWN_PROGRAM)).trim(), "passed");
});
