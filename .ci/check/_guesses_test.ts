import { assertEquals, assertMatch } from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ROOT } from "../_project.ts";
import { ALLOWED_GUESSES, findAllGuesses, findGuesses } from "./_guesses.ts";

const GUESSES: [source: string, advice: RegExp][] = [
  ["const isSame = String(fn) === String(other);", /function's source/],
  ["const source = Function.prototype.toString.call(run);", /function's source/],
  ['if (handler.toString().startsWith("async")) return;', /function's source/],
  ['if (error.message.includes("locked")) retry();', /error's wording/],
  ['if ((error as Error).message === "locked") retry();', /error's wording/],
  ["if (/locked/.test(messageOf(error))) retry();", /error's wording/],
  ["const { code, message } = error;\nif (LOCKED.test(message)) retry();", /error's wording/],
];

Deno.test("`findGuesses()` finds code that reads a function's source or an error's wording", () => {
  for (const [source, advice] of GUESSES) {
    const findings = findGuesses("kv/a.ts", source);
    assertEquals(findings.length, 1, source);
    assertMatch(findings[0]!.message, advice);
  }
});

Deno.test("`findGuesses()` passes over codes, other messages, comments and tests", () => {
  assertEquals(findGuesses("kv/a.ts", 'if (error.code === "locked") log(error.message);'), []);
  assertEquals(findGuesses("git/a.ts", 'if (message.startsWith("fixup!")) fold();'), []);
  assertEquals(findGuesses("kv/a.ts", "// String(fn) would be a guess"), []);
  assertEquals(findGuesses("kv/a_test.ts", 'assert(error.message.includes("locked"));'), []);
});

Deno.test("`findGuesses()` allows a listed file no further line", () => {
  const [path, count] = [...ALLOWED_GUESSES][0]!;
  const line = "use(String(fn));\n";
  assertEquals(findGuesses(path, line.repeat(count)), []);
  assertEquals(findGuesses(path, line.repeat(count + 1)).length, count + 1);
});

ifAllowed.test("guesses.json lists no line that is gone", () => {
  for (const [path, count] of ALLOWED_GUESSES) {
    const source = Deno.readTextFileSync(join(ROOT, path));
    assertEquals(findAllGuesses(path, source).length, count, path);
  }
});
