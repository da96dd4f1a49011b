import { assertEquals } from "@std/assert";
import { bypassBarrels } from "./_bypass_barrels.ts";

Deno.test("`bypassBarrels()` drops a file of re-exports, unless it is imported whole", () => {
  const files = new Map([
    ["a/mod.ts", 'export { type B as C } from "../b/internal.ts";\nexport * from "./all.ts";\n'],
    ["a/all.ts", 'export { B } from "../b/b.ts";\n'],
    ["b/internal.ts", 'export { B } from "./b.ts";\nexport {};\n'],
    ["b/b.ts", "export declare class B {}\n"],
  ]);
  const kept = bypassBarrels(files, ["a/mod.ts"]);
  assertEquals([...kept.keys()].sort(), ["a/all.ts", "a/mod.ts", "b/b.ts"]);
  assertEquals(kept.get("a/mod.ts")!.split("\n")[0], 'export { type B as C } from "../b/b.ts";');
});
