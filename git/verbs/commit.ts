/**
 * Committing, with hooks, editor and signature.
 *
 * @module
 */
import { unlessDenied } from "../../_internal/permissions.ts";
import { type ByteString, decodeText, trimSpace } from "../_bytes.ts";
import { isAbsolute, writeFile } from "../_files.ts";
import { CommitIndex, refuseUnresolved, selectContent, type Selection } from "./commit_index.ts";
import {
  acceptMessage,
  type Cleanup,
  commitNamed,
  type CommitRequest,
  composeMessage,
  messageTemplate,
} from "./_commit_message.ts";
import { announceRewrites } from "./commit_notes.ts";
import { reportNewCommit } from "./_commit_summary.ts";
import { type Context, die } from "./context.ts";
import { headTree, parentTree } from "./head_tree.ts";
import { finishAutostash } from "./merging/autostash.ts";
import { commentCharacter } from "./message.ts";
import { nextParents, recordCommit } from "./record_commit.ts";
import { approximateDate, isApproximateDate, localZone, parseDate } from "../text/date.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { type Commit, parseSignature } from "../objects/objects.ts";
import { walkCommits } from "../rev_list.ts";
import { writeIndexTree } from "../worktree/status.ts";
import { mergeTagHeaders } from "./merging/merge_message.ts";
import {
  printStatus,
  statusInfo,
  type StatusReportOptions,
  type StatusSettings,
  statusSettings,
} from "./status.ts";
import { type CommitOrigin, originOf } from "./merging/merge_state.ts";
import { reviewMessage } from "./merging/review.ts";
import type { GitIndex } from "../index_file.ts";
import { encodingHeader, readForReuse } from "./commit_encoding.ts";

/** The options of git-commit, by their long names. One that is left out follows the settings. */
export interface MakeCommitOptions {
  all?: boolean | undefined;
  allowEmpty?: boolean | undefined;
  allowEmptyMessage?: boolean | undefined;
  amend?: boolean | undefined;
  author?: ByteString | undefined;
  cleanup?: ByteString | undefined;
  date?: ByteString | undefined;
  dryRun?: boolean | undefined;
  edit?: boolean | undefined;
  file?: ByteString | undefined;
  fixup?: ByteString | undefined;
  gpgSign?: ByteString | boolean | undefined;
  include?: boolean | undefined;
  message?: readonly ByteString[] | undefined;
  noPostRewrite?: boolean | undefined;
  noVerify?: boolean | undefined;
  only?: boolean | undefined;
  quiet?: boolean | undefined;
  reeditMessage?: ByteString | undefined;
  /** The word in front of the subject in reflogs. */
  reflogAction?: ByteString | undefined;
  resetAuthor?: boolean | undefined;
  reuseMessage?: ByteString | undefined;
  signoff?: boolean | undefined;
  squash?: ByteString | undefined;
  status?: boolean | undefined;
  trailer?: readonly ByteString[] | undefined;
  template?: ByteString | boolean | undefined;
  verbose?: number | undefined;
  /** The form of the status in a dry run and in the editor. */
  report?: StatusReportOptions | undefined;
  /** Stages changes for this commit only. */
  choose?: (() => unknown) | undefined;
}

/** The parts of a commit that each option decides. No part can be decided twice. */
const DECISIONS: readonly [option: keyof MakeCommitOptions, flag: string, ...parts: string[]][] = [
  ["all", "--all", "content"],
  ["author", "--author", "author"],
  ["choose", "--interactive or --patch", "content"],
  ["file", "-F", "message", "subject"],
  ["fixup", "--fixup", "subject", "commit to fold into"],
  ["include", "--include", "content"],
  ["message", "-m", "message"],
  ["only", "--only", "content"],
  ["reeditMessage", "-c", "message", "subject"],
  ["resetAuthor", "--reset-author", "author"],
  ["reuseMessage", "-C", "message", "subject"],
  ["squash", "--squash", "commit to fold into"],
];

