/**
 * Clusters in a few words, for tables of the scheduler's decisions.
 *
 * ```text
 * stores   a1 a2:dead b1:size=9,moves=2   Store N is word N: its region, its zone, and its conditions.
 * members  213~+4                         Store 2 leads, 3 lags behind, and 4 is a learner.
 * ```
 */
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { immediate } from "../../../_internal/time.ts";
import { firstMembers, type Runtime } from "../../multi_raft/internal.ts";
import { Catalog } from "./_catalog.ts";
import type { Report, StoreAddress } from "./_protocol.ts";
import type { RowStore } from "./_row_store.ts";
import { Disk } from "./simulation/disk.ts";
import type { Process } from "./simulation/process.ts";

export function placesOf(stores: string): StoreAddress[] {
  return stores.split(" ").map(([region, zone], at) => (
    { id: at + 1, address: `s${at + 1}`, region: region!, zone: zone! }
  ));
}

export function reportOf(members: string, fields: Partial<Report> = {}): Report {
  const [voters, learners] = [...members.split("+"), ""]
    .map((part) => [...part.replaceAll("~", "")].map(Number));
  return {
    ...{ id: 2, start: "", end: "", version: 1, lastMerge: 0, term: 1, load: 0, sizeBytes: 0 },
    members: { ...firstMembers(voters!), learners: firstMembers(learners!).voters },
    leader: voters![0]!,
    inSync: members.match(/\d(?!~)/g)!.map(Number),
    isSettled: true,
    ...fields,
  };
}

export type RegionSketch = string | readonly [members: string, fields: Partial<Report>];

/** Describes neighbours with the ids 2, 3, 4 …, which start at "", "b", "c" … */
export function reportsOf(regions: readonly RegionSketch[]): Report[] {
  const edge = (at: number) => at % regions.length === 0 ? "" : String.fromCharCode(97 + at);
  return regions.map((region, at) => {
    const [members, fields] = typeof region === "string" ? [region] : region;
    return reportOf(members, { id: at + 2, start: edge(at), end: edge(at + 1), ...fields });
  });
}

export function catalogOf(stores: string, regions: readonly RegionSketch[]): Catalog {
  const catalog = new Catalog();
  for (const place of placesOf(stores)) catalog.setStore(place, false, 0).liveness = "up";
  for (const report of reportsOf(regions)) catalog.update(report, 0);
  for (const [at, word] of stores.split(" ").entries()) {
    const store = catalog.stores.get(at + 1)!;
    for (const condition of word.split(/[:,]/).slice(1)) {
      const [name, value] = condition.split("=");
      if (name === "dead" || name === "silent") store.liveness = name;
      else if (name === "leaving") store.isLeaving = true;
      else if (name === "full") store.isFull = true;
      else Object.assign(store, { [name === "size" ? "sizeBytes" : name!]: Number(value) });
    }
  }
  return catalog;
}

/** Lets everything run that waits for no timer. */
export function turn(): Promise<void> {
  return new Promise(immediate);
}

export class ManualRuntime implements Runtime {
  readonly clock = new ManualClock(1_800_000_000_000);
  readonly defer = (run: () => void) => queueMicrotask(run);
  readonly random = () => 0.5;

  /** Moves the clock until a promise has settled. */
  async run<Result>(promise: Promise<Result>, stepMs = 10): Promise<Result> {
    let isDone = false;
    promise.catch(() => {}).then(() => isDone = true);
    await turn();
    for (let steps = 0; !isDone; steps++) {
      if (steps === 20_000) throw new Error("It never ends");
      await this.clock.advance(stepMs);
    }
    return await promise;
  }
}

/** Returns `code: message` of a rejection, or else the result. */
export function outcomeOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.catch((error) => `${error.code ?? error.name}: ${error.message}`);
}

/** Rows whose syncs take no time. */
export function rowsInMemory(): RowStore {
  const after = (_: number, run: () => void) => {
    queueMicrotask(run);
    return { cancel() {} };
  };
  return new Disk().rowStore({ random: () => 0.5, after } as unknown as Process);
}
