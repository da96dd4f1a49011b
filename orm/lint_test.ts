// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs the plugin in Deno's linter.
import { assertEquals } from "@std/assert";
import plugin from "./lint.ts";

function problemsIn(code: string): number {
  const source = `const q = db.select().from(t); const d = db.delete(t).where(a); ${code}`;
  return Deno.lint.runPlugin(plugin, "main.ts", source).length;
}

Deno.test("the lint rule reports a builder's dropped result", () => {
  const dropped = [
    "if (mine) q.where(eq(t.owner, 1));",
    "d.where(b); await d;",
    "mine && q.where(a).limit(1);",
    "this.query?.orderBy(a);",
    "function narrow(query) { query.where(a); }",
    "filters.forEach((filter) => q.where(filter));",
    "q.union(other);",
    "db.insert(t).values(row);",
  ];

  for (const code of dropped) assertEquals(problemsIn(code), 1, code);
});

Deno.test("the lint rule accepts results that are used, and the methods of collections", () => {
  const used = [
    "const mine = q.where(a);",
    "await d.where(b);",
    "d.where(b).run();",
    "map.set(1, 2); set.delete(1); hash.update(text);",
    "function other() { const q = new Map(); q.set(1, 2); }",
    "filters.map((filter) => q.where(filter));",
  ];

  for (const code of used) assertEquals(problemsIn(code), 0, code);
});
