import { assertEquals, assertMatch, assertNotEquals, assertRejects } from "@std/assert";
import { readFileSync } from "node:fs";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ComposeError } from "../compose_file/compose_error.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { readTestPlan } from "./for_tests.ts";
import { KnownImages } from "./images.ts";
import { compose, enterFolder, enterShop } from "./_test_commands.ts";
import { planIn, planOf, serverOf } from "./_test_project.ts";

const LOGIN = "environment: [POSTGRES_PASSWORD=pw]";

ifAllowed.test("a build that adds variables, files and a command to a known image is that image", async () => {
  using folder = folderWith({
    "compose.yaml": `services:
  db:
    build: { context: db, args: { MAJOR: 16 }, target: test }
    environment: [POSTGRES_USER=ada]
    healthcheck: { retries: 7 }`,
    "db/Dockerfile": `ARG MAJOR=13
FROM postgres:\${MAJOR} AS base
ENV POSTGRES_USER=app POSTGRES_PASSWORD=pw POSTGRES_DB=shop_$PG_MAJOR
COPY sql /docker-entrypoint-initdb.d
FROM base AS test
COPY z*.sql /docker-entrypoint-initdb.d
COPY <<EOF /docker-entrypoint-initdb.d/2.sql
SELECT '$POSTGRES_DB';
EOF
RUN chmod -R a+r /docker-entrypoint-initdb.d && mkdir -p /logs
HEALTHCHECK --interval=2s CMD pg_isready
CMD ["postgres", "-c", "max_connections=42"]
FROM base
RUN apt-get update`,
    "db/.dockerignore": "**/old.sql",
    "db/sql/1.sql": "SELECT 1;",
    "db/sql/old.sql": "SELECT 0;",
    "db/z.sql": "SELECT 3;",
  });
  const [db] = (await planIn(folder.path)).servers;
  const { user, database, version, settings, initScripts } = db!.settings;

  assertEquals([db!.reference, user, database, version], ["postgres:16", "ada", "shop_16", 16]);
  assertEquals(settings, { max_connections: "42" });
  assertEquals((initScripts as string[]).map((path) => readFileSync(path, "utf8")), [
    "SELECT 1;",
    "SELECT 'shop_16';\n",
    "SELECT 3;",
  ]);
  assertEquals(db!.healthcheck, {
    test: ["CMD-SHELL", "pg_isready"],
    intervalMs: 2_000,
    timeoutMs: 30_000,
    retries: 7,
    startPeriodMs: 0,
  });
  assertEquals(db!.env["PGDATA"], "/var/lib/postgresql/data");
  assertEquals([db!.mounts.every(({ isReadOnly }) => isReadOnly), db!.unused], [true, []]);
});

ifAllowed.test("a built image's command and files yield to those of the service", async () => {
  const files = {
    "Dockerfile": `FROM redis:7
COPY start.sh /usr/local/bin/
COPY redis.conf /conf/
ENTRYPOINT ["start.sh"]
CMD ["/conf/redis.conf"]`,
    "start.sh": '#!/bin/sh\nexec redis-server "$@"',
    "redis.conf": "requirepass built",
    "other/redis.conf": "requirepass mounted",
  };
  for (
    const [keys, password] of [
      ["", "built"],
      ["volumes: [./other:/conf]", "mounted"],
      ["command: --requirepass given", "given"],
      ["entrypoint: redis-server", undefined],
    ]
  ) {
    assertEquals((await serverOf(`build: ., ${keys}`, files)).settings["password"], password, keys);
  }

  const digestWith = async (line: string) =>
    (await serverOf("build: .", { Dockerfile: `FROM redis\n${line}` })).digest;
  assertNotEquals(await digestWith("ENV A=1"), await digestWith("ENV A=2"));
});

ifAllowed.test("a build that does more is skipped with the line that is the cause", async () => {
  for (
    const [lines, cause] of [
      ["FROM redis\n\nRUN apt-get \\\n  update", /Dockerfile:3: RUN apt-get update: no program/],
      ["FROM redis\nRUN chmod +x a && ./a", /Dockerfile:2: RUN chmod/],
      ["FROM redis\nRUN mkdir $(make)", /Dockerfile:2: RUN mkdir/],
      ["FROM redis\nCOPY --from=node /a /a", /Dockerfile:2: .* the files of other images/],
      ["FROM redis\nADD https://example.invalid/a /a", /Dockerfile:2: .* nothing is downloaded/],
      ["FROM redis\nCOPY gone.conf /", /Dockerfile:2: .* gone\.conf does not exist/],
      ["FROM redis\nCOPY Dockerfile /usr/local/bin/docker-entrypoint.sh", /:2: .* entry point/],
      ["FROM redis\nCMD redis-server --loadmodule a.so", /loadmodule is not supported\)$/],
      ["FROM redis\nMAKE it", /line 2: unknown instruction MAKE/],
      ["FROM node\nRUN --security=insecure make", /^own \(built from this project\)$/],
    ] as const
  ) {
    const plan = await planOf("cache: { image: redis }\n  own: { build: . }", {
      Dockerfile: lines,
    });
    assertMatch(plan.skipped[0]!, cause);
  }
});

