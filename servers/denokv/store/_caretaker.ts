/** What the leader of a region does for the scheduler: it measures, splits, and follows orders. */
import { concat } from "@std/bytes";
import { backoffMs } from "../../../_internal/backoff.ts";
import { sleep } from "../../../_internal/time.ts";
import { compare } from "../_keys.ts";
import {
  CallError,
  changeMembers,
  type Group,
  jsonBytes,
  type MemberChange,
  type Runtime,
  storeOf,
} from "../../multi_raft/internal.ts";
import {
  busy,
  notLeader,
  type RegionChange,
  type Report,
  SCHEDULER_GROUP,
  type Size,
  type StoreRequest,
} from "./_protocol.ts";
import type { Region } from "./_region.ts";
import type { Replicas } from "./_replicas.ts";
import { schedulerReport } from "./_scheduler.ts";
import { contains, keyBytes, keyText } from "./_span_map.ts";
import { keyOf, rowOf, rowsOf } from "./row_keys.ts";
import type { StoreSettings } from "./settings.ts";

/** Without requests, only a change of leader can bring work, so only one in so many looks reads all regions. */
const IDLE_LOOKS = 5;
const HOT_LOOKS = 10;
const SAMPLES = 64;
const SCAN_STEP_BYTES = 2 ** 20;
/** The waits between looks at a condition add up to about two seconds. */
const PATIENCE = { baseMs: 1, maxMs: 200, jitter: 0 };
const LOOKS = 16;

interface Load {
  requests: number;
  perSecond: number;
  hotLooks: number;
  samples: Uint8Array[];
}

export interface CaretakerOptions {
  readonly replicas: Replicas;
  readonly runtime: Runtime;
  readonly settings: StoreSettings;
  readonly signal: AbortSignal;
  newRegionId(): Promise<number>;
}

export class Caretaker {
  readonly #options: CaretakerOptions;
  readonly #loads = new Map<Region, Load>();
  #lookedMs: number;
  #idleLooks = 0;
  #isTending = false;

  constructor(options: CaretakerOptions) {
    this.#options = options;
    this.#lookedMs = options.runtime.clock.monotonic();
  }

  used(region: Region): void {
    let load = this.#loads.get(region);
    if (load === undefined) {
      this.#loads.set(region, load = { requests: 0, perSecond: 0, hotLooks: 0, samples: [] });
    }
    const { sample } = region.rows;
    if (++load.requests % 17 === 0 && load.hotLooks > 0 && sample !== undefined) {
      load.samples[load.requests % SAMPLES] = sample;
    }
  }

  report(region: Region): Report {
    const { descriptor, group, progress: { sizeBytes } } = region;
    const load = this.#loads.get(region)?.perSecond ?? 0;
    const { leader, term, isSettled } = group;
    return { ...descriptor, leader, term, sizeBytes, load, isSettled, inSync: group.inSync() };
  }

  /** Updates the loads, and starts on the regions that need a split or a measurement. */
  look(): void {
    const { runtime, settings } = this.#options;
    const elapsedMs = runtime.clock.monotonic() - this.#lookedMs;
    this.#lookedMs += elapsedMs;
    if (this.#loads.size === 0 && ++this.#idleLooks % IDLE_LOOKS !== 0) return;
    for (const [region, load] of this.#loads) {
      load.perSecond = Math.round(load.requests * 1000 / Math.max(1, elapsedMs));
      load.hotLooks = load.perSecond >= settings.regionLoad ? load.hotLooks + 1 : 0;
      if (load.requests === 0) this.#loads.delete(region);
      load.requests = 0;
      region.isUnreported = true;
    }
    this.tend();
  }

  #hotKey(region: Region): Uint8Array | undefined {
    const load = this.#loads.get(region);
    if (load === undefined || load.hotLooks < HOT_LOOKS) return undefined;
    const keys = load.samples.splice(0).filter(Boolean).map(keyOf).sort(compare);
    load.hotLooks = 0;
    const middle = keys[keys.length >> 1];
    // One hot key cannot be divided.
    const divides = middle && compare(keys[keys.length >> 2]!, middle) < 0;
    return divides && contains(region, middle) ? middle : undefined;
  }

