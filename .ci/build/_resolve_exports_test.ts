import { assertEquals } from "@std/assert";
import { resolveExports } from "./_resolve_exports.ts";

const file = (...lines: string[]) => [...lines, "export {};\n"].join("\n");

function resolved(files: Record<string, string>): Record<string, string> {
  return Object.fromEntries(resolveExports(new Map(Object.entries(files)), ["mod.ts"]));
}

Deno.test("`resolveExports()` follows a name through every kind of re-export", () => {
  const b = file("export declare class B {}");
  const files = {
    "mod.ts": file('export * from "./all.ts";'),
    "all.ts": file('export { C as D } from "./local.ts";'),
    "local.ts": file('import { B as C } from "./b.ts";', "export type { C };"),
    "b.ts": b,
  };
  assertEquals(resolved(files), {
    "mod.ts": file('export type { B as D } from "./b.ts";'),
    "b.ts": b,
  });
});

Deno.test("`resolveExports()` makes imports name the file that declares a type", () => {
  const files = {
    "mod.ts": file(
      'import type { C } from "./all.ts";',
      'export type A = C | import("./all.ts").C[];',
    ),
    "all.ts": file('export type { B as C } from "./b.ts";'),
    "b.ts": file("export type B = 1;"),
  };
  assertEquals(resolved(files), {
    "mod.ts": file('import { B as C } from "./b.ts";', 'export type A = C | import("./b.ts").B[];'),
    "b.ts": files["b.ts"],
  });
});
