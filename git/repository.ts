/**
 * A repository on disk, with its objects, refs, index and settings.
 *
 * @module
 */
import { systemClock } from "../_internal/time.ts";
import { type ByteString, encodeText } from "./_bytes.ts";
import { absolutePath, directoryName, nativePath, stat } from "./_files.ts";
import {
  commonDirectory,
  hasLostHead,
  holdsRepository,
  NO_ENVIRONMENT,
  readGitFile,
} from "./repository/git_directory.ts";
import { configuredSharing, type InitOptions, writeRepository } from "./repository/init.ts";
import type { Variables } from "./system/program.ts";
import { type Config, parseInt64 } from "./config.ts";
import { loadConfig, localValue } from "./repository/config_files.ts";
import { GitError } from "./errors.ts";
import { type Environment, identity } from "./ident.ts";
import { type GitIndex, readIndex, writeIndexTo } from "./index_file.ts";
import { LockFile } from "./lock_file.ts";
import { setShallow } from "./merge_base.ts";
import { FileObjectStore, type FileObjectStoreOptions } from "./objects/file_object_store.ts";
import {
  type HashAlgorithm,
  hashAlgorithm,
  type ObjectId,
  SHA1,
} from "./objects/hash_algorithm.ts";
import { peelTo } from "./objects/object_store.ts";
import type { FileRefStore } from "./refs/ref_store.ts";
import { openRefStore } from "./refs/reftable_store.ts";
import { readShallow } from "./history/shallow.ts";
import { collapseSparseIndex, expandSparseIndex } from "./worktree/sparse_checkout.ts";
import { distrustChanged, findRacyEntries } from "./worktree/status.ts";
import { rememberIndex } from "./worktree/worktree_content.ts";
import { declareSharing } from "./repository/sharing.ts";

/**
 * Where a repository's parts are.
 *
 * @category Repositories
 */
export interface RepositoryPaths {
  /** The directory of this worktree (`.git`, or `.git/worktrees/x`). */
  gitDir: ByteString;
  /** The directory shared by all worktrees. */
  commonDir: ByteString;
  /** The top of the worktree; `undefined` when bare. */
  workTree: ByteString | undefined;
}

/**
 * Options of {@linkcode Repository.open}.
 *
 * @category Repositories
 */
export interface OpenOptions {
  /** Environment variables; none by default. */
  environment?: Environment;
  /** `key` and `value` pairs that win over files (`git -c`). @default {none} */
  overrides?: readonly (readonly [ByteString, ByteString | undefined])[];
  /** Flush writes to disk. Default true. */
  fsync?: boolean;
}

/**
 * An open repository.
 *
 * @example
 * ```ts
 * import { fromByteString, Repository, resolveRevision } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const root = await Deno.makeTempDir();
 * using repository = Repository.init(root, { bare: true });
 *
 * const id = repository.objects.write("blob", fromByteString("hello\n"));
 * assertEquals(repository.objects.packs(), []); // a new object is loose
 * repository.refs.update({ name: "refs/tags/greeting", newId: id });
 * assertEquals(resolveRevision(repository, "greeting"), id);
 * await Deno.remove(root, { recursive: true });
 * ```
 *
 * @category Start here
 */
export class Repository {
  /** The paths of its directories. */
  readonly paths: RepositoryPaths;
  /** Its settings and those of the user. */
  readonly config: Config;
  /** The hash that names objects. */
  readonly algorithm: HashAlgorithm;
  /** Its objects. */
  readonly objects: FileObjectStore;
  /** Its refs. */
  readonly refs: FileRefStore;
  /** The environment it was opened with. */
  readonly environment: Environment;
  /** Whether writes are flushed to disk. */
  readonly fsync: boolean;
  /** Receives warnings, such as the name of a file that could not be written. */
  onWarning: ((message: ByteString) => void) | undefined;
  /** Receives the blobs that are checked out as LFS pointers because their objects are not here. */
  onMissingLfsObjects: ((pointerBlobs: readonly ObjectId[]) => void) | undefined;
  /**
   * The user's current folder, relative to the top of the worktree and with a trailing slash. It is
   * never removed.
   */
  currentFolder: ByteString = "";

