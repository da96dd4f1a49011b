/** json-patch/json-patch-tests: every case that the suite does not disable. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertThrows } from "@std/assert";
import { existsSync } from "node:fs";
import { SUITES } from "../../_internal/testing/suites.ts";
import { applyPatch, diff, JsonPatchError } from "./patch.ts";

const ROOT = `${SUITES}/json/patch`;
const ignore = !existsSync(ROOT);
const note = ignore ? " (ignored: the suite json/patch is absent)" : "";

Deno.test(`\`applyPatch()\` passes the JSON Patch suite${note}`, { ignore }, () => {
  const cases = ["tests", "spec_tests"]
    .flatMap((name) => JSON.parse(Deno.readTextFileSync(`${ROOT}/${name}.json`)))
    .filter(({ disabled }) => !disabled);
  for (const { doc, patch, expected, error, comment } of cases) {
    if (error !== undefined) assertThrows(() => applyPatch(doc, patch), JsonPatchError, "", error);
    else {
      assertEquals(applyPatch(doc, patch), expected, comment);
      assertEquals(applyPatch(doc, diff(doc, expected)), expected, comment);
    }
  }
  assertEquals(cases.length, 108);
});
