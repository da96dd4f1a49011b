import { assertEquals } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { RealDisk } from "./disk.ts";

ifAllowed.test("`RealDisk.idle()` waits for the sync of a closed file, and for one that follows it", async () => {
  const [disk, folder] = [new RealDisk(), Deno.makeTempDirSync()];
  const file = disk.create(`${folder}/snapshot`);
  const outcomes: unknown[] = [];
  file.sync((first) => disk.syncDirectory(folder, (second) => outcomes.push(first, second)));
  file.close();
  await disk.idle();
  assertEquals(outcomes, [undefined, undefined]);
  Deno.removeSync(folder, { recursive: true });
});
