import { Buffer } from "node:buffer";
import { gunzipSync } from "node:zlib";
import { assert, assertEquals, assertGreater, assertRejects, assertThrows } from "@std/assert";
import { dirname } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { Database, MemoryFileSystem } from "../../kv/mod.ts";
import { etcdApi } from "./_etcd_api.ts";
import { EMPTY_CONF_STATE, type Entry, RaftError } from "../../raft/internal.ts";
import { Random } from "../../_internal/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { bytes, connect, temporaryFolder, withServer } from "../../raft/testdata/cluster.ts";
import OLD_FOLDERS from "../../raft/testdata/folders_without_database.json" with { type: "json" };
import { DurableState } from "./_durable_state.ts";
import type { AnyMessage } from "./_messages.ts";
import { encodeNumber, freezeRecords } from "./_records.ts";
import { EtcdState } from "./_state.ts";
import { databaseKey, StateDatabase } from "./_state_database.ts";
import { StateFolder } from "./_state_folder.ts";
import { EtcdMember } from "./member.ts";

const api = await etcdApi();
const CUT_STEP = IS_SOAK ? 4 : 9;

function entriesOf(requests: AnyMessage[], first = 1): Entry[] {
  return requests.map((request, i) => ({
    term: 1,
    index: first + i,
    type: "EntryNormal",
    data: api.InternalRaftRequest.encode(request),
  }));
}

function randomLog(random: Random): Entry[] {
  return entriesOf(Array.from({ length: 200 }, (_, i) => {
    const [name, ID] = [random.pick([..."abcdef"]), BigInt(random.below(3))];
    const key = bytes(name);
    if (random.chance(0.5)) {
      return { put: { key, value: new Uint8Array(random.below(3000)).fill(i), lease: ID } };
    }
    return random.pick<AnyMessage>([
      { put: { key, ignoreValue: true } },
      { deleteRange: { key, rangeEnd: bytes("d") } },
      { compaction: { revision: BigInt(random.below(1 + (i >> 1))) } },
      { leaseGrant: { ID: ID || 1n, TTL: 60n } },
      { leaseGrant: { ID: ID || 2n, TTL: 90n } },
      { leaseCheckpoint: { checkpoints: [{ ID, remainingTTL: BigInt(i) }] } },
      { leaseRevoke: { ID } },
      { authUserAdd: { name } },
      { authUserDelete: { name } },
      { alarm: { action: 1 + i % 2, memberID: ID, alarm: 2 } },
    ]);
  }));
}

function describe(state: EtcdState): string[] {
  using frozen = freezeRecords(state, api);
  const records = [...frozen.buckets.values()].flatMap((pairs) => [...pairs]);
  return [
    ...records.map((pair) => Buffer.concat(pair).toString("base64")),
    ...[...state.leases.values()].map(({ id, keys }) => `${id} ${[...keys].sort()}`).sort(),
    `${state.store.keyCount} keys, ${state.store.sizeBytes} bytes`,
  ];
}

function inMemory(entries: readonly Entry[]): string[] {
  const state = new EtcdState(api);
  state.apply(entries);
  return describe(state);
}

async function open(fileSystem = new MemoryFileSystem(), data?: Uint8Array) {
  const state = new EtcdState(api);
  const machine = new DurableState(state, api, {
    folder: new StateFolder("/data", fileSystem),
    memoryBytes: 1,
  });
  await machine.open({
    snapshot: data && { index: 1, term: 1, confState: EMPTY_CONF_STATE, data },
    isNew: false,
  });
  return { state, machine, fileSystem, [Symbol.asyncDispose]: () => machine.close() };
}

async function* chunksOf(entries: readonly Entry[]): AsyncGenerator<Uint8Array> {
  await using leader = await open();
  leader.machine.apply(entries);
  using chunks = leader.machine.exportState();
  yield* chunks;
}

