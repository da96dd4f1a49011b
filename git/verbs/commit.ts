/**
 * Committing, with hooks, editor and signature.
 *
 * @module
 */
import { type ByteString, decodeText, trimSpace } from "../_bytes.ts";
import { isAbsolute, readTextIfAny, stat, writeFile } from "../_files.ts";
import { CommitIndex, type CommitOrigin, refusePartial } from "./commit_index.ts";
import {
  acceptMessage,
  type Cleanup,
  commitNamed,
  type CommitRequest,
  composeMessage,
  messageTemplate,
} from "./_commit_message.ts";
import { copyRewrittenNotes } from "./commit_notes.ts";
import { reportNewCommit } from "./_commit_summary.ts";
import { type Context, die, Exit } from "./context.ts";
import { headTree, parentTree } from "./head_tree.ts";
import { finishAutostash } from "./merging/autostash.ts";
import { addSignoff, commentCharacter } from "./message.ts";
import { encodingHeader, nextParents, recordCommit } from "./record_commit.ts";
import { approximateDate, isApproximateDate, localZone, parseDate } from "../date.ts";
import type { IdentityOptions } from "../ident.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { type Commit, parseSignature } from "../objects/objects.ts";
import { walkCommits } from "../rev_list.ts";
import { writeIndexTree } from "../status.ts";
import { interpretTrailers } from "./add_trailers.ts";
import { mergeTagHeaders } from "./merging/merge_message.ts";
import { printStatus, statusInfo, type StatusReportOptions, statusSettings } from "./status.ts";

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

const EMPTY_AMEND = "The amended commit would change nothing.\n" +
  "To keep it all the same, pass --allow-empty. To drop it: git reset HEAD^\n";
const EMPTY_PICK = "The previous cherry-pick is now empty, possibly due to conflict resolution.\n" +
  "To keep it all the same: git commit --allow-empty\n";

function refuseCombination(pairs: [boolean, string][]): void {
  const given = pairs.filter(([on]) => on).map(([, name]) => `'${name}'`);
  if (given.length < 2) return;
  const last = given.pop();
  die(
    given.length === 1
      ? `Cannot combine ${given[0]} with ${last}`
      : `Cannot combine ${given.join(", ")} with ${last}`,
  );
}

/** How to go on after a pick that would change nothing. */
function afterEmptyPick(context: Context, origin: CommitOrigin): ByteString {
  if (origin === "rebase") return "To leave it out: git rebase --skip\n";
  return stat(`${context.repo.paths.gitDir}/sequencer`) === undefined
    ? "To leave it out: git cherry-pick --skip\n"
    : "To go on after that: git cherry-pick --continue\n" +
      "To leave it out: git cherry-pick --skip\n";
}

