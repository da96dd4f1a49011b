/** Checks a change of membership against the present members, before it is proposed. */
import { RaftError } from "../errors.ts";
import { membersOf } from "../replica/identity.ts";
import type { ConfChangeSingle, ConfState, MemberId } from "../types.ts";

type Change = ConfChangeSingle & { address?: string };

export interface ChangeHost {
  confState(): ConfState;
  addresses(): ReadonlyMap<MemberId, string>;
  wasRemoved(id: MemberId): boolean;
  /** Resolves when this member has applied all that is committed. */
  catchUp(): Promise<unknown>;
  /** Whether a member answers. */
  isRunning(id: MemberId): Promise<boolean>;
}

function refuse(reason: string): never {
  throw new RaftError("invalid_change", `Cannot change the members: ${reason}`);
}

/** Finds an id that is removed or updated, but is not a member. A removal may be repeated, as a retry does. */
function strangerIn(changes: readonly Change[], host: ChangeHost): MemberId | undefined {
  const known = new Set(membersOf(host.confState()));
  for (const { type, nodeId } of changes) {
    if (type === "ConfChangeAddNode" || type === "ConfChangeAddLearnerNode") known.add(nodeId);
    const isRepeated = type === "ConfChangeRemoveNode" && host.wasRemoved(nodeId);
    if (!known.has(nodeId) && !isRepeated) return nodeId;
  }
  return undefined;
}

/** Finds the pairs of a voter that is added or moved, and another member at its address. */
function* sharedAddresses(changes: readonly Change[], host: ChangeHost) {
  const confState = host.confState();
  const addresses = new Map(host.addresses());
  const members = new Set(membersOf(confState));
  for (const { type, nodeId, address } of changes) {
    if (address !== undefined) addresses.set(nodeId, address);
    if (type === "ConfChangeRemoveNode") members.delete(nodeId);
    else members.add(nodeId);
  }

  for (const { type, nodeId: voter, address: given } of changes) {
    const isMoved = type === "ConfChangeUpdateNode" && given !== undefined &&
      confState.voters.includes(voter);
    const address = addresses.get(voter);
    if (address === undefined || type !== "ConfChangeAddNode" && !isMoved) continue;

    for (const other of members) {
      if (other !== voter && addresses.get(other) === address) yield { voter, other, address };
    }
  }
}

/** Returns undefined for a change that plainly fits, and otherwise the promise of a closer look. */
export function checkChange(
  changes: readonly Change[],
  host: ChangeHost,
): Promise<void> | undefined {
  const isPlain = strangerIn(changes, host) === undefined &&
    sharedAddresses(changes, host).next().done;
  return isPlain ? undefined : examine(changes, host);
}

/** Rejects with a `RaftError` (`invalid_change`). This member may just be behind, so it catches up first. */
async function examine(changes: readonly Change[], host: ChangeHost): Promise<void> {
  await host.catchUp();
  const stranger = strangerIn(changes, host);
  if (stranger !== undefined) refuse(`${stranger.toString(16)} is not a member`);

  // A new member may take the place of a dead one before that is removed.
  for (const { voter, other, address } of sharedAddresses(changes, host)) {
    const isPlacedToo = changes.some((one) => one.nodeId === other && one.address !== undefined);
    if (!isPlacedToo && !await host.isRunning(other)) continue;
    refuse(`member ${other.toString(16)} is at ${address}, so ${voter.toString(16)} cannot be`);
  }
}
