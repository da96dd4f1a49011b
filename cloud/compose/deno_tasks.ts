/** The lines that `deno task` runs: the tasks of `deno.json`, their dependencies, and package scripts. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { JsonSyntaxError, parse } from "../../parser/json/mod.ts";
import { shellWord } from "../stack/program.ts";
import { readManifest } from "./package_scripts.ts";

export const DENO_CONFIGS: readonly string[] = ["deno.json", "deno.jsonc"];
const TAKES_VALUE = /^(?:--cwd|--config|-c|--filter|-f|--lock|--log-level|-L|--jobs|-j)$/;
const IS_WIDE = /^(?:-r|--recursive|--members|-f|--filter)$/;

/** A line that `deno task` or a package manager gives to its shell. */
export interface Task {
  /** It ends with the command's further arguments, unless it only prepares another task. */
  readonly line: string;
  /** The folder in which it runs. */
  readonly folder: string;
  /** The file that has it. */
  readonly source: string;
  /** Whether the command names it. Otherwise it is a dependency, or a `pre` or `post` script. */
  readonly isNamed: boolean;
}

interface Config {
  readonly path: string;
  readonly tasks?: Record<string, string | { command?: string; dependencies?: string[] } | null>;
  readonly imports?: Record<string, unknown>;
  readonly importMap?: string;
  readonly workspace?: string[] | { members?: string[] };
  readonly permissions?: Record<string, PermissionSet | undefined>;
  readonly test?: { permissions?: string | PermissionSet };
}

interface PermissionSet {
  readonly all?: boolean;
  readonly net?: boolean | string[] | { allow?: boolean | string[] };
}

interface TaskCall {
  readonly options: ReadonlyMap<string, string>;
  readonly name: string;
  readonly args: readonly string[];
}

/** A file that is broken is for Deno to report. */
function readConfig(folder: string, names: readonly string[] = DENO_CONFIGS): Config {
  const path = names.map((name) => join(folder, name)).find(existsSync);
  if (path === undefined) return { path: "" };
  try {
    const text = new TextDecoder().decode(readFileSync(path));
    return { ...parse(text, { dialect: "jsonc" }) as object, path };
  } catch (error) {
    if (error instanceof JsonSyntaxError || (error as { syscall?: string }).syscall) {
      return { path };
    }
    throw error;
  }
}

/** Returns the specifiers to which a folder's `deno.json` or its import map leads, such as `npm:pg@8`. */
export function listDenoImports(folder: string): string[] {
  const { imports, importMap } = readConfig(folder);
  const map = typeof importMap === "string" ? readConfig(folder, [importMap]).imports : undefined;
  return Object.values({ ...map, ...imports }).map(String);
}

