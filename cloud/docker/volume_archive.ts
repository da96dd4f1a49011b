/**
 * `volume export`, `import` and `copy`. An archive is a tar file, which may be compressed with gzip.
 * It has one folder, `groundwork-volume-1`, whose number is the format's version. That holds the
 * volume's folders as `data_store.ts` describes them, without its labels and users. The empty file
 * `end` comes last, since a tar file that is cut off between two entries still reads well.
 */
import {
  createReadStream,
  existsSync,
  lstatSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
} from "node:fs";
import { open, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { lockFile } from "../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { holdsProjects } from "../compose/store.ts";
import { findVolume, missingVolume, type VolumeInStore } from "../compose/volume_commands.ts";
import { isInside } from "../compose_file/files.ts";
import { checkVolumeName, type Entry, pack, readEntries } from "../container/api/internal.ts";
import { DataStore } from "../host/data_store.ts";
import { visibleStores } from "../host/project_index.ts";
import { removeTree, syncTree } from "../stack/move_tree.ts";
import { dataEntriesOf } from "../stack/place_info.ts";
import { SHARED_FOLDER } from "../stack/set_aside.ts";
import { userProjectsFolder } from "../stack/user_folder.ts";
import { readTree, writeTree } from "./_local_files.ts";
import { refuseIfRunningOn } from "../host/data_users.ts";
import { fillVolume } from "../host/remove_data.ts";

const TOP_FOLDER = "groundwork-volume-1";
const END_FILE = "end";
const GZIP_START = 0x1f;
const STAGING_PREFIX = ".import-";
const LOCK_SUFFIX = ".lock";

type Chunks = AsyncIterable<Uint8Array>;

function requireVolume(name: string): VolumeInStore {
  const volume = findVolume(name);
  if (volume === undefined) throw missingVolume(name);
  return volume;
}

/** The files of a running server change while they are read, so their copy might not open. */
async function* entriesOf({ store, name, folder }: VolumeInStore): AsyncGenerator<Entry> {
  refuseIfRunningOn(store, folder, `read ${name}`);
  yield [{ path: TOP_FOLDER, kind: "folder", mode: 0o700, mtimeMs: 0, sizeBytes: 0 }, []];
  for (const entry of dataEntriesOf(folder)) {
    yield* readTree(join(folder, entry), `${TOP_FOLDER}/${entry}`);
  }
  refuseIfRunningOn(store, folder, `read ${name}`);
  yield [
    { path: `${TOP_FOLDER}/${END_FILE}`, kind: "file", mode: 0o600, mtimeMs: 0, sizeBytes: 0 },
    [],
  ];
}

function through(chunks: Chunks, transform: GenericTransformStream): Chunks {
  return ReadableStream.from(chunks).pipeThrough<Uint8Array>(transform);
}

async function* readArchive(file: string): AsyncGenerator<Uint8Array> {
  const start = new Uint8Array(1);
  const handle = await open(file);
  await handle.read(start, 0, 1, 0).finally(() => handle.close());

  const chunks = createReadStream(file);
  yield* start[0] === GZIP_START ? through(chunks, new DecompressionStream("gzip")) : chunks;
}

/** Locks a staging folder, unless it is in use. Disposing of the result removes the folder. */
function holdStaging(path: string): Disposable | undefined {
  const lock = lockFile(path + LOCK_SUFFIX, { removeOnRelease: true });
  if (typeof lock === "number") return undefined;

  const held = new DisposableStack();
  held.defer(() => lock.release());
  held.defer(() => removeTree(path));
  return held;
}

/** An interrupted import leaves up to a whole volume behind, which no command lists. */
function removeAbandoned(shared: string): void {
  for (const name of readdirSync(shared)) {
    if (!name.startsWith(STAGING_PREFIX) || name.endsWith(LOCK_SUFFIX)) continue;
    holdStaging(join(shared, name))?.[Symbol.dispose]();
  }
}

/** The volume changes only once all entries are on disk. A new one is made in `defaultStore`. */
async function fill(
  name: string,
  defaultStore: DataStore,
  entries: AsyncIterable<Entry>,
  words: string,
): Promise<void> {
  const store = findVolume(checkVolumeName(name))?.store ?? defaultStore;
  const shared = join(store.root, SHARED_FOLDER);
  makePrivateFolder(shared);
  removeAbandoned(shared);

  const staging = join(shared, STAGING_PREFIX + crypto.randomUUID());
  using _held = holdStaging(staging);
  makePrivateFolder(staging);
  const top = join(staging, TOP_FOLDER);

  await writeTree(entries, (entry) => {
    if (isInside(top, join(staging, entry))) return join(staging, entry);
    throw new Error('it is not from "volume export", or is from a later version');
  });
  if (!existsSync(join(top, END_FILE))) throw new Error("it is cut off");

  rmSync(join(top, END_FILE));
  syncTree(top);
  fillVolume(store, name, top, words, console.error);
}

/** Gives an earlier file the first free name of `FILE.1`, `FILE.2` and so on, and says so. An empty one is not kept. */
function keepEarlierFile(file: string): void {
  if (!statSync(file, { throwIfNoEntry: false })?.size) return;
  let count = 1;
  while (lstatSync(`${file}.${count}`, { throwIfNoEntry: false })) count++;
  renameSync(file, `${file}.${count}`);
  console.error(`Kept the earlier ${file} as ${file}.${count}.`);
}

/** Returns the path that a symbolic link leads to, which may be free. The caller has ruled out a cycle. */
function followLinks(file: string): string {
  let path = file;
  while (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) {
    path = resolve(realpathSync(dirname(path)), readlinkSync(path));
  }
  return path;
}

/**
 * Writes a volume to a file, a pipe or a device. An earlier file of that name is kept beside it, and stays as it is
 * after a failure.
 */
export async function exportVolume(name: string, file: string): Promise<void> {
  const tar = pack(entriesOf(requireVolume(name)));
  const chunks = () => /\.t?gz$/.test(file) ? through(tar, new CompressionStream("gzip")) : tar;
  const done = `Exported the volume ${name} to ${file}.`;

  const present = statSync(file, { throwIfNoEntry: false });
  if (present?.isDirectory()) throw new Error(`Cannot write ${file}: it is a folder`);
  if (present !== undefined && !present.isFile()) {
    await writeFile(file, chunks());
    // The pipe may be standard output.
    return console.error(done);
  }

  const path = followLinks(file);
  if (!existsSync(dirname(path))) throw new Error(`Cannot write ${path}: there is no such folder`);
  const partial = `${path}.${Deno.pid}.partial`;
  try {
    await writeFile(partial, chunks(), { mode: 0o600 });
    syncTree(partial);
    keepEarlierFile(path);
    renameSync(partial, path);
  } finally {
    rmSync(partial, { force: true });
  }
  console.log(done);
}

/** Gives a volume, which may be new, the contents of an archive. Its earlier data is set aside. */
export async function importVolume(name: string, file: string): Promise<void> {
  if (!existsSync(file)) throw new Error(`Cannot import ${file}: there is no such file`);

  async function* entries(): AsyncGenerator<Entry> {
    // The reader of entries stops at the last one, before gzip's checksum.
    for await (const _ of readArchive(file));
    yield* readEntries(readArchive(file));
  }

  const store = new DataStore(visibleStores().findLast(holdsProjects) ?? userProjectsFolder());
  await fill(name, store, entries(), "volume import").catch((cause) => {
    throw new Error(`Cannot import ${file}: ${messageOf(cause)}`, { cause });
  });
  console.log(`Imported ${file} into the volume ${name}.`);
}

/** Gives a volume, which may be new, the contents of another. Its earlier data is set aside. */
export async function copyVolume(from: string, to: string): Promise<void> {
  if (from === to) throw new Error(`Cannot copy ${from} to itself`);
  const source = requireVolume(from);
  await fill(to, source.store, entriesOf(source), "volume copy");
  console.log(`Copied the volume ${from} to ${to}.`);
}
