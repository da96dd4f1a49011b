import { assertEquals, assertMatch, assertObjectMatch, assertRejects } from "@std/assert";
import { basename } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { REDIS_VERSIONS } from "../../servers/common/versions.ts";
import { ComposeError } from "../compose_file/compose_error.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { describeOmissions } from "./plan.ts";
import { LAYERED, type Plan, planIn, planOf, serverOf, urlOf } from "./_test_project.ts";

type Files = Record<string, string | Uint8Array>;

const NEWEST_REDIS = { version: REDIS_VERSIONS.at(-1), json: true };

ifAllowed.test("`readPlan()` follows overrides, extends, include, anchors and env files", async () => {
  using folder = folderWith(LAYERED);
  const files = ["compose.yaml", "compose.override.yaml"];
  const { servers, skipped } = await planIn(folder.path, { files }, { TAG: "8" });
  assertEquals(servers.map(({ name, reference, port }) => [name, reference, port]), [
    ["queue", "redis:latest", 16_380],
    ["db", "postgres:17", 15_432],
    ["cache", "redis:8", 16_379],
  ]);
  assertEquals(servers[1]!.settings, {
    ...{ user: "app", password: "a b$", database: "app_db", version: 17 },
    ...{ locale: "en_US.utf8", timeZone: "UTC", settings: { max_connections: "7" } },
  });
  assertEquals(servers[1]!.unused, ["port 5000", "APP", "ID"]);
  assertEquals(servers[2]!.settings, NEWEST_REDIS);
  assertEquals(skipped, ["spare (needs --profile spare)"]);
});

ifAllowed.test("`readPlan()` takes profiles, and named services with what they depend on", async () => {
  using folder = folderWith({
    "compose.yaml": `services:
  web: { build: ., depends_on: { a: { condition: service_healthy }, b: { required: false } } }
  a: { image: redis }
  b: { image: redis, profiles: [x] }`,
  });
  const names = async (plan: Promise<Plan>) => (await plan).servers.map(({ name }) => name).join();
  assertEquals(await names(planIn(folder.path)), "a");
  assertEquals(await names(planIn(folder.path, { profiles: ["x"] })), "a,b");
  assertEquals(await names(planIn(folder.path, {}, { COMPOSE_PROFILES: "y, x" })), "a,b");
  assertEquals(await names(planIn(folder.path, { services: ["b"] })), "b");
  assertEquals(await names(planIn(folder.path, { services: ["web"], mayBeSkipped: true })), "a");
  await assertRejects(() => planIn(folder.path, { services: ["wbe"] }), ComposeError, '"web"?');
});

ifAllowed.test("`readPlan()` says why it skips a service, whose variables it does not need", async () => {
  const { skipped } = await planOf(`cache: { image: redis }
  seed: { image: redis, command: redis-cli -h cache SET a 1 }
  keeper: { image: confluentinc/cp-zookeeper }
  own: { image: postgres, build: db }
  sql: { image: "mysql:\${TAG:?}", env_file: missing.env }`);
  assertEquals(skipped, [
    "keeper (not needed)",
    "own (built from this project)",
    "sql (no server for mysql)",
  ]);
});

ifAllowed.test("`readPlan()` reads PostgreSQL's images", async () => {
  const password = "environment: [POSTGRES_PASSWORD=x]";
  const versionOf = async (image: string) =>
    (await serverOf(`image: "${image}", ${password}`)).settings["version"];
  assertEquals(await versionOf("public.ecr.aws/docker/library/postgres:14.2@sha256:00"), 14);
  assertEquals(await versionOf("pgvector/pgvector:0.8.0-pg17"), 17);
  assertEquals(await versionOf("postgres:alpine3.20"), 18);
  assertEquals((await serverOf(`image: "postgres:9.6", ${password}`)).notes, [
    "version 9 is not available, so it runs as version 15",
  ]);
  const bitnami = await serverOf(
    "image: bitnami/postgresql, environment: [POSTGRESQL_USERNAME=a, POSTGRESQL_PASSWORD=b]",
  );
  assertEquals(urlOf(bitnami, 1), "postgres://a:b@127.0.0.1:1/a");
  const moved = await serverOf(
    `image: postgres, command: -p 5433, ports: ["0.0.0.0:1:5433"], volumes: [./word:/word],
      environment: [POSTGRES_PASSWORD_FILE=/word, POSTGRES_INITDB_ARGS=--locale=C -k]`,
    { word: "secret\n" },
  );
  assertObjectMatch({ ...moved }, { port: 1, settings: { password: "secret", locale: "C" } });
  assertEquals(moved.unused, ["initdb -k", "the address 0.0.0.0"]);
});

