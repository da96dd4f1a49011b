/**
 * The parameters and options of each method of `Git`. The checks and their messages read this table.
 *
 * @module
 */
import {
  checkOptions,
  checkValue,
  type CustomRule,
  either,
  oneOf,
  type OptionPolicy,
  type Rule,
} from "../../_internal/options.ts";
import { GitError } from "../errors.ts";

/**
 * A value of a setting or a variable. It is stored as text.
 *
 * @category The class Git
 */
export type ConfigValue = string | number | boolean;

interface Signature {
  /** The parameters before the options, in their order. */
  readonly parameters?: Readonly<Record<string, Rule>>;
  readonly options?: Readonly<Record<string, Rule>>;
  /** Pairs of options of which one would have no effect. */
  readonly exclusive?: readonly (readonly [string, string])[];
}

/** No path, name or setting can hold a NUL. */
function isText(value: unknown): boolean {
  return typeof value === "string" && !value.includes("\0");
}

function isValue(value: unknown): boolean {
  return isText(value) || typeof value === "number" || typeof value === "boolean";
}

function arrayOf(expected: string, test: (item: unknown) => boolean, least = 0): CustomRule {
  return {
    expected,
    test: (value) => Array.isArray(value) && value.length >= least && [...value].every(test),
  };
}

function optional(rule: Rule): CustomRule {
  return either(rule, { expected: "undefined", test: (value) => value == null });
}

const TEXT: CustomRule = { expected: "a string without NUL", test: isText };
/** Text that names a ref or a remote. A wrong one has the code `invalid`. */
const NAME: CustomRule = { ...TEXT };
const OPTIONAL_NAME = optional(NAME);
const PATHS = arrayOf(
  'an array of paths, such as ["."] for everything',
  (path) => isText(path) && path !== "",
  1,
);
const WORDS = arrayOf('an array of strings, such as ["status", "--short"]', isValue);
const DATE: CustomRule = {
  expected: "a valid Date since 1970",
  test: (value) => value instanceof Date && value.getTime() >= 0,
};
const VALUES: CustomRule = {
  expected: "a plain object of strings, numbers and booleans",
  test: (value) =>
    typeof value === "object" && value !== null && !(Symbol.iterator in value) &&
    Object.values(value).every((item) => item === undefined || isValue(item)),
};
const FILES: CustomRule = {
  expected: "a plain object with a string, a Uint8Array or null for each path",
  test: (value) => typeof value === "object" && value !== null && !(Symbol.iterator in value),
};
const CONTENT: CustomRule = {
  expected: "a string, a Uint8Array or null",
  test: (value) => value === null || typeof value === "string" || value instanceof Uint8Array,
};
const FILE_CHANGE = {
  content: either("string", "bytes"),
  type: oneOf("file", "executable", "symlink"),
  renamedFrom: TEXT,
} as const;
const SETTING: CustomRule = {
  expected: "a string, a number, a boolean, an array of those, or undefined",
  test: (value) => value === undefined || [value].flat().every(isValue),
};

const INSTANCE = { config: VALUES, env: VALUES, hooks: "boolean" } as const;
const TRANSFER = { signal: "signal", onProgress: "function", onAuth: "function" } as const;
const DIFF: Signature = {
  options: { from: TEXT, to: TEXT, commit: TEXT, staged: "boolean", paths: PATHS },
  exclusive: [["to", "staged"], ["commit", "from"], ["commit", "to"], ["commit", "staged"]],
};
const PICK: Signature = { parameters: { revision: NAME }, options: { mainline: "nonNegative" } };
const TARGET = {
  branch: TEXT,
  author: TEXT,
  committer: TEXT,
  committerDate: DATE,
  dryRun: "boolean",
} as const;
const COMMIT_FILES: Signature = {
  parameters: { message: TEXT, files: FILES },
  options: {
    branch: TEXT,
    base: TEXT,
    author: TEXT,
    date: DATE,
    committer: TEXT,
    committerDate: DATE,
    allowEmpty: "boolean",
    sign: "boolean",
  },
};
const READ: Signature = { parameters: { revision: TEXT, path: TEXT } };

