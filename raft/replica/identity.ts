/**
 * Keeps a member's roster, and decides by it whose messages reach the protocol. What takes time calls
 * back, so that the simulator runs this code.
 */
import { createHash } from "node:crypto";
import { equals } from "@std/bytes";
import { addressesOf } from "../network/change_addresses.ts";
import { Disputes } from "./_disputes.ts";
import type { IdentityFile } from "../storage/identity_file.ts";
import { Membership } from "../protocol/membership.ts";
import { differ, Roster, UNKNOWN } from "./roster.ts";
import { decodeConfChange } from "../conf_change.ts";
import { RaftError } from "../errors.ts";
import type { Storage } from "../storage.ts";
import type { ConfState, Entry, MemberId, StateType } from "../types.ts";

export interface IdentityHost {
  id: MemberId;
  /** Missing for a member that keeps its log in memory. */
  file: Pick<IdentityFile, "read" | "write"> | undefined;
  /** A random number of up to 64 bits, other than 0. */
  randomId(): bigint;
  /** Whether the member has never voted, and never heard from a leader. */
  isFresh(): boolean;
  /** Whether it leads, follows a leader that is alive, or is the only voter. */
  hasQuorum(): boolean;
  /** The members in its log. */
  confState(): ConfState;
  /** The ticks since its start. */
  ticks(): number;
  /** For how many ticks after its last message a member counts as running. */
  recentTicks: number;
  /** Called after the roster has changed. */
  changed(): void;
  /** Takes each new reason for ignoring a member, and failures to save the roster. */
  logError(message: string): void;
  /** Takes, in place of `logError`, the reasons that mean that there are two clusters. */
  alert(message: string): void;
  /** This member has the wrong data, and must stop. */
  stop(error: RaftError): void;
}

const hex = (id: MemberId): string => id.toString(16);

/** It names a condition, since a cluster that was restored long ago would lose its writes since. */
const RESTORE_ADVICE = "If the cluster is being restored now, stop all its members, and restore " +
  "the same backup with the same list of members into an empty data directory for each";

/** The voters, old and new, and the learners. */
export function membersOf({ voters, votersOutgoing, learners }: ConfState): MemberId[] {
  return [...voters, ...votersOutgoing, ...learners];
}

/** The origin of a cluster. Addresses are left out: each member may know the others by different ones. */
export function originOf(founders: Iterable<MemberId>, source = "new"): bigint {
  const text = `${source} ${Array.from(founders, hex).sort()}`;
  return createHash("sha256").update(text).digest().readBigUInt64BE() | 1n;
}

/** Derives the origin from a log, where every member that can tell would come to the same. */
function originOfLog(storage: Storage, host: IdentityHost): bigint {
  const first = storage.firstIndex();
  const end = storage.lastIndex() + 1;
  const entries = first < end ? storage.entries(first, end, Infinity)! : [];
  if (first > 1) {
    // The beginning is gone. Only a member that is alone can choose an origin without asking.
    const isAlone = membersOf(storage.initialState().confState).length === 1 &&
      entries.every(({ type }) => type === "EntryNormal");
    return isAlone ? host.randomId() : UNKNOWN;
  }
  const founders: MemberId[] = [];
  for (const entry of entries) {
    if (entry.type !== "EntryConfChange") break;
    founders.push(decodeConfChange(entry).changes[0]!.nodeId);
  }
  return founders.length === 0 ? UNKNOWN : originOf(founders);
}

export class Identity {
  /** The encoded roster, for every message that leaves. */
  stamp: Uint8Array;
  readonly roster: Roster;
  readonly #host: IdentityHost;
  #directory: bigint;
  /** Each member's last roster, so that the usual message costs one comparison. */
  readonly #accepted = new Map<MemberId, Uint8Array>();
  /** The members whose last roster was that of 0.7.0 or earlier. */
  readonly olderMembers: Set<MemberId> = new Set();
  readonly #disputes = new Disputes();
  #savedStamp: Uint8Array | undefined;
  #isWriting = false;
  #onIdle: (() => void) | undefined;
  #maySave = false;
  /** Whether it has a log, but had no identity. */
  readonly #wasMissing: boolean;
  #saveFailure: string | undefined;

  /** Reads the file, unless the log has just been created: then the file is left over from a log that is gone. */
  constructor(host: IdentityHost, storage: Storage, isLogNew: boolean) {
    const stored = isLogNew ? undefined : host.file?.read();
    this.#host = host;
    this.#wasMissing = !isLogNew && stored === undefined;
    this.#directory = stored?.directory ?? UNKNOWN;
    this.roster = stored?.roster ?? new Roster();
    this.#savedStamp = this.stamp = this.roster.encode();
    this.roster.origin ||= originOfLog(storage, host);
  }