ifAllowed.test("`readPlan()` orders init scripts by their names in the container", async () => {
  const files = { "init/B.sql": "", "init/a.sql": "", "init/notes.txt": "", "last.sql": "" };
  const orderIn = async (tag: string) => {
    const { settings } = await serverOf(
      `image: "postgres:${tag}", environment: [POSTGRES_PASSWORD=x],
      volumes: [./init:/docker-entrypoint-initdb.d, ./last.sql:/docker-entrypoint-initdb.d/0.sql]`,
      files,
    );
    return (settings["initScripts"] as string[]).map((path) => basename(path));
  };
  assertEquals(await orderIn("16"), ["last.sql", "a.sql", "B.sql"]);
  assertEquals(await orderIn("16-alpine"), ["last.sql", "B.sql", "a.sql"]);
});

ifAllowed.test("`readPlan()` reads Redis' flags, shell commands and configuration file", async () => {
  const shell = await serverOf(
    `image: redis, environment: [WORD=a;b],
      command: [sh, -c, 'exec redis-server --requirepass "$$WORD" --save ""']`,
  );
  assertEquals(shell.settings, { password: "a;b", args: ["--save", ""], ...NEWEST_REDIS });
  const file = await serverOf(
    'image: redis, command: redis-server /r.conf, volumes: [./r.conf:/r.conf], ports: ["1:7000"]',
    { "r.conf": 'port 7000\r\n# requirepass no\r\nrequirepass "a b"\r\n' },
  );
  assertEquals(urlOf(file, file.port!), "redis://default:a%20b@127.0.0.1:1");
  const bitnami = await serverOf("image: bitnami/redis, environment: [REDIS_PASSWORD=x]");
  assertEquals(bitnami.settings, { password: "x", ...NEWEST_REDIS });
  const official = await serverOf("image: redis, environment: [REDIS_PASSWORD=x]");
  assertEquals([official.settings, official.unused], [NEWEST_REDIS, ["REDIS_PASSWORD"]]);
});

ifAllowed.test("`readPlan()` reads the images of the other services", async () => {
  const { servers } = await planOf(`kafka:
    image: confluentinc/cp-kafka:7.5.0
    ports: ["9092:9092", "29092:29092"]
    environment:
      KAFKA_ADVERTISED_LISTENERS: IN://kafka:9092,OUT://localhost:29092
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_NUM_PARTITIONS: 3
  panda:
    image: docker.redpanda.com/redpandadata/redpanda
    command: [redpanda, start, "--advertise-kafka-addr in://panda:9092,out://localhost:19092"]
    ports: ["19092:19092"]
  rabbit:
    image: rabbitmq:3-management
    environment: [RABBITMQ_DEFAULT_USER=a, RABBITMQ_DEFAULT_PASS=b, RABBITMQ_DEFAULT_VHOST=v]
    ports: ["5672:5672", "15672:15672"]
  search:
    image: docker.elastic.co/elasticsearch/elasticsearch:8.15.0
    environment: [ELASTIC_PASSWORD=x, discovery.type=single-node]
    ports: ["9201:9200"]
  etcd:
    image: quay.io/coreos/etcd:v3.5.0
    command: etcd --listen-client-urls http://0.0.0.0:4001
    ports: ["4001:4001"]
  metrics:
    image: prom/prometheus
    command: [--storage.tsdb.retention.time=48h]
    network_mode: host`);
  assertEquals(servers.map((server) => urlOf(server, server.port!)), [
    "kafka://127.0.0.1:29092",
    "kafka://127.0.0.1:19092",
    "amqp://a:b@127.0.0.1:5672/v",
    "http://elastic:x@127.0.0.1:9201",
    "http://127.0.0.1:4001",
    "http://127.0.0.1:9090",
  ]);
  assertEquals(servers[0]!.settings, {
    kafkaVersion: "3.9.1",
    autoCreateTopics: false,
    partitions: 3,
  });
  assertEquals(servers.flatMap(({ unused }) => unused), []);
  assertEquals(servers[0]!.moreTargets, { 9092: "kafka" });
  assertEquals(servers.flatMap(({ otherPorts }) => Object.values(otherPorts)), [15_672]);
  assertEquals(servers[5]!.settings["retentionDays"], 2);
});

