// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { linePrinter, tableText } from "./_cli_output.ts";

Deno.test("linePrinter() prints lines and notices in their order", async () => {
  const printed: string[] = [];
  const context = {
    write: (text: string) => Promise.resolve(void printed.push(text)),
    error: (line: string) => printed.push(`error: ${line}`),
    env: () => undefined,
    isTerminal: false,
    signal: new AbortController().signal,
  };
  await linePrinter(context, "raw", false)([
    { type: "line", line: "a" },
    { type: "live" },
    { type: "line", line: "b" },
    { type: "missed", lines: 2 },
    { type: "warning", message: "a chunk is damaged" },
  ]);
  assertEquals(printed, [
    "a\nb\n",
    "error: Missed 2 lines: the output was read too slowly.",
    "error: Warning: a chunk is damaged",
  ]);
});

Deno.test("tableText() prints nothing for no rows", () => {
  assertEquals([tableText([]), tableText([["a"]])], ["", "a\n"]);
});
