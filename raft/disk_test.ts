import { assertEquals } from "@std/assert";
import { promisify } from "node:util";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { RealDisk } from "./disk.ts";
import { SnapshotFiles } from "./storage/snapshot_files.ts";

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

ifAllowed.test("a snapshot for another member is read through a subclass's `read()`", async () => {
  let reads = 0;
  class Counting extends RealDisk {
    override read(path: string) {
      reads++;
      return super.read(path);
    }
  }

  for (const disk of [new RealDisk(), new Counting()]) {
    using folder = temporaryFolder();
    const files = new SnapshotFiles(disk, folder.path);
    const confState = {
      voters: [1n],
      learners: [],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    };
    const snapshot = { index: 3, term: 2, confState, data: Uint8Array.of(7) };
    await promisify(files.save.bind(files))(snapshot);

    assertEquals([...(await files.loadAsync(snapshot)).data], [7]);
  }
  assertEquals(reads, 1);
});