ifAllowed.test("`readPlan()` finds the mount that contains a server's data", async () => {
  const postgres = (tag: string, variables = "") =>
    `image: "postgres:${tag}", environment: [POSTGRES_PASSWORD=x, ${variables}]`;
  const data = "/var/lib/postgresql/data";
  const cases: [keys: string, storage: string][] = [
    [`${postgres("16")}, volumes: [v:${data}], tmpfs: [${data}/pg_stat_tmp]`, "volume v "],
    [`${postgres("16", "PGDATA=/srv/pg/a")}, volumes: [v:/srv/pg]`, "volume v a"],
    [`${postgres("16")}, volumes: [v:${data}, ./dumps:/var/lib/postgresql/backups]`, "volume v "],
    [`${postgres("18")}, volumes: [./pg:/var/lib/postgresql]`, "bind pg 18/docker"],
    [`${postgres("latest")}, volumes: [v:${data}]`, "volume v "],
    [`${postgres("11")}, tmpfs: ${data}`, "tmpfs one "],
    ["image: redis, command: redis-server --dir /srv, volumes: [v:/srv]", "volume v "],
    [
      "image: redis, command: redis-server r.conf, volumes: [v:/srv, ./r.conf:/data/r.conf]",
      "volume v ",
    ],
    ["image: redis, volumes: [v:/data, ./r.conf:/data/r.conf]", "volume v "],
    ["image: redis, volumes: [v:/elsewhere]", "anonymous one "],
    [
      "image: bitnami/redis, environment: [REDIS_PASSWORD=x], volumes: [v:/bitnami]",
      "volume v redis/data",
    ],
    ["image: quay.io/coreos/etcd, command: etcd --data-dir /e, volumes: [v:/e]", "volume v "],
    ["image: prom/prometheus, command: --storage.tsdb.path=/p, volumes: [v:/p]", "volume v "],
    ["image: apache/kafka, environment: [KAFKA_LOG_DIRS=/k], volumes: [v:/k]", "volume v "],
    ["image: rabbitmq, volumes: [v:/var/lib/rabbitmq]", "volume v mnesia"],
    ["image: elasticsearch:7.17.0, environment: [path.data=/s], volumes: [v:/s]", "volume v "],
    ["image: redis, volumes: [../data:/data]", "bind ../data "],
    [
      "image: redis, command: sh -c 'cd /srv && redis-server', volumes: [v:/srv]",
      "volume v ",
    ],
    ["image: grafana/loki, volumes: [v:/loki]", "volume v "],
  ];
  for (const [keys, expected] of cases) {
    const plan = await planOf(`one: { ${keys} }\nvolumes: { v: {} }`, { "r.conf": "dir /srv" });
    const { type, name, subpath } = plan.servers[0]!.storage;
    assertEquals(`${type} ${name} ${subpath}`, expected, keys);
  }
});

