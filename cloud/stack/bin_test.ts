import { assert, assertEquals, assertThrows } from "@std/assert";
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  canMountSmallDisk,
  fillDisk,
  onSmallDisk,
  temporaryFolder,
} from "../../_internal/testing/folders.ts";
import { clearService } from "../commands/ownership.ts";
import { undoServices } from "../commands/undo_services.ts";
import { BIN_LIMITS, binOf, expire, listBin } from "./bin.ts";
import { type Command, discard, newCommand, NO_ROOM } from "./deletion_gate.ts";
import { listSetAside } from "./set_aside.ts";
import { LOCK_FILE, makeIgnoredFolder } from "./stack_folder.ts";
import { findUndoable } from "./undoable.ts";

const ROOMY = { ...BIN_LIMITS, minFreeBytes: 0 };

function dataIn(root: string, name: string, sizeBytes = 1, parent = root) {
  const path = join(parent, name);
  writeFileSync(path, new Uint8Array(sizeBytes));
  return { root, path, stem: name, description: name, users: [] };
}

function remove(root: string, name: string, sizeBytes = 1, command: Command = newCommand()): void {
  discard(dataIn(root, name, sizeBytes), "named", () => {}, command);
}

function binned(root: string): string[] {
  return listBin(root).map(({ description }) => description);
}

Deno.test("`discard()` renames data into the bin, unless the user orders a purge", () => {
  using root = temporaryFolder();
  const data = dataIn(root.path, "a");
  const { ino } = statSync(data.path);
  assert(discard(data, "named", () => {}, newCommand()));
  remove(root.path, "b", 1, newCommand(undefined, true));

  assertEquals(listBin(root.path).map(({ path }) => statSync(path).ino), [ino]);
  assertEquals(readdirSync(root.path), [".bin"]);
});

Deno.test("`expire()` deletes what is seven days old, and nothing that is set aside", () => {
  using root = temporaryFolder();
  discard(dataIn(root.path, "aside"), "none", () => {}, newCommand());
  for (const name of ["old", "recent", "later"]) remove(root.path, name);

  const hours = { old: 7 * 24 + 1, recent: 7 * 24 - 1, later: 1_000 };
  for (const { folder, description } of listBin(root.path)) {
    const path = join(folder, "bin.json");
    const note = JSON.parse(readFileSync(path, "utf8"));
    note.stamp.timeMs -= hours[description as keyof typeof hours] * 3_600_000;
    if (description === "later") note.version++;
    writeFileSync(path, JSON.stringify(note));
  }

  expire(root.path, undefined, ROOMY);
  assertEquals(listBin(root.path).map(({ name }) => name.split("-")[0]), ["later", "recent"]);
  expire(root.path, undefined, { ...ROOMY, maxAgeMs: -1 });
  assertEquals(listSetAside(root.path).length, 1);
});

Deno.test("`expire()` deletes whole commands, oldest first, and spares the latest for its size", () => {
  using root = temporaryFolder();
  const first = newCommand();
  for (const name of ["z", "y"]) remove(root.path, name, 30, first);
  remove(root.path, "x", 50);
  remove(root.path, "huge", 1_000);

  expire(root.path, undefined, { ...ROOMY, maxBytes: 110 });
  assertEquals(binned(root.path), ["z", "y", "x", "huge"]);
  expire(root.path, undefined, { ...ROOMY, maxBytes: 109 });
  assertEquals(binned(root.path), ["x", "huge"]);
  expire(root.path, undefined, { ...ROOMY, maxBytes: 0 });
  assertEquals(binned(root.path), ["huge"]);
});

Deno.test("data that an earlier release has set aside is listed, and `undo` passes over it", () => {
  using root = temporaryFolder();
  const folder = join(root.path, "_shared/aside/shop-db-20260114T093012");
  mkdirSync(join(folder, "data"), { recursive: true });
  const note = { version: 1, description: "the data of db", from: "shop/containers/db", users: [] };
  writeFileSync(join(folder, "aside.json"), JSON.stringify(note));

  assertEquals(listSetAside(root.path).map(({ from }) => from), [join(root.path, note.from)]);
  assertEquals(findUndoable(root.path, "shop"), []);
});

Deno.test("`undo` exchanges only a service's own files in a folder that has others", async () => {
  using root = temporaryFolder();
  const dataDir = join(root.path, "data");
  const folder = join(dataDir, "sql");
  makeIgnoredFolder(dataDir);
  mkdirSync(folder, { mode: 0o700 });
  writeFileSync(join(dataDir, LOCK_FILE), "");
  writeFileSync(join(folder, "notes.txt"), "");
  writeFileSync(join(folder, "INVENTORY"), "before");

  clearService(dataDir, "sql", newCommand());
  assertEquals(readdirSync(folder), ["notes.txt"]);
  writeFileSync(join(folder, "INVENTORY"), "after");

  for (const expected of ["before", "after"]) {
    assertEquals(await undoServices(dataDir, undefined, newCommand()), ["the data of postgres"]);
    assertEquals(readFileSync(join(folder, "INVENTORY"), "utf8"), expected);
    assertEquals(readdirSync(folder).sort(), ["INVENTORY", "notes.txt"]);
  }
});

const SMALL = "the bin copies from another disk if there is room, and yields to a full disk (Deno)";
Deno.test(SMALL, { ignore: !canMountSmallDisk() }, () =>
  onSmallDisk(SMALL, (root) => {
    using other = temporaryFolder();
    const said: string[] = [];
    const discardOther = (name: string, command: Command) =>
      discard(dataIn(root, name, 1, other.path), "named", (line) => said.push(line), command);
    discardOther("fits", newCommand());
    assertEquals([binned(root), readdirSync(other.path)], [["fits"], []]);

    using _ballast = fillDisk(root);
    const error = assertThrows(() => discardOther("large", newCommand()), Error, "no room");
    assertEquals((error as { code?: string }).code, NO_ROOM);
    assert(existsSync(join(other.path, "large")));
    assertEquals(readdirSync(binOf(root).folder), []);

    discardOther("large", { ...newCommand(), purges: "oversized" });
    assertEquals(said, ["Deleted large for good, since the disk of the bin is full"]);
    return Promise.resolve();
  }));
