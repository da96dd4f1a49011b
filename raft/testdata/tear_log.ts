import * as fs from "node:fs";
import { WalReader } from "../storage/wal_reader.ts";
import { RealDisk } from "../disk.ts";

/** Puts the beginning of a record behind the last one in a data directory's log. */
export function tearLog(dataDir: string): { path: string; sizeBytes: number } {
  const folder = `${dataDir}/member/wal`;
  const { segments, position } = new WalReader(new RealDisk(), folder);
  const path = `${folder}/${segments.at(-1)!.name}`;
  // A frame of 1,008 bytes: an entry, a checksum, and the first three of 1,001 bytes of data.
  const torn = Uint8Array.of(0xf0, 3, 0, 0, 0, 0, 0, 0, 8, 2, 16, 1, 26, 0xe9, 7, 1, 1, 1);
  fs.truncateSync(path, position);
  fs.appendFileSync(path, torn);
  return { path, sizeBytes: torn.length };
}
