import { assertEquals, assertThrows } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { toBytes } from "../data/values.ts";
import { RedisServer } from "../server.ts";
import { AofManifest } from "./aof_manifest.ts";
import { SYSTEM_FILES } from "./files.ts";

const PING = "*1\r\n$4\r\nPING\r\n";
const snapshot = (records: string): string => `REDIS0010${records}\xff${"\0".repeat(8)}`;
const line = (name: string, sequence: number, type: string): string =>
  `file ${name} seq ${sequence} type ${type}\n`;

function write(folder: string, files: Record<string, string>): void {
  Deno.mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    Deno.writeFileSync(`${folder}/${name}`, toBytes(text));
  }
}

const namesIn = (folder: string): string[] =>
  [...Deno.readDirSync(folder)].map(({ name }) => name).sort();

ifAllowed.test("`AofManifest.read()` refuses each kind of bad line", () => {
  using folder = temporaryFolder();
  const manifest = new AofManifest(SYSTEM_FILES, folder.path, "a");
  for (
    const text of [
      "name a seq 1 type b",
      "file a number 1 type b",
      "file a seq 1 kind b",
      "file a seq x type b",
      "file a seq 1 type x",
      "file ../a seq 1 type b",
      'file "a seq 1 type b',
    ]
  ) {
    write(folder.path, { "a.manifest": text });
    assertThrows(() => manifest.read(), Error, `bad line "${text}"`);
  }
  write(folder.path, { "a.manifest": line("a", 1, "h") });
  assertThrows(() => manifest.read(), Error, "it lists no file");
});

ifAllowed.test("`AofManifest` removes history and empty leftovers, and misses no file that holds data", () => {
  using folder = temporaryFolder();
  const listed = line("a.2.base.rdb", 2, "b") + line("a.4.incr.aof", 4, "i");
  write(folder.path, {
    "a.manifest": `# A comment\n\n${line("a.1.base.rdb", 1, "h")}${listed}`,
    "a.1.base.rdb": "",
    "a.2.base.rdb": snapshot(""),
    "a.3.base.rdb": "",
    "a.3.incr.aof": PING,
    "a.4.incr.aof": "",
    "a.5.incr.aof": "",
    "b.9.incr.aof": "",
  });
  const manifest = new AofManifest(SYSTEM_FILES, folder.path, "a");
  manifest.read();
  manifest.check();
  assertEquals(
    namesIn(folder.path).join(" "),
    "a.2.base.rdb a.3.base.rdb a.3.incr.aof a.4.incr.aof a.manifest b.9.incr.aof",
  );
  assertEquals(Deno.readTextFileSync(manifest.path), listed);
  assertEquals([manifest.next("b").name, manifest.next("i").name], [
    "a.4.base.rdb",
    "a.5.incr.aof",
  ]);
  write(folder.path, { "a.6.incr.aof": PING });
  assertThrows(() => manifest.check(), Error, "it does not list a.6.incr.aof");
  Deno.removeSync(`${folder.path}/a.4.incr.aof`);
  assertThrows(() => manifest.check(), Error, "a.4.incr.aof: the file is missing");

  const lost = new AofManifest(SYSTEM_FILES, folder.path, "c");
  write(folder.path, { "c.1.base.rdb": snapshot("") });
  lost.check();
  for (const text of [snapshot("\0\x01k\x01v"), "damaged"]) {
    write(folder.path, { "c.1.base.rdb": text });
    assertThrows(() => lost.check(), Error, "c.manifest: the file is missing");
  }
});

ifAllowed.test("`RedisServer.repair()` sets a damaged snapshot aside, under a name that is free", () => {
  using folder = temporaryFolder();
  const dir = folder.path;
  const repair = (text: string) => {
    write(dir, { "dump.rdb": text });
    return RedisServer.repair({ dir }).map((change) => change.replaceAll(`${dir}/`, ""));
  };
  assertEquals([snapshot(""), PING, "", `${snapshot("")}more`].map(repair), [
    [],
    ["dump.rdb: kept 0 of 14 bytes; the original is lost/dump.rdb"],
    ["dump.rdb: kept 0 of 0 bytes; the original is lost/dump.rdb.2"],
    ["dump.rdb: kept 18 of 22 bytes; the original is lost/dump.rdb.3"],
  ]);
  assertEquals(Deno.statSync(`${dir}/dump.rdb`).size, 18);
  assertThrows(() => RedisServer.repair({ dir: `${dir}/none` }), Error, "no such folder");
  assertThrows(() => RedisServer.repair({}), Error, "neither");
});

ifAllowed.test("`RedisServer.repair()` lists the append-only files that are left", () => {
  using folder = temporaryFolder();
  const set = `${folder.path}/appendonlydir`;
  const listed = ["a.1.base.rdb", "a.1.incr.aof", "a.2.incr.aof", "a.3.incr.aof"];
  write(set, {
    "a.manifest": listed.map((name, i) => line(name, Math.max(i, 1), name[4]!)).join(""),
    "a.1.base.rdb": "damaged",
    "a.2.incr.aof": `${PING}*1`,
    "a.3.incr.aof": "",
  });
  const lost = `${folder.path}/lost/appendonlydir`;
  const changes = RedisServer.repair({ aof: `${folder.path}/a` });
  assertEquals(changes.map((change) => change.replaceAll(`${set}/`, "")), [
    `a.1.base.rdb: kept 0 of 7 bytes; the original is ${lost}-a.1.base.rdb`,
    "a.1.incr.aof: missing, so removed from the manifest",
    `a.2.incr.aof: kept 14 of 16 bytes; the original is ${lost}-a.2.incr.aof`,
  ]);
  assertEquals(
    Deno.readTextFileSync(`${set}/a.manifest`),
    line("a.2.incr.aof", 2, "i") + line("a.3.incr.aof", 3, "i"),
  );
});
