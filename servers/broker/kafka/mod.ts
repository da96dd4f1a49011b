/**
 * Kafka's side of the broker.
 *
 * @module
 */
export { KafkaService, type KafkaStats } from "./kafka_service.ts";
export type { BrokerAddress } from "./address.ts";
export {
  DEFAULT_KAFKA_LIMITS,
  type KafkaLimits,
  type KafkaListener,
  type KafkaServiceOptions,
} from "./options.ts";
