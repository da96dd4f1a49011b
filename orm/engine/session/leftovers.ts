// What a start does with the pages that no root reaches. Usually a crash has left them behind, but they may also
// be all that remains of commits that the log has lost.
import { copyToLost, moveToLost } from "../../../_internal/disk/lost_folder.ts";
import type { Node } from "../storage/node.ts";
import type { Pager } from "../storage/pager.ts";

/**
 * Frees the files that have not been opened, and in the others the end after the last root. Unless the log is known
 * to have all commits (`isComplete`), they go to the folder `lost`. Returns their paths there.
 */
export function dropLeftovers(pager: Pager, roots: Node<unknown>[], isComplete: boolean): string[] {
  const { fileSystem, folder } = pager;
  const kept: string[] = [];
  for (const file of pager.files()) {
    // A root is the last page of its tree.
    let endBytes = 0;
    for (const { page } of roots) {
      if (page!.file === file) endBytes = Math.max(endBytes, page!.offset + page!.sizeBytes);
    }
    if (endBytes === file.sizeBytes) continue;
    if (!isComplete) kept.push(copyToLost(fileSystem, folder, file.path, endBytes));
    file.cut(endBytes);
  }

  for (const number of pager.unused()) {
    if (isComplete) pager.remove(number);
    else kept.push(moveToLost(fileSystem, folder, pager.pathOf(number)));
  }
  return kept;
}
