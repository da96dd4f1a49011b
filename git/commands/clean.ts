/**
 * `clean`: files that are not tracked removed.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { listDirectory, nativePath, stat } from "../_files.ts";
import { holdsRepository, readGitFile } from "../_git_directory.ts";
import { GitError } from "../errors.ts";
import { IgnoreRules } from "../ignore.ts";
import { reason } from "../lock_file.ts";
import { quotePath, relativeToPrefix } from "../quote.ts";
import type { Repository } from "../repository.ts";
import { ignoreRulesOf, listUntracked } from "../status.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import { confirmRemoval } from "./_clean_interactive.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "./_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["q", "quiet"] },
  { names: ["n", "dry-run"] },
  { names: ["f", "force"], kind: "count" },
  { names: ["i", "interactive"] },
  { names: ["d"] },
  { names: ["e", "exclude"], kind: "list" },
  { names: ["x"] },
  { names: ["X"] },
];

/** `git clean` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git clean [options] [--] [PATH...]",
  );

  cli.needWorkTree();
  const { repo } = cli;
  if (
    o.count("force") === 0 && !o.flag("dry-run") && !o.flag("interactive") &&
    cli.config.bool("clean.requireforce", true)
  ) {
    die("Nothing was deleted; pass -f to delete, -n to preview or -i to choose");
  }
  if (o.flag("x") && o.flag("X")) die("Cannot combine -x with -X");
  const index = repo.readIndex();
  // With -x only what -e names is kept: the repository's own rules say nothing.
  const rules = o.flag("x")
    ? new IgnoreRules(() => undefined, repo.config.bool("core.ignorecase", false), "")
    : ignoreRulesOf(repo, index);
  for (const pattern of o.list("exclude")) rules.addPattern(pattern);
  const spec = o.rest.length > 0
    ? makePathspec(cli, o.rest)
    : cli.prefix === ""
    ? undefined
    : makePathspec(cli, ["."]);
  const found = listUntracked(repo, index, {
    ignored: o.flag("X"),
    rules,
    pathspec: spec,
    emptyDirectories: o.flag("d"),
  });
  const chosen = o.flag("X") ? found.ignored : sparingIgnored(
    found.untracked,
    () => listUntracked(repo, index, { collapse: false, ignored: true, rules, pathspec: spec }),
    (path) =>
      emptyFoldersIn(repo, path).filter((folder) =>
        !rules.isIgnored(folder, true) && (spec?.matches(folder, true) ?? true)
      ).map((folder) => `${folder}/`),
  );
  const quoteHigh = cli.config.bool("core.quotepath", true);
  const run: CleanRun = {
    cli,
    dry: o.flag("dry-run"),
    quiet: o.flag("quiet") && !o.flag("dry-run"),
    nested: o.count("force") > 1,
    shown: (path) => quotePath(relativeToPrefix(path, cli.prefix), quoteHigh),
    failed: 0,
  };
  const paths = chosen.filter((path) => !path.endsWith("/") || o.flag("d") || o.rest.length > 0);
  for (const path of o.flag("interactive") ? confirmRemoval(cli, paths, run.shown) : paths) {
    for (const removed of remove(run, path)) say(run, removed);
  }
  return run.failed;
}

interface CleanRun {
  readonly cli: Cli;
  readonly dry: boolean;
  readonly quiet: boolean;
  /** Repositories inside go too (`-f` twice). */
  readonly nested: boolean;
  readonly shown: (path: ByteString) => ByteString;
  failed: number;
}

/** The folders directly in `parent`, which ends in a slash, that hold no file at any depth. */
function emptyFoldersIn(repo: Repository, parent: ByteString): ByteString[] {
  const isEmpty = (folder: ByteString): boolean =>
    listDirectory(repo.worktreePath(folder)).every(({ name, isDirectory }) =>
      isDirectory && isEmpty(`${folder}/${name}`)
    );
  return listDirectory(repo.worktreePath(parent.slice(0, -1)))
    .filter(({ name, isDirectory }) => isDirectory && isEmpty(parent + name))
    .map(({ name }) => parent + name);
}

/** Opens up directories in which something is ignored: that stays, and so do they. */
function sparingIgnored(
  untracked: ByteString[],
  list: () => { untracked: ByteString[]; ignored: ByteString[] },
  foldersIn: (path: ByteString) => ByteString[],
): ByteString[] {
  if (!untracked.some((path) => path.endsWith("/"))) return untracked;
  const { untracked: files, ignored } = list();
  const kept = new Set<ByteString>();
  for (const path of ignored) {
    for (let at = path.indexOf("/"); at >= 0; at = path.indexOf("/", at + 1)) {
      kept.add(path.slice(0, at + 1));
    }
  }
  return untracked.flatMap((path) => {
    if (!kept.has(path)) return [path];
    const inside = files.filter((file) => file.startsWith(path)).map((file) => {
      // The highest directory that holds nothing ignored goes as a whole.
      for (let at = file.indexOf("/"); at >= 0; at = file.indexOf("/", at + 1)) {
        if (!kept.has(file.slice(0, at + 1))) return file.slice(0, at + 1);
      }
      return file;
    });
    // Folders without files are in neither list.
    const folders = [...kept].filter((one) => one.startsWith(path)).flatMap(foldersIn);
    return [...new Set([...inside, ...folders.filter((one) => !kept.has(one))])].sort();
  });
}

function say(run: CleanRun, path: ByteString): void {
  if (!run.quiet) run.cli.out(`${run.dry ? "Would remove" : "Removing"} ${run.shown(path)}\n`);
}

function removeOne(run: CleanRun, path: ByteString): boolean {
  if (run.dry) return true;
  try {
    Deno.removeSync(
      nativePath(run.cli.repo.worktreePath(path.replace(/\/$/, ""))),
    );
    return true;
  } catch (error) {
    run.cli.err(`warning: Cannot delete ${run.shown(path)}: ${reason(error)}\n`);
    run.failed = 1;
    return false;
  }
}

/** Whether a directory is the worktree of a repository of its own. */
function isNestedRepository(full: ByteString): boolean {
  const info = stat(`${full}.git`);
  if (info?.isDirectory) return holdsRepository(`${full}.git`);
  if (!info?.isFile) return false;
  try {
    return readGitFile(`${full}.git`) !== undefined;
  } catch (error) {
    // A file that leads to a repository which is gone is still one of Git's.
    return error instanceof GitError && error.code === "not_found";
  }
}

/**
 * Removes a file, or a folder if the path ends in a slash. Returns the paths to report: this one if
 * all of it is gone, or else the largest parts that are.
 */
function remove(run: CleanRun, path: ByteString): ByteString[] {
  if (!path.endsWith("/")) return removeOne(run, path) ? [path] : [];

  const { cli } = run;
  const full = cli.repo.worktreePath(path);
  if (!run.nested && isNestedRepository(full)) {
    if (!run.quiet) {
      cli.out(`Keeping the repository ${run.shown(path)}, unless -f is given twice\n`);
    }
    return [];
  }

  const children = listDirectory(full)
    .map(({ name, isDirectory }) => path + name + (isDirectory ? "/" : "")).sort();
  const removed = children.flatMap((child) => remove(run, child));
  const isEmptied = children.every((child, at) => removed[at] === child);
  if (isEmptied && path === cli.prefix) {
    if (!run.quiet) cli.out("Keeping the current directory\n");
    return removed;
  }
  return isEmptied && removeOne(run, path) ? [path] : removed;
}
