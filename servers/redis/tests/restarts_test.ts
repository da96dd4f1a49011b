// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { JumpingClock } from "../../../_internal/testing/life/clock.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { main } from "../cache_cli.ts";
import { session } from "../cluster/_test_cluster.ts";
import { RedisServer } from "../mod.ts";
import { DataFolder } from "../persistence/data_folder.ts";
import { SYSTEM_FILES } from "../persistence/files.ts";
import { field } from "../replication/_test_nodes.ts";
import { encodeRequest } from "../resp.ts";

const START_MS = Date.UTC(2020, 0, 1);
const FAR_MS = Date.UTC(2200, 0, 1);
/** All that a restart leaves in a log. */
const RESTART = "select 0";

const start = (dataDir, clock) => RedisServer.start({ port: 0, dataDir, clock, log() {} });
const basePath = (dir) => `${dir}/appendonlydir/appendonly.aof.1.base.rdb`;
const logPath = (dir) => `${dir}/appendonlydir/appendonly.aof.1.incr.aof`;

async function rewrite(server) {
  await session(server, "bgrewriteaof");
  await until(async () => await field(server, "aof_rewrite_in_progress") === "0");
}

/** Writes a folder whose base has no version field. */
async function writeOldFolder(dir, base, log) {
  using scratch = temporaryFolder();
  const clock = new JumpingClock(START_MS);
  await using server = await RedisServer.start({ port: 0, dir: scratch.path, clock });
  await session(server, ...base, "save");

  const stem = `${dir}/appendonlydir/appendonly.aof`;
  const requests = ["select 0", ...log].map((line) => encodeRequest(line.split(" ")));
  fs.mkdirSync(`${dir}/appendonlydir`);
  fs.copyFileSync(`${scratch.path}/dump.rdb`, `${stem}.1.base.rdb`);
  fs.writeFileSync(logPath(dir), Buffer.concat(requests));
  fs.writeFileSync(
    `${stem}.manifest`,
    "file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n",
  );
}

ifAllowed.test("A restart replays the log on keys whose first deadline has passed", async () => {
  using folder = temporaryFolder();
  const clock = new JumpingClock(START_MS);
  {
    await using server = await start(folder.path, clock);
    await session(server, "set session ada ex 4", "set hits 1 ex 4", "set tmp x ex 4");
    await rewrite(server);
    await session(server, "incr hits", "expire session 86400", "rename tmp done");
  }

  await clock.advance(5_000);
  await using server = await start(folder.path, clock);
  assertEquals(await session(server, "get session", "ttl hits", "ttl done"), ["ada", -2, -2]);
});

const OLD_HASH = ["hset h old 1", "expire h 4"];
const OLD_LOGS = {
  "a renewed session and an expired counter": {
    base: ["set session ada ex 4", "set hits 1 ex 4"],
    log: [`pexpireat session ${FAR_MS}`, "incr hits", RESTART, "set other 1"],
    replies: { "get session": "ada", "ttl hits": -2 },
  },
  "a counter that expired after the last write to the file": {
    base: ["set hits 1 ex 4"],
    log: ["incr hits"],
    modifiedMs: START_MS + 2_000,
    replies: { "ttl hits": -2 },
  },
  "a renamed key that has expired": {
    base: ["set tmp x ex 3"],
    log: ["rename tmp done"],
    replies: { "exists tmp done": 0 },
  },
  "a copy of a set that has expired": {
    base: ["sadd s a", "expire s 4"],
    log: ["sunionstore kept s"],
    replies: { "smembers kept": ["a"], "exists s": 0 },
  },
  "a hash that was changed and renewed": {
    base: OLD_HASH,
    log: ["hset h new 1", `pexpireat h ${FAR_MS}`],
    replies: { "hkeys h": ["old", "new"] },
  },
  "a restart that came before the deadline": {
    base: [...OLD_HASH, "set early 1 ex 3"],
    log: ["set other 1", RESTART, "hset h new 1", `pexpireat h ${FAR_MS}`, "del early"],
    replies: { "hkeys h": ["old", "new"] },
  },
  "a dropped key that was created again": {
    base: OLD_HASH,
    log: ["set other 1", RESTART, "multi", "hset h new 1", `pexpireat h ${FAR_MS}`, "exec"],
    replies: { "hkeys h": ["new"] },
  },
  "a dropped key that the first write created again": {
    base: OLD_HASH,
    log: ["hset h new 1"],
    replies: { "hkeys h": ["new"], "ttl h": -1 },
  },
  "a lost key that was created again with another type": {
    base: OLD_HASH,
    log: ["persist h", RESTART, "rpush h new"],
    replies: { "lrange h 0 -1": ["new"] },
  },
  "a lost lock that was taken again": {
    base: ["set lock first ex 4"],
    log: [`pexpireat lock ${FAR_MS}`, RESTART, "setnx lock second"],
    replies: { "get lock": "second" },
  },
  "a lost result whose name was taken again": {
    base: ["set source a ex 4"],
    log: ["bitop or result source", RESTART, "msetnx result new other new"],
    replies: { "mget result other": ["new", "new"] },
  },
  "a dropped key that had changed its database": {
    base: OLD_HASH,
    log: ["move h 1", "swapdb 1 2", "select 2", "hset h new 1"],
    replies: { "select 2": "OK", "hkeys h": ["new"] },
  },
};

for (const [name, { base, log, modifiedMs, replies }] of Object.entries(OLD_LOGS)) {
  ifAllowed.test(`A log without a version opens with ${name}`, async () => {
    using folder = temporaryFolder();
    await writeOldFolder(folder.path, base, log);
    if (modifiedMs) fs.utimesSync(logPath(folder.path), new Date(), new Date(modifiedMs));

    for (let run = 0; run < 2; run++) {
      await using server = await start(folder.path);
      assertEquals(await session(server, ...Object.keys(replies)), Object.values(replies));
      assertEquals(fs.existsSync(logPath(folder.path)), false);
    }
    assertEquals(fs.readdirSync(`${folder.path}/lost`).length, 2);
  });
}

