/**
 * A typed client of Kafka's protocol.
 *
 * @module
 */
export type { ClientTls } from "../../../_internal/net/dial.ts";
export { KafkaError } from "../kafka/protocol/kafka_error.ts";
export type { SaslMechanism } from "../kafka/protocol/sasl.ts";
export type { Compression } from "../log/compression.ts";
export {
  type GroupInfo,
  KafkaClient,
  type KafkaClientOptions,
  type KafkaReadOptions,
  type TopicInfo,
  type TopicOptions,
} from "./kafka_client.ts";
export type { KafkaConsumer, KafkaConsumerOptions, KafkaPollOptions } from "./kafka_consumer.ts";
export type {
  KafkaProducer,
  KafkaProducerOptions,
  KafkaTransactionOptions,
} from "./kafka_producer.ts";
export type {
  KafkaCodecs,
  KafkaMessage,
  KafkaRecord,
  TopicOffset,
  TopicPartition,
} from "./records.ts";

// Types that the signatures above name.
export type { Codec } from "../../../kv/codec.ts";
export { CodedError, type ErrorKind } from "../../../_internal/coded_error.ts";
