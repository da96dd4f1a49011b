import { assertEquals } from "@std/assert";
import { resolve } from "node:path";
import { TestFiles } from "./test_files.ts";

const ROOT = resolve("/home/shop");
const FILE = resolve(ROOT, "test/api/[id].test.ts");

Deno.test("`TestFiles.matchFresh()` matches any part of the path below the root", () => {
  const isFresh = (pattern: string): boolean => {
    const files = new TestFiles(ROOT);
    files.addFresh([pattern]);
    return files.matchFresh({ files: [{ filepath: FILE }] }).includes(pattern);
  };
  const matching = [
    "api",
    "./test/api/",
    "[id].test.ts",
    "test/*/*.ts",
    "test/**/api",
    "**/*.ts",
    FILE,
  ];
  const others = ["shop", "test/*.ts", "a.i", "[di]", "API"];
  assertEquals([...matching, ...others].filter(isFresh), matching);
});