  private constructor(paths: RepositoryPaths, options: OpenOptions) {
    this.paths = paths;
    this.environment = options.environment ?? NO_ENVIRONMENT;
    this.config = loadConfig({
      environment: this.environment,
      paths,
      ...(options.overrides === undefined ? {} : { overrides: options.overrides }),
    });
    this.fsync = options.fsync ?? true;
    const formatText = localValue(this.config, "core.repositoryformatversion");
    const format = formatText === undefined ? 0 : Number(formatText);
    if (format > 1) {
      throw new GitError(
        "unsafe",
        `The repository has format version ${format}, and only 0 and 1 are known`,
      );
    }
    const name = localValue(this.config, "extensions.objectformat");
    if (name !== undefined && format === 0) {
      throw new GitError(
        "unsafe",
        "extensions.objectFormat needs core.repositoryFormatVersion=1",
      );
    }
    const algorithm = name === undefined ? SHA1 : hashAlgorithm(name);
    if (algorithm === undefined) {
      throw new GitError("unsafe", `extensions.objectFormat must be sha1 or sha256, not '${name}'`);
    }
    this.algorithm = algorithm;
    if (format === 1) {
      const known = new Set([
        "noop",
        "noop-v1",
        "preciousobjects",
        "partialclone",
        "worktreeconfig",
        "objectformat",
        ...(/^(files|reftable)$/.test(localValue(this.config, "extensions.refstorage") ?? "")
          ? ["refstorage"]
          : []),
      ]);
      const unknown = this.config.entries.filter((entry) =>
        entry.scope === "local" && entry.key.startsWith("extensions.") &&
        !known.has(entry.key.slice(11))
      );
      if (unknown.length > 0) {
        throw new GitError(
          "unsafe",
          `The repository needs the unknown extension${unknown.length > 1 ? "s" : ""} ` +
            `below:\n${unknown.map((entry) => `\t${entry.key.slice(11)}`).join("\n")}`,
        );
      }
    }
    const objectOptions: FileObjectStoreOptions = {
      fsync: this.fsync,
      alternates: (this.environment.get("GIT_ALTERNATE_OBJECT_DIRECTORIES") ?? "").split(":")
        .filter((path) => path !== ""),
      compression: this.config.int("core.loosecompression") ??
        this.config.int("core.compression"),
      bigFileThreshold: parseInt64(this.config.entry("core.bigfilethreshold")?.value ?? ""),
    };
    this.objects = new FileObjectStore(
      this.environment.get("GIT_OBJECT_DIRECTORY") ?? `${paths.commonDir}/objects`,
      algorithm,
      objectOptions,
    );
    const sharing = configuredSharing(this.config);
    for (const folder of [paths.commonDir, paths.gitDir, this.objects.directory]) {
      declareSharing(nativePath(folder), sharing);
    }
    if (paths.workTree?.startsWith(`${paths.commonDir}/`)) {
      declareSharing(nativePath(paths.workTree));
    }

    const replace = this.environment.get("GIT_NO_REPLACE_OBJECTS") === undefined &&
      this.config.bool("core.usereplacerefs", true);
    if (replace) {
      const prefix = this.environment.get("GIT_REPLACE_REF_BASE") ?? "refs/replace/";
      this.objects.setReplacements(() =>
        new Map(this.refs.list(prefix).map((ref) => [ref.name.slice(prefix.length), ref.id]))
      );
    }
    setShallow(this.objects, new Set(readShallow(paths.commonDir)));
    const logging = this.config.entry("core.logallrefupdates");
    const always = logging?.value?.toLowerCase() === "always";
    this.refs = openRefStore(paths.gitDir, paths.commonDir, algorithm, {
      fsync: this.fsync,
      logAllRefUpdates: always
        ? "always"
        : (this.config.bool("core.logallrefupdates") ?? !this.bare)
        ? "true"
        : "false",
      who: () => identity("committer", this.config, this.environment, { strict: false }),
      hasObject: (id) => this.objects.has(id),
      isCommit: (id) => this.objects.describe(id)?.type === "commit",
      peel: (id) => peelTo(this.objects, id, "any"),
      isQuarantined: this.environment.get("GIT_QUARANTINE_PATH") !== undefined,
      lockTimeoutMs: this.config.int("core.filesreflocktimeout") ?? 100,
      packedTimeoutMs: this.config.int("core.packedrefstimeout") ?? 1000,
    });
  }

