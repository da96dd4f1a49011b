/**
 * Cherry-picking and reverting commits.
 *
 * @module
 */
import { type ByteString, trimSpace } from "../_bytes.ts";
import { makeDirectories, readTextIfAny, removeFile, stat, writeFile } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { applyMerge, showMerge } from "./merging/apply_merge.ts";
import { reportNewCommit } from "./_commit_summary.ts";
import { type Context, die, Exit } from "./context.ts";
import { mergeSettings } from "./merging/merge_settings.ts";
import { forgetOperations, removeSequence, undoRecord } from "./merging/merge_state.ts";
import {
  addSignoff,
  cleanupMessage,
  commentCharacter,
  conflictNote,
  withoutConflictNote,
} from "./message.ts";
import { prepareMessage, recordCommit } from "./record_commit.ts";
import { rerere } from "./merging/rerere.ts";
import { resetTo } from "./reset.ts";
import type { Signing } from "./signing.ts";
import { switchMessage } from "./switch_messages.ts";
import { formatDate } from "../text/date.ts";
import { mergeTrees, type MergeTreesResult } from "../diff/merge_trees.ts";
import type { GitIndex } from "../index_file.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { firstLineOf, subjectOf } from "../history/message_parts.ts";
import { walkCommits } from "../rev_list.ts";
import { renewStatData, writeIndexTree } from "../worktree/status.ts";
import { splitTrailers } from "../text/trailers.ts";
import { SwitchError } from "../worktree.ts";
import { parseRevs } from "./revisions.ts";
import { makeCommit } from "./commit.ts";
import { finishAutostash } from "./merging/autostash.ts";
import { encodingHeader, readForReuse } from "./commit_encoding.ts";

/** The direction in which commits are applied. */
export type PickAction = "cherry-pick" | "revert";

/** How each commit is taken over; kept in `sequencer/opts` while a sequence waits. */
export interface PickOptions {
  signing?: Signing;
  stagesResolutions?: boolean | undefined;
  noCommit?: boolean;
  edit?: boolean | undefined;
  signoff?: boolean;
  mainline?: number;
  citesSource?: boolean;
  allowFastForward?: boolean;
  allowEmpty?: boolean;
  keepRedundant?: boolean;
  allowEmptyMessage?: boolean;
  strategy?: ByteString | undefined;
  strategyOptions?: ByteString[];
  cleanup?: string | undefined;
  reference?: boolean | undefined;
}

/** The switches of {@linkcode PickOptions} by their name in `sequencer/opts`. */
const SWITCHES = [
  ["no-commit", "noCommit"],
  ["allow-empty", "allowEmpty"],
  ["allow-empty-message", "allowEmptyMessage"],
  ["keep-redundant-commits", "keepRedundant"],
  ["signoff", "signoff"],
  ["record-origin", "citesSource"],
  ["allow-ff", "allowFastForward"],
  ["reference", "reference"],
] as const;

/** The file that names the commit at which an action has stopped. */
const MARKERS = { "cherry-pick": "CHERRY_PICK_HEAD", revert: "REVERT_HEAD" } as const;

/**
 * The state of an operation, as its files show it.
 *
 * | phase     | sequence | marker | HEAD since the stop |
 * | --------- | -------- | ------ | ------------------- |
 * | idle      | no       | no     |                     |
 * | lone      | no       | yes    |                     |
 * | stopped   | yes      | yes    | unchanged           |
 * | strayed   | yes      | yes    | moved               |
 * | paused    | yes      | no     | unchanged           |
 * | committed | yes      | no     | moved               |
 */
type Phase = "idle" | "lone" | "stopped" | "strayed" | "paused" | "committed";

/** The options that take up a stopped operation. */
type Resumption = "continue" | "skip" | "abort";

/** The effects that requests are made of; {@linkcode Picker.resume} defines them. */
type Effect = "commit" | "drop" | "advance" | "rewind" | "warn" | "forget";

