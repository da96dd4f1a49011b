import { assertEquals, assertThrows } from "@std/assert";
import { readYaml } from "./read.ts";

Deno.test("`readYaml()` gives typed values, or keeps their text", () => {
  const text = "\ufeffport: 80\r\nversion: 1.10\r\nday: 2024-01-02\r\nnone:\r\n---\r\n";

  assertEquals(readYaml(text), { port: 80, version: 1.1, day: "2024-01-02", none: null });
  assertEquals(readYaml(text, { keepsText: true }), {
    port: "80",
    version: "1.10",
    day: "2024-01-02",
    none: null,
  });
  assertEquals(readYaml("[089, 0o17, 017]"), ["089", "0o17", 15]);
  assertEquals(readYaml("[.inf, -.Inf, '.inf']"), [Infinity, -Infinity, ".inf"]);
  assertEquals(readYaml("# nothing\n"), null);
});

Deno.test("`readYaml()` names the line of a second document and of an unknown tag", () => {
  assertThrows(() => readYaml("a: 1\n---\nb: 2"), SyntaxError, "line 3: a second document");
  assertThrows(() => readYaml("a: 1\npassword: !secret"), SyntaxError, "line 2: a value that");
});