/** Returns the user's choices for a commit that would change nothing. */
function adviceWhenEmpty({ amend, origin }: CommitRequest): ByteString {
  if (origin === "commit" && !amend) return "";

  const [finding, keep, drop] = amend
    ? ["The amended commit would change nothing.", "commit --amend", "reset HEAD^"]
    : [
      "The previous cherry-pick is now empty, possibly due to conflict resolution.",
      "commit",
      `${origin} --skip`,
    ];
  return `${finding}\nTo keep it all the same: git ${keep} --allow-empty\nTo leave it out: git ${drop}\n`;
}

/** Reads `--fixup=[(amend|reword):]COMMIT`. */
function fixupOf({ fixup }: MakeCommitOptions): CommitRequest["fixup"] {
  if (fixup === undefined) return undefined;
  const { kind, commit } = /^(?:(?<kind>[a-z]+):)?(?<commit>.*)$/is.exec(fixup)!.groups!;
  if (kind !== undefined && kind !== "amend" && kind !== "reword") {
    die(`--fixup takes 'amend:' or 'reword:' before the commit, not '${kind}:'`);
  }
  return { prefix: kind === undefined ? "fixup" : "amend", commit: commit! };
}

/** Fails for what `--fixup=amend:` and `--fixup=reword:` would have to ignore. */
function refuseBesideAmendment(
  options: MakeCommitOptions,
  paths: readonly ByteString[],
  origin: CommitOrigin,
): void {
  const kind = options.fixup!.split(":")[0];
  if (options.message?.length) die(`Cannot combine -m with --fixup:${kind}`);
  if (kind !== "reword") return;

  const sourcesOfChanges = {
    [`the path '${paths[0]}'`]: paths.length > 0,
    "options that select changes": options.all || options.include || options.only || options.choose,
    [`the ${origin} that is in progress`]: origin !== "commit",
  };
  const source = Object.keys(sourcesOfChanges).find((name) => sourcesOfChanges[name]);
  if (source !== undefined) die(`Cannot combine --fixup=reword: with ${source}`);
}

/** Fails for options that contradict each other, or the state of the repository. */
function refuseContradictions(
  options: MakeCommitOptions,
  origin: CommitOrigin,
  head: ObjectId | undefined,
): void {
  const given = DECISIONS.filter(([option]) =>
    [options[option]].flat().some((value) => value !== undefined && value !== false)
  );
  const deciders = new Map<string, string>();
  for (const [, flag, ...parts] of given) {
    for (const part of parts) {
      if (deciders.has(part)) {
        die(`Cannot combine ${deciders.get(part)} with ${flag}: both choose the ${part}`);
      }
      deciders.set(part, flag);
    }
  }

  if (options.amend && origin !== "commit") die(`Cannot amend: a ${origin} is in progress`);
  if (options.amend && head === undefined) die("Cannot amend: the branch has no commit");
}

function cleanupOf(context: Context, options: MakeCommitOptions, opensEditor: boolean): Cleanup {
  const word = options.cleanup ?? context.config.get("commit.cleanup") ?? "default";
  switch (word) {
    case "strip":
    case "whitespace":
    case "verbatim":
      return word;
    case "scissors":
      return opensEditor ? "scissors" : "whitespace";
    case "default":
      return opensEditor ? "strip" : "whitespace";
  }
  die(`The cleanup mode must be strip, whitespace, verbatim, scissors or default, not '${word}'`);
}

function templateOf(context: Context, { template }: MakeCommitOptions): ByteString | undefined {
  if (template === false || template === "") return undefined;
  if (typeof template === "string") return context.fileArgument(template);

  const setting = context.config.get("commit.template");
  return setting ? expandTemplate(context, setting) : undefined;
}

/** The setting `commit.verbose`, which is a level or a boolean. */
function configuredVerbosity({ config }: Context): number {
  const level = config.entry("commit.verbose")?.value ?? "";
  return /^-?\d+$/.test(level) ? Number(level) : Number(config.bool("commit.verbose", false));
}

