import { TOPIC_RESOURCE } from "../kafka/protocol/apis.ts";
import { check } from "../kafka/protocol/kafka_error.ts";
import type { SaslMechanism } from "../kafka/protocol/sasl.ts";
import { Cluster } from "./cluster.ts";
import { socketNetwork } from "./_sockets.ts";

/** The `source` of a config that nobody has set. */
const DEFAULT_SOURCE = 5;

/** A topic to create. The broker chooses what is left out. */
export interface NewTopic {
  readonly name: string;
  readonly partitions?: number | undefined;
  readonly replicas?: number | undefined;
  readonly configs: { name: string; value: string }[];
}

/** A topic, with the brokers of each partition. */
export interface TopicLayout {
  readonly name: string;
  /** In hexadecimal. */
  readonly id: string;
  readonly isInternal: boolean;
  readonly partitions: {
    partition: number;
    leader: number;
    replicas: number[];
    inSync: number[];
  }[];
}

/**
 * The requests of Kafka's command lines, to a broker that is alone. It dials only the given address,
 * tries nothing twice, and throws `KafkaError`.
 */
export class TopicAdmin implements Disposable {
  readonly #cluster: Cluster;

  /** @param url `kafka://USER:PASSWORD@HOST:PORT` */
  constructor(url: string, mechanism?: SaslMechanism) {
    const { seeds } = socketNetwork([url], { mechanism });
    this.#cluster = new Cluster({ seeds, open: seeds[0]! }, {});
  }

  async brokers(): Promise<{ id: number; hostname: string; port: number }[]> {
    return (await this.#cluster.metadata([])).brokers;
  }

  /** Returns all topics, sorted by name. */
  async topics(): Promise<TopicLayout[]> {
    const { topics } = await this.#cluster.metadata(null);
    return topics.toSorted((a, b) => a.name < b.name ? -1 : 1);
  }

  /** Returns the configs of a topic that it or the broker has set. */
  async configs(name: string): Promise<{ name: string; value: string | null }[]> {
    const request = { resources: [{ type: TOPIC_RESOURCE, name }] };
    const [topic] = (await this.#cluster.send("any", "DescribeConfigs", request)).resources;
    check(`describe ${name}`, topic!);
    return topic!.configs.filter(({ source }) => source !== DEFAULT_SOURCE);
  }

  async create(topic: NewTopic, validateOnly = false): Promise<void> {
    const request = { topics: [topic], timeoutMs: this.#cluster.timeoutMs, validateOnly };
    const { topics } = await this.#cluster.send("any", "CreateTopics", request);
    check(`create ${topic.name}`, topics[0]!);
  }

  async setPartitions(name: string, partitions: number): Promise<void> {
    const request = { topics: [{ name, partitions }], timeoutMs: this.#cluster.timeoutMs };
    const { topics } = await this.#cluster.send("any", "CreatePartitions", request);
    check(`add partitions to ${name}`, topics[0]!);
  }

  async delete(name: string): Promise<void> {
    const request = { names: [name], timeoutMs: this.#cluster.timeoutMs };
    const { topics } = await this.#cluster.send("any", "DeleteTopics", request);
    check(`delete ${name}`, topics[0]!);
  }

  [Symbol.dispose](): void {
    this.#cluster.close();
  }
}
