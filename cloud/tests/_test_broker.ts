/** The broker stands in for two products, so it has a setup for each. */
import { dial } from "../../_internal/net/dial.ts";
import { until } from "../../_internal/testing/until.ts";
import { AmqpClient } from "../../servers/broker/_test_internal.ts";
import { KafkaClient } from "../../servers/broker/client/mod.ts";
import { basicLogin, HOSTNAME, outcomeOf, request, requestOk } from "./_test_clients.ts";
import {
  forkCase,
  HOUR_MS,
  jumpCase,
  PASSWORD,
  readyLineCase,
  webPageCase,
} from "./_test_shared_cases.ts";
import type { Server, ServerTable } from "./_test_table.ts";

const MANAGEMENT_PORT = 15672;
const LOGIN = basicLogin("app", PASSWORD);

function codeOf({ code }: { code: string }): string {
  return code;
}

function amqpUrlOf(server: Server, login = `app:${PASSWORD}`): string {
  return `amqp://${login}@${HOSTNAME}:${server.port()}`;
}

function tryAmqpLogin(server: Server, login?: string): Promise<string> {
  const attempt = async () => {
    using _client = await AmqpClient.connect(amqpUrlOf(server, login));
  };
  // RabbitMQ gives its reason only to clients that ask for it, and otherwise just disconnects.
  const isRefusal = (code: string) => ["access_refused", "connection_forced"].includes(code);
  return outcomeOf(attempt(), ({ code }: { code: string }) => isRefusal(code) ? "refused" : code);
}

/** Publishes to a durable queue, and waits for the confirmation. */
async function publish(server: Server, queue: string, body: string, expiration?: string) {
  using client = await AmqpClient.connect(amqpUrlOf(server));
  await client.call(1, "queue.declare", { queue, durable: true });
  await client.call(1, "confirm.select");
  const properties = { deliveryMode: 2, ...expiration && { expiration } };
  client.publish(1, { routingKey: queue }, new TextEncoder().encode(body), properties);
  await client.next();
}

function tryMessage(server: Server, bytes: number): Promise<string> {
  return outcomeOf(publish(server, "sizes", "m".repeat(bytes)), codeOf);
}

/** Takes all messages out of a queue. */
async function drain(server: Server, queue: string): Promise<string[]> {
  using client = await AmqpClient.connect(amqpUrlOf(server));
  const bodies: string[] = [];
  for (;;) {
    const { name, body } = await client.call(1, "basic.get", { queue, noAck: true });
    if (name === "basic.get-empty") return bodies;
    bodies.push(new TextDecoder().decode(body));
  }
}

function connectKafka(server: Server, password = PASSWORD): Promise<KafkaClient> {
  const url = `kafka://app:${password}@${HOSTNAME}:${server.port()}`;
  return KafkaClient.connect(url, { mechanism: "PLAIN" });
}

function tryKafkaLogin(server: Server, password?: string): Promise<string> {
  return outcomeOf(connectKafka(server, password).then((client) => client.close()), codeOf);
}