function readRequest(
  context: Context,
  paths: readonly ByteString[],
  options: MakeCommitOptions,
): CommitRequest {
  const origin = originOf(context);
  const head = context.repo.head();
  refuseContradictions(options, origin, head);

  const amend = options.amend === true;
  const fixup = fixupOf(options);
  if (fixup?.prefix === "amend") refuseBesideAmendment(options, paths, origin);
  const rewords = options.fixup?.startsWith("reword:") === true;
  const reuse = options.reuseMessage ?? options.reeditMessage ?? (amend ? "HEAD" : undefined);

  const isPick = origin === "cherry-pick" || origin === "rebase";
  const original = isPick ? "CHERRY_PICK_HEAD" : reuse;
  if (options.resetAuthor && original === undefined) {
    die("--reset-author works only with --amend, -c or -C");
  }
  const keepsAuthor = original !== undefined && !options.resetAuthor;

  const isWritten = Boolean(options.message?.length) || options.file !== undefined;
  const isComplete = isWritten || options.reuseMessage !== undefined || fixup?.prefix === "fixup";
  const opensEditor = options.edit ?? !isComplete;
  const startsEmpty = !isWritten && reuse === undefined && fixup === undefined;

  return {
    options,
    origin,
    amend,
    head,
    reuse,
    authorFrom: keepsAuthor ? commitNamed(context, original) : undefined,
    fixup,
    template: startsEmpty ? templateOf(context, options) : undefined,
    opensEditor,
    allowEmpty: fixup?.prefix === "amend" || options.allowEmpty === true,
    only: rewords || options.only === true,
    cleanup: cleanupOf(context, options, opensEditor),
    verbose: options.verbose ?? configuredVerbosity(context),
  };
}

function expandTemplate(context: Context, path: ByteString): ByteString {
  if (path.startsWith("~/")) return `${context.env.get("HOME") ?? ""}${path.slice(1)}`;
  return isAbsolute(path) ? path : `${context.repo.paths.workTree}/${path}`;
}

/** Commits the index, or some paths, with hooks and editor; returns the exit code. */
export function makeCommit(
  context: Context,
  options: MakeCommitOptions = {},
  paths: ByteString[] = [],
): number {
  context.demandWorkTree();
  const request = readRequest(context, paths, options);
  if (options.choose === undefined) return commit(context, request, paths);
  const before = context.repo.readIndex();
  try {
    options.choose();
    return commit(context, request, []);
  } finally {
    // The selected changes are staged for this commit only.
    if (context.repo.head() === request.head) context.repo.writeIndex(before);
  }
}

/** Returns the content that the options select. Each way has its own demand on the paths. */
function selectionOf(request: CommitRequest, [path]: readonly ByteString[]): Selection {
  const { options, origin, only, amend, allowEmpty, fixup } = request;
  const hasPaths = path !== undefined;
  if (options.include) return hasPaths ? "added" : die("--include needs paths");
  if (options.all) {
    return hasPaths ? die(`Cannot combine -a with paths such as '${path}'`) : "added";
  }
  if (!hasPaths && !only) return "staged";

  if (origin !== "commit") die(`Cannot commit only some paths: a ${origin} is in progress`);
  const hasPurpose = hasPaths || allowEmpty || (amend && fixup?.prefix !== "fixup");
  return hasPurpose ? "only" : die("--only needs paths");
}

/** A request with the content that it would commit. */
interface Candidate {
  readonly request: CommitRequest;
  readonly index: GitIndex;
  readonly settings: StatusSettings;
}

function changesOf(context: Context, { request, index, settings }: Candidate) {
  const tree = request.amend ? parentTree(context) : headTree(context);
  return statusInfo(context, index, tree, { ...settings, paths: [] });
}

/** Shows the status in place of a commit; returns whether there is something to commit. */
function preview(context: Context, candidate: Candidate, committing: boolean): boolean {
  const { request: { amend, origin }, index, settings } = candidate;
  const info = changesOf(context, candidate);
  printStatus(context, index, info, settings, { committing, amend });
  return info.staged.length > 0 || (origin === "merge" && info.unmerged.length === 0);
}

