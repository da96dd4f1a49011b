/** A running stack keeps the code that it was started with, also after the package is upgraded. */
import { commandLine } from "../../_internal/cli/command_name.ts";
import { BUILD, VERSION } from "../../_internal/version.ts";
import type { RunningInfo } from "./running.ts";

/** The version and the build of this process, as a stack publishes them. */
export const OWN_BUILD = `${VERSION}+${BUILD}`;
/** The stacks of this version publish no build. */
const FIRST_VERSION = "0.1.0";

export function isOtherBuild({ build }: RunningInfo): boolean {
  return build !== OWN_BUILD;
}

/** Whether a later version than ours runs a stack. */
export function isLaterVersion({ build = FIRST_VERSION }: RunningInfo): boolean {
  return build.split("+")[0]!.localeCompare(VERSION, "en", { numeric: true }) > 0;
}

export function describeOtherBuild({ build = FIRST_VERSION }: RunningInfo): string {
  return `groundwork ${build} runs these services, and this is ${OWN_BUILD}`;
}

function adviseRestart({ compose }: RunningInfo): string {
  return compose === undefined
    ? `Run "${commandLine("stop")}", and start them again`
    : `"${commandLine("up --detach")}" starts them anew`;
}

/** @throws {Error} If an earlier build runs a stack. That would remove data by its own rules, or without a bin. */
export function refuseEarlierBuild(running: RunningInfo): void {
  if (!isOtherBuild(running) || isLaterVersion(running)) return;
  throw new Error(`Nothing has changed: ${describeOtherBuild(running)}. ${adviseRestart(running)}`);
}

export function warnOfOtherBuild(running: RunningInfo): void {
  if (!isOtherBuild(running)) return;
  const advice = isLaterVersion(running) ? "Upgrade this installation" : adviseRestart(running);
  console.error(`Warning: ${describeOtherBuild(running)}. ${advice}.`);
}
