// @ts-nocheck: tests need no type annotations
/** Every server refuses a password that is a hash or a variable. */
import { assertRejects } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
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
  ifAllowed.test(`${name} refuses a hash or a variable as its password`, async () => {
    for (const password of [HASH, "${ADMIN_PASSWORD}"]) {
      const start = async () => {
        await using _server = await Server.start({ port: 0, password, log() {} });
      };
      await assertRejects(start, Error, "it looks like a");
    }
  });
}

ifAllowed.test("Redis's own `requirepass` is any text", async () => {
  await using _server = await RedisServer.start({ port: 0, parameters: { requirepass: HASH } });
});
