/**
 * Cherry-picking and reverting commits.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { nativePath, readTextIfAny, removeFile, stat, writeFile } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { applyMerge, showMerge } from "./merging/_apply_merge.ts";
import { printCommitSummary } from "./_commit_summary.ts";
import { type Context, die, Exit } from "./context.ts";
import { mergeSettings } from "./merging/_merge_settings.ts";
import { removeBranchState, removeSequence } from "./merging/_merge_state.ts";
import { addSignoff, cleanupMessage, conflictNote } from "./_message.ts";
import { prepareMessage, recordCommit } from "./_record_commit.ts";
import { rerere } from "./merging/_rerere.ts";
import { resetTo } from "./reset.ts";
import type { Signing } from "./_signing.ts";
import { switchMessage } from "./_switch_messages.ts";
import { formatDate } from "../date.ts";
import { mergeTrees, type MergeTreesResult } from "../diff/merge_trees.ts";
import type { GitIndex } from "../index_file.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { firstLineOf, subjectOf } from "../pretty.ts";
import { walkCommits } from "../rev_list.ts";
import { refreshIndex, writeIndexTree } from "../status.ts";
import { splitTrailers } from "../trailers.ts";
import { SwitchError } from "../worktree.ts";
import { parseRevs } from "./_revisions.ts";
import { makeCommit } from "./commit.ts";
import { finishAutostash } from "./merging/_autostash.ts";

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
  recordOrigin?: boolean;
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
  ["record-origin", "recordOrigin"],
  ["allow-ff", "allowFastForward"],
  ["commit-use-reference", "reference"],
] as const;

/** One run of picks or reverts. */
class Picker {
  readonly context: Context;
  readonly action: PickAction;
  readonly settings: PickOptions & { mainline: number; strategyOptions: ByteString[] };
  readonly #directory: ByteString;