  /** Gives a new directory its id. Nothing may be sent before this calls back. */
  start(done: () => void): void {
    const begin = () => {
      this.#maySave = true;
      this.#update();
      this.save();
      done();
    };
    if (this.#directory !== UNKNOWN) return begin();
    const seat = this.roster.seat(this.#host.id);
    this.#directory = this.#host.randomId();
    if (!seat.isRemoved) seat.directory ||= this.#directory;
    const stamp = this.roster.encode();
    this.#write((isSaved) => {
      // An id that the others know and the disk does not would lock this member out at its next start.
      if (isSaved) this.#savedStamp = this.stamp = stamp;
      else seat.directory = this.#directory = UNKNOWN;
      begin();
    });
  }

  /** Whether the cluster has removed this member. */
  get isRemoved(): boolean {
    return this.roster.seats.get(this.#host.id)?.isRemoved ?? false;
  }

  /**
   * Whether this member's id was removed and added again, and its log has yet to reach that removal.
   * The voter that it finds there is its predecessor, in whose name it must not campaign.
   */
  replaysPredecessor(core: { committed: number; state: StateType }): boolean {
    const seat = this.roster.seats.get(this.#host.id);
    return seat !== undefined && core.committed < seat.generation && !seat.isRemoved &&
      core.state === "StateFollower";
  }

  /** Whether any member is ignored. */
  get hasDispute(): boolean {
    return !this.#disputes.isEmpty;
  }

  /** Checks the roster that came with a frame. Without one, the sender's last verdict holds. */
  admits(from: MemberId, stamp: Uint8Array | undefined): boolean {
    if (stamp === undefined) return !this.#disputes.has(from);
    const accepted = this.#accepted.get(from);
    if (accepted !== undefined && equals(accepted, stamp)) return true;
    const theirs = Roster.decode(stamp);
    const reason = this.#objectionTo(theirs);
    if (reason !== undefined) {
      this.#refuse(from, theirs, reason);
      return false;
    }
    this.#disputes.end(from);
    if (theirs.isOlder) this.olderMembers.add(from);
    else this.olderMembers.delete(from);
    this.roster.merge(theirs);
    // An id that was removed and added again belongs to the first new directory that takes it.
    const seat = this.roster.seat(this.#host.id);
    if (!seat.isRemoved && this.#host.isFresh()) seat.directory ||= this.#directory;
    this.#update();
    // Until it is added again it must not vote: a member whose log is behind still counts the removed one.
    if (seat.isRemoved && this.#host.isFresh()) return false;
    this.#accepted.set(from, new Uint8Array(stamp));
    return true;
  }

  #objectionTo(theirs: Roster): string | undefined {
    if (differ(this.roster.origin, theirs.origin)) {
      if (this.roster.isRestored && theirs.isRestored) {
        return "the two were restored from different backups, or with different lists of members";
      }
      if (this.roster.isRestored) {
        return `only member ${hex(this.#host.id)} was restored from a backup`;
      }
      if (theirs.isRestored) return "only the other side was restored from a backup";
      return "the two were founded by different members, or restored from different backups";
    }
    const disputed = this.#isTaken(theirs) ? [this.#host.id] : this.roster.disputed(theirs);
    if (disputed.length === 0) return undefined;
    return `the two know member ${disputed.map(hex).join(", ")} by different data directories`;
  }

  /** Whether a roster that is not out of date has this member's id with another directory. */
  #isTaken({ seats }: Roster): boolean {
    const { id } = this.#host;
    const seat = seats.get(id);
    return seat !== undefined && seat.generation >= this.roster.seat(id).generation &&
      differ(seat.directory, this.#directory);
  }

  /** Both ends see the same dispute. The one that stops has nothing to lose, or is outvoted. */
  #refuse(from: MemberId, theirs: Roster, reason: string): void {
    const host = this.#host;
    this.#accepted.delete(from);
    const isForgetful = !differ(this.roster.origin, theirs.origin) && host.isFresh() &&
      this.#isTaken(theirs);
    if (isForgetful) {
      const message = `Member ${hex(host.id)} has already been bootstrapped: member ${hex(from)} ` +
        "knows it with data that it no longer has. Start it on its data directory, or remove it " +
        "from the cluster and add a new member";
      return host.stop(new RaftError("wrong_member", message));
    }

    const isOfRestore = differ(this.roster.origin, theirs.origin) &&
      (this.roster.isRestored || theirs.isRestored);
    if (isOfRestore && this.#wouldFoundWith(from)) {
      const message = `Member ${hex(host.id)} cannot found an empty cluster with member ` +
        `${hex(from)}, whose cluster was restored from a backup. ${RESTORE_ADVICE}. To join a ` +
        "cluster that runs, add this member to it, and start it on an empty data directory as a " +
        "member that joins";
      return host.stop(new RaftError("wrong_cluster", message));
    }
    if (this.#disputes.record(from, theirs, reason, host.ticks())) {
      const message = `ignoring member ${hex(from)}, whose history is not this member's: ${reason}`;
      if (isOfRestore) host.alert(`${message}. ${RESTORE_ADVICE}`);
      else if (differ(this.roster.origin, theirs.origin)) host.alert(message);
      else host.logError(message);
    }
    if (host.hasQuorum()) return;

    const opponents = this.#disputes.partyOf(from, host.ticks() - host.recentTicks);
    if (!Membership.from(host.confState()).isMajority(new Set(opponents))) return;

    const remedy = this.#wasMissing
      ? "Its file member/identity was missing; remove it from the cluster and add it again"
      : isOfRestore && this.roster.isRestored
      ? RESTORE_ADVICE
      : "Check its data directory and its list of members";
    const message = `Member ${hex(host.id)} belongs to another cluster than members ` +
      `${opponents.map(hex).join(", ")}: ${reason}. ${remedy}`;
    host.stop(new RaftError("wrong_cluster", message));
  }

  /** Whether this member has not begun, and counts the other among the founders. */
  #wouldFoundWith(other: MemberId): boolean {
    const host = this.#host;
    return host.isFresh() && membersOf(host.confState()).includes(other);
  }

  /**
   * Stops a member that has not begun, if a member that it was told to work with has a quorum in
   * another cluster. It would otherwise help to found a second cluster beside the one with the data.
   */
  yieldTo(from: MemberId): void {
    const host = this.#host;
    if (!this.#disputes.has(from) || !host.isFresh() || host.hasQuorum()) return;

    const message =
      `Member ${hex(host.id)} cannot found a cluster with member ${hex(from)}, which ` +
      "already runs in another. To join that cluster, add this member to it, and start it on an " +
      "empty data directory as a member that joins";
    host.stop(new RaftError("wrong_cluster", message));
  }

  /**
   * Stops a member whose list was made longer in place of a change of membership, once `from` has a
   * quorum in a cluster that the new members have founded by that list. The list alone proves nothing:
   * it may name members that are about to join, or that were added while this one was down.
   */
  refuseSplit(from: MemberId, listed: Iterable<MemberId>): void {
    const host = this.#host;
    const theirs = this.#disputes.rosterOf(from);
    if (theirs === undefined || theirs.origin !== originOf(listed)) return;
    if (this.roster.isRestored || membersOf(host.confState()).includes(from)) return;

    // A member that was recovered or removed has left that cluster on purpose.
    const seat = theirs.seats.get(host.id);
    if (seat !== undefined && (seat.directory !== UNKNOWN || seat.generation > 0)) return;

    const message = `Member ${hex(host.id)} lists member ${hex(from)}, which was never added to ` +
      "its cluster and has founded a second one. Stop the new members, and save what was written " +
      "to them. Then start this member again, start them on empty data directories as members " +
      "that join, and add them with changeMembership()";
    host.stop(new RaftError("wrong_cluster", message));
  }

  /** Records a change of membership that has been applied. */
  applyChange(entry: Entry, before: ConfState, after: ConfState): void {
    const present = membersOf(after);
    for (const id of membersOf(before)) {
      if (present.includes(id)) continue;
      this.roster.remove(id, entry.index);
      this.#disputes.end(id);
      this.olderMembers.delete(id);
    }
    for (const { type, nodeId } of decodeConfChange(entry).changes) {
      if (type !== "ConfChangeRemoveNode" && present.includes(nodeId)) {
        this.roster.add(nodeId, entry.index);
      }
    }
    for (const [id, address] of addressesOf(entry)) this.roster.move(id, address, entry.index);
    this.#update();
  }

  /** Called when this member has become the leader. */
  lead(term: number): void {
    this.roster.fixEpoch(term);
    this.#update();
  }

  #update(): void {
    const stamp = this.roster.encode();
    if (equals(stamp, this.stamp)) return;
    this.stamp = stamp;
    this.#accepted.clear();
    this.save();
    this.#host.changed();
  }

  /** Writes the roster in the background if it has changed. After a failure, the next call tries again. */
  save(): void {
    if (!this.#maySave || this.#isWriting || this.#savedStamp === this.stamp) return;
    const { stamp } = this;
    this.#write((isSaved) => {
      if (!isSaved) return;
      this.#savedStamp = stamp;
      this.save();
    });
  }

  #write(done: (isSaved: boolean) => void): void {
    const { file } = this.#host;
    if (file === undefined) return done(true);
    this.#isWriting = true;
    file.write({ directory: this.#directory, roster: this.roster }, (error) => {
      this.#isWriting = false;
      if (error !== undefined && error.message !== this.#saveFailure) {
        this.#host.logError(`cannot save the identity: ${error.message}`);
      }
      this.#saveFailure = error?.message;
      done(error === undefined);
      if (!this.#isWriting) this.#onIdle?.();
    });
  }

  /** Waits for the writes under way, and starts no more. */
  async close(): Promise<void> {
    if (this.#isWriting) await new Promise<void>((resolve) => this.#onIdle = resolve);
    this.#maySave = false;
  }
}
