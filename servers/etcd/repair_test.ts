import { assertEquals, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { main } from "./raft_cli.ts";
import { RaftError } from "../../raft/internal.ts";
import { encode } from "../../raft/testdata/group.ts";
import { EtcdMember, LocalCluster, repairEtcd } from "./mod.ts";

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), countOnly: true };

async function write(member: EtcdMember): Promise<void> {
  for (let index = 0; index < 20; index++) {
    await member.call("KV", "put", { key: encode(`${index}`) });
  }
}

function removeLog(dataDir: string): void {
  const folder = `${dataDir}/member/wal`;
  for (const name of fs.readdirSync(folder)) {
    if (name.endsWith(".wal")) fs.rmSync(`${folder}/${name}`);
  }
}

ifAllowed.test("`raft repair` gives a LocalCluster all its keys back after one node has lost its log", async () => {
  using folder = temporaryFolder();
  const options = { dataDir: folder.path, snapshotEntries: 8 };
  {
    await using cluster = await LocalCluster.start(options);
    await write(cluster.serving!);
    await assertRejects(() => repairEtcd(folder.path), RaftError, "lock");
  }
  removeLog(`${folder.path}/node-2`);
  const { message } = await assertRejects(() => LocalCluster.start(options), RaftError, ".wal");
  const path = /raft repair (.+?)"/.exec(message)![1]!;
  assertEquals(await main(["repair", path], { output() {}, error: console.error }), 0);
  await using cluster = await LocalCluster.start(options);
  for (const { member } of cluster.nodes) {
    assertEquals((await member!.call("KV", "range", ALL)).count, 20n);
  }
});

ifAllowed.test("`raft repair` keeps what either the log or the database has", async () => {
  const removeDatabase = (path: string) => fs.rmSync(`${path}/member/state/1/CURRENT`);
  const removeState = (path: string) => fs.rmSync(`${path}/member/state`, { recursive: true });
  for (const damage of [removeLog, removeDatabase, removeState]) {
    using folder = temporaryFolder();
    const options = { dataDir: folder.path, id: 7n, clusterId: 9n, snapshotEntries: 8 };
    {
      await using member = await EtcdMember.start(options);
      // The log needs the database only once it has a snapshot, and a second one begins after that.
      await eventually(async () => {
        await write(member);
        return fs.readdirSync(`${folder.path}/member/snap`).length > 1;
      });
    }
    damage(folder.path);
    await assertRejects(() => EtcdMember.start(options), RaftError, "raft repair");
    assertEquals(await main(["repair", folder.path], { output() {}, error: console.error }), 0);
    await using member = await EtcdMember.start(options);
    assertEquals((await member.call("KV", "range", ALL)).count, 20n);
  }
});

ifAllowed.test("`repairEtcd()` keeps what is left if the log and the database that `CURRENT` names are gone", async () => {
  const misname = (state: string) => fs.writeFileSync(`${state}/CURRENT`, "3\n");
  const empty = (state: string) => {
    for (const name of fs.readdirSync(`${state}/1`)) fs.rmSync(`${state}/1/${name}`);
  };
  for (const [damage, count] of [[misname, 1n], [empty, 0n]] as const) {
    using folder = temporaryFolder();
    const options = { dataDir: folder.path };
    {
      await using member = await EtcdMember.start(options);
      await member.call("KV", "put", { key: encode("a") });
    }
    removeLog(folder.path);
    damage(`${folder.path}/member/state`);

    await repairEtcd(folder.path);
    await using member = await EtcdMember.start(options);
    assertEquals((await member.call("KV", "range", ALL)).count ?? 0n, count);
  }
});
