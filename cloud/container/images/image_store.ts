/**
 * The images of a data folder, as an OCI layout (version 1.0.0) that other tools can read:
 *
 *     blobs/sha256/HEX    manifests, configurations and layers as they came
 *     index.json          an entry for each name of an image, or one without a name
 *     layers/CHAIN/diff   a layer, unpacked on those below it in overlayfs' form; `size` and `files` beside it
 *     caches/HEX          the folder of a `RUN --mount=type=cache`
 *     tmp/                work in progress
 *
 * Blobs and layers are complete and on disk before the index names them. What it does not name is
 * removed when no work is in progress.
 */
import { createHash } from "node:crypto";
import { statSync } from "node:fs";
import { dirname } from "node:path";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { formatPreciseTime, preciseNow } from "../../../_internal/time.ts";
import { discard } from "../_discard.ts";
import { digestOf } from "../_ids.ts";
import { type OnLoss, readNeeded } from "../_losses.ts";
import { type Chunks, decompressed, readChunks } from "../_streams.ts";
import { ContainerError } from "../container_error.ts";
import { openOverlay } from "../linux/overlay.ts";
import { removeTree, type RootFolder } from "../linux/root_folder.ts";
import {
  exists,
  isInUserNamespace,
  libc,
  MNT_DETACH,
  O,
  open,
  raw,
  readFile,
  syscallNumber,
  writeAll,
} from "../linux/sys.ts";
import { readEntries } from "./archive.ts";
import { extract, MAX_UNPACKED_BYTES } from "./extract.ts";
import {
  checkManifest,
  damaged,
  type Descriptor,
  type ImageConfig,
  type Index,
  type Manifest,
  MEDIA,
  parseJson,
  type RunConfig,
} from "./formats.ts";
import { lostFiles, writeListing } from "./layer_listing.ts";
import { ARCHITECTURE, DIGEST, parseReference } from "./reference.ts";

const NAME = "org.opencontainers.image.ref.name";
const LAYOUT = '{"imageLayoutVersion":"1.0.0"}';
const PARENT = "groundwork.parent", STEP = "groundwork.step";

export interface Image {
  /** The digest of its configuration. */
  readonly id: string;
  readonly descriptor: Descriptor;
  readonly manifest: Manifest;
  readonly config: ImageConfig;
  /** `name:tag` and `name@digest`. */
  readonly names: Set<string>;
  readonly parent: string | undefined;
  /** Identifies the build step that made it from its parent. */
  readonly step: string | undefined;
}

export type Removal = { Untagged: string } | { Deleted: string };

function digestOfFile(path: string): string {
  using file = Deno.openSync(path);
  const hash = createHash("sha256"), buffer = new Uint8Array(1 << 20);
  for (let length; (length = file.readSync(buffer));) hash.update(buffer.subarray(0, length));
  return `sha256:${hash.digest("hex")}`;
}

function chainIds({ rootfs }: ImageConfig): string[] {
  let chain = "";
  return rootfs.diff_ids.map((id) => (chain = chain ? digestOf(`${chain} ${id}`) : id).slice(7));
}

export class ImageStore {
  readonly #folder: string;
  readonly #images = new Map<string, Image>();
  readonly #unpacking = new Map<string, Promise<void>>();
  /** The layers whose files this process has made or looked at. */
  readonly #checked = new Map<string, Promise<void>>();
  /** Tells the id of a container that needs an image. */
  readonly #userOf: (id: string) => string | undefined;
  /** The images with their names as the index has them. */
  #saved: [Image, string[]][] = [];
  #holds = 0;
  #mayHaveGarbage = true;

