/**
 * Merges the versions of a file that both sides have, and have as the same type.
 *
 * @module
 */
import { type ByteString, equalBytes } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode, isGitlinkMode } from "../objects/objects.ts";
import { isSameType, type MergeJob, three, type Triple } from "./_merge_job.ts";
import { mergeSubmodule } from "./_merge_submodule.ts";
import { mergeContents } from "./merge_content.ts";
import type { MergeSide } from "./merge_types.ts";

/** A merged file. Where nothing could be combined, it is our version. */
export interface MergedVersion {
  readonly version: MergeSide | undefined;
  readonly isClean: boolean;
}

/** The value of the side that changed it; `undefined` if both did, and differently. */
function changedValue<T>(base: T | undefined, ours: T, theirs: T): T | undefined {
  if (theirs === base || theirs === ours) return ours;
  return ours === base ? theirs : undefined;
}

/** Merges mode and content. `isInner` says that the result will go into another merge. */
export function mergeVersions(
  job: MergeJob,
  path: ByteString,
  triple: Triple,
  isInner = false,
): MergedVersion {
  const ours = triple.ours!;
  const theirs = triple.theirs!;
  const base = triple.base && isSameType(triple.base, ours) ? triple.base : undefined;

  const mode = changedValue(base?.mode, ours.mode, theirs.mode);
  const withId = (id: ObjectId, isClean: boolean) => ({
    version: { mode: mode ?? ours.mode, id },
    isClean: isClean && mode !== undefined,
  });

  const id = changedValue(base?.id, ours.id, theirs.id);
  if (id !== undefined) return withId(id, true);
  if (isFileMode(ours.mode)) {
    const merged = mergeBlobs(job, path, { ...triple, base }, isInner);
    return withId(merged.id, merged.isClean);
  }

  const { favor } = job.options;
  if (isGitlinkMode(ours.mode)) {
    const commit = mergeSubmodule(job, path, base?.id, ours.id, theirs.id);
    if (commit !== undefined) return withId(commit, true);
  } else if (!job.isVirtual && (favor === "ours" || favor === "theirs")) {
    return withId(triple[favor]!.id, true);
  }
  return { version: job.isVirtual ? triple.base : ours, isClean: false };
}

/** Whether two files differ only in what `renormalize` evens out. */
export function isOnlyRenormalized(job: MergeJob, path: ByteString, a: MergeSide, b: MergeSide) {
  return job.options.renormalize !== undefined && a.mode === b.mode && isFileMode(a.mode) &&
    equalBytes(contentOf(job, path, a), contentOf(job, path, b));
}

function contentOf(job: MergeJob, path: ByteString, file: MergeSide | undefined): Uint8Array {
  const data = file === undefined ? new Uint8Array() : readBlob(job.store, file.id);
  return job.options.renormalize?.(path, data) ?? data;
}

function mergeBlobs(job: MergeJob, path: ByteString, triple: Triple, isInner: boolean) {
  const { options } = job;
  const contents = three((role) => contentOf(job, path, triple[role]));
  const origins = three((role) => triple.origins?.[role] ?? path);
  const wasRenamed = new Set(Object.values(origins)).size > 1;
  const labels = three((role) => job.labels[role] + (wasRenamed ? `:${origins[role]}` : ""));

  const { data, outcome } = mergeContents(path, contents.base, contents.ours, contents.theirs, {
    labels,
    attributes: options.attributes?.(path, job.isVirtual),
    style: options.style ?? "merge",
    favor: options.favor,
    whitespace: options.whitespace,
    // Markers that may end up between other markers are longer, so that they can be told apart.
    markerGrowth: 2 * job.nesting + (isInner ? 1 : 0),
    virtual: job.isVirtual,
  });

  if (outcome === "binary") {
    job.tell(
      "CONFLICT (binary)",
      [path],
      `warning: ${path} is binary and cannot be merged; the version of ${labels.ours} is kept.`,
    );
  }
  job.tell("Auto-merging", [path], `Auto-merging ${path}`);
  return { id: job.store.write("blob", data), isClean: outcome === "clean" };
}
