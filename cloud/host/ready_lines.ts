/**
 * The lines by which images tell that they are ready, cut down to the words that Testcontainers and people's
 * scripts wait for.
 */
import type { ServerSpec } from "./container_spec.ts";

const POSTGRES_READY = "LOG:  database system is ready to accept connections";

/** By the name of the server's main port, whose number in the container they get. */
const READY_LINES: Readonly<Record<string, (port: number, server: ServerSpec) => string[]>> = {
  postgres: (port) => [`LOG:  listening on IPv4 address "0.0.0.0", port ${port}`, POSTGRES_READY],
  redis: (_, { settings }) => [
    ...settings["requiresTls"] ? [] : ["* Ready to accept connections tcp"],
    ...settings["tls"] ? ["* Ready to accept connections tls"] : [],
  ],
  rabbitmq: (port) => [
    `started TCP listener on [::]:${port}`,
    "Server startup complete; 0 plugins started.",
  ],
  kafka: () => [
    "Transitioning from RECOVERY to RUNNING",
    "[KafkaServer id=1] started (kafka.server.KafkaServer)",
    "Started Kafka API server",
    "Successfully started Redpanda!",
    "Kafka Server started",
  ],
  elasticsearch: () => ['{"level": "INFO", "message": "started"}', "[node] started"],
  etcd: () => ['{"status":"SERVING"}', "ready to serve client requests"],
  prometheus: () => ["Server is ready to receive web requests."],
  loki: () => ["Loki started"],
  s3: (port) => [`API: http://127.0.0.1:${port}`, "Started S3MockApplication", "Ready."],
  mail: (port, { targets }) => [
    `[smtpd] starting on [::]:${port}`,
    `[http] accessible via http://localhost:${targets["inbox"]}/`,
    `Serving under http://0.0.0.0:${targets["inbox"]}/`,
    "Creating API v2 with WebPath:",
    `MailDev SMTP Server running at 0.0.0.0:${port}`,
  ],
};

/** PostgreSQL's image starts a first server for its init scripts, and some clients count on two. */
const POSTGRES_FIRST_START = [
  POSTGRES_READY,
  "PostgreSQL init process complete; ready for start up.",
];

/** Returns the lines for a server that has started. */
export function readyLinesOf(server: ServerSpec, isFirstStart: boolean): string[] {
  const { mainPort, targets } = server;
  const before = isFirstStart && mainPort === "postgres" ? POSTGRES_FIRST_START : [];
  return [...before, ...READY_LINES[mainPort]?.(targets[mainPort] ?? 0, server) ?? []];
}
