/**
 * Creating a repository on disk.
 *
 * @module
 */
import { type ByteString, decodeText } from "./_bytes.ts";
import {
  absolutePath,
  directoryName,
  exists,
  isDirectory,
  listDirectory,
  lstat,
  makeDirectories,
  nativePath,
  readTextIfAny,
  realPath,
  removeFile,
  stat,
  temporaryName,
  writeFile,
} from "./_files.ts";
import { commonDirectory, NO_ENVIRONMENT, readGitFile } from "./_git_directory.ts";
import { isPermitted } from "./_process.ts";
import { isExecutable } from "./_program.ts";
import { editConfig, updateConfigFile } from "./config.ts";
import { loadConfig, localValue } from "./config_files.ts";
import { GitError } from "./errors.ts";
import { type HashAlgorithm, SHA1 } from "./objects/hash_algorithm.ts";
import { isRefName } from "./refs/ref_name.ts";
import { openRefStore } from "./refs/reftable_store.ts";
import type { OpenOptions, RepositoryPaths } from "./repository.ts";

/** Options of {@linkcode Repository.init}. */
export interface InitOptions extends OpenOptions {
  /** No worktree. */
  bare?: boolean;
  /** Name of the first branch. Default `init.defaultBranch`, else `master`. */
  initialBranch?: ByteString | undefined;
  /** Hash. Default SHA-1. */
  algorithm?: HashAlgorithm | undefined;
  /** How refs are stored. Default `files`; Git reads `reftable` from version 2.45 on. */
  refFormat?: "files" | "reftable" | undefined;
  /** Put the Git directory here and a `.git` file into the worktree. */
  separateGitDir?: ByteString | undefined;
  /** Directory whose files are copied into the new Git directory. */
  template?: ByteString | undefined;
  /** `core.sharedRepository` as an octal word, `group`, `all`. */
  shared?: ByteString | undefined;
}

/** Creates the files of a repository, or those that an existing one lacks. */
export function writeRepository(
  target: ByteString,
  options: InitOptions & { gitDir?: ByteString | undefined; workTree?: ByteString | undefined },
): { paths: RepositoryPaths; existed: boolean } {
  const environment = options.environment ?? NO_ENVIRONMENT;
  let gitDir = options.gitDir ?? (options.bare ? target : `${target}/.git`);
  makeDirectories(options.bare ? gitDir : target);
  let workTree: ByteString | undefined = options.bare ? undefined : options.workTree ?? target;
  const existing = stat(gitDir);
  if (options.separateGitDir !== undefined) {
    const separate = absolutePath(options.separateGitDir);
    if (existing !== undefined) {
      // A symbolic link at `.git` stays and gets the new address written through it.
      const from = existing.isFile ? readGitFile(gitDir)! : realPath(gitDir);
      if (from !== separate) {
        makeDirectories(directoryName(separate));
        Deno.renameSync(nativePath(from), nativePath(separate));
        readdressWorktrees(separate);
      }
      if (existing.isDirectory) gitDir = from;
    }
    makeDirectories(separate);
    Deno.writeTextFileSync(nativePath(gitDir), `gitdir: ${decodeText(separate)}\n`);
    gitDir = separate;
  } else if (existing?.isFile) {
    gitDir = readGitFile(gitDir)!;
  }
  const existed = stat(`${gitDir}/HEAD`) !== undefined || lstat(`${gitDir}/HEAD`) !== undefined;
  makeDirectories(gitDir);
  const commonDir = commonDirectory(gitDir);
  const { template } = options;
  if (template === undefined) writeDefaultTemplate(commonDir);
  else if (template !== "") copyTemplate(template, commonDir);
  const reftable = existed ? exists(`${commonDir}/reftable`) : options.refFormat === "reftable";
  for (
    const directory of [
      ...(reftable ? ["refs", "reftable"] : ["refs/heads", "refs/tags"]),
      "objects/info",
      "objects/pack",
    ]
  ) {
    if (directory.startsWith("objects") && environment.get("GIT_OBJECT_DIRECTORY") !== undefined) {
      makeDirectories(`${environment.get("GIT_OBJECT_DIRECTORY")}/${directory.slice(8)}`);
    } else makeDirectories(`${commonDir}/${directory}`);
  }
  const config = loadConfig({
    environment,
    paths: { gitDir, commonDir, workTree },
    ...(options.overrides === undefined ? {} : { overrides: options.overrides }),
  });
  const known = localValue(config, "extensions.objectformat") ?? "sha1";
  if (existed && options.algorithm !== undefined && options.algorithm.name !== known) {
    throw new GitError("invalid", "Cannot change the hash algorithm of an existing repository");
  }
  if (!existed) {
    const branch = options.initialBranch ?? config.get("init.defaultbranch") ?? "master";
    if (!isRefName(`refs/heads/${branch}`)) {
      throw new GitError(
        "invalid",
        `Cannot begin with the branch '${branch}': the name is not allowed`,
      );
    }
    // Beside reftables, the file is only there so that older programs see a repository.
    writeFile(`${gitDir}/HEAD`, `ref: refs/heads/${reftable ? ".invalid" : branch}\n`);
    if (reftable) {
      writeFile(`${gitDir}/reftable/tables.list`, "");
      openRefStore(gitDir, gitDir, options.algorithm ?? SHA1).setSymbolic(
        "HEAD",
        `refs/heads/${branch}`,
      );
    }
  }
  const sha256 = existed ? known === "sha256" : options.algorithm?.name === "sha256";
  const configFile = `${commonDir}/config`;
  const format = localValue(config, "core.repositoryformatversion");
  const settings: [string, string | undefined][] = [
    [
      "core.repositoryformatversion",
      existed && format !== undefined ? format : sha256 || reftable ? "1" : "0",
    ],
    ["core.filemode", String(keepsExecutableBit(gitDir))],
    ["core.bare", workTree === undefined ? "true" : "false"],
  ];
  if (workTree !== undefined && config.entry("core.logallrefupdates") === undefined) {
    settings.push(["core.logallrefupdates", "true"]);
  }
  if (options.workTree !== undefined && `${options.workTree}/.git` !== gitDir) {
    settings.push(["core.worktree", options.workTree]);
  }
  if (!existed && !hasSymbolicLinks(gitDir)) settings.push(["core.symlinks", "false"]);
  if (!existed && exists(`${gitDir}/hEaD`)) settings.push(["core.ignorecase", "true"]);
  if (reftable) settings.push(["extensions.refstorage", "reftable"]);
  if (sha256) settings.push(["extensions.objectformat", "sha256"]);
  const shared = options.shared;
  if (shared !== undefined && sharedValue(shared) !== "0") {
    settings.push(["core.sharedrepository", sharedValue(shared)]);
    settings.push(["receive.denyNonFastforwards", "true"]);
  }
  updateConfigFile(configFile, (text) => {
    for (const [key, value] of settings) {
      text = editConfig(text, `file ${configFile}`, key, value, { all: true }).text;
    }
    return text;
  });
  if (options.separateGitDir !== undefined && workTree !== undefined) {
    workTree = options.workTree ?? target;
  }
  if (shared !== undefined) shareFiles(gitDir, sharedValue(shared));
  return { paths: { gitDir, commonDir, workTree }, existed };
}

