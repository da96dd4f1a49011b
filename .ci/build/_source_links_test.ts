import { assertEquals } from "@std/assert";
import { removeSourceLinks } from "./_source_links.ts";

Deno.test("A page of the package keeps its links, except those to source files", () => {
  const others = "[kv](kv.md#count), [std](https://example.com/mod.ts)";
  assertEquals(
    removeSourceLinks(`${others}, [the\n\`limits\`](../../rpc/limits.ts)`),
    `${others}, the\n\`limits\``,
  );
});
