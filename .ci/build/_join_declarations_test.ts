import { assertEquals } from "@std/assert";
import { joinDeclarations } from "./_join_declarations.ts";

const file = (...lines: string[]) => [...lines, "export {};\n"].join("\n");
const forward = (name: string, path: string) => `export { ${name} } from "./${path}";`;

function joined(files: Record<string, string>, entries = ["mod.ts"]) {
  return Object.fromEntries(joinDeclarations(new Map(Object.entries(files)), entries));
}

Deno.test("`joinDeclarations()` makes one file of two that are always read together", () => {
  const files = {
    "mod.ts": file(forward("A", "a.ts"), forward("B", "b.ts")),
    "a.ts": file('import type { B } from "./b.ts";', "export type A = B[];"),
    "b.ts": file("export type B = 1;"),
  };
  assertEquals(joined(files), {
    "mod.ts": file(forward("A", "a.ts"), forward("B", "a.ts")),
    "a.ts": file("export type A = B[];", "export type B = 1;"),
  });
});

Deno.test("`joinDeclarations()` hides no global, and adds nothing to an entry point", () => {
  const base = {
    "mod.ts": file(forward("A", "a.ts"), forward("Lock", "b.ts")),
    "other.ts": file(),
    "a.ts": file("export type A = 1;"),
    "b.ts": file("export type Lock = 2;"),
  };
  const changes = [
    { "a.ts": file("export type A = Lock;") },
    { "mod.ts": file('export * from "./a.ts";', forward("Lock", "b.ts")) },
    { "other.ts": file(forward("A", "a.ts")) },
  ];
  for (const change of changes) {
    assertEquals(joined({ ...base, ...change }, ["mod.ts", "other.ts"]), { ...base, ...change });
  }
});
