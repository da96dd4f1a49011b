/** The way back from a copy of a request to the original, for values that are attached to a request. */
import { lazyBehind } from "./request_stand_in.ts";

/** The key of a request's guard, while `Deno.serve` may upgrade the request. */
export const UPGRADE_GUARD = Symbol("upgrade guard");

/** A request with its guard; see `web/request/upgrade_guard.ts`. */
export interface Guarded extends Request {
  [UPGRADE_GUARD]?: {
    /** Lets a copy be upgraded in the request's place. */
    adopt(copy: Request): void;
    /** Is told of each response on its way through the middleware. */
    note(response: Response): void;
  } | undefined;
}

const originals = new WeakMap<Request, Request>();
/** Spares programs that attach nothing an entry for each copy. */
let isFollowed = false;

/** Makes {@linkcode markCopy} record copies from now on. */
export function followCopies(): void {
  isFollowed = true;
}

/** Records that a request takes the place of another, and returns it. */
export function markCopy(copy: Request, original: Guarded): Request {
  original[UPGRADE_GUARD]?.adopt(copy);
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
