/**
 * The one way in which a new commit is stored, so that none is made that `fsck` would refuse.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { checkObject, isSoundIdent } from "./fsck.ts";
import type { ObjectId } from "./hash_algorithm.ts";
import type { ObjectStore } from "./object_store.ts";
import { type Commit, formatCommit, formatSignature, parseSignature } from "./objects.ts";

/**
 * An old commit's author or committer, in a form that a new commit may have. A time or a zone that
 * cannot be read becomes zero.
 */
export function repairIdent(line: ByteString): ByteString {
  if (isSoundIdent(line)) return line;

  const { name, email, time, zone } = parseSignature(line);
  const digits = zone.slice(1).padStart(4, "0");
  return formatSignature({
    name: name.replace(/[<>\n]/g, ""),
    email: email.replace(/[<>\n]/g, ""),
    time: Number.isSafeInteger(time) ? time : 0,
    zone: digits.length === 4 ? zone[0] + digits : "+0000",
  });
}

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
