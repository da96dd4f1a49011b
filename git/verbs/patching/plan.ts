/**
 * Works out the files that a list of patches leads to. Nothing here writes or prints.
 *
 * @module
 */
import { type ByteString, equalBytes } from "../../_bytes.ts";
import { directoriesAbove } from "../../_files.ts";
import { applyHunks, type ApplyOptions } from "../../diff/apply_hunks.ts";
import { type FilePatch, patchedBytes, type PatchHunk } from "../../diff/apply_patch.ts";
import type { MergeDriver, MergeDriverInput } from "../../diff/merge_content.ts";
import { unlessFailing } from "../../errors.ts";
import { hashObject } from "../../objects/hash_algorithm.ts";
import { type ObjectStore, readBlob } from "../../objects/object_store.ts";
import { isGitlinkMode, MODE_FILE, MODE_GITLINK, MODE_SYMLINK } from "../../objects/objects.ts";

/** A file's content and mode. */
export interface Version {
  readonly data: Uint8Array;
  readonly mode: number;
  /** The base, ours and theirs, if `data` has conflicts. */
  readonly stages?: readonly (Uint8Array | undefined)[] | undefined;
}

/** The new version of each path, or `undefined` where the file goes. */
export type Changes = Map<ByteString, Version | undefined>;

/** The facts about a path. */
export interface PathState {
  /** The file that a patch would change. */
  readonly version?: Version | undefined;
  /** The place in which the name is taken. */
  readonly takenIn?: "the index" | "working directory" | undefined;
  readonly worktreeDiffers?: boolean;
  readonly isFolder?: boolean;
  readonly isBelowFile?: boolean;
}

/** The files before the patches. */
export interface Files {
  stateOf(path: ByteString): PathState;
  isLink(path: ByteString): boolean;
}

export interface PlanOptions {
  readonly objects: ObjectStore;
  readonly matching: ApplyOptions;
  /** Whether a patch may leave out the hunks that do not fit. */
  readonly allowsRejects?: boolean;
  /** Whether a hunk may change lines that another has written. */
  readonly allowsOverlap?: boolean;
  /** Set to merge each patch whose base is in `objects`. */
  readonly merging?:
    | ((versions: Omit<MergeDriverInput, "markerSize">) => ReturnType<MergeDriver>)
    | undefined;
}

/** The content that a patch makes, or the reason why it makes none. */
interface Content {
  readonly problem?: ByteString | undefined;
  readonly data?: Uint8Array;
  readonly stages?: Version["stages"];
  readonly isMerged?: boolean;
  readonly rejected?: readonly PatchHunk[];
  /** The hunks that fit elsewhere than they say. */
  readonly shifts?: readonly { hunk: PatchHunk; line: number; by: number }[];
}

/** The fate of one patch. */
export interface Verdict extends Content {
  readonly patch: FilePatch;
  /** The mode of the file that it met. */
  readonly metMode?: number | undefined;
}

/** A patch with the path that it reads, and the path that it newly takes. */
interface Encounter {
  readonly patch: FilePatch;
  readonly source: PathState | undefined;
  readonly target: PathState | undefined;
}

const EMPTY = new Uint8Array(0);
/** The most objects that are looked at for an abbreviated ID. */
const MAX_CANDIDATES = 16;
const KIND_BITS = 0o170000;

export function pathOf(patch: FilePatch): ByteString {
  return patch.newName ?? patch.oldName!;
}

/** The state of a path whose version is only in memory. */
export function plannedState(version: Version | undefined): PathState {
  return { version, takenIn: version && "the index" };
}

/** Whether a patch would look the same for an empty file as for a new one, as those of `diff -u` can. */
function mayCreate({ oldName, newName, oldId, oldMode, hunks }: FilePatch): boolean {
  const onlyAdds = hunks.length === 1 && hunks[0]!.oldCount === 0 && hunks[0]!.newCount > 0;
  return onlyAdds && oldName === newName && oldId === "" && oldMode === undefined;
}

function misfit(place: ByteString, why: string): Content {
  return { problem: `${place}: patch does not apply, because ${why}` };
}

