import { assertEquals } from "@std/assert";
import { findVersion, nearestVersion } from "./versions.ts";

const VERSIONS = ["3.9.29", "3.13.7", "4.0.9", "4.2.5"];

Deno.test("`findVersion()` takes the newest for the parts that are left out", () => {
  const asked = [3, "4", "4.0", 4.2, "3.13.1", "3.1", "5", "4.", "v4", "", null, ["4"], 4.5];
  assertEquals(
    asked.map((one) => findVersion(VERSIONS, one)),
    ["3.13.7", "4.2.5", "4.0.9", "4.2.5", "3.13.1", ...Array(8).fill(undefined)],
  );
});

Deno.test("`nearestVersion()` prefers a later version to an earlier one", () => {
  assertEquals(
    ["2", "3.10", "4.1.3", "5"].map((one) => nearestVersion(VERSIONS, one)),
    ["3.9.29", "3.13.7", "4.2.5", "4.2.5"],
  );
});