  /** Works on one region at a time, since measuring reads all of it. */
  async tend(): Promise<void> {
    if (this.#isTending) return;
    this.#isTending = true;
    const { replicas, settings: { regionBytes }, signal } = this.#options;
    for (const region of [...replicas.regions.items]) {
      if (signal.aborted) break;
      if (!region.group.isLeader || region.descriptor.merge !== undefined) continue;
      const { sizeBytes, rows, deletions } = region.progress;
      const key = this.#hotKey(region);
      const hasShrunk = deletions > rows / 4 && sizeBytes > regionBytes / 64;
      if (key === undefined && sizeBytes <= regionBytes && !hasShrunk) continue;
      // It is tried again at the next look.
      await this.#divide(region, key).catch(() => {});
    }
    this.#isTending = false;
  }

  /** Returns the sizes before and from `key`; without one, it picks a key near the middle. */
  async #measure(region: Region, key: Uint8Array | undefined): Promise<[Size, Size, Uint8Array?]> {
    const { replicas, runtime, settings, signal } = this.#options;
    const { from, to } = rowsOf(region);
    const halfBytes = Math.min(region.progress.sizeBytes, 2 * settings.regionBytes) / 2;
    const sizes: [[number, number], [number, number]] = [[0, 0], [0, 0]];
    let cut = key && rowOf(key);
    let side = 0;
    let stepBytes = 0;
    using rows = replicas.rows.rows(from, to);
    for (let row, previous; (row = rows.nextSync()) !== undefined; previous = row[0]) {
      if (cut === undefined && previous !== undefined && sizes[0][0] >= halfBytes) {
        const candidate = keyOf(row[0]);
        if (compare(keyOf(previous), candidate) < 0) cut = rowOf(key = candidate);
      }
      if (side === 0 && cut !== undefined && compare(row[0], cut) >= 0) side = 1;
      const bytes = row[0].length + row[1].length;
      sizes[side]![0] += bytes;
      sizes[side]![1]++;
      if ((stepBytes += bytes + 256) < SCAN_STEP_BYTES) continue;
      stepBytes = 0;
      await new Promise<void>((resolve) => runtime.defer(resolve));
      signal.throwIfAborted();
    }
    return key === undefined ? sizes : [...sizes, key];
  }

  /** Splits a region at a key or, if it is large, in the middle. Otherwise it corrects its size. */
  async #divide(region: Region, wanted: Uint8Array | undefined): Promise<void> {
    const { version } = region.descriptor;
    const [left, right, key] = await this.#measure(region, wanted);
    const size: Size = [left[0] + right[0], left[1] + right[1]];
    const { regionBytes } = this.#options.settings;
    if (key !== undefined && (wanted !== undefined || size[0] > regionBytes * 3 / 4)) {
      if (compare(key, region.start) <= 0) return;
      const id = await this.#options.newRegionId();
      await this.#propose(region, { kind: "split", version, key: keyText(key), id, left, right });
    } else {
      // The versions of one key can fill a region. It is measured again when it has grown further.
      const sizeBytes = Math.min(size[0], Math.floor(regionBytes * 3 / 4));
      await this.#propose(region, { kind: "resize", version, size: [sizeBytes, size[1]] });
    }
  }

  #propose({ group }: Region, change: RegionChange): Promise<unknown> {
    return group.propose(concat([Uint8Array.of(1), jsonBytes(change)]));
  }

  async #until(holds: () => boolean): Promise<boolean> {
    const { runtime: { clock }, signal } = this.#options;
    for (let look = 0; look < LOOKS && !signal.aborted && !holds(); look++) {
      await sleep(backoffMs(look, PATIENCE), { clock, signal });
    }
    return holds();
  }

  async follow(request: StoreRequest): Promise<Report | null> {
    const { replicas } = this.#options;
    const region = replicas.region(request.region);
    if (request.kind === "confirmFrozen") {
      if (!await this.#until(() => region?.descriptor.merge?.id === request.merge)) {
        throw busy("The replica is not frozen");
      }
      await replicas.sync();
      return null;
    }
    const group = replicas.raft.groups.get(request.region);
    if (!group?.isLeader) throw notLeader(group?.leader ?? 0);
    if (request.kind === "change") await this.#change(group, request.change);
    else if (request.kind === "merge") await this.#propose(region!, request.change);
    else if (request.kind === "split") {
      const key = keyBytes(request.key);
      if (contains(region!, key)) await this.#divide(region!, key);
    } else {
      if (!group.inSync().includes(request.store)) throw busy("The store is not in sync");
      group.transferLeadership(request.store);
      await this.#until(() => !group.isLeader);
    }
    if (!group.isLeader) return null;
    return request.region === SCHEDULER_GROUP ? schedulerReport(group) : this.report(region!);
  }

  async #change(group: Group, change: MemberChange): Promise<void> {
    const members = changeMembers(group.members, change);
    if (members === undefined) return;
    if (change.kind === "promote") {
      const index = group.appliedIndex;
      if (!await this.#until(() => !group.isLeader || group.matchOf(change.store) >= index)) {
        throw new CallError("catching_up", "The learner has not caught up yet");
      }
    }
    const inSync = group.inSync();
    const able = members.voters.filter((member) => inSync.includes(storeOf(member)));
    if (able.length <= members.voters.length / 2) throw busy("No majority would be left");
    await group.change(change);
  }
}
