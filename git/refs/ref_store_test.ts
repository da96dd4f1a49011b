import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { encodeText, fromByteString, fromHex, toByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { SHA1 } from "../objects/hash_algorithm.ts";
import { LockFile } from "../lock_file.ts";
import { mergeBases } from "../merge_base.ts";
import { formatCommit, parseTree } from "../objects/objects.ts";
import { MemoryObjectStore } from "../objects/object_store.ts";
import { FileRefStore } from "./ref_store.ts";

const A = "1".repeat(40), B = "2".repeat(40), ZERO = "0".repeat(40);

function inStore(run: (refs: FileRefStore, root: string) => void): void {
  const root = Deno.makeTempDirSync();
  try {
    Deno.mkdirSync(`${root}/refs/heads`, { recursive: true });
    Deno.writeTextFileSync(`${root}/HEAD`, "ref: refs/heads/main\n");
    const path = encodeText(root);
    run(new FileRefStore(path, path, SHA1, { fsync: false }), root);
  } finally {
    Deno.removeSync(root, { recursive: true });
  }
}

ifAllowed.test("`FileRefStore` changes a ref only from the value it is said to have", () => {
  inStore((refs) => {
    const name = "refs/heads/main";
    const refused = (oldId: string, newId: string): string => {
      const error = assertThrows(() => refs.update({ name, newId, oldId }), GitError);
      assertEquals(error.code, "conflict");
      return error.message;
    };
    assertStringIncludes(refused(A, B), "does not exist");
    refs.update({ name, newId: A, oldId: ZERO });
    assertStringIncludes(refused(ZERO, B), "it exists, but should not");
    assertStringIncludes(refused(B, B), `points to ${A}, not to ${B}`);
    refs.update({ name: "HEAD", newId: B, oldId: A });
    assertEquals([refs.id(name), refs.id("HEAD")], [B, B]);
  });
});

ifAllowed.test("`FileRefStore.transaction()` is all or nothing", () => {
  inStore((refs, root) => {
    refs.update({ name: "refs/heads/a", newId: A });
    assertThrows(() =>
      refs.transaction([
        { name: "refs/heads/a", newId: B },
        { name: "refs/heads/b", newId: B, oldId: A },
      ]), GitError);
    assertEquals([refs.id("refs/heads/a"), refs.id("refs/heads/b")], [A, undefined]);
    assertEquals([...Deno.readDirSync(`${root}/refs/heads`)].map((entry) => entry.name), ["a"]);
  });
});

ifAllowed.test("`FileRefStore` deletes a ref from packed-refs too", () => {
  inStore((refs, root) => {
    refs.update({ name: "refs/heads/a", newId: A });
    refs.update({ name: "refs/heads/b", newId: B });
    refs.pack({ all: true });
    assertEquals([...Deno.readDirSync(`${root}/refs`)].length <= 1, true);
    assertEquals([refs.isPacked("refs/heads/a"), refs.id("refs/heads/a")], [true, A]);
    refs.update({ name: "refs/heads/a", newId: ZERO, oldId: A });
    assertEquals(refs.id("refs/heads/a"), undefined);
    refs.invalidate();
    assertEquals(refs.list().map((ref) => ref.name), ["refs/heads/b"]);
  });
});

ifAllowed.test("`FileRefStore` refuses a ref where a directory of refs is, loose and packed", () => {
  inStore((refs) => {
    refs.update({ name: "refs/heads/a/b", newId: A });
    for (const packed of [false, true]) {
      if (packed) refs.pack({ all: true });
      for (const name of ["refs/heads/a", "refs/heads/a/b/c"]) {
        const error = assertThrows(() => refs.update({ name, newId: A }), GitError);
        assertStringIncludes(error.message, "'refs/heads/a/b' is in the way");
      }
    }
    refs.update({ name: "refs/heads/a/b", newId: ZERO });
    refs.update({ name: "refs/heads/a", newId: A });
    assertEquals(refs.id("refs/heads/a"), A);
  });
});

ifAllowed.test("`LockFile` is held by one, and gives up what it wrote unless committed", () => {
  const root = Deno.makeTempDirSync();
  try {
    const path = encodeText(`${root}/x`);
    Deno.writeTextFileSync(`${root}/x`, "old");
    {
      using lock = LockFile.take(path);
      lock.write("new");
      const error = assertThrows(() => LockFile.take(path), GitError, ".lock' exists");
      assertStringIncludes(error.message, "you can delete it.");
      assertEquals(error.code, "locked");
    }
    assertEquals(Deno.readTextFileSync(`${root}/x`), "old");
    using lock = LockFile.take(path);
    lock.write("new");
    lock.commit(false);
    assertEquals(Deno.readTextFileSync(`${root}/x`), "new");
    assertEquals([...Deno.readDirSync(root)].map((entry) => entry.name), ["x"]);
  } finally {
    Deno.removeSync(root, { recursive: true });
  }
});

Deno.test("`mergeBases()` leaves out what another base reaches, and gives both of a criss-cross", () => {
  const store = new MemoryObjectStore();
  const tree = store.write("tree", new Uint8Array(0));
  let time = 0;
  const commit = (...parents: string[]): string => {
    const who = `A <a> ${++time} +0000`;
    return store.write(
      "commit",
      formatCommit({ tree, parents, author: who, committer: who, extra: [], message: "" }),
    );
  };
  const root = commit();
  const a = commit(root), b = commit(root);
  const left = commit(a, b), right = commit(b, a);
  assertEquals(mergeBases(store, left, [right]).toSorted(), [a, b].toSorted());
  assertEquals(mergeBases(store, a, [b]), [root]);
  assertEquals(mergeBases(store, left, [a]), [a]);
  const late = commit(left), other = commit(left, root);
  assertEquals(mergeBases(store, late, [other]), [left]);
  assertEquals(mergeBases(store, root, [commit()]), []);
});

Deno.test("`parseTree()` refuses entries that end early", () => {
  const whole = fromByteString(`100644 a\0${toByteString(fromHex(A))}`);
  assertEquals(parseTree(whole, SHA1).length, 1);
  for (let end = 1; end < whole.length; end++) {
    const error = assertThrows(() => parseTree(whole.subarray(0, end), SHA1), GitError);
    assertEquals(error.code, "corrupt", String(end));
  }
});

ifAllowed.test("`FileRefStore.rename()` keeps the ref and its log if the new name is locked", () => {
  inStore((refs) => {
    refs.update({ name: "refs/heads/a", newId: A, message: "first" });
    using _held = refs.lockRef("refs/heads/b");

    assertThrows(
      () => refs.rename("refs/heads/a", "refs/heads/b", "moved"),
      GitError,
      "cannot lock",
    );
    assertEquals(refs.id("refs/heads/a"), A);
    assertEquals(refs.readLog("refs/heads/a")?.map(({ message }) => message), ["first"]);
  });
});

ifAllowed.test("`FileRefStore.update()` gives up its lock if the reflog cannot be written", () => {
  inStore((refs, root) => {
    refs.createLog("refs/heads/a/b");

    assertThrows(() => refs.update({ name: "refs/heads/a", newId: A }), GitError, "reflog");
    assertEquals([...Deno.readDirSync(`${root}/refs/heads`)], []);
  });
});
