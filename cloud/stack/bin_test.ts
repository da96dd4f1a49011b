import { assert, assertEquals, assertMatch, assertThrows } from "@std/assert";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import {
  canMountSmallDisk,
  fillDisk,
  onSmallDisk,
  temporaryFolder,
} from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { clearService } from "../commands/ownership.ts";
import { undoServices } from "../commands/undo_services.ts";
import { systemClock } from "../../_internal/time.ts";
import { binOf, DAY_MS, expire, listAllKept, listBin } from "./bin.ts";
import { NO_ROOM, warnOfFullBin } from "./bin_room.ts";
import { type Command, discard, exchange, newCommand } from "./deletion_gate.ts";
import { listSetAside } from "./set_aside.ts";
import { LOCK_FILE, makeIgnoredFolder } from "./stack_folder.ts";
import { findUndoable, undoOf } from "./undoable.ts";

/** Runs the expiry some days from now, and returns what it says. */
function expireIn(root: string, days: number): string[] {
  const { now } = systemClock;
  const said: string[] = [];
  systemClock.now = () => now() + days * DAY_MS;
  try {
    expire(root, (line) => said.push(line));
  } finally {
    systemClock.now = now;
  }
  return said;
}

function dataIn(root: string, name: string, sizeBytes = 1, parent = root) {
  const path = join(parent, name);
  writeFileSync(path, new Uint8Array(sizeBytes));
  return { root, path, stem: name, description: name, users: [] };
}

function remove(
  root: string,
  name: string,
  sizeBytes = 1,
  command: Command = newCommand("reset"),
): void {
  discard(dataIn(root, name, sizeBytes), "named", () => {}, command);
}

function binned(root: string): string[] {
  return listBin(root).map(({ description }) => description);
}

ifAllowed.test("`discard()` renames data into the bin, unless the user orders a purge", () => {
  using root = temporaryFolder();
  const data = dataIn(root.path, "a");
  const { ino } = statSync(data.path);
  assert(discard(data, "named", () => {}, newCommand("reset")));
  remove(root.path, "b", 1, newCommand("reset", undefined, true));

  assertEquals(listBin(root.path).map(({ path }) => statSync(path).ino), [ino]);
  assertEquals(readdirSync(root.path), [".bin"]);
});

ifAllowed.test("`expire()` deletes what is seven days old, and nothing that is set aside", () => {
  using root = temporaryFolder();
  discard(dataIn(root.path, "aside"), "none", () => {}, newCommand("reset"));
  for (const name of ["old", "recent", "later"]) remove(root.path, name);

  const hours = { old: 7 * 24 + 1, recent: 7 * 24 - 1, later: 1_000 };
  for (const { folder, description } of listBin(root.path)) {
    const path = join(folder, "bin.json");
    const note = JSON.parse(readFileSync(path, "utf8"));
    note.stamp.timeMs -= hours[description as keyof typeof hours] * 3_600_000;
    if (description === "later") note.version++;
    writeFileSync(path, JSON.stringify(note));
  }

  expireIn(root.path, 0);
  assertEquals(listBin(root.path).map(({ name }) => name.split("-")[0]), ["later", "recent"]);
  expireIn(root.path, 1_000);
  assertEquals(listSetAside(root.path).length, 1);
});

