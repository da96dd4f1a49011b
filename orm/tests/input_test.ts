import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { PassThrough } from "node:stream";
import type { ReadStream } from "node:tty";
import { inputLines } from "../shell/input_lines.ts";
import { TypeAhead } from "../shell/type_ahead.ts";

/** Each character of the chunks is a byte. */
async function read(chunks: string[], encoding?: "latin1"): Promise<string[]> {
  async function* input() {
    yield* chunks.map((chunk) => Buffer.from(chunk, "latin1"));
  }
  const decode = (lines: Uint8Array) => encoding && Buffer.from(lines).toString(encoding);
  return (await Array.fromAsync(inputLines(input(), decode))).map((pair) => pair.join("|"));
}

Deno.test("`inputLines()` gives whole lines, and what has arrived after them", async () => {
  assertEquals(await read(["a", "b\nc\nd", "e"]), ["ab\nc\n|d", "de|"]);
  assertEquals(await read(["\xef\xbb\xbfa\xc3", "\xa9\nb\n", "\xef\xbb\xbf"]), [
    "aé\nb\n|",
    "\ufeff|",
  ]);
  assertEquals(await read(["client_encoding\nb\n"]), ["client_encoding\nb\n|"]);
});

Deno.test("`inputLines()` goes line by line where the encoding may change", async () => {
  assertEquals(await read(["client_encoding\n\xc3\xa9\n"], "latin1"), [
    "client_encoding\n|é\n",
    "Ã©\n|",
  ]);
  assertEquals(await read(["\xe9\nb\n\xe8"], "latin1"), ["é\n|b\n\ufffd", "b\n|\ufffd", "è|"]);
  await assertRejects(() => read(["a\n\nb\n", "c\n\xe9\n"]), Error, "Line 5 of the input");
});

Deno.test("`inputLines()` refuses UTF-16", async () => {
  await assertRejects(() => read(["\xff\xfea\0\n\0"]), Error, "Line 1 of the input is not UTF-8");
});

Deno.test("`TypeAhead` holds input while a statement runs, and Ctrl-C drops it", () => {
  const terminal = new PassThrough();
  const seen: string[] = [];
  using input = new TypeAhead(terminal as unknown as ReadStream, () => seen.push("interrupt"));
  input.on("data", (text: string) => {
    seen.push(text);
    if (text.endsWith("\n")) input.hold();
  });
  terminal.emit("data", "a\r\nb\nc");
  terminal.emit("data", "d");
  assertEquals([seen, input.waiting], [["a\r\n"], "b\ncd"]);
  input.release();
  terminal.emit("data", "\x03");
  input.release();
  terminal.emit("data", "\x03");
  assertEquals(seen, ["a\r\n", "b\n", "interrupt", "\x03"]);
});
