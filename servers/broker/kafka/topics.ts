import { randomBytes } from "node:crypto";
import type { LogStore } from "../log/log_store.ts";
import type { Replication } from "../log/replication.ts";
import {
  appendEntries,
  COORDINATOR_LOG,
  type Entry,
  latestEntries,
  METADATA_LOG,
  readEntries,
} from "./_entries.ts";
import { type Configs, effectOf } from "./topic_config.ts";
import { refusal } from "./protocol/kafka_error.ts";

export interface Topic {
  readonly name: string;
  /** 32 hex digits. A topic that is created again has another. */
  readonly id: string;
  readonly partitions: number;
  readonly configs: Configs;
  /** The first leaders of partitions whose replicas a client has listed. */
  readonly leaders?: Readonly<Record<number, number>> | undefined;
  /** The replication factor that was asked for. Without one, it is the number of brokers. */
  readonly replicas?: number | undefined;
  /** The lists of replicas that a client has given, by partition. */
  readonly assignments?: Readonly<Record<number, readonly number[]>> | undefined;
}

/** A view of the coordinator's log (_offsets_topic.ts), for those who ask for it by name. */
export const OFFSETS_TOPIC: Topic = {
  name: "__consumer_offsets",
  id: "5".repeat(32),
  partitions: 1,
  configs: { "cleanup.policy": "compact" },
};

const PARTITION_LOG = /^topic:(?<name>.+)-(?<partition>\d+):(?<id>[0-9a-f]{32})$/;

export const isPartitionLog = (name: string): boolean => PARTITION_LOG.test(name);

export const logNameOf = (topic: Topic, partition: number): string =>
  topic === OFFSETS_TOPIC ? COORDINATOR_LOG : `topic:${topic.name}-${partition}:${topic.id}`;

export const logNamesOf = (topic: Topic): string[] =>
  Array.from({ length: topic.partitions }, (_, partition) => logNameOf(topic, partition));

/** Returns the broker that a client has chosen to lead a partition at first, or whose turn it is. */
export function firstLeaderOf(topic: Topic, partition: number, members: readonly number[]): number {
  const first = parseInt(topic.id.slice(0, 4), 16);
  return topic.leaders?.[partition] ?? members[(first + partition) % members.length]!;
}

/**
 * Declares the topics and partitions that only their logs still tell of, which the broker would delete otherwise.
 * Their configs are lost, so they keep all records. Returns a sentence for each.
 */
export function recoverTopics(store: LogStore): string[] {
  const log = store.log(METADATA_LOG);
  const known = new Map(
    [...latestEntries(log).values()].map(([[, name], one]) => [name, one as Topic]),
  );
  const recovered = new Map<string, Topic>();
  for (const logName of store.names().filter(isPartitionLog)) {
    const { name, partition, id } = PARTITION_LOG.exec(logName)!.groups as Record<
      "name" | "partition" | "id",
      string
    >;
    const old = recovered.get(name) ?? known.get(name);
    if (old?.id === id && old.partitions > Number(partition)) continue;
    const configs = old?.id === id ? old.configs : { "retention.ms": "-1" };
    recovered.set(name, { name, id, partitions: Number(partition) + 1, configs });
  }
  appendEntries(log, [...recovered].map(([name, topic]) => [["topic", name], topic]));
  return [...recovered.keys()].map((name) =>
    `The topic ${name} was declared again; check its partitions and configs`
  );
}

/** The topics, as this broker's copy of the metadata log has them. */
export class Topics {
  clusterId: string | undefined;
  partitionCount = 0;
  /** The brokers' configs that clients have set. */
  dynamicConfigs: Configs = {};
  readonly staticConfigs: Configs;
  #defaults: Configs;
  readonly #replication: Replication;
  readonly #onError: (error: unknown) => void;
  readonly #byName = new Map<string, Topic>();
  readonly #byId = new Map<string, Topic>();
  #offset = 0;
  #changing: Promise<unknown> = Promise.resolve();
  readonly close: () => void;

