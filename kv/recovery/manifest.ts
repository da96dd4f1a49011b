/** Reads and writes whole manifests, and `CURRENT`. `version.ts` has the format of their edits. */
import type { FileSystem } from "../../_internal/disk/file_system.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { LogWriter, readLog, refuseLoss } from "../write_ahead_log/log.ts";
import { manifestName } from "./losses.ts";
import {
  decodeEdit,
  encodeEdit,
  LEVELDB_COMPARATOR,
  LEVELS,
  type Table,
  type Version,
} from "./version.ts";
import { CorruptionError } from "../errors.ts";

/** A manifest larger than this is written anew. */
export const MANIFEST_BYTES: number = 2 ** 20;

/** The state that a manifest records. */
export interface ManifestState {
  readonly name: string;
  readonly comparator: string;
  readonly logNumber: number;
  readonly nextFile: number;
  readonly lastSequence: number;
  readonly tables: Table[][];
  /** Its size. */
  readonly sizeBytes: number;
  /** Its size when it can be added to, else undefined. */
  readonly reusable: number | undefined;
}

/** Reads `CURRENT` and the manifest that it names. */
export function readManifest(fs: FileSystem, path: string): ManifestState {
  const current = fs.open(`${path}/CURRENT`);
  const bytes = new Uint8Array(64);
  let text: string;
  try {
    text = new TextDecoder().decode(bytes.subarray(0, current.read(bytes, 0)));
  } finally {
    current.close();
  }
  if (!/^MANIFEST-\d{1,15}\n$/.test(text)) {
    throw new CorruptionError(`${path}/CURRENT`, 0, "it names no manifest");
  }
  const name = text.trim();
  const file = `${path}/${name}`;
  if (!fs.list(path).includes(name)) {
    throw new CorruptionError(file, 0, "the manifest is missing");
  }
  const live = new Map<number, { level: number; table: Table }>();
  let comparator: string | undefined;
  let logNumber: number | undefined;
  let nextFile = 2;
  let lastSequence = 0;
  let sizeBytes = 0;
  const handle = fs.open(file);
  let reusable: number | undefined;
  try {
    const end = readLog(handle, (data, start, length, offset) => {
      const edit = decodeEdit(data.slice(start, start + length), file, offset);
      comparator = edit.comparator ?? comparator;
      for (const { number } of edit.removed) live.delete(number);
      for (const added of edit.added) live.set(added.table.number, added);
      logNumber = edit.logNumber ?? logNumber;
      nextFile = edit.nextFile ?? nextFile;
      lastSequence = edit.lastSequence ?? lastSequence;
    });
    refuseLoss(handle, file, { ...end, marked: false }, 0);
    sizeBytes = end.sizeBytes;
    if (end.damage === undefined && end.sizeBytes < MANIFEST_BYTES) reusable = end.sizeBytes;
  } finally {
    handle.close();
  }
  if (logNumber === undefined) throw new CorruptionError(file, 0, "the manifest holds no state");
  const tables: Table[][] = Array.from({ length: LEVELS }, () => []);
  for (const { level, table } of live.values()) tables[level]!.push(table);
  comparator ??= LEVELDB_COMPARATOR;
  return { name, comparator, logNumber, nextFile, lastSequence, tables, sizeBytes, reusable };
}

/** Writes a manifest with a whole state and makes `CURRENT` name it. */
export function writeManifest(
  fs: FileSystem,
  path: string,
  number: number,
  state: {
    comparator: string;
    logNumber: number;
    nextFile: number;
    lastSequence: number;
    version: Version;
  },
): LogWriter {
  const { comparator, logNumber, nextFile, lastSequence, version } = state;
  const name = manifestName(number);
  const added = version.levels.flatMap((tables, level) =>
    tables.map((table) => ({ level, table }))
  );
  const writer = new LogWriter(fs.create(`${path}/${name}`));
  try {
    const edit = { comparator, logNumber, nextFile, lastSequence, removed: [], added };
    writer.append(encodeEdit(edit));
    writer.drain();
    writer.file.sync();
    fs.syncDirectory(path);
    const temporary = `${path}/${String(number).padStart(6, "0")}.dbtmp`;
    replaceContents(`${path}/CURRENT`, `${name}\n`, fs, { temporary });
  } catch (error) {
    writer.file.close();
    throw error;
  }
  return writer;
}
