import { CLIENT_TLS_RULES, type ClientTls } from "../../../_internal/net/dial.ts";
import { checkOptions, checkValue, integer, oneOf } from "../../../_internal/options.ts";
import { EARLIEST, LATEST, TOPIC_RESOURCE } from "../kafka/protocol/apis.ts";
import { check, hasCode } from "../kafka/protocol/kafka_error.ts";
import { MECHANISMS, type SaslMechanism } from "../kafka/protocol/sasl.ts";
import { checkListing, checkPartition, checkPartitions, Cluster } from "./cluster.ts";
import {
  commitOffsets,
  committedOffsets,
  decodeFetched,
  fetchFrom,
  listOffset,
} from "./offsets.ts";
import { socketNetwork } from "./_sockets.ts";
import { KafkaConsumer, type KafkaConsumerOptions } from "./kafka_consumer.ts";
import { KafkaProducer, type KafkaProducerOptions } from "./kafka_producer.ts";
import type { KafkaRecord, TopicOffset, TopicPartition } from "./records.ts";

/** Options of {@linkcode KafkaClient.connect}. */
export interface KafkaClientOptions {
  /** The name by which brokers know the client. Default: `groundwork`. */
  clientId?: string | undefined;
  /** How long a response may take, and how long a failing operation is retried. Default: 30 s. */
  timeoutMs?: number | undefined;
  /** Turns on TLS, as the scheme `kafkas:` does. */
  tls?: ClientTls | undefined;
  /** How the URL's user logs in. Default: `SCRAM-SHA-256`. */
  mechanism?: SaslMechanism | undefined;
}

/** Options of {@linkcode KafkaClient.createTopic}. */
export interface TopicOptions {
  /** Default: the broker's choice. */
  partitions?: number | undefined;
  /** Kafka's topic configs, such as `{ "retention.ms": 3_600_000 }`. */
  configs?: Readonly<Record<string, string | number>> | undefined;
}

/** Options of {@linkcode KafkaClient.read}. */
export interface KafkaReadOptions {
  /** How long to wait at the partition's end. Default: 0. */
  waitMs?: number | undefined;
  /** The most to read beyond the first batch. Default: 1 MiB. */
  maxBytes?: number | undefined;
  /** Rejects with its reason. */
  signal?: AbortSignal | undefined;
}

/** A topic with its partitions. */
export interface TopicInfo {
  /** The topic's name. */
  name: string;
  /** Each partition's leader, its first offset, and the offset after its last durable record. */
  partitions: { partition: number; leader: number; startOffset: number; endOffset: number }[];
}

/** A consumer group with its positions. */
export interface GroupInfo {
  /** The group's id. */
  groupId: string;
  /** `Stable`, `Empty`, `PreparingRebalance` or `CompletingRebalance`. */
  state: string;
  /** Its members. */
  members: { memberId: string; clientId: string; clientHost: string }[];
  /** Its committed offsets, each with the number of offsets that follow it. */
  offsets: (TopicOffset & { lag: number })[];
  /** The sum of those. */
  lag: number;
}

const RULES = {
  clientId: "string",
  timeoutMs: integer(1, 2 ** 31 - 1),
  tls: "object",
  mechanism: oneOf(...MECHANISMS),
} as const;
const READ_RULES = {
  waitMs: integer(0, 2 ** 31 - 1),
  maxBytes: integer(1, 2 ** 31 - 1),
  signal: "signal",
} as const;
const COUNT = integer(1, 2 ** 31 - 1);
const [SET, DELETE] = [0, 1];

function checkPlace(owner: string, { topic, partition, offset }: TopicOffset): void {
  checkValue(owner, "topic", topic, "string");
  checkValue(owner, "partition", partition, integer(0, 2 ** 31 - 1));
  checkValue(owner, "offset", offset, integer(0));
}

/**
 * A client of Kafka's protocol: it makes producers and consumers, and manages topics and groups. Its
 * methods retry while leaders move, and throw `KafkaError`.
 */
