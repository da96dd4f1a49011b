/** What the scheduler knows of stores and regions. It is rebuilt from heartbeats after each election. */
import { storeOf } from "../../multi_raft/internal.ts";
import type { Report, StoreAddress } from "./_protocol.ts";
import { keyBytes, SpanMap } from "./_span_map.ts";
import type { Span } from "./contract.ts";

export interface StoreView {
  place: StoreAddress;
  liveness: "up" | "silent" | "dead";
  isLeaving: boolean;
  isFull: boolean;
  heardMs: number;
  readonly regions: Set<RegionView>;
  leaders: number;
  sizeBytes: number;
  /** What the moves under way will add to its weight and to its leaders. */
  comingWeight: number;
  comingLeaders: number;
  /** The replicas that are moving to or from it. */
  moves: number;
}

export interface RegionView extends Span {
  readonly id: number;
  readonly report: Report;
  /** The stores that vote, and those that only learn. */
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** When it was first seen with its present span. */
  readonly sinceMs: number;
}

export function viewOf(report: Report, sinceMs: number): RegionView {
  const { id, start, end, members } = report;
  return {
    id,
    start: keyBytes(start),
    end: keyBytes(end),
    report,
    voters: members.voters.map(storeOf),
    learners: members.learners.map(storeOf),
    sinceMs,
  };
}

export class Catalog {
  readonly stores = new Map<number, StoreView>();
  readonly regions = new SpanMap<RegionView>();

  /** Adds a store that has not been heard yet, or updates one. */
  setStore(place: StoreAddress, isLeaving: boolean, nowMs: number): StoreView {
    const known = this.stores.get(place.id);
    if (known !== undefined) return Object.assign(known, { place, isLeaving });
    const store: StoreView = {
      place,
      liveness: "silent",
      isLeaving,
      isFull: false,
      heardMs: nowMs,
      regions: new Set(),
      leaders: 0,
      sizeBytes: 0,
      comingWeight: 0,
      comingLeaders: 0,
      moves: 0,
    };
    this.stores.set(place.id, store);
    return store;
  }

  /** Takes a report in place of all that it overlaps. Returns false if it is older than one of them. */
  update(report: Report, nowMs: number): boolean {
    const known = this.regions.get(report.id);
    if (known !== undefined) {
      const { version, members, term } = known.report;
      const isOlder = report.version < version || report.members.epoch < members.epoch;
      if (isOlder || report.term < term) return false;
    }
    const view = viewOf(report, known?.report.version === report.version ? known.sinceMs : nowMs);
    const replaced = this.regions.overlapping(view);
    if (replaced.some((other) => other.report.version > report.version)) return false;
    for (const other of replaced) {
      this.regions.delete(other);
      this.#count(other, -1);
    }
    this.regions.add(view);
    this.#count(view, 1);
    return true;
  }

  #count(region: RegionView, sign: 1 | -1): void {
    for (const id of [...region.voters, ...region.learners]) {
      const store = this.stores.get(id)!;
      if (sign > 0) store.regions.add(region);
      else store.regions.delete(region);
      store.sizeBytes += sign * region.report.sizeBytes;
      if (id === region.report.leader) store.leaders += sign;
    }
  }

  /** Whether every key has a region. */
  get isComplete(): boolean {
    let end: string | undefined = "";
    for (const { report } of this.regions.items) {
      if (report.start !== end) return false;
      end = report.end === "" ? undefined : report.end;
    }
    return end === undefined;
  }
}
