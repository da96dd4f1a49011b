import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { DatabaseError } from "../errors.ts";
import { findPassword } from "./_password_file.ts";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { fakeServer, join, message } from "./_test_server.ts";
import { PostgresConnection } from "./connection.ts";
import { ConnectError } from "./errors.ts";
import type { ConnectionOptions } from "./options.ts";
import { parseConnectionUrl } from "./connection_url.ts";
import { PostgresPool } from "./pool.ts";

Deno.test("options that do not exist, or protect something and are undefined, are refused", async () => {
  const wrong: [Record<string, unknown>, string][] = [
    [{ sslmode: "verify-full" }, 'Did you mean "sslMode"?'],
    [{ ssl_mode: "verify-full" }, 'Did you mean "sslMode"?'],
    [{ connectionString: "postgres://127.0.0.1" }, "connectionString"],
    [{ sslMode: undefined }, "undefined"],
    [{ sslMode: "verify_full" }, "verify-full"],
    [{ sslMode: "" }, "verify-full"],
    [{ channelBinding: undefined }, "undefined"],
    [{ channelBinding: "required" }, "require"],
    [{ caCertificates: undefined }, "undefined"],
    [{ caCertificates: [] }, "PEM"],
    [{ caCertificates: "" }, "PEM"],
    [{ requireAuthentication: ["scram"] }, "scram-sha-256"],
    [{ settings: { client_encoding: "LATIN1" } }, "UTF8"],
    [{ settings: { DateStyle: "German" } }, "ISO"],
  ];
  for (const [options, part] of wrong) {
    const given = options as ConnectionOptions;
    assertThrows(() => new PostgresPool(given), DatabaseError, part);
    assertThrows(() => new PostgresPool("postgres://127.0.0.1", given), DatabaseError, part);
    const error = await assertRejects(() => PostgresConnection.connect(given), DatabaseError, part);
    assertEquals(error.code, "bad_query");
  }
  assertThrows(
    () => new PostgresPool("postgres://127.0.0.1/?client_encoding=LATIN1"),
    DatabaseError,
    "UTF8",
  );
});

Deno.test("`sslrootcert=system` checks the server in full", () => {
  const url = "postgres://h/?sslrootcert=system";
  assertEquals(parseConnectionUrl(url), { host: "h", sslMode: "verify-full" });
  assertEquals(parseConnectionUrl(`${url}&sslmode=verify-full`).sslMode, "verify-full");
  assertThrows(() => parseConnectionUrl(`${url}&sslmode=require`), DatabaseError, "verify-full");
});

Deno.test("a URL is read as libpq reads it, and no error shows a part of its password", () => {
  assertEquals(parseConnectionUrl("postgres://u:p?a#b&c=d@h/d"), {
    user: "u",
    password: "p?a#b&c=d",
    host: "h",
    database: "d",
  });
  const more = "hostaddr=127.0.0.1&gssencmode=prefer&keepalives=0&keepalives_idle=5&ssl=true" +
    "&passfile=/p&require_auth=scram-sha-256&pgbouncer=true&schema=a";
  assertEquals(parseConnectionUrl(`postgres://h/?${more}`), {
    host: "h",
    hostAddress: "127.0.0.1",
    keepAlive: false,
    sslMode: "require",
    passwordFile: "/p",
    requireAuthentication: ["scram-sha-256"],
    prepare: false,
    settings: { search_path: '"a"' },
  });
  for (
    const url of [
      "postgres://u:Se/cret?x@db/x",
      "postgres://u:pw/x?Secret@db",
      "postgres://db/x?Secret@db=1",
      "postgres://db/x?p=1&Secret",
      "postgres://db/x?gssencmode=Secret",
      "postgres://u:Secret%zz@db/x",
    ]
  ) {
    const error = assertThrows(() => parseConnectionUrl(url), DatabaseError);
    assertEquals(/Se|cret/.test((error as Error).message.replace("Secure", "")), false, url);
  }
});

