import { assert, assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../testing/permissions.ts";
import { isWindows } from "../platform.ts";
import { isDiskFull } from "./disk_full.ts";
import { RealFileSystem } from "./file_system.ts";
import { MemoryFileSystem } from "./memory_file_system.ts";
import { prepareContents, replaceContents } from "./replace_contents.ts";

const textOf = (disk: MemoryFileSystem) => new TextDecoder().decode(disk.contents("/data/file"));

Deno.test("`replaceContents()` leaves the old or the new contents at every power cut", () => {
  const disk = new MemoryFileSystem();
  disk.makeDirectory("/data");
  replaceContents("/data/file", "old", disk);
  const start = disk.changes;
  replaceContents("/data/file", "newer", disk);
  for (let at = start; at <= disk.changes; at++) {
    for (let outcome = 0; outcome < 4; outcome++) {
      const text = textOf(disk.crash((outcomes) => outcome % outcomes, at));
      assert(text === "newer" || text === "old" && at < disk.changes, `${text} at ${at}`);
    }
  }
});

Deno.test("`replaceContents()` changes nothing on a full disk, which `isDiskFull()` recognises", () => {
  const disk = new MemoryFileSystem();
  replaceContents("/data/file", "old", disk);
  disk.fail = ({ name }) => name === "append" ? "short" : undefined;
  const cause = assertThrows(() => replaceContents("/data/file", "newer", disk));
  assertEquals([textOf(disk), disk.list("/data")], ["old", ["file"]]);
  const full = [
    cause,
    new Error("failed", { cause }),
    new Error("Disk quota exceeded (os error 122)"),
  ];
  assertEquals(full.map(isDiskFull), [true, true, true]);
  assertEquals([new Error("EIO"), undefined].map(isDiskFull), [false, false]);
});

Deno.test("`prepareContents()` changes nothing before its commit, and overwrites a leftover", async () => {
  const disk = new MemoryFileSystem();
  disk.makeDirectory("/data");
  replaceContents("/data/file", "old", disk);
  await prepareContents("/data/file", "abandoned", disk);
  const commit = await prepareContents("/data/file", "new", disk);
  assertEquals(textOf(disk), "old");
  commit();
  assertEquals([textOf(disk.crash(() => 0)), disk.list("/data")], ["new", ["file"]]);
});

ifAllowed.test("New folders and files are private, and existing ones keep their mode", {
  ignore: isWindows(),
}, () => {
  const root = Deno.makeTempDirSync();
  const modeOf = (name: string) => Deno.statSync(`${root}/${name}`).mode! & 0o777;
  const disk = new RealFileSystem();
  Deno.chmodSync(root, 0o755);
  disk.makeDirectory(root);
  disk.makeDirectory(`${root}/a/b`);
  disk.create(`${root}/log`).close();
  replaceContents(`${root}/state`, "1");
  const lock = disk.lock(`${root}/LOCK`);
  assert(typeof lock === "object");
  lock.release();
  assertEquals(["", "a", "a/b"].map(modeOf), [0o755, 0o700, 0o700]);
  assertEquals(["log", "state", "LOCK"].map(modeOf), [0o600, 0o600, 0o600]);
  for (const name of ["log", "state"]) Deno.chmodSync(`${root}/${name}`, 0o640);
  disk.create(`${root}/log`).close();
  replaceContents(`${root}/state`, "2");
  assertEquals(["log", "state"].map(modeOf), [0o640, 0o640]);
  assertEquals(Deno.readTextFileSync(`${root}/state`), "2");
  Deno.removeSync(root, { recursive: true });
});
