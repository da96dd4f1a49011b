/**
 * The options that come before the name of a command.
 *
 * @module
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { nativePath } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { canonicalKey } from "../config.ts";
import { splitAssignment } from "../repository/config_files.ts";
import { GitError } from "../errors.ts";
import { die, Exit, type GlobalOptions } from "../verbs/context.ts";
import { exportSettings } from "../verbs/settings.ts";

/**
 * An option's effect: on the environment, which other programs inherit, or on this command line.
 */
interface LeadingOption {
  /** What its value is called, if it takes one. */
  readonly takes?: string;
  /** The variable that receives the value, or else `fixed`. */
  readonly variable?: string;
  readonly fixed?: string;
  readonly apply?: (global: GlobalOptions, value: ByteString) => void;
}

function enterFolder(global: GlobalOptions, folder: ByteString): void {
  try {
    global.launchDirectory ??= encodeText(currentProcess().cwd());
  } catch {
    // The user's folder is gone, so there is none to spare.
    global.launchDirectory = "/";
  }

  try {
    currentProcess().chdir(nativePath(folder || "."));
  } catch (error) {
    throwIfDenial(error);
    die(`Cannot enter the folder '${folder}'`);
  }
}

function override(
  { overrides }: GlobalOptions,
  key: ByteString,
  value: ByteString | undefined,
): void {
  try {
    overrides.push([canonicalKey(key.trim()), value]);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    throw new Exit(
      128,
      `error: ${error.message}\nfatal: Cannot use the settings among the arguments\n`,
    );
  }
}

function overrideByVariable(global: GlobalOptions, text: ByteString): void {
  const { key, variable } = /^(?<key>.*)=(?<variable>[^=]+)$/s.exec(text)?.groups ?? {};
  const value = (variable && currentProcess().env.get(variable)) ??
    die(`--config-env takes KEY=VARIABLE with a variable that is set, not '${text}'`);
  override(global, key!, encodeText(value));
}

function goBare(global: GlobalOptions): void {
  const process = currentProcess();
  global.bare = true;
  process.env.set("GIT_DIR", process.env.get("GIT_DIR") ?? process.cwd());
}

const PAGER: LeadingOption = { apply: (global) => global.paginate = true };
const NO_PAGER: LeadingOption = { apply: (global) => global.noPager = true };

const OPTIONS: Readonly<Record<string, LeadingOption>> = {
  "--bare": { variable: "GIT_IMPLICIT_WORK_TREE", fixed: "0", apply: goBare },
  "--config-env": { takes: "KEY=VARIABLE", apply: overrideByVariable },
  "--exec-path": { takes: "a folder", variable: "GIT_EXEC_PATH" },
  "--git-dir": {
    takes: "a folder",
    variable: "GIT_DIR",
    apply: (global, path) => global.gitDir = path,
  },
  "--glob-pathspecs": { variable: "GIT_GLOB_PATHSPECS", fixed: "1" },
  "--icase-pathspecs": { variable: "GIT_ICASE_PATHSPECS", fixed: "1" },
  "--literal-pathspecs": { variable: "GIT_LITERAL_PATHSPECS", fixed: "1" },
  "--namespace": { takes: "a name", variable: "GIT_NAMESPACE" },
  "--no-optional-locks": { variable: "GIT_OPTIONAL_LOCKS", fixed: "0" },
  "--no-pager": NO_PAGER,
  "--no-replace-objects": { variable: "GIT_NO_REPLACE_OBJECTS", fixed: "1" },
  "--noglob-pathspecs": { variable: "GIT_NOGLOB_PATHSPECS", fixed: "1" },
  "--paginate": PAGER,
  "--super-prefix": { takes: "a path" },
  "--work-tree": {
    takes: "a folder",
    variable: "GIT_WORK_TREE",
    apply: (global, path) => global.workTree = path,
  },
  "-C": { takes: "a folder", apply: enterFolder },
  "-P": NO_PAGER,
  "-c": { takes: "KEY=VALUE", apply: (global, text) => override(global, ...splitAssignment(text)) },
  "-p": PAGER,
};

/** Takes one option and its value from the front of `words`. */
function takeOption(words: ByteString[], usage: string): [LeadingOption, ByteString] {
  const word = words.shift()!;
  const [name, attached] = word.startsWith("--") ? splitAssignment(word) : [word];
  const option = OPTIONS[name];
  if (option === undefined || (attached !== undefined && !option.takes)) {
    throw new Exit(129, `Unknown option ${word}\n${usage}`);
  }

  const value = option.takes ? attached ?? words.shift() : option.fixed ?? "";
  if (value === undefined) {
    throw new Exit(129, `The option ${name} needs ${option.takes}\n${usage}`);
  }
  return [option, value];
}

/**
 * Puts the options before the first word that `isCommand` into effect, and returns the other words.
 */
export function applyLeadingOptions(
  args: readonly ByteString[],
  isCommand: (word: ByteString) => boolean,
  usage: string,
): { global: GlobalOptions; words: ByteString[] } {
  const words = [...args];
  const taken: [LeadingOption, ByteString][] = [];
  while (words.length > 0 && !isCommand(words[0]!)) taken.push(takeOption(words, usage));

  const global: GlobalOptions = { overrides: [], noPager: false, paginate: false };
  for (const [{ variable, apply }, value] of taken) {
    if (variable !== undefined) currentProcess().env.set(variable, decodeText(value));
    apply?.(global, value);
  }

  exportSettings(global.overrides.splice(0));
  return { global, words };
}
