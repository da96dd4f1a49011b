import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { memoryFolder } from "../_test_stubs.ts";
import { type Position, readOutput } from "./_output.ts";

const START: Position = { run: 1, file: 0, offset: 0, rest: "", timeMs: 0 };

ifAllowed.test("`readOutput()` gives the same lines wherever writes and files end", () => {
  const bytes = Buffer.from("one\r\n\n😀 two\nlast");
  for (let step = 1; step <= bytes.length; step++) {
    using folder = memoryFolder();
    const lines: string[] = [];
    for (let at = 0, position = START; at < bytes.length; at += step) {
      Deno.writeFileSync(
        `${folder.path}/${Math.floor(at / step / 2)}`,
        bytes.subarray(at, at + step),
        { append: true },
      );
      const batch = readOutput(
        { folder: folder.path, prefix: "" },
        position,
        1_000,
        at + step >= bytes.length,
      );
      lines.push(...batch.lines.map(({ line }) => line));
      position = batch.position;
    }
    assertEquals(lines, ["one", "", "😀 two", "last"], `step ${step}`);
  }
});

ifAllowed.test("`readOutput()` splits long lines, keeps the end of a flood, and counts what is gone", () => {
  using folder = memoryFolder();
  const files = { folder: folder.path, prefix: "" };
  Deno.writeTextFileSync(`${folder.path}/2`, `${"€".repeat(6_000)}\n`);
  Deno.writeTextFileSync(`${folder.path}/3`, "aaa\nb\n");
  const whole = readOutput(files, { ...START, file: 2 }, 1e6, false);
  assertEquals(whole.lines.map(({ line }) => line), [
    "€".repeat(5_461),
    "€".repeat(539),
    "aaa",
    "b",
  ]);
  const { lines, droppedBytes, missedFiles } = readOutput(files, START, 4, false);
  assertEquals([lines.map(({ line }) => line), droppedBytes, missedFiles], [["b"], 18_005, 2]);
});

ifAllowed.test("`readOutput()` reads a backlog in steps, and skips whole records of a flood", () => {
  using folder = memoryFolder();
  // Each record is a time of one byte and a line of 99.
  const decode = (bytes: Uint8Array): [{ timeMs: number; bytes: Uint8Array }[], number] => [
    Array.from({ length: Math.floor(bytes.length / 100) }, (_, index) => (
      { timeMs: bytes[100 * index]!, bytes: bytes.subarray(100 * index + 1, 100 * index + 100) }
    )),
    0,
  ];
  Deno.writeTextFileSync(`${folder.path}/log.0`, `\x07${"a".repeat(98)}\n`.repeat(400));
  Deno.writeTextFileSync(`${folder.path}/log.1`, `\x09${"b".repeat(98)}\n`.repeat(3));
  const read = (from: Position, allowanceBytes: number) => {
    const { lines, position, hasMore, droppedBytes } = readOutput(
      { folder: folder.path, prefix: "log.", decode },
      from,
      allowanceBytes,
      true,
    );
    return {
      position,
      summary: [
        lines.length,
        position.file,
        position.offset,
        position.timeMs,
        hasMore,
        droppedBytes,
      ],
    };
  };
  const first = read(START, 1e6);
  assertEquals(first.summary, [331, 0, 33_100, 7, true, 0]);
  assertEquals(read(first.position, 1e6).summary, [72, 1, 300, 9, false, 0]);
  // The record in which the gap ends is dropped too.
  assertEquals(read(START, 550).summary, [5, 1, 300, 9, false, 398 * 99]);
  assertEquals(read(START, 150).summary, [1, 1, 300, 9, false, 40_000 + 2 * 99]);
});
