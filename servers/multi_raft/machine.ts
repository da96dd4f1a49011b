/** What a program gives to a {@linkcode MultiRaft}: a state machine for each group, and their owner. */
import type { Members } from "./members.ts";

/** An entry of a group's log. */
export interface Position {
  /** Its index. */
  readonly index: number;
  /** Its term. */
  readonly term: number;
}

/** Where the log of every new group begins. */
export const FIRST_POSITION: Position = { index: 1, term: 1 };

/**
 * A group's place in its log. A program stores it with the state, in one atomic write, and hands it to
 * `MultiRaft.start()` after a restart. It is plain data, which survives JSON.
 */
export interface GroupState {
  /** The group's id, a positive integer that is never used again. */
  readonly id: number;
  /** The members as of `applied`. */
  readonly members: Members;
  /** The last entry whose effect the state has. */
  readonly applied: Position;
}

/** The state of a machine at one moment, which stays as it is while the machine goes on. */
export interface MachineSnapshot {
  /** What the receiver needs before the first chunk. It travels as JSON. */
  readonly header?: unknown;
  /** Returns the next chunk, of up to some MiB, or `undefined` at the end. No chunk is empty. */
  next(): Uint8Array | undefined | Promise<Uint8Array | undefined>;
  /** Releases the snapshot. */
  close(): void;
}

/** The state of one group. If a method throws, the store fails. */
export interface GroupMachine {
  /** Whether the group goes on while `MultiRaft.isFull` is set. */
  readonly isEssential?: boolean;
  /** Whether changes of members have no effect at present. It must follow from the log alone. */
  readonly pinsMembers?: boolean;
  /** Applies a command. What it returns is the result of `propose()` on the store that proposed it. */
  apply(command: Uint8Array, position: Position): unknown;
  /**
   * Ends a run of entries, which may have changed the members or held no command. A promise holds
   * back later entries. Nothing has to be durable before `Application.sync()`.
   */
  applied(state: GroupState): void | Promise<void>;
  /** Captures the state as of the last call of `applied()`. */
  snapshot(): MachineSnapshot;
  /** Tells that the group has another leader or none, which is store 0. */
  leaderChanged?(store: number): void;
}

/** A snapshot that another store has begun to send. */
export interface IncomingSnapshot {
  /** The group as of the snapshot. */
  readonly state: GroupState;
  /** The `header` of the sender's {@linkcode MachineSnapshot}. */
  readonly header: unknown;
  /** Its chunks. The iteration throws if the sender is lost. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** The owner of a store's groups. */
export interface Application {
  /** Tells whether a snapshot can be taken now. If not, it is offered again later. Default: yes. */
  accepts?(snapshot: IncomingSnapshot): boolean;
  /**
   * Replaces the state of a group, or makes one that this store did not have, and resolves once it
   * is durable. The group has been stopped. After a failure or a crash the store must have the old
   * state, the new one or none; a group without state is fetched again. `begin` starts the group.
   */
  restore(snapshot: IncomingSnapshot, begin: (machine: GroupMachine) => void): Promise<void>;
  /** Deletes the state of a group that has been stopped, since this store is no longer a member. */
  removed(group: number): void;
  /** Resolves once all that was applied before the call is durable, so that the log can forget it. */
  sync(): Promise<void>;
  /** Tells that the store has stopped, since its disk or a machine failed. It can be opened again. */
  failed(error: unknown): void;
}
