/**
 * Writes the merged tree, from the top down. A directory that only one side changed, and that no
 * rename touches, is taken whole.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { checkTreeDepth } from "../objects/object_store.ts";
import { formatTree, isFileMode, isGitlinkMode, MODE_TREE } from "../objects/objects.ts";
import {
  directoriesOf,
  filesOf,
  isSame,
  isSameType,
  joinPath,
  type MergeJob,
  OTHER,
  parentOf,
  plainWinner,
  type Side,
  SIDES,
  type Triple,
} from "./_merge_job.ts";
import { isOnlyRenormalized, mergeVersions } from "./_merge_versions.ts";
import type { MergeSide } from "./merge_types.ts";

/** Merges the job's trees, with the triples of `plan` in place of what they have at those paths. */
export function writeMergedTree(job: MergeJob, plan: ReadonlyMap<ByteString, Triple>): ObjectId {
  const top = new TreeWriter(job, plan).mergeDirectory("", 0);
  return top?.id ?? job.store.write("tree", new Uint8Array());
}

class TreeWriter {
  readonly #job: MergeJob;
  readonly #plan: ReadonlyMap<ByteString, Triple>;
  /** For each directory, the names in it that are in the plan or lead to a path that is. */
  readonly #plannedNames = new Map<ByteString, Set<ByteString>>();

  constructor(job: MergeJob, plan: ReadonlyMap<ByteString, Triple>) {
    this.#job = job;
    this.#plan = plan;
    for (let path of plan.keys()) {
      for (; path !== ""; path = parentOf(path)) {
        const names = this.#plannedNames.get(parentOf(path)) ?? new Set();
        this.#plannedNames.set(parentOf(path), names.add(path.slice(path.lastIndexOf("/") + 1)));
      }
    }
  }

  /** Returns the merged directory, or `undefined` if nothing is left in it. */
  mergeDirectory(path: ByteString, depth: number): MergeSide | undefined {
    const job = this.#job;
    const trees = directoriesOf(job.at(path));
    const planned = this.#plannedNames.get(path);
    const winner = plainWinner(trees);
    if (winner !== undefined && planned === undefined) return trees[winner];
    checkTreeDepth(depth);

    const listing = job.list(path);
    const names = new Set([...listing.keys(), ...planned ?? []]);
    const directory = new Directory(job, path, names);
    for (const name of [...names]) {
      const versions = listing.get(name);
      const side = planned?.has(name) ? undefined : plainWinner(versions!);
      if (side !== undefined) {
        directory.put(name, versions![side]);
        continue;
      }

      const inner = joinPath(path, name);
      directory.put(name, this.mergeDirectory(inner, depth + 1));
      directory.mergeFile(name, this.#plan.get(inner) ?? filesOf(job.at(inner)));
    }
    return directory.write();
  }
}

/** A directory of the result, while its entries are decided. */
class Directory {
  readonly #job: MergeJob;
  readonly #path: ByteString;
  /** The names that a file which has to give way cannot get. */
  readonly #reserved: Set<ByteString>;
  readonly #entries = new Map<ByteString, MergeSide>();

  constructor(job: MergeJob, path: ByteString, reserved: Set<ByteString>) {
    this.#job = job;
    this.#path = path;
    this.#reserved = reserved;
  }

  put(name: ByteString, version: MergeSide | undefined): void {
    if (version !== undefined) this.#entries.set(name, version);
  }