export const BROKER: ServerTable = {
  server: "broker",
  setups: {
    rabbitmq: {
      commands: {
        image: "rabbitmq:4-management",
        ports: [5672, MANAGEMENT_PORT],
        environment: { RABBITMQ_DEFAULT_USER: "app", RABBITMQ_DEFAULT_PASS: PASSWORD },
        volumes: ["./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf"],
      },
      helper: {
        start: "startBroker",
        options: { version: 4, users: { app: PASSWORD }, limits: { maxMessageBytes: 1_000 } },
      },
    },
    kafka: {
      commands: {
        image: "apache/kafka:4.1.0",
        ports: [9092],
        environment: {
          KAFKA_LISTENERS: "CLIENT://:9092",
          KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "CLIENT:SASL_PLAINTEXT",
          KAFKA_SASL_ENABLED_MECHANISMS: "PLAIN",
          KAFKA_LISTENER_NAME_CLIENT_PLAIN_SASL_JAAS_CONFIG:
            `org.apache.kafka.common.security.plain.PlainLoginModule required user_app="${PASSWORD}";`,
          KAFKA_NUM_PARTITIONS: "3",
        },
      },
      helper: { start: "startBroker", options: { users: { app: PASSWORD }, partitions: 3 } },
    },
  },
  files: { "rabbitmq.conf": "max_message_size = 1000\n" },
  cases: {
    settings: [{
      name: "max_message_size refuses a larger message",
      ask: async (server) => [await tryMessage(server, 1_000), await tryMessage(server, 1_001)],
      is: ["accepted", "precondition_failed"],
    }, {
      name: "num.partitions is the default of a topic",
      on: "kafka",
      async ask(server) {
        await using client = await connectKafka(server);
        await client.createTopic("orders");
        return (await client.topics(["orders"]))[0]!.partitions.length;
      },
      is: 3,
    }],

    logins: [{
      name: "AMQP checks the password, and has no guest",
      ask: async (server) => ({
        right: await tryAmqpLogin(server),
        wrong: await tryAmqpLogin(server, "app:wrong"),
        guest: await tryAmqpLogin(server, "guest:guest"),
      }),
      is: { right: "accepted", wrong: "refused", guest: "refused" },
    }, {
      name: "the management API checks the password",
      async ask(server) {
        const statusWith = async (headers: Record<string, string>) =>
          (await request(server.port(MANAGEMENT_PORT), "GET /api/whoami", { headers })).status;
        return {
          right: await statusWith(LOGIN),
          wrong: await statusWith(basicLogin("app", "wrong")),
        };
      },
      is: { right: 200, wrong: 401 },
    }, {
      name: "Kafka checks the password",
      on: "kafka",
      ask: async (server) => ({
        right: await tryKafkaLogin(server),
        wrong: await tryKafkaLogin(server, "wrong"),
      }),
      is: { right: "accepted", wrong: "sasl_authentication_failed" },
    }, {
      ...webPageCase("/api/whoami", { target: MANAGEMENT_PORT, headers: LOGIN }),
      // A page under a stranger's name does not have the password.
      is: { program: 200, otherOrigin: 403, otherHost: 200 },
    }],

    addresses: [{
      name: "RabbitMQ knows both ends of a connection",
      async ask(server) {
        const stream = await dial({ hostname: HOSTNAME, port: server.port() });
        using client = new AmqpClient(stream);
        await client.open(new URL(amqpUrlOf(server)));

        const { port } = stream.localAddr as Deno.NetAddr;
        const list = await requestOk(server.port(MANAGEMENT_PORT), "GET /api/connections", {
          headers: LOGIN,
        });
        const own = list.json().find((entry: { peer_port: number }) => entry.peer_port === port);
        return { client: own?.peer_host, isServerPort: own?.port === server.port() };
      },
      is: { client: HOSTNAME, isServerPort: true },
    }, {
      name: "Kafka knows the host of a group's member",
      on: "kafka",
      async ask(server) {
        await using client = await connectKafka(server);
        await client.createTopic("read");
        await client.producer().send("read", { value: new Uint8Array(1) });
        await using consumer = client.consumer({ groupId: "readers", topics: ["read"] });
        await consumer.poll();
        return (await until(async () => (await client.groups())[0]?.members[0])).clientHost;
      },
      is: "/127.0.0.1",
    }],

    tls: { lacks: "TLS stops the start of a container, and the helper has no option for it." },

    log: [readyLineCase(/Server startup complete/)],

    clock: [jumpCase({
      name: "ends the TTL of a message by a jump",
      async ask(server) {
        await publish(server, "brief", "an hour", `${HOUR_MS}`);
        await publish(server, "brief", "a day", `${24 * HOUR_MS}`);
        await using _jump = await server.advanceTime(2 * HOUR_MS);
        return await drain(server, "brief");
      },
      is: ["a day"],
    })],

    forks: [
      forkCase({
        add: (server, word) => publish(server, "words", word),
        list: (server) => drain(server, "words"),
        setting: { ask: (server) => tryMessage(server, 1_001), is: "precondition_failed" },
      }),
      {
        ...forkCase({
          async add(server, word) {
            await using client = await connectKafka(server);
            await client.createTopic(`word-${word}`);
          },
          async list(server) {
            await using client = await connectKafka(server);
            return (await client.topics()).flatMap(({ name }) => name.split("word-").slice(1));
          },
          setting: {
            ask: (server) => tryKafkaLogin(server, "wrong"),
            is: "sasl_authentication_failed",
          },
        }),
        name: "of Kafka leads its clients to itself",
        on: "kafka",
      },
    ],
  },
};
