import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Broker, DefinitionsError } from "../mod.ts";
import { AmqpClient } from "./client.ts";
import { readDefinitions } from "./definitions_file.ts";
import { Settings } from "./settings.ts";
import { DEFAULT_AMQP_LIMITS } from "./limits.ts";

const ALL = { configure: ".*", write: ".*", read: ".*" };
const BINDING = { vhost: "shop", source: "events", destination_type: "queue" };
const SHOP = {
  rabbit_version: "3.10.8",
  vhosts: [{ name: "shop", limits: [] }],
  users: [
    // RabbitMQ 3.10.8 has made this hash of "secret".
    { name: "app", password_hash: "lJJ7YJEA9A7wLiDH2SCEfKru45lXizd3M3QMRNbZKjeq/8Pc", tags: [] },
    { name: "reader", password: "r", tags: "monitoring" },
    { name: "nobody", password_hash: "" },
  ],
  permissions: [
    { user: "app", vhost: "shop", ...ALL },
    { user: "reader", vhost: "shop", configure: "^(amq\\.gen.*|own)$", write: "", read: "orders" },
  ],
  policies: [{ vhost: "shop", name: "short", pattern: "^orders", definition: { "max-length": 9 } }],
  topic_permissions: [{ user: "app", vhost: "shop", exchange: "events", write: ".*", read: ".*" }],
  global_parameters: [{ name: "internal_cluster_id", value: "x" }],
  exchanges: [{ name: "events", vhost: "shop", type: "topic", arguments: [] }],
  queues: [
    { name: "orders", vhost: "shop", arguments: { "x-max-length": 9, "x-queue-version": 2 } },
    { name: "scratch", vhost: "shop", durable: false },
  ],
  bindings: [{ ...BINDING, destination: "orders", routing_key: "order.*" }, {
    ...BINDING,
    destination: "x",
  }],
};

