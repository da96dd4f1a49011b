/**
 * Creating a repository on disk.
 *
 * @module
 */
import { isPermitted } from "../../_internal/permissions.ts";
import { type ByteString, encodeText } from "../_bytes.ts";
import {
  absolutePath,
  exists,
  isDirectory,
  listDirectory,
  lstat,
  makeDirectories,
  movePath,
  nativePath,
  readTextIfAny,
  realPath,
  removeFile,
  stat,
  temporaryName,
  writeFile,
} from "../_files.ts";
import { commonDirectory, NO_ENVIRONMENT, readGitFile } from "./git_directory.ts";
import { isExecutable } from "../system/program.ts";
import { Config, writeSettings } from "../config.ts";
import { loadConfig, localValue } from "./config_files.ts";
import { GitError } from "../errors.ts";
import { type HashAlgorithm, SHA1 } from "../objects/hash_algorithm.ts";
import { isRefName } from "../refs/ref_name.ts";
import { openRefStore } from "../refs/reftable_store.ts";
import type { OpenOptions, RepositoryPaths } from "../repository.ts";
import { declareSharing, sharedMode } from "./sharing.ts";

/**
 * Options of {@linkcode Repository.init}.
 *
 * @category Repositories
 */
export interface InitOptions extends OpenOptions {
  /** No worktree. @default {false} */
  bare?: boolean;
  /** Name of the first branch. Default `init.defaultBranch`, else `master`. */
  initialBranch?: ByteString | undefined;
  /** The hash function of object ids. Default SHA-1. */
  algorithm?: HashAlgorithm | undefined;
  /** The storage format of refs. Git reads `reftable` from version 2.45 on. @default {"files"} */
  refFormat?: "files" | "reftable" | undefined;
  /** Put the Git directory here and a `.git` file into the worktree. @default {none} */
  separateGitDir?: ByteString | undefined;
  /**
   * Directory whose files are copied into the new Git directory.
   *
   * @default {the built-in template}
   */
  template?: ByteString | undefined;
  /**
   * The value of `core.sharedRepository`: an octal mode, `group` or `all`.
   *
   * @default {the setting}
   */
  shared?: ByteString | undefined;
}

type Request = InitOptions & { gitDir?: ByteString | undefined; workTree?: ByteString | undefined };

/** The paths that a repository should have, each with the function that creates it. */
type Blueprint = Map<ByteString, (path: ByteString) => void>;

/** The decisions about a repository, which are made before its files are. */
interface Design {
  readonly paths: RepositoryPaths;
  /** The target of a new `HEAD`; `undefined` if the repository exists. */
  readonly firstBranch: ByteString | undefined;
  readonly hash: string;
  readonly hasReftable: boolean;
  /** The settings so far, with those of the template. */
  readonly config: Config;
}

/** Creates the files of a repository, or those that an existing one lacks. */
export function writeRepository(
  target: ByteString,
  request: Request,
): { paths: RepositoryPaths; existed: boolean } {
  const requested = request.shared === undefined ? undefined : sharedValue(request.shared);
  const design = designOf(placeRepository(target, request), request);
  const { paths, firstBranch } = design;
  const inherited = firstBranch === undefined ? undefined : configuredSharing(design.config);
  const sharing = requested ?? inherited ?? "0";

  // A deleted repository may have had the same path.
  if (firstBranch !== undefined) declareSharing(nativePath(paths.gitDir));

  for (const [path, create] of blueprintOf(design, request)) {
    if (!exists(path)) create(path);
  }
  if (design.hasReftable && firstBranch !== undefined) {
    openRefStore(paths.gitDir, paths.gitDir, request.algorithm ?? SHA1).setSymbolic(
      "HEAD",
      firstBranch,
    );
  }

  writeSettings(`${paths.commonDir}/config`, settingsOf(design, request.workTree, sharing));
  shareFiles(paths.gitDir, sharing);
  return { paths, existed: firstBranch === undefined };
}

/** Makes the outer folders, and brings the Git directory to where it is wanted. */
function placeRepository(target: ByteString, request: Request): RepositoryPaths {
  const { bare, separateGitDir, gitDir: entrance = bare ? target : `${target}/.git` } = request;
  const present = readGitFile(entrance) ?? entrance;
  const gitDir = separateGitDir === undefined ? present : absolutePath(separateGitDir);
  if (!bare) makeDirectories(target);

  if (separateGitDir !== undefined) {
    // A symbolic link at `.git` stays, and the new address is written through it.
    const [pointer, source] = [realPath(entrance), realPath(present)];
    if (isDirectory(source) && source !== gitDir) {
      movePath(source, gitDir);
      readdressWorktrees(gitDir);
    }
    writeFile(pointer, `gitdir: ${gitDir}\n`);
  }

  makeDirectories(gitDir);
  const workTree = bare ? undefined : request.workTree ?? target;
  return { gitDir, commonDir: commonDirectory(gitDir), workTree };
}

