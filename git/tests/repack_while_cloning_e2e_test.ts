// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { randomBytes } from "node:crypto";
import { concatBytes, toByteString } from "../_bytes.ts";
import { Repository } from "../repository.ts";
import { createGitHost } from "../transport/host.ts";
import { testWithGit } from "./_test_workshop.ts";

for (const program of ["Git", "us"]) {
  testWithGit(`a clone survives a repack by ${program}`, async ({ root, sh, ours }) => {
    // Packed and loose files alternate, and each fills a chunk of the response.
    for (const names of ["bdfh", "cegi"]) {
      await sh("git -C up repack -dq");
      for (const name of names) Deno.writeFileSync(`${root}/up/${name}`, randomBytes(300_000));
      await sh("cd up; git add .; git commit -qm more");
    }
    const tip = await sh("git -C up rev-parse main");
    const response = await createGitHost({ root })(
      new Request("http://localhost/up/git-upload-pack", {
        method: "POST",
        headers: { "content-type": "application/x-git-upload-pack-request" },
        body: `0032want ${tip}\n00000009done\n`,
      }),
    );

    const chunks = [];
    let isRepacked = false;
    for await (const chunk of response.body) {
      chunks.push(chunk);
      if (isRepacked || !toByteString(chunk).includes("PACK")) continue;
      await (program === "Git" ? sh("git -C up gc -q") : ours("-C up gc"));
      isRepacked = true;
    }
    assert(isRepacked);

    Deno.writeFileSync(`${root}/sent`, concatBytes(chunks).subarray("0008NAK\n".length));
    await sh(`git init -q copy; cd copy; git index-pack --stdin < ../sent; git fsck ${tip}`);
  });
}

testWithGit("an object is read after the pack that listed it has gone", async ({ root, sh }) => {
  const id = await sh("cd up; git repack -adq; git rev-parse main");
  using repository = Repository.open(`${root}/up`);
  assertEquals(repository.objects.packs()[0].index.count, 6);

  await sh("cd up; save a three; git repack -adq");
  assertEquals(repository.objects.read(id).type, "commit");
});
