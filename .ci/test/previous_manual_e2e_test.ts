// Needs Deno: it runs examples in TypeScript.
/**
 * Runs the examples of the previous release's manual on this source. `CHANGELOG.md` excuses one with a
 * comment such as `<!-- breaks docs/libraries/kv.md:12 -->`, beside the step that mends it.
 */
import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ROOT } from "../_project.ts";
import { runExample } from "./_examples.ts";
import { currentExamples, previousExamples } from "./previous_manual.ts";

const previous = previousExamples();
const changelog = Deno.readTextFileSync(join(ROOT, "CHANGELOG.md"));
const excused: string[] = changelog.match(/(?<=<!-- breaks )\S+/g) ?? [];
/** An example that the manual still has runs with its page. */
const current = new Set(Object.values(currentExamples()));

Deno.test("the changelog excuses only examples of the previous manual", () => {
  assert(Object.keys(previous).length > 0);
  assertEquals(excused.filter((place) => !Object.hasOwn(previous, place)), []);
});

for (const [place, source] of Object.entries(previous)) {
  if (current.has(source) || excused.includes(place)) continue;

  Deno.test(`the previous manual's example at ${place} runs`, async (context) => {
    using folder = temporaryFolder();
    await runExample(place.split(":")[0]!, source, join(folder.path, "example.ts"), context);
  });
}