/** An existing repository keeps its design. A new one follows the request. */
function designOf(paths: RepositoryPaths, request: Request): Design {
  const { environment = NO_ENVIRONMENT, overrides = [], template, algorithm } = request;
  const own = loadConfig({ environment, paths, overrides });

  if (exists(`${paths.gitDir}/HEAD`)) {
    const hash = localValue(own, "extensions.objectformat") ?? SHA1.name;
    if (hash !== (algorithm?.name ?? hash)) {
      throw new GitError("invalid", "Cannot change the hash algorithm of an existing repository");
    }
    const hasReftable = exists(`${paths.commonDir}/reftable`);
    return { paths, config: own, hash, hasReftable, firstBranch: undefined };
  }

  const presets = Config.parse((template && readTextIfAny(`${template}/config`)) ?? "", template);
  const config = new Config([...presets.entries, ...own.entries]);
  const branch = request.initialBranch ?? config.get("init.defaultbranch") ?? "master";
  const firstBranch = `refs/heads/${branch}`;
  if (!isRefName(firstBranch)) {
    throw new GitError(
      "invalid",
      `Cannot begin with the branch '${branch}': the name is not allowed`,
    );
  }
  const hasReftable = request.refFormat === "reftable";
  return { paths, config, hash: (algorithm ?? SHA1).name, hasReftable, firstBranch };
}

function fileWith(text: ByteString): (path: ByteString) => void {
  return (path) => writeFile(path, text);
}

/** The files of a repository when the user has no template. */
const DEFAULT_TEMPLATE: Blueprint = new Map([
  ["branches", makeDirectories],
  ["description", fileWith("No description yet. Replace this line to give the repository one.\n")],
  ["hooks", makeDirectories],
  ["info", makeDirectories],
  [
    "info/exclude",
    fileWith(
      "# Patterns of files that Git leaves alone in this repository only, one a line.\n" +
        "# Patterns for everybody belong into .gitignore.\n",
    ),
  ],
]);

/** Lists a template level by level, without its hidden files. An empty path means no template. */
function readTemplate(root: ByteString): Blueprint {
  const visibleIn = (folder: ByteString) =>
    listDirectory(`${root}/${folder}`).filter(({ name }) => name[0] !== ".")
      .map(({ name, isDirectory, isSymlink }) => ({ name: folder + name, isDirectory, isSymlink }));

  const entries = root === "" ? [] : visibleIn("");
  for (const { name, isDirectory } of entries) {
    if (isDirectory) entries.push(...visibleIn(`${name}/`));
  }

  return new Map(entries.map(({ name, isDirectory, isSymlink }) => {
    const source = nativePath(`${root}/${name}`);
    const copy = (path: ByteString) =>
      isSymlink
        ? Deno.symlinkSync(Deno.readLinkSync(source), nativePath(path))
        : Deno.copyFileSync(source, nativePath(path));
    return [name, isDirectory ? makeDirectories : copy];
  }));
}

/** `HEAD` comes last, since it marks the repository as existing. */
function blueprintOf({ paths, firstBranch, hasReftable }: Design, request: Request): Blueprint {
  const { gitDir, commonDir } = paths;
  const objects = request.environment?.get("GIT_OBJECT_DIRECTORY") ?? `${commonDir}/objects`;
  const refs = hasReftable ? ["refs", "reftable"] : ["refs/heads", "refs/tags"];
  const template = request.template === undefined
    ? DEFAULT_TEMPLATE
    : readTemplate(request.template);

  const blueprint: Blueprint = new Map();
  for (const name of ["info", "pack"]) blueprint.set(`${objects}/${name}`, makeDirectories);
  for (const name of refs) blueprint.set(`${commonDir}/${name}`, makeDirectories);
  for (const [name, create] of template) blueprint.set(`${commonDir}/${name}`, create);
  if (firstBranch === undefined) return blueprint;

  // Beside reftables, the file `HEAD` is only there so that older programs see a repository.
  if (hasReftable) blueprint.set(`${gitDir}/reftable/tables.list`, fileWith(""));
  const head = hasReftable ? "refs/heads/.invalid" : firstBranch;
  return blueprint.set(`${gitDir}/HEAD`, fileWith(`ref: ${head}\n`));
}

