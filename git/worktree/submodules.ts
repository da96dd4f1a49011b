/**
 * Submodules: what `.gitmodules` says of them, and where their repositories are (gitsubmodules).
 *
 * That file comes with a clone, so nothing in it is trusted.
 *
 * @module
 */
import { type ByteString, decodeText, toByteString } from "../_bytes.ts";
import {
  directoriesAbove,
  exists,
  isAbsolute,
  isDirectory,
  listDirectory,
  lstat,
  makeDirectories,
  movePath,
  normalisePath,
  readFileIfAny,
  readTextIfAny,
  relativePath,
  removeFile,
  writeFile,
} from "../_files.ts";
import { holdsRepository } from "../repository/git_directory.ts";
import { parseConfig, renameSection, updateConfigFile, writeSettings } from "../config.ts";
import { GitError, unlessFailing } from "../errors.ts";
import type { GitIndex } from "../index_file.ts";
import { Pathspec } from "../pathspec.ts";
import { Repository } from "../repository.ts";
import { ensureSafePath } from "./safe_path.ts";
import { diffIndexWorktree, diffTreeIndex, WorktreeComparer } from "./status.ts";
import { defaultRemoteName } from "../transport/remote.ts";
import { stageFile, type SubmoduleMover, type SwitchOptions, switchTree } from "../worktree.ts";
import { stagedContent } from "./worktree_content.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { findInTree } from "../revision.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode } from "../objects/objects.ts";
import { FORCE, linkAbove, WorktreeGate } from "./worktree_gate.ts";

/** A section of `.gitmodules`. */
export interface Submodule {
  readonly name: ByteString;
  readonly path: ByteString;
  /** A value of the section. */
  declared(key: string): ByteString | undefined;
}

/** Whether a name stays inside `.git/modules`. */
export function isSubmoduleName(name: ByteString): boolean {
  return name !== "" && !name.split(/[\\/]/).includes("..");
}

/** The `.gitmodules` of `HEAD`. */
function committedModules(repository: Repository): Uint8Array | undefined {
  const { objects } = repository, head = repository.head();
  const entry = head && findInTree(repository, commitLinks(objects, head).tree, ".gitmodules");
  return entry && isFileMode(entry.mode) ? readBlob(objects, entry.id) : undefined;
}

/** The submodules, by path, as the worktree declares them, else the index, else `HEAD`. */
export function readSubmodules(repository: Repository): Map<ByteString, Submodule> {
  const data = readFileIfAny(repository.worktreePath(".gitmodules")) ??
    stagedContent(repository, ".gitmodules") ?? committedModules(repository);
  const tokens = parseConfig(data ? toByteString(data) : "", "file .gitmodules");
  // A value that starts with a dash could be taken for an option.
  const values = new Map(
    tokens.filter(({ value }) => value !== undefined && !/^-|[\r\n]/.test(value)).map((
      { key, value },
    ) => [key, value!]),
  );
  const modules = new Map<ByteString, Submodule>();
  for (const [key, path] of values) {
    const name = /^submodule\.(.*)\.path$/.exec(key)?.[1];
    if (name === undefined) continue;
    if (isSubmoduleName(name)) {
      modules.set(path, {
        name,
        path,
        declared: (key) => values.get(`submodule.${name}.${key}`),
      });
    } else repository.onWarning?.(`Skipping the submodule '${name}', whose name is unsafe`);
  }
  return modules;
}

/** A setting of a submodule: the user's, else that of `.gitmodules`. */
export function submoduleSetting(
  { config }: Repository,
  module: Submodule | undefined,
  key: string,
): ByteString | undefined {
  return module && (config.get(`submodule.${module.name}.${key}`) ?? module.declared(key));
}

/** Whether the user wants a submodule checked out. */
export function isActiveSubmodule(
  { config }: Repository,
  { name, path }: Pick<Submodule, "name" | "path">,
): boolean {
  const patterns = config.all("submodule.active");
  return config.bool(`submodule.${name}.active`) ??
    (patterns.length > 0
      ? new Pathspec(patterns).matches(path, true)
      : config.has(`submodule.${name}.url`));
}