/** A binary patch has no context, so the IDs of its `index` line vouch for both sides. */
function binaryContent(patch: FilePatch, before: Uint8Array, objects: ObjectStore): Content {
  const { binary, oldId, newId } = patch;
  const { algorithm } = objects;
  const matches = (data: Uint8Array, id: ByteString): boolean =>
    id === algorithm.zero ? data.length === 0 : id === hashObject(algorithm, "blob", data);

  const sources = [
    () => EMPTY,
    () => typeof binary === "object" ? patchedBytes(before, binary.forward) : undefined,
    () => newId.length === algorithm.hexSize ? objects.read(newId)?.data : undefined,
  ];
  const fits = matches(before, oldId);
  for (const source of fits ? sources : []) {
    const data = unlessFailing(source);
    if (data !== undefined && matches(data, newId)) return { data };
  }

  const why = fits ? `its binary data does not give ${newId}` : `the file is not the blob ${oldId}`;
  return misfit(
    pathOf(patch),
    binary === "unknown" ? "it lacks the binary data; make it with --binary" : why,
  );
}

function textContent(patch: FilePatch, before: Uint8Array, options: PlanOptions): Content {
  const rejected: PatchHunk[] = [];
  const shifts: { hunk: PatchHunk; line: number; by: number }[] = [];
  // In a pass of its own, a hunk meets what the earlier ones have written, at its new line number.
  const passes = options.allowsOverlap
    ? patch.hunks.map((
      hunk,
    ) => [{
      ...hunk,
      oldStart: hunk.newStart + Number(hunk.newCount === 0) - Number(hunk.oldCount === 0),
    }])
    : [patch.hunks];
  const data = passes.reduce((text, hunks) =>
    applyHunks(text, hunks, {
      ...options.matching,
      rejected,
      offset: (hunk, line, by) => shifts.push({ hunk, line, by }),
    }), before);

  if (rejected.length === 0 || options.allowsRejects) return { data, rejected, shifts };
  const place = `${patch.oldName ?? patch.newName}:${rejected[0]!.oldStart}`;
  return misfit(place, "the file has other lines there");
}

function patchedContent(patch: FilePatch, before: Uint8Array, options: PlanOptions): Content {
  return patch.binary === undefined
    ? textContent(patch, before, options)
    : binaryContent(patch, before, options.objects);
}

/** The content that a patch was made for, if its `index` line names a blob that is here. */
export function recordedBase({ oldId }: FilePatch, objects: ObjectStore): Uint8Array | undefined {
  const blobs = (oldId === "" ? [] : objects.withPrefix(oldId, MAX_CANDIDATES))
    .filter((id) => objects.describe(id)?.type === "blob");
  return blobs.length === 1 ? readBlob(objects, blobs[0]!) : undefined;
}

/** Merges the change that a patch records into `ours`, where the three sides can be had. */
function mergedContent(
  patch: FilePatch,
  ours: Uint8Array,
  options: PlanOptions,
): Content | undefined {
  const recorded = recordedBase(patch, options.objects);
  const base = patch.isNew ? EMPTY : recorded;
  const theirs = base && patchedContent(patch, base, options).data;
  // Binary files have no lines to merge, so they agree only as a whole.
  if (
    patch.binary !== undefined && theirs && (equalBytes(ours, base!) || equalBytes(ours, theirs))
  ) {
    return { data: theirs, isMerged: true };
  }

  const merge = theirs && options.merging?.({ path: pathOf(patch), base: base!, ours, theirs });

  return merge && {
    data: merge.data,
    isMerged: true,
    stages: merge.clean ? undefined : [recorded, ours, theirs],
  };
}

function contentOf({ patch, source }: Encounter, options: PlanOptions): Content {
  // Only the index knows a submodule's commit, so its folder agrees with any patch.
  if (source?.isFolder) return { data: EMPTY };

  const ours = source?.version?.data;
  const mayMerge = options.merging && ours && !patch.isDelete &&
    !isGitlinkMode(source!.version!.mode);
  return (mayMerge && mergedContent(patch, ours, options)) ||
    patchedContent(patch, ours ?? EMPTY, options);
}

/** The mode that a patch expects. That of a submodule which is only dirty shows in its lines. */
function expectedMode({ patch, source }: Encounter): number | undefined {
  const isSubmodule = source?.isFolder &&
    patch.hunks[0]?.lines.every((line) => line.startsWith("Subproject commit ", 1));
  return patch.oldMode ?? (isSubmodule ? MODE_GITLINK : undefined);
}

