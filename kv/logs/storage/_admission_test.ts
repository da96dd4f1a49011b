import { assertEquals } from "@std/assert";
import { REMEMBERED_BATCHES } from "../protocol.ts";
import { BatchIds } from "./_admission.ts";

Deno.test("BatchIds forgets the oldest batch of an agent, and the agent that is silent longest", () => {
  const ids = new BatchIds();
  for (let id = 0; id <= REMEMBERED_BATCHES; id++) ids.add("first", `${id}`);
  assertEquals([ids.has("first", "0"), ids.has("first", "1")], [false, true]);
  for (let agent = 1; agent < 4096; agent++) ids.add(`${agent}`, "a");
  ids.add("first", "again");
  ids.add("one more", "a");
  assertEquals([ids.has("first", "again"), ids.has("1", "a"), ids.has("2", "a")], [
    true,
    false,
    true,
  ]);
});
