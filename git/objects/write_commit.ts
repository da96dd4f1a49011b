/**
 * The one way in which a new commit is stored, so that none is made that `fsck` would refuse.
 *
 * @module
 */
import { GitError } from "../errors.ts";
import { checkObject } from "./fsck.ts";
import type { ObjectId } from "./hash_algorithm.ts";
import type { ObjectStore } from "./object_store.ts";
import { type Commit, formatCommit } from "./objects.ts";

/** Stores a commit. Throws `GitError` ("invalid") for one in which `fsck` finds a problem. */
export function writeCommit(store: ObjectStore, commit: Commit): ObjectId {
  const data = formatCommit(commit);
  // What follows a line feed would pass for a header of its own, or for the message.
  const problem = (commit.author + commit.committer).includes("\n")
    ? "the author or the committer has a line feed"
    : checkObject("commit", data, store.algorithm)[0]?.message;
  if (problem !== undefined) throw new GitError("invalid", `Cannot make the commit: ${problem}`);
  return store.write("commit", data);
}
