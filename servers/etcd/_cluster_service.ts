import { type ConfChangeSingle, NO_BYTES } from "../../raft/internal.ts";
import {
  type Backend,
  type Context,
  randomId,
  type ServiceMethods,
  throwWriteError,
} from "./_backend.ts";
import { type ClusterMember, encodeMember } from "./_cluster_member.ts";
import { etcdError } from "./_errors.ts";
import { askLeader } from "./_leader_requests.ts";
import type { AnyMessage } from "./_messages.ts";

/** Changes of membership, and the checks that keep an operator from losing the quorum by one. */
class Membership {
  readonly #backend: Backend;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  get #members(): ClusterMember[] {
    return [...this.#backend.state.members.values()];
  }

  list(): AnyMessage {
    return {
      header: this.#backend.header(),
      members: this.#members.sort((a, b) => a.ID < b.ID ? -1 : 1).map(toMessage),
    };
  }

  async add({ peerURLs, isLearner }: AnyMessage, context: Context): Promise<AnyMessage> {
    await this.#authorize(context);
    if (this.#backend.state.auth.enabled) this.#backend.checkPeersArePrivate();
    const member = { ID: randomId(), name: "", peerURLs, clientURLs: [], isLearner };
    this.#checkUrls(member);
    // A single member has no other way to grow.
    if (!isLearner && this.#members.length > 1) {
      await this.#checkQuorum([...this.#members, member], context);
    }
    const type = isLearner ? "ConfChangeAddLearnerNode" : "ConfChangeAddNode";

    // The node refuses a voter that it cannot reach, and does not read the URLs in the entry.
    const { node, state } = this.#backend;
    node.setAddress(member.ID, peerURLs.join(","));
    try {
      return { ...await this.#change(type, member, context), member };
    } finally {
      if (!state.members.has(member.ID)) node.setAddress(member.ID, undefined);
    }
  }

  async remove({ ID }: AnyMessage, context: Context): Promise<AnyMessage> {
    const member = await this.#find(ID, context);
    await this.#checkQuorum(this.#members.filter((other) => other !== member), context);
    return await this.#change("ConfChangeRemoveNode", member, context);
  }

  async update({ ID, peerURLs }: AnyMessage, context: Context): Promise<AnyMessage> {
    const member = { ...await this.#find(ID, context), peerURLs };
    this.#checkUrls(member);
    return await this.#change("ConfChangeUpdateNode", member, context);
  }

  async promote({ ID }: AnyMessage, context: Context): Promise<AnyMessage> {
    const member = await this.#find(ID, context);
    if (!member.isLearner) throw etcdError("can only promote a learner member");
    if (!await askLeader(this.#backend, "isInSync", ID, context)) {
      throw etcdError("can only promote a learner member which is in sync with leader");
    }
    return await this.#change("ConfChangeAddNode", member, context);
  }

  async #authorize(context: Context): Promise<void> {
    await this.#backend.synchronize(context);
    this.#backend.state.auth.checkAdmin(context.user);
    if (this.#backend.options.hasFixedMembers) {
      throw etcdError("the members of this cluster are fixed");
    }
  }

  async #find(id: bigint, context: Context): Promise<ClusterMember> {
    await this.#authorize(context);
    const member = this.#backend.state.members.get(id);
    if (member === undefined) throw etcdError("member not found");
    return member;
  }

  #checkUrls({ ID, peerURLs }: ClusterMember): void {
    const isUrl = (url: string) => /^(?:https?:\/\/[^/,\s]+:\d{1,5}|unixs?:\/\/[^,]+)$/.test(url);
    if (peerURLs.length === 0 || !peerURLs.every(isUrl)) {
      throw etcdError("given member URLs are invalid");
    }
    const taken = this.#members.flatMap((other) => other.ID === ID ? [] : other.peerURLs);
    if (peerURLs.some((url) => taken.includes(url))) throw etcdError("Peer URLs already exists");
  }

  /** Refuses a membership unless most of its voters are running. */
  async #checkQuorum(members: readonly ClusterMember[], context: Context): Promise<void> {
    const voters = members.filter(({ isLearner }) => !isLearner);
    if (voters.length === 0) {
      throw etcdError("re-configuration failed due to not enough started members");
    }
    if (this.#backend.options.strictReconfigCheck === false) return;
    const active = await Promise.all(
      voters.map(({ ID }) => askLeader(this.#backend, "isActive", ID, context)),
    );
    if (active.filter(Boolean).length * 2 <= voters.length) throw etcdError("unhealthy cluster");
  }

  async #change(
    type: ConfChangeSingle["type"],
    member: ClusterMember,
    { signal }: Context,
  ): Promise<AnyMessage> {
    const context = type === "ConfChangeRemoveNode" ? NO_BYTES : encodeMember(member);
    await this.#backend.node.changeMembership([{ type, nodeId: member.ID }], { context, signal })
      .catch(throwWriteError);
    return this.list();
  }
}

function toMessage({ ID, name, peerURLs, clientURLs, isLearner }: ClusterMember): AnyMessage {
  return { ID, name, peerURLs, clientURLs, isLearner };
}

export function clusterService(backend: Backend): ServiceMethods {
  const membership = new Membership(backend);
  return {
    unary: {
      // Served without a quorum, when an operator needs it most.
      memberList: () => membership.list(),
      memberAdd: (request, context) => membership.add(request, context),
      memberRemove: (request, context) => membership.remove(request, context),
      memberUpdate: (request, context) => membership.update(request, context),
      memberPromote: (request, context) => membership.promote(request, context),
    },
  };
}
