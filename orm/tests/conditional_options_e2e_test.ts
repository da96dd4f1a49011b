/** The type of a row promises nothing that a conditional option of `Schema.find()` leaves out. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { CONDITIONAL_READS, readsPrelude } from "../testdata/conditional_reads.ts";
import { refusedLines } from "../testdata/refused_lines.ts";

const FLAGS = ["--no-config", `--import-map=${import.meta.resolve("../../import_map.json")}`];

ifAllowed.test("A property that an option may leave out is optional, and no other is", async () => {
  const lines = CONDITIONAL_READS.flatMap(({ row, sure, unsure }) => [
    ...sure.map((path) => ({ code: `{ const _: {} = (${row}).${path}; }`, isRefused: false })),
    ...unsure.flatMap((path) => [
      { code: `{ const _: {} = (${row}).${path}; }`, isRefused: true },
      { code: `(${row}).${path.replaceAll(".", "?.")}?.toString();`, isRefused: false },
    ]),
  ]);
  const prelude = readsPrelude(import.meta.resolve("../models/mod.ts"));

  assertEquals(
    await refusedLines(FLAGS, prelude, lines.map(({ code }) => code)),
    lines.filter(({ isRefused }) => isRefused).map(({ code }) => code),
  );
});
