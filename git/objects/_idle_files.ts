/**
 * Keeps what was read from packs and their indexes between two calls of `Git`.
 *
 * An idle file has no descriptor, so it can be deleted, and nothing needs closing. Its next user
 * opens the path again, and gets the kept contents only if the file is still the same.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { fileIdentity, nativePath } from "../_files.ts";

/** The limits hold for the whole process, however many repositories it opens. */
const MAX_IDLE_BYTES = 64 << 20;
const MAX_IDLE_FILES = 256;

/** A reader of an immutable file, which can go on with another descriptor of that file. */
export interface Resumable {
  /** Closes the descriptor, and returns how many bytes stay in memory. */
  suspend(): number;
  resume(file: Deno.FsFile): void;
  /** Releases everything. It may be suspended. */
  close(): void;
}

interface Origin {
  readonly key: string;
  readonly identity: string;
}

const origins = new WeakMap<Resumable, Origin>();
/** The least recently used file comes first. */
const idle = new Map<string, { reader: Resumable; sizeBytes: number }>();
let idleBytes = 0;

function take(key: string): Resumable | undefined {
  const entry = idle.get(key);
  idle.delete(key);
  idleBytes -= entry?.sizeBytes ?? 0;
  return entry?.reader;
}

/** Opens a file with its idle reader, or else with a new one. `format` names the kind of reader. */
export function resumeOrOpen<Reader extends Resumable>(
  path: ByteString,
  format: string,
  create: (file: Deno.FsFile, sizeBytes: number) => Reader,
): Reader {
  const file = Deno.openSync(nativePath(path), { read: true });
  try {
    const info = file.statSync();
    const identity = fileIdentity(info);
    const key = `${format} ${path}`;

    const kept = take(key);
    if (kept !== undefined && origins.get(kept)!.identity === identity) {
      kept.resume(file);
      return kept as Reader;
    }
    kept?.close();

    const reader = create(file, info.size);
    origins.set(reader, { key, identity });
    return reader;
  } catch (error) {
    file.close();
    throw error;
  }
}

/** Keeps a reader of {@linkcode resumeOrOpen} for the next user of its file. Any other is closed. */
export function keepOrClose(reader: Resumable): void {
  const origin = origins.get(reader);
  if (origin === undefined) return reader.close();

  take(origin.key)?.close();
  const sizeBytes = reader.suspend();
  if (sizeBytes > MAX_IDLE_BYTES) return reader.close();

  idle.set(origin.key, { reader, sizeBytes });
  idleBytes += sizeBytes;
  while (idleBytes > MAX_IDLE_BYTES || idle.size > MAX_IDLE_FILES) {
    take(idle.keys().next().value!)!.close();
  }
}
