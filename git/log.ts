/**
 * History as asynchronous iterators, which let other work run in between and can be aborted.
 *
 * @module
 */
import { lostIfUnnamed } from "./errors.ts";
import { Pacer } from "./history/steps.ts";
import type { ObjectId } from "./objects/hash_algorithm.ts";
import type { Commit } from "./objects/objects.ts";
import { type ObjectStore, readCommit } from "./objects/object_store.ts";
import { commitSteps, type RevListOptions, type WalkedCommit } from "./rev_list.ts";

async function* paced(
  steps: Iterable<WalkedCommit | undefined>,
  signal: AbortSignal | undefined,
): AsyncGenerator<WalkedCommit> {
  const pacer = new Pacer();
  signal?.throwIfAborted();
  for (const commit of steps) {
    signal?.throwIfAborted();
    if (commit !== undefined) yield commit;
    if (pacer.step()) await pacer.pause();
  }
}

/**
 * Walks commits as {@linkcode walkCommits} does, newest first unless told otherwise. Other work runs
 * every few milliseconds, however few commits are yielded; an aborted `signal` throws its reason.
 *
 * With a `pathspec`, reading a commit's `parents` searches for the next change without a pause. If
 * you need them, use {@linkcode log}.
 *
 * @example
 * ```ts
 * import { MemoryRepository, revList } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const repository = MemoryRepository.init();
 * repository.add("hello.txt", new TextEncoder().encode("Hello, World!\n"));
 * const id = repository.commit({ author: "Ada <ada@example.com> 0 +0000", message: "First\n" });
 * const ids = await Array.fromAsync(revList(repository.objects, { include: [id] }), (one) => one.id);
 * assertEquals(ids, [id]);
 * ```
 *
 * @category History
 */
export async function* revList(
  store: ObjectStore,
  options: RevListOptions,
): AsyncGenerator<WalkedCommit> {
  try {
    yield* paced(commitSteps(store, options), options.signal);
  } catch (error) {
    throw lostIfUnnamed(error, [...options.include, ...options.exclude ?? []]);
  }
}

/**
 * A commit of {@linkcode log}.
 *
 * @category History
 */
export interface LogEntry {
  /** Its id. */
  readonly id: ObjectId;
  /** Its parents, as far as they are part of the log. */
  readonly parents: readonly ObjectId[];
  /** The commit. */
  readonly commit: Commit;
}

/**
 * Like {@linkcode revList}, with the commits themselves.
 *
 * @see {@linkcode walkCommits} for an example.
 *
 * @category History
 */
export async function* log(
  store: ObjectStore,
  options: RevListOptions,
): AsyncGenerator<LogEntry> {
  for await (const { id, parents } of paced(commitSteps(store, options, true), options.signal)) {
    yield { id, parents, commit: readCommit(store, id) };
  }
}
