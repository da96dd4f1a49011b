/** The services that a project's dependencies connect to. */
import { listProjectFiles, textOf } from "./_project_files.ts";
import { listDependencies } from "./_workspace_packages.ts";

const DENO_LAND = "https://deno.land/x/";

/** The packages that connect to each service. Those of npm have no prefix. */
// deno-fmt-ignore
const DRIVERS: Readonly<Record<string, readonly string[]>> = {
  postgres: [
    "pg", "pg-promise", "pg-boss", "pg-pool", "postgres", "slonik", "graphile-worker",
    "@prisma/adapter-pg", "@mikro-orm/postgresql", "@sequelize/postgres", "@fastify/postgres",
    "@keyv/postgres", "@databases/pg", "@effect/sql-pg", "jsr:@db/postgres",
    "jsr:@bartlomieju/postgres", `${DENO_LAND}postgres`, `${DENO_LAND}postgresjs`,
  ],
  redis: [
    "redis", "ioredis", "iovalkey", "@redis/client", "@keyv/redis", "@fastify/redis",
    "@valkey/valkey-glide", "bull", "bullmq", "bee-queue", "jsr:@db/redis", "jsr:@iuioiua/redis",
    "jsr:@iuioiua/r2d2", `${DENO_LAND}redis`, `${DENO_LAND}r2d2`,
  ],
  kafka: ["kafkajs", "node-rdkafka", "@confluentinc/kafka-javascript", "@platformatic/kafka"],
  rabbitmq: [
    "amqplib", "amqp-connection-manager", "rabbitmq-client", "@cloudamqp/amqp-client",
    "jsr:@nashaddams/amqp", `${DENO_LAND}amqp`,
  ],
  elasticsearch: ["@elastic/elasticsearch", "@opensearch-project/opensearch"],
  s3: ["@aws-sdk/client-s3", "minio", "jsr:@bradenmacdonald/s3-lite-client"],
  mail: ["nodemailer", `${DENO_LAND}denomailer`],
  etcd: ["etcd3"],
};

/** Returns the services for which the project has drivers. Prisma's schema names its own. */
export function listDriverServices(): string[] {
  const dependencies = new Set(listDependencies().flatMap(([, names]) => names));
  const hasSchema = listProjectFiles().some((path) =>
    path.endsWith(".prisma") && /provider\s*=\s*"postgres/.test(textOf(path))
  );
  return Object.keys(DRIVERS).filter((service) =>
    service === "postgres" && hasSchema || DRIVERS[service]!.some((name) => dependencies.has(name))
  );
}
