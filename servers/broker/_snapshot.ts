import type { AmqpSnapshot } from "./amqp/snapshot.ts";
import type { KafkaSnapshot } from "./kafka/snapshot.ts";

/** The contents of a single broker. A message can carry them to another thread. */
export interface BrokerSnapshot {
  readonly amqp: AmqpSnapshot;
  readonly kafka: KafkaSnapshot;
}