ifAllowed.test("`readPlan()` reads a mounted postgresql.conf, and prefers --lc-collate", async () => {
  const { settings } = await serverOf(
    `image: postgres, command: -c config_file=/etc/pg/main.conf -c work_mem=2MB, volumes: [./pg:/etc/pg],
      environment: [POSTGRES_PASSWORD=x, POSTGRES_INITDB_ARGS=--lc-collate=C --locale=en_US.utf8]`,
    {
      "pg/main.conf": "TimeZone = 'Asia/Tokyo' # east\r\nwork_mem 1MB\ninclude_dir 'more'",
      "pg/more/a.conf": "application_name = 'it''s'",
    },
  );
  const expected = { timezone: "Asia/Tokyo", work_mem: "2MB", application_name: "it's" };
  assertEquals([settings["settings"], settings["locale"]], [expected, "C"]);
});

ifAllowed.test("`readPlan()` takes the password that the image would", async () => {
  const redis = await serverOf("image: redis, command: /r.conf, volumes: [./r.conf:/r.conf]", {
    "r.conf": "requirepass x",
  });
  assertEquals(redis.settings["password"], "x");
  const search = await serverOf(
    "image: elasticsearch, environment: [ELASTICSEARCH_PASSWORD=x, ELASTIC_PASSWORD=y]",
  );
  assertEquals(search.settings, { version: "9.5.0", password: "y" });
  const official = await serverOf("image: rabbitmq, environment: [RABBITMQ_PASSWORD=x]");
  assertEquals(official.settings, { version: "4.2.5", users: { guest: "guest" } });
  const rabbit = await serverOf(
    "image: rabbitmq, environment: [WORD=b], volumes: [./mq:/etc/rabbitmq]",
    {
      "mq/conf.d/a.conf":
        "default_user = a # me\ndefault_pass = '$(WORD)#'\nlisteners.tcp.default = 0.0.0.0:5673",
    },
  );
  assertEquals([rabbit.settings, rabbit.target], [{ version: "4.2.5", users: { a: "b#" } }, 5_673]);
});

ifAllowed.test("`readPlan()` takes set-up containers for jobs, if it has their programs", async () => {
  const { jobs, skipped } = await planOf(
    `db: { image: postgres, environment: [POSTGRES_PASSWORD=x] }
  seed: { image: redis, command: redis-cli -h cache set seeded 1 }
  schema:
    image: postgres
    command: sh -c 'until pg_isready -h db; do sleep 1; done; psql -h db -U postgres -f /a.sql'
  script: { image: postgres, entrypoint: /run.sh, volumes: [./run.sh:/run.sh] }
  waiter: { image: busybox, command: nc -z db 5432 }
  bench: { image: postgres, command: pgbench -h db postgres }
  other: { image: alpine, command: apk add git }
  app: { image: node, command: echo }`,
    { "run.sh": "#!/bin/sh\ncreatedb -h db postgres2" },
  );
  assertEquals(jobs.map(({ name }) => name), ["seed", "schema", "script", "waiter"]);
  assertEquals(jobs[0]!.command, ["redis-cli", "-h", "cache", "set", "seeded", "1"]);
  assertEquals(skipped.map((line) => line.split(" ")[0]), ["bench", "other", "app"]);
  assertMatch(skipped[0]!, /pgbench/);
});

ifAllowed.test("`readPlan()` says what to write where .env names a service", async () => {
  const { notes } = await planOf(
    `postgres: { image: postgres, environment: [POSTGRES_PASSWORD=x], ports: ["15432:5432"] }
  cache: { image: redis, container_name: shop-cache }`,
    {
      ".env": `DB_HOST=postgres\nDB_USER=postgres\nURL=postgres://postgres:secret@localhost/postgres
DATABASE_URL=postgres://a:secret@postgres:5432/b\nQUEUE=shop-cache:6379`,
    },
  );
  const reason = "which only containers can reach; write 127.0.0.1";
  assertEquals(notes, [
    `.env: DB_HOST names postgres, ${reason}, with the port 15432`,
    `.env: DATABASE_URL names postgres:5432, ${reason}:15432`,
    `.env: QUEUE names shop-cache:6379, ${reason} and the port that is shown for cache`,
  ]);
});

