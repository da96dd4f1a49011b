import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { join } from "@std/path";
import { existsSync, readdirSync } from "node:fs";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { commandLine } from "../stack/_test_cli.ts";
import { claimForks } from "../testing/shared.ts";
import { globalSetup, sharedService } from "../testing/mod.ts";
import { ask, projectWith, urlsIn } from "./_test_project.ts";

const ignore = !findProgram("psql") || !findProgram("redis-cli");

function test(name: string, fn: () => Promise<void>): void {
  ifAllowed.test({
    name: name + (ignore ? " (ignored: needs psql and redis-cli)" : ""),
    ignore,
    fn,
  });
}

function shop(port: number): Record<string, string> {
  return {
    ".env": `DB_PASSWORD='s3:c@ret'\nDB_PORT=${port}\n`,
    "db/init.sql": "CREATE TABLE items AS SELECT 'pen' AS name;\n",
    "redis-data/appendonly.aof": "somebody's data",
    "src/main.ts": "",
    "compose.yaml": `name: shop
services:
  db:
    image: postgres:16
    shm_size: 256mb
    environment:
      POSTGRES_USER: app
      POSTGRES_PASSWORD: \${DB_PASSWORD}
      POSTGRES_DB: shop
    ports: ["\${DB_PORT}:5432"]
    volumes: [data:/var/lib/postgresql/data, ./db:/docker-entrypoint-initdb.d:ro]
  cache:
    image: redis:7
    command: redis-server --requirepass word --maxmemory 64mb
    ports: ["6379"]
    volumes: [./redis-data:/data]
  jobs: { image: valkey/valkey, ports: ["6379"] }
  web: { build: ., environment: { KEY: "\${KEY:?}" } }
  graph: { image: neo4j }
volumes: { data: }
`,
  };
}

test("`up --detach` starts a file's services, and the other commands find them from a subfolder", async () => {
  const port = freePort();
  await using project = projectWith(shop(port));
  const output = await project.ok("up --detach");
  const { db, cache, jobs } = urlsIn(output);
  assertEquals(db, `postgres://app:s3%3Ac%40ret@127.0.0.1:${port}/shop`);
  assertStringIncludes(
    output,
    "skipped web (built from this project), graph (no server for neo4j)\n" +
      "jobs: it runs as Redis 8.4.0, without Valkey's own commands\n1 harmless setting has no effect here (see --verbose)\n",
  );
  assertMatch(await ask(db!, "SHOW server_version"), /^16\./);
  assertEquals(await ask(db!, "INSERT INTO items VALUES ('ink'); TABLE items"), "pen\nink");
  assertEquals(await ask(cache!, "CONFIG GET maxmemory"), "maxmemory\n67108864");
  assertEquals(await ask(cache!, "SET a 1"), "OK");
  assertEquals(await ask(jobs!, "SET b 2"), "OK");

  const env = JSON.parse(await project.ok("env --json", "src"));
  assertEquals([env.DATABASE_URL, env.REDIS_URL, env.JOBS_REDIS_URL], [db, cache, jobs]);
  assertMatch(await project.ok("status", "src"), /^db +running +postgres:\/\/app:/m);
  assertMatch(await project.ok("logs jobs", "src"), /^(?:.* jobs: .*\n)+$/);
  assertEquals(urlsIn(await project.ok("up -d", "src")), urlsIn(output));
  assertEquals(await project.ok("down", "src"), "Stopped. Deleted the data of jobs.\n");
  assertEquals((await project.gw("ps")).code, 1);

  const again = urlsIn(await project.ok("up -d"));
  assertEquals(await ask(db!, "TABLE items"), "pen\nink");
  assertEquals([await ask(again.cache!, "GET a"), await ask(again.jobs!, "GET b")], ["1", ""]);
  await project.ok("reset db --yes");
  assertEquals([await ask(db!, "TABLE items"), await ask(again.cache!, "GET a")], ["pen", "1"]);
  assertMatch(
    await project.ok("down -v --remove-orphans"),
    /^Stopped. Deleted the data of db, jobs. Deleted the volume \S+_data.\n$/,
  );
  assertEquals(readdirSync(join(project.path, "redis-data")), ["appendonly.aof"]);
  assert(!existsSync(join(project.path, ".groundwork")));
});

