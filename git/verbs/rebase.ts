/**
 * Starting and resuming a rebase.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { exists, makeDirectories, readTextIfAny, removeFile, writeFile } from "../_files.ts";
import { runChild, shellPath } from "../_program.ts";
import { GitError } from "../errors.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { SwitchError } from "../worktree.ts";
import { beginAutostash } from "./merging/autostash.ts";
import { nested } from "./nested.ts";
import { type Plan, planSteps, readPlan } from "./merging/rebase_plan.ts";
import { AUTOSTASH, isIdle, Rebase, type Step } from "./merging/sequencer.ts";
import { signingArguments } from "./signing.ts";
import { requireClean } from "./stash_commit.ts";
import { switchMessage } from "./switch_messages.ts";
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

function openRebase(context: Context): Rebase {
  context.needWorkTree();
  if (exists(context.gitPath("rebase-apply"))) {
    die("Cannot rebase: an earlier 'git am' is unfinished");
  }
  return new Rebase(context);
}

/** Acts on a rebase that has stopped; returns the exit code. */
export async function resumeRebase(
  context: Context,
  step: "continue" | "skip" | "abort" | "quit" | "edit-todo" | "show-current-patch",
): Promise<number> {
  const run = openRebase(context);
  if (!run.running) die("There is no unfinished rebase");
  if (step !== "quit" && run.read("head-name") === undefined) {
    return context.error(`'${run.dir}/head-name' is missing; end the rebase with --quit`);
  }
  run.quiet = run.read("quiet") !== undefined;
  switch (step) {
    case "quit":
      run.removeState(false);
      return 0;
    case "edit-todo": {
      const path = `${run.dir}/git-rebase-todo`;
      editTodo(context, path, (readTextIfAny(path) ?? "") + TODO_HELP);
      const steps = readEditedSteps(run, path);
      run.saveTodo(steps);
      run.claimRefs(steps);
      return 0;
    }
    case "show-current-patch": {
      const id = context.repo.refs.id("REBASE_HEAD") ?? die("REBASE_HEAD not found");
      return (await nested(context, ["show", id, "--"])).code;
    }
    default:
      return run[step]();
  }
}

/** Starts a rebase; `names` are the upstream and the branch, both optional. Returns the exit code. */
export function rebase(
  context: Context,
  names: readonly ByteString[],
  options: RebaseOptions,
): number {
  const run = openRebase(context);
  if (run.running) {
    die(
      "An earlier rebase is unfinished\n" +
        "End it with 'git rebase --continue' or 'git rebase --abort'.\n" +
        "To forget it and stay where you are, run 'git rebase --quit', which deletes " +
        `${run.dir}.\n`,
    );
  }
  run.quiet = options.quiet === true;
  return begin(context, run, options, readPlan(context, names, options));
}

function editTodo(context: Context, path: ByteString, text: ByteString): void {
  writeFile(path, text);
  const editor = context.env.get("GIT_SEQUENCE_EDITOR") ?? context.config.get("sequence.editor") ??
    context.editor();
  if (editor === ":") return;
  context.flush();
  const code = runChild([shellPath(), "-c", `${editor} "$@"`, editor, path], { inherit: true });
  if (code !== 0) {
    throw new Exit(1, `error: The editor '${editor}' failed\n`);
  }
}

function saveState(
  context: Context,
  run: Rebase,
  options: RebaseOptions,
  plan: Plan,
): void {
  const { interactive, onto, headName, head, squashOnto, force } = plan;
  const commands = options.exec ?? [];
  makeDirectories(run.dir);
  run.write("head-name", `${headName ?? "detached HEAD"}\n`);
  run.write("onto", `${onto}\n`);
  run.write("orig-head", `${head}\n`);

  if (run.quiet) run.write("quiet", "t\n");
  if (options.verbose) run.write("verbose", "");
  run.write("interactive", "");
  if (options.signoff) run.write("signoff", "--signoff\n");
  if (options.committerDateIsAuthorDate) run.write("cdate_is_adate", "");
  if (options.resetAuthorDate || options.ignoreDate) run.write("ignore_date", "");
  if (force || options.apply) run.write("force-rebase", "");
  const empty = options.empty ?? (interactive ? "ask" : commands.length > 0 ? "keep" : "drop");
  if (empty === "keep" || empty === "drop") run.write(`${empty}_redundant_commits`, "");
  const signing = options.gpgSign ?? context.config.bool("commit.gpgsign");
  if (signing) run.write("gpg_sign_opt", joinLines(signingArguments(signing)));
  if (squashOnto) run.write("squash-onto", `${onto}\n`);
  if (options.strategy !== undefined) run.write("strategy", `${options.strategy}\n`);
  if (options.rerereAutoupdate !== undefined) {
    run.write(
      "allow_rerere_autoupdate",
      `--${options.rerereAutoupdate ? "" : "no-"}rerere-autoupdate`,
    );
  }
  if (options.rescheduleFailedExec ?? context.config.bool("rebase.reschedulefailedexec")) {
    run.write("reschedule-failed-exec", "");
  }
  const strategy = [
    ...options.strategyOption ?? [],
    ...(options.ignoreWhitespace ? ["ignore-space-change"] : []),
  ];
  if (strategy.length > 0) {
    run.write(
      "strategy_opts",
      strategy.map((one) => ` '--${one}'`).join(""),
    );
  }
}

