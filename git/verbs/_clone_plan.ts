/**
 * The refs that a clone gets, worked out from the remote's refs before anything is written.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isRefName } from "../refs/ref_name.ts";
import { EVERY_TAG, isLeftOut, mapRef, parseRefspec, type Refspec } from "../refspec.ts";
import type { RemoteRef } from "../transport/fetch_pack.ts";
import { refuse } from "./context.ts";

const HEADS = "refs/heads/";

/** The kind of clone that the options and the settings ask for. */
export interface CloneShape {
  readonly kind: "normal" | "bare" | "mirror";
  /** The name of the remote. */
  readonly origin: ByteString;
  /** The short name of the branch or tag to start on. Default: the remote's `HEAD`. */
  readonly branch: ByteString | undefined;
  /** The full name of the branch to start on if the remote names none. */
  readonly fallbackBranch: ByteString;
  readonly singleBranch: boolean;
  readonly tags: boolean;
  /** Further refspecs, from `remote.<origin>.fetch`. */
  readonly refspecs: readonly Refspec[];
}

/** The refs of a new clone. */
export interface ClonePlan {
  /** The remote's ref to start on. `HEAD` is detached unless it is a branch, which may be unborn. */
  readonly start: RemoteRef;
  /** The refs to download, by their local names. */
  readonly refs: ReadonlyMap<ByteString, ObjectId>;
  /** The tags to keep only if their objects arrive anyway. */
  readonly incidentalTags: ReadonlyMap<ByteString, ObjectId>;
  /** The target of `refs/remotes/<origin>/HEAD`. */
  readonly remoteHead: ByteString | undefined;
  /** The refspec to record for later fetches. */
  readonly refspec: ByteString | undefined;
}

/** Plans a clone. Fails if the remote lacks the branch or tag that was asked for. */
export function planClone(shape: CloneShape, advertised: readonly RemoteRef[]): ClonePlan {
  const { kind, origin, singleBranch } = shape;
  const head = advertised.find(({ name }) => name === "HEAD");
  const offered = advertised.filter(({ name }) => name.startsWith("refs/") && isRefName(name));
  const defaultBranch = branchOfHead(head, offered);
  const start = shape.branch === undefined
    ? defaultBranch ?? startWithoutDefault(shape, head, offered)
    : namedStart(shape, offered);

  const wildcard = {
    normal: `+${HEADS}*:refs/remotes/${origin}/*`,
    bare: `+${HEADS}*:${HEADS}*`,
    mirror: "+refs/*:refs/*",
  }[kind];
  const main = parseRefspec(wildcard, "fetch");
  const isRef = start.id !== undefined && start.name !== "HEAD";
  const narrow = isRef ? `+${start.name}:${mapRef(main, start.name) ?? start.name}` : undefined;

  // The start always comes, even if it is a tag and other tags do not.
  const refs = new Map([
    ...placeRefs(singleBranch ? [start] : offered, [main, ...shape.refspecs]),
    ...placeRefs(shape.tags && !singleBranch ? offered : [start], [EVERY_TAG]),
  ]);
  const tracked = kind === "normal" ? defaultBranch && mapRef(main, defaultBranch.name) : undefined;
  const recorded = { normal: singleBranch ? narrow : wildcard, bare: undefined, mirror: wildcard };

  return {
    start,
    refs,
    incidentalTags: new Map(shape.tags && singleBranch ? placeRefs(offered, [EVERY_TAG]) : []),
    remoteHead: tracked !== undefined && refs.has(tracked) ? tracked : undefined,
    refspec: recorded[kind],
  };
}

/** The local names and ids that some refspecs give to some refs. */
function* placeRefs(
  refs: readonly RemoteRef[],
  refspecs: readonly Refspec[],
): Generator<[ByteString, ObjectId]> {
  for (const { name, id } of refs) {
    if (id === undefined || isLeftOut(refspecs, name)) continue;
    for (const refspec of refspecs) {
      const local = mapRef(refspec, name);
      if (local?.startsWith("refs/")) yield [local, id];
    }
  }
}

function namedStart({ branch, origin }: CloneShape, refs: readonly RemoteRef[]): RemoteRef {
  return refs.find(({ name }) => name === HEADS + branch) ??
    refs.find(({ name }) => name === `refs/tags/${branch}`) ??
    refuse("not_found", `Cannot clone '${branch}': ${origin} has no such branch or tag`);
}

/** The start where the remote's `HEAD` is detached, unborn or hidden. */
function startWithoutDefault(
  { fallbackBranch }: CloneShape,
  head: RemoteRef | undefined,
  refs: readonly RemoteRef[],
): RemoteRef {
  if (head?.id !== undefined) return head;

  const name = head?.symbolic?.startsWith(HEADS) ? head.symbolic : fallbackBranch;
  return refs.find((ref) => ref.name === name) ?? { name, id: undefined };
}

/** The usual names of a default branch, the likeliest last. */
const USUAL_DEFAULTS = [`${HEADS}main`, `${HEADS}master`];

/** The likeliest ref that agrees with all that the remote tells of its `HEAD`. Old servers tell only the id. */
function branchOfHead(
  head: RemoteRef | undefined,
  refs: readonly RemoteRef[],
): RemoteRef | undefined {
  const agrees = ({ name, id }: RemoteRef) =>
    head?.symbolic ? name === head.symbolic : name.startsWith(HEADS) && id === head?.id;
  const likelihood = ({ name }: RemoteRef) => USUAL_DEFAULTS.indexOf(name);
  return refs.filter(agrees).sort((a, b) => likelihood(b) - likelihood(a))[0];
}
