/** The steps by which a member becomes a voter. Each is skipped if it is done already. */
import { RaftError } from "../errors.ts";
import type { ConfState, MemberId } from "../types.ts";
import { membersOf } from "./identity.ts";
import type { MemberChange } from "./member_change.ts";

export interface AdditionHost {
  /** Resolves to the members, with every change that was committed before the call. */
  readMembers(): Promise<ConfState>;
  change(change: MemberChange): Promise<unknown>;
  waitForCatchUp(): Promise<void>;
}

export async function addMember(
  host: AdditionHost,
  nodeId: MemberId,
  address: string | undefined,
): Promise<void> {
  const isMember = (members: ConfState) => membersOf(members).includes(nodeId);
  const isVoter = (members: ConfState) => members.voters.includes(nodeId);
  const ensure = async (isDone: typeof isMember, change: MemberChange) => {
    if (isDone(await host.readMembers())) return;
    try {
      await host.change(change);
    } catch (error) {
      // Another caller may have been adding the same member.
      const isRefused = error instanceof RaftError && error.code === "invalid_change";
      if (!isRefused || !isDone(await host.readMembers())) throw error;
    }
  };

  if (isVoter(await host.readMembers())) return;
  const place = address === undefined ? {} : { address };
  await ensure(isMember, { type: "ConfChangeAddLearnerNode", nodeId, ...place });
  await host.waitForCatchUp();
  await ensure(isVoter, { type: "ConfChangeAddNode", nodeId });
}
