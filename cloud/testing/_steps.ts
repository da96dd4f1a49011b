/** The programs that a command runs, through package scripts, tasks, task runners and shell scripts. */
import { basename, delimiter, dirname, isAbsolute, join, resolve } from "node:path";
import type { Variables } from "../compose/addresses.ts";
import { listDenoTasks, listScripts, type Task } from "../compose/deno_tasks.ts";
import {
  MANAGER,
  plainWordsOf,
  SEQUENCER,
  SHELL,
  shellLineOf,
} from "../compose/package_scripts.ts";
import { type ShellCommand, splitCommands } from "../compose/shell_commands.ts";
import { shellWord } from "../stack/program.ts";
import { findProgram, isNodeScript } from "./_find_program.ts";
import {
  isOffline,
  isProjectFile,
  kindOf,
  type ProgramKind,
} from "../parallel/preload/program_kinds.ts";
import { textOf } from "./_project_files.ts";

const TASK_RUNNER = /^(?:turbo|lerna|nx)$/;
const ALL_PACKAGES = /^(?:-r|--recursive|-ws?|--workspaces|workspaces)$/;
/** The programs whose arguments run on another machine or in a container. */
const REMOTE = /^(?:docker(?:-compose)?|podman|kubectl|ssh)$/;
/** The programs that only start another, with the same variables. */
const TRANSPARENT = /^(?:exec|command|nohup|nice|stdbuf|xargs)$/;
const FUNCTION = /^\s*(?:function\s+)?(?<name>[\w-]+)\s*\(\)/gm;
/** The pattern before a branch of `case`, which is not a command. */
const CASE_PATTERN = /(?<=^|;;|\bin)[ \t]*[^\s()$`]+(?:\s*\|\s*[^\s()]+)*\)/gm;
const SHEBANG = /^#!\s*(?:\S*\/env\s+(?:-S\s+)?)?(?<interpreter>\S+)/;
const SUBSTITUTION = /\$\((?!\()(?<modern>(?:[^()]|\([^()]*\))*)\)|`(?<old>[^`]*)`/g;
const VARIABLE = /\$(?:(?<bare>\w+)|\{(?<braced>\w+)(?::?[-=](?<fallback>[^}]*))?\})/g;
/** Stands for our preload in `NODE_OPTIONS`, to show which steps lose it. */
export const PRELOAD_MARK = " --require groundwork";
const MAX_DEPTH = 16;
const MAX_STEPS = 5_000;

export interface Step {
  readonly program: string;
  readonly kind: ProgramKind;
  /** Its words, with the values of the variables that are known. */
  readonly words: readonly string[];
  /** The variables that it gets. */
  readonly env: Variables;
  /** The variables that it sets. */
  readonly assigned: Variables;
  readonly folder: string;
  /** The file that has it, for messages. */
  readonly source: string;
  /** In a task of Deno, the step that runs the task. Its executable stands for the word `deno`. */
  readonly taskRunner?: Launch | undefined;
}

/** The part of a step that says which executable it starts. */
export type Launch = Pick<Step, "words" | "env" | "folder" | "source" | "taskRunner">;

/** The state of the shell that runs a script. */
interface Shell {
  folder: string;
  /** Whether it has changed to a computed folder, so that a relative path may mean any file. */
  isFolderUnknown?: boolean;
  env: Variables;
  readonly source: string;
  /** The scripts that have led to this one. */
  readonly callers: readonly string[];
  readonly taskRunner?: Launch | undefined;
}

function expand(word: string, env: Variables): string {
  return word.replace(
    VARIABLE,
    (text, bare, braced, fallback) => env[bare ?? braced] ?? fallback ?? text,
  );
}

function without(env: Variables, names: readonly string[]): Variables {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !names.includes(name)));
}

