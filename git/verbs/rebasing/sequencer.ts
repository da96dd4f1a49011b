/**
 * Runs the todo list of a rebase. Each step is compiled into effects, which either all succeed or
 * end in a halt. This file keeps the books: the lists, the record of a halt, and the two endings.
 *
 * @module
 */
import { type ByteString, joinLines } from "../../_bytes.ts";
import { readTextIfAny } from "../../_files.ts";
import { GitError } from "../../errors.ts";
import { unmergedPaths } from "../../index_file.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import type { RefUpdate } from "../../refs/ref_store.ts";
import { writeIndexTree } from "../../worktree/status.ts";
import { SwitchError } from "../../worktree.ts";
import { announceRewrites } from "../commit_notes.ts";
import { type Context, Exit } from "../context.ts";
import { checkOutOrExit } from "../merging/apply_merge.ts";
import { finishAutostash } from "../merging/autostash.ts";
import { forgetOperations, type StateFiles, writeStateFiles } from "../merging/merge_state.ts";
import { clearOpenConflicts } from "../merging/rerere.ts";
import { worktreeDiffers } from "../stash_commit.ts";
import { switchMessage } from "../switch_messages.ts";
import { compileStep, type Turn } from "./_compile.ts";
import { type Halt, Performer, rebaseHeadAt } from "./_effects.ts";
import { foldTexts, readFold } from "./_fold.ts";
import { compileResumption } from "./_resume.ts";
import { AUTOSTASH, type RebaseFolder, TODO } from "./folder.ts";
import { formatStep, formatSteps, parseSteps, startsWithFold, type Step } from "./todo.ts";
import { readForReuse } from "../commit_encoding.ts";

/** Parses a list for this rebase. Throws a `GitError` if it cannot be run. */
export function checkedSteps(folder: RebaseFolder, list: ByteString): Step[] {
  const steps = parseSteps(folder.context, list);
  if (startsWithFold(steps) && folder.read("done") === undefined) {
    throw new GitError("invalid", "A squash or fixup needs a step before it that makes a commit");
  }
  return steps;
}

/** Returns the record of a halt, or without one the removal of that record. */
function haltFiles(
  folder: RebaseFolder,
  { commit, message, amends }: Partial<Halt> = {},
): StateFiles {
  return {
    amend: amends ? `${folder.head}\n` : undefined,
    message: message ?? (commit && readForReuse(folder.context, commit).message),
    "stopped-sha": commit && `${commit}\n`,
  };
}

/** The lists of a rebase, as a queue of turns that is stored after each change. */
class Agenda {
  readonly #folder: RebaseFolder;
  readonly #past: Step[] = [];
  /** Saves parsing the list for each step, unless a command or a hook has edited it. */
  #known: { text: ByteString; steps: Step[] } = { text: "", steps: [] };

  constructor(folder: RebaseFolder) {
    this.#folder = folder;
  }

  get #text(): ByteString {
    return readTextIfAny(`${this.#folder.path}/${TODO}`) ?? "";
  }

  /** The steps that are left. */
  get steps(): Step[] {
    const text = this.#text;
    try {
      if (text !== this.#known.text) {
        this.#known = { text, steps: checkedSteps(this.#folder, text) };
      }
      return this.#known.steps;
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      const advice = "error: Correct the list with 'git rebase --edit-todo'\n";
      throw new Exit(1, `error: ${error.message}\n${advice}`, error);
    }
  }

  *[Symbol.iterator](): Generator<Turn> {
    for (;;) {
      const { steps } = this;
      if (!startsWithFold(steps)) this.#sealHead();
      const [step, ...future] = steps;
      if (step === undefined) return;

      this.#moveOn(step, future);
      yield { step, past: this.#past, future };
      this.#past.push(step);
    }
  }

  /** Nothing more is folded into `HEAD`, so it is the successor of the commits that went into it. */
  #sealHead(): void {
    const folder = this.#folder;
    const pairs = folder.lines("rewritten-pending").map((id) => `${id} ${folder.head}`);
    if (pairs.length > 0) folder.append("rewritten-list", joinLines(pairs));
    folder.write({ "rewritten-pending": undefined });
  }

  #moveOn(step: Step, future: Step[]): void {
    const folder = this.#folder;
    const number = folder.lines("done").length + 1;
    const total = number + future.length;
    this.#known = { text: formatSteps(future), steps: future };

    writeStateFiles(folder.context, {
      AUTO_MERGE: undefined,
      MERGE_HEAD: undefined,
      REBASE_HEAD: undefined,
    });
    folder.append("done", formatSteps([step]));
    folder.write({
      ...haltFiles(folder),
      "author-script": undefined,
      end: `${total}\n`,
      msgnum: `${number}\n`,
      [TODO]: this.#known.text,
    });

    if (folder.setting("quiet") || step.verb === "noop") return;
    folder.context.err(`Rebasing (${number}/${total})${folder.setting("verbose") ? "\n" : "\r"}`);
  }

  /** Returns a step to the queue. In Git's `done`, the line before such a step appears again. */
  putBack(step: Step): void {
    const lineBefore = step.heading === undefined
      ? this.#past.slice(-1).map(formatStep).join()
      : "\n";
    this.#folder.write({ [TODO]: formatStep(step) + this.#text });
    this.#folder.append("done", lineBefore);
  }
}

