/** Whole files, and parts of large ones. */
import type { FileSystem, StorageFile } from "../../../_internal/disk/file_system.ts";
import { OpenFiles } from "../../common/disk/open_files.ts";
import { FieldReader } from "./_binary.ts";

const READ_AHEAD_BYTES = 32_768;
const MAX_OPEN_FILES = 64;

export function sizeOf(files: FileSystem, path: string): number {
  const file = files.open(path);
  try {
    return file.size();
  } finally {
    file.close();
  }
}

/** Removes a folder of files, if it exists. */
export function removeFolder(files: FileSystem, parent: string, name: string): void {
  if (!files.list(parent).includes(name)) return;
  for (const file of files.list(`${parent}/${name}`)) files.remove(`${parent}/${name}/${file}`);
  files.syncDirectory(`${parent}/${name}`);
  files.removeDirectory(`${parent}/${name}`);
}

interface OpenFile {
  readonly file: StorageFile;
  readonly sizeBytes: number;
  bytes: Uint8Array;
  offset: number;
  length: number;
  close(): void;
}

/** Keeps a few files open, each with the part that was read last. */
export class FileCache {
  readonly #open = new OpenFiles<string, OpenFile>(MAX_OPEN_FILES);

  constructor(readonly files: FileSystem) {}

  #find(path: string): OpenFile {
    const known = this.#open.get(path);
    if (known) return known;
    const file = this.files.open(path);
    const window = { bytes: new Uint8Array(0), offset: 0, length: 0 };
    return this.#open.add(path, {
      file,
      sizeBytes: file.size(),
      ...window,
      close: () => file.close(),
    });
  }

  sizeOf(path: string): number {
    return this.#find(path).sizeBytes;
  }

  /** Up to `length` bytes, which are valid until the next read of the same file. */
  read(path: string, offset: number, length: number): FieldReader {
    const open = this.#find(path), wanted = Math.max(0, Math.min(length, open.sizeBytes - offset));
    if (offset < open.offset || offset + wanted > open.offset + open.length) {
      const size = Math.max(wanted, READ_AHEAD_BYTES);
      if (open.bytes.length !== size) open.bytes = new Uint8Array(size);
      open.length = 0;
      open.length = open.file.read(open.bytes, open.offset = offset);
    }
    const at = offset - open.offset;
    return new FieldReader(open.bytes, at, Math.min(at + wanted, open.length), path, open.offset);
  }

  /** The verified content behind a length, which is a varint or else has four bytes. */
  record(path: string, offset: number, hasVarint: boolean, uncounted = 0): FieldReader {
    const header = this.read(path, offset, 5),
      length = (hasVarint ? header.varint() : header.u32()) + uncounted;
    return this.read(path, header.base + header.at, length + 4).checked(length);
  }

  /** Closes the files whose paths begin with a text. */
  close(prefix = ""): void {
    this.#open.closeAll((path) => path.startsWith(prefix));
  }
}
