// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { Git } from "../git.ts";
import { env } from "../methods/_test_repositories.ts";
import { testWithGit } from "./_test_workshop.ts";

for (const shared of ["group", "0660"]) {
  testWithGit(`writes obey core.sharedRepository=${shared}`, async ({ root, sh, ours }) => {
    await sh(`for name in ours twin; do
      git init -q --bare --template= -b main --shared=${shared} $name
      git -C $name config core.logAllRefUpdates true; done`);
    const modes = (name) => sh(`find ${name} -exec ls -ld {} + | cut -c1-10 | sort -u`);

    for (
      const line of [
        "-C up push ../NAME main~:refs/heads/feature/a",
        "-C NAME fetch --keep --no-write-fetch-head ../up main:main",
        "-C NAME read-tree main",
        "-C NAME gc",
        "-C NAME commit-graph write",
      ]
    ) {
      await sh(`git ${line.replace("NAME", "twin")}`);
      await ours(line.replace("NAME", "ours"));
      assertEquals(await modes("ours"), await modes("twin"), line);
    }

    const git = await Git.open(`${root}/ours`, { env });
    await git.commitFiles("Edit", { "d/b": "text" });
    assertEquals(await modes("ours"), await modes("twin"));
  });
}

testWithGit("stored passwords stay private in a shared repository", async ({ root, sh }) => {
  await sh("git -C up config core.sharedRepository all");
  const git = await Git.open(`${root}/up`, { env });
  const login = "protocol=https\nhost=a.invalid\nusername=ada\npassword=pw\n";
  await git.run(["credential-store", `--file=${root}/up/.git/logins`, "store"], login);

  assertEquals(await sh("ls -l up/.git/logins | cut -c1-10"), "-rw-------");
});

testWithGit("a clone obeys a global core.sharedRepository", async ({ root, sh }) => {
  await sh(`git config -f global core.sharedRepository group
    GIT_CONFIG_GLOBAL=${root}/global git clone -q --bare up twin`);
  await Git.clone(`${root}/up`, `${root}/ours`, {
    bare: true,
    env: { ...env, GIT_CONFIG_GLOBAL: `${root}/global` },
  });

  const state = (name) =>
    sh(`cd ${name}; ls -ld . config refs refs/* | cut -c1-10; grep -iE 'shared|deny' config`);
  assertEquals(await state("ours"), await state("twin"));
});
