/**
 * Fetching the missing objects of a partial clone without a child process.
 *
 * @module
 */
import { joinLines } from "../_bytes.ts";
import { stat } from "../_files.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { nested } from "./nested.ts";
import { LAZY_FETCH_VARIABLES, lazyFetchArguments, promisorRemotes } from "./promisor.ts";
import { type Context, Exit } from "./context.ts";
import { walkCommits } from "../rev_list.ts";
import { commitLinks, octopusBases } from "../merge_base.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { isGitlinkMode } from "../objects/objects.ts";

/** Each attempt repeats the work of the last, so a verb that misses one object at a time stops trying. */
const MAX_ATTEMPTS = 32;

/** Interrupts a verb that needs objects which are not here. */
export class MissingObjects extends Error {
  readonly ids: readonly ObjectId[];

  constructor(ids: readonly ObjectId[]) {
    super(`${ids.length} objects must be fetched first`);
    this.ids = ids;
  }
}

/** A text that changes when `HEAD` moves or the index is written. */
function progressStamp({ repo }: Context): string {
  const index = stat(repo.indexPath);
  return [repo.headBranch(), repo.refs.id("HEAD"), index?.ino, index?.mtime?.getTime()].join(" ");
}

/** Fetches what it takes to check out, merge or replay the commits between `HEAD` and `tips`, and `others`. */
export async function prefetchChanges(
  context: Context,
  tips: readonly ObjectId[],
  others: readonly ObjectId[] = [],
): Promise<void> {
  const { objects } = context.repo;
  const head = context.repo.head();
  if (promisorRemotes(context).length === 0 || head === undefined) return;
  await withLazyFetch(context, () => {
    const include = [head, ...tips];
    const between = walkCommits(objects, { include, exclude: octopusBases(objects, include) });
    const files = [...Array.from(between, ({ id }) => id), ...others].flatMap((id) => {
      const { tree, parents } = commitLinks(objects, id);
      return (parents.length > 0 ? parents : [undefined])
        .flatMap((parent) => diffTrees(objects, context.treeOf(parent), tree))
        .flatMap((pair) => [pair.old, pair.new]);
    });
    const missing = files.filter(({ mode, id }) =>
      mode !== 0 && !isGitlinkMode(mode) && !objects.hasLocally(id)
    );
    if (missing.length > 0) context.beforeLazyFetch?.([...new Set(missing.map(({ id }) => id))]);
  });
}

async function fetchObjects(context: Context, ids: readonly ObjectId[]): Promise<void> {
  let err = "";
  for (const remote of promisorRemotes(context)) {
    const outcome = await nested(context, lazyFetchArguments(remote), {
      env: LAZY_FETCH_VARIABLES,
      input: joinLines(ids),
      capture: "both",
    });
    if (outcome.code === 0) return void context.repo.objects.refresh();
    err += outcome.err;
  }
  throw new Exit(
    128,
    `${err}fatal: This partial clone lacks ${ids[0]}, and no remote provided it\n`,
  );
}

/**
 * Runs a verb; when it needs a missing object, interrupts it, fetches in this process and runs it again.
 * The verb must be safe to repeat until it moves `HEAD` or writes the index. From then on, it is not
 * interrupted and fetches through a child process.
 */
export async function withLazyFetch<T>(context: Context, verb: () => T | Promise<T>): Promise<T> {
  if (promisorRemotes(context).length === 0) return await verb();
  const start = progressStamp(context);
  for (let attempt = 1;; attempt++) {
    context.beforeLazyFetch = (ids) => {
      if (attempt < MAX_ATTEMPTS && progressStamp(context) === start) throw new MissingObjects(ids);
    };
    try {
      return await verb();
    } catch (error) {
      if (!(error instanceof MissingObjects)) throw error;
      context.beforeLazyFetch = undefined;
      await fetchObjects(context, error.ids);
    } finally {
      context.beforeLazyFetch = undefined;
    }
  }
}