/** The effects of each request in each phase. A request without an entry is refused. */
const TRANSITIONS: Record<Phase, Partial<Record<Resumption, readonly Effect[]>>> = {
  idle: {},
  lone: { continue: ["commit"], skip: ["drop"], abort: ["rewind"] },
  stopped: {
    continue: ["commit", "advance"],
    skip: ["drop", "advance"],
    abort: ["rewind", "forget"],
  },
  strayed: {
    continue: ["commit", "advance"],
    skip: ["drop", "advance"],
    abort: ["warn", "forget"],
  },
  paused: { continue: ["advance"], skip: ["drop", "advance"], abort: ["rewind", "forget"] },
  committed: { continue: ["advance"], abort: ["warn", "forget"] },
};

/** One end of a change, with its name in conflict markers. */
interface End {
  readonly tree: ObjectId;
  readonly label: ByteString;
}

/** The difference that a commit stands for. A revert is the same change with its ends swapped. */
interface Change {
  readonly id: ObjectId;
  readonly parent: ObjectId | undefined;
  readonly from: End;
  readonly to: End;
}

/** The reasons why an applied change does not become a commit at once. */
type Halt = "conflict" | "uncommittedConflict" | "uncommitted" | "empty";

/** The actions that leave their marker at each halt. `git commit` and `git status` read it. */
const MARKED_AT: Record<Halt, readonly PickAction[]> = {
  conflict: ["cherry-pick", "revert"],
  uncommittedConflict: ["revert"],
  uncommitted: ["revert"],
  empty: ["cherry-pick"],
};

/** The purpose of each request, for the help at a conflict. */
const PURPOSES: Record<Resumption, string> = {
  continue: "To go on:                ",
  skip: "To leave this commit out:",
  abort: "To undo all of it:       ",
};

function conflictHelp(action: PickAction, halt: Halt): string[] {
  const requests = halt === "conflict" ? Object.entries(PURPOSES) : [];
  return [
    "Resolve each conflict, and then run 'git add' or 'git rm' on the file.",
    ...requests.map(([request, purpose]) => `${purpose} git ${action} --${request}`),
  ];
}

/** One run of picks or reverts. */
class Picker {
  readonly context: Context;
  readonly action: PickAction;
  readonly settings: PickOptions & { mainline: number; strategyOptions: ByteString[] };
  readonly #directory: ByteString;
  /** The tree of the index before this run's first change. */
  #firstTree: ObjectId | undefined;

  constructor(context: Context, action: PickAction, options: PickOptions) {
    context.demandWorkTree();
    this.context = context;
    this.action = action;
    this.settings = {
      ...options,
      mainline: options.mainline ?? 0,
      strategyOptions: [...options.strategyOptions ?? []],
      reference: action === "revert" &&
        (options.reference ?? context.config.bool("revert.reference")),
    };
    this.#directory = `${context.repo.paths.gitDir}/sequencer`;
  }

  fail(text: ByteString): never {
    throw new Exit(128, `error: ${text}\nfatal: ${this.action} failed\n`);
  }

