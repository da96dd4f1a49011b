/** Changes of membership: how they are given, their entry in the log, and when they are over. */
import { checkOptions, checkValue, oneOf } from "../../_internal/options.ts";
import { MEMBER_ID, POLICY, requiring } from "../_options.ts";
import { encodeConfChange, encodeConfChangeV1 } from "../conf_change.ts";
import { RaftError } from "../errors.ts";
import type { AddressBook } from "../network/address_book.ts";
import { withAddresses } from "../network/change_addresses.ts";
import { CONF_CHANGE_TYPES } from "../protocol/conf_change_types.ts";
import type { Transport } from "../transport.ts";
import type { ConfChangeSingle, Entry, MemberId } from "../types.ts";
import type { Identity } from "./identity.ts";
import type { Replica } from "./replica.ts";

/**
 * A change for {@linkcode RaftNode.changeMembership}.
 *
 * @category Members and state machines
 */
export interface MemberChange extends ConfChangeSingle {
  /** Where the member is, as in the option `members`. Every member learns it, and keeps it over restarts. */
  address?: string;
}

const OWNER = "RaftNode.changeMembership()";
const CHANGE_RULES = {
  type: oneOf(...CONF_CHANGE_TYPES),
  nodeId: MEMBER_ID,
  address: {
    expected: "an address such as localhost:8001",
    test: (value: unknown) => typeof value === "string" && value !== "",
  },
};
const CHANGE_POLICY = requiring("type", "nodeId");

/** Checks a program's changes. An entry that cannot be decoded would stop every member that reads it. */
export function readChanges(given: readonly MemberChange[]): MemberChange[] {
  const changes = checkValue(OWNER, "changes", given, "array", POLICY)
    .map((change) => checkOptions(OWNER, change, CHANGE_RULES, CHANGE_POLICY));
  if (changes.length === 0) throw new RaftError("invalid_argument", "No change was given");
  return changes;
}

/** A voter that cannot be reached could cost the majority that is needed to remove it again. */
export function assertReachable(
  { type, nodeId, address }: MemberChange,
  ownId: MemberId,
  addressBook: AddressBook,
  transport: Transport,
): void {
  if (address !== undefined) addressBook.check(address);
  if (type !== "ConfChangeAddNode" || address !== undefined || nodeId === ownId) return;
  if (transport.hasAddress?.(nodeId) ?? true) return;

  const reason = `Cannot make member ${nodeId.toString(16)} a voter: its address is not known. ` +
    'Give the change an "address"';
  throw new RaftError("invalid_argument", reason);
}

/** Returns the entry for some changes. etcd's tools read only the form with room for one change. */
export function entryOf(
  changes: readonly MemberChange[],
  context: Uint8Array,
): Pick<Entry, "type" | "data"> {
  const isSingle = changes.length === 1;
  const data = isSingle
    ? encodeConfChangeV1(changes[0]!, context)
    : encodeConfChange({ transition: "ConfChangeTransitionAuto", changes, context });
  return {
    type: isSingle ? "EntryConfChange" : "EntryConfChangeV2",
    data: withAddresses(data, changes),
  };
}

/** Whether joint consensus is over, for good. */
export function isSettled<Result>(replica: Replica<Result>, identity: Identity): boolean {
  const { voters, votersOutgoing, learnersNext } = replica.status().confState;
  const { isRemoved, roster } = identity;
  if (!isRemoved) return votersOutgoing.length === 0 && replica.areChangesDurable;

  // A member that is removed gets no more of the log, but the rosters show who else has left.
  return votersOutgoing.every((id) =>
    voters.includes(id) || learnersNext.includes(id) || roster.seats.get(id)?.isRemoved
  );
}
