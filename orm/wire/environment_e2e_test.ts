// @ts-nocheck: tests need no type annotations
// Needs Deno: it tests permissions.
/** The permissions that `environmentOptions()` needs. */
import { assertEquals, assertRejects } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { run } from "../testdata/run.ts";

ifAllowed.test("`environmentOptions()` reads all of libpq's variables, or fails", async () => {
  using folder = temporaryFolder();
  const program = `${folder.path}/main.js`;
  Deno.writeTextFileSync(
    program,
    `import { environmentOptions } from "${import.meta.resolve("./environment.ts")}";
    const { user, shuffleHosts } = environmentOptions();
    console.log(user, String(shuffleHosts));`,
  );
  const env = { PGUSER: "ada", PGLOADBALANCEHOSTS: "random" };
  const runWith = (...flags) =>
    run(
      Deno.execPath(),
      ["run", "--no-prompt", "--allow-env=PG*", ...flags, ...STD_FLAGS, program],
      { env },
    );

  assertEquals(await runWith(), "ada true\n");
  await assertRejects(() => runWith("--deny-env=PGLOADBALANCEHOSTS"), Error, "NotCapable");
});