/** A complete commit, whose message is still the text for the hooks and the editor. */
interface Proposal {
  readonly commit: Commit;
  readonly source: ByteString[];
  readonly comment: string;
}

function propose(context: Context, candidate: Candidate, author: ByteString): Proposal {
  const { request, index, settings } = candidate;
  const { head, amend, opensEditor, options } = request;
  const header = {
    tree: writeIndexTree(context.repo, index),
    parents: amend ? readCommit(context.repo.objects, head!).parents : nextParents(context, head),
    author,
    committer: context.ident("committer"),
    extra: extraHeaders(context, request),
  };

  const { text, source } = composeMessage(context, request);
  const comment = commentCharacter(context, text);
  const details = { ...header, comment, index, settings, text };
  const showsStatus = opensEditor && (options.status ?? context.config.bool("commit.status", true));
  const info = showsStatus ? unlessDenied(() => changesOf(context, candidate)) : undefined;
  const help = info === undefined ? "" : messageTemplate(context, request, { ...details, info });
  return { commit: { ...header, message: text + help }, source, comment };
}

/** Explains that there is nothing to commit. The message is kept for another try. */
function declineEmpty(context: Context, candidate: Candidate, message: ByteString): undefined {
  context.failureReason = "nothing_to_commit";
  preview(context, candidate, false);
  context.err(adviceWhenEmpty(candidate.request));
  writeFile(context.gitPath("COMMIT_EDITMSG"), message);
}

/** The variable that tells hooks when no editor will be opened. */
function editorVariable({ opensEditor }: CommitRequest): Record<string, string> {
  return opensEditor ? {} : { GIT_EDITOR: ":" };
}

/** Returns the commit that the hooks and the user agree to, if they do. No ref changes. */
function negotiate(context: Context, offered: Candidate, files: CommitIndex): Commit | undefined {
  const { request } = offered;
  const { noVerify } = request.options;
  const author = authorOf(context, request);
  const env = {
    ...authorVariables(author),
    ...editorVariable(request),
    GIT_INDEX_FILE: decodeText(files.path),
  };

  const isInspected = !noVerify && context.hookPath("pre-commit") !== undefined;
  if (isInspected && context.runHook("pre-commit", [], { env }) !== 0) return undefined;
  const candidate = isInspected ? { ...offered, index: files.reread() } : offered;

  const { commit, source, comment } = propose(context, candidate, author);
  const submission = { file: "COMMIT_EDITMSG", text: commit.message, source, env, noVerify };
  const text = request.allowEmpty || !isEmptyCommit(context, request, commit.tree)
    ? reviewMessage(context, { ...submission, edit: request.opensEditor })
    : declineEmpty(context, candidate, commit.message);
  return text === undefined
    ? undefined
    : { ...commit, message: acceptMessage(request, text, comment) };
}

/** Moves the branch and the index together, or neither; returns the new commit. */
function transact(
  context: Context,
  request: CommitRequest,
  settings: StatusSettings,
  paths: ByteString[],
): ObjectId | undefined {
  const { head, options } = request;
  const selection = selectionOf(request, paths);
  using files = new CommitIndex(context);
  const indexes = selectContent(context, selection, paths);
  refuseUnresolved(context, indexes.committed);

  // With nothing to take back, hooks can have the real index, and are free to change it.
  files.offer(indexes);
  if (selection === "staged") files.install();

  const agreed = negotiate(context, { request, settings, index: indexes.committed }, files);
  if (agreed === undefined) return undefined;

  const action = options.reflogAction ?? reflogAction(request);
  const id = recordCommit(context, agreed, { head, action, signing: options.gpgSign });
  files.install();
  return id;
}

/** Tells the hooks and the user about a new commit. */
function announce(context: Context, request: CommitRequest, id: ObjectId): void {
  const { head, amend, authorFrom, options } = request;
  const rewrites: [ObjectId, ObjectId][] = amend && !options.noPostRewrite ? [[head!, id]] : [];
  const summary = {
    isFirst: head === undefined,
    showsDate: (authorFrom ?? options.date) !== undefined,
  };

  context.runHook("post-commit", [], { env: editorVariable(request) });
  announceRewrites(context, "amend", rewrites, readCommit(context.repo.objects, id).author);
  if (!options.quiet) reportNewCommit(context, id, summary);
}

