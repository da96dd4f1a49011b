/**
 * The few things that a rebase does to a repository. `_compile.ts` turns each step into a list of
 * them, and {@linkcode Performer} carries the list out without knowing which step it came from.
 *
 * @module
 */
import { type ByteString, decodeText } from "../../_bytes.ts";
import { currentProcess } from "../../_process.ts";
import { runChild, shellPath } from "../../system/program.ts";
import type { MergeTreesResult } from "../../diff/merge_trees.ts";
import type { GitError } from "../../errors.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { type Commit, parseSignature } from "../../objects/objects.ts";
import type { RefUpdate } from "../../refs/ref_store.ts";
import { writeIndexTree } from "../../worktree/status.ts";
import { makeCommit, type MakeCommitOptions } from "../commit.ts";
import { announceRewrites } from "../commit_notes.ts";
import { type Context, Exit } from "../context.ts";
import { mergeRevisions, type MergeRevisionsOptions } from "../merge.ts";
import { applyMerge, checkOut, showMerge } from "../merging/apply_merge.ts";
import { parseAuthorScript } from "../merging/author_script.ts";
import { type StateFiles, writeStateFiles } from "../merging/merge_state.ts";
import { rerere } from "../merging/rerere.ts";
import { prepareMessage } from "../record_commit.ts";
import { storeCommit } from "../signing.ts";
import { hasLocalChanges } from "../stash_commit.ts";
import type { RebaseFolder } from "./folder.ts";
import type { Step } from "./todo.ts";

/** The reason why a rebase hands control to the user, and what `--continue` will need. */
export interface Halt {
  readonly code: number;
  readonly text: ByteString;
  readonly cause?: GitError;
  /** The original of the commit that is being made. */
  readonly commit?: ObjectId | undefined;
  /** The message for what the user stages. Default: that of `commit`. */
  readonly message?: ByteString | undefined;
  /** What the user stages goes into `HEAD`, not on top of it. */
  readonly amends?: boolean;
  /** The step stays on the list. */
  readonly retries?: boolean | undefined;
}

/** One change. Those with `otherwise` may be refused, by a hook or in the editor. */
export type Effect =
  | { kind: "advance"; id: ObjectId; log: ByteString; discardIndex?: boolean }
  | { kind: "claim"; steps: readonly Step[]; reached: ByteString }
  | { kind: "commit"; options: MakeCommitOptions; action: ByteString; otherwise: Halt }
  | { kind: "files"; rebase?: StateFiles; git?: StateFiles }
  | { kind: "halt"; halt: Halt }
  | { kind: "merge"; heads: readonly ObjectId[]; options: MergeRevisionsOptions; otherwise: Halt }
  | { kind: "ref"; update: RefUpdate }
  | { kind: "say"; text: ByteString }
  | { kind: "shell"; command: ByteString }
  | { kind: "stage"; result: MergeTreesResult }
  | {
    kind: "store";
    commit: Omit<Commit, "committer">;
    action: ByteString;
    replaces?: ObjectId;
  }
  | { kind: "succeed"; original: ObjectId };

/** The files that wait for a pick to be committed, as removed. */
export const NO_PICK: StateFiles = { CHERRY_PICK_HEAD: undefined, MERGE_MSG: undefined };

/** Returns the update that shows the user which commit is being applied. */
export function rebaseHeadAt(newId: ObjectId): RefUpdate {
  return { name: "REBASE_HEAD", newId, noDeref: true, skipReflog: true };
}

/** Carries out effects. */
export class Performer {
  readonly #folder: RebaseFolder;
  readonly #context: Context;

  constructor(folder: RebaseFolder) {
    this.#folder = folder;
    this.#context = folder.context;
  }

  /** Performs effects up to the first that halts the rebase. */
  perform(effects: readonly Effect[]): Halt | undefined {
    for (const effect of effects) {
      const halt = this.#performOne(effect);
      if (halt) return halt;
    }
    return undefined;
  }

