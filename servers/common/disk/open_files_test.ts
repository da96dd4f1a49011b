import { assertEquals } from "@std/assert";
import { OpenFiles } from "./open_files.ts";

Deno.test("`OpenFiles` closes the least recently used file, and each file once", () => {
  const closed: string[] = [];
  const files = new OpenFiles<string, { close(): void }>(2);
  for (const key of "abacad") files.get(key) ?? files.add(key, { close: () => closed.push(key) });
  assertEquals(closed, ["b", "c"]);
  files.closeAll((key) => key === "d");
  files.close("d");
  files.closeAll();
  assertEquals(closed, ["b", "c", "d", "a"]);
});
