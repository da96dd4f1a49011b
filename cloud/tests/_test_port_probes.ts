/** The part of a project that has the usual port of each service in its code. */

/** A port, with a request of its protocol and the start of the response. */
interface Probe {
  readonly port: number;
  /** The variable that has the service's own address. */
  readonly variable: string;
  readonly request: string;
  readonly response: string;
}

const HTTP = { request: "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", response: "HTTP/1.1 " };

/** By the names of the services. */
export const PROBES: Readonly<Record<string, readonly Probe[]>> = {
  postgres: [
    { port: 5_432, variable: "DATABASE_URL", request: "\0\0\0\x08\x04\xd2\x16\x2f", response: "N" },
  ],
  redis: [{ port: 6_379, variable: "REDIS_URL", request: "PING\r\n", response: "+PONG" }],
  broker: [
    { port: 5_672, variable: "AMQP_URL", request: "AMQP\0\0\x09\x01", response: "\x01\0\0" },
    { port: 15_672, variable: "AMQP_URL", ...HTTP },
    // ApiVersions, in version 0.
    {
      port: 9_092,
      variable: "KAFKA_URL",
      request: "\0\0\0\x0a\0\x12\0\0\0\0\0\x07\0\0",
      response: "\0\0",
    },
  ],
  elasticsearch: [{ port: 9_200, variable: "ELASTICSEARCH_URL", ...HTTP }],
  etcd: [{ port: 2_379, variable: "ETCD_ENDPOINTS", ...HTTP }],
  prometheus: [{ port: 9_090, variable: "PROMETHEUS_URL", ...HTTP }],
  loki: [{ port: 3_100, variable: "LOKI_URL", ...HTTP }],
  s3: [{ port: 9_000, variable: "AWS_ENDPOINT_URL_S3", ...HTTP }],
  mail: [
    { port: 1_025, variable: "SMTP_URL", request: "", response: "220 " },
    { port: 8_025, variable: "MAILPIT_URL", ...HTTP },
  ],
  denokv: [{ port: 4_512, variable: "DENO_KV_URL", ...HTTP }],
};

/** The services of {@linkcode SMALL_COMPOSE}: those that `--real` replaces, and one that is always ours. */
export const FEW_SERVICES = ["postgres", "redis", "mail"];

export const SMALL_COMPOSE = `services:
  db: { image: postgres, ports: ["5432:5432"], environment: { POSTGRES_HOST_AUTH_METHOD: trust, LANG: C } }
  cache: { image: redis, ports: ["6379:6379"] }
  mail: { image: axllent/mailpit, ports: ["1025:1025", "8025:8025"] }`;

/** All services but Deno KV, which has no image. */
export const COMPOSE = `${SMALL_COMPOSE}
  queue: { image: "rabbitmq:management", ports: ["5672:5672", "15672:15672"] }
  events: { image: apache/kafka, ports: ["9092:9092"] }
  search:
    image: elasticsearch:8.15.0
    ports: ["9200:9200"]
    environment: { discovery.type: single-node, xpack.security.enabled: "false" }
  etcd: { image: bitnami/etcd, ports: ["2379:2379"], environment: { ALLOW_NONE_AUTHENTICATION: "yes" } }
  metrics: { image: prom/prometheus, ports: ["9090:9090"] }
  logs: { image: grafana/loki, ports: ["3100:3100"] }
  files: { image: bitnami/minio, ports: ["9000:9000"] }`;

/**
 * Returns a module whose `probe(label)` fails unless each port of these services answers, and is the very server
 * that its variable leads to. In a worker that is its fork. It then adds the label and the port of that Redis to
 * a file.
 */
export const probeModule = (services: readonly string[]): string => `
const assert = require("node:assert");
const { once } = require("node:events");
const net = require("node:net");

async function ask(target, { request, response }) {
  const socket = net.connect(target);
  socket.write(request, "latin1");
  const [bytes] = await once(socket, "data");
  const { remotePort } = socket;
  socket.destroy();
  assert.equal(bytes.toString("latin1", 0, response.length), response);
  return remotePort;
}

const PROBES = ${JSON.stringify(services.flatMap((name) => PROBES[name]!))};
exports.ask = (target, port) => ask(target, PROBES.find((probe) => probe.port === port));

exports.probe = async (label) => {
  for (const probe of PROBES) {
    const address = process.env[probe.variable];
    if (address === undefined && probe.variable === "DENO_KV_URL") continue;

    const own = { host: "127.0.0.1", port: Number(/:(\\d+)(?:[/?][^@]*)?$/.exec(address)[1]) };
    const reached = await ask({ host: "localhost", port: probe.port }, probe);
    assert.equal(reached, await ask(own, probe), probe.variable);
    if (probe.port === 6379) require("node:fs").appendFileSync(__dirname + "/probed", label + " " + reached + "\\n");
  }
};`;
