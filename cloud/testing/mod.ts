/**
 * PostgreSQL, Redis, Kafka, RabbitMQ, Elasticsearch and more for tests, on Deno and Node.js.
 * Each server runs on a thread of its own,
 * so fake timers and `execSync()` do not affect it.
 * `docs/guides/test_helpers.md` has the set-up for each runner.
 *
 * @example
 * ```ts
 * import { RedisClient } from "@groundwork/std/cache/redis_client";
 * import { startRedis } from "@groundwork/std/testing";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await startRedis();
 * await using redis = await RedisClient.connect(server.url);
 * await redis.command("SET", "session", "ada", "EX", 3_600);
 * await server.advanceTime(3_601_000);
 * assertEquals(await redis.get("session"), null);
 * ```
 *
 * @module
 */
export type { ComposeSelection } from "../compose/selection.ts";
export type { BrokerSettings } from "../services/broker/definition.ts";
export type { ElasticsearchSettings } from "../services/elasticsearch/definition.ts";
export type { MailSettings } from "../services/mail/definition.ts";
export { type MailOptions, sharedMail, startMail } from "./start_mail.ts";
export type {
  MailAddress,
  MailAttachment,
  MailFilter,
  MailMessage,
  TestMail,
  WaitForMessageOptions,
} from "./test_mail.ts";
export type { PostgresSettings } from "../services/postgres/definition.ts";
export type { RedisSettings } from "../services/redis/definition.ts";
export type { S3Settings } from "../services/s3/definition.ts";
export { globalSetup, type GlobalSetupOptions, sharedService } from "./global_setup.ts";
export {
  type BrokerOptions,
  type ConfigOptions,
  type ElasticsearchOptions,
  type PasswordOptions,
  type PostgresOptions,
  type RedisOptions,
  type S3Options,
  startBroker,
  startDenoKv,
  startElasticsearch,
  startEtcd,
  startLogs,
  startPostgres,
  startPrometheus,
  startRedis,
  startS3,
} from "./start.ts";
export type { ServiceOptions } from "./start.ts";
export type { RestartOptions, ServiceName, TestService } from "./test_service.ts";
export { TestServiceError, type TestServiceErrorCode } from "../drivers/test_service_error.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type {
  ServerTls,
  TlsCertificate,
  TlsClientChecks,
  TlsFiles,
} from "../../_internal/net/server_tls.ts";
