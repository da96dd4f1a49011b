/**
 * The commits of `Git.log()`.
 *
 * @module
 */
import { type ByteString, decodeText } from "../_bytes.ts";
import { reencodeCommit } from "../text/encoding.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import type { Repository } from "../repository.ts";
import { walkCommits } from "../rev_list.ts";
import type { Context } from "../verbs/context.ts";
import { makePathspec, parseRevs } from "../verbs/revisions.ts";
import { literal, nameOf } from "./names.ts";
import { misuse } from "./signatures.ts";

/**
 * A commit, as text.
 *
 * @category The class Git
 */
export interface CommitSummary {
  /** Its id. */
  id: ObjectId;
  /** The ids of its parents. */
  parents: ObjectId[];
  /** Its author and author date. */
  author: { name: string; email: string; date: Date };
  /** Its whole message. */
  message: string;
}

/**
 * A commit of {@linkcode Git.log}.
 *
 * @category The class Git
 */
export interface LoggedCommit extends CommitSummary {
  /** Its committer and commit date. */
  committer: { name: string; email: string; date: Date };
}

/**
 * Options of {@linkcode Git.log}.
 *
 * @category The class Git
 */
export interface GitLogOptions {
  /** The largest number of commits. @default {no limit} */
  limit?: number;
  /** Lists only the commits that change these files and folders. @default {all paths} */
  paths?: readonly string[];
  /** The earliest commit date. @default {no bound} */
  since?: Date;
  /** Whether to follow the one file of `paths` through its renames. @default {false} */
  follow?: boolean;
}

function personOf(signature: ByteString): CommitSummary["author"] {
  const { name, email, time } = parseSignature(signature);
  return { name: decodeText(name), email: decodeText(email), date: new Date(time * 1000) };
}

/** Reads a commit as text. */
export function summaryOf({ objects }: Repository, id: ObjectId): LoggedCommit {
  const { parents, author, committer, message } = reencodeCommit(readCommit(objects, id), "UTF-8");
  return {
    id,
    parents: [...parents],
    author: personOf(author),
    committer: personOf(committer),
    message: decodeText(message),
  };
}

function secondsOf(date: Date): number {
  return Math.floor(date.getTime() / 1000);
}

/** Lists the commits of a revision or a range, without following renames. */
export function listCommits(
  context: Context,
  revision: string,
  { limit = Infinity, paths, since }: GitLogOptions,
): ObjectId[] {
  const { include, exclude } = parseRevs(context, [nameOf(revision), "--"]);
  const commitOf = (id: ObjectId) => context.tryCommit(id) ?? [];
  const walk = walkCommits(context.repo.objects, {
    include: include.flatMap(({ id }) => commitOf(id)),
    exclude: exclude.flatMap(commitOf),
    pathspec: paths && makePathspec(context, literal(paths)),
    since: since && secondsOf(since),
  });

  const found: ObjectId[] = [];
  for (const { id } of walk) {
    if (found.length >= limit) break;
    found.push(id);
  }
  return found;
}

/** The command that prints the ids of a file's commits, through its renames. */
export function followCommand(
  revision: string,
  { limit = Infinity, paths, since }: GitLogOptions,
): string[] {
  if (paths?.length !== 1) throw misuse("log", '"follow" needs exactly one file in "paths"');

  const command = ["log", "--follow", "--format=%H", "--no-show-signature", "--encoding=UTF-8"];
  if (limit < 2 ** 31) command.push(`--max-count=${Math.ceil(limit)}`);
  if (since) command.push(`--max-age=${secondsOf(since)}`);
  return [...command, nameOf(revision), "--", ...literal(paths)].map(decodeText);
}
