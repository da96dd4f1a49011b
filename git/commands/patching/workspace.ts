/**
 * The places that `git apply` reads and writes: the files on disk, the index, or both.
 *
 * @module
 */
import {
  type ByteString,
  decodeText,
  encodeText,
  fromByteString,
  toByteString,
} from "../../_bytes.ts";
import {
  directoriesAbove,
  directoryName,
  listDirectory,
  lstat,
  makeDirectories,
  nativePath,
  readFileIfAny,
  removeFile,
  writeAll,
  writeFile,
} from "../../_files.ts";
import { type GitIndex, type IndexEntry, statDataOf } from "../../index_file.ts";
import type { LockFile } from "../../lock_file.ts";
import { isGitlinkMode, MODE_SYMLINK, recordedMode } from "../../objects/objects.ts";
import type { Repository } from "../../repository.ts";
import { ensureSafePath } from "../../worktree/safe_path.ts";
import { readWorktreeFile, WorktreeComparer } from "../../worktree/status.ts";
import { Exit } from "../../verbs/context.ts";
import { smudgeContent } from "../../worktree/worktree_content.ts";
import type { Cli } from "../cli.ts";
import {
  type Changes,
  type Files,
  type PathState,
  plannedState,
  type Version,
} from "../../verbs/patching/plan.ts";
import { FORCE, WorktreeGate } from "../../worktree/worktree_gate.ts";
import { storedVersion, storeVersion } from "../../verbs/patching/stored_version.ts";

/** The working tree, or the current directory if there is none. */
export class Disk implements Files {
  readonly #repo: Repository | undefined;
  readonly #root: ByteString;
  readonly #gate: WorktreeGate | undefined;

  /** With `index`, patches apply to its versions of the files, so that edits would be lost. */
  constructor(cli: Cli, index?: GitIndex) {
    const workTree = cli.findRepository()?.paths.workTree;
    this.#repo = workTree === undefined ? undefined : cli.repo;
    this.#root = workTree ?? cli.startDirectory;
    this.#gate = this.#repo &&
      new WorktreeGate(this.#repo, index ? FORCE.none : FORCE.named, index);
  }

  info(path: ByteString): ReturnType<typeof lstat> {
    return lstat(`${this.#root}/${path}`);
  }

  isLink(path: ByteString): boolean {
    return this.info(path)?.isSymlink === true;
  }

  /** The files and links that are where `path` needs a folder. */
  obstacles(path: ByteString): ByteString[] {
    return directoriesAbove(path).filter((above) => this.info(above)?.isDirectory === false);
  }

  /** Says what would still be in the way of a new version after the removals of `changes`. */
  hindrance(path: ByteString, { mode }: Version, changes: Changes): ByteString | undefined {
    const [above] = this.obstacles(path);
    if (above !== undefined) {
      return changes.has(above) ? undefined : `'${above}' is a file, where a folder is needed`;
    }

    const folders = this.info(path)?.isDirectory && !isGitlinkMode(mode) ? [path] : [];
    for (const folder of folders) {
      const entries = listDirectory(`${this.#root}/${folder}`);
      const staying = entries.filter(({ name }) => !changes.has(`${folder}/${name}`));
      if (
        staying.some(({ isDirectory }) => !isDirectory) || (entries.length === 0 && folder !== path)
      ) {
        return "it is a folder that is not empty";
      }
      for (const { name } of staying) folders.push(`${folder}/${name}`);
    }
    return undefined;
  }

  stateOf(path: ByteString): PathState {
    if (this.obstacles(path).length > 0) return { isBelowFile: true };
    const info = this.info(path);
    if (info === undefined || info.isDirectory) return { isFolder: info !== undefined };

    const mode = info.isSymlink ? MODE_SYMLINK : recordedMode(0o100000 | (info.mode ?? 0o644));
    const read = () => this.#read(path, mode);
    return {
      takenIn: "working directory",
      version: {
        mode,
        get data() {
          return read();
        },
      },
    };
  }

  #read(path: ByteString, mode: number): Uint8Array {
    if (this.#repo !== undefined) return readWorktreeFile(this.#repo, path, mode);
    const file = `${this.#root}/${path}`;
    return mode === MODE_SYMLINK
      ? fromByteString(encodeText(Deno.readLinkSync(nativePath(file))))
      : readFileIfAny(file)!;
  }

  /** Throws if the changes would destroy work. */
  check(changes: Changes): void {
    this.#gate?.check(changes.keys());
    for (const [path, version] of changes) {
      if (version && !isGitlinkMode(version.mode)) this.#gate?.spareCurrentFolder(path);
    }
  }

  remove(path: ByteString): void {
    if (this.#gate === undefined) removeFile(`${this.#root}/${path}`);
    else this.#gate.remove(path);
  }

  write(path: ByteString, { data, mode }: Version): void {
    const file = this.#prepare(path, mode);
    if (isGitlinkMode(mode)) return makeDirectories(file);

    this.#makeRoom(path);
    if (mode === MODE_SYMLINK) {
      return Deno.symlinkSync(decodeText(toByteString(data)), nativePath(file));
    }

    const content = this.#repo === undefined ? data : smudgeContent(this.#repo, path, data);
    // Unlike `writeFile()`, this leaves the mode to the umask.
    using handle = Deno.openSync(nativePath(file), {
      write: true,
      createNew: true,
      mode: (mode & 0o111) !== 0 ? 0o777 : 0o666,
    });
    writeAll(handle, content);
  }

  /** Writes `PATH.rej`. A link of that name is replaced, not followed. */
  writeRejects(path: ByteString, text: ByteString): void {
    const file = this.#prepare(`${path}.rej`);
    this.#makeRoom(`${path}.rej`);
    writeFile(file, text, { createNew: true });
  }

  /** Removes the file or the empty folder at a path. */
  #makeRoom(path: ByteString): void {
    if (this.info(path) === undefined) return;
    if (this.#gate === undefined) removeFile(`${this.#root}/${path}`);
    else this.#gate.removeOne(path);
  }

  /** Makes a file's folder. Links are checked again, since a file system may fold two names into one. */
  #prepare(path: ByteString, mode?: number): ByteString {
    ensureSafePath(path, mode);
    if (directoriesAbove(path).some((above) => this.isLink(above))) {
      throw new Exit(1, `error: Cannot patch '${path}': its path leads through a symbolic link\n`);
    }

    const file = `${this.#root}/${path}`;
    makeDirectories(directoryName(file));
    return file;
  }
}

/** The disk and the index as one. Changes of the index are lost without {@linkcode saveIndex}. */
export class Workspace implements Files, Disposable {
  readonly #cli: Cli;
  readonly #disk: Disk | undefined;
  readonly #index: GitIndex | undefined;
  readonly #pretended: Changes = new Map();
  #lock: LockFile | undefined;

