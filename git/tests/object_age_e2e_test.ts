// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { testWithGit } from "./_test_workshop.ts";

for (const [kind, pack] of [["loose", ":"], ["packed", "git repack -adq"]]) {
  testWithGit(`storing a ${kind} object again renews its age`, async ({ sh, ours }) => {
    const id = await sh(`cd up; echo work > k; git add k; ${pack}; git reset -q
      find .git/objects -type f -exec touch -t 202001010000 {} +; git hash-object k`);
    await ours("-C up add k");

    assertEquals(await sh(`cd up; git reset -q --hard; git gc -q; git show ${id}`), "work");
  });
}
