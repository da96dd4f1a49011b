/**
 * The operation in progress in a worktree: a merge, a rebase, a cherry-pick, a revert, a bisection.
 *
 * @module
 */
import { type ByteString, joinLines, trimSpace } from "../_bytes.ts";
import { isDirectory, readTextIfAny, stat } from "../_files.ts";
import { GitError } from "../errors.ts";
import { peelTo } from "../objects/object_store.ts";
import { isHex } from "../objects/objects.ts";
import { refsCalled, resolveRevision } from "../revision.ts";
import type { Context } from "./context.ts";
import { commentCharacter } from "./message.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";

/** Some lines of `status`, and the hints that follow them unless hints are off. */
export interface Remark {
  lines: ByteString[];
  hints?: ByteString[];
}

/** Returns the text of remarks. */
export function formatRemarks(remarks: readonly Remark[], showsHints: boolean): ByteString {
  return joinLines(
    remarks.flatMap(({ lines, hints = [] }) =>
      showsHints ? [...lines, ...hints.map((hint) => `  (${hint})`)] : lines
    ),
  );
}

/** How many lines of a todo list are shown. */
const SHOWN_STEPS = 2;

function stateFile(context: Context, name: string): ByteString | undefined {
  return readTextIfAny(`${context.repo.paths.gitDir}/${name}`)?.replace(/[ \t\r\n]+$/, "");
}

/** The folder of a rebase's state. Git's apply backend uses that of `am`. */
function rebaseFolder(context: Context): string {
  const isApplying = stateFile(context, "rebase-apply/rebasing") !== undefined;
  return isApplying ? "rebase-apply" : "rebase-merge";
}

function isRebasing(context: Context): boolean {
  return isDirectory(`${context.repo.paths.gitDir}/${rebaseFolder(context)}`);
}

function isInteractive(context: Context): boolean {
  return stat(`${context.repo.paths.gitDir}/rebase-merge/interactive`) !== undefined;
}

