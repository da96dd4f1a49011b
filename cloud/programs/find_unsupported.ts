/** Checks a command against the closed list, without running it. */
import { Failure, MissingProgram, Unsupported } from "./errors.ts";
import { Files } from "./_files.ts";
import {
  findProgram,
  INSTALLER,
  interpreterOf,
  isBuiltin,
  isDockerWithoutEngine,
  MC_DOWNLOAD,
  POSTGRES,
  PREPARATION,
  S3_CLIENT,
  SHELLS,
} from "./names.ts";
import { readOptions, refuseUnknownOptions } from "./_options.ts";
import { decode } from "./_text.ts";
import { isBrokerClient, refuseUnknownCommand } from "./broker/syntax.ts";
import type { Filesystem } from "./guest.ts";
import { parseAwk } from "./utilities/awk.ts";
import { parseFind } from "./utilities/find.ts";
import { commandOf } from "./utilities/inner_command.ts";
import { parseJq } from "./utilities/jq.ts";
import { parseSed } from "./utilities/sed.ts";
import { readRedisOptions } from "./redis/options.ts";
import { checkAwsCall } from "./s3/aws_syntax.ts";
import { checkMcCall } from "./s3/syntax.ts";
import { applyOptions } from "./shell/options.ts";
import { parseScript } from "./shell/parser.ts";
import { literalOf, nodesOf, type SimpleCommand } from "./shell/syntax.ts";

const MAX_DEPTH = 16;
/** Stands for an argument that is known only when the script runs. */
const UNKNOWN = "\0";
/** The programs that do here all that a script is likely to ask of this machine's. */
// deno-fmt-ignore
const EXACT: readonly string[] = [
  ...POSTGRES, ...SHELLS, "[", "basename", "cat", "cut", "dirname", "echo", "false", "grep", "printf",
  "sleep", "test", "tr", "true",
];
/** These know only the shell's own jobs and programs. */
const INEXACT_BUILTINS = ["fg", "jobs", "kill", "type"];
/** The programs that take a script in a language of their own. */
const PARSERS = { awk: parseAwk, jq: parseJq, sed: parseSed };

export interface CheckOptions {
  /** The names of functions that the script is given. */
  functions?: readonly string[];
  /** Whether to refuse what this machine's shell might do differently, such as a command that is computed. */
  isStrict?: boolean;
  /** Whether it is a set-up script, which may do without some of its steps. */
  isSetUp?: boolean;
}

class Checker {
  /** The programs that are not in the list, unless the scripts turn out to define them. */
  readonly #missing = new Set<string>();
  readonly #functions: Set<string>;
  readonly #checked = new Set<string>();
  readonly #filesystem: Filesystem;
  readonly #files: Files;
  readonly #isStrict: boolean;
  readonly #isSetUp: boolean;
  #setsUpS3 = false;
  /** Whether a script that cannot be read yet may define functions. */
  #isIncomplete = false;

  constructor(
    filesystem: Filesystem,
    { functions, isStrict = false, isSetUp = false }: CheckOptions,
  ) {
    this.#filesystem = filesystem;
    this.#files = new Files(filesystem);
    this.#functions = new Set(functions);
    this.#isStrict = isStrict;
    this.#isSetUp = isSetUp;
  }

