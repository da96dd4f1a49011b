/** A setting takes effect, changes nothing that a client sees, or stops the start. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Engine } from "../../servers/postgres/mod.ts";
import { createHandler, Monitor, TimeSeries } from "../../servers/prometheus/mod.ts";
import { readConfigFile } from "../commands/config_file.ts";
import { serverOf } from "../compose/_test_project.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { startElasticsearch } from "../testing/start.ts";
import { readDeclaredNames } from "./postgres/declared_names.ts";
import { readSetup } from "./redis/settings.ts";

ifAllowed.test("a secret of ours that is missing, a variable or a hash is refused", async () => {
  const hash = `$6$abcdefgh$${"a".repeat(86)}`;
  for (
    const [value, reason] of [["", "no value"], ["${ES_PASSWORD}", "variable"], [hash, "hash"]]
  ) {
    for (const service of ["elasticsearch", "postgres", "redis"]) {
      using folder = folderWith({ "g.yaml": `services:\n  ${service}:\n    password: ${value}\n` });
      assertThrows(() => readConfigFile(`${folder.path}/g.yaml`), Error, reason);
    }
  }
  await assertRejects(() => startElasticsearch({ password: "${A}" }), TypeError, "variable");
});

Deno.test("Redis refuses the parameters that it cannot follow, unless they are off", () => {
  for (
    const flag of [
      "cluster-enabled yes",
      "enable-protected-configs yes",
      "tls-port 6380",
      "slaveof primary 6379",
      "locale-collate de_DE",
      "import-mode yes",
    ]
  ) assertThrows(() => readSetup({ args: [`--${flag}`] }), Error, "is not supported", flag);

  const off = "--cluster-enabled yes --cluster-enabled no --tls-port 0 --replicaof no one";
  assertEquals(readSetup({ args: [off] }).lines.join(""), "");
});

Deno.test("the engine refuses the settings that it lacks, unless they are harmless", async () => {
  for (
    const setting of [
      "xmloption=document",
      "backslash_quote=off",
      "hba_file=/rules",
      "ssl=on",
      "lc_monetary=de_DE.utf8",
      "exit_on_error=on",
    ]
  ) {
    const settings = Object.fromEntries([setting.split("=")]);
    await assertRejects(() => Engine.open(undefined, { settings }), Error, `${setting} is not`);
  }

  const settings = { listen_addresses: "*", log_file_mode: "0600", lc_time: "en_US.utf8" };
  await using engine = await Engine.open(undefined, { settings: { ...settings, work_mem: "8MB" } });
  assertEquals((await engine.query("SHOW work_mem")).rows, [{ work_mem: "8MB" }]);
});

ifAllowed.test("an image stops at a setting that is not among its harmless ones", async () => {
  const rabbit = "image: rabbitmq, volumes: [./a:/etc/rabbitmq/rabbitmq.conf]";
  const cases: [keys: string, name: string, file?: string][] = [
    [rabbit, "management.oauth_client_id", "management.oauth_client_id = a"],
    ["image: apache/kafka, environment: [KAFKA_DELEGATION_TOKEN_MAX_LIFETIME_MS=1]", "delegation"],
    ["image: bitnami/etcd, command: etcd --auth-token-ttl 1", "--auth-token-ttl"],
    ["image: bitnami/etcd, command: etcd --unheard-of", "--unheard-of"],
    ["image: prom/prometheus, command: [--enable-feature=native-histograms]", "native-histograms"],
    ["image: elasticsearch:7.17.0, environment: [script.max_size_in_bytes=1]", "max_size_in_bytes"],
  ];
  for (const [keys, name, a = ""] of cases) {
    await assertRejects(() => serverOf(keys, { a }), Error, name);
  }

  const a = "vm_memory_high_watermark.relative = 0.6\nlog.console = true\nheartbeat = 30";
  assertEquals((await serverOf(rabbit, { a })).settings["limits"], { heartbeatMs: 30_000 });
});

ifAllowed.test("Prometheus' image serves only the APIs that its flags turn on", async () => {
  const statusesWith = async (flags: string) => {
    const { settings } = await serverOf(`image: prom/prometheus, command: [${flags}]`);
    await using db = await TimeSeries.open();
    const disabledApis = settings["disabledApis"] as [];
    await using handler = createHandler(db, { admin: true, disabledApis });
    const paths = ["api/v1/admin/tsdb/delete_series?match[]=up", "-/reload", "api/v1/write"];
    const isOn = async (path: string) => {
      const response = await handler(new Request(`http://localhost/${path}`, { method: "POST" }));
      return !/disabled|needs --web/.test(await response.text());
    };
    return await Promise.all(paths.map(isOn));
  };
  assertEquals(await statusesWith(""), [false, false, false]);
  assertEquals(await statusesWith("--web.enable-admin-api"), [true, false, false]);
  assertEquals(await statusesWith("--web.enable-lifecycle"), [false, true, false]);
  assertEquals(await statusesWith("--web.enable-remote-write-receiver"), [false, false, true]);
});

ifAllowed.test("Prometheus refuses to scrape native histograms", async () => {
  await using db = await TimeSeries.open();
  const config = { scrape_configs: [{ job_name: "app", scrape_native_histograms: true }] };
  await assertRejects(() => Monitor.start(db, { config }), Error, "scrape_native_histograms");
});

Deno.test("`readDeclaredNames()` finds roles and databases in URLs and in variables", () => {
  const variables = {
    DATABASE_URL: "postgresql://shop:p@ss@${HOST}:5432/shop%20test?schema=public",
    DB_USERNAME: "app",
    POSTGRES_DB: "main",
    TEST_DATABASE_NAME: "other",
    USER: "ada",
    REDIS_DB: "1",
  };
  assertEquals(readDeclaredNames(Object.entries(variables)), {
    roles: ["shop", "app"],
    databases: ["shop test", "main", "other"],
  });
});

ifAllowed.test("Kafka's image passes over the variables that are not broker configs", async () => {
  const names = [
    "MAX_REQUEST_SIZE",
    "MAX_MESSAGE_BYTES",
    "FETCH_MESSAGE_MAX_BYTES",
    "MAX_PARTITION_FETCH_BYTES",
    "PRODUCER_MAX_REQUEST_SIZE",
    "AUTO_CREATE_TOPICS",
    "AUTO_OFFSET_RESET",
    "LOG_RETENTION_DAYS",
    "SECURITY_PROTOCOL",
    "GROUP_ID",
  ];
  const variables = names.map((name) => `KAFKA_${name}=1`).join(", ");
  const { settings } = await serverOf(`image: apache/kafka, environment: [${variables}]`);
  assertEquals(settings, (await serverOf("image: apache/kafka")).settings);
});

ifAllowed.test("PostgreSQL's image takes the name of an ICU locale", async () => {
  const localeOf = async (name: string) => {
    const flags = `POSTGRES_INITDB_ARGS=--locale-provider=icu --icu-locale=${name}`;
    const keys = `image: postgres:16, environment: [POSTGRES_PASSWORD=p, ${flags}]`;
    return (await serverOf(keys)).settings["locale"] as string;
  };
  // Unlike the C library, ICU does not pass over a hyphen.
  for (const [name, isAfterZ] of [["en-US", false], ["und", false], ["sv_SE", true]] as const) {
    await using engine = await Engine.open(undefined, { locale: await localeOf(name) });
    await engine.query("CREATE DATABASE other");
    const { rows } = await engine.query("SELECT 'z' < 'ä' AS letter, 'a-c' < 'ab' AS hyphen");
    assertEquals(rows, [{ letter: isAfterZ, hyphen: true }], name);
  }
});

Deno.test("`readDeclaredNames()` finds the role of a Spring or Quarkus data source", () => {
  const variables = { SPRING_DATASOURCE_USERNAME: "ju", QUARKUS_DATASOURCE_USERNAME: "qu" };
  assertEquals(readDeclaredNames(Object.entries(variables)).roles, ["ju", "qu"]);
});
