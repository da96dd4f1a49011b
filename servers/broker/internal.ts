/** The parts of the broker that the stack needs, and users do not. */
export { refusedPartOf } from "./kafka/harmless_configs.ts";
export { CHECKED_BROKER_CONFIGS } from "./kafka/topic_config.ts";
export type { BrokerSnapshot } from "./_snapshot.ts";
export { type BorrowedPorts, startBrokerBehind } from "./broker.ts";
