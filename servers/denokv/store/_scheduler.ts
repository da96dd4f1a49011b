import { type Log, logEntry } from "../../../_internal/log.ts";
import type { Timer } from "../../../_internal/time.ts";
import {
  CallError,
  type Group,
  jsonBytes,
  parseJson,
  type Peers,
  type Runtime,
  wasRemoved,
} from "../../multi_raft/internal.ts";
import { Catalog, type RegionView, type StoreView, viewOf } from "./_catalog.ts";
import type { ClusterChange, ClusterState } from "./_cluster_machine.ts";
import { Mover } from "./_mover.ts";
import { Oracle } from "./_oracle.ts";
import { type Move, Planner } from "./_planner.ts";
import {
  type AddressBook,
  busy,
  type Heartbeat,
  type HeartbeatReply,
  INTRODUCE,
  type Located,
  notLeader,
  ORDER,
  type Report,
  type Rule,
  SCHEDULER_GROUP,
  type SchedulerRequest,
  type StoreRequest,
} from "./_protocol.ts";
import { keyBytes } from "./_span_map.ts";
import type { ClusterStatus, RegionStatus, StoreStatus } from "./contract.ts";
import type { StoreSettings } from "./settings.ts";
import { shortageOf } from "./violations.ts";

/** Stores send a heartbeat, and the scheduler looks around, once in so many ticks. */
export const HEARTBEAT_TICKS = 10;
const SILENT_HEARTBEATS = 3;
const QUIET_LOOKS = 5;
const ORDER_MS = 5_000;
/** The rules and split keys travel with every change of the scheduler's state. */
const MAX_BOUNDARIES = 10_000;
const MAX_TRANSFERS_PER_ROUND = 32;
/** The least time between two looks at all regions, for each region that there is. */
const SURVEY_MS = 0.05;

/** A `ClusterStatus` in JSON. */
export interface StatusReply extends Omit<ClusterStatus, "regions" | "rules"> {
  regions: (Omit<RegionStatus, "start" | "end"> & { start: string; end: string })[];
  rules: readonly Rule[];
}

export interface SchedulerOptions {
  readonly group: Group;
  readonly state: ClusterState;
  readonly peers: Peers;
  readonly runtime: Runtime;
  readonly settings: StoreSettings;
  readonly log: Log | undefined;
}

/** Returns what the leader of the scheduler's own group would report, if it were a region. */
export function schedulerReport(group: Group): Report {
  const { members, leader, term, isSettled } = group;
  const span = { id: SCHEDULER_GROUP, start: "", end: "", version: 0, lastMerge: 0 };
  return {
    ...span,
    members,
    leader,
    term,
    sizeBytes: 0,
    load: 0,
    isSettled,
    inSync: group.inSync(),
  };
}

function invalid(message: string): CallError {
  return new CallError("invalid_argument", message);
}

/** The scheduler, for one term of its group's leader. */
export class Scheduler {
  readonly term: number;
  readonly oracle: Oracle;
  readonly #options: SchedulerOptions;
  readonly #catalog = new Catalog();
  readonly #planner: Planner;
  readonly #mover: Mover;
  readonly #ending = new AbortController();
  readonly #timer: Timer;
  /** Settles once the state has everything that earlier leaders committed. */
  readonly #started: Promise<void>;
  /** The regions that may not fit their rules. */
  readonly #unchecked = new Set<number>();
  #draining: Promise<unknown> = Promise.resolve();
  #version = 0;
  /** The stores and rules for which the regions were last checked. */
  #layout = "";
  #surveyedMs = -Infinity;
  #isRoundDue = false;
  /** Whether the last round has left something undone, or work has ended since. */
  #isRoundOwed = true;
  #quietLooks = 0;

