/**
 * `git am`: makes commits of the patches in mails.
 *
 * Each mail passes through a route: a list of steps, any of which can end its turn with an outcome.
 * `--continue` and `--skip` only choose another route for the first mail.
 *
 * @module
 */
import { type ByteString, joinLines, shellQuote } from "../_bytes.ts";
import { directoryName, exists, joinPath, lstat, readTextIfAny } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { splitWords } from "../system/program.ts";
import { currentTime, formatZone, localZone } from "../text/date.ts";
import { type DiffPair, diffTrees } from "../diff/tree_diff.ts";
import type { IndexEntry } from "../index_file.ts";
import { type MailedPatch, parseMail, splitMailbox } from "../text/mail.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { formatSignature, parseSignature } from "../objects/objects.ts";
import { diffTreeIndex, writeIndexTree } from "../worktree/status.ts";
import { applyMerge } from "../verbs/merging/apply_merge.ts";
import { formatAuthorScript, parseAuthorScript } from "../verbs/merging/author_script.ts";
import { headTree } from "../verbs/head_tree.ts";
import { forgetOperations, undoRecord, writeStateFiles } from "../verbs/merging/merge_state.ts";
import { addSignoff, cleanupMessage } from "../verbs/message.ts";
import { recordCommit, setOrigHead } from "../verbs/record_commit.ts";
import { clearOpenConflicts, rerere } from "../verbs/merging/rerere.ts";
import { die, Exit } from "../verbs/context.ts";
import { switchTree } from "../worktree.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
  signingOption,
} from "../verbs/option_parser.ts";
import { applyText } from "./apply.ts";
import { mergeOfPatch, treesOfPatch } from "../verbs/patching/merge_patch.ts";
import { readMailboxes } from "./mailsplit.ts";
import { MailQueue } from "./patching/mail_queue.ts";
import {
  findBlocked,
  findEdited,
  findExposed,
  storeCopy,
  withoutBlocked,
  writeBeside,
} from "./patching/obstacles.ts";
import { encodingHeader } from "../verbs/commit_encoding.ts";

const USAGE =
  "git am [options] [MAILBOX...]\n       git am (--continue | --skip | --abort | --quit)";
const OPTIONS: OptionSpecs = [
  { names: ["3", "3way"] },
  { names: ["abort"] },
  { names: ["allow-empty"] },
  { names: ["C"], kind: "value" },
  { names: ["committer-date-is-author-date"] },
  { names: ["r", "resolved", "continue"] },
  { names: ["directory"], kind: "value" },
  { names: ["empty"], kind: "value" },
  { names: ["exclude"], kind: "list" },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["ignore-date"] },
  { names: ["ignore-space-change"] },
  { names: ["ignore-whitespace"] },
  { names: ["include"], kind: "list" },
  { names: ["i", "interactive"] },
  { names: ["k", "keep"] },
  { names: ["keep-cr"] },
  { names: ["keep-non-patch"] },
  { names: ["m", "message-id"] },
  { names: ["p"], kind: "value" },
  { names: ["patch-format"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["quit"] },
  { names: ["quoted-cr"], kind: "value" },
  { names: ["reject"] },
  { names: ["rerere-autoupdate"] },
  { names: ["resolvemsg"], kind: "value" },
  { names: ["c", "scissors"] },
  { names: ["show-current-patch"], kind: "optional" },
  { names: ["s", "signoff"] },
  { names: ["skip"] },
  { names: ["u", "utf8"] },
  { names: ["whitespace"], kind: "value" },
];
const APPLY_OPTIONS = [
  "C",
  "directory",
  "exclude",
  "ignore-space-change",
  "ignore-whitespace",
  "include",
  "p",
  "reject",
  "whitespace",
];

