/**
 * A running stack keeps the code that it was started with, also after the package is upgraded. Commands work only
 * with a stack of their own build. The exception is `stop`, which ends a stack of any build.
 */
import { commandLine } from "../../_internal/cli/command_name.ts";
import { BUILD, VERSION } from "../../_internal/version.ts";
import { findRunning, type RunningInfo } from "./running.ts";
import { shellWord } from "./shell_word.ts";

/** The version and the build of this process, as a stack publishes them. */
export const OWN_BUILD = `${VERSION}+${BUILD}`;

export function isOtherBuild({ build }: RunningInfo): boolean {
  return build !== OWN_BUILD;
}

/** @throws {Error} If another build runs the stack on a folder. */
export function refuseOtherBuild(dataDir: string, running = findRunning(dataDir)): void {
  if (typeof running !== "object" || !isOtherBuild(running)) return;

  const stop = commandLine(`stop --data ${shellWord(dataDir)}`);
  throw new Error(
    `Another build of groundwork runs these services (${running.build ?? "unknown"}; this is ` +
      `${OWN_BUILD}). Stop them first with "${stop}", which keeps their data`,
  );
}

/**
 * Like {@linkcode findRunning}, for a command that is going to use the stack.
 *
 * @throws {Error} If another build runs it.
 */
export function findOwnRunning(dataDir: string): RunningInfo | "starting" | undefined {
  const running = findRunning(dataDir);
  if (running !== undefined) refuseOtherBuild(dataDir, running);
  return running;
}
