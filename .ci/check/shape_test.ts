import { assertEquals, assertMatch } from "@std/assert";
import { checkShape } from "./shape.ts";

/** Files of which each imports a type of the next, and the last one of file `last`. */
function chain(length: number, last: number): Map<string, string> {
  return new Map(Array.from({ length }, (_, index) => [
    `kv/${index}.ts`,
    `import type { A } from "./${index + 1 < length ? index + 1 : last}.ts";`,
  ]));
}

Deno.test("`checkShape()` refuses a circle of more than 15 files, also of types", () => {
  assertEquals(checkShape(chain(40, 25)), []);
  assertMatch(checkShape(chain(40, 24)).join(), /^16 files import each other/);
});

Deno.test("`checkShape()` accepts a folder of any size", () => {
  assertEquals(checkShape(chain(200, 199)), []);
});

const check = (sources: Record<string, string>) => checkShape(new Map(Object.entries(sources)));

Deno.test("`checkShape()` refuses a cycle between files", () => {
  assertEquals(
    check({
      "kv/a.ts": `import { b } from "./b.ts";`,
      "kv/b.ts": `import { c } from "./c.ts";`,
      "kv/c.ts": `import { a } from "./a.ts";`,
    }),
    ["These files import each other at run time: kv/a.ts kv/b.ts kv/c.ts"],
  );
});

Deno.test("`checkShape()` lets types refer to each other, and nothing else", () => {
  const typesOnly = {
    "kv/a.ts": `import { b } from "./b.ts";`,
    "kv/b.ts": `import type { A } from "./a.ts";`,
  };
  assertEquals(check(typesOnly), []);
  assertEquals(check({ ...typesOnly, "kv/b.ts": `import { type A, a } from "./a.ts";` }).length, 1);
});
