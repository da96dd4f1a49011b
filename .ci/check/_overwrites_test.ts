import { assertEquals } from "@std/assert";
import { ROOT } from "../_project.ts";
import { ALLOWED, findOverwrites, overwritesIn } from "./_overwrites.ts";

Deno.test("`findOverwrites()` finds each way around the gate", () => {
  const lines = [
    "removeFile(repo.worktreePath(path));",
    "removeTree(\n  full,\n);",
    "writeFile(full, text);",
    "writeFileAtomically(full, text);",
    "movePath(`${gitDir}/draft`, full);",
    "Deno.removeSync(nativePath(full));",
    "await Deno.rename(from, to);",
    "Deno.openSync(full, { write: true, truncate: true });",
    "onRawName(full, 'rm \"$p\"');",
    'import { removeFile as drop } from "../_files.ts";',
    'import { rmSync } from "node:fs";',
  ];
  for (const file of ["git/verbs/restore.ts", "git/commands/clean.ts", "git/methods/a.ts"]) {
    for (const line of lines) assertEquals(findOverwrites(file, line).length, 1, line);
  }
});

Deno.test("`findOverwrites()` passes over the Git directory, new files, comments and tests", () => {
  const lines = [
    'removeFile(context.gitPath("MERGE_RR"));',
    "writeFile(`${repo.paths.gitDir}/AUTO_MERGE`, text);",
    "writeFile(full, text, { createNew: true });",
    "Deno.openSync(full);",
    "// removeFile(full)",
  ];
  assertEquals(findOverwrites("git/verbs/restore.ts", lines.join("\n")), []);
  assertEquals(findOverwrites("git/a_test.ts", "removeFile(full);"), []);
});

Deno.test("each listed overwrite is in its file, and no other", () => {
  for (const [path, allowed] of Object.entries(ALLOWED)) {
    const found = overwritesIn(Deno.readTextFileSync(`${ROOT}/git/${path}`));
    assertEquals(
      new Set(found.map(({ argument }) => argument)),
      new Set(Object.keys(allowed)),
      path,
    );
  }
});
