/**
 * The `dump.rdb` that a container of Redis has at its data path. Our server keeps its data elsewhere, so each of
 * its snapshots is copied there, and a start loads a file that somebody else has put there. With
 * `appendonly yes`, Redis ignores such a file, so it then replaces data only if `cp` has written it.
 *
 * Its description is beside the server's own folder, or among the container's files if the snapshot is there too.
 *
 * `reset` moves a file that the server has written into the server's folder, as `container.rdb`, so that both go to
 * the bin and come back as one. The next start on that folder takes it out again.
 */
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { throwIfDenial } from "../../_internal/permissions.ts";
import type { Guest } from "../programs/guest.ts";
import { identityOf, realPathOf } from "../stack/checkout.ts";
import { deleteExempt, discard } from "../stack/deletion_gate.ts";
import { moveTree, removeTree, syncTree } from "../stack/move_tree.ts";
import { hasServerFiles, OWN_FOLDER } from "./bind_places.ts";
import type { ContainerSpec, ServerData } from "./container_spec.ts";
import type { SnapshotUse } from "./data_copies.ts";
import { dataOf, type DataStore, type Owner } from "./data_store.ts";
import type { HostedContainer } from "./hosted_container.ts";
import { digestOf, marksOf, readSeen, SeenSnapshot } from "./_seen_snapshot.ts";
import { adviseTakingBack } from "./disk_advice.ts";
import { upgradeData } from "./prepare_data.ts";

/** URLs, since Deno reads all that a literal `import()` leads to before the program starts. */
const APPEND_SET = new URL("../services/redis/append_set.ts", import.meta.url);
const SNAPSHOT_FORMAT = new URL("../services/redis/snapshot_format.ts", import.meta.url);

const USUAL_NAME = "dump.rdb";
const PACKED_NAME = "container.rdb";

type Formats = typeof import("../services/redis/snapshot_format.ts");

/** Where the file is on this machine. */
interface Place {
  readonly path: string;
  /** `file` or `folder` if it is one of the user's own files, which is mounted by itself or in its folder. */
  readonly mount: "file" | "folder" | undefined;
  readonly isWritten: boolean;
  /** The folder for its description, if that is not the one with the server's data. */
  readonly home?: string;
}

/** Returns a text that changes when a file is written. */
function stampOf(path: string): string {
  return `${identityOf(path)} ${statSync(path, { throwIfNoEntry: false })?.mtimeMs}`;
}

function placeOf(spec: ContainerSpec, guest: Guest, store: DataStore): Place | undefined {
  const { server, mounts, forkOf } = spec;
  const target = server!.snapshotFile;
  if (target === undefined || forkOf !== undefined) return undefined;

  const path = guest.pathOf(target)!;
  const isWritable = !guest.isReadOnly?.(target);
  if (existsSync(path) && statSync(path).isDirectory()) return undefined;
  if (mounts.some((mount) => mount.target === target)) {
    return { path: realPathOf(path), mount: "file", isWritten: isWritable && !store.isTemporary };
  }

  const { storage } = server!;
  if (storage.type !== "bind") {
    const home = storage.type !== "volume" && { home: guest.pathOf("/")! };
    return { path, mount: undefined, isWritten: isWritable, ...home };
  }

  // Beside another server's data, the file is that server's, and may be older than that data.
  const isApart = store.binds.isApart(storage);
  const isOfOther = hasServerFiles(dirname(path)) ||
    isApart && existsSync(join(storage.path!, OWN_FOLDER));
  return isOfOther ? undefined : { path, mount: "folder", isWritten: !isApart };
}

/** Only a server with an append-only file needs to know that `cp` has written its snapshot. */
function copyMarksOf(spec: ContainerSpec, serverFolder: string, place: Place): string | undefined {
  if (!spec.server!.isAppendOnly) return undefined;
  return marksOf(serverFolder, place.home ?? dirname(serverFolder));
}

/** Returns what a start of a container's server would do with the file. */
export function snapshotUseOf(spec: ContainerSpec, guest: Guest, store: DataStore): SnapshotUse {
  const place = placeOf(spec, guest, store);
  return {
    isSnapshotStale: !place?.isWritten,
    loadsSnapshot: place !== undefined,
    snapshotMarks: place && copyMarksOf(spec, store.serverFolderOf(spec, spec.server!), place),
  };
}

/** Returns where the file of a server that has no container would be. */
function placeInMount(owner: Owner, data: ServerData, store: DataStore): Place | undefined {
  const { storage } = data;
  const seen = readSeen(store.serverFolderOf(owner, data), store.folderOf(owner, data));
  const name = basename(seen?.name ?? USUAL_NAME);
  if (storage.type === "volume") {
    return { path: join(store.filesOf(owner, storage), name), mount: undefined, isWritten: true };
  }
  if (storage.type !== "bind") return undefined;

  return statSync(storage.path!, { throwIfNoEntry: false })?.isFile()
    ? { path: realPathOf(storage.path!), mount: "file", isWritten: true }
    : { path: join(storage.path!, storage.subpath, name), mount: "folder", isWritten: true };
}