/** A patch that StGit or Mercurial exported, as a mail. */
function asMail(text: ByteString, format: string | undefined): ByteString {
  if (format === "hg" || text.startsWith("# HG changeset patch")) {
    const [header] = /^(?:# .*\n)*/.exec(text)!;
    const [, time, west] = /^# Date (\d+) (-?\d+)/m.exec(header) ?? [];
    return `From: ${/^# User (.*)/m.exec(header)?.[1] ?? ""}\nDate: ${
      time ? `@${time} ${formatZone(-Number(west) / 60)}` : ""
    }\n\n${text.slice(header.length)}`;
  }
  if (format === "stgit" || /^(?!From:? ).*\n\n(From|Author|Date):/.test(text)) {
    return `Subject: ${text.replace(/^Author:/m, "From:")}`;
  }
  if (format === undefined && !/^\s*(From |[!-9;-~]+:|$)/.test(text)) {
    throw new Exit(128, "Cannot tell what kind of patch this is; name it with --patch-format\n");
  }
  return text;
}

function readMails(cli: Cli, o: Options): ByteString[] {
  const format = o.text("patch-format");
  let texts = readMailboxes(cli, o.rest);
  if (o.rest.length > 0 && texts[0] === "") {
    throw new Exit(128, "Cannot tell what kind of patch this is; name it with --patch-format\n");
  }
  if (format === "stgit-series" || texts[0]?.startsWith("# This series applies on GIT commit")) {
    texts = readMailboxes(
      cli,
      texts[0]!.split("\n").filter((line) => /^[^#]/.test(line)).map((name) =>
        joinPath(directoryName(o.rest[0] ?? ""), name)
      ),
    );
  }
  return texts.flatMap((text) =>
    splitMailbox(asMail(text, format), {
      keepCr: o.toggle("keep-cr") ?? cli.config.bool("am.keepcr", false),
      mboxrd: format === "mboxrd",
    })
  );
}

/** The options that last until the queue is empty, by the names of their files. */
function lastingOptions({ config }: Cli, o: Options): Record<string, ByteString | boolean> {
  return {
    "apply-opt": o.forward(...APPLY_OPTIONS).map(shellQuote).join(" "),
    "applying": "",
    "keep": o.flag("keep-non-patch") ? "b" : o.flag("keep"),
    "messageid": o.toggle("message-id") ?? config.bool("am.messageid", false),
    "quiet": o.flag("quiet"),
    "quoted-cr": o.text("quoted-cr") ?? config.get("mailinfo.quotedcr") ?? "",
    "scissors": o.toggle("scissors") ?? config.bool("mailinfo.scissors", false),
    "sign": o.flag("signoff"),
    "threeway": o.toggle("3way") ?? config.bool("am.threeway", false),
    "utf8": !o.negated("utf8"),
  };
}

interface Job {
  readonly cli: Cli;
  readonly o: Options;
  readonly queue: MailQueue;
  /** The files that `--skip` has removed, because they are outside the sparse checkout. */
  leftOut: IndexEntry[];
}

/** The end of a mail's turn without a commit. */
interface Outcome {
  /** Whether the user must step in. Otherwise the mail is dropped. */
  readonly stops: boolean;
  readonly text?: ByteString;
}

type Step = (job: Job) => Outcome | void;

const DROPPED: Outcome = { stops: false };
const NO_PATCH: Outcome = { stops: true, text: "The mail contains no patch." };
/** The sender of the note that some mail programs keep in a mailbox. */
const BOOKKEEPER = "Mail System Internal Data";

function say({ cli, o, queue }: Job, lines: readonly ByteString[]): void {
  if (!(o.toggle("quiet") ?? queue.isOn("quiet"))) cli.out(joinLines(lines));
}

function titleOf(queue: MailQueue): ByteString {
  return queue.read("final-commit").split("\n", 1)[0]!;
}

function stagedChanges(cli: Cli): DiffPair[] {
  return diffTreeIndex(cli.repo, headTree(cli), cli.repo.readIndex(), { cached: true });
}

/** Keeps the user's staged changes out of the commits, and out of the reach of `--abort`. */
function protectStaged({ cli, queue }: Job): void {
  const intents = cli.repo.readIndex().entries.filter(({ intentToAdd }) => intentToAdd);
  const files = [...stagedChanges(cli).map((pair) => pair.new), ...intents];
  const paths = [...new Set(files.map(({ path }) => path))].join(" ");

  queue.write({ dirtyindex: paths === "" ? undefined : "t\n" });
  if (paths !== "") die(`Cannot apply patches over staged changes; commit or stash ${paths}`);
}

function currentMail({ cli, queue }: Job): MailedPatch {
  return parseMail(queue.read(queue.current), {
    encoding: queue.isOn("utf8") ? cli.config.get("i18n.commitencoding") ?? "UTF-8" : undefined,
    keep: ({ b: "brackets", t: "all" } as const)[queue.value("keep")],
    messageId: queue.isOn("messageid"),
    scissors: queue.isOn("scissors"),
    stripCr: queue.value("quoted-cr") === "strip",
  });
}

/** Writes the parts of the mail, unless an earlier run has, since the user may have edited those. */
function unpack(job: Job): Outcome | void {
  const { cli, queue } = job;
  if (queue.read("author-script") !== "") return;

  const { name, email, date, subject, body, patch } = currentMail(job);
  const message = cleanupMessage(`${subject}\n\n${body}`, "whitespace", "#");
  queue.write({
    "final-commit": queue.isOn("sign") ? addSignoff(cli, message) : message,
    msg: body,
    patch,
  });
  if (name + patch === "") return NO_PATCH;
  if (name === BOOKKEEPER) return DROPPED;

  const author = cli.ident("author", { name, email, date: date || undefined, strict: true });
  queue.write({ "author-script": formatAuthorScript(author) });
}

/** The answers of `--interactive`. The question is repeated after those with an `aside`. */
const ANSWERS: Readonly<Record<string, { aside?: Step; decide?: Step }>> = {
  a: { decide: ({ o }) => void o.values.delete("interactive") },
  e: { aside: ({ cli, queue }) => void cli.edit(queue.path("final-commit")) },
  n: {
    decide: (job) => {
      protectStaged(job);
      return DROPPED;
    },
  },
  v: { aside: ({ cli, queue }) => cli.out(queue.read("patch")) },
  y: { decide: () => {} },
};

function consult(job: Job): Outcome | void {
  const rule = `${"-".repeat(26)}\n`;
  const question = "Apply it? (y: yes, n: no, e: edit, v: view, a: all): ";

  while (job.o.flag("interactive")) {
    const message = rule + job.queue.read("final-commit") + rule;
    const reply = job.cli.ask(`The commit will have this message:\n${message}${question}`) ??
      die("The input ended before the question was answered");

    const { aside, decide } = ANSWERS[reply.charAt(0).toLowerCase()] ?? {};
    if (decide !== undefined) return decide(job);
    aside?.(job);
  }
}

/** A step that runs a hook, with files of the queue as its arguments, and obeys its veto. */
function approvalOf(hook: string, ...files: string[]): Step {
  return ({ cli, queue }) => {
    if (cli.runHook(hook, files.map((name) => queue.path(name))) !== 0) throw new Exit(1);
  };
}

function announcement(words: string): Step {
  return (job) => say(job, [`${words}: ${titleOf(job.queue)}`]);
}

function misfit({ cli, queue }: Job, error?: ByteString): Outcome {
  if (error !== undefined) cli.error(error);
  cli.advise("amWorkDir", "To look at the patch: git am --show-current-patch=diff");
  return { stops: true, text: `Stopped at patch ${queue.current}: ${titleOf(queue)}` };
}

function removeUnedited({ repo }: Cli, entries: readonly IndexEntry[]): void {
  const gate = new WorktreeGate(repo, FORCE.none);
  for (const entry of entries) {
    if (!gate.hasEdits(entry)) gate.remove(entry.path);
  }
}

function stagePatch(job: Job): Outcome | void {
  const { cli, o, queue } = job;
  const mayMerge = o.toggle("3way") ?? queue.isOn("threeway");
  const patch = queue.read("patch");
  const args = [...splitWords(queue.read("apply-opt")), ...o.forward("reject")];

  // Trying the patch brings its files back, but these should stay away if it does not fit.
  const absent = job.leftOut.filter(({ path }) => !lstat(cli.repo.worktreePath(path)));
  const direct = ["--index", mayMerge ? "--quiet" : "--no-quiet", ...args];
  const code = applyText(cli, patch, direct, ".git/rebase-apply/patch");
  if (code === 0) return;

  removeUnedited(cli, absent);
  const trees = mayMerge ? treesOfPatch(cli, patch, args, cli.treeOf(cli.repo.head())) : undefined;
  return typeof trees === "object"
    ? stageMerge(job, trees, code === PATCH_OBSTRUCTED)
    : misfit(job, trees);
}

/** The exit code of `apply` for a patch that fits, where a file or folder is in the way. */
const PATCH_OBSTRUCTED = 128;

/** Stages the change between two trees as a cherry-pick would. */
function stageMerge(
  job: Job,
  { before, after }: { before: ObjectId; after: ObjectId },
  sparesIgnored: boolean,
): Outcome | void {
  const { cli, cli: { repo }, o, queue } = job;
  const ours = cli.treeOf(repo.head());
  const labels = { ours: "HEAD", theirs: titleOf(queue) };
  const merge = mergeOfPatch(cli, { before, after }, labels.theirs);
  const diverged = diffTrees(repo.objects, ours, before).filter(({ status }) => status !== "D");

  const trees = { before, after, ours, merged: merge.tree };
  const edited = findEdited(repo, trees);
  if (edited !== undefined) return misfit(job, `Cannot merge ${edited}: it has local changes`);

  const exposed = findExposed(repo, trees, merge);
  const blocked = repo.updateIndex((index) => {
    const blocked = findBlocked(repo, index, trees);
    const rest = withoutBlocked(repo, index, merge, blocked);
    if (sparesIgnored) {
      switchTree(repo, index, ours, rest.tree, { overwriteIgnored: false, dry: true });
    }
    applyMerge(cli, index, ours, rest);
    return blocked;
  });
  for (const path of exposed) storeCopy(cli, path);
  for (const file of blocked) writeBeside(cli, repo.readIndex(), file, labels[file.side]);

  say(job, [
    "Merging the patch, since it was made for other versions of these files:",
    ...diverged.map((pair) => `${pair.status}\t${pair.new.path}`),
    ...merge.messages.map(({ text }) => text),
  ]);

  if (!merge.clean || blocked.length > 0) {
    rerere(cli, o.toggle("rerere-autoupdate"));
    return misfit(job, "The patch conflicts with this branch");
  }
  if (merge.tree === ours) return { stops: false, text: "The branch already has these changes." };
}

/** Chooses the route for a patch that the user has dealt with, by what the index holds. */
function routeOfStaged({ cli, o, queue }: Job): Step {
  const stop = (text: ByteString): Step => () => ({ stops: true, text });

  const { U: conflicts, ...resolved } = Object.groupBy(stagedChanges(cli), ({ status }) => status);
  if (conflicts !== undefined) {
    const paths = conflicts.map((pair) => pair.new.path).join(", ");
    return stop(`Resolve the conflicts in ${paths}, and then run 'git add' or 'git rm'.`);
  }
  if (Object.keys(resolved).length > 0) return route(consult, commit);
  return o.flag("allow-empty") && queue.read("patch") === ""
    ? route(consult, announcement("Committing without changes"), commit)
    : stop(
      "Nothing is staged. Stage your fix with 'git add', or skip the patch if the branch already has it.",
    );
}

/** The fields of a commit that come from the mail. */
function draftOf({ cli, o, queue }: Job) {
  const sender = parseSignature(parseAuthorScript(cli, queue.read("author-script")));
  const now = currentTime(cli.env);
  const { time, zone } = o.flag("ignore-date") ? { time: now, zone: localZone(now) } : sender;
  const date = o.flag("committer-date-is-author-date") ? `@${time} ${zone}` : undefined;

  return {
    author: formatSignature({ ...sender, time, zone }),
    committer: cli.ident("committer", { date }),
    extra: encodingHeader(cli),
    message: queue.read("final-commit"),
  };
}

function commitStaged(job: Job): void {
  const { cli, cli: { repo }, o } = job;
  const head = repo.head();
  recordCommit(cli, {
    ...draftOf(job),
    parents: head === undefined ? [] : [head],
    tree: repo.updateIndex((index) => writeIndexTree(repo, index)),
  }, { head, action: "am", signing: signingOption(o), mailed: true });

  if (head === undefined) cli.err("The patch made the first commit of the branch\n");
}

/** Joins steps into one, which ends at the first outcome. */
function route(...steps: Step[]): Step {
  return (job) => {
    for (const step of steps) {
      const outcome = step(job);
      if (outcome) return outcome;
    }
  };
}

// The places of the hooks are those of githooks(5).
const approveMessage = approvalOf("applypatch-msg", "final-commit");
const commit = route(
  approvalOf("pre-applypatch"),
  commitStaged,
  ({ cli }) => void cli.runHook("post-applypatch"),
);

/** Commits a patch that has just been staged. If that fails, `Git.abort()` needs to know its tree. */
function commitPatch(job: Job): Outcome | void {
  const { cli, cli: { repo }, queue } = job;
  try {
    return commit(job);
  } catch (error) {
    const index = repo.readIndex();
    if (!index.unmerged) {
      queue.write({ staged: undoRecord(cli.treeOf(repo.head()), writeIndexTree(repo, index)) });
    }
    throw error;
  }
}

const WITH_PATCH = route(approveMessage, announcement("Applying"), stagePatch, commitPatch);

/** The routes of a mail without a patch, by the value of `--empty`. */
const WITHOUT_PATCH: Readonly<Record<string, Step>> = {
  drop: announcement("Leaving out a mail without a patch"),
  keep: route(approveMessage, announcement("Committing without changes"), commit),
  stop: () => NO_PATCH,
};

const FROM_MAIL = route(
  unpack,
  consult,
  (job) =>
    (job.queue.read("patch") === "" ? WITHOUT_PATCH[job.o.text("empty") ?? "stop"]! : WITH_PATCH)(
      job,
    ),
);
const FROM_INDEX = route(announcement("Applying"), (job) => routeOfStaged(job)(job));

function waysOn({ o, queue }: Job): ByteString {
  const remedy = queue.read("patch") === ""
    ? "--continue if you have staged something, or else --allow-empty"
    : "--continue once you have staged a fix";
  return o.text("resolvemsg") ??
    "You can drop the series (git am --abort) or only this patch (git am --skip).\n" +
      `To keep the patch, run git am ${remedy}.`;
}

/** Gives each mail its turn, or fails at the first that needs the user. */
function drain(job: Job, firstRoute: Step): void {
  for (const turn of job.queue.turns()) {
    const { stops, text } = (turn === 0 ? firstRoute : FROM_MAIL)(job) || DROPPED;
    if (stops) {
      job.cli.out(`${text}\n${waysOn(job)}\n`);
      throw new Exit(128);
    }
    if (text !== undefined) say(job, [text]);
  }
}

/** The work of an action, after which the queue is removed. */
interface Course {
  /** The ref that the branch, the index and the patched files go back to. */
  readonly rewindTo?: "HEAD" | "ORIG_HEAD";
  /** The route of the current mail. Without one, all mails are given up. */
  readonly firstRoute?: Step;
}

const COURSES = {
  "abort": { rewindTo: "ORIG_HEAD" },
  "allow-empty": { firstRoute: FROM_INDEX },
  "continue": { firstRoute: FROM_INDEX },
  "quit": {},
  "skip": { rewindTo: "HEAD", firstRoute: route() },
} satisfies Record<string, Course>;

const ACTIONS = [
  ...Object.keys(COURSES) as (keyof typeof COURSES)[],
  "show-current-patch",
] as const;

function courseOf(queue: MailQueue, action: keyof typeof COURSES | undefined): Course {
  if (action === undefined) return { firstRoute: FROM_MAIL };

  const hasWorkToUndo = queue.condition === "open" && !exists(queue.path("dirtyindex"));
  return COURSES[action === "abort" && !hasWorkToUndo ? "quit" : action];
}

function rewind(job: Job, ref: string): void {
  const { cli, cli: { repo } } = job;
  const movesBranch = ref !== "HEAD";
  if (movesBranch && job.queue.value("abort-safety") !== (repo.head() ?? "")) {
    return cli.warn("Leaving HEAD where it is, because it has moved since 'git am' stopped");
  }

  // The files go first: if they cannot, the conflict stays as it was.
  const target = repo.refs.id(ref);
  repo.updateIndex((index) => {
    const present = new Set(index.entries.flatMap((entry) => entry.skipWorktree ? [] : entry.path));
    switchTree(repo, index, undefined, cli.treeOf(target), { discardIndex: true });
    job.leftOut = index.entries.filter((entry) => entry.skipWorktree && present.has(entry.path));
  });
  if (movesBranch) {
    repo.refs.update({ name: "HEAD", newId: target ?? repo.algorithm.zero, message: "am --abort" });
  }

  clearOpenConflicts(cli);
  forgetOperations(cli);
}

/** The options that take one of a few words. */
const CHOICES = {
  "empty": Object.keys(WITHOUT_PATCH),
  "patch-format": ["hg", "mbox", "mboxrd", "stgit", "stgit-series"],
  "show-current-patch": ["diff", "raw"],
};

function refuseMisuse(o: Options): void {
  for (const [name, words] of Object.entries(CHOICES)) {
    const word = o.text(name);
    if (word === undefined || words.includes(word)) continue;
    throw new Exit(129, `error: --${name} takes one of ${words.join(", ")}, not '${word}'\n`);
  }

  refuseTogether(o, ...ACTIONS);
  if (new Set(o.every("show-current-patch").map((part) => part === "diff")).size > 1) {
    die("--show-current-patch is either raw or diff");
  }
}

/** The reason why an action does not suit the condition of the queue, if there is one. */
function refusalOf({ o, queue }: Job, action: string | undefined): ByteString | false {
  const bringsMail = o.rest.length > 0 || (!action && !currentProcess().isTerminal("stdin"));
  const lacksAuthor = (action === "continue" || action === "allow-empty") &&
    !queue.read("author-script");

  return {
    absent: action !== undefined && "No 'git am' is in progress",
    broken: action !== "abort" && action !== "quit" &&
      ".git/rebase-apply is left from an earlier run; clear it with 'git am --abort'",
    open: bringsMail
      ? "An earlier 'git am' is unfinished; end it with --continue, --skip or --abort first"
      : lacksAuthor && `Cannot go on: ${queue.path("author-script")} is missing`,
  }[queue.condition];
}

/** `git am` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  cli.demandWorkTree();
  refuseMisuse(o);

  const queue = new MailQueue(cli);
  const job = { cli, o, queue, leftOut: [] };
  const action = o.lastOf(...ACTIONS);
  const refusal = refusalOf(job, action);
  if (refusal) die(refusal);

  if (action === "show-current-patch") {
    const file = queue.path(o.text(action) === "diff" ? "patch" : queue.current);
    cli.out(readTextIfAny(file) ?? die(`There is no current patch: ${file} is missing`));
    return 0;
  }
  if (queue.condition === "absent") {
    queue.create(readMails(cli, o), lastingOptions(cli, o));
    setOrigHead(cli, cli.repo.head());
    writeStateFiles(cli, { REBASE_HEAD: undefined });
  }

  const { rewindTo, firstRoute } = courseOf(queue, action);
  if (firstRoute === FROM_MAIL) protectStaged(job);
  if (rewindTo) rewind(job, rewindTo);
  if (firstRoute) drain(job, firstRoute);
  queue.remove();
  return 0;
}
