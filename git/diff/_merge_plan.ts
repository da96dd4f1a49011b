/**
 * Brings the versions of renamed files together under their final paths.
 *
 * The plan is an overlay on the three trees. It has a triple for each path that a rename touches,
 * and all other paths are merged as the trees have them.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { directoriesAbove } from "../_files.ts";
import {
  directoriesOf,
  filesOf,
  isSame,
  isSameType,
  joinPath,
  type MergeJob,
  OTHER,
  type Side,
  SIDES,
  type Triple,
} from "./_merge_job.ts";
import { findMoves, type Moves } from "./_merge_moves.ts";
import { mergeVersions } from "./_merge_versions.ts";
import { diffTrees } from "./tree_diff.ts";

/** Returns the triples of the paths that renames touch. */
export function planMerge(job: MergeJob): ReadonlyMap<ByteString, Triple> {
  return new Planner(job, findMoves(job)).plan();
}

class Planner {
  readonly #job: MergeJob;
  readonly #moves: Record<Side, Moves>;
  readonly #triples = new Map<ByteString, Triple>();

  constructor(job: MergeJob, moves: Record<Side, Moves>) {
    this.#job = job;
    this.#moves = moves;
  }

  plan(): Map<ByteString, Triple> {
    for (const side of SIDES) this.#followDirectories(side);

    const { ours, theirs } = this.#moves;
    for (const from of new Set([...ours.files.keys(), ...theirs.files.keys()])) {
      const movers = SIDES.filter((side) => this.#moves[side].files.has(from));
      const [to, rival] = new Set(movers.map((side) => this.#moves[side].files.get(from)!));
      if (rival !== undefined) this.#fork(from, { ours: to!, theirs: rival });
      else if (movers.length === 1) this.#followFile(movers[0]!, from, to!);
      else this.#triple(to!).base = this.#vacate(from).base;
    }
    return this.#triples;
  }

  #triple(path: ByteString): Triple {
    if (!this.#triples.has(path)) this.#triples.set(path, filesOf(this.#job.at(path)));
    return this.#triples.get(path)!;
  }

  /** Removes the versions at the old path of a file, and returns them. */
  #vacate(path: ByteString): Triple {
    const triple = this.#triple(path);
    this.#triples.set(path, { base: undefined, ours: undefined, theirs: undefined });
    return triple;
  }

  /** Moves a side's new files along with the directories that the other side renamed. */
  #followDirectories(side: Side): void {
    const job = this.#job;
    const oldPaths = new Map([...this.#moves[side].files].map(([from, to]) => [to, from]));

    for (const [to, paths] of this.#destinations(side)) {
      const staying = `No room at ${to} for ${paths.join(" and ")} from a renamed directory`;
      if (paths.length > 1) {
        const text = `CONFLICT (implicit dir rename): ${staying}, since only one file fits there.`;
        job.tell("CONFLICT(directory rename collision)", [to, ...paths], text);
      } else if (this.#isTaken(to, side)) {
        const text = `CONFLICT (implicit dir rename): ${staying}, since that path is taken.`;
        job.tell("CONFLICT (file in way of directory rename)", [to, ...paths], text);
      } else {
        this.#relocate(side, paths[0]!, to);
        const oldPath = oldPaths.get(paths[0]!);
        if (oldPath !== undefined) this.#moves[side].files.set(oldPath, to);
      }
    }
  }

  /** Whether a side's new file cannot go to a path. One of the other side is merged with it. */
  #isTaken(path: ByteString, side: Side): boolean {
    const versions = this.#job.at(path);
    return versions[side] !== undefined || this.#triples.get(path)?.[side] !== undefined ||
      filesOf(versions).base !== undefined;
  }

  /** A side's new files in renamed directories, by the path that they would move to. */
  #destinations(side: Side): Map<ByteString, ByteString[]> {
    const job = this.#job;
    const renamed = this.#moves[OTHER[side]].directories;
    const destinations = new Map<ByteString, ByteString[]>();

    for (const [directory, newDirectory] of renamed) {
      const trees = directoriesOf(job.at(directory));
      for (const pair of diffTrees(job.store, trees.base?.id, trees[side]?.id)) {
        const path = joinPath(directory, pair.new.path);
        // The innermost renamed directory decides.
        const innermost = directoriesAbove(path).findLast((above) => renamed.has(above));
        if (pair.status !== "A" || innermost !== directory) continue;

        if (this.#moves[side].directories.has(newDirectory)) {
          job.tell(
            "Directory rename skipped since directory was renamed on both sides",
            [directory, path, newDirectory],
            `${path} stays where it is: ${job.labels[OTHER[side]]} renamed ${directory} to ` +
              `${newDirectory}, which ${job.labels[side]} renamed in turn.`,
          );
          continue;
        }
        const to = joinPath(newDirectory, pair.new.path);
        destinations.set(to, [...destinations.get(to) ?? [], path]);
      }
    }
    return destinations;
  }

  #relocate(side: Side, from: ByteString, to: ByteString): void {
    const job = this.#job;
    const target = this.#triple(to);
    target[side] = this.#triple(from)[side];
    target.origins = { ...target.origins, [side]: from };
    this.#triple(from)[side] = undefined;

    const text = `${from} from ${job.labels[side]} is now ${to}, since ` +
      `${job.labels[OTHER[side]]} renamed its directory`;
    if (job.options.directoryRenames === true) {
      job.tell("Path updated due to directory rename", [to, from], `The file ${text}.`);
      return;
    }
    target.isDisputed = true;
    job.tell(
      "CONFLICT (directory rename suggested)",
      [to, from],
      `CONFLICT (file location): ${text}. Add it there, or move it back.`,
    );
  }