ifAllowed.test("`describeOmissions()` has one line for all harmless keys, unless it is verbose", async () => {
  const plan = await planOf(
    "a: { image: redis, init: true }\n  b: { image: redis, tty: true }",
  );
  assertEquals(describeOmissions(plan), [
    "2 harmless settings have no effect here (see --verbose)",
  ]);
  assertEquals(describeOmissions(plan, true), ["no effect in a: init", "no effect in b: tty"]);
});

ifAllowed.test("`readPlan()` takes tags in any style, the keys of `include`, and raw env files", async () => {
  using folder = folderWith({
    "compose.yaml": `include: [{ path: parts/a.yaml, project_directory: base, env_file: a.env }]
services:
  db: { image: postgres, ports: ["1:5432"], environment: [TZ=CET], env_file: [{ path: raw.env, format: raw }] }
  gone: { image: redis }
  app:
    build: .
    command: |
      make
      \tkey: value
---
services: { db: { ports: !override ["2:5432"], environment: { "TZ": !reset } }, gone: !reset }`,
    "raw.env": 'POSTGRES_PASSWORD="a$b"',
    "a.env": "PORT=7",
    "parts/a.yaml":
      'services: { a: { image: redis, ports: ["$PORT:6379"], volumes: [./d:/data] } }',
  });
  const { servers: [a, db, gone] } = await planIn(folder.path);
  assertEquals([a!.port, a!.storage.name], [7, "base/d"]);
  assertEquals([db!.published, db!.env], [[{ target: 5_432, port: 2 }], {
    LANG: "en_US.utf8",
    PG_MAJOR: "18",
    PGDATA: "/var/lib/postgresql/18/docker",
    POSTGRES_PASSWORD: '"a$b"',
  }]);
  assertEquals(gone, undefined);
});

ifAllowed.test("`readPlan()` reads a byte order mark and CRLF, and refuses UTF-16", async () => {
  const yaml = "services:\r\n  a:\r\n    image: redis\r\n    command: --requirepass $WORD\r\n";
  const files = { "compose.yaml": `\ufeff${yaml}`, ".env": "\ufeffWORD = sécret \r\n" };
  assertEquals((await planOf("", files)).servers[0]!.settings, {
    password: "sécret",
    ...NEWEST_REDIS,
  });

  for (const [name, text] of Object.entries(files)) {
    const utf16 = new Uint8Array(Uint16Array.from(text, (letter) => letter.charCodeAt(0)).buffer);
    const read = () => planOf("", { ...files, [name]: utf16 });
    await assertRejects(read, Error, `${name}: it is not UTF-8`);
  }
});

ifAllowed.test("`readPlan()` names the file and line of a mistake", async () => {
  const cases: [string, RegExp, Files?][] = [
    ["a: [", /compose\.yaml:\d: not YAML: /],
    ["a:\n\timage: redis", /compose\.yaml:3: a tab/],
    ["a: { image: redis }", /\.env:2: the quote of B/, { ".env": "A=1\nB='2" }],
    ["a:\n    image: postgres", /:2: services\.a: the superuser needs a password/],
    ["a:\n    image: redis:${TAG}", /:3: services\.a\.image: the variable TAG is not set/],
    ["a:\n    image: redis\n    ports: [99999]", /:4: .*expected a port/],
    ["a:\n    image: redis\n    env_file: no.env", /:4: .*there is no file "no\.env"/],
    ["a:\n    image: redis\n    volumes: [v:/data]", /:4: .*"v" is not among the file's volumes/],
    ["a:\n    image: redis\n    command: redis-server\u00a0--save", /:4: .*a no-break space/],
    ["a: { extends: b }\n  b: { extends: a }", /extend each other in a circle/],
    ["a:\n    image: redis\n    enviroment: []", /:4: .*no such key\. Did you mean "environment"/],
    ["a: { image: mysql }", /^Nothing to start: skipped a \(/],
  ];
  for (const [services, message, files] of cases) {
    const error = await assertRejects(() => planOf(services, files), ComposeError);
    assertMatch(error.message, message);
  }
});
