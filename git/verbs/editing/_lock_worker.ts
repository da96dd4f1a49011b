/** Removes lock files at a signal, and then raises it again to let it take its course. */
import { sleep } from "../../../_internal/time.ts";
import { type GuardRequest, PHASES } from "./lock_guard.ts";

const thread = self as unknown as Pick<Worker, "onmessage">;

/** The time that a signal gets to arrive if it was sent just before the editor ended. */
const GRACE_MS = 20;
/** A process that outlives its signal by so long has a listener of its own. */
const SURVIVAL_MS = 1_000;

thread.onmessage = async ({ data: { state, paths } }: MessageEvent<GuardRequest>) => {
  const enter = (phase: number) => {
    Atomics.store(state, 0, phase);
    Atomics.notify(state, 0);
  };
  const { promise, resolve } = Promise.withResolvers<Deno.Signal | undefined>();
  const listeners = (["SIGHUP", "SIGTERM"] as const).map((name) =>
    [name, () => resolve(name)] as const
  );
  thread.onmessage = () => sleep(GRACE_MS).then(() => resolve(undefined));

  for (const [name, listener] of listeners) Deno.addSignalListener(name, listener);
  enter(PHASES.watching);
  const signal = await promise;
  if (signal !== undefined) await Promise.allSettled(paths.map((path) => Deno.remove(path)));
  for (const [name, listener] of listeners) Deno.removeSignalListener(name, listener);
  if (signal === undefined) return enter(PHASES.released);

  Deno.kill(Deno.pid, signal);
  await sleep(SURVIVAL_MS);
  enter(PHASES.signalled);
};