/** Redis 7.0.15's base after `HSET h old 1` and `SET hits 5`, both with a TTL of an hour. */
const BASE_OF_REDIS = Buffer.from(
  "UkVESVMwMDEw+glyZWRpcy12ZXIGNy4wLjE1+gpyZWRpcy1iaXRzwED6BWN0aW1lwpHvOGv6CHVzZWQtbWVtwlB4" +
    "DwD6CGFvZi1iYXNlwAH+APsCAvzqvp7WogEAABABaA4OAAAAAgCDb2xkBAEB//zqvp7WogEAAAAEaGl0c8AF/6ga" +
    "nl5p85/r",
  "base64",
);
const AFTER_THAT_HOUR_MS = Date.UTC(2100, 0, 1);
const RENEWAL = ["set other 1", RESTART, "incr hits", "hset h new 1", `pexpireat h ${FAR_MS}`];

async function writeFolderOfRedis(dir) {
  await writeOldFolder(dir, [], RENEWAL);
  fs.writeFileSync(basePath(dir), BASE_OF_REDIS);
}

async function readRenewal(dir) {
  await using server = await start(dir, new JumpingClock(AFTER_THAT_HOUR_MS));
  return await session(server, "hkeys h", "get hits");
}

ifAllowed.test("A log that Redis wrote over several runs opens as it does in Redis", async () => {
  using folder = temporaryFolder();
  await writeFolderOfRedis(folder.path);

  for (let run = 0; run < 2; run++) {
    assertEquals(await readRenewal(folder.path), [["old", "new"], null]);
  }
  assertEquals(fs.existsSync(`${folder.path}/lost`), false);
});

ifAllowed.test("A log of Redis opens whole after a crash during the first start", async () => {
  using folder = temporaryFolder();
  using crashed = temporaryFolder();
  await writeFolderOfRedis(folder.path);
  const firstWrite = stub(SYSTEM_FILES, "write", (fd, bytes) => {
    firstWrite.restore();
    const filter = (path) => !path.endsWith(".lock");
    fs.cpSync(folder.path, crashed.path, { recursive: true, filter });
    return SYSTEM_FILES.write(fd, bytes);
  });
  await readRenewal(folder.path);

  assertEquals(await readRenewal(crashed.path), [["old", "new"], null]);
});

ifAllowed.test("A log that Redis began, and that went on without a version, keeps recreated keys", async () => {
  using folder = temporaryFolder();
  await writeFolderOfRedis(folder.path);
  const earlier = new DataFolder(SYSTEM_FILES);
  earlier.lockSnapshot(`${folder.path}/dump.rdb`);
  earlier.openInventory(() => true);
  earlier.record("synced", basePath(folder.path), BASE_OF_REDIS.length);
  earlier.close();

  assertEquals(await readRenewal(folder.path), [["new"], "1"]);
});

ifAllowed.test("A repair does not let an empty log replace a lone snapshot", async () => {
  using folder = temporaryFolder();
  fs.writeFileSync(`${folder.path}/dump.rdb`, BASE_OF_REDIS);

  assertEquals(RedisServer.repair({ dataDir: folder.path }), []);
  await assertRejects(() => readRenewal(folder.path), Error, "a snapshot and no append-only file");
  assertEquals(fs.readFileSync(`${folder.path}/dump.rdb`), BASE_OF_REDIS);
});

ifAllowed.test("A log without a version opens on a disk that has no room for its rewrite", async () => {
  using folder = temporaryFolder();
  await writeOldFolder(folder.path, OLD_HASH, ["persist h"]);
  const full = stub(SYSTEM_FILES, "write", () => {
    throw new Error("ENOSPC: no space left on device, write");
  });
  {
    await using server = await start(folder.path).finally(() => full.restore());
    assertEquals(await session(server, "hset h new 1"), [1]);
  }

  await using server = await start(folder.path);
  assertEquals(await session(server, "hkeys h"), [["old", "new"]]);
});

ifAllowed.test("A rewrite removes the base of one that a crash has interrupted", async () => {
  using folder = temporaryFolder();
  const set = `${folder.path}/appendonlydir`;
  await writeOldFolder(folder.path, ["set a 1"], []);
  fs.copyFileSync(`${set}/appendonly.aof.1.base.rdb`, `${set}/appendonly.aof.2.base.rdb`);

  await using server = await start(folder.path);
  await rewrite(server);
  const bases = fs.readdirSync(set).filter((name) => name.endsWith(".rdb"));
  assertEquals(bases, ["appendonly.aof.3.base.rdb"]);
});

ifAllowed.test("`redis repair` says that the server can start only if it can", async () => {
  using folder = temporaryFolder();
  await writeOldFolder(folder.path, ["set a 1"], ["json.set j $ 1", "rename a b"]);
  const lines = [];
  using _log = stub(console, "log", (line) => lines.push(line));
  using _error = stub(console, "error", (line) => lines.push(line));
  const repair = async (...flags) => {
    const code = await main(["redis", "repair", "--data", folder.path, ...flags]);
    return `${code} ${lines.at(-1)}`;
  };
  assertMatch(await repair(), /^0 The server can start/);

  fs.rmSync(`${folder.path}/appendonlydir/appendonly.aof.1.base.rdb`);
  assertMatch(await repair(), /^1 .*still cannot start.*'rename'.*propagation-error-behavior/);
  assertMatch(await repair("--propagation-error-behavior", "ignore"), /^0 The server can start/);
});
