/**
 * Kafka's requests and responses in the notation of codec.ts, after the specifications in
 * `clients/src/main/resources/common/message` of Apache Kafka 3.9 to 4.1. Fields that mean the same
 * have the same name in every message here.
 */
import type { Decoded, Encodable } from "./codec.ts";

const TOPIC_ERRORS = [{
  name: "string",
  partitions: [{ partition: "i32", error: "i16" }],
}] as const;
const TOPIC_PARTITIONS = { name: "string", partitions: ["i32"] } as const;
const COMMITTED = {
  name: "string",
  partitions: [{
    partition: "i32",
    offset: "i64",
    leaderEpoch: "i32 5+ =-1",
    metadata: "string?",
    error: "i16",
  }],
} as const;
const IDENTIFIED_PARTITIONS = { id: "uuid", partitions: ["i32"] } as const;
const NAMED_ASSIGNMENT = [{ topics: [{ id: "uuid", ...TOPIC_PARTITIONS }] }, "one"] as const;
const PRODUCER = { transactionalId: "string", producerId: "i64", producerEpoch: "i16" } as const;
const ALTERED = {
  throttleMs: "i32",
  resources: [{ error: "i16", message: "string?", type: "i8", name: "string" }],
} as const;
const BROKER = { id: "i32", hostname: "string", port: "i32" } as const;
const OUTCOME = { error: "i16", message: "string?" } as const;
const PARTITION_OUTCOMES = [{
  name: "string",
  partitions: [{ partition: "i32", ...OUTCOME }],
}] as const;
const ACL = {
  type: "i8",
  name: "string?",
  pattern: "i8 1+ =3",
  principal: "string?",
  host: "string?",
  operation: "i8",
  permission: "i8",
} as const;
const CURSOR = [{ name: "string", partition: "i32" }, "optional"] as const;
const QUORUM_REPLICAS = [{
  id: "i32",
  directoryId: "uuid 2+",
  endOffset: "i64 =-1",
  lastFetchTime: "i64 1+ =-1",
  lastCaughtUpTime: "i64 1+ =-1",
}] as const;
/** A list that is always empty here. */
const NONE = ["i8"] as const;

