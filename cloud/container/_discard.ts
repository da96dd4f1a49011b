/** Removes large folders without holding up the ports and logs of containers. */
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { sleep } from "../../_internal/time.ts";
import { nameOf, parentOf } from "./linux/paths.ts";
import { removalSteps } from "./linux/root_folder.ts";
import { exists, O, open } from "./linux/sys.ts";

const ENTRIES_PER_TURN = 200;
const doomed = new Set<string>();

/**
 * The name is free at once, and a small folder is gone. A kill leaves the rest beside it under a
 * random name, which the folder's owner takes for garbage at its next start. With `isDurable`, no
 * power cut brings the name back.
 */
export function discard(path: string, { isDurable = false } = {}): void {
  if (doomed.has(path) || !exists(path)) return;
  const renamed = `${parentOf(path)}/.removed-${crypto.randomUUID()}`;
  Deno.renameSync(path, renamed);
  if (isDurable) new RealFileSystem().syncDirectory(parentOf(path));

  doomed.add(renamed);
  (async () => {
    try {
      using parent = open(parentOf(renamed), O.PATH);
      let count = 0;
      for (const _ of removalSteps(parent.fd, nameOf(renamed))) {
        if (++count % ENTRIES_PER_TURN === 0) await sleep(0);
      }
    } catch (error) {
      console.error(messageOf(error));
    }
    doomed.delete(renamed);
  })();
}

export function isDiscarding(): boolean {
  return doomed.size > 0;
}
