// Slow: it loads the TypeScript compiler.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { bundle } from "./_bundle.ts";
import { usedGaps } from "./node_gaps.ts";
import { redirectBuiltIns } from "./rewrite.ts";
import { withoutCloning } from "./_spreads.ts";

const withoutImports = (code: string) =>
  redirectBuiltIns(code, "kv/a.js").replaceAll(/^import .*\n/gm, "");

Deno.test("redirectBuiltIns() wraps receivers, also nested ones and those in optional chains", () => {
  const cases = {
    "Object.groupBy(a, f)": "__objectGroupBy(a, f)",
    "a.keys().take(1).toArray()":
      "__withIteratorMethods(__withIteratorMethods(a.keys()).take(1)).toArray()",
    "a?.b.union(Uint8Array.fromHex(c))": "__withSetMethods(a?.b)?.union(__bytesFromHex(c))",
    "f(import.meta.url)": 'f(__moduleUrl("kv/a.js"))',
    "if (import.meta.main) await f();":
      'if ((__moduleUrl("kv/a.js") === Deno.mainModule)) (async () => { await f(); })();',
    "new Request(a, { body })": "new Request(a, __withDuplex({ body }))",
    "[1].map(f).filter(g); a.map; 'a.map(f)'": "[1].map(f).filter(g); a.map; 'a.map(f)'",
  };
  for (const [code, expected] of Object.entries(cases)) {
    assertEquals(withoutImports(code), expected);
  }
});

Deno.test("withoutCloning() changes only the literals of system catalogs that extend a spread", () => {
  const rest = "({ ...a } = { b, ...c }); '{ ...a, b }'";
  const code = `f({ ...a, b: { ...c, ...d } }); ${rest}`;
  assertEquals(
    withoutCloning(code, "servers/postgres/system/a.ts"),
    `f({ ...globalThis.undefined, ...a, b: { ...globalThis.undefined, ...c, ...d } }); ${rest}`,
  );
  assertEquals(withoutCloning(code, "kv/a.ts"), code);
});

Deno.test("withoutCloning() adds a spread that bundling keeps", async () => {
  const path = "servers/postgres/system/a.js";
  const code = withoutCloning("export const f = (a) => ({ ...a, b: 1 });", path);
  const chunks = await bundle(new Map([[path, code]]), [path]);
  assertStringIncludes(chunks.get(path)!.code, "...globalThis.undefined");
});

Deno.test("redirectBuiltIns() imports a global only where the file does not declare it", () => {
  assertEquals(
    redirectBuiltIns("Deno.pid", "."),
    'import { Deno } from "./_internal/node/deno.js";\nDeno.pid',
  );
  const own = 'import { Worker } from "node:worker_threads"; new Worker(a.Deno, { Deno: 1 })';
  assertEquals(redirectBuiltIns(own, "."), own);
});

Deno.test("redirectBuiltIns() gives a file that uses only files that part of `Deno`", () => {
  const cases = [
    { code: 'typeof Deno; Deno.statSync("a"); Deno.errors.NotFound', module: "deno_files.js" },
    { code: 'Deno.statSync("a"); Deno.listen({})', module: "deno.js" },
    { code: '"startTls" in Deno', module: "deno.js" },
    { code: 'Deno.statSync("a"); import.meta.main', module: "deno.js" },
  ];
  for (const { code, module } of cases) {
    assertStringIncludes(redirectBuiltIns(code, "."), `{ Deno } from "./_internal/node/${module}"`);
  }
});

Deno.test("usedGaps() finds globals, static members and methods that a runtime lacks", () => {
  const gaps = {
    names: new Set(["Temporal", "Math.sumPrecise", "Deno.serve", "name"]),
    methods: new Set(["getOrInsert"]),
  };
  const code = "const name = Temporal.Now; Math.sumPrecise(a.getOrInsert(name)); Deno.serve(f)";
  assertEquals(
    new Set(usedGaps(code, gaps, new Set()).map(([, name]) => name)),
    new Set(["Temporal", "Math.sumPrecise", ".getOrInsert", "Deno.serve"]),
  );
});
