/**
 * `clean`: files that are not tracked removed.
 *
 * @module
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import { type ByteString, joinLines } from "../_bytes.ts";
import { directoriesAbove, listDirectory, stat } from "../_files.ts";
import { holdsRepository, readGitFile } from "../repository/git_directory.ts";
import { GitError } from "../errors.ts";
import { IgnoreRules } from "../worktree/ignore.ts";
import { reason } from "../lock_file.ts";
import { quotePath, relativeToPrefix } from "../text/quote.ts";
import type { Repository } from "../repository.ts";
import { ignoreRulesOf, listUntracked, type UntrackedOptions } from "../worktree/status.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import { confirmRemoval } from "./_clean_interactive.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import type { GitIndex } from "../index_file.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

const OPTIONS: OptionSpecs = [
  { names: ["d"] },
  { names: ["n", "dry-run"] },
  { names: ["e", "exclude"], kind: "list" },
  { names: ["f", "force"], kind: "count" },
  { names: ["i", "interactive"] },
  { names: ["q", "quiet"] },
  { names: ["x"] },
  { names: ["X"] },
];

/** `git clean` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, "git clean [options] [--] [PATH...]");
  cli.demandWorkTree();
  const quoteHigh = cli.config.bool("core.quotepath", true);
  const shown = (path: ByteString) => quotePath(relativeToPrefix(path, cli.prefix), quoteHigh);
  const isGuarded = (path: ByteString) =>
    path.endsWith("/") && o.count("force") < 2 && isNestedRepository(cli.repo.worktreePath(path));

  const offered = candidates(cli, o).filter((path) => !isGuarded(path));
  const sweep = planSweep(cli, approved(cli, o, offered, shown), isGuarded);
  const failures = o.flag("dry-run") ? [] : carryOut(cli.repo, sweep);

  for (const { path, error } of failures) {
    cli.warn(`Cannot delete ${shown(path)}: ${reason(error)}`);
  }
  if (o.flag("dry-run")) cli.out(summary(sweep, "Would remove", shown));
  else if (!o.flag("quiet")) cli.out(summary(sweep, "Removing", shown));
  return failures.length > 0 ? 1 : 0;
}

type Shown = (path: ByteString) => ByteString;

/** The paths to which the user agrees: in a dialogue, by an option or by a setting. */
function approved(cli: Cli, o: Options, paths: ByteString[], shown: Shown): ByteString[] {
  if (o.flag("interactive")) return confirmRemoval(cli, paths, shown);
  if (o.count("force") > 0 || o.flag("dry-run") || !cli.config.bool("clean.requireforce", true)) {
    return paths;
  }
  return die("Nothing was deleted; pass -f to delete, -n to preview or -i to choose");
}

/** The files, and with a slash at the end the folders, that the options select. */
function candidates(cli: Cli, o: Options): ByteString[] {
  const { repo } = cli;
  const index = repo.readIndex();
  const pathspec = makePathspec(cli, o.rest.length > 0 || cli.prefix === "" ? o.rest : ["."]);
  const rules = rulesOf(cli, o, index);
  const list = (options: UntrackedOptions) =>
    listUntracked(repo, index, { rules, pathspec, ...options });
  const emptyFolders = (parent: ByteString) =>
    emptyFoldersIn(repo, parent)
      .filter((folder) => !rules.isIgnored(folder, true) && pathspec.matches(folder, true))
      .map((folder) => `${folder}/`);

  const found = list({ ignored: o.flag("X"), emptyDirectories: o.flag("d") });
  const paths = o.flag("X")
    ? found.ignored
    : sparingIgnored(found.untracked, () => list({ collapse: false, ignored: true }), emptyFolders);
  return o.flag("d") || o.rest.length > 0 ? paths : paths.filter((path) => !path.endsWith("/"));
}

/** With -x only what -e names is ignored: the repository's own rules say nothing. */
function rulesOf({ repo }: Cli, o: Options, index: GitIndex): IgnoreRules {
  if (o.flag("x") && o.flag("X")) die("Cannot combine -x with -X");
  const rules = o.flag("x")
    ? new IgnoreRules(() => undefined, repo.config.bool("core.ignorecase", false), "")
    : ignoreRulesOf(repo, index);
  for (const pattern of o.list("exclude")) rules.addPattern(pattern);
  return rules;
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

/** Whether a directory is the worktree of a repository of its own. */
function isNestedRepository(full: ByteString): boolean {
  const info = stat(`${full}.git`);
  if (info?.isDirectory) return holdsRepository(`${full}.git`);
  if (!info?.isFile) return false;
  try {
    return readGitFile(`${full}.git`) !== undefined;
  } catch (error) {
    throwIfDenial(error);
    // A file that leads to a repository which is gone is still one of Git's.
    return error instanceof GitError && error.code === "not_found";
  }
}

/** All that a cleaning touches. The path of a folder ends in a slash. */
interface Sweep {
  /** Each file and folder that goes, after the folder that holds it. */
  readonly doomed: Set<ByteString>;
  /** The folders that stay although they were selected, each with the reason. */
  readonly kept: Map<ByteString, string>;
}

/** Takes a path out of a sweep, and with it the folders that it needs. */
function spare({ doomed }: Sweep, path: ByteString): void {
  doomed.delete(path);
  for (const folder of directoriesAbove(path)) doomed.delete(`${folder}/`);
}

function planSweep(cli: Cli, roots: ByteString[], isGuarded: (path: ByteString) => boolean): Sweep {
  const sweep: Sweep = { doomed: new Set(roots), kept: new Map() };
  for (const path of sweep.doomed) {
    if (isGuarded(path)) sweep.kept.set(path, "a repository goes only if -f is given twice");
    else if (path.endsWith("/")) {
      for (const { name, isDirectory } of listDirectory(cli.repo.worktreePath(path))) {
        sweep.doomed.add(path + name + (isDirectory ? "/" : ""));
      }
    }
  }

  if (sweep.doomed.has(cli.prefix)) sweep.kept.set(cli.prefix, "it is the current folder");
  for (const path of sweep.kept.keys()) spare(sweep, path);
  return sweep;
}

/** Deletes from the bottom up. What cannot be deleted leaves the sweep, and is returned. */
function carryOut(repo: Repository, sweep: Sweep): { path: ByteString; error: unknown }[] {
  const gate = new WorktreeGate(repo, FORCE.clean);
  const failures = [];
  for (const path of [...sweep.doomed].reverse()) {
    if (!sweep.doomed.has(path)) continue;
    try {
      gate.removeOne(path.replace(/\/$/, ""));
    } catch (error) {
      failures.push({ path, error });
      spare(sweep, path);
    }
  }
  return failures;
}

/** Names what stays, and the largest parts that go. */
function summary({ doomed, kept }: Sweep, verb: string, shown: Shown): ByteString {
  const outermost = [...doomed].filter((path) => !doomed.has(path.replace(/[^/]+\/?$/, "")));
  return joinLines([
    ...Array.from(kept, ([path, why]) => `Keeping ${shown(path)}: ${why}`),
    ...outermost.sort().map((path) => `${verb} ${shown(path)}`),
  ]);
}
