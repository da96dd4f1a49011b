import { assertEquals, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { storeContract } from "../../_internal/testing/store_contract.ts";
import { MemoryNetwork, RaftError, RaftNode, type RaftNodeOptions, repairLog } from "../mod.ts";
import { encode, Group, Journal } from "../testdata/group.ts";
import { tearLog } from "../testdata/tear_log.ts";

function startAlone(options: Partial<RaftNodeOptions<number>>): Promise<RaftNode<number>> {
  const transport = new MemoryNetwork().transport(1n);
  const stateMachine = new Journal();
  return RaftNode.start({
    id: 1n,
    members: new Map([[1n, ""]]),
    transport,
    stateMachine,
    ...options,
  });
}

storeContract({
  name: "RaftNode",
  fixtures: { folder: new URL("../testdata/folders/node/", import.meta.url), format: 2 },
  // A node keeps a proposal until its disk takes it.
  fullDiskKind: "timeout",
  async open(dataDir, log) {
    const stateMachine = new Journal();
    const node = await startAlone({
      dataDir,
      log,
      stateMachine,
      clusterId: 9n,
      snapshotEntries: 5,
    });
    await node.readIndex();
    return {
      put: (key, value) =>
        node.propose(encode(`${key}=${value}`), { timeoutMs: node.diskError ? 300 : 2_000 }),
      get: (key) =>
        node.readIndex().then(() =>
          stateMachine.lines.find((line) => line.startsWith(`${key}=`))?.slice(key.length + 1)
        ),
      position: () => node.status().commit,
      isHealthy: () => node.readIndex().then(() => true, () => false),
      [Symbol.asyncDispose]: () => node.close(),
    };
  },
  advice: /raft repair/,
  repair: (folder) => repairLog(folder),
  tear: tearLog,
  notApplicable: {
    "bounded reads": "the state machine serves the reads",
    "many small values": "the state machine holds the data, as etcd's does, which has this case",
  },
});

ifAllowed.test("a member that is alone does not start afresh when its whole log is gone", async () => {
  using folder = temporaryFolder();
  await (await startAlone({ dataDir: folder.path })).close();
  fs.rmSync(`${folder.path}/member/wal`, { recursive: true });
  for (const _attempt of [1, 2]) {
    await assertRejects(() => startAlone({ dataDir: folder.path }), RaftError, "member/wal");
  }
});

ifAllowed.test("one member of several with a shortened log neither starts nor can be repaired", async () => {
  using folder = temporaryFolder();
  await using group = new Group(3);
  const start = (id: bigint) => group.start(id, { dataDir: `${folder.path}/${id}` });
  const [one] = [await start(1n), await start(2n), await start(3n)];
  await one.propose(encode("paid"), { timeoutMs: 60_000 });
  await one.close();
  const { path } = tearLog(`${folder.path}/1`);
  fs.truncateSync(path, fs.statSync(path).size - 100);
  await assertRejects(() => start(1n), RaftError, path);
  await assertRejects(() => repairLog(`${folder.path}/1`), RaftError, "3 members");
});

Deno.test("a member outlives callbacks that reject, and tells no other member why", async () => {
  const fail = () => Promise.reject(new Error("hunter2"));
  await using group = await Group.start(2, { onRequest: fail, onStatus: fail, log: fail });
  const leader = await group.leader();
  const to = 3n - leader.id;
  const error = await assertRejects(() => leader.ask(encode("?"), { to }), RaftError);
  assertEquals(error.message.includes("hunter2"), false);
  await leader.propose(encode("still there"), { timeoutMs: 60_000 });
});
