import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { AmqpClient } from "../../servers/broker/_test_internal.ts";
import { KafkaClient } from "../../servers/broker/client/mod.ts";
import { loadServices, type ServiceSettings } from "./load_services.ts";
import { Stack } from "../stack/stack.ts";
import {
  startBroker,
  startDenoKv,
  startElasticsearch,
  startEtcd,
  startLogs,
  startPrometheus,
} from "../testing/mod.ts";

function project() {
  const folder = temporaryFolder();
  const write = (name: string, text: string | Uint8Array): string => {
    Deno.writeFileSync(
      `${folder.path}/${name}`,
      typeof text === "string" ? new TextEncoder().encode(text) : text,
    );
    return `${folder.path}/${name}`;
  };
  /** Starts a service beside another, so that it has a thread. */
  const start = async (name: string, settings: ServiceSettings) => {
    const services = await loadServices({ [name]: { port: 0, ...settings }, files: { port: 0 } });
    const service = services.find(({ name }) => name !== "files")!;
    const stack = new Stack([service], { dataDir: `${folder.path}/data` });
    await stack.start();
    const urls = service.endpoints.map(({ url, loginUrl = url }) => loginUrl);
    return { urls, [Symbol.asyncDispose]: () => stack[Symbol.asyncDispose]() };
  };
  return { ...folder, write, start };
}

/** Sends the login of a URL as a header. A body makes it a POST. */
async function call(base: string, path: string, body?: unknown, headers: object = {}) {
  const { origin, username, password } = new URL(base);
  const authorization = `Basic ${btoa(decodeURIComponent(`${username}:${password}`))}`;
  const response = await fetch(origin + path, {
    headers: { "content-type": "application/json", ...password && { authorization }, ...headers },
    ...body !== undefined && { method: "POST", body: JSON.stringify(body) },
  });
  const text = await response.text();
  return { status: response.status, json: text.startsWith("{") ? JSON.parse(text) : text };
}

ifAllowed.test("the broker takes the same settings in tests and in a stack", async () => {
  using files = project();
  const text = JSON.stringify({ queues: [{ name: "größe", vhost: "a/b" }] }, null, 2);
  const settings = {
    users: { ada: "p@ss word" },
    virtualHosts: ["a/b"],
    definitions: files.write("definitions.json", `\ufeff${text.replaceAll("\n", "\r\n")}`),
    topics: { orders: 3, state: { config: { "cleanup.policy": "compact" } } },
    partitions: 2,
  };
  await using server = await startBroker(settings);
  await server.reset();
  await using fork = await server.fork();
  await using stack = await files.start("broker", settings);
  for (
    const [amqpUrl, kafkaUrl] of [server, fork].map(({ env }) => [env.AMQP_URL, env.KAFKA_URL])
      .concat([stack.urls])
  ) {
    using amqp = await AmqpClient.connect(amqpUrl!);
    await amqp.call(1, "queue.declare", { queue: "größe", passive: true });
    await using kafka = await KafkaClient.connect(kafkaUrl!);
    const topics = (await kafka.topics()).map(({ name, partitions }) => [name, partitions.length]);
    assertEquals(topics, [["orders", 3], ["state", 2]]);
    const guest = () => AmqpClient.connect(amqpUrl!.replace(/\/\/.*@/, "//"));
    await assertRejects(guest, Error, "Login was refused");
  }
});

ifAllowed.test("`rebalanceDelayMs` gathers the first members of a group in one generation", async () => {
  await using server = await startBroker({ topics: { t: 2 }, rebalanceDelayMs: 20_000 });
  await using kafka = await KafkaClient.connect(server.env.KAFKA_URL!);
  const members = [0, 1].map(() => kafka.consumer({ groupId: "g", topics: ["t"] }));
  for (const member of members) member.poll().catch(() => {});
  const group = async () => (await kafka.groups())[0];
  await until(async () => (await group())?.members.length === 2);
  assertEquals((await group())!.state, "PreparingRebalance");
  await server.advanceTime(20_000);
  await until(async () => (await group())!.state === "Stable");
});

ifAllowed.test("a fault in the broker's definitions names its line, and fails the start of a stack", async () => {
  using files = project();
  const cases = [
    ['{\n"queues": [\n{"name": "a"},\n]}', ":4: it is not JSON"],
    ['{\n"queues": [\n{"name": "é"},\n{"name": 1}]}', ':4: "name" must be a string'],
    ["null", ":1: it must hold an object"],
  ];
  for (const [text, message] of cases) {
    const definitions = files.write("d.json", text!);
    await assertRejects(() => startBroker({ definitions }), Error, definitions + message);
    await assertRejects(() => files.start("broker", { definitions }), Error, definitions + message);
  }
  await assertRejects(() => startBroker({ definitions: files.path }), Error, "it is a folder");
  await assertRejects(() => startBroker({ topics: { t: 0 } }), Error, 'topic t: "partitions" must');
});

