/**
 * The changes that a fetch makes to local refs: which are allowed, and writing them.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { GitError } from "../../errors.ts";
import { isAncestor } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { peelTo } from "../../objects/object_store.ts";
import type { RefUpdate } from "../../refs/ref_store.ts";
import { isLeftOut, type Refspec, unmapRef } from "../../refs/refspec.ts";
import type { Context } from "../context.ts";
import type { FetchOptions } from "../fetch.ts";
import type { Assignment } from "./_selection.ts";

/** The effect of a fetch on a local ref. */
export type Verdict =
  | "unchanged"
  | "created"
  | "fast-forward"
  | "forced"
  | "tag-moved"
  | "pruned"
  | "tag-kept"
  | "not-fast-forward";

/** A local ref with its old and new value. The zero id stands for a ref that does not exist. */
export interface RefChange {
  readonly name: ByteString;
  /** The name on the remote; `undefined` if the ref is pruned. */
  readonly source: ByteString | undefined;
  readonly oldId: ObjectId;
  readonly newId: ObjectId;
  readonly verdict: Verdict;
  /** Why an allowed change could not be written. */
  error?: GitError;
}

/** Whether the rules forbid a change. */
export function isRejected({ verdict }: RefChange): boolean {
  return verdict === "tag-kept" || verdict === "not-fast-forward";
}

/** Whether a change is allowed, and has something to write. */
export function isEffective(change: RefChange): boolean {
  return change.verdict !== "unchanged" && !isRejected(change);
}

/** The word for a ref of the remote in reports and reflogs. */
export function kindOf(source: ByteString): "branch" | "tag" | "ref" {
  if (source.startsWith("refs/heads/")) return "branch";
  return source.startsWith("refs/tags/") ? "tag" : "ref";
}

/** What becomes of a ref without force, and with it. */
type Outlook = readonly [unforced: Verdict, forced: Verdict];

/** The outlook for a ref that is to leave one object for another. Only commits have a history to lose. */
function historyOutlook(
  { repo: { objects } }: Context,
  ids: readonly ObjectId[],
  skipsWalk: boolean,
): Outlook {
  const [from, to] = ids.filter((id) => objects.has(id)).flatMap((id) =>
    peelTo(objects, id, "commit") ?? []
  );
  const loses = from && to && !skipsWalk && !isAncestor(objects, from, to);
  const harmless = to ? "fast-forward" : "created";
  return loses ? ["not-fast-forward", "forced"] : [harmless, harmless];
}

/** Decides what becomes of a local ref, by the rules of git-fetch, "<refspec>". */
export function planChange(
  context: Context,
  name: ByteString,
  { source, force }: Assignment,
  options: FetchOptions,
): RefChange {
  const { repo, config } = context;
  const held = repo.refs.id(name);
  const change = {
    name,
    source: source.name,
    oldId: held ?? repo.algorithm.zero,
    newId: source.id,
  };
  const values = [...new Set([held ?? source.id, source.id])];
  if (values.length === 1) return { ...change, verdict: held ? "unchanged" : "created" };

  // The walk may be skipped where it only chooses a word, but never where it protects commits.
  const isForced = force || options.force === true;
  const skipsWalk = isForced &&
    !(options.showForcedUpdates ?? config.bool("fetch.showforcedupdates", true));
  const [unforced, forced]: Outlook = kindOf(name) === "tag"
    ? ["tag-kept", "tag-moved"]
    : historyOutlook(context, values, skipsWalk);
  return { ...change, verdict: isForced ? forced : unforced };
}

/** The change that prunes a ref. */
export function planPruning({ repo }: Context, name: ByteString): RefChange {
  const { zero } = repo.algorithm;
  const oldId = repo.refs.id(name) ?? zero;
  return { name, source: undefined, oldId, newId: zero, verdict: "pruned" };
}

function reflogNote({ verdict, source = "" }: RefChange): ByteString {
  if (verdict === "created") return `storing ${kindOf(source).replace("branch", "head")}`;
  if (verdict === "tag-moved") return "updating tag";
  return verdict === "forced" ? "forced-update" : verdict;
}

/** Writes some changes, all or none. A failure is reported, and noted in each of them. */
export function writeChanges(
  context: Context,
  changes: readonly RefChange[],
  action: ByteString,
): void {
  if (changes.length === 0) return;

  const { refs, algorithm } = context.repo;
  const updates = changes.map((change): RefUpdate => ({
    name: change.name,
    newId: change.newId,
    // A broken ref has no value to compare, and can still be pruned.
    oldId: change.verdict === "pruned" && change.oldId === algorithm.zero
      ? undefined
      : change.oldId,
    message: `${action}: ${reflogNote(change)}`,
  }));

  try {
    refs.transaction(updates);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    context.error(error.message);
    for (const change of changes) change.error = error;
  }
}

/** Refs here that a remote would have written, whose source is gone there. */
export function staleRefs(
  context: Context,
  refspecs: readonly Refspec[],
  present: ReadonlySet<ByteString>,
): ByteString[] {
  const qualified = refspecs.map((refspec) => {
    const { destination, selects } = refspec;
    const isShort = selects !== "glob" && destination && !destination.startsWith("refs/");
    return isShort ? { ...refspec, destination: `refs/heads/${destination}` } : refspec;
  });
  const spellings = new Set(
    [...present].flatMap((name) => [name, name.replace(/^refs\/(heads|tags)\//, "")]),
  );
  const direct = context.repo.refs.list().flatMap(({ name, symbolic }) =>
    symbolic === undefined ? name : []
  );

  const links = qualified.flatMap((refspec) =>
    direct.flatMap((name) => {
      const source = unmapRef(refspec, name);
      return source === undefined || isLeftOut(refspecs, source) ? [] : { name, source };
    })
  );
  const stale = new Set(links.map(({ name }) => name));
  for (const { name, source } of links) if (spellings.has(source)) stale.delete(name);
  return direct.filter((name) => stale.has(name));
}