function connect(broker: Broker, login: string, vhost = "shop"): Promise<AmqpClient> {
  return AmqpClient.connect(`${broker.url.replace("//", `//${login}@`)}/${vhost}`);
}

ifAllowed.test("`definitions` declares what is missing at each start, and names what it skips", async () => {
  using folder = temporaryFolder();
  for (const ready of [1, 2]) {
    const warnings: string[] = [];
    await using broker = await Broker.start({
      port: 0,
      dataDir: folder.path,
      definitions: SHOP,
      log: ({ level, message }) =>
        level !== "debug" && /skipped/.test(message) && warnings.push(message),
    });
    await broker.vhost("shop").publish({ exchange: "events", routingKey: "order.paid" }, "1");
    const queues = await broker.vhost("shop").queues();
    assertEquals(queues.map((one) => [one.name, one.ready]), [["orders", ready], ["scratch", 0]]);
    assertEquals(warnings, [
      "skipped in the definitions, as RabbitMQ does: " +
      "the binding from events to x, which lacks an end",
    ]);
  }
});

ifAllowed.test("the users of `definitions` log in by their hashes, where they have permissions", async () => {
  await using broker = await Broker.start({ port: 0, definitions: SHOP });
  using _app = await connect(broker, "app:secret");
  for (const login of ["app:wrong", "nobody:", "guest:guest"]) {
    await assertRejects(() => connect(broker, login), Error, "Login was refused");
  }
  const refusal = "NOT_ALLOWED - access to vhost '/' refused for user 'app'";
  await assertRejects(() => connect(broker, "app:secret", ""), Error, refusal);
});

ifAllowed.test("the permissions of `definitions` limit each method as RabbitMQ's do", async () => {
  await using broker = await Broker.start({ port: 0, definitions: SHOP });
  const letters = { "x-dead-letter-exchange": "events" };
  const cases: [Parameters<AmqpClient["call"]>[1], object, string?][] = [
    ["queue.declare", { queue: "own" }],
    ["queue.declare", { queue: "" }],
    ["queue.declare", { queue: "scratch", passive: true }],
    ["basic.get", { queue: "orders" }],
    ["queue.declare", { queue: "other" }, "configure access to queue 'other'"],
    ["queue.declare", { queue: "own", arguments: letters }, "read access to queue 'own'"],
    ["queue.delete", { queue: "orders" }, "configure access to queue 'orders'"],
    ["queue.purge", { queue: "scratch" }, "read access to queue 'scratch'"],
    ["basic.consume", { queue: "scratch" }, "read access to queue 'scratch'"],
    ["queue.bind", { queue: "own", exchange: "events" }, "write access to queue 'own'"],
    ["exchange.declare", { exchange: "e", type: "topic" }, "configure access to exchange 'e'"],
    ["exchange.delete", { exchange: "events" }, "configure access to exchange 'events'"],
    ["basic.publish", { routingKey: "orders" }, "write access to exchange 'amq.default'"],
  ];
  for (const [method, fields, refusal] of cases) {
    using reader = await connect(broker, "reader:r");
    const outcome = await reader.call(1, method, fields).then(() => "", ({ message }) => message);
    const text = `ACCESS_REFUSED - ${refusal} in vhost 'shop' refused for user 'reader'`;
    assertEquals(outcome, refusal ? text : "", method);
  }
});

ifAllowed.test("`definitions` or `topics` with a fault are refused before the data folder is made", async () => {
  using folder = temporaryFolder();
  const dataDir = `${folder.path}/data`;
  const cases: [object, pointer: string, reason: string][] = [
    [[], "", "must hold an object"],
    [{ queue: [] }, "/queue", 'Did you mean "queues"?'],
    [{ queues: {} }, "/queues", "must be an array"],
    [{ queues: [{ name: "a" }, {}] }, "/queues/1", '"name" is missing'],
    [{ queues: [{ name: "a", vhost: "x" }] }, "/queues/0", 'virtual host "x"'],
    [{ queues: [{ name: "a", arguments: { "x-message-ttl": "5" } }] }, "/queues/0", "invalid arg"],
    [{ exchanges: [{ name: "a", type: "x-random" }] }, "/exchanges/0", "unknown exchange type"],
    [{ users: [{ name: "a", password_hash: "plain" }] }, "/users/0", "not a salted sha256 hash"],
    [{ ...SHOP, bindings: [BINDING] }, "/bindings/0", '"destination" is missing'],
    [{ ...SHOP, permissions: [{ user: "app", ...ALL, read: "(" }] }, "/permissions/0", "regular"],
  ];
  for (const [definitions, pointer, reason] of cases) {
    const start = () => Broker.start({ port: 0, dataDir, definitions });
    assertEquals((await assertRejects(start, DefinitionsError, reason)).pointer, pointer);
  }
  const topics = { good: {}, bad: { configs: { "retention.ms": "long" } } };
  await assertRejects(() => Broker.start({ port: 0, dataDir, topics }), TypeError, "topic bad");
  assertEquals([...Deno.readDirSync(folder.path)], []);
});

Deno.test("`readDefinitions()` passes over what RabbitMQ exports of its own, and names each fault", () => {
  const settings = new Settings({ vhosts: ["/"], users: new Map() });
  const read = (file: object) => readDefinitions(file, { limits: DEFAULT_AMQP_LIMITS, settings });
  const { declared, ignored } = read({
    vhosts: [{ name: "v", limits: {} }],
    global_parameters: [{ name: "internal_cluster_id", value: "a" }, { name: "own", value: 1 }],
    exchanges: [{ name: "" }],
    bindings: [{ source: "", destination: "q" }],
    ...{ extra: 1, nothing: [] },
  });
  const names = declared.flatMap((one) => one.kind === "setting" ? [one.name] : []);
  assertEquals(names, ["v", "own"]);
  assertEquals(ignored, []);
  const faults: [object, string][] = [
    [{ queues: [{ name: "" }] }, '"name" is empty'],
    [{ vhosts: [{ name: "v", limits: { "max-queues": 1 } }] }, '"limits" is not supported'],
    [{ parameters: [{ component: "shovel", name: "away" }] }, "the shovel away is not supported"],
    [{ topic_permissions: [{ read: "^public\\.", write: ".*" }] }, '"topic_permissions" is not'],
    [{ nameless: [{}] }, '"nameless" is not supported'],
    [{ queues: [1] }, 'an item of "queues" must be an object'],
    [{ users: [{ name: "a", password: "b", hashing_algorithm: "crc" }] }, "crc is not supported"],
    [{ global_parameters: [{ name: "a", value: "x".repeat(2 ** 20) }] }, "it exceeds"],
  ];
  for (const [file, reason] of faults) assertThrows(() => read(file), Error, reason);
});

ifAllowed.test("a restart loses only the messages with the delivery mode 1 in a classic queue", async () => {
  using folder = temporaryFolder();
  const queues = [{ name: "classic" }, { name: "quorum", arguments: { "x-queue-type": "quorum" } }];
  const start = () => Broker.start({ port: 0, dataDir: folder.path, definitions: { queues } });
  const readyIn = async (broker: Broker) =>
    (await broker.vhost("/").queues()).map(({ ready }) => ready);
  {
    await using broker = await start();
    const before = { contentType: "text/plain", contentEncoding: "utf8", headers: { a: 1 } };
    const all = [{ deliveryMode: 1 }, { ...before, deliveryMode: 1 }, {
      ...before,
      deliveryMode: 2,
    }];
    for (const { name } of queues) {
      for (const properties of all) {
        await broker.vhost("/").publish({ exchange: "", routingKey: name }, "1", properties);
      }
    }
    assertEquals(await readyIn(broker), [3, 3]);
  }

  await using broker = await start();
  assertEquals(await readyIn(broker), [1, 3]);
});
