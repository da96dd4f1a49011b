/** Serves reads and writes on the replicas of one store. */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { CallError, type Peers, Reader, type Runtime, storeOf } from "../../multi_raft/internal.ts";
import {
  busy,
  MAX_REQUEST_BYTES,
  notLeader,
  POLL_MS,
  READ,
  readRequest,
  setStamp,
  stampOf,
  WRITE_HEAD_BYTES,
} from "./_protocol.ts";
import type { Region } from "./_region.ts";
import type { Replicas } from "./_replicas.ts";
import type { Timestamp } from "./contract.ts";

const NO_BYTES = new Uint8Array(0);
const BARRIER_MS = 2_000;

/** The writes of a region that want a stamp. */
interface Stamping {
  waiting: { command: Uint8Array; resolve(result: Promise<unknown>): void }[];
  isBusy: boolean;
  /** Settles with the last write whose stamp has been asked for, and tells if its outcome is known. */
  settled: Promise<boolean> | undefined;
}

export interface RegionServiceOptions {
  readonly replicas: Replicas;
  readonly peers: Peers;
  readonly runtime: Runtime;
  /** Returns the first of `count` new timestamps. */
  timestamps(count: number): Promise<Timestamp>;
  /** Counts a request towards the load of a region. */
  used(region: Region): void;
}

export class RegionService {
  /** The stores whose disks are full, as far as the scheduler knows. */
  fullStores: readonly number[] = [];
  readonly #options: RegionServiceOptions;
  readonly #stamping = new WeakMap<Region, Stamping>();
  readonly #refreshing = new WeakMap<Region, Promise<void>>();

  constructor(options: RegionServiceOptions) {
    this.#options = options;
  }