Deno.test("a power cut leaves the state of some entry since the last snapshot, also during an import (seeded)", async () => {
  for (const seed of drawSeeds([0])) {
    const random = new Random(seed);
    const log = randomLog(random);
    await using member = await open();
    const { machine, fileSystem } = member;
    const snapshots = [];
    for (let at = 0; at < log.length; at += 20) {
      machine.apply(log.slice(at, at + 20));
      const data =
        await (at === 60 ? machine.importState(chunksOf(log.slice(0, 110))) : machine.snapshot());
      snapshots.push({ data, changes: fileSystem.changes });
    }
    const whole = inMemory(log);
    const indexes = new Set<number>();
    for (let cut = seed % 4; cut <= fileSystem.changes; cut += CUT_STEP) {
      const { data } = snapshots.findLast(({ changes }) => changes <= cut) ?? {};
      await using after = await open(fileSystem.crash((count) => random.below(count), cut), data);
      indexes.add(after.state.index);
      assertEquals(
        describe(after.state),
        inMemory(log.slice(0, after.state.index)),
        `seed ${seed}, cut ${cut}`,
      );
      after.machine.apply(log);
      await after.machine.snapshot();
      assertEquals(describe(after.state), whole, `seed ${seed}, cut ${cut}`);
    }
    if (IS_SHORT_FORM) assertGreater(indexes.size, 2);
  }
});

Deno.test("a key that is deleted and compacted between two writes stays deleted after a power cut", async () => {
  const log = entriesOf([
    { put: { key: bytes("gone"), value: bytes("1") } },
    { deleteRange: { key: bytes("gone") } },
    { put: { key: bytes("kept"), value: bytes("2") } },
    { compaction: { revision: 4n } },
  ]);
  for (const isExporting of [false, true]) {
    await using member = await open();
    const { machine, fileSystem } = member;
    machine.apply(log.slice(0, 1));
    await machine.snapshot();
    const firstCut = fileSystem.changes;

    // An export puts off the removal of compacted versions.
    using _export = isExporting ? machine.exportState() : undefined;
    machine.apply(log.slice(1));
    await machine.snapshot();

    for (let cut = firstCut; cut <= fileSystem.changes; cut++) {
      await using after = await open(fileSystem.crash((count) => count - 1, cut));
      after.machine.apply(log);
      assertEquals(describe(after.state), inMemory(log), `cut ${cut}, export: ${isExporting}`);
    }
  }
});

Deno.test("an import that breaks off or is out of date changes nothing, and leaves no files", async () => {
  const log = randomLog(new Random(0));
  await using member = await open();
  member.machine.apply(log.slice(0, 100));
  async function* broken() {
    yield* chunksOf(log);
    throw new Error("cut off");
  }
  await assertRejects(() => member.machine.importState(broken()), Error, "cut off");
  await member.machine.importState(chunksOf(log.slice(0, 50)));
  assertEquals(describe(member.state), inMemory(log.slice(0, 100)));
  assertEquals(member.fileSystem.list("/data/member/state/2"), []);
});

Deno.test("values leave memory once written, and the database once compacted and no longer exported", async () => {
  const log = entriesOf(
    [..."123"].map((value) => ({ put: { key: bytes("a"), value: bytes(value) } })),
  );
  await using leader = await open();
  await using follower = await open();
  leader.machine.apply(log);
  await eventually(() =>
    leader.state.store.versionsFrom(0).every(({ value }) => value === undefined)
  );
  {
    using chunks = leader.machine.exportState();
    leader.machine.apply(entriesOf([{ compaction: { revision: 4n } }], 4));
    await leader.machine.snapshot();
    await follower.machine.importState(ReadableStream.from(chunks));
  }
  assertEquals(describe(follower.state), inMemory(log));
  await leader.machine.snapshot();
  await leader.machine.close();
  await using database = await Database.open("/data/member/state/1", {
    fileSystem: leader.fileSystem,
  });
  assertEquals([...database.keys({ prefix: Uint8Array.of(0) })].length, 1);
});

