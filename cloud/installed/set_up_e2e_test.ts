// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { projectWith } from "../compose/_test_project.ts";
import { needing, PROGRAMS, rowsOf, startInstalled, valueOf } from "./_test_programs.ts";

function test(kinds, title, run) {
  const { name, ignore } = needing(kinds, title);
  ifAllowed.test(name, { ignore: ignore || Deno.build.os === "windows" }, run);
}

test(["postgres"], "A fork of PostgreSQL depends on no login of the project", async () => {
  await using server = await startInstalled("postgres", { user: "app", trust: true });
  const urlOf = ({ port }, user) => `postgres://${user}@127.0.0.1:${port}/app`;
  await assertRejects(() => rowsOf(urlOf(server, "pg_groundwork"), "SELECT"), Error);
  await rowsOf(
    server.url,
    `CREATE ROLE tenant LOGIN;
    CREATE UNLOGGED TABLE kept AS SELECT 1;
    GRANT SELECT ON kept TO tenant;
    ALTER ROLE app SET ROLE tenant;
    ALTER ROLE ALL SET ROLE tenant;
    ALTER ROLE app NOLOGIN;
    ALTER DATABASE postgres ALLOW_CONNECTIONS false`,
  );

  assertEquals(await valueOf(urlOf(await server.fork(), "tenant"), "TABLE kept"), 1);
});

test(["postgres"], "A fork of PostgreSQL applies no setting before its original does", async () => {
  await using server = await startInstalled("postgres");
  for (const setting of ["work_mem = '9MB'", "max_connections = 50", "wal_level = minimal"]) {
    await rowsOf(server.url, `ALTER SYSTEM SET ${setting}`);
  }
  const sql = `SELECT current_setting('work_mem') AS memory,
    current_setting('max_connections') AS connections, pg_read_file('postgresql.auto.conf')`;

  const fork = await server.fork();
  assertEquals(await rowsOf(fork.url, sql), await rowsOf(server.url, sql));
  await rowsOf(fork.url, "SELECT pg_reload_conf()");
  await until(async () => await valueOf(fork.url, "SHOW work_mem") === "9MB");
  assertEquals(await rowsOf((await fork.fork()).url, sql), await rowsOf(fork.url, sql));
});

test(["redis"], "A fork of Redis works after a suite has deleted the users", async () => {
  await using server = await startInstalled("redis", { password: "secret" });
  await using client = await RedisClient.connect(server.url);
  await client.incr("n");
  assertEquals(await client.command("ACL", "DELUSER", "groundwork"), 1);

  await using forked = await RedisClient.connect((await server.fork()).url);
  assertEquals(await forked.incr("n"), 2);
});

test(["postgres"], "run --real takes the flags and defaults of a named PostgreSQL", async (t) => {
  await using project = projectWith({
    "ext/greet.control": "default_version = '1'",
    "ext/greet--1.sql": "CREATE FUNCTION greet() RETURNS text LANGUAGE sql AS $$SELECT 'hello'$$;",
  });
  const statements = [
    String.raw`SELECT lower('ÉCOLE'), 'É' ILIKE 'é', 'é' ~ '\w'`,
    "SELECT 'has a path' FROM pg_settings WHERE name IN ('extension_control_path', 'extension_destdir')",
    "CREATE EXTENSION citext; CREATE EXTENSION greet; SELECT greet()",
  ];
  const { stdout, stderr } = await project.gw([
    ..."run --real postgres --readable-folder ext -- psql -At".split(" "),
    ...statements.flatMap((sql) => ["-c", sql]),
  ]);

  await t.step(
    "it knows the cases of all letters",
    () => assertStringIncludes(stdout, "école|t|t"),
  );
  await t.step("it has the folder's extensions, or says where they must go", () => {
    if (stdout.includes("has a path")) assertStringIncludes(stdout, "hello", stderr);
    else {assertMatch(
        stderr,
        /--readable-folder has no effect .* copy the files of .*ext to .*extension/,
      );}
  });
});

test(["postgres", "redis"], "run --real names the settings that cannot apply", async () => {
  const services = {
    db: {
      image: "postgres",
      environment: { POSTGRES_PASSWORD: "x", POSTGRES_INITDB_ARGS: "--locale=C --wal-segsize=32" },
      command: "-c archive_mode=on -c fsync=off -c work_mem=1MB -c archive_command=true",
      volumes: ["./init.sql:/docker-entrypoint-initdb.d/init.sql"],
    },
    cache: { image: `redis:${PROGRAMS.redis.version}`, command: "--appendonly yes --save 60 1" },
  };
  await using project = projectWith({
    "compose.yaml": JSON.stringify({ services }),
    "init.sql": "ALTER SYSTEM SET logging_collector = on; ALTER SYSTEM SET fsync = false;",
  });
  const { code, stderr } = await project.gw("run --real=any --compose -- true");

  assertEquals(code, 0, stderr);
  for (
    const names of [
      "archive_mode=on, archive_command=true",
      "logging_collector=on",
      "--wal-segsize",
      "save",
    ]
  ) {
    assertStringIncludes(stderr, `no effect with --real: ${names}\n`);
  }
});

for (const [kinds, run] of [[[], "run"], [["postgres", "redis"], "run --real"]]) {
  test(kinds, `${run} --server-log prints the servers' lines`, async () => {
    await using project = projectWith({});
    const { stderr } = await project.gw([
      ...`${run} --server-log postgres redis --setting log_statement=all -- sh -c`.split(" "),
      `redis-cli -u "$REDIS_URL" EVAL "redis.log(redis.LOG_WARNING, 'from Lua')" 0; psql -c "SELECT 1 / 0"`,
    ]);

    assertMatch(stderr, /^postgres:\d+ \| .*statement: SELECT 1 \/ 0$/m);
    assertMatch(stderr, /^postgres:\d+ \| .*ERROR: +division by zero$/m);
    assertMatch(stderr, /^redis:\d+ \| .*from Lua$/m);
    assertEquals(stderr.includes("during the run"), false, "a server that we stop has not died");
  });
}

test(["redis"], "A container of an installed Redis keeps its data after SHUTDOWN", async () => {
  await using project = projectWith({});
  const script = `docker run -d --name cache redis
    docker exec cache redis-cli SET name Ada
    docker exec cache redis-cli SHUTDOWN
    docker wait cache
    docker start cache
    docker exec cache redis-cli GET name`;
  assertMatch(
    await project.ok([..."run --real=any --docker -- sh -c".split(" "), script]),
    /Ada\n$/,
  );
});
