import { assertEquals } from "@std/assert";
import { dirname } from "@std/path";
import { shellCommand } from "./program.ts";

// Ignored on Windows, which has no `sh`.
Deno.test("`shellCommand()` works as printed in another folder", {
  ignore: Deno.build.os === "windows",
}, async () => {
  const cwd = await Deno.makeTempDir();
  await Deno.writeTextFile(`${cwd}/Ada's file.json`, '{"a": "found"}');
  const { stdout } = await new Deno.Command("/bin/sh", {
    args: ["-c", shellCommand("parser", "json", "query", "--raw", "$.a", "Ada's file.json")],
    env: { PATH: dirname(Deno.execPath()) },
    cwd,
  }).output();
  assertEquals(new TextDecoder().decode(stdout), "found\n");
  await Deno.remove(cwd, { recursive: true });
});
