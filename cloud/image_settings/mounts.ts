/** The file system of a container, as far as its volumes, configs and secrets make it. */
import { Buffer } from "node:buffer";
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, extname, join, posix, relative } from "node:path";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import { isFolder } from "../compose_file/files.ts";
import type { ContainerInput, Mounted } from "./container_input.ts";

/** The mount that holds a server's data, which decides how long the data is kept. */
export interface Storage {
  /** `stack` is not a mount, but the service's folder in the data folder of `start`. */
  readonly type: "volume" | "bind" | "anonymous" | "tmpfs" | "stack";
  /** The volume's name, or the folder's path from the project. */
  readonly name: string;
  /** The server's data path below the mount; empty if they are the same. */
  readonly subpath: string;
  /** The absolute path of a bind mount. */
  readonly path?: string;
  /** Whether a volume has a name of its own, and so belongs to no project. */
  readonly isGlobal?: boolean;
  readonly isExternal?: boolean;
  /** The labels that the file gives a volume. */
  readonly labels?: Readonly<Record<string, string>>;
  /** Whether a folder is mounted read-only. */
  readonly isReadOnly?: boolean;
}

/** A file or a folder of a container that is on this machine. */
export interface Mount {
  readonly target: string;
  readonly path: string;
  readonly isReadOnly?: boolean;
  /** For a volume: the paths below it at which servers have data that is not among its files. */
  readonly dataPaths?: readonly string[] | undefined;
}

/** A named volume in a container. */
export interface VolumeMount {
  readonly target: string;
  /** Its `subpath` is the folder of the volume that is mounted. */
  readonly storage: Storage;
  readonly isReadOnly?: boolean;
}

/** Whether a path of a container is a folder or below it. */
export function contains(folder: string, path: string): boolean {
  return folder === "/" || `${path}/`.startsWith(`${folder}/`);
}

/** Returns the named volumes among some mounts. Of two mounts at one place, the later counts. */
export function volumesAmong(mounts: readonly Mounted[]): VolumeMount[] {
  const byTarget = new Map(mounts.map((mount) => [mount.target, mount]));
  return [...byTarget.values()].flatMap(({ target, storage, isReadOnly }) =>
    storage?.type === "volume" ? [{ target, storage, ...isReadOnly && { isReadOnly } }] : []
  );
}

/** The mounts of a service. It remembers which have been read, so that it can name the others. */
export class Mounts {
  /** The deepest first, since it hides what the others have at its place. */
  #all: readonly Mounted[];
  readonly #used = new Set<Mounted>();
  /** The files that have been asked for by their names. */
  readonly #opened = new Set<Mounted>();
  readonly #input: ContainerInput;
  readonly #scratch: string;

  /** @param scratch A folder for files whose text is in the Compose file. */
  constructor(input: ContainerInput, scratch: string) {
    // Of two at one place, the later file's counts.
    const byTarget = new Map(input.mounts.map((mount) => [mount.target, mount]));
    this.#all = [...byTarget.values()].sort((a, b) => b.target.length - a.target.length);
    this.#input = input;
    this.#scratch = scratch;
  }

