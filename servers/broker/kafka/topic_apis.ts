/** The requests about topics, their configs, and the cluster. */
import { randomBytes } from "node:crypto";
import { authorityOf } from "../../../_internal/net/address.ts";
import { LEADER_EPOCH } from "../log/record_batch.ts";
import { brokerConfigHelp, topicConfigHelp } from "./_config_help.ts";
import type { Coordinator } from "./_coordinator.ts";
import { COORDINATOR_LOG, METADATA_LOG } from "./_entries.ts";
import { attempt, type Call, type Handlers, OPERATIONS } from "./_handlers.ts";
import type { Peers } from "./_peers.ts";
import { type ReplicaContext, replicaCountOf, replicasOf } from "./_replicas.ts";
import {
  brokerNameOf,
  changeBrokerConfigs,
  changeConfigs,
  type ConfigChanges,
  type Configs,
  DEFAULT_CONFIGS,
  impliedConfigs,
  LISTENERS_CONFIG,
  REPLICAS_CONFIG,
  typeOfConfig,
} from "./topic_config.ts";
import { logNamesOf, OFFSETS_TOPIC, type Topic, type Topics } from "./topics.ts";
import type { KafkaLimits } from "./options.ts";
import {
  BROKER_ENDPOINTS,
  BROKER_RESOURCE,
  CONTROLLER_ENDPOINTS,
  type Request,
  TOPIC_RESOURCE,
} from "./protocol/apis.ts";
import { ERRORS, hasCode, refusal } from "./protocol/kafka_error.ts";

export interface TopicContext extends ReplicaContext {
  readonly topics: Topics;
  readonly peers: Peers;
  readonly coordinator: Coordinator;
  readonly limits: KafkaLimits;
  readonly version: string | undefined;
  readonly autoCreateTopics: boolean;
  readonly delayAutoCreate: boolean;
  readonly defaultPartitions: number;
  readonly rebalanceDelayMs: number;
  readonly maxReplicationFactor: number | undefined;
}

type Placement = Pick<Topic, "leaders" | "assignments">;

/** A change that the controller makes, whichever broker was asked. */
type Change =
  & { name: string; validateOnly?: boolean }
  & (
    | { kind: "none" }
    | { kind: "create"; partitions: number; configs: Configs; replicas: number } & Placement
    | { kind: "grow"; partitions: number } & Placement
    | { kind: "configure"; isWhole: boolean; changes: ConfigChanges }
    | { kind: "delete" }
  );

const SOURCE = { topic: 1, dynamicBroker: 2, broker: 4, default: 5 };
/** Kafka's `max.request.partition.size.limit`. */
const MAX_DESCRIBED_PARTITIONS = 2_000;
/** The types of resources that have configs in Kafka only: loggers, client metrics and groups. */
const ABSENT_RESOURCES = [8, 16, 32];
const LEADER_WAIT_MS = 5000;
const ELECTION_WAIT_MS = 500;

/** Returns the highest `min.insync.replicas`. */
function maxInSync({ replication, maxReplicationFactor }: TopicContext): number {
  return maxReplicationFactor ?? (replication.members.length >> 1) + 1;
}

export function checkName(name: string): void {
  if (/^[\w.-]{1,249}$/.test(name) && name !== "." && name !== "..") return;
  const reason = `"${name}" is not a topic name: use 1 to 249 letters, digits, ".", "_" and "-"`;
  throw refusal("invalid_topic_exception", reason);
}

