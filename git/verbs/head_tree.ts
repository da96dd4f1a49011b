/**
 * The trees of HEAD and of its first parent.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { type Context, die, refuse } from "./context.ts";

/** The tree of `HEAD`, or `undefined`. */
export function headTree(context: Context): ObjectId | undefined {
  const head = context.repo.head();
  return head === undefined ? undefined : commitLinks(context.repo.objects, head).tree;
}

/** The tree of the first parent of `HEAD`. */
export function parentTree(context: Context): ObjectId | undefined {
  const head = context.repo.head();
  const parent = head === undefined
    ? undefined
    : commitLinks(context.repo.objects, head).parents[0];
  return parent === undefined ? undefined : commitLinks(context.repo.objects, parent).tree;
}

/** The tree that an argument names; `HEAD` of an unborn branch is the empty tree. */
export function treeArgument(context: Context, name: ByteString): ObjectId {
  if (name === "HEAD") return context.treeOf(context.repo.head());
  const id = mergeBaseOrRevision(context, name) ??
    refuse("not_found", `Cannot find an object named '${name}'`);
  return peelTo(context.repo.objects, id, "tree") ?? die(`'${name}' does not lead to a tree`);
}

/** The object that a name means, where `A...B` is the one merge base of both. */
export function mergeBaseOrRevision(context: Context, name: ByteString): ObjectId | undefined {
  if (!name.includes("...")) return context.tryRevision(name);
  const [a, b] = name.split("...").map((side) => context.tryCommit(side || "HEAD"));
  const bases = a && b ? mergeBases(context.repo.objects, a, [b]) : [];
  return bases.length === 1 ? bases[0] : undefined;
}
