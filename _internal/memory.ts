/**
 * The end of the heap. V8 aborts the process there, and estimates of object sizes come out 2 to 5
 * times too low, so whatever stores its clients' data asks {@linkcode heapGuard} before it grows.
 */
import { builtIn } from "./built_in.ts";
import { isWorkerd } from "./runtime.ts";
import { systemClock } from "./time.ts";

const MIB = 2 ** 20;
/** The share of the heap that may be live. The rest is for requests under way and for garbage. */
const LIVE_SHARE = 0.7;
/** Growth since the last collection, as a share of the heap, that forces the next one. */
const GROWTH_SHARE = 0.15;
/** The share of the heap by which data that is reported as kept may pass the limit unnoticed. */
const OVERSHOOT_SHARE = 0.02;
/** Without such growth, collections are this many times their own duration apart. */
const PAUSE_FACTOR = 10;
/** A measurement takes 1.5 µs, so one is taken per this many bytes of reported growth. */
const MEASURE_EVERY_BYTES = 256 * 1024;
/** The least that a call counts for, since callers underestimate. */
const MIN_CALL_BYTES = 2_048;

/** Bun's heap has no limit. It makes up V8's statistics, by a walk over all objects. */
const IS_BUN = "Bun" in globalThis;
/** The limit that V8 would set. */
const BUN_HEAP_BYTES = 4_096 * MIB;

let loadedV8: typeof import("node:v8") | undefined;

/** A browser has no such module, and that of workerd measures nothing. */
function v8(): typeof loadedV8 {
  return loadedV8 ??= isWorkerd() ? undefined : builtIn("node:v8");
}

/** Returns the bytes in use on the heap, garbage included. */
export function heapUsedBytes(): number {
  return IS_BUN
    ? globalThis.process.memoryUsage().heapUsed
    : v8()?.getHeapStatistics().used_heap_size ?? 0;
}

let loadedSemiSpaceMib: number | undefined;

/** Returns the value of `--max-semi-space-size`, or 0. Deno hides V8's flags from a program. */
function semiSpaceFlagMib(): number {
  const { process } = globalThis;
  if ("deno" in process.versions) return 0;

  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");
  const matches = [...flags.matchAll(/--max[-_]semi[-_]space[-_]size=(\d+)/g)];
  return Number(matches.at(-1)?.[1] ?? 0);
}

function defaultYoungMib(): number {
  const { versions } = globalThis.process;
  const major = parseInt(versions.node);
  if ("deno" in versions || major >= 26) return 96;
  return major >= 24 ? 192 : 48;
}

/**
 * Returns the size at which V8 aborts: that of the old generation, as `--max-old-space-size` sets it.
 * V8 reports only its sum with the young generation, whose size depends on the runtime.
 */
export function heapLimitBytes(): number {
  if (IS_BUN) return Math.min(BUN_HEAP_BYTES, builtIn("node:os")!.totalmem() / 2);
  const totalBytes = v8()?.getHeapStatistics().heap_size_limit;
  if (totalBytes === undefined) return Infinity;

  // The young generation takes three semi-spaces, each rounded up to a power of two.
  const semiSpaceMib = loadedSemiSpaceMib ??= semiSpaceFlagMib();
  const youngBytes = 3 * 2 ** Math.ceil(Math.log2(semiSpaceMib)) * MIB;
  if (semiSpaceMib > 0 && youngBytes < totalBytes) return totalBytes - youngBytes;

  return Math.max(totalBytes - defaultYoungMib() * MIB, totalBytes / 4);
}

/** Values from this size on do not fit into the gaps of V8's pages, which hold 256 KiB each. */
const LARGE_VALUE_BYTES = 32 * 1024;

/** Returns the bytes that are not available to a value. Two values of 100 KB fill a whole page. */
function occupiedBytes(valueBytes: number): number {
  if (IS_BUN || valueBytes < LARGE_VALUE_BYTES || v8() === undefined) return heapUsedBytes();
  return v8()!.getHeapSpaceStatistics().reduce(
    (sum, space) =>
      sum + (space.space_name === "old_space" ? space.space_size : space.space_used_size),
    0,
  );
}