/** Shortens a word of a state file, if it is an object's ID or a branch. */
function shortened(context: Context, word: ByteString): ByteString {
  const isId = isHex(word, context.repo.algorithm.hexSize);
  return isId ? context.abbrev(word) : word.replace(/^refs\/heads\//, "");
}

function rebaseTarget(context: Context): ByteString {
  return shortened(context, stateFile(context, `${rebaseFolder(context)}/onto`) ?? "");
}

/** The landmark by which a detached HEAD is described. */
interface Landmark {
  words: ByteString;
  name: ByteString;
}

const CHECKOUT = /^checkout: moving from .* to (?<typed>[^ \n]*)/;

/** Returns what to call a commit: `typed`, while that means this commit and nothing else. */
function lastingName(context: Context, typed: ByteString, id: ObjectId): ByteString {
  const { repo } = context;
  const meanings = refsCalled(repo, typed);
  const holds = meanings.map((ref) => peelTo(repo.objects, ref.id, "commit")).join() === id;
  return holds && typed !== "HEAD"
    ? meanings[0]!.name.replace(/^refs\/(remotes|tags)\//, "")
    : context.abbrev(id);
}

/** Yields the landmarks that there are, the most recent first. */
function* landmarks(context: Context): Generator<Landmark> {
  const kind = isInteractive(context) ? "interactive rebase" : "rebase";
  if (isRebasing(context)) {
    yield { words: `${kind} in progress; onto `, name: rebaseTarget(context) };
  }

  for (const { message, newId } of context.repo.refs.readLog("HEAD")?.toReversed() ?? []) {
    const typed = CHECKOUT.exec(message)?.groups?.typed;
    if (typed === undefined) continue;
    const words = `HEAD detached ${context.repo.refs.id("HEAD") === newId ? "at" : "from"} `;
    yield { words, name: lastingName(context, typed, newId) };
  }
}

/** Where a detached HEAD is said to be: `HEAD detached at v1.0`. */
export function detachedLine(context: Context): Landmark {
  const [nearest = { words: "Not currently on any branch.", name: "" }] = landmarks(context);
  return nearest;
}

/** Returns the lines of a todo list, valid or not, without comments and blank lines. */
function stepsIn(context: Context, file: string): ByteString[] | undefined {
  const comment = commentCharacter(context);
  return stateFile(context, file)?.split("\n").map(trimSpace)
    .filter((line) => line !== "" && !line.startsWith(comment));
}

/** The steps whose operand is shown as it was typed. */
const LITERAL_STEP = /^(exec|x|label|l) |^(merge|m) (?!-|[0-9a-f]{40})/;

/** Returns the object that a word of a todo list names. The user may have typed anything. */
function objectNamed(context: Context, word: ByteString): ObjectId | undefined {
  try {
    return resolveRevision(context.repo, word);
  } catch (error) {
    if (error instanceof GitError) return undefined;
    throw error;
  }
}

/** Returns a step as it is shown, with a short ID for its operand. */
function shownStep(context: Context, step: ByteString): ByteString {
  const [verb, operand, ...rest] = step.split(" ");
  if (!operand || LITERAL_STEP.test(step)) return step;

  if (/^-[cC]$/.test(operand) && isHex(rest[0] ?? "", context.repo.algorithm.hexSize)) {
    return step.replace(rest[0]!, (id) => context.abbrev(id));
  }
  const id = objectNamed(context, operand);
  return id === undefined ? step : `${verb} ${context.abbrev(id)} ${rest.join(" ")}`;
}

/** A file of steps, and how `status` shows the end of it that is nearest to the present. */
interface StepList {
  readonly file: string;
  readonly window: readonly [start: number, end?: number];
  /** The titles for no step, one step and several. */
  readonly titles: (count: number) => readonly [string, string, string];
  readonly hint: { readonly minSteps: number; readonly text: (path: ByteString) => ByteString };
  readonly ifMissing?: string;
}

const STEP_LISTS: readonly StepList[] = [{
  file: "rebase-merge/done",
  window: [-SHOWN_STEPS],
  titles: (
    count,
  ) => ["No step has run yet.", "The step so far:", `The latest of ${count} steps so far:`],
  hint: { minSteps: SHOWN_STEPS + 1, text: (path) => `all of them are in ${path}` },
}, {
  file: "rebase-merge/git-rebase-todo",
  window: [0, SHOWN_STEPS],
  titles: (
    count,
  ) => ["No step is left.", "The step that is left:", `The next of ${count} steps that are left:`],
  hint: { minSteps: 1, text: () => "to change the steps: git rebase --edit-todo" },
  ifMissing: "The rebase has lost its list of steps.",
}];

function excerptOf(context: Context, { file, window, titles, hint, ifMissing }: StepList): Remark {
  const steps = stepsIn(context, file);
  const count = steps?.length ?? 0;
  const { gitDir, workTree } = context.repo.paths;
  const path = `${gitDir === `${workTree}/.git` ? ".git" : gitDir}/${file}`;

  const body = steps?.slice(...window).map((step) => `   ${shownStep(context, step)}`) ??
    ifMissing ?? [];
  return {
    lines: [titles(count)[Math.min(count, 2)]!, body].flat(),
    hints: count >= hint.minSteps ? [hint.text(path)] : [],
  };
}

/** The settings that affect the description of an operation in progress. */
export interface StateSettings {
  /** There are paths in conflict. */
  unmerged: boolean;
  /** Tracked files differ from the index. */
  dirty: boolean;
  /** Say what to do. */
  hints: boolean;
  /** The commit is being amended. */
  amend: boolean;
}

/** The ways out of an operation that applies one commit after another. */
function waysOut(command: string, goOn: string): ByteString[] {
  return [
    `${goOn}: git ${command} --continue`,
    `to leave this commit out: git ${command} --skip`,
    `to undo the whole ${command}: git ${command} --abort`,
  ];
}

const AFTER_CONFLICTS = "after you resolve the conflicts";
const ALL_RESOLVED = "no conflict is left; to go on";

/** Describes one kind of operation, if it is in progress. */
type Detector = (context: Context, settings: StateSettings) => Remark | undefined;

const merge: Detector = (context, { unmerged }) => {
  if (stateFile(context, "MERGE_HEAD") === undefined) return undefined;
  return {
    lines: ["A merge is unfinished."],
    hints: [
      `${unmerged ? AFTER_CONFLICTS : ALL_RESOLVED}: git commit`,
      "to undo the merge: git merge --abort",
    ],
  };
};

/** Describes a rebase in one way, with each piece of advice that applies at the moment. */
const rebase: Detector = (context, { unmerged, dirty, amend }) => {
  if (!isRebasing(context)) return undefined;
  const isMidStep = unmerged || stateFile(context, "MERGE_MSG") !== undefined ||
    rebaseFolder(context) === "rebase-apply";
  const headName = stateFile(context, `${rebaseFolder(context)}/head-name`);
  const branch = shortened(context, headName ?? "HEAD");
  const state = isMidStep ? "is in the middle of a step" : "has paused";

  const [goOn, ...retreats] = waysOut("rebase", unmerged ? AFTER_CONFLICTS : "to go on");
  const advice: [applies: boolean, hints: ByteString[]][] = [
    [!isMidStep && !amend, ["to change the last commit: git commit --amend"]],
    [!isMidStep && dirty, ["to make another commit: git commit -a"]],
    [true, [goOn!]],
    [isMidStep, retreats],
  ];
  return {
    lines: [`The rebase of '${branch}' onto '${rebaseTarget(context)}' ${state}.`],
    hints: advice.flatMap(([applies, hints]) => applies ? hints : []),
  };
};

const mailing: Detector = (context, { unmerged }) => {
  if (stateFile(context, "rebase-apply/applying") === undefined) return undefined;
  return {
    lines: ["An 'am' has stopped at a patch."],
    hints: waysOut("am", unmerged ? AFTER_CONFLICTS : "after you stage its changes"),
  };
};

/** The commands that replay commits: their word in `sequencer/todo`, and their ref. */
const REPLAYS = [
  { command: "cherry-pick", title: "Cherry-pick", step: /^p(ick)? /, ref: "CHERRY_PICK_HEAD" },
  { command: "revert", title: "Revert", step: /^revert /, ref: "REVERT_HEAD" },
];

const replays = REPLAYS.map(({ command, title, step, ref }): Detector => (context, settings) => {
  const isSeries = step.test(stateFile(context, "sequencer/todo")?.trimStart() ?? "");
  const commit = context.repo.refs.id(ref);
  if (!isSeries && commit === undefined) return undefined;

  return {
    lines: [`${title} is unfinished${commit ? `, and waits at ${context.abbrev(commit)}` : ""}.`],
    hints: waysOut(command, settings.unmerged ? AFTER_CONFLICTS : ALL_RESOLVED),
  };
});

const bisection: Detector = (context) => {
  if (stateFile(context, "BISECT_LOG") === undefined) return undefined;
  const start = stateFile(context, "BISECT_START");
  const origin = start ? `; it began on '${shortened(context, start)}'` : "";
  return {
    lines: [`A bisection is in progress${origin}.`],
    hints: ["to end it: git bisect reset"],
  };
};

/** The lines of `status` about what is under way, each part with an empty line behind it. */
export function operationText(context: Context, settings: StateSettings): ByteString {
  // One operation may be a step of another. The user has to finish the innermost first.
  const current = [merge, mailing, rebase, ...replays].map((detect) => detect(context, settings))
    .find((remark) => remark !== undefined);
  const paragraphs = [current, bisection(context, settings)]
    .flatMap((remark) => remark === undefined ? [] : [remark, { lines: [""] }]);

  const progress = isInteractive(context) ? STEP_LISTS.map((list) => excerptOf(context, list)) : [];
  if (progress.length > 0 && merge(context, settings) !== undefined) progress.push({ lines: [""] });
  return formatRemarks([...progress, ...paragraphs], settings.hints);
}

/** The paragraph of `status` that says how much of a sparse checkout is present. */
export function sparseText({ repo, config }: Context): ByteString {
  if (!config.bool("core.sparsecheckout", false)) return "";

  const { entries } = repo.readIndex();
  const present = entries.filter(({ skipWorktree }) => !skipWorktree);
  return `This checkout is sparse: it has ${present.length} of ${entries.length} files.\n\n`;
}
