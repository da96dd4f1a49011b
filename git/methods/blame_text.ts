/**
 * The lines of `Git.blame()`.
 *
 * @module
 */
import { decodeText } from "../_bytes.ts";
import { blameSteps } from "../blame.ts";
import type { Steps } from "../history/steps.ts";
import { readMailmap } from "../mailmap.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { Context } from "../verbs/context.ts";
import { readIgnoredRevisions } from "../verbs/ignored_revisions.ts";
import { type LoggedCommit, summaryOf } from "./history.ts";
import { storedPath } from "./names.ts";
import { peeledId } from "./trees.ts";

/**
 * A line of {@linkcode Git.blame}.
 *
 * @category The class Git
 */
export interface BlamedLine {
  /** Its number, from 1. */
  line: number;
  /** Its text, without the line ending. */
  text: string;
  /** The commit that last changed it, with the names of `.mailmap`. The lines of one commit share this object. */
  commit: LoggedCommit;
  /** The file's path in that commit. */
  path: string;
  /** Its number in that commit, from 1. */
  originalLine: number;
}

/**
 * Options of {@linkcode Git.blame}.
 *
 * @category The class Git
 */
export interface GitBlameOptions {
  /** Stops the search. The call then rejects with the signal's reason. @default {none} */
  signal?: AbortSignal;
}

/** Finds the commit of each line of a file. */
export function* blameText(context: Context, revision: string, path: string): Steps<BlamedLine[]> {
  const { repo } = context;
  const start = peeledId(context, revision, "commit");
  const { lines, entries } = yield* blameSteps(repo.objects, start, storedPath(path), {
    ignoredCommits: readIgnoredRevisions(context),
  });

  const mailmap = readMailmap(repo);
  const commits = new Map<ObjectId, LoggedCommit>();
  const blamed: BlamedLine[] = [];
  for (const entry of entries) {
    const commit = commits.get(entry.commit) ?? summaryOf(repo, entry.commit, mailmap);
    commits.set(entry.commit, commit);

    for (let offset = 0; offset < entry.count; offset++) {
      blamed.push({
        line: entry.line + offset + 1,
        text: decodeText(lines.text(entry.line + offset)).replace(/\r?\n$/, ""),
        commit,
        path: decodeText(entry.path),
        originalLine: entry.origin + offset + 1,
      });
      yield;
    }
  }
  return blamed;
}
