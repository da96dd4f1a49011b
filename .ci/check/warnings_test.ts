// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { listPublished, ROOT } from "../_project.ts";
import { findWarnings, subtract } from "./_warnings.ts";

const read = (path) => Deno.readTextFileSync(join(ROOT, path));

Deno.test("findWarnings() finds each way to warn, and no declaration or comment", () => {
  const source = [
    'const once = warnOnce("GROUNDWORK_SLOW");',
    "this.#warn(\n  `the ${name} is slow`,\n);",
    "options.warn?.(message, details);",
    'log(logEntry(isLast ? "error" : "warn", "a job has failed", {}));',
    'backend.notice("WARNING", "25P01", "there is no transaction");',
    'console.error("Warning: the disk is nearly full");',
    'warn("warning: said twice");',
    "function warn(line: string): void {}",
    'function log(level: "info" | "warn", text: string): void {}',
    "const LEVEL = /warn(?:ing)?/;",
    '// warn("a comment");',
  ].join("\n");
  assertEquals(findWarnings(source), [
    "GROUNDWORK_SLOW",
    "the ${name} is slow",
    "message",
    "a job has failed",
    "there is no transaction",
    "Warning: the disk is nearly full",
    "warning: said twice",
  ]);
});

Deno.test("subtract() counts a second warning with the same words", () => {
  assertEquals(subtract([{ "a.ts": ["message", "message"] }], [{ "a.ts": ["message"] }]), [
    "a.ts: message",
  ]);
});

Deno.test("warnings.json gives the reason for each warning, and has no other", () => {
  const sources = listPublished().filter((path) => /\.tsx?$/.test(path));
  const found = [Object.fromEntries(sources.map((path) => [path, findWarnings(read(path))]))];
  const listed = Object.values(JSON.parse(read(".ci/check/warnings.json")));

  const advice = "Mend or refuse a wrong result, a loss or a leak. List other warnings by reason";
  assertEquals(subtract(found, listed), [], advice);
  assertEquals(subtract(listed, found), [], "These warnings are gone: take them off the list");
});
