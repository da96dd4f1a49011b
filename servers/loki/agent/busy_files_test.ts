import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { type Assignment, BusyFiles } from "./_busy_files.ts";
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

ifAllowed.test("BusyFiles saves the end of a fast file that the main thread never read", async () => {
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
  const { sharedEnd } = file;
  busy.update(live, 60_199);
  assertEquals(file.sharedEnd === sharedEnd, true);
  busy.update(live, 60_200);
  assertEquals(file.sharedEnd, undefined);
});

Deno.test("BusyFiles takes up to eight files that grew fast twice in a row, also if truncated (Deno)", () => {
  const posted: number[][] = [];
  class FakeWorker {
    postMessage({ files, revision, latest }: Assignment): void {
      assertEquals(revision, latest[0]);
      posted.push(files.map(({ id }) => id));
    }
    terminate(): void {}
  }
  using cleanup = new DisposableStack();
  const real = Object.getOwnPropertyDescriptor(globalThis, "Worker");
  Object.defineProperty(globalThis, "Worker", { value: FakeWorker, configurable: true });
  cleanup.defer(() =>
    Reflect.deleteProperty(globalThis, "Worker") && real &&
    Object.defineProperty(globalThis, "Worker", real)
  );
  const run = (sizesOfFiles: number[][], head = "a") => {
    const busy = new BusyFiles();
    const files = sizesOfFiles.map((_, id) => ({
      position: { id, place: `/${id}`, head },
      status: { sizeBytes: 0 },
    }));
    const live = new Map(
      files.map((file) => [file.position.place, file as unknown as FollowedFile]),
    );
    for (const step of sizesOfFiles[0]!.keys()) {
      for (const [id, { status }] of files.entries()) {
        status.sizeBytes = 25_600 * sizesOfFiles[id]![step]!;
      }
      busy.update(live, 100 * step);
    }
    return posted.splice(0);
  };
  assertEquals(run([[0, 1, 1.9, 3, 3], [9, 9.5, 10, 10.5, 11]]), []);
  assertEquals(run([[0, 1, 2, 2, 2], [5, 5, 6, 1, 1]]), [[0], [0, 1]]);
  assertEquals(run(Array(9).fill([0, 1, 2])), [[0, 1, 2, 3, 4, 5, 6, 7]]);
  assertEquals(run([[0, 1, 2]], ""), []);
});