  #performOne(effect: Effect): Halt | void {
    const context = this.#context;
    switch (effect.kind) {
      case "advance":
        checkOut(context, effect.id, { discardIndex: effect.discardIndex === true });
        return context.repo.refs.update({ name: "HEAD", newId: effect.id, message: effect.log });
      case "claim":
        return this.#folder.claimRefs(effect.steps, effect.reached);
      case "commit":
        return this.#commitIndex(effect.action, effect.options) ? undefined : effect.otherwise;
      case "files":
        this.#folder.write(effect.rebase ?? {});
        return writeStateFiles(context, effect.git ?? {});
      case "halt":
        return effect.halt;
      case "merge": {
        const merge = () => mergeRevisions(context, effect.heads, effect.options);
        return this.#delegate({}, merge) ? undefined : effect.otherwise;
      }
      case "ref":
        return context.repo.refs.update(effect.update);
      case "say":
        return context.err(effect.text);
      case "shell":
        return this.#shell(effect.command);
      case "stage":
        return this.#stage(effect.result);
      case "store":
        return this.#store(effect);
      case "succeed":
        return this.#folder.append("rewritten-pending", `${effect.original}\n`);
    }
  }

  #shell(command: ByteString): Halt | undefined {
    const context = this.#context;
    const options = {
      cwd: context.repo.paths.workTree!,
      env: context.childVariables(),
      inherit: true,
    };
    context.flush();
    const code = runChild([shellPath(), "-c", command], options);

    const faults = [
      code !== 0 && `ended with code ${code}`,
      hasLocalChanges(context.repo) && "left uncommitted changes",
    ].filter(Boolean).join(" and ");
    const text = `warning: '${command}' ${faults}\n` +
      "When you have dealt with that, run: git rebase --continue\n";
    return faults ? { code: 1, text, retries: this.#folder.setting("retriesExec") } : undefined;
  }

  #stage(result: MergeTreesResult): void {
    const context = this.#context;
    context.repo.updateIndex((index) => {
      applyMerge(context, index, context.treeOf(this.#folder.head), result);
      if (result.clean) writeIndexTree(context.repo, index, { dry: true });
    });
    if (result.clean) return;

    showMerge(context, result);
    rerere(context, this.#folder.setting("stagesResolutions"));
  }

  /** Makes a commit without asking the user, and moves `HEAD` to it. */
  #store({ commit, action, replaces }: Effect & { kind: "store" }): void {
    const context = this.#context;
    const message = prepareMessage(context, commit.message);
    const complete = { ...commit, ...this.#people(commit.author), message };
    const newId = storeCommit(context, complete, this.#folder.setting("signing"));

    const [subject] = message.split("\n", 1);
    context.repo.refs.update({ name: "HEAD", newId, message: `${action}: ${subject}` });
    writeStateFiles(context, NO_PICK);

    context.runHook("post-commit");
    if (replaces !== undefined) announceRewrites(context, "amend", [[replaces, newId]]);
  }

  /** The people of a commit by `author`, with the dates that the options ask for. */
  #people(author: ByteString): Pick<Commit, "author" | "committer"> {
    const committer = this.#context.ident("committer");
    const dated = (who: ByteString, like: ByteString) =>
      who.replace(/>[^>]*$/, /> [^>]*$/.exec(like)![0]);

    if (this.#folder.setting("resetsAuthorDate")) {
      return { author: dated(author, committer), committer };
    }
    const copies = this.#folder.setting("copiesAuthorDate");
    return { author, committer: copies ? dated(committer, author) : committer };
  }

  /** Commits the index as `git commit` does; returns whether that worked. */
  #commitIndex(action: ByteString, options: MakeCommitOptions): boolean {
    const folder = this.#folder;
    const root = folder.head === folder.setting("placeholder") &&
      { amend: true, resetAuthor: true };
    const all = { noVerify: true, gpgSign: folder.setting("signing"), ...options, ...root };
    return this.#delegate({ GIT_REFLOG_ACTION: action }, () => makeCommit(this.#context, all));
  }

  #identityVariables(people: Context["standIns"]): [string, ByteString][] {
    return Object.entries(people).flatMap(([role, who]): [string, ByteString][] => {
      const { name, email, time, zone } = parseSignature(who);
      const prefix = `GIT_${role.toUpperCase()}`;
      return [[`${prefix}_NAME`, name], [`${prefix}_EMAIL`, email], [
        `${prefix}_DATE`,
        `@${time} ${zone}`,
      ]];
    });
  }

  /** Runs another verb on behalf of the author in `author-script`; returns whether it worked. */
  #delegate(variables: Record<string, ByteString>, verb: () => number): boolean {
    const { env } = currentProcess();
    const context = this.#context;
    const script = this.#folder.read("author-script");
    const people = script ? this.#people(parseAuthorScript(context, script)) : {};

    using restore = new DisposableStack();
    context.standIns = people;
    restore.defer(() => context.standIns = {});
    // Hooks learn of the people through the environment.
    for (
      const [name, value] of [...Object.entries(variables), ...this.#identityVariables(people)]
    ) {
      const old = env.get(name);
      restore.defer(() => old === undefined ? env.delete(name) : env.set(name, old));
      env.set(name, decodeText(value));
    }

    try {
      return verb() === 0;
    } catch (error) {
      if (!(error instanceof Exit)) throw error;
      this.#context.err(error.text);
      return false;
    }
  }
}
