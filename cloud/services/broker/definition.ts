import type { ServiceDefinition } from "../../stack/definition.ts";

/** The broker's user in a stack with a password. */
export const BROKER_USER = "admin";

export const BROKER = {
  name: "broker",
  aliases: ["rabbitmq", "kafka"],
  title: "Broker",
  description: "Queues and topics for the clients of RabbitMQ and Kafka.",
  page: { path: "/broker", title: "Broker", icon: "M3 7h18v10H3zM8 7v10M13 7v10M17 12h4" },
  ports: [{ default: 5_672, name: "rabbitmq", oldName: "amqp" }, { default: 9_092, name: "kafka" }],
  module: () => new URL("./service.ts", import.meta.url),
  compose: () => new URL("./compose.ts", import.meta.url),
  factory: "brokerService",
  thread: "at first use",
  // Messages expire also while no client is connected.
  startsWithData: true,
  endpoints({ address, secondAddress, hasPassword, program }) {
    const reach = (scheme: string, at: string, list: string) => {
      const url = `${scheme}://${hasPassword ? `${BROKER_USER}@` : ""}${at}`;
      const login = hasPassword ? `"${scheme}://${BROKER_USER}:$GROUNDWORK_PASSWORD@${at}"` : url;
      return { url, command: `${program} broker ${list} --url ${login}` };
    };
    return [
      { label: "AMQP", ...reach("amqp", address, "queues"), hint: "RabbitMQ's clients" },
      { label: "Kafka", ...reach("kafka", secondAddress, "topics"), hint: "Kafka's clients" },
    ];
  },
  backup: {},
  testing: {
    thread: () => new URL("./testing_thread.ts", import.meta.url),
    describe({ address }) {
      const url = `amqp://${address}`;
      return {
        url,
        env: { AMQP_URL: url, KAFKA_URL: `kafka://${address}`, KAFKA_BROKERS: address },
      };
    },
  },
} as const satisfies ServiceDefinition;