  #find(id: number, version: number): Region {
    const region = this.#options.replicas.region(id);
    if (region === undefined) throw notLeader(0);
    const refusal = region.refusal(version);
    if (refusal !== undefined) throw refusal;
    return region;
  }

  async write(command: Uint8Array): Promise<Uint8Array> {
    const reader = new Reader(command);
    reader.at = WRITE_HEAD_BYTES;
    const region = this.#find(reader.varint(), reader.varint());
    if (
      command[0] !== 0 || stampOf(command) > 1 || command.length - reader.at > MAX_REQUEST_BYTES
    ) {
      throw new CallError("invalid_argument", "The write is malformed or too large");
    }
    const { group } = region;
    if (!group.isLeader) throw notLeader(group.leader);
    if (this.fullStores.length > 0) this.#checkRoom(group.members.voters);
    this.#options.used(region);
    const result = await (command[1] === 1 ? this.#stamp(region, command) : group.propose(command));
    if (result instanceof CallError) throw result;
    return result as Uint8Array;
  }

  #checkRoom(voters: readonly number[]): void {
    const full = voters.map(storeOf).filter((store) => this.fullStores.includes(store));
    if (full.length < voters.length / 2) return;
    throw new CallError("disk", `The disks of stores ${full.join(", ")} are full`);
  }

  #stamp(region: Region, command: Uint8Array): Promise<unknown> {
    let stamping = this.#stamping.get(region);
    if (stamping === undefined) {
      this.#stamping.set(region, stamping = { waiting: [], isBusy: false, settled: undefined });
    }
    const result = new Promise((resolve) => stamping.waiting.push({ command, resolve }));
    if (!stamping.isBusy) this.#stampAll(region, stamping);
    return result;
  }

  /**
   * Stamps and proposes the writes in batches. A read that arrives after a batch has asked for its
   * stamps waits for it; one that arrived before has an earlier timestamp, and may miss it.
   */
  async #stampAll({ group }: Region, stamping: Stamping): Promise<void> {
    stamping.isBusy = true;
    // The other writes of the same packet.
    await undefined;
    while (stamping.waiting.length > 0) {
      const batch = stamping.waiting;
      stamping.waiting = [];
      const { term, isLeader } = group;
      const { promise, resolve: settle } = Promise.withResolvers<boolean>();
      const earlier = stamping.settled;
      const settled = stamping.settled = promise;
      let stamp = await this.#options.timestamps(batch.length).catch(() => 0);
      // A leader in between may have served reads with later timestamps.
      const refusal = !isLeader || group.term !== term
        ? notLeader(group.leader)
        : stamp === 0 && busy("The scheduler cannot be reached");
      const results = batch.map(({ command, resolve }) => {
        if (!refusal) setStamp(command, stamp++);
        const result = refusal ? Promise.reject(refusal) : group.propose(command);
        resolve(result);
        return result;
      });
      results.at(-1)!.then(() => true, async () => {
        await Promise.allSettled([earlier, ...results]);
        return group.isLeader && group.term === term;
      }).then((isKnown) => {
        if (stamping.settled === settled) stamping.settled = undefined;
        settle(isKnown);
      });
    }
    stamping.isBusy = false;
  }

  /** Resolves once the leader's replica has all that a read which arrives now must see. */
  async #barrier(region: Region): Promise<void> {
    const { group } = region;
    if (!group.isLeader) throw notLeader(group.leader);
    const settled = this.#stamping.get(region)?.settled;
    await group.read();
    if (settled !== undefined && !await settled) throw notLeader(group.leader);
  }

  /** Raises `completeAt` to the present. */
  async #refresh(region: Region): Promise<void> {
    const { group, descriptor } = region;
    const now = await this.#options.timestamps(1);
    if (group.leader === 0) throw notLeader(0);
    const answer = await this.#options.peers.callee(group.leader)
      .call(READ, readRequest(descriptor, 0, 0, NO_BYTES), BARRIER_MS);
    await group.reach(new Reader(answer).varint());
    if (region.descriptor.version !== descriptor.version) return;
    region.completeAt = Math.max(region.completeAt, now);
  }

  async #completeAt(region: Region, timestamp: Timestamp): Promise<void> {
    // One that is under way may have begun too early.
    for (let attempt = 0; attempt < 2 && region.completeAt < timestamp; attempt++) {
      let refreshing = this.#refreshing.get(region);
      if (refreshing === undefined) {
        refreshing = this.#refresh(region).finally(() => this.#refreshing.delete(region));
        this.#refreshing.set(region, refreshing);
      }
      await refreshing;
    }
  }

  #nextChange({ watchers }: Region): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        timer.cancel();
        watchers.delete(end);
        resolve();
      };
      const timer = this.#options.runtime.clock.after(POLL_MS, end).unref();
      watchers.add(end);
    });
  }

  /** An empty request only asks for the index that a read would see. */
  async read(bytes: Uint8Array): Promise<Uint8Array> {
    const reader = new Reader(bytes);
    const [id, version] = [reader.varint(), reader.varint()];
    const [asOf, after, request] = [reader.varint(), reader.varint(), reader.rest()];
    const region = this.#find(id, version);
    const { group } = region;
    if (after >= group.appliedIndex && group.isLeader) await this.#nextChange(region);
    if (asOf === 0) await this.#barrier(region);
    else if (region.completeAt < asOf) await this.#completeAt(region, asOf);
    if (this.#find(id, version) !== region || group.isStopped) throw notLeader(0);
    if (region.completeAt < asOf) {
      throw new CallError("invalid_argument", "Cannot read at a time that has not come yet");
    }
    const response = request.length === 0 ? request : this.#run(region, request);
    const out = new ByteWriter(response.length + 8);
    out.varint(group.appliedIndex);
    out.append(response);
    return out.view();
  }

  #run(region: Region, request: Uint8Array): Uint8Array {
    const { replicas } = this.#options;
    let response;
    try {
      replicas.rows.check();
      response = region.rows.run(() => replicas.commands.read(region.rows, request));
    } catch (error) {
      replicas.fail(error);
      throw notLeader(0);
    }
    if (response instanceof CallError) throw response;
    this.#options.used(region);
    return response;
  }
}
