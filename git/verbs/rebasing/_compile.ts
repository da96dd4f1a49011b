/**
 * Translates a step of a rebase into effects. Merges happen here, in memory, so the whole course of
 * a step is known before a ref or a file changes.
 *
 * @module
 */
import { type ByteString, joinLines } from "../../_bytes.ts";
import { mergeCommits, mergeTrees, type MergeTreesResult } from "../../diff/merge_trees.ts";
import { GitError } from "../../errors.ts";
import { commitLinks, isAncestor } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import type { Commit } from "../../objects/objects.ts";
import { firstLineOf } from "../../history/message_parts.ts";
import { diffTreeIndex } from "../../worktree/status.ts";
import type { Context } from "../context.ts";
import { formatAuthorScript } from "../merging/author_script.ts";
import { mergeSettings } from "../merging/merge_settings.ts";
import { addSignoff, conflictNote } from "../message.ts";
import { idAndSubject } from "../switch_messages.ts";
import { type Effect, type Halt, NO_PICK, rebaseHeadAt } from "./_effects.ts";
import { foldTexts, NO_FOLD, readFold } from "./_fold.ts";
import { LABELS, type RebaseFolder } from "./folder.ts";
import { writeRootPlaceholder } from "./plan.ts";
import { folds, startsWithFold, type Step } from "./todo.ts";
import { readForReuse } from "../commit_encoding.ts";

