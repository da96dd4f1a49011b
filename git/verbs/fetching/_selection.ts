/**
 * The refs of a remote that a fetch takes, and their local names (git-fetch, "<refspec>" and
 * "Configured remote-tracking branches"; git-pull, "Default behaviour").
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { isRefName } from "../../refs/ref_name.ts";
import {
  EVERY_TAG,
  findAbbreviated,
  isLeftOut,
  mapRef,
  parseRefspec,
  refPrefixes,
  type Refspec,
} from "../../refs/refspec.ts";
import { currentBranch } from "../../revision.ts";
import type { RemoteRef } from "../../transport/fetch_pack.ts";
import type { Remote } from "../../transport/remote.ts";
import { type Context, die } from "../context.ts";
import type { FetchOptions } from "../fetch.ts";

/** A ref of the remote, or an object that was asked for by its id. */
export interface Source extends RemoteRef {
  readonly id: ObjectId;
}

/** A line of `FETCH_HEAD`. */
export interface FetchedHead {
  readonly source: Source;
  readonly forMerge: boolean;
  /** Whether the refspec that took it has a destination. */
  readonly isStored: boolean;
}

/** The value that a local ref is to get. */
export interface Assignment {
  readonly source: Source;
  readonly force: boolean;
}

/** The request of the arguments and the settings, before the remote's refs are known. */
export interface Query {
  /** The refspecs that choose refs. They also limit pruning. */
  readonly refspecs: readonly Refspec[];
  /** Those of `refspecs` whose refs a pull merges. */
  readonly merged: readonly Refspec[];
  /** The current branch's upstreams, which are fetched and merged if the remote has them. */
  readonly upstreams: readonly ByteString[];
  /** The refspecs that only say where to keep a copy of a chosen ref. */
  readonly refmap: readonly Refspec[];
  readonly tags: "all" | "reachable" | "none";
}

function parseArguments(words: readonly ByteString[]): Refspec[] {
  const refspecs: Refspec[] = [];
  for (let i = 0; i < words.length; i++) {
    let text = words[i]!;
    if (text === "tag") {
      const name = words[++i] ?? die("The word 'tag' must be followed by the name of a tag");
      text = `refs/tags/${name}:refs/tags/${name}`;
    }
    refspecs.push(parseRefspec(text, "fetch"));
  }
  return refspecs;
}

/** Spells out a destination such as `topic` or `tags/v1`. */
function withFullDestination(refspec: Refspec): Refspec {
  const { destination, selects } = refspec;
  if (!destination || selects === "glob" || destination.startsWith("refs/")) return refspec;

  const namesKind = ["heads/", "tags/", "remotes/"].some((kind) => destination.startsWith(kind));
  return { ...refspec, destination: `${namesKind ? "refs" : "refs/heads"}/${destination}` };
}

/** The refspecs as they take effect. A prefetch stores below `refs/prefetch/`, and skips tags. */
function effective(refspecs: readonly Refspec[], { prefetch }: FetchOptions): Refspec[] {
  const full = refspecs.map(withFullDestination);
  if (!prefetch) return full;

  const diverted = full
    .filter(({ source, destination }) => destination && !source.startsWith("refs/tags/"))
    .map((refspec) => ({
      ...refspec,
      force: true,
      destination: refspec.destination!.replace(/^(refs\/)?/, "refs/prefetch/"),
    }));
  return [...diverted, ...full.filter(({ excludes }) => excludes)];
}

function queryOfArguments(
  remote: Remote,
  words: readonly ByteString[],
  options: FetchOptions,
): Omit<Query, "tags"> {
  const refspecs = effective(parseArguments(words), options);
  const refmap = options.refmap?.length
    ? options.refmap.filter(Boolean).map((text) => parseRefspec(text, "fetch"))
    : remote.fetch;
  return {
    refspecs,
    merged: refspecs,
    upstreams: [],
    refmap: effective(refmap, options),
  };
}

function queryOfSettings(
  { repo, config }: Context,
  remote: Remote,
  options: FetchOptions,
): Omit<Query, "tags"> {
  const branch = currentBranch(repo);
  const merges = branch === undefined ? [] : config.all(`branch.${branch}.merge`);
  const upstreams = config.get(`branch.${branch}.remote`) === remote.name ? merges : [];

  const isUnspecified = remote.fetch.length === 0 && upstreams.length === 0;
  const refspecs = effective(
    isUnspecified ? [parseRefspec("HEAD", "fetch")] : remote.fetch,
    options,
  );
  const mergesFirst = isUnspecified || merges.length === 0;
  const merged = mergesFirst
    ? refspecs.slice(0, 1).filter(({ selects }) => selects !== "glob")
    : [];

  const prunesTags = options.pruneTags ?? remote.pruneTags ?? config.bool("fetch.prunetags", false);
  if (prunesTags && !options.prefetch) refspecs.push(EVERY_TAG);
  return { refspecs, merged, upstreams, refmap: [] };
}

/** Reads what to fetch from the refspecs in `words`, or without any from the settings. */
export function readQuery(
  context: Context,
  remote: Remote,
  words: readonly ByteString[],
  options: FetchOptions,
): Query {
  if (words.length === 0 && options.refmap?.length) {
    die("Cannot use --refmap without a refspec among the arguments");
  }
  const query = words.length > 0
    ? queryOfArguments(remote, words, options)
    : queryOfSettings(context, remote, options);

  if (options.tags ?? remote.tagOption === "--tags") return { ...query, tags: "all" };
  const follows = options.tags === undefined && remote.tagOption !== "--no-tags" &&
    query.refspecs.some(({ destination }) => destination);
  return { ...query, tags: follows ? "reachable" : "none" };
}

