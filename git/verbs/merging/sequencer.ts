/**
 * Carrying out the list of steps of a rebase.
 *
 * @module
 */
import { type ByteString, decodeText, fromByteString, joinLines, trimSpace } from "../../_bytes.ts";
import {
  nativePath,
  readTextIfAny,
  removeFile,
  removeTree,
  stat,
  writeFile,
} from "../../_files.ts";
import { currentProcess } from "../../_process.ts";
import { runChild, shellPath, splitWords } from "../../_program.ts";
import { mergeCommits, mergeTrees, type MergeTreesResult } from "../../diff/merge_trees.ts";
import { GitError } from "../../errors.ts";
import { commitLinks, isAncestor } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../../objects/object_store.ts";
import { formatCommit, parseSignature } from "../../objects/objects.ts";
import { firstLineOf } from "../../pretty.ts";
import { diffIndexWorktree, diffTreeIndex, writeIndexTree } from "../../status.ts";
import { SwitchError, type SwitchOptions, switchTree } from "../../worktree.ts";
import { copyRewrittenNotes } from "../commit_notes.ts";
import { applyMerge, showMerge } from "./apply_merge.ts";
import { formatAuthorScript, parseAuthorScript } from "./author_script.ts";
import { finishAutostash } from "./autostash.ts";
import { mergeSettings } from "./merge_settings.ts";
import { addSignoff, conflictNote } from "../message.ts";
import { clearOpenConflicts, rerere } from "./rerere.ts";
import { type Signing, storeCommit } from "../signing.ts";
import { describeDetached, switchMessage } from "../switch_messages.ts";
import { makeCommit, type MakeCommitOptions } from "../commit.ts";
import { prepareMessage, setOrigHead } from "../record_commit.ts";
import { type Context, die, Exit } from "../context.ts";
import { mergeRevisions } from "../merge.ts";
import type { RefUpdate } from "../../refs/ref_store.ts";
import { hasUnstagedChanges } from "../stash_commit.ts";
import { unmergedPaths } from "../../index_file.ts";
import { forgetOperations } from "./merge_state.ts";

type Verb =
  | "pick"
  | "reword"
  | "edit"
  | "squash"
  | "fixup"
  | "exec"
  | "break"
  | "drop"
  | "label"
  | "reset"
  | "merge"
  | "update-ref"
  | "noop";

/** A line of the todo list. */
export interface Step {
  readonly verb: Verb;
  /** The commit, for those that name one. */
  readonly id?: ObjectId | undefined;
  /** The rest of the line: a command, a label, or the subject. */
  readonly text: ByteString;
  /** `-c` or `-C`. */
  readonly flag?: "-c" | "-C" | undefined;
  /** Set where a blank line comes first: the comment that the editor shows after it, if any. */
  readonly heading?: ByteString | undefined;
}

const SHORT: Record<string, Verb> = {
  p: "pick",
  r: "reword",
  e: "edit",
  s: "squash",
  f: "fixup",
  x: "exec",
  b: "break",
  d: "drop",
  l: "label",
  t: "reset",
  m: "merge",
  u: "update-ref",
};
const VERBS = new Set<string>([...Object.values(SHORT), "noop"]);

const RESOLVE_HINT =
  "hint: Resolve all conflicts manually, mark them as resolved with 'git add' or 'git rm'.\n" +
  "hint: To go on:                 git rebase --continue\n" +
  "hint: To leave this commit out: git rebase --skip\n" +
  "hint: To undo the whole rebase: git rebase --abort\n";

/** Whether a step puts its commit into the one before it. */
function melts(step: Pick<Step, "verb"> | undefined): boolean {
  return step?.verb === "squash" || step?.verb === "fixup";
}

/** Whether a step does nothing. */
export function isIdle({ verb }: Step): boolean {
  return verb === "noop" || verb === "drop";
}

/** The file that names the local changes that a rebase has put away. */
export const AUTOSTASH = "rebase-merge/autostash";

/** A rebase in progress: its state in `rebase-merge`, and the steps of its list. */
export class Rebase {
  readonly context: Context;
  readonly dir: ByteString;

  quiet = false;
  /** The reflog action of the last pick or of a reset after it. Git logs a merge under that. */
  #lastAction: ByteString | undefined;

  constructor(context: Context) {
    this.context = context;
    this.dir = `${context.repo.paths.gitDir}/rebase-merge`;
  }

  get running(): boolean {
    return stat(this.dir) !== undefined;
  }

  read(name: string): ByteString | undefined {
    return readTextIfAny(`${this.dir}/${name}`)?.replace(/\n$/, "");
  }

  write(name: string, text: ByteString): void {
    writeFile(`${this.dir}/${name}`, text);
  }

  append(name: string, text: ByteString): void {
    Deno.writeFileSync(nativePath(`${this.dir}/${name}`), fromByteString(text), { append: true });
  }

  drop(name: string): void {
    removeFile(`${this.dir}/${name}`);
  }