/** Takes a turn. An error is one more kind of halt, after which the step can be tried again. */
function attempt(folder: RebaseFolder, turn: Turn): Halt | undefined {
  try {
    return new Performer(folder).perform(compileStep(folder, turn));
  } catch (cause) {
    if (!(cause instanceof GitError)) throw cause;
    const text = cause instanceof SwitchError
      ? switchMessage(cause, "merge")
      : `error: ${cause.message}\n`;
    return { code: 1, text, cause, commit: turn.step.id, retries: true };
  }
}

function draftWith(folder: RebaseFolder, step: Step): ByteString {
  const { opening, members } = readFold(folder);
  return foldTexts(folder, { opening, members: [...members, step] }).draft;
}

function retryHint(step: Step): ByteString {
  return `hint: This step is still first in the list:\nhint:     ${formatStep(step)}` +
    "hint: To try it again:  git rebase --continue\n" +
    "hint: To change it:     git rebase --edit-todo\n";
}

/** Runs the steps that are left; returns the exit code. A halt is thrown as an `Exit`. */
export function runSteps(folder: RebaseFolder): number {
  const agenda = new Agenda(folder);
  const lastHalt = {
    commit: folder.read("stopped-sha"),
    message: readTextIfAny(`${folder.path}/message`),
  };
  for (const turn of agenda) {
    const halt = attempt(folder, turn);
    if (halt === undefined) continue;

    if (halt.retries) agenda.putBack(turn.step);
    // A fold that cannot start offers its draft, which stays the same however often it is tried.
    const draft = halt.retries && startsWithFold([turn.step]) &&
      (lastHalt.commit === halt.commit && lastHalt.message || draftWith(folder, turn.step));
    folder.write(haltFiles(folder, draft ? { ...halt, message: draft } : halt));
    if (halt.commit !== undefined) folder.context.repo.refs.update(rebaseHeadAt(halt.commit));
    throw new Exit(halt.code, halt.text + (halt.retries ? retryHint(turn.step) : ""), halt.cause);
  }

  publish(folder, resultOf(folder));
  return 0;
}

/** All that changes when a rebase ends, whether it is complete or undone. */
interface Ending {
  /** The move of the rebased branch, and the reflog message for putting `HEAD` back on it. */
  readonly branch?: { update: RefUpdate; log: ByteString } | undefined;
  readonly otherRefs?: readonly RefUpdate[];
  readonly rewrites?: readonly [ObjectId, ObjectId][];
  readonly report?: ByteString;
}

function resultOf(folder: RebaseFolder): Ending {
  const { context, head: newId } = folder;
  const name = folder.setting("branch");
  const action = folder.action("finish");
  const message = `${action}: ${name} onto ${folder.setting("onto")}`;
  const report = `${eraseProgress(context)}Successfully rebased ${name ?? "detached HEAD"}\n`;

  return {
    branch: name === undefined ? undefined : {
      update: { name, oldId: folder.setting("oldTip"), newId, message },
      log: `${action}: returning to ${name}`,
    },
    otherRefs: folder.claims().filter((claim) => claim.newId !== context.repo.algorithm.zero)
      .map((claim) => ({ ...claim, message: "rewritten during rebase" })),
    rewrites: folder.lines("rewritten-list").map((line) => line.split(" ") as [ObjectId, ObjectId]),
    report: folder.setting("quiet") ? "" : report,
  };
}