/** Each API's key, its lowest and highest versions, and its first flexible one. */
export const APIS = {
  Produce: {
    key: 0,
    versions: [0, 11],
    flexible: 9,
    request: {
      transactionalId: "string? 3+",
      acks: "i16",
      timeoutMs: "i32",
      topics: [{
        name: "string 0-12",
        id: "uuid 13+",
        partitions: [{ partition: "i32", records: "bytes" }],
      }],
    },
    response: {
      topics: [{
        name: "string 0-12",
        id: "uuid 13+",
        partitions: [{
          partition: "i32",
          error: "i16",
          offset: "i64 =-1",
          appendTime: "i64 2+ =-1",
          startOffset: "i64 5+ =-1",
          recordErrors: [{ index: "i32", message: "string?" }, "8+"],
          message: "string? 8+",
        }],
      }],
      throttleMs: "i32 1+",
    },
  },
  Fetch: {
    key: 1,
    versions: [0, 17],
    flexible: 12,
    request: {
      replicaId: "i32 0-14 =-1",
      maxWaitMs: "i32",
      minBytes: "i32",
      maxBytes: "i32 3+ =2147483647",
      isolation: "i8 4+",
      sessionId: "i32 7+",
      sessionEpoch: "i32 7+ =-1",
      topics: [{
        name: "string 0-12",
        id: "uuid 13+",
        partitions: [{
          partition: "i32",
          leaderEpoch: "i32 9+ =-1",
          offset: "i64",
          lastFetchedEpoch: "i32 12+ =-1",
          startOffset: "i64 5+ =-1",
          maxBytes: "i32",
        }],
      }],
      forgotten: [{ name: "string 7-12", id: "uuid 13+", partitions: ["i32"] }, "7+"],
      rack: "string 11+",
    },
    response: {
      throttleMs: "i32 1+",
      error: "i16 7+",
      sessionId: "i32 7+",
      topics: [{
        name: "string 0-12",
        id: "uuid 13+",
        partitions: [{
          partition: "i32",
          error: "i16",
          highWatermark: "i64 =-1",
          stableOffset: "i64 4+ =-1",
          startOffset: "i64 5+ =-1",
          aborted: [{ producerId: "i64", firstOffset: "i64" }, "? 4+"],
          preferredReplica: "i32 11+ =-1",
          records: "bytes",
        }],
      }],
    },
  },
  ListOffsets: {
    key: 2,
    versions: [0, 9],
    flexible: 6,
    request: {
      replicaId: "i32 =-1",
      isolation: "i8 2+",
      topics: [{
        name: "string",
        partitions: [{
          partition: "i32",
          leaderEpoch: "i32 4+ =-1",
          timestamp: "i64",
          maxOffsets: "i32 0-0 =1",
        }],
      }],
      timeoutMs: "i32 10+",
    },
    response: {
      throttleMs: "i32 2+",
      topics: [{
        name: "string",
        partitions: [{
          partition: "i32",
          error: "i16",
          offsets: ["i64", "0-0"],
          timestamp: "i64 1+ =-1",
          offset: "i64 1+ =-1",
          leaderEpoch: "i32 4+ =-1",
        }],
      }],
    },
  },
  Metadata: {
    key: 3,
    versions: [0, 12],
    flexible: 9,
    request: {
      topics: [{ id: "uuid 10+", name: "string?" }, "?"],
      autoCreate: "bool 4+ =true",
      withClusterOperations: "bool 8-10",
      withTopicOperations: "bool 8+",
    },
    response: {
      throttleMs: "i32 3+",
      brokers: [{ ...BROKER, rack: "string? 1+" }],
      clusterId: "string? 2+",
      controller: "i32 1+ =-1",
      topics: [{
        error: "i16",
        name: "string",
        id: "uuid 10+",
        isInternal: "bool 1+",
        partitions: [{
          error: "i16",
          partition: "i32",
          leader: "i32",
          leaderEpoch: "i32 7+ =-1",
          replicas: ["i32"],
          inSync: ["i32"],
          offline: ["i32", "5+"],
        }],
        operations: "i32 8+ =-2147483648",
      }],
      operations: "i32 8-10 =-2147483648",
    },
  },
  OffsetCommit: {
    key: 8,
    versions: [0, 9],
    flexible: 8,
    request: {
      groupId: "string",
      generation: "i32 1+ =-1",
      memberId: "string 1+",
      instanceId: "string? 7+",
      retentionMs: "i64 2-4 =-1",
      topics: [{
        name: "string",
        partitions: [{
          partition: "i32",
          offset: "i64",
          leaderEpoch: "i32 6+ =-1",
          timestamp: "i64 1-1 =-1",
          metadata: "string?",
        }],
      }],
    },
    response: { throttleMs: "i32 3+", topics: TOPIC_ERRORS },
  },
  OffsetFetch: {
    key: 9,
    versions: [0, 9],
    flexible: 6,
    request: {
      groupId: "string 0-7",
      topics: [TOPIC_PARTITIONS, "? 0-7"],
      groups: [{
        groupId: "string",
        memberId: "string? 9+",
        memberEpoch: "i32 9+ =-1",
        topics: [TOPIC_PARTITIONS, "?"],
      }, "8+"],
      requireStable: "bool 7+",
    },
    response: {
      throttleMs: "i32 3+",
      topics: [COMMITTED, "0-7"],
      error: "i16 2-7",
      groups: [{ groupId: "string", topics: [COMMITTED], error: "i16" }, "8+"],
    },
  },
  FindCoordinator: {
    key: 10,
    versions: [0, 5],
    flexible: 3,
    request: { key: "string 0-3", type: "i8 1+", keys: ["string", "4+"] },
    response: {
      throttleMs: "i32 1+",
      error: "i16 0-3",
      message: "string? 1-3",
      id: "i32 0-3",
      hostname: "string 0-3",
      port: "i32 0-3",
      coordinators: [{ key: "string", ...BROKER, error: "i16", message: "string?" }, "4+"],
    },
  },
  JoinGroup: {
    key: 11,
    versions: [0, 9],
    flexible: 6,
    request: {
      groupId: "string",
      sessionTimeoutMs: "i32",
      rebalanceTimeoutMs: "i32 1+ =-1",
      memberId: "string",
      instanceId: "string? 5+",
      protocolType: "string",
      protocols: [{ name: "string", metadata: "bytes" }],
      reason: "string? 8+",
    },
    response: {
      throttleMs: "i32 2+",
      error: "i16",
      generation: "i32 =-1",
      protocolType: "string? 7+",
      protocol: "string",
      leader: "string",
      skipAssignment: "bool 9+",
      memberId: "string",
      members: [{ memberId: "string", instanceId: "string? 5+", metadata: "bytes" }],
    },
  },
  Heartbeat: {
    key: 12,
    versions: [0, 4],
    flexible: 4,
    request: { groupId: "string", generation: "i32", memberId: "string", instanceId: "string? 3+" },
    response: { throttleMs: "i32 1+", error: "i16" },
  },
  LeaveGroup: {
    key: 13,
    versions: [0, 5],
    flexible: 4,
    request: {
      groupId: "string",
      memberId: "string 0-2",
      members: [{ memberId: "string", instanceId: "string?", reason: "string? 5+" }, "3+"],
    },
    response: {
      throttleMs: "i32 1+",
      error: "i16",
      members: [{ memberId: "string", instanceId: "string?", error: "i16" }, "3+"],
    },
  },
  SyncGroup: {
    key: 14,
    versions: [0, 5],
    flexible: 4,
    request: {
      groupId: "string",
      generation: "i32",
      memberId: "string",
      instanceId: "string? 3+",
      protocolType: "string? 5+",
      protocol: "string? 5+",
      assignments: [{ memberId: "string", assignment: "bytes" }],
    },
    response: {
      throttleMs: "i32 1+",
      error: "i16",
      protocolType: "string? 5+",
      protocol: "string? 5+",
      assignment: "bytes",
    },
  },
  DescribeGroups: {
    key: 15,
    versions: [0, 5],
    flexible: 5,
    request: { groups: ["string"], withOperations: "bool 3+" },
    response: {
      throttleMs: "i32 1+",
      groups: [{
        error: "i16",
        groupId: "string",
        state: "string",
        protocolType: "string",
        protocol: "string",
        members: [{
          memberId: "string",
          instanceId: "string? 4+",
          clientId: "string",
          clientHost: "string",
          metadata: "bytes",
          assignment: "bytes",
        }],
        operations: "i32 3+ =-2147483648",
      }],
    },
  },
  ListGroups: {
    key: 16,
    versions: [0, 5],
    flexible: 3,
    request: { states: ["string", "4+"], types: ["string", "5+"] },
    response: {
      throttleMs: "i32 1+",
      error: "i16",
      groups: [{
        groupId: "string",
        protocolType: "string",
        state: "string 4+",
        type: "string 5+",
      }],
    },
  },
  SaslHandshake: {
    key: 17,
    versions: [0, 1],
    flexible: Infinity,
    request: { mechanism: "string" },
    response: { error: "i16", mechanisms: ["string"] },
  },
  ApiVersions: {
    key: 18,
    versions: [0, 4],
    flexible: 3,
    request: { softwareName: "string 3+", softwareVersion: "string 3+" },
    response: {
      error: "i16",
      apis: [{ key: "i16", min: "i16", max: "i16" }],
      throttleMs: "i32 1+",
    },
  },
  CreateTopics: {
    key: 19,
    versions: [0, 7],
    flexible: 5,
    request: {
      topics: [{
        name: "string",
        partitions: "i32 =-1",
        replicas: "i16 =-1",
        assignments: [{ partition: "i32", brokers: ["i32"] }],
        configs: [{ name: "string", value: "string?" }],
      }],
      timeoutMs: "i32",
      validateOnly: "bool 1+",
    },
    response: {
      throttleMs: "i32 2+",
      topics: [{
        name: "string",
        id: "uuid 7+",
        error: "i16",
        message: "string? 1+",
        partitions: "i32 5+ =-1",
        replicas: "i16 5+ =-1",
        configs: [
          { name: "string", value: "string?", isReadOnly: "bool", source: "i8", isSecret: "bool" },
          "? 5+",
        ],
      }],
    },
  },
  DeleteTopics: {
    key: 20,
    versions: [0, 6],
    flexible: 4,
    request: {
      topics: [{ name: "string?", id: "uuid" }, "6+"],
      names: ["string", "0-5"],
      timeoutMs: "i32",
    },
    response: {
      throttleMs: "i32 1+",
      topics: [{ name: "string?", id: "uuid 6+", error: "i16", message: "string? 5+" }],
    },
  },
  DeleteRecords: {
    key: 21,
    versions: [0, 2],
    flexible: 2,
    request: {
      topics: [{ name: "string", partitions: [{ partition: "i32", offset: "i64" }] }],
      timeoutMs: "i32",
    },
    response: {
      throttleMs: "i32",
      topics: [{
        name: "string",
        partitions: [{ partition: "i32", startOffset: "i64 =-1", error: "i16" }],
      }],
    },
  },
  InitProducerId: {
    key: 22,
    versions: [0, 5],
    flexible: 2,
    request: {
      transactionalId: "string?",
      timeoutMs: "i32",
      producerId: "i64 3+ =-1",
      producerEpoch: "i16 3+ =-1",
    },
    response: { throttleMs: "i32", error: "i16", producerId: "i64 =-1", producerEpoch: "i16 =-1" },
  },
  OffsetForLeaderEpoch: {
    key: 23,
    versions: [0, 4],
    flexible: 4,
    request: {
      replicaId: "i32 3+ =-2",
      topics: [{
        name: "string",
        partitions: [{ partition: "i32", currentEpoch: "i32 2+ =-1", leaderEpoch: "i32" }],
      }],
    },
    response: {
      throttleMs: "i32 2+",
      topics: [{
        name: "string",
        partitions: [{
          error: "i16",
          partition: "i32",
          leaderEpoch: "i32 1+ =-1",
          endOffset: "i64 =-1",
        }],
      }],
    },
  },
  AddPartitionsToTxn: {
    key: 24,
    versions: [0, 3],
    flexible: 3,
    request: { ...PRODUCER, topics: [TOPIC_PARTITIONS] },
    response: { throttleMs: "i32", topics: TOPIC_ERRORS },
  },
  AddOffsetsToTxn: {
    key: 25,
    versions: [0, 4],
    flexible: 3,
    request: { ...PRODUCER, groupId: "string" },
    response: { throttleMs: "i32", error: "i16" },
  },
  EndTxn: {
    key: 26,
    versions: [0, 4],
    flexible: 3,
    request: { ...PRODUCER, isCommit: "bool" },
    response: { throttleMs: "i32", error: "i16" },
  },
  TxnOffsetCommit: {
    key: 28,
    versions: [0, 4],
    flexible: 3,
    request: {
      transactionalId: "string",
      groupId: "string",
      producerId: "i64",
      producerEpoch: "i16",
      generation: "i32 3+ =-1",
      memberId: "string 3+",
      instanceId: "string? 3+",
      topics: [{
        name: "string",
        partitions: [
          { partition: "i32", offset: "i64", leaderEpoch: "i32 2+ =-1", metadata: "string?" },
        ],
      }],
    },
    response: { throttleMs: "i32", topics: TOPIC_ERRORS },
  },
  DescribeAcls: {
    key: 29,
    versions: [0, 3],
    flexible: 2,
    request: ACL,
    response: { throttleMs: "i32", ...OUTCOME, resources: NONE },
  },
  CreateAcls: {
    key: 30,
    versions: [0, 3],
    flexible: 2,
    request: { acls: [ACL] },
    response: { throttleMs: "i32", results: [OUTCOME] },
  },
  DeleteAcls: {
    key: 31,
    versions: [0, 3],
    flexible: 2,
    request: { acls: [ACL] },
    response: { throttleMs: "i32", results: [{ ...OUTCOME, matches: NONE }] },
  },
  DescribeConfigs: {
    key: 32,
    versions: [0, 4],
    flexible: 4,
    request: {
      resources: [{ type: "i8", name: "string", keys: ["string", "?"] }],
      withSynonyms: "bool 1+",
      withDocumentation: "bool 3+",
    },
    response: {
      throttleMs: "i32",
      resources: [{
        error: "i16",
        message: "string?",
        type: "i8",
        name: "string",
        configs: [{
          name: "string",
          value: "string?",
          isReadOnly: "bool",
          isDefault: "bool 0-0",
          source: "i8 1+",
          isSecret: "bool",
          synonyms: [{ name: "string", value: "string?", source: "i8" }, "1+"],
          type: "i8 3+",
          documentation: "string? 3+",
        }],
      }],
    },
  },
  AlterConfigs: {
    key: 33,
    versions: [0, 2],
    flexible: 2,
    request: {
      resources: [{ type: "i8", name: "string", configs: [{ name: "string", value: "string?" }] }],
      validateOnly: "bool",
    },
    response: ALTERED,
  },
  AlterReplicaLogDirs: {
    key: 34,
    versions: [0, 2],
    flexible: 2,
    request: { folders: [{ path: "string", topics: [TOPIC_PARTITIONS] }] },
    response: { throttleMs: "i32", topics: TOPIC_ERRORS },
  },
  DescribeLogDirs: {
    key: 35,
    versions: [0, 4],
    flexible: 2,
    request: { topics: [TOPIC_PARTITIONS, "?"] },
    response: {
      throttleMs: "i32",
      error: "i16 3+",
      folders: [{
        error: "i16",
        path: "string",
        topics: [{
          name: "string",
          partitions: [{ partition: "i32", sizeBytes: "i64", lag: "i64", isFuture: "bool" }],
        }],
        totalBytes: "i64 4+ =-1",
        usableBytes: "i64 4+ =-1",
      }],
    },
  },
  SaslAuthenticate: {
    key: 36,
    versions: [0, 2],
    flexible: 2,
    request: { token: "bytes" },
    response: { error: "i16", message: "string?", token: "bytes", lifetimeMs: "i64 1+" },
  },
  CreatePartitions: {
    key: 37,
    versions: [0, 3],
    flexible: 2,
    request: {
      topics: [{ name: "string", partitions: "i32", assignments: [{ brokers: ["i32"] }, "?"] }],
      timeoutMs: "i32",
      validateOnly: "bool",
    },
    response: { throttleMs: "i32", topics: [{ name: "string", error: "i16", message: "string?" }] },
  },
  DeleteGroups: {
    key: 42,
    versions: [0, 2],
    flexible: 2,
    request: { groups: ["string"] },
    response: { throttleMs: "i32", groups: [{ groupId: "string", error: "i16" }] },
  },
  ElectLeaders: {
    key: 43,
    versions: [0, 2],
    flexible: 2,
    request: { type: "i8 1+", topics: [TOPIC_PARTITIONS, "?"], timeoutMs: "i32" },
    response: { throttleMs: "i32", error: "i16 1+", topics: PARTITION_OUTCOMES },
  },
  IncrementalAlterConfigs: {
    key: 44,
    versions: [0, 1],
    flexible: 1,
    request: {
      resources: [{
        type: "i8",
        name: "string",
        configs: [{ name: "string", operation: "i8", value: "string?" }],
      }],
      validateOnly: "bool",
    },
    response: ALTERED,
  },
  AlterPartitionReassignments: {
    key: 45,
    versions: [0, 0],
    flexible: 0,
    request: {
      timeoutMs: "i32",
      topics: [{ name: "string", partitions: [{ partition: "i32", replicas: ["i32", "?"] }] }],
    },
    response: { throttleMs: "i32", ...OUTCOME, topics: PARTITION_OUTCOMES },
  },
  ListPartitionReassignments: {
    key: 46,
    versions: [0, 0],
    flexible: 0,
    request: { timeoutMs: "i32", topics: [TOPIC_PARTITIONS, "?"] },
    response: { throttleMs: "i32", ...OUTCOME, topics: NONE },
  },
  OffsetDelete: {
    key: 47,
    versions: [0, 0],
    flexible: Infinity,
    request: { groupId: "string", topics: [TOPIC_PARTITIONS] },
    response: { error: "i16", throttleMs: "i32", topics: TOPIC_ERRORS },
  },
  DescribeClientQuotas: {
    key: 48,
    versions: [0, 1],
    flexible: 1,
    request: { filters: [{ entity: "string", type: "i8", match: "string?" }], isStrict: "bool" },
    response: { throttleMs: "i32", ...OUTCOME, entries: NONE },
  },
  DescribeQuorum: {
    key: 55,
    versions: [0, 2],
    flexible: 0,
    request: { topics: [{ name: "string", partitions: [{ partition: "i32" }] }] },
    response: {
      error: "i16",
      message: "string? 2+",
      topics: [{
        name: "string",
        partitions: [{
          partition: "i32",
          error: "i16",
          message: "string? 2+",
          leader: "i32 =-1",
          leaderEpoch: "i32",
          highWatermark: "i64",
          voters: QUORUM_REPLICAS,
          observers: QUORUM_REPLICAS,
        }],
      }],
      nodes: [
        { id: "i32", listeners: [{ name: "string", hostname: "string", port: "u16" }] },
        "2+",
      ],
    },
  },
  DescribeCluster: {
    key: 60,
    versions: [0, 1],
    flexible: 0,
    request: { withOperations: "bool", endpointType: "i8 1+ =1" },
    response: {
      throttleMs: "i32",
      error: "i16",
      message: "string?",
      endpointType: "i8 1+ =1",
      clusterId: "string",
      controller: "i32 =-1",
      brokers: [{ ...BROKER, rack: "string?" }],
      operations: "i32 =-2147483648",
    },
  },
  DescribeProducers: {
    key: 61,
    versions: [0, 0],
    flexible: 0,
    request: { topics: [TOPIC_PARTITIONS] },
    response: {
      throttleMs: "i32",
      topics: [{
        name: "string",
        partitions: [{
          partition: "i32",
          ...OUTCOME,
          producers: [{
            producerId: "i64",
            epoch: "i32",
            lastSequence: "i32",
            lastTimestamp: "i64 =-1",
            coordinatorEpoch: "i32 =-1",
            transactionOffset: "i64 =-1",
          }],
        }],
      }],
    },
  },
  DescribeTransactions: {
    key: 65,
    versions: [0, 0],
    flexible: 0,
    request: { ids: ["string"] },
    response: {
      throttleMs: "i32",
      transactions: [{
        error: "i16",
        transactionalId: "string",
        state: "string",
        timeoutMs: "i32",
        time: "i64",
        producerId: "i64",
        producerEpoch: "i16",
        topics: [TOPIC_PARTITIONS],
      }],
    },
  },
  ListTransactions: {
    key: 66,
    versions: [0, 1],
    flexible: 0,
    request: { states: ["string"], producerIds: ["i64"], minDurationMs: "i64 1+ =-1" },
    response: {
      throttleMs: "i32",
      error: "i16",
      unknown: ["string"],
      transactions: [{ transactionalId: "string", producerId: "i64", state: "string" }],
    },
  },
  ConsumerGroupHeartbeat: {
    key: 68,
    versions: [0, 1],
    flexible: 0,
    request: {
      groupId: "string",
      memberId: "string",
      epoch: "i32",
      instanceId: "string?",
      rack: "string?",
      rebalanceTimeoutMs: "i32 =-1",
      topicNames: ["string", "?"],
      topicPattern: "string? 1+",
      assignor: "string?",
      owned: [IDENTIFIED_PARTITIONS, "?"],
    },
    response: {
      throttleMs: "i32",
      ...OUTCOME,
      memberId: "string?",
      epoch: "i32",
      intervalMs: "i32",
      assignment: [{ topics: [IDENTIFIED_PARTITIONS] }, "optional"],
    },
  },
  ConsumerGroupDescribe: {
    key: 69,
    versions: [0, 0],
    flexible: 0,
    request: { groups: ["string"], withOperations: "bool" },
    response: {
      throttleMs: "i32",
      groups: [{
        ...OUTCOME,
        groupId: "string",
        state: "string",
        epoch: "i32",
        assignmentEpoch: "i32",
        assignor: "string",
        members: [{
          memberId: "string",
          instanceId: "string?",
          rack: "string?",
          epoch: "i32",
          clientId: "string",
          clientHost: "string",
          topicNames: ["string"],
          topicPattern: "string?",
          assignment: NAMED_ASSIGNMENT,
          target: NAMED_ASSIGNMENT,
        }],
        operations: "i32 =-2147483648",
      }],
    },
  },
  ListConfigResources: {
    key: 74,
    versions: [0, 1],
    flexible: 0,
    request: { types: ["i8", "1+"] },
    response: {
      throttleMs: "i32",
      error: "i16",
      resources: [{ name: "string", type: "i8 1+ =16" }],
    },
  },
  DescribeTopicPartitions: {
    key: 75,
    versions: [0, 0],
    flexible: 0,
    request: { topics: [{ name: "string" }], maxPartitions: "i32 =2000", cursor: CURSOR },
    response: {
      throttleMs: "i32",
      topics: [{
        error: "i16",
        name: "string?",
        id: "uuid",
        isInternal: "bool",
        partitions: [{
          error: "i16",
          partition: "i32",
          leader: "i32",
          leaderEpoch: "i32 =-1",
          replicas: ["i32"],
          inSync: ["i32"],
          eligible: ["i32", "?"],
          lastEligible: ["i32", "?"],
          offline: ["i32"],
        }],
        operations: "i32 =-2147483648",
      }],
      cursor: CURSOR,
    },
  },
} as const;

