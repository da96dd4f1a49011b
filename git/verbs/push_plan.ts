/**
 * The refs that a push updates: what its refspecs and the settings select.
 *
 * @module
 */
import { currentBranch } from "../revision.ts";
import type { ByteString } from "../_bytes.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isRefName } from "../refs/ref_name.ts";
import {
  fullNames,
  isLeftOut,
  mapRef,
  parseRefspec,
  prettyRef,
  type Refspec,
  unmapRef,
} from "../refs/refspec.ts";
import type { Remote } from "../transport/remote.ts";
import { type Context, die } from "./context.ts";

/** A ref of the remote, paired with what it is to become. */
export interface Pairing {
  /** The full name on the remote. */
  readonly target: ByteString;
  /** `undefined` for a deletion. */
  readonly source: LocalRef | undefined;
  readonly force: boolean;
}

/** The refs of both repositories. */
export interface Sides {
  readonly local: readonly LocalRef[];
  readonly remote: ReadonlyMap<ByteString, ObjectId>;
}

/** A ref that can be pushed. */
export interface LocalRef {
  readonly name: ByteString;
  readonly id: ObjectId;
}

/**
 * The refs that a name can mean. A remote-tracking ref counts only if nothing else does, so that
 * `origin/topic` can also be the name of a branch.
 */
function refsNamed<T extends { name: ByteString }>(name: ByteString, refs: Iterable<T>): T[] {
  const meanings = fullNames(name);
  const all = [...refs].filter((ref) => meanings.includes(ref.name));
  const own = all.filter((ref) => ref.name === name || !ref.name.startsWith("refs/remotes/"));
  return own.length > 0 ? own : all;
}

/** A ref directly below `refs/`, such as the stash, takes part only where a refspec names it. */
function isOneLevel(name: ByteString): boolean {
  return !/^refs\/.*\//.test(name);
}

/** The ref that the source of an update is or points to; `undefined` for any other revision. */
export function sourceRefName({ repo }: Context, source: ByteString): ByteString | undefined {
  const isRef = source === "HEAD" || (source.startsWith("refs/") && isRefName(source));
  return isRef ? repo.refs.resolve(source)?.target : undefined;
}

/** The namespaces in which a short destination can be created. */
const KINDS = ["refs/heads/", "refs/tags/"];

/** Explains why a refspec whose source has these meanings has no reading, or several. */
function whyUnclear(
  { source, destination }: Refspec,
  sources: readonly (LocalRef | undefined)[],
  readings: readonly Pairing[],
): ByteString {
  if (sources.length !== 1) {
    return sources.length === 0
      ? `Cannot push ${source}: there is no such local ref`
      : `Cannot push ${source}: several local refs have that name; write it in full`;
  }
  if (readings.length > 1) {
    return `Cannot push to ${destination}: several remote refs have that name; write it in full`;
  }
  if (source === "") return `unable to delete '${destination}': remote ref does not exist`;
  if (destination !== undefined) {
    return `Cannot tell whether '${destination}' is to be a branch or a tag: the remote lacks it, ` +
      `and '${source}' is neither\nWrite the destination in full, as in refs/heads/${destination}.`;
  }
  return source === "HEAD"
    ? "HEAD is detached; name the destination in full, as in HEAD:refs/heads/<branch>"
    : die(`Cannot push ${source} without a destination: it is not a branch`);
}

/** Everything that a source can stand for. The names of refs hide other revisions. */
function meaningsOf(context: Context, { local }: Sides, name: ByteString): LocalRef[] {
  const refs = refsNamed(name, local);
  const id = refs.length === 0 ? context.tryRevision(name) : undefined;
  return id === undefined ? refs : [{ name, id }];
}

/** The full names of all refs on the remote that a source could be meant for. */
function targetsOf(
  context: Context,
  { remote }: Sides,
  source: LocalRef | undefined,
  destination: ByteString | undefined,
): ByteString[] {
  const ref = source && sourceRefName(context, source.name);
  if (destination === undefined) {
    const isDirect = ref === source?.name;
    return ref?.startsWith(isDirect ? "refs/" : "refs/heads/") ? [ref] : [];
  }
  if (destination.startsWith("refs/")) return [destination];

  const present = fullNames(destination).filter((name) => remote.has(name) && !isOneLevel(name));
  const existing = refsNamed(destination, present.map((name) => ({ name })));
  const fresh = KINDS.filter((kind) => ref?.startsWith(kind)).map((kind) => kind + destination);
  return existing.length > 0 ? existing.map(({ name }) => name) : fresh;
}

