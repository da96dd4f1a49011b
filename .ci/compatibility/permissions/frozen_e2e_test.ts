// @ts-nocheck: tests need no type annotations
// Needs Deno: it tests Deno's permissions.
/** The main example of each page of a release still runs with the flags that it needed then. */
import { assert, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { releaseOf, variableOf } from "../programs/releases.ts";
import { mainExample, runExample } from "./_example.ts";

const now = releaseOf("now");
const versions = [...Deno.readDirSync(import.meta.dirname)]
  .flatMap(({ name }) => name.match(/^[\d.]+(?=\.json$)/) ?? []);

for (const version of versions) {
  const release = releaseOf(version);
  if (release === undefined) {
    Deno.test.ignore(`the permissions of ${version} (needs ${variableOf(version)})`, () => {});
    continue;
  }

  const frozen = JSON.parse(Deno.readTextFileSync(join(import.meta.dirname, `${version}.json`)));
  for (const [page, flags] of Object.entries(frozen)) {
    Deno.test(`${page} of ${version} runs with ${flags || "no permission"}`, async () => {
      const source = mainExample(join(release.root, page));
      const { success, output } = await runExample(now, source, flags.match(/\S+/g) ?? []);
      assert(success, output);
    });
  }
}

Deno.test("an example fails if it reads a variable that its flags do not list", async () => {
  const source = 'Deno.env.get("OLD"); Deno.env.get("NEW");';
  const { success, output } = await runExample(now, source, ["--allow-env=OLD"]);

  assert(!success);
  assertStringIncludes(output, 'env access to "NEW"');
});