/**
 * Moves the file into the folder of a server that does not run, so that it shares the fate of that data. A file
 * of the user's stays.
 *
 * @param container A container on that data, if there is one.
 */
export function packSnapshotFile(
  owner: Owner,
  data: ServerData,
  store: DataStore,
  container: HostedContainer | undefined,
): void {
  upgradeData(store, owner, data);
  const place = container
    ? placeOf(container.spec, container.guest(), store)
    : placeInMount(owner, data, store);
  if (!place?.isWritten || !existsSync(place.path)) return;

  const folder = store.serverFolderOf(owner, data);
  const description = new SeenSnapshot(place.path, folder, place.home ?? dirname(folder));
  const seen = description.read();
  if (!seen?.isOwn || !hasDigest(place.path, seen.digests)) return;

  const packed = join(folder, PACKED_NAME);
  const { mode } = statSync(place.path);
  deleteExempt(packed);
  moveTree(place.path, packed);
  if (place.mount !== "file") return;

  // Without a file at its path, the mount would become a folder.
  writeFileSync(place.path, "", { mode });
  description.write({ digests: [], isOwn: true });
}

/** A file that cannot be read is not ours. */
function hasDigest(path: string, digests: readonly string[]): boolean {
  try {
    return digests.includes(digestOf(readFileSync(path)));
  } catch (error) {
    throwIfDenial(error);
    return false;
  }
}

/** The file of one container, from one start of its server to the end. */
export class SnapshotFile {
  /** Whether the server shuts down. Its last snapshot then leaves a file that waits for the next start. */
  isEnding = false;
  readonly #container: HostedContainer;
  readonly #root: string;
  readonly #serverFolder: string;
  readonly #place: Place;
  readonly #seen: SeenSnapshot;
  readonly #formats: Formats;
  #savedStamp: string | undefined;

  private constructor(
    container: HostedContainer,
    root: string,
    folder: string,
    place: Place,
    formats: Formats,
  ) {
    this.#container = container;
    this.#root = root;
    this.#serverFolder = folder;
    this.#place = place;
    this.#seen = new SeenSnapshot(place.path, folder, place.home ?? dirname(folder));
    this.#formats = formats;
  }

  /**
   * Has the server that is about to start find the file's data, if the file is new. Returns undefined if the
   * container has no such file.
   *
   * @throws {Error} If the file cannot be loaded. The server's data is then as it was.
   */
  static async load(
    container: HostedContainer,
    store: DataStore,
    serverFolder: string,
    say: (line: string) => void,
  ): Promise<SnapshotFile | undefined> {
    const place = placeOf(container.spec, container.guest(), store);
    if (place === undefined) return undefined;
    if (container.spec.server!.storage.type === "tmpfs" && !place.mount) deleteExempt(place.path);

    const formats: Formats = await import(SNAPSHOT_FORMAT.href);
    const file = new SnapshotFile(container, store.root, serverFolder, place, formats);
    await file.#load(say);
    file.#unpack(say);
    return file;
  }

  /** Whether it has the server's latest snapshot. */
  get isWritten(): boolean {
    return this.#place.isWritten;
  }

  /** The folder in which `cp` notes that it has written the file, if that matters. */
  get marks(): string | undefined {
    return copyMarksOf(this.#container.spec, this.#serverFolder, this.#place);
  }

  /** Copies the server's own snapshot to the file if it has changed since the first call. */
  follow(source: string): void {
    const stamp = stampOf(source);
    const isNew = stamp !== (this.#savedStamp ?? stamp);
    this.#savedStamp = stamp;
    if (!isNew || !this.isWritten) return;

    const say = (line: string) => this.#container.log.writeLine(line, "stderr");
    try {
      this.#write(readFileSync(source), say);
    } catch (error) {
      say(`Cannot write ${this.#shownPath}: ${messageOf(error)}`);
    }
  }

  get #name(): string {
    const { service, name } = this.#container.spec;
    return service ?? name;
  }

  get #shownPath(): string {
    return this.#place.mount ? this.#place.path : this.#container.spec.server!.snapshotFile!;
  }

