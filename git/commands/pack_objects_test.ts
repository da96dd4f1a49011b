import { assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { temporaryDirectory } from "../_files.ts";
import { ourGitHere } from "../tests/_test_support.ts";

ifAllowed.test("`pack-objects` reuses no stored delta or object when it is told not to", async () => {
  using directory = temporaryDirectory();
  const git = async (...args: string[]): Promise<string> => {
    const { code, err } = await ourGitHere(directory.path, ...args);
    assertEquals(code, 0, err);
    return err;
  };

  await git("init");
  const lines = Array.from({ length: 200 }, (_, i) => `line ${i}\n`).join("");
  for (const ending of ["first\n", "second\n"]) {
    await Deno.writeTextFile(`${directory.path}/file`, lines + ending);
    await git("add", "file");
    await git("commit", "-m", ending);
  }
  await git("repack", "-a", "-d");

  const pack = (...options: string[]) =>
    git("pack-objects", "--all", "--progress", ...options, "out");
  assertMatch(await pack(), /reused 6 \(delta [1-9]\)/);
  assertMatch(await pack("--no-reuse-delta"), /reused [1-9] \(delta 0\)/);
  assertMatch(await pack("--no-reuse-object"), /reused 0 \(delta 0\)/);
});
