import { assertEquals } from "@std/assert";
import { EffectBuffer } from "./_effect_buffer.ts";
import { TO_FILES } from "./_flags.ts";
import { RequestParser } from "./resp.ts";

Deno.test("`EffectBuffer` encodes strings of any length and bytes, also when it is read in between", () => {
  const commands = [0, 1, 255, 256, 9_000, 16_384, 70_000, 3]
    .flatMap((length) => ["a", "\xff"].map((byte) => ["RPUSH", "k", byte.repeat(length), "\r\n"]));
  const buffer = new EffectBuffer();
  for (const [i, args] of commands.entries()) {
    buffer.add([{ db: 2, args, to: TO_FILES }]);
    if (i % 5 === 0) assertEquals(buffer.length, buffer.contents.length);
  }
  const parser = new RequestParser();
  parser.feed(buffer.contents);
  for (const args of [["SELECT", "2"], ...commands]) assertEquals(parser.next(), args);
  assertEquals(parser.pendingBytes, 0);
});