  #holderOf(target: string): Mounted | undefined {
    return this.#all.find((mount) => contains(mount.target, target));
  }

  /**
   * Returns the storage of the mount that contains a data path.
   *
   * @param others Paths where the data may be instead. One counts if only its mount would keep the data.
   */
  storageAt(path: string, others: readonly string[] = []): Storage {
    const [real, ...possible] = [path, ...others].map((target) => {
      const mount = this.#holderOf(target);
      if (mount?.storage === undefined) return undefined;
      const below = posix.join(mount.storage.subpath, posix.relative(mount.target, target));
      const access = mount.isReadOnly && mount.storage.type === "bind" && { isReadOnly: true };
      return {
        mount,
        storage: { ...mount.storage, subpath: below === "." ? "" : below, ...access },
      };
    });
    const lasting = [real, ...possible].find((one) => /volume|bind/.test(one?.storage.type ?? ""));
    const chosen = real?.storage.type === "tmpfs" ? real : lasting ?? real;
    if (chosen === undefined) return { type: "anonymous", name: this.#input.name, subpath: "" };
    this.#used.add(chosen.mount);
    return chosen.storage;
  }

  /** Returns the targets of the volumes, and of the binds that are not files. */
  folders(): string[] {
    const isFile = (path?: string) => path !== undefined && existsSync(path) && !isFolder(path);
    return this.#all.filter(({ storage, path }) => storage && !isFile(path))
      .map(({ target }) => target);
  }

  /** Returns this machine's path for a file or a folder of the container, if a mount provides it. */
  find(target: string): string | undefined {
    const mount = this.#holderOf(target);
    if (mount === undefined || !(mount.path ?? mount.content)) return undefined;
    if (mount.target === target) return this.#fileOf(mount);
    if (mount.path === undefined) return undefined;

    const path = join(mount.path, posix.relative(mount.target, target));
    if (!existsSync(path)) return undefined;
    this.#used.add(mount);
    return path;
  }

  /** Returns the names in a folder of the container, as far as mounts provide them, in no order. */
  namesIn(folder: string): string[] {
    const names = new Set<string>();
    const holder = this.#holderOf(folder);
    const path = holder?.path && join(holder.path, posix.relative(holder.target, folder));
    // Docker would create a missing folder, empty.
    if (path && existsSync(path)) {
      this.#used.add(holder);
      if (!isFolder(path)) holder.field.fail(`${folder} must be a folder`);
      for (const name of readdirSync(path)) names.add(name);
    }
    for (const { target, path, content } of this.#all) {
      if (target === folder || !contains(folder, target) || !(path ?? content)) continue;
      names.add(posix.relative(folder, target).split("/")[0]!);
    }
    return [...names];
  }

  /** Returns the container's paths of the files in a folder, but for hidden ones, in the order of their names. */
  filesIn(folder: string, compare?: (a: string, b: string) => number): string[] {
    const names = this.namesIn(folder).filter((name) => !name.startsWith(".")).sort(compare);
    return names.map((name) => posix.join(folder, name)).filter((target) => {
      const path = this.find(target);
      return path !== undefined && !isFolder(path);
    });
  }

  /** The extension tells what a file is, so one that the mount renames is copied. */
  #fileOf(mount: Mounted): string {
    const { field, target, path, content } = mount;
    this.#used.add(mount);
    this.#opened.add(mount);
    if (path !== undefined) {
      if (!existsSync(path)) field.fail(`there is no file "${relative(".", path)}"`, "not_found");
      const [actual, given] = [path, target].map((one) => extname(one).replace("yaml", "yml"));
      if (actual === given || statSync(path).isDirectory()) return path;
    }
    return this.write(target, content?.() ?? readFileSync(path!));
  }

  /** Writes a file that stands for one of the container, and returns its path on this machine. */
  write(target: string, content: string | Uint8Array): string {
    const path = join(this.#scratch, posix.resolve("/", target));
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    // Another command's server may be reading it.
    const isCurrent = existsSync(path) && readFileSync(path).equals(Buffer.from(content));
    if (!isCurrent) replaceSharedContents(path, content);
    return path;
  }

  /** Adds a file that the container's command writes before it starts the server. */
  add(target: string, text: string): void {
    const mount = { field: this.#input.place, target, content: () => text };
    const others = this.#all.filter((other) => other.target !== target);
    this.#all = [...others, mount].sort((a, b) => b.target.length - a.target.length);
  }

  /** Takes back a file that was added. */
  remove(target: string): void {
    this.#all = this.#all.filter((mount) => mount.target !== target);
  }

  /** Whether a file is mounted by itself, rather than in a folder. */
  has(target: string): boolean {
    return this.#all.some((mount) => mount.target === target);
  }

  /** Returns this machine's paths by the container's, for a server that reads files where it pleases. */
  forServer(): Record<string, string> {
    for (const mount of this.#all) if (mount.path ?? mount.content) this.#used.add(mount);
    return Object.fromEntries(this.onThisMachine().map(({ target, path }) => [target, path]));
  }

  /** Returns the mounts that have a path on this machine, the deepest first. */
  onThisMachine(): Mount[] {
    return this.#all.flatMap(({ target, path, content, isReadOnly }) => {
      const found = path ?? (content && this.write(target, content()));
      return found === undefined ? [] : [{ target, path: found, ...isReadOnly && { isReadOnly } }];
    });
  }

  volumes(): VolumeMount[] {
    return volumesAmong(this.#all);
  }

  /** Whether a file is in the container, and nothing has asked for it by its name. */
  isUnopened(target: string): boolean {
    const mount = this.#holderOf(target);
    return mount?.target === target && mount.storage === undefined && !this.#opened.has(mount);
  }

  /** Returns the targets of the mounts that nothing has read. */
  unused(): string[] {
    return this.#all.filter((mount) => !this.#used.has(mount) && !mount.isOfImage).map((
      { target },
    ) => target);
  }
}