/**
 * Higher versions, each with the release that has brought it, in order. Clients infer the release
 * from them, so only a broker of that `kafkaVersion` offers them. Any broker answers them.
 */
export const LATER_VERSIONS: readonly { api: ApiName; version: number; since: string }[] = [
  { api: "Produce", version: 12, since: "4.0" },
  { api: "ListOffsets", version: 10, since: "4.0" },
  { api: "Produce", version: 13, since: "4.1" },
];

/** The start of what a group's member of the type `consumer` asks for; later versions add to it. */
export const SUBSCRIPTION = { version: "i16", topics: ["string"], userData: "bytes?" } as const;
/** The partitions that such a member gets. */
export const ASSIGNMENT = {
  version: "i16",
  topics: [TOPIC_PARTITIONS],
  userData: "bytes?",
} as const;

/** The timestamps that have a meaning of their own in ListOffsets. */
export const LATEST = -1;
export const EARLIEST = -2;
export const MAX_TIMESTAMP = -3;
export const EARLIEST_LOCAL = -4;
export const LATEST_TIERED = -5;
/** The `endpointType` of DescribeCluster. */
export const BROKER_ENDPOINTS = 1;
export const CONTROLLER_ENDPOINTS = 2;
/** The `type` of a resource that has configs. */
export const TOPIC_RESOURCE = 2;
export const BROKER_RESOURCE = 4;
export const READ_COMMITTED = 1;

export type ApiName = keyof typeof APIS;
export type Request<Name extends ApiName> = Decoded<(typeof APIS)[Name]["request"]>;
export type Response<Name extends ApiName> = Decoded<(typeof APIS)[Name]["response"]>;
export type NewRequest<Name extends ApiName> = Encodable<(typeof APIS)[Name]["request"]>;
export type NewResponse<Name extends ApiName> = Encodable<(typeof APIS)[Name]["response"]>;
