// @ts-nocheck: tests need no type annotations
// Slow: it loads the TypeScript compiler.
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { join } from "@std/path";
// Installs the package, whose files a test reads.
import "npm:deno-std@1.4.0/path/join.js";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { exportsOf } from "./_jsr_entries.ts";
import { type Linker, rewriteModule } from "./_jsr_module.ts";
import { parse } from "./_syntax.ts";
import { privateEntry, publicEntry } from "./jsr_packages.ts";
import { withAbsoluteLinks, withJsrCommands } from "./_jsr_readme.ts";
import { listPublished, readConfig, ROOT } from "../_project.ts";
import { isStdBarrel, stdFileOf } from "./_std_files.ts";
import { divide } from "./jsr_workspace.ts";
import { checkSize } from "./jsr.ts";

const LINKER: Linker = {
  module: (path) => `<${path}>`,
  asset: (path) => path === "web/a.proto" ? "a b" : undefined,
  std: (specifier) => `jsr:${specifier}`,
};

const rewritten = (text: string, isEntry = false) =>
  rewriteModule(parse("web/app.ts", text), LINKER, isEntry);

Deno.test("rewriteModule() redirects every form of import, and keeps the lines", () => {
  const source = [
    "import {",
    "  fromFileUrl, parse as parsePath,",
    '} from "@std/path";',
    'export * from "../kv/mod.ts";',
    'const a: typeof import("./a.ts") = await import("./a.ts");',
    `const text = 'import "./not_an_import.ts"';`,
  ];
  assertEquals(rewritten(source.join("\n")).text.split("\n"), [
    'import { fromFileUrl } from "jsr:@std/path/from-file-url"; ' +
    'import { parse as parsePath } from "jsr:@std/path/parse";',
    "",
    "",
    'export * from "<kv/mod.ts>";',
    'const a: typeof import("<web/a.ts>") = await import("<web/a.ts>");',
    source[5],
  ]);
  assertThrows(() => rewritten('import * as path from "@std/path";'), Error, "by names");
});

Deno.test("rewriteModule() puts what is reached by a URL into the module graph", () => {
  const { text } = rewritten(`
    new Worker(new URL("./_worker.ts", import.meta.url));
    run(import.meta.resolve("../git/cli.ts"));
    read(new URL("a.proto", import.meta.url), new URL("./folder/", import.meta.url));`);
  assertStringIncludes(text, 'import type {} from "<web/_worker.ts>";');
  assertStringIncludes(text, 'import type {} from "<git/cli.ts>";');
  assertStringIncludes(text, 'new URL("data:,a%20b", import.meta.url), new URL("./folder/",');
});

Deno.test("rewriteModule() lets another entry point run a program", () => {
  const program = "if (import.meta.main) Deno.exit(await main());";
  assertEquals(rewritten(program), { text: program, isProgram: false });
  const { text, isProgram } = rewritten(program, true);
  assert(isProgram);
  assertStringIncludes(text, "function runAsMain(): Promise<void> { Deno.exit(await main()); }");
});

Deno.test("exportsOf() follows re-exports, and tells types from values", () => {
  const texts = {
    "a/mod.ts":
      'export * from "./b.ts"; export { type C, d as e } from "./c.ts"; export default 1;',
    "a/b.ts":
      "export const B = 1; export type B = 1; export interface I {} export default 2; let x;",
  };
  assertEquals(
    Object.fromEntries(exportsOf("a/mod.ts", (path) => parse(path, texts[path]))),
    { B: false, I: true, C: true, e: false, default: false },
  );
});

Deno.test("an entry point has the name that `@std` would give it", () => {
  const names = {
    "./web": ".",
    "./web/rate_limit": "./rate-limit",
    "./testing": "./testing",
    "./cli": "./cli",
    "./kv/cli": "./cli",
    "./cloud/cli": undefined,
    "./servers/postgres": ".",
    "./servers/etcd/server": "./etcd/server",
    "./servers/broker_cluster/cli": "./broker-cluster/cli",
    "./raft/cli": undefined,
  };
  for (const [entry, name] of Object.entries(names)) {
    assertEquals(publicEntry(entry, readConfig().exports[entry].slice("./".length)), name, entry);
  }
  assertEquals(
    ["_internal/net/free_port.ts", "kv/internal.ts", "servers/kv_connect/internal.ts", "kv/cli.ts"]
      .map(privateEntry),
    ["./net/free-port", "./internal", "./internal/kv-connect", "./internal/cli"],
  );
});

Deno.test("divide() refuses two entry points with the same name in a package", () => {
  const exports = { "./parser/a_b": "./parser/a.ts", "./parser/a-b": "./parser/b.ts" };
  const sources = new Map([["parser/a.ts", ""], ["parser/b.ts", ""]]);
  assertThrows(
    () => divide({ ...readConfig(), exports }, sources),
    Error,
    "Two files of @groundwork/parser are ./a-b",
  );
});

Deno.test("withAbsoluteLinks() resolves relative links from the page's folder", () => {
  const page = "[a](../docs/README.md#tools), [b](mod.ts), [c](#usage), [d](https://deno.com/)";
  assertEquals(
    withAbsoluteLinks("kv/README.md", page, (path) => `<${path}>`),
    "[a](<docs/README.md>), [b](<kv/mod.ts>), [c](#usage), [d](https://deno.com/)",
  );
});

Deno.test("checkSize() refuses a package of over 10 MiB", () => {
  using folder = temporaryFolder();
  Deno.writeFileSync(join(folder.path, "a.ts"), new Uint8Array(10 * 2 ** 20));
  assert(checkSize("a", folder.path));
  Deno.writeFileSync(join(folder.path, "b.ts"), new Uint8Array(1));
  assert(!checkSize("a", folder.path));
});

Deno.test("each name that the source imports from `@std` is in the file that stdFileOf() names", () => {
  const IMPORT = /^import \{(?<names>[^}]*)\} from "(?<barrel>@std\/[^"]+)"/gm;
  const used = new Set<string>();
  for (const path of listPublished()) {
    for (const { groups } of Deno.readTextFileSync(join(ROOT, path)).matchAll(IMPORT)) {
      if (!isStdBarrel(groups.barrel)) continue;
      for (const name of groups.names.split(",").map((text) => text.trim().split(" ")[0])) {
        if (name !== "" && name !== "type") used.add(`${groups.barrel} ${name}`);
      }
    }
  }
  assert(used.has("@std/path join"));

  // The copy on npm has the same files. It is read, since some of them cannot be loaded.
  const root = import.meta.resolve("npm:deno-std@1.4.0/path/join.js");
  for (const [barrel, name] of [...used].map((pair) => pair.split(" "))) {
    const file = stdFileOf(barrel, name).replace("@std/", "").replaceAll("-", "_");
    assertStringIncludes(Deno.readTextFileSync(new URL(`../${file}.js`, root)), name);
  }
});

Deno.test("A README on JSR installs and runs the package, not a clone", () => {
  const readme = withJsrCommands(Deno.readTextFileSync(`${ROOT}/rpc/README.md`), "@groundwork/rpc");
  assertEquals(readme.match(/^deno .*/gm), [
    "deno add jsr:@groundwork/rpc",
    "deno run --allow-net main.ts",
    "deno run jsr:@groundwork/std/rpc/cli --help",
  ]);
});