  constructor(folder: string, userOf: (id: string) => string | undefined, onLoss: OnLoss) {
    this.#folder = folder;
    this.#userOf = userOf;
    for (const name of ["blobs/sha256", "layers", "tmp", "empty", "downloads", "caches"]) {
      Deno.mkdirSync(`${folder}/${name}`, { recursive: true });
    }
    if (readFile(`${folder}/oci-layout`) !== LAYOUT) {
      replaceContents(`${folder}/oci-layout`, LAYOUT);
    }
    const path = `${folder}/index.json`;
    const isUsed = exists(path) || !Deno.readDirSync(`${folder}/blobs/sha256`).next().done;
    // An image that was built here is nowhere else.
    const giveUp: OnLoss = (problem, remedy) => onLoss(problem, remedy, `${folder}/blobs/sha256`);
    const index = isUsed ? readNeeded<Index>(path, giveUp, "remove all images") : undefined;
    let isWhole = index !== undefined;
    for (const { annotations = {}, ...descriptor } of index?.manifests ?? []) {
      const problem = this.#problemOf(descriptor);
      if (problem !== undefined) {
        giveUp(problem, `remove the image ${annotations[NAME] ?? descriptor.digest}`);
        isWhole = false;
        continue;
      }
      const read = this.#read(descriptor, annotations[PARENT], annotations[STEP]);
      if (!this.#images.has(read.id)) this.#images.set(read.id, read);
      if (annotations[NAME]) this.#images.get(read.id)!.names.add(annotations[NAME]);
    }
    if (isWhole) this.#remember();
    else this.#save();

    // Blobs go on the word of the index, which a crash may have left unsynced.
    new RealFileSystem().syncDirectory(folder);
    this.#collect();
  }

  /** Finds a blob of an image that is missing or short. */
  #problemOf(descriptor: Descriptor): string | undefined {
    const check = (blob: Descriptor): string | undefined => {
      const path = this.blobPath(blob), size = statSync(path, { throwIfNoEntry: false })?.size;
      if (size === undefined) return `${path} is missing`;
      // A manifest may overstate a size.
      if (size >= blob.size || digestOfFile(path) === blob.digest) return undefined;
      return `${path} has only ${size} of its ${blob.size} bytes`;
    };
    const own = check(descriptor);
    if (own !== undefined) return own;
    const { config, layers } = checkManifest(this.readJson(descriptor));
    return [config, ...layers].map(check).find(Boolean);
  }

