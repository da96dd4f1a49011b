import { assertEquals } from "@std/assert";
import { EXPORTED, ROOT } from "../_project.ts";
import plugin from "./lint_plugin.ts";

function check(sources: Record<string, string>): string[] {
  return Object.entries(sources).flatMap(([path, source]) =>
    Deno.lint.runPlugin(plugin, ROOT + path, source).map(({ message }) => `${path}: ${message}`)
  );
}

Deno.test("the linter accepts an import of a module to the left through its public file", () => {
  assertEquals(check({ "rpc/a.ts": `import { a } from "../kv/mod.ts";`, "kv/mod.ts": "" }), []);
});

Deno.test("the linter refuses an import against the order", () => {
  assertEquals(check({ "web/a.ts": `import { a } from "../kv/mod.ts";` }), [
    "web/a.ts: web may not import kv/mod.ts (order: _internal, parser, web, kv, rpc, raft, cache, orm, git, servers, cloud)",
  ]);
});

Deno.test("the linter refuses an import past another module's public files", () => {
  assertEquals(check({ "rpc/a.ts": `import { a } from "../kv/table.ts";` }), [
    "rpc/a.ts: kv/table.ts is private to kv; use its mod.ts or internal.ts",
  ]);
});

Deno.test("the linter keeps the systems of one module apart, in tests too", () => {
  for (const path of ["rpc/grpc/a.ts", "rpc/grpc/a_test.ts"]) {
    assertEquals(check({ [path]: `import { a } from "../protobuf/options.ts";` }), [
      `${path}: rpc/protobuf/options.ts is private to rpc/protobuf; use its mod.ts or internal.ts`,
    ]);
    assertEquals(check({ [path]: `import { a, type A } from "../log.ts";` }).length, 1);
    assertEquals(check({ [path]: `import { a } from "../protobuf/internal.ts";` }), []);
    assertEquals(check({ [path]: `import { a } from "./storage/wal.ts";` }), []);
  }
  const helper = `import { a } from "../protobuf/_test_monitor.ts";`;
  assertEquals(check({ "rpc/grpc/a_test.ts": helper }), []);
  assertEquals(check({ "rpc/grpc/a.ts": helper }).length, 1);
});

Deno.test("the linter lets published code take a type from the file that declares it", () => {
  const type = `import type { A } from "../log.ts";`;
  assertEquals(check({ "rpc/grpc/a.ts": type }), []);
  assertEquals(check({ "rpc/grpc/a_test.ts": type }).length, 1);
  assertEquals(check({ "rpc/a.ts": `export type { A } from "../kv/_bytes.ts";` }).length, 1);
  assertEquals(check({ "web/a.ts": `import type { A } from "../kv/codec.ts";` }).length, 1);
});

Deno.test("the linter lets a server import only the servers that are listed for it", () => {
  assertEquals(check({ "servers/loki/a.ts": `import { a } from "../series/internal.ts";` }), []);
  assertEquals(check({ "servers/loki/a.ts": `import { a } from "../prometheus/mod.ts";` }), [
    "servers/loki/a.ts: servers/loki may not import servers/prometheus/mod.ts",
  ]);
  assertEquals(check({ "servers/multi_raft/a.ts": `import { a } from "../../raft/core.ts";` }), [
    "servers/multi_raft/a.ts: raft/core.ts is private to raft; use its mod.ts or internal.ts",
  ]);
});

Deno.test("the linter lets a library import a server only in tests, or late where that is listed", () => {
  const server = '"../servers/kv_connect/mod.ts"';
  assertEquals(check({ "kv/a_test.ts": `import { a } from ${server};` }), []);
  assertEquals(check({ "kv/cli.ts": `await import(${server});` }), []);

  const refused = [
    ["kv/cli.ts", `import { a } from ${server};`],
    ["kv/cli.ts", 'await import("../servers/s3/mod.ts");'],
    ["kv/a.ts", `await import(${server});`],
    ["kv/a.ts", `new URL(${server}, import.meta.url);`],
    ["kv/a.ts", `import.meta.resolve(${server});`],
  ];
  for (const [path, source] of refused) assertEquals(check({ [path!]: source! }).length, 1, source);
});

