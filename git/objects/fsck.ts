/**
 * Checks of single objects: what `git fsck` says about trees, commits and tags.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type ByteString, toByteString, toHex } from "../_bytes.ts";
import { parseConfig } from "../config.ts";
import { corrupt, GitError } from "../errors.ts";
import type { HashAlgorithm, ObjectId, ObjectType } from "./hash_algorithm.ts";
import {
  type GitObject,
  isGitlinkMode,
  isHex,
  isLinkMode,
  isObjectType,
  isTreeMode,
  parseCommit,
  parseTag,
  parseTree,
} from "./objects.ts";
import { isRefName } from "../refs/ref_name.ts";
import { isDotFile, isDotGit } from "../worktree/safe_path.ts";

/** One finding. */
export interface FsckProblem {
  /** Git's word for it, such as `missingEmail`. */
  readonly id: string;
  /** How bad it is by default. */
  readonly severity: FsckSeverity;
  /** The description of the problem. */
  readonly message: string;
}

/** The problems of trees, by the ids and severities of git-fsck, "Fsck messages". */
const TREE_PROBLEMS = {
  badTree: ["error", "the entries cannot be read"],
  gitmodulesSymlink: ["error", ".gitmodules must not be a symbolic link"],
  gitattributesSymlink: ["info", ".gitattributes is a symbolic link, which is not followed"],
  gitignoreSymlink: ["info", ".gitignore is a symbolic link, which is not followed"],
  mailmapSymlink: ["info", ".mailmap is a symbolic link, which is not followed"],
  nullSha1: ["warn", "an entry has an ID of all zeros"],
  fullPathname: ["warn", "an entry's name has a slash"],
  hasDot: ["warn", "an entry is named '.'"],
  hasDotdot: ["warn", "an entry is named '..'"],
  hasDotgit: ["warn", "an entry is named '.git'"],
  zeroPaddedFilemode: ["warn", "an entry's mode begins with a zero"],
  badFilemode: ["info", "an entry has an unknown mode"],
  duplicateEntries: ["error", "two entries have the same name"],
  treeNotSorted: ["error", "the entries are out of order"],
} as const;

type TreeProblem = keyof typeof TREE_PROBLEMS;

const USUAL_MODES = new Set(["100644", "100755", "120000", "160000", "40000"]);
/** Early versions of Git wrote this mode, so only a strict check minds it. */
const GROUP_WRITABLE_MODE = "100664";
/** A name without any of this cannot be taken for a special one, on any file system. */
const ODD_NAME = /^\.|[/\\~\x80-\xff]/;
/** The files that Git itself reads from a worktree, without their dot. */
const DOT_FILES = ["gitmodules", "gitattributes", "gitignore", "mailmap"] as const;

/** The special names that a name may be taken for. */
interface NameVerdict {
  readonly problems: readonly TreeProblem[];
  readonly dotFiles: readonly typeof DOT_FILES[number][];
}

/**
 * The severity of a problem in an object, as in the settings `fsck.<name>`.
 *
 * @category Objects and packs
 */
export type FsckSeverity = "error" | "warn" | "info" | "ignore";

/**
 * Options of a check of objects.
 *
 * @category Objects and packs
 */
export interface ObjectCheckerOptions {
  /** Warnings are errors. @default {false} */
  strict?: boolean;
  /** Severities by the lower-case name of a problem (`fsck.<name>`). @default {none} */
  severities?: ReadonlyMap<string, FsckSeverity>;
  /** Objects whose problems are not reported (`fsck.skipList`). @default {none} */
  skip?: ReadonlySet<ObjectId>;
}

/** The object type that the mode of a tree entry implies. */
export type LinkedType = "tree" | "blob";

/** Called with each entry of a tree but submodules: where its raw id stands, and what it should be. */
export type TreeLinkVisitor = (idAt: number, type: LinkedType) => void;

/** Names that may be special are judged once; at most so many are remembered. */
const MAX_KNOWN_NAMES = 10_000;