/** Reads a refspec that names one ref, or explains why it is unclear. */
function pairByName(context: Context, sides: Sides, refspec: Refspec): Pairing | ByteString {
  const { destination, force } = refspec;
  const sources = refspec.source === "" ? [undefined] : meaningsOf(context, sides, refspec.source);
  const readings = sources.flatMap((source) =>
    targetsOf(context, sides, source, destination).map((target) => ({ source, target, force }))
  );

  if (sources.length === 0) context.failureReason = "not_found";
  const isClear = sources.length === 1 && readings.length === 1;
  return isClear ? readings[0]! : whyUnclear(refspec, sources, readings);
}

const BRANCHES = parseRefspec("refs/heads/*:refs/heads/*", "push");

/**
 * Joins both sides through the refspecs that stand for many refs. It is an outer join: a remote ref
 * whose local counterpart is missing yields a pairing without a source.
 */
function joinSides({ local, remote }: Sides, refspecs: readonly Refspec[]): Pairing[] {
  const { glob = [], shared = [] } = Object.groupBy(refspecs, ({ selects }) => selects);
  const here = new Map(local.map((ref) => [ref.name, ref]));

  const rows = [...glob, ...shared].flatMap((refspec) => {
    const creates = refspec.selects === "glob";
    const route = creates
      ? { ...refspec, destination: refspec.destination ?? refspec.source }
      : BRANCHES;
    const counterparts = [...remote.keys()].flatMap((name) => unmapRef(route, name) ?? []);
    return [...new Set([...creates ? here.keys() : [], ...counterparts])].flatMap((name) => {
      const target = mapRef(route, name);
      return target === undefined ? [] : { name, target, force: refspec.force };
    });
  });

  // A local ref goes to one place only.
  return [...Map.groupBy(rows, ({ name }) => name)]
    .filter(([name]) => !isOneLevel(name) && !isLeftOut(refspecs, name))
    .flatMap(([name, places]) => here.has(name) ? places.slice(0, 1) : places)
    .map(({ name, target, force }) => ({ source: here.get(name), target, force }));
}

/** The annotated tags that the remote lacks, although it will have their commits. */
function accompanyingTags(
  { repo: { objects } }: Context,
  { local, remote }: Sides,
  pushed: readonly Pairing[],
): Pairing[] {
  const commitsOf = (id: ObjectId | undefined): ObjectId[] => {
    const commit = id && objects.has(id) && peelTo(objects, id, "commit");
    return commit ? [commit] : [];
  };
  // A tag follows all that the remote has after the push, not only what is sent.
  const replaced = new Set(pushed.map(({ target }) => target));
  const staying = [...remote].flatMap(([name, id]) => replaced.has(name) ? [] : id);
  const tips = [...new Set([...pushed.map(({ source }) => source?.id), ...staying])]
    .flatMap(commitsOf);
  const arrives = (commit: ObjectId) => tips.some((tip) => isAncestor(objects, commit, tip));

  return local
    .filter(({ name }) => name.startsWith("refs/tags/") && !remote.has(name))
    .filter(({ id }) => commitsOf(id).some((commit) => commit !== id && arrives(commit)))
    .map((source) => ({ source, target: source.name, force: false }));
}

/** Pairs the refs of both sides. The pairings count only if there are no problems. */
export function pairRefs(
  context: Context,
  sides: Sides,
  refspecs: readonly Refspec[],
  extras: Partial<Record<"followTags" | "mirror" | "prune", boolean | undefined>>,
): { pairings: Pairing[]; problems: ByteString[] } {
  const readings = refspecs.filter(({ selects, excludes }) => selects === "name" && !excludes)
    .map((refspec) => pairByName(context, sides, refspec));
  const rivals = Map.groupBy(
    readings.filter((reading) => typeof reading !== "string"),
    ({ target }) => target,
  );
  const named = [...rivals.values()].map((group) => group.find(({ force }) => force) ?? group[0]!);
  const problems = [
    ...readings.filter((reading) => typeof reading === "string"),
    ...[...rivals].filter(([, group]) => new Set(group.map(({ source }) => source?.name)).size > 1)
      .map(([target]) => `Cannot push two refs to ${target}`),
  ];

  const { paired = [], orphaned = [] } = Object.groupBy(
    joinSides(sides, refspecs),
    ({ source }) => source ? "paired" : "orphaned",
  );
  const existing = [...sides.remote.keys()];
  const expendable = extras.mirror
    ? existing
    : extras.prune
    ? orphaned.map(({ target }) => target)
    : [];
  const updates = [...named, ...paired];

  // The first claim on a ref wins.
  const claims = Map.groupBy([
    ...updates,
    ...expendable.filter((name) => !isOneLevel(name)).map((target) => ({
      target,
      source: undefined,
      force: false,
    })),
    ...extras.followTags ? accompanyingTags(context, sides, updates) : [],
  ], ({ target }) => target);
  const order = new Set([...existing, ...claims.keys()]);
  return { pairings: [...order].flatMap((name) => claims.get(name)?.[0] ?? []), problems };
}

