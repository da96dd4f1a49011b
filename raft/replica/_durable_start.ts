/**
 * Brings a durable state machine and its log together at a start.
 *
 * The machine skips entries up to its own index. That is right only if those are the entries that it
 * has applied, which a recovery or a repair cannot promise. The log then gets a snapshot at that
 * index, so that new writes come after it, and new members get the state instead of the old entries.
 */
import { decodeConfChange } from "../conf_change.ts";
import { Membership } from "../protocol/membership.ts";
import type { DurableStateMachine, SnapshotPosition } from "../state_machine.ts";
import { lostStateError } from "../storage/damage.ts";
import { clearRewritten, isRewritten, MACHINE, whenSynced } from "../storage/data_folder.ts";
import type { LogStore, LogStoreOptions } from "../storage/log_store.ts";
import type { Storage } from "../storage.ts";
import { type ConfState, type Entry, type MemberId, NO_BYTES, NO_MEMBER } from "../types.ts";
import { membersOf } from "./identity.ts";
import { checkSnapshot, openMachine } from "./machine_checks.ts";

export interface Opening {
  id: MemberId;
  machine: DurableStateMachine;
  store: LogStore;
  /** Missing for a log in memory. */
  place: LogStoreOptions | undefined;
}

/** A state that is ahead of its log, as after a crash at the end of an import. */
export interface Lead {
  /** The machine's last entry. */
  index: number;
  /** The member's term at the start, which no entry in that state can exceed. */
  term: number;
}

function wasRewritten({ place }: Opening): boolean {
  return place !== undefined && isRewritten(place.disk, place.directory);
}

/** Opens the machine, and returns its index. */
export async function openWithLog(opening: Opening, founderCount: number): Promise<number> {
  const { machine, store, place } = opening;
  // A repair that could save nothing leaves no log, and its member founds the group again.
  const isNew = store.isNew && !(founderCount === 1 && wasRewritten(opening));
  const directory = place && `${place.directory}/${MACHINE}`;
  const index = await openMachine(machine, { snapshot: store.restored, isNew, directory });
  if (!isNew || index === 0) return index;

  const log = place ? `the log in ${place.directory} is new` : "the member has no dataDir";
  throw lostStateError(`The state machine has applied entry ${index}, but ${log}`);
}

function entriesOf(storage: Storage): Entry[] {
  return storage.entries(storage.firstIndex(), storage.lastIndex() + 1, Infinity)!;
}

function confStateAt(storage: Storage, index: number): ConfState {
  let membership = Membership.from(storage.initialState().confState);
  for (const entry of entriesOf(storage)) {
    if (entry.type === "EntryNormal" || entry.index > index) continue;
    membership = membership.after(decodeConfChange(entry));
  }
  return membership.toConfState();
}

/** Lets the log go on beyond the machine, if only this member counts. Returns a lead that a leader has to close. */
export async function alignLog(opening: Opening, index: number): Promise<Lead | undefined> {
  const { id, place, store: { storage } } = opening;
  if (wasRewritten(opening)) {
    if (index > storage.snapshot()!.index) await adoptState(opening, index);
    await clearRewritten(place!.disk, place!.directory);
    return undefined;
  }
  if (index <= storage.lastIndex()) return undefined;

  // A member that is joining may have only the beginning of its log, which does not list it.
  const members = membersOf(confStateAt(storage, Infinity));
  const { term = 0, commit = 0 } = storage.initialState().hardState ?? {};
  const isAlone = members.length === 1 && members[0] === id &&
    entriesOf(storage).every((entry) => entry.type === "EntryNormal" || entry.index <= commit);
  if (!isAlone) return { index, term };

  await adoptState(opening, index);
  return undefined;
}

/** Replaces the entries that the machine skips by a snapshot of its state. */
async function adoptState({ machine, store }: Opening, index: number): Promise<void> {
  const { storage } = store;
  const lastIndex = storage.lastIndex();
  const term = Math.max(storage.initialState().hardState?.term ?? 0, storage.term(lastIndex)!);

  // The entries of the last term, if any, are those in which a recovery removes the other members.
  const isBeyond = index > lastIndex || storage.term(index) === term;
  const position: SnapshotPosition = isBeyond
    ? { index: Math.max(index, lastIndex) + 1, term, confState: confStateAt(storage, Infinity) }
    : { index, term: storage.term(index)!, confState: confStateAt(storage, index) };
  if (isBeyond) repeatChanges(machine, storage, position);

  const snapshot = { ...position, data: checkSnapshot(await machine.snapshot()) };
  await whenSynced((done) => store.saveSnapshot(snapshot, done));
  if (isBeyond) store.replaceLog(snapshot, { term, vote: NO_MEMBER, commit: position.index });
  else store.markSnapshot(snapshot);
  store.write();
  await whenSynced((done) => store.sync(done));

  storage.compact(position.index);
  store.restored = snapshot;
}

/** Tells the machine of a recovery's changes of membership, at an index that it does not skip. */
function repeatChanges(machine: DurableStateMachine, storage: Storage, at: SnapshotPosition): void {
  const changes = entriesOf(storage)
    .filter(({ type, term }) => type === "EntryConfChangeV2" && term === at.term)
    .flatMap((entry) => decodeConfChange(entry).changes);
  if (changes.length === 0) return;

  const transition = "ConfChangeTransitionAuto";
  machine.changeMembership?.({ transition, changes, context: NO_BYTES }, at);
}

/** Throws for an entry that the machine would skip, though it was written after the machine's state. */
export function assertSameHistory(lead: Lead, entries: readonly Entry[]): void {
  if (entries[0]!.index > lead.index) return;

  const foreign = entries.find(({ index, term }) => index <= lead.index && term > lead.term);
  if (foreign === undefined) return;
  throw lostStateError(
    `The state machine has applied entry ${lead.index} of another log, and would skip entry ` +
      `${foreign.index} of this one`,
  );
}
