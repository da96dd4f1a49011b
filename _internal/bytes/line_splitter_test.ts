import { assertEquals } from "@std/assert";
import { LineSplitter } from "./line_splitter.ts";

Deno.test("`LineSplitter` gives the same lines for chunks of any size in a reused buffer", () => {
  const input = new TextEncoder().encode("one\n\ntwö\r\nthree");
  const text = (line: Uint8Array) => new TextDecoder().decode(line);
  for (let size = 1; size <= input.length; size++) {
    const splitter = new LineSplitter();
    const lines: string[] = [];
    for (let at = 0; at < input.length; at += size) {
      const chunk = input.slice(at, at + size);
      lines.push(...splitter.push(chunk).map(text));
      chunk.fill(0);
    }
    assertEquals(splitter.restBytes, 5);
    assertEquals([...lines, text(splitter.takeRest())], ["one", "", "twö\r", "three"]);
  }
});
