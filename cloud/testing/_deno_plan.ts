/** Decides how the `deno test` of a command runs under `--parallel`, and says what stands in the way. */
import { delimiter, relative, resolve } from "node:path";
import { loadsPreload } from "../parallel/deno_check.ts";
import type { DenoNeeds } from "../parallel/parallel_run.ts";
import { offer, type RunArguments } from "./_advice.ts";
import {
  type DenoCall,
  findDeno,
  findEarlyFlag,
  listAllowedHosts,
  listsHostsInSet,
  mayReachLoopback,
  needsDashes,
  readDenoCalls,
  type Reading,
} from "./_deno_calls.ts";

const { process } = globalThis;

const PARALLEL = "--parallel";
const LOOPBACK = "127.0.0.1";
const ALLOW_LOOPBACK = `--allow-net=${LOOPBACK}`;
const EXTEND_SET = `"${LOOPBACK}" to "net" in the permission set of deno.json`;
const LOCAL_HOST = /^(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1\]|(?=:))(?::\d+)?$/;

/** The way to run a command in parallel. */
export interface DenoPlan extends DenoNeeds {
  /** The command, with Deno's own `--parallel` where that can be added. */
  readonly child: readonly string[];
}

function placeOf({ subcommand, script }: DenoCall): string {
  const source = script?.source ?? "the command";
  return `deno ${subcommand} in ${source === "the command" ? source : relative(".", source)}`;
}

/** Tells whether a call may reach single ports of this machine, but not those of forks. */
function isNarrow(call: DenoCall): boolean {
  const local = listAllowedHosts(call)?.filter((host) => LOCAL_HOST.test(host)) ?? [];
  return local.length > 0 && !local.includes(LOOPBACK) && !local.includes("localhost");
}

/** Returns a command in which the receivers have a further flag. */
function withFlag(child: readonly string[], { calls }: Reading, flag: string): readonly string[] {
  const isDirect = calls[0]!.script === undefined;
  if (isDirect) return child.toSpliced(child.indexOf("test", findDeno(child)) + 1, 0, flag);
  return [...child, ...findDeno(child) < 0 && needsDashes(child) ? ["--"] : [], flag];
}

/** Returns the command that runs the line of a call with a further flag. */
function commandWith(flag: string, { launcher, script }: DenoCall, calls: readonly DenoCall[]) {
  let { line } = script!;
  for (const { command: { text } } of calls.filter((call) => call.script === script)) {
    if (text.includes(flag)) continue;
    const changed = text.replace(/(?<=\bdeno\S*\s+(?:-\S+\s+)*test)\b/, ` ${flag}`);
    line = line.replace(text, () => changed);
  }

  const folder = relative(".", script!.folder);
  return [...launcher, "task", ...folder ? ["--cwd", folder] : [], "--eval", line];
}

function adviseFlag(
  flag: string,
  lacking: readonly DenoCall[],
  reading: Reading,
  args: RunArguments,
): string[] {
  const [call] = lacking as [DenoCall];
  if (call.script === undefined || lacking.every((one) => reading.receivers.includes(one))) {
    const child = withFlag(args.child, reading, flag);
    return offer(`Add ${flag}`, { ...args, child });
  }
  const child = commandWith(flag, call, lacking);
  return offer(`Add ${flag} to that deno test, or run its line like this`, { ...args, child });
}

/** Returns the variables with which a call finds its Deno. */
function searchPathOf({ folder }: DenoCall): Record<string, string> {
  return { PATH: [process.env["PATH"], resolve(folder, "node_modules/.bin")].join(delimiter) };
}

function canPreload(call: DenoCall): Promise<boolean> {
  const [program, ...words] = call.launcher;
  return loadsPreload(program!, searchPathOf(call), words);
}

/**
 * @param isolatesFiles Whether `--isolate file` asks for forks, even for files that run one at a time.
 * @throws {Error} If it does, and they cannot have any.
 */
