/**
 * The content of small files, which spares a request opening and reading them. An entry is used only
 * while a new `stat` gives the same inode, size and times.
 */
import { systemClock } from "../../_internal/time.ts";
import type { ContentCache } from "./_send.ts";

const MAX_FILE_BYTES = 131_072;
const MAX_TOTAL_BYTES = 8 * 1024 * 1024;
const MAX_FILES = 1_000;
/** The coarsest tick of file times. A younger file can change again and keep its times. */
const MIN_FILE_AGE_MS = 2_000;
/** Bounds the delay where `stat` lags behind a change, as with NFS or a write through `mmap`. */
const MAX_ENTRY_AGE_MS = 1_000;

interface Entry {
  readonly info: Deno.FileInfo;
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly expiresAtMs: number;
}

export class FileCache implements ContentCache {
  /** By path, the oldest first. */
  readonly #entries = new Map<string, Entry>();
  #totalBytes = 0;

  find(path: string, info: Deno.FileInfo): Uint8Array<ArrayBuffer> | undefined {
    const entry = this.#entries.get(path);
    if (entry === undefined) return undefined;
    if (isUnchanged(entry.info, info) && systemClock.monotonic() < entry.expiresAtMs) {
      return entry.bytes;
    }

    this.#forget(path);
    return undefined;
  }

  prepare(path: string, info: Deno.FileInfo): ((bytes: Uint8Array) => void) | undefined {
    const { size, mtime, ctime } = info;
    if (size > MAX_FILE_BYTES || !mtime || !ctime || this.#entries.has(path)) return undefined;

    const ageMs = systemClock.now() - Math.max(mtime.getTime(), ctime.getTime());
    return ageMs > MIN_FILE_AGE_MS ? (bytes) => this.#keep(path, info, bytes) : undefined;
  }

  #keep(path: string, info: Deno.FileInfo, bytes: Uint8Array): void {
    if (bytes.length !== info.size) return;

    const nowMs = systemClock.monotonic();
    for (const [oldest, { expiresAtMs }] of this.#entries) {
      if (expiresAtMs > nowMs) break;
      this.#forget(oldest);
    }
    // To evict live entries would copy every file of a large site, and find none of them again.
    const isFull = this.#entries.size >= MAX_FILES ||
      this.#totalBytes + bytes.length > MAX_TOTAL_BYTES;
    if (isFull) return;

    this.#entries.set(path, { info, bytes: bytes.slice(), expiresAtMs: nowMs + MAX_ENTRY_AGE_MS });
    this.#totalBytes += bytes.length;
  }

  #forget(path: string): void {
    this.#totalBytes -= this.#entries.get(path)!.bytes.length;
    this.#entries.delete(path);
  }
}

/** A program can set `mtime` back, but not `ctime`, which also changes with the permissions. */
function isUnchanged(kept: Deno.FileInfo, now: Deno.FileInfo): boolean {
  return kept.dev === now.dev && kept.ino === now.ino && kept.size === now.size &&
    kept.mtime?.getTime() === now.mtime?.getTime() &&
    kept.ctime?.getTime() === now.ctime?.getTime();
}