  /** Whether it has no worktree. */
  get bare(): boolean {
    return this.paths.workTree === undefined;
  }

  /** Opens a repository from explicit paths. */
  static at(paths: RepositoryPaths, options: OpenOptions = {}): Repository {
    return new Repository(paths, options);
  }

  /**
   * Opens another repository, such as a submodule's, in the same environment.
   *
   * @throws {GitError} If the directory has no repository.
   */
  openAt(directory: string): Repository {
    const get = (name: string) => name in OTHER_REPOSITORY ? undefined : this.environment.get(name);
    return Repository.open(directory, { environment: { get }, fsync: this.fsync });
  }

  /**
   * Opens the repository at a directory: its worktree, a `.git` directory, or a bare one.
   * Throws `GitError`: "not_found", or "corrupt" if the repository has lost its `HEAD`.
   *
   * @example
   * ```ts
   * import { Repository } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const folder = Deno.makeTempDirSync();
   * Repository.init(folder, { bare: true }).close();
   *
   * const repository = Repository.open(folder);
   * assertEquals(repository.bare, true);
   * repository.close();
   * Deno.removeSync(folder, { recursive: true });
   * ```
   */
  static open(path: string, options: OpenOptions = {}): Repository {
    const at = absolutePath(encodeText(path));
    const inner = stat(`${at}/.git`);
    const gitDir = inner?.isFile
      ? readGitFile(`${at}/.git`)!
      : inner?.isDirectory
      ? `${at}/.git`
      : at;
    if (!holdsRepository(gitDir)) {
      throw hasLostHead(gitDir)
        ? new GitError("corrupt", `The file HEAD of the repository ${at} is missing or damaged`)
        : new GitError("not_found", `not a git repository: ${at}`);
    }
    const commonDir = commonDirectory(gitDir);
    let workTree: ByteString | undefined = gitDir === at ? undefined : at;
    if (gitDir === at && at.endsWith("/.git")) workTree = directoryName(at);
    const probe = loadConfig({ paths: { gitDir, commonDir, workTree } });
    if (probe.bool("core.bare", false) && gitDir === commonDir) workTree = undefined;
    return new Repository({ gitDir, commonDir, workTree }, options);
  }

  /** Makes a repository, or completes one that exists. */
  static init(path: string, options: InitOptions = {}): Repository {
    return initRepository(absolutePath(encodeText(path)), options).repository;
  }

  /** Reads the index. Throws `GitError` ("corrupt"). */
  readIndex(): GitIndex {
    const index = readIndex(this.indexPath, this.algorithm);
    // A script may name an empty temporary file as its index. The repository's own is never empty.
    const isOwn = this.environment.get("GIT_INDEX_FILE") === undefined;
    if (isOwn && index.entries.length === 0 && stat(this.indexPath)?.size === 0) {
      throw new GitError(
        "corrupt",
        `The index ${this.indexPath} is an empty file. Delete it, and rebuild it with 'git reset'.`,
      );
    }
    expandSparseIndex(this, index);
    rememberIndex(this, index);
    return index;
  }

  /** Changes the index under its lock and writes it, unless `change` throws. */
  updateIndex<T>(change: (index: GitIndex) => T): T {
    using lock = this.lockIndex();
    const index = this.readIndex();
    const result = change(index);
    this.writeIndex(index, lock);
    return result;
  }

  /** Where the index is. */
  get indexPath(): ByteString {
    return this.environment.get("GIT_INDEX_FILE") ?? `${this.paths.gitDir}/index`;
  }

  /** Locks the index for writing. Throws `GitError` ("locked"). */
  lockIndex(): LockFile {
    return LockFile.take(this.indexPath);
  }

