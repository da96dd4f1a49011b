/**
 * A file that is followed through its renames, as by `git log --follow`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { type RenameOptions, renameSteps } from "../diff/rename.ts";
import { type DiffPair, diffTrees } from "../diff/tree_diff.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { ObjectStore } from "../objects/object_store.ts";
import { Pathspec } from "../pathspec.ts";
import type { Steps } from "./steps.ts";

/** The thresholds of the search for a file's earlier name. */
type Thresholds = Pick<RenameOptions, "minimumScore" | "limit">;

/** The name of a file at a point of history. Give it the changes of children first. */
export class FollowedFile {
  readonly #store: ObjectStore;
  #path: ByteString;

  constructor(store: ObjectStore, path: ByteString) {
    this.#store = store;
    this.#path = path;
  }

  /** The path that the next, older commit is searched for. */
  get path(): ByteString {
    return this.#path;
  }

  /** Returns the file's changes between two trees, and takes the name of their old side. */
  *changes(
    before: ObjectId | undefined,
    tree: ObjectId,
    thresholds: () => Thresholds,
  ): Steps<DiffPair[]> {
    const path = this.#path;
    const pathspec = new Pathspec([`:(literal)${path}`]);
    const changes = diffTrees(this.#store, before, tree, { pathspec });

    const at = changes.findIndex((pair) => pair.status === "A" && pair.new.path === path);
    if (at >= 0 && before !== undefined) {
      changes[at] = yield* this.#traced(changes[at]!, before, tree, thresholds());
    }

    this.#path = changes.find((pair) => pair.new.path === path)?.old.path ?? path;
    return changes;
  }

  /** Pairs an added file with the file of the tree `before` that it most resembles, if any. */
  *#traced(
    added: DiffPair,
    before: ObjectId,
    tree: ObjectId,
    thresholds: Thresholds,
  ): Steps<DiffPair> {
    yield;
    const sources = diffTrees(this.#store, before, tree, { unchanged: true })
      .sort((a, b) => Number(a.status === "") - Number(b.status === ""));
    yield;

    const options = { ...thresholds, copies: "harder", sources } as const;
    return (yield* renameSteps(this.#store, [added], options))[0]!;
  }
}
