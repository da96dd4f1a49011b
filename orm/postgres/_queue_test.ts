import { assertEquals } from "@std/assert";
import { Queue } from "./_queue.ts";

Deno.test("`Queue` keeps its order whichever item is removed", () => {
  for (const removed of [1, 2, 3, 9]) {
    const queue = new Queue<number>();
    queue.pushFront(2);
    queue.pushBack(3);
    queue.pushFront(1);
    assertEquals(queue.remove(removed), removed !== 9);
    queue.pushBack(4);

    const items = Array.from({ length: queue.length }, () => queue.popFront());
    assertEquals(items, [1, 2, 3, 4].filter((item) => item !== removed));
    assertEquals([queue.popFront(), queue.length], [undefined, 0]);
  }
});
