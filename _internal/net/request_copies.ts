/** The way back from a copy of a request to the original, for values that are attached to a request. */
import { lazyBehind } from "./request_stand_in.ts";

const originals = new WeakMap<Request, Request>();
/** Spares programs that attach nothing an entry for each copy. */
let isFollowed = false;

/** Makes {@linkcode markCopy} record copies from now on. */
export function followCopies(): void {
  isFollowed = true;
}

/** Records that a request takes the place of another, and returns it. */
export function markCopy(copy: Request, original: Request): Request {
  if (isFollowed && copy !== original && !originals.has(copy)) originals.set(copy, original);
  return copy;
}

/** A request, its stand-in and all that it was copied from, the nearest first. */
export function lineageOf(request: Request): Set<Request> {
  const lineage = new Set([request]);
  for (const known of lineage) {
    lineage.add(lazyBehind(known));
    lineage.add(originals.get(known) ?? known);
  }
  return lineage;
}
