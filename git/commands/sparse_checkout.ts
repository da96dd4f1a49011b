/**
 * `git sparse-checkout`: limits the worktree to some directories or patterns.
 *
 * @module
 */
import { type ByteString, joinLines, trimSpace } from "../_bytes.ts";
import { directoriesAbove, exists, lstat, readTextIfAny, removeTree } from "../_files.ts";
import { parseBool, writeSettings } from "../config.ts";
import { parseIgnore } from "../ignore.ts";
import { LockFile } from "../lock_file.ts";
import { quotePath } from "../quote.ts";
import { groupByLeftOutFolder, type SparseFilter, sparseFilterOf } from "../sparse_checkout.ts";
import { die } from "../verbs/context.ts";
import { applySparsity, linkAbove } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions, subcommandError } from "./_options.ts";
import type { GitIndex } from "../index_file.ts";
import { Pathspec } from "../pathspec.ts";
import { listUntracked } from "../status.ts";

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

/** Removes the directories outside the cone in which nothing but ignored files is left. */
function removeLeftOutDirectories(cli: Cli, index: GitIndex, includes: SparseFilter): void {
  const { repo } = cli;
  if (index.unmerged) return;
  const outside = [...groupByLeftOutFolder(index, includes).keys()].filter(Boolean);
  for (const path of outside) {
    const full = repo.worktreePath(path);
    if (linkAbove(repo, path) !== undefined || !lstat(full)?.isDirectory) continue;
    const pathspec = new Pathspec([path], "", "", { literal: true });
    if (listUntracked(repo, index, { collapse: false, pathspec }).untracked.length === 0) {
      removeTree(full);
    } else {cli.warn(
        `Keeping the folder '${path}/' outside the sparse checkout, because it has untracked ` +
          "files",
      );}
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["cone"] },
  { names: ["skip-checks"], negatable: false },
  { names: ["sparse-index"] },
  { names: ["stdin"] },
];

/** `git sparse-checkout` */
export function run(cli: Cli, [word, ...args]: ByteString[]): number {
  if (!["init", "list", "set", "add", "reapply", "disable"].includes(word!)) {
    throw subcommandError(word, USAGE);
  }
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  cli.demandWorkTree();
  const file = cli.gitPath("info/sparse-checkout");
  const old = readTextIfAny(file);
  const active = cli.config.bool("core.sparsecheckout", false);
  const cone = o.toggle("cone") ?? (!active || cli.config.bool("core.sparsecheckoutcone", false));
  if (!active && ["add", "list", "reapply"].includes(word!)) {
    die("The checkout is not sparse; begin with 'git sparse-checkout set'");
  }
  if (word === "list") {
    if (old === undefined) {
      cli.warn("The checkout has no sparse patterns");
    }
    const directories = cone
      ? coneDirectories(old ?? "")?.map((path) => quotePath(path))
      : undefined;
    cli.out(joinLines(directories ?? PATTERNS.parse(old ?? "")));
    return 0;
  }
  const on = word !== "disable";
  // As in Git, the mode changes even where the patterns are then refused.
  configureWorktree(cli, {
    "core.sparseCheckout": String(on),
    "core.sparseCheckoutCone": String(on && cone),
    ...((!on || o.given("sparse-index")) && { "index.sparse": String(o.flag("sparse-index")) }),
  });
  if (on) {
    using lock = LockFile.takeIn(file);
    const { parse, format, given } = cone ? FOLDERS : PATTERNS;
    const kept = word === "add" ? parse(old ?? "") : [];
    lock.write(
      word === "set" || word === "add" ? format([...kept, ...given(cli, o)]) : old ?? TOP_FILES,
    );
    lock.commit(cli.repo.fsync);
  }
  const { repo } = cli;
  if (exists(repo.indexPath)) {
    const includes = sparseFilterOf(repo) ?? (() => true);
    repo.updateIndex((index) => {
      applySparsity(repo, index, includes);
      if (on && cone) removeLeftOutDirectories(cli, index, includes);
    });
  }
  return 0;
}
