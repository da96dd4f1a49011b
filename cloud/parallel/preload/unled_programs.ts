/** Finds the programs in a child process that follow no detours, and so could reach another program's port. */
import { basename, delimiter, resolve, sep } from "node:path";
import type { Child } from "./current_detours.ts";
import type { ProgramRules } from "./detour.ts";
import { isPermitted } from "./permissions.ts";
import { readFileSync, statSync } from "./real_files.ts";

const SHELL = /^(?:(?:ba|da|k|z)?sh|cmd|source|\.)$/;
const LINE_OPTION = /^(?:-[a-z]*c|\/c)$/;
/** The words that may come before a command's program: keywords, launchers, their options, and assignments. */
const PREFIX =
  /^(?:[!{]|if|then|elif|else|do|while|until|time|exec|(?:.*\/)?env|sudo|nohup|nice|timeout|xargs|-.*|\d+\w?|\w+=.*)$/s;
const TOKEN =
  /#.*|(?<end>[;&|\n`()])|(?<word>(?:"(?:[^"\\]|\\[^])*"|'[^']*'|\\[^]|[^\s;&|`()"'\\])+)/g;
const QUOTED = /"(?<double>(?:[^"\\]|\\[^])*)"|'(?<single>[^']*)'/g;
const SUBSTITUTION = /\$\((?<line>[^()]*)\)/g;
const MAX_SCRIPT_BYTES = 262_144;
const MAX_DEPTH = 8;

/** Returns the words of each command in a shell's text. */
function splitScript(text: string): string[][] {
  const commands: string[][] = [[]];
  for (const { groups } of text.replaceAll("\\\n", " ").matchAll(TOKEN)) {
    const { end, word } = groups!;
    if (end) commands.push([]);
    if (word) commands.at(-1)!.push(word.replace(QUOTED, "$<double>$<single>"));
  }
  const inner = [...text.matchAll(SUBSTITUTION)].flatMap(([, line]) => splitScript(line!));
  return [...commands, ...inner];
}

/** Returns a script's text, `""` for a large file, and `undefined` if there is no file that may be read. */
function readProgram(path: string): string | undefined {
  try {
    if (!isPermitted({ name: "read", path })) return undefined;
    return statSync(path).size > MAX_SCRIPT_BYTES ? "" : readFileSync(path, "latin1");
  } catch {
    return undefined;
  }
}

class Search {
  readonly #rules: ProgramRules;
  readonly #folders: readonly string[];
  #cwd: string;
  #led: readonly string[];

  constructor(rules: ProgramRules, { cwd = ".", path = "", led = [] }: Child) {
    this.#led = led;
    this.#rules = rules;
    this.#folders = path.split(delimiter);
    const here = isPermitted({ name: "read", path: "." }) ? "." : rules.root;
    this.#cwd = resolve(here, cwd instanceof URL ? decodeURIComponent(cwd.pathname) : cwd || ".");
  }

  inCommand(words: readonly string[], depth: number): string | undefined {
    const { port, unled, clients, replaced, approved } = this.#rules;
    const mayHavePort = new RegExp(`(?:\\b|-p)${port}\\b|\\$`);
    if (words.some((word) => word.includes("/dev/tcp/") && mayHavePort.test(word))) return "bash";

    const start = words.findIndex((word) => !PREFIX.test(word));
    if (start === -1 || depth > MAX_DEPTH) return undefined;
    const [program = "", ...args] = words.slice(start);
    const name = basename(program).replace(/\.exe$/i, "");
    if (name === "trap" || name === "eval") return this.#inScript(args.join(" "), depth);
    if (name === "cd") this.#cwd = resolve(this.#cwd, args[0] ?? "");
    if (replaced.includes(program) || approved.includes(`${name} ${args[0] ?? ""}`)) {
      return undefined;
    }
    if (this.#led.includes(name)) return undefined;
    if (args.length === 1 && args[0] === "--version") return undefined;

    // A variable could name any program.
    if (name.includes("$") || new RegExp(unled).test(name)) return name;
    if (new RegExp(clients).test(name)) return mayHavePort.test(args.join(" ")) ? name : undefined;
    return SHELL.test(name) ? this.#inShell(args, depth) : this.#inFile(program, depth);
  }

  #inScript(text: string, depth: number): string | undefined {
    for (const words of splitScript(text)) {
      const found = this.inCommand(words, depth + 1);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #inShell(args: readonly string[], depth: number): string | undefined {
    const option = args.findIndex((arg) => LINE_OPTION.test(arg));
    if (option !== -1) return this.#inScript(args.slice(option + 1).join(" "), depth);

    this.#led = [];
    const file = args.find((arg) => !arg.startsWith("-")) ?? "";
    const path = resolve(this.#cwd, file);
    const text = readProgram(path);
    return text === undefined && path.includes("$") ? file : this.#inScript(text ?? "", depth);
  }

  /** A script counts as its interpreter. */
  #inFile(program: string, depth: number): string | undefined {
    for (const folder of basename(program) === program ? this.#folders : [""]) {
      const path = resolve(this.#cwd, folder, program);
      const text = readProgram(path);
      if (text === undefined) continue;

      const interpreter = /^#!(?<line>.*)/.exec(text)?.[1]?.trim().split(/\s+/);
      if (interpreter) return this.inCommand([...interpreter, path], depth + 1);
      const isOwn = path.startsWith(this.#rules.root + sep) && !path.includes("node_modules");
      return isOwn ? basename(path) : undefined;
    }
    // After a `cd` to a computed folder, the file is unknown.
    return this.#cwd.includes("$") && program.includes("/") && !/^[/$]/.test(program)
      ? program
      : undefined;
  }
}

/** Returns the name of the first such program, looking into shell lines and scripts. */
export function findUnledProgram(child: Child, rules: ProgramRules): string | undefined {
  return new Search(rules, child).inCommand(child.command, 0);
}
