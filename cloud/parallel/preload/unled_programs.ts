/**
 * Beside a taken port, a test may start only Node.js, Deno, our clients and the installed tools that
 * we know to be harmless, directly or in a shell line of plain commands. No script is read.
 */
import { basename, delimiter, resolve } from "node:path";
import type { Child } from "./current_detours.ts";
import type { ProgramRules } from "./detour.ts";
import { isPermitted } from "./permissions.ts";
import {
  clientNamed,
  isOffline,
  isProjectFile,
  kindOf,
  startsNode,
  withoutQuotes,
} from "./program_kinds.ts";
import { readFileSync, statSync } from "./real_files.ts";

const SHELL = /^(?:(?:ba|da|k|z)?sh|cmd)$/;
/** A login shell is left out, since its profile is a script. */
const LINE_OPTIONS = /^(?:-[eux]*c|(?:\/[ds] )*\/c)$/;
const TOKEN = /\d?>&\d|(?<end>[;&|\n])|(?<word>(?:"(?:[^"\\]|\\.)*"|'[^']*'|\\.|[^\s;&|"'\\])+)/g;
/**
 * Substitutions, comments, sockets of the shell, and the variables that choose a program or load the
 * preload. Our `node` in `PATH` loads it again.
 */
const NOT_PLAIN = /`|[$<>]\(|\/dev\/tcp\/|\bPATH\b|\bNODE_OPTIONS(?!=[^\s;&|]* node )|(?:^|\s)#/;
const ASSIGNMENT = /^\w+=/;
const OUR_CLIENT = /[\\/]groundwork-clients-\w+[\\/]/;
const MAX_SCRIPT_BYTES = 262_144;

/** Returns the words of each command in a line, from its program on. */
function splitLine(line: string): string[][] {
  const commands: string[][] = [[]];
  for (const { groups } of line.matchAll(TOKEN)) {
    const { end, word } = groups!;
    const words = commands.at(-1)!;
    if (end) commands.push([]);
    if (word && (words.length > 0 || !ASSIGNMENT.test(word))) words.push(word.replace(/["']/g, ""));
  }
  return commands.filter((words) => words.length > 0);
}

/** Returns a file's text, `""` if it is large or may not be read, and `undefined` if there is none. */
function readProgram(path: string): string | undefined {
  try {
    if (!isPermitted({ name: "read", path })) return "";
    return statSync(path).size > MAX_SCRIPT_BYTES ? "" : readFileSync(path, "latin1");
  } catch (error) {
    return /^(?:ENOENT|ENOTDIR|EISDIR)$/.test((error as { code: string }).code) ? undefined : "";
  }
}

function findFile(program: string, cwd: string, { path = "" }: Child): string | undefined {
  const folders = basename(program) === program ? path.split(delimiter) : [""];
  return folders.map((folder) => resolve(cwd, folder, program))
    .find((file) => readProgram(file) !== undefined);
}

function nameOf(program: string): string {
  return basename(program).replace(/\.(?:exe|cmd)$/i, "");
}

function isHarmless(
  words: readonly string[],
  cwd: string,
  child: Child,
  rules: ProgramRules,
): boolean {
  const [program = "", ...args] = words;
  const name = nameOf(program);
  if (child.led?.includes(name) || rules.replaced.includes(program)) return true;
  if (rules.commands.includes(withoutQuotes([name, ...args].join(" ")))) return true;

  const file = findFile(program, cwd, child) ?? "";
  if (file === "" && program.includes("/")) return false;
  if (OUR_CLIENT.test(file)) return true;
  // Their own task runners start programs without asking us.
  if (name === "node" || name === "deno") return args[0] !== "--run" && args[0] !== "task";
  if (name === "env") return args.length === 0 || isHarmless(args, cwd, child, rules);

  const kind = kindOf(name);
  if (kind !== "runtime" && startsNode(file, readProgram(file) ?? "")) return true;
  if (isProjectFile(file, rules.root)) return false;

  const { defaultPort = rules.protocol } = clientNamed(name) ?? {};
  const hasOtherProtocol = rules.protocol > 0 && defaultPort !== rules.protocol;
  return kind === "led" || kind === "utility" || hasOtherProtocol || isOffline(name, args);
}

function findInLine(
  line: string,
  start: string,
  child: Child,
  rules: ProgramRules,
): string | undefined {
  // A package manager adds its own arguments to a script.
  const text = `${withoutQuotes(line)} `;
  const isJudged = (script: string) =>
    text.startsWith(`${script} `) && !/[;&|\n$`<>]/.test(text.slice(script.length));
  if (rules.scripts.some(isJudged)) return undefined;
  if (NOT_PLAIN.test(line)) return "a shell script";

  let cwd = start;
  for (const words of splitLine(line)) {
    if (!isHarmless(words, cwd, child, rules)) return nameOf(words[0]!);
    if (words[0] === "cd") cwd = resolve(cwd, words[1] ?? "");
  }
  return undefined;
}

/** Returns the name of the first program in a child process that the rule does not allow. */
export function findUnledProgram(child: Child, rules: ProgramRules): string | undefined {
  const { command, cwd: given } = child;
  const here = isPermitted({ name: "read", path: "." }) ? "." : rules.root;
  const cwd = resolve(
    here,
    given instanceof URL ? decodeURIComponent(given.pathname) : given || "",
  );

  const [program = "", ...args] = command;
  const name = nameOf(program);
  if (SHELL.test(name) && LINE_OPTIONS.test(args.slice(0, -1).join(" "))) {
    const line = name === "cmd" ? args.at(-1)!.replace(/^"(.*)"$/s, "$1") : args.at(-1)!;
    return findInLine(line, cwd, child, rules);
  }

  // A missing program fails with its usual error. Windows may find it under another extension.
  const isMissing = delimiter === ":" && child.path !== undefined && !findFile(program, cwd, child);
  return isMissing || isHarmless(command, cwd, child, rules) ? undefined : name;
}
