// Slow: its tests start threads.
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { once } from "node:events";
import { connect } from "node:tls";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { readTestPlan } from "../compose/for_tests.ts";
import { Handle } from "./_handle.ts";
import { startShared } from "./_shared_host.ts";
import { enterFolder } from "../compose/_test_commands.ts";
import { listWanted } from "./_wanted.ts";

const COMPOSE = `services:
  db:
    image: postgres:16
    environment: { POSTGRES_PASSWORD: secret }
    command: -c ssl=on -c ssl_cert_file=/tls/cert.pem -c ssl_key_file=/tls/key.pem
    volumes: [./tls:/tls]
  cache:
    image: redis:7
    command: >
      --port 0 --tls-port 6379 --tls-auth-clients no
      --tls-cert-file /tls/cert.pem --tls-key-file /tls/key.pem
    volumes: [./tls:/tls]
  search:
    image: elasticsearch:8.15.0
    environment: { ELASTIC_PASSWORD: secret, discovery.type: single-node }`;

/** Returns the beginning of the reply to a text that is sent through TLS. */
async function ask(port: number, text: string, options: object): Promise<string> {
  const socket = connect({ host: "127.0.0.1", port, servername: "localhost", ...options });
  try {
    socket.write(text);
    return String((await once(socket, "data"))[0]);
  } finally {
    socket.destroy();
  }
}

ifAllowed.test("A Compose file's servers speak TLS in memory", async (t) => {
  const { ca, cert, key } = makeCertificates();
  using _folder = enterFolder({
    "compose.yaml": COMPOSE,
    "tls/cert.pem": cert,
    "tls/key.pem": key,
  });
  using plan = await readTestPlan({ files: ["compose.yaml"] });
  const { servers, env, stop } = await startShared(listWanted(new Map(), plan.servers));
  await using _servers = { [Symbol.asyncDispose]: stop };

  await t.step("PostgreSQL offers it, also in a fork and through a reset", async () => {
    await using fork = await new Handle(servers["postgres"]!).fork();
    const login = { host: "127.0.0.1", port: fork.port, user: "postgres", password: "secret" };
    await using secure = await PostgresConnection.connect({
      ...login,
      sslMode: "verify-ca",
      caCertificates: [ca],
    });
    await using plain = await PostgresConnection.connect({ ...login, sslMode: "disable" });

    await secure.query("CREATE TABLE t AS SELECT 1 AS n");
    assertEquals((await plain.query("TABLE t")).rows, [{ n: 1 }]);
    await fork.reset();
    await assertRejects(() => secure.query("TABLE t"), Error, "does not exist");
    assertEquals(env["PGSSLMODE"], undefined);
  });

  await t.step("Redis demands it with port 0", async () => {
    const { port, url } = servers["redis"]!;
    assertMatch(url, /^rediss:/);
    assertEquals(await ask(port, "PING\r\n", { ca }), "+PONG\r\n");
    await assertRejects(async () => {
      await using plain = await RedisClient.connect(`redis://127.0.0.1:${port}`, {
        reconnect: false,
      });
      await plain.ping();
    });
  });

  await t.step("Elasticsearch 8 makes a certificate, and answers HTTP too", async () => {
    const { port } = servers["elasticsearch"]!;
    const request = "GET / HTTP/1.1\r\nhost: localhost\r\n\r\n";
    assertMatch(await ask(port, request, { rejectUnauthorized: false }), /^HTTP\/1.1 401/);
    const response = await fetch(`http://127.0.0.1:${port}`);
    await response.body?.cancel();
    assertEquals(response.status, 401);
  });
});
