/** Carries out what the planner has decided, one step at a time. */
import { backoffMs } from "../../../_internal/backoff.ts";
import { sleep } from "../../../_internal/time.ts";
import type { MemberChange, Runtime } from "../../multi_raft/internal.ts";
import type { Catalog, RegionView } from "./_catalog.ts";
import type { ClusterChange, MergeRecord } from "./_cluster_machine.ts";
import type { Move, Planner } from "./_planner.ts";
import type { RegionChange, Report, StoreRequest } from "./_protocol.ts";

/** A move is planned anew after so many steps have failed. */
const MAX_FAILURES = 12;

export interface MoverContext {
  readonly runtime: Runtime;
  readonly catalog: Catalog;
  readonly planner: Planner;
  /** Aborts when this store stops being the scheduler. */
  readonly signal: AbortSignal;
  region(id: number): RegionView | undefined;
  merge(id: number): MergeRecord | undefined;
  /** Sends a request, and takes the report in the answer. */
  order(store: number, request: StoreRequest): Promise<Report | null>;
  propose(change: ClusterChange): Promise<unknown>;
}

export class Mover {
  /** The regions that are busy, with the step that each is at. */
  readonly steps = new Map<number, string>();
  readonly #context: MoverContext;
  readonly #booked = new Map<number, Move>();

  constructor(context: MoverContext) {
    this.#context = context;
  }

  get isMerging(): boolean {
    return [...this.steps.values()].includes("merge");
  }

