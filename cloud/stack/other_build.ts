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

export function warnOfOtherBuild(running: RunningInfo): void {
  if (!isOtherBuild(running)) return;
  const remedy = running.compose === undefined
    ? `Run "${commandLine("stop")}", and start them again`
    : `"${commandLine("up --detach")}" starts them anew`;
  const advice = isLaterVersion(running) ? "Upgrade this installation" : remedy;
  console.error(`Warning: ${describeOtherBuild(running)}. ${advice}.`);
}