  #state(name: ByteString): ByteString | undefined {
    return readTextIfAny(`${this.context.repo.paths.gitDir}/${name}`);
  }

  #write(name: ByteString, text: ByteString): void {
    writeFile(`${this.context.repo.paths.gitDir}/${name}`, text);
  }

  get inSequence(): boolean {
    return stat(`${this.#directory}/todo`) !== undefined;
  }

  #hasMarker(action: PickAction): boolean {
    return this.#state(MARKERS[action]) !== undefined;
  }

  get #phase(): Phase {
    const isMarked = this.#hasMarker("cherry-pick") || this.#hasMarker("revert");
    if (!this.inSequence) return isMarked ? "lone" : "idle";

    const headAtStop = this.#state("sequencer/abort-safety")?.trim();
    if (headAtStop === (this.context.repo.head() ?? "")) return isMarked ? "stopped" : "paused";
    return isMarked ? "strayed" : "committed";
  }

  /** The action of a sequence whose stopped step the user has committed. */
  get committedAction(): PickAction | undefined {
    return this.#phase === "committed" ? this.#lastAction() : undefined;
  }

  /** Starts with the commits given, in that order. */
  start(commits: readonly ObjectId[], single: boolean): number {
    const { repo } = this.context;
    if (this.action === "revert" && repo.head() === undefined) {
      this.fail("Cannot revert on a branch without commits\nhint: Switch to another branch first.");
    }
    if (single) return this.#pickAndRemember(commits[0]!);

    const open = this.#lastAction();
    if (open !== undefined) {
      const requests = Object.keys(TRANSITIONS[this.#phase]).map((request) => `--${request}`);
      this.fail(
        `An earlier ${open} is unfinished\n` +
          `hint: End it first: git ${open} (${requests.join(" | ")} | --quit)`,
      );
    }

    makeDirectories(this.#directory);
    this.#saveOptions();
    this.#rememberHead();
    this.#write("sequencer/head", `${repo.head() ?? repo.algorithm.zero}\n`);
    return this.#run(commits);
  }

  #lastAction(): PickAction | undefined {
    const todo = this.#state("sequencer/todo");
    if (todo === undefined) return undefined;
    return /^(?:revert|r )/.test(todo) ? "revert" : "cherry-pick";
  }

  #saveOptions(): void {
    const { settings } = this;
    let text = "";
    for (const [name, key] of SWITCHES) if (settings[key]) text += `\t${name} = true\n`;
    if (settings.edit !== undefined) text += `\tedit = ${settings.edit}\n`;
    if (settings.signing) {
      text += `\tgpg-sign = ${settings.signing === true ? "" : settings.signing}\n`;
    }
    if (settings.mainline > 0) text += `\tmainline = ${settings.mainline}\n`;
    if (settings.strategy !== undefined) text += `\tstrategy = ${settings.strategy}\n`;
    for (const option of settings.strategyOptions) text += `\tstrategy-option = ${option}\n`;
    if (settings.cleanup !== undefined) text += `\tdefault-msg-cleanup = ${settings.cleanup}\n`;
    if (text !== "") this.#write("sequencer/opts", `[options]\n${text}`);
  }

  /** Takes up the settings that the sequence was started with. */
  #loadOptions(): void {
    const { settings } = this;
    for (const line of (this.#state("sequencer/opts") ?? "").split("\n")) {
      const match = /^\t([a-z-]+) = (.*)$/.exec(line);
      if (match === null) continue;
      const [, name, value] = match as unknown as [string, string, string];
      // The file may have a prefix before `reference`.
      const known = SWITCHES.find(([ending]) => name.endsWith(ending));
      if (known !== undefined) settings[known[1]] = value === "true";
      else if (name === "edit") settings.edit = value === "true";
      else if (name === "gpg-sign") settings.signing = value || true;
      else if (name === "mainline") settings.mainline = Number(value);
      else if (name === "strategy") settings.strategy = value;
      else if (name === "strategy-option") settings.strategyOptions.push(value);
      else if (name === "default-msg-cleanup") settings.cleanup = value;
    }
  }

  /** `--abort` only goes back when nobody moved HEAD since. */
  #rememberHead(): void {
    this.#write("sequencer/abort-safety", `${this.context.repo.head() ?? ""}\n`);
  }

  #pickAndRemember(id: ObjectId): number {
    const code = this.#pick(id);
    if (this.inSequence) this.#rememberHead();
    return code;
  }

  #run(commits: readonly ObjectId[]): number {
    const { context } = this;
    const verb = this.action === "revert" ? "revert" : "pick";
    const line = (id: ObjectId): ByteString =>
      `${verb} ${context.abbrev(id)} ${firstLineOf(readForReuse(context, id).message)}\n`;
    const lines = commits.map(line);
    for (let i = 0; i < commits.length; i++) {
      this.#write("sequencer/todo", lines.slice(i).join(""));
      const code = this.#pickAndRemember(commits[i]!);
      if (code !== 0) return code;
    }
    removeSequence(context);
    return 0;
  }

  #changeOf(id: ObjectId): Change {
    const { context, settings: { mainline } } = this;
    const { parents, tree, message } = readForReuse(context, id);
    const allowed = parents.length > 1 ? parents.map((_, at) => at + 1) : [0, 1];
    if (!allowed.includes(mainline)) {
      this.fail(
        mainline === 0
          ? `commit ${id} is a merge but no -m option was given; choose a parent, as in -m 1`
          : `Commit ${id} has fewer than ${mainline} parents`,
      );
    }

    const parent = parents[Math.max(mainline - 1, 0)];
    const after = { tree, label: `${context.abbrev(id)} (${firstLineOf(message)})` };
    const before = {
      tree: context.treeOf(parent),
      label: parent === undefined ? "(empty tree)" : `parent of ${after.label}`,
    };
    return this.action === "revert"
      ? { id, parent, from: after, to: before }
      : { id, parent, from: before, to: after };
  }

  #message(id: ObjectId, parent: ObjectId | undefined): ByteString {
    const { settings } = this;
    const picked = readForReuse(this.context, id);
    if (this.action === "revert") {
      const merge = picked.parents.length > 1
        ? `, reversing\nchanges made to ${this.#refer(parent!)}`
        : "";
      const title = settings.reference
        ? `${commentCharacter(this.context)} Replace this line by the reason for the revert`
        : `Revert "${firstLineOf(picked.message)}"`;
      return `${title}\n\nThis reverts commit ${this.#refer(id)}${merge}.\n`;
    }
    let { message } = picked;
    if (settings.citesSource) {
      if (message !== "" && !message.endsWith("\n")) message += "\n";
      if (splitTrailers(message).trailers.length === 0) message += "\n";
      message += `(cherry picked from commit ${id})\n`;
    }
    return message;
  }

  /** A commit as a message names it. */
  #refer(id: ObjectId): ByteString {
    if (!this.settings.reference) return id;
    const commit = readForReuse(this.context, id);
    const { time, zone } = parseSignature(commit.author);
    const date = formatDate(time, zone, { type: "short" });
    return `${this.context.abbrev(id)} (${subjectOf(commit.message)}, ${date})`;
  }

  #dirty(index: GitIndex, headTree: ObjectId): boolean {
    return index.entries.some(({ stage, intentToAdd }) => stage > 0 || intentToAdd) ||
      writeIndexTree(this.context.repo, index, { dry: true }) !== headTree;
  }

  #refuseDirty(): never {
    this.context.failureReason = "conflict";
    throw new Exit(
      128,
      `error: Cannot ${this.action} over uncommitted changes\n` +
        "hint: Make a commit or a stash of them first.\n" +
        `fatal: ${this.action} failed\n`,
    );
  }

  /** Takes one commit over; not 0 when it stops. */
  #pick(id: ObjectId): number {
    const { context, settings } = this;
    const change = this.#changeOf(id);
    const head = context.repo.head();
    const index = context.repo.readIndex();
    const onto = this.#startingTree(index);
    this.#firstTree ??= onto;
    if (settings.allowFastForward && change.parent === head) {
      this.#fastForward(index, id, onto);
      return 0;
    }

    const result = this.#merge(change, onto);
    this.#apply(index, onto, result);
    showMerge(context, result);

    const text = this.#message(id, change.parent);
    const message = settings.signoff ? addSignoff(context, text) : text;
    const halt = this.#haltOf(change, onto, result);
    if (halt === "uncommittedConflict") {
      this.#write("AUTO_MERGE_PICK", undoRecord(this.#firstTree, result.tree));
    }
    if (halt !== undefined) return this.#handOver(halt, id, message, result);

    const { edit = this.action === "revert" && currentProcess().isTerminal("stdin") } = settings;
    return edit
      ? this.#commitEdited(id, message, result.tree === onto)
      : this.#commit(id, message, result.tree, head);
  }

  /** The tree that a change is applied to. Only `--no-commit` builds on staged changes. */
  #startingTree(index: GitIndex): ObjectId {
    if (!this.settings.noCommit) return this.#cleanTree(index);
    if (index.entries.some(({ stage }) => stage > 0)) {
      this.fail("The index has conflicts; resolve them first");
    }
    return writeIndexTree(this.context.repo, index);
  }

  /** The tree of `HEAD`; fails unless the index has the same. */
  #cleanTree(index: GitIndex): ObjectId {
    const tree = this.context.treeOf(this.context.repo.head());
    return this.#dirty(index, tree) ? this.#refuseDirty() : tree;
  }

  #merge({ from, to }: Change, onto: ObjectId): MergeTreesResult {
    const { context, settings } = this;
    const strategy = settings.strategy ?? context.config.get("pull.twohead");
    const theirs = strategy === "ours" ? from : to;
    return mergeTrees(context.repo.objects, from.tree, onto, theirs.tree, {
      base: from.label,
      ours: "HEAD",
      theirs: to.label,
      ...mergeSettings(context, settings.strategyOptions),
    });
  }

  #haltOf({ from, to }: Change, onto: ObjectId, result: MergeTreesResult): Halt | undefined {
    if (this.settings.noCommit) return result.clean ? "uncommitted" : "uncommittedConflict";
    if (!result.clean) return "conflict";
    return result.tree === onto && !this.#mayBeEmpty(from.tree === to.tree) ? "empty" : undefined;
  }

  /** Leaves an applied change for the user to commit; returns the exit code. */
  #handOver(halt: Halt, id: ObjectId, message: ByteString, result: MergeTreesResult): number {
    const { context, settings, action } = this;
    const help = result.clean ? undefined : context.env.get("GIT_CHERRY_PICK_HELP");
    // A script that brings its own help also makes the commit in its own way.
    const marked = MARKED_AT[help === undefined ? halt : "uncommittedConflict"];
    if (result.clean) {
      this.#leaveDraft(id, message, marked);
      // An empty commit is refused, with the status and the user's choices.
      return halt === "empty" ? makeCommit(context, { edit: false, noVerify: true }) : 0;
    }

    const subject = firstLineOf(readForReuse(context, id).message);
    const verb = action === "revert" ? "revert" : "apply";
    const hints = (help?.split("\n") ?? conflictHelp(action, halt)).map((line) =>
      `hint: ${line}`.trimEnd()
    );
    this.#leaveDraft(id, message + conflictNote(context, result, settings.cleanup), marked);
    context.error(
      [`Cannot ${verb} ${context.abbrev(id)} ${subject}`, ...hints].join("\n"),
    );
    rerere(context, settings.stagesResolutions);
    return 1;
  }

  /** Writes the files from which `git commit` takes its message, and its author. */
  #leaveDraft(
    id: ObjectId,
    message: ByteString,
    marked: readonly PickAction[] = ["cherry-pick"],
  ): void {
    this.#write("MERGE_MSG", message);
    if (marked.includes(this.action)) this.#write(MARKERS[this.action], `${id}\n`);
  }

  #mayBeEmpty(originally: boolean): boolean {
    const { settings } = this;
    return settings.keepRedundant || (originally && settings.allowEmpty === true);
  }

  #apply(index: GitIndex, current: ObjectId, result: MergeTreesResult): void {
    const { context } = this;
    using lock = context.repo.lockIndex();
    try {
      renewStatData(context.repo, index);
      applyMerge(context, index, current, result);
    } catch (error) {
      if (!(error instanceof SwitchError)) throw error;
      context.failureReason = "conflict";
      throw new Exit(
        128,
        `${switchMessage(error, "merge")}fatal: ${this.action} failed\n`,
      );
    }
    if (result.clean) writeIndexTree(context.repo, index, { dry: true });
    context.repo.writeIndex(index, lock);
  }

  #fastForward(index: GitIndex, id: ObjectId, headTree: ObjectId): void {
    const { context, action } = this;
    const { repo } = context;
    this.#apply(
      index,
      headTree,
      mergeTrees(repo.objects, headTree, headTree, commitLinks(repo.objects, id).tree),
    );
    removeFile(`${repo.paths.gitDir}/AUTO_MERGE`);
    repo.refs.update({ name: "HEAD", newId: id, message: `${action}: fast-forward` });
  }

  #commitEdited(id: ObjectId, message: ByteString, allowEmpty: boolean): number {
    const { allowEmptyMessage, cleanup, signing: gpgSign } = this.settings;
    this.#leaveDraft(id, message);
    return makeCommit(this.context, {
      allowEmpty,
      allowEmptyMessage,
      cleanup,
      edit: true,
      gpgSign,
      reflogAction: this.action,
    });
  }

  /** Commits a copy of the original, with those fields replaced that do not carry over. */
  #commit(id: ObjectId, draft: ByteString, tree: ObjectId, head: ObjectId | undefined): number {
    const { context, settings, action } = this;
    const { author, extra } = action === "revert"
      ? { author: context.ident("author"), extra: encodingHeader(context) }
      : readForReuse(context, id);
    const { cleanup = context.config.get("commit.cleanup") ?? "default" } = settings;
    const copy = {
      author,
      committer: context.ident("committer"),
      extra,
      message: cleanupMessage(
        prepareMessage(context, draft),
        cleanup === "default" ? "verbatim" : cleanup,
        commentCharacter(context),
      ),
      parents: head === undefined ? [] : [head],
      tree,
    };
    if (trimSpace(copy.message) === "" && !settings.allowEmptyMessage) {
      this.#leaveDraft(id, copy.message);
      context.err("Aborting commit due to empty commit message.\n");
      return 1;
    }

    const made = recordCommit(context, copy, {
      head,
      action,
      signing: settings.signing,
      picked: true,
    });
    context.runHook("post-commit");
    reportNewCommit(context, made, { isFirst: head === undefined, showsDate: true });
    return 0;
  }

  /** Takes up a stopped operation; returns the exit code. */
  resume(request: Resumption): number {
    const { context } = this;
    const effects = this.#effectsOf(request);
    // Read beforehand: a faulty list changes nothing, and ending the last step deletes the files.
    const remaining = effects.includes("advance") ? this.#todo().slice(1) : [];
    this.#loadOptions();

    const perform: Record<Effect, () => number | void> = {
      commit: () => this.#commitResolution(),
      drop: () => resetTo(context, "merge", context.repo.head()),
      advance: () => {
        this.#cleanTree(context.repo.readIndex());
        return this.#run(remaining);
      },
      rewind: () => resetTo(context, "merge", this.#origin()),
      warn: () =>
        context.warn("Leaving HEAD where it is, because it has moved since the operation stopped"),
      forget: () => removeSequence(context),
    };
    for (const effect of effects) {
      const code = perform[effect]();
      if (code) return code;
    }
    return 0;
  }

  /** Looks a request up in {@linkcode TRANSITIONS}, or fails with the reason for its refusal. */
  #effectsOf(request: Resumption): readonly Effect[] {
    const { action } = this;
    const phase = this.#phase;
    if (phase === "idle") this.fail("Neither a cherry-pick nor a revert is unfinished");

    const isOwn = this.#hasMarker(action) || this.#lastAction() === action;
    if (request === "skip" && !isOwn) this.fail(`There is no unfinished ${action}`);

    return TRANSITIONS[phase][request] ?? this.fail(
      "No commit is waiting to be skipped\n" +
        `hint: If you have committed it yourself, run: git ${action} --continue`,
    );
  }

  #commitResolution(): number {
    const { context } = this;
    const draft = context.showsDrafts ? undefined : readTextIfAny(context.gitPath("MERGE_MSG"));
    if (draft !== undefined) {
      return makeCommit(context, { message: [withoutConflictNote(context, draft)] });
    }

    const edit = this.settings.edit ?? currentProcess().isTerminal("stdin");
    // The draft lists the conflicts in comments, which by default only an editing session strips.
    return makeCommit(context, { edit, cleanup: edit ? undefined : "strip" });
  }

  /** The commit at which the operation began. */
  #origin(): ObjectId {
    const { repo } = this.context;
    const id = this.inSequence ? this.#state("sequencer/head")?.trim() : repo.head();
    if (!id || id === repo.algorithm.zero) this.fail("Cannot go back: the branch had no commit");
    return id;
  }

  #todo(): ObjectId[] {
    const { context } = this;
    const out: ObjectId[] = [];
    for (const line of (this.#state("sequencer/todo") ?? "").split("\n")) {
      if (line === "" || line.startsWith("#")) continue;
      const [, verb, name] = /^(p|pick|revert)\s+(\S+)/.exec(line) ?? [];
      const expected = this.action === "revert" ? verb === "revert" : verb?.startsWith("p");
      const id = name === undefined || !expected
        ? undefined
        : context.tryRevision(name, { prefer: "committish" });
      out.push(
        id ??
          this.fail(
            `Line ${out.length + 1} is not a step: ${line}\n` +
              `error: Correct '${context.repo.paths.gitDir}/sequencer/todo', or end the ` +
              "operation with --quit",
          ),
      );
    }
    if (out.length === 0) this.fail("The list of commits to pick is empty");
    return out;
  }
}

