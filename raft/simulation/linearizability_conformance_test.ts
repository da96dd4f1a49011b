import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { judgeHistories, SUITE } from "./testdata/porcupine.ts";

const note = SUITE ? "" : " (ignored: the suite porcupine is absent)";

Deno.test(
  `checkLinearizability() judges 55 histories as Porcupine does${note}`,
  { ignore: !SUITE },
  () => {
    assertEquals(
      judgeHistories().join(" "),
      "002 005 007 018 025 031 038 045 048 049 c01-ok c10-ok",
    );
  },
);
