// @ts-nocheck: tests need no type annotations
/** The lists of paths that are not source code. The linter checks the others. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { listFiles, readConfig, ROOT } from "../_project.ts";
import { MODULE_ORDER } from "./_layers.ts";

const FILES = listFiles();

function matchesNothing(path) {
  return !FILES.some((file) => file === path || (path.endsWith("/") && file.startsWith(path)));
}

Deno.test("each path that deno.json publishes, exports or leaves out exists", () => {
  const { exports, publish } = readConfig();
  const entries = Object.values(exports).map((path) => path.slice("./".length));
  const excluded = publish.exclude.filter((path) => !path.startsWith("**/"));
  assertEquals([...entries, ...publish.include, ...excluded].filter(matchesNothing), []);
});

Deno.test("each module is published", () => {
  const { include } = readConfig().publish;
  assertEquals(MODULE_ORDER.filter((name) => !include.includes(`${name}/`)), []);
});

Deno.test("each file with a recorded time exists", () => {
  const durations = JSON.parse(Deno.readTextFileSync(join(ROOT, ".ci/test/durations.json")));
  assertEquals(Object.values(durations).flatMap(Object.keys).filter(matchesNothing), []);
});