function undoingOf(folder: RebaseFolder, newId: ObjectId): Ending {
  const name = folder.setting("branch");
  const message = `${folder.action("abort")}: returning to ${name ?? newId}`;
  const update = { name: name ?? "HEAD", newId, message };
  return name === undefined ? { otherRefs: [update] } : { branch: { update, log: message } };
}

function eraseProgress({ env }: Context): ByteString {
  const hasEscapes = (env.get("TERM") ?? "dumb") !== "dumb";
  return hasEscapes ? "\r\x1b[K" : `\r${" ".repeat(Number(env.get("COLUMNS")) || 80)}\r`;
}

/** Moves as many of the refs as it can, and then fails if somebody else has moved one. */
function moveRefs({ repo }: Context, updates: readonly RefUpdate[]): void {
  let failures = "";
  for (const update of updates) {
    try {
      repo.refs.update(update);
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      failures += `error: Cannot update '${update.name}': ${error.message}\n`;
    }
  }
  if (failures !== "") throw new Exit(1, failures);
}

/** Applies an ending. Hooks see this order. If a ref cannot be moved, the folder stays. */
function publish(
  folder: RebaseFolder,
  { branch, otherRefs = [], rewrites = [], report = "" }: Ending,
): void {
  const { context } = folder;
  if (branch !== undefined) {
    moveRefs(context, [branch.update]);
    context.repo.refs.setSymbolic("HEAD", branch.update.name, branch.log);
  }
  announceRewrites(context, "rebase", rewrites);

  try {
    moveRefs(context, otherRefs);
  } finally {
    finishAutostash(context, true, AUTOSTASH);
    context.err(report);
  }
  folder.remove();
}

/** Completes the halted step with what the user has staged, and runs the others. */
function goOn(folder: RebaseFolder): number {
  const { context, head } = folder;
  const index = context.repo.readIndex();
  const foldGoesOn = startsWithFold(new Agenda(folder).steps);
  if (worktreeDiffers(context.repo, index)) {
    context.out(joinLines(unmergedPaths(index).map((path) => `${path}: needs merge`)));
    context.out(
      "You must edit all merge conflicts and then\nmark them as resolved using git add\n",
    );
    context.failureReason = "conflict";
    return 1;
  }

  const isStaged = writeIndexTree(context.repo, index) !== context.treeOf(head);
  const halt = new Performer(folder).perform(compileResumption(folder, { isStaged, foldGoesOn }));
  if (halt !== undefined) throw new Exit(halt.code, halt.text);
  return runSteps(folder);
}

/** Takes up a halted rebase; returns the exit code. */
export function takeUp(
  folder: RebaseFolder,
  request: "continue" | "skip" | "abort",
  { keepsUnstaged = false }: { keepsUnstaged?: boolean },
): number {
  const { context } = folder;
  if (request === "continue") return goOn(folder);

  // The other two discard the user's work, and differ in how far back they go.
  const target = request === "skip" ? folder.head : folder.setting("oldTip");
  if (target === undefined) {
    return context.error(
      `Cannot tell where the rebase began: '${folder.path}/orig-head' is missing`,
    );
  }
  const failure = { code: 128, verb: "reset", text: `fatal: Cannot return to ${target}\n` };
  const discards = keepsUnstaged ? { discardIndex: true } : { force: "tracked" as const };
  checkOutOrExit(context, target, failure, discards);

  // Records of that work go only now, so that a failure above loses nothing.
  finishAutostash(context, false);
  clearOpenConflicts(context);
  forgetOperations(context);
  if (request === "skip") return goOn(folder);

  writeStateFiles(context, { REBASE_HEAD: undefined });
  publish(folder, undoingOf(folder, target));
  return 0;
}