  /** Writes the index under its lock. */
  writeIndex(index: GitIndex, lock: LockFile = this.lockIndex()): void {
    this.prepareIndex(index, lock);
    lock.commit(this.fsync);
    index.changed = false;
  }

  /**
   * Writes an index into a lock file, which is closed but not yet moved into place.
   *
   * @internal
   */
  prepareIndex(index: GitIndex, lock: LockFile): void {
    const write = () => writeIndexTo(lock, collapseSparseIndex(this, index), this.fsync);

    // An entry of this second is racy in the new index too, so its readers compare the content.
    // One with Git's nanoseconds is checked anyway, since some readers trust those.
    const second = Math.floor(systemClock.now() / 1000);
    const { deferred = [], due = [] } = Object.groupBy(
      findRacyEntries(this, index),
      ({ stat }) => stat.mtime >= second && stat.mtimeNs % 1_000_000 === 0 ? "deferred" : "due",
    );
    distrustChanged(this, due);
    write();
    if (deferred.length === 0) return;

    // The second may have ended meanwhile, or the file system may have another clock.
    const writtenMs = stat(`${lock.path}.lock`)?.mtime?.getTime() ?? Infinity;
    const areRacy = deferred.every(({ stat }) => stat.mtime >= Math.floor(writtenMs / 1000));
    if (areRacy || !distrustChanged(this, deferred)) return;
    lock.reopen();
    write();
  }

  /**
   * The id that `HEAD` leads to, or `undefined` on an unborn branch.
   *
   * @throws {GitError} With the code `corrupt` if `HEAD` or its branch is damaged.
   */
  head(): ObjectId | undefined {
    return this.refs.resolve("HEAD")?.id;
  }

  /** The branch that `HEAD` names (full ref name), or `undefined` when detached. */
  headBranch(): ByteString | undefined {
    const head = this.refs.read("HEAD");
    if (head?.kind !== "symbolic") return undefined;
    // An interrupted write leaves the start of a name.
    if (head.target.endsWith("/")) throw new GitError("corrupt", "The ref 'HEAD' is damaged");
    return head.target;
  }

  /** The full path of a file in the worktree. */
  worktreePath(path: ByteString): ByteString {
    return this.paths.workTree === undefined ? path : `${this.paths.workTree}/${path}`;
  }

  /** Closes open files. */
  close(): void {
    this.objects.close();
  }

  /** Closes open files. */
  [Symbol.dispose](): void {
    this.close();
  }
}

/** Creates or completes a repository and opens it; `existed` tells which. */
export function initRepository(
  target: ByteString,
  options: Parameters<typeof writeRepository>[1],
): { repository: Repository; existed: boolean; gitDir: ByteString } {
  const { paths, existed } = writeRepository(target, options);
  return { repository: Repository.at(paths, options), existed, gitDir: paths.gitDir };
}

/** Variables that belong to one repository and must not reach another. */
export const LOCAL_VARIABLES: readonly string[] = [
  "GIT_ALTERNATE_OBJECT_DIRECTORIES",
  "GIT_CONFIG",
  "GIT_CONFIG_PARAMETERS",
  "GIT_CONFIG_COUNT",
  "GIT_OBJECT_DIRECTORY",
  "GIT_DIR",
  "GIT_WORK_TREE",
  "GIT_IMPLICIT_WORK_TREE",
  "GIT_GRAFT_FILE",
  "GIT_INDEX_FILE",
  "GIT_NO_REPLACE_OBJECTS",
  "GIT_REPLACE_REF_BASE",
  "GIT_PREFIX",
  "GIT_SHALLOW_FILE",
  "GIT_COMMON_DIR",
];

/** The changes that take {@linkcode LOCAL_VARIABLES} out of an environment; `git -c` stays. */
export const OTHER_REPOSITORY: Variables = Object.fromEntries(
  LOCAL_VARIABLES.filter((name) => !name.startsWith("GIT_CONFIG_")).map((
    name,
  ) => [name, undefined]),
);
