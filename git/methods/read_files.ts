/**
 * The contents of `Git.readFiles()`.
 *
 * @module
 */
import { type ByteString, decodeText, isUtf8 } from "../_bytes.ts";
import { directoriesAbove } from "../_files.ts";
import { GitError } from "../errors.ts";
import type { Steps } from "../history/steps.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import {
  checkTreeDepth,
  MAX_TREE_FILES,
  type ObjectStore,
  readBlob,
  readTree,
} from "../objects/object_store.ts";
import { isGitlinkMode, isTreeMode } from "../objects/objects.ts";
import { matchesGlob } from "../text/glob.ts";
import type { Context } from "../verbs/context.ts";
import { hasWildcard, isUnborn, storedPath } from "./names.ts";
import { peeledId } from "./trees.ts";

/**
 * Options of {@linkcode Git.readFiles}.
 *
 * @category The class Git
 */
export interface ReadFilesOptions {
  /** The files and folders to read, or patterns with `*`. @default {all files} */
  paths?: readonly string[];
  /** Stops the reading. The call then rejects with the signal's reason. @default {none} */
  signal?: AbortSignal;
}

/** Finds the blobs at or below some paths, in Git's order. A `Pathspec` would test each path on each entry. */
function* findBlobs(
  store: ObjectStore,
  root: ObjectId,
  paths: readonly ByteString[],
): Steps<Map<ByteString, ObjectId>> {
  const wanted = new Set(paths);
  const onTheWay = new Set(paths.flatMap(directoriesAbove));
  const patterns = paths.filter(hasWildcard);
  const blobs = new Map<ByteString, ObjectId>();
  let entryCount = 0;

  function* visit(tree: ObjectId, base: ByteString, takesAll: boolean, depth: number): Steps<void> {
    checkTreeDepth(depth);
    for (const { name, mode, id } of readTree(store, tree)) {
      if (++entryCount > MAX_TREE_FILES) {
        throw new GitError("limit", `tree has more than ${MAX_TREE_FILES} entries`);
      }

      const path = base + name;
      const isWanted = takesAll || wanted.has(path);
      if (isTreeMode(mode)) {
        const mayHaveSome = isWanted || onTheWay.has(path) || patterns.length > 0;
        if (mayHaveSome) yield* visit(id, `${path}/`, isWanted, depth + 1);
      } else if (!isGitlinkMode(mode)) {
        if (isWanted || patterns.some((pattern) => matchesGlob(pattern, path))) blobs.set(path, id);
      }
    }
    yield;
  }

  yield* visit(root, "", wanted.has(""), 0);
  return blobs;
}

/** Reads the files of a revision. */
export function* readFiles(
  context: Context,
  revision: string,
  { paths = ["."] }: ReadFilesOptions,
): Steps<Map<string, Uint8Array>> {
  const { repo } = context;
  const files = new Map<string, Uint8Array>();
  if (isUnborn(context, revision)) return files;

  const root = peeledId(context, revision, "tree");
  const blobs = yield* findBlobs(repo.objects, root, paths.map(storedPath));
  repo.objects.prefetch(blobs.values());

  for (const [path, id] of blobs) {
    if (!isUtf8(path)) {
      throw new GitError("encoding", `The name '${path}' is not UTF-8. Leave it out with "paths".`);
    }

    // The store's bytes may belong to its cache.
    files.set(decodeText(path), new Uint8Array(readBlob(repo.objects, id)));
    yield;
  }
  return files;
}