function patternOf(name: string): RegExp {
  const parts = name.replace(/\(!.*/, "").split("*");
  return new RegExp(`^${parts.map((part) => RegExp.escape(part)).join(".*")}$`);
}

function readCall(args: readonly string[]): TaskCall | undefined {
  const options = new Map<string, string>();
  const words: string[] = [];
  let at = 0;
  for (; at < args.length && words.length < 2; at++) {
    const [word = "", value] = args[at]!.split(/=(.*)/s);
    if (!word.startsWith("-")) words.push(args[at]!);
    else options.set(word, value ?? (TAKES_VALUE.test(word) ? args[++at] ?? "" : ""));
  }

  // Without a file of that name, `deno run NAME` runs a task too.
  const [subcommand, name = ""] = words;
  const isTask = subcommand === "task" || subcommand === "run" && /^[\w:-]+$/.test(name);
  return isTask ? { options, name, args: args.slice(at) } : undefined;
}

/** Returns a folder and those above it that have a configuration, nearest first. */
function listHomes(start: string): string[] {
  const homes: string[] = [];
  for (let folder = start;; folder = join(folder, "..")) {
    const hasFile = (name: string) => existsSync(join(folder, name));
    if ([...DENO_CONFIGS, "package.json"].some(hasFile)) homes.push(folder);
    if (resolve(folder) === dirname(resolve(folder))) return homes;
  }
}

function listMatches(folder: string, name: string): string[] {
  if (!name.includes("*")) return [join(folder, name)];
  const entries = existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : [];
  return entries.filter((entry) => entry.isDirectory() && patternOf(name).test(entry.name))
    .map((entry) => join(folder, entry.name));
}

/** Returns the folders of a workspace's members. */
export function listMembers(root: string): string[] {
  const { workspace } = readConfig(root);
  const paths = Array.isArray(workspace) ? workspace : workspace?.members;
  return [paths ?? readManifest(root).workspaces].flat().flatMap((path) =>
    String(path).split("/").reduce(
      (folders, name) => folders.flatMap((folder) => listMatches(folder, name)),
      [root],
    )
  );
}

/** Lists the tasks of a name in one folder, each after its dependencies. */
function listTasksIn(
  folder: string,
  config: Config,
  name: string,
  seen: Set<string> = new Set(),
): Task[] {
  const { scripts } = readManifest(folder);
  const isNamed = seen.size === 0;
  const names = Object.keys({ ...scripts, ...config.tasks });

  return names.filter((one) => patternOf(name).test(one)).flatMap((one): Task[] => {
    if (seen.has(one)) return [];
    seen.add(one);

    const task = config.tasks?.[one];
    if (task === undefined || task === null) {
      const source = join(folder, "package.json");
      return [`pre${one}`, one, `post${one}`].filter((step) => step in scripts)
        .map((step) => ({
          line: scripts[step]!,
          folder,
          source,
          isNamed: isNamed && step === one,
        }));
    }

    const { command = "", dependencies = [] } = typeof task === "string" ? { command: task } : task;
    return [
      ...[dependencies].flat().flatMap((other) => listTasksIn(folder, config, `${other}`, seen)),
      { line: String(command), folder, source: config.path, isNamed },
    ];
  });
}

function withArguments(task: Task, args: readonly string[]): Task {
  return task.isNamed ? { ...task, line: [task.line, ...args.map(shellWord)].join(" ") } : task;
}

/** Lists the scripts of a `package.json` that a name stands for, with their `pre` and `post` scripts. */
export function listScripts(folder: string, name: string, args: readonly string[] = []): Task[] {
  return listTasksIn(folder, { path: "" }, name).map((task) => withArguments(task, args));
}

function findTasks({ options, name }: TaskCall, start: string): Task[] {
  if (options.has("--eval")) {
    return [{ line: name, folder: start, source: "the command", isNamed: true }];
  }
  const path = options.get("--config") ?? options.get("-c");
  if (path !== undefined) {
    const file = isAbsolute(path) ? path : join(start, path);
    return listTasksIn(dirname(file), readConfig("", [file]), name);
  }

  const homes = listHomes(start);
  const root = homes.find((home) => listMembers(home).length > 0);
  const tasksOf = (folder: string) => listTasksIn(folder, readConfig(folder), name);
  // A filter counts as all members.
  if (root !== undefined && [...options.keys()].some((option) => IS_WIDE.test(option))) {
    return [root, ...listMembers(root)].flatMap(tasksOf);
  }

  // A member can use the tasks of its workspace's root.
  const own = homes.slice(0, 1).flatMap(tasksOf);
  return own.length > 0 || root === undefined ? own : tasksOf(root);
}

/**
 * Returns the lines that Deno runs for its arguments in a folder, in their order.
 * It returns `undefined` unless the arguments are those of `deno task`.
 */
export function listDenoTasks(args: readonly string[], start: string): Task[] | undefined {
  const call = readCall(args);
  if (call === undefined) return undefined;

  const cwd = call.options.get("--cwd");
  const folder = cwd === undefined || isAbsolute(cwd) ? cwd : join(start, cwd);
  return findTasks(call, start).map((task) => ({
    ...withArguments(task, call.args),
    folder: folder ?? task.folder,
  }));
}

/** Returns the addresses that the set of permissions of `-P` or `-P=NAME` allows: a list, all or none. */
export function readNetPermission(
  folder: string,
  name: string | undefined,
  subcommand: string,
): string[] | boolean {
  const configs = listHomes(folder).map((home) => readConfig(home));
  const ofTests = configs.map(({ test }) => test?.permissions).find(Boolean);
  const choice = name ?? (subcommand === "test" ? ofTests : undefined) ?? "default";
  const set = typeof choice === "string"
    ? configs.map(({ permissions }) => permissions?.[choice]).find(Boolean)
    : choice;

  const net = set?.all ? true : set?.net;
  const list = typeof net === "object" && !Array.isArray(net) ? net?.allow : net;
  return Array.isArray(list) ? list.map(String) : list === true;
}