test("`up --detach` adds services and the console to a running project, and `down` needs no `-f`", async () => {
  const consolePort = freePort();
  await using project = projectWith({
    "dev.yaml": `name: dev
services:
  a: { image: redis, ports: ["${freePort()}:6379"] }
  b: { image: redis, ports: ["6379"], profiles: [more] }`,
    // While the console starts anew, that of another test would take the default port.
    ".groundwork/dev/ports.json": JSON.stringify({ console: consolePort }),
  });
  const { a } = urlsIn(await project.ok("-f dev.yaml up -d"));
  await ask(a!, "SET kept 1");
  const urls = urlsIn(await project.ok("up -f dev.yaml -d --console b"));
  assertEquals(Object.keys(urls), ["a", "b", "console"]);
  assertEquals(new URL(urls.console!).port, String(consolePort));
  assertStringIncludes(await (await fetch(new URL("/redis", urls.console))).text(), "kept");

  await ask(urls.b!, "SET second 1");
  const second = await (await fetch(new URL("/redis-b", urls.console))).text();
  assertMatch(second, /Redis · b[^]*action="\/redis-b"[^]*href="\/redis-b\?hex=\w+">second</);

  // The console starts anew with each change, which may cut a request or its response off.
  const control = async (name: string, action: string, state: string) => {
    const body = new URLSearchParams({ name, do: action });
    const shown = new RegExp(`state-${name}"[^>]*>${state}<[^]*control-${name}`);
    await eventually(async () => {
      if (shown.test(await (await fetch(urls.console!)).text())) return true;
      await (await fetch(new URL("/services", urls.console), { method: "POST", body })).text();
      return false;
    });
  };
  await control("a", "stop", "stopped");
  await control("b", "stop", "stopped");
  await control("a", "start", "running");
  assertStringIncludes(await ask(a!, "EXISTS kept"), "1");
  await control("a", "stop", "stopped");
  await control("b", "start", "running");
  assertMatch(await project.ok("down"), /^Stopped\./);
});

test("`up` lists every port, guards defined users, and notes empty secrets", async () => {
  await using project = projectWith({
    "compose.yaml": `services:
  mq:
    image: rabbitmq:4
    ports: ["5672"]
    volumes: [./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf, ./users.json:/users.json]
  files:
    image: minio/minio
    command: server /data
    ports: ["9000"]
    environment: [MINIO_ROOT_PASSWORD=]
  cache: { image: redis, command: [redis-server, --requirepass, ""], ports: ["6379"] }`,
    "rabbitmq.conf": "load_definitions = /users.json",
    "users.json": JSON.stringify({ users: [{ name: "ada", password: "sesame", tags: [] }] }),
  });
  const table = await project.ok("up -d --console mq");
  const response = await fetch(`${new URL(urlsIn(table).console!).origin}/broker`);
  await response.body?.cancel();
  const notes = await project.ok("up -d");

  assertEquals({
    status: response.status,
    ports: table.match(/Kafka|Management/g)?.sort(),
    empty: notes.match(/\w+(?= is empty)/g)?.sort(),
  }, {
    status: 401,
    ports: ["Kafka", "Management"],
    empty: ["MINIO_ROOT_PASSWORD", "requirepass"],
  });
});