Deno.test("`findPassword()` reads a .pgpass as libpq does", () => {
  const text =
    "# a comment\nh:5432:d:u:one\r\n*:*:*:a\\:b:t\\\\w:o\nlocalhost:*:*:u:local\n*:5433:*:u:x\n";
  const cases: [ConnectionOptions, string | undefined][] = [
    [{ host: "h", user: "u", database: "d" }, "one"],
    [{ host: "other", user: "a:b" }, "t\\w:o"],
    [{ host: "/tmp", user: "u" }, "local"],
    [{ host: "h", port: 5433, user: "u" }, "x"],
    [{ host: "h", user: "u" }, undefined],
  ];
  for (const [options, password] of cases) assertEquals(findPassword(text, options), password);
});

serverTest(
  "a password file is used where a password is asked for, unless others may read it",
  async () => {
    const passwordFile = await Deno.makeTempFile();
    await Deno.writeTextFile(passwordFile, `127.0.0.1:${cluster.port}:*:gw_scram:pencil\n`);
    const options: ConnectionOptions = {
      host: "127.0.0.1",
      port: cluster.port,
      user: "gw_scram",
      database: "postgres",
      passwordFile,
    };
    await Deno.chmod(passwordFile, 0o600);
    await (await PostgresConnection.connect(options)).close();
    await Deno.writeFile(passwordFile, Uint8Array.of(0xff, 0xfe, 0x2a, 0));
    await assertRejects(() => PostgresConnection.connect(options), ConnectError, "not UTF-8");
    await Deno.chmod(passwordFile, 0o644);
    await assertRejects(() => PostgresConnection.connect(options), ConnectError, "0600");
    await Deno.remove(passwordFile);
  },
  { needsPrivate: true },
);

serverTest("only the ways to log in that are allowed are used", async () => {
  const url = `postgres://gw_md5:md5%20secret@127.0.0.1:${cluster.port}/postgres`;
  await (await PostgresConnection.connect(`${url}?require_auth=md5`)).close();
  await assertRejects(
    () => PostgresConnection.connect(`${url}?require_auth=scram-sha-256`),
    ConnectError,
    "md5: refused",
  );
  const trusted = `postgres://gw_trust@127.0.0.1:${cluster.port}/postgres`;
  await (await PostgresConnection.connect(`${trusted}?require_auth=none`)).close();
  await assertRejects(
    () => PostgresConnection.connect(`${trusted}?require_auth=scram-sha-256`),
    ConnectError,
    "none: refused",
  );
}, { needsPrivate: true });

serverTest("`allow` and `prefer` try the other way where one is refused", async () => {
  const url = `postgres://gw_tls:pencil@127.0.0.1:${cluster.port}/postgres`;
  await using connection = await PostgresConnection.connect(`${url}?sslmode=allow`);
  assertEquals(connection.encrypted, true);
  await assertRejects(() => PostgresConnection.connect(`${url}?sslmode=disable`));
  const plain = cluster.url.replace("sslmode=disable", "sslmode=allow");
  await using other = await PostgresConnection.connect(plain);
  assertEquals(other.encrypted, false);
}, { needsPrivate: true });

serverTest("settings of the URL and of the options are joined", async () => {
  const url = `${await cluster.createDatabase()}&options=-c%20search_path%3Dtenant7`;
  await using pool = new PostgresPool(url, { settings: { application_name: "x" } });
  const read =
    "SELECT current_setting('search_path') AS path, current_setting('application_name') AS name";
  assertEquals((await pool.query(read)).rows, [{ path: "tenant7", name: "x" }]);
});

serverTest("a session whose text would be garbled is refused", async () => {
  const url = `${cluster.url}&options=-c%20client_encoding%3DLATIN1`;
  await using connection = await PostgresConnection.connect(url);
  assertEquals(connection.parameters.get("client_encoding"), "UTF8");
  await assertRejects(
    () => connection.script("SET client_encoding = 'LATIN1'"),
    DatabaseError,
    "UTF8",
  );
});

