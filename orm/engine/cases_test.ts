import { assertEquals, assertNotEquals } from "@std/assert";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import {
  type Answers,
  readScript,
  runOnEngine,
  scriptNames,
  VARIANT,
  versionOf,
} from "./_test_scripts.ts";
import type { EngineOptions } from "./mod.ts";
import { openOn } from "./session/_test_folders.ts";

/** The scripts that always run in the variant too. The others do in a soak test. */
const SENSITIVE =
  /^(?:catalog_rows|collations|feed_pgoutput|feed_slots|locales|migrations|not_null|queries|retyping|schema|text_names)\./;
/** The same for those that run in pages too. */
const PAGED =
  /^(?:changes|feed_slots|feed_text|indexes_and_types|large_objects|retyping|row_types|sessions|vectors)\./;

function check(text: string, answer: string[], { expected, differing }: Answers): void {
  if (differing) assertNotEquals(answer, expected, `No longer differs: ${text}`);
  assertEquals(answer, differing ?? expected, text);
}

for (const name of scriptNames()) {
  Deno.test(`the engine answers ${name} as PostgreSQL did, except where that is marked`, async () => {
    const steps = readScript(name);
    const answers = await runOnEngine(steps, { version: versionOf(name) });
    for (const [at, step] of steps.entries()) check(step.text, answers[at]!, step);
  });

  if (IS_SOAK || PAGED.test(name)) {
    Deno.test(`the engine answers ${name} the same with a folder and a cache of a few pages`, async () => {
      const steps = readScript(name);
      // At serializable, a transaction that has written pages conflicts with all who read its tables.
      const cacheBytes = name === "writes_in_detail.txt" ? 16_384 : 2_048;
      const open = (options: EngineOptions) => openOn(undefined, { ...options, cacheBytes });
      const answers = await runOnEngine(steps, { version: versionOf(name) }, open);
      for (const [at, step] of steps.entries()) check(step.text, answers[at]!, step);
    });
  }

  if (!IS_SOAK && !SENSITIVE.test(name)) continue;
  Deno.test(`the engine answers ${name} as PostgreSQL 18 did with the locale en_US.utf8`, async () => {
    const steps = readScript(name);
    const answers = await runOnEngine(steps, VARIANT);
    for (const [at, step] of steps.entries()) check(step.text, answers[at]!, step.variant ?? step);
  });
}

Deno.test("each known difference in which the engine reports no error has a reason", () => {
  const isSilent = (answers: Answers | undefined) =>
    answers?.differing?.every((line) => !line.startsWith("ERROR"));
  const unexplained = scriptNames().flatMap(readScript).filter((step) =>
    (isSilent(step) || isSilent(step.variant)) &&
    !step.comments.some((line) => line.startsWith("# Known: "))
  );
  assertEquals(unexplained.map(({ text }) => text), []);
});
