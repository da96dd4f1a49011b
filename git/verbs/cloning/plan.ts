/**
 * The refs that a clone gets, worked out from the remote's refs before anything is written.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { isRefName } from "../../refs/ref_name.ts";
import { EVERY_TAG, isLeftOut, mapRef, parseRefspec, type Refspec } from "../../refs/refspec.ts";
import type { RemoteRef } from "../../transport/fetch_pack.ts";
import { refuse } from "../context.ts";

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
  /** The branch to start on, which may be unborn. Without one, `HEAD` is detached. */
  readonly branch: ByteString | undefined;
  /** The content of `packed-refs`. */
  readonly packed: ReadonlyMap<ByteString, ObjectId>;
  /** The other refs, each of which is made only if its object arrives. */
  readonly loose: readonly (readonly [name: ByteString, id: ObjectId])[];
  /** The objects that must arrive. */
  readonly tips: readonly ObjectId[];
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
  const start = startOf(shape, defaultBranch ?? head, offered);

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
  const others = new Map(shape.tags && singleBranch ? placeRefs(offered, [EVERY_TAG]) : []);
  const branch = start.name.startsWith(HEADS) ? start.name : undefined;
  // The branches of a bare clone are the remote's, so `HEAD` has its value through them.
  if (start.id && (kind === "normal" || !branch)) others.set("HEAD", start.id);

  return {
    branch,
    packed: refs,
    loose: [...others].filter(([name]) => !refs.has(name)),
    tips: [...new Set([...refs.values(), start.id ?? []].flat())],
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

/** Looks the acceptable names up, best first. Only a branch that nobody asked for may be unborn. */
function startOf(
  { branch, fallbackBranch, origin }: CloneShape,
  suggested: RemoteRef | undefined,
  offered: readonly RemoteRef[],
): RemoteRef {
  const ids = new Map(offered.concat(suggested ?? []).map(({ name, id }) => [name, id]));
  const unborn = suggested?.symbolic?.startsWith(HEADS) ? suggested.symbolic : fallbackBranch;
  const acceptable = branch === undefined
    ? [suggested?.name ?? unborn, unborn]
    : [HEADS + branch, `refs/tags/${branch}`];

  const name = acceptable.find((name) => ids.get(name) !== undefined);
  if (name === undefined && branch !== undefined) {
    refuse("not_found", `Cannot clone '${branch}': ${origin} has no such branch or tag`);
  }
  return { name: name ?? unborn, id: name && ids.get(name) };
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