export async function planDeno(args: RunArguments, isolatesFiles: boolean): Promise<DenoPlan> {
  const { child } = args;
  const reading = readDenoCalls(child, ".");
  const tests = reading.calls.filter(({ subcommand }) => subcommand === "test");
  // A shell script or a Makefile may still start Deno.
  if (tests.length === 0) return { child, hasTests: false, hasForks: true, advice: [] };

  const withoutForks = (obstacle: string, advice: readonly string[]): DenoPlan => {
    if (!isolatesFiles) return { child, hasTests: true, hasForks: false, obstacle, advice };
    throw new Error(
      [`Cannot give each test file its own forks: ${obstacle}.`, ...advice].join("\n"),
    );
  };
  if (!await canPreload(tests[0]!)) {
    return withoutForks("this Deno loads no script from NODE_OPTIONS", ["Run deno upgrade."]);
  }
  const early = tests.find((call) => findEarlyFlag(call) !== undefined);
  if (early !== undefined) {
    const flag = findEarlyFlag(early);
    return withoutForks(
      `${placeOf(early)} has ${flag}, whose module runs before we can redirect its connections`,
      [`Import that module at the top of each test file, and remove ${flag}.`],
    );
  }
  const narrow = tests.filter(isNarrow);
  if (narrow.length > 0) {
    return withoutForks(
      `${placeOf(narrow[0]!)} may reach only single ports, and each fork has a port of its own`,
      narrow.some(listsHostsInSet)
        ? [`Add ${EXTEND_SET}. With --allow-net, Deno would ignore that list.`]
        : adviseFlag(ALLOW_LOOPBACK, narrow, reading, args),
    );
  }

  const lacking = tests.filter(({ flags }) => !flags.includes(PARALLEL));
  const serial = lacking.filter((call) =>
    call.script !== undefined && !reading.receivers.includes(call)
  );
  const liftable = lacking.filter((call) => !serial.includes(call));
  const offline = liftable.filter((call) => !mayReachLoopback(call));
  if (offline.length > 0) {
    return {
      child,
      hasTests: true,
      hasForks: true,
      isSerial: true,
      obstacle: `${placeOf(offline[0]!)} may not use the network, over which its files take turns`,
      advice: offline.some(listsHostsInSet)
        ? [`Add ${EXTEND_SET}.`]
        : adviseFlag(ALLOW_LOOPBACK, offline, reading, args),
    };
  }

  const lifted = liftable.length > 0 ? withFlag(child, reading, PARALLEL) : child;
  if (serial.length === 0) return { child: lifted, hasTests: true, hasForks: true, advice: [] };

  return {
    child: lifted,
    hasTests: true,
    // Files that run one at a time may build on each other's data.
    hasForks: isolatesFiles || serial.length < tests.length,
    obstacle: `we cannot pass ${PARALLEL} to ${placeOf(serial[0]!)}`,
    advice: adviseFlag(PARALLEL, serial, reading, args),
  };
}

/** Explains, after a failure, that a list of permissions refuses the address of one of our servers. */
export function advisePermissions({ child }: RunArguments, ports: readonly number[]): string[] {
  return readDenoCalls(child, ".").calls.flatMap((call) => {
    const allowed = listAllowedHosts(call) ?? [];
    if (!allowed.some((host) => LOCAL_HOST.test(host)) || allowed.includes(LOOPBACK)) return [];

    const refused = ports.map((port) => `${LOOPBACK}:${port}`)
      .filter((address) => !allowed.includes(address));
    if (refused.length === 0) return [];
    return `groundwork: ${placeOf(call)} may not connect to our ${refused.join(" or ")}. ` +
      `If it fails with NotCapable, add ${listsHostsInSet(call) ? EXTEND_SET : ALLOW_LOOPBACK}.`;
  });
}

/** Tells whether a command builds an executable, which would contain the preload, and runs no Deno program. */
export function onlyCompiles(child: readonly string[]): boolean {
  const subcommands = readDenoCalls(child, ".").calls.map(({ subcommand }) => subcommand);
  return subcommands.includes("compile") &&
    subcommands.every((name) => /^(?:compile|check|lint|fmt|install|cache)$/.test(name));
}
