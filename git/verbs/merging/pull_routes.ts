/**
 * The action of a pull for each shape of history and each policy.
 *
 * @module
 */
import { isAncestor } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import type { Repository } from "../../repository.ts";

/** The user's choice of how to combine histories. The linear policies are those of `--ff-only`. */
export type Policy = "linear" | "linearRebase" | "merge" | "rebase" | "undecided";

/** The position of the branch relative to the fetched commits. */
type Shape = "ahead" | "behind" | "diverged" | "severalKnown" | "severalNew" | "unborn";

/** A way of bringing fetched commits into the branch. */
export type Move = "advance" | "merge" | "rebase" | "start";

type Route = Move | { readonly refusal: string };

const NOT_LINEAR = {
  refusal: "Cannot fast-forward: the branches have diverged; merge or rebase instead",
};
const NO_CHOICE = {
  refusal: "Both this branch and its upstream have new commits; choose how to combine them\n" +
    "hint: Pass --no-rebase to merge, --rebase to rebase, or --ff-only to refuse.\n" +
    "hint: The settings pull.rebase and pull.ff make the choice permanent.",
};
const NO_SINGLE_BASE = { refusal: "Cannot rebase onto multiple branches; name one" };
const SEVERAL = {
  linear: { refusal: "Cannot fast-forward: more than one branch was fetched" },
  linearRebase: NO_SINGLE_BASE,
  rebase: NO_SINGLE_BASE,
};

/** The route of each shape, with the policies that take another. */
const ROUTES: Record<Shape, { usual: Route } & Partial<Record<Policy, Route>>> = {
  ahead: { usual: "merge", linearRebase: "rebase", rebase: "rebase" },
  behind: { usual: "merge", linearRebase: "advance", rebase: "advance" },
  diverged: { usual: NOT_LINEAR, merge: "merge", rebase: "rebase", undecided: NO_CHOICE },
  severalKnown: { usual: "merge", ...SEVERAL },
  severalNew: { usual: "merge", ...SEVERAL, undecided: NO_CHOICE },
  unborn: { usual: "start" },
};

function shapeOf(repo: Repository, tips: readonly ObjectId[]): Shape {
  const head = repo.head();
  const hasAll = head !== undefined && tips.every((tip) => isAncestor(repo.objects, tip, head));
  if (tips.length > 1) return hasAll ? "severalKnown" : "severalNew";
  if (head === undefined) return "unborn";
  if (isAncestor(repo.objects, head, tips[0]!)) return "behind";
  return hasAll ? "ahead" : "diverged";
}

/** Looks up what to do with one or more fetched commits. */
export function routeOf(repo: Repository, tips: readonly ObjectId[], policy: Policy): Route {
  const routes = ROUTES[shapeOf(repo, tips)];
  return routes[policy] ?? routes.usual;
}
