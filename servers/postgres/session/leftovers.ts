// What a start does with the pages that no root reaches. Usually a crash has left them behind, but they may also
// be all that remains of commits that the log has lost.
import { copyToLost, moveToLost } from "../../../_internal/disk/lost_folder.ts";
import type { Page } from "../storage/page_file.ts";
import type { Pager } from "../storage/pager.ts";

/** The part of a file up to the last page that a root or a record of the log needs. */
export type Extent = Pick<Page, "file" | "offset" | "sizeBytes">;

/**
 * Frees the files that have not been opened, and in the others the end that nothing needs. Unless the log is known
 * to have all commits (`isComplete`), they go to the folder `lost`. Returns their paths there.
 */
export function dropLeftovers(pager: Pager, needed: Extent[], isComplete: boolean): string[] {
  const { fileSystem, folder } = pager;
  const kept: string[] = [];
  for (const file of pager.files()) {
    let endBytes = 0;
    for (const extent of needed) {
      if (extent.file === file) endBytes = Math.max(endBytes, extent.offset + extent.sizeBytes);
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