function commit(context: Context, request: CommitRequest, paths: ByteString[]): number {
  const { dryRun, report = {} } = request.options;
  const settings = statusSettings(context, report, false);
  if (dryRun || report.long || settings.format !== "long") {
    const { committed } = selectContent(context, selectionOf(request, paths), paths);
    return preview(context, { request, settings, index: committed }, true) ? 0 : 1;
  }

  const id = transact(context, request, settings, paths);
  if (id === undefined) return 1;

  announce(context, request, id);
  finishAutostash(context, true);
  return 0;
}

/** The headers of the new commit: an amended one keeps those that still hold. */
function extraHeaders(context: Context, request: CommitRequest): Commit["extra"] {
  const { amend, head, reuse, options } = request;
  const old = amend ? readCommit(context.repo.objects, head!).extra : [];
  const keepsMessage = reuse !== undefined && !options.message?.length &&
    options.file === undefined;
  return [
    ...keepsMessage
      ? readForReuse(context, commitNamed(context, reuse)).extra
      : encodingHeader(context),
    ...mergeTagHeaders(context),
    ...old.filter(([key]) => !/^(gpgsig|encoding$)/.test(key)),
  ];
}

type Position = Pick<CommitRequest, "head" | "amend" | "origin">;

/** Whether a commit of a tree would record nothing. A merge always records something. */
export function isEmptyCommit(
  context: Context,
  { head, amend, origin }: Position,
  tree: ObjectId,
): boolean {
  const parents = amend ? readCommit(context.repo.objects, head!).parents : [head];
  return origin !== "merge" && parents.length < 2 && tree === context.treeOf(parents[0]);
}

/** The start of a commit's line in the reflog. */
export function reflogAction(request: Position): ByteString {
  if (request.head === undefined) return "commit (initial)";
  if (request.amend) return "commit (amend)";
  return request.origin === "commit" ? "commit" : `commit (${request.origin})`;
}

/** The variables by which hooks see who the author is. */
function authorVariables(author: ByteString): Record<string, string> {
  const { name, email, time, zone } = parseSignature(author);
  return {
    GIT_AUTHOR_NAME: decodeText(name),
    GIT_AUTHOR_EMAIL: decodeText(email),
    GIT_AUTHOR_DATE: `@${time} ${zone}`,
  };
}

/** The author: each option replaces its part of the reused commit's author, or of the user. */
function authorOf(context: Context, { options, authorFrom, head }: CommitRequest): ByteString {
  const { author, date } = options;
  const reused = authorFrom === undefined
    ? undefined
    : parseSignature(readForReuse(context, authorFrom).author);
  const moment = date === undefined ? reused : parseDate(date) ?? vagueMoment(date);
  const person = author === undefined || /<.*>/.test(author)
    ? author
    : authorLike(context, author, head);
  const [name, email] = person?.split(/[<>]/) ?? [reused?.name, reused?.email];

  return context.ident("author", {
    ...moment && { date: `@${moment.time} ${moment.zone}` },
    ...name !== undefined && { name: trimSpace(name), email },
  });
}

function authorLike(context: Context, text: ByteString, head: ObjectId | undefined): ByteString {
  const wanted = text.toLowerCase();
  for (
    const { id } of walkCommits(context.repo.objects, { include: head === undefined ? [] : [head] })
  ) {
    const who = readForReuse(context, id).author.replace(/ \d+ [+-]\d+$/, "");
    if (who.toLowerCase().includes(wanted)) return who;
  }
  die(`No earlier author matches '${text}'; give --author as 'Name <address>'`);
}

/** Reads a date such as "yesterday", in the local zone. */
function vagueMoment(text: ByteString): { time: number; zone: string } {
  const time = isApproximateDate(text)
    ? approximateDate(text)
    : die(`Cannot read '${text}' as a date`);
  return { time, zone: localZone(time) };
}