Deno.test("the state stays readable on a full disk and is written later; a failed sync stops it", async () => {
  const log = randomLog(new Random(1));
  await using member = await open();
  const { machine, fileSystem } = member;
  fileSystem.fail = ({ name }) => name === "append" ? "ENOSPC" : undefined;
  machine.apply(log);
  const saving = machine.snapshot();
  await eventually(() => machine.diskError);
  assertEquals(describe(member.state), inMemory(log));
  fileSystem.fail = undefined;
  const data = await saving;
  await using after = await open(fileSystem.crash(() => 0), data);
  assertEquals([describe(after.state), machine.diskError], [inMemory(log), undefined]);
  fileSystem.fail = ({ name }) => name.startsWith("sync") ? "EIO" : undefined;
  await assertRejects(() => machine.snapshot());
  assertThrows(() => machine.apply([]));
});

Deno.test("names and keys longer than a key of kv are stored", async () => {
  const name = "x".repeat(1_200_000);
  await using member = await open();
  member.machine.apply(entriesOf([{ authRoleAdd: { name } }, { put: { key: bytes(name) } }]));
  await member.machine.snapshot();
  await using after = await open(member.fileSystem.crash(() => 0));
  assert(after.state.auth.roles.has(name) && after.state.store.find(name));
});

ifAllowed.test("a member refuses to start without its log, or without the database that its snapshot needs", async () => {
  for (
    const [lost, reason] of [["wal", "log is missing"], ["state", "the log needs it"], [
      "state/1",
      "Corrupted state",
    ]]
  ) {
    using folder = temporaryFolder();
    const start = () => EtcdMember.start({ dataDir: folder.path, snapshotEntries: 1 });
    {
      await using member = await start();
      await eventually(async () => {
        await member.call("KV", "put", { key: bytes("a key of some length") });
        return [...Deno.readDirSync(`${folder.path}/member/snap`)].length > 1;
      });
    }
    // Only the owner may read secrets.
    if (Deno.build.os !== "windows") {
      assertEquals(Deno.statSync(`${folder.path}/member/state`).mode! & 0o77, 0);
    }
    Deno.removeSync(`${folder.path}/member/${lost}`, { recursive: true });
    for (const _ of ["once", "again"]) await assertRejects(start, RaftError, reason);
  }
});

// Written by commit 1de5cc8, which kept the state in memory; the files are gzipped.
for (const [kind, files] of Object.entries(OLD_FOLDERS)) {
  ifAllowed.test(`a data directory with a ${kind} and no database opens whole`, async () => {
    using folder = temporaryFolder();
    for (const [name, content] of Object.entries(files)) {
      Deno.mkdirSync(dirname(`${folder.path}/${name}`), { recursive: true });
      Deno.writeFileSync(`${folder.path}/${name}`, gunzipSync(Buffer.from(content, "base64")));
    }
    for (const [life, snapshotEntries] of [1000, 1, 1].entries()) {
      await withServer({ dataDir: folder.path, snapshotEntries }, async (anonymous, server) => {
        await assertRejects(() => anonymous.get("a"), Error, "user name is empty");
        await using client = await connect(server, { user: { name: "root", password: "r" } });
        const listing = await client.list({ prefix: "" }, { revision: 11n });
        assertEquals(listing.map((kv) => [kv.name, kv.text(), kv.modRevision]), [["a", "6", 8n], [
          "c",
          "8",
          10n,
        ]]);
        const { hash, compactRevision } = await client.call("Maintenance", "hashKV", {
          revision: 11n,
        });
        assertEquals([hash, compactRevision], [808556920, 5n]);
        assertEquals((await client.call("Lease", "leaseTimeToLive", { ID: 7n, keys: true })).keys, [
          bytes("a"),
        ]);
        assertEquals(await client.put("new", ""), BigInt(12 + life));
      });
    }
  });
}