/** The remote-tracking ref for a ref of the remote. */
export function trackingName(remote: Remote, name: ByteString): ByteString | undefined {
  for (const refspec of remote.fetch) {
    const to = mapRef(refspec, name);
    if (to !== undefined) return to;
  }
  return undefined;
}

/** Explains why the settings leave the current branch without a destination. */
function noDestination(
  remote: ByteString,
  branch: ByteString,
  upstreams: readonly ByteString[],
): ByteString {
  if (upstreams.length === 0) {
    return `The current branch ${branch} has no upstream branch\n` +
      `Push it and record one: git push -u ${remote} ${branch}\n` +
      "With push.autoSetupRemote=true, the first push of a branch does that by itself.\n";
  }

  const choices = new Set([...upstreams.map(prettyRef), branch]);
  return `Cannot tell which branch of '${remote}' is meant for '${branch}'. Name it, or change push.default:\n` +
    [...choices].map((name) => `  git push ${remote} HEAD:${name}\n`).join("");
}

/** Returns the refspecs to push when none is given (git-config, `push.default`). */
export function defaultRefspecs(
  { repo, config }: Context,
  remote: Remote,
  fetchName: ByteString,
): { refspecs: ByteString[]; setUpstream: boolean } {
  const branch = currentBranch(repo);
  const ref = `refs/heads/${branch}`;
  const isHome = remote.name === fetchName;
  const upstreams = config.has(`branch.${branch}.remote`)
    ? config.all(`branch.${branch}.merge`)
    : [];
  const adopts = upstreams.length === 0 && config.bool("push.autosetupremote", false);

  // Each mode consults some lists of candidates, which must all agree on a single refspec.
  const toward = (names: ByteString[]) =>
    branch === undefined ? [] : names.map((name) => `${ref}:${name}`);
  const namesake = toward([ref]);
  const followed = !isHome ? [] : adopts ? namesake : toward(upstreams);
  const modes = new Map([
    ["current", [namesake]],
    ["matching", [[":"]]],
    ["nothing", []],
    ["simple", isHome ? [namesake, followed] : [namesake]],
    ["tracking", [followed]],
    ["upstream", [followed]],
  ]);
  const mode = config.get("push.default") ?? "simple";
  const lists = modes.get(mode) ??
    die(`push.default must be one of ${[...modes.keys()].join(", ")}, not '${mode}'`);

  const refspecs = [...new Set(lists.flat())];
  if (refspecs.length === 1 && lists.every((list) => list.length === 1)) {
    return { refspecs, setUpstream: adopts && mode !== "matching" };
  }

  if (lists.length === 0) die("Name what to push: with push.default=nothing there is no default");
  return die(
    branch !== undefined
      ? noDestination(remote.name, branch, upstreams)
      : "Cannot tell where to push: HEAD is detached\n" +
        `Name the remote's branch: git push ${remote.name} HEAD:BRANCH\n`,
  );
}

/** Returns the refspec, if any, by which `push.default=upstream` sends a branch to its upstream. */
function upstreamRefspecs({ config }: Context, remote: Remote, ref: ByteString): Refspec[] {
  const isWanted = ["upstream", "tracking"].includes(config.get("push.default") ?? "");
  const section = ref.replace(/^refs\/heads\//, "branch.");
  if (!isWanted || section === ref || config.get(`${section}.remote`) !== remote.name) return [];

  const upstreams = config.all(`${section}.merge`);
  return upstreams.length === 1 ? [parseRefspec(`${ref}:${upstreams[0]}`, "push")] : [];
}

/** Completes an argument without a colon, if the settings name a destination for the ref that it means. */
export function mapped(
  context: Context,
  remote: Remote,
  local: readonly LocalRef[],
  text: ByteString,
): ByteString {
  const short = text.replace(/^\+/, "");
  const meanings = fullNames(short);
  const completions = local.filter(({ name }) => meanings.includes(name)).map((
    { name },
  ) =>
    [...remote.push, ...upstreamRefspecs(context, remote, name)].flatMap((refspec) => {
      const destination = mapRef(refspec, name);
      const sign = refspec.force || short !== text ? "+" : "";
      return destination === undefined ? [] : [`${sign}${name}:${destination}`];
    })
  );
  return (completions.length === 1 ? completions[0]![0] : undefined) ?? text;
}
