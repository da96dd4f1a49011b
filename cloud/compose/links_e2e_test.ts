import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { KafkaClient } from "../../servers/broker/client/mod.ts";
import { projectWith, urlsIn } from "./_test_project.ts";

ifAllowed.test("`up` has a replica follow its primary, and Sentinels replace a primary that stops", async () => {
  await using project = projectWith({
    "sentinel.conf": `sentinel resolve-hostnames yes\nsentinel monitor main primary 6379 2
sentinel auth-pass main x\nsentinel down-after-milliseconds main 1000`,
    "compose.yaml": `services:
  primary: { image: redis, command: --requirepass x --masterauth x, ports: [6379] }
  replica: { image: redis, command: --requirepass x --masterauth x --replicaof primary 6379, ports: [6379] }
  first: &sentinel
    image: redis
    command: redis-sentinel /etc/sentinel.conf
    volumes: [./sentinel.conf:/etc/sentinel.conf]
    ports: [26379]
  second: *sentinel
  seed: { image: redis, command: redis-cli -h primary -a x set seeded 1, depends_on: [primary] }`,
  });
  const urls = urlsIn(await project.ok("up -d"));
  await using replica = await RedisClient.connect(urls["replica"]!);
  await eventually("the replica has the key", async () => await replica.get("seeded") === "1");
  await assertRejects(() => replica.set("a", "1"), Error, "READONLY");

  await using first = await RedisClient.connect(urls["first"]!);
  await using second = await RedisClient.connect(urls["second"]!);
  for (const sentinel of [first, second]) {
    const replicas = async () =>
      await sentinel.command("SENTINEL", "REPLICAS", "main") as unknown[];
    await eventually("the Sentinel knows the replica", async () => (await replicas()).length === 1);
  }
  await project.ok("compose kill primary");
  const { hostname, port } = new URL(urls["replica"]!);
  for (const sentinel of [first, second]) {
    const address = async () =>
      await sentinel.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main");
    await eventually(
      "the Sentinel names the replica",
      async () => `${await address()}` === `${hostname},${port}`,
    );
  }
  await using promoted = await RedisClient.connect(urls["replica"]!);
  assertEquals(await promoted.incr("seeded"), 2);
});

ifAllowed.test("`up` serves the nodes of Kafka and of Elasticsearch as one cluster each", async () => {
  await using project = projectWith({
    "compose.yaml": `services:
  kafka1:
    depends_on: [kafka3]
    <<: &kafka
      image: confluentinc/cp-kafka
      ports: [9092]
      environment: [KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181]
  kafka2: *kafka
  kafka3: *kafka
  search1: &search
    image: elasticsearch:7.17.0
    ports: [9200]
    environment: ["discovery.seed_hosts=search1,search2", action.auto_create_index=books]
  search2: *search`,
  });
  const urls = urlsIn(await project.ok("up -d"));
  const addressOf = async (words: string) => (await project.ok(`compose port ${words}`)).trim();
  await using first = await KafkaClient.connect(urls["kafka1"]!);
  await using second = await KafkaClient.connect(`kafka://${await addressOf("kafka2 9092")}`);
  await second.createTopic("orders", { configs: { "min.insync.replicas": 2 } });
  assertEquals((await first.topics()).map(({ name }) => name), ["orders"]);

  const put = { method: "PUT", body: "{}", headers: { "content-type": "application/json" } };
  const statusOf = async (url: string, init = {}) => {
    const response = await fetch(url, init);
    await response.body?.cancel();
    return response.status;
  };
  assertEquals(await statusOf(`http://${await addressOf("search2 9200")}/books/_doc/1`, put), 201);
  assertEquals(await statusOf(`${urls["search1"]}/books/_doc/1`), 200);
  assertEquals(await statusOf(`${urls["search1"]}/films/_doc/1`, put), 404);
});

ifAllowed.test("`up` has Prometheus read its mounts, scrape by name, and alert through Alertmanager", async () => {
  const messages: { alerts: { labels: Record<string, string> }[] }[] = [];
  await using hook = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    async (request) => {
      messages.push(await request.json());
      return new Response();
    },
  );
  const rule = (name: string) =>
    `groups: [{ name: ${name}, rules: [{ alert: ${name}, expr: up == 1 }] }]`;
  await using project = projectWith({
    "alerts/a.yml": rule("A"),
    "b.yml": rule("B"),
    "c.yml": rule("C"),
    "prometheus.yml": `global: { scrape_interval: 200ms, evaluation_interval: 200ms }
rule_files: [rules/*.yml, /etc/prometheus/b.yml]
scrape_configs: [{ job_name: all, static_configs: [{ targets: [localhost:9090, pager:9093] }] }]
alerting: { alertmanagers: [{ static_configs: [{ targets: [pager:9093] }] }] }`,
    "alertmanager.yml": `route: { receiver: app, group_wait: 10ms, group_interval: 100ms }
receivers: [{ name: app, webhook_configs: [{ url: "http://app:3000/alerts" }] }]`,
    "compose.yaml": `services:
  app: { build: ., ports: ["${hook.addr.port}:3000"] }
  metrics:
    image: prom/prometheus
    ports: [9090]
    depends_on: [pager]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml
      - ./alerts:/etc/prometheus/rules
      - ./b.yml:/etc/prometheus/b.yml
      - ./c.yml:/etc/prometheus/rules/c.yml
  pager:
    image: prom/alertmanager
    ports: [9093]
    volumes: [./alertmanager.yml:/etc/alertmanager/alertmanager.yml]`,
  });
  assert(urlsIn(await project.ok("up -d"))["pager"]);
  const told = () =>
    messages.at(-1)?.alerts.map(({ labels }) => `${labels["alertname"]} ${labels["instance"]}`) ??
      [];
  await eventually("all alerts have arrived", () => told().length === 6);
  assertEquals(
    told().sort(),
    ["A", "B", "C"].flatMap((name) => [`${name} localhost:9090`, `${name} pager:9093`]),
  );
});
