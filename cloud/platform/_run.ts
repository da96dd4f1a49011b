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
/** How a node says that it has not stored some output, and that it has not sent some. */
const DROPPED = /^groundwork: .*output (?:was|were) dropped/;
const LEFT_OUT = /were left out|Only the last/;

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
  // Asking for more than there can be makes the logs say when they leave lines out.
  const query = { app, id, tail: ALL_LINES + 1 };
  /** The time of the last line that was printed, and how many have had that time. */
  let sinceMs = 0, printed = 0, isCut = false;
  const print = ({ timeMs, text }: ReplicaLine) => {
    [sinceMs, printed] = [timeMs, timeMs === sinceMs ? printed + 1 : 1];
    isCut ||= DROPPED.test(text);
    follower.print(text);
  };
  const following = (async () => {
    const warn = (text: string) => void (isCut ||= LEFT_OUT.test(text));
    for await (const line of host.logs({ ...query, follow: true }, ended.signal, warn)) print(line);
  })().catch(() => {});
  try {
    const { exitCode, reason } = await follower.until((state) => outcomeOf(state, id));
    ended.abort();
    await following;
    // All lines are stored by now, also those that were still on their way.
    const signal = options.signal ?? new AbortController().signal;
    const rest = await Array.fromAsync(
      host.logs({ ...query, sinceMs, follow: false }, signal, (text) => {
        isCut ||= LEFT_OUT.test(text);
        follower.print(text);
      }),
    );
    isCut ||= rest.length >= ALL_LINES;
    rest.slice(printed).forEach(print);
    if (isCut && exitCode === 0) {
      throw new PlatformError(
        "too_large",
        "The command exited with 0, but its output exceeds the limits of logs and is incomplete: write it to a file",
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