Deno.test("a database is refused for a snapshot of a newer format, or one that is ahead of it", async () => {
  await using member = await open();
  member.machine.apply(entriesOf([{ put: { key: bytes("a") } }]));
  assertEquals(await member.machine.snapshot(), bytes("state 1 1"));
  const cases = {
    "state 2 1": "format 2 needs a newer version",
    "state 1 2": "it ends at entry 1, but the log needs it up to 2",
  };
  for (const [note, reason] of Object.entries(cases)) {
    const folder = new StateFolder("/data", member.fileSystem.crash(() => 0));
    await using machine = new DurableState(new EtcdState(api), api, { folder });
    const snapshot = { index: 1, term: 1, confState: EMPTY_CONF_STATE, data: bytes(note) };
    await assertRejects(() => machine.open({ snapshot, isNew: false }), RaftError, reason);
  }
});

Deno.test("DurableState.salvage() says whether the database, a snapshot or the log has everything", async () => {
  const log = entriesOf([..."ab"].map((key) => ({ put: { key: bytes(key) } })));
  const older = new EtcdState(api);
  older.apply(log);
  const snapshotAt = (index: number, data: Uint8Array) => ({
    index,
    term: 1,
    confState: EMPTY_CONF_STATE,
    data,
  });
  const [note, backup] = [snapshotAt(2, bytes("state 1 2")), await older.snapshot()];
  const cases = [
    [true, undefined, 0, "true 1"],
    [true, note, 0, "true 1"],
    [true, snapshotAt(1, backup), 0, "true 1"],
    [true, snapshotAt(2, backup), 0, "true 2"],
    [false, undefined, 0, "false 0"],
    [false, undefined, 1, "true 0"],
    [false, note, 1, "false 0"],
    [false, note, 2, "true 0"],
  ] as const;
  await using member = await open();
  member.machine.apply(log.slice(0, 1));
  await member.machine.snapshot();
  for (const [at, [hasDatabase, snapshot, replayableIndex, expected]] of cases.entries()) {
    const state = new EtcdState(api);
    const fileSystem = hasDatabase ? member.fileSystem.crash(() => 0) : new MemoryFileSystem();
    await using machine = new DurableState(state, api, {
      folder: new StateFolder("/data", fileSystem),
    });
    assertEquals(
      `${await machine.salvage(snapshot, replayableIndex)} ${state.store.keyCount}`,
      expected,
      `case ${at}`,
    );
  }
});

Deno.test("DurableState holds writes back while its queue is long, and exports in chunks", async () => {
  await using member = await open();
  const { machine, fileSystem } = member;
  const puts = (count: number, valueBytes: number) =>
    Array(count).fill({ put: { key: bytes("a"), value: new Uint8Array(valueBytes) } });
  machine.apply(entriesOf(puts(5, 100_000)));
  {
    using chunks = machine.exportState();
    assertEquals([...chunks].map(({ length }) => Math.floor(length / 100_000)), [3, 2]);
  }
  const short = machine.snapshot();
  assertEquals(machine.isBacklogged, false);
  await short;
  fileSystem.fail = ({ name }) => name === "append" ? "ENOSPC" : undefined;
  machine.apply(entriesOf(puts(1, 2 ** 23), 6));
  const long = machine.snapshot().catch(() => {});
  assertEquals(machine.isBacklogged, true);
  // Waiting would not help.
  await eventually(() => machine.diskError);
  assertEquals(machine.isBacklogged, false);
  await Promise.all([machine.close().catch(() => {}), long]);
});

