/**
 * Merges the versions of a file that both sides have, and have as the same type.
 *
 * @module
 */
import { type ByteString, equalBytes } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode, isGitlinkMode, isLinkMode } from "../objects/objects.ts";
import { isSameType, type MergeJob, three, type Triple } from "./_merge_job.ts";
import { mergeSubmodule } from "./_merge_submodule.ts";
import { mergeContents } from "./merge_content.ts";
import type { MergeSide } from "./merge_types.ts";
import { DEFAULT_MARKER_SIZE } from "./merge_file.ts";

/** A merged file. Where nothing could be combined, it is our version. */
export interface MergedVersion {
  readonly version: MergeSide | undefined;
  readonly isClean: boolean;
}

/** Lists the new values that the sides propose, ours first, or else the old one. Two are a dispute. */
function proposals<Key extends "id" | "mode">(
  { base, ours, theirs }: Triple,
  key: Key,
): MergeSide[Key][] {
  const values = new Set([ours![key], theirs![key]]);
  if (values.size > 1 && base !== undefined) values.delete(base[key]);
  return [...values];
}

/** A path for which the sides propose different contents. */
interface Dispute {
  readonly job: MergeJob;
  readonly path: ByteString;
  readonly triple: Triple;
  readonly isInner: boolean;
}

/** The content that ends a dispute, if there is one. It may have conflicts in it. */
interface Settlement {
  readonly id: ObjectId | undefined;
  readonly hasConflicts?: boolean;
}

/** The arbiter for each type of entry. */
const ARBITERS = [
  { handles: isGitlinkMode, settle: settleSubmodule },
  { handles: isLinkMode, settle: settleLink },
  { handles: isFileMode, settle: settleFile },
];

function settleSubmodule({ job, path, triple: { base, ours, theirs } }: Dispute): Settlement {
  return { id: mergeSubmodule(job, path, base?.id, ours!.id, theirs!.id) };
}

function settleLink(
  { job: { isVirtual, options: { favor = "union" } }, triple }: Dispute,
): Settlement {
  return { id: isVirtual || favor === "union" ? undefined : triple[favor]!.id };
}

/** Merges mode and content. `isInner` says that the result will go into another merge. */
export function mergeVersions(
  job: MergeJob,
  path: ByteString,
  versions: Triple,
  isInner = false,
): MergedVersion {
  const { base, ours } = versions;
  const triple = base && !isSameType(base, ours!) ? { ...versions, base: undefined } : versions;
  const ids = proposals(triple, "id");
  const settlement: Settlement | undefined = ids.length === 1
    ? { id: ids[0] }
    : ARBITERS.find(({ handles }) => handles(ours!.mode))?.settle({ job, path, triple, isInner });
  if (settlement?.id === undefined) return { version: job.isVirtual ? base : ours, isClean: false };

  const modes = proposals(triple, "mode");
  return {
    version: { mode: modes[0]!, id: settlement.id },
    isClean: modes.length === 1 && !settlement.hasConflicts,
  };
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

/** Returns the text behind the markers. Paths are part of it where they tell the versions apart. */
function markerLabels({ job, path, triple }: Dispute) {
  const origins = three((role) => triple.origins?.[role] ?? path);
  return new Set(Object.values(origins)).size === 1
    ? job.labels
    : three((role) => `${job.labels[role]}:${origins[role]}`);
}

function settleFile(dispute: Dispute): Settlement {
  const { job, path, triple, isInner } = dispute;
  const labels = markerLabels(dispute);
  const { driver, markerSize = DEFAULT_MARKER_SIZE } =
    job.options.attributes?.(path, job.isVirtual) ?? {};
  const input = {
    path,
    ...three((role) => contentOf(job, path, triple[role])),
    // Markers that may end up between other markers are longer, so that they can be told apart.
    markerSize: markerSize + 2 * job.nesting + Number(isInner),
  };
  const { data, clean, isUndecided } = mergeContents(input, driver, {
    lines: { ...job.options.whitespace, labels, style: job.options.style ?? "merge" },
    preferred: job.isVirtual ? "base" : job.options.favor,
  });

  if (isUndecided) {
    job.tell(
      "CONFLICT (binary)",
      [path],
      `warning: ${path} is binary and cannot be merged; the version of ${labels.ours} is kept.`,
    );
  }
  job.tell("Auto-merging", [path], `Auto-merging ${path}`);
  return { id: job.store.write("blob", data), hasConflicts: !clean };
}