/** The worktree of a submodule. Throws `GitError` ("unsafe") where a link would lead elsewhere. */
export function submoduleWorktree(repository: Repository, path: ByteString): ByteString {
  ensureSafePath(path);
  const link = linkAbove(repository, `${path}/`);
  if (link !== undefined) {
    throw new GitError(
      "unsafe",
      `The path of the submodule '${path}' leads through the symbolic link '${link}'`,
    );
  }
  return repository.worktreePath(path);
}

/** The Git directory of a submodule. Throws `GitError` ("unsafe") when it is inside another's. */
export function submoduleGitDir({ paths }: Repository, name: ByteString): ByteString {
  const root = `${paths.gitDir}/modules`;
  const outer = directoriesAbove(name.replaceAll("\\", "/")).find((above) =>
    holdsRepository(`${root}/${above}`)
  );
  if (outer !== undefined) {
    throw new GitError(
      "unsafe",
      `Cannot keep a submodule's repository at '${root}/${name}', within that of '${outer}'`,
    );
  }
  return `${root}/${name}`;
}

/** Whether a submodule is checked out. */
export function isPopulated(repository: Repository, path: ByteString): boolean {
  return exists(`${submoduleWorktree(repository, path)}/.git`);
}

/** Opens a submodule; `undefined` when it is not checked out. */
export function openSubmodule(repository: Repository, path: ByteString): Repository | undefined {
  return isPopulated(repository, path)
    ? repository.openAt(decodeText(repository.worktreePath(path)))
    : undefined;
}

/** Points a worktree and its Git directory at each other, and likewise the submodules inside. */
export function connectSubmodule(workTree: ByteString, gitDir: ByteString): void {
  makeDirectories(workTree);
  writeFile(`${workTree}/.git`, `gitdir: ${relativePath(workTree, gitDir)}\n`);
  writeSettings(`${gitDir}/config`, { "core.worktree": relativePath(gitDir, workTree) });
  using inner = Repository.at({ gitDir, commonDir: gitDir, workTree });
  for (const module of readSubmodules(inner).values()) absorbSubmodule(inner, module);
}

/** Moves a submodule's `.git` directory into the superproject's; returns whether there was one. */
export function absorbSubmodule(repository: Repository, { name, path }: Submodule): boolean {
  const workTree = submoduleWorktree(repository, path), gitDir = submoduleGitDir(repository, name);
  const info = lstat(`${workTree}/.git`);
  if (info?.isDirectory) {
    const failure = `Cannot move the repository of '${path}'`;
    if (exists(gitDir)) throw new GitError("exists", `${failure}: '${gitDir}' is in the way`);
    if (exists(`${workTree}/.git/worktrees`)) {
      throw new GitError("exists", `${failure}: linked worktrees depend on its location`);
    }
    movePath(`${workTree}/.git`, gitDir);
  }
  if (info !== undefined && holdsRepository(gitDir)) connectSubmodule(workTree, gitDir);
  return info?.isDirectory ?? false;
}

/** Whether removing a submodule's worktree would lose anything. */
export function submoduleHasChanges(
  repository: Repository,
  index: GitIndex,
  path: ByteString,
): boolean {
  if (!isPopulated(repository, path)) {
    return listDirectory(repository.worktreePath(path)).length > 0;
  }
  return diffIndexWorktree(repository, index, new Pathspec([path], "", "", { literal: true }), {
    submodules: () => "none",
  }).length > 0;
}

/** A checkout from one commit to another. No commit means no files. */
type Leg = readonly [from: ObjectId | undefined, to: ObjectId | undefined];

function treeOf({ objects }: Repository, commit: ObjectId | undefined): ObjectId | undefined {
  return commit && commitLinks(objects, commit).tree;
}

function travel(inner: Repository, index: GitIndex, [from, to]: Leg, options: SwitchOptions): void {
  switchTree(inner, index, treeOf(inner, from), treeOf(inner, to), options);
}