  write(): MergeSide | undefined {
    if (this.#entries.size === 0) return undefined;
    const entries = Array.from(this.#entries, ([name, { mode, id }]) => ({ name, mode, id }));
    return { mode: MODE_TREE, id: this.#job.store.write("tree", formatTree(entries)) };
  }

  /** Merges the files of a name. A directory of that name has been put already. */
  mergeFile(name: ByteString, triple: Triple): void {
    const { base, ours, theirs } = triple;
    const keeper = ours === undefined ? "theirs" : "ours";
    const kept = triple[keeper];
    if (kept === undefined) return;

    const isOneSided = ours === undefined || theirs === undefined;
    if (isOneSided && base !== undefined && !triple.isDisputed) {
      const path = joinPath(this.#path, name);
      if (isSame(kept, base) || isOnlyRenormalized(this.#job, path, kept, base)) return;
    }
    if (this.#entries.has(name)) {
      name = this.#giveWayToDirectory(name, keeper);
      triple = { ...triple, isDisputed: true };
    }

    const path = joinPath(this.#path, name);
    const verdict = this.#verdict(path, triple);
    if (verdict !== undefined) {
      this.#settle(name, triple, verdict.version, verdict.isClean);
      if (!verdict.isClean) this.#report(path, triple);
    } else if (this.#job.isVirtual) this.put(name, base);
    else this.#separate(name, triple);
  }

  /** The one version that stands for both sides. Things of different types may have none. */
  #verdict(path: ByteString, triple: Triple): ReturnType<typeof mergeVersions> | undefined {
    const { base, ours, theirs } = triple;
    if (ours === undefined || theirs === undefined) {
      const neutral = this.#job.isVirtual ? base : undefined;
      return { version: neutral ?? ours ?? theirs, isClean: base === undefined };
    }

    const winner = plainWinner(triple);
    if (winner !== undefined) return { version: triple[winner], isClean: true };
    return isSameType(ours, theirs) ? mergeVersions(this.#job, path, triple) : undefined;
  }

  #settle(name: ByteString, triple: Triple, version: MergeSide | undefined, isClean = true): void {
    this.put(name, version);
    if (!isClean || triple.isDisputed) this.#job.leaveUnmerged(joinPath(this.#path, name), triple);
  }

  /** A free name for a side's file: `name~label`. */
  #spareName(name: ByteString, side: Side): ByteString {
    const stem = `${name}~${this.#job.labels[side].replaceAll("/", "_")}`;
    let spare = stem;
    for (let number = 0; this.#reserved.has(spare); number++) spare = `${stem}_${number}`;
    this.#reserved.add(spare);
    return spare;
  }

  #giveWayToDirectory(name: ByteString, side: Side): ByteString {
    const spare = this.#spareName(name, side);
    const [from, to] = [joinPath(this.#path, name), joinPath(this.#path, spare)];
    this.#job.tell(
      "CONFLICT (file/directory)",
      [to, from],
      `CONFLICT (file/directory): ${from} is a directory now, so the file that ` +
        `${this.#job.labels[side]} has there is kept as ${to}.`,
    );
    return spare;
  }

  /** Describes a dispute over one file, from the versions that there are. */
  #report(path: ByteString, triple: Triple): void {
    const job = this.#job;
    const deleter = SIDES.find((side) => triple[side] === undefined);
    if (deleter === undefined) {
      const fileKind = triple.base ? "content" : "add/add";
      const kind = isGitlinkMode(triple.ours!.mode) ? "submodule" : fileKind;
      job.tell("CONFLICT (contents)", [path], `CONFLICT (${kind}): Merge conflict in ${path}`);
    } else if (!triple.isOnlyRenamed) {
      job.tell(
        "CONFLICT (modify/delete)",
        [path],
        `CONFLICT (modify/delete): ${path} deleted in ${job.labels[deleter]} and modified in ` +
          `${job.labels[OTHER[deleter]]}. The changed file is kept; add it or remove it.`,
      );
    }
  }

  /** Keeps both of two things of different types. A plain file is the easier one to move aside. */
  #separate(name: ByteString, triple: Triple): void {
    const job = this.#job;
    const path = joinPath(this.#path, name);
    const spares: ByteString[] = [];

    for (const side of SIDES) {
      const version = triple[side]!;
      const stays = isFileMode(triple[OTHER[side]]!.mode);
      const newName = stays ? name : this.#spareName(name, side);
      const newPath = joinPath(this.#path, newName);
      if (!stays) spares.push(newPath);

      const base = triple.base && isSameType(triple.base, version) ? triple.base : undefined;
      this.put(newName, version);
      job.leaveUnmerged(newPath, { base, [side]: version });
    }

    job.tell(
      "CONFLICT (distinct modes)",
      [path, ...spares],
      `CONFLICT (distinct types): ${path} is ${typeName(triple.ours!)} in ${job.labels.ours} and ` +
        `${typeName(triple.theirs!)} in ${job.labels.theirs}. Both are kept; see ${
          spares.join(" and ")
        }.`,
    );
  }
}

function typeName({ mode }: MergeSide): string {
  if (isFileMode(mode)) return "a file";
  return isGitlinkMode(mode) ? "a submodule" : "a symbolic link";
}