Deno.test("the linter keeps a private file from the tools, and from a URL in another module", () => {
  assertEquals(check({ ".ci/a.ts": `import { a } from "../kv/_bytes.ts";` }).length, 1);
  assertEquals(check({ "cloud/a.ts": `new URL("../kv/_bytes.ts", import.meta.url);` }).length, 1);
  assertEquals(check({ "bench/a.ts": `import { a } from "../kv/_bytes.ts";` }), []);
});

Deno.test("the linter keeps a file with an underscore to its folder and those below", () => {
  assertEquals(check({ "cloud/compose/a.ts": `import { a } from "../stack/_b.ts";` }), [
    "cloud/compose/a.ts: cloud/stack/_b.ts is private to its folder, as its underscore says",
  ]);
  assertEquals(check({ "cloud/a_test.ts": `import { a } from "./stack/_b.ts";` }).length, 1);

  assertEquals(check({ "cloud/stack/a.ts": `import { a } from "./_b.ts";` }), []);
  assertEquals(check({ "cloud/stack/thread/a.ts": `import { a } from "../_b.ts";` }), []);
  assertEquals(check({ "cloud/a_test.ts": `import { a } from "./stack/_test_b.ts";` }), []);
});

Deno.test("the linter refuses a package from npm in published code, not in a test", () => {
  assertEquals(
    check({
      "kv/a.ts": `import lru from "npm:lru-cache@11";`,
      "kv/a_test.ts": `import lru from "npm:lru-cache@11";`,
    }),
    ["kv/a.ts: published code imports npm:lru-cache@11"],
  );
});

Deno.test("the linter refuses code in a mod.ts", () => {
  assertEquals(check({ "kv/mod.ts": `export * from "./a.ts";\nexport const b = 1;` }), [
    "kv/mod.ts: a mod.ts or an internal.ts may only re-export",
  ]);
});

Deno.test("the linter refuses to export an internal.ts", () => {
  const exported = EXPORTED as Set<string>;
  exported.add("kv/internal.ts");
  const problems = check({ "kv/internal.ts": 'export * from "./a.ts";' });
  exported.delete("kv/internal.ts");
  assertEquals(problems, ["kv/internal.ts: deno.json may not export an internal.ts"]);
});

Deno.test("the linter sees every form of an import", () => {
  const forms = [
    "import X;",
    "await import(X);",
    "export * from X;",
    "export { a } from X;",
    "type A = import(X).A;",
  ];
  for (const form of forms) {
    assertEquals(check({ "web/a.ts": form.replace("X", '"../kv/mod.ts"') }).length, 1, form);
  }
});

Deno.test("the linter orders the folders of cloud/, for types and late loads too", () => {
  const forms = [
    "import { a } from X;",
    "import type { A } from X;",
    "await import(X);",
    "type A = typeof import(X);",
    "export const A = new URL(X, import.meta.url);",
  ];
  for (const form of forms) {
    const importOf = (target: string) => form.replace("X", `"../${target}"`);
    assertEquals(check({ "cloud/host/a.ts": importOf("stack/b.ts") }), [], form);
    assertEquals(check({ "cloud/stack/a_test.ts": importOf("host/b.ts") }), [], form);

    for (const target of ["host/b.ts", "cli.ts"]) {
      const problems = check({ "cloud/stack/a.ts": importOf(target) });
      assertEquals(
        problems.map((problem) => problem.split(" (order: stack, console, ")[0]),
        [`cloud/stack/a.ts: cloud/stack may not import cloud/${target}`],
        form,
      );
    }
  }
});

