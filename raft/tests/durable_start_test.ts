// @ts-nocheck: tests need no type annotations
/** A durable state machine tells its index, and the log goes on beyond it. */
import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { MemoryNetwork, RaftError, RaftNode, recoverCluster, repairLog } from "../mod.ts";
import { decode, encode } from "../testdata/group.ts";
import { learner, PATIENT } from "./_test_machines.ts";

/** A counter whose storage is an object, and is written after each entry. */
function counterOn(stored) {
  return {
    open: () => Promise.resolve(stored.index),
    apply: (entries) =>
      entries.map(({ index }) => {
        if (index > stored.index) Object.assign(stored, { index, total: stored.total + 1 });
        return stored.total;
      }),
    changeMembership(_change, { index, confState }) {
      if (index > stored.index) Object.assign(stored, { index, voters: confState.voters.length });
    },
    snapshot: () => Promise.resolve(encode("note")),
    exportState: () => Object.assign([encode(JSON.stringify(stored))], { [Symbol.dispose]() {} }),
    async importState(chunks) {
      for await (const chunk of chunks) Object.assign(stored, JSON.parse(decode(chunk)));
      return encode("note");
    },
    close: () => Promise.resolve(),
  };
}

const empty = () => ({ index: 0, total: 0 });

/** Returns a function that starts the members of one network. */
function starterOf(folder, ids) {
  const network = new MemoryNetwork();
  return (id, stored, options) =>
    RaftNode.start({
      id,
      members: new Map(ids.map((id) => [id, ""])),
      dataDir: `${folder.path}/${id}`,
      transport: network.transport(id),
      stateMachine: counterOn(stored),
      log() {},
      ...options,
    });
}

/** Makes writes on a new cluster, stops it, and returns the storage of member 1. */
async function writeAndStop(folder, ids, count) {
  const start = starterOf(folder, ids);
  const stored = empty();
  await using nodes = new AsyncDisposableStack();
  const first = nodes.use(await start(1n, stored));
  for (const id of ids.slice(1)) nodes.use(await start(id, empty()));
  // An election in between would leave the outcome of a write unknown.
  while (stored.total < count) {
    await first.propose(encode(`write ${stored.total + 1};`), PATIENT).catch(() => {});
    await first.readIndex(PATIENT);
  }
  return stored;
}

function editLog(dataDir, edit) {
  const [name] = fs.readdirSync(`${dataDir}/member/wal`).filter((name) => name.endsWith(".wal"));
  const bytes = fs.readFileSync(`${dataDir}/member/wal/${name}`);
  edit(bytes);
  fs.writeFileSync(`${dataDir}/member/wal/${name}`, bytes);
}

const flipWrite = (number) => (dataDir) =>
  editLog(dataDir, (bytes) => bytes[bytes.indexOf(Buffer.from(`write ${number};`))] ^= 1);

const CASES = {
  "`recoverCluster()` of a log that is damaged in the middle": [3, flipWrite(50), recoverCluster],
  "`recoverCluster()` of a log without its last write": [3, flipWrite(100), recoverCluster],
  "`recoverCluster()` of a sound log": [3, () => {}, recoverCluster],
  "`repairLog()`": [1, flipWrite(50), repairLog],
  "`repairLog()` of a log that is gone": [
    1,
    (dataDir) => fs.rmSync(`${dataDir}/member/wal`, { recursive: true }),
    repairLog,
  ],
  "a recovery that has left no mark": [3, flipWrite(50), async (dataDir) => {
    await recoverCluster(dataDir);
    fs.rmSync(`${dataDir}/member/rewritten`);
  }],
};

for (const [name, [count, damage, mend]] of Object.entries(CASES)) {
  ifAllowed.test(`after ${name}, a durable machine applies new writes, and a new member agrees`, async () => {
    using folder = temporaryFolder();
    const stored = await writeAndStop(folder, [1n, 2n, 3n].slice(0, count), 100);
    damage(`${folder.path}/1`);
    await mend(`${folder.path}/1`);

    const start = starterOf(folder, [1n]);
    await (await start(1n, stored)).close();
    await using node = await start(1n, stored);
    for (let write = 0; write < 10; write++) await node.propose(encode("new"), PATIENT);
    assertEquals([stored.total, stored.voters], [110, 1]);

    const copy = empty();
    await using _added = await start(4n, copy, { join: true });
    await node.changeMembership([learner(4n)], PATIENT);
    await node.waitForCatchUp(4n, PATIENT);
    assertEquals(copy.total, 110);
  });
}

ifAllowed.test("a member stops rather than skip entries for the state of another log", async () => {
  using folder = temporaryFolder();
  const stored = await writeAndStop(folder, [1n, 2n], 1);

  const start = starterOf(folder, [1n, 2n]);
  await using node = await start(1n, { ...stored, index: 500 });
  await using _other = await start(2n, empty());
  await assertRejects(() => node.finished, RaftError, "entry 500 of another log");
});

ifAllowed.test("a durable machine is refused if its log is new, or if it does not tell its index", async () => {
  using folder = temporaryFolder();
  const start = starterOf(folder, [1n]);
  await assertRejects(() => start(1n, { index: 7 }), RaftError, "is new");
  await assertRejects(() => start(1n, {}), RaftError, "must resolve to the index");
});
