/** Entries by URL and variant, within a number of bytes: the least recently used URL goes first. */
import { heapGuard } from "../../_internal/memory.ts";
import { detach } from "../../_internal/detach.ts";
import type { Field } from "../http_client/internal.ts";
import type { Entry } from "./_cache_entry.ts";

const MAX_VARIANTS = 32;
/** Estimates of what the objects around the bytes take. */
const ENTRY_OVERHEAD_BYTES = 512;
const FIELD_OVERHEAD_BYTES = 96;

interface Slot {
  /** A copy, which does not keep the request's head alive. */
  readonly url: string;
  /** The newest first; none for a URL whose last response could not be stored. */
  readonly variants: readonly Entry[];
  readonly sizeBytes: number;
}

function sizeOf({ body, fields, policy }: Entry): number {
  return [...fields, ...policy.selecting].reduce(
    (sum, [name, value = ""]) => sum + FIELD_OVERHEAD_BYTES + name.length + value.length,
    ENTRY_OVERHEAD_BYTES + body.length,
  );
}

export class CacheStore {
  sizeBytes = 0;
  readonly #maxBytes: number;
  readonly #slots = new Map<string, Slot>();

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  urls(): Iterable<string> {
    return this.#slots.keys();
  }

  get(url: string, request: readonly Field[]): Entry | undefined {
    const slot = this.#slots.get(url);
    if (slot === undefined) return undefined;
    this.#slots.delete(url);
    this.#slots.set(slot.url, slot);
    return slot.variants.find(({ policy }) => policy.matches(request));
  }

  isUncacheable(url: string): boolean {
    return this.#slots.get(url)?.variants.length === 0;
  }

  /** Replaces the variant of a request: by an entry, or by nothing. */
  set(url: string, request: readonly Field[], entry: Entry | undefined): void {
    const others =
      this.#slots.get(url)?.variants.filter(({ policy }) => !policy.matches(request)) ?? [];
    const variants = entry === undefined ? others : [entry, ...others].slice(0, MAX_VARIANTS);
    const sizeBytes = variants.reduce(
      (sum, each) => sum + sizeOf(each),
      ENTRY_OVERHEAD_BYTES + url.length,
    );
    this.delete(url);
    if (sizeBytes > this.#maxBytes) return;
    const slot = { url: detach(url), variants, sizeBytes };
    this.#slots.set(slot.url, slot);
    this.sizeBytes += sizeBytes;
    const excessBytes = heapGuard.excessBytes(sizeBytes);
    const roomBytes = excessBytes > 0 ? this.sizeBytes - excessBytes : Infinity;
    if (excessBytes > 0) heapGuard.released(Math.min(excessBytes, this.sizeBytes));
    for (const oldest of this.#slots.keys()) {
      if (this.sizeBytes <= Math.min(this.#maxBytes, roomBytes)) break;
      this.delete(oldest);
    }
  }

  delete(url: string): void {
    this.sizeBytes -= this.#slots.get(url)?.sizeBytes ?? 0;
    this.#slots.delete(url);
  }
}
