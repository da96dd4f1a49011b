import { assertEquals, assertThrows } from "@std/assert";
import { toByteString } from "./_bytes.ts";
import { temporaryDirectory, writeFile } from "./_files.ts";
import { GitError } from "./errors.ts";
import { fetchRemote } from "./exchange.ts";
import { readBlob } from "./objects/object_store.ts";
import { checkout, commit, merge, stage } from "./porcelain.ts";
import { Repository } from "./repository.ts";
import { fixEnvironment } from "../_internal/testing/environment.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";

fixEnvironment();

const author = "A <a@example.com> 1 +0000";

function save(repository: Repository, message: string): string {
  return commit(repository, { message, author, allowEmpty: true });
}

ifAllowed.test("`merge()` refuses unrelated histories", () => {
  using root = temporaryDirectory(), repository = Repository.init(root.path, { fsync: false });
  const first = save(repository, "first");
  repository.refs.setSymbolic("HEAD", "refs/heads/other");
  const head = save(repository, "other");
  assertEquals(
    assertThrows(() => merge(repository, first, { author }), GitError, "unrelated").code,
    "conflict",
  );
  assertEquals(repository.head(), head);
});

ifAllowed.test("`commit()` does not overwrite a commit that came meanwhile", () => {
  using root = temporaryDirectory(), repository = Repository.init(root.path, { fsync: false });
  save(repository, "first");
  let theirs = "";
  // The message is read after `HEAD` is.
  const racing = {
    author,
    allowEmpty: true,
    get message() {
      return theirs ||= save(repository, "theirs");
    },
  };
  assertEquals(assertThrows(() => commit(repository, racing), GitError).code, "conflict");
  assertEquals(repository.head(), theirs);
});

ifAllowed.test("`fetchRemote()` only fast-forwards without a plus, and `checkout()` finds its branches", async () => {
  using root = temporaryDirectory(),
    source = Repository.init(`${root.path}/a`, { fsync: false, initialBranch: "side" });
  const first = save(source, "first"), id = save(source, "second");
  using copy = Repository.init(`${root.path}/b`, {
    fsync: false,
    overrides: [["remote.origin.url", `${root.path}/a`], [
      "remote.origin.fetch",
      "refs/heads/*:refs/remotes/origin/*",
    ]],
  });
  assertEquals(await fetchRemote(copy), [{ name: "refs/remotes/origin/side", id }]);
  source.refs.update({ name: "HEAD", newId: first });
  save(source, "rewritten");
  assertEquals(await fetchRemote(copy), []);
  checkout(copy, "side");
  assertEquals([copy.headBranch(), copy.head()], ["refs/heads/side", id]);
});

ifAllowed.test("`stage()` puts many files into one pack", () => {
  using root = temporaryDirectory(), repository = Repository.init(root.path);
  for (let i = 0; i < 150; i++) writeFile(`${root.path}/${i}`, `${i}`);
  assertEquals(stage(repository, ["."]).length, 150);
  assertEquals([repository.objects.packs().length, [...repository.objects.looseIds()]], [1, []]);
  assertEquals(
    toByteString(readBlob(repository.objects, repository.readIndex().get("77")!.id)),
    "77",
  );
});

ifAllowed.test("`fetchRemote()` moves the current branch if told to, and skips a ref that is missing", async () => {
  using root = temporaryDirectory();
  const options = { fsync: false, initialBranch: "main" };
  using source = Repository.init(`${root.path}/a`, options);
  using copy = Repository.init(`${root.path}/b`, {
    ...options,
    overrides: [
      ["remote.origin.url", `${root.path}/a`],
      ["remote.origin.fetch", "refs/heads/main:refs/heads/main"],
      ["remote.origin.fetch", "refs/heads/gone:refs/heads/gone"],
    ],
  });
  for (const message of ["first", "second"]) {
    const id = save(source, message);
    assertEquals(await fetchRemote(copy), [{ name: "refs/heads/main", id }]);
  }
});