function decide(context: TopicContext, change: Change): Topic | null | undefined {
  const { topics, limits } = context;
  const { name } = change;
  const checkRoom = (added: number) => {
    if (topics.partitionCount + added <= limits.maxPartitions) return;
    throw refusal("policy_violation", `there can be at most ${limits.maxPartitions} partitions`);
  };
  if (change.kind === "none") return undefined;
  if (change.kind === "create") {
    const { partitions, configs, leaders, replicas, assignments } = change;
    if (topics.get(name)) throw refusal("topic_already_exists", `Topic '${name}' already exists.`);
    if (name === "__transaction_state") {
      throw refusal("invalid_topic_exception", `the internal topic ${name} is not supported`);
    }
    if (partitions < 1) throw refusal("invalid_partitions", "a topic needs at least one partition");
    checkRoom(partitions);
    const id = randomBytes(16).toString("hex");
    return { name, id, partitions, configs, leaders, replicas, assignments };
  }
  const topic = topics.require(name);
  if (topic === OFFSETS_TOPIC) throw refusal("invalid_topic_exception", `${name} is internal`);
  if (change.kind === "delete") return null;
  if (change.kind === "configure") {
    const base = change.isWhole ? {} : topic.configs;
    return { ...topic, configs: changeConfigs(base, change.changes, maxInSync(context)) };
  }
  if (change.partitions <= topic.partitions) {
    throw refusal("invalid_partitions", `the topic has ${topic.partitions} partitions already`);
  }
  checkRoom(change.partitions - topic.partitions);
  return {
    ...topic,
    partitions: change.partitions,
    leaders: { ...topic.leaders, ...change.leaders },
    assignments: { ...topic.assignments, ...change.assignments },
  };
}

function describeConfigs(topics: Topics, configs: Configs, withSynonyms = false) {
  const effective = topics.configsOf({ configs });
  return Object.entries(DEFAULT_CONFIGS).map(([name, byDefault]) => {
    const isDefault = configs[name] === undefined;
    const own = { name, value: effective[name] ?? byDefault };
    const source = !isDefault ? SOURCE.topic : name in effective ? SOURCE.broker : SOURCE.default;
    // Kafka's broker has `log.retention.hours`, which is not a synonym in the protocol's sense.
    const hasSynonym = withSynonyms && !(isDefault && name.endsWith(".ms"));
    const synonym = { ...own, name: isDefault ? brokerNameOf(name) : name, source };
    return { ...own, isDefault, source, synonyms: hasSynonym ? [synonym] : [] };
  });
}

export function topicApis(context: TopicContext): Handlers<
  | "Metadata"
  | "DescribeTopicPartitions"
  | "DescribeCluster"
  | "CreateTopics"
  | "DeleteTopics"
  | "CreatePartitions"
  | "ListConfigResources"
  | "DescribeConfigs"
  | "AlterConfigs"
  | "IncrementalAlterConfigs"