  #remember(): void {
    this.#saved = this.list().map((image) => [image, [...image.names]]);
  }

  #revert(): void {
    this.#images.clear();
    for (const [image, names] of this.#saved) {
      image.names.clear();
      for (const name of names) image.names.add(name);
      this.#images.set(image.id, image);
    }
  }

  #read(descriptor: Descriptor, parent?: string, step?: string): Image {
    const manifest = checkManifest(this.readJson(descriptor));
    const config = this.readJson<ImageConfig>(manifest.config);
    const ids = config.rootfs?.diff_ids ?? [];
    if (
      !Array.isArray(ids) || ids.length !== manifest.layers.length ||
      !ids.every((id) => DIGEST.test(id))
    ) {
      throw damaged("its configuration does not list its layers");
    }
    config.rootfs = { type: "layers", diff_ids: ids };
    return {
      id: manifest.config.digest,
      descriptor,
      manifest,
      config,
      names: new Set(),
      parent,
      step,
    };
  }

  /** A change that cannot be stored is undone. */
  #save(): void {
    const manifests = this.list().flatMap(({ descriptor, names, parent, step }) =>
      (names.size > 0 ? [...names] : [undefined]).map((name) => ({
        ...descriptor,
        annotations: { [NAME]: name, [PARENT]: parent, [STEP]: step },
      }))
    );
    try {
      replaceContents(
        `${this.#folder}/index.json`,
        JSON.stringify({ schemaVersion: 2, manifests }),
      );
    } catch (error) {
      this.#revert();
      throw error;
    }
    this.#remember();
  }

  #collect(): void {
    if (this.#holds > 0 || !this.#mayHaveGarbage) return;
    this.#mayHaveGarbage = false;
    const needed = new Set(
      this.list().flatMap(({ descriptor, manifest, config }) => [
        ...[descriptor, manifest.config, ...manifest.layers].map(({ digest }) =>
          `blobs/sha256/${digest.slice(7)}`
        ),
        ...chainIds(config).map((id) => `layers/${id}`),
      ]),
    );
    for (const folder of ["blobs/sha256", "layers", "tmp"]) {
      for (const { name } of [...Deno.readDirSync(`${this.#folder}/${folder}`)]) {
        if (needed.has(`${folder}/${name}`)) continue;
        // A kill may have come between mounting an overlay and detaching it.
        if (folder === "tmp") raw("umount2", `${this.#folder}/tmp/${name}/merged`, MNT_DETACH);
        discard(`${this.#folder}/${folder}/${name}`);
      }
    }
  }

  /** Keeps everything in the store, also what has no name yet, until it is disposed. */
  hold(): Disposable {
    this.#holds++;
    return {
      [Symbol.dispose]: () => {
        this.#holds--;
        this.#mayHaveGarbage = true;
        this.#collect();
      },
    };
  }

  /** A path that is cleared after the current holds. */
  temporaryPath(): string {
    return `${this.#folder}/tmp/${crypto.randomUUID()}`;
  }

  /** Where a download continues, also after a restart. */
  downloadPath(digest: string): string {
    return `${this.#folder}/downloads/${digest.slice(7)}`;
  }

  /** The folder that builds keep under a key. */
  cachePath(key: string): string {
    return `${this.#folder}/caches/${digestOf(key).slice(7)}`;
  }

  pathsIn(part: "downloads" | "caches"): string[] {
    const folder = `${this.#folder}/${part}`;
    return [...Deno.readDirSync(folder)].map(({ name }) => `${folder}/${name}`);
  }

  /** Empties a folder, unless work is in progress. Returns whether it did. */
  drop(part: "downloads" | "caches"): boolean {
    if (this.#holds > 0) return false;
    using _hold = this.hold();
    for (const path of this.pathsIn(part)) Deno.renameSync(path, this.temporaryPath());
    return true;
  }

  blobPath({ digest }: Pick<Descriptor, "digest">): string {
    return `${this.#folder}/blobs/sha256/${digest.slice(7)}`;
  }

  readJson<Value>(descriptor: Descriptor): Value {
    if (Deno.statSync(this.blobPath(descriptor)).size > 4 << 20) {
      throw damaged(`${descriptor.digest} is too large`);
    }
    return parseJson(Deno.readFileSync(this.blobPath(descriptor)), descriptor.digest);
  }

  /** Moves a file whose digest has been checked among the blobs. */
  async adopt(path: string, digest: string): Promise<void> {
    using file = await Deno.open(path);
    await file.syncData();
    Deno.renameSync(path, this.blobPath({ digest }));
  }

  async putBlob(chunks: Chunks, mediaType: string): Promise<Descriptor> {
    const path = this.temporaryPath(), hash = createHash("sha256");
    using file = open(path, O.WRONLY | O.CREAT);
    let size = 0;
    for await (const chunk of chunks) {
      if ((size += chunk.length) > MAX_UNPACKED_BYTES) {
        throw damaged(`a layer has more than ${MAX_UNPACKED_BYTES} bytes`);
      }
      hash.update(chunk);
      writeAll(file.fd, chunk, "a blob");
    }
    const digest = `sha256:${hash.digest("hex")}`;
    if (!exists(this.blobPath({ digest }))) await this.adopt(path, digest);
    return { mediaType, digest, size };
  }

  putJson(value: object, mediaType: string): Promise<Descriptor> {
    return this.putBlob([new TextEncoder().encode(JSON.stringify(value))], mediaType);
  }

  /** The folders of an image's layers for overlayfs, the top one first. */
  lowerFolders(image: Image | undefined): string[] {
    return this.#foldersOf(image ? chainIds(image.config) : []);
  }

  #foldersOf(chain: readonly string[]): string[] {
    return [
      ...chain.map((id) => `${this.#folder}/layers/${id}/diff`).reverse(),
      `${this.#folder}/empty`,
    ];
  }

  /** Opens folders as one; `folder` gets the changes in `diff`. */
  openWritable(lower: readonly string[], folder: string): RootFolder {
    for (const name of ["diff", "work", "merged"]) {
      Deno.mkdirSync(`${folder}/${name}`, { recursive: true, mode: 0o755 });
    }
    return openOverlay(`${folder}/merged`, {
      lower,
      upper: `${folder}/diff`,
      work: `${folder}/work`,
      userXattr: isInUserNamespace(),
      volatile: true,
    });
  }

  /** Unpacks a layer of an image into a temporary folder, which it returns. */
  async #extract({ manifest, config }: Image, index: number): Promise<string> {
    const blob = manifest.layers[index]!, diffId = config.rootfs.diff_ids[index]!;
    const folder = this.temporaryPath(), hash = createHash("sha256");
    async function* hashed(chunks: Chunks): AsyncGenerator<Uint8Array> {
      let size = 0;
      for await (const chunk of chunks) {
        if ((size += chunk.length) > MAX_UNPACKED_BYTES) {
          throw damaged(`a layer has more than ${MAX_UNPACKED_BYTES} bytes`);
        }
        hash.update(chunk);
        yield chunk;
      }
    }
    {
      // Through an overlay, so that links, hard links and whiteouts see the layers below.
      using root = this.openWritable(this.#foldersOf(chainIds(config).slice(0, index)), folder);
      const sizeBytes = await extract(
        root,
        readEntries(hashed(decompressed(readChunks(this.blobPath(blob))))),
        { isLayer: true },
      );
      Deno.writeTextFileSync(`${folder}/size`, String(sizeBytes));
    }
    if (`sha256:${hash.digest("hex")}` !== diffId) {
      throw damaged(`the layer ${blob.digest} does not unpack to ${diffId}`);
    }
    for (const name of ["work", "merged"]) removeTree(`${folder}/${name}`);
    return folder;
  }

  async #unpack(image: Image, index: number, id: string): Promise<void> {
    const folder = await this.#extract(image, index);
    await writeListing(folder);
    Deno.renameSync(folder, `${this.#folder}/layers/${id}`);
    this.#checked.set(id, Promise.resolve());
  }

  async #mendLayer(image: Image, index: number, id: string): Promise<void> {
    const layer = `${this.#folder}/layers/${id}`, isThere = exists(`${layer}/diff`);
    const lost = isThere ? await lostFiles(layer) : [""];
    // On a full disk, the next supervisor tries again.
    if (lost === undefined) return await writeListing(layer).catch(() => {});
    if (lost.length === 0) return;
    using _hold = this.hold();
    const fresh = await this.#extract(image, index);
    // One file at a time, since containers may run on the layer.
    for (const path of lost) {
      Deno.mkdirSync(dirname(`${layer}/diff${path}`), { recursive: true });
      Deno.renameSync(`${fresh}/diff${path}`, `${layer}/diff${path}`);
      console.error(`Unpacked ${layer}/diff${path} again, which was missing or short`);
    }
  }

  /** Puts back the unpacked files that an image has lost. It looks at each layer once. */
  async mend(image: Image): Promise<void> {
    for (const [index, id] of chainIds(image.config).entries()) {
      const checked = this.#checked.get(id) ?? this.#mendLayer(image, index, id).catch((error) => {
        this.#checked.delete(id);
        throw error;
      });
      this.#checked.set(id, checked);
      await checked;
    }
  }

  async #sync(): Promise<void> {
    using folder = open(this.#folder);
    const result = await libc().blocking(
      BigInt(syscallNumber("syncfs")),
      BigInt(folder.fd),
      0n,
      0n,
      0n,
      0n,
      0n,
    );
    if (result !== 0n) throw new Error("Cannot write the image to the disk");
  }

  /** Unpacks and records the image of a stored manifest. `arrived` waits for a layer's blob. */
  async add(
    descriptor: Descriptor,
    options: {
      parent?: string | undefined;
      step?: string | undefined;
      arrived?: (index: number) => Promise<void>;
    } = {},
  ): Promise<Image> {
    const { mediaType, digest, size } = descriptor;
    const image = this.#read({ mediaType, digest, size }, options.parent, options.step);
    const chain = chainIds(image.config);
    let isNew = false;
    for (const [index, id] of chain.entries()) {
      await options.arrived?.(index);
      // Another image's attempt at the same layer may fail for reasons of its own.
      while (this.#unpacking.has(id)) await this.#unpacking.get(id)!.catch(() => {});
      if (exists(`${this.#folder}/layers/${id}`)) continue;
      const done = this.#unpack(image, index, id).finally(() => this.#unpacking.delete(id));
      this.#unpacking.set(id, done);
      await done;
      isNew = true;
    }
    if (isNew) await this.#sync();
    else new RealFileSystem().syncDirectory(`${this.#folder}/blobs/sha256`);
    if (!this.#images.has(image.id)) {
      this.#images.set(image.id, image);
      this.#save();
    }
    return this.#images.get(image.id)!;
  }

  async addParts(
    config: Descriptor,
    layers: Descriptor[],
    options: { parent?: string | undefined; step?: string | undefined } = {},
  ): Promise<Image> {
    const manifest = checkManifest({ config: { ...config, mediaType: MEDIA.config }, layers });
    return await this.add(
      await this.putJson(
        { schemaVersion: 2, mediaType: MEDIA.manifest, ...manifest },
        MEDIA.manifest,
      ),
      options,
    );
  }

  /** Makes an image of another one, or of nothing, with a new configuration and perhaps a layer. */
  async derive(
    base: Image | undefined,
    change: {
      config: RunConfig;
      layer?: Chunks | undefined;
      createdBy: string;
      comment?: string | undefined;
      author?: string | undefined;
      step?: string;
    },
  ): Promise<Image> {
    using _hold = this.hold();
    const layer = change.layer && await this.putBlob(change.layer, MEDIA.layer);
    const created = formatPreciseTime(preciseNow());
    const { createdBy: created_by, comment, author = base?.config.author } = change;
    const config = {
      architecture: ARCHITECTURE,
      os: "linux",
      ...base?.config,
      created,
      author,
      config: change.config,
      rootfs: {
        type: "layers",
        diff_ids: [...base?.config.rootfs.diff_ids ?? [], ...layer ? [layer.digest] : []],
      },
      history: [...base?.config.history ?? [], {
        created,
        created_by,
        comment,
        empty_layer: !layer || undefined,
      }],
    };
    // An OCI manifest may not list Docker's names for the same kinds of layers.
    const inherited = (base?.manifest.layers ?? []).map((below) => ({
      ...below,
      mediaType: MEDIA.layer + (/gzip$|zstd$/.exec(below.mediaType)?.[0].replace(/^/, "+") ?? ""),
    }));
    return await this.addParts(await this.putJson(config, MEDIA.config), [
      ...inherited,
      ...layer ? [layer] : [],
    ], { parent: base?.id, step: change.step });
  }

  list(): Image[] {
    return [...this.#images.values()];
  }

  /** Leaves out the steps of builds. */
  listFinal(): Image[] {
    return this.list().filter((image) => image.names.size > 0 || !this.hasChildren(image));
  }

  /** The size of the layers that another image has too. */
  sharedBytesOf(image: Image): number {
    const others = this.listFinal().filter((other) => other !== image);
    const shared = new Set(others.flatMap(({ config }) => chainIds(config)));
    return chainIds(image.config).filter((id) => shared.has(id))
      .reduce((sum, id) => sum + this.#layerSize(id), 0);
  }

  #layerSize(id: string): number {
    return Number(readFile(`${this.#folder}/layers/${id}/size`));
  }

  layerSizes(image: Image): number[] {
    return chainIds(image.config).map((id) => this.#layerSize(id));
  }

  sizeOf(image: Image): number {
    return this.layerSizes(image).reduce((sum, size) => sum + size, 0);
  }

  /** The unpacked size of all images, with shared layers counted once. */
  get storedBytes(): number {
    return [...new Set(this.list().flatMap(({ config }) => chainIds(config)))].reduce(
      (sum, id) => sum + this.#layerSize(id),
      0,
    );
  }

  hasChildren({ id }: Image): boolean {
    return this.list().some(({ parent }) => parent === id);
  }

  /** Finds an image by name, by id, or by the start of an id that is unique. */
  find(text: string): Image | undefined {
    const hex = /^(?:sha256:)?([0-9a-f]{4,64})$/.exec(text)?.[1];
    const { name } = parseReference(text);
    const byId = hex ? this.list().filter(({ id }) => id.startsWith(hex, 7)) : [];
    return this.list().find(({ names }) => names.has(name)) ??
      (byId.length === 1 ? byId[0] : undefined);
  }

  get(text: string): Image {
    const image = this.find(text);
    if (image === undefined) {
      throw new ContainerError(
        "not_found",
        `No such image: ${/^\w*[0-9a-f]{12}$/.test(text) ? text : parseReference(text).name}`,
      );
    }
    return image;
  }

  tag(image: Image, ...texts: string[]): void {
    for (const { name } of texts.map(parseReference)) {
      for (const other of this.#images.values()) other.names.delete(name);
      image.names.add(name);
    }
    this.#save();
  }

  /** Removes a name, and with its last one the image and its parents that nothing needs. */
  remove(text: string, isForced = false, keepsParents = false): Removal[] {
    const image = this.get(text), { name } = parseReference(text);
    const tags = [...image.names].filter((other) => !other.includes("@"));
    const isLast = !image.names.has(name) || tags.every((tag) => tag === name);
    const user = this.#userOf(image.id);
    const obstacle = !isLast
      ? undefined
      : user && !isForced
      ? `the container ${user.slice(0, 12)} uses it`
      : !image.names.has(name) && tags.length > 1 && !isForced
      ? "it has several names"
      : image.names.size === 0 && (user || this.hasChildren(image))
      ? "a container or another image is based on it"
      : undefined;
    if (obstacle) {
      throw new ContainerError("conflict", `conflict: unable to remove ${text}: ${obstacle}`);
    }
    const untagged = isLast ? [...image.names] : [name];
    for (const tag of untagged) image.names.delete(tag);
    const removals: Removal[] = untagged.map((tag) => ({ Untagged: tag }));
    for (
      let at: Image | undefined = image;
      at && at.names.size === 0 && !this.#userOf(at.id) && !this.hasChildren(at);
    ) {
      this.#images.delete(at.id);
      removals.push({ Deleted: at.id });
      at = keepsParents ? undefined : this.#images.get(at.parent ?? "");
    }
    this.#save();
    this.hold()[Symbol.dispose]();
    return removals;
  }
}
