/**
 * Whether a push may change a ref: fast-forwards, leases and force (git-push).
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { isAncestor, isFastForward } from "../../merge_base.ts";
import { peelTo } from "../../objects/object_store.ts";
import { fullNames } from "../../refs/refspec.ts";
import type { Remote } from "../../transport/remote.ts";
import type { PushUpdate } from "../../transport/send_pack.ts";
import { type Context, Exit } from "../context.ts";
import { trackingName } from "../push_plan.ts";

/** Why a ref is not updated. */
export interface Refusal {
  /** The words in the report, which programs match. */
  readonly reason: ByteString;
  /** The summary in the report. Default "rejected". */
  readonly summary?: string;
  /** The way out, and the name under `advice.` that turns it off. */
  readonly hint?: readonly [setting: string, text: string];
  /** Whether the `pre-push` hook is not told of the ref. */
  readonly skipsHook?: boolean;
}

/** An update of a remote ref. */
export interface PushRef extends PushUpdate {
  /** A ref or an expression; `undefined` for a deletion. */
  readonly source: ByteString | undefined;
  /** Whether the update loses something that the remote has. */
  readonly discards?: boolean;
  readonly refusal?: Refusal | undefined;
}

/** Whether the remote has the wanted value already. */
export function isSettled({ source, oldId, newId }: PushRef): boolean {
  return source !== undefined && oldId === newId;
}

/** Whether an update is needed, and nothing speaks against it. */
export function isLive(ref: PushRef): boolean {
  return ref.refusal === undefined && !isSettled(ref);
}

const OR_DISCARD = "\nTo discard the remote's commits instead, pass --force-with-lease.";

const BEHIND: Refusal = {
  reason: "non-fast-forward",
  hint: [
    "pushNonFFCurrent",
    `The remote's branch has commits that yours lacks. Pull, and push again.${OR_DISCARD}`,
  ],
  skipsHook: true,
};
const BEHIND_ELSEWHERE: Refusal = {
  ...BEHIND,
  hint: [
    "pushNonFFMatching",
    `A branch that you pushed lacks commits of the remote. Switch to it, pull, and push again.${OR_DISCARD}`,
  ],
};
const LEASE_BROKEN: Refusal = { reason: "stale info", skipsHook: true };
const NEVER_INTEGRATED: Refusal = {
  reason: "remote ref updated since checkout",
  hint: [
    "pushRefNeedsUpdate",
    "You have fetched commits that this branch never contained, and the push would discard " +
    "them.\nMerge them or rebase onto them first.",
  ],
  skipsHook: true,
};
const NO_HISTORY: Refusal = {
  reason: "needs force",
  hint: [
    "pushNeedsForce",
    "The old or the new value of the ref is not a commit, so this push needs --force.",
  ],
};
const TAG_TAKEN: Refusal = {
  reason: "already exists",
  hint: [
    "pushAlreadyExists",
    "The remote has another tag of that name. Choose a new name, or pass --force.",
  ],
};
const UNSEEN: Refusal = {
  reason: "fetch first",
  hint: [
    "pushFetchFirst",
    `The remote has commits that you have not fetched. Pull, and push again.${OR_DISCARD}`,
  ],
};

/** Why replacing a ref would lose something on the remote, if it would. */
function lossOf({ repo }: Context, { name, source, oldId, newId }: PushRef): Refusal | undefined {
  const { objects, algorithm } = repo;
  const ends = [oldId, newId];
  if (ends.includes(algorithm.zero)) return undefined;

  const isTag = name.startsWith("refs/tags/");
  const isKnown = objects.has(oldId);
  if (!isTag && isKnown && isFastForward(objects, oldId, newId)) return undefined;

  // The update is refused; the most specific explanation is given.
  const explanations: [Refusal, holds: boolean][] = [
    [TAG_TAKEN, isTag],
    [NO_HISTORY, isKnown && ends.some((id) => !peelTo(objects, id, "commit"))],
    [UNSEEN, !isKnown],
    [BEHIND, source === "HEAD" || source === repo.headBranch()],
  ];
  return explanations.find(([, holds]) => holds)?.[0] ?? BEHIND_ELSEWHERE;
}

/** A test that takes the place of the usual rules for a ref. */
type Lease = (ref: PushRef) => Refusal | undefined;

/** Leases by the full name of a ref, or by `ANY_REF`. */
export type Leases = ReadonlyMap<ByteString, Lease>;

const ANY_REF = "";
const LEASE = /^(?<name>[^:]*)(?::(?<revision>.*))?$/s;

/** Whether the reflog of the local ref of the same name leads to the remote's commit. */
function wasIntegrated(context: Context, { name, oldId }: PushRef): boolean {
  const { refs, objects, algorithm } = context.repo;
  const log = refs.readLog(name) ?? [];
  return oldId === algorithm.zero ||
    log.some(({ newId: id }) => objects.has(id) && isAncestor(objects, oldId, id));
}

function trackingLease(context: Context, remote: Remote, ifIncludes: boolean): Lease {
  const { refs, algorithm } = context.repo;
  return (ref) => {
    const tracking = trackingName(remote, ref.name);
    const lastSeen = (tracking && refs.id(tracking)) ?? algorithm.zero;
    if (ref.oldId !== lastSeen) return LEASE_BROKEN;
    return ifIncludes && !wasIntegrated(context, ref) ? NEVER_INTEGRATED : undefined;
  };
}

function fixedLease(context: Context, revision: ByteString): Lease {
  const id = revision === "" ? context.repo.algorithm.zero : context.tryRevision(revision);
  if (id !== undefined) return ({ oldId }) => oldId === id ? undefined : LEASE_BROKEN;
  throw new Exit(129, `error: Cannot find the object '${revision}' of --force-with-lease\n`);
}

/** Compiles the values of `--force-with-lease`, where `false` cancels those before it. */
export function compileLeases(
  context: Context,
  remote: Remote,
  values: readonly (ByteString | boolean)[],
  ifIncludes: boolean,
): Leases {
  const tracking = trackingLease(context, remote, ifIncludes);
  const entries = values.map((value): [ByteString, Lease][] => {
    if (typeof value === "boolean") return [[ANY_REF, tracking]];

    const { name, revision } = LEASE.exec(value)!.groups!;
    const lease = revision === undefined ? tracking : fixedLease(context, revision);
    return name ? fullNames(name).map((full) => [full, lease]) : [];
  });

  // In reverse, because the first lease on a ref counts.
  return new Map(entries.slice(values.lastIndexOf(false) + 1).flat().reverse());
}

/** Returns an update with its verdict. Force overrides a lease too. */
export function review(context: Context, ref: PushRef, leases: Leases, force: boolean): PushRef {
  if (isSettled(ref)) return ref;

  const loss = lossOf(context, ref);
  const test = leases.get(ref.name) ?? leases.get(ANY_REF) ?? (() => loss);
  return { ...ref, discards: loss !== undefined, refusal: force ? undefined : test(ref) };
}
