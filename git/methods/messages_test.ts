// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { save, scene } from "./_test_repositories.ts";

ifAllowed.test("`Git.tag()` keeps lines that begin with #", async () => {
  using place = await scene();
  const message = "# Release\n\n#12 is fixed\n";
  await place.git.tag("v2", { message });
  assertEquals(await place.git.run(["tag", "-l", "--format=%(contents)", "v2"]), `${message}\n`);
});

ifAllowed.test("`Git.continue()` keeps a merge's subject that begins with #", async () => {
  using place = await scene();
  const { git } = place;
  await git.merge("rival", { message: "#12 Merge" });
  await git.restore(["a"], { source: "rival" });
  await git.stage(["a"]);
  await git.continue();

  const [{ message, parents }] = await git.log();
  assertEquals([message, parents.length], ["#12 Merge\n", 2]);
});

ifAllowed.test("the sign-off of a copied commit follows a last line that begins with #", async () => {
  using place = await scene();
  const { git } = place;
  const id = await save(git, "d", "Fix\n\n#12");
  const mail = await git.run(["format-patch", "--stdout", "-1"]);
  const signed = /\n\n#12\n\nSigned-off-by: /;
  assertMatch(await git.run(["format-patch", "--stdout", "-s", "-1"]), signed);

  for (const args of [["am"], ["cherry-pick", id], ["rebase", "v1", id]]) {
    await git.checkout("v1");
    await git.run([...args, "--signoff"], mail);
    assertMatch((await git.log())[0].message, signed);
  }
});
