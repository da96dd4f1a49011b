import { assertEquals, assertObjectMatch, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { REDIS_VERSIONS } from "../../servers/common/versions.ts";
import { Engine } from "../../servers/postgres/mod.ts";
import { ComposeError } from "../compose_file/compose_error.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { readTestPlan } from "./for_tests.ts";
import { planIn, planOf, serverOf } from "./_test_project.ts";

type Files = Record<string, string>;

const POSTGRES = "image: postgres, environment: [POSTGRES_PASSWORD=x";

const NEWEST_REDIS = { version: REDIS_VERSIONS.at(-1), json: true };

ifAllowed.test("`readPlan()` finds the server in a script, with the variables and files that it makes", async () => {
  const files = {
    "word": "a b\n",
    "start.sh": '#!/bin/sh\nset -e\nexec redis-server --requirepass "$1"',
  };
  const commands = [
    `command: "sh -c 'echo starting && redis-server --requirepass \\"a b\\"'"`,
    `command: [sh, -c, 'chown redis /data; exec redis-server --requirepass "$$(cat /word)"']`,
    `command: [bash, -ec, 'W="a b"; docker-entrypoint.sh $\${W:+--requirepass "$$W"}']`,
    `command: [sh, -c, 'echo "requirepass \\"a b\\"" > /tmp/r.conf && redis-server /tmp/r.conf']`,
    "entrypoint: [/start.sh, a b]",
    "entrypoint: [tini, --, gosu, redis], command: [redis-server, --requirepass, a b]",
    `command: [redis-server, "--save 1 1 ", "--requirepass 'a b'"]`,
  ];
  for (const command of commands) {
    const keys = `image: redis, volumes: [./word:/word, ./start.sh:/start.sh], ${command}`;
    assertEquals((await serverOf(keys, files)).settings["password"], "a b", command);
  }
  const postgres = await serverOf(
    `image: postgres, volumes: [./word:/word],
      entrypoint: [sh, -c, 'export POSTGRES_PASSWORD="$$(cat /word)"; exec docker-entrypoint.sh postgres -F']`,
    files,
  );
  assertObjectMatch(postgres.settings, { password: "a b", settings: { fsync: "off" } });
});

ifAllowed.test("`readPlan()` stops at a setting that clients would miss", async () => {
  const kafka = "image: apache/kafka, ports: [9092, 9094], environment:";
  const rabbit = "image: rabbitmq, volumes: [./mq:/etc/rabbitmq]";
  const cases: [keys: string, message: string, files?: Files][] = [
    [
      "image: redis, command: sh -c 'redis-server & python a.py; wait'",
      "also runs python",
    ],
    ["image: redis, command: sh -c 'redis-server --requirepass $$(curl vault)'", "also runs curl"],
    [
      "image: redis, command: sh -c 'until test -f /a; do sleep 1; done; redis-server --requirepass $$(cat /a)'",
      "waits for the contents of /a",
    ],
    ["image: redis, command: sh -c 'if redis-server'", "cannot tell how"],
    ["image: redis, entrypoint: /own.sh, ports: [6379]", "cannot tell how"],
    ["image: redis, command: --cluster-enabled yes", "cluster-enabled is not supported"],
    ["image: redis, command: --tls-port 6379", "port and tls-port are both 6379"],
    ["image: redis, command: --loadmodule /json.so", "loadmodule"],
    ["image: redis, pre_stop: [{ command: a }]", "pre_stop: this key is not supported"],
    ["image: redis, deploy: { replicas: 2 }", "one container"],
    [`${POSTGRES}], command: -c ssl=on`, "nothing is mounted at /var/lib/postgresql/"],
    [`${POSTGRES}], command: -c xmlbinary=hex`, "xmlbinary=hex"],
    [`${POSTGRES}], command: -c shared_preload_libraries=pg_cron`, "the library"],
    [`${POSTGRES}], command: -c hba_file=/a`, "nothing is mounted at /a"],
    [`${POSTGRES}], command: -c hba_file=/a, volumes: [./a:/a]`, "/a:1: the method ldap", {
      a: "host all all all ldap",
    }],
    [`${POSTGRES}, POSTGRES_INITDB_ARGS=-E LATIN1]`, "initdb -E LATIN1"],
    [
      "image: bitnami/postgresql, environment: [POSTGRESQL_PASSWORD=x, POSTGRESQL_REPLICATION_MODE=slave]",
      "a replica",
    ],
    [`${kafka} [KAFKA_AUTHORIZER_CLASS_NAME=a.B]`, "authorizer.class.name"],
    [`${kafka} { KAFKA_LISTENERS: "A://:9092,SSL://:9094" }`, "the listener SSL with TLS"],
    [
      `${kafka} { KAFKA_LISTENERS: "A://:9092,SASL_PLAINTEXT://:9094" }`,
      "with and without a login",
    ],
    [
      "image: redpandadata/redpanda, command: redpanda start --set redpanda.enable_sasl=true",
      "a login",
    ],
    [rabbit, "listeners.ssl.default", { "mq/rabbitmq.conf": "listeners.ssl.default = 5671" }],
    [rabbit, "the plug-in rabbitmq_mqtt", {
      "mq/enabled_plugins": "[rabbitmq_management,rabbitmq_mqtt].",
    }],
    [rabbit, "auth_backends", { "mq/advanced.config": "[{rabbit, [{auth_backends, [ldap]}]}]." }],
    ["image: elasticsearch, environment: [xpack.security.http.ssl.enabled=true]", "TLS"],
    ["image: quay.io/coreos/etcd, command: etcd --client-cert-auth", "--client-cert-auth"],
    ["image: elasticsearch:8.11.0", "set ELASTIC_PASSWORD, or xpack.security.enabled=false"],
    [
      "image: elasticsearch, environment: [xpack.security.authc.anonymous.roles=viewer]",
      "as viewer",
    ],
    ["image: elasticsearch:7.17.0, environment: [cluster.blocks.read_only=true]", "read_only=true"],
    ["image: elasticsearch:7.17.0, environment: [http.max_content_length=1mb]", "below 100mb"],
    ["image: bitnami/redis", "set REDIS_PASSWORD, or ALLOW_EMPTY_PASSWORD=yes"],
    ["image: redis, command: --locale-collate de_DE.utf8", "locale-collate"],
    [`${POSTGRES}], command: -c wal_keep_segments=8`, "version 18 has no setting"],
    [`${kafka} { KAFKA_AUTHORIZER_CLASS_NAME: a.B }`, "authorizer.class.name"],
    [rabbit, "loopback_users.guest=true", { "mq/rabbitmq.conf": "loopback_users.guest = true" }],
    ["image: prom/prometheus, command: --query.timeout=1s", "below 2m"],
    ["image: prom/prometheus, command: --retention=1d", "unknown flag --retention"],
    ["image: grafana/loki, command: -config.file=/l, volumes: [./l:/l]", "auth_enabled", {
      l: "server: { http_listen_port: 3100 }",
    }],
    ["image: prom/prometheus, command: --web.config.file=/web.yml", "--web.config.file"],
    ["image: prom/prometheus, command: --config.file=/p.yml", "nothing is mounted at /p.yml"],
    ["image: grafana/loki, command: -config.file=/l, volumes: [./l:/l]", "auth_enabled", {
      l: "auth_enabled: true",
    }],
  ];
  for (const [keys, message, files] of cases) {
    await assertRejects(() => serverOf(keys, files), ComposeError, message, keys);
  }
});

ifAllowed.test("`readPlan()` keeps the rules of pg_hba.conf that are for Docker's network", async () => {
  const { settings } = await serverOf(
    `${POSTGRES}], command: -c hba_file=/hba, volumes: [./hba:/hba]`,
    {
      hba: `local all all trust\r\nhost all all 127.0.0.1/32 trust # the container itself
host replication all all trust\nhostssl all all all cert\nhost all all ::1/128 trust
host shop guest 172.16.0.0 255.240.0.0 trust\nhost all all 0.0.0.0/0 md5`,
    },
  );
  assertEquals(settings["hba"], "host shop guest all trust\nhost all all all md5");
});

ifAllowed.test("`readPlan()` reads the other ways to configure PostgreSQL", async () => {
  const { settings, notes, unused } = await serverOf(
    `${POSTGRES}, POSTGRES_INITDB_ARGS=--locale=C -c work_mem=8MB],
      command: -N20 -cwal_level=logical --log-file-mode=0600,
      volumes: [./a.conf:/usr/share/postgresql/postgresql.conf.sample]`,
    { "a.conf": "datestyle = 'iso, dmy'" },
  );
  assertObjectMatch(settings, { locale: "C", ctype: "C" });
  assertEquals(settings["settings"], {
    work_mem: "8MB",
    datestyle: "iso, dmy",
    max_connections: "20",
    wal_level: "logical",
  });
  assertEquals([notes.length, unused], [0, ["log_file_mode"]]);
});

ifAllowed.test("`readPlan()` gives Debezium's image of PostgreSQL logical replication", async () => {
  const { settings } = await serverOf(
    "image: quay.io/debezium/postgres:16, environment: [POSTGRES_PASSWORD=x], command: -c max_wal_senders=9",
  );
  assertObjectMatch(settings, {
    version: 16,
    settings: { wal_level: "logical", max_wal_senders: "9", max_replication_slots: "4" },
  });
});

ifAllowed.test("`readPlan()` turns JSON on for the images of Redis that have it", async () => {
  const cases: [keys: string, json: boolean][] = [
    ["image: redis", true],
    ["image: redis:8.2-alpine, command: --loadmodule /modules/redisearch.so", true],
    ["image: redis/redis-stack-server:7.4.0-v4", true],
    ["image: redis:7, command: --loadmodule /modules/librejson.so", true],
    ["image: redis:7.4", false],
    ["image: valkey/valkey:9", false],
  ];
  for (const [keys, json] of cases) {
    const { servers } = await planOf(`a: { ${keys} }`);
    assertEquals(servers[0]!.settings.json, json, keys);
  }
});

ifAllowed.test("`readPlan()` follows the paths of a redis.conf through the mounts", async () => {
  using folder = folderWith({
    "compose.yaml":
      "services: { a: { image: redis, command: /etc/r/main.conf, volumes: [./r:/etc/r, ./acl:/acl] } }",
    "r/main.conf": "bind 0.0.0.0\ninclude /etc/r/more/*.conf\naclfile /acl",
    "r/more/a.conf": 'requirepass "a\\x20b"',
    "acl": "user worker on >x ~* +@all",
  });
  const [{ settings }] = (await planIn(folder.path)).servers as [
    Awaited<ReturnType<typeof serverOf>>,
  ];
  assertEquals(settings["password"], "a b");
  assertEquals(
    Deno.readTextFileSync(settings["config"] as string),
    'requirepass "a\\x20b"\nuser worker on >x ~* +@all',
  );
});

ifAllowed.test("`readPlan()` links replicas and Sentinels to the service that they name", async () => {
  const { servers } = await planOf(`primary: { image: redis }
  a: { image: redis, command: --slaveof primary 6379 --masterauth x }
  b: { image: bitnami/redis, environment: [ALLOW_EMPTY_PASSWORD=yes, REDIS_REPLICATION_MODE=slave, REDIS_MASTER_HOST=primary] }
  c: { image: bitnami/redis-sentinel, environment: [REDIS_MASTER_HOST=primary, REDIS_MASTER_PASSWORD=x] }
  d: { image: redis, command: --replicaof db.example.com 6379 }`);
  const link = { host: "primary", port: 6_379 };
  assertEquals(servers.map(({ links }) => links), [[], [link], [link], [link], []]);
  assertEquals(servers[1]!.settings, {
    replicaOf: "primary:6379",
    args: ["--masterauth", "x"],
    ...NEWEST_REDIS,
  });
  assertEquals([servers[3]!.target, servers[3]!.settings], [26_379, {
    ...NEWEST_REDIS,
    json: false,
    sentinel: [{
      name: "mymaster",
      address: "primary:6379",
      password: "x",
      downAfterMs: 60_000,
      quorum: 2,
    }],
  }]);
});

ifAllowed.test("`readTestPlan()` refuses a replica, and has one server for a cluster", async () => {
  using folder = folderWith({
    "compose.yaml": `services:
  replica: { image: redis, command: --replicaof primary 6379 }
  a: { image: "elasticsearch:7.17.0", environment: [discovery.seed_hosts=b] }
  b: { image: "elasticsearch:7.17.0" }`,
  });
  const files = [`${folder.path}/compose.yaml`];
  await assertRejects(
    () => readTestPlan({ files }),
    ComposeError,
    "a replica cannot run in memory",
  );
  using plan = await readTestPlan({ files, services: ["b"] });
  assertEquals(plan.servers.map(({ service, variables }) => [service, Object.keys(variables)]), [
    ["a", ["ELASTICSEARCH_URL", "A_ELASTICSEARCH_URL", "B_ELASTICSEARCH_URL"]],
  ]);
});

ifAllowed.test("`readPlan()` joins the nodes of a cluster, and no others", async () => {
  const kafka = (variables: string) =>
    `{ image: confluentinc/cp-kafka, environment: [${variables}] }`;
  const voters = "KAFKA_CONTROLLER_QUORUM_VOTERS=1@controller:9093";
  const { servers } = await planOf(
    `controller: ${kafka(`${voters}, KAFKA_PROCESS_ROLES=controller`)}
  a1: ${kafka(voters)}
  a2: ${kafka(voters)}
  b1: ${kafka("KAFKA_ZOOKEEPER_CONNECT=keeper:2181")}
  b2: ${kafka("KAFKA_ZOOKEEPER_CONNECT=keeper:2181")}
  c: ${kafka("KAFKA_ZOOKEEPER_CONNECT=keeper:2181/other")}
  d: ${kafka("KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093")}
  e: ${kafka("KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093")}
  f1: { image: redpandadata/redpanda }
  f2: { image: redpandadata/redpanda, command: [redpanda start, --seeds f1:33145] }
  g1: { image: bitnami/etcd, environment: { ETCD_INITIAL_CLUSTER: "a=http://g1:2380,b=http://g2:2380" } }
  g2: { image: bitnami/etcd }`,
  );
  const joined = servers.flatMap(({ name, joins }) => joins ? `${name}>${joins}` : []);
  assertEquals(joined, ["controller>a1", "a2>a1", "b2>b1", "f2>f1", "g2>g1"]);
  assertEquals(servers[1]!.settings, { kafkaVersion: "4.1.0", maxReplicationFactor: 2 });
});

ifAllowed.test("`readPlan()` serves Kafka's published listener, with its logins", async () => {
  const moved = await serverOf(`image: confluentinc/cp-kafka:8.3.0, ports: [9093], environment: {
    KAFKA_LISTENERS: "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094",
    KAFKA_ADVERTISED_LISTENERS: "BROKER://localhost:9092", KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER,
    KAFKA_LOG_RETENTION_HOURS: 1, KAFKA_NUM_IO_THREADS: 2 }`);
  const open = await serverOf(
    "image: apache/kafka, environment: [KAFKA_AUTHORIZER_CLASS_NAME=a.B, KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND=true]",
  );
  assertEquals(open.notes, ["its authorizer allows everything, and ACLs cannot be created"]);
  assertObjectMatch({ ...moved }, {
    target: 9_093,
    port: 0,
    moreTargets: { 9092: "kafka" },
    unused: ["num.io.threads"],
  });
  assertEquals(moved.settings, {
    kafkaVersion: "4.1.0",
    kafkaConfigs: { "log.retention.hours": "1" },
  });

  const expiring = await serverOf(`image: apache/kafka, environment: {
    KAFKA_CONNECTIONS_MAX_REAUTH_MS: 5000, KAFKA_DEFAULT_REPLICATION_FACTOR: 1 }`);
  assertEquals(expiring.settings, {
    kafkaVersion: "4.1.0",
    kafkaConfigs: { "connections.max.reauth.ms": "5000", "default.replication.factor": "1" },
  });

  const guarded = await serverOf(`image: apache/kafka, ports: [9092], environment: {
    KAFKA_LISTENERS: "IN://:19092,OUT://:9092", KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "IN:PLAINTEXT,OUT:SASL_PLAINTEXT",
    KAFKA_LISTENER_NAME_OUT_PLAIN_SASL_JAAS_CONFIG: 'a.PlainLoginModule required user_ada="x";' }`);
  assertEquals([guarded.settings, guarded.moreTargets], [{
    kafkaVersion: "4.1.0",
    users: { ada: "x" },
  }, {}]);
});

ifAllowed.test("`readPlan()` takes no user from a comment in a JAAS file", async () => {
  const jaas = `/* KafkaServer { user_old="x"; }; */
    KafkaServer { a.PlainLoginModule required
      // user_bob="y"
      user_ada="a//b" /* user_eve="z" */; };`;
  const { settings } = await serverOf(
    `image: apache/kafka, ports: [9092], volumes: [./jaas:/jaas], environment: {
      KAFKA_LISTENERS: "OUT://:9092", KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "OUT:SASL_PLAINTEXT",
      KAFKA_OPTS: -Djava.security.auth.login.config=/jaas }`,
    { jaas },
  );
  assertEquals(settings["users"], { ada: "a//b" });
});

ifAllowed.test("`readPlan()` reads RabbitMQ's limits, and Elasticsearch's file", async () => {
  const rabbit = await serverOf(
    `image: rabbitmq, volumes: [./a:/etc/rabbitmq/rabbitmq.config],
      environment: [RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-rabbit consumer_timeout 5000]`,
    { a: '[{rabbit, [{default_user, <<"a">>}, {ssl_listeners, []}]}].' },
  );
  assertEquals(rabbit.settings, {
    version: "4.2.5",
    users: { a: "guest" },
    limits: { consumerTimeoutMs: 5_000 },
  });

  const search = await serverOf(
    `image: "elasticsearch:7.17.0", command: -Eaction.auto_create_index=false, environment: [ELASTIC_PASSWORD=x],
      volumes: [./a:/usr/share/elasticsearch/config/elasticsearch.yml]`,
    { a: "http:\n  port: 9201\nxpack.security.enabled: true" },
  );
  const clusterSettings = { "action.auto_create_index": "false" };
  assertEquals([search.target, search.settings], [9_201, {
    version: "7.17.0",
    password: "x",
    clusterSettings,
  }]);
  const open = await serverOf('image: "elasticsearch:7.17.0", environment: [ELASTIC_PASSWORD=x]');
  assertEquals(open.settings, { version: "7.17.0" });
  const other = await serverOf('image: "opensearchproject/opensearch:1.3.4"');
  assertEquals(other.settings.version, "2.0.0");
});

ifAllowed.test("`readPlan()` gives Bitnami's images their own defaults and roles", async () => {
  assertEquals((await serverOf("image: bitnami/rabbitmq")).settings, {
    version: "4.2.5",
    users: { user: "bitnami" },
  });

  using folder = folderWith({
    "compose.yaml": `services: { a: { image: bitnami/postgresql, environment:
      [POSTGRESQL_USER=app, POSTGRESQL_PASSWORD=x, POSTGRESQL_POSTGRES_PASSWORD=it's] } }`,
  });
  const { settings } = (await planIn(folder.path)).servers[0]!;
  assertObjectMatch(settings, { user: "app", superuser: "postgres" });
  assertEquals(
    Deno.readTextFileSync((settings["initScripts"] as string[])[0]!).split("\n").at(-1),
    `ALTER ROLE postgres PASSWORD 'it''s';`,
  );
});

ifAllowed.test("`readPlan()` honours the limits that a server has, and notes a higher one that it lacks", async () => {
  const rabbit = await serverOf("image: rabbitmq, volumes: [./a:/etc/rabbitmq/rabbitmq.conf]", {
    a: "heartbeat = 30\nmax_channels_per_connection = 0",
  });
  assertEquals(rabbit.settings["limits"], { heartbeatMs: 30_000, maxChannels: 65_535 });

  const etcd = await serverOf(
    "image: bitnami/etcd, environment: [ETCD_MAX_TXN_OPS=5, ETCD_AUTO_COMPACTION_RETENTION=2]",
  );
  assertEquals(etcd.settings, {
    limits: { maxTxnOperations: 5 },
    autoCompaction: { ageMs: 7_200_000 },
  });

  const { settings, notes } = await serverOf(
    "image: prom/prometheus:v3, command: --storage.tsdb.retention.size=1KB --query.timeout=5m",
  );
  assertEquals([settings["retentionBytes"], notes], [1_024, ["--query.timeout stays at 2m"]]);
});

ifAllowed.test("`readPlan()` takes the settings of PostgreSQL that the image's version has", async () => {
  const { settings, unused } = await serverOf(
    "image: postgres:12, environment: [POSTGRES_PASSWORD=x], command: -c wal_keep_segments=8 -c ssl_typo=1",
  );
  assertEquals([settings["settings"], unused], [{ ssl_typo: "1" }, ["wal_keep_segments"]]);
});

ifAllowed.test("`readPlan()` leads Alertmanager to a mail server that it skips", async () => {
  const { servers: [pager] } = await planOf(
    `pager: { image: prom/alertmanager, volumes: [./a.yml:/etc/alertmanager/alertmanager.yml] }
  mail: { image: boky/postfix, ports: ["2525:1025"] }`,
    { "a.yml": "global: { smtp_smarthost: mail:1025 }" },
  );
  assertEquals(pager!.settings["addresses"], { "mail:1025": "127.0.0.1:2525" });
});

ifAllowed.test("`readPlan()` leads Prometheus to this machine for a service that it skips", async () => {
  const { servers: [metrics], skipped } = await planOf(
    `metrics: { image: prom/prometheus, volumes: [./p.yml:/etc/prometheus/prometheus.yml] }
  pager: { image: prom/alertmanager, volumes: [./a.yml:/etc/alertmanager/alertmanager.yml] }
  app: { build: ., ports: ["8080:3000"] }`,
    {
      "p.yml":
        "scrape_configs: [{ static_configs: [{ targets: [app:3000, host.docker.internal:81, localhost:9090] }] }]",
      "a.yml": "receivers: [{ name: a, opsgenie_configs: [{ api_key: x }] }]",
    },
  );
  assertEquals(metrics!.settings["addresses"], {
    "app:3000": "127.0.0.1:8080",
    "host.docker.internal:81": "127.0.0.1:81",
  });
  assertEquals(metrics!.links, [{ host: "localhost", port: 9_090 }]);
  assertEquals(skipped[0], "pager (has opsgenie_configs: docker compose up pager)");
});

Deno.test("a server refuses a setting of PostgreSQL that no version has", async () => {
  for (const version of [13, 18]) {
    const settings = { io_typo: 1 };
    await assertRejects(() => Engine.open(undefined, { version, settings }), Error, '"io_typo"');
  }
  await using engine = await Engine.open(undefined, { version: 18, settings: { io_workers: 1 } });
  assertEquals((await engine.query("SELECT 1 AS one")).rows, [{ one: 1 }]);
});

ifAllowed.test("`readPlan()` takes the version from the tag, and names the one that runs instead", async () => {
  const instead = (asked: string, version: string) =>
    `version ${asked} is not available, so it runs as version ${version}`;
  const cases: [image: string, version: string | undefined, note?: string][] = [
    ["redis:7.2.5-alpine", "7.2.5"],
    ["redis:6-alpine3.20", "7.2.4", instead("6", "7.2.4")],
    ["redis:7", "7.4.7"],
    ["redis:8.0-alpine", "8.0.0"],
    [
      "redis/redis-stack-server",
      "7.4.7",
      "its only module is JSON, so FT.*, TS.* and BF.* commands fail",
    ],
    ["valkey/valkey:8", undefined, "it runs as Redis 7.2.4, without Valkey's own commands"],
    ["rabbitmq:3.12-management", "3.12.14"],
    ["rabbitmq:3", "3.13.7"],
    ["rabbitmq:management", "4.2.5"],
    ["rabbitmq:3.7.4", "3.8.35", instead("3.7.4", "3.8.35")],
    ["quay.io/coreos/etcd:v3.5.9", undefined, instead("3.5.9", "3.4.31")],
    ["apache/kafka:4.0.1", "4.0.1"],
    ["confluentinc/cp-kafka:8.1.0", "4.1.0"],
    ["confluentinc/cp-kafka:7.4.4", "3.9.1", instead("3.4", "3.9.1")],
    ["wurstmeister/kafka:2.13-2.7.1", "3.9.1", instead("2.7", "3.9.1")],
    ["bitnami/etcd:3.4", undefined],
    ["prom/prometheus:v2.53.0", undefined, instead("2.53.0", "3.14.0")],
    ["grafana/loki", undefined, "it runs as version 3.0.0"],
  ];
  for (const [image, version, note] of cases) {
    const { settings, notes } = await serverOf(`image: "${image}"`);
    assertEquals([settings["version"] ?? settings["kafkaVersion"], notes], [
      version,
      note ? [note] : [],
    ], image);
  }
});
