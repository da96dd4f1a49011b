/**
 * Moves a branch that is not checked out, beside other writers.
 *
 * @module
 */
import { type ByteString, encodeText } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { parseSignature } from "../objects/objects.ts";
import { isRefName } from "../refs/ref_name.ts";
import { type Context, refuse } from "../verbs/context.ts";
import { storeCommit } from "../verbs/signing.ts";
import { checkedOutAt, listWorktrees } from "../worktree/worktree_list.ts";
import { backoffMs } from "../../_internal/backoff.ts";
import { sleep } from "../../_internal/time.ts";
import { isLockOld, type LockSleep } from "./lock_wait.ts";
import { dateOf, nameOf } from "./names.ts";
import { misuse } from "./signatures.ts";

/** The next value of a branch. */
export interface Step<Result> {
  /** The new tip; `undefined` leaves the branch as it is. */
  readonly newId: ObjectId | undefined;
  /** The entry for the reflog. */
  readonly reason: ByteString;
  readonly result: Result;
}

/** Each lost race is another writer's commit, so only a flood of those reaches this. */
const MAX_RACES = 1000;
/** The wait for a lock whose branch does not move: ten seconds, with the default timeout of a ref. */
const STALL = { fixedMs: 5000, timeouts: 50 } as const;
const BACKOFF = { baseMs: 2, maxMs: 200 } as const;

function fullNameOf(branch: string): ByteString {
  const name = nameOf(branch);
  if (name.startsWith("refs/heads/")) return name;
  if (name.startsWith("refs/")) refuse("invalid", `'${name}' is not a branch`);
  return `refs/heads/${name}`;
}

/** The ref of `branch`, or else the current one. */
export function refOf({ repo }: Context, method: string, branch?: string): ByteString {
  const named = branch === undefined ? repo.headBranch() : fullNameOf(branch);
  if (named === undefined) throw misuse(method, 'HEAD is detached, so it needs a "branch"');
  if (!isRefName(named) || (branch !== undefined && named === "refs/heads/HEAD")) {
    refuse("invalid", `'${named}' is not a valid branch`);
  }
  return repo.refs.resolve(named)?.target ?? named;
}

/** The ref that a method writes, which must not be checked out. */
export function branchOf(context: Context, method: string, branch?: string): ByteString {
  const ref = refOf(context, method, branch);
  const worktree = checkedOutAt(listWorktrees(context.repo), ref);
  if (worktree !== undefined) {
    const advice = method === "merge" || method === "revert"
      ? `Call ${method}() there without "branch"`
      : "Write the files there and use commit()";
    refuse(
      "usage",
      `Cannot commit files to '${ref}': it is checked out in '${worktree.path}'. ` +
        `${advice}, or choose another branch.`,
    );
  }
  return ref;
}

/** The people and dates of a commit, which default to the user and to now. */
interface Identities {
  readonly author?: string | undefined;
  readonly date?: Date | undefined;
  readonly committer?: string | undefined;
  readonly committerDate?: Date | undefined;
}

/** The signature of a commit's author or committer. */
export function signatureOf(
  context: Context,
  method: string,
  role: "author" | "committer",
  identities: Identities,
): ByteString {
  const person = identities[role];
  if (person !== undefined && !/<.*>/.test(person)) {
    throw misuse(method, `"${role}" must have the form "Name <mail>"`);
  }
  const { name, email } = person === undefined ? {} : parseSignature(encodeText(person));

  const { committerDate, date = committerDate } = identities;
  const moment = role === "author" ? date : committerDate;
  // The machine's time zone would become part of the commit's id.
  const zone = committerDate && "+0000";
  return context.ident(role, { name, email, date: moment && dateOf(moment, zone) });
}

/** Stores a commit. Its text is a program's, so it is UTF-8 whatever `i18n.commitEncoding` says. */
export function writeCommit(
  context: Context,
  commit: {
    tree: ObjectId;
    parents: ObjectId[];
    author: ByteString;
    committer: ByteString;
    message: ByteString;
  },
  sign?: ByteString | boolean,
): ObjectId {
  return storeCommit(context, { ...commit, extra: [] }, sign);
}

function isLocked(error: unknown): boolean {
  return error instanceof GitError && (error.is("locked") || isLocked(error.cause));
}

/** Moves a branch as `plan` says. When another writer is quicker, it plans again from the new tip. */
export async function advanceBranch<Result>(
  context: Context,
  ref: ByteString,
  sleepOnLock: LockSleep,
  plan: (tip: ObjectId | undefined) => Step<Result> | Promise<Step<Result>>,
): Promise<Result> {
  const { refs, algorithm } = context.repo;
  const tipNow = () => refs.resolve(ref)?.id;
  const patienceMs = STALL.fixedMs + STALL.timeouts * Math.max(0, refs.options.lockTimeoutMs ?? 0);
  // The store's own wait for a lock would block the event loop.
  refs.options.lockTimeoutMs = 0;

  /** Returns false if the branch is no longer at `tip`. */
  async function swap(tip: ObjectId | undefined, { newId, reason }: Step<Result>) {
    for (let stalls = 1, waitedMs = 0;; stalls++) {
      try {
        refs.update({ name: ref, newId, oldId: tip ?? algorithm.zero, message: reason });
        return true;
      } catch (error) {
        if (error instanceof GitError && tipNow() !== tip) return false;
        if (!isLocked(error)) throw error;
        if (waitedMs >= patienceMs) {
          refuse("locked", `Cannot commit to '${ref}': ${(error as GitError).message}`);
        }
      }

      const delayMs = backoffMs(stalls, BACKOFF);
      const locked = context.repo.headBranch() === ref ? [ref, "HEAD"] : [ref];
      await sleepOnLock(delayMs, isLockOld(context, locked, waitedMs));
      waitedMs += delayMs;
    }
  }

  for (let races = 1; races <= MAX_RACES; races++) {
    const tip = tipNow();
    const step = await plan(tip);
    if (step.newId === undefined || await swap(tip, step)) return step.result;
    await sleep(backoffMs(races, BACKOFF));
  }
  refuse("locked", `Cannot commit to '${ref}': other writers keep moving it`);
}
