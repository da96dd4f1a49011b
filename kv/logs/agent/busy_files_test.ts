import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { until } from "../../../_internal/testing/until.ts";
import { BusyFiles } from "./_busy_files.ts";
import { statusOf } from "./_content.ts";
import { FollowedFile } from "./_followed_file.ts";
import { END_BYTES, SharedEnd } from "./_shared_end.ts";

Deno.test("SharedEnd keeps the last bytes across the ring's seam and after a gap", () => {
  const writer = new SharedEnd(), reader = new SharedEnd(writer.memory);
  const read = (from: number) => {
    const kept = reader.read(from);
    return kept && [kept.start, Buffer.concat(kept.pieces).toString()];
  };
  assertEquals(read(-1), undefined);
  writer.write(0, Buffer.alloc(END_BYTES - 2, "a"));
  writer.write(END_BYTES - 2, Buffer.from("bcde"));
  assertEquals(read(END_BYTES - 3), [END_BYTES - 3, "abcde"]);
  assertEquals(read(0), [2, `${"a".repeat(END_BYTES - 4)}bcde`]);
  writer.write(END_BYTES + 10, Buffer.from("f"));
  assertEquals(read(0), [END_BYTES + 10, "f"]);
  assertEquals(read(END_BYTES + 11), undefined);
});

Deno.test("BusyFiles saves the end of a fast file that the main thread never read", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/app.log`, block = "a line\n".repeat(10_000);
  const file = new FollowedFile({
    id: 1,
    path,
    family: path,
    place: "",
    inode: "",
    isCompressed: false,
    head: "a line\n",
    offset: 0,
    tail: "",
    finished: "",
    isCopy: false,
    wasReplaced: false,
    isSkipped: false,
  });
  const busy = new BusyFiles(), live = new Map([[path, file]]);
  using cleanup = new DisposableStack();
  cleanup.defer(() => busy.close());
  for (const nowMs of [0, 100, 200]) {
    assertEquals(file.sharedEnd, undefined);
    fs.appendFileSync(path, block);
    const kind = { isRotated: false, isCompressed: false, isRequested: true };
    file.attach({ place: path, path, family: path, status: statusOf(path)!, ...kind });
    busy.update(live, nowMs);
  }
  fs.appendFileSync(path, "the last\n");
  const text = fs.readFileSync(path, "latin1");
  let changes = 0;
  await until(() => {
    fs.utimesSync(folder.path, ++changes, changes);
    return file.sharedEnd!.end === text.length;
  });
  fs.writeFileSync(path, "the next generation\n");
  assertEquals(await file.read(0), "replaced");
  assertEquals(file.position.rescued, { start: 0, text });
  busy.update(live, 61_000);
  assertEquals(file.sharedEnd, undefined);
});
