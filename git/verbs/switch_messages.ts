/**
 * The messages of commands that move HEAD, or fail to.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { subjectOf } from "../pretty.ts";
import type { SwitchError } from "../worktree.ts";
import type { Context } from "./context.ts";

/** Describes the files that block a switch. */
export function switchMessage(error: SwitchError, verb: string): ByteString {
  const { changed, untracked, removed } = error.conflicts;
  let text = "";
  const list = (paths: ByteString[]): string => paths.map((path) => `\t${path}\n`).join("");
  if (changed.length > 0) {
    text += `error: Your local changes to the following files would be overwritten by ${verb}:\n` +
      `${list(changed)}Please commit your changes or stash them, and then try again.\n`;
  }
  for (const [paths, fate] of [[removed, "removed"], [untracked, "overwritten"]] as const) {
    if (paths.length === 0) continue;
    text += `error: The following untracked working tree files would be ${fate} by ${verb}:\n` +
      `${list(paths)}Move them away or delete them, and then try again.\n`;
  }
  return text;
}

/** The short id and subject of a commit. */
export function idAndSubject(context: Context, id: ObjectId): ByteString {
  return `${context.abbrev(id)} ${subjectOf(readCommit(context.repo.objects, id).message)}`;
}
