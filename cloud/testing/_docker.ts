/** Docker's stand-in for a test run. */
import type { DockerDaemon } from "../docker/docker_daemon.ts";
import type { RunSettings } from "../parallel/preload/run_folder.ts";
import { override } from "./projects.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

/** A URL, so that a run without it loads none of it. */
const DOCKER_DAEMON = new URL("../docker/docker_daemon.ts", import.meta.url);

export const CRASH_MESSAGE = "The stand-in for Docker has ended unexpectedly";

interface State {
  users: number;
  /** Resolves to the function that ends the daemon. */
  started?: Promise<() => Promise<void>> | undefined;
}

/** A runner may load this module once for each project. */
const STATE: unique symbol = Symbol.for("groundwork.testing.docker") as never;
const state: State = (globalThis as { [STATE]?: State })[STATE] ??= { users: 0 };

/** Starts a daemon. */
export async function startDocker(parallel?: RunSettings): Promise<DockerDaemon> {
  return await (await import(DOCKER_DAEMON.href)).DockerDaemon.start(parallel);
}

async function startForProcess(parallel?: RunSettings): Promise<() => Promise<void>> {
  const daemon = await startDocker(parallel);
  // Nobody handles this, so that the runner fails before a test reaches a real Docker.
  daemon.crashed.then(() => Promise.reject(new Error(CRASH_MESSAGE)));
  const restore = override(process.env, daemon.env);
  return () => {
    restore();
    return daemon.close();
  };
}

/** Points this process's environment at a daemon, which all set-ups share. Returns the function that lets go of it. */
export async function useDocker(parallel?: RunSettings): Promise<() => Promise<void>> {
  const stop = await (state.started ??= startForProcess(parallel)).catch((error) => {
    state.started = undefined;
    throw error;
  });
  state.users++;

  let isReleased = false;
  return async () => {
    if (isReleased) return;
    isReleased = true;
    if (--state.users > 0) return;
    state.started = undefined;
    await stop();
  };
}
