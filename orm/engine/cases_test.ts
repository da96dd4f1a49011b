import { assertEquals, assertNotEquals } from "@std/assert";
import { readScript, runOnEngine, scriptNames, versionOf } from "./_test_scripts.ts";

for (const name of scriptNames()) {
  Deno.test(`the engine answers ${name} as PostgreSQL did, except where that is marked`, async () => {
    const steps = readScript(name);
    const answers = await runOnEngine(steps, versionOf(name));
    for (const [at, { text, expected, differing }] of steps.entries()) {
      if (differing) assertNotEquals(answers[at], expected, `No longer differs: ${text}`);
      assertEquals(answers[at], differing ?? expected, text);
    }
  });
}
