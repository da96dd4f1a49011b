// Needs Deno: it tests Deno's permissions.
/** With one path or variable denied, a call gives the unrestricted result or names the flag. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { Git } from "../../git/mod.ts";
import { ROOT } from "../_project.ts";
import { contractFiles, importMapOf, LAZY_FLAG } from "../test/store_programs.ts";
import { type Program, Rounds } from "./_rounds.ts";
import { GIT_CALLS } from "./git_calls.ts";

const ignore = Deno.build.os === "windows";

async function checkSeeds(program: Program, shortForm: number): Promise<void> {
  using rounds = await Rounds.start(program);
  for (const seed of drawSeeds(shortForm)) {
    assertEquals(await rounds.findFaults(rounds.draw(seed)), [], `seed ${seed}`);
  }
}

Deno.test("each method of `Git` has a call", () => {
  const methods = [Git, Git.prototype].flatMap((owner) =>
    Object.getOwnPropertyNames(owner).filter((name) =>
      name !== "constructor" && typeof Reflect.get(owner, name) === "function"
    )
  );
  assertEquals(methods.filter((name) => !(name in GIT_CALLS)), []);
});

Deno.test("`Git` names the permission that changes a result (seeded)", { ignore }, async () => {
  using home = temporaryFolder();
  const settings = "[user]\nname = Ada\nemail = ada@example.com\n[pull]\nrebase = false\n";
  Deno.writeTextFileSync(join(home.path, ".gitconfig"), settings);
  const env = {
    HOME: home.path,
    GIT_AUTHOR_NAME: "Grace",
    GIT_AUTHOR_DATE: "1700000000 +0000",
    GIT_COMMITTER_DATE: "1700000000 +0000",
  };
  await checkSeeds({ url: import.meta.resolve("./_git.ts"), denoFlags: STD_FLAGS, env }, 3);
});

Deno.test(
  "each store names the permission that changes a result (seeded)",
  { ignore },
  async () => {
    using folder = temporaryFolder();
    const map = join(folder.path, "imports.json");
    Deno.writeTextFileSync(map, importMapOf(ROOT));
    await checkSeeds({
      url: import.meta.resolve("./_stores.ts"),
      denoFlags: [LAZY_FLAG, `--import-map=${map}`],
      args: contractFiles(ROOT, false),
    }, 2);
  },
);
