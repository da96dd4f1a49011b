// @ts-nocheck: tests need no type annotations
/** URLs that were written for libpq, `pg` or Prisma. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { once } from "node:events";
import { createServer } from "node:tls";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { fakeServer, WELCOME } from "../wire/_test_server.ts";
import { poolOptionsOf } from "../wire/connection_pool.ts";
import { DatabaseError, PostgresConnection, PostgresPool } from "../postgres/mod.ts";

const read = (parameters) => poolOptionsOf(`postgres:///?${parameters}`, {});
const logIn = async (url) => await (await PostgresConnection.connect(url)).close();

Deno.test("the parameters of libpq, `pg` and Prisma become options", () => {
  const cases = {
    "supa=base-pooler.x&max_protocol_version=latest&sslcrl=&gsslib=gssapi&": {},
    "connection_limit=3&pool_timeout=2": { max: 3, acquireTimeoutMs: 2_000 },
    "max_connection_lifetime=5&max_idle_connection_lifetime=0": {
      maxLifetimeMs: 5_000,
      idleTimeoutMs: 0,
    },
    "socket_timeout=2&statement_cache_size=0": { queryTimeoutMs: 2_000, maxStatements: 0 },
    "statement_timeout=5&lock_timeout=6": {
      settings: { statement_timeout: "5", lock_timeout: "6" },
    },
    "options=-c+search_path%3Ds+-c+a.b%3D%2B1": {
      settings: { options: "-c search_path=s -c a.b=+1" },
    },
    "options=--timezone%3DUTC+2": { settings: { options: "--timezone=UTC+2" } },
    "password=a+b": { password: "a+b" },
    "require_auth=gss,md5": { requireAuthentication: ["md5"] },
    "ssl_min_protocol_version=TLSv1": { minTlsVersion: "TLSv1.2" },
  };
  for (const [parameters, options] of Object.entries(cases)) {
    assertEquals(read(parameters), options, parameters);
  }
});

Deno.test("no order of the parameters weakens TLS", () => {
  const cases = {
    "ssl=1": "verify-full",
    "ssl=false": "disable",
    "sslmode=no-verify": "require",
    "sslmode=verify-full&ssl=true": "verify-full",
    "sslmode=verify-full&ssl=0": "verify-full",
    "sslmode=verify-ca&sslaccept=accept_invalid_certs": "verify-ca",
    "sslmode=require&sslaccept=strict": "verify-full",
    "sslmode=require&uselibpqcompat=true": "require",
    "sslmode=require&uselibpqcompat=false": "verify-full",
    "sslaccept=strict": "verify-full",
  };
  for (const [parameters, sslMode] of Object.entries(cases)) {
    const reversed = parameters.split("&").reverse().join("&");
    assertEquals([read(parameters), read(reversed)], [{ sslMode }, { sslMode }], parameters);
  }
});

Deno.test("a missing feature is refused by name, and tuning warns once", () => {
  const refused = [
    "sslcrl=a",
    "sslidentity=a",
    "requirepeer=a",
    "gssencmode=require",
    "sslcertmode=require",
    "require_auth=gss",
    "oauth_issuer=a",
    "min_protocol_version=3.2",
    "connection_limit=0",
    "sslaccept=yes",
    "ssl_mode=require",
  ];
  for (const pair of refused) assertThrows(() => read(pair), DatabaseError, pair.split("=")[0]);

  using warnings = collectWarnings();
  assertEquals(read("sslcompression=1&sslcompression=1&keepalives_count=0"), {});
  assertEquals(warnings.messages, ["The database's parameter sslcompression has no effect"]);
});

serverTest("a password goes in clear only to a verified server, or on request", async () => {
  const url = `postgres://gw_clear:clear%20secret@127.0.0.1:${cluster.port}/postgres?`;
  await logIn(`${url}sslmode=verify-full&sslrootcert=${cluster.caFile}`);
  await logIn(`${url}sslaccept=strict&sslcert=${cluster.caFile}`);
  await logIn(`${url}sslmode=require&require_auth=password`);

  await assertRejects(() => logIn(`${url}sslmode=require`), DatabaseError, "in clear");
  await assertRejects(() => logIn(`${url}require_auth=!md5`), DatabaseError, "in clear");
  await assertRejects(() => logIn(`${url}sslaccept=strict`), DatabaseError, "TLS");
}, { needsPrivate: true });

serverTest("`query_timeout` cancels a statement", async () => {
  const url = `${cluster.url}&query_timeout=20`;
  await using pool = new PostgresPool(url);
  await using connection = await PostgresConnection.connect(url);
  for (const target of [pool, connection]) {
    await assertRejects(() => target.query("SELECT pg_sleep(600)"), DatabaseError, "timed out");
    assertEquals((await target.query("SELECT pg_sleep(0.05)", [], { timeoutMs: 0 })).rowCount, 1);
  }
});

ifAllowed.test("`sslnegotiation=direct` starts with TLS, and checks the protocol", async () => {
  const { cert, key } = new TestAuthority().issue("localhost", ["127.0.0.1"]);
  const attempt = async (options, mode) => {
    const server = createServer({ cert, key, ...options }, (socket) => {
      socket.on("error", () => {}).once("data", () => socket.write(WELCOME));
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    try {
      await logIn(`postgres://127.0.0.1:${server.address().port}?sslnegotiation=direct&${mode}`);
    } finally {
      await once(server.close(), "close");
    }
  };

  const postgres = { ALPNProtocols: ["postgresql"] };
  await attempt(postgres, "sslmode=require");
  await assertRejects(() => attempt(postgres, "sslmode=prefer"), DatabaseError, "sslmode=require");
  await assertRejects(() => attempt({}, "sslmode=require"), DatabaseError, "as PostgreSQL");
});

ifAllowed.test("`load_balance_hosts=random` reaches every host", async () => {
  const reached = new Set();
  const servers = ["a", "b"].map((name) =>
    fakeServer(async (client) => {
      reached.add(name);
      await client.receive();
      await client.send(WELCOME);
      await client.receive();
    })
  );

  const hosts = servers.map(({ port }) => `127.0.0.1:${port}`);
  try {
    for (let tries = 0; tries < 64 && reached.size < 2; tries++) {
      await logIn(`postgres://${hosts}?sslmode=disable&load_balance_hosts=random`);
    }
  } finally {
    await Promise.all(servers.map((server) => server.close()));
  }
  assertEquals(reached.size, 2);
});