ifAllowed.test("mirrors, repackagings and relatives run as the image that they are built on", async () => {
  const plain = "it runs as plain PostgreSQL, without";
  for (
    const [image, version, note] of [
      ["proxy.example:5000/hub/library/postgres:16", 16],
      ["proxy.example/hub/pgvector/pgvector:pg15", 15],
      ["ghcr.io/acme/postgres:14", 14, "its image is taken for a copy of postgres:14"],
      ["pgautoupgrade/pgautoupgrade:17-alpine", 17],
      ["postgis/postgis:16-3.4", 16, `${plain} PostGIS`],
      ["timescale/timescaledb:2.14.2-pg15", 15, `${plain} TimescaleDB`],
    ]
  ) {
    const { settings, notes } = await serverOf(`image: "${image}", ${LOGIN}`);
    assertEquals([settings["version"], notes[0]], [version, note], `${image}`);
  }

  const circle = await serverOf("image: cimg/postgres:16.4");
  assertEquals([circle.settings["trust"], circle.settings["database"]], [true, "circle_test"]);
  await assertRejects(
    () => serverOf("image: docker.io/supabase/postgres"),
    ComposeError,
    "no server",
  );
});

ifAllowed.test("relatives have the version and the locale of their own builds", async () => {
  const isNotAboutJson = (note: string) => !note.includes("JSON");
  for (
    const [image, version, ...notes] of [
      ["redislabs/rejson:2.6.6", "7.2.4"],
      [
        "redislabs/rejson:2.4.7",
        "7.2.4",
        "version 6.2 is not available, so it runs as version 7.2.4",
      ],
      ["masstransit/rabbitmq:3.13.1", "3.13.1", "it runs without the shovel plug-in"],
      ["heidiks/rabbitmq-delayed-message-exchange:3.12.10-management", "3.12.10"],
    ]
  ) {
    const server = await serverOf(`image: "${image}"`);
    assertEquals([server.settings["version"], server.notes.filter(isNotAboutJson)], [
      version,
      notes,
    ]);
  }
  assertEquals((await serverOf("image: redislabs/rejson")).settings["json"], true);

  assertEquals(
    (await serverOf(`image: timescale/timescaledb-ha:pg16, ${LOGIN}`)).settings,
    (await serverOf("image: postgres:16, environment: [POSTGRES_PASSWORD=pw, LANG=C.UTF-8]"))
      .settings,
  );
});

ifAllowed.test("each image of Kafka exposes its own ports", async () => {
  const images = await KnownImages.load();
  const portsOf = (name: string) => Object.keys(images.find(name)!.config.ExposedPorts!);

  assertEquals(portsOf("apache/kafka"), ["9092/tcp"]);
  assertEquals(portsOf("confluentinc/confluent-local"), ["8082/tcp", "9092/tcp"]);
  assertEquals(portsOf("wurstmeister/kafka"), []);
});

ifAllowed.test("the image for Redis' client libraries runs as one server", async () => {
  const image = "image: redislabs/client-libs-test";
  const plain = await serverOf(`${image}:8.2-rc1`);
  assertEquals([plain.target, plain.settings["json"]], [3_000, true]);

  const { target, settings, notes } = await serverOf(
    `${image}:rs-7.4.0-v1, command: --maxmemory 5mb,
      environment: [PORT=6379, REDIS_PASSWORD=pw, REDIS_CLUSTER=no, TLS_ENABLED=yes, TLS_PORT=6666]`,
  );
  assertEquals([target, settings["password"], settings["args"]], [6_379, "pw", [
    "--maxmemory",
    "5mb",
  ]]);
  assertMatch(settings["version"] as string, /^7\.4\./);
  assertEquals(notes, ["it has no TLS here, and writes no certificates"]);
});

ifAllowed.test("Dragonfly's flags take effect or are refused, if a client would notice them", async () => {
  const dragonfly = "image: docker.dragonflydb.io/dragonflydb/dragonfly";
  const { target, settings } = await serverOf(
    `${dragonfly}, command: --port=7000 --logtostderr, environment: [DFLY_requirepass=pw]`,
  );
  assertEquals([target, settings["password"]], [7_000, "pw"]);

  const flags = "--timeout=30 --notify_keyspace_events=EX --cache_mode=False --tls=no";
  assertEquals(
    (await serverOf(`${dragonfly}, command: ${flags}`)).settings["args"],
    ["--timeout", "30", "--notify-keyspace-events", "Ex"],
  );

  for (const [flag, value] of [["--cluster_mode", "emulated"], ["--expose_http_api", "true"]]) {
    await assertRejects(
      () => serverOf(`${dragonfly}, command: ${flag}=${value}`),
      ComposeError,
      `${flag} is not supported`,
    );
  }
});

