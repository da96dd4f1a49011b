/**
 * A cluster of an earlier release is upgraded one member at a time while a client writes.
 * The variables in `UPGRADES` name checkouts of such releases.
 */
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { RAFT_COMMAND, raftCommandIn, spawn } from "../testdata/processes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const UPGRADES = [
  ["GROUNDWORK_V0_5_0", 20],
  ["GROUNDWORK_V0_4_0", 20],
  ["GROUNDWORK_V0_1_0", 20],
  ["GROUNDWORK_V0_1_0", 100_000],
  ["GROUNDWORK_V0_1_0_BUILD_1", 20],
  ["GROUNDWORK_V0_1_0_BUILD_1", 100_000],
] as const;

/** So many that a member which misses them needs a snapshot, with a count of 20. */
const MANY_WRITES = 60;
const FEW_WRITES = IS_SOAK ? 60 : 5;

for (const [index, [variable, snapshotCount]] of UPGRADES.entries()) {
  const checkout = setting(variable);
  const name =
    `an upgrade from ${variable} keeps every write, with --snapshot-count ${snapshotCount}`;

  ifAllowed.test(
    index === 0 ? name : `${name} (soak)`,
    { ignore: checkout === undefined },
    async () => {
      using folder = temporaryFolder();
      const endpoints = [0, 1, 2].map(() => `127.0.0.1:${freePort()}`);
      const previous = raftCommandIn(checkout!);
      const start = (i: number, command: readonly string[]) =>
        spawn([
          ...command,
          ...["node", "--id", `${i + 1}`, "--cluster", endpoints.join()],
          ...["--data-dir", `${folder.path}/${i}`, "--snapshot-count", `${snapshotCount}`],
        ]);
      const members = [0, 1, 2].map((i) => start(i, previous));
      const stop = async (i: number) => {
        members[i]!.kill("SIGKILL");
        await members[i]!.status;
      };
      const countAt = (i: number) =>
        eventually(async () => {
          await using member = await EtcdClient.connect(endpoints[i]!);
          return (await member.list({ prefix: "key" })).length;
        });
      try {
        await using client = await eventually(() => EtcdClient.connect(endpoints));
        let written = 0;
        const write = async (count: number) => {
          for (const end = written + count; written < end; written++) {
            await eventually(() => client.put(`key${written}`, "value"));
          }
        };
        await write(MANY_WRITES);
        await countAt(2);
        // The first member is also rolled back once.
        const steps = [[0, RAFT_COMMAND], [0, previous], [0, RAFT_COMMAND], [1, RAFT_COMMAND], [
          2,
          RAFT_COMMAND,
        ]] as const;
        for (const [i, command] of steps) {
          await Promise.all([write(MANY_WRITES), stop(i)]);
          members[i] = start(i, command);
          await write(FEW_WRITES);
          assertEquals(await countAt(i), written);
        }
        assertEquals(await Promise.all([0, 1, 2].map(countAt)), [written, written, written]);
        await write(FEW_WRITES);
        await stop(1);
        Deno.removeSync(`${folder.path}/1`, { recursive: true });
        members[1] = start(1, RAFT_COMMAND);
        assertEquals((await members[1].status).code, 1);
      } finally {
        await Promise.allSettled([0, 1, 2].map(stop));
      }
    },
  );
}