const NEW_ROOT = "[new root]";
const MERGE_OPERANDS = /^(?<labels>.*?)(?:[ \t]+#(?:[ \t]+(?<subject>.*))?)?$/s;
const RESOLVE_HINT =
  "hint: Resolve all conflicts manually, mark them as resolved with 'git add' or 'git rm'.\n" +
  "hint: To go on:                 git rebase --continue\n" +
  "hint: To leave this commit out: git rebase --skip\n" +
  "hint: To undo the whole rebase: git rebase --abort\n";
const EMPTIED_HINT =
  "The previous cherry-pick is now empty, possibly due to conflict resolution.\n" +
  "To keep it all the same: git commit --allow-empty\n" +
  "To leave it out: git rebase --skip\n";

/** A step in its place. */
export interface Turn {
  readonly step: Step;
  /** The steps that this process has taken before it. */
  readonly past: readonly Step[];
  readonly future: readonly Step[];
}

/** The facts about a step that makes a commit. */
interface Job extends Turn {
  readonly context: Context;
  readonly folder: RebaseFolder;
  readonly head: ObjectId;
  readonly isRoot: boolean;
  /** Only a `merge` step may lack it. */
  readonly original: Commit | undefined;
  /** The labels that a `merge` step names. */
  readonly labels: readonly ByteString[];
  /** The parents that the new commit is to have. */
  readonly parents: ObjectId[];
  readonly message: ByteString;
  readonly action: ByteString;
}

/** The effects that make a commit. If it `vanishes`, they leave `HEAD` where it is. */
interface Build {
  readonly effects: Effect[];
  readonly vanishes?: boolean;
}

/** Mistakes in the list come first, since cleaning the index would not mend them. */
const REFUSALS: readonly { when(job: Job): boolean; error(job: Job): GitError }[] = [
  {
    when: ({ step, context }) =>
      step.verb !== "merge" && commitLinks(context.repo.objects, step.id!).parents.length > 1,
    error: ({ step }) =>
      new GitError("invalid", `Cannot ${step.verb} the merge ${step.id}; use the step 'merge -C'`),
  },
  {
    when: ({ isRoot, labels }) => isRoot && labels.length > 1,
    error: () => new GitError("invalid", "Cannot merge several branches into a new root"),
  },
  {
    when: ({ isRoot, step }) => isRoot && folds(step),
    error: () => new GitError("invalid", "There is no earlier commit to fold this one into"),
  },
  {
    when: ({ context, context: { repo }, head }) =>
      diffTreeIndex(repo, context.treeOf(head), repo.readIndex(), { cached: true }).length > 0,
    error: () => new GitError("conflict", "Cannot rebase over uncommitted changes"),
  },
];

/** Returns the commit of a label or a revision. */
function labelled(folder: RebaseFolder, name: ByteString): ObjectId {
  const id = folder.context.repo.refs.id(LABELS + name) ??
    (name === "onto" ? folder.setting("onto") : folder.context.tryCommit(name));
  if (id === undefined) throw new GitError("invalid", `Cannot find a commit named '${name}'`);
  return id;
}

function resetTarget({ text }: Step): ByteString {
  return text.startsWith(NEW_ROOT) ? NEW_ROOT : text.split(/[ \t]/)[0]!;
}

/** Returns a step's words in the reflog. Git logs a merge as the last pick, or a reset after it. */
function actionOf(folder: RebaseFolder, step: Step, past: readonly Step[] = []): ByteString {
  if (step.verb === "reset") return `${folder.action("reset")}: '${resetTarget(step)}'`;
  if (step.verb !== "merge") return folder.action(step.verb);

  const picks = ({ verb, id }: Step) => id !== undefined && verb !== "merge" && verb !== "drop";
  if (!past.some(picks)) return folder.action();
  return actionOf(folder, past.findLast((earlier) => picks(earlier) || earlier.verb === "reset")!);
}

function jobOf(folder: RebaseFolder, turn: Turn): Job {
  const { context, head } = folder;
  const { step } = turn;
  const operands = step.verb === "merge" ? MERGE_OPERANDS.exec(step.text)!.groups : undefined;
  const labels = operands?.labels?.split(/[ \t]+/) ?? [];
  const isRoot = head === folder.setting("placeholder");
  const parents = [...isRoot ? [] : [head], ...labels.map((name) => labelled(folder, name))];

  const original = step.id === undefined ? undefined : readForReuse(context, step.id);
  const text = original?.message ?? operands?.subject ??
    `Merge ${labels.length > 1 ? "branches" : "branch"} '${labels.join(" ")}'`;
  const message = !operands && folder.setting("signsOff") ? addSignoff(context, text) : text;

  const action = actionOf(folder, step, turn.past);
  return { ...turn, context, folder, head, isRoot, original, labels, parents, message, action };
}

/** Returns the halt at a step that the user has to finish. */
function unfinished({ context, step, message }: Job, reason = ""): Halt {
  const place = step.id === undefined ? "the merge of" : context.abbrev(step.id);
  return { code: 1, text: `${reason}Stopped at ${place} ${step.text}\n`, commit: step.id, message };
}

/** Uses a commit that exists, if one is just what the step would make. */
function reuse({ context, folder, step, parents, isRoot }: Job): Build | undefined {
  const fits = step.id !== undefined && !folds(step) && !folder.setting("remakesAll") &&
    commitLinks(context.repo.objects, step.id).parents.join() === parents.join();

  // A merge into nothing is the merged commit itself.
  const id = fits ? step.id : isRoot ? parents[0] : undefined;
  if (id === undefined) return undefined;
  return { effects: [{ kind: "advance", id, log: "rebase: fast-forward" }], vanishes: !fits };
}

/** What comes of applying a commit's change. The last three are for one that changes nothing. */
type Fate = "changes" | "conflicts" | "ask" | "drop" | "keep";

function emptiedFate(folder: RebaseFolder): Fate {
  // A folder may have the word in the file `empty`, in place of a file for each setting.
  const word = folder.read("empty");
  if (folder.setting("keepsEmptied") || word === "keep") return "keep";
  return folder.setting("dropsEmptied") || word === "drop" ? "drop" : "ask";
}

/** A commit's change on top of `HEAD`. */
interface Trial {
  readonly result: MergeTreesResult;
  readonly fate: Fate;
}

function tryChange({ context, folder, step, head, original }: Job): Trial {
  const { objects } = context.repo;
  const { parents: [parent], tree } = commitLinks(objects, step.id!);
  const base = context.treeOf(parent);
  const ours = context.treeOf(head);
  const label = `${context.abbrev(step.id!)} (${firstLineOf(original!.message)})`;
  const result = mergeTrees(
    objects,
    base,
    ours,
    folder.setting("strategy") === "ours" ? base : tree,
    {
      base: parent === undefined ? "(empty tree)" : `parent of ${label}`,
      ours: "HEAD",
      theirs: label,
      ...mergeSettings(context, folder.setting("strategyOptions")),
    },
  );

  if (!result.clean) return { result, fate: "conflicts" };
  if (result.tree !== ours) return { result, fate: "changes" };
  return { result, fate: base === tree ? "keep" : emptiedFate(folder) };
}

function conflictAdvice({ context, step, message }: Job): ByteString {
  const hint = context.config.bool("advice.mergeconflict", true) ? RESOLVE_HINT : "";
  return `error: Cannot apply ${context.abbrev(step.id!)} ${firstLineOf(message)}\n${hint}`;
}

function leaveOut({ step, message }: Job): Effect[] {
  const text = `Leaving out ${step.id} ${firstLineOf(message)}, whose change is already there\n`;
  return [{ kind: "say", text }, { kind: "files", git: NO_PICK }];
}

/** Puts a change on top of `HEAD`. */
function stack(job: Job, { result, fate }: Trial): Effect[] {
  const { context, step, parents, message, action } = job;
  switch (fate) {
    case "changes":
    case "keep": {
      const { author, extra } = job.original!;
      const commit = { tree: result.tree, parents, author, extra, message };
      return [{ kind: "store", commit, action }];
    }
    case "drop":
      return leaveOut(job);
    case "ask":
      return [
        { kind: "files", git: { MERGE_MSG: message, CHERRY_PICK_HEAD: `${step.id}\n` } },
        { kind: "halt", halt: unfinished(job, EMPTIED_HINT) },
      ];
    case "conflicts":
      return [
        {
          kind: "files",
          git: { ...NO_PICK, MERGE_MSG: message + conflictNote(context, result, undefined) },
        },
        { kind: "halt", halt: unfinished(job, conflictAdvice(job)) },
      ];
  }
}

/** Puts a change into `HEAD`. */
function absorb(job: Job, { result: { tree }, fate }: Trial): Effect[] {
  const { context, folder, step, head, action } = job;
  const { opening, members } = readFold(folder);
  const { draft, settled, files } = foldTexts(folder, { opening, members: [...members, step] });
  const isLast = !startsWithFold(job.future);
  const message = isLast ? settled : draft;
  const within = (...effects: Effect[]): Effect[] => [
    { kind: "files", rebase: files, git: { ...NO_PICK, MERGE_MSG: draft } },
    ...effects,
    { kind: "files", rebase: isLast ? NO_FOLD : {} },
  ];

  const reason = fate === "conflicts" ? conflictAdvice(job) : "";
  const halt = { ...unfinished(job, reason), message: draft, amends: true };
  if (fate === "conflicts") return within({ kind: "halt", halt });
  if (fate === "drop") return within(...leaveOut(job));

  const { parents, author, extra } = readForReuse(context, head);
  const allowEmpty = fate === "keep";
  const cancelsOut = !allowEmpty && parents.length < 2 && tree === context.treeOf(parents[0]);
  if (message !== undefined && !cancelsOut) {
    return within({
      kind: "store",
      commit: { tree, parents, author, extra, message },
      action,
      replaces: head,
    });
  }

  // `commit` has the editor, and explains what can be done about an empty result.
  const file = `${folder.path}/message-squash`;
  const options = { amend: true, file, edit: message === undefined, allowEmpty };
  return within({ kind: "ref", update: rebaseHeadAt(step.id!) }, {
    kind: "commit",
    options,
    action,
    otherwise: halt,
  });
}

function buildChange(job: Job): Build {
  const trial = tryChange(job);
  const rest = folds(job.step) ? absorb(job, trial) : stack(job, trial);
  return {
    effects: [{ kind: "stage", result: trial.result }, ...rest],
    vanishes: trial.fate === "drop",
  };
}

/** Leaves a merge to the command, which knows every strategy. */
function buildSpecialMerge(job: Job): Build {
  const { context, folder, parents: [, ...heads] } = job;
  const strategy = folder.setting("strategy") ?? "ort";
  const options = {
    edit: false,
    fastForward: "never",
    file: context.gitPath("MERGE_MSG"),
    gpgSign: folder.setting("signing"),
    log: false,
    stat: false,
    strategy: [heads.length > 1 && strategy !== "ours" ? "octopus" : strategy],
    strategyOption: folder.setting("strategyOptions"),
  } as const;

  return {
    effects: [
      { kind: "files", git: { MERGE_MSG: job.message } },
      { kind: "merge", heads, options, otherwise: unfinished(job) },
    ],
  };
}

function buildPlainMerge(job: Job): Build {
  const { context, head, action, message, labels: [name = ""], parents: [, other = ""] } = job;
  const { objects, refs } = context.repo;
  if (isAncestor(objects, other, head)) return { effects: [], vanishes: true };

  const theirs = refs.exists(LABELS + name) ? LABELS + name : name;
  const result = mergeCommits(objects, head, other, {
    ours: "HEAD",
    theirs,
    ...mergeSettings(context),
  });
  const halt = unfinished(job);
  const file = context.gitPath("MERGE_MSG");
  const options = { file, cleanup: "verbatim", allowEmptyMessage: true, quiet: true };

  return {
    effects: [
      { kind: "files", git: { MERGE_HEAD: other, MERGE_MODE: "no-ff", MERGE_MSG: message } },
      { kind: "stage", result },
      result.clean ? { kind: "commit", options, action, otherwise: halt } : { kind: "halt", halt },
    ],
  };
}

function builderOf({ folder, labels }: Job): (job: Job) => Build {
  if (labels.length === 0) return buildChange;
  const isPlain = labels.length === 1 && folder.setting("strategyOptions").length === 0 &&
    ["ort", "recursive", undefined].includes(folder.setting("strategy"));
  return isPlain ? buildPlainMerge : buildSpecialMerge;
}

/** Returns the user's part in a step, which comes after its commit is made. */
function review(job: Job, { vanishes }: Build): Effect[] {
  const { context, action, step: { verb, id, text, flag } } = job;
  if (verb === "edit") {
    const advice = `Paused at ${context.abbrev(id!)} ${text}\n` +
      "To change the commit: git commit --amend\n" +
      "To go on:             git rebase --continue\n";
    return [{ kind: "halt", halt: { code: 0, text: advice, commit: id, amends: true } }];
  }

  const rewords = verb === "reword" || (verb === "merge" && flag !== "-C");
  if (!rewords || vanishes) return [];
  const options = { amend: true, edit: true, allowEmpty: true, noVerify: false };
  return [{
    kind: "commit",
    options,
    action,
    otherwise: { ...unfinished(job), amends: verb === "reword" },
  }];
}

/** Compiles any step that makes a commit. They differ only in their builder and their review. */
function compileCommit(job: Job): Effect[] {
  const refusal = REFUSALS.find(({ when }) => when(job));
  if (refusal !== undefined) throw refusal.error(job);

  const { id, verb } = job.step;
  const build = reuse(job) ?? builderOf(job)(job);
  const hasSuccessor = id !== undefined && (verb === "merge" || !build.vanishes);
  return [
    {
      kind: "files",
      rebase: {
        "author-script": formatAuthorScript(job.original?.author ?? job.context.ident("author")),
      },
      // A `cherry-pick --abort` of a sequence that was left behind must not undo later work.
      git: { "sequencer/abort-safety": undefined },
    },
    ...build.effects,
    ...review(job, build),
    ...hasSuccessor ? [{ kind: "succeed", original: id } as const] : [],
  ];
}

function compileReset(folder: RebaseFolder, step: Step): Effect[] {
  const name = resetTarget(step);
  const id = name === NEW_ROOT
    ? folder.setting("placeholder") ?? writeRootPlaceholder(folder.context)
    : labelled(folder, name);

  return [
    { kind: "files", rebase: name === NEW_ROOT ? { "squash-onto": `${id}\n` } : {} },
    { kind: "advance", id, log: actionOf(folder, step), discardIndex: true },
  ];
}

function compileLabel(folder: RebaseFolder, { text }: Step): Effect[] {
  const name = LABELS + text;
  const message = `${folder.action("label")} '${text}'`;
  return [
    {
      kind: "files",
      rebase: { "refs-to-delete": joinLines([...folder.lines("refs-to-delete"), name]) },
    },
    { kind: "ref", update: { name, newId: folder.head, message } },
  ];
}

/** Returns the effects of a step. Throws a `GitError` if it cannot be taken. */
export function compileStep(folder: RebaseFolder, turn: Turn): Effect[] {
  const { step, future } = turn;
  switch (step.verb) {
    case "break": {
      const place = idAndSubject(folder.context, folder.head);
      return [{ kind: "halt", halt: { code: 0, text: `Paused at ${place}\n` } }];
    }
    case "drop":
    case "noop":
      return [];
    case "exec": {
      const text = folder.setting("quiet") ? "" : `Executing: ${step.text}\n`;
      return [{ kind: "say", text }, { kind: "shell", command: step.text }];
    }
    case "label":
      return compileLabel(folder, step);
    case "reset":
      return compileReset(folder, step);
    case "update-ref":
      return [{ kind: "claim", steps: [step, ...future], reached: step.text }];
    default:
      return compileCommit(jobOf(folder, turn));
  }
}