let collector: (() => void) | undefined;

/** Runs a full garbage collection. It stops the thread for about a second per live gigabyte. */
export function collectGarbage(): void {
  if (collector === undefined) {
    collector = (globalThis as { gc?: () => void }).gc;
    if (collector === undefined) {
      // The flag acts on contexts that are made while it is set, so the program's own stays as it is.
      v8()!.setFlagsFromString("--expose-gc");
      collector = builtIn("node:vm")!.runInNewContext("gc") as () => void;
      v8()!.setFlagsFromString("--no-expose-gc");
    }
  }
  collector();
}

/** Tells when the live data of this thread, whoever owns it, fills 70 % of the heap. */
class HeapGuard {
  #limitBytes: number | undefined;
  #unmeasuredBytes = 0;
  /** In use after the last collection, less what has been released since. */
  #liveBytes = 0;
  /** Reported as kept since the last collection, less what has been released. */
  #keptBytes = 0;
  #collectAtMs = 0;

  /** The most that may be live, in bytes; `Infinity` where the heap cannot be measured. */
  get limitBytes(): number {
    return this.#limitBytes ??= Math.floor(heapLimitBytes() * LIVE_SHARE);
  }

  /**
   * Returns by how many bytes the heap is over its limit, and 0 if there is room. Call it before
   * storing something; refuse or evict if it is not 0. It usually costs an addition.
   *
   * @param growthBytes An estimate of what has been or is about to be stored.
   */
  excessBytes(growthBytes = 0): number {
    this.#unmeasuredBytes += growthBytes > MIN_CALL_BYTES ? growthBytes : MIN_CALL_BYTES;
    if (this.#unmeasuredBytes < MEASURE_EVERY_BYTES && this.#liveBytes <= this.limitBytes) return 0;
    this.#unmeasuredBytes = 0;
    const usedBytes = occupiedBytes(growthBytes);
    this.#liveBytes = Math.min(this.#liveBytes, usedBytes);
    if (usedBytes + growthBytes <= this.limitBytes) return 0;
    if (this.#isCollectionDue(usedBytes)) this.#collect(growthBytes);
    return Math.max(0, this.#liveBytes + growthBytes - this.limitBytes);
  }

  /**
   * Reports that up to this many new bytes stay live. In the pause between two collections, growth
   * otherwise passes for garbage, and can take the heap to 85 %. Call it if you need the room above
   * the limit.
   */
  kept(bytes: number): void {
    this.#keptBytes += bytes;
  }

  /** Reports that about this many bytes were evicted or deleted, which no measurement shows yet. */
  released(bytes: number): void {
    this.#liveBytes = Math.max(0, this.#liveBytes - bytes);
    this.#keptBytes = Math.max(0, this.#keptBytes - bytes);
  }

  #isCollectionDue(usedBytes: number): boolean {
    const heapBytes = this.limitBytes / LIVE_SHARE;
    if (usedBytes - this.#liveBytes > heapBytes * GROWTH_SHARE) return true;

    const expectedBytes = Math.min(usedBytes, this.#liveBytes + this.#keptBytes);
    const unnoticedBytes = expectedBytes - Math.max(this.limitBytes, this.#liveBytes);
    if (unnoticedBytes > heapBytes * OVERSHOOT_SHARE) return true;

    // On a clock that stands still, a pause takes no time, and every call would collect.
    return systemClock.monotonic() > this.#collectAtMs;
  }

  #collect(growthBytes: number): void {
    const startMs = systemClock.monotonic();
    collectGarbage();
    const endMs = systemClock.monotonic();
    this.#collectAtMs = endMs + (endMs - startMs) * PAUSE_FACTOR;
    this.#liveBytes = occupiedBytes(growthBytes);
    this.#keptBytes = 0;
  }
}

/** The guard of this thread's heap, which all servers on the thread share. */
export const heapGuard: HeapGuard = /* @__PURE__ */ new HeapGuard();
