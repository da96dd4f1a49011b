/** The calls of Deno in a command, through its tasks, package scripts and `sh -c`. */
import { basename, resolve } from "node:path";
import { listDenoTasks, readNetPermission } from "../compose/deno_tasks.ts";
import { plainWordsOf, readManifest, shellLineOf } from "../compose/package_scripts.ts";
import { type ShellCommand, splitCommands } from "../compose/shell_commands.ts";
import { lineOf } from "./_advice.ts";

const DENO = /^deno(?:\.exe|@.*)?$/;
/** These fetch the program that they run. */
const FETCHER = /^(?:npx|pnpx|bunx)$/;
const WRAPPER = /^(?:time|timeout|env|nice|dotenvx?|env-cmd|cross-env|exec)$/;
const EARLY_FLAG = /^--(?:preload|import)$/;
const MAX_DEPTH = 8;

/** A line of a task, of a package script or of `sh -c`. */
export interface Script {
  readonly line: string;
  readonly folder: string;
  /** The file that has it, for messages. */
  readonly source: string;
}

/** A call of Deno other than `deno task`. */
export interface DenoCall {
  /** The words that start Deno, such as `deno` or `npx -y deno`. */
  readonly launcher: readonly string[];
  readonly subcommand: string;
  /** Its arguments, without those that `--` passes to the program. */
  readonly flags: readonly string[];
  readonly command: ShellCommand;
  readonly folder: string;
  /** The script that has it, unless it is the command itself. */
  readonly script: Script | undefined;
}

/** The calls that a command makes. */
export interface Reading {
  readonly calls: readonly DenoCall[];
  /** The calls that get a word which is added to the command. It is empty if another program would get it too. */
  readonly receivers: readonly DenoCall[];
}

interface Place {
  readonly folder: string;
  readonly script?: Script | undefined;
  /** A task runs the word `deno` with the executable that runs the task. */
  readonly launcher?: readonly string[] | undefined;
  readonly depth: number;
}

const NOTHING: Reading = { calls: [], receivers: [] };

/** Returns the index of the word that names Deno, or -1. */
export function findDeno(words: readonly string[]): number {
  const first = basename(words[0] ?? "");
  const candidates = FETCHER.test(first) || WRAPPER.test(first) ? words : words.slice(0, 1);
  return candidates.findIndex((word) => DENO.test(basename(word)));
}

function readScript(script: Script, place: Place): Reading {
  if (place.depth === MAX_DEPTH) return NOTHING;

  let { folder } = script;
  const commands = splitCommands(script.line);
  const readings = commands.map((command) => {
    const [program, path] = command.words;
    if (program === "cd" && path !== undefined) folder = resolve(folder, path);
    return readCommand(command, { ...place, folder, script, depth: place.depth + 1 });
  });

  const last = commands.at(-1);
  const isOpen = last !== undefined && script.line.trimEnd().endsWith(last.text) &&
    !/[<>]/.test(last.text);
  return {
    calls: readings.flatMap(({ calls }) => calls),
    receivers: isOpen ? readings.at(-1)!.receivers : [],
  };
}

function readDeno(command: ShellCommand, at: number, place: Place): Reading {
  const { words } = command;
  const { folder, script } = place;
  const own = FETCHER.test(basename(words[0]!)) ? words.slice(0, at + 1) : [words[at]!];
  const launcher = words[0] === "deno" ? place.launcher ?? own : own;
  const args = words.slice(at + 1);

  const tasks = listDenoTasks(args, folder);
  if (tasks !== undefined && tasks.length > 0) {
    const readings = tasks.map((task) => readScript(task, { ...place, launcher }));
    const named = readings.filter((_, index) => tasks[index]!.isNamed);
    const isOpen = named.every(({ receivers }) => receivers.length > 0);
    return {
      calls: readings.flatMap(({ calls }) => calls),
      receivers: isOpen ? named.flatMap(({ receivers }) => receivers) : [],
    };
  }

  const flags = args.includes("--") ? args.slice(0, args.indexOf("--")) : args;
  const subcommand = flags.find((word) => !word.startsWith("-")) ?? "";
  const call = { launcher, subcommand, flags, command, folder, script };
  return { calls: [call], receivers: flags === args && subcommand === "test" ? [call] : [] };
}

function readPackageScript(command: ShellCommand, place: Place): Reading {
  const { words: [name = "", ...args], isManaged, packages = [] } = plainWordsOf(command);
  const { scripts } = readManifest(place.folder);
  if (!isManaged || packages.length > 0 || !Object.hasOwn(scripts, name)) return NOTHING;

  const line = `${scripts[name]} ${lineOf(args)}`.trimEnd();
  const script = { line, folder: place.folder, source: "package.json" };
  const reading = readScript(script, { ...place, launcher: undefined });
  return needsDashes(command.words) && place.depth > 0 ? { ...reading, receivers: [] } : reading;
}

/** Tells whether a package manager would take a further flag for its own. */
export function needsDashes(words: readonly string[]): boolean {
  return words.some((word) => /^(?:npm|node)$/.test(basename(word))) && !words.includes("--");
}

function readCommand(command: ShellCommand, place: Place): Reading {
  const at = findDeno(command.words);
  if (at >= 0) return readDeno(command, at, place);

  const line = shellLineOf(command);
  if (line === undefined) return readPackageScript(command, place);

  const script = { line, folder: place.folder, source: place.script?.source ?? "the command" };
  return { ...readScript(script, { ...place, launcher: undefined }), receivers: [] };
}

export function readDenoCalls(words: readonly string[], folder: string): Reading {
  const [command] = splitCommands(lineOf(words));
  return command === undefined ? NOTHING : readCommand(command, { folder, depth: 0 });
}

/** Returns the flag by which a call runs a module before our preload, if it has one. */
export function findEarlyFlag({ flags }: DenoCall): string | undefined {
  return flags.map((flag) => flag.split("=")[0]!).find((name) => EARLY_FLAG.test(name));
}

/** Tells whether a call's list of addresses is that of a permission set, which `--allow-net` would replace. */
export function listsHostsInSet(call: DenoCall): boolean {
  return listAllowedHosts(call) !== undefined &&
    !call.flags.some((flag) => /^(?:--allow-net|-N)=/.test(flag));
}

/** Returns the addresses to which a call may connect, or `undefined` unless it has such a list. */
export function listAllowedHosts(call: DenoCall): string[] | undefined {
  const permission = netPermissionOf(call);
  return Array.isArray(permission) ? permission : undefined;
}

/** Tells whether a call may connect to any port of this machine. */
export function mayReachLoopback(call: DenoCall): boolean {
  if (call.flags.includes("--deny-net")) return false;
  const permission = netPermissionOf(call);
  if (!Array.isArray(permission)) return permission;
  return permission.includes("127.0.0.1") || permission.includes("localhost");
}

/** Returns the addresses to which a call may connect, `true` for all, or `false` for none. */
function netPermissionOf({ subcommand, flags, folder }: DenoCall): string[] | boolean {
  if (flags.some((flag) => /^(?:--allow-(?:all|net)|-[A-Z]*[AN][A-Z]*)$/.test(flag))) return true;

  const lists = flags.flatMap((flag) => /^(?:--allow-net|-N)=(.*)/.exec(flag)?.[1] ?? []);
  if (lists.length > 0) return lists.flatMap((list) => list.split(","));

  const set = flags.map((flag) => /^(?:-P|--permission-set)(?:=(?<name>.*))?$/.exec(flag))
    .find((match) => match !== null);
  return set ? readNetPermission(folder, set.groups!["name"], subcommand) : false;
}
