import { assertEquals, assertMatch } from "@std/assert";
import { dirname, join } from "@std/path";
import { importsOf } from "../_imports.ts";
import { listFiles, listPublished, readConfig, ROOT } from "../_project.ts";

Deno.test("every package that the facades of `@std` import is pinned by its hash", () => {
  const lock = JSON.parse(Deno.readTextFileSync(join(ROOT, ".ci", "std_npm.lock")));
  const used = new Set(
    listFiles(join(ROOT, ".ci", "std")).flatMap((path) =>
      Deno.readTextFileSync(join(ROOT, path)).match(/(?<=")npm:[^/"]+/g) ?? []
    ),
  );
  assertEquals([...used], Object.keys(lock.specifiers));
  for (const name of used) assertMatch(lock.npm[name.slice(4)].integrity, /^sha512-/);
});

Deno.test("`without_jsr` has each facade that the package imports, in the version that it asks for", () => {
  const read = (path: string) => Deno.readTextFileSync(join(ROOT, path));
  const linked = new Map<string, string>();
  for (const path of listFiles(join(ROOT, ".ci", "without_jsr"))) {
    const { name, version, exports = {} } = JSON.parse(read(path));
    for (const [entry, file] of Object.entries<string>(exports)) {
      assertEquals(readConfig().imports[name], `jsr:${name}@^${version}`);
      linked.set(name + entry.slice(1), join(dirname(path), file));
    }
  }

  const { imports } = JSON.parse(read("import_map.json"));
  const sources = listPublished().filter((path) => path.endsWith(".ts")).map(read);
  for (const specifier of new Set(sources.flatMap((source) => importsOf(source)))) {
    if (!specifier.startsWith("@std/")) continue;
    assertEquals(linked.get(specifier), join(imports[specifier]), specifier);
  }
});
