import { assertEquals } from "@std/assert";
import { fromByteString, toByteString } from "../_bytes.ts";
import { mergeCommits, type MergeTreesOptions } from "./merge_trees.ts";
import { MemoryRepository } from "../memory_repository.ts";
import { readBlob } from "../objects/object_store.ts";

const WHO = "Ada <ada@example.com> 1700000000 +0000";

type Files = Record<string, string>;

/** Merges three sets of files. */
function merge(
  base: Files,
  ours: Files,
  theirs: Files,
  options: MergeTreesOptions = {},
): { files: Files; conflicts: string[]; messages: string[]; clean: boolean } {
  const repository = MemoryRepository.init();
  const commit = (branch: string, files: Files): string => {
    if (branch !== "master") repository.switchTo(branch);
    for (const [path] of repository.entries()) if (!(path in files)) repository.remove(path);
    for (const [path, text] of Object.entries(files)) repository.add(path, fromByteString(text));
    return repository.commit({ author: WHO, message: "x\n" });
  };
  commit("master", base);
  const a = commit("ours", ours);
  repository.switchTo("master");
  const b = commit("theirs", theirs);
  const result = mergeCommits(repository.objects, a, b, options);
  repository.readTree(result.tree);
  return {
    files: Object.fromEntries(
      repository.entries().map(([path, { id }]) => [
        path,
        toByteString(readBlob(repository.objects, id)),
      ]),
    ),
    conflicts: result.conflicts.map(({ path, stages }) =>
      `${path} ${stages.map((stage, i) => stage === undefined ? "" : i + 1).join("")}`
    ),
    messages: result.messages.map(({ text }) => text),
    clean: result.clean,
  };
}

const TEN = Array.from({ length: 10 }, (_, i) => `line ${i}\n`).join("");

Deno.test("`mergeCommits()` follows a file that one side renamed and the other changed", () => {
  const changed = TEN.replace("line 4", "LINE 4");
  const { files, clean } = merge({ "a.txt": TEN }, { "b/c.txt": TEN }, { "a.txt": changed });
  assertEquals(files, { "b/c.txt": changed });
  assertEquals(clean, true);
});

Deno.test("`mergeCommits()` moves what was added along with a renamed directory, as asked", () => {
  const base = { "old/a": `${TEN}a\n`, "old/b": `${TEN}b\n` };
  const ours = { "new/a": `${TEN}a\n`, "new/b": `${TEN}b\n` };
  const theirs = { ...base, "old/c": "c\n" };
  assertEquals(merge(base, ours, theirs, { directoryRenames: true }), {
    files: { ...ours, "new/c": "c\n" },
    conflicts: [],
    messages: [
      "The file old/c from theirs is now new/c, since ours renamed its directory.",
    ],
    clean: true,
  });
  assertEquals(merge(base, ours, theirs), {
    files: { ...ours, "new/c": "c\n" },
    conflicts: ["new/c 3"],
    messages: [
      "CONFLICT (file location): old/c from theirs is now new/c, since ours renamed its directory. Add it there, or move it back.",
    ],
    clean: false,
  });
  assertEquals(merge(base, ours, theirs, { directoryRenames: false }).files, {
    ...ours,
    "old/c": "c\n",
  });
});

Deno.test("`mergeCommits()` keeps a file that is renamed to two names under both", () => {
  const { conflicts, messages } = merge({ a: TEN }, { b: TEN }, { c: TEN });
  assertEquals(conflicts, ["a 1", "b 2", "c 3"]);
  assertEquals(messages, [
    "CONFLICT (rename/rename): a became b in ours and c in theirs. Both are kept; remove one.",
  ]);
});

Deno.test("`mergeCommits()` keeps a change to a file that was renamed onto our copy of it", () => {
  const { files, conflicts } = merge({ a: TEN }, { a: `${TEN}edit\n`, b: TEN }, { b: TEN });
  assertEquals(conflicts, ["b 23"]);
  assertEquals(files, { b: `${TEN}<<<<<<< ours\n=======\nedit\n>>>>>>> theirs\n` });
});