/**
 * Whether a submodule's local changes survive every checkout between its `HEAD` and two commits.
 */
function keepsChanges(inner: Repository, [recorded, wanted]: Leg): boolean {
  const head = inner.head();
  const index = inner.readIndex();
  const stops = [...new Set([head, recorded, wanted])];
  const legs = stops.flatMap((from, at) => stops.slice(at + 1).map((to): Leg => [from, to]));
  const rehearsal = { dry: true, submodules: submoduleMover(inner, false) };

  return unlessFailing(() => {
    for (const leg of legs) travel(inner, index, leg, rehearsal);
    return diffTreeIndex(inner, treeOf(inner, head), index, { cached: true }).length === 0;
  }) ?? false;
}

/** Parts a submodule's repository from its folder, and keeps it for later. */
function shelveSubmodule(outer: Repository, { name, path }: Submodule): void {
  writeSettings(`${submoduleGitDir(outer, name)}/config`, { "core.worktree": undefined });
  removeFile(`${submoduleWorktree(outer, path)}/.git`);
}

/** Attaches a kept repository to its folder, with nothing checked out. False if there is none. */
export function reviveSubmodule(
  outer: Repository,
  { name, path }: Pick<Submodule, "name" | "path">,
): boolean {
  const gitDir = submoduleGitDir(outer, name);
  if (!holdsRepository(gitDir)) return false;

  connectSubmodule(submoduleWorktree(outer, path), gitDir);
  removeFile(`${gitDir}/index`);
  return true;
}

/** Whether a submodule's repository is in use, kept for later, or was never cloned. */
type Presence = "attached" | "shelved" | "uncloned";

function presenceOf(outer: Repository, { name, path }: Submodule): Presence {
  if (isPopulated(outer, path)) return "attached";
  return holdsRepository(submoduleGitDir(outer, name)) ? "shelved" : "uncloned";
}

type Effect = (
  outer: Repository,
  module: Submodule,
  request: { commit: ObjectId | undefined; force: boolean },
) => void;

function checkOut({ overwrites = false } = {}): Effect {
  return (outer, { path }, { commit, force }) => {
    using inner = openSubmodule(outer, path)!;
    const options = { force: force || overwrites, submodules: submoduleMover(inner, force) };
    inner.updateIndex((index) => travel(inner, index, [inner.head(), commit], options));
    if (commit !== undefined) inner.refs.update({ name: "HEAD", newId: commit, noDeref: true });
  };
}

/** The effects that lead from one presence to another. Without an entry, nothing happens. */
const TRANSITIONS: Record<Presence, Partial<Record<Presence, readonly Effect[]>>> = {
  attached: {
    attached: [absorbSubmodule, checkOut()],
    shelved: [absorbSubmodule, checkOut(), shelveSubmodule],
  },
  shelved: { attached: [reviveSubmodule, checkOut({ overwrites: true })] },
  uncloned: {},
};

/** Moves active submodules to the commits that a checkout records; `force` discards their changes. */
export function submoduleMover(repository: Repository, force: boolean): SubmoduleMover {
  const activeAt = (path: ByteString) =>
    [readSubmodules(repository).get(path)].find((module) =>
      module && isActiveSubmodule(repository, module)
    );

  return {
    canMove(path, recorded, commit) {
      using inner = activeAt(path) && openSubmodule(repository, path);
      return inner === undefined || keepsChanges(inner, [recorded, commit]);
    },
    move(path, commit) {
      const module = activeAt(path);
      if (module === undefined) return;

      const goal = commit === undefined ? "shelved" : "attached";
      for (const effect of TRANSITIONS[presenceOf(repository, module)][goal] ?? []) {
        effect(repository, module, { commit, force });
      }
    },
  };
}

