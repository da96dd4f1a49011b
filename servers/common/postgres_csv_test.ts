import { assertEquals } from "@std/assert";
import { formatCsvRecord } from "./postgres_csv.ts";

Deno.test("`formatCsvRecord()` tells NULL from an empty string, and quotes only what it must", () => {
  assertEquals(formatCsvRecord([null, "", "a b", 'a"b', "a\nb"]), ',"",a b,"a""b","a\nb"');
  assertEquals(formatCsvRecord(["a,b", "a;b"], ";"), 'a,b;"a;b"');
  assertEquals(formatCsvRecord(["\\."]), '"\\."');
});
