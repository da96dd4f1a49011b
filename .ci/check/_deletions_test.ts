import { assertEquals } from "@std/assert";
import { ROOT } from "../_project.ts";
import { ALLOWED, deletionsIn, findDeletions } from "./_deletions.ts";

Deno.test("`findDeletions()` finds a deletion on each way to a server's data", () => {
  const files = ["compose/up", "commands/start_command", "docker/_volumes", "console/a", "host/a"];
  const lines = [
    "rmSync(place, { recursive: true });",
    "fs.rmSync(\n  place,\n);",
    "await Deno.remove(place);",
    "Deno.removeSync(place);",
    "await rm(place);",
    "removeTree(place);",
    "deleteExempt(place);",
    "purge(piece);",
    'import { rmSync as clear } from "node:fs";',
    'discard(data, "named", say, { id, purges: "all" });',
    "newCommand(project, true);",
    "reset({ ...invocation, hasPurgeFlag: true });",
  ];
  for (const file of files) {
    for (const line of lines) assertEquals(findDeletions(`cloud/${file}.ts`, line).length, 1, line);
  }
});

Deno.test("`findDeletions()` passes over listed calls, comments, tests and test runs", () => {
  assertEquals(findDeletions("cloud/compose/up.ts", "rmSync(scratch);\n// rmSync(place)"), []);
  assertEquals(findDeletions("cloud/compose/up_test.ts", "rmSync(place);"), []);
  assertEquals(findDeletions("cloud/testing/a.ts", "rmSync(place);"), []);
});

Deno.test("each listed deletion is in its file, and no other", () => {
  for (const [path, allowed] of Object.entries(ALLOWED)) {
    const found = deletionsIn(Deno.readTextFileSync(`${ROOT}/cloud/${path}`));
    assertEquals(
      new Set(found.map(({ argument }) => argument)),
      new Set(Object.keys(allowed)),
      path,
    );
  }
});