/** Sets the words of `export NAME` and of `env "NAME=a b"` apart, which name no program. */
function withoutSettings(command: ShellCommand): ShellCommand {
  const { text, words, assignments } = command;
  if (/^export\s/.test(text)) return { ...command, words: [] };

  const end = words.findIndex((word) => !/^[\w.-]+=/.test(word) || word.startsWith("-"));
  const settings = words.slice(0, Math.max(0, end));
  const quoted = settings.map((word) => word.split(/=(.*)/s, 2) as [string, string]);
  return {
    ...command,
    words: words.slice(settings.length),
    assignments: [...assignments, ...quoted],
  };
}

function pathIn({ folder }: Shell, path: string): string {
  return isAbsolute(path) ? path : join(folder, path);
}

/** Tells whether a script has put a folder into `PATH` that only the shell knows. */
function hasComputedPath({ env }: Shell): boolean {
  return /[$`]/.test(env["PATH"]?.replace(globalThis.process.env["PATH"] ?? "", "") ?? "");
}

/** Returns the project's file that a word starts, by its path or through `PATH`. */
function findOwnFile(word: string, { folder, env }: Shell): string | undefined {
  if (word.includes("/") && !isAbsolute(word)) {
    return word.includes("node_modules") ? undefined : word;
  }

  // Other names are not trusted anyway, and the run wraps whichever Node.js comes first.
  const name = basename(word);
  if (name === "node" || !/^(?:led|utility)$/.test(kindOf(name))) return undefined;

  const folders = isAbsolute(word) ? [dirname(word)] : env["PATH"]?.split(delimiter) ?? [];
  const path = word && findProgram(name, folders.map((at) => resolve(folder, at)));
  return path && isProjectFile(path, resolve(".")) ? path : undefined;
}

/** Turborepo passes on only the variables that its configuration names. */
function passedByTurbo(words: readonly string[], shell: Shell): Variables {
  const config = textOf(pathIn(shell, "turbo.json"));
  if (/\bloose\b/.test([...words, config, shell.env["TURBO_ENV_MODE"]].join(" "))) return shell.env;

  const patterns = ["PATH", "NODE_OPTIONS", ...config.match(/(?<=")\w*\*?(?=")/g) ?? []];
  const passed = new RegExp(`^(?:${patterns.join("|").replaceAll("*", ".*")})$`);
  return without(shell.env, Object.keys(shell.env).filter((name) => !passed.test(name)));
}

class StepReader {
  readonly steps: Step[] = [];
  /** The lines that a package manager or another launcher may pass to a shell. */
  readonly lines = new Set<string>();
  /** The programs with their arguments, without wrappers such as `npx`. */
  readonly commands = new Set<string>();
  readonly #packages: readonly string[];
  /** The names of shell functions, whose commands are read where they are defined. */
  readonly #functions = new Set<string>();

  constructor(files: readonly string[]) {
    this.#packages = files.filter((path) => basename(path) === "package.json").map(dirname);
  }

  /** Reads a script, and returns the variables that it leaves. */
  read(script: string, outer: Shell): Variables {
    const id = `${outer.folder}\0${script}`;
    if (outer.callers.includes(id)) return outer.env;

    const shell = { ...outer, callers: [...outer.callers, id] };
    for (const [, name] of script.matchAll(FUNCTION)) this.#functions.add(name!);
    const text = /\besac\b/.test(script) ? script.replace(CASE_PATTERN, "\n") : script;
    for (const command of splitCommands(text)) this.#readCommand(withoutSettings(command), shell);
    return shell.env;
  }

  #readCommand(command: ShellCommand, shell: Shell): void {
    const assigned = Object.fromEntries(
      command.assignments.map((
        [name, value],
      ) => [name, expand(value.replace(/^(["'])(.*)\1$/s, "$2"), shell.env)]),
    );
    const inner = { ...shell, env: { ...shell.env, ...assigned } };
    const words = command.words.map((word) => expand(word, shell.env));
    const [program = "", ...args] = plainWordsOf({ ...command, words }).words;
    const { folder, source, taskRunner } = shell;
    const step = { program, words, env: inner.env, assigned, folder, source, taskRunner };
    if (shell.callers.length > MAX_DEPTH || this.steps.length > MAX_STEPS) {
      this.steps.push({ ...step, kind: "unknown" });
      return;
    }

    const unquoted = command.text.replace(/("(?:[^"\\]|\\.)*")|'[^']*'/gs, "$1");
    for (const [, modern, old] of unquoted.matchAll(SUBSTITUTION)) this.read(modern ?? old!, shell);

    const isBun = /^bunx?$/.test(basename(words[0] ?? ""));
    if (isBun) this.steps.push({ ...step, program: "bun", kind: "runtime" });
    // A path that we cannot resolve may lead to any program, and Bash has sockets of its own.
    const isOpaque = words[0]?.includes("$") || command.text.includes("/dev/tcp/") ||
      program !== "" && hasComputedPath(inner);
    const kind = isOpaque ? "unknown" : this.#follow(command, words, inner);
    this.steps.push({ ...step, kind });

    if (/^(?:|\.|source)$/.test(program)) shell.env = inner.env;
    if (program === "unset") shell.env = without(shell.env, args);
    if (/^(?:cd|pushd)$/.test(program)) {
      if (/^[^$`]+$/.test(args[0] ?? "")) shell.folder = pathIn(shell, args[0]!);
      else shell.isFolderUnknown = true;
    }
  }

  /** Reads what a command runs, and returns the kind of the command itself. */
  #follow(command: ShellCommand, words: readonly string[], shell: Shell): ProgramKind {
    const { words: [program = "", ...args], isManaged, packages = [] } = plainWordsOf({
      ...command,
      words,
    });
    if (isManaged) {
      const isWide = packages.length > 0 || words.some((word) => ALL_PACKAGES.test(word));
      const isScript = isWide
        ? this.#readScripts([program, ...args], this.#packages, shell)
        : this.#readScripts([program], [shell.folder], shell, args) ||
          this.#readScripts([program], this.#packages, shell, args);
      if (isScript) return "led";
    }

    this.commands.add([program, ...args].join(" "));
    if (program === "deno") {
      const tasks = listDenoTasks(args, shell.folder) ?? [];
      if (this.#readLines(tasks, { ...shell, taskRunner: { ...shell, words } })) return "utility";
    }

    if (TASK_RUNNER.test(program)) return this.#readTasks(program, args, shell);
    if (SEQUENCER.test(program)) {
      for (const arg of args.filter((arg) => !arg.startsWith("-"))) {
        const name = arg.replace(/^(?:npm|pnpm|yarn):| .*/g, "");
        const isScript = this.#readScripts([name], [shell.folder], shell);
        if (!isScript) this.#readLine(arg, shell);
      }
      return "led";
    }

    const own = command.words.slice(words.findIndex((word) => basename(word) === program));
    const line = shellLineOf({ ...command, words: own });
    if (line !== undefined) {
      this.#readLine(line, { ...shell, taskRunner: undefined });
      return "utility";
    }
    if (SHELL.test(program) || /^(?:\.|source)$/.test(program)) {
      return this.#readFile(args.find((arg) => !/^-|^pipefail$/.test(arg)) ?? "", shell, "sh");
    }

    // The project's own script may be named like any program. We can ask a Deno itself.
    const file = findOwnFile(own[0] ?? "", shell);
    if (file !== undefined && program !== "deno") return this.#readFile(file, shell);

    const kind = isManaged && program === "test" ? "led" : kindOf(program);
    if (kind !== "led" && isOffline(program, args)) return "utility";
    if (kind !== "unknown" || REMOTE.test(program)) return kind;
    if (this.#functions.has(program) || program === "function") return "utility";
    if (program === "trap") {
      this.read(args[0] ?? "", shell);
      return "utility";
    }

    const wrapperKind = this.#readWrapped(program, args, shell);
    return isNodeScript(program, shell.folder, shell.env["PATH"]) ? "led" : wrapperKind;
  }

  /** Reads the scripts of packages. Tells if any exists. */
  #readScripts(
    names: string[],
    folders: readonly string[],
    shell: Shell,
    args?: string[],
  ): boolean {
    const list = (args?: string[]) =>
      folders.flatMap((at) => names.flatMap((name) => listScripts(at, name, args)));
    for (const { line } of list()) this.lines.add(line);
    return this.#readLines(list(args), shell);
  }

  #readLine(line: string, shell: Shell): void {
    this.lines.add(line);
    this.read(line, shell);
  }

  #readLines(tasks: readonly Task[], shell: Shell): boolean {
    for (const { line, folder, source } of tasks) this.read(line, { ...shell, folder, source });
    return tasks.length > 0;
  }

  #readTasks(runner: string, args: readonly string[], shell: Shell): ProgramKind {
    const config = [shell.folder, ...this.#packages]
      .map((folder) => textOf(join(folder, `${runner}.json`))).join("\n");
    const dependencies = [
      ...config.matchAll(/"(?<task>[^"]+)"\s*:\s*\{[^{}]*"dependsOn"\s*:\s*\[(?<list>[^\]]*)/g),
    ];
    const taskOf = (word: string) => word.replace(/^.*[#^=]/, "");

    const tasks = new Set(args.map(taskOf));
    for (const name of tasks) {
      for (const [, , list] of dependencies.filter(([, task]) => taskOf(task!) === name)) {
        for (const word of list!.match(/[^\s",]+/g) ?? []) tasks.add(taskOf(word));
      }
    }

    const env = runner === "turbo" ? passedByTurbo(args, shell) : shell.env;
    const isFound = this.#readScripts([...tasks], this.#packages, { ...shell, env });
    // The executors of Nx can run anything.
    return isFound && runner !== "nx" ? "led" : "unknown";
  }

  #readFile(name: string, shell: Shell, given?: string): ProgramKind {
    const source = pathIn(shell, name);
    const text = textOf(source);
    const interpreter = basename(
      given ?? SHEBANG.exec(text)?.[1] ?? (name.endsWith(".sh") ? "sh" : ""),
    );
    const mayBeOther = shell.isFolderUnknown && !isAbsolute(name);
    if (text === "" || interpreter === "" || mayBeOther) return "unknown";

    const script = SHELL.test(interpreter) ? text : `${interpreter} ${shellWord(name)}`;
    shell.env = this.read(script, { ...shell, source, taskRunner: undefined });
    return "utility";
  }

  /** Reads a command among the arguments of a program such as `sudo` or `xargs`. */
  #readWrapped(program: string, args: readonly string[], shell: Shell): ProgramKind {
    if (program === "command" && args[0] === "-v") return "utility";
    const isTransparent = TRANSPARENT.test(program);
    const start = isTransparent
      ? args.findIndex((arg) => !/^(?:-|\d+$|\{\}$)/.test(arg))
      : args.findIndex((arg) =>
        /^(?:client|runtime)$/.test(kindOf(arg)) || SHELL.test(arg) || MANAGER.test(arg)
      );
    if (start < 0) return isTransparent && !args.includes("{}") ? "utility" : "unknown";

    // The parser leaves the option of `env -i` or `env -u` in the program's place.
    const unset = /^(?:-u|--unset)/.test(program) ? [program.split("=").at(-1)!, ...args] : [];
    const env = /^(?:sudo|-i)$/.test(program) ? {} : without(shell.env, unset);
    this.read(args.slice(start).map(shellWord).join(" "), { ...shell, env });
    return isTransparent ? "utility" : "unknown";
  }
}

/** Reads the steps of a line for a shell, given its variables and the project's files. */
export function readSteps(
  line: string,
  given: Variables,
  files: readonly string[],
): Pick<StepReader, "steps" | "lines" | "commands"> {
  const env = { ...given, NODE_OPTIONS: (given["NODE_OPTIONS"] ?? "") + PRELOAD_MARK };
  const reader = new StepReader(files);
  reader.read(line, { folder: ".", env, source: "the command", callers: [] });
  return reader;
}
