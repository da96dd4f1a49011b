import { createHash } from "node:crypto";
import type { Clock, Timer } from "../../_internal/time.ts";
import { LogReplica, type LogStore, type Proposer } from "../broker/log/mod.ts";
import type {
  Group,
  GroupMachine,
  GroupState,
  MachineSnapshot,
  Position,
} from "../multi_raft/internal.ts";
import type { StoredGroup } from "./_member_file.ts";

/**
 * A snapshot's receiver asks its sender for only what its own logs lack. The chunks have no data:
 * each confirms that the snapshot is still open, and so that the logs have not been compacted.
 */
export interface SnapshotHeader extends Omit<StoredGroup, "raft"> {
  readonly sender: number;
  readonly ends: readonly (readonly [log: string, endOffset: number])[];
}

export interface GroupOwner {
  readonly self: number;
  readonly store: LogStore;
  /** Gives records their timestamps. */
  readonly clock: Clock;
  /** Keeps the time of elections and retries. */
  readonly timers: Clock;
  admit: Proposer["admit"];
  /** The bytes that were proposed and have no outcome yet. */
  proposedBytes: number;
  changed(name: string): void;
}

const RETRY_MS = 50;

/** Every member derives the same id from a name. Among 10,000 groups, two clash once in 10^8 clusters. */
export function groupIdOf(name: string): number {
  return Number(createHash("sha256").update(name).digest().readBigUInt64BE() >> 12n) + 1;
}

/** The state machine of one group of logs. */
export class LogGroup implements GroupMachine {
  readonly replica: LogReplica;
  /** Unset while the group waits for a snapshot. */
  group: Group | undefined;
  stored: StoredGroup;
  readonly #owner: GroupOwner;
  /** Counts the changes of the leader. */
  #changes = 0;
  #retry: Timer | undefined;

  constructor(owner: GroupOwner, stored: StoredGroup) {
    this.#owner = owner;
    this.stored = stored;
    this.replica = new LogReplica(owner.store, owner.clock, stored.replica);
  }

  apply(command: Uint8Array, { index }: Position): unknown {
    return this.replica.apply(command, index);
  }

  applied(raft: GroupState): void {
    this.stored = { name: this.stored.name, raft, replica: this.replica.state };
  }

  snapshot(): MachineSnapshot {
    const { store, self: sender } = this.#owner;
    const { name, replica } = this.stored;
    const ends = store.namesIn(name).map((log) => [log, store.log(log).endOffset] as const);
    const header: SnapshotHeader = { name, replica, sender, ends };

    const releases = ends.map(([log]) => store.log(log).hold());
    const close = () => releases.forEach((release) => release());
    return { header, next: () => new Uint8Array(1), close };
  }

  leaderChanged(): void {
    const changes = ++this.#changes;
    this.#retry?.cancel();
    this.replica.resign();
    if (this.group?.isLeader) void this.#lead(this.group, changes);
    else this.#owner.changed(this.stored.name);
  }

  async #lead(group: Group, changes: number): Promise<void> {
    const owner = this.#owner;
    const { name } = this.stored;
    // A command can be lost while the leader stays, as when too many wait.
    const again = () => {
      if (changes !== this.#changes) return;
      this.#retry = owner.timers.after(RETRY_MS, () => this.leaderChanged());
    };
    const propose = (command: Uint8Array) => {
      owner.proposedBytes += command.length;
      return group.propose(command).finally(() => owner.proposedBytes -= command.length);
    };
    const ended = await this.replica.lead({ propose, admit: owner.admit }, name);
    if (ended === undefined) return again();
    ended.addEventListener("abort", again);
    owner.changed(name);
  }

  /** Ends the leadership of a group that has been stopped. */
  stop(): void {
    this.group = undefined;
    this.leaderChanged();
  }
}