Deno.test("`mergeCommits()` moves a file out of the way of a directory", () => {
  const { files, conflicts } = merge({ x: "x\n" }, { x: "x\n", d: "file\n" }, {
    x: "x\n",
    "d/inner": "inner\n",
  });
  assertEquals(files, { "d/inner": "inner\n", "d~ours": "file\n", x: "x\n" });
  assertEquals(conflicts, ["d~ours 2"]);
});

Deno.test("`mergeCommits()` merges a path the way its attributes say", () => {
  const base = { log: "1\n" }, ours = { log: "1\n2\n" }, theirs = { log: "1\n3\n" };
  const text = (options: MergeTreesOptions): string =>
    merge(base, ours, theirs, options).files.log!;
  assertEquals(text({}), "1\n<<<<<<< ours\n2\n=======\n3\n>>>>>>> theirs\n");
  assertEquals(text({ attributes: () => ({ driver: "union" }) }), "1\n2\n3\n");
  assertEquals(text({ attributes: () => ({ driver: "binary" }) }), "1\n2\n");
  assertEquals(
    text({ attributes: () => ({ markerSize: 3 }) }),
    "1\n<<< ours\n2\n===\n3\n>>> theirs\n",
  );
  assertEquals(
    text({
      attributes: () => ({
        driver: ({ path, ours, theirs }) => ({
          data: fromByteString(`${path} ${ours.length} ${theirs.length}`),
          clean: true,
        }),
      }),
    }),
    "log 4 4",
  );
  assertEquals(text({ favor: "theirs" }), "1\n3\n");
});

Deno.test("`mergeCommits()` brings line ends into one form before it compares them", () => {
  const renormalize = (_: string, data: Uint8Array): Uint8Array =>
    fromByteString(toByteString(data).replaceAll("\r\n", "\n"));
  const result = merge(
    { f: TEN },
    { f: TEN.replace("line 1", "ours").replaceAll("\n", "\r\n") },
    { f: TEN.replace("line 8", "theirs") },
    { renormalize },
  );
  assertEquals(result.clean, true);
  assertEquals(result.files.f, TEN.replace("line 1", "ours").replace("line 8", "theirs"));
});

Deno.test("`mergeCommits()` keeps to `./lib` when their project has a `lib` and resembles ours", () => {
  const repository = MemoryRepository.init();
  const commit = (paths: string[]): string => {
    for (const [path] of repository.entries()) repository.remove(path);
    for (const path of paths) repository.add(path, fromByteString("x\n"));
    return repository.commit({ author: WHO, message: "x\n" });
  };
  const base = commit(["lib/a"]);
  const theirs = commit(["LICENSE", "README", "lib/a"]);
  const ours = commit(["LICENSE", "README", "app", "lib/lib/a"]);

  repository.readTree(
    mergeCommits(repository.objects, ours, theirs, { subtree: "./lib" }, [base]).tree,
  );
  assertEquals(
    repository.entries().map(([path]) => path),
    ["LICENSE", "README", "app", "lib/LICENSE", "lib/README", "lib/lib/a"],
  );
});

Deno.test("`mergeCommits()` finds the directory that another project is a part of", () => {
  const project = { "README": TEN, "src": "1\n" };
  const inside = Object.fromEntries(
    Object.entries(project).map(([path, text]) => [`sub/${path}`, text]),
  );
  const changed = { ...project, "README": `${TEN}more\n` };
  for (const subtree of ["", "sub"]) {
    const repository = MemoryRepository.init();
    const commit = (files: Files): string => {
      for (const [path] of repository.entries()) if (!(path in files)) repository.remove(path);
      for (const [path, text] of Object.entries(files)) {
        repository.add(path, fromByteString(text));
      }
      return repository.commit({ author: WHO, message: "x\n" });
    };
    const base = commit(project);
    repository.switchTo("theirs");
    const theirs = commit(changed);
    repository.switchTo("master");
    const ours = commit({ ...inside, top: "top\n" });
    const { tree, clean } = mergeCommits(repository.objects, ours, theirs, { subtree }, [base]);
    repository.readTree(tree);
    assertEquals(clean, true);
    assertEquals(repository.entries().map(([path]) => path), ["sub/README", "sub/src", "top"]);
  }
});
