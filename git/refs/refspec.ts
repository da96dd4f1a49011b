/**
 * Refspecs: which refs of one repository become which refs of another
 * (`+refs/heads/*:refs/remotes/origin/*`).
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { isHex } from "../objects/objects.ts";
import { expandRule, isRefName, REF_RULES } from "./ref_name.ts";

/** A parsed refspec. */
export interface Refspec {
  /** Left of the colon; empty when there is nothing. */
  readonly source: ByteString;
  /** Right of the colon; `undefined` without a colon. */
  readonly destination: ByteString | undefined;
  /** The kind of source: a name, a name with `*`, an object id, or the branches that both sides share (`:`). */
  readonly selects: "name" | "glob" | "id" | "shared";
  /** Leave out what `source` matches (`^`). */
  readonly excludes: boolean;
  /** Take the update even when it is not a fast-forward (`+`). */
  readonly force: boolean;
}

/** The refspec `refs/tags/*:refs/tags/*`. */
export const EVERY_TAG: Refspec = {
  source: "refs/tags/*",
  destination: "refs/tags/*",
  selects: "glob",
  excludes: false,
  force: false,
};

const REFSPEC = /^(?<sign>[+^]?)(?<source>.*?)(?::(?<destination>[^:]*))?$/s;

/** Whether a refspec has one of the forms that git-fetch and git-push describe. */
function isWellFormed(refspec: Refspec, use: "fetch" | "push"): boolean {
  const { source, destination, selects, excludes } = refspec;
  const pattern = selects === "glob";
  const isName = (text: ByteString): boolean =>
    isRefName(text, { oneLevel: true, pattern }) && text.includes("*") === pattern;

  if (excludes) return destination === undefined && isName(source) && !isObjectId(source);
  if (pattern) return isName(source) && isName(destination ?? (use === "push" ? source : ""));
  if (use === "fetch") {
    return [source, destination ?? ""].every((side) => side === "" || isName(side));
  }

  // A push can send any revision, as long as it is told where to.
  return selects === "shared" || isName(destination ?? source);
}

function isObjectId(text: ByteString): boolean {
  return isHex(text, 40) || isHex(text, 64);
}

/** Parses a refspec for fetch or push. Throws `GitError` ("invalid"). */
export function parseRefspec(text: ByteString, use: "fetch" | "push"): Refspec {
  const { sign, source, destination } = REFSPEC.exec(text)!.groups!;
  const isShared = use === "push" && source === "" && destination === "";
  const plain = use === "fetch" && isObjectId(source!) ? "id" : "name";
  const refspec: Refspec = {
    source: source === "@" ? "HEAD" : source!,
    destination: isShared && sign !== "^" ? undefined : destination,
    selects: isShared ? "shared" : text.includes("*") ? "glob" : plain,
    excludes: sign === "^",
    force: sign === "+",
  };

  if (!isWellFormed(refspec, use)) {
    throw new GitError("invalid", `'${text}' is not a valid refspec`);
  }
  return refspec;
}

/** Returns the text that `*` matches in `name`; `undefined` when the pattern does not match. */
export function matchPattern(pattern: ByteString, name: ByteString): ByteString | undefined {
  const star = pattern.indexOf("*");
  if (star < 0) return pattern === name ? "" : undefined;
  const tail = pattern.length - star - 1;
  if (name.length < star + tail) return undefined;
  if (!name.startsWith(pattern.slice(0, star)) || !name.endsWith(pattern.slice(star + 1))) {
    return undefined;
  }
  return name.slice(star, name.length - tail);
}

/** Where a refspec sends a ref; `undefined` when it does not match or has no destination. */
export function mapRef(refspec: Refspec, name: ByteString): ByteString | undefined {
  if (refspec.excludes || refspec.destination === undefined || refspec.destination === "") {
    return undefined;
  }
  if (refspec.selects !== "glob") return refspec.source === name ? refspec.destination : undefined;
  const middle = matchPattern(refspec.source, name);
  return middle === undefined ? undefined : refspec.destination.replace("*", () => middle);
}

/** The source of a ref that a refspec would have written; `undefined` when it would not. */
export function unmapRef(refspec: Refspec, name: ByteString): ByteString | undefined {
  if (refspec.excludes || refspec.destination === undefined || refspec.destination === "") {
    return undefined;
  }
  if (refspec.selects !== "glob") return refspec.destination === name ? refspec.source : undefined;
  const middle = matchPattern(refspec.destination, name);
  return middle === undefined ? undefined : refspec.source.replace("*", () => middle);
}

/** Whether a negative refspec leaves a ref out. */
export function isLeftOut(refspecs: readonly Refspec[], name: ByteString): boolean {
  return refspecs.some((refspec) =>
    refspec.excludes &&
    (refspec.selects === "glob"
      ? matchPattern(refspec.source, name) !== undefined
      : refspec.source === name || `refs/heads/${refspec.source}` === name)
  );
}

/** The full names that a short name can stand for, best first (gitrevisions, "<refname>"). */
export function fullNames(short: ByteString): ByteString[] {
  return REF_RULES.map((rule) => expandRule(rule, short));
}

/** The ref among several that a short name means. */
export function findAbbreviated<T extends { readonly name: ByteString }>(
  refs: Iterable<T>,
  short: ByteString,
): T | undefined {
  const related = Map.groupBy(
    [...refs].filter(({ name }) => name.includes(short)),
    ({ name }) => name,
  );
  return fullNames(short).flatMap((name) => related.get(name) ?? [])[0];
}

/** Prefixes to ask a server for so that the sources of a fetch come back. */
export function refPrefixes(refspecs: readonly Refspec[]): ByteString[] {
  const { name = [], glob = [] } = Object.groupBy(
    refspecs.filter(({ excludes }) => !excludes),
    ({ selects }) => selects,
  );
  return [
    ...name.flatMap(({ source }) => fullNames(source || "HEAD")),
    ...glob.map(({ source }) => source.split("*")[0]!),
  ];
}

/** A name without `refs/heads/`, `refs/tags/` or `refs/remotes/`. */
export function prettyRef(name: ByteString): ByteString {
  return name.replace(/^refs\/(?:heads|tags|remotes)\//, "");
}
