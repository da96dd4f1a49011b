/**
 * Starting and resuming a rebase.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, readTextIfAny, removeFile } from "../_files.ts";
import { runChild, shellPath } from "../system/program.ts";
import { GitError, unlessFailing } from "../errors.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { beginAutostash } from "./merging/autostash.ts";
import { nested } from "./nested.ts";
import { checkOutOrExit } from "./merging/apply_merge.ts";
import { commentCharacter } from "./message.ts";
import { AUTOSTASH, RebaseFolder, type Settings, TODO } from "./rebasing/folder.ts";
import { outline } from "./rebasing/outline.ts";
import { isInPlace, type Plan, planSteps, readPlan } from "./rebasing/plan.ts";
import { checkedSteps, runSteps, takeUp } from "./rebasing/sequencer.ts";
import { formatStep, formatSteps, isIdle, parseSteps, type Step } from "./rebasing/todo.ts";
import { setOrigHead } from "./record_commit.ts";
import { requireClean } from "./stash_commit.ts";
import { type Context, die, Exit } from "./context.ts";

/** The options of git-rebase, by their long names. One that is left out follows the settings. */
export interface RebaseOptions {
  /** Makes every commit anew, as Git's apply backend does, unless the branch is up to date. */
  apply?: boolean | undefined;
  autosquash?: boolean | undefined;
  autostash?: boolean | undefined;
  committerDateIsAuthorDate?: boolean | undefined;
  empty?: ByteString | undefined;
  exec?: readonly ByteString[] | undefined;
  ff?: boolean | undefined;
  forceRebase?: boolean | undefined;
  forkPoint?: boolean | undefined;
  gpgSign?: ByteString | boolean | undefined;
  ignoreDate?: boolean | undefined;
  ignoreWhitespace?: boolean | undefined;
  interactive?: boolean | undefined;
  keepBase?: boolean | undefined;
  keepEmpty?: boolean | undefined;
  noFf?: boolean | undefined;
  noVerify?: boolean | undefined;
  onto?: ByteString | undefined;
  quiet?: boolean | undefined;
  reapplyCherryPicks?: boolean | undefined;
  rebaseMerges?: ByteString | boolean | undefined;
  rerereAutoupdate?: boolean | undefined;
  rescheduleFailedExec?: boolean | undefined;
  resetAuthorDate?: boolean | undefined;
  root?: boolean | undefined;
  signoff?: boolean | undefined;
  strategy?: ByteString | undefined;
  strategyOption?: readonly ByteString[] | undefined;
  updateRefs?: boolean | undefined;
  verbose?: boolean | undefined;
}

/** One line that is not blank. */
const ONE_LINE = /^(?=\s*\S)[^\n]+$/;

const TODO_HELP =
  "#\n# Each line is a step, and they run in order. You may move, change and add lines.\n" +
  "# A commit without a line is dropped. An empty list cancels the rebase.\n" +
  "#\n# Steps that take a commit (a step's first letter is enough):\n" +
  "#   pick COMMIT       Keep it as it is.\n" +
  "#   reword COMMIT     Keep it, and ask for a new message.\n" +
  "#   edit COMMIT       Keep it, and pause so that you can change it.\n" +
  "#   squash COMMIT     Fold it into the one above, and join their messages.\n" +
  "#   fixup COMMIT      Fold it into the one above, without its message.\n" +
  "#   fixup -C COMMIT   The same, with only its message; -c lets you edit that.\n" +
  "#   drop COMMIT       Leave it out.\n" +
  "#\n# Other steps:\n" +
  "#   exec COMMAND      (x) Run this in a shell, and pause if it fails.\n" +
  "#   break             (b) Pause until 'git rebase --continue'.\n" +
  "#   label NAME        (l) Give the commit that was made last a name.\n" +
  "#   reset NAME        (t) Go on from the commit with that name.\n" +
  "#   merge NAME        (m) Merge the commit with that name. Text after '#' is the subject.\n" +
  "#   merge -C COMMIT NAME  The same, with the message of COMMIT; -c lets you edit that.\n" +
  "#   update-ref REF    (u) Move REF here when the rebase ends.\n" +
  "#\n";