ifAllowed.test("a pooler that does not know IntervalStyle is asked without it", async () => {
  const started: string[] = [];
  await using stack = new AsyncDisposableStack();
  const server = fakeServer(async (client) => {
    for (let hello; (hello = await client.receive()) !== undefined;) {
      const text = new TextDecoder("latin1").decode(hello);
      if (!text.includes("user")) continue;
      started.push(text);
      await client.send(
        text.includes("IntervalStyle")
          ? message(
            "E",
            "SFATAL",
            "VFATAL",
            "C08P01",
            "Munsupported startup parameter: IntervalStyle",
            [0],
          )
          : join(
            message("R", [0, 0, 0, 0]),
            message("S", "IntervalStyle", "postgres"),
            message("S", "TimeZone", "UTC"),
            message("K", [0, 0, 0, 1, 0, 0, 0, 2]),
            message("Z", [0x49]),
          ),
      );
    }
  });
  stack.defer(() => server.close());
  const connection = await PostgresConnection.connect({
    host: "127.0.0.1",
    port: server.port,
    sslMode: "disable",
    settings: { IntervalStyle: "iso_8601", TimeZone: "UTC" },
  });
  assertEquals(started.map((text) => text.includes("TimeZone")), [true, true]);
  await connection.close();
});

serverTest("a session is handed on without locks and settings, whoever left them", async () => {
  await using pool = new PostgresPool(cluster.url, { max: 1 });
  const left = async () =>
    (await pool.query(
      "SELECT coalesce(current_setting('app.tenant', true), '') AS tenant, " +
        "(SELECT count(*)::int4 FROM pg_locks WHERE locktype = 'advisory') AS locks",
    )).rows[0];
  const clean = { tenant: "", locks: 0 };
  assertEquals(await left(), clean);
  const leave = "SELECT set_config('app.tenant', 'seven', false), pg_advisory_lock(7)";
  await assertRejects(() => pool.query(leave), DatabaseError, "advisory lock");
  await pool.query(`DO $$ BEGIN ${leave.replace("SELECT", "PERFORM")}; END $$`);
  assertEquals(await left(), clean);
  await using lease = await pool.acquire();
  await lease.query(leave);
  await lease.release();
  assertEquals(await left(), clean);
  await pool.begin((transaction) => transaction.query(leave));
  assertEquals(await left(), clean);
});

serverTest("a cursor whose connection is lost does not end as if it were complete", async () => {
  await using pool = new PostgresPool(cluster.url);
  for (const inTransaction of [false, true]) {
    let rows = 0;
    const read = async () => {
      await using lease = await pool.acquire();
      if (inTransaction) await lease.script("BEGIN");
      const cursor = lease.cursor("SELECT i FROM generate_series(1, 50000) i", [], {
        batchRows: 1000,
      });
      for await (const batch of cursor) {
        rows += batch.length;
        if (rows !== 3_000) continue;
        await pool.query("SELECT pg_terminate_backend($1)", [lease.connection.processId]);
        await lease.connection.ended;
      }
    };
    await assertRejects(read, DatabaseError);
    assertEquals(rows, 3_000);
  }
});

serverTest(
  "a cursor that is left half-read holds up nobody, nor does a query in its loop",
  async () => {
    await using pool = new PostgresPool(cluster.url, { max: 1 });
    const text = "SELECT i FROM generate_series(1, 1000) i";
    const lease = await pool.acquire();
    const cursor = lease.cursor(text, [], { batchRows: 10 });
    await cursor.next();
    await lease.release();
    assertEquals((await pool.query("SELECT 1 AS one")).rows, [{ one: 1 }]);
    await assertRejects(() => cursor.next(), DatabaseError, "given back");
    await using other = await pool.acquire();
    let rows = 0;
    for await (const batch of other.cursor<{ i: number }>(text, [], { batchRows: 100 })) {
      assertEquals((await other.query("SELECT 2 AS two")).rows, [{ two: 2 }]);
      rows += batch.length;
      assertEquals(batch.at(-1)!.i, rows);
    }
    assertEquals(rows, 1_000);
  },
);