  /** @throws {Unsupported} */
  check(argv: readonly string[]): void {
    this.#command(argv, 0);
    const isNeedless = (name: string) =>
      this.#setsUpS3 &&
      (INSTALLER.test(name) || PREPARATION.test(name) ||
        isDockerWithoutEngine(name, this.#filesystem));
    const missing = [...this.#missing].find((name) =>
      !this.#functions.has(name) && !isNeedless(name)
    );
    if (missing !== undefined && !this.#isIncomplete) throw new MissingProgram(missing);
  }

  #command(argv: readonly string[], depth: number): void {
    const [path = "", ...args] = argv;
    const name = findProgram(path, this.#files);
    if (depth > MAX_DEPTH) return;
    if (path === UNKNOWN) return this.#cannotTell();
    if (this.#isStrict && name !== undefined && !EXACT.includes(name)) throw new Unsupported(path);
    if (this.#isStrict && INEXACT_BUILTINS.includes(path)) throw new Unsupported(path);
    const isForS3 = S3_CLIENT.test(name ?? "") || args.some((arg) => MC_DOWNLOAD.test(arg));
    if (this.#isSetUp && depth > 0 && isForS3) {
      this.#setsUpS3 = true;
      return;
    }
    if (name !== undefined || isBuiltin(path)) refuseUnknownOptions({ name: name ?? path, args });

    if (depth > 0 && isBuiltin(path)) this.#builtin(path, args, depth);
    else if (name === undefined) this.#executable(path, args, depth);
    else if (SHELLS.some((shell) => shell === name)) this.#shell(args, depth);
    else if (name.endsWith("-cli")) readRedisOptions({ name, args });
    else if (isBrokerClient(name)) refuseUnknownCommand(name, args, UNKNOWN);
    else if (name === "mc") checkMcCall(args, UNKNOWN);
    else if (name === "aws" || name === "awslocal") checkAwsCall(name, args, UNKNOWN);
    else if (name === "find") parseFind({ args });
    else if (name === "rm") this.#rm(args);
    else if (name === "awk" || name === "jq" || name === "sed") {
      if (!args.includes(UNKNOWN)) PARSERS[name]({ name, args });
    } else {
      const inner = commandOf({ name, args });
      if (inner.length > 0) this.#command(inner, depth + 1);
    }
  }

  #rm(args: readonly string[]): void {
    const options = readOptions("rm", { name: "rm", args });
    const isKept = (path: string) => path !== UNKNOWN && !this.#files.isTemporary(path);
    if (options.has("recursive") && options.operands.some(isKept)) throw new Unsupported("rm -r");
  }

  #builtin(name: string, args: readonly string[], depth: number): void {
    const [first = "-"] = args;
    if (name === "set" && !args.includes(UNKNOWN)) applyOptions(args, new Set());
    else if (name === "eval") this.#script(args.join(" "), depth);
    else if (name === "trap" && first !== "-") this.#script(first, depth);
    else if (name === "exec" || name === "command") {
      if (first[0] !== "-") this.#command(args, depth + 1);
    } else if (name === "." || name === "source") {
      const isRead = this.#file(first, depth);
      this.#isIncomplete ||= !isRead;
    }
  }

  #executable(path: string, args: readonly string[], depth: number): void {
    const text = path.includes("/") ? this.#read(path) : undefined;
    if (text !== undefined) this.#command([...interpreterOf(text), path, ...args], depth + 1);
    // The script may write that file, or change to its folder.
    else if (depth > 0 && /^(?:\.\.?|\/tmp)\//.test(path)) this.#cannotTell();
    else this.#missing.add(path || "an empty command");
  }

  #shell(args: readonly string[], depth: number): void {
    const at = args.findIndex((arg, at) =>
      !/^[-+]/.test(arg) && !/^[-+]\w*o$/.test(args[at - 1] ?? "")
    );
    if (at < 0) this.#cannotTell();
    else if (args.slice(0, at).some((arg) => /^-\w*c/.test(arg))) this.#script(args[at]!, depth);
    else this.#file(args[at]!, depth);
  }

  /** Returns whether the file could be read. */
  #file(path: string, depth: number): boolean {
    const text = this.#read(path);
    this.#script(text ?? UNKNOWN, depth);
    return text !== undefined;
  }

  #script(text: string, depth: number): void {
    if (text.includes(UNKNOWN)) return this.#cannotTell();
    if (this.#checked.has(text)) return;
    this.#checked.add(text);
    for (const node of nodesOf(parseScript(text))) {
      if (node.kind === "function") this.#functions.add(node.name);
      else if (node.kind === "simple") this.#simple(node, depth);
    }
  }

  #simple({ words }: SimpleCommand, depth: number): void {
    try {
      if (words.length > 0) {
        this.#command(words.map((word) => literalOf(word) ?? UNKNOWN), depth + 1);
      }
    } catch (error) {
      // A bad argument is for the program to report.
      if (!(error instanceof Failure)) throw error;
    }
  }

  #read(path: string): string | undefined {
    if (path === UNKNOWN || this.#files.stat(path)?.isDirectory !== false) return undefined;
    return decode(this.#files.read(path));
  }

  #cannotTell(): void {
    if (this.#isStrict) throw new Unsupported("a command that is computed");
  }
}

/** @throws {Unsupported} If a command or its scripts have something that is not supported. */
export function refuseUnsupported(
  argv: readonly string[],
  filesystem: Filesystem,
  options: CheckOptions = {},
): void {
  try {
    new Checker(filesystem, options).check(argv);
  } catch (error) {
    // A syntax error is for the shell to report.
    if (!(error instanceof Failure) || options.isStrict) throw error;
  }
}

/** Says what in a command or its scripts is not supported, without running anything. */
export function findUnsupported(
  argv: readonly string[],
  filesystem: Filesystem,
  options: CheckOptions = {},
): string | undefined {
  try {
    refuseUnsupported(argv, filesystem, options);
    return undefined;
  } catch (error) {
    if (error instanceof Unsupported || error instanceof Failure) return error.message;
    throw error;
  }
}