  constructor(cli: Cli, uses: { disk: boolean; index: boolean }) {
    this.#cli = cli;
    this.#index = uses.index ? cli.repo.readIndex() : undefined;
    this.#disk = uses.disk ? new Disk(cli, this.#index) : undefined;
  }

  isLink(path: ByteString): boolean {
    if (this.#pretended.has(path)) return this.#pretended.get(path)?.mode === MODE_SYMLINK;

    // A link on disk counts even for the index alone, since a checkout would meet it.
    return new Disk(this.#cli).isLink(path) || this.#index?.get(path)?.mode === MODE_SYMLINK;
  }

  stateOf(path: ByteString): PathState {
    if (this.#pretended.has(path)) return plannedState(this.#pretended.get(path));
    const onDisk = this.#disk?.stateOf(path);
    if (this.#index === undefined) return onDisk!;

    const { repo } = this.#cli;
    const entry = this.#index.get(path);
    const isCompared = entry !== undefined && onDisk !== undefined && !isGitlinkMode(entry.mode);
    const files = new WorktreeComparer(repo, this.#index);
    return {
      version: entry && storedVersion(repo, entry),
      takenIn: entry && (onDisk || !entry.intentToAdd) ? "the index" : onDisk?.takenIn,
      worktreeDiffers: isCompared && (files.hasChanges(entry) || files.state(entry) === "deleted"),
    };
  }

  /** Brings back from the index those of some files that are merely missing on disk. */
  restore(paths: readonly ByteString[]): void {
    const disk = this.#disk;
    if (disk === undefined) return;

    for (const entry of paths.flatMap((path) => this.#index?.get(path) ?? [])) {
      const isMissing = disk.info(entry.path) === undefined &&
        disk.obstacles(entry.path).length === 0;
      if (isMissing) disk.write(entry.path, storedVersion(this.#cli.repo, entry));
    }
  }

  /** Lets later patches see changes, without making them. */
  pretend(changes: Changes): void {
    for (const [path, version] of changes) this.#pretended.set(path, version);
  }

  /** Makes changes. Whatever can refuse them does so before the first file is touched. */
  update(changes: Changes): void {
    const written = [...changes].flatMap(([path, version]) => version ? { path, version } : []);
    for (const { path, version } of written) {
      ensureSafePath(path, version.mode);
      const hindrance = this.#disk?.hindrance(path, version, changes) ?? this.#clash(path, changes);
      if (hindrance) throw new Exit(128, `error: Cannot write '${path}': ${hindrance}\n`);
    }
    this.#disk?.check(changes);
    const entries = this.#index
      ? written.flatMap(({ path, version }) => this.#entries(path, version))
      : [];
    this.#lock ??= this.#index && this.#cli.repo.lockIndex();

    for (const [path, version] of changes) if (version === undefined) this.#disk?.remove(path);
    for (const { path, version } of written) this.#disk?.write(path, version);

    for (const [path, version] of changes) {
      if (!version || version.stages) this.#index?.remove(path);
    }
    for (const entry of entries) {
      const info = entry.stage === 0 ? this.#disk?.info(entry.path) : undefined;
      this.#index!.add(info ? { ...entry, stat: statDataOf(info) } : entry, {
        keepDirectoryConflicts: entry.stage > 0,
      });
    }
  }

  /** Names a file above or below `path` that the index would keep, or that `changes` brings. */
  #clash(path: ByteString, changes: Changes): ByteString | undefined {
    const index = this.#index;
    const below = index?.entries.slice(...index.range(`${path}/`)).map((entry) => entry.path) ?? [];
    const other = [...directoriesAbove(path), ...below].find((name) =>
      changes.has(name) ? changes.get(name) : index?.get(name)
    );
    return other && `it cannot exist together with the file '${other}'`;
  }

  #entries(path: ByteString, { data, mode, stages }: Version): IndexEntry[] {
    const byStage = stages === undefined ? [data] : [undefined, ...stages];
    return byStage.flatMap((data, stage) =>
      data ? storeVersion(this.#cli.repo, path, { data, mode }, stage) : []
    );
  }

  saveIndex(): void {
    if (this.#lock !== undefined) this.#cli.repo.writeIndex(this.#index!, this.#lock);
  }

  [Symbol.dispose](): void {
    this.#lock?.rollback();
  }
}
