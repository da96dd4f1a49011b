/** The requests about groups, their offsets, and transactions. */
import type { Clock } from "../../../_internal/time.ts";
import type { Replication } from "../log/replication.ts";
import type { Coordinated, Coordinator } from "./_coordinator.ts";
import { JOINING } from "./_consumer_group.ts";
import { COORDINATOR_LOG } from "./_entries.ts";
import type { Group } from "./_group.ts";
import type { Committed } from "./_groups.ts";
import { attempt, eachPartition, type Handlers, OPERATIONS } from "./_handlers.ts";
import type { Peers } from "./_peers.ts";
import type { Topics } from "./topics.ts";
import type { Request } from "./protocol/apis.ts";
import { ERRORS, refusal } from "./protocol/kafka_error.ts";

export interface CoordinatorApiContext {
  readonly replication: Replication;
  readonly coordinator: Coordinator;
  readonly topics: Topics;
  readonly peers: Peers;
  readonly clock: Clock;
}

const MAX_METADATA_LENGTH = 4096;
const LEADER_WAIT_MS = 1000;

/** Runs a request on the coordinator's state, and gives its result or its failure. */
function answer<Result extends object>(
  { coordinator }: CoordinatorApiContext,
  run: (state: Coordinated) => Result | void | Promise<Result | void>,
) {
  return attempt(() => coordinator.durably(run), "coordinator_not_available");
}

/** Like `answer()` for one member's request. It writes nothing, or waits for the disk itself. */
function answerMember<Result extends object>(
  { coordinator }: CoordinatorApiContext,
  groupId: string,
  run: (group: Group) => Result | void | Promise<Result>,
) {
  return attempt(() => {
    if (groupId === "") throw refusal("invalid_group_id");
    const group = coordinator.require().groups.get(groupId);
    if (group?.type !== "classic") throw refusal("unknown_member_id");
    return run(group);
  }, "coordinator_not_available");
}

/** Gives the offsets of a request that are valid to `store`, and answers for each partition. */
async function commit(
  context: CoordinatorApiContext,
  request: Request<"OffsetCommit"> | Request<"TxnOffsetCommit">,
  store: (state: Coordinated, offsets: Committed[]) => void,
) {
  const { groupId } = request;
  const retentionMs = "retentionMs" in request && request.retentionMs >= 0
    ? request.retentionMs
    : undefined;
  const offsets: Committed[] = [];
  const topics = await eachPartition(request.topics, (topic, part) => {
    const { partition, offset, leaderEpoch } = part;
    // A broker that is not the coordinator may not know of the topic yet.
    context.coordinator.require();
    const topicId = context.topics.require(topic, partition).id;
    const [metadata, time] = [part.metadata ?? "", context.clock.now()];
    if (metadata.length > MAX_METADATA_LENGTH) throw refusal("offset_metadata_too_large");
    const place = { groupId, topic, topicId, partition };
    offsets.push({ ...place, offset, leaderEpoch, metadata, time, retentionMs });
  });
  const { error } = await answer(context, (state) => {
    const isTransactional = "transactionalId" in request;
    if (!state.groups.get(groupId) && request.generation >= 0) {
      throw refusal(isTransactional ? "unknown_member_id" : "illegal_generation");
    }
    state.groups.open(groupId).checkCommit(request, isTransactional);
    store(state, offsets);
  });
  const code = error === ERRORS.producer_fenced ? ERRORS.invalid_producer_epoch : error;
  for (const { partitions } of topics) for (const part of partitions) part.error ??= code ?? 0;
  return { topics };
}

async function fetchOffsets(
  context: CoordinatorApiContext,
  { groupId, topics }: Pick<Request<"OffsetFetch">, "groupId" | "topics">,
  requireStable: boolean,
) {
  const { error = 0, offsets, pending } = await answer(context, async (state) => {
    // The offsets of a coordinator that has been replaced would make a consumer repeat its work.
    await context.replication.catchUp(COORDINATOR_LOG);
    const pending = requireStable ? state.transactions.pendingOf(groupId) : undefined;
    return { offsets: state.groups.offsetsOf(groupId), pending };
  });
  const known = new Map<string, number[]>();
  for (const { topic, partition } of topics === null ? offsets?.values() ?? [] : []) {
    if (!known.has(topic)) known.set(topic, []);
    known.get(topic)!.push(partition);
  }
  const wanted = topics ?? [...known].map(([name, partitions]) => ({ name, partitions }));
  return {
    groupId,
    error,
    topics: await eachPartition(wanted, (topic, partition) => {
      const none = { offset: -1, metadata: "", error };
      if (!pending?.has(`${topic} ${partition}`)) {
        return offsets?.get(`${topic} ${partition}`) ?? none;
      }
      return { ...none, error: ERRORS.unstable_offset_commit };
    }),
  };
}