Deno.test("what is deleted stays deleted after a restart, and close() writes what waits", async () => {
  const alarm = { memberID: 1n, alarm: 2 };
  const log = entriesOf([
    ...[..."ab"].flatMap((name) => [{ authUserAdd: { name } }, { authRoleAdd: { name } }]),
    ...[1n, 2n].map((ID) => ({ leaseGrant: { ID, TTL: 9n } })),
    { alarm: { action: 1, ...alarm } },
    { authUserDelete: { name: "a" } },
    { authRoleDelete: { role: "b" } },
    { leaseRevoke: { ID: 1n } },
    { alarm: { action: 2, ...alarm } },
  ]);
  const { machine, fileSystem } = await open();
  machine.apply(log.slice(0, 7));
  await machine.snapshot();
  machine.apply(log);
  await machine.close();
  await using after = await open(fileSystem);
  const { auth: { users, roles }, leases, alarms, index } = after.state;
  assertEquals([users, roles, leases].map((map) => [...map.keys()]), [["b"], ["a"], [2n]]);
  assertEquals([alarms, index], [[], 11]);
});

Deno.test("each version is written once, and one of an unfinished batch is not loaded", async () => {
  await using member = await open();
  const { machine, state, fileSystem } = member;
  const log = entriesOf([..."abc"].map((key) => ({ put: { key: bytes(key), value: bytes(key) } })));
  machine.apply(log.slice(0, 2));
  await machine.snapshot();
  const encoded: string[] = [];
  const read = state.store.read.bind(state.store);
  state.store.read = (version) => encoded.push(version.key) ? read(version) : undefined!;
  machine.apply(log);
  await machine.snapshot();
  assertEquals(encoded, ["c"]);
  const copy = fileSystem.crash(() => 0);
  {
    await using database = await Database.open("/data/member/state/1", { fileSystem: copy });
    await database.put(databaseKey("meta", bytes("revision")), encodeNumber(3));
  }
  await using after = await open(copy);
  assertEquals([after.state.store.revision, after.state.store.keyCount], [3, 2]);
});

Deno.test("a state folder is refused with a damaged CURRENT, or without its log", async () => {
  await using member = await open();
  member.machine.apply(entriesOf([{ put: { key: bytes("a") } }]));
  await member.machine.snapshot();
  const folder = new StateFolder("/data", member.fileSystem.crash(() => 0));
  await using machine = new DurableState(new EtcdState(api), api, { folder });
  await assertRejects(
    () => machine.open({ snapshot: undefined, isNew: true }),
    RaftError,
    "its log is missing",
  );
  assertEquals([folder.current(), await folder.next()], [1, 2]);
  await folder.prepare(-1);
  folder.commit();
  assertThrows(() => folder.current(), RaftError, "CURRENT is damaged");
});

Deno.test("a StateDatabase fails for good on a lost value, or on an error that is not a full disk", async () => {
  const start = async () =>
    new StateDatabase(await Database.open("/db", { fileSystem: new MemoryFileSystem() }), api);
  const [lost, broken] = [await start(), await start()];
  assertThrows(
    () => lost.read({ main: 5, sub: 0, version: 1 } as never),
    RaftError,
    "revision 5 in /db: it is missing",
  );
  let attempts = 0;
  await broken.enqueue({ operations: () => ++attempts === 1 ? [{ type: "dance" } as never] : [] });
  assertEquals([lost.failure instanceof RaftError, broken.failure instanceof Error, attempts], [
    true,
    true,
    1,
  ]);
  await Promise.all([lost.close(), broken.close()]);
});

ifAllowed.test("DurableState.salvage() repairs a damaged database, and does not call it whole", async () => {
  using dataDir = temporaryFolder();
  const machineOf = (state: EtcdState) =>
    new DurableState(state, api, { folder: new StateFolder(dataDir.path) });
  {
    await using machine = machineOf(new EtcdState(api));
    await machine.open({ snapshot: undefined, isNew: true });
    machine.apply(entriesOf([{ put: { key: bytes("a") } }]));
  }
  Deno.removeSync(`${dataDir.path}/member/state/1/CURRENT`);
  const state = new EtcdState(api);
  await using machine = machineOf(state);
  assertEquals([await machine.salvage(undefined, 0), state.store.keyCount], [false, 1]);
});
