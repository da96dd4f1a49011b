/**
 * The objects that must never be pruned: everything that refs, reflogs, worktrees and indexes lead to.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { readTextIfAny, stat } from "../../_files.ts";
import { corrupt, GitError } from "../../errors.ts";
import { type GitIndex, readIndex } from "../../index_file.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { isGitlinkMode } from "../../objects/objects.ts";
import type { FileRefStore } from "../../refs/ref_store.ts";
import { openRefStore } from "../../refs/reftable_store.ts";
import type { Repository } from "../../repository.ts";
import { walkObjects } from "../../rev_list.ts";
import { listWorktrees } from "../../worktree/worktree_list.ts";
import { commitLinks } from "../../merge_base.ts";
import { type ObjectStore, readTag, readTree } from "../../objects/object_store.ts";
import { idsInPacks } from "./pack_ids.ts";
import { hasPromisor } from "../../repository/config_files.ts";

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

/** The cached trees of an index, and the sides of its resolved conflicts. */
function* idsInExtensions({ cacheTree, resolveUndo }: GitIndex): Generator<ObjectId> {
  const trees = cacheTree === undefined ? [] : [cacheTree];
  for (const { count, id, children } of trees) {
    if (count >= 0) yield id;
    for (const child of children.values()) trees.push(child);
  }

  for (const { ids, modes } of resolveUndo.values()) {
    yield* ids.filter((_, at) => modes[at] !== 0 && !isGitlinkMode(modes[at]!));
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
    const index = readIndex(`${worktree.gitDir}/index`, algorithm);
    for (const entry of index.entries) {
      if (!isGitlinkMode(entry.mode)) add(entry.id, entry.path);
    }
    for (const id of idsInExtensions(index)) add(id);

    // The objects that an unfinished operation still needs.
    for (
      const name of [
        "AUTO_MERGE_PICK",
        "AUTO_MERGE_SQUASH",
        "AUTO_MERGE_STASH",
        "MERGE_HEAD",
        "MERGE_AUTOSTASH",
        "rebase-merge/autostash",
        "rebase-apply/autostash",
        "rebase-merge/onto",
        "rebase-merge/orig-head",
      ]
    ) {
      const text = readTextIfAny(`${worktree.gitDir}/${name}`);
      for (const id of text?.match(/^[0-9a-f]{40,}$/gm) ?? []) add(id);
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

/** An object, with the name under which it was found. */
interface Reached {
  id: ObjectId;
  path: ByteString;
}

/** The objects that a stored object names. */
function linksOf(objects: ObjectStore, id: ObjectId): Reached[] {
  switch (objects.describe(id)?.type) {
    case "commit": {
      const { tree, parents } = commitLinks(objects, id);
      return [...parents, tree].map((id) => ({ id, path: "" }));
    }
    case "tree":
      return readTree(objects, id).filter(({ mode }) => !isGitlinkMode(mode))
        .map(({ id, name }) => ({ id, path: name }));
    case "tag":
      return [{ id: readTag(objects, id).object, path: "" }];
    default:
      return [];
  }
}

/** Walks the stored objects that are not yet in `seen`, and adds them. Nothing is downloaded. */
function* walkStored(
  objects: ObjectStore,
  roots: Iterable<ObjectId>,
  seen: Set<ObjectId>,
  follow: typeof linksOf,
): Generator<Reached> {
  const pending = Array.from(roots, (id) => ({ id, path: "" }));
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (seen.has(next.id)) continue;
    seen.add(next.id);
    if (!objects.has(next.id)) continue;

    yield next;
    for (const link of follow(objects, next.id)) if (!seen.has(link.id)) pending.push(link);
  }
}

/** Everything in use, or reached from `more`. Objects that a partial clone left out are skipped. */
export function objectsInUse(
  repository: Repository,
  more: readonly ObjectId[] = [],
): Iterable<Reached> {
  const { objects, config } = repository;
  const include = [...rootsInUse(repository), ...more.map((id) => ({ id }))];
  return hasPromisor(config)
    ? walkStored(objects, include.map(({ id }) => id), new Set(), linksOf)
    : walkObjects(objects, { include });
}

/** A damaged object that nothing uses must not stop the maintenance. */
function readableLinksOf(objects: ObjectStore, id: ObjectId): Reached[] {
  try {
    return linksOf(objects, id);
  } catch (error) {
    if (error instanceof GitError) return [];
    throw error;
  }
}

/** The unused objects that were stored since a time (seconds), and all that they reach. */
export function recentObjects(
  { objects }: Repository,
  inUse: ReadonlySet<ObjectId>,
  since: number,
): Set<ObjectId> {
  const isRecent = (path: ByteString | undefined) =>
    path !== undefined && (stat(path)?.mtime?.getTime() ?? Infinity) / 1000 >= since;
  const packs = objects.holdPacks().filter(({ path }) =>
    path.startsWith(`${objects.directory}/`) && isRecent(`${path}.pack`)
  );
  const roots = [
    ...[...objects.looseIds(true)].filter((id) =>
      !inUse.has(id) && isRecent(objects.loosePath(id))
    ),
    ...[...idsInPacks(packs)].filter((id) => !inUse.has(id)),
  ];

  const reached = walkStored(objects, roots, new Set(inUse), readableLinksOf);
  return new Set(Array.from(reached, ({ id }) => id));
}