test("`up` names the file and line of a mistake, and leaves nothing behind", async () => {
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const port = freePort();
  const files = shop(port);
  const first = `services:\n  cache: { image: redis, ports: ["${port}:6379"] }\n`;
  const cases: [Record<string, string>, RegExp][] = [
    [{ "compose.yaml": "services:\n  db: [\n  image: x\n" }, /^compose\.yaml:\d: /],
    [{ ".env": `DB_PORT=${port}` }, /^compose\.yaml:8: .*the variable DB_PASSWORD is not set/m],
    [
      { "compose.yaml": 'services:\n  a: &a { image: redis, volumes: ["./d:/data"] }\n  b: *a' },
      /^compose\.yaml:3: services\.b: a has its data in d too/,
    ],
    [
      { "db/more.sql": "SELECT 1;\n\nSELECT nothing;\n" },
      /^cache starts empty, .* redis-data\..*\ncompose\.yaml:3: .*db\/more\.sql:3: /,
    ],
    [{ "db/more.sh": "uname\n" }, /more\.sh: .*--allow-shell/],
    [
      { "compose.yaml": `${first}  more: { image: redis, ports: ["${taken.addr.port}:6379"] }` },
      /^compose\.yaml:3: Cannot start more: port \d+ is taken/m,
    ],
  ];
  for (const [changes, message] of cases) {
    await using project = projectWith({ ...files, ...changes });
    const { code, stdout, stderr } = await project.gw("up -d");
    assertEquals([code, stdout], [1, ""], stderr);
    assertMatch(stderr, message);
    assert(!existsSync(join(project.store, "shop/volumes/data/_/sql")));
    Deno.listen({ hostname: "127.0.0.1", port }).close();
  }
});

test("`up --allow-shell` runs a shell script with the service's variables", async () => {
  await using project = projectWith({
    "init": 'uname && psql -U "$POSTGRES_USER" -c "CREATE DATABASE $OTHER"\n',
    "compose.yaml": `services:
  db:
    image: postgres
    environment: [POSTGRES_PASSWORD=x, OTHER=orders]
    ports: ["5432"]
    volumes: [./init:/docker-entrypoint-initdb.d/init.sh]`,
  });
  const { db } = urlsIn(await project.ok("up -d --allow-shell"));
  assertEquals(await ask(db!.replace(/postgres$/, "orders"), "SELECT current_catalog"), "orders");
});

test("`up` gives the other services their ports, logins and mounted files", async () => {
  const ports = Array.from({ length: 2 }, freePort);
  await using project = projectWith({
    "rabbitmq.conf": "load_definitions = /etc/definitions.json\n",
    "definitions.json": JSON.stringify({
      vhosts: [{ name: "/" }],
      queues: [{ name: "emails", vhost: "/", durable: true }],
    }),
    "prometheus.yml": "global: { scrape_interval: 7s }\n",
    "compose.yaml": `services:
  rabbit:
    image: rabbitmq:3
    environment: [RABBITMQ_DEFAULT_USER=app, RABBITMQ_DEFAULT_PASS=word]
    ports: ["${ports[0]}:5672"]
    volumes: [./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf, ./definitions.json:/etc/definitions.json]
  kafka:
    image: wurstmeister/kafka
    environment: { KAFKA_CREATE_TOPICS: "orders:3:1" }
    ports: ["${ports[1]}:9092"]
  search: { image: elasticsearch:8.15.0, environment: [ELASTIC_PASSWORD=word], ports: ["9200"] }
  metrics:
    image: prom/prometheus
    ports: ["9090"]
    volumes: [./prometheus.yml:/etc/prometheus/prometheus.yml]`,
  });
  const { rabbit, kafka, search, metrics } = urlsIn(await project.ok("up -d"));
  assertEquals(rabbit, `amqp://app:word@127.0.0.1:${ports[0]}`);
  assertEquals(kafka, `kafka://127.0.0.1:${ports[1]}`);
  assertStringIncludes(await project.ok(`broker queues --url ${rabbit}`), "emails");
  assertMatch(await project.ok(`broker topics --url ${kafka}`), /^orders +3\b/m);
  const refused = await fetch(new URL(search!).origin);
  await refused.body?.cancel();
  assertEquals(refused.status, 401);
  assertStringIncludes(await (await fetch(search!)).text(), "cluster_name");
  assertStringIncludes(await (await fetch(`${metrics}/api/v1/status/config`)).text(), "7s");
});

