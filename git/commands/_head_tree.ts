/**
 * The trees of HEAD and of its first parent.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { type Cli, die, refuse } from "./_context.ts";

/** The tree of `HEAD`, or `undefined`. */
export function headTree(cli: Cli): ObjectId | undefined {
  const head = cli.repo.head();
  return head === undefined ? undefined : commitLinks(cli.repo.objects, head).tree;
}

export function parentTree(cli: Cli): ObjectId | undefined {
  const head = cli.repo.head();
  const parent = head === undefined ? undefined : commitLinks(cli.repo.objects, head).parents[0];
  return parent === undefined ? undefined : commitLinks(cli.repo.objects, parent).tree;
}

/** The tree that an argument names; `HEAD` of an unborn branch is the empty tree. */
export function treeArgument(cli: Cli, name: ByteString): ObjectId {
  if (name === "HEAD") return cli.treeOf(cli.repo.head());
  const id = mergeBaseOrRevision(cli, name) ?? refuse("not_found", `could not resolve ${name}`);
  return peelTo(cli.repo.objects, id, "tree") ?? die(`reference is not a tree: ${name}`);
}

/** The object that a name means, where `A...B` is the one merge base of both. */
export function mergeBaseOrRevision(cli: Cli, name: ByteString): ObjectId | undefined {
  if (!name.includes("...")) return cli.tryRevision(name);
  const [a, b] = name.split("...").map((side) => cli.tryCommit(side || "HEAD"));
  const bases = a && b ? mergeBases(cli.repo.objects, a, [b]) : [];
  return bases.length === 1 ? bases[0] : undefined;
}