  constructor(replication: Replication, staticConfigs: Configs, onError: (error: unknown) => void) {
    this.staticConfigs = staticConfigs;
    this.#defaults = effectOf(staticConfigs, "topic");
    this.#replication = replication;
    this.#onError = onError;
    replication.join(METADATA_LOG);
    this.close = replication.store.log(METADATA_LOG).onDurable(() => this.#follow());
    this.#follow();
  }

  /** Deletes the logs that a crash has left behind after their topic's deletion. */
  async sweep(): Promise<void> {
    const isOrphan = (name: string) => {
      const id = PARTITION_LOG.exec(name)?.groups?.id;
      return id !== undefined && !this.#byId.has(id);
    };
    const suspects = this.#replication.store.names().filter(isOrphan);
    // Without any metadata, it is the metadata that is lost.
    if (suspects.length === 0 || this.#offset === 0) return;
    // This broker's copy of the metadata may be behind its other logs.
    await this.#replication.catchUp(METADATA_LOG);
    for (const name of suspects.filter(isOrphan)) await this.#replication.remove(name);
  }

  #follow(): void {
    const log = this.#replication.store.log(METADATA_LOG);
    const changed = new Map<string, Topic | null>();
    for (const [[kind, name, configs], value] of readEntries(log, this.#offset)) {
      if (kind === "cluster") this.clusterId = value as string;
      else if (kind === "configs") {
        this.dynamicConfigs = configs as Configs;
        this.#defaults = effectOf({ ...this.staticConfigs, ...this.dynamicConfigs }, "topic");
      } else changed.set(name as string, value as Topic | null);
    }
    this.#offset = log.durableOffset;
    for (const [name, topic] of changed) {
      const old = this.#byName.get(name);
      this.partitionCount += (topic?.partitions ?? 0) - (old?.partitions ?? 0);
      if (old !== undefined && old.id !== topic?.id) {
        this.#byName.delete(name);
        this.#byId.delete(old.id);
        for (const log of logNamesOf(old)) this.#replication.remove(log).catch(this.#onError);
      }
      if (topic === null) continue;
      this.#byName.set(name, topic);
      this.#byId.set(topic.id, topic);
      const { members } = this.#replication;
      for (const [partition, log] of logNamesOf(topic).entries()) {
        this.#replication.join(log, firstLeaderOf(topic, partition, members));
      }
    }
  }

  all(): Topic[] {
    return [...this.#byName.values()];
  }

  get(name: string): Topic | undefined {
    return this.#byName.get(name) ?? (name === OFFSETS_TOPIC.name ? OFFSETS_TOPIC : undefined);
  }

  byId(id: string): Topic | undefined {
    return this.#byId.get(id) ?? (id === OFFSETS_TOPIC.id ? OFFSETS_TOPIC : undefined);
  }

  /** Returns a topic's configs, with the defaults that the brokers' configs give it. */
  configsOf({ configs }: Pick<Topic, "configs">): Configs {
    return { ...this.#defaults, ...configs };
  }

  /** Returns a topic that has a partition. */
  require(name: string, partition = 0): Topic {
    const topic = this.get(name);
    if (topic !== undefined && partition >= 0 && partition < topic.partitions) return topic;
    const what = topic === undefined ? `topic ${name}` : `partition ${partition} of ${name}`;
    throw refusal("unknown_topic_or_partition", `the ${what} does not exist`);
  }

  /** Learns what the controller has acknowledged, if it can be reached. */
  refresh(): Promise<void> {
    return this.#replication.catchUp(METADATA_LOG).catch(() => {});
  }

  /** On the controller, makes a change after the earlier ones. `decide` gives null to delete. */
  change(name: string, decide: () => Topic | null | undefined): Promise<void> {
    return this.#write(() => {
      const topic = decide();
      return topic === undefined ? [] : [[["topic", name], topic]];
    });
  }

  /** Likewise changes the brokers' configs. */
  configure(decide: () => Configs): Promise<void> {
    return this.#write(() => {
      const configs = decide();
      const isSame = JSON.stringify(configs) === JSON.stringify(this.dynamicConfigs);
      return isSame ? [] : [[["configs", "", configs], null]];
    });
  }

  #write(decide: () => Entry[]): Promise<void> {
    const changed = this.#changing.then(async () => {
      const log = this.#replication.writable(METADATA_LOG);
      if (log === undefined) throw refusal("not_controller");
      const entries = decide();
      if (!this.clusterId) entries.push([["cluster"], randomBytes(16).toString("base64url")]);
      appendEntries(log, entries);
      await log.flush();
      this.#follow();
    });
    this.#changing = changed.catch(() => {});
    return changed;
  }
}
