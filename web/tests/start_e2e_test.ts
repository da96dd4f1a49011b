import { assertEquals } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

ifAllowed.test("`App` answers a request without loading `process` or `Buffer` (Deno)", async () => {
  // Deno loads each when it is first read, which takes as long as importing half of `App`.
  const program = `const used = new Set();
    for (const name of ["process", "Buffer"]) {
      Object.defineProperty(globalThis, name, { get: () => void used.add(name) });
    }
    const { App } = await import("${import.meta.resolve("../app.ts")}");
    const app = new App().get("/users/:id", (c) => c.text("Ada"));
    const response = await app.fetch(new Request("http://127.0.0.1/users/1"));
    console.log(JSON.stringify({ text: await response.text(), used: [...used] }));`;
  assertEquals(JSON.parse(await runWithHeap(512, program)), { text: "Ada", used: [] });
});
