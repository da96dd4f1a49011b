import { assertEquals, assertThrows } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import { createRequire } from "node:module";
import { requireModule } from "../_internal/node/load_chunks.ts";
import { writeFile } from "./_compile.ts";
import { link } from "./_link.ts";

type Sources = Record<string, string>;
type Load = (path: string) => Promise<Record<string, unknown>>;

/** Links `sources`, and calls `check` with `import()` and with the loader for `require()`. */
async function withLinked(
  sources: Sources,
  exact: string[],
  check: (load: Load, paths: string[]) => Promise<void>,
): Promise<void> {
  const { files } = link(new Map(Object.entries(sources)), exact);
  const folder = Deno.makeTempDirSync();
  try {
    for (const [path, code] of files) writeFile(join(folder, path), code);
    const paths = [...files.keys()].sort();
    const require = createRequire(import.meta.url);
    await check((path) => import(toFileUrl(join(folder, path)).href), paths);
    await check((path) => Promise.resolve(requireModule(join(folder, path), require)), paths);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

function assertResult(sources: Sources, expected: unknown): Promise<void> {
  return withLinked(sources, ["main.js"], async (load) => {
    assertEquals(await (await load("main.js"))["result"], expected);
  });
}

Deno.test("`link()` joins the modules that the same entry points need, and copies none", () =>
  withLinked(
    {
      "one.js": 'export * from "./shared.js";',
      "two.js": 'export { Shared as Other } from "./shared.js";',
      "shared.js": 'import { Base } from "./base.js";\nexport class Shared extends Base {}',
      "base.js": "export class Base {}",
    },
    ["one.js", "two.js"],
    async (load, paths) => {
      assertEquals(paths, ["one.js", "shared.chunk.js", "two.js"]);
      const [one, two] = [await load("one.js"), await load("two.js")];
      assertEquals([Object.keys(one), Object.keys(two)], [["Shared"], ["Other"]]);
      assertEquals(one["Shared"] === two["Other"], true);
    },
  ));

Deno.test("`link()` renames what collides, but no class, property or global", () =>
  assertResult({
    "main.js": 'import { b } from "./b.js";\nexport const result = b;',
    "a.js": `class Same {}
      const size = 1, URL = "mine";
      export const first = [Same.name, { size }, URL];`,
    "b.js": `import { first as a } from "./a.js";
      class Same { static self = Same.name; size = size; }
      const { size } = { size: 2 };
      const shadow = (first) => [first, a];
      export const b = [shadow(0), Same.self, new Same().size, { size }, typeof URL];`,
  }, [[0, ["Same", { size: 1 }, "mine"]], "Same", 2, { size: 2 }, "function"]));

Deno.test("`link()` keeps an exported variable live, and refuses to if it is shadowed", async () => {
  const counter = "export let count = 0;\nexport function add() { count++; }";
  const head = 'import { add, count } from "./counter.js";\nadd();\n';
  await assertResult(
    { "main.js": `${head}export const result = { count };`, "counter.js": counter },
    { count: 1 },
  );
  const shadowed = new Map([["main.js", `${head}(count) => count;`], ["counter.js", counter]]);
  assertThrows(() => link(shadowed, ["main.js"]), Error, "shadows count");
});

Deno.test("`link()` keeps the values of literals, and paths from a module that has moved", () =>
  assertResult({
    "main.js": 'export { result } from "./a/b/text.js";',
    "a/b/text.js": `import * as path from "node:path";
      import { later } from "./c/later.js";
      const texts = [\`é\n    😀\`, String.raw\`é\`, /^[😀]$/u.test("😀"), "\\\\é", "import(a)", ...Object.keys({ é: 1 })];
      export const result = later().then(({ lazy }) => [...texts, path.extname(lazy)]);`,
    "a/b/c/later.js": 'export const later = () => import("./lazy.js");',
    "a/b/c/lazy.js": 'export const lazy = new URL("./page.html", import.meta.url).href;',
  }, ["é\n    😀", "é", true, "\\é", "import(a)", "é", ".html"]));

Deno.test("`link()` orders modules whose folders import each other, and those in a circle", () =>
  assertResult({
    "main.js": 'export { top as result } from "./x/top.js";',
    "x/top.js": 'import { middle } from "../y/middle.js";\nexport const top = middle + 1;',
    "y/middle.js": 'import { even } from "../x/even.js";\nexport const middle = Number(even(4));',
    "x/even.js": 'import { odd } from "./odd.js";\nexport const even = (n) => !n || odd(n - 1);',
    "x/odd.js": 'import { even } from "./even.js";\nexport const odd = (n) => !!n && even(n - 1);',
  }, 2));
