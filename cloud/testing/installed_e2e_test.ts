// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { runProject, twoFiles } from "../parallel/_test_project.ts";
import { needing, PROGRAMS } from "../installed/_test_programs.ts";
import { commandLine } from "../stack/_test_cli.ts";
import { globalSetup, sharedService } from "./global_setup.ts";
import { folderWith } from "./_test_folder.ts";

const GROUNDWORK = new URL("../groundwork.ts", import.meta.url).href;
const POSTGRES_IMAGE = `postgres:${parseInt(PROGRAMS.postgres?.version)}`;
const REDIS_IMAGE = `${
  PROGRAMS.redis?.product === "Valkey" ? "valkey/valkey" : "redis"
}:${PROGRAMS.redis?.version}`;
const COMPOSE_FILE = JSON.stringify({
  services: {
    db: {
      image: POSTGRES_IMAGE,
      environment: {
        POSTGRES_USER: "app",
        POSTGRES_PASSWORD: "secret",
        LANG: "C",
        TZ: "Asia/Tokyo",
        POSTGRES_INITDB_ARGS: "--encoding=LATIN1",
      },
      // Our engine has neither this encoding nor this setting.
      command: "-c xmlbinary=hex",
      volumes: ["./init.sql:/docker-entrypoint-initdb.d/init.sql"],
    },
    cache: { image: REDIS_IMAGE },
    mail: { image: "axllent/mailpit" },
  },
});
const FILES = { "compose.yaml": COMPOSE_FILE, "init.sql": "CREATE TABLE owners (name text);" };

function test(kinds, name, run) {
  const { ignore, ...test } = needing(kinds, name);
  ifAllowed.test({ ...test, ignore: ignore || Deno.build.os === "windows", fn: run });
}

function isAlive(pid) {
  try {
    // A container's first process may leave an orphan unreaped.
    const isZombie = existsSync("/proc/self") &&
      /\) Z /.test(Deno.readTextFileSync(`/proc/${pid}/stat`));
    return !isZombie && process.kill(pid, 0);
  } catch {
    return false;
  }
}

test(
  ["postgres", "redis"],
  "run --real --parallel gives each file its own installed servers",
  async () => {
    const text = (name) => `
    const { execFileSync } = require("node:child_process");
    const kit = require("../kit.cjs");
    require("node:test")("${name}", async () => {
      const owners = await kit.redis("APPEND seed -${name}").then(() => kit.redis("GET seed"));
      console.log("redis has " + owners);
      const sql = "INSERT INTO owners VALUES ('${name}'); SELECT 'seen ' || string_agg(name, ' ') FROM owners";
      console.log(String(execFileSync("psql", ["-Atqc", sql])));
    });`;
    const settings =
      "SELECT current_user, current_setting('server_encoding'), current_setting('xmlbinary'), current_setting('timezone')";
    const { code, output } = await runProject({
      options: "--real --parallel=2 --isolate file",
      script:
        `node seed.cjs; psql -Atc "${settings}" -c "INSERT INTO owners VALUES ('seed')"; node --test test/*.test.cjs`,
      files: { ...FILES, ...twoFiles("cjs", text) },
    });

    assertEquals(code, 0, output);
    assertEquals(output.includes("during the run"), false, output);
    const { postgres, redis } = PROGRAMS;
    assertMatch(
      output,
      new RegExp(
        `^groundwork: db is PostgreSQL ${postgres.version} \\(.+\\), cache is \\w+ ${redis.version} \\(.+\\); mail is our own$`,
        "m",
      ),
    );
    for (
      const part of [
        "app|LATIN1|hex|Asia/Tokyo",
        "seen seed a\n",
        "seen seed b\n",
        "redis has migrated-a\n",
        "redis has migrated-b\n",
      ]
    ) assertStringIncludes(output, part);
  },
);

test(
  ["postgres", "redis"],
  "run --real --docker keeps a container's data through a restart, and forks it",
  async () => {
    const script = `
    docker compose up --detach db cache
    sql() { docker compose exec -T db psql -U app -Atqc "$1"; }
    sql "CREATE UNLOGGED TABLE kept AS SELECT 'kept in ' || current_setting('fsync')"
    docker compose exec -T cache redis-cli SET name 'kept in redis'
    docker compose restart
    sql "TABLE kept"
    docker compose exec -T cache redis-cli GET name
    url=$(docker compose fork db copy)
    psql "$url" -Atc "SELECT 'forked ' || count(*) FROM kept"`;
    const { code, output } = await runProject({ options: "--real --docker", script, files: FILES });

    assertEquals(code, 0, output);
    const line = `groundwork: ${POSTGRES_IMAGE} is PostgreSQL ${PROGRAMS.postgres.version}`;
    for (
      const part of [line, "kept in off\n", "kept in redis\n", "forked 1\n"]
    ) assertStringIncludes(output, part);
  },
);

