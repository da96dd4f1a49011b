// @ts-nocheck: tests need no type annotations
/** The parser tests of the OpenMetrics project. */
import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { SUITES } from "../../../_internal/testing/suites.ts";
import { TimeSeriesError } from "../../series/internal.ts";
import { parseExposition } from "./_test_exposition.ts";

function parses(text, strict) {
  try {
    for (const entry of parseExposition(text, { format: "openmetrics", strict })) entry.labels;
    return true;
  } catch (error) {
    if (error instanceof TimeSeriesError) return false;
    throw error;
  }
}

ifAllowed.test("parseExposition() agrees with the parser tests of OpenMetrics", () => {
  const folder = `${SUITES}/tsdb/openmetrics`;
  const names = [...Deno.readDirSync(folder)].filter((it) => it.isDirectory).map((it) => it.name);
  const wrong = names.filter((name) => {
    const { shouldParse } = JSON.parse(Deno.readTextFileSync(`${folder}/${name}/test.json`));
    const text = Deno.readTextFileSync(`${folder}/${name}/metrics`);
    return parses(text, true) !== shouldParse || (shouldParse && !parses(text, false));
  });
  assertEquals(wrong, []);
  // All of them, or the selection that continuous integration has.
  assert([211, 141].includes(names.length), `found ${names.length} cases`);
});
