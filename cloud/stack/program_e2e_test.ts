import { assertEquals } from "@std/assert";
import { dirname } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { denoArguments, shellWord } from "./program.ts";

// Ignored on Windows, which has no `sh`.
ifAllowed.test("`denoArguments()` and `shellWord()` give a command that works in another folder", {
  ignore: Deno.build.os === "windows",
}, async () => {
  const cwd = await Deno.makeTempDir();
  await Deno.writeTextFile(`${cwd}/Ada's file.json`, '{"a": "found"}');
  const words = [
    "deno",
    ...denoArguments("parser"),
    "json",
    "query",
    "--raw",
    "$.a",
    "Ada's file.json",
  ];
  const { stdout } = await new Deno.Command("/bin/sh", {
    args: ["-c", words.map(shellWord).join(" ")],
    env: { PATH: dirname(Deno.execPath()) },
    cwd,
  }).output();
  assertEquals(new TextDecoder().decode(stdout), "found\n");
  await Deno.remove(cwd, { recursive: true });
});