export class KafkaClient implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #children = new Set<{ close(): Promise<void> }>();

  /** @internal */
  constructor(cluster: unknown) {
    this.#cluster = cluster as Cluster;
  }

  /**
   * Connects to a cluster by one or more of its brokers: `kafka://USER:PASSWORD@HOST:PORT`.
   *
   * @throws {KafkaError} `network_exception` if none answers, or `sasl_authentication_failed`.
   */
  static async connect(
    url: string | readonly string[],
    options: KafkaClientOptions = {},
  ): Promise<KafkaClient> {
    options = checkOptions("KafkaClient.connect()", options, RULES);
    checkOptions("KafkaClient.connect()", options.tls, CLIENT_TLS_RULES);
    const urls = checkValue("KafkaClient.connect()", "url", [url].flat(), "strings");
    const cluster = new Cluster(socketNetwork(urls, options), options);
    await cluster.greet();
    return new KafkaClient(cluster);
  }

  #adopt<Child extends { close(): Promise<void> }>(make: (onClose: () => void) => Child): Child {
    const child = make(() => this.#children.delete(child));
    this.#children.add(child);
    return child;
  }

  /** Makes a producer. */
  producer<Key = string | Uint8Array, Value = string | Uint8Array>(
    options: KafkaProducerOptions<Key, Value> = {},
  ): KafkaProducer<Key, Value> {
    return this.#adopt((onClose) => new KafkaProducer(this.#cluster, options, onClose));
  }

  /** Makes a consumer, which joins its group when it is first asked for records. */
  consumer<Key = Uint8Array, Value = Uint8Array>(
    options: KafkaConsumerOptions<Key, Value>,
  ): KafkaConsumer<Key, Value> {
    return this.#adopt((onClose) => new KafkaConsumer(this.#cluster, options, onClose));
  }

  /**
   * Reads committed records of one partition, without a group. `nextOffset` is where to go on, and
   * can grow without any record.
   *
   * @throws {KafkaError} `offset_out_of_range` if the partition does not have the offset.
   */
  async read(
    from: TopicOffset,
    options: KafkaReadOptions = {},
  ): Promise<{ records: KafkaRecord[]; nextOffset: number }> {
    checkPlace("read()", from);
    const { waitMs = 0, maxBytes, signal } = checkOptions("read()", options, READ_RULES);
    const cluster = this.#cluster;
    const part = await cluster.retry(async () => {
      const leader = await cluster.leader(from.topic, from.partition);
      const { topics } = await fetchFrom(cluster, leader, [from], { waitMs, maxBytes, signal });
      checkPartitions("fetch from", { topics });
      return topics[0]!.partitions[0]!;
    }, signal);
    return decodeFetched(from, part);
  }

  /** Returns a partition's first offset, its end, or the first offset from a time on, else its end. */
  async offsetOf(place: TopicPartition, when: "earliest" | "latest" | number): Promise<number> {
    checkPlace("offsetOf()", { ...place, offset: 0 });
    const timestamp = when === "earliest"
      ? EARLIEST
      : when === "latest"
      ? LATEST
      : checkValue("offsetOf()", "when", when, integer(0));
    const offset = await listOffset(this.#cluster, place, timestamp);
    return offset >= 0 ? offset : listOffset(this.#cluster, place, LATEST);
  }

  /** Runs a change of a topic on the controller. */
  #control(
    action: string,
    name: string,
    send: (cluster: Cluster, controller: number | "any") => Promise<{ error: number }[]>,
  ): Promise<void> {
    const cluster = this.#cluster;
    return cluster.retryWrite(async () => {
      checkValue("a KafkaClient", "topic", name, "string");
      const { controller } = await cluster.metadata([]);
      const [result] = await send(cluster, controller < 0 ? "any" : controller);
      cluster.forget();
      check(`${action} ${name}`, result!);
    });
  }

  /** Creates a topic, and returns false if it exists already. */
  async createTopic(name: string, options: TopicOptions = {}): Promise<boolean> {
    const rules = { partitions: COUNT, configs: "object" } as const;
    const { partitions, configs = {} } = checkOptions("createTopic()", options, rules);
    const list = Object.entries(configs).map(([name, value]) => ({ name, value: String(value) }));
    try {
      await this.#control("create the topic", name, async (cluster, controller) => {
        const request = {
          topics: [{ name, partitions, configs: list }],
          timeoutMs: cluster.timeoutMs,
        };
        return (await cluster.send(controller, "CreateTopics", request)).topics;
      });
      this.#cluster.noteTopic(name, true);
      return true;
    } catch (error) {
      if (hasCode(error, "topic_already_exists")) return false;
      throw error;
    }
  }

  /** Deletes a topic with its records. */
  async deleteTopic(name: string): Promise<void> {
    await this.#control("delete the topic", name, async (cluster, controller) => {
      const request = { names: [name], timeoutMs: cluster.timeoutMs };
      return (await cluster.send(controller, "DeleteTopics", request)).topics;
    });
    this.#cluster.noteTopic(name, false);
  }

  /** Raises a topic's number of partitions, which changes the partitions of its keys. */
  setPartitions(name: string, partitions: number): Promise<void> {
    return this.#control("add partitions to", name, async (cluster, controller) => {
      checkValue("setPartitions()", "partitions", partitions, COUNT);
      const request = { topics: [{ name, partitions }], timeoutMs: cluster.timeoutMs };
      return (await cluster.send(controller, "CreatePartitions", request)).topics;
    });
  }

  /** Returns a topic's configs, with their defaults. */
  configs(name: string): Promise<Record<string, string | null>> {
    return this.#cluster.retry(async () => {
      const request = { resources: [{ type: TOPIC_RESOURCE, name }] };
      const [topic] = (await this.#cluster.send("any", "DescribeConfigs", request)).resources;
      checkPartition("read the configs of", name, topic!);
      return Object.fromEntries(topic!.configs.map(({ name, value }) => [name, value]));
    });
  }

  /** Changes some configs of a topic. Null brings back a default. */
  setConfigs(
    name: string,
    changes: Readonly<Record<string, string | number | null>>,
  ): Promise<void> {
    return this.#control("configure", name, async (cluster, controller) => {
      const configs = Object.entries(changes).map(([name, value]) =>
        value === null ? { name, operation: DELETE } : { name, operation: SET, value: `${value}` }
      );
      const request = { resources: [{ type: TOPIC_RESOURCE, name, configs }] };
      return (await cluster.send(controller, "IncrementalAlterConfigs", request)).resources;
    });
  }

  /** Deletes a partition's records before an offset. */
  async deleteRecords(before: TopicOffset): Promise<void> {
    checkPlace("deleteRecords()", before);
    const cluster = this.#cluster;
    const request = {
      topics: [{ name: before.topic, partitions: [before] }],
      timeoutMs: cluster.timeoutMs,
    };
    await cluster.retryWrite(async () => {
      const leader = await cluster.leader(before.topic, before.partition);
      checkPartitions("delete records of", await cluster.send(leader, "DeleteRecords", request));
    });
  }

  /** Describes some topics, or by name all but the internal ones. */
  topics(names?: readonly string[]): Promise<TopicInfo[]> {
    const cluster = this.#cluster;
    return cluster.retry(async () => {
      const { topics } = await cluster.metadata(names ?? null);
      const infos: TopicInfo[] = [];
      for (const topic of topics.toSorted((a, b) => a.name < b.name ? -1 : 1)) {
        if (topic.isInternal && names === undefined) continue;
        checkListing(topic.name, topic);
        const partitions = [];
        for (const { partition, leader } of topic.partitions) {
          const place = { topic: topic.name, partition };
          const startOffset = await listOffset(cluster, place, EARLIEST);
          const endOffset = await listOffset(cluster, place, LATEST);
          partitions[partition] = { partition, leader, startOffset, endOffset };
        }
        infos.push({ name: topic.name, partitions });
      }
      return infos;
    });
  }

  /** Describes all consumer groups, by id. */
  groups(): Promise<GroupInfo[]> {
    const cluster = this.#cluster;
    return cluster.retry(async () => {
      const ids = new Set<string>();
      for (const { id } of (await cluster.metadata([])).brokers) {
        const listed = await cluster.send(id, "ListGroups", {});
        check("list groups", listed);
        for (const { groupId } of listed.groups) ids.add(groupId);
      }
      const infos: GroupInfo[] = [];
      for (const groupId of [...ids].sort()) {
        const described = await cluster.coordinate({ groupId }, "DescribeGroups", {
          groups: [groupId],
        });
        const group = described.groups[0]!;
        check(`describe ${groupId}`, group);
        const offsets = [];
        for (const position of await this.committed(groupId)) {
          const endOffset = await listOffset(cluster, position, LATEST);
          offsets.push({ ...position, lag: Math.max(0, endOffset - position.offset) });
        }
        const members = group.members
          .map(({ memberId, clientId, clientHost }) => ({ memberId, clientId, clientHost }));
        const lag = offsets.reduce((sum, { lag }) => sum + lag, 0);
        infos.push({ groupId, state: group.state, members, offsets, lag });
      }
      return infos;
    });
  }

  /** Returns a group's committed offsets. */
  committed(groupId: string): Promise<TopicOffset[]> {
    return committedOffsets(this.#cluster, groupId);
  }

  /** Sets the offsets of a group that has no members. */
  async commit(groupId: string, offsets: readonly TopicOffset[]): Promise<void> {
    for (const offset of offsets) checkPlace("commit()", offset);
    await commitOffsets(this.#cluster, { groupId }, offsets);
  }

  /** Deletes a group that has no members, with its offsets. */
  deleteGroup(groupId: string): Promise<void> {
    return this.#cluster.retryWrite(async () => {
      const request = { groups: [groupId] };
      const { groups } = await this.#cluster.coordinate({ groupId }, "DeleteGroups", request);
      check(`delete the group ${groupId}`, groups[0]!);
    });
  }

  /** Closes the client's producers and consumers, and then its connections. */
  async close(): Promise<void> {
    await Promise.allSettled([...this.#children].map((child) => child.close()));
    this.#cluster.close();
  }

  /** Calls {@linkcode KafkaClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