/** The beginnings of the names that can matter to a query. There are none if it has only ids. */
export function prefixesOf({ refspecs, upstreams, tags }: Query): ByteString[] {
  const named = upstreams.map((source) => ({ ...EVERY_TAG, selects: "name" as const, source }));
  return refPrefixes([...refspecs, ...named, ...tags === "none" ? [] : [EVERY_TAG]]);
}

/** The sources that a refspec names. */
function sourcesOf(refspec: Refspec, offered: readonly Source[]): Source[] {
  if (refspec.selects === "id") return [{ name: refspec.source, id: refspec.source }];
  if (refspec.selects === "glob") {
    return offered.filter(({ name }) => mapRef(refspec, name) !== undefined);
  }

  const source = findAbbreviated(offered, refspec.source || "HEAD");
  return source === undefined ? [] : [source];
}

function destinationOf(refspec: Refspec, { name }: Source): ByteString | undefined {
  return refspec.selects === "glob" ? mapRef(refspec, name) : refspec.destination || undefined;
}

/** The answer to a query: the lines of `FETCH_HEAD`, and the new values of local refs. */
export class Selection {
  heads: FetchedHead[] = [];
  /** By the name of the local ref. */
  readonly assignments = new Map<ByteString, Assignment>();
  readonly #context: Context;
  readonly #query: Query;
  readonly #offered: readonly Source[];

  /** Fails if the remote lacks a named ref, unless `skipsAbsent`, or if two refs share a place. */
  constructor(context: Context, query: Query, refs: readonly RemoteRef[], skipsAbsent: boolean) {
    this.#context = context;
    this.#query = query;
    this.#offered = refs.filter((ref): ref is Source => ref.id !== undefined);

    const upstreams = new Set(
      query.upstreams.flatMap((name) => findAbbreviated(this.#offered, name) ?? []),
    );
    for (const refspec of [...query.refspecs, ...query.tags === "all" ? [EVERY_TAG] : []]) {
      if (refspec.excludes) continue;
      const sources = sourcesOf(refspec, this.#offered);
      if (sources.length === 0 && refspec.selects !== "glob" && !skipsAbsent) {
        die(`The remote has no ref named ${refspec.source || "HEAD"}`);
      }
      for (const source of sources) {
        this.#take(source, refspec, upstreams.delete(source) || query.merged.includes(refspec));
      }
    }
    for (const source of upstreams) this.#take(source, undefined, true);
  }

  /** The objects to download. */
  get ids(): ObjectId[] {
    return this.heads.map(({ source }) => source.id);
  }

  /** Adds the tags that are new here and point at an object that `isReachable` accepts. */
  followTags(isReachable: (id: ObjectId) => boolean): void {
    if (this.#query.tags !== "reachable") return;

    for (const tag of sourcesOf(EVERY_TAG, this.#offered)) {
      if (!isRefName(tag.name) || this.assignments.has(tag.name)) continue;
      if (!this.#context.repo.refs.exists(tag.name) && isReachable(tag.peeled ?? tag.id)) {
        this.#take(tag, EVERY_TAG, false);
      }
    }
  }

  /** The assignments that the refmap adds, so that remote-tracking refs stay current. */
  copies(): Map<ByteString, Assignment> {
    const { refmap } = this.#query;
    const copies = new Map<ByteString, Assignment>();
    for (const { source, forMerge } of this.heads) {
      if (!forMerge || isLeftOut(refmap, source.name)) continue;

      for (const refspec of refmap) {
        if (refspec.selects === "id" || sourcesOf(refspec, [source]).length === 0) continue;
        const local = destinationOf(refspec, source);
        if (local === undefined || !this.#isAllowed(local) || this.assignments.has(local)) continue;
        copies.set(local, { source, force: refspec.force });
      }
    }
    return copies;
  }

  /** Forgets everything that points at one of some objects. */
  drop(ids: ReadonlySet<ObjectId>): void {
    this.heads = this.heads.filter(({ source }) => !ids.has(source.id));
    for (const [local, { source }] of this.assignments) {
      if (ids.has(source.id)) this.assignments.delete(local);
    }
  }

  #take(source: Source, refspec: Refspec | undefined, forMerge: boolean): void {
    if (isLeftOut(this.#query.refspecs, source.name)) return;

    const local = refspec && destinationOf(refspec, source);
    if (local !== undefined) {
      const rival = this.assignments.get(local)?.source.name;
      if (rival === source.name || !this.#isAllowed(local)) return;
      if (rival !== undefined) {
        die(`The refspecs map two refs to ${local}: ${rival} and ${source.name}`);
      }
      this.assignments.set(local, { source, force: refspec!.force });
    }
    this.heads.push({ source, forMerge, isStored: local !== undefined });
  }

  /** The remote chooses part of the name, so it must not lead out of `refs/`. */
  #isAllowed(local: ByteString): boolean {
    if (local.startsWith("refs/") && isRefName(local)) return true;
    this.#context.error(`Skipping '${local}', which is not allowed as the name of a local ref`);
    return false;
  }
}
