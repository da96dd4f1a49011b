/** Opening, checking, copying and repairing the folder of a store. `_records.ts` has its format. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { KindError } from "../../_internal/coded_error.ts";
import { type FileSystem, RealFileSystem } from "../../_internal/disk/file_system.ts";
import { lostPath, moveToLost } from "../../_internal/disk/lost_folder.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import type { Log } from "../../_internal/log.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { systemClock } from "../../_internal/time.ts";
import { DatabaseNotFoundError, type Operation } from "../../kv/internal.ts";
import { CorruptionError, Database } from "../../kv/mod.ts";
import { FileBlobs } from "./_blobs.ts";
import { READ_BYTES, WORK_BYTES } from "./_contents.ts";
import {
  BLOBS_FOLDER,
  FORMAT_VERSION,
  INDEX_FOLDER,
  KEYS,
  type Part,
  put,
  read,
  remove,
  scan,
  UNUSED,
  type Version,
} from "./_records.ts";

/** Most objects are compressed already. The caches are small beside what streams through. */
export const INDEX_OPTIONS = {
  compression: "none",
  cacheBytes: 16 * 2 ** 20,
  pooledReads: true,
} as const;

/** The advice of `kv`, whose repair would leave the index and the files at odds. */
const KV_ADVICE = /\. Restore the folder from a backup.*$/;
const BLOB_NAME = /^[\da-f]{32}$/;

/** The open parts of a folder. */
export interface Folder {
  readonly db: Database;
  readonly blobs: FileBlobs;
}

function withAdvice(error: unknown, folder: string): unknown {
  if (!(error instanceof CorruptionError)) return error;

  error.message = `${error.message.replace(KV_ADVICE, "")}. Restore the folder from a backup, or ` +
    `keep what can be read with "${commandLine("s3 repair")} --data ${folder}"`;
  return error;
}

/** @throws {KindError} If the index states a later format than ours. */
function checkFormat(db: Database, folder: string): void {
  const version = read<number>(db, KEYS.format);
  if (version === undefined || version <= FORMAT_VERSION) return;

  const reason = `it has format ${version}, and this version reads up to format ${FORMAT_VERSION}`;
  throw new KindError("unsupported", `Cannot open ${folder}: ${reason}`);
}

async function openParts(folder: string, fileSystem: FileSystem, log?: Log): Promise<Folder> {
  const db = await Database.open(`${folder}/${INDEX_FOLDER}`, {
    ...INDEX_OPTIONS,
    fileSystem,
    log,
  });
  try {
    checkFormat(db, folder);
    if (read(db, KEYS.format) !== FORMAT_VERSION) {
      await db.write([put(KEYS.format, FORMAT_VERSION)], { sync: true });
    }

    fileSystem.makeDirectory(`${folder}/${BLOBS_FOLDER}`);
    fileSystem.syncDirectory(folder);
    return { db, blobs: new FileBlobs(fileSystem, `${folder}/${BLOBS_FOLDER}`) };
  } catch (error) {
    await db.close();
    throw error;
  }
}

/** An empty store in such a folder would look as if its objects were gone. */
function refuseOtherFolder(folder: string, fileSystem: FileSystem): void {
  const index = `${folder}/${INDEX_FOLDER}`;
  if (fileSystem.list(index).length > 0) return;

  if (fileSystem.list(`${folder}/${BLOBS_FOLDER}`).length > 0) {
    throw new CorruptionError(index, 0, "the folder is missing or empty");
  }
  if (fileSystem.list(folder).includes(".minio.sys")) {
    const advice = "use another folder, and copy the objects with a client such as rclone";
    throw new KindError("unsupported", `Cannot open ${folder}: it is MinIO's; ${advice}`);
  }
}

/**
 * Opens or creates a folder, and checks that each file has its size.
 *
 * @returns Its parts, and the IDs of the files that no record needs.
 * @throws {CorruptionError} If a file is missing, cut short or damaged.
 * @throws {DatabaseLockedError} If it is open elsewhere.
 */
