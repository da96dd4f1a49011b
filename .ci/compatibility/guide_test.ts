// @ts-nocheck: tests need no type annotations
/** The upgrading guide lists only corrections, each with a test that shows the wrong result. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { listFiles, ROOT } from "../_project.ts";

/** The newest section that lists other changes too. */
const OLDER_SECTION = /^## From 0\.4\.0 /m;
/** The paths of files that have moved, which `moved_paths_e2e_test.ts` checks. */
const MOVED_FILES = /^### Moved files\n(?:(?!#).*\n)*/m;
const CORRECTED = /\bcorrected\(\s*(?<quote>["'])(?<name>.+?)\k<quote>,/g;

const read = (path) => Deno.readTextFileSync(join(ROOT, path));

/** Returns the bold lead of each item in the newer sections, or the whole item if it has none. */
function leadsOf(guide) {
  const sections = guide.slice(guide.search(/^## /m), guide.search(OLDER_SECTION));
  const items = sections.replace(MOVED_FILES, "").match(/^- .*\n(?: {2}.*\n)*/gm) ?? [];
  return items.map((item) => item.replaceAll(/\s+/g, " ").trim())
    .map((item) => item.match(/^- \*\*(?<lead>.+?)[.,]\*\*/)?.groups.lead ?? item);
}

Deno.test("each line of the upgrading guide has a `corrected()` test, and each test a line", () => {
  const tested = listFiles()
    .filter((path) => /^\.ci\/compatibility\/programs\/.*_test\.ts$/.test(path))
    .flatMap((path) => [...read(path).matchAll(CORRECTED)].map(({ groups }) => groups.name));

  assertEquals(leadsOf(read("docs/guides/upgrading.md")).sort(), [...new Set(tested)].sort());
});

Deno.test("a line that names no wrong result matches no test", () => {
  const guide = [
    "## From 0.5.0 to 0.6.0",
    "- **A sum was\n  wrong.** It is right now.",
    "- The default is now 2.",
    "## From 0.4.0",
    "- An older change.",
  ].join("\n");

  assertEquals(leadsOf(guide), ["A sum was wrong", "- The default is now 2."]);
});