function openRebase(context: Context): RebaseFolder {
  context.demandWorkTree();
  if (exists(context.gitPath("rebase-apply/rebasing"))) {
    die("Cannot take over a rebase of Git's apply backend; continue or abort it with Git");
  }
  if (exists(context.gitPath("rebase-apply"))) {
    die("Cannot rebase: an earlier 'git am' is unfinished");
  }
  return new RebaseFolder(context);
}

/** Acts on a rebase that has stopped; returns the exit code. */
export async function resumeRebase(
  context: Context,
  step: "continue" | "skip" | "abort" | "quit" | "edit-todo" | "show-current-patch",
  options: { keepsUnstaged?: boolean } = {},
): Promise<number> {
  const folder = openRebase(context);
  if (!folder.exists) die("There is no unfinished rebase");
  if (step !== "quit" && folder.read("head-name") === undefined) {
    return context.error(`'${folder.path}/head-name' is missing; end the rebase with --quit`);
  }

  switch (step) {
    case "quit":
      folder.remove(false);
      return 0;
    case "edit-todo": {
      const steps = editList(folder, readTextIfAny(`${folder.path}/${TODO}`) ?? "");
      if (steps === undefined) return 1;
      folder.write({ [TODO]: formatSteps(steps) });
      folder.claimRefs(steps);
      return 0;
    }
    case "show-current-patch": {
      const id = context.repo.refs.id("REBASE_HEAD") ?? die("REBASE_HEAD not found");
      return (await nested(context, ["show", id, "--"])).code;
    }
    default:
      return takeUp(folder, step, options);
  }
}

function runListEditor(context: Context, path: ByteString): void {
  const editor = context.env.get("GIT_SEQUENCE_EDITOR") ?? context.config.get("sequence.editor") ??
    context.editor();
  if (editor === ":") return;

  context.flush();
  const code = runChild([shellPath(), "-c", `${editor} "$@"`, editor, path], { inherit: true });
  if (code !== 0) throw new Exit(1, `error: The editor '${editor}' failed\n`);
}