  #pause(attempt: number): Promise<void> {
    const { runtime: { clock }, signal } = this.#context;
    return sleep(backoffMs(attempt, { baseMs: 4, maxMs: 500, jitter: 0 }), { clock, signal });
  }

  async #hold(ids: readonly number[], step: string, work: () => Promise<unknown>): Promise<void> {
    for (const id of ids) this.steps.set(id, step);
    // Whatever fails is planned again from what the heartbeats say.
    await work().catch(() => {});
    for (const id of ids) this.steps.delete(id);
  }

  move(move: Move): Promise<void> {
    return this.#hold([move.region.id], "move", () => this.#move(move));
  }

  /** Counts what is left of a move towards its stores, so that others plan with the outcome. */
  #book({ region, add, remove, leader }: Move, sign: 1 | -1): void {
    const { catalog: { stores }, planner } = this.#context;
    for (const [id, direction] of [[add, 1], [remove, -1]] as const) {
      if (id === undefined) continue;
      stores.get(id)!.moves += sign;
      const isThere = region.voters.includes(id) || region.learners.includes(id);
      if (isThere === direction > 0) continue;
      stores.get(id)!.comingWeight += sign * direction * planner.regionWeight(region);
    }
    if (leader === undefined) return;
    stores.get(leader)!.comingLeaders += sign;
    stores.get(region.report.leader)!.comingLeaders -= sign;
  }

  /** Takes note of a new report of a region. */
  recount(id: number): void {
    const booked = this.#booked.get(id);
    if (booked === undefined) return;
    const move = { ...booked, region: this.#context.region(id)! };
    this.#book(booked, -1);
    this.#book(move, 1);
    this.#booked.set(id, move);
  }

  async #move(move: Move): Promise<boolean> {
    const { signal } = this.#context;
    this.#book(move, 1);
    this.#booked.set(move.region.id, move);
    try {
      for (let failures = 0; failures < MAX_FAILURES && !signal.aborted;) {
        const region = this.#context.region(move.region.id);
        if (region === undefined) return false;
        const step = this.#nextStep(move, region);
        if (typeof step === "boolean") return step;
        this.steps.set(region.id, step[0]);
        const isSlow = await this.#context.order(region.report.leader, step[1])
          .then(() => false, (error) => error.code === "catching_up");
        const after = this.#context.region(region.id)?.report;
        const { members, leader } = region.report;
        if (after?.members.epoch !== members.epoch || after.leader !== leader) continue;
        // A snapshot takes as long as it takes, but not for ever.
        await this.#pause(Math.floor(failures += isSlow ? 1 / 16 : 1));
      }
      return false;
    } finally {
      this.#book(this.#booked.get(move.region.id)!, -1);
      this.#booked.delete(move.region.id);
    }
  }

  /** Returns the step with its description, or whether the move has succeeded. */
  #nextStep({ add, remove, leader }: Move, region: RegionView): [string, StoreRequest] | boolean {
    const { catalog, planner } = this.#context;
    const { id, voters, learners, report } = region;
    const change = (kind: MemberChange["kind"], store: number): [string, StoreRequest] => [
      `${kind} ${kind === "add" ? "a" : "the"} replica on store ${store}`,
      { kind: "change", region: id, change: { kind, store, epoch: report.members.epoch } },
    ];
    const transfer = (store: number): [string, StoreRequest] => [
      `move the leader to store ${store}`,
      { kind: "transfer", region: id, store },
    ];
    if (add !== undefined && !voters.includes(add)) {
      const { liveness, isFull, isLeaving } = catalog.stores.get(add)!;
      if (liveness !== "up" || isFull || isLeaving) return false;
      return change(learners.includes(add) ? "promote" : "add", add);
    }
    if (remove === report.leader) {
      const heir = planner.successor(region, planner.ruleFor(region));
      return heir !== undefined && transfer(heir.place.id);
    }
    if (remove !== undefined && [...voters, ...learners].includes(remove)) {
      return change("remove", remove);
    }
    return leader === undefined || leader === report.leader || transfer(leader);
  }

  split({ id, report }: RegionView, key: string): Promise<void> {
    const request = { kind: "split", region: id, key } as const;
    return this.#hold([id], "split", async () => {
      await this.#context.order(report.leader, request).catch(() => this.#pause(4));
    });
  }

  /** Brings the right region onto the stores of the left one, which then absorbs it. */
  merge(left: RegionView, right: RegionView): Promise<void> {
    return this.#hold([left.id, right.id], "merge", async () => {
      const leaving = right.voters.filter((store) => !left.voters.includes(store));
      for (const add of left.voters.filter((store) => !right.voters.includes(store))) {
        if (!await this.#move({ region: right, add, remove: leaving.pop() })) return;
      }
      const target = this.#context.region(left.id);
      const source = this.#context.region(right.id);
      if (!target || !source || target.report.end !== source.report.start) return;
      const storesOf = ({ voters, learners }: RegionView) => `${voters.toSorted()}/${learners}`;
      if (storesOf(source) !== storesOf(target) || source.learners.length > 0) return;
      const change = { kind: "beginMerge", source: source.id, target: target.id } as const;
      const id = await this.#context.propose(change) as number | undefined;
      if (id === undefined) return;
      const isReady = await this.#prepare(id, target, source).catch(() => false);
      await this.#finish(id, isReady ? "commit" : "abort");
    });
  }

  /** Ends a merge that was left by an earlier scheduler, or by a step that failed. */
  resume({ id, source, target }: MergeRecord): Promise<void> {
    return this.#hold([source, target], "merge", () => this.#finish(id, "abort"));
  }

  #change(region: RegionView, change: RegionChange): Promise<Report | null> {
    return this.#context.order(region.report.leader, { kind: "merge", region: region.id, change });
  }

  async #prepare(id: number, target: RegionView, source: RegionView): Promise<boolean> {
    for (
      const [region, role, partner] of [
        [target, "target", source.id],
        [source, "source", target.id],
      ] as const
    ) {
      const { version, members: { epoch } } = region.report;
      const merge = { id, role, partner };
      const report = await this.#change(region, { kind: "prepare", version, epoch, merge });
      if (report?.merge?.id !== id) return false;
    }
    // Each replica of the target will take the rows from the replica of the source beside it.
    const confirm = { kind: "confirmFrozen", region: source.id, merge: id } as const;
    await Promise.all(source.voters.map((store) => this.#context.order(store, confirm)));
    return true;
  }

  async #finish(id: number, outcome: "commit" | "abort"): Promise<void> {
    await this.#context.propose({ kind: "decideMerge", id, outcome });
    const merge = this.#context.merge(id);
    if (merge === undefined) return;
    const isCommitted = merge.outcome === "commit";
    const change = { kind: isCommitted ? "absorb" : "release", merge: id } as const;
    const regions = isCommitted ? [merge.target] : [merge.source, merge.target];
    await Promise.all(regions.map(async (regionId) => {
      for (let attempt = 0;; attempt++) {
        this.#context.signal.throwIfAborted();
        const region = this.#context.region(regionId);
        if (region && await this.#change(region, change).catch(() => null)) return;
        await this.#pause(attempt);
      }
    }));
    await this.#context.propose({ kind: "endMerge", id });
  }
}
