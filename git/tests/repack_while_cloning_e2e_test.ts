// @ts-nocheck: tests need no type annotations
import { concat } from "@std/bytes";
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { toByteString } from "../_bytes.ts";
import { packChunks } from "../objects/pack_writer.ts";
import { Repository } from "../repository.ts";
import { createGitHost } from "../transport/host.ts";
import * as api from "../mod.ts";
import { faultsAtEachMoment } from "./_test_disturbances.ts";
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

    Deno.writeFileSync(`${root}/sent`, concat(chunks).subarray("0008NAK\n".length));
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

/** Has Git replace all packs, and then makes a store notice it. */
async function replacePacks(sh, objects) {
  await sh("cd up; save a $(git rev-parse HEAD); git repack -adq");
  assert(objects.refresh());
}

/** Commits and packs files of random bytes, and returns the id of each. */
async function packFiles({ root, sh }, names, sizeBytes) {
  for (const name of names) Deno.writeFileSync(`${root}/up/${name}`, randomBytes(sizeBytes));
  await sh("cd up; git add .; git commit -qm more; git repack -adq");
  return (await sh(`cd up; git hash-object ${names.join(" ")}`)).split("\n");
}

testWithGit("a pack is finished after the pack that it copies has gone", async (workshop) => {
  const ids = await packFiles(workshop, ["b", "c", "d"], 100_000);
  using repository = Repository.open(`${workshop.root}/up`);
  const write = () => packChunks(repository.objects, ids.map((id) => ({ id })));
  const expected = concat([...write()]);

  const chunks = write();
  let first;
  do first = chunks.next().value; while (first.length === 0);
  await replacePacks(workshop.sh, repository.objects);
  assertEquals(concat([first, ...chunks]), expected);
});

for (const [moment, hasBegun] of [["before its first piece", false], ["halfway", true]]) {
  testWithGit(`the stream of an object survives a repack ${moment}`, async (workshop) => {
    const [id] = await packFiles(workshop, ["b"], 3_000_000);
    using repository = Repository.open(`${workshop.root}/up`);
    const pieces = repository.objects.openStream(id).pieces[Symbol.asyncIterator]();
    const read = hasBegun ? [(await pieces.next()).value.slice()] : [];

    await replacePacks(workshop.sh, repository.objects);
    for await (const piece of pieces) read.push(piece.slice());
    assert(Buffer.from(concat(read)).equals(Deno.readFileSync(`${workshop.root}/up/b`)));
  });
}

testWithGit("the listing of all ids survives a repack", async ({ root, sh }) => {
  await sh("git -C up repack -adq");
  using repository = Repository.open(`${root}/up`);
  const ids = repository.objects.ids();
  const first = ids.next().value;

  await replacePacks(sh, repository.objects);
  assertEquals(new Set([first, ...ids]).size, 6);
});

testWithGit("a loose object is located after it has been packed", async ({ root, sh }) => {
  const id = await sh("git -C up rev-parse main");
  using repository = Repository.open(`${root}/up`);
  assertEquals(repository.objects.locate(id).pack, undefined);

  await sh("git -C up repack -adq");
  assertEquals(repository.objects.locate(id)?.offset, 12);
});

for (const name of ["push onto a known commit", "clone of a folder", "commit-graph"]) {
  testWithGit(`${name} gives Git's result with a repack at any of 12 moments`, async () => {
    assertEquals(await faultsAtEachMoment(api, name, 12), []);
  });
}
