/**
 * The objects that must never be pruned: everything that refs, reflogs, worktrees and indexes lead to.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { corrupt } from "../errors.ts";
import { readIndex } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import type { FileRefStore } from "../refs/ref_store.ts";
import { openRefStore } from "../refs/reftable_store.ts";
import type { Repository } from "../repository.ts";
import { walkObjects } from "../rev_list.ts";
import { listWorktrees } from "../worktree_list.ts";

/**
 * The objects that a worktree's refs and `HEAD` name. Throws `GitError` ("corrupt") for a damaged
 * ref, since any object might belong to its history. A symbolic ref without a target is not damaged.
 */
function soundTips({ objects }: Repository, refs: FileRefStore): ObjectId[] {
  const tips = refs.list().filter(({ symbolic, broken }) => symbolic === undefined || !broken);
  const head = refs.resolve("HEAD")?.id;
  if (head !== undefined) tips.unshift({ name: "HEAD", id: head });

  const damaged = tips.findLast(({ id, broken }) => broken || !objects.has(id));
  if (damaged !== undefined) {
    throw corrupt(`The ref '${damaged.name}' is damaged; repair or delete it first`);
  }
  return tips.map(({ id }) => id);
}

/** Throws `GitError` ("corrupt") if a ref of any worktree is damaged. */
export function requireSoundRefs(repository: Repository): void {
  const { algorithm, paths } = repository;
  for (const { gitDir } of listWorktrees(repository)) {
    soundTips(repository, openRefStore(gitDir, paths.commonDir, algorithm));
  }
}

/** Objects from which everything that is in use can be reached, with the paths of those in an index. */
export function rootsInUse(repository: Repository): { id: ObjectId; name: ByteString }[] {
  const out = new Map<ObjectId, ByteString>();
  const { objects, algorithm } = repository;
  const add = (id: ObjectId | undefined, name: ByteString = ""): void => {
    if (id === undefined || id === algorithm.zero || out.has(id)) return;
    if (objects.has(id)) out.set(id, name);
  };

  for (const worktree of listWorktrees(repository)) {
    const own = openRefStore(worktree.gitDir, repository.paths.commonDir, algorithm);
    for (const id of soundTips(repository, own)) add(id);
    for (const name of own.logNames()) {
      for (const entry of own.readLog(name) ?? []) {
        add(entry.oldId);
        add(entry.newId);
      }
    }
    for (const entry of readIndex(`${worktree.gitDir}/index`, algorithm).entries) {
      if (!isGitlinkMode(entry.mode)) add(entry.id, entry.path);
    }
    // The objects that an unfinished operation still needs.
    for (
      const name of [
        "MERGE_HEAD",
        "MERGE_AUTOSTASH",
        "rebase-merge/autostash",
        "rebase-apply/autostash",
        "rebase-merge/onto",
        "rebase-merge/orig-head",
      ]
    ) {
      const id = readTextIfAny(`${worktree.gitDir}/${name}`)?.trim();
      if (id !== undefined && /^[0-9a-f]{40,}$/.test(id)) add(id);
    }
    for (
      const line of (readTextIfAny(`${worktree.gitDir}/rebase-merge/git-rebase-todo`) ?? "").split(
        "\n",
      )
    ) {
      const id = /\b[0-9a-f]{40,64}\b/.exec(line)?.[0];
      if (id !== undefined) add(id);
    }
  }
  return [...out].map(([id, name]) => ({ id, name }));
}

/** Ids of everything in use. Objects that a partial clone left out are skipped. */
export function objectsInUse(repository: Repository): Set<ObjectId> {
  const out = new Set<ObjectId>();
  for (
    const object of walkObjects(repository.objects, {
      include: rootsInUse(repository),
    })
  ) out.add(object.id);
  return out;
}