  constructor(context: Context, action: PickAction, options: PickOptions) {
    context.needWorkTree();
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

  /** Whether one commit waits to be finished. */
  get stopped(): boolean {
    return this.#state("CHERRY_PICK_HEAD") !== undefined ||
      this.#state("REVERT_HEAD") !== undefined;
  }

  /** Starts with the commits given, in that order. */
  start(commits: readonly ObjectId[], single: boolean): number {
    const { context } = this;
    if (single) return this.#pickAndRemember(commits[0]!);
    const last = this.#lastAction();
    if (last !== undefined) {
      const skip = this.stopped ? "--skip | " : "";
      this.fail(
        `An earlier ${last} is unfinished\n` +
          `hint: End it first: git ${last} (--continue | ${skip}--abort | --quit)`,
      );
    }
    const head = context.repo.head();
    if (head === undefined && this.action === "revert") {
      this.fail("Cannot revert on a branch without commits");
    }
    Deno.mkdirSync(nativePath(this.#directory), { recursive: true });
    this.#write("sequencer/head", `${head ?? context.repo.algorithm.zero}\n`);
    this.#saveOptions();
    this.#rememberHead();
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
  loadOptions(): void {
    const { settings } = this;
    for (const line of (this.#state("sequencer/opts") ?? "").split("\n")) {
      const match = /^\t([a-z-]+) = (.*)$/.exec(line);
      if (match === null) continue;
      const [, name, value] = match as unknown as [string, string, string];
      const known = SWITCHES.find(([one]) => one === name);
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
      `${verb} ${context.abbrev(id)} ${
        firstLineOf(readCommit(context.repo.objects, id).message)
      }\n`;
    const lines = commits.map(line);
    for (let i = 0; i < commits.length; i++) {
      this.#write("sequencer/todo", lines.slice(i).join(""));
      const code = this.#pickAndRemember(commits[i]!);
      if (code !== 0) return code;
    }
    removeSequence(context);
    return 0;
  }

  #parents(id: ObjectId, parents: readonly ObjectId[]): ObjectId | undefined {
    const { mainline } = this.settings;
    if (parents.length > 1) {
      if (mainline === 0) {
        this.fail(`Commit ${id} is a merge; choose the parent to compare it with, as in -m 1`);
      }
      return parents[mainline - 1] ?? this.fail(`Commit ${id} has fewer than ${mainline} parents`);
    }
    if (mainline > 1) this.fail(`Commit ${id} has fewer than ${mainline} parents`);
    return parents[0];
  }

  #message(id: ObjectId, parent: ObjectId | undefined): ByteString {
    const { settings } = this;
    const picked = readCommit(this.context.repo.objects, id);
    if (this.action === "revert") {
      const merge = picked.parents.length > 1
        ? `, reversing\nchanges made to ${this.#refer(parent!)}`
        : "";
      const title = settings.reference
        ? "# Replace this line by the reason for the revert"
        : `Revert "${firstLineOf(picked.message)}"`;
      return `${title}\n\nThis reverts commit ${this.#refer(id)}${merge}.\n`;
    }
    let { message } = picked;
    if (settings.recordOrigin) {
      if (message !== "" && !message.endsWith("\n")) message += "\n";
      if (splitTrailers(message).trailers.length === 0) message += "\n";
      message += `(cherry picked from commit ${id})\n`;
    }
    return message;
  }

  /** A commit as a message names it. */
  #refer(id: ObjectId): ByteString {
    if (!this.settings.reference) return id;
    const commit = readCommit(this.context.repo.objects, id);
    const { time, zone } = parseSignature(commit.author);
    const date = formatDate(time, zone, { type: "short" });
    return `${this.context.abbrev(id)} (${subjectOf(commit.message)}, ${date})`;
  }

  #dirty(index: GitIndex, headTree: ObjectId): boolean {
    return index.entries.some(({ stage, intentToAdd }) => stage > 0 || intentToAdd) ||
      writeIndexTree(this.context.repo, index, { dry: true }) !== headTree;
  }

  #refuseDirty(): never {
    throw new Exit(
      128,
      `error: Cannot ${this.action} over uncommitted changes\n` +
        "hint: Make a commit or a stash of them first.\n" +
        `fatal: ${this.action} failed\n`,
    );
  }

  /** Takes one commit over; not 0 when it stops. */
  #pick(id: ObjectId): number {
    const { context, settings, action } = this;
    const { repo } = context;
    const store = repo.objects;
    const revert = action === "revert";
    const picked = readCommit(store, id);
    const head = repo.head();
    const headTree = head === undefined ? repo.algorithm.emptyTree : commitLinks(store, head).tree;
    const index = repo.readIndex();
    let current = headTree;
    if (settings.noCommit) {
      if (index.unmerged) this.fail("The index has conflicts; resolve them first");
      current = writeIndexTree(repo, index);
    } else if (this.#dirty(index, headTree)) this.#refuseDirty();
    const parent = this.#parents(id, picked.parents);
    if (settings.allowFastForward && parent === head) {
      this.#fastForward(index, id, headTree);
      return 0;
    }
    const parentTree = parent === undefined
      ? repo.algorithm.emptyTree
      : commitLinks(store, parent).tree;
    const label = `${context.abbrev(id)} (${firstLineOf(picked.message)})`;
    const parentLabel = parent === undefined ? "(empty tree)" : `parent of ${label}`;
    const shared = mergeSettings(context, settings.strategyOptions);
    const result = settings.strategy === "ours"
      ? mergeTrees(store, current, current, current)
      : revert
      ? mergeTrees(store, picked.tree, current, parentTree, {
        ...shared,
        ours: "HEAD",
        base: label,
        theirs: parentLabel,
      })
      : mergeTrees(store, parentTree, current, picked.tree, {
        ...shared,
        ours: "HEAD",
        base: parentLabel,
        theirs: label,
      });
    this.#apply(index, current, result);
    showMerge(context, result);
    let message = this.#message(id, parent);
    if (settings.signoff) message = addSignoff(context, message);
    const stateFile = revert ? "REVERT_HEAD" : "CHERRY_PICK_HEAD";
    if (!result.clean) {
      this.#write("MERGE_MSG", message + conflictNote(context, result, settings.cleanup));
      if (!settings.noCommit || revert) this.#write(stateFile, `${id}\n`);
      context.err(
        `error: Cannot ${revert ? "revert" : "apply"} ${context.abbrev(id)} ` +
          `${firstLineOf(picked.message)}\n${this.#advice()}`,
      );
      rerere(context, settings.stagesResolutions);
      return 1;
    }
    if (settings.noCommit) {
      this.#write("MERGE_MSG", message);
      if (revert) this.#write(stateFile, `${id}\n`);
      return 0;
    }
    if (result.tree === headTree && !this.#mayBeEmpty(parentTree === picked.tree)) {
      this.#write("MERGE_MSG", message);
      if (!revert) this.#write(stateFile, `${id}\n`);
      // `commit` says that nothing would change.
      return makeCommit(context, { edit: false, noVerify: true, cleanup: "verbatim" });
    }
    return this.#commit(id, message, result.tree, head, headTree);
  }

  #mayBeEmpty(originally: boolean): boolean {
    const { settings } = this;
    return settings.keepRedundant || (originally && settings.allowEmpty === true);
  }

