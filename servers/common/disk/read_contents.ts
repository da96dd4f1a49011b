import type { FileSystem } from "../../../_internal/disk/file_system.ts";

/** Reads a whole file. */
export function readContents(files: Pick<FileSystem, "open">, path: string): Uint8Array {
  const file = files.open(path);
  try {
    const bytes = new Uint8Array(file.size());
    return bytes.subarray(0, file.read(bytes, 0));
  } finally {
    file.close();
  }
}
