import { checkOptions, integer } from "../../../_internal/options.ts";

/** The sizes and times of a store. All stores of a cluster should have the same. */
export interface StoreSettings {
  /** The size at which a region is split. Neighbours that are together under a quarter of it are merged. */
  readonly regionBytes: number;
  /** The requests a second at which a region is split, if they last ten seconds. */
  readonly regionLoad: number;
  /** The time after a split or merge before a region is merged again. */
  readonly mergeDelayMs: number;
  /** The silence after which the replicas of a store are replaced. */
  readonly storeTimeoutMs: number;
  /** The interval of Raft's heartbeats. A silent leader is replaced after ten. */
  readonly tickMs: number;
  /** The Raft log that is kept, so that a store that was away needs no snapshots. */
  readonly logBytes: number;
  /** The memory for the caches and write buffers of the store's `kv` database. */
  readonly memoryBytes: number;
  /** The free space below which the disk counts as full. */
  readonly reserveBytes: number;
}

const MIB = 2 ** 20;

/** The defaults of {@linkcode StoreSettings}. */
export const DEFAULT_STORE_SETTINGS: StoreSettings = {
  regionBytes: 64 * MIB,
  regionLoad: 5_000,
  mergeDelayMs: 60_000,
  storeTimeoutMs: 60_000,
  tickMs: 100,
  logBytes: 256 * MIB,
  memoryBytes: 64 * MIB,
  reserveBytes: 128 * MIB,
};

/** Returns the defaults with some settings replaced. Throws for one that is unknown or out of range. */
export function storeSettings(given: Partial<StoreSettings> = {}): StoreSettings {
  const checked = checkOptions("the settings of a store", given, {
    regionBytes: integer(256),
    regionLoad: "positive",
    mergeDelayMs: "nonNegative",
    storeTimeoutMs: "positive",
    tickMs: integer(1),
    logBytes: integer(1_024),
    memoryBytes: integer(MIB),
    reserveBytes: integer(0),
  });
  const defined = Object.entries(checked).filter(([, value]) => value !== undefined);
  return { ...DEFAULT_STORE_SETTINGS, ...Object.fromEntries(defined) };
}
