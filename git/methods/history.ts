/**
 * The commits of `Git.log()`.
 *
 * @module
 */
import { type ByteString, decodeText } from "../_bytes.ts";
import { reencodeCommit } from "../text/encoding.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { CommitMemo } from "../objects/commit_memo.ts";
import { readTyped } from "../objects/object_store.ts";
import { type Commit, parseCommit, parseSignature } from "../objects/objects.ts";
import type { Mailmap } from "../mailmap.ts";
import type { Repository } from "../repository.ts";
import { FollowedFile } from "../history/followed_file.ts";
import { PathFilter } from "../history/path_filter.ts";
import type { Steps } from "../history/steps.ts";
import { commitLinks, shallowCommits } from "../merge_base.ts";
import { commitSteps, type WalkedCommit } from "../rev_list.ts";
import { DiffOutput } from "../verbs/diff_output.ts";
import type { Context } from "../verbs/context.ts";
import { makePathspec, parseRevs } from "../verbs/revisions.ts";
import { filters, isUnborn, literal, nameOf, refuseAmbiguous } from "./names.ts";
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
  /** Under `follow`, the file's path in this commit, or the path that this commit deleted. */
  path?: string;
}

/**
 * Options of {@linkcode Git.log}.
 *
 * @category The class Git
 */
export interface GitLogOptions {
  /** The largest number of commits. @default {no limit} */
  limit?: number;
  /** Lists only the commits that change these files, folders or patterns with `*`. @default {all paths} */
  paths?: readonly string[];
  /** The earliest commit date. @default {no bound} */
  since?: Date;
  /** Whether to follow the one file of `paths` through its renames. @default {false} */
  follow?: boolean;
  /** The number of commits to leave out before the first, for paging. @default {0} */
  skip?: number;
  /** Stops the search. The call then rejects with the signal's reason. @default {none} */
  signal?: AbortSignal;
}

function personOf(signature: ByteString): CommitSummary["author"] {
  const { name, email, time } = parseSignature(signature);
  return { name: decodeText(name), email: decodeText(email), date: new Date(time * 1000) };
}

const summaries = new CommitMemo<LoggedCommit>();

/** Reads a commit as text. */
export function summaryOf({ objects }: Repository, id: ObjectId, mailmap?: Mailmap): LoggedCommit {
  const data = readTyped(objects, id, "commit");
  const parse = () => summarize(id, parseCommit(data, objects.algorithm), mailmap);
  if (mailmap !== undefined) return parse();

  // The caller may change its copy.
  const { parents, author, committer, message } = summaries.get(id, data, parse);
  return {
    id,
    parents: [...parents],
    author: { ...author, date: new Date(author.date.getTime()) },
    committer: { ...committer, date: new Date(committer.date.getTime()) },
    message,
  };
}

function summarize(id: ObjectId, commit: Commit, mailmap: Mailmap | undefined): LoggedCommit {
  const { parents, author, committer, message } = reencodeCommit(commit, "UTF-8");
  return {
    id,
    parents: [...parents],
    author: personOf(mailmap?.mapLine(author) ?? author),
    committer: personOf(mailmap?.mapLine(committer) ?? committer),
    message: decodeText(message),
  };
}

function secondsOf(date: Date): number {
  return Math.floor(date.getTime() / 1000);
}

/** A commit of a log, before it is read. */
interface Found {
  readonly id: ObjectId;
  readonly path?: ByteString;
}

/** Keeps the commits that change a file, under whichever name. Merges are left out, as in Git. */
function* following(
  context: Context,
  commits: Iterable<WalkedCommit | undefined>,
  newestPath: ByteString,
): Generator<Found | undefined> {
  const { repo: { objects }, config } = context;
  const file = new FollowedFile(objects, newestPath);
  const filter = yield* PathFilter.open(objects);
  const showsRoot = config.bool("log.showroot", true);
  const thresholds = () => ({ limit: config.int("diff.renamelimit") ?? 1000 });
  // It drops the submodules that the settings ignore.
  const diff = new DiffOutput();

  for (const commit of commits) {
    yield;
    if (commit === undefined) continue;
    const { id, parents } = commit;
    if (parents.length > 1 || (parents.length === 0 && !showsRoot)) continue;

    const { path } = file;
    if (filter.isUnchanged(id, path)) continue;

    const before = parents[0] && commitLinks(objects, parents[0]).tree;
    const changes = yield* file.changes(before, commitLinks(objects, id).tree, thresholds);
    if (diff.process(context, changes).length > 0) yield { id, path };
  }
}

/** Checks the options of `Git.log()` that depend on each other. */
export function checkLogOptions({ follow, paths }: GitLogOptions): void {
  if (follow && paths?.length !== 1) {
    throw misuse("log", '"follow" needs exactly one file in "paths"');
  }
}

/** Lists the commits of a revision or a range. */
export function* listCommits(
  context: Context,
  revision: string,
  { limit = Infinity, skip = 0, paths, since, follow }: GitLogOptions,
): Steps<LoggedCommit[]> {
  if (isUnborn(context, revision)) return [];

  // An end of a range may be a push's zero id, or lie beyond a shallow clone. It reaches no commit.
  const { algorithm, objects } = context.repo;
  context.mayBeAbsent = (id) => id === algorithm.zero || shallowCommits(objects).size > 0;

  refuseAmbiguous(context, revision);
  const { include, exclude } = parseRevs(context, [nameOf(revision), "--"]);
  const commitOf = (id: ObjectId) => id === algorithm.zero ? [] : context.tryCommit(id) ?? [];
  const pathspec = paths && makePathspec(context, follow ? literal(paths) : filters(paths));
  const walk = commitSteps(objects, {
    include: include.flatMap(({ id }) => commitOf(id)),
    exclude: exclude.flatMap(commitOf),
    pathspec: follow ? undefined : pathspec,
    since: since && secondsOf(since),
  });
  const matches: Iterable<Found | undefined> = follow
    ? following(context, walk, pathspec!.selectors[0]!.rooted)
    : walk;

  const page: LoggedCommit[] = [];
  if (limit === 0) return page;

  let position = 0;
  for (const found of matches) {
    if (found !== undefined && position++ >= skip) {
      const commit = summaryOf(context.repo, found.id);
      if (found.path !== undefined) commit.path = decodeText(found.path);
      page.push(commit);
      if (page.length >= limit) break;
    }
    yield;
  }
  return page;
}