ifAllowed.test("Elasticsearch takes templates, indexes, documents and a password, in tests and in a stack", async () => {
  using files = project();
  const mappings = { properties: { tag: { type: "keyword" } } };
  const settings = {
    password: "open sesame",
    templates: {
      logs: { index_patterns: ["logs-*"], composed_of: ["tagged"] },
      tagged: { template: { mappings } },
    },
    indexes: { books: files.write("books.json", JSON.stringify({ mappings })) },
    documents: {
      books: [{ _id: "dune", tag: "A b" }],
      "logs-array": files.write("a.json", '\ufeff[\r\n{"_id": 1, "tag": "A b"}\r\n]'),
      "logs-lines": files.write("b.ndjson", '{"_id":"2","tag":"A b"}\r\n\r\n{"index":{"x":1}}'),
      "logs-bulk": files.write("c.ndjson", '{"index":{"_id":"3"}}\n{"tag":"A b"}\n'),
    },
  };
  await using server = await startElasticsearch(settings);
  await call(server.url, "/books/_doc?refresh=true", { tag: "A b" });
  await server.reset();
  await (await files.start("elasticsearch", settings))[Symbol.asyncDispose]();
  await using stack = await files.start("elasticsearch", settings);
  for (const url of [server.url, stack.urls[0]!]) {
    const { json } = await call(url, "/_search", { query: { term: { tag: "A b" } } });
    assertEquals(json.hits.hits.map(({ _id }: { _id: string }) => _id).sort(), [
      "1",
      "2",
      "3",
      "dune",
    ]);
    assertEquals((await call(url, "/_count")).json.count, 5);
    assertEquals((await call(new URL(url).origin, "/_count")).status, 401);
  }
});

ifAllowed.test("Elasticsearch's documents keep their digits, and an index without any exists", async () => {
  using files = project();
  const source = '"n":9007199254740993,"price":1.0';
  const array = files.write("a.json", `[{${source}}]`);
  const lines = files.write("b.json", `{"_id":9007199254740993,${source}}`);
  await using server = await startElasticsearch({ documents: { array, lines, none: [] } });
  for (const path of ["array/_search", "lines/_doc/9007199254740993"]) {
    assertStringIncludes(await (await fetch(`${server.url}/${path}`)).text(), source);
  }
  assertEquals((await call(server.url, "/none/_count")).json.count, 0);
});

ifAllowed.test("a document that Elasticsearch refuses is named by its line, and a stack keeps nothing", async () => {
  using files = project();
  const indexes = { a: { mappings: { properties: { n: { type: "long" } } } } };
  const cases = [
    ['{"n":1}\n\n{"n":"x"}', ":3: "],
    ['[\n{"n":1},\n{"n":"x"}]', ":3: "],
    ['{"n":1}\n{"n":', ":2: it is not JSON"],
    ['{"_id":1}\n{"_id":1}', ":2: "],
    ['{"n":1}\n{"index":{}}', ":2: no document follows"],
  ];
  for (const [text, message] of cases) {
    const settings = { indexes, documents: { a: files.write("a.json", text!) } };
    await assertRejects(() => startElasticsearch(settings), Error, `a.json${message}`);
  }
  const settings = { indexes, documents: { a: [{ n: "x" }] } };
  await assertRejects(() => files.start("elasticsearch", settings), Error, "document 1 of a");
  assert(
    ![...Deno.readDirSync(`${files.path}/data`)].some(({ name }) => name.startsWith("search")),
  );
});

ifAllowed.test("startPrometheus() evaluates the rules of `config`, also after a reset", async () => {
  using files = project();
  files.write("rules.yml", "groups:\n- name: g\n  rules:\n  - record: one\n    expr: vector(1)\n");
  const config = files.write("prometheus.yml", "rule_files: [rules.yml]\n");
  await using server = await startPrometheus({ config });
  await server.reset();
  await server.advanceTime(120_000);
  await until(async () => (await call(server.url, "/api/v1/query?query=one")).json.data.result[0]);
  const broken = { config: files.write("broken.yml", "global:\n  a: [\n") };
  await assertRejects(() => startPrometheus(broken), Error, "broken.yml");
});

ifAllowed.test("Loki takes the limits of `config`, in tests and in a stack", async () => {
  using files = project();
  const config = files.write(
    "loki.yml",
    "auth_enabled: false\nlimits_config:\n  max_line_size: 1KB\n",
  );
  await using server = await startLogs({ config });
  await using stack = await files.start("loki", { config });
  for (const url of [server.url, stack.urls[0]!]) {
    const push = async (length: number) => {
      const values = [[`${Date.now()}000000`, "x".repeat(length)]];
      return (await call(url, "/loki/api/v1/push", { streams: [{ stream: { app: "a" }, values }] }))
        .status;
    };
    assertEquals([await push(1_000), await push(2_000)], [204, 400]);
  }
  const broken = { config: files.write("b.yml", "limits_config:\n  query_timeout: soon\n") };
  await assertRejects(() => startLogs(broken), Error, "b.yml: limits_config.query_timeout");
});

ifAllowed.test("etcd and Deno KV take a password, and etcd returns to the state after `prepare`", async () => {
  using files = project();
  const password = "secret";
  const logIn = async (url: string) => {
    const { json } = await call(url, "/v3/auth/authenticate", { name: "root", password });
    return { authorization: json.token };
  };
  const put = async (url: string, value: string) =>
    await call(url, "/v3/kv/put", { key: btoa("k"), value: btoa(value) }, await logIn(url));
  await using etcd = await startEtcd({ password, prepare: (url) => put(url, "first") });
  await put(etcd.url, "second");
  await etcd.reset();
  await using stack = await files.start("etcd", { password });
  await put(stack.urls[0]!, "first");
  for (const url of [etcd.url, stack.urls[0]!]) {
    const range = (headers = {}) => call(url, "/v3/kv/range", { key: btoa("k") }, headers);
    assertEquals(atob((await range(await logIn(url))).json.kvs[0].value), "first");
    assert((await range()).status >= 400);
  }
  await using denokv = await startDenoKv({ password });
  const statusWith = async (token: string) =>
    (await call(denokv.url, "/", { supportedVersions: [2] }, { authorization: `Bearer ${token}` }))
      .status;
  assertEquals(
    [await statusWith(denokv.env.DENO_KV_ACCESS_TOKEN!), await statusWith("test-token")],
    [200, 401],
  );
});
