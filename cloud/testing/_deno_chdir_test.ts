// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs `deno info`.
import { assertEquals } from "@std/assert";
import { relative, resolve } from "node:path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { readDenoCalls } from "./_deno_calls.ts";
import { findChdir } from "./_deno_chdir.ts";
import { folderWith } from "./_test_folder.ts";

const MOVES = 'Deno.chdir("/");';

const FILES = {
  "deno.json": JSON.stringify({ tasks: { direct: "cd direct && deno test" } }),
  "map.json": JSON.stringify({ imports: { moves: "./scripts/moves.js" } }),
  "scripts/moves.js": MOVES,
  "still/a_test.js": '// No Deno.chdir() here.\nimport "./missing.js";',
  "still/unused.js": MOVES,
  "still/node_modules/a/a.test.js": MOVES,
  "direct/deep/a.test.ts": MOVES,
  "lazy/__tests__/a.js": 'await import("../../scripts/moves.js");',
  "mapped/test.js": 'import "moves";',
};

ifAllowed.test("`findChdir()` reads the test files that a call runs, and their imports", async () => {
  using folder = folderWith(FILES);
  const cases = {
    "test": "direct/deep/a.test.ts",
    "task direct": "direct/deep/a.test.ts",
    "test -A still": undefined,
    "test still/*_test.js": undefined,
    "test --filter still": "direct/deep/a.test.ts",
    "test still/unused.js": "still/unused.js",
    "test lazy": "scripts/moves.js",
    "test mapped": undefined,
    "test --import-map map.json mapped": "scripts/moves.js",
    "test --config=map.json mapped": "scripts/moves.js",
  };

  for (const [line, expected] of Object.entries(cases)) {
    const { calls: [call] } = readDenoCalls([Deno.execPath(), ...line.split(" ")], folder.path);
    const found = await findChdir(call, {});
    assertEquals(found, expected && relative(".", resolve(folder.path, expected)), line);
  }
});
