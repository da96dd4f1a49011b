/**
 * The messages of commands that move HEAD, or fail to.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { subjectOf } from "../history/message_parts.ts";
import type { SwitchError } from "../worktree.ts";
import type { Context } from "./context.ts";
import { readForReuse } from "./commit_encoding.ts";

/** Describes the files that block a switch. */
export function switchMessage(error: SwitchError, verb: string): ByteString {
  const { changed, untracked, removed } = error.conflicts;
  let text = "";
  const list = (paths: ByteString[]): string => paths.map((path) => `\t${path}\n`).join("");
  if (changed.length > 0) {
    text += `error: Your local changes to the following files would be overwritten by ${verb}:\n` +
      `${list(changed)}Please commit your changes or stash them, and then try again.\n`;
  }
  if (removed.length > 0) {
    text += `error: The ${verb} would delete files that are not tracked:\n${list(removed)}`;
  }
  if (untracked.length > 0) {
    text += `error: The following untracked working tree files would be overwritten by ${verb}:\n${
      list(untracked)
    }`;
  }
  if (removed.length + untracked.length > 0) {
    text += "No commit has their content, so put them elsewhere first.\n";
  }
  return text;
}

/** The short id and subject of a commit. */
export function idAndSubject(context: Context, id: ObjectId): ByteString {
  return `${context.abbrev(id)} ${subjectOf(readForReuse(context, id).message)}`;
}