Deno.test("the linter orders the layers of orm/, for types and late loads too", () => {
  const forms = [
    "import { a } from X;",
    "import type { A } from X;",
    "export type { A } from X;",
    "await import(X);",
    "type A = typeof import(X);",
    "export const A = new URL(X, import.meta.url);",
  ];
  const upward = [
    ["orm/base/a.ts", "base", "../wire/pool.ts"],
    ["orm/wire/a.ts", "wire", "../driver.ts"],
    ["orm/wire/a.ts", "wire", "../postgres/pg/types.ts"],
    ["orm/dialect.ts", "values", "./migrations/migrate.ts"],
    ["orm/select/a.ts", "statements", "../sqlite/sqlite_dialect.ts"],
    ["orm/postgres/a.ts", "drivers", "../migrations/migrate.ts"],
    ["orm/migrations/a.ts", "migrations", "../mod.ts"],
    ["orm/jobs.ts", "entries", "./shell.ts"],
  ] as const;
  for (const form of forms) {
    const importOf = (specifier: string) => form.replace("X", `"${specifier}"`);
    assertEquals(check({ "orm/migrations/a.ts": importOf("../dialect.ts") }), [], form);
    assertEquals(check({ "orm/wire/a_test.ts": importOf("../mod.ts") }), [], form);

    for (const [path, layer, specifier] of upward) {
      const problems = check({ [path]: importOf(specifier) });
      const target = specifier.replace(/^\.+/, "orm");
      assertEquals(
        problems.map((problem) => problem.split(" (order: base, wire, ")[0]),
        [`${path}: the layer "${layer}" of orm may not import ${target}`],
        form,
      );
    }
  }
});

Deno.test("the linter asks for the layer of a new folder or top file of orm/", () => {
  assertEquals(check({ "orm/new/a.ts": "" }), [
    "orm/new/a.ts: orm/new needs a place in .ci/check/_layers.ts",
  ]);
  assertEquals(check({ "orm/new.ts": "" }), [
    "orm/new.ts: orm/new.ts needs a place in .ci/check/_layers.ts",
  ]);
});

Deno.test("the linter asks for the place of a new folder of cloud/ or servers/", () => {
  assertEquals(check({ "cloud/new/a.ts": `import { a } from "../stack/b.ts";` }), [
    "cloud/new/a.ts: cloud/new needs a place in .ci/check/_layers.ts",
  ]);
  assertEquals(check({ "servers/new/a.ts": "" }), [
    "servers/new/a.ts: servers/new needs a place in .ci/check/_layers.ts",
  ]);
});

Deno.test("the linter reports private copies of the floor, and phrases", () => {
  assertEquals(check({ "kv/a.ts": "// Größe… It is no text.\nDate.now();" }).sort(), [
    "kv/a.ts: instead of `Date.now` use a clock of _internal/time.ts",
    'kv/a.ts: write "is not a" instead of "is no"',
  ]);
});

Deno.test("the linter asks for the place of a new top-level folder", () => {
  assertEquals(check({ "new/a.ts": `import pad from "npm:left-pad@1";` }), [
    "new/a.ts: new needs a place in .ci/check/_layers.ts",
  ]);
});

Deno.test("the linter refuses a listed path that matches no file", () => {
  const list = `["kv/mod.ts", "kv/mod.js", "kv/tests/", "kv/snappy", "text/plain", "kv/gone/"];`;
  assertEquals(check({ ".ci/a.ts": list }), [".ci/a.ts: kv/gone/ matches no file"]);
  assertEquals(check({ ".ci/a_test.ts": list }), []);
});

Deno.test("the linter refuses each alternative of a pattern that matches no file", () => {
  const patterns = {
    "/^kv\\/gone\\//": ["kv/gone/"],
    "/_test\\.ts$|^(?:kv\\/(?:tests|gone)|web\\/lost)\\//": ["kv/gone/", "web/lost/"],
    "/^kv\\/(?!tests\\/|gone\\/)mod/": ["kv/gone/"],
    "/^kv\\/\\w+\\/gone|^kv\\/mods?\\.ts/": [],
  };
  for (const [pattern, stale] of Object.entries(patterns)) {
    for (const path of [".ci/a.ts", "cloud/a_test.ts"]) {
      const expected = stale.map((text) => `${path}: ${text} matches no file`);
      assertEquals(check({ [path]: `${pattern};` }).sort(), expected);
    }
  }
});
