import { assertEquals } from "@std/assert";
import { concat } from "@std/bytes";
import { encodeRequest } from "../resp.ts";
import { countCommands } from "./aof_reader.ts";

Deno.test("an append-only file is read whole wherever a 64 KiB part ends in a command", () => {
  const last = encodeRequest(["SET", "key", "value"]);
  for (let length = 65_470; length < 65_510; length++) {
    const first = encodeRequest(["SET", "a", "x".repeat(length)]);
    assertEquals(countCommands(concat([first, last])), 2, `${first.length} bytes before it`);
  }
});
