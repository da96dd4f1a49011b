/** Maintenance after a push: packs loose objects and removes what killed pushes left. */
import { importOutsideContext } from "../../_internal/async_context.ts";
import { systemClock } from "../../_internal/time.ts";
import type { ByteString } from "../_bytes.ts";
import { listDirectory, nativePath, stat } from "../_files.ts";
import { configuredSharing } from "../repository/init.ts";
import { isBundled } from "../_process.ts";
import type { Repository } from "../repository.ts";

/** Default of `gc.auto`. Git's is 6,700, but a host compresses each loose object anew for every clone. */
const MAX_LOOSE_OBJECTS = 1_000;
/** Default of `gc.autoPackLimit`. */
const MAX_PACKS = 50;
/** The thread's script may have to be downloaded, and all other repositories wait for this one. */
const START_TIMEOUT_MS = 60_000;

export interface HousekeeperOptions {
  /** The longest that a push can take: what an older one has received is a leftover. */
  readonly pushTimeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Called when a repository has been packed, or could not be. */
  readonly report: ((name: string, error?: Error) => void) | undefined;
}

/** The message to `_housekeeper_worker.ts`, which posts `"started"`, and `"packed"` at the end. */
export interface PackRequest {
  readonly gitDirectory: ByteString;
  /** `gc.pruneExpire`. */
  readonly expiry: ByteString;
  /** `core.sharedRepository`, which may come from global settings that the thread does not read. */
  readonly sharing: ByteString | undefined;
}

type Consent = () => Promise<boolean>;

interface Clutter {
  readonly looseObjects: number;
  readonly packs: number;
}

export class Housekeeper {
  readonly #options: HousekeeperOptions;
  /** The unreachable objects and kept packs that the last run left. They do not make another due. */
  readonly #remainders = new Map<string, Clutter>();
  /** The repositories that are queued or being packed, and whether a push has come since. */
  readonly #pushedSince = new Map<string, boolean>();
  #queue: Promise<void> = Promise.resolve();

  constructor(options: HousekeeperOptions) {
    this.#options = options;
  }

  /** Returns at once: repositories are packed in a thread, one at a time, if `mayPack` agrees. */
  afterPush(name: string, repository: Repository, mayPack?: Consent): void {
    if (this.#pushedSince.has(name)) return void this.#pushedSince.set(name, true);
    const { directory } = repository.objects;
    const request: PackRequest = {
      gitDirectory: repository.paths.commonDir,
      expiry: repository.config.get("gc.pruneexpire") ?? "2.weeks.ago",
      sharing: configuredSharing(repository.config),
    };
    try {
      removeLeftovers(directory, systemClock.now() - this.#options.pushTimeoutMs);
      const limits = readLimits(repository);
      if (isDue(directory, limits, this.#remainders.get(name))) {
        this.#enqueue(name, directory, limits, request, mayPack);
      }
    } catch (error) {
      this.#options.report?.(name, error as Error);
    }
  }

  #enqueue(
    name: string,
    directory: ByteString,
    limits: Clutter,
    request: PackRequest,
    mayPack: Consent | undefined,
  ): void {
    this.#pushedSince.set(name, false);
    this.#queue = this.#queue.then(() => this.#pack(name, directory, limits, request, mayPack));
  }

  async #pack(
    name: string,
    directory: ByteString,
    limits: Clutter,
    request: PackRequest,
    mayPack: Consent | undefined,
  ): Promise<void> {
    const { signal, report } = this.#options;
    let failure: Error | undefined, isDueAgain = false;
    try {
      if (mayPack !== undefined && !await mayPack()) return void this.#pushedSince.delete(name);

      this.#pushedSince.set(name, false);
      await pack(request, signal).finally(() => {
        // The packs of a push that came during the run are new, and must count toward the next run.
        if (!this.#pushedSince.get(name)) this.#remainders.set(name, measureClutter(directory));
      });
      isDueAgain = isDue(directory, limits, this.#remainders.get(name));
    } catch (error) {
      failure = error as Error;
    }
    this.#pushedSince.delete(name);
    if (isDueAgain) this.#enqueue(name, directory, limits, request, mayPack);
    if (!signal?.aborted) report?.(name, failure);
  }
}

/** Estimates loose objects from the first of their 256 folders, since ids are spread evenly. */
function measureClutter(directory: ByteString): Clutter {
  return {
    looseObjects: listDirectory(`${directory}/00`).length * 256,
    packs: listDirectory(`${directory}/pack`).filter(({ name }) => name.endsWith(".pack")).length,
  };
}

function readLimits({ config }: Repository): Clutter {
  const looseObjects = config.int("gc.auto") ?? MAX_LOOSE_OBJECTS;
  if (looseObjects <= 0 || config.bool("receive.autogc") === false) {
    return { looseObjects: Infinity, packs: Infinity };
  }
  const packs = config.int("gc.autopacklimit") ?? MAX_PACKS;
  return { looseObjects, packs: packs > 0 ? packs : Infinity };
}

function isDue(directory: ByteString, limits: Clutter, remainder: Clutter | undefined): boolean {
  if (limits.looseObjects === Infinity) return false;
  const { looseObjects, packs } = measureClutter(directory);
  return looseObjects - (remainder?.looseObjects ?? 0) > limits.looseObjects ||
    packs - (remainder?.packs ?? 0) > limits.packs;
}

function removeLeftovers(directory: ByteString, beforeMs: number): void {
  for (const { name } of listDirectory(directory)) {
    if (!name.startsWith("tmp_objdir-")) continue;
    const path = `${directory}/${name}`;
    const changedMs = stat(path)?.mtime?.getTime() ?? Infinity;
    if (changedMs < beforeMs) Deno.removeSync(nativePath(path), { recursive: true });
  }
}

async function pack(request: PackRequest, signal: AbortSignal | undefined): Promise<void> {
  signal?.throwIfAborted();
  // A bundle has no file to start a worker from.
  if (!isBundled()) return await packInThread(request, signal);

  const { packRepository } = await importOutsideContext(() => import("./_pack_repository.ts"));
  packRepository(request);
}

async function packInThread(request: PackRequest, signal: AbortSignal | undefined): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const worker = new Worker(new URL("./_housekeeper_worker.ts", import.meta.url), {
    type: "module",
  });
  const starting = systemClock.after(START_TIMEOUT_MS, () => {
    reject(new Error("Cannot pack a repository: the thread for that has not started"));
  });
  worker.onmessage = ({ data }) => data === "started" ? starting.cancel() : resolve();
  worker.onerror = (event) => {
    event.preventDefault();
    reject(new Error(event.message));
  };
  signal?.addEventListener("abort", reject);
  try {
    worker.postMessage(request);
    await promise;
  } finally {
    signal?.removeEventListener("abort", reject);
    starting.cancel();
    worker.terminate();
  }
}
