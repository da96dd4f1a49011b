/**
 * The state that the steps of a tree merge share: its three trees, its options and its report.
 *
 * @module
 */
import { type ByteString, compareByteStrings } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type ObjectStore, readTree } from "../objects/object_store.ts";
import { isTreeMode, MODE_TREE, recordedMode } from "../objects/objects.ts";
import type {
  MergeConflict,
  MergeMessage,
  MergeSide,
  MergeSubmodule,
  MergeTreesOptions,
  MergeTreesResult,
} from "./merge_types.ts";

export type Side = "ours" | "theirs";
export type Role = "base" | Side;
/** A value for the base and for each side. */
export type Three<T> = Record<Role, T>;
/** The entries that the three trees have under one name. */
export type Versions = Three<MergeSide | undefined>;

export const SIDES: readonly Side[] = ["ours", "theirs"];
export const OTHER: Readonly<Record<Side, Side>> = { ours: "theirs", theirs: "ours" };

/** The versions of a file that are merged with each other. */
export interface Triple extends Versions {
  /** Where the versions were in their trees, if a rename has brought them together. */
  origins?: Partial<Three<ByteString>>;
  /** A conflict has been reported for the path, so it stays unmerged whatever its versions are. */
  isDisputed?: boolean;
  /** One side deleted the file, and the other did no more than rename it. */
  isOnlyRenamed?: boolean;
}

export function three<T>(valueOf: (role: Role) => T): Three<T> {
  return { base: valueOf("base"), ours: valueOf("ours"), theirs: valueOf("theirs") };
}

export function isSame(a: MergeSide | undefined, b: MergeSide | undefined): boolean {
  return a?.id === b?.id && a?.mode === b?.mode;
}

/** Whether both are files, both symbolic links or both submodules. */
export function isSameType(a: MergeSide, b: MergeSide): boolean {
  return (a.mode & 0o170000) === (b.mode & 0o170000);
}

/** The side that a three-way merge takes without looking inside; `undefined` if all differ. */
export function plainWinner({ base, ours, theirs }: Versions): Side | undefined {
  if (isSame(theirs, base) || isSame(theirs, ours)) return "ours";
  return isSame(ours, base) ? "theirs" : undefined;
}

/** The versions that are directories. */
export function directoriesOf(versions: Versions): Versions {
  return three((role) => isTreeMode(versions[role]?.mode ?? 0) ? versions[role] : undefined);
}

/** The versions that are not directories. */
export function filesOf(versions: Versions): Versions {
  return three((role) => isTreeMode(versions[role]?.mode ?? 0) ? undefined : versions[role]);
}

/** The directory that a path is in; "" for the top. */
export function parentOf(path: ByteString): ByteString {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}

export function joinPath(directory: ByteString, name: ByteString): ByteString {
  return directory === "" || name === "" ? directory + name : `${directory}/${name}`;
}

const NOTHING: Versions = three(() => undefined);

/** One merge of three trees. */
export class MergeJob {
  readonly store: ObjectStore;
  readonly options: MergeTreesOptions;
  readonly roots: Three<MergeSide>;
  readonly labels: Three<ByteString>;
  /** 0 for the merge that was asked for, 1 for one that makes its base, and so on. */
  readonly nesting: number;
  readonly submodules: MergeSubmodule[] = [];
  sufficientLimit: number | undefined;
  readonly #conflicts: MergeConflict[] = [];
  readonly #messages: MergeMessage[] = [];
  readonly #listings = new Map<ByteString, Map<ByteString, Versions>>();

  constructor(
    store: ObjectStore,
    trees: Three<ObjectId>,
    options: MergeTreesOptions,
    nesting: number,
  ) {
    this.store = store;
    this.options = options;
    this.roots = three((role) => ({ mode: MODE_TREE, id: trees[role] }));
    this.labels = three((role) => options[role] ?? role);
    this.nesting = nesting;
  }

  /** Whether the result only serves as a base. What cannot be merged then stays as it was. */
  get isVirtual(): boolean {
    return this.nesting > 0;
  }

  /** The entries of a directory in the three trees, by name. */
  list(directory: ByteString): ReadonlyMap<ByteString, Versions> {
    let listing = this.#listings.get(directory);
    if (listing !== undefined) return listing;

    listing = new Map();
    const trees = directoriesOf(this.at(directory));
    for (const role of ["base", ...SIDES] as const) {
      if (trees[role] === undefined) continue;
      for (const { name, mode, id } of readTree(this.store, trees[role].id)) {
        if (!listing.has(name)) listing.set(name, { ...NOTHING });
        listing.get(name)![role] = { mode: recordedMode(mode), id };
      }
    }
    this.#listings.set(directory, listing);
    return listing;
  }

  /** The entries of the three trees at a path. */
  at(path: ByteString): Readonly<Versions> {
    if (path === "") return this.roots;
    return this.list(parentOf(path)).get(path.slice(path.lastIndexOf("/") + 1)) ?? NOTHING;
  }

  tell(kind: MergeMessage["kind"], paths: readonly ByteString[], text: ByteString): void {
    this.#messages.push({ kind, paths, text });
  }

  /** Leaves a path for the user to merge. */
  leaveUnmerged(path: ByteString, { base, ours, theirs }: Partial<Versions>): void {
    this.#conflicts.push({ path, stages: [base, ours, theirs] });
  }

  finish(tree: ObjectId): MergeTreesResult {
    const byPath = (a: { path: ByteString }, b: { path: ByteString }) =>
      compareByteStrings(a.path, b.path);
    return {
      tree,
      clean: this.#conflicts.length === 0 &&
        !this.#messages.some(({ kind }) => kind.startsWith("CONFLICT")),
      conflicts: this.#conflicts.sort(byPath),
      messages: this.#messages.sort((a, b) => compareByteStrings(a.paths[0]!, b.paths[0]!)),
      submodules: this.submodules.sort(byPath),
      sufficientLimit: this.sufficientLimit,
    };
  }
}