export function groupApis(context: CoordinatorApiContext): Handlers<
  | "FindCoordinator"
  | "JoinGroup"
  | "SyncGroup"
  | "Heartbeat"
  | "LeaveGroup"
  | "OffsetCommit"
  | "OffsetFetch"
  | "OffsetDelete"
  | "ListGroups"
  | "DescribeGroups"
  | "DeleteGroups"
> {
  const { replication, coordinator, peers } = context;
  return {
    async FindCoordinator({ type, keys }, call) {
      await Promise.all([peers.awaitLeaders([COORDINATOR_LOG], LEADER_WAIT_MS), peers.ready]);
      const error = type === 0 || type === 1 ? undefined : ERRORS.invalid_request;
      const leader = call.brokers().find(({ id }) => id === replication.leader(COORDINATOR_LOG));
      const found = leader && !error
        ? leader
        : { id: -1, port: -1, error: error ?? ERRORS.coordinator_not_available };
      return { ...found, coordinators: keys.map((key) => ({ key, ...found })) };
    },

    async JoinGroup(request, call) {
      const { groupId, memberId } = request;
      const opened = memberId === "" && groupId !== ""
        ? await attempt(() => coordinator.require().groups.openFor(groupId, "classic"))
        : {};
      if (opened.error) return opened;
      return { memberId, ...await answerMember(context, groupId, (g) => g.join(request, call)) };
    },
    SyncGroup: (request) => answerMember(context, request.groupId, (g) => g.sync(request)),
    Heartbeat: (request, call) =>
      answerMember(context, request.groupId, (g) => g.heartbeat(request, call)),

    async LeaveGroup({ groupId, memberId, members }, { version }) {
      const leave = (member: { memberId: string; instanceId: string | null }) =>
        answerMember(context, groupId, (group) => group.leave(member));
      if (version < 3) return await leave({ memberId, instanceId: null });
      return await answer(context, async () => ({
        members: await Promise.all(members.map(async (one) => ({ ...one, ...await leave(one) }))),
      }));
    },

    OffsetCommit: (request) =>
      commit(context, request, ({ groups }, offsets) => groups.commit(offsets)),

    async OffsetFetch(request, { version }) {
      const fetch = (group: Parameters<typeof fetchOffsets>[1]) =>
        fetchOffsets(context, group, request.requireStable);
      if (version < 8) return fetch(request);
      const distinct = new Map(request.groups.map((group) => [group.groupId, group]));
      return { groups: await Promise.all([...distinct.values()].map(fetch)) };
    },

    OffsetDelete: ({ groupId, topics }) =>
      answer(context, async ({ groups }) => {
        if (groupId === "") throw refusal("invalid_group_id");
        const group = groups.get(groupId);
        if (group === undefined) throw refusal("group_id_not_found");
        if (group.state !== "Empty" && group.protocolType !== "consumer") {
          throw refusal("non_empty_group");
        }
        const offsets = groups.offsetsOf(groupId);
        return {
          topics: await eachPartition(topics, (topic, partition) => {
            context.topics.require(topic, partition);
            if (group.isSubscribed(topic)) throw refusal("group_subscribed_to_topic");
            const committed = offsets.get(`${topic} ${partition}`);
            if (committed !== undefined) groups.forget([committed]);
          }),
        };
      }),

    ListGroups: ({ states, types }) =>
      attempt(() => {
        const allows = (filter: string[], name: string) =>
          filter.length === 0 || filter.some((one) => one.toLowerCase() === name.toLowerCase());
        const groups = (coordinator.find()?.groups.all() ?? [])
          .map(({ id, protocolType, state, type }) => ({ groupId: id, protocolType, state, type }))
          .filter(({ state, type }) => allows(states, state) && allows(types, type));
        return { groups };
      }),

    DescribeGroups: async (request) => ({
      groups: await Promise.all([...new Set(request.groups)].map(async (groupId) => ({
        groupId,
        operations: request.withOperations ? OPERATIONS.group : undefined,
        ...await answer(context, ({ groups }) => {
          const group = groups.get(groupId);
          const { state = "Dead", protocolType, protocol } = group ?? {};
          return { state, protocolType, protocol, members: group?.describe() };
        }),
      }))),
    }),

    DeleteGroups: async (request) => ({
      groups: await Promise.all(request.groups.map(async (groupId) => ({
        groupId,
        ...await answer(context, ({ groups }) => groups.delete(groupId)),
      }))),
    }),
  };
}