test("`start --detach` and `reset` work from a subfolder", async () => {
  const url = `redis://127.0.0.1:${freePort()}`;
  await using project = projectWith({
    "groundwork.yaml": `services:\n  redis: { port: ${new URL(url).port}, init: seed.redis }`,
    "seed.redis": "SET count 1\n",
    "src/main.ts": "",
  });
  await project.ok("start --detach", "src");
  assertEquals(await ask(url, "INCR count"), "2");
  assertEquals((await project.gw("reset", "src")).code, 2);
  await project.ok("reset redis --yes", "src");
  assertEquals(await ask(url, "INCR count"), "2");
  await project.ok("stop");
  assertEquals(await project.ok("reset --yes"), "Deleted the data of redis.\n");
  assertEquals(readdirSync(join(project.path, "src")), ["main.ts"]);
  assertEquals(Deno.readTextFileSync(join(project.path, "data/.gitignore")), "*\n");
});

test("`logs -f` follows one service", async () => {
  await using project = projectWith({
    "compose.yaml": 'services:\n  a: &a { image: redis, ports: ["6379"] }\n  b: *a',
  });
  await project.ok("up -d");
  await using follower = new Deno.Command(Deno.execPath(), {
    args: commandLine(["logs", "-f", "b"]),
    cwd: project.path,
    env: { GROUNDWORK_HOME: join(project.store, "..") },
    stdout: "piped",
  }).spawn();
  let text = "";
  let hasReset = false;
  for await (const piece of follower.stdout.pipeThrough(new TextDecoderStream())) {
    text += piece;
    if (!hasReset) hasReset = Boolean(await project.ok("reset --yes"));
    if (text.match(/Ready at/g)?.length === 2) break;
  }
  assertMatch(text, /^(?:\S+ \w+ +b: .*\n)+$/);
});

test("`run --compose` gives a command the file's services, in memory", async () => {
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  await using project = projectWith({
    ...shop(taken.addr.port),
    "migrations/1_orders.sql": "CREATE TABLE orders AS SELECT name FROM items",
    "test.sh": 'psql -XAt "$DATABASE_URL" -c "TABLE orders"; echo "$JOBS_REDIS_URL"; exit 7',
  });
  const { code, stdout, stderr } = await project.gw(
    "run --compose --migrations migrations -- sh test.sh",
  );
  assertStringIncludes(stderr, `Port ${taken.addr.port} belongs to another program`);
  assertEquals(code, 7, stderr);
  assertMatch(stdout, /^pen\nredis:\/\/127\.0\.0\.1:\d+\n$/);
  assertStringIncludes(stderr, "skipped web");
  assert(!existsSync(join(project.path, ".groundwork")));
});

test("`globalSetup({ compose })` gives each worker forks of all the file's servers", async () => {
  await using project = projectWith(shop(1));
  const compose = join(project.path, "compose.yaml");
  const prepare = (url: string) => ask(url, "INSERT INTO items VALUES ('ink')");
  const tearDown = await globalSetup({ compose, postgres: { prepare } })();
  try {
    const first = sharedService("jobs").url;
    assertEquals(Deno.env.get("JOBS_REDIS_URL"), first);
    await claimForks("WORKER");
    assert(sharedService("jobs").url !== first);
    assertEquals(Deno.env.get("JOBS_REDIS_URL"), sharedService("jobs").url);
    assertEquals(Deno.env.get("REDIS_URL"), sharedService("cache").url);
    assertEquals(await ask(Deno.env.get("DATABASE_URL")!, "TABLE items"), "pen\nink");
  } finally {
    await tearDown();
  }
  assertEquals(Deno.env.get("JOBS_REDIS_URL"), undefined);
  Deno.writeTextFileSync(join(project.path, "db/init.sql"), "\nSELECT nothing;");
  const error = await assertRejects(globalSetup({ compose: { files: [compose] } }), Error);
  assertMatch(error.message, /compose\.yaml:3: db: .*init\.sql:2: /);
});