  /** Follows a file that only one side renamed. */
  #followFile(side: Side, from: ByteString, to: ByteString): void {
    const job = this.#job;
    const other = OTHER[side];
    const { base, [other]: changed } = filesOf(job.at(from));
    if (isSame(base, changed) && !this.#triples.has(to)) return;

    const target = this.#triple(to);
    const isContested = target[other] !== undefined;
    if (changed === undefined || !isSameType(changed, base!)) {
      // If the other side has something else under the old name, that is a new file.
      this.#triple(from).base = undefined;
      if (!isContested) target.base = base;
      target.isDisputed = true;
      if (changed !== undefined && !isContested) return;
      target.isOnlyRenamed = target[side]!.id === base!.id;
      job.tell(
        "CONFLICT (rename/delete)",
        [to, from],
        `CONFLICT (rename/delete): ${from} became ${to} in ${job.labels[side]}, ` +
          `but ${job.labels[other]} deleted it. Add it or remove it.`,
      );
      return;
    }

    const origins = { base: from, [other]: from, [side]: target.origins?.[side] ?? to };
    const united = { ...this.#vacate(from), [side]: target[side], origins };
    if (!isContested) {
      Object.assign(target, united);
      return;
    }

    // The other side has another file under the new name, which is then merged with this one.
    const { version, isClean } = mergeVersions(job, from, united, true);
    // Their exact copy of our renamed file is the same file, and takes the change too.
    if (isClean && side === "ours" && isSame(target.ours, target.theirs)) target.theirs = version;
    target[side] = version;
    if (isClean) return;
    target.isDisputed = true;
    job.tell(
      "CONFLICT (rename involved in collision)",
      [to, from],
      `CONFLICT (rename involved in collision): the changes to ${from} conflict, and its new ` +
        `name ${to} is also that of another file. Expect conflict markers inside others.`,
    );
  }

  /** Disputes a file that has another new name on each side. The user only has to drop one. */
  #fork(from: ByteString, names: Record<Side, ByteString>): void {
    const job = this.#job;
    const copies = SIDES.map((side) => ({ side, triple: this.#triple(names[side]) }));
    const file: Triple = { ...this.#vacate(from), origins: { base: from, ...names } };
    for (const { side, triple } of copies) {
      file[side] = triple[side];
      triple.isDisputed = true;
    }

    // A copy is overwritten only by a version that accounts for its changes.
    const { version, isClean } = mergeVersions(job, from, file, true);
    const covers = { ours: true, theirs: isClean || !isSame(version, file.ours) };
    for (const { side, triple } of copies) if (covers[side]) triple[side] = version;

    const fates = SIDES.map((side) => `${names[side]} in ${job.labels[side]}`).join(" and ");
    job.tell(
      "CONFLICT (rename/rename)",
      [from, names.ours, names.theirs],
      `CONFLICT (rename/rename): ${from} became ${fates}. Both are kept; remove one.`,
    );
    if (SIDES.every((side) => job.at(from)[side] === undefined)) {
      job.leaveUnmerged(from, { base: file.base });
    }
  }
}
