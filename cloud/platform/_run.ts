import { Follower } from "./_follower.ts";
import { unique } from "./_leader.ts";
import type { Parts } from "./_parts.ts";
import type { ProgressOptions } from "./api.ts";
import type { ReplicaLine } from "./contract.ts";
import { appOf, currentRelease } from "./control/admission.ts";
import { newReplica } from "./control/pass.ts";
import { drop, put, type Replica, type State } from "./control/state.ts";
import { PlatformError } from "./platform_error.ts";

const ALL_LINES = 100_000;

/** Runs a job, and returns its exit code. A caller that leaves stops it. */
export async function run(
  parts: Parts,
  app: string,
  command: readonly string[],
  options: ProgressOptions,
): Promise<number> {
  const { store, host } = parts, follower = new Follower(parts, [], options), suffix = unique();
  let job!: Replica;
  await store.update((state) => {
    job = newReplica(currentRelease(state, app), 0, suffix, { kind: "run", command: [...command] });
    if (job.volumes.length > 0 && appOf(state, app).wanted > 0) {
      const message =
        `Cannot run a command with the volumes of ${app} while it runs: scale it to 0, or deploy with --before`;
      throw new PlatformError("in_use", message);
    }
    return state.replicas.has(job.id) ? [] : [{ changes: [put("replicas", job.id, job)] }];
  });
  const { id } = job, ended = new AbortController();
  const query = { app, id, tail: ALL_LINES };
  let printed = 0;
  const print = async (lines: AsyncIterable<ReplicaLine>, skip: number) => {
    for await (const { text } of lines) {
      if (skip-- > 0) continue;
      follower.print(text);
      printed++;
    }
  };
  const following = print(host.logs({ ...query, follow: true }, ended.signal, () => {}), 0).catch(
    () => {},
  );
  try {
    const { exitCode, reason } = await follower.until((state) => outcomeOf(state, id));
    ended.abort();
    await following;
    // All lines are stored by now, also those that were still on their way.
    if (printed < ALL_LINES) {
      await print(
        host.logs(
          { ...query, follow: false },
          options.signal ?? new AbortController().signal,
          follower.print,
        ),
        printed,
      );
    }
    if (exitCode === undefined) {
      throw new PlatformError("failed", `The command has no exit code: ${reason}`);
    }
    return exitCode;
  } finally {
    ended.abort();
    await store.update((state) => {
      const job = state.replicas.get(id);
      if (!job || job.phase === "stopping") return [];
      return [{
        changes: [
          job.node ? put("replicas", id, { ...job, phase: "stopping" }) : drop("replicas", id),
        ],
      }];
    }).catch(() => {});
  }
}

function outcomeOf(state: State, id: string): { exitCode?: number; reason?: string } | undefined {
  const job = state.replicas.get(id), status = state.status.get(id);
  if (job?.waitsFor) throw new PlatformError("failed", `Cannot run the command: ${job.waitsFor}`);
  if (!job || job.phase === "stopping") {
    return { reason: "it was stopped, since its node is lost or its application removed" };
  }
  return status?.state === "exited" ? status : undefined;
}