  async #load(say: (line: string) => void): Promise<void> {
    const seen = this.#seen.read();
    const hasData = existsSync(this.#serverFolder);
    const bytes = this.#readOrSay(hasData, say);
    if (bytes === undefined) {
      // A mounted file is all that Docker would keep, so to empty it is to start anew.
      if (this.#place.mount === "file" && seen?.digests.length) this.#setDataAside(say);
      if (seen?.digests.length !== 0) this.#seen.write({ digests: [], isOwn: true });
      return;
    }

    // Data without a note of the file was written regardless of it, and so is the newer.
    const change = seen && this.#seen.changeSince(seen, bytes);
    if (hasData && (change === undefined || change === "left over")) {
      const age = change === undefined ? "older" : "leftover";
      say(`${this.#name} keeps its data, and does not load the ${age} ${this.#shownPath}`);
      return this.#seen.note(bytes, false);
    }

    const { isAppendOnly } = this.#container.spec.server!;
    if (hasData && isAppendOnly && change === "replaced" && !this.#seen.isCopy(bytes)) {
      say(
        `${this.#name} keeps its data, since it has appendonly yes. To load ${this.#shownPath}, ` +
          "copy it in with compose cp",
      );
      return this.#seen.note(bytes, false);
    }

    // After a reset, the user's own file fills the server again, as init scripts do.
    const isKnown = change === "none" || change === "time" && isAppendOnly;
    if (isKnown && (hasData || seen!.isOwn)) return this.#seen.note(bytes, seen!.isOwn);

    await this.#replaceData(bytes, say);
    const isOwn = this.#place.mount === undefined;
    this.#seen.note(bytes, isOwn);
    const fate = this.isWritten && !isOwn
      ? ", and sets that file aside before it saves over it"
      : "";
    say(`${this.#name} has loaded ${this.#shownPath}${fate}`);
  }

  /** Puts back the file that has come out of the bin with the data, unless one of the user's has its place. */
  #unpack(say: (line: string) => void): void {
    const packed = join(this.#serverFolder, PACKED_NAME);
    if (!existsSync(packed)) return;
    try {
      if (this.isWritten && this.#seen.read()?.isOwn) this.#write(readFileSync(packed), say);
      deleteExempt(packed);
    } catch (error) {
      say(`Cannot write ${this.#shownPath}: ${messageOf(error)}`);
    }
  }

  async #replaceData(bytes: Uint8Array, say: (line: string) => void): Promise<void> {
    const { fillFromSnapshot }: typeof import("../services/redis/append_set.ts") = await import(
      APPEND_SET.href
    );
    const staging = `${this.#serverFolder}.loading`;
    removeTree(staging);
    try {
      makePrivateFolder(staging);
      await fillFromSnapshot(staging, bytes, this.#container.spec.server!.settings);
      syncTree(staging);
      this.#setDataAside(say);
      moveTree(staging, this.#serverFolder);
    } catch (cause) {
      const remedy = this.#place.mount
        ? "Replace it or move it away"
        : `Replace it, or delete ${this.#place.path}`;
      throw new Error(
        `Cannot start ${this.#name}: cannot load ${this.#shownPath}: ${
          messageOf(cause)
        }. ${remedy}`,
        { cause },
      );
    } finally {
      removeTree(staging);
    }
  }

  #setDataAside(say: (line: string) => void): void {
    const { stem, description } = dataOf(this.#container.spec);
    const data = { root: this.#root, path: this.#serverFolder, users: [], stem };
    discard({ ...data, description: `${description} from before its dump.rdb` }, "none", say);
  }

  #write(saved: Uint8Array, say: (line: string) => void): void {
    const { path } = this.#place;
    const seen = this.#seen.read() ?? { digests: [], isOwn: false };
    const present = this.#read();
    const change = present && this.#seen.changeSince(seen, present);
    const isUnloaded = change === "replaced" || change === "left over";
    if (isUnloaded && this.isEnding) return;

    const snapshot = this.#convert(saved, present, say);
    if (isUnloaded || present !== undefined && !seen.isOwn) {
      const stem = `${dataOf(this.#container.spec).stem}-rdb`;
      const description = `the earlier ${this.#shownPath} of ${this.#name}`;
      discard({ root: this.#root, path, users: [], stem, description }, "none", say);
    }

    // After a crash between these steps, neither file may pass for one that the user has put there.
    this.#seen.write({ digests: [...seen.digests, digestOf(snapshot)], isOwn: true });
    makePrivateFolder(dirname(path));
    replaceSharedContents(path, snapshot);
    this.#seen.note(snapshot, true);
  }

  /** @throws {Error} If a mounted file would get a format that the image cannot read. */
  #convert(
    snapshot: Uint8Array,
    present: Uint8Array | undefined,
    say: (line: string) => void,
  ): Uint8Array {
    const { image, server } = this.#container.spec;
    const readable = this.#formats.inReadableFormat(snapshot, present, server!.snapshotFormat);
    if (readable !== undefined) return readable;

    const problem = `${image} could not read some of the data`;
    if (this.#place.mount !== undefined) throw new Error(`${problem}, so the file stays as it is`);
    say(`${problem} in ${this.#shownPath}`);
    return snapshot;
  }

  /** An empty file has no snapshot: people make one so that Docker mounts a file, and not a folder. */
  #read(): Uint8Array | undefined {
    const bytes = existsSync(this.#place.path) ? readFileSync(this.#place.path) : undefined;
    return bytes?.length ? bytes : undefined;
  }

  /** Docker's Redis leaves a file that only its own user may read. */
  #readOrSay(hasData: boolean, say: (line: string) => void): Uint8Array | undefined {
    try {
      return this.#read();
    } catch (error) {
      if ((error as { code?: string }).code !== "EACCES" || this.#place.mount === "file") {
        throw error;
      }
      const effect = hasData ? "keeps its data" : "starts empty";
      say(
        `${this.#name} ${effect}, since you may not read ${this.#shownPath}. To load that file, ` +
          `${adviseTakingBack(this.#place.path)} and restart ${this.#name}`,
      );
      return undefined;
    }
  }
}