> {
  const { replication, topics, peers, limits, defaultPartitions } = context;
  const { members } = replication;
  const maxReplicas = context.maxReplicationFactor ?? members.length;
  const defaultReplicas = Math.min(
    Number(topics.staticConfigs[REPLICAS_CONFIG] ?? members.length),
    maxReplicas,
  );
  const askController = peers.define(
    "kafka.topics",
    (change: Change) =>
      topics.change(change.name, () => {
        const topic = decide(context, change);
        return change.validateOnly ? undefined : topic;
      }),
  );

  const configureBrokers = peers.define(
    "kafka.configs",
    (input: { isWhole: boolean; changes: ConfigChanges; validateOnly: boolean }) =>
      topics.configure(() => {
        const base = input.isWhole ? {} : topics.dynamicConfigs;
        const configs = changeBrokerConfigs(base, input.changes, true);
        return input.validateOnly ? topics.dynamicConfigs : configs;
      }),
  );

  const make = async (change: Change): Promise<void> => {
    await peers.awaitLeaders([METADATA_LOG], LEADER_WAIT_MS);
    await askController(METADATA_LOG, change, "not_controller");
    await topics.refresh();
    const topic = topics.get(change.name);
    if (topic !== undefined) await peers.awaitLeaders(logNamesOf(topic), LEADER_WAIT_MS);
  };

  const clusterId = async (): Promise<string | undefined> => {
    if (topics.clusterId === undefined) await attempt(() => make({ kind: "none", name: "" }));
    return topics.clusterId;
  };

  /** Every broker has every partition, so of a list of replicas only the first is a choice. */
  const placementOf = (lists: readonly { partition: number; brokers: number[] }[]): Placement => {
    const leaders: Record<number, number> = {};
    const assignments: Record<number, number[]> = {};
    for (const { partition, brokers } of lists) {
      if (brokers.length === 0 || !brokers.every((id) => members.includes(id))) {
        throw refusal("invalid_replica_assignment", `the brokers are ${members.join(", ")}`);
      }
      leaders[partition] = brokers[0]!;
      assignments[partition] = [...new Set(brokers)];
    }
    return { leaders, assignments };
  };

  const find = async (name: string, autoCreate: boolean): Promise<Topic> => {
    checkName(name);
    if (!topics.get(name) && autoCreate && context.autoCreateTopics) {
      const defaults = { partitions: defaultPartitions, replicas: defaultReplicas, configs: {} };
      await make({ kind: "create", name, ...defaults })
        .catch((error) => {
          if (hasCode(error, "topic_already_exists")) return topics.refresh();
          throw hasCode(error, "policy_violation", "invalid_topic_exception")
            ? error
            : refusal("leader_not_available");
        });
      if (context.delayAutoCreate) throw refusal("unknown_topic_or_partition");
    }
    return topics.require(name);
  };

  const alter = async (request: Request<"AlterConfigs">, isWhole: boolean) => ({
    resources: await Promise.all(request.resources.map(async ({ type, name, configs }) => ({
      type,
      name,
      ...await attempt(() => {
        const change = { isWhole, changes: configs, validateOnly: request.validateOnly };
        if (type === TOPIC_RESOURCE) return make({ kind: "configure", name, ...change });
        if (type === BROKER_RESOURCE) {
          return configureBrokers(METADATA_LOG, change, "not_controller");
        }
        throw refusal("invalid_request", "only topics and brokers have configs");
      }),
    }))),
  });

  /** The id and the address are those of the broker that `resource` names, or else of this one. */
  const brokerConfigs = (resource: string, call: Call) => {
    const { staticConfigs, dynamicConfigs } = topics;
    const brokers = call.brokers();
    const { id, hostname, port } = brokers.find(({ id }) => `${id}` === resource) ??
      brokers.find(({ id }) => id === replication.self)!;
    const own = {
      "broker.id": id,
      "node.id": id,
      [LISTENERS_CONFIG]: `${call.securityProtocol}://${authorityOf(hostname, port)}`,
    };
    const implied = {
      ...impliedConfigs({ ...context, ...limits }),
      [REPLICAS_CONFIG]: members.length,
      ...own,
    };
    const configs: Record<string, unknown> = {
      ...implied,
      ...staticConfigs,
      ...dynamicConfigs,
      ...own,
    };

    // Some clients read `default.replication.factor` and `num.partitions` by position, in Kafka's order.
    return Object.keys(configs).sort().map((name) => {
      const source = name in dynamicConfigs ? SOURCE.dynamicBroker : SOURCE.broker;
      const isReadOnly = name in implied && !/^(?:log|message|compression)\./.test(name);
      return { name, value: `${configs[name]}`, isReadOnly, source };
    });
  };

  /** Kafka creates `__consumer_offsets` for its first group. Of a cluster, only the coordinator knows of groups. */
  const listedTopics = (): Topic[] => {
    if (context.version === undefined) return topics.all();
    const hasGroups = members.length > 1
      ? replication.store.log(COORDINATOR_LOG).endOffset > 0
      : context.coordinator.find()?.groups.all().length;
    return hasGroups
      ? [...new Set([...topics.all(), topics.require(OFFSETS_TOPIC.name)])]
      : topics.all();
  };

  const leaderOf = (log: string, up: readonly number[]): number =>
    up.find((id) => id === replication.leader(log)) ?? -1;

  const describePartitions = (topic: Topic, up: readonly number[]) =>
    logNamesOf(topic).map((log, partition) => {
      const leader = leaderOf(log, up);
      const replicas = replicasOf(context, topic, partition);
      return {
        error: leader < 0 ? ERRORS.leader_not_available : 0,
        partition,
        leader,
        leaderEpoch: LEADER_EPOCH,
        replicas,
        inSync: replicas.filter((id) => up.includes(id)),
        offline: replicas.filter((id) => !up.includes(id)),
      };
    });

  return {
    async Metadata(request, call) {
      const id = await clusterId();
      await Promise.all([topics.refresh(), peers.ready]);
      const wanted = call.version === 0 && request.topics?.length === 0 ? null : request.topics;
      const asked = new Map(
        (wanted ?? listedTopics()).map((topic) => [topic.name ?? topic.id, topic]),
      );
      const found = await Promise.all([...asked.values()].map(async ({ name, id }) => ({
        name: name ?? "",
        id,
        ...await attempt(async () => {
          const known = name ?? topics.byId(id)?.name;
          if (known === undefined) throw refusal("unknown_topic_id");
          const topic = await find(known, request.autoCreate && wanted !== null);
          return {
            ...topic,
            isInternal: topic === OFFSETS_TOPIC,
            logs: logNamesOf(topic),
            stored: topic,
          };
        }),
      })));
      // Some clients fail for one partition without a leader, and an election is soon over.
      const logs = found.flatMap((topic) => topic.logs ?? []);
      await peers.awaitLeaders([METADATA_LOG, ...logs], ELECTION_WAIT_MS);
      const brokers = call.brokers();
      const up = brokers.map(({ id }) => id);
      return {
        brokers,
        clusterId: id,
        controller: leaderOf(METADATA_LOG, up),
        operations: request.withClusterOperations ? OPERATIONS.cluster : undefined,
        topics: found.map((topic) => ({
          ...topic,
          operations: request.withTopicOperations ? OPERATIONS.topic : undefined,
          partitions: topic.stored ? describePartitions(topic.stored, up) : [],
        })),
      };
    },

    async DescribeTopicPartitions({ topics: wanted, maxPartitions, cursor: [cursor] }, call) {
      await Promise.all([topics.refresh(), peers.ready]);
      const names = new Set((wanted.length > 0 ? wanted : listedTopics()).map(({ name }) => name));
      const start = cursor ?? { name: "", partition: 0 };
      if (start.partition < 0 || cursor && wanted.length > 0 && !names.has(cursor.name)) {
        return { topics: wanted.map(({ name }) => ({ name, error: ERRORS.invalid_request })) };
      }

      const up = call.brokers().map(({ id }) => id);
      const described = [];
      let room = Math.max(1, Math.min(maxPartitions, MAX_DESCRIBED_PARTITIONS));
      for (const name of [...names].filter((name) => name >= start.name).sort()) {
        if (room === 0) return { topics: described, cursor: [{ name, partition: 0 }] };
        const { topic, error } = await attempt(async () => ({ topic: await find(name, false) }));
        if (topic === undefined) {
          described.push({ name, error });
          continue;
        }

        const first = name === start.name ? start.partition : 0;
        const partitions = describePartitions(topic, up).slice(first, first + room)
          .map((partition) => ({ ...partition, eligible: [], lastEligible: [] }));
        const isInternal = topic === OFFSETS_TOPIC;
        described.push({
          name,
          id: topic.id,
          isInternal,
          partitions,
          operations: OPERATIONS.topic,
        });
        room -= partitions.length;

        const next = first + partitions.length;
        if (next < topic.partitions) {
          return { topics: described, cursor: [{ name, partition: next }] };
        }
      }
      return { topics: described };
    },

    async DescribeCluster({ endpointType, withOperations }, call) {
      if (endpointType !== BROKER_ENDPOINTS) {
        const error = endpointType === CONTROLLER_ENDPOINTS
          ? ERRORS.mismatched_endpoint_type
          : ERRORS.unsupported_endpoint_type;
        return { error, message: "Only the brokers' endpoints can be described" };
      }
      return {
        clusterId: await clusterId(),
        controller: replication.leader(METADATA_LOG),
        brokers: call.brokers(),
        operations: withOperations ? OPERATIONS.cluster : undefined,
      };
    },

    CreateTopics: async ({ topics: wanted, validateOnly }) => ({
      topics: await Promise.all(wanted.map(async (topic) => ({
        name: topic.name,
        ...await attempt(async () => {
          const { name, assignments } = topic;
          checkName(name);
          const placement = placementOf(assignments);
          if (topic.replicas !== -1 && (topic.replicas < 1 || topic.replicas > maxReplicas)) {
            const reason = `the replication factor must be from 1 to ${maxReplicas}`;
            throw refusal("invalid_replication_factor", reason);
          }
          const partitions = assignments.length ||
            (topic.partitions === -1 ? defaultPartitions : topic.partitions);
          const configs = changeConfigs({}, topic.configs, maxInSync(context));
          const replicas = Object.values(placement.assignments ?? {})[0]?.length ??
            (topic.replicas === -1 ? defaultReplicas : topic.replicas);
          await make({
            kind: "create",
            name,
            partitions,
            configs,
            replicas,
            ...placement,
            validateOnly,
          });
          const id = topics.get(name)?.id;
          return {
            id,
            partitions,
            replicas: replicaCountOf(context, { replicas }),
            configs: describeConfigs(topics, configs),
          };
        }),
      }))),
    }),

    async DeleteTopics(request) {
      await topics.refresh();
      const wanted = [...request.topics, ...request.names.map((name) => ({ name, id: undefined }))];
      return {
        topics: await Promise.all(wanted.map(async (topic) => {
          const name = topic.name ?? topics.byId(topic.id!)?.name ?? null;
          const result = name === null
            ? { error: ERRORS.unknown_topic_id }
            : await attempt(() => make({ kind: "delete", name }));
          return { ...topic, name, ...result };
        })),
      };
    },

    CreatePartitions: async ({ topics, validateOnly }) => ({
      topics: await Promise.all(topics.map(async ({ name, partitions, assignments }) => ({
        name,
        ...await attempt(() => {
          const added = (assignments ?? []).map(({ brokers }, i, all) => ({
            partition: partitions - all.length + i,
            brokers,
          }));
          return make({ kind: "grow", name, partitions, ...placementOf(added), validateOnly });
        }),
      }))),
    }),

    async ListConfigResources({ types }, call) {
      // Version 0 lists only the subscriptions to client metrics.
      if (call.version === 0) return {};
      const known = [TOPIC_RESOURCE, BROKER_RESOURCE, ...ABSENT_RESOURCES];
      if (!types.every((type) => known.includes(type))) {
        return { error: ERRORS.unsupported_version };
      }

      await Promise.all([topics.refresh(), peers.ready]);
      const resources = [
        ...call.brokers().map(({ id }) => ({ type: BROKER_RESOURCE, name: `${id}` })),
        ...listedTopics().map(({ name }) => ({ type: TOPIC_RESOURCE, name })),
      ];
      return {
        resources: resources.filter(({ type }) => types.length === 0 || types.includes(type)),
      };
    },

    async DescribeConfigs({ resources, withSynonyms, withDocumentation }, call) {
      await topics.refresh();
      return {
        resources: await Promise.all(resources.map(async ({ type, name, keys }) => ({
          type,
          name,
          ...await attempt(() => {
            if (type !== TOPIC_RESOURCE && type !== BROKER_RESOURCE) {
              throw refusal("invalid_request", "only topics and brokers have configs");
            }
            const all = type === BROKER_RESOURCE
              ? brokerConfigs(name, call)
              : describeConfigs(topics, topics.require(name).configs, withSynonyms);
            const configs = all.filter(({ name }) => !keys?.length || keys.includes(name));
            const helpOf = type === BROKER_RESOURCE ? brokerConfigHelp : topicConfigHelp;
            return {
              configs: configs.map((config) => ({
                ...config,
                type: typeOfConfig(config.name),
                documentation: withDocumentation ? helpOf(config.name) : undefined,
              })),
            };
          }),
        }))),
      };
    },

    AlterConfigs: (request) => alter(request, true),
    IncrementalAlterConfigs: (request) => alter(request, false),
  };
}