function keepsExecutableBit(gitDir: ByteString): boolean {
  return Deno.build.os !== "windows" && !isExecutable(`${gitDir}/HEAD`);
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

/** Writes the files that a repository gets when the user has no template. */
function writeDefaultTemplate(gitDir: ByteString): void {
  for (const directory of ["branches", "hooks", "info"]) makeDirectories(`${gitDir}/${directory}`);
  const files: [string, string][] = [
    [
      "description",
      "No description yet. Replace this line to give the repository one.\n",
    ],
    [
      "info/exclude",
      "# Patterns of files that Git leaves alone in this repository only, one a line.\n# Patterns for everybody belong into .gitignore.\n",
    ],
  ];
  for (const [name, text] of files) {
    const path = `${gitDir}/${name}`;
    if (lstat(path) === undefined) Deno.writeTextFileSync(nativePath(path), text);
  }
}

const SET_GROUP_ID = 0o2000;
/** The rights that `group` and `all` add. */
const ADDED_RIGHTS: Readonly<Record<string, number>> = { "1": 0o660, "2": 0o664 };

/** Returns the mode that sharing gives a file (git-init, `--shared`). */
function sharedMode(mode: number, isDirectory: boolean, shared: ByteString): number {
  const added = ADDED_RIGHTS[shared];
  const rights = added ?? parseInt(shared, 8) & 0o666;

  // Whoever may read may also execute, and nobody may do what the owner may not.
  const owner = (mode >> 6) & 0o7;
  const granted = (rights | (rights & 0o444) >> 2) & owner * 0o111;
  const kept = added === undefined ? 0 : mode & 0o777;
  return kept | granted | (isDirectory ? SET_GROUP_ID : 0);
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

function copyTemplate(from: ByteString, to: ByteString): void {
  for (const entry of listDirectory(from)) {
    if (entry.name.startsWith(".")) continue;
    const source = `${from}/${entry.name}`;
    const target = `${to}/${entry.name}`;
    if (entry.isDirectory) {
      makeDirectories(target);
      copyTemplate(source, target);
    } else if (lstat(target) === undefined) {
      if (entry.isSymlink) {
        Deno.symlinkSync(Deno.readLinkSync(nativePath(source)), nativePath(target));
      } else Deno.copyFileSync(nativePath(source), nativePath(target));
    }
  }
}