/** Lets the user edit a list. One with a mistake is reported, and stays on disk to be corrected. */
function editList(folder: RebaseFolder, list: ByteString): Step[] | undefined {
  const { context } = folder;
  folder.write({ [TODO]: (list + TODO_HELP).replace(/^#/gm, () => commentCharacter(context)) });
  runListEditor(context, `${folder.path}/${TODO}`);

  try {
    // Blank lines at the top are not kept.
    const steps = checkedSteps(folder, folder.read(TODO) ?? "");
    checkMissingCommits(folder, list, steps);
    return steps.map((step, at) => at === 0 ? { ...step, heading: undefined } : step);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    context.error(
      `${error.message}\n` +
        "Correct the list with 'git rebase --edit-todo', and go on with 'git rebase " +
        "--continue'.\nTo undo the rebase: git rebase --abort",
    );
    return undefined;
  }
}

/**
 * Follows `rebase.missingCommitsCheck`. Under `error`, it puts the deleted lines back at the end of
 * the list, so that `--continue` loses no commit, and throws a `GitError`.
 */
function checkMissingCommits(folder: RebaseFolder, before: ByteString, steps: Step[]): void {
  const { context } = folder;
  const level = context.config.get("rebase.missingcommitscheck")?.toLowerCase();
  if (level !== "warn" && level !== "error") return;

  const kept = new Set(steps.map(({ id }) => id));
  // The list that is being corrected may have lines that cannot be read.
  const missing = before.split("\n")
    .flatMap((line) => unlessFailing(() => parseSteps(context, line)) ?? [])
    .filter((step) => step.id !== undefined && !isIdle(step) && !kept.has(step.id));
  if (missing.length === 0) return;

  const report = `These lines were deleted from the list:\n${formatSteps(missing)}` +
    "To remove a commit on purpose, write 'drop' before it.";
  if (level === "warn") return context.warn(report);
  folder.write({ [TODO]: formatSteps([...steps, ...missing]) });
  throw new GitError("invalid", `${report} The lines are back, at the end of the list.`);
}

/** Returns a list as the editor shows it. */
function presentList(
  context: Context,
  { upstream, tip, onto }: Plan,
  steps: readonly Step[],
): ByteString {
  const lines = steps.map((step) =>
    (step.heading === undefined ? "" : `\n${step.heading}`) +
    formatStep({ ...step, id: step.id && context.abbrev(step.id) })
  );

  const range = (upstream ? `${context.abbrev(upstream.id)}..` : "") + context.abbrev(tip);
  const count = steps.filter((step) => step.verb !== "noop").length;
  const size = `${count} command${count === 1 ? "" : "s"}`;
  return `${lines.join("")}\n# Rebase ${range} onto ${context.abbrev(onto.id)} (${size})\n`;
}

/** The options that ask for new commits even where the old ones have the right parents. */
const REMAKING = [
  "committerDateIsAuthorDate",
  "forceRebase",
  "ignoreDate",
  "noFf",
  "resetAuthorDate",
  "signoff",
] as const;

function remakesAll(options: RebaseOptions): boolean {
  return options.ff === false || REMAKING.some((name) => options[name]);
}

function settingsOf({ config }: Context, plan: Plan, options: RebaseOptions): Settings {
  const empty = options.empty?.toLowerCase() ??
    (options.interactive ? "ask" : options.exec?.length ? "keep" : "drop");
  return {
    branch: plan.branch,
    copiesAuthorDate: options.committerDateIsAuthorDate,
    dropsEmptied: empty === "drop",
    keepsEmptied: empty === "keep",
    oldTip: plan.tip,
    onto: plan.onto.id,
    placeholder: plan.makesRoot ? plan.onto.id : undefined,
    quiet: options.quiet,
    remakesAll: options.apply || remakesAll(options),
    resetsAuthorDate: options.resetAuthorDate || options.ignoreDate,
    retriesExec: options.rescheduleFailedExec ?? config.bool("rebase.reschedulefailedexec"),
    signing: options.gpgSign ?? config.bool("commit.gpgsign"),
    signsOff: options.signoff,
    stagesResolutions: options.rerereAutoupdate,
    strategy: options.strategy ?? config.get("pull.twohead")?.split(" ")[0],
    strategyOptions: [
      ...options.strategyOption ?? [],
      ...options.ignoreWhitespace ? ["ignore-space-change"] : [],
    ],
    verbose: options.verbose,
  };
}

/** Stores a list, with the picks that need not be made again as done; returns where they end. */
function storeList(folder: RebaseFolder, steps: readonly Step[], onto: ObjectId): ObjectId {
  if (steps.length === 0) {
    throw new Exit(1, "error: The list has no steps, so the rebase is cancelled\n");
  }

  const { objects } = folder.context.repo;
  const active = steps.filter((step) => !isIdle(step));
  const firstNew = folder.setting("remakesAll")
    ? steps[0]
    : active.find(({ verb, id }, at) =>
      verb !== "pick" || commitLinks(objects, id!).parents.join() !== (active[at - 1]?.id ?? onto)
    );
  const done = firstNew === undefined ? steps : steps.slice(0, steps.indexOf(firstNew));

  folder.claimRefs(steps);
  folder.write({
    done: formatSteps(done),
    end: `${steps.length}\n`,
    [TODO]: formatSteps(steps.slice(done.length)),
    [`${TODO}.backup`]: steps.map(formatStep).join(""),
  });
  return done.findLast((step) => !isIdle(step))?.id ?? onto;
}

/** The commit at which a rebase begins, and what is left to do from there. */
interface Start {
  readonly id: ObjectId;
  readonly rest: "nothing" | "steps" | "correction";
}

/** Whether the rebase would change no commit, and has no other work. */
function isNeedless(context: Context, plan: Plan, options: RebaseOptions): boolean {
  const { autosquash = context.config.bool("rebase.autosquash"), exec, interactive } = options;
  return !(autosquash || exec?.length || interactive || remakesAll(options)) &&
    isInPlace(context, plan);
}

/** Fills the folder with the settings and a list that the hook and the user have approved. */
function schedule(folder: RebaseFolder, plan: Plan, options: RebaseOptions): Start {
  const { context } = folder;
  const { branch, onto, tipName, upstream } = plan;
  const settings = settingsOf(context, plan, options);
  const picks = planSteps(context, plan, options);

  const operands = [upstream?.name ?? "--root", tipName ?? []].flat();
  if (!options.noVerify && context.runHook("pre-rebase", operands) !== 0) {
    die("The hook pre-rebase stopped the rebase");
  }

  // The outline names other branches, which the hook may have changed.
  const draft = outline(context, picks, branch, options);
  folder.create(settings);
  const steps = options.interactive ? editList(folder, presentList(context, plan, draft)) : draft;
  return steps
    ? { id: storeList(folder, steps, onto.id), rest: "steps" }
    : { id: onto.id, rest: "correction" };
}

/** Runs `work` on a working tree without changes. After a failure, it is as if no rebase had begun. */
function withCleanFiles<T>(folder: RebaseFolder, { autostash }: RebaseOptions, work: () => T): T {
  const { context } = folder;
  try {
    if (autostash ?? context.config.bool("rebase.autostash")) beginAutostash(context, AUTOSTASH);
    requireClean(context, "rebase", 1);
    return work();
  } catch (error) {
    folder.remove();
    throw error;
  }
}

/** Puts `HEAD` at the start. It is detached for as long as anything is left to do. */
function moveHead(folder: RebaseFolder, plan: Plan, { id, rest }: Start): void {
  const { context, context: { repo } } = folder;
  const before = repo.head() ?? repo.algorithm.zero;
  const isFinal = rest === "nothing";
  const message = isFinal
    ? `${folder.action()}: checkout ${plan.tipName}`
    : `${folder.action("start")}: checkout ${plan.onto.name}`;

  if (!isFinal) setOrigHead(context, plan.tip);
  if (isFinal && plan.branch) repo.refs.setSymbolic("HEAD", plan.branch, message);
  else repo.refs.update({ name: "HEAD", newId: id, noDeref: true, message });
  context.runHook("post-checkout", [before, id, "1"]);
}

/** Does what is left once `HEAD` is at the start; returns the exit code. */
type Sequel = (folder: RebaseFolder, plan: Plan, options: RebaseOptions) => number;

const SEQUELS: Record<Start["rest"], Sequel> = {
  correction: () => 1,

  nothing(folder, { branch }, options) {
    const report = branch === undefined
      ? "There is nothing to rebase.\n"
      : `Current branch ${branch.replace(/^refs\/heads\//, "")} is up to date.\n`;
    if (!options.quiet) folder.context.out(report);
    removeFile(folder.context.gitPath("REBASE_HEAD"));
    folder.remove();
    return 0;
  },

  steps(folder) {
    const { context } = folder;
    // In a sparse checkout, an untracked file may be where the new base has one that is left out.
    if (!context.config.bool("core.sparsecheckout", false)) requireClean(context, "rebase", 1);
    return runSteps(folder);
  },
};

const CHECKOUT_FAILURE = { code: 1, verb: "checkout", text: "error: Cannot begin the rebase\n" };

/** Starts a rebase; `names` are the upstream and the branch, both optional. Returns the exit code. */
export function rebase(
  context: Context,
  names: readonly ByteString[],
  options: RebaseOptions,
): number {
  const mode = options.rebaseMerges;
  if (typeof mode === "string" && !/^((no-)?rebase-cousins)?$/.test(mode)) {
    die(`--rebase-merges takes rebase-cousins or no-rebase-cousins, not '${mode}'`);
  }

  const folder = openRebase(context);
  if (folder.exists) {
    die(
      "An earlier rebase is unfinished\n" +
        "End it with 'git rebase --continue' or 'git rebase --abort'.\n" +
        "To forget it and stay where you are, run 'git rebase --quit', which deletes " +
        `${folder.path}.\n`,
    );
  }
  if (options.exec?.some((command) => !ONE_LINE.test(command))) {
    return context.error("--exec takes a command of exactly one line");
  }

  const plan = readPlan(context, names, options);
  const hasWork = !isNeedless(context, plan, options);
  const moves = hasWork || Boolean(plan.tipName);
  if (hasWork && !context.repo.head()) throw new Exit(1, "error: HEAD points to no commit\n");

  const start = withCleanFiles(folder, options, () => {
    const start: Start = hasWork
      ? schedule(folder, plan, options)
      : { id: plan.tip, rest: "nothing" };
    if (moves) checkOutOrExit(context, start.id, CHECKOUT_FAILURE);
    return start;
  });
  if (moves) moveHead(folder, plan, start);
  return SEQUELS[start.rest](folder, plan, options);
}