ifAllowed.test("a key or an option says which known image a service is", async () => {
  await using host = await enterShop(
    `services:
  key: { image: acme/a, x-groundwork-image: "redis:7" }
  service: { image: acme/b }
  image: { image: "acme/c:1" }
  built: { build: ., x-groundwork-image: postgres:16 }`,
    { Dockerfile: "FROM acme/d\nRUN make\nENV POSTGRES_PASSWORD=pw" },
  );
  const { stderr } = await compose(
    "up -d --treat-as service=redis:8 --treat-as acme/c=valkey/valkey",
  );

  assertEquals(host.take("up")!.specs.map(({ image }) => image), [
    "redis:7",
    "redis:8",
    "valkey/valkey",
    "postgres:16",
  ]);
  assertMatch(stderr, /^built: left out Dockerfile:2: RUN make: no program runs in a build$/m);
  assertMatch((await compose("up -d --treat-as key=mysql")).stderr, /Cannot treat key as mysql/);
  assertEquals((await compose("up -d --treat-as redis")).code, 2);
});

ifAllowed.test("a service whose image is only inferred is skipped if it cannot run, and a chosen one is not", async () => {
  const files = { Dockerfile: "FROM postgres:16" };
  const planWith = (keys: string) => planOf(`cache: { image: redis }\n  db: { ${keys} }`, files);
  const waits = "depends_on: { tool: { condition: service_completed_successfully } }";
  for (
    const [keys, cause] of [
      ['build: ., environment: ["POSTGRES_PASSWORD=${PW:?}"]', /built from this project: .*PW/],
      ["build: ., env_file: none.env", /there is no file "none.env"/],
      [`build: ., ${LOGIN}, command: -c config_file=/etc/a.conf`, /nothing is mounted/],
      [`build: ., ${LOGIN}, ${waits} }\n  tool: { image: node`, /needs tool to complete/],
      [
        `image: timescale/timescaledb, ${LOGIN}, command: -c shared_preload_libraries=pg_cron`,
        /pg_cron/,
      ],
      ["image: ghcr.io/acme/redis, env_file: none.env", /cannot run as redis:latest: /],
      ["image: dragonflydb/dragonfly, command: --cluster_mode=yes", /cluster_mode/],
      ["image: redislabs/client-libs-test, environment: [REDIS_CLUSTER=yes]", /a cluster/],
      ["image: redislabs/client-libs-test, environment: [NODES=3]", /more than one node/],
      [`image: public.ecr.aws/supabase/postgres, ${LOGIN}`, /no server for supabase\/postgres/],
    ] as const
  ) {
    const { servers, skipped } = await planWith(keys);
    assertEquals(servers.map(({ name }) => name), ["cache"], keys);
    assertMatch(skipped[0]!, cause);
  }

  for (const image of ["image: redis", "build: ., x-groundwork-image: redis"]) {
    await assertRejects(() => planWith(`${image}, env_file: none.env`), ComposeError, "none.env");
  }
});

ifAllowed.test("a service whose image is only inferred yields its port and its data folder", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  await using host = await enterShop(`services:
  taken: { image: cimg/redis, ports: ["${port}:6379"] }
  sharing: { image: cimg/redis, volumes: ["./state:/data"] }
  free: { image: cimg/redis, ports: ["6379"] }
  plain: { image: redis, volumes: ["./state:/data"] }`);
  const { code, stderr } = await compose("up -d");

  assertEquals([code, host.take("up")!.specs.map(({ service }) => service)], [0, [
    "free",
    "plain",
  ]]);
  assertMatch(
    stderr,
    new RegExp(`taken \\(.*port ${port} is taken\\), sharing \\(.*plain has its`),
  );
});

ifAllowed.test("a service whose image is only inferred is skipped if it cannot run in memory", async () => {
  using _folder = enterFolder({
    "compose.yaml": `services:
  cache: { image: redis }
  copy: { image: cimg/redis, command: --replicaof cache 6379 }`,
  });
  using plan = await readTestPlan({ files: ["compose.yaml"] });
  assertEquals(plan.servers.map(({ service }) => service), ["cache"]);
  assertMatch(plan.omissions[0]!, /^skipped copy .*a replica cannot run in memory/);
});

ifAllowed.test("data that a build copies to its server's data path is not dropped in silence", async () => {
  const planWith = (Dockerfile: string, keys = "") =>
    planOf(`cache: { image: redis }\n  own: { build: ., ${LOGIN}, ${keys} }`, {
      Dockerfile,
      "dump.rdb": "REDIS",
      "data/PG_VERSION": "16",
      "settings": "requirepass pw",
      "seed.sh": "",
    });
  const snapshot = "FROM redis\nCOPY dump.rdb /data/";
  assertMatch((await planWith(snapshot)).skipped[0]!, /copies data to \/data\/dump\.rdb/);
  assertMatch(
    (await planWith("FROM postgres:16\nCOPY data /var/lib/postgresql/data")).skipped[0]!,
    /copies data to \/var\/lib\/postgresql\/data\/PG_VERSION/,
  );

  const chosen = await planWith(snapshot, "x-groundwork-image: redis");
  assertMatch(chosen.servers[1]!.notes.join(), /copies data to/);
  const configured = 'FROM redis\nCOPY settings seed.sh ./\nCMD ["redis-server", "settings"]';
  assertEquals((await planWith(configured)).skipped, []);
  assertEquals((await planWith(snapshot, 'volumes: ["./state:/data"]')).skipped, []);
});
