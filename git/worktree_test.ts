import { assertEquals } from "@std/assert";
import { Random } from "../_internal/random.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { drawSeeds } from "../_internal/testing/seeds.ts";
import { fromByteString } from "./_bytes.ts";
import { temporaryDirectory } from "./_files.ts";
import { formatIndex, GitIndex, makeEntry, parseIndex } from "./index_file.ts";
import { MODE_FILE } from "./objects/objects.ts";
import { Repository } from "./repository.ts";
import { SwitchError, switchTree } from "./worktree.ts";
import { writeIndexTree } from "./worktree/status.ts";

const PATHS = ["a", "a.b", "a/x", "a/y", "a/y/1", "a/y/2", "b/x", "b/z/1", "c/d/e/f", "c/d", "z"];

function stage(repository: Repository, index: GitIndex, path: string, text: string): void {
  index.add(makeEntry(path, MODE_FILE, repository.objects.write("blob", fromByteString(text))));
}

function copyOf(index: GitIndex): GitIndex {
  return parseIndex(formatIndex(index), index.algorithm);
}

ifAllowed.test("`switchTree()` ends the same with the trees that the index knows as without (seeded)", () => {
  using directory = temporaryDirectory();
  using repository = Repository.init(directory.path);

  for (const seed of drawSeeds(100)) {
    const random = new Random(seed);
    const changed = (source: GitIndex, count: number) => {
      const index = copyOf(source);
      for (let change = 0; change < count; change++) {
        const path = random.pick(PATHS);
        if (random.chance(0.3)) index.remove(path);
        else stage(repository, index, path, random.pick(["one", "two"]));
      }
      return index;
    };
    const base = changed(new GitIndex(repository.algorithm), 15);
    const from = writeIndexTree(repository, base);
    const to = writeIndexTree(repository, changed(base, random.below(4)));
    const staged = changed(base, random.below(3));
    if (random.chance(0.5)) writeIndexTree(repository, staged);

    const [fast, general] = [true, false].map((knowsTrees) => {
      const index = copyOf(staged);
      if (!knowsTrees) index.cacheTree = undefined;
      try {
        switchTree(repository, index, from, to, { updateWorktree: false });
      } catch (error) {
        if (error instanceof SwitchError) return error.conflicts;
        throw error;
      }
      const tree = writeIndexTree(repository, index);
      return { tree, entries: index.entries, cacheTree: index.cacheTree };
    });
    assertEquals(fast, general, `seed ${seed}`);
  }
});

ifAllowed.test("`switchTree()` reads only the trees that differ, and the index still knows the others", () => {
  using directory = temporaryDirectory();
  using repository = Repository.init(directory.path);
  const index = new GitIndex(repository.algorithm);
  for (const folder of "abc") stage(repository, index, `${folder}/file`, folder);
  const from = writeIndexTree(repository, index);
  const target = copyOf(index);
  stage(repository, target, "b/file", "changed");
  const to = writeIndexTree(repository, target);

  const { objects } = repository;
  const read = objects.read.bind(objects);
  const ids: string[] = [];
  objects.read = (id) => {
    ids.push(id);
    return read(id);
  };
  switchTree(repository, index, from, to, { updateWorktree: false });

  assertEquals(ids, [to, target.cacheTree!.children.get("b")!.id]);
  assertEquals([..."abc"].map((name) => index.cacheTree!.children.get(name)!.count), [1, -1, 1]);
});
