/** The requests of consoles and operators' tools. Those for features that the broker lacks find nothing, or are refused. */
import { LEADER_EPOCH } from "../log/record_batch.ts";
import type { CoordinatorApiContext } from "./_coordinator_apis.ts";
import { METADATA_LOG } from "./_entries.ts";
import { attempt, eachPartition, type Handlers } from "./_handlers.ts";
import type { Partitions } from "./_partitions.ts";
import { type ReplicaContext, replicasOf } from "./_replicas.ts";
import { logNamesOf } from "./topics.ts";
import type { Transaction } from "./_transactions.ts";
import { ERRORS, refusal } from "./protocol/kafka_error.ts";

const NO_ACLS = { error: ERRORS.security_disabled, message: "ACLs are not supported" };
const QUORUM_TOPIC = "__cluster_metadata";
const STATES = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
];

function stateOf({ state, isCommit }: Transaction): string {
  if (state === "idle" || state === "open") return state === "idle" ? "Empty" : "Ongoing";
  return (state === "ending" ? "Prepare" : "Complete") + (isCommit ? "Commit" : "Abort");
}

interface ToolContext extends CoordinatorApiContext, ReplicaContext {
  readonly partitions: Partitions;
  readonly version: string | undefined;
}

/** Returns the folder that clients are told of. With a version, the default is that of Confluent's image. */
function logFolderOf({ topics: { staticConfigs }, version }: ToolContext): string {
  const given = staticConfigs["log.dirs"] ?? staticConfigs["log.dir"];
  if (given !== undefined) return given.split(",")[0]!.trim();
  return version === undefined ? "/data" : "/var/lib/kafka/data";
}

export function toolApis(context: ToolContext): Handlers<
  | "DescribeLogDirs"
  | "AlterReplicaLogDirs"
  | "DescribeQuorum"
  | "DescribeProducers"
  | "ListTransactions"
  | "DescribeTransactions"
  | "ElectLeaders"
  | "ListPartitionReassignments"
  | "AlterPartitionReassignments"
  | "DescribeClientQuotas"
  | "DescribeAcls"
  | "CreateAcls"
  | "DeleteAcls"
> {
  const { replication, topics, partitions, coordinator, clock } = context;
  const nothing = () => Promise.resolve({});
  return {
    async DescribeLogDirs(request) {
      await topics.refresh();
      const wanted = request.topics &&
        new Map(request.topics.map((one) => [one.name, one.partitions]));
      const found = topics.all().filter(({ name }) => wanted?.has(name) ?? true).map((topic) => ({
        name: topic.name,
        partitions: logNamesOf(topic)
          .map((log, partition) => ({ partition, sizeBytes: replication.store.log(log).sizeBytes }))
          .filter(({ partition }) => wanted?.get(topic.name)?.includes(partition) ?? true)
          .filter(({ partition }) =>
            replicasOf(context, topic, partition).includes(replication.self)
          ),
      }));
      return { folders: [{ path: logFolderOf(context), topics: found }] };
    },

    /** There is one folder, so a move either changes nothing or fails. */
    async AlterReplicaLogDirs({ folders }) {
      await topics.refresh();
      const answers = await Promise.all(
        folders.map(({ path, topics: wanted }) =>
          eachPartition(wanted, (name, partition) => {
            if (path !== logFolderOf(context)) throw refusal("log_dir_not_found");
            const count = topics.get(name)?.partitions ?? 0;
            if (partition < 0 || partition >= count) throw refusal("replica_not_available");
          })
        ),
      );
      return { topics: answers.flat() };
    },

    /** The quorum is that of the log of topics. Only this broker's own position in it is known. */
    async DescribeQuorum(request, call) {
      await topics.refresh();
      const { endOffset, durableOffset } = replication.store.log(METADATA_LOG);
      const voters = replication.members.map((id) => (
        { id, endOffset: id === replication.self ? endOffset : -1 }
      ));
      return {
        topics: await eachPartition(request.topics, (name, { partition }) => {
          if (name !== QUORUM_TOPIC || partition !== 0) throw refusal("unknown_topic_or_partition");
          const leader = replication.leader(METADATA_LOG);
          if (leader === undefined) throw refusal("not_leader_or_follower");
          return { leader, leaderEpoch: LEADER_EPOCH, highWatermark: durableOffset, voters };
        }),
        nodes: call.brokers().map(({ id, hostname, port }) => (
          { id, listeners: [{ name: call.securityProtocol, hostname, port }] }
        )),
      };
    },

    DescribeProducers: async (request) => ({
      topics: await eachPartition(request.topics, async (name, partition) => (
        { producers: (await partitions.lead(name, partition)).producers.describe() }
      )),
    }),

    ListTransactions({ states, producerIds, minDurationMs }) {
      const transactions = [...coordinator.find()?.transactions.all.values() ?? []]
        .map((one) => ({ ...one, state: stateOf(one) }))
        .filter(({ state, producerId, time }) =>
          (states.length === 0 || states.includes(state)) && clock.now() - time > minDurationMs &&
          (producerIds.length === 0 || producerIds.includes(producerId))
        );
      return Promise.resolve({
        transactions,
        unknown: states.filter((one) => !STATES.includes(one)),
      });
    },

    DescribeTransactions: async ({ ids }) => ({
      transactions: await Promise.all(ids.map(async (transactionalId) => ({
        transactionalId,
        ...await attempt(() => {
          const found = coordinator.require().transactions.all.get(transactionalId);
          if (found === undefined) throw refusal("transactional_id_not_found");
          const places = found.partitions.map((place) => place.split(" "));
          const byTopic = [...Map.groupBy(places, ([id]) => topics.byId(id!)?.name)]
            .map(([name, own]) => ({ name, partitions: own.map(([, number]) => Number(number)) }));
          return { ...found, state: stateOf(found), topics: byTopic.filter(({ name }) => name) };
        }),
      }))),
    }),

    ElectLeaders: async (request) => ({
      topics: await eachPartition(request.topics ?? [], (name, partition) => {
        topics.require(name, partition);
        throw refusal("election_not_needed", "leaders are elected by Raft, and are not moved back");
      }),
    }),

    AlterPartitionReassignments: async (request) => ({
      topics: await eachPartition(request.topics, (name, { partition, replicas }) => {
        const topic = topics.require(name, partition);
        if (replicas === null) throw refusal("no_reassignment_in_progress");
        if (replicas.join() === replicasOf(context, topic, partition).join()) return;

        const reason = "reassignment is not supported: every broker has every partition";
        throw refusal("invalid_replica_assignment", reason);
      }),
    }),

    ListPartitionReassignments: nothing,
    DescribeClientQuotas: nothing,
    DescribeAcls: nothing,
    CreateAcls: ({ acls }) => Promise.resolve({ results: acls.map(() => NO_ACLS) }),
    DeleteAcls: ({ acls }) => Promise.resolve({ results: acls.map(() => NO_ACLS) }),
  };
}
