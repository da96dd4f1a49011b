/**
 * A member's record of its cluster: how the cluster began, and which data directory each member runs on. Raft
 * assumes that logs with the same terms have the same entries and that no member forgets; the roster tells when
 * that is false. It travels with every message, and members merge what they receive.
 *
 * The encoding is protobuf:
 *
 *     Roster { origin = 1, repeated Seat seats = 2, is_restored = 3, epoch = 4, epoch_term = 5 }
 *     Seat   { id = 1, directory = 2, generation = 3, is_removed = 4, address = 5, address_index = 6 }
 *
 * Releases up to 0.7.0 skip fields 4 and 5. Later ones always write field 4, and are known by it.
 */
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { ProtoReader } from "../storage/protobuf.ts";
import type { MemberId } from "../types.ts";

/** An origin or a directory id that has not been learnt yet. */
export const UNKNOWN = 0n;
/** Removed members that are remembered, so that they can be told. */
const MAX_REMOVED = 8;

/** The record of one member id. */
export interface Seat {
  /** The random id of its data directory. */
  directory: bigint;
  /** The index of the entry that last removed it. After that, the id may come back with another directory. */
  generation: number;
  isRemoved: boolean;
  /** The address that a change of membership gave it, or an empty string. */
  address: string;
  /** The index of that change. */
  addressIndex: number;
}

function emptySeat(): Seat {
  return { directory: UNKNOWN, generation: 0, isRemoved: false, address: "", addressIndex: 0 };
}

function readSeat(bytes: Uint8Array): [MemberId, Seat] {
  const reader = new ProtoReader(bytes);
  const seat = emptySeat();
  let id = 0n;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) id = reader.uint64();
    else if (field === 2) seat.directory = reader.uint64();
    else if (field === 3) seat.generation = reader.uint();
    else if (field === 4) seat.isRemoved = reader.uint() !== 0;
    else if (field === 5) seat.address = new TextDecoder().decode(reader.bytes());
    else if (field === 6) seat.addressIndex = reader.uint();
    else reader.skip();
  }
  return [id, seat];
}

/** Whether two origins or directory ids are both known, and not the same. */
export function differ(a: bigint, b: bigint): boolean {
  return a !== UNKNOWN && b !== UNKNOWN && a !== b;
}

export class Roster {
  /** A digest of the founding members, or of the backup that the cluster was restored from. */
  origin = UNKNOWN;
  /** Whether `restoreBackup()` began the cluster. */
  isRestored = false;
  /** Whether it was decoded from the bytes of 0.7.0 or earlier. */
  isOlder = false;
  /** The epoch that a leader has fixed, and that leader's term. */
  #fixed = { epoch: UNKNOWN, term: 0 };
  readonly seats: Map<MemberId, Seat> = new Map();

  /** Throws a `RaftError` (`corrupted`) for bytes that are not a roster. */
  static decode(bytes: Uint8Array): Roster {
    const roster = new Roster();
    roster.isOlder = true;
    const reader = new ProtoReader(bytes);
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 1) roster.origin = reader.uint64();
      else if (field === 2) roster.seats.set(...readSeat(reader.bytes()));
      else if (field === 3) roster.isRestored = reader.uint() !== 0;
      else if (field === 4) {
        roster.#fixed.epoch = reader.uint64();
        roster.isOlder = false;
      } else if (field === 5) roster.#fixed.term = reader.uint();
      else reader.skip();
    }
    return roster;
  }

  /** Equal rosters have equal bytes. Members that were removed long ago are left out. */
  encode(): Uint8Array {
    const seats = [...this.seats].sort(([a], [b]) => a < b ? -1 : 1);
    const forgotten = seats.filter(([, seat]) => seat.isRemoved)
      .sort(([, a], [, b]) => b.generation - a.generation).slice(MAX_REMOVED);
    const out = new ProtobufWriter();
    out.uint64Field(1, this.origin);
    for (const [id, seat] of seats.filter((one) => !forgotten.includes(one))) {
      out.messageField(2, () => {
        out.uint64Field(1, id);
        out.uint64Field(2, seat.directory);
        if (seat.generation > 0) out.uintField(3, seat.generation);
        if (seat.isRemoved) out.uintField(4, 1);
        if (seat.addressIndex === 0) return;
        out.bytesField(5, new TextEncoder().encode(seat.address));
        out.uintField(6, seat.addressIndex);
      });
    }
    if (this.isRestored) out.uintField(3, 1);
    out.uint64Field(4, this.#fixed.epoch);
    if (this.#fixed.term > 0) out.uintField(5, this.#fixed.term);
    return out.copy();
  }

  /**
   * The directory of the lowest member that the first leader knew, or until then that this member
   * knows. Two histories never share one, whereas two restores of one backup share their origin.
   */
  get epoch(): bigint {
    if (this.#fixed.epoch !== UNKNOWN) return this.#fixed.epoch;
    const known = [...this.seats].filter(([, { directory }]) => directory !== UNKNOWN);
    const [lowest] = known.sort(([a], [b]) => a < b ? -1 : 1);
    return lowest?.[1].directory ?? UNKNOWN;
  }

  /** Keeps the epoch as it is from now on. It reaches a majority with the leader's first entry. */
  fixEpoch(term: number): void {
    if (this.#fixed.epoch === UNKNOWN && this.epoch !== UNKNOWN) {
      this.#fixed = { epoch: this.epoch, term };
    }
  }

  /** The seat of a member, which is added if it is missing. */
  seat(id: MemberId): Seat {
    if (!this.seats.has(id)) this.seats.set(id, emptySeat());
    return this.seats.get(id)!;
  }

  /** The members that the two rosters know by different directories. */
  disputed(other: Roster): MemberId[] {
    return [...other.seats].filter(([id, theirs]) => {
      const ours = this.seats.get(id);
      return ours?.generation === theirs.generation && differ(ours.directory, theirs.directory);
    }).map(([id]) => id);
  }

  /** Takes over what another roster of the same cluster adds. */
  merge(other: Roster): void {
    this.origin ||= other.origin;
    this.isRestored ||= other.isRestored;
    // A leader whose epoch its successor did not know has committed nothing.
    if (other.#fixed.term > this.#fixed.term) this.#fixed = other.#fixed;
    for (const [id, { directory, generation, isRemoved, address, addressIndex }] of other.seats) {
      const seat = this.seat(id);
      if (generation > seat.generation) Object.assign(seat, { directory, generation, isRemoved });
      else if (generation === seat.generation) {
        seat.directory ||= directory;
        seat.isRemoved &&= isRemoved;
      }
      this.move(id, address, addressIndex);
    }
  }

  /** Records the entry that removed a member. Like the next two, it ignores an entry that is replayed. */
  remove(id: MemberId, index: number): void {
    const seat = this.seat(id);
    if (index <= seat.generation) return;
    Object.assign(seat, { directory: UNKNOWN, generation: index, isRemoved: true });
  }

  /** Records the entry that added a member. */
  add(id: MemberId, index: number): void {
    const seat = this.seats.get(id);
    if (seat !== undefined && index > seat.generation) seat.isRemoved = false;
  }

  /** Records the entry that gave a member an address. */
  move(id: MemberId, address: string, addressIndex: number): void {
    const seat = this.seat(id);
    if (addressIndex > seat.addressIndex) Object.assign(seat, { address, addressIndex });
  }
}