/** Revisions or ranges, and limits on the walk through them. */
export interface PickRange {
  names: ByteString[];
  maxCount?: number;
  maxParents?: number;
}

/** The commits to take over, in order, and whether only one was named. */
export function commitsOf(
  context: Context,
  action: PickAction,
  { names, maxCount, maxParents }: PickRange,
): { ids: ObjectId[]; single: boolean } {
  const walks = maxCount !== undefined || maxParents !== undefined;
  const revs = parseRevs(context, names, { onlyRevisions: true });
  const { objects } = context.repo;
  if (revs.rest.length > 0) {
    die(`Unknown argument ${revs.rest[0]}`, 129);
  }
  const commit = (id: ObjectId, name: ByteString): ObjectId =>
    peelTo(objects, id, "commit") ??
      die(`Expected a commit, but ${name} is a ${objects.describe(id)?.type ?? "missing object"}`);
  if (revs.exclude.length === 0 && revs.symmetric === undefined && !walks) {
    const ids = revs.include.map(({ id, name }) => commit(id, name));
    return { ids: [...new Set(ids)], single: ids.length === 1 };
  }
  const ids = [
    ...walkCommits(objects, {
      include: revs.include.map(({ id, name }) => commit(id, name)),
      exclude: revs.exclude.map((id) => commit(id, id)),
      maxParents,
    }),
  ].slice(0, maxCount).map(({ id }) => id);
  return { ids: action === "cherry-pick" ? ids.reverse() : ids, single: false };
}