/** The signatures, by the names of their methods. */
export const SIGNATURES: Readonly<Record<string, Signature>> = {
  abort: { options: { keepWork: "boolean", discardConflicts: "boolean" } },
  bisect: { parameters: { good: NAME, bad: NAME, isGood: "function" } },
  blame: { ...READ, options: { signal: "signal" } },
  branch: {
    parameters: { name: NAME },
    options: { start: TEXT, delete: "boolean", force: "boolean" },
    exclusive: [["delete", "start"]],
  },
  branches: {},
  changedFiles: {
    parameters: { revision: OPTIONAL_NAME },
    options: { from: TEXT, paths: PATHS, renames: "boolean" },
  },
  checkout: { parameters: { revision: NAME }, options: { create: "boolean", force: "boolean" } },
  cherryPick: PICK,
  clone: {
    parameters: { url: NAME, directory: TEXT },
    options: {
      bare: "boolean",
      branch: TEXT,
      depth: "nonNegative",
      submodules: "boolean",
      ...TRANSFER,
      ...INSTANCE,
    },
    exclusive: [["bare", "submodules"]],
  },
  commit: {
    parameters: { message: optional(TEXT) },
    options: {
      all: "boolean",
      amend: "boolean",
      allowEmpty: "boolean",
      author: TEXT,
      date: DATE,
      paths: PATHS,
      sign: "boolean",
    },
  },
  commitEdit: { ...COMMIT_FILES, options: { ...COMMIT_FILES.options, followRenames: "boolean" } },
  commitFiles: COMMIT_FILES,
  continue: {},
  currentBranch: {},
  diff: DIFF,
  diffBytes: DIFF,
  fetch: {
    parameters: { remote: OPTIONAL_NAME },
    options: { prune: "boolean", tags: "boolean", depth: "nonNegative", ...TRANSFER },
  },
  findFile: READ,
  findTextFile: { ...READ, options: { keepByteOrderMark: "boolean" } },
  getConfig: { parameters: { key: TEXT } },
  getConfigValues: { parameters: { key: TEXT } },
  init: {
    parameters: { directory: TEXT },
    options: { bare: "boolean", initialBranch: TEXT, ...INSTANCE },
  },
  listTree: {
    parameters: { revision: OPTIONAL_NAME },
    options: { path: TEXT, recursive: "boolean" },
  },
  log: {
    parameters: { revision: OPTIONAL_NAME },
    options: {
      limit: "nonNegative",
      paths: PATHS,
      since: DATE,
      follow: "boolean",
      skip: "nonNegative",
      signal: "signal",
    },
  },
  merge: {
    parameters: { revision: NAME },
    options: {
      message: TEXT,
      noFastForward: "boolean",
      fastForwardOnly: "boolean",
      squash: "boolean",
      ...TARGET,
    },
    exclusive: [["noFastForward", "fastForwardOnly"]],
  },
  mergeBase: { parameters: { first: NAME, second: NAME } },
  open: { parameters: { directory: TEXT }, options: INSTANCE },
  pull: { options: { rebase: "boolean", fastForwardOnly: "boolean", ...TRANSFER } },
  push: {
    parameters: {
      remote: OPTIONAL_NAME,
      refspecs: optional(arrayOf('an array of strings, such as ["main"],', isText)),
    },
    options: { force: "boolean", tags: "boolean", setUpstream: "boolean", ...TRANSFER },
  },
  readFile: READ,
  readFiles: {
    parameters: { revision: OPTIONAL_NAME },
    options: { paths: PATHS, signal: "signal" },
  },
  readTextFile: { ...READ, options: { keepByteOrderMark: "boolean" } },
  rebase: { parameters: { upstream: NAME }, options: { onto: TEXT, autostash: "boolean" } },
  remove: { parameters: { paths: PATHS }, options: { cached: "boolean", force: "boolean" } },
  reset: {
    parameters: { revision: NAME, mode: oneOf("soft", "mixed", "hard", "keep", undefined) },
  },
  resolve: { parameters: { revision: NAME } },
  restore: { parameters: { paths: PATHS }, options: { source: TEXT } },
  revert: { ...PICK, options: { ...PICK.options, ...TARGET } },
  run: { parameters: { args: WORDS, input: optional(either("string", "bytes")) } },
  runBytes: { parameters: { args: WORDS, input: optional("bytes") } },
  setConfig: { parameters: { key: TEXT, value: SETTING } },
  stage: { parameters: { paths: PATHS }, options: { force: "boolean" } },
  stash: { options: { message: TEXT, untracked: "boolean" } },
  stashPop: {},
  status: { options: { ignored: "boolean", signal: "signal" } },
  tag: {
    parameters: { name: NAME },
    options: { target: TEXT, message: TEXT, delete: "boolean", force: "boolean" },
    exclusive: [["delete", "target"], ["delete", "message"]],
  },
  tags: {},
  unstage: { parameters: { paths: PATHS } },
};