/** Whether the branch already sits, in a straight line, on the commit that it is to be put on. */
function isUpToDate(context: Context, { upstream, fork, onto, head }: Plan): boolean {
  const basesWith = (id: ObjectId) => mergeBases(context.repo.objects, id, [head]).join();
  return upstream !== undefined && (fork ?? onto) === onto && basesWith(onto) === onto &&
    basesWith(upstream) === onto && linear(context, onto, head);
}

/** Ends a rebase that has nothing to do but to check out its branch. */
function stayPut(context: Context, run: Rebase, { branchName, headName, head }: Plan): void {
  if (branchName !== undefined) {
    const { refs, algorithm } = context.repo;
    const before = context.repo.head() ?? algorithm.zero;
    try {
      run.checkOut(head);
    } catch (error) {
      if (!(error instanceof SwitchError)) throw error;
      const text = `${switchMessage(error, "checkout")}error: Cannot check out ${branchName}\n`;
      throw new Exit(1, text, error);
    }
    const message = `${context.env.get("GIT_REFLOG_ACTION") ?? "rebase"}: checkout ${branchName}`;
    if (headName !== undefined) refs.setSymbolic("HEAD", headName, message);
    else refs.update({ name: "HEAD", newId: head, noDeref: true, message });
    context.runHook("post-checkout", [before, head, "1"]);
  }
  if (run.quiet) return;
  context.out(
    headName === undefined
      ? "There is nothing to rebase.\n"
      : `Current branch ${headName.replace(/^refs\/heads\//, "")} is up to date.\n`,
  );
}

/** Lets the user edit the steps; `undefined` if the list cannot be parsed afterwards. */
function editSteps(
  context: Context,
  run: Rebase,
  { upstream, head, onto }: Plan,
  steps: readonly Step[],
): Step[] | undefined {
  const path = `${run.dir}/git-rebase-todo`;
  const count = steps.filter((step) => step.verb !== "noop").length;
  const from = upstream === undefined ? "" : `${context.abbrev(upstream)}..`;
  const help = `\n# Rebase ${from}${context.abbrev(head)} onto ${
    context.abbrev(onto)
  } (${count} command${count === 1 ? "" : "s"})\n${TODO_HELP}`;
  const lines = steps.map((step) =>
    (step.heading === undefined ? "" : `\n${step.heading}`) + run.format(step, true)
  );
  editTodo(context, path, lines.join("") + help);
  try {
    return readEditedSteps(run, path);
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

function begin(context: Context, run: Rebase, options: RebaseOptions, plan: Plan): number {
  const { interactive, branchName, onto, ontoName, force } = plan;
  let steps: Step[] | undefined;
  try {
    if (plan.autostash) beginAutostash(context, AUTOSTASH);
    requireClean(context, "rebase", 1);
    const rearranges = options.autosquash ?? context.config.bool("rebase.autosquash", false);
    if (
      !interactive && !force && !rearranges && !options.exec?.length && isUpToDate(context, plan)
    ) {
      stayPut(context, run, plan);
      removeFile(context.gitPath("REBASE_HEAD"));
      run.removeState();
      return 0;
    }
    const names = [
      plan.upstreamName ?? "--root",
      ...(branchName === undefined ? [] : [branchName]),
    ];
    if (!options.noVerify && context.runHook("pre-rebase", names) !== 0) {
      die("The hook pre-rebase stopped the rebase");
    }
    saveState(context, run, options, plan);
    steps = planSteps(context, run, options, plan);
    if (interactive) steps = editSteps(context, run, plan, steps);
    if (steps?.length === 0) {
      throw new Exit(1, "error: The list has no steps, so the rebase is cancelled\n");
    }
  } catch (error) {
    run.removeState();
    throw error;
  }
  if (steps === undefined) {
    run.begin(onto, ontoName);
    return 1;
  }
  run.claimRefs(steps);
  run.write("git-rebase-todo.backup", steps.map((step) => run.format(step, false)).join(""));
  run.write("end", `${steps.length}\n`);
  run.write("done", "");
  // Picks that already sit where they belong need not be made again.
  let base = onto, taken = 0;
  for (const step of force || options.apply ? [] : steps) {
    if (!isIdle(step)) {
      if (step.verb !== "pick") break;
      if (commitLinks(context.repo.objects, step.id!).parents.join() !== base) break;
      base = step.id!;
    }
    run.append("done", run.stored(step));
    taken++;
  }
  run.saveTodo(steps.slice(taken));
  run.begin(base, ontoName);
  // In a sparse checkout, an untracked file may be where the new base has one that is left out.
  if (!context.config.bool("core.sparsecheckout", false)) requireClean(context, "rebase", 1);
  return run.run();
}

function linear(context: Context, from: ObjectId, to: ObjectId): boolean {
  const store = context.repo.objects;
  for (let at = to; at !== from;) {
    const { parents } = commitLinks(store, at);
    if (parents.length !== 1) return false;
    at = parents[0]!;
  }
  return true;
}

/** Parses the list that the editor left. Blank lines at its top are not kept. */
function readEditedSteps(run: Rebase, path: ByteString): Step[] {
  return run.parse((readTextIfAny(path) ?? "").replace(/^(#.*\n|\n)+/, ""));
}