/** Goes on with, or ends, a cherry-pick or revert that has stopped; returns the exit code. */
export function resumePick(
  context: Context,
  action: PickAction,
  step: "continue" | "skip" | "abort" | "quit",
  options: PickOptions = {},
): number {
  if (step !== "quit") return new Picker(context, action, options).resume(step);
  removeSequence(context);
  forgetOperations(context);
  finishAutostash(context, false);
  return 0;
}

/** Returns the action of a sequence that waits after the user has committed its stopped step. */
export function committedSequence(context: Context): PickAction | undefined {
  if (stat(context.gitPath("sequencer")) === undefined) return undefined;
  return new Picker(context, "cherry-pick", {}).committedAction;
}

/** Applies or undoes commits; returns the exit code. */
export function startPick(
  context: Context,
  action: PickAction,
  range: PickRange,
  options: PickOptions,
): number {
  const picker = new Picker(context, action, options);
  const { ids, single } = commitsOf(context, action, range);
  if (ids.length === 0) {
    throw new Exit(128, `error: The arguments select no commit\nfatal: ${action} failed\n`);
  }
  return picker.start(ids, single);
}

/** Like {@linkcode startPick}, but a range whose first commit is refused leaves no sequence behind. */
export function startPickOrNothing(
  context: Context,
  action: PickAction,
  range: PickRange,
  options: PickOptions,
): number {
  const { repo } = context;
  const has = (file: string) => stat(context.gitPath(file)) !== undefined;
  const head = repo.head();
  const hadSequence = has("sequencer");
  const hadMarker = has(MARKERS[action]);
  try {
    return startPick(context, action, range, options);
  } catch (error) {
    const hasBegun = repo.head() !== head || has(MARKERS[action]) !== hadMarker;
    if (!hadSequence && !hasBegun) removeSequence(context);
    throw error;
  }
}
