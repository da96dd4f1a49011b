/**
 * A node's artifacts: tar archives named `sha256-<hex>.tar` after their contents. A file gets that name only once it
 * is complete and flushed, and is checked again whenever it is read.
 */
import { createHash } from "node:crypto";
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { replaceFile, syncFolder } from "../../../_internal/platform.ts";
import { systemClock } from "../../../_internal/time.ts";
import type { Peers } from "../contract.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";
import type { Artifact } from "../spec.ts";
import { namesIn, removeTree, statOf, writeAllSync } from "./files.ts";

const CHUNK_BYTES = 262_144;
/** An upload is younger than this when its release is written. */
const RECENT_MS = 3_600_000;
/** The silence after which a download goes on to the next node. */
const STALL_MS = 10_000;

export class Artifacts {
  readonly #folder: string;
  readonly #peers: Peers;
  readonly #signal: AbortSignal;
  readonly #downloads = new Map<string, Promise<void>>();

  constructor(folder: string, peers: Peers, signal: AbortSignal) {
    this.#folder = folder;
    this.#peers = peers;
    this.#signal = signal;
    for (const name of namesIn(folder)) {
      if (name.endsWith(".part")) Deno.removeSync(`${folder}/${name}`);
    }
  }

  #pathOf(digest: string): string {
    if (!/^sha256:[\da-f]{64}$/.test(digest)) {
      throw new PlatformError("invalid_argument", `Invalid digest "${digest}"`);
    }
    return `${this.#folder}/${digest.replace(":", "-")}.tar`;
  }

  has(digest: string): boolean {
    return statOf(this.#pathOf(digest)) !== undefined;
  }

  async write(
    chunks: AsyncIterable<Uint8Array>,
    expected?: string,
  ): Promise<Pick<Artifact, "digest" | "sizeBytes">> {
    const part = `${this.#folder}/${crypto.randomUUID()}.part`, hash = createHash("sha256");
    let sizeBytes = 0;
    try {
      {
        using file = Deno.openSync(part, { write: true, createNew: true, mode: 0o600 });
        for await (const chunk of chunks) {
          if ((sizeBytes += chunk.length) > PLATFORM_LIMITS.releaseBytes) {
            throw new PlatformError(
              "too_large",
              "Cannot store the release: it has more than 1 GiB",
            );
          }
          hash.update(chunk);
          writeAllSync(file, chunk);
        }
        await file.sync();
      }
      const digest = `sha256:${hash.digest("hex")}`;
      if (sizeBytes === 0) {
        throw new PlatformError("invalid_argument", "Cannot store the release: it is empty");
      }
      if (expected && digest !== expected) throw new Error("its copy is damaged");
      replaceFile(part, this.#pathOf(digest));
      syncFolder(this.#folder);
      return { digest, sizeBytes };
    } catch (error) {
      await removeTree(part);
      if (!isDiskFull(error)) throw error;
      const message = `Cannot store the release: the disk of ${this.#peers.name} is full`;
      throw new PlatformError("failed", message, { cause: error });
    }
  }

  /** A damaged file fails before its last chunk, and is deleted, so that the next use fetches another copy. */
  async *#chunks(digest: string): AsyncGenerator<Uint8Array> {
    const path = this.#pathOf(digest), hash = createHash("sha256");
    let last: Uint8Array | undefined;
    {
      using file = Deno.openSync(path);
      for (;;) {
        const buffer = new Uint8Array(CHUNK_BYTES), length = await file.read(buffer);
        if (length === null) break;
        if (last) yield last;
        hash.update(last = buffer.subarray(0, length));
      }
    }
    if (`sha256:${hash.digest("hex")}` === digest) return yield last!;
    await removeTree(path);
    throw new PlatformError(
      "failed",
      `The files of ${digest} are damaged on ${this.#peers.name}, in ${path}`,
    );
  }

  read(digest: string): ReadableStream<Uint8Array> {
    return ReadableStream.from(this.#chunks(digest));
  }

  async #downloadFrom(node: string, digest: string): Promise<void> {
    const stalled = new AbortController(), signal = AbortSignal.any([stalled.signal, this.#signal]);
    let chunks = 0, seen = 0;
    const timer = systemClock.every(STALL_MS, () => {
      if (chunks === seen) stalled.abort(new Error("it does not respond"));
      seen = chunks;
    });
    try {
      const response = await this.#peers.fetch(node, `/artifacts/${digest}`, { signal });
      if (!response.ok) throw new Error(await response.text());
      const counted = new TransformStream<Uint8Array, Uint8Array>({
        transform: (chunk, controller) => {
          chunks++;
          controller.enqueue(chunk);
        },
      });
      await this.write(response.body!.pipeThrough(counted, { signal }), digest);
    } finally {
      timer.cancel();
    }
  }

  /** All nodes are asked at once, so that one that hangs delays nothing. */
  async #download(digest: string): Promise<void> {
    const found = new AbortController(), signal = AbortSignal.any([found.signal, this.#signal]);
    const timer = systemClock.after(STALL_MS, () => found.abort(new Error("it does not respond")));
    const others = this.#peers.others(), reasons: string[] = [];
    const first = await Promise.any(others.map(async (node) => {
      const response = await this.#peers.fetch(node, `/artifacts/${digest}?probe`, { signal });
      await response.body?.cancel();
      return response.ok ? node : Promise.reject();
    })).catch(() => undefined);
    timer.cancel();
    found.abort();
    for (const node of first === undefined ? [] : new Set([first, ...others])) {
      try {
        return await this.#downloadFrom(node, digest);
      } catch (error) {
        if (isDiskFull(error)) throw error;
        reasons.push(`${node}: ${messageOf(error)}`);
      }
    }
    throw new PlatformError(
      "unavailable",
      `Cannot fetch the files of ${digest}: ${reasons.join("; ") || "no node has them"}. ` +
        `Put ${this.#pathOf(digest)} back, or deploy the files again`,
    );
  }

  /** Fetches an artifact from another node, unless it is here. */
  async ensure(digest: string): Promise<void> {
    if (this.has(digest)) return;
    const download = this.#downloads.get(digest) ??
      this.#download(digest).finally(() => this.#downloads.delete(digest));
    this.#downloads.set(digest, download);
    await download;
  }

  /** Returns the digests that remain. */
  async prune(isWanted: (digest: string) => boolean): Promise<Set<string>> {
    const remaining = new Set<string>();
    for (const name of namesIn(this.#folder).filter((name) => name.endsWith(".tar"))) {
      const path = `${this.#folder}/${name}`, digest = name.slice(0, -4).replace("-", ":");
      const ageMs = systemClock.now() - (statOf(path)?.mtime?.getTime() ?? 0);
      if (isWanted(digest) || ageMs < RECENT_MS) remaining.add(digest);
      else await removeTree(path);
    }
    return remaining;
  }
}
