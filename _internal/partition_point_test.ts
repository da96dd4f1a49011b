import { assertEquals } from "@std/assert";
import { partitionPoint } from "./partition_point.ts";

Deno.test("partitionPoint() finds the first index that is not before, within its range", () => {
  for (let end = 1; end < 10; end++) {
    for (let point = 0; point <= 10; point++) {
      const found = partitionPoint(1, end, (index) => index < point);
      assertEquals(found, Math.max(1, Math.min(point, end)));
    }
  }
  assertEquals(partitionPoint(1, 0, () => true), 1);
});
