import { assertEquals } from "@std/assert";
import { concat } from "@std/bytes";
import { toBytes } from "../data/values.ts";
import { encodeRequest } from "../resp.ts";
import { countCommands, wholeBytes } from "./aof_reader.ts";

Deno.test("an append-only file is read whole wherever a 64 KiB part ends in a command", () => {
  const last = encodeRequest(["SET", "key", "value"]);
  for (let length = 65_470; length < 65_510; length++) {
    const first = encodeRequest(["SET", "a", "x".repeat(length)]);
    assertEquals(countCommands(concat([first, last])), 2, `${first.length} bytes before it`);
  }
});

Deno.test("the whole part of an append-only file ends before a torn command or an open transaction", () => {
  const command = (name: string): string => `*1\r\n$${name.length}\r\n${name}\r\n`;
  const [ping, multi, exec] = ["PING", "MULTI", "EXEC"].map(command) as [string, string, string];
  const preamble = `REDIS0010\xff${"\0".repeat(8)}`;
  for (
    const [whole, rest, commands] of [
      [ping, "*1\r\n$4\r\nPI", 1],
      [`#TS:1\r\n${ping}`, "*x\r\n", 1],
      [multi + ping + exec, multi + ping, 5],
      [preamble + ping, "*", 1],
      [preamble, "PING\r\n", 0],
      ["", `REDIS0010\0${ping}`, 0],
    ] as const
  ) {
    const bytes = toBytes(whole + rest);
    assertEquals(
      [wholeBytes(bytes, () => true), countCommands(bytes)],
      [whole.length, commands],
      whole + rest,
    );
  }
});
