// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import type { LogEntry } from "../log.ts";
import { Inventory, INVENTORY_FILE } from "./inventory.ts";
import { MemoryFileSystem } from "./memory_file_system.ts";

const folder = "/store";

function open(fileSystem: MemoryFileSystem, log?: (entry: LogEntry) => void) {
  fileSystem.makeDirectory(folder);
  const refuse = ({ name, reason }) => new Error(`${name}: ${reason}`);
  return Inventory.open({ folder, fileSystem, lock: { release() {} }, refuse, log });
}

function write(fileSystem: MemoryFileSystem, name: string, sizeBytes: number) {
  const file = fileSystem.create(`${folder}/${name}`);
  file.append(new Uint8Array(sizeBytes));
  file.sync();
  fileSystem.syncDirectory(folder);
}

const lossesOf = (fileSystem: MemoryFileSystem) =>
  Inventory.losses({ folder, fileSystem }).map(({ name, reason }) => `${name}: ${reason}`);

Deno.test("`Inventory` names the files that are missing or short, unless they are not needed", () => {
  const fileSystem = new MemoryFileSystem();
  const inventory = open(fileSystem);
  for (const name of ['a "1"', "b", "c"]) {
    write(fileSystem, name, 10);
    inventory.synced(name, 10);
  }
  fileSystem.remove(`${folder}/a "1"`);
  write(fileSystem, "b", 9);
  assertEquals(lossesOf(fileSystem), [
    'a "1": the file is missing',
    "b: the file has only 9 of its 10 bytes",
  ]);
  assertThrows(() => open(fileSystem), Error, 'a "1": the file is missing');
  assertEquals(Inventory.losses({ folder, fileSystem, isNeeded: (name) => name === "c" }), []);
  Inventory.discard(folder, fileSystem);
  assertEquals(open(fileSystem).names(), []);
});

Deno.test("`Inventory` only logs, and only once, the loss of what was never synced", () => {
  const fileSystem = new MemoryFileSystem();
  const inventory = open(fileSystem);
  write(fileSystem, "a", 12);
  inventory.synced("a", 10);
  inventory.written("a", 20);
  const entries: LogEntry[] = [];
  for (let time = 0; time < 2; time++) open(fileSystem, (entry) => entries.push(entry)).close();
  assertEquals(entries.map(({ file, droppedBytes }) => [file, droppedBytes]), [["/store/a", 8]]);
});

Deno.test("`Inventory` claims no more than a power cut leaves, at any step", () => {
  for (const count of [3, 300]) {
    const fileSystem = new MemoryFileSystem();
    const inventory = open(fileSystem);
    for (let index = 0; index < count; index++) {
      write(fileSystem, `f${index}`, 10);
      inventory.synced(`f${index}`, 10);
    }
    const from = count === 3 ? 0 : fileSystem.changes;
    inventory.forget(["f0"]);
    fileSystem.remove(`${folder}/f0`);
    inventory.shrink("f1", 4);
    fileSystem.openToAppend(`${folder}/f1`).truncate!(4);
    for (let at = from; at <= fileSystem.changes; at++) {
      for (const choice of [0, 1, 2, 3]) {
        assertEquals(lossesOf(fileSystem.crash((outcomes) => choice % outcomes, at)), [], `${at}`);
      }
    }
    write(fileSystem, "f1", 3);
    assertEquals(lossesOf(fileSystem), ["f1: the file has only 3 of its 4 bytes"]);
  }
});

Deno.test("`Inventory` lets files go on a full disk, and stays small", () => {
  const fileSystem = new MemoryFileSystem({ record: false });
  const inventory = open(fileSystem);
  write(fileSystem, "a", 20_000);
  for (let size = 1; size <= 20_000; size++) inventory.synced("a", size);
  const lines = new TextDecoder().decode(fileSystem.contents(`${folder}/${INVENTORY_FILE}`));
  assertEquals(lines.split("\n").length < 8_200, true);
  fileSystem.fail = ({ name }) => name === "append" ? "short" : undefined;
  inventory.forget(["a"]);
  fileSystem.remove(`${folder}/a`);
  assertEquals(lossesOf(fileSystem), []);
});
