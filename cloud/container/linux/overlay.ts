/** Joins folders with overlayfs. */
import { RootFolder } from "./root_folder.ts";
import { check, type Fd, MNT_DETACH, O, open, raw } from "./sys.ts";

export interface Overlay {
  /** The top one first. */
  lower: readonly string[];
  /** Without these two it is read-only. */
  upper?: string;
  work?: string;
  /** Whether deletions are marked in `user.overlay.*`, as they must be in a user namespace. */
  userXattr: boolean;
  /** Skips every sync; the work folder is then good for one mount only. */
  volatile?: boolean;
}

export function mountOverlay(target: string, overlay: Overlay): void {
  const opened: Fd[] = [];
  // Options must fit a page and have no place for commas and colons, so folders go by descriptor.
  const refer = (path: string): string => opened[opened.push(open(path, O.PATH)) - 1]!.path;
  try {
    const { lower, upper, work, userXattr, volatile } = overlay;
    const options = [
      `lowerdir=${lower.map(refer).join(":")}`,
      ...upper === undefined ? [] : [`upperdir=${refer(upper)}`, `workdir=${refer(work!)}`],
      // An upper folder must be complete in itself to become a layer.
      userXattr ? "userxattr" : "redirect_dir=off,metacopy=off",
      "index=off",
      ...volatile ? ["volatile"] : [],
    ];
    check("mount overlayfs", raw("mount", "overlay", target, "overlay", 0, options.join()));
    const status = new BigInt64Array(15);
    raw("statfs", target, status);
    if (upper !== undefined && (status[10]! & 1n) === 1n) {
      raw("umount2", target, MNT_DETACH);
      throw new Error(
        `Cannot mount overlayfs: the file system of ${upper} cannot hold its changes`,
      );
    }
  } finally {
    for (const file of opened) file.close();
  }
}

/** Opens an overlay that is in no mount table, and ends with its descriptor. */
export function openOverlay(emptyFolder: string, overlay: Overlay): RootFolder {
  mountOverlay(emptyFolder, overlay);
  try {
    return RootFolder.open(emptyFolder);
  } finally {
    raw("umount2", emptyFolder, MNT_DETACH);
  }
}
