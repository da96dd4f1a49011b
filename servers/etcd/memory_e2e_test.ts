import { assert, assertEquals, assertLess } from "@std/assert";
import { randomFillSync } from "node:crypto";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { ProcessCluster } from "../../raft/testdata/process_cluster.ts";
import { pause, RAFT_COMMAND, spawn } from "../../raft/testdata/processes.ts";
import { EtcdClient } from "./client.ts";

/** More than the limit, so a member that holds its data in memory fails. */
const DATA_BYTES = 500e6;
const MAX_RESIDENT_BYTES = 400e6;
const etcdctl = findProgram("etcdctl");
const obstacle = !IS_SOAK
  ? "only `deno task soak` runs it"
  : etcdctl === undefined || Deno.build.os !== "linux"
  ? "it needs etcdctl and Linux"
  : undefined;

/** The most that a process has had in memory; 0 once it has ended. */
async function peakBytes({ pid }: Deno.ChildProcess): Promise<number> {
  const status = await Deno.readTextFile(`/proc/${pid}/status`).catch(() => "");
  return 1024 * Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1] ?? 0);
}

/** Runs a command to its successful end, and returns its peak. */
async function run(...command: string[]): Promise<number> {
  const process = spawn(command);
  let peak = 0;
  for (let now; (now = await peakBytes(process)) > 0; await pause(20)) peak = now;
  assert((await process.status).success, command.join(" "));
  return peak;
}

for (const valueBytes of [10_000, 1_000_000]) {
  const name = `a member with 500 MB in values of ${valueBytes} bytes stays under 400 MB`;
  ifAllowed.test(
    obstacle ? `${name} (ignored: ${obstacle})` : name,
    { ignore: !!obstacle },
    async () => {
      await using cluster = new ProcessCluster();
      const peaks: Record<string, number> = {};
      const record = async (phase: string, ...members: number[]) => {
        for (const i of members) peaks[`${phase}, m${i}`] = await peakBytes(cluster.processes[i]!);
        console.log(phase, members.map((i) => `${Math.round(peaks[`${phase}, m${i}`]! / 1e6)} MB`));
      };
      const count = DATA_BYTES / valueBytes;
      const hashOf = (i: number) =>
        eventually(async () => {
          await using client = await EtcdClient.connect(cluster.urls[i]!, { timeoutMs: 1_200_000 });
          const { header, hash } = await client.call("Maintenance", "hashKV", {});
          return header.revision > count && { hash };
        });

      await cluster.start(0, 1);
      {
        await using client = await EtcdClient.connect(cluster.urls.slice(0, 2));
        const value = randomFillSync(new Uint8Array(valueBytes));
        let next = 0;
        await Promise.all(Array.from({ length: valueBytes > 1e5 ? 4 : 64 }, async () => {
          for (let i: number; (i = next++) < count;) {
            await eventually(() => client.put(`k${i}`, value));
          }
        }));
      }
      await record("writes", 0, 1);

      // The log no longer reaches back to the start, so the third member is sent a snapshot.
      await cluster.start(2);
      const hash = await hashOf(0);
      assertEquals(await hashOf(2), hash);
      await record("snapshot", 0, 1, 2);

      const backup = `${cluster.folder.path}/backup.db`;
      await run(etcdctl!, "--endpoints", cluster.urls[0]!, "snapshot", "save", backup);
      await record("backup", 0);

      await cluster.kill(1);
      await cluster.start(1);
      await record("restart", 1);

      for (const i of [0, 1, 2]) {
        await cluster.kill(i);
        await Deno.remove(`${cluster.folder.path}/${i}`, { recursive: true });
      }
      const restored = ["--id", "1", "--data", `${cluster.folder.path}/restored`];
      peaks["raft restore"] = await run(...RAFT_COMMAND, "restore", backup, ...restored);
      console.log("raft restore", `${Math.round(peaks["raft restore"] / 1e6)} MB`);
      for (const i of [0, 1]) {
        await run(etcdctl!, "snapshot", "restore", backup, ...cluster.flagsOf(i));
      }
      await cluster.start(0, 1);
      assertEquals(await hashOf(0), hash);
      await record("start after etcdctl's restore", 0, 1);

      for (const [phase, bytes] of Object.entries(peaks)) {
        assert(bytes > 0, `${phase}: the process has ended`);
        assertLess(bytes, MAX_RESIDENT_BYTES, `${phase}: ${bytes} bytes`);
      }
    },
  );
}