  /** Ends the rebase. Local changes that it put away come back, or else become a stash. */
  removeState(applyAutostash = true): void {
    const { refs, algorithm } = this.context.repo;
    finishAutostash(this.context, applyAutostash, AUTOSTASH);
    for (const { name } of refs.list("refs/rewritten/")) {
      refs.update({ name, newId: algorithm.zero });
    }
    this.#forget("AUTO_MERGE");
    removeTree(this.dir);
  }

  #forget(...names: string[]): void {
    for (const name of names) removeFile(this.context.gitPath(name));
  }

  #setRebaseHead(newId: ObjectId): void {
    this.context.repo.refs.update({ name: "REBASE_HEAD", newId, noDeref: true, skipReflog: true });
  }

  #mergeAction(): ByteString {
    return this.#lastAction ?? this.context.env.get("GIT_REFLOG_ACTION") ?? "rebase";
  }

  action(what: string): ByteString {
    return `${this.context.env.get("GIT_REFLOG_ACTION") ?? "rebase"} (${what})`;
  }

  head(): ObjectId {
    return this.context.repo.head() ?? die("HEAD points to no commit");
  }

  /** The commit a word of the list means. */
  #commit(word: ByteString): ObjectId {
    const id = this.context.tryRevision(word, { prefer: "committish" });
    const commit = id === undefined ? undefined : peelTo(this.context.repo.objects, id, "commit");
    if (commit === undefined) throw new GitError("invalid", `Cannot find a commit named '${word}'`);
    return commit;
  }

  parse(text: ByteString): Step[] {
    const comment = this.context.config.get("core.commentchar") ?? "#";
    const out: Step[] = [];
    let number = 0;
    let heading: ByteString | undefined;
    const add = (step: Step): void => {
      out.push({ ...step, heading });
      heading = undefined;
    };
    for (const raw of text.split("\n")) {
      number++;
      const line = trimSpace(raw);
      if (line === "") heading = "";
      if (line === "" || line.startsWith(comment)) continue;
      const [word = "", ...others] = line.split(/[ \t]+/);
      const verb = (SHORT[word] ?? word) as Verb;
      const invalid = (): GitError =>
        new GitError("invalid", `Line ${number} is not a step: ${raw}`);
      if (!VERBS.has(verb)) throw invalid();
      const rest = trimSpace(line.slice(word.length));
      if (verb === "noop" || verb === "break") {
        if (rest !== "") throw invalid();
        add({ verb, text: "" });
      } else if (verb === "exec" || verb === "label" || verb === "reset" || verb === "update-ref") {
        if (rest === "") throw invalid();
        add({ verb, text: rest });
      } else if (verb === "merge") {
        const flag = others[0] === "-c" || others[0] === "-C" ? others[0] : undefined;
        add({
          verb,
          flag,
          id: flag === undefined ? undefined : this.#commit(others[1] ?? ""),
          text: others.slice(flag === undefined ? 0 : 2).join(" "),
        });
      } else {
        const flag = verb === "fixup" && (others[0] === "-c" || others[0] === "-C")
          ? others.shift() as "-c" | "-C"
          : undefined;
        const name = others.shift();
        if (name === undefined) throw invalid();
        let id: ObjectId;
        try {
          id = this.#commit(name);
        } catch {
          throw new GitError(
            "invalid",
            `Cannot find a commit named '${name}'\n` +
              `error: Line ${number} is not a step: ${raw}`,
          );
        }
        if (melts({ verb }) && this.read("done") === undefined && out.every(isIdle)) {
          throw new GitError("invalid", `'${verb}' needs a step before it that makes a commit`);
        }
        add({ verb, id, flag, text: others.join(" ") });
      }
    }
    return out;
  }

  format(step: Step, short: boolean): ByteString {
    const id = step.id === undefined ? "" : short ? this.context.abbrev(step.id) : step.id;
    const flag = step.flag === undefined ? "" : ` ${step.flag}`;
    return `${step.verb}${flag}${id === "" ? "" : ` ${id}`}${
      step.text === "" ? "" : ` ${step.text}`
    }\n`;
  }

  saveTodo(steps: readonly Step[]): void {
    this.write("git-rebase-todo", steps.map((step) => this.stored(step)).join(""));
  }

  /** A step as the lists on disk have it. */
  stored(step: Step): ByteString {
    return (step.heading === undefined ? "" : "\n") + this.format(step, false);
  }

  /** Moves the index and the worktree to a commit. */
  checkOut(id: ObjectId, options: SwitchOptions = {}): void {
    const { context } = this;
    const { repo } = context;
    repo.updateIndex((index) => {
      switchTree(repo, index, context.treeOf(repo.head()), context.treeOf(id), options);
      writeIndexTree(repo, index, { dry: true });
    });
  }

  #moveTo(id: ObjectId, message: ByteString, options?: SwitchOptions): void {
    this.checkOut(id, options);
    this.context.repo.refs.update({ name: "HEAD", newId: id, message });
  }

  /** Detaches `HEAD` where the rebase begins, or else ends the rebase. */
  begin(id: ObjectId, name: ByteString): void {
    const { context } = this;
    const before = context.repo.head();
    try {
      if (before === undefined) {
        throw new GitError("not_found", "HEAD points to no commit");
      }
      this.checkOut(id);
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      this.removeState();
      throw new Exit(
        1,
        `${describeFailure(error, "checkout")}error: Cannot check out the new base\n`,
        error,
      );
    }
    setOrigHead(context, this.read("orig-head"));
    const message = `${this.action("start")}: checkout ${name}`;
    context.repo.refs.update({ name: "HEAD", newId: id, noDeref: true, message });
    context.runHook("post-checkout", [before, id, "1"]);
  }

  /** The author and the committer of a commit by `author`, with the dates that the options ask for. */
  #people(author: ByteString): { author: ByteString; committer: ByteString } {
    const committer = this.context.ident("committer");
    const dated = (who: ByteString, like: ByteString) =>
      who.replace(/>[^>]*$/, /> [^>]*$/.exec(like)![0]);
    if (this.read("ignore_date") !== undefined) {
      return { author: dated(author, committer), committer };
    }
    return {
      author,
      committer: this.read("cdate_is_adate") === undefined ? committer : dated(committer, author),
    };
  }

  #signing(): Signing {
    const key = this.read("gpg_sign_opt")?.slice("-S".length);
    return key !== undefined && (key || true);
  }

  #signedOff(message: ByteString): ByteString {
    return this.read("signoff") === undefined ? message : addSignoff(this.context, message);
  }

  /** Makes a commit without asking the user, and moves `HEAD` to it. */
  #record(
    tree: ObjectId,
    parents: readonly ObjectId[],
    author: ByteString,
    message: ByteString,
    what: string,
  ): void {
    const { context } = this;
    const text = prepareMessage(context, message);
    const id = storeCommit(context, {
      tree,
      // The commit that stands for "before everything" is nobody's parent.
      parents: parents.filter((id) => id !== this.read("squash-onto")),
      ...this.#people(author),
      extra: [],
      message: text,
    }, this.#signing());
    context.repo.refs.update({
      name: "HEAD",
      newId: id,
      message: `${this.action(what)}: ${text.split("\n", 1)[0]}`,
    });
    this.#forget("CHERRY_PICK_HEAD", "MERGE_MSG");
    context.runHook("post-commit");
  }

  /** Runs another verb on behalf of the author in `author-script`; returns its exit code. */
  #delegate(action: ByteString | undefined, verb: () => number): number {
    const { context } = this;
    const { env } = currentProcess();
    const variables: Record<string, ByteString> = action === undefined
      ? {}
      : { GIT_REFLOG_ACTION: action };
    const script = this.read("author-script");
    for (
      const [role, who] of Object.entries(
        script ? this.#people(parseAuthorScript(context, script)) : {},
      )
    ) {
      const { name, email, time, zone } = parseSignature(who);
      const prefix = `GIT_${role.toUpperCase()}`;
      variables[`${prefix}_NAME`] = name;
      variables[`${prefix}_EMAIL`] = email;
      variables[`${prefix}_DATE`] = `@${time} ${zone}`;
    }
    const saved = Object.keys(variables).map((name) => [name, env.get(name)] as const);
    for (const [name, value] of Object.entries(variables)) env.set(name, decodeText(value));
    try {
      return verb();
    } catch (error) {
      if (!(error instanceof Exit)) throw error;
      context.err(error.text);
      return error.code;
    } finally {
      for (const [name, value] of saved) {
        if (value === undefined) env.delete(name);
        else env.set(name, value);
      }
    }
  }

  /** Commits the index as `git commit` does; returns whether that worked. */
  #commitIndex(action: ByteString, options: MakeCommitOptions): boolean {
    // The commit that stands for "before everything" is replaced.
    const root = this.head() === this.read("squash-onto") && { amend: true, resetAuthor: true };
    const all = { noVerify: true, gpgSign: this.#signing(), ...options, ...root };
    return this.#delegate(action, () => makeCommit(this.context, all)) === 0;
  }

  #strategyOptions(): ByteString[] {
    return splitWords(this.read("strategy_opts") ?? "").map((option) => option.replace(/^--/, ""));
  }

  rewritten(oldId: ObjectId, melt: boolean): void {
    this.append("rewritten-pending", `${oldId}\n`);
    if (!melt) this.flushRewritten();
  }

  flushRewritten(): void {
    const pending = this.read("rewritten-pending");
    if (pending === undefined) return;
    const head = this.head();
    for (const id of pending.split("\n")) this.append("rewritten-list", `${id} ${head}\n`);
    this.drop("rewritten-pending");
  }

  /** Records the commit at which the rebase stops. */
  #markStop(id: ObjectId): void {
    const { repo } = this.context;
    this.write("stopped-sha", `${id}\n`);
    this.#setRebaseHead(id);
    if (this.read("message") === undefined) {
      this.write("message", readCommit(repo.objects, id).message);
    }
  }

  /** Stops at a step that the user has to finish. */
  #stop(step: Step, text: ByteString = ""): never {
    if (melts(step)) {
      const message = `${this.read("message-squash")}\n`;
      this.write("message", message);
      this.write("amend", `${this.head()}\n`);
      writeFile(this.context.gitPath("MERGE_MSG"), message);
    }
    if (step.id === undefined) {
      this.write("message", readTextIfAny(this.context.gitPath("MERGE_MSG")) ?? "");
      throw new Exit(1, `${text}Stopped at the merge of ${step.text}\n`);
    }
    this.#markStop(step.id);
    throw new Exit(1, `${text}Stopped at ${this.context.abbrev(step.id)} ${step.text}\n`);
  }

  /** Puts the result of a merge into the index and the worktree. */
  #apply(result: MergeTreesResult): void {
    const { context } = this;
    context.repo.updateIndex((index) => {
      applyMerge(context, index, context.treeOf(this.head()), result);
      if (result.clean) writeIndexTree(context.repo, index, { dry: true });
    });
    if (result.clean) return;
    showMerge(context, result);
    rerere(context, this.#stagesResolutions());
  }

  #stagesResolutions(): boolean | undefined {
    const option = this.read("allow_rerere_autoupdate");
    return option === undefined ? undefined : option === "--rerere-autoupdate";
  }

  /** The fate of a commit that has become empty. Earlier versions kept it in the file `empty`. */
  #whenEmpty(): string {
    return ["keep", "drop"].find((fate) => this.read(`${fate}_redundant_commits`) !== undefined) ??
      this.read("empty") ?? "ask";
  }

  #fixups(): ByteString[] {
    return (this.read("current-fixups") ?? "").split("\n").filter(Boolean);
  }

  #endFixups(): void {
    for (const name of ["message-squash", "message-fixup", "current-fixups"]) this.drop(name);
  }

  /**
   * Adds a step to the chain of squashed commits. `message-squash` has all their messages, for the
   * editor; `message-fixup` has the final one, as long as no step asks for the editor.
   * The headings are Git's, since the commits in the middle of a chain store them.
   */
  #extendFixups(step: Step): void {
    const store = this.context.repo.objects;
    const own = readCommit(store, step.id!).message;
    const chain = this.#fixups(), number = chain.length + 2;
    const squashes = step.verb === "squash" || chain.some((line) => line.startsWith("squash"));
    const replaces = step.flag !== undefined && !squashes;
    const commented = (text: ByteString) =>
      text.replace(/^(?!# |#$|$(?!\n))/gm, "# ").replace(/^# $/gm, "#");
    const first = readCommit(store, this.head()).message;
    let text = chain.length === 0
      ? `# This is the 1st commit message:\n\n${first}`
      : `${this.read("message-squash")}\n`.replace(/^#.*\n/, "");
    if (replaces) {
      text = commented(text).replace(
        /^# This is the (.*commit message.*):$/gm,
        "# The $1 will be skipped:",
      );
    }
    if (step.verb === "fixup" && step.flag === undefined) {
      if (chain.length === 0) this.write("message-fixup", first);
      text += `\n# The commit message #${number} will be skipped:\n\n${commented(own)}`;
    } else {
      const marker = squashes ? /^(amend|squash|fixup)!(.+\n?)*/ : /^amend!(.+\n?)*/;
      const subject = marker.exec(own)?.[0] ?? "";
      const body = replaces
        ? this.#signedOff(own.slice(subject.length))
        : own.slice(subject.length);
      text += `\n# This is the commit message #${number}:\n\n${commented(subject)}${body}`;
      if (replaces && step.flag === "-C" && (chain.length === 0 || this.read("message-fixup"))) {
        this.write("message-fixup", body.replace(/^\n+/, ""));
      } else this.drop("message-fixup");
    }
    this.write("message-squash", `# This is a combination of ${number} commits.\n${text}`);
    this.write("current-fixups", [...chain, `${step.verb} ${step.id}`].join("\n"));
  }

  /** Fails if the index differs from `HEAD`: the changes would end up in the next commit. */
  #requireCleanIndex(): void {
    const { context } = this;
    const tree = context.treeOf(this.head());
    if (diffTreeIndex(context.repo, tree, context.repo.readIndex(), { cached: true }).length > 0) {
      throw new GitError("conflict", "Cannot rebase over uncommitted changes");
    }
  }

  /** Applies one commit. `next` is the step that follows. */
  #pick(step: Step, next: Step | undefined): void {
    const { context } = this;
    // A `cherry-pick --abort` of a sequence that was left behind must not undo later work.
    removeFile(context.gitPath("sequencer/abort-safety"));
    this.#lastAction = this.action(step.verb);
    const id = step.id!, head = this.head();
    const commit = readCommit(context.repo.objects, id);
    const [parent, otherParent] = commitLinks(context.repo.objects, id).parents;
    if (melts(step) && head === this.read("squash-onto")) {
      throw new GitError("invalid", "There is no earlier commit to fold this one into");
    }
    this.#requireCleanIndex();
    if (otherParent !== undefined) {
      throw new GitError(
        "invalid",
        `commit ${id} is a merge but no -m option was given; choose a parent, as in -m 1`,
      );
    }
    this.write("author-script", formatAuthorScript(commit.author));
    const forced = this.read("force-rebase") !== undefined;
    if (!melts(step) && !forced && (parent ?? this.read("squash-onto")) === head) {
      this.#moveTo(id, "rebase: fast-forward");
    } else if (!this.#replay(step, parent, melts(next))) return;
    if (step.verb === "reword") {
      const options = { amend: true, edit: true, allowEmpty: true, noVerify: false };
      if (!this.#commitIndex(this.action("reword"), options)) {
        this.write("amend", `${this.head()}\n`);
        this.#stop(step);
      }
    }
    if (step.verb === "edit") {
      this.#markStop(id);
      this.write("amend", `${this.head()}\n`);
      throw new Exit(
        0,
        `Paused at ${context.abbrev(id)} ${step.text}\n` +
          "To change the commit: git commit --amend\n" +
          "To go on:             git rebase --continue\n",
      );
    }
    this.rewritten(id, melts(next));
  }

  /** Merges a commit's changes into `HEAD` and commits them; returns whether the step goes on. */
  #replay(step: Step, parent: ObjectId | undefined, meltsNext: boolean): boolean {
    const { context } = this;
    const store = context.repo.objects;
    const id = step.id!, head = this.head();
    const commit = readCommit(store, id), before = readCommit(store, head);
    const parentTree = context.treeOf(parent), subject = firstLineOf(commit.message);
    const label = `${context.abbrev(id)} (${subject})`;
    const theirs = this.read("strategy") === "ours" ? parentTree : commit.tree;
    const result = mergeTrees(store, parentTree, before.tree, theirs, {
      ours: "HEAD",
      base: parent === undefined ? "(empty tree)" : `parent of ${label}`,
      theirs: label,
      ...mergeSettings(context, this.#strategyOptions()),
    });
    this.#apply(result);
    if (melts(step)) this.#extendFixups(step);
    const message = this.#signedOff(commit.message);
    if (!result.clean) {
      writeFile(context.gitPath("MERGE_MSG"), message + conflictNote(context, result, undefined));
      this.#forget("CHERRY_PICK_HEAD");
      if (!melts(step)) this.write("message", message);
      const hint = context.config.bool("advice.mergeconflict", true) ? RESOLVE_HINT : "";
      this.#stop(step, `error: Cannot apply ${context.abbrev(id)} ${subject}\n${hint}`);
    }
    const unchanged = result.tree === before.tree;
    const empty = unchanged && parentTree === commit.tree ? "keep" : this.#whenEmpty();
    const allowEmpty = unchanged && empty === "keep";
    if (unchanged && empty === "drop") {
      context.err(`Leaving out ${id} ${subject}, whose change is already there\n`);
      this.#forget("CHERRY_PICK_HEAD", "MERGE_MSG");
      if (!meltsNext) this.#endFixups();
      return step.verb === "edit";
    }
    if (melts(step)) this.#meld(step, result.tree, meltsNext, allowEmpty);
    else if (unchanged && !allowEmpty) {
      writeFile(context.gitPath("MERGE_MSG"), message);
      writeFile(context.gitPath("CHERRY_PICK_HEAD"), `${id}\n`);
      this.#stop(
        step,
        "The previous cherry-pick is now empty, possibly due to conflict resolution.\n" +
          "To keep it all the same: git commit --allow-empty\n" +
          "To leave it out: git rebase --skip\n",
      );
    } else this.#record(result.tree, [head], commit.author, message, step.verb);
    return true;
  }

  /** Puts a commit into the one before it. */
  #meld(step: Step, tree: ObjectId, meltsNext: boolean, allowEmpty: boolean): void {
    const { context } = this;
    const { parents, author } = readCommit(context.repo.objects, this.head());
    const name = meltsNext || this.read("message-fixup") === undefined
      ? "message-squash"
      : "message-fixup";
    const edit = !meltsNext && name === "message-squash";
    if (edit || (!allowEmpty && parents.length < 2 && tree === context.treeOf(parents[0]))) {
      const file = `${this.dir}/${name}`;
      this.#setRebaseHead(step.id!);
      writeFile(context.gitPath("MERGE_MSG"), `${this.read(name)}\n`);
      if (!this.#commitIndex(this.action(step.verb), { amend: true, file, edit, allowEmpty })) {
        this.#stop(step);
      }
    } else {
      const amended = this.head();
      this.#record(tree, parents, author, `${this.read(name)}\n`, step.verb);
      copyRewrittenNotes(context, "amend", [[amended, this.head()]]);
      context.runHook("post-rewrite", ["amend"], { input: `${amended} ${this.head()}\n` });
    }
    if (!meltsNext) this.#endFixups();
  }

  exec(command: ByteString): void {
    const { context } = this;
    if (!this.quiet) context.err(`Executing: ${command}\n`);
    context.flush();
    const cwd = context.repo.paths.workTree;
    const code = runChild([shellPath(), "-c", command], {
      inherit: true,
      ...(cwd === undefined ? {} : { cwd }),
      env: context.childVariables(),
    });
    const index = context.repo.readIndex();
    const dirty = diffIndexWorktree(context.repo, index).length > 0;
    if (code === 0 && !dirty) return;
    if (code === 0) {
      throw new Exit(
        1,
        `warning: '${command}' left uncommitted changes\n` +
          "Make a commit or a stash of them, and then run: git rebase --continue\n",
      );
    }
    throw new Exit(
      1,
      `warning: '${command}' failed\n` +
        `${dirty ? "It also left uncommitted changes.\n" : ""}When you have dealt with that, ` +
        "run: git rebase --continue\n",
    );
  }

  label(name: ByteString): ByteString {
    return `refs/rewritten/${name}`;
  }

  /** The commit of a label or a revision. */
  #labelled(name: ByteString): ObjectId {
    const id = this.context.repo.refs.id(this.label(name)) ??
      (name === "onto" ? this.read("onto") : this.context.tryCommit(name));
    if (id === undefined) throw new GitError("invalid", `Cannot find a commit named '${name}'`);
    return id;
  }

  #reset(text: ByteString): void {
    const root = text.startsWith("[new root]");
    const name = root ? "[new root]" : text.split(/\s+/)[0]!;
    if (root && this.read("squash-onto") === undefined) {
      this.write("squash-onto", `${writeRootPlaceholder(this.context)}\n`);
    }
    const target = root ? this.read("squash-onto")! : this.#labelled(name);
    const message = `${this.action("reset")}: '${name}'`;
    this.#moveTo(target, message, { discardIndex: true });
    this.#lastAction &&= message;
  }

  #merge(step: Step): void {
    const { context } = this;
    const store = context.repo.objects;
    const [, labels = "", oneline] = /^(.*?)(?:\s+#(?:\s+(.*))?)?$/.exec(step.text)!;
    const names = labels.split(/\s+/), others = names.map((name) => this.#labelled(name));
    const head = this.head();
    const original = step.id === undefined ? undefined : readCommit(store, step.id);
    if (head === this.read("squash-onto")) {
      if (others.length > 1) {
        throw new GitError("invalid", "Cannot merge several branches into a new root");
      }
      return this.#moveTo(others[0]!, "rebase: fast-forward");
    }
    this.write("author-script", formatAuthorScript(original?.author ?? context.ident("author")));
    const forced = this.read("force-rebase") !== undefined;
    if (!forced && original?.parents.join() === [head, ...others].join()) {
      this.#moveTo(step.id!, "rebase: fast-forward");
    } else {
      const title = oneline || `Merge ${others.length > 1 ? "branches" : "branch"} '${labels}'`;
      writeFile(context.gitPath("MERGE_MSG"), original?.message ?? title);
      if (!this.#mergeAnew(names, others)) this.#stop(step);
    }
    const reword = { amend: true, edit: true, noVerify: false };
    if (step.flag !== "-C" && !this.#commitIndex(this.#mergeAction(), reword)) this.#stop(step);
  }

  /** Makes a merge commit with the message in `MERGE_MSG`; returns whether that worked. */
  #mergeAnew(names: readonly ByteString[], others: readonly ObjectId[]): boolean {
    const { context } = this;
    const { objects, refs } = context.repo;
    const file = context.gitPath("MERGE_MSG"), strategyOption = this.#strategyOptions();
    const strategy = this.read("strategy") ?? "ort";
    if (others.length > 1 || strategyOption.length > 0 || !/^(ort|recursive)$/.test(strategy)) {
      return this.#delegate(undefined, () =>
        mergeRevisions(context, others, {
          strategy: [others.length > 1 && strategy !== "ours" ? "octopus" : strategy],
          strategyOption,
          file,
          fastForward: "no",
          edit: false,
          log: false,
          stat: false,
          gpgSign: this.#signing(),
        })) === 0;
    }
    // Every commit of the branch was dropped, so there is nothing left to merge.
    if (isAncestor(objects, others[0]!, this.head())) {
      this.#forget("MERGE_MSG");
      return true;
    }
    writeFile(context.gitPath("MERGE_HEAD"), others[0]!);
    writeFile(context.gitPath("MERGE_MODE"), "no-ff");
    this.#requireCleanIndex();
    const label = this.label(names[0]!);
    const result = mergeCommits(objects, this.head(), others[0]!, {
      ours: "HEAD",
      theirs: refs.exists(label) ? label : names[0]!,
      ...mergeSettings(context),
    });
    this.#apply(result);
    const options = { file, cleanup: "verbatim", allowEmptyMessage: true, quiet: true };
    return result.clean && this.#commitIndex(this.#mergeAction(), options);
  }

  /** The refs that `update-ref` steps move at the end, each with its old and its new id. */
  #refUpdates(): ByteString[][] {
    return [...(this.read("update-refs") ?? "").matchAll(/(.+)\n(.+)\n(.+)/g)]
      .map((match) => match.slice(1));
  }

  /** Remembers where the refs of `update-ref` steps are now, so that nobody else moves them. */
  claimRefs(steps: readonly Step[]): void {
    const { refs, algorithm: { zero } } = this.context.repo;
    const names = new Set(
      steps.filter(({ verb }) => verb === "update-ref").map(({ text }) => text),
    );
    const known = this.#refUpdates().filter(([name, , id]) => names.delete(name!) || id !== zero);
    const all = known.concat([...names].map((name) => [name, refs.id(name) ?? zero, zero]));
    if (all.length > 0) this.write("update-refs", joinLines(all.flat()));
    else this.drop("update-refs");
  }

  #take(step: Step, rest: readonly Step[]): void {
    const { context } = this;
    const next = rest.find((one) => !isIdle(one));
    switch (step.verb) {
      case "exec":
        return this.exec(step.text);
      case "break":
        throw new Exit(
          0,
          `Paused at ${describeDetached(context, this.head()).replace(" ", "... ")}\n`,
        );
      case "label":
        this.append("refs-to-delete", `${this.label(step.text)}\n`);
        return context.repo.refs.update({
          name: this.label(step.text),
          newId: this.head(),
          message: `${this.action("label")} '${step.text}'`,
        });
      case "reset":
        return this.#reset(step.text);
      case "merge":
        this.#merge(step);
        return step.id === undefined ? undefined : this.rewritten(step.id, melts(next));
      case "update-ref": {
        this.claimRefs([step, ...rest]);
        const updates = this.#refUpdates();
        updates.find(([name]) => name === step.text)![2] = this.head();
        return this.write("update-refs", joinLines(updates.flat()));
      }
      default:
        if (!isIdle(step)) this.#pick(step, next);
    }
  }

  /** The steps that are left. */
  #todo(): Step[] {
    try {
      return this.parse(this.read("git-rebase-todo") ?? "");
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      const text =
        `error: ${error.message}\nerror: Correct the list with 'git rebase --edit-todo'\n`;
      throw new Exit(1, text, error);
    }
  }

  /** Runs the steps that are left. */
  run(): number {
    const { context } = this;
    let previousLine = "";
    for (;;) {
      const [step, ...rest] = this.#todo();
      if (step === undefined) return this.#finish();
      const count = (this.read("done") ?? "").split("\n").filter(Boolean).length + 1;
      this.append("done", this.stored(step));
      if (step.heading !== undefined) previousLine = "\n";
      this.saveTodo(rest);
      this.write("msgnum", `${count}\n`);
      this.write("end", `${count + rest.length}\n`);
      if (!this.quiet && step.verb !== "noop") {
        const verbose = this.read("verbose") !== undefined;
        context.err(`Rebasing (${count}/${count + rest.length})${verbose ? "\n" : "\r"}`);
      }
      for (const name of ["message", "author-script", "stopped-sha", "amend"]) this.drop(name);
      this.#forget("REBASE_HEAD", "MERGE_HEAD", "AUTO_MERGE");
      try {
        this.#take(step, rest);
      } catch (error) {
        if (error instanceof GitError) {
          throw new Exit(
            1,
            describeFailure(error, "merge") + this.#reschedule(step, previousLine),
            error,
          );
        }
        if (
          error instanceof Exit && step.verb === "exec" &&
          this.read("reschedule-failed-exec") !== undefined
        ) {
          throw new Exit(1, error.text + this.#reschedule(step, previousLine));
        }
        throw error;
      }
      previousLine = this.format(step, false);
    }
  }

  /** Puts a step that failed back on the list, and returns the hint. Like Git, it notes the line before as done once more. */
  #reschedule(step: Step, previousLine: ByteString): ByteString {
    const line = this.format(step, false);
    this.write("git-rebase-todo", line + (readTextIfAny(`${this.dir}/git-rebase-todo`) ?? ""));
    this.append("done", previousLine);
    if (step.id !== undefined) this.#markStop(step.id);
    return "hint: This step did not run, and is still first in the list:\n" +
      `hint:     ${line}hint: To try it again:  git rebase --continue\n` +
      "hint: To change it:     git rebase --edit-todo\n";
  }

  /** Moves a ref that nobody else has moved meanwhile; reports it if somebody has. */
  #updateRef(update: RefUpdate): boolean {
    try {
      this.context.repo.refs.update(update);
      return true;
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      this.context.error(`Cannot update '${update.name}': ${error.message}`);
      return false;
    }
  }

  #finish(): number {
    const { context } = this;
    const { refs, algorithm } = context.repo;
    this.flushRewritten();
    const name = this.read("head-name") ?? "detached HEAD";
    if (name.startsWith("refs/")) {
      const message = `${this.action("finish")}: ${name} onto ${this.read("onto")}`;
      if (!this.#updateRef({ name, newId: this.head(), oldId: this.read("orig-head"), message })) {
        return context.error(`Cannot update ${name}`);
      }
      refs.setSymbolic("HEAD", name, `${this.action("finish")}: returning to ${name}`);
    }
    const list = this.read("rewritten-list");
    if (list) {
      const pairs = list.split("\n").map((line) => line.split(" ") as [ObjectId, ObjectId]);
      copyRewrittenNotes(context, "rebase", pairs);
      context.runHook("post-rewrite", ["rebase"], { input: `${list}\n` });
    }
    finishAutostash(context, true, AUTOSTASH);
    if (!this.quiet) {
      const terminal = context.env.get("TERM");
      const columns = Number(context.env.get("COLUMNS") ?? "80") || 80;
      const clear = terminal === undefined || terminal === "dumb"
        ? `\r${" ".repeat(columns)}\r`
        : "\r\x1b[K";
      context.err(`${clear}Successfully rebased ${name}\n`);
    }
    const failed = this.#refUpdates().filter(([name, oldId, newId]) =>
      newId !== algorithm.zero &&
      !this.#updateRef({ name: name!, oldId, newId, message: "rewritten during rebase" })
    );
    if (failed.length > 0) return 1;
    this.removeState();
    return 0;
  }

  /** Takes what the user staged after a stop and goes on. */
  continue(): number {
    const { context } = this;
    const { repo } = context;
    const head = this.head(), index = repo.readIndex();
    if (hasUnstagedChanges(repo, index)) {
      context.out(
        joinLines(unmergedPaths(index).map((path) => `${path}: needs merge`)) +
          "You must edit all merge conflicts and then\nmark them as resolved using git add\n",
      );
      return 1;
    }
    const meltsNext = melts(this.#todo().find((step) => !isIdle(step)));
    const amend = this.read("amend"), stopped = this.read("stopped-sha");
    if (writeIndexTree(repo, index) !== context.treeOf(head)) this.#commitStaged(amend);
    else {
      this.#forget("CHERRY_PICK_HEAD", "MERGE_MSG");
      if (amend === head && stopped !== undefined) this.#skipFixup(meltsNext);
      else if (amend !== undefined && !meltsNext) this.#endFixups();
    }
    if (stopped) this.rewritten(this.#commit(stopped), meltsNext);
    return this.run();
  }

  /** Commits the changes that the user staged; `amend` is the commit that they go into, if any. */
  #commitStaged(amend: ObjectId | undefined): void {
    if (amend !== undefined && amend !== this.head()) {
      throw new Exit(
        1,
        "error: Cannot go on with uncommitted changes; commit them, and run 'git rebase " +
          "--continue' again\n",
      );
    }
    if (this.read("author-script") === undefined) {
      throw new Exit(
        1,
        "error: Cannot tell where the staged changes belong\n" +
          "To add them to the last commit: git commit --amend\n" +
          "To make a new commit of them:   git commit\n" +
          "Then run 'git rebase --continue' again.\n",
      );
    }
    const file = this.read("message") === undefined ? undefined : `${this.dir}/message`;
    this.#commitOrStop({ file, amend: amend !== undefined, edit: true });
  }

  #commitOrStop(options: MakeCommitOptions): void {
    if (!this.#commitIndex(this.action("continue"), { ...options, allowEmpty: true })) {
      throw new Exit(1, "error: The staged changes were not committed\n");
    }
    this.drop("amend");
    this.#endFixups();
  }

  /** Takes the last step out of the chain of squashed commits, since it changed nothing. */
  #skipFixup(meltsNext: boolean): void {
    const chain = this.#fixups();
    if (chain.pop() === undefined) return;
    if (chain.length === 0) return this.#endFixups();
    this.write("current-fixups", chain.join("\n"));
    if (meltsNext) {
      this.write("message-squash", readCommit(this.context.repo.objects, this.head()).message);
    } else {
      const edit = chain.some((line) => line.startsWith("squash"));
      this.#commitOrStop({ amend: true, edit, cleanup: "strip" });
    }
  }

  /** Discards all local changes, and whatever else was going on, and checks out a commit. */
  #discard(id: ObjectId, failure: ByteString): void {
    const { context } = this;
    clearOpenConflicts(context);
    try {
      this.checkOut(id, { force: "tracked" });
    } catch (error) {
      if (!(error instanceof SwitchError)) throw error;
      throw new Exit(128, `${switchMessage(error, "reset")}fatal: ${failure}\n`, error);
    }
    forgetOperations(context);
    finishAutostash(context, false);
  }

  abort(): number {
    const { refs } = this.context.repo;
    const id = this.read("orig-head");
    if (id === undefined) {
      return this.context.error(
        `Cannot tell where the rebase began: '${this.dir}/orig-head' is missing`,
      );
    }
    const branch = /^refs\/.*/.exec(this.read("head-name") ?? "")?.[0];
    const message = `${this.action("abort")}: returning to ${branch ?? id}`;
    this.#discard(id, `Cannot return to ${id}`);
    refs.update({ name: branch ?? "HEAD", newId: id, message });
    if (branch !== undefined) refs.setSymbolic("HEAD", branch, message);
    this.#forget("REBASE_HEAD");
    this.removeState();
    return 0;
  }

  skip(): number {
    this.#discard(this.head(), "Cannot undo the changes of this step");
    return this.continue();
  }
}

function describeFailure(error: GitError, verb: string): ByteString {
  return error instanceof SwitchError ? switchMessage(error, verb) : `error: ${error.message}\n`;
}

/** Writes the empty commit that `HEAD` points at while a rebase is about to make a root commit. */
export function writeRootPlaceholder(context: Context): ObjectId {
  const { objects } = context.repo;
  const people = { author: context.ident("author"), committer: context.ident("committer") };
  const tree = objects.write("tree", new Uint8Array(0));
  const commit = { tree, parents: [], ...people, extra: [], message: "" };
  return objects.write("commit", formatCommit(commit));
}