/** Returns the error for a call that cannot work, with the form of a right one. */
export function misuse(method: string, problem: string): GitError {
  return policyOf(method, "usage").error(`Cannot use Git.${method}(): ${problem}`);
}

function policyOf(
  method: string,
  code: "usage" | "invalid",
): OptionPolicy & { error(message: string): GitError } {
  function error(message: string): GitError {
    const { parameters = {}, options } = SIGNATURES[method]!;
    const names = Object.keys(parameters);
    if (options) names.push(`{ ${Object.keys(options).join(", ")} }`);

    const sentence = /[.?]$/.test(message) ? message : `${message}.`;
    return new GitError(code, `${sentence} Write ${method}(${names.join(", ")}).`);
  }
  // Without its value, a `base` would turn off the check for concurrent edits.
  return { error, guards: ["base"] };
}

/** Checks a value of `files`: a content, or an object that sets at least one part of a change. */
function checkFile(owner: string, name: string, value: unknown, policy: OptionPolicy): void {
  const parts = value as Record<string, unknown> | null | undefined;
  const isChange = Object.keys(FILE_CHANGE).some((key) => parts?.[key] != null);
  const isUpdate = isChange && typeof value === "object";
  // An object with only unknown keys is refused for those, so that a misspelling is named.
  if (isUpdate || parts?.constructor === Object) {
    checkOptions(`${owner}, ${name}`, parts!, FILE_CHANGE, policy);
  }
  if (!isUpdate) checkValue(owner, name, value, CONTENT, policy);
}

function isFilledPlainObject(value: unknown): boolean {
  return value?.constructor === Object && Object.keys(value).length > 0;
}

/** Tells a method's options from the event, error or other value that a callback is given. */
export function holdsOptions(method: string, value: unknown): boolean {
  const names = Object.keys(SIGNATURES[method]!.options ?? {});
  return isFilledPlainObject(value) || names.some((name) => name in Object(value));
}

/**
 * Checks the arguments of a call, and returns its options, converted.
 *
 * @throws {GitError} With the code `usage`, or `invalid` for a name.
 */
export function checkCall<Options extends object>(
  method: string,
  args: ArrayLike<unknown>,
  options?: Options,
): Options {
  const { parameters = {}, options: rules, exclusive = [] } = SIGNATURES[method]!;
  const owner = `Git.${method}()`;

  const given = options as Record<string, unknown>;
  const paths = parameters.paths ? args[0] : rules?.paths && given?.paths;
  if (Array.isArray(paths) && paths.length === 0) {
    throw misuse(method, 'the array of paths is empty; ["."] means everything');
  }

  const entries = Object.entries(parameters);
  for (const [position, [name, rule]] of entries.entries()) {
    const code = rule === NAME || rule === OPTIONAL_NAME ? "invalid" : "usage";
    checkValue(owner, name, args[position], rule, policyOf(method, code));
    for (const [path, content] of rule === FILES ? Object.entries(args[position] as object) : []) {
      checkFile(owner, `${name}.${path}`, content, policyOf(method, code));
    }
  }

  // Other surplus arguments pass, such as the index that `map()` adds.
  const surplus = args[entries.length + (rules ? 1 : 0)];
  if (isFilledPlainObject(surplus)) throw misuse(method, "it takes no options in that place");

  const checked = checkOptions(owner, given, rules ?? {}, policyOf(method, "usage"));
  for (const [first, second] of exclusive) {
    if (checked[first] && checked[second]) {
      throw misuse(method, `give "${first}" or "${second}", not both`);
    }
  }
  return (checked && copyOptions(checked, Object.keys(rules ?? {}))) as Options;
}

/** Copies the options of a call, which may wait for its turn while the caller changes them. */
function copyOptions(options: Record<string, unknown>, names: readonly string[]): object {
  const copy: Record<string, unknown> = {};
  for (const name of names) {
    const value = options[name];
    if (Array.isArray(value)) copy[name] = [...value];
    else if (value instanceof Date) copy[name] = new Date(value);
    else if (typeof value === "function") copy[name] = value.bind(options);
    else if (value != null) copy[name] = value;
  }
  return copy;
}
