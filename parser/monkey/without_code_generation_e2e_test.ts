import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

ifAllowed.test("A hot function stays in the VM where code generation is forbidden (Deno)", async () => {
  const code = `import { Monkey } from "${import.meta.resolve("./monkey.ts")}";
    const hot = 'let text = fn(n) { if (n == 0) { "" } else { text(n - 1) + "a" } }; len(text(2000))';
    console.log(String(new Monkey().run(hot)));`;
  const importMap = import.meta.resolve("@std/path").startsWith("file:")
    ? [`--import-map=${import.meta.resolve("../../import_map.json")}`]
    : [];
  const args = ["eval", ...importMap, "--v8-flags=--disallow-code-generation-from-strings", code];
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  assertEquals(new TextDecoder().decode(stdout), "2000\n", new TextDecoder().decode(stderr));
});
