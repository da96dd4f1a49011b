import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import pg from "npm:pg@8.16.3";
import { makeCertificates } from "../../../_internal/testing/certificates.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { engineWith } from "../_test_helpers.ts";
import { EngineServer } from "../mod.ts";
import { parseRules } from "./hba.ts";

const [trusted, foreign] = [makeCertificates(), makeCertificates()];
const ROLES =
  `create user ada password 'a'; create user bare; create role team password 'a'; create user localhost;
  create user expired password 'a' valid until '2001-01-01';
  set password_encryption = md5; create user legacy password 'a'`;

/** The session's role, or the SQLSTATE of the refusal. */
async function logIn(
  { hostname, port }: EngineServer,
  user: string,
  password: string,
  more = {},
): Promise<string> {
  const client = new pg.Client({
    host: hostname,
    port,
    database: "postgres",
    user,
    password,
    ...more,
  });
  try {
    await client.connect();
    return (await client.query("select user")).rows[0].user;
  } catch (error) {
    return (error as { code: string }).code;
  } finally {
    await client.end();
  }
}

Deno.test("by default each role needs its own valid SCRAM password, also on the Unix socket", async () => {
  const host = await Deno.makeTempDir();
  await using engine = await engineWith(ROLES);
  await using server = await EngineServer.start({
    engine,
    password: "root",
    socketDirectory: host,
  });
  for (
    const line of [
      "ada a ada",
      "ada root 28P01",
      "bare root 28P01",
      "team a 28000",
      "expired a 28P01",
      "legacy a 28P01",
      "nobody a 28P01",
    ]
  ) {
    const [user, password, outcome] = line.split(" ");
    assertEquals(await logIn(server, user!, password!), outcome, line);
  }
  await engine.query("reset password_encryption; alter role postgres password 'new'");
  assertEquals(await logIn(server, "postgres", "root", { host }), "28P01");
  assertEquals(await logIn(server, "postgres", "new", { host }), "postgres");
  await server.close();
  await Deno.remove(host);
});

Deno.test("the first hba rule that matches decides", async () => {
  await using engine = await engineWith(ROLES);
  await using server = await EngineServer.start({
    engine,
    hba: `\ufeff# roles\r
    host all all 192.0.2.0/24 trust
    local all all trust
    hostssl all all all trust
    host other all all trust
    host all expired all reject
    host all "bare",nobody,expired samehost trust # no password
    host all legacy 127.0.0.0/8 md5
    host all ada all password`,
  });
  for (
    const line of [
      "bare x bare",
      "nobody x 28000",
      "expired a 28000",
      "legacy a legacy",
      "legacy x 28P01",
      "ada a ada",
      "ada x 28P01",
      "postgres x 28000",
    ]
  ) {
    const [user, password, outcome] = line.split(" ");
    assertEquals(await logIn(server, user!, password!), outcome, line);
  }
  for (
    const rule of [
      "host all all trust",
      "host all +team all reject",
      "hostssl all all all trust clientcert=1",
      "local all all peer",
      "host all all 127.0.0.1/33 trust",
    ]
  ) {
    assertThrows(() => parseRules(`\n${rule}`), TypeError, "line 2");
  }
});

Deno.test("with a certificate the server requires TLS, and checks those of clients", async () => {
  const tls = trusted;
  const ssl = { ca: tls.ca, servername: "localhost" };
  await using engine = await engineWith(ROLES);
  await using server = await EngineServer.start({ engine, tls });
  assertEquals(await logIn(server, "ada", "a"), "28000");
  assertEquals(await logIn(server, "ada", "a", { ssl }), "ada");
  assertEquals(await logIn(server, "ada", "a", { ssl, enableChannelBinding: true }), "ada");
  await using strict = await EngineServer.start({ engine, tls, hba: "hostssl all all all cert" });
  assertEquals(await logIn(strict, "localhost", "", { ssl: { ...tls, ...ssl } }), "localhost");
  assertEquals(await logIn(strict, "ada", "", { ssl: { ...tls, ...ssl } }), "28000");
  assertEquals(await logIn(strict, "localhost", "", { ssl: { ...foreign, ...ssl } }), "28000");
  assertEquals(await logIn(strict, "localhost", "", { ssl }), "28000");
  await assertRejects(
    () => EngineServer.start({ engine, tls: { ...tls, key: foreign.key } }),
    TypeError,
    "not the key of the certificate",
  );
});

Deno.test("localSecret logs in as any role that may log in, by every method", async () => {
  await using engine = await engineWith(ROLES);
  for (const method of ["scram-sha-256", "md5", "password"]) {
    const hba = `host all all all ${method}`;
    await using server = await EngineServer.start({ engine, hba, localSecret: "key" });
    for (const user of ["postgres", "ada", "bare", "expired", "legacy"]) {
      assertEquals(await logIn(server, user, "key"), user, method);
      assertEquals(await logIn(server, user, "wrong"), "28P01", method);
    }
    assertEquals(await logIn(server, "ada", "a"), "ada");
    assertEquals(await logIn(server, "team", "key"), "28000");
    assertEquals(await logIn(server, "nobody", "key"), "28000");
  }
});

Deno.test("localSecret as a startup parameter passes the rules", async () => {
  await using engine = await engineWith(ROLES);
  const hba = "host all all all reject";
  await using server = await EngineServer.start({ engine, hba, localSecret: "key" });
  const connect = async (user: string, secret: string) => {
    const settings = { "groundwork.local_secret": secret };
    const options = { host: "127.0.0.1", port: server.port, database: "postgres", user };
    await using connection = await PostgresConnection.connect({ ...options, settings });
    return (await connection.query("SELECT current_user AS name")).rows;
  };

  assertEquals(await connect("ada", "key"), [{ name: "ada" }]);
  await assertRejects(() => connect("ada", "wrong"), Error, "pg_hba.conf rejects");
  await assertRejects(() => connect("team", "key"), Error, "not permitted to log in");
});
