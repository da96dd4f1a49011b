// @ts-nocheck: tests need no type annotations
/** Every server warns of a password that is a hash. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { collectWarnings } from "../_internal/testing/warnings.ts";
import { GrpcServer } from "../rpc/grpc/mod.ts";
import { RpcRegistry, RpcServer } from "../rpc/mod.ts";
import { Broker } from "../servers/broker/mod.ts";
import { SearchServer } from "../servers/elasticsearch/mod.ts";
import { EtcdServer } from "../servers/etcd/server.ts";
import { KvConnectServer } from "../servers/kv_connect/mod.ts";
import { LogServer } from "../servers/loki/mod.ts";
import { MailServer } from "../servers/mail/mod.ts";
import { EngineServer } from "../servers/postgres/mod.ts";
import { TimeSeriesServer } from "../servers/prometheus/mod.ts";
import { RedisServer } from "../servers/redis/mod.ts";
import { S3Server } from "../servers/s3/mod.ts";
import { ShardedNode } from "../servers/denokv/mod.ts";

const HASH = `$2y$05$${"a".repeat(53)}`;
const SERVERS = {
  Broker,
  EngineServer,
  EtcdServer,
  GrpcServer: { start: (options) => new GrpcServer().start(options) },
  KvConnectServer,
  LogServer,
  MailServer,
  RedisServer,
  RpcRegistry,
  RpcServer,
  S3Server,
  SearchServer,
  ShardedNode,
  TimeSeriesServer,
};

for (const [name, Server] of Object.entries(SERVERS)) {
  ifAllowed.test(`${name} starts with a hash as its password, and warns`, async () => {
    using warnings = collectWarnings();
    await using _server = await Server.start({ port: 0, password: HASH, log() {} });
    assertEquals(warnings.messages.some((text) => text.includes("looks like a hash")), true);
  });
}