/** Checks objects one after another, and at the end what trees say of blobs. */
export class ObjectChecker {
  readonly #algorithm: HashAlgorithm;
  readonly #options: ObjectCheckerOptions;
  readonly #knownNames = new Map<ByteString, NameVerdict>();
  /** The objects that trees use as special files. They are examined once all trees are known. */
  readonly #roles = new Map<ObjectId, Set<Role>>();

  /** Takes what to check by. */
  constructor(algorithm: HashAlgorithm, options: ObjectCheckerOptions = {}) {
    this.#algorithm = algorithm;
    this.#options = options;
  }

  /** The problems of an object that are to be told, as errors and warnings. */
  check(id: ObjectId, type: ObjectType, data: Uint8Array): FsckProblem[] {
    let found: FsckProblem[];
    switch (type) {
      case "tree":
        found = this.tree(data);
        break;
      case "commit":
        found = checkFields("commit", data, this.#algorithm);
        break;
      case "tag":
        found = checkFields("tag", data, this.#algorithm);
        break;
      case "blob":
        return NO_PROBLEMS;
    }
    if (found.length === 0) return NO_PROBLEMS;
    return this.#judge(id, type, found);
  }

  #judge(id: ObjectId, type: ObjectType, found: FsckProblem[]): FsckProblem[] {
    if (this.#options.skip?.has(id)) return NO_PROBLEMS;
    const out: FsckProblem[] = [];
    for (const { id: name, severity, message } of found) {
      let actual: FsckSeverity = this.#options.severities?.get(name.toLowerCase()) ?? severity;
      if (
        actual === "warn" && severity === "warn" && this.#options.strict &&
        !this.#options.severities?.has(name.toLowerCase())
      ) actual = "error";
      if (actual === "ignore") continue;
      const told = actual === "error" ? "error" : "warn";
      out.push(problem(name, told, message));
      // A misplaced part is the only problem reported.
      if (told === "error" && type !== "tree" && type !== "blob") break;
    }
    return out;
  }

  /** The problems of a tree with the severities they have by default; entries go to `visit`. */
  tree(data: Uint8Array, visit?: TreeLinkVisitor): FsckProblem[] {
    const text = toByteString(data);
    const { rawSize } = this.#algorithm;
    const zeroId = "\0".repeat(rawSize);
    const found = new Set<TreeProblem>();
    const sortKeys: ByteString[] = [];

    for (let at = 0; at < text.length;) {
      const space = text.indexOf(" ", at);
      const idAt = text.indexOf("\0", space) + 1;
      const mode = space < 0 ? undefined : this.#mode(text.slice(at, space), found);
      if (mode === undefined || idAt <= space + 2 || idAt + rawSize > text.length) {
        found.add("badTree");
        break;
      }

      const name = text.slice(space + 1, idAt - 1);
      at = idAt + rawSize;
      sortKeys.push(isTreeMode(mode) ? `${name}/` : name);
      if (data[idAt] === 0 && text.startsWith(zeroId, idAt)) found.add("nullSha1");
      if (ODD_NAME.test(name)) this.#oddEntry(name, mode, toHex(data, idAt, at), found);
      if (!isGitlinkMode(mode)) visit?.(idAt, isTreeMode(mode) ? "tree" : "blob");
    }

    checkOrder(sortKeys, found);
    if (found.size === 0) return [];
    return Object.entries(TREE_PROBLEMS).filter(([id]) => found.has(id as TreeProblem))
      .map(([id, [severity, message]]) => problem(id, severity, message));
  }

  /** Reads an entry's mode; `undefined` if it is not an octal number. */
  #mode(text: string, found: Set<TreeProblem>): number | undefined {
    if (USUAL_MODES.has(text)) return parseInt(text, 8);
    if (!/^[0-7]+$/.test(text)) return undefined;

    const digits = text.replace(/^0+/, "");
    const isTolerated = digits === GROUP_WRITABLE_MODE && !this.#options.strict;
    if (digits !== text) found.add("zeroPaddedFilemode");
    if (!USUAL_MODES.has(digits) && !isTolerated) found.add("badFilemode");
    return parseInt(text.slice(-6), 8);
  }

  /** Checks an entry whose name may be special, and notes the blobs whose content matters. */
  #oddEntry(name: ByteString, mode: number, id: ObjectId, found: Set<TreeProblem>): void {
    if (this.#knownNames.size >= MAX_KNOWN_NAMES) this.#knownNames.clear();
    const { problems, dotFiles } = getOrInsert(this.#knownNames, name, () => judgeName(name));

    for (const problem of problems) found.add(problem);
    for (const file of dotFiles) {
      if (isLinkMode(mode)) found.add(`${file}Symlink`);
      else if (file in CONTENT_CHECKS) {
        getOrInsert(this.#roles, id, () => new Set<Role>()).add(file as Role);
      }
    }
  }

  /** Checks the content of the special files that the trees have named. */
  *finish(
    read: (id: ObjectId) => GitObject | undefined,
  ): Generator<{ id: ObjectId; type: ObjectType; problem: FsckProblem }> {
    for (const [id, roles] of this.#roles) {
      const object = read(id);
      const type = object?.type ?? "blob";
      if (object !== undefined) this.#roles.delete(id);

      const found = [...roles].flatMap((role) => checkInRole(object, role));
      yield* this.#judge(id, type, found).map((problem) => ({ id, type, problem }));
    }
  }
}

const CONTENT_CHECKS = { gitattributes: checkAttributes, gitmodules: checkSubmodules };

/** A file whose content can do harm, without its dot. */
type Role = keyof typeof CONTENT_CHECKS;

function checkInRole(object: GitObject | undefined, role: Role): FsckProblem[] {
  if (object?.type === "blob") return CONTENT_CHECKS[role](object.data);

  const [ending, state] = object ? ["Blob", `a ${object.type}`] : ["Missing", "missing"];
  return [problem(role + ending, "error", `.${role} must be a file, but it is ${state}`)];
}

const NO_PROBLEMS: FsckProblem[] = [];

/** The names that are a problem as they are spelled. */
const BAD_SPELLINGS = [["fullPathname", /\//], ["hasDot", /^\.$/], [
  "hasDotdot",
  /^\.\.$/,
]] as const;

/** The special files that a part of a name may be on some file system, without their dot. */
function aliasesOf(part: ByteString, depth: number, parts: ByteString[]): string[] {
  const watched = depth === 0 ? DOT_FILES : ["gitmodules"] as const;
  // HFS+ sees the first part only as the start of the whole name.
  return isDotGit(depth === 0 ? parts.join("\\") : part)
    ? ["git"]
    : watched.filter((file) => isDotFile(part, file));
}

function judgeName(name: ByteString): NameVerdict {
  // On Windows, a name with backslashes is a path.
  const aliases = new Set(name.split("\\").flatMap(aliasesOf));
  const misspelled = BAD_SPELLINGS.filter(([, pattern]) => pattern.test(name)).map(([id]) => id);
  return {
    problems: aliases.has("git") ? [...misspelled, "hasDotgit"] : misspelled,
    dotFiles: DOT_FILES.filter((file) => aliases.has(file)),
  };
}

/** Checks the names of a tree, in which those of trees end in a slash. */
function checkOrder(keys: readonly ByteString[], found: Set<TreeProblem>): void {
  const nameOf = (key: ByteString) => key.endsWith("/") ? key.slice(0, -1) : key;

  // In a sorted tree, all that lies between two entries of one name begins with that name.
  let mayRepeat = false;
  for (let i = 1; i < keys.length; i++) {
    const [before, key] = [keys[i - 1]!, keys[i]!];
    if (before > key && nameOf(before) !== nameOf(key)) found.add("treeNotSorted");
    mayRepeat ||= before >= key || (key.endsWith("/") && before.startsWith(nameOf(key)));
  }
  if (mayRepeat && new Set(keys.map(nameOf)).size < keys.length) found.add("duplicateEntries");
}

/**
 * Checks the content of an object alone.
 *
 * @returns Its problems, with the severity that they have by default.
 */
export function checkObject(
  type: ObjectType,
  data: Uint8Array,
  algorithm: HashAlgorithm,
): FsckProblem[] {
  switch (type) {
    case "tree":
      return new ObjectChecker(algorithm).tree(data);
    case "commit":
      return checkFields("commit", data, algorithm);
    case "tag":
      return checkFields("tag", data, algorithm);
    case "blob":
      return [];
  }
}

function problem(id: string, severity: FsckSeverity, message: string): FsckProblem {
  return { id, severity, message };
}

/** The parts of `Name <email> seconds zone`, each with the problem of a line that lacks it. */
const IDENT_GRAMMAR: readonly (readonly [part: RegExp, id: string, message: string])[] = [
  [/^(?!<)/, "missingNameBeforeEmail", "has no name before the address"],
  [/^(?![^<]*>)/, "badName", "has a '>' in the name"],
  [/^(?=.*<)/s, "missingEmail", "has no address"],
  [/^[^<]* </, "missingSpaceBeforeEmail", "has no space before the address"],
  [/^[^<>]*>/, "badEmail", "has an address that does not end in '>'"],
  [/^ /, "missingSpaceBeforeDate", "has no space before the time"],
  [/^(?!0[^ ])/, "zeroPaddedDate", "has a time that begins with a zero"],
  [
    /^(?!-\d|\d{20}|9(?:[3-9]\d|2[3-9])\d{16})/,
    "badDateOverflow",
    "has a time that is out of range",
  ],
  [/^\d+ /, "badDate", "has a time that is not a number"],
  [/^[+-]\d{4}$/, "badTimezone", "has a time zone that is not like +0100"],
];

/** Returns the problems of the values of all lines with a key. */
type ValueCheck = (values: ByteString[], key: string, algorithm: HashAlgorithm) => FsckProblem[];

/** A run of header lines with the same key. */
interface Field {
  readonly key: string;
  readonly repeats?: boolean;
  /** The problem of an object without such a line. */
  readonly absent?: readonly [id: string, severity: FsckSeverity];
  readonly checks: readonly ValueCheck[];
}

function objectIds(id: string): ValueCheck {
  return (values, key, { hexSize }) =>
    values.every((value) => isHex(value.toLowerCase(), hexSize))
      ? []
      : [problem(id, "error", `the '${key}' line does not hold an object ID`)];
}

function identProblem(line: ByteString, key: string): FsckProblem | undefined {
  let rest = line;
  for (const [part, id, message] of IDENT_GRAMMAR) {
    if (!part.test(rest)) return problem(id, "error", `the '${key}' line ${message}`);
    rest = rest.replace(part, "");
  }
  return undefined;
}

const idents: ValueCheck = (values, key) => values.flatMap((line) => identProblem(line, key) ?? []);

/** Whether `fsck` accepts the value of an `author` or `committer` line. */
export function isSoundIdent(line: ByteString): boolean {
  return identProblem(line, "author") === undefined;
}

const oneAuthor: ValueCheck = ({ length }) =>
  length > 1 ? [problem("multipleAuthors", "error", "there is more than one 'author' line")] : [];

const tagNames: ValueCheck = (values) =>
  values.filter((name) => !isRefName(`refs/tags/${name}`))
    .map((name) => problem("badTagName", "info", `'${name}' cannot be the name of a ref`));

const typeNames: ValueCheck = (values) =>
  values.filter((name) => !isObjectType(name))
    .map((name) => problem("badType", "error", `'${name}' is not a type of object`));

/** The fields that commits and tags begin with, in the order of their formats. */
const FIELDS: Readonly<Record<"commit" | "tag", readonly Field[]>> = {
  commit: [
    { key: "tree", absent: ["missingTree", "error"], checks: [objectIds("badTreeSha1")] },
    { key: "parent", repeats: true, checks: [objectIds("badParentSha1")] },
    {
      key: "author",
      repeats: true,
      absent: ["missingAuthor", "error"],
      checks: [idents, oneAuthor],
    },
    { key: "committer", absent: ["missingCommitter", "error"], checks: [idents] },
  ],
  tag: [
    { key: "object", absent: ["missingObject", "error"], checks: [objectIds("badObjectSha1")] },
    { key: "type", absent: ["missingTypeEntry", "error"], checks: [typeNames] },
    { key: "tag", absent: ["missingTagEntry", "error"], checks: [tagNames] },
    { key: "tagger", absent: ["missingTaggerEntry", "info"], checks: [idents] },
  ],
};

function checkFields(
  type: keyof typeof FIELDS,
  data: Uint8Array,
  algorithm: HashAlgorithm,
): FsckProblem[] {
  const text = toByteString(data);
  // The header is readable up to the first of these.
  const { 0: stop, index } = /\0|\n\n|\n?$/.exec(text)!;
  if (stop === "") {
    return [problem("unterminatedHeader", "error", "the header's last line has no end")];
  }
  if (stop === "\0") {
    return [problem("nulInHeader", "error", `the header has a NUL at byte ${index}`)];
  }

  const lines = text.slice(0, index).split("\n");
  const problems = FIELDS[type].flatMap(({ key, repeats, absent, checks }) => {
    const end = lines.findIndex((line, at) => !line.startsWith(`${key} `) || (at > 0 && !repeats));
    const values = lines.splice(0, end < 0 ? lines.length : end).map((line) =>
      line.slice(key.length + 1)
    );
    return values.length === 0 && absent !== undefined
      ? problem(...absent, `the '${key}' line is missing`)
      : checks.flatMap((check) => check(values, key, algorithm));
  });

  if (type === "tag" && lines.length > 0) {
    problems.push(problem("extraHeaderEntry", "ignore", "a line follows the 'tagger' line"));
  }
  if (type === "commit" && text.includes("\0")) {
    problems.push(problem("nulInCommit", "warn", "the message has a NUL"));
  }
  return problems;
}

/** The largest `.gitattributes` that is read (bytes). */
const MAX_ATTRIBUTES = 100 * 1024 * 1024;
/** The longest line of a `.gitattributes` that is read (bytes). */
const MAX_ATTRIBUTES_LINE = 2048;

/** Whether some window of `limit` bytes lacks a line feed. Each hop passes all lines of a window. */
function hasLongLine(data: Uint8Array, limit: number): boolean {
  let rest = data;
  for (let hop = 1; hop > 0 && rest.length >= limit; rest = rest.subarray(hop)) {
    hop = rest.lastIndexOf(0x0a, limit - 1) + 1;
  }
  return rest.length >= limit;
}

function checkAttributes(data: Uint8Array): FsckProblem[] {
  const isLarge = data.length > MAX_ATTRIBUTES;
  if (!isLarge && !hasLongLine(data, MAX_ATTRIBUTES_LINE)) return [];

  return [
    isLarge
      ? problem("gitattributesLarge", "error", ".gitattributes exceeds the size limit")
      : problem(
        "gitattributesLineLength",
        "error",
        "a line of .gitattributes exceeds the length limit",
      ),
  ];
}

/** Whether a submodule's name would lead out of `modules/`. */
function isBadSubmoduleName(name: ByteString): boolean {
  return name === "" || name.split(/[\\/]/).includes("..");
}

/** A dangerous value in `.gitmodules`. */
interface Hazard {
  readonly variables: readonly string[];
  readonly value: { test(value: ByteString): boolean };
  readonly why: string;
}

const WEB_URL =
  /^(?:https?|ftps?):(?:(?::[A-Za-z][A-Za-z0-9+.-]*:)?\/\/(?:[^/?#]*@)?(?<host>[^:/?#]*)|:)/;
const CLIMB = /^(?<steps>(?:\.\.?[/\\])+)[:/]/;

const HAZARDS: readonly Hazard[] = [
  { variables: ["update"], value: /^!/, why: "runs a command" },
  { variables: ["path", "url"], value: /^-/, why: "could be taken for an option" },
  {
    // A credential helper would answer it with any password that it has.
    variables: ["url"],
    value: { test: (url) => WEB_URL.test(url) && !WEB_URL.exec(url)!.groups!.host },
    why: "has no host",
  },
  {
    variables: ["url"],
    value: { test: (url) => CLIMB.exec(url)?.groups?.steps?.includes("..") ?? false },
    why: "could replace the superproject's host",
  },
  {
    variables: ["url"],
    value: /^(?:\.\.?[/\\]|git:\/\/|(?:https?|ftps?):(?::|\/\/)).*?(?:\n|%0[aA])/s,
    why: "could add a line to a protocol",
  },
];

const SUBMODULE_KEY = /^submodule\.(?<name>.*)\.(?<variable>[^.]*)$/s;

function checkSubmodules(data: Uint8Array): FsckProblem[] {
  let tokens: ReturnType<typeof parseConfig>;
  try {
    tokens = parseConfig(toByteString(data), ".gitmodules");
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    return [problem("gitmodulesParse", "info", ".gitmodules has a syntax error")];
  }

  const settings = tokens.filter(({ kind }) => kind === "entry").flatMap(({ key, value }) => {
    const parts = SUBMODULE_KEY.exec(key)?.groups;
    return parts ? { name: parts.name!, variable: parts.variable!, text: value ?? "" } : [];
  });
  const names = settings.map(({ name }) => name);
  const report = (part: string, text: ByteString, why: string) =>
    problem(
      `gitmodules${part[0]!.toUpperCase()}${part.slice(1)}`,
      "error",
      `a submodule's ${part} ${why}: ${text}`,
    );

  return [
    ...names.filter(isBadSubmoduleName).map((name) =>
      report("name", name, "leads out of its folder")
    ),
    ...HAZARDS.flatMap(({ variables, value, why }) =>
      settings.filter(({ variable, text }) => variables.includes(variable) && value.test(text)).map(
        ({ variable, text }) => report(variable, text, why),
      )
    ),
  ];
}

/** Whether everything that received objects refer to is there, as what they say it is. */
export class LinkChecker {
  readonly #algorithm: HashAlgorithm;
  readonly #received = new Map<ObjectId, ObjectType>();
  readonly #wanted = new Map<ObjectId, ObjectType>();

  /** Starts with nothing received. */
  constructor(algorithm: HashAlgorithm) {
    this.#algorithm = algorithm;
  }

  /** Takes a received object. Throws `GitError` ("corrupt") if it cannot be read. */
  add(id: ObjectId, type: ObjectType, data: Uint8Array): void {
    this.#received.set(id, type);
    const want = (target: ObjectId, kind: ObjectType): void => void this.#wanted.set(target, kind);
    if (type === "commit") {
      const commit = parseCommit(data, this.#algorithm);
      want(commit.tree, "tree");
      for (const parent of commit.parents) want(parent, "commit");
    } else if (type === "tree") {
      for (const entry of parseTree(data, this.#algorithm)) {
        if (isTreeMode(entry.mode)) want(entry.id, "tree");
        else if (!isGitlinkMode(entry.mode)) want(entry.id, "blob");
      }
    } else if (type === "tag") {
      const tag = parseTag(data, this.#algorithm);
      if (isObjectType(tag.type)) want(tag.object, tag.type);
    }
  }

  /** Throws `GitError` ("corrupt") for a link that leads nowhere, or to something else. */
  finish(describe: (id: ObjectId) => { type: ObjectType } | undefined): void {
    for (const [id, wanted] of this.#wanted) {
      const found = this.#received.get(id) ?? describe(id)?.type;
      if (found === undefined) throw corrupt(`The pack refers to ${id}, which is missing`);
      if (found !== wanted) {
        throw corrupt(`Object ${id} is used as a ${wanted}, but it is a ${found}`);
      }
    }
  }
}