ifAllowed.test(
  "a large bin gets a warning, and loses nothing",
  { ignore: Deno.build.os === "windows" },
  () => {
    using root = temporaryFolder();
    const huge = dataIn(root.path, "huge");
    truncateSync(huge.path, 11 * 2 ** 30);
    discard(huge, "named", () => {}, newCommand("down --volumes"));
    remove(root.path, "small");

    const said = expireIn(root.path, 6.9);
    warnOfFullBin(root.path, (line) => said.push(line));
    assertEquals(binned(root.path), ["huge", "small"]);
    assertMatch(said.join("|"), /^Warning: the bin has 11 GiB.* volume purge" empties it\.$/);
  },
);

ifAllowed.test("an expiry is logged, and `undo` tells of it until its note goes", () => {
  using root = temporaryFolder();
  remove(root.path, "db");
  const line = `Expired from the bin after 7 days: db (${listBin(root.path)[0]!.name})`;

  assertEquals(expireIn(root.path, 40), [line]);
  assertEquals(readFileSync(join(root.path, ".bin.log"), "utf8").replace(/^\S+ /, ""), `${line}\n`);
  expireIn(root.path, 69);
  const { message } = assertThrows(() => findUndoable(root.path, undefined), Error);
  assertMatch(
    message,
    /"reset" of [\d: -]+, and db has been deleted for good: it expired after 7 days/,
  );
  expireIn(root.path, 71);
  assertEquals(listAllKept(root.path), []);
});

ifAllowed.test("an `undo` that was killed is finished by the next, and reversed whole by the third", async () => {
  const names = ["a", "b", "c"];
  for (
    const [done, isHalfMoved] of [[0, true], [1, false], [1, true], [2, false], [2, true]] as const
  ) {
    using root = temporaryFolder();
    const reset = newCommand("reset");
    for (const name of names) remove(root.path, name, 1, reset);
    for (const name of names) dataIn(root.path, name, 2);

    const pieces = findUndoable(root.path, undefined);
    const removal = { command: undoOf(root.path, pieces, newCommand("undo")), say() {} };
    const placeOf = (index: number) => ({ root: root.path, path: pieces[index]!.from!, users: [] });
    for (let index = 0; index < done; index++) exchange(pieces[index]!, placeOf(index), removal);
    if (isHalfMoved) {
      discard({ ...placeOf(done), stem: "x", description: "x" }, "none", () => {}, removal.command);
    }

    for (const sizeBytes of [1, 2, 1]) {
      await undoServices(root.path, undefined, newCommand("undo"));
      const sizes = names.map((name) => statSync(join(root.path, name)).size);
      assertEquals(sizes, names.map(() => sizeBytes), `${done} ${isHalfMoved}`);
      assertEquals(binned(root.path), []);
    }
  }
});

ifAllowed.test("data that is set aside with a note of version 1 is listed, and `undo` passes over it", () => {
  using root = temporaryFolder();
  const folder = join(root.path, "_shared/aside/shop-db-20260114T093012");
  mkdirSync(join(folder, "data"), { recursive: true });
  const note = { version: 1, description: "the data of db", from: "shop/containers/db", users: [] };
  writeFileSync(join(folder, "aside.json"), JSON.stringify(note));

  assertEquals(listSetAside(root.path).map(({ from }) => from), [join(root.path, note.from)]);
  assertEquals(findUndoable(root.path, "shop"), []);
});

ifAllowed.test("`undo` exchanges only a service's own files in a folder that has others", async () => {
  using root = temporaryFolder();
  const dataDir = join(root.path, "data");
  const folder = join(dataDir, "sql");
  makeIgnoredFolder(dataDir);
  mkdirSync(folder, { mode: 0o700 });
  writeFileSync(join(dataDir, LOCK_FILE), "");
  writeFileSync(join(folder, "notes.txt"), "");
  writeFileSync(join(folder, "INVENTORY"), "before");

  clearService(dataDir, "sql", newCommand("reset"));
  assertEquals(readdirSync(folder), ["notes.txt"]);
  writeFileSync(join(folder, "INVENTORY"), "after");

  for (const expected of ["before", "after"]) {
    assertEquals(await undoServices(dataDir, undefined, newCommand("reset")), [
      "the data of postgres",
    ]);
    assertEquals(readFileSync(join(folder, "INVENTORY"), "utf8"), expected);
    assertEquals(readdirSync(folder).sort(), ["INVENTORY", "notes.txt"]);
  }
});

const SMALL =
  "the bin copies from another disk if there is room, and deletes nothing if not (Deno)";
Deno.test(SMALL, { ignore: !canMountSmallDisk() }, () =>
  onSmallDisk(SMALL, (root) => {
    using other = temporaryFolder();
    const said: string[] = [];
    const discardOther = (name: string, command: Command) =>
      discard(dataIn(root, name, 1, other.path), "named", (line) => said.push(line), command);
    discardOther("fits", newCommand("reset"));
    assertEquals([binned(root), readdirSync(other.path)], [["fits"], []]);

    using _ballast = fillDisk(root);
    const error = assertThrows(() => discardOther("large", newCommand("reset")), Error, "no room");
    assertEquals((error as { code?: string }).code, NO_ROOM);
    assert(existsSync(join(other.path, "large")));
    expireIn(root, 6);
    assertEquals([binned(root), readdirSync(binOf(root).folder).length], [["fits"], 1]);

    discardOther("large", newCommand("reset", undefined, true));
    assertEquals([said, binned(root), readdirSync(other.path)], [[], ["fits"], []]);
    return Promise.resolve();
  }));