  #advice(): ByteString {
    const { action } = this;
    const own = this.context.env.get("GIT_CHERRY_PICK_HELP");
    if (own !== undefined) {
      removeFile(`${this.context.repo.paths.gitDir}/CHERRY_PICK_HEAD`);
      return `${own.split("\n").map((line) => `hint: ${line}`.trimEnd()).join("\n")}\n`;
    }
    if (this.settings.noCommit) {
      return "hint: Resolve each conflict, and then run 'git add' or 'git rm' on the file.\n";
    }
    return "hint: Resolve each conflict, and then run 'git add' or 'git rm' on the file.\n" +
      `hint: To go on:                 git ${action} --continue\n` +
      `hint: To leave this commit out: git ${action} --skip\n` +
      `hint: To undo all of it:        git ${action} --abort\n`;
  }

  #apply(index: GitIndex, current: ObjectId, result: MergeTreesResult): void {
    const { context } = this;
    using lock = context.repo.lockIndex();
    try {
      refreshIndex(context.repo, index);
      applyMerge(context, index, current, result);
    } catch (error) {
      if (!(error instanceof SwitchError)) throw error;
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

  #commit(
    id: ObjectId,
    message: ByteString,
    tree: ObjectId,
    head: ObjectId | undefined,
    headTree: ObjectId,
  ): number {
    const { context, settings, action } = this;
    const { repo } = context;
    const revert = action === "revert";
    const edit = settings.edit ?? (revert && currentProcess().isTerminal("stdin"));
    const cleanup = settings.cleanup ?? context.config.get("commit.cleanup");
    if (edit) {
      this.#write("MERGE_MSG", message);
      if (!revert) this.#write("CHERRY_PICK_HEAD", `${id}\n`);
      return makeCommit(context, {
        edit,
        reflogAction: action,
        gpgSign: settings.signing,
        cleanup: settings.cleanup,
        allowEmptyMessage: settings.allowEmptyMessage,
        allowEmpty: tree === headTree,
      });
    }
    message = prepareMessage(context, message);
    const text = cleanup === undefined || cleanup === "default"
      ? message
      : cleanupMessage(message, cleanup, "#");
    if (cleanupMessage(text, "whitespace", "#") === "" && !settings.allowEmptyMessage) {
      this.#write("MERGE_MSG", text);
      if (!revert) this.#write("CHERRY_PICK_HEAD", `${id}\n`);
      context.err("Aborting commit due to empty commit message.\n");
      return 1;
    }
    const author = revert ? context.ident("author") : readCommit(repo.objects, id).author;
    const committer = context.ident("committer");
    const encoding = revert
      ? []
      : readCommit(repo.objects, id).extra.filter(([key]) => key === "encoding");
    const parents = head === undefined ? [] : [head];
    const made = recordCommit(context, {
      tree,
      parents,
      author,
      committer,
      extra: encoding,
      message: text,
    }, { head, action, signing: settings.signing, picked: true });
    context.runHook("post-commit");
    printCommitSummary(
      context,
      made,
      head === undefined ? undefined : headTree,
      repo.headBranch(),
      head === undefined,
      author,
      committer,
      { date: true },
    );
    return 0;
  }

  /** Commits what was resolved by hand. */
  #finishOne(): number {
    const { edit } = this.settings;
    if (!this.stopped) this.fail("Neither a cherry-pick nor a revert is unfinished");
    return makeCommit(
      this.context,
      edit === true || (edit === undefined && currentProcess().isTerminal("stdin"))
        ? {}
        : { edit: false, cleanup: "strip" },
    );
  }

  continue(): number {
    const { context } = this;
    const { repo } = context;
    if (!this.inSequence) return this.#finishOne();
    this.loadOptions();
    const rest = this.#todo();
    if (this.stopped) {
      const code = this.#finishOne();
      if (code !== 0) return code;
    }
    const head = repo.head();
    const headTree = head === undefined
      ? repo.algorithm.emptyTree
      : commitLinks(repo.objects, head).tree;
    if (this.#dirty(repo.readIndex(), headTree)) this.#refuseDirty();
    return this.#run(rest.slice(1));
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

  skip(): number {
    const { context, action } = this;
    const own = action === "revert" ? "REVERT_HEAD" : "CHERRY_PICK_HEAD";
    if (this.#state(own) === undefined) {
      if (this.#lastAction() !== action) this.fail(`There is no unfinished ${action}`);
      if (!this.#headUnmoved()) {
        this.fail(
          "No commit is waiting to be skipped\n" +
            `hint: If you have committed it yourself, run: git ${action} --continue`,
        );
      }
    }
    resetTo(context, "merge", context.repo.head() ?? this.fail("HEAD points to no commit"));
    return this.inSequence ? this.continue() : 0;
  }

  #headUnmoved(): boolean {
    const expected = this.#state("sequencer/abort-safety");
    return expected !== undefined &&
      expected.replace(/\n$/, "") === (this.context.repo.head() ?? "");
  }

  abort(): number {
    const { context } = this;
    const saved = this.#state("sequencer/head")?.replace(/\n[^]*$/, "");
    if (saved === undefined) {
      if (!this.stopped) this.fail("Neither a cherry-pick nor a revert is unfinished");
      if (context.repo.head() === undefined) this.fail("Cannot go back: the branch had no commit");
      resetTo(context, "merge", context.repo.head());
      return 0;
    }
    if (saved === context.repo.algorithm.zero) {
      this.fail("Cannot go back: the branch had no commit");
    }
    if (!this.#headUnmoved()) {
      context.err(
        "warning: Leaving HEAD where it is, because it has moved since the operation " +
          "stopped\n",
      );
    } else {
      resetTo(context, "merge", saved);
    }
    removeSequence(context);
    return 0;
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
  if (step !== "quit") return new Picker(context, action, options)[step]();
  removeSequence(context);
  removeBranchState(context);
  finishAutostash(context, false);
  return 0;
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
