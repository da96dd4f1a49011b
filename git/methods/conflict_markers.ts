/**
 * Keeps the markers of a conflict that nobody has resolved out of the index.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { lstat, readTextIfAny } from "../_files.ts";
import { type GitIndex, unmergedPaths } from "../index_file.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode } from "../objects/objects.ts";
import type { Repository } from "../repository.ts";
import { type Context, refuse } from "../verbs/context.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { attributesOf } from "../worktree/worktree_content.ts";

const DEFAULT_MARKER_SIZE = 7;

/** Whether an unmerged file has a marker that is not a line of one of its sides. */
function hasMarkers(repo: Repository, index: GitIndex, path: ByteString): boolean {
  const file = repo.worktreePath(path);
  if (!lstat(file)?.isFile) return false;

  const size = Number(attributesOf(repo).get(path).get("conflict-marker-size"));
  const opening = `${"<".repeat(size > 0 ? size : DEFAULT_MARKER_SIZE)} `;
  const markersIn = (text: ByteString) =>
    text.split(/\r?\n/).filter((line) => line.startsWith(opening));

  const markers = markersIn(readTextIfAny(file) ?? "");
  if (markers.length === 0) return false;

  const ofSides = index.stages(path).filter(({ mode }) => isFileMode(mode))
    .flatMap(({ id }) => markersIn(toByteString(readBlob(repo.objects, id))));
  return markers.some((marker) => !ofSides.includes(marker));
}

/** Fails if an unmerged file that some pathspecs select still has its markers. None select all. */
export function refuseMarkers(context: Context, pathspecs: readonly ByteString[] = []): void {
  const { repo } = context;
  const index = repo.readIndex();
  if (!index.unmerged) return;

  const selection = makePathspec(context, pathspecs);
  for (const path of unmergedPaths(index)) {
    if (!selection.matches(path) || !hasMarkers(repo, index, path)) continue;
    refuse(
      "conflict",
      `Cannot stage '${path}': it still has conflict markers. Resolve them, then call stage() ` +
        "and continue(), or call abort().",
    );
  }
}