/** The requests of the consumer protocol. `isOn` is false for a broker of a version that lacks it. */
export function consumerGroupApis(
  context: CoordinatorApiContext,
  isOn: boolean,
): Handlers<"ConsumerGroupHeartbeat" | "ConsumerGroupDescribe"> {
  const find = ({ groups }: Coordinated, groupId: string, opens = false) => {
    if (!isOn) throw refusal("unsupported_version", "group.protocol=consumer needs Kafka 4");
    if (groupId === "") throw refusal("invalid_request", "GroupId can't be empty.");
    if (opens) groups.openFor(groupId, "consumer");
    const group = groups.get(groupId);
    return group?.type === "consumer" ? group : undefined;
  };
  return {
    ConsumerGroupHeartbeat: (request, call) =>
      answer(context, (state) => {
        const group = find(state, request.groupId, request.epoch === JOINING);
        if (group === undefined) throw refusal("unknown_member_id");
        return group.heartbeat(request, call);
      }),

    ConsumerGroupDescribe: async (request) => ({
      groups: await Promise.all([...new Set(request.groups)].map(async (groupId) => ({
        groupId,
        operations: request.withOperations ? OPERATIONS.group : undefined,
        ...await answer(context, (state) => {
          const group = find(state, groupId);
          if (group !== undefined) return group.details();
          throw refusal("group_id_not_found", `Group ${groupId} is not a consumer group.`);
        }),
      }))),
    }),
  };
}

export function transactionApis(context: CoordinatorApiContext): Handlers<
  "InitProducerId" | "AddPartitionsToTxn" | "AddOffsetsToTxn" | "TxnOffsetCommit" | "EndTxn"
> {
  const { coordinator, peers, topics } = context;
  const newProducerId = peers.define(
    "kafka.producer",
    () => coordinator.durably(({ transactions }) => transactions.newProducerId()),
  );
  /** Older versions know a fenced producer by another code. */
  const fenced = <Result extends { error?: number }>(isOld: boolean, result: Result): Result =>
    isOld && result.error === ERRORS.producer_fenced
      ? { ...result, error: ERRORS.invalid_producer_epoch }
      : result;
  return {
    async InitProducerId(request, { version }) {
      const { transactionalId: id } = request;
      if (id !== null) {
        return fenced(version < 4, await answer(context, (s) => s.transactions.begin(id, request)));
      }
      const busy = "coordinator_load_in_progress";
      return await newProducerId(COORDINATOR_LOG, null, busy).then(
        (producerId) => ({ producerId, producerEpoch: 0 }),
        () => ({ error: ERRORS[busy] }),
      );
    },

    async AddPartitionsToTxn(request, { version }) {
      const places: string[] = [];
      const answers = await eachPartition(request.topics, (topic, partition) => {
        coordinator.require();
        places.push(`${topics.require(topic, partition).id} ${partition}`);
      });
      const parts = answers.flatMap(({ partitions }) => partitions);
      const result = parts.length > places.length
        ? { error: ERRORS.operation_not_attempted }
        : await answer(context, ({ transactions }) => transactions.enlist(request, places, []));
      for (const part of parts) part.error ??= fenced(version < 2, result).error ?? 0;
      return { topics: answers };
    },

    AddOffsetsToTxn: async (request, { version }) =>
      fenced(
        version < 2,
        await answer(context, (state) => state.transactions.enlist(request, [], [request.groupId])),
      ),

    TxnOffsetCommit: (request) =>
      commit(context, request, (state, offsets) => state.transactions.addOffsets(request, offsets)),

    EndTxn: async (request, { version }) =>
      fenced(version < 2, await answer(context, ({ transactions }) => transactions.end(request))),
  };
}
