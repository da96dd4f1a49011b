/**
 * A message broker that speaks AMQP 0-9-1 as RabbitMQ does, and Kafka's protocol, on one durable log.
 *
 * @module
 */
export type { QueueInfo } from "./amqp/core.ts";
export { DefinitionsError } from "./amqp/definitions_file.ts";
export type { FieldTable, FieldValue } from "./amqp/fields.ts";
export type { AmqpStats } from "./amqp/link.ts";
export type { MessageProperties } from "./amqp/message.ts";
export type { QueueCounts } from "./amqp/queue_port.ts";
export { AmqpError, type AmqpErrorCode } from "./amqp/errors.ts";
export type { AmqpLimits } from "./amqp/limits.ts";
export type {
  AmqpHost,
  Binding,
  DeclareOptions,
  PublishOptions,
  PublishTarget,
} from "./amqp_host.ts";
export { Broker, type BrokerStats } from "./broker.ts";
export type { BrokerAddress, KafkaLimits, KafkaStats } from "./kafka/mod.ts";
export { BrokerLogError, type BrokerLogErrorCode, type SyncMode } from "./log/mod.ts";
export { type BrokerLimits, type BrokerOptions, DEFAULT_BROKER_LIMITS } from "./options.ts";
export type { ConsumeOptions, QueueConsumer, ReceivedMessage } from "./queue_consumer.ts";
export type { Death, QueuedMessage } from "./queued_message.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type {
  ServerTls,
  TlsCertificate,
  TlsClientChecks,
  TlsFiles,
} from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { Codec } from "../../kv/codec.ts";
export type {
  GroupInfo,
  KafkaClient,
  KafkaReadOptions,
  TopicInfo,
  TopicOptions,
} from "./client/kafka_client.ts";
export type {
  KafkaConsumer,
  KafkaConsumerOptions,
  KafkaPollOptions,
} from "./client/kafka_consumer.ts";
export type {
  KafkaProducer,
  KafkaProducerOptions,
  KafkaTransactionOptions,
} from "./client/kafka_producer.ts";
export type {
  KafkaCodecs,
  KafkaMessage,
  KafkaRecord,
  TopicOffset,
  TopicPartition,
} from "./client/records.ts";
export type { Compression } from "./log/compression.ts";
export type { LogReader, WritableLog } from "./log/log.ts";
export type { LogStore } from "./log/log_store.ts";
export type { LogRecord, NewRecord, RecordHeader } from "./log/record_batch.ts";
export type { CallHandler, Replication } from "./log/replication.ts";
export type { SegmentLog } from "./log/segment_log.ts";
