// @ts-nocheck: tests need no type annotations
import { assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { runProject } from "./_test_project.ts";

const ignore = Deno.build.os === "windows";

ifAllowed.test("--isolate file fails a command that starts no runner", { ignore }, async () => {
  const options = "--parallel=2 --isolate file redis";
  const { code, output } = await runProject({ options, script: "true", files: {} });
  assertEquals(code, 1, output);
  assertStringIncludes(output, "Cannot give each test file its own forks under this command.");
});