/** The reason to refuse a patch. Work that would be lost is named before a mere mismatch. */
function objection(encounter: Encounter, content: Content): ByteString | undefined {
  const { patch, source, target } = encounter;
  if (target?.takenIn && !(patch.isNew && content.isMerged)) {
    return `${patch.newName}: already exists in ${target.takenIn}`;
  }
  if (source === undefined) return content.problem;

  const mode = source.version?.mode;
  const expected = expectedMode(encounter) ?? mode ?? 0;
  const reasons = {
    "it has unstaged changes": source.worktreeDiffers,
    "the patch deletes it, but does not account for all of its lines": patch.isDelete &&
      content.data?.length,
    "the patch is for another kind of file": source.isFolder
      ? !isGitlinkMode(expected)
      : mode !== undefined && (mode & KIND_BITS) !== (expected & KIND_BITS),
    "it is not tracked": mode === undefined && source.takenIn,
    "the file is missing": mode === undefined && !source.isFolder,
  };
  const reason = Object.entries(reasons).find(([, holds]) => holds)?.[0];
  return reason ? `Cannot patch ${patch.oldName ?? patch.newName}: ${reason}` : content.problem;
}

/** A series whose links are not settled after so many plans is refused as a whole. */
const MAX_ROUNDS = 8;

function linkVerdict(patch: FilePatch): Verdict {
  return {
    patch,
    problem: `Cannot patch '${pathOf(patch)}': its path leads through a symbolic link`,
  };
}

/** The net effect of patches, each of which builds on those before it. */
export class Plan {
  readonly changes: Changes = new Map();
  readonly verdicts: readonly Verdict[];
  readonly #files: Files;
  readonly #options: PlanOptions;
  /** Names that some patch gives up are free for all the others, so that files can swap names. */
  readonly #freed: ReadonlySet<ByteString | undefined>;

  constructor(patches: readonly FilePatch[], files: Files, options: PlanOptions) {
    this.#files = files;
    this.#options = options;
    this.#freed = new Set(
      patches.filter((patch) => patch.isDelete || patch.isRename).map(({ oldName }) => oldName),
    );

    // Nothing is read through a link of the old state, or written through one of the result. A patch
    // that would is barred, and the plan is drawn up again without it.
    const wasLink = (path: ByteString) => files.isLink(path);
    const endsAsLink = (path: ByteString) =>
      this.changes.has(path) ? this.changes.get(path)?.mode === MODE_SYMLINK : wasLink(path);
    const barred = new Set<FilePatch>();
    let offenders = patches.filter(({ oldName = "" }) => directoriesAbove(oldName).some(wasLink));
    let rounds = 0;
    do {
      for (const patch of ++rounds > MAX_ROUNDS ? patches : offenders) barred.add(patch);
      this.changes.clear();
      this.verdicts = patches.map((patch) =>
        barred.has(patch) ? linkVerdict(patch) : this.#add(patch)
      );
      offenders = patches.filter((patch) =>
        !barred.has(patch) && directoriesAbove(patch.newName ?? "").some(endsAsLink)
      );
    } while (offenders.length > 0);
  }

  #add(patch: FilePatch): Verdict {
    const encounter = this.#encounter(patch);
    const content = contentOf(encounter, this.#options);
    const problem = objection(encounter, content);
    const metMode = encounter.source?.version?.mode;
    if (problem !== undefined) return { patch, problem, metMode };

    const { oldName, newName, newMode } = patch;
    const mode = newMode ?? metMode ?? expectedMode(encounter) ?? MODE_FILE;
    const vacates = patch.isDelete || (patch.isRename && !this.changes.has(oldName!));
    if (oldName && vacates) this.changes.set(oldName, undefined);
    if (newName) this.changes.set(newName, { data: content.data!, mode, stages: content.stages });
    return { ...content, patch, metMode };
  }

  #encounter(patch: FilePatch): Encounter {
    const { oldName, newName } = patch;
    const original = (path: ByteString) => this.#files.stateOf(path);
    const latest = (path: ByteString) =>
      this.changes.has(path) ? plannedState(this.changes.get(path)) : original(path);

    const needsName = newName && newName !== oldName &&
      (this.changes.has(newName) || !this.#freed.has(newName));
    const target = needsName ? latest(newName) : undefined;

    // A file that both sides add can still be merged.
    if (oldName === undefined) return { patch, target, source: target?.takenIn && target };

    // git-diff: the old names of renames and copies all refer to the files before the commit.
    const source = (patch.isRename || patch.isCopy ? original : latest)(oldName);
    const creates = source.version === undefined && !source.isBelowFile && mayCreate(patch);
    return creates ? { patch, target: source, source: undefined } : { patch, target, source };
  }
}