  constructor(options: SchedulerOptions) {
    const { group, state, runtime, settings } = options;
    this.#options = options;
    this.term = group.term;
    this.#planner = new Planner(this.#catalog, settings.regionBytes);
    this.oracle = new Oracle(runtime.clock, {
      get until() {
        return state.reservedUntil;
      },
      confirm: () => this.#confirm(),
      extend: (until) => this.#propose({ kind: "reserve", until }),
    });
    this.#mover = new Mover({
      runtime,
      catalog: this.#catalog,
      planner: this.#planner,
      signal: this.signal,
      region: (id) => this.#region(id),
      merge: (id) => state.merges.find((merge) => merge.id === id),
      order: (store, request) => this.#order(store, request),
      propose: (change) => this.#propose(change),
    });
    this.#started = this.#start();
    this.#timer = runtime.clock.every(HEARTBEAT_TICKS * settings.tickMs, () => this.#watch());
  }

  /** Aborts when the term ends. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  get #leads(): boolean {
    const { group } = this.#options;
    return group.isLeader && group.term === this.term;
  }

  get #nowMs(): number {
    return this.#options.runtime.clock.monotonic();
  }

  async #start(): Promise<void> {
    while (this.#leads && !await this.#confirm().then(() => true, () => false));
    this.#load();
  }

  #checkLead(): void {
    if (!this.#leads) throw notLeader(this.#options.group.leader);
  }

  async #confirm(): Promise<void> {
    this.#checkLead();
    await this.#options.group.read();
    this.#checkLead();
  }

  async #propose(change: ClusterChange): Promise<unknown> {
    this.#checkLead();
    const result = await this.#options.group.propose(jsonBytes(change));
    // `not_leader` would tell the caller that nothing was done.
    if (!this.#leads) throw new CallError("outcome_unknown", "The scheduler has moved meanwhile");
    this.#load();
    return result;
  }

  #load(): void {
    const { version, stores, rules, splitKeys } = this.#options.state;
    if (version === this.#version) return;
    this.#version = version;
    for (const { ticket: _, isLeaving, ...place } of stores) {
      this.#catalog.setStore(place, isLeaving, this.#nowMs);
    }
    this.#planner.setRules(rules, splitKeys);
    const layout = JSON.stringify([stores, rules]);
    if (layout !== this.#layout) this.#checkAll();
    this.#layout = layout;
    this.#roundSoon();
  }

  #checkAll(): void {
    for (const { id } of this.#catalog.regions.items) this.#unchecked.add(id);
    this.#roundSoon();
  }

  #region(id: number): RegionView | undefined {
    if (id !== SCHEDULER_GROUP) return this.#catalog.regions.get(id);
    return this.#leads ? viewOf(schedulerReport(this.#options.group), 0) : undefined;
  }

  #take(report: Report): void {
    if (report.id === SCHEDULER_GROUP || !this.#catalog.update(report, this.#nowMs)) return;
    this.#mover.recount(report.id);
    this.#unchecked.add(report.id);
    this.#roundSoon();
  }

  async #order(store: number, request: StoreRequest): Promise<Report | null> {
    const answer = await this.#options.peers.callee(store).call(
      ORDER,
      jsonBytes(request),
      ORDER_MS,
    );
    const report = parseJson<Report | null>(answer);
    if (report !== null && this.#leads) this.#take(report);
    return report;
  }

  #setLiveness(store: StoreView, liveness: StoreView["liveness"]): void {
    if (store.liveness === liveness) return;
    if (liveness === "dead" && !store.isLeaving) {
      const details = { store: store.place.id, address: store.place.address };
      this.#options.log?.(logEntry("warn", "A store is dead; replacing its replicas", details));
    }
    store.liveness = liveness;
    this.#checkAll();
  }

  #watch(): void {
    const { tickMs, storeTimeoutMs } = this.#options.settings;
    for (const store of this.#catalog.stores.values()) {
      const silenceMs = this.#nowMs - store.heardMs;
      if (silenceMs > storeTimeoutMs) this.#setLiveness(store, "dead");
      else if (silenceMs > SILENT_HEARTBEATS * HEARTBEAT_TICKS * tickMs) {
        this.#setLiveness(store, "silent");
      }
      if (store.liveness === "up" || store.liveness === "dead" && store.isLeaving) continue;
      this.#options.peers.callee(store.place.id).call(INTRODUCE, jsonBytes(this.#book(0)), ORDER_MS)
        .catch(() => {});
    }
    // While nothing happens, only the passing of `mergeDelayMs` can call for a round.
    if (this.#isRoundOwed || ++this.#quietLooks % QUIET_LOOKS === 0) this.#round();
  }

  #roundSoon(): void {
    if (this.#isRoundDue) return;
    this.#isRoundDue = true;
    this.#options.runtime.defer(() => {
      this.#isRoundDue = false;
      this.#round();
    });
  }

  /** Starts work on regions. Only progress brings on another round, so failing work does not spin. */
  #run(work: Promise<void>, ...ids: number[]): void {
    const summary = () =>
      ids.map((id) => this.#region(id)?.report)
        .map((report) => `${report?.version}/${report?.members.epoch}/${report?.leader}`).join();
    const before = summary();
    work.then(() => {
      this.#isRoundOwed = true;
      for (const id of ids) this.#unchecked.add(id);
      if (summary() !== before) this.#roundSoon();
    });
  }

  #isFree({ id }: { id: number }): boolean {
    return !this.#mover.steps.has(id);
  }

  #startMove(move: Move): void {
    this.#run(this.#mover.move(move), move.region.id);
  }

  #round(): void {
    if (!this.#leads || this.#version === 0) return;
    for (const merge of this.#options.state.merges) {
      const isLeft = this.#isFree({ id: merge.source }) && this.#isFree({ id: merge.target });
      if (isLeft) this.#run(this.#mover.resume(merge), merge.source, merge.target);
    }
    this.#repair();
    this.#isRoundOwed = true;
    // The rest looks at all regions, so a large cluster does it less often.
    if (this.#nowMs - this.#surveyedMs < this.#catalog.regions.items.length * SURVEY_MS) return;
    this.#surveyedMs = this.#nowMs;
    this.#isRoundOwed = this.#unchecked.size > 0;
    this.#splitAtBoundaries();
    // Sizes are wrong while reports are missing.
    if (this.#catalog.isComplete) this.#balance();
  }

  #repair(): void {
    for (const id of [SCHEDULER_GROUP, ...this.#unchecked]) {
      const region = this.#isFree({ id }) ? this.#region(id) : undefined;
      const move = region && this.#planner.repair(region, this.#ruleFor(region));
      if (move === undefined) this.#unchecked.delete(id);
      else if (this.#planner.hasRoom(move)) this.#startMove(move);
    }
  }

  #splitAtBoundaries(): void {
    for (const key of this.#planner.boundaries) {
      const region = this.#catalog.regions.at(keyBytes(key));
      if (region === undefined || region.report.start === key || !this.#isFree(region)) continue;
      this.#run(this.#mover.split(region, key), region.id);
    }
  }

  #balance(): void {
    const { regionLoad, mergeDelayMs } = this.#options.settings;
    const [planner, mover] = [this.#planner, this.#mover];
    const isFree = (region: RegionView) => this.#isFree(region);
    const isIdle = (region: RegionView) =>
      isFree(region) && region.report.load < regionLoad / 8 &&
      this.#nowMs - region.sinceMs >= mergeDelayMs;
    const pair = mover.isMerging ? undefined : planner.smallPair(isIdle);
    if (pair !== undefined) this.#run(mover.merge(...pair), pair[0].id, pair[1].id);
    for (let move; (move = planner.balanceReplicas(isFree)) !== undefined;) this.#startMove(move);
    for (let i = 0, move; i < MAX_TRANSFERS_PER_ROUND; i++) {
      if ((move = planner.balanceLeaders(isFree)) === undefined) break;
      this.#startMove(move);
    }
  }

  /** The scheduler's own group follows the default rule, but never with fewer than three replicas. */
  #ruleFor(region: RegionView): Rule {
    const rule = this.#planner.ruleFor(region);
    return region.id === SCHEDULER_GROUP ? { ...rule, replicas: Math.max(3, rule.replicas) } : rule;
  }

  #book(known: number): AddressBook | undefined {
    if (known >= this.#version) return undefined;
    const stores = [...this.#catalog.stores.values()].map(({ place }) => place);
    return { version: this.#version, stores };
  }

  async answer(request: SchedulerRequest): Promise<unknown> {
    await this.#started;
    this.#checkLead();
    this.#load();
    switch (request.kind) {
      case "heartbeat":
        return await this.#heartbeat(request);
      case "locate":
        return this.#locate(keyBytes(request.key), request.before, request.book);
      case "status":
        await this.#confirm();
        return this.#status();
      case "hold": {
        const { name, timestamp, ttlMs } = request;
        const until = ttlMs > 0 ? await this.oracle.take(1) + ttlMs * 1000 : 0;
        return await this.#propose({ kind: "hold", name, timestamp, until });
      }
      case "advance": {
        const now = await this.oracle.take(1);
        const timestamp = Math.min(request.timestamp, now);
        return await this.#propose({ kind: "advance", timestamp, now });
      }
      case "join": {
        const store = await this.#propose(request);
        if (store === undefined) throw invalid("Cannot join: the cluster has used all store ids");
        return { store, book: this.#book(0) };
      }
      case "drain":
        return await this.#drain(request.store);
      case "setRule":
      case "split":
        if (this.#planner.boundaries.size >= MAX_BOUNDARIES) {
          throw invalid(`A cluster has at most ${MAX_BOUNDARIES} fixed region boundaries`);
        }
        if (request.kind === "setRule") this.#checkRule(request.rule);
        break;
      case "deleteRule":
      case "newRegionId":
        break;
      default:
        throw invalid("The scheduler does not know this request");
    }
    return await this.#propose(request);
  }

  #staying(): StoreView[] {
    return [...this.#catalog.stores.values()]
      .filter(({ isLeaving, liveness }) => !isLeaving && liveness !== "dead");
  }

  /** One at a time, since each counts the stores that the others leave. */
  #drain(store: number): Promise<unknown> {
    const done = this.#draining.then(() => {
      this.#checkDrain(store);
      return this.#propose({ kind: "drain", store });
    });
    this.#draining = done.catch(() => {});
    return done;
  }

  #checkDrain(id: number): void {
    if (!this.#catalog.stores.has(id)) throw invalid(`Cannot drain store ${id}: there is none`);
    const rest = this.#staying().filter(({ place }) => place.id !== id);
    for (const { regions, replicas, prefix } of this.#options.state.rules) {
      const needed = prefix === "" ? Math.max(3, replicas) : replicas;
      const count = rest.filter(({ place }) => regions?.includes(place.region) ?? true).length;
      if (count >= needed) continue;
      throw invalid(
        `Cannot drain store ${id}: ${needed} replicas need ${needed} stores, and ${count} would ` +
          "remain. Add a store first",
      );
    }
  }

  /** A label that no store has is more likely a typing error than a plan. */
  #checkRule(rule: Rule): void {
    const { regions = [], leaderRegion, leaderZone } = rule;
    const places = this.#staying().map(({ place }) => place);
    for (const name of leaderRegion === undefined ? regions : [...regions, leaderRegion]) {
      if (places.some(({ region }) => region === name)) continue;
      throw invalid(`Cannot set the rule: no store is in the region "${name}"`);
    }
    if (leaderZone !== undefined && !places.some(({ zone }) => zone === leaderZone)) {
      throw invalid(`Cannot set the rule: no store is in the zone "${leaderZone}"`);
    }

    const shortage = shortageOf(rule, places);
    if (shortage === undefined) return;
    // Its keys would stay on stores that it forbids.
    if (rule.regions !== undefined) throw invalid(`Cannot set the rule: ${shortage}`);

    const details = { prefix: rule.prefix };
    this.#options.log?.(logEntry("warn", `A rule waits for more stores: ${shortage}`, details));
  }

  async #heartbeat(beat: Heartbeat): Promise<HeartbeatReply> {
    const { stores, regions } = this.#catalog;
    const store = stores.get(beat.store.id);
    if (store === undefined) throw invalid(`The cluster has no store ${beat.store.id}`);
    store.heardMs = this.#nowMs;
    this.#setLiveness(store, "up");
    if (store.isFull !== beat.isFull) this.#checkAll();
    store.isFull = beat.isFull;
    for (const report of beat.reports) this.#take(report);
    const labels = ["address", "region", "zone"] as const;
    if (labels.some((label) => store.place[label] !== beat.store[label])) {
      await this.#propose({ kind: "move", store: beat.store });
    }
    return {
      term: this.term,
      book: this.#book(beat.book),
      fullStores: [...stores.values()].filter(({ isFull }) => isFull).map(({ place }) => place.id),
      removed: beat.doubts.filter(({ id, member }) => {
        const report = this.#region(id)?.report;
        return report?.isSettled && wasRemoved(report.members, member);
      }),
      merged: beat.doubts.filter(({ id, start, version }) => {
        const owner = regions.at(keyBytes(start));
        return id !== SCHEDULER_GROUP && owner && owner.id !== id && owner.report.version > version;
      }),
    };
  }

  #locate(key: Uint8Array, before: boolean, book: number): Located {
    const { regions } = this.#catalog;
    const region = before ? regions.before(key) : regions.at(key);
    if (region === undefined) throw busy("The region of a key has no leader");
    return { report: region.report, book: this.#book(book) };
  }

  #status(): StatusReply {
    const { voters, learners } = this.#region(SCHEDULER_GROUP)!;
    const isComplete = this.#catalog.isComplete;
    const stores = [...this.#catalog.stores.values()].map((store): StoreStatus => {
      const { place, isLeaving, regions, leaders, sizeBytes } = store;
      const isEmpty = regions.size === 0 && ![...voters, ...learners].includes(place.id);
      const state = !isLeaving ? store.liveness : isEmpty && isComplete ? "drained" : "draining";
      return { ...place, state, full: store.isFull, replicas: regions.size, leaders, sizeBytes };
    });
    const regions = this.#catalog.regions.items.map(({ report, voters, learners }) => {
      const { id, start, end, leader, sizeBytes } = report;
      return {
        id,
        start,
        end,
        leader,
        voters,
        learners,
        sizeBytes,
        move: this.#mover.steps.get(id),
      };
    });
    const { peers, state: { rules } } = this.#options;
    return { scheduler: peers.store, schedulerVoters: voters, stores, regions, rules };
  }

  close(): void {
    this.#timer.cancel();
    this.#ending.abort();
  }
}
