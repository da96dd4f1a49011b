/** Brings a folder's documents back into a store, and repairs damaged files on request. */
import { decodeUtf8Loosely } from "../../../_internal/bytes/utf8.ts";
import { parseExact } from "../_exact_json.ts";
import { SearchError } from "../errors.ts";
import { repairAdvice } from "./advice.ts";
import { hasBit } from "./bits.ts";
import { decodeBits, type Folder, type Manifest, type SegmentEntry } from "./folder.ts";
import { LiveSegment } from "./live_segment.ts";
import { PagedReader } from "./paged_file.ts";
import { Segment } from "./segment.ts";
import { type Row, SegmentBuffer } from "./segment_buffer.ts";
import type { Store } from "./store.ts";
import { readRecord, StoredReader } from "./stored.ts";
import { FIELDS, PUT, replayLog } from "./write_log.ts";

export interface Recovery {
  /** Returns the rows of a document that was indexed before. */
  rowsOf(text: string): Row[];
  addFields(fields: unknown): void;
  /** Receives the size of an incomplete end of the log. */
  torn?(path: string, droppedBytes: number): void;
  /** Present if damage is to be repaired. Receives what was done. */
  repaired?(message: string, details: object): void;
}

function isDamage(error: unknown): error is SearchError {
  return error instanceof SearchError && error.code === "corrupt";
}

/** Indexes anew the live documents that can still be read. */
function rebuild(
  store: Store,
  file: PagedReader,
  stored: StoredReader | undefined,
  entry: SegmentEntry,
  recovery: Recovery,
): number {
  const deleted = entry.deleted === undefined ? undefined : decodeBits(entry.deleted);
  let buffer = new SegmentBuffer();
  let saved = 0;
  const seal = (): void => {
    if (!buffer.isEmpty) store.segments.push(buffer.seal(store.newName("seg"), store.cache));
    buffer = new SegmentBuffer();
  };
  for (const [doc, bytes, start, end] of StoredReader.salvage(file, stored)) {
    if (deleted !== undefined && hasBit(deleted, doc)) continue;
    const record = readRecord(bytes, start, end);
    buffer.add(record, recovery.rowsOf(record.text));
    saved++;
    if (buffer.sizeBytes >= store.options.limits.bufferBytes) seal();
  }
  seal();
  return saved;
}

function openSegment(store: Store, folder: Folder, entry: SegmentEntry, recovery: Recovery): void {
  let file: PagedReader | undefined;
  let segment: Segment | undefined;
  try {
    if (!folder.has(entry.name)) {
      throw new SearchError(
        "corrupt",
        `The segment ${entry.name} is missing. ${repairAdvice(folder.path, "to go on without it")}`,
      );
    }
    file = new PagedReader(entry.name, folder.open(entry.name), store.cache, folder.path);
    segment = new Segment(file);
    if (recovery.repaired) Array.from(file.verify());
    const deleted = entry.deleted === undefined ? undefined : decodeBits(entry.deleted);
    store.segments.push(new LiveSegment(segment, deleted, segment.roots - entry.documents));
  } catch (error) {
    try {
      if (!recovery.repaired || !isDamage(error)) throw error;
      folder.keepCopy(entry.name);
      const saved = file ? rebuild(store, file, segment?.stored, entry, recovery) : 0;
      const details = { file: entry.name, saved, lost: entry.documents - saved };
      recovery.repaired("rebuilt a damaged segment", details);
      store.needsCheckpoint = true;
    } finally {
      file?.close();
    }
  }
}

/** Returns whether the log can be continued. */
function replay(
  store: Store,
  folder: Folder,
  name: string,
  recovery: Recovery,
  limitBytes?: number,
): boolean {
  const refuse = (reason: string): void => {
    if (recovery.repaired) {
      folder.keepCopy(name);
      return recovery.repaired("dropped a damaged log's end", { name, reason });
    }
    const advice = repairAdvice(folder.path, "to go on without the writes from there on");
    throw new SearchError(
      "corrupt",
      `The log ${name} ${reason}. ${advice}`,
    );
  };
  if (!folder.has(name)) {
    refuse("is missing");
    return false;
  }
  const file = folder.open(name);
  try {
    const { isEmpty, lossAt, droppedBytes } = replayLog(file, (kind, bytes, start, end) => {
      if (kind === FIELDS) {
        return recovery.addFields(parseExact(decodeUtf8Loosely(bytes, start, end)));
      }
      const record = readRecord(bytes, start, end);
      if (kind === PUT) store.put(record, recovery.rowsOf(record.text), true);
      else store.delete(record);
    }, limitBytes);

    const wholeBytes = file.size() - droppedBytes;
    const isTorn = droppedBytes > 0 && limitBytes === undefined;
    if (lossAt !== undefined || (isTorn && store.inventory?.hasAcknowledged(name, wholeBytes))) {
      refuse(`is damaged at byte ${lossAt ?? wholeBytes}`);
    } else if (droppedBytes > 0) {
      // A repair has given up the inventory that could tell a torn tail from a cut file.
      if (recovery.repaired) folder.keepCopy(name);
      recovery.torn?.(`${folder.path}/${name}`, droppedBytes);
    }
    return isEmpty;
  } finally {
    file.close();
  }
}

/** Fills an empty store, and returns whether its log can be continued. It changes no file. */
export function load(
  store: Store,
  folder: Folder,
  manifest: Manifest,
  recovery: Recovery,
  logBytes?: number,
): boolean {
  store.nextFile = manifest.nextFile;
  store.nextSequence = manifest.nextSequence;
  for (const entry of manifest.segments) openSegment(store, folder, entry, recovery);
  return replay(store, folder, manifest.log, recovery, logBytes);
}

/** Leaves `needsCheckpoint` set unless the folder was closed in order. */
export function recover(
  store: Store,
  folder: Folder,
  manifest: Manifest,
  recovery: Recovery,
): void {
  if (!load(store, folder, manifest, recovery)) store.needsCheckpoint = true;
  // A killed process may have left the manifest's name unsynced. The last one needs old files.
  folder.syncNames();
  folder.copyManifest();
  folder.sweep(manifest);
  if (!store.needsCheckpoint) store.startLog(manifest.log);
}