test(
  ["postgres", "redis"],
  "run --real leaves no server and no folder behind when it is killed",
  async () => {
    const words = [
      "run",
      "--real",
      "postgres",
      "redis",
      "--",
      "sh",
      "-c",
      'echo "$DATABASE_URL $REDIS_URL"; exec cat',
    ];
    const child = spawn(Deno.execPath(), commandLine(words, GROUNDWORK), {
      stdio: ["pipe", "pipe", "ignore"],
    });
    const closed = once(child, "close");
    const [line] = await once(createInterface({ input: child.stdout }), "line");

    await using postgres = await PostgresConnection.connect(line.split(" ")[0]);
    await using redis = await RedisClient.connect(line.split(" ")[1]);
    const { folder, pid } = (await postgres.query(
      "SELECT current_setting('data_directory') AS folder, split_part(pg_read_file('postmaster.pid'), E'\\n', 1)::int AS pid",
    )).rows[0];
    const pids = [pid, Number(/process_id:(\d+)/.exec(await redis.command("INFO"))[1])];
    const folders = [folder, (await redis.command("CONFIG", "GET", "dir")).get("dir")].map(
      dirname,
    );
    assert(pids.every(isAlive) && folders.every((path) => existsSync(path)));

    child.kill("SIGKILL");
    await until(() => !pids.some(isAlive) && !folders.some((path) => existsSync(path)));
    child.stdin.end();
    await closed;
  },
);

test(["redis"], "run --real stops for a missing version, unless any will do", async () => {
  const files = { "compose.yaml": "services: { cache: { image: 'redis:99' } }" };
  const missing = await runProject({ options: "--real", script: "echo ran", files });
  assertEquals([missing.code, missing.output.includes("ran\n")], [1, false]);
  assertStringIncludes(missing.output, "cache needs Redis 99, which is not installed.\nFound:\n");

  const accepted = await runProject({ options: "--real=any", script: "node seed.cjs", files });
  assertEquals(accepted.code, 0, accepted.output);
  assertStringIncludes(accepted.output, "in place of Redis 99");
});

test([], "run --real refuses --time by name", async () => {
  const { code, output } = await runProject({ options: "--real --time=now redis", script: "true" });
  assertEquals(code, 2);
  assertStringIncludes(
    output,
    "--time and --freeze-time cannot set the clocks of --real's servers.",
  );
});

test(
  [],
  "A failed run ends with what our servers have refused, and the command with --real",
  async () => {
    const options = "postgres redis --redis-version 8";
    const refused =
      `psql -c 'CREATE EXTENSION postgis' || node -e 'require("./kit.cjs").redis("FT.INFO x")'`;
    const failed = await runProject({ options, script: `${refused}; exit 3` });
    assertEquals(failed.code, 3);
    const [postgres, redis, advice, command] = failed.output.trimEnd().split("\n").slice(-4);
    assertEquals(postgres, '  PostgreSQL: extension "postgis" is not supported');
    assertMatch(redis, /^ {2}Redis: ERR unknown command 'FT.INFO': .* not supported/);
    assertEquals(advice, "To run the same command on the real servers:");
    assertStringIncludes(command, `run --real ${options} -- sh -ec `);

    const passed = await runProject({ options, script: refused });
    assertEquals([passed.code, passed.output.includes("--real")], [0, false]);
  },
);

test([], "A migration that our engine refuses gets the same advice", async () => {
  const files = { "db/1_places.sql": "CREATE EXTENSION postgis" };
  const { code, output } = await runProject({
    options: "postgres --migrations db",
    script: "true",
    files,
  });
  assertEquals(code, 1);
  assertMatch(output, /\(0A000\)\n[^]*run --real postgres --migrations db -- sh -ec true\n$/);
});

test([], "A setting that our engine refuses gets the same advice", async () => {
  const db = {
    image: "postgres:16",
    environment: { POSTGRES_PASSWORD: "x" },
    command: "-c xmlbinary=hex",
  };
  const files = { "compose.yaml": JSON.stringify({ services: { db } }) };
  const { code, output } = await runProject({ options: "--compose", script: "true", files });
  assertEquals(code, 1);
  assertMatch(output, /xmlbinary=hex is not supported\n[^]*run --real --compose -- sh -ec true\n$/);
});

test(
  ["postgres"],
  "globalSetup({ real: true }) starts the installed program for its project alone",
  async () => {
    using folder = folderWith(FILES);
    const compose = { files: [`${folder.path}/compose.yaml`], services: ["db"] };
    const tearDown = await globalSetup({ real: true, compose })();
    try {
      assertEquals(process.env.GROUNDWORK_REAL, undefined);
      await using client = await PostgresConnection.connect((await sharedService("db").fork()).url);
      const sql = "SELECT current_setting('xmlbinary') AS xml, count(*)::int FROM owners";
      assertEquals((await client.query(sql)).rows, [{ xml: "hex", count: 0 }]);
    } finally {
      await tearDown();
    }
  },
);
