import { existsSync, mkdirSync, type Stats, statSync } from "node:fs";
import { posix } from "node:path";
import { type ApiFiles, ContainerError, type Entry, pack } from "../container/api/internal.ts";
import { type DataPath, refuseCopyIn, refuseCopyOut, renewSnapshot } from "../host/data_copies.ts";
import type { HostedContainer } from "../host/hosted_container.ts";
import { IMAGE_FOLDERS } from "../host/surroundings.ts";
import { folderSize } from "../stack/folder_size.ts";
import { readTree, writeTree } from "./_local_files.ts";

/** The bit of a folder in Go's `FileMode`. */
const FOLDER_MODE = 2 ** 31;

/** The files of a container: those of its mounts, and those that were copied or written into it. */
export class ContainerFiles implements ApiFiles {
  readonly #container: HostedContainer;
  readonly #folder: string;

  /** @param folder Has the files that are in no mount. */
  constructor(container: HostedContainer, folder: string) {
    this.#container = container;
    this.#folder = folder;
  }

  get changedBytes(): number {
    return folderSize(this.#folder);
  }

  /** Returns its own files and those of its volumes, each with its path in the container and on this machine. */
  copies(): { target: string; path: string }[] {
    const roots = [{ target: "/", path: this.#folder }, ...this.#container.mountVolumes()];
    return roots.filter(({ path }) => existsSync(path)).flatMap((root) =>
      [...readTree(root.path, "")].filter(([{ kind }]) => kind === "file")
        .map(([{ path }]) => ({ target: posix.join(root.target, path), path: root.path + path }))
    );
  }

  describe(path: string): object {
    const info = this.#find(path).info;
    return {
      name: posix.basename(path) || "/",
      size: info.size,
      mtime: info.mtime.toISOString(),
      mode: (info.mode & 0o777) + (info.isDirectory() ? FOLDER_MODE : 0),
      linkTarget: "",
    };
  }

  read(path: string): AsyncIterable<Uint8Array> {
    const inside = posix.resolve("/", path);
    const exists = existsSync(this.#container.guest().pathOf(inside)!);
    const refusal = refuseCopyOut(this.#container.surroundings().data, inside, exists);
    if (refusal !== undefined) throw new ContainerError("denied", refusal);
    return pack(readTree(this.#find(path).path, posix.basename(path) || "."));
  }

  /** Unpacks an archive into a folder. It is made if need be, since the image may have had it. */
  async write(
    folder: string,
    entries: AsyncIterable<Entry>,
    data: DataPath | undefined,
  ): Promise<void> {
    const guest = this.#container.guest();
    let snapshot: string | undefined;
    await writeTree(entries, (name, isFile) => {
      const target = posix.resolve("/", folder, `.${name}`);
      const refusal = isFile ? refuseCopyIn(data, target) : undefined;
      if (refusal !== undefined) throw new ContainerError("denied", refusal);
      if (isFile && target === data?.snapshotFile) snapshot = guest.pathOf(target);
      if (!guest.isReadOnly?.(target)) return guest.pathOf(target)!;
      throw new ContainerError("denied", `Cannot write ${target}: its mount is read-only`);
    });
    if (snapshot !== undefined) renewSnapshot(snapshot, data!);
  }

  #find(target: string): { path: string; info: Stats } {
    const inside = posix.resolve("/", target);
    const path = this.#container.guest().pathOf(inside)!;
    const isOfImage = IMAGE_FOLDERS.test(inside) ||
      inside === this.#container.spec.server?.dataPath;
    if (isOfImage && !existsSync(path)) mkdirSync(path, { recursive: true });

    const info = existsSync(path) ? statSync(path) : undefined;
    if (info && (info.isDirectory() || !target.endsWith("/"))) return { path, info };
    const message = `Could not find the file ${target} in container ${this.#container.spec.name}`;
    throw new ContainerError("not_found", message);
  }
}
