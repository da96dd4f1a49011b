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