export async function openFolder(
  folder: string,
  fileSystem: FileSystem,
  log?: Log,
): Promise<Folder & { unused: string[] }> {
  let parts: Folder | undefined;
  try {
    refuseOtherFolder(folder, fileSystem);
    parts = await openParts(folder, fileSystem, log);

    const unused: string[] = [];
    for (const [id, sizeBytes] of scan<number>(parts.db, KEYS.file(""))) {
      const fault = sizeBytes === UNUSED ? undefined : parts.blobs.faultOf(id, sizeBytes);
      if (fault !== undefined) throw new CorruptionError(parts.blobs.pathOf(id), 0, fault);
      if (sizeBytes === UNUSED) unused.push(id);
    }
    return { ...parts, unused };
  } catch (error) {
    await parts?.db.close();
    throw withAdvice(error, folder);
  }
}

/** Copies the state of this moment to an empty folder. No blob may be removed meanwhile. */
export async function copyFolder({ db, blobs }: Folder, target: string): Promise<void> {
  const fileSystem = new RealFileSystem();
  const index = `${target}/${INDEX_FOLDER}`;
  await db.checkpoint(index);
  fileSystem.makeDirectory(`${target}/${BLOBS_FOLDER}`);

  await using copy = await Database.open(index, { readOnly: true });
  for (const [id, sizeBytes] of scan<number>(copy, KEYS.file(""))) {
    if (sizeBytes !== UNUSED) fileSystem.link(blobs.pathOf(id), `${target}/${BLOBS_FOLDER}/${id}`);
    await turnIfDue();
  }
  fileSystem.syncDirectory(`${target}/${BLOBS_FOLDER}`);
}

/** A record that owns bytes. */
interface Owner {
  readonly key: string;
  readonly record: Version | Part;
  readonly parts: readonly Part[];
}

function* ownersIn(db: Database): Generator<Owner> {
  for (const prefix of ["o/", "v/", "p/"]) {
    for (const [name, record] of scan<Version | Part>(db, prefix)) {
      yield { key: prefix + name, record, parts: "parts" in record ? record.parts : [record] };
    }
  }
}

async function md5Of(blobs: FileBlobs, id: string): Promise<string> {
  using files = new DisposableStack();
  const file = files.adopt(blobs.open(id), (file) => file.close());
  const hash = createHash("md5");
  const bytes = new Uint8Array(READ_BYTES);

  for (let position = 0, count; (count = file.read(bytes, position)) > 0; position += count) {
    hash.update(bytes.subarray(0, count));
    await turnIfDue(count / WORK_BYTES);
  }
  return hash.digest("hex");
}

/** Reads all bytes of a record, and says what is wrong with them, if anything is. */
async function faultOf({ db, blobs }: Folder, { key, parts }: Owner): Promise<string | undefined> {
  const name = key.slice("o/".length).replace(/\0.*/, " (an older version)");
  for (const { id, sizeBytes, isInline, md5 } of parts) {
    if (isInline) {
      // A client may have replaced the object since the scan began.
      const isLost = !db.hasSync(Buffer.from(KEYS.inline(id))) &&
        JSON.stringify(read(db, key) ?? "").includes(id);
      if (isLost) return `${name}: its bytes are missing from the index`;
      continue;
    }

    const fault = blobs.faultOf(id, sizeBytes) ??
      (await md5Of(blobs, id) === md5 ? undefined : "the file has changed");
    if (fault !== undefined) return `${name}: ${blobs.pathOf(id)}: ${fault}`;
  }
  await turnIfDue();
  return undefined;
}

/** Reads everything, and returns a line for each fault. No blob may be removed meanwhile. */
export async function verifyFolder(folder: Folder): Promise<string[]> {
  const faults = (await folder.db.verify()).problems.map(({ message }) => message);
  if (faults.length > 0) return faults;

  for (const owner of ownersIn(folder.db)) {
    const fault = await faultOf(folder, owner);
    if (fault !== undefined) faults.push(fault);
  }
  return faults;
}

/** @throws {KindError} If a folder has neither an index nor blobs. */
function requireStore(folder: string, fileSystem: FileSystem): void {
  if (fileSystem.list(folder).some((name) => name === INDEX_FOLDER || name === BLOBS_FOLDER)) {
    return;
  }
  throw new KindError("not_found", `Cannot open ${folder}: it is not the folder of an S3 server`);
}