/** The operation that the next commit concludes. */
export function originOf(context: Context): CommitOrigin {
  const { gitDir } = context.repo.paths;
  if (stat(`${gitDir}/MERGE_HEAD`) !== undefined) return "merge";
  if (stat(`${gitDir}/CHERRY_PICK_HEAD`) === undefined) return "commit";
  const { refs } = context.repo;
  const rebasing = stat(`${gitDir}/rebase-merge`) !== undefined;
  return rebasing && refs.id("REBASE_HEAD") === refs.id("CHERRY_PICK_HEAD")
    ? "rebase"
    : "cherry-pick";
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
  const given = (name: keyof MakeCommitOptions) => options[name] !== undefined;
  const wholeMessages: [boolean, string][] = [
    [given("reuseMessage"), "-C"],
    [given("reeditMessage"), "-c"],
    [given("file"), "-F"],
  ];
  refuseCombination([...wholeMessages, [Boolean(options.message?.length), "-m"]]);
  refuseCombination([...wholeMessages, [given("fixup"), "--fixup"]]);
  refuseCombination([[given("squash"), "--squash"], [given("fixup"), "--fixup"]]);
  refuseCombination([[options.resetAuthor === true, "--reset-author"], [
    given("author"),
    "--author",
  ]]);
  refuseCombination([
    [options.all === true, "-a/--all"],
    [options.include === true, "-i/--include"],
    [options.only === true, "-o/--only"],
    [given("choose"), "--interactive/-p/--patch"],
  ]);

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
  const original = reuse ?? (isPick ? "CHERRY_PICK_HEAD" : undefined);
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
    allowEmpty: rewords || options.allowEmpty === true,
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
  context.needWorkTree();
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

function commit(context: Context, request: CommitRequest, paths: ByteString[]): number {
  const { repo } = context;
  const options = request.options;
  const { origin, amend, head } = request;
  const settings = statusSettings(context, options.report ?? {}, false);
  if (options.all && paths.length > 0) {
    die(`Cannot combine -a with paths such as '${paths[0]}'`);
  }

  if (
    paths.length === 0 &&
    (options.include ||
      (request.only && !request.allowEmpty && (!amend || request.fixup?.prefix === "fixup")))
  ) die("--include and --only need paths");
  const partial = !options.include && (paths.length > 0 || request.only);
  if (partial) refusePartial(origin);
  const choice = {
    all: options.all === true,
    include: options.include === true,
    paths,
    only: request.only,
  };
  const dry = options.dryRun || settings.format !== "long" || options.report?.long === true;
  using prepared = CommitIndex.prepare(context, choice, dry);
  const showStatus = (committing: boolean): boolean => {
    const tree = amend ? parentTree(context) : headTree(context);
    const info = statusInfo(context, prepared.committed, tree, { ...settings, paths: [] });
    printStatus(context, prepared.committed, info, settings, { committing, amend });
    return info.staged.length > 0 || (origin === "merge" && info.unmerged.length === 0);
  };
  if (dry) return showStatus(true) ? 0 : 1;
  const author = authorOf(context, request);
  const hookEnvironment = {
    ...authorVariables(author),
    ...prepared.environment(),
    ...(request.opensEditor ? {} : { GIT_EDITOR: ":" }),
  };
  const runHook = (name: string, hookArguments: ByteString[] = []): number =>
    context.runHook(name, hookArguments, { env: hookEnvironment });
  if (!options.noVerify && context.hookPath("pre-commit") !== undefined) {
    if (runHook("pre-commit") !== 0) return 1;
    prepared.reload();
  }
  const composed = composeMessage(context, request);
  let text = composed.text;
  if (options.signoff) text = addSignoff(context, text);
  const committer = context.ident("committer");
  if (options.trailer?.length) {
    text = interpretTrailers(context, text, (options.trailer ?? []).map((text) => ({ text })));
  }
  const comment = commentCharacter(context, text);
  const tree = writeIndexTree(repo, prepared.committed);
  const refused = !request.allowEmpty && isEmptyCommit(context, request, tree);
  if (
    request.opensEditor &&
    (options.status ?? context.config.bool("commit.status", true))
  ) {
    const info = statusInfo(
      context,
      prepared.committed,
      amend ? parentTree(context) : headTree(context),
      {
        ...settings,
        paths: [],
      },
    );
    text += messageTemplate(context, request, {
      author,
      committer,
      comment,
      info,
      settings,
      index: prepared.committed,
      hasScissors: composed.hasScissors,
    });
  }
  const file = `${repo.paths.gitDir}/COMMIT_EDITMSG`;
  const shownFile = repo.paths.gitDir === `${repo.paths.workTree}/.git`
    ? ".git/COMMIT_EDITMSG"
    : file;
  writeFile(file, text);
  if (refused) {
    context.failureReason = "nothing_to_commit";
    showStatus(false);
    if (amend) context.err(EMPTY_AMEND);
    else if (origin !== "commit") context.err(EMPTY_PICK + afterEmptyPick(context, origin));
    return 1;
  }
  if (runHook("prepare-commit-msg", [shownFile, ...composed.source]) !== 0) return 1;
  if (request.opensEditor) {
    try {
      context.edit(file, prepared.environment());
    } catch (error) {
      if (!(error instanceof Exit)) throw error;
      throw new Exit(1, `${error.text}To commit without an editor, pass -m MESSAGE or -F FILE.\n`);
    }
  }
  if (!options.noVerify && runHook("commit-msg", [shownFile]) !== 0) return 1;
  const message = acceptMessage(request, readTextIfAny(file) ?? "", comment);
  const parents = amend ? readCommit(repo.objects, head!).parents : nextParents(context, head);
  const id = recordCommit(context, {
    tree,
    parents,
    author,
    committer,
    message,
    extra: extraHeaders(context, request),
  }, { head, action: options.reflogAction ?? reflogAction(request), signing: options.gpgSign });
  prepared.commit();
  context.runHook("post-commit", [], { env: request.opensEditor ? {} : { GIT_EDITOR: ":" } });
  if (amend && !options.noPostRewrite) {
    // Git has put the author of the commit into its environment by now.
    copyRewrittenNotes(context, "amend", [[head!, id]], readCommit(repo.objects, id).author);
    context.runHook("post-rewrite", ["amend"], { input: `${head} ${id}\n` });
  }
  if (!options.quiet) {
    const from = parents[0] === undefined ? undefined : commitLinks(repo.objects, parents[0]).tree;
    reportNewCommit(
      context,
      id,
      from,
      repo.headBranch(),
      head === undefined,
      author,
      committer,
      {
        date: request.authorFrom !== undefined || options.date !== undefined,
      },
    );
  }
  finishAutostash(context, true);
  return 0;
}

/** The headers of the new commit: an amended one keeps those that still hold. */
function extraHeaders(context: Context, { amend, head }: CommitRequest): Commit["extra"] {
  const old = amend ? readCommit(context.repo.objects, head!).extra : [];
  return [
    ...encodingHeader(context),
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
  const layers: IdentityOptions[] = [];
  if (authorFrom !== undefined) {
    const { name, email, time, zone } = parseSignature(
      readCommit(context.repo.objects, authorFrom).author,
    );
    layers.push({ name, email, date: `@${time} ${zone}` });
  }
  if (options.author !== undefined) {
    const isComplete = /<.*>/.test(options.author);
    const person = isComplete ? options.author : authorLike(context, options.author, head);
    const [name, email] = person.split(/[<>]/);
    layers.push({ name: trimSpace(name!), email });
  }
  if (options.date !== undefined) layers.push({ date: dateOrDie(options.date) });
  return context.ident("author", Object.assign({}, ...layers));
}

function authorLike(context: Context, text: ByteString, head: ObjectId | undefined): ByteString {
  const wanted = text.toLowerCase();
  for (
    const { id } of walkCommits(context.repo.objects, { include: head === undefined ? [] : [head] })
  ) {
    const who = readCommit(context.repo.objects, id).author.replace(/ \d+ [+-]\d+$/, "");
    if (who.toLowerCase().includes(wanted)) return who;
  }
  die(`No earlier author matches '${text}'; give --author as 'Name <address>'`);
}

function dateOrDie(text: ByteString): ByteString {
  const parsed = parseDate(text);
  if (parsed === undefined) {
    if (!isApproximateDate(text)) die(`Cannot read '${text}' as a date`);
    return `@${approximateDate(text)} ${localZone(approximateDate(text))}`;
  }
  return `@${parsed.time} ${parsed.zone}`;
}
