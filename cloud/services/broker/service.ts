import type { BrokerSnapshot } from "../../../servers/broker/internal.ts";
import { DriverService } from "../../drivers/driver_service.ts";
import type { ConsolePage, Service } from "../../stack/service.ts";
import type { BrokerSettings } from "./definition.ts";
import { driver, type OpenBroker } from "./driver.ts";
import { brokerPage } from "./page.ts";

/** Options of {@linkcode brokerService}. */
export interface BrokerServiceOptions extends BrokerSettings {
  /** AMQP's port, which must be free; without it 5672, or the next free one. 0 for any. */
  port?: number;
  /** Kafka's port, likewise; without it 9092, or any if `port` is 0. */
  kafkaPort?: number;
  /** That of RabbitMQ's management API, likewise; without it 15672, or any if `port` is 0. */
  managementPort?: number;
}

/**
 * A service with a message broker for the clients of RabbitMQ and Kafka, in the folder `broker` of the
 * data folder. If the stack has a password, clients log in with it as `admin`.
 */
export function brokerService(options: BrokerServiceOptions = {}): Service {
  return new BrokerService(driver, options);
}

class BrokerService extends DriverService<BrokerSettings, BrokerSnapshot, OpenBroker> {
  readonly page: ConsolePage = brokerPage(
    () => this.server?.broker,
    () => this.endpoints,
    this.options,
  );
}
