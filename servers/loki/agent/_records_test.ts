import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { type CutOptions, cutRecords } from "./_records.ts";

/** Returns the records with their marks, and after them the number of bytes that they took. */
function cut(text: string | Buffer, options: Partial<CutOptions> = {}, tail = "", head = "") {
  const records: string[] = [], position = { offset: tail.length, head, tail };
  const count = cutRecords(
    typeof text === "string" ? Buffer.from(text, "latin1") : text,
    { maxLineBytes: 16, multiline: undefined, flush: "nothing", nowMs: 0, position, ...options },
    (text, mark) => records.push(mark ? `${text} <${mark}>` : text),
  );
  return [...records, count];
}

Deno.test("cutRecords() leaves out a byte order mark only at the start of a file", () => {
  assertEquals(cut("\xef\xbb\xbfa\n"), ["a", 5]);
  assertEquals(cut("\xef\xbb\xbfa\n", {}, "\n"), ["\ufeffa", 5]);
  assertEquals(cut("\xef\xbb\xbea\n"), ["\ufefea", 5]);
  assertEquals(cut("\xef\xbc\xbfa\n"), ["\uff3fa", 5]);
  assertEquals(cut("\xee\xbb\xbfa\n"), ["\ueeffa", 5]);
});

Deno.test("cutRecords() passes over the line break of a line that was sent without it", () => {
  assertEquals(cut("\na\n", {}, "x"), ["a", 3]);
  assertEquals(cut("\r\na\n", {}, "x"), ["a", 4]);
  assertEquals(cut("\ra\n", {}, "x"), ["\ra", 3]);
  assertEquals(cut("a\n", {}, "x"), ["a", 2]);
  assertEquals(cut("\na\n", {}, "\n"), ["", "a", 3]);
  assertEquals(cut("\na\n"), ["", "a", 3]);
  assertEquals(cut("a\r\n\r\nb"), ["a", "", 5]);
  assertEquals(cut("a\nb\r", { flush: "all" }), ["a", "b <no_newline>", 4]);
});

Deno.test("cutRecords() splits between characters, and counts escapes and wide text as sent", () => {
  const x = (count: number) => "x".repeat(count), escape = "\\xff";
  assertEquals(cut(`${x(16)}\n${x(17)}`), [x(16), `${x(16)} <split>`, 33]);
  assertEquals(cut(Buffer.from(`${x(13)}😀\n`)), [`${x(13)} <split>`, "😀", 18]);
  assertEquals(cut(`${"\xff".repeat(5)}\n`), [`${escape.repeat(4)} <split>`, escape, 6]);
  const legacy = cut(`${"\xe9".repeat(9)}\n`, { encoding: "iso-8859-2" });
  assertEquals(legacy, ["éééé <split>", "ééééé", 10]);
});

Deno.test("cutRecords() finds the line breaks of UTF-16 only between characters", () => {
  const wide = { encoding: "utf-16le" }, bytes = Buffer.from("\u0a41\u0100\r\n\u010d\n", "utf16le");
  const expected = ["\u0a41\u0100", "\u010d", 12];
  assertEquals(cut(bytes, wide), expected);
  assertEquals(cut(Buffer.from(bytes).swap16(), wide, "", "\xfe\xff"), expected);
  assertEquals(cut("\r\0\n\0a\0\n\0", wide, "x\0"), ["a", 8]);
  assertEquals(cut("\0\n\0a\0\n\0", wide, "x"), ["", "a", 7]);
  assertEquals(cut("a\n", { encoding: "iso-8859-2" }, "", "\xfe\xff"), ["a", 2]);
});