/** Fails if `.gitmodules` has unstaged changes, which an update of it would stage as well. */
export function refuseUnstagedSubmodules(repository: Repository, index: GitIndex): void {
  const entry = index.get(".gitmodules");
  if (entry !== undefined && new WorktreeComparer(repository, index).hasChanges(entry)) {
    throw new GitError(
      "conflict",
      ".gitmodules has unstaged changes; stage or stash them first",
    );
  }
}

/** Removes the section of a submodule from a configuration file. */
export function removeSubmoduleSection(file: ByteString, name: ByteString): void {
  updateConfigFile(
    file,
    (text) => renameSection(text, `file ${file}`, `submodule.${name}`, undefined),
  );
}

/** Removes a submodule's worktree and its section of `.gitmodules`; its history stays. */
export function removeSubmodule(repository: Repository, index: GitIndex, path: ByteString): void {
  const module = readSubmodules(repository).get(path);
  const workTree = submoduleWorktree(repository, path);
  if (module !== undefined) absorbSubmodule(repository, module);
  if (isDirectory(`${workTree}/.git`)) {
    throw new GitError("not_found", `The submodule '${path}' is not listed in .gitmodules`);
  }
  new WorktreeGate(repository, FORCE.named, index).removeAll(path);
  if (module === undefined || !exists(repository.worktreePath(".gitmodules"))) return;
  removeSubmoduleSection(repository.worktreePath(".gitmodules"), module.name);
  stageFile(repository, index, ".gitmodules");
}

/** Updates `.gitmodules` and the link to the Git directory after a submodule was moved. */
export function recordSubmoduleMove(
  repository: Repository,
  index: GitIndex,
  from: ByteString,
  path: ByteString,
): void {
  const workTree = submoduleWorktree(repository, path);
  const link = lstat(`${workTree}/.git`)?.isFile && readTextIfAny(`${workTree}/.git`);
  if (link && link.startsWith("gitdir: ")) {
    // A relative link still counts from the old place.
    const target = link.slice("gitdir: ".length).trimEnd();
    const gitDir = isAbsolute(target)
      ? target
      : normalisePath(`${repository.worktreePath(from)}/${target}`);
    if (holdsRepository(gitDir)) connectSubmodule(workTree, gitDir);
  }
  const module = readSubmodules(repository).get(from);
  if (module === undefined || !exists(repository.worktreePath(".gitmodules"))) return;
  writeSettings(repository.worktreePath(".gitmodules"), {
    [`submodule.${module.name}.path`]: path,
  });
  stageFile(repository, index, ".gitmodules");
}

const RELATIVE_URL = /^(?<steps>(?:\.\.?\/)+)(?<tail>.*)$/s;
/**
 * A location that ends in a slash. Its `anchor` is the start of the path, which cannot be cut off.
 */
const LOCATION = /^(?<host>\w[\w+.-]*:\/\/[^/]*|[^/]*:|)(?<anchor>\/|(?:\.\.\/)*)(?<rest>.*)$/s;

/** A submodule's URL; `./` and `../` count from the superproject's remote. `up` leads to its top. */
export function resolveSubmoduleUrl(
  repository: Repository,
  url: ByteString,
  up: ByteString = "",
): ByteString {
  const { steps, tail } = RELATIVE_URL.exec(url)?.groups ?? {};
  if (steps === undefined) return url;

  const base = repository.config.get(`remote.${defaultRemoteName(repository)}.url`) ??
    repository.paths.workTree!;
  const { host, anchor, rest } = LOCATION.exec(base.replace(/\/*$/, "/"))!.groups!;

  // Every folder counts, even the `.` that `git clone .` leaves at the end. They are not
  // simplified, since a folder before `..` may be a symbolic link.
  const folders = rest!.match(/[^/]*\//g) ?? [];
  const depth = folders.length - (steps.match(/\.\./g)?.length ?? 0);
  const middle = depth >= 0
    ? folders.slice(0, depth).join("")
    : "../".repeat(anchor === "/" ? 0 : -depth);

  const path = `${anchor}${middle}${tail}`.replace(/^\.\/|(?<=.)\/$/g, "");
  return (host || (isAbsolute(path) ? "" : up)) + path;
}
