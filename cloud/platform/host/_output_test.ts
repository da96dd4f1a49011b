import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { type Position, readOutput } from "./_output.ts";

const START: Position = { run: 1, file: 0, offset: 0, rest: "", timeMs: 0 };

Deno.test("`readOutput()` gives the same lines wherever writes and files end", () => {
  const bytes = Buffer.from("one\r\n\n😀 two\nlast");
  for (let step = 1; step <= bytes.length; step++) {
    using folder = temporaryFolder();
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

Deno.test("`readOutput()` splits long lines, keeps the end of a flood, and counts what is gone", () => {
  using folder = temporaryFolder();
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
