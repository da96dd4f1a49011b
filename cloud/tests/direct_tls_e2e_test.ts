// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { once } from "node:events";
import { connect } from "node:tls";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { NodeStream } from "../../_internal/net/byte_stream.ts";
import { Engine, EngineServer } from "../../servers/postgres/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { PROGRAMS } from "../installed/_test_programs.ts";
import { serviceNamed } from "../services/catalog.ts";
import { startService } from "../testing/start.ts";
import { HOSTNAME } from "./_test_clients.ts";
import { CERTIFICATES, PASSWORD } from "./_test_shared_cases.ts";

const SETTINGS = { password: PASSWORD, tls: { cert: CERTIFICATES.cert, key: CERTIFICATES.key } };
const FIRST_WITH_DIRECT_TLS = 17;

/** Returns whether a client that begins with its handshake gets an encrypted session. */
async function isServed(port, protocols) {
  const socket = connect({ host: HOSTNAME, port, ca: CERTIFICATES.ca, ALPNProtocols: protocols });
  try {
    await once(socket, "secureConnect");
    const login = {
      user: "postgres",
      password: PASSWORD,
      database: "postgres",
      sslMode: "disable",
    };
    await using client = await PostgresConnection.connect({
      ...login,
      socket: () => new NodeStream(socket),
    });
    return (await client.query("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()")).rows[0]
      .ssl;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

function startSecure(options, hosting = {}) {
  return startService(serviceNamed("postgres"), options, "postgres", {
    settings: SETTINGS,
    ...hosting,
  });
}

async function check({ port }, version) {
  assertEquals(await isServed(port, undefined), false);
  assertEquals(await isServed(port, ["h2"]), false);
  assertEquals(await isServed(port, ["postgresql"]), version >= FIRST_WITH_DIRECT_TLS);

  const login = {
    host: HOSTNAME,
    port,
    user: "postgres",
    password: PASSWORD,
    caCertificates: [CERTIFICATES.ca],
  };
  await using client = await PostgresConnection.connect({ ...login, sslMode: "verify-full" });
  assertEquals((await client.query("SELECT 1 AS n")).rows, [{ n: 1 }]);
}

for (const version of [16, 17]) {
  ifAllowed.test(`EngineServer treats direct TLS as PostgreSQL ${version} does`, async () => {
    await using engine = await Engine.open(undefined, { version });
    await using server = await EngineServer.start({ engine, port: 0, ...SETTINGS });
    await check(server, version);
  });

  ifAllowed.test(`A server for tests treats direct TLS as PostgreSQL ${version} does`, async () => {
    await using server = await startSecure({ version });
    await check(await server.fork(), version);
  });
}

const version = parseInt(PROGRAMS.postgres?.version);
ifAllowed.test({
  name:
    "The relay passes direct TLS on (needs an installed PostgreSQL, which accepts it from 17 on)",
  ignore: PROGRAMS.postgres === undefined,
  async fn() {
    await using server = await startSecure({}, { installed: { program: PROGRAMS.postgres } });
    await check(await server.fork(), version);
  },
});
