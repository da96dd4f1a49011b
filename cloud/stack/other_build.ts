/** A running stack keeps the code that it was started with, also after the package is upgraded. */
import { commandLine } from "../../_internal/cli/command_name.ts";
import { BUILD, VERSION } from "../../_internal/version.ts";
import type { RunningInfo } from "./running.ts";

/** The version and the build of this process, as a stack publishes them. */
export const OWN_BUILD = `${VERSION}+${BUILD}`;
/**
 * The rules by which this process removes data, as a stack publishes them. Two clones can have the same version and
 * build, so this number is raised whenever a host of the earlier rules would break a promise of a command.
 */
export const BIN_RULES = 2;
/** The rules of the stacks that publish none. They put displaced data into the bin, and empty that to make room. */
const FIRST_BIN_RULES = 1;
/** The stacks of this version publish no build. */
const FIRST_VERSION = "0.1.0";

export function isOtherBuild({ build, binRules }: RunningInfo): boolean {
  return build !== OWN_BUILD || binRules !== BIN_RULES;
}

/** Whether a later version than ours runs a stack, or our version with later rules. */
export function isLaterVersion(running: RunningInfo): boolean {
  const { build = FIRST_VERSION, binRules = FIRST_BIN_RULES } = running;
  const order = build.split("+")[0]!.localeCompare(VERSION, "en", { numeric: true });
  return order > 0 || order === 0 && binRules > BIN_RULES;
}

export function describeOtherBuild(running: RunningInfo): string {
  const { build = FIRST_VERSION } = running;
  if (build === OWN_BUILD) {
    const which = isLaterVersion(running) ? "a later" : "an earlier";
    return `${which} build of groundwork ${VERSION} runs these services`;
  }
  return `groundwork ${build} runs these services, and this is ${OWN_BUILD}`;
}

function adviseRestart({ compose }: RunningInfo): string {
  return compose === undefined
    ? `Run "${commandLine("stop")}", and start them again`
    : `"${commandLine("up --detach")}" starts them anew`;
}

/** @throws {Error} If a stack would remove data by earlier rules, or without a bin. */
export function refuseEarlierBuild(running: RunningInfo | "starting" | undefined): void {
  if (typeof running !== "object" || (running.binRules ?? FIRST_BIN_RULES) >= BIN_RULES) return;
  throw new Error(`Nothing has changed: ${describeOtherBuild(running)}. ${adviseRestart(running)}`);
}

export function warnOfOtherBuild(running: RunningInfo): void {
  if (!isOtherBuild(running)) return;
  const advice = isLaterVersion(running) ? "Upgrade this installation" : adviseRestart(running);
  console.error(`Warning: ${describeOtherBuild(running)}. ${advice}.`);
}
