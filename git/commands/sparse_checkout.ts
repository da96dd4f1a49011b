/**
 * `git sparse-checkout`: limits the worktree to some directories or patterns.
 *
 * @module
 */
import { type ByteString, joinLines, trimSpace } from "../_bytes.ts";
import { directoriesAbove, exists, lstat, readTextIfAny } from "../_files.ts";
import { parseBool, writeSettings } from "../config.ts";
import { parseIgnore } from "../worktree/ignore.ts";
import { LockFile } from "../lock_file.ts";
import { quotePath } from "../text/quote.ts";
import { groupByLeftOutFolder, sparseFilterOf } from "../worktree/sparse_checkout.ts";
import { die } from "../verbs/context.ts";
import { applySparsity } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  subcommandError,
} from "../verbs/option_parser.ts";
import type { GitIndex } from "../index_file.ts";
import { Pathspec } from "../pathspec.ts";
import { listUntracked } from "../worktree/status.ts";
import { linkAbove, WorktreeGate } from "../worktree/worktree_gate.ts";

const USAGE = "git sparse-checkout (set | add) [options] PATH...\n" +
  "       git sparse-checkout (init | reapply | list | disable) [options]";
const TOP_FILES = "/*\n!/*/\n";

/** The directories that patterns include whole; `undefined` when they are not those of a cone. */
function coneDirectories(text: ByteString): ByteString[] | undefined {
  const directories = new Set<ByteString>();
  for (const { text: line } of parseIgnore(text)) {
    if (line === "/*" || line === "!/*/") continue;
    const [, not, path, star] = /^(!?)\/((?:[^*?[\\]|\\.)+)\/(\*\/|)$/.exec(line) ?? [];
    if (path === undefined || !not !== !star) return undefined;
    directories[not ? "delete" : "add"](path.replace(/\\(.)/g, "$1"));
  }
  return [...directories].sort();
}

function conePatterns(directories: readonly ByteString[]): ByteString {
  const all = new Set(directories.filter(Boolean));
  const whole = [...all].filter((path) => !directoriesAbove(path).some((above) => all.has(above)));
  const escaped = (paths: Iterable<ByteString>) =>
    [...paths].sort().map((path) => path.replace(/[*?[\\]/g, "\\$&"));
  return TOP_FILES +
    joinLines([
      ...escaped(new Set(whole.flatMap(directoriesAbove))).map((path) => `/${path}/\n!/${path}/*/`),
      ...escaped(whole).map((path) => `/${path}/`),
    ]);
}

/** Writes settings that hold for this worktree only. */
function configureWorktree(cli: Cli, settings: Record<string, string>): void {
  if (!cli.config.bool("extensions.worktreeconfig", false)) {
    // These two describe the main worktree, and would now count for all.
    const moved = cli.config.entries.filter(({ key, value, scope }) =>
      scope === "local" && (key === "core.worktree" || (key === "core.bare" && parseBool(value)))
    );
    for (const { key, value = "true" } of moved) {
      writeSettings(`${cli.repo.paths.commonDir}/config.worktree`, { [key]: value });
    }
    cli.configure({
      "extensions.worktreeConfig": "true",
      ...Object.fromEntries(moved.map(({ key }) => [key, undefined])),
    });
  }
  writeSettings(cli.gitPath("config.worktree"), settings);
  cli.reopen();
}

/** A way to say what is checked out: by folders, or by patterns. */
interface Notation {
  /** The items in the text of a `sparse-checkout` file. */
  parse(text: ByteString): ByteString[];
  format(items: ByteString[]): ByteString;
  /** The items that the user has given. */
  given(cli: Cli, o: Options): ByteString[];
}

const PATTERN_SYNTAX = /^[/!]|[*?[\]]/;

/** The arguments, unless some of them are unlikely to mean folders. */
function folderArguments(cli: Cli, o: Options): ByteString[] {
  const index = cli.repo.readIndex();
  const doubtful = o.rest.filter((word) =>
    index.hasPath(cli.prefix + word) || PATTERN_SYNTAX.test(word)
  );
  if (doubtful.length === 0 || o.flag("skip-checks")) return o.rest;

  return die(
    `Cone mode takes folders such as 'src/app', not files or patterns: '${
      doubtful.join("', '")
    }'; ` +
      "pass --skip-checks if you mean folders",
  );
}

const FOLDERS: Notation = {
  parse: (text) =>
    coneDirectories(text) ??
      die("Cannot add a folder: the present patterns are not those of cone mode"),
  format: conePatterns,
  given: (cli, o) =>
    Array.from(
      o.flag("stdin") ? cli.stdinPaths(false) : folderArguments(cli, o),
      (word) => cli.pathArgument(trimSpace(word).replace(/^\/+/, "")),
    ),
};

const PATTERNS: Notation = {
  parse: (content) => parseIgnore(content).map(({ text }) => text),
  format: (patterns) => joinLines(patterns) || TOP_FILES,
  given(cli, o) {
    const patterns = o.flag("stdin") ? [...cli.stdinLines()] : o.rest;
    if (cli.prefix === "" || patterns.length === 0) return patterns;
    return die("Run this in the repository's top folder, where patterns start");
  },
};

/** The folders among `paths` that have an untracked file at any depth, found in one search. */
function foldersInUse({ repo }: Cli, index: GitIndex, paths: ByteString[]): Set<ByteString> {
  if (paths.length === 0) return new Set();

  const pathspec = new Pathspec(paths, "", "", { literal: true });
  const { untracked } = listUntracked(repo, index, { collapse: false, pathspec });
  const holders = new Set(untracked.flatMap((path) => directoriesAbove(`${path}/`)));
  return new Set(paths.filter((path) => holders.has(path)));
}

/** Makes the index and the worktree agree with the stored patterns. */
function conform(cli: Cli, index: GitIndex, isCone: boolean): void {
  const { repo } = cli;
  const includes = sparseFilterOf(repo) ?? (() => true);
  applySparsity(repo, index, includes);

  // Outside a cone, ignored files do not keep a folder alive.
  const isRealFolder = (path: ByteString) =>
    path !== "" && linkAbove(repo, path) === undefined &&
    lstat(repo.worktreePath(path))?.isDirectory;
  const leftovers = isCone && !index.unmerged
    ? [...groupByLeftOutFolder(index, includes).keys()].filter(isRealFolder)
    : [];
  const inUse = foldersInUse(cli, index, leftovers);
  const disposable = leftovers.filter((path) => !inUse.has(path));

  const gate = new WorktreeGate(repo, ["ignored"], index);
  for (const path of disposable) gate.removeAll(path);
  if (inUse.size > 0) {
    cli.warn(
      `Untracked files remain outside the sparse checkout, in '${[...inUse].join("/', '")}/'`,
    );
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["cone"] },
  { names: ["skip-checks"], negatable: false },
  { names: ["sparse-index"] },
  { names: ["stdin"] },
];

/** The pattern file that a subcommand finds, and the notation to read it in. */
interface Selection {
  readonly text: ByteString | undefined;
  readonly notation: Notation;
}

/** Computes the next text of the pattern file. */
type Revision = (selection: Selection, cli: Cli, o: Options) => ByteString;
type Action = (selection: Selection, cli: Cli, o: Options) => void;

const PATTERN_FILE = "info/sparse-checkout";

const unchanged: Revision = ({ text }) => text ?? TOP_FILES;
const replaced: Revision = ({ notation: { format, given } }, cli, o) => format(given(cli, o));
const extended: Revision = ({ text = "", notation: { format, given, parse } }, cli, o) =>
  format([...parse(text), ...given(cli, o)]);

/** The action that checks out what a revision selects, or without one, everything. */
function selecting(revise?: Revision): Action {
  return (selection, cli, o) => {
    const isSparse = revise !== undefined;
    const isCone = isSparse && selection.notation === FOLDERS;
    // The mode changes even where the patterns are then refused.
    configureWorktree(cli, {
      "core.sparseCheckout": String(isSparse),
      "core.sparseCheckoutCone": String(isCone),
      ...((!isSparse || o.given("sparse-index")) &&
        { "index.sparse": String(o.flag("sparse-index")) }),
    });

    if (isSparse) {
      using lock = LockFile.takeIn(cli.gitPath(PATTERN_FILE));
      lock.write(revise(selection, cli, o));
      lock.commit(cli.repo.fsync);
    }
    if (exists(cli.repo.indexPath)) cli.repo.updateIndex((index) => conform(cli, index, isCone));
  };
}

function list({ text, notation }: Selection, cli: Cli): void {
  const folders = notation === FOLDERS ? coneDirectories(text ?? "") : undefined;
  cli.out(joinLines(folders?.map((path) => quotePath(path)) ?? PATTERNS.parse(text ?? "")));
  if (text === undefined) cli.warn("The checkout has no sparse patterns");
}

const WHILE_FULL = new Map([
  ["disable", selecting()],
  ["init", selecting(unchanged)],
  ["set", selecting(replaced)],
]);
const WHILE_SPARSE = new Map([
  ...WHILE_FULL,
  ["add", selecting(extended)],
  ["list", list],
  ["reapply", selecting(unchanged)],
]);

/** `git sparse-checkout` */
export function run(cli: Cli, [word, ...args]: ByteString[]): number {
  if (word === undefined || !WHILE_SPARSE.has(word)) throw subcommandError(word, USAGE);
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  cli.demandWorkTree();

  const [actions, prefersCone] = cli.config.bool("core.sparsecheckout", false)
    ? [WHILE_SPARSE, cli.config.bool("core.sparsecheckoutcone", false)]
    : [WHILE_FULL, true];
  const selection = {
    text: readTextIfAny(cli.gitPath(PATTERN_FILE)),
    notation: o.toggle("cone") ?? prefersCone ? FOLDERS : PATTERNS,
  };
  const action = actions.get(word) ??
    die("The checkout is not sparse; begin with 'git sparse-checkout set'");
  action(selection, cli, o);
  return 0;
}