/** Like {@linkcode verifyFolder}, for a folder that is not open. It changes nothing. */
export async function verifyClosedFolder(path: string): Promise<string[]> {
  const folder = absolutePath(path);
  const fileSystem = new RealFileSystem();
  requireStore(folder, fileSystem);

  try {
    refuseOtherFolder(folder, fileSystem);
    await using db = await Database.open(`${folder}/${INDEX_FOLDER}`, { readOnly: true });
    checkFormat(db, folder);
    return await verifyFolder({
      db,
      blobs: new FileBlobs(fileSystem, `${folder}/${BLOBS_FOLDER}`),
    });
  } catch (error) {
    throw withAdvice(error, folder);
  }
}

/** Returns the writes that give each object a bucket, and each key with versions a newest one. */
function missingRecords(db: Database): Operation[] {
  const operations: Operation[] = [];
  const done = new Set<string>();
  const isMissing = (key: string): boolean => {
    if (done.has(key) || db.hasSync(Buffer.from(key))) return false;
    done.add(key);
    return true;
  };

  for (const prefix of ["o/", "v/"]) {
    for (const [path, version] of scan<Version>(db, prefix)) {
      const name = path.slice(0, path.indexOf("/"));
      if (isMissing(KEYS.bucket(name))) {
        const versioning = version.versionId === "null" ? undefined : "Enabled";
        operations.push(put(KEYS.bucket(name), { name, createdMs: systemClock.now(), versioning }));
      }

      const newest = `o/${path.split("\0")[0]}`;
      if (isMissing(newest)) operations.push(put(newest, version), remove(prefix + path));
    }
  }
  return operations;
}

/** Saves the records that are given up, with the bytes that they have in the index, as JSON lines. */
function saveToLost(fileSystem: FileSystem, folder: string, db: Database, owners: Owner[]): void {
  const file = fileSystem.create(lostPath(fileSystem, folder, `${folder}/records.jsonl`));
  try {
    for (const { key, record, parts } of owners) {
      const inline = parts.filter(({ isInline }) => isInline)
        .map(({ id }) => Buffer.from(db.getSync(Buffer.from(KEYS.inline(id))) ?? []))
        .map((bytes) => bytes.toString("base64"));
      file.append(Buffer.from(`${JSON.stringify({ key, record, inline })}\n`));
    }
    file.sync();
  } finally {
    file.close();
  }
}

/**
 * Repairs the index, and gives up the objects whose bytes are not whole. Their records, and all files
 * that no record names, go to the folder `lost`.
 *
 * @returns A line for each thing that was given up.
 */
export async function repairFolder(path: string): Promise<string[]> {
  const folder = absolutePath(path);
  const fileSystem = new RealFileSystem();
  requireStore(folder, fileSystem);
  const report = await Database.repair(`${folder}/${INDEX_FOLDER}`).catch((error) => {
    if (!(error instanceof DatabaseNotFoundError)) throw error;
  });
  const losses = report?.problems.map(({ message }) => message) ?? [];

  const parts = await openParts(folder, fileSystem);
  await using db = parts.db;
  const broken: Owner[] = [];
  const sizes = new Map<string, number>();
  for (const owner of ownersIn(db)) {
    const fault = await faultOf(parts, owner);
    if (fault === undefined) {
      for (const part of owner.parts) if (!part.isInline) sizes.set(part.id, part.sizeBytes);
    } else {
      broken.push(owner);
      losses.push(fault);
    }
  }
  if (broken.length > 0) saveToLost(fileSystem, folder, db, broken);

  for (const id of fileSystem.list(`${folder}/${BLOBS_FOLDER}`)) {
    if (sizes.has(id) || !BLOB_NAME.test(id)) continue;
    const target = moveToLost(fileSystem, folder, parts.blobs.pathOf(id));
    losses.push(`${target}: no whole object has this file`);
  }

  await db.write([
    ...broken.map(({ key }) => remove(key)),
    ...broken.flatMap(({ parts }) => parts.map(({ id }) => remove(KEYS.inline(id)))),
    ...Array.from(scan(db, KEYS.file("")), ([id]) => remove(KEYS.file(id))),
    ...Array.from(sizes, ([id, sizeBytes]) => put(KEYS.file(id), sizeBytes)),
  ]);
  await db.write(missingRecords(db));
  return losses;
}