/** The settings that describe a repository, in the order in which its file lists them. */
function settingsOf(
  design: Design,
  namedTree: ByteString | undefined,
  sharing: ByteString,
): Record<string, ByteString> {
  const { paths: { gitDir, workTree }, config, hash, hasReftable } = design;
  const isNew = design.firstBranch !== undefined;
  const extensions = {
    ...(hasReftable && { "extensions.refstorage": "reftable" }),
    ...(hash === "sha256" && { "extensions.objectformat": hash }),
  };
  const version = isNew ? undefined : localValue(config, "core.repositoryformatversion");

  return {
    "core.repositoryformatversion": version ?? (Object.keys(extensions).length > 0 ? "1" : "0"),
    "core.filemode": String(keepsExecutableBit(gitDir)),
    "core.bare": String(workTree === undefined),
    ...(workTree && !config.has("core.logallrefupdates") && { "core.logallrefupdates": "true" }),
    ...(namedTree && `${namedTree}/.git` !== gitDir && { "core.worktree": namedTree }),
    ...(isNew && !hasSymbolicLinks(gitDir) && { "core.symlinks": "false" }),
    ...(isNew && exists(`${gitDir}/hEaD`) && { "core.ignorecase": "true" }),
    ...(isNew && Deno.build.os === "darwin" && !config.has("core.precomposeunicode") &&
      ignoresComposition(gitDir) && { "core.precomposeunicode": "true" }),
    ...extensions,
    ...(sharing !== "0" &&
      { "core.sharedrepository": sharing, "receive.denyNonFastforwards": "true" }),
  };
}

function keepsExecutableBit(gitDir: ByteString): boolean {
  return Deno.build.os !== "windows" && !isExecutable(`${gitDir}/HEAD`);
}

/** Whether the file system takes a letter with an accent, and the same letter composed, for one name. */
function ignoresComposition(gitDir: ByteString): boolean {
  const stem = temporaryName(`${gitDir}/probe_`);
  const probe = stem + encodeText("\u00e9");
  writeFile(probe, "");
  const isFound = exists(stem + encodeText("e\u0301"));
  removeFile(probe);
  return isFound;
}

function hasSymbolicLinks(gitDir: ByteString): boolean {
  // Deno makes links only with access to all files. Its lack says nothing of the file system.
  if (!isPermitted({ name: "read" }) || !isPermitted({ name: "write" })) return true;
  const link = temporaryName(`${gitDir}/probe_`);
  try {
    Deno.symlinkSync("HEAD", nativePath(link), { type: "file" });
    return removeFile(link);
  } catch {
    return false;
  }
}

/** Tells linked worktrees that the repository has moved. */
function readdressWorktrees(commonDir: ByteString): void {
  if (!isDirectory(`${commonDir}/worktrees`)) return;
  for (const { name } of listDirectory(`${commonDir}/worktrees`)) {
    const file = readTextIfAny(`${commonDir}/worktrees/${name}/gitdir`)?.trimEnd();
    if (file === undefined || !stat(file)?.isFile) continue;
    writeFile(file, `gitdir: ${commonDir}/worktrees/${name}\n`);
  }
}

/** Gives everything below a new repository the permissions of `core.sharedRepository`. */
function shareFiles(path: ByteString, shared: ByteString): void {
  if (shared === "0" || Deno.build.os === "windows") return;

  for (const pending = [path]; pending.length > 0;) {
    const file = pending.pop()!;
    const info = lstat(file);
    if (info === undefined || info.isSymlink) continue;

    Deno.chmodSync(nativePath(file), sharedMode(info.mode ?? 0, info.isDirectory, shared));
    if (!info.isDirectory) continue;
    for (const { name } of listDirectory(file)) pending.push(`${file}/${name}`);
  }
}

/** The stored form of `core.sharedRepository`. A wrong value must not stop `git config`. */
export function configuredSharing(config: Config): ByteString | undefined {
  const entry = config.entry("core.sharedrepository");
  try {
    return entry && sharedValue((entry.value ?? "true").toLowerCase() || "false");
  } catch (error) {
    if (error instanceof GitError) return undefined;
    throw error;
  }
}

/** The stored form of a value of `--shared`. Throws `GitError` ("invalid"). */
export function sharedValue(shared: ByteString): ByteString {
  switch (shared) {
    case "":
    case "group":
    case "true":
    case "yes":
    case "on":
    case "1":
      return "1";
    case "all":
    case "world":
    case "everybody":
    case "2":
      return "2";
    case "umask":
    case "false":
    case "no":
    case "off":
    case "0":
      return "0";
    default: {
      const mode = parseInt(shared, 8);
      if (Number.isNaN(mode) || (mode & 0o600) !== 0o600) {
        throw new GitError(
          "invalid",
          `Cannot use core.sharedRepository=${shared.replace(/^0*/, "0")}: the mode must let ` +
            "the owner read and write",
        );
      }
      return `0${mode.toString(8)}`;
    }
  }
}
