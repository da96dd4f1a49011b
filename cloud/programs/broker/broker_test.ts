import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Broker, type BrokerOptions } from "../../../servers/broker/mod.ts";
import { run } from "../_test_run.ts";
import { findUnsupported } from "../find_unsupported.ts";
import type { Guest } from "../guest.ts";
import { checkHealth } from "../execute.ts";

/** Starts a broker, and returns a container in which it is the host `mq` or `localhost`. */
async function start(options: BrokerOptions = {}) {
  const broker = await Broker.start({ port: 0, managementPort: 0, localSecret: "key", ...options });
  const hostname = "127.0.0.1";
  const management = Number(new URL(broker.managementUrl!).port);
  const isKnown = (host?: string) => host === "mq" || host === "localhost";

  const guest: Guest = {
    env: {},
    workingDir: "/tmp",
    ports: [9_092, 15_672],
    pathOf: () => undefined,
    resolve(host, target = 9_092) {
      const port = { 9_092: broker.kafkaPort, 15_672: management }[target];
      return isKnown(host) && port ? { hostname, port } : undefined;
    },
    resolveNode: (host) =>
      isKnown(host) ? { hostname, port: management, secret: "key" } : undefined,
  };
  const output = async (script: string): Promise<string[]> => {
    const { code, stdout, stderr } = await run(`set -e; ${script}`, guest);
    assertEquals([code, stderr], [0, ""], script);
    return stdout.split("\n").slice(0, -1);
  };
  return { broker, guest, output, [Symbol.asyncDispose]: () => broker.close() };
}

ifAllowed.test("rabbitmqctl prepares a broker without a login, and lists as RabbitMQ does", async () => {
  await using mq = await start();
  const definitions = JSON.stringify({
    queues: [{ name: "jobs", vhost: "v", arguments: { "x-max-length": 5 } }],
  });
  await mq.output(`rabbitmqctl await_startup; rabbitmqctl delete_user guest
    echo pw | rabbitmqctl -n rabbit@mq add_user app; rabbitmqctl authenticate_user app pw
    rabbitmqctl set_user_tags app management monitoring; rabbitmqctl add_vhost v
    rabbitmqctl set_permissions -p v app '.*' '.*' '^a'
    echo '${definitions}' > d.json; rabbitmqctl import_definitions d.json
    rabbitmqctl set_policy -p v ttl '^j' '{"message-ttl":600000}' --apply-to queues --priority 2
    rabbitmq-plugins enable rabbitmq_management; rabbitmq-diagnostics -q check_port_connectivity`);
  await mq.broker.vhost("v").publish("jobs", "first");

  assertEquals(
    await mq.output(`rabbitmqctl list_queues -p v; rabbitmqctl purge_queue -p v jobs
      rabbitmqctl -s list_queues -p v name messages arguments policy
      rabbitmqctl list_queues -p v --formatter json; rabbitmqctl -q list_users
      rabbitmqctl -s list_user_permissions app; rabbitmqctl -s list_policies -p v`),
    [
      "Timeout: 60.0 seconds ...",
      "Listing queues ...",
      "name\tmessages",
      "jobs\t1",
      'jobs\t0\t[{"x-max-length",5}]\tttl',
      ...["[", '{"name":"jobs","messages":0}', "]"],
      "user\ttags",
      "app\t[management, monitoring]",
      "v\t.*\t.*\t^a",
      'v\tttl\t^j\tqueues\t{"message-ttl":600000}\t2',
    ],
  );

  const exitCodes = {
    "add_user app pw": 70,
    "add_user": 64,
    "set_user_tags nobody a": 67,
    "set_permissions -p none app a b c": 69,
    "authenticate_user app wrong": 65,
    "purge_queue none": 65,
    "delete_queue none": 64,
    "delete_vhost none": 65,
    "set_policy a b '{bad'": 69,
    "-n rabbit@other status": 69,
  };
  for (const [args, code] of Object.entries(exitCodes)) {
    assertEquals((await run(`rabbitmqctl ${args}`, mq.guest)).code, code, args);
  }
});

ifAllowed.test("the management API takes no other bearer token than the local secret", async () => {
  for (const [localSecret, status] of [["key", 200], ["other", 401], [undefined, 401]] as const) {
    await using broker = await Broker.start({ port: 0, localSecret });
    const headers = { authorization: "Bearer key" };
    const response = await broker.fetch(new Request("http://localhost/api/users", { headers }));
    await response.text();
    assertEquals(response.status, status);
  }
});

ifAllowed.test("rabbitmqadmin declares in the forms of both its versions", async () => {
  await using mq = await start();
  assertEquals(
    await mq.output(`rabbitmqadmin -H mq declare exchange name=events type=topic
      rabbitmqadmin -q declare queue --name audit --type quorum --durable true
      rabbitmqadmin -q declare binding source=events destination=audit routing_key='a.#'
      rabbitmqadmin publish exchange=events routing_key=a.b payload=x
      rabbitmqadmin list queues; rabbitmqadmin -q -f tsv list queues type durable`),
    [
      "Declared the exchange.",
      "Message published",
      "+-------+----------+",
      "| name  | messages |",
      "+-------+----------+",
      "| audit | 1        |",
      "+-------+----------+",
      "quorum\tTrue",
    ],
  );
  assertEquals((await run("rabbitmqadmin -p wrong list queues", mq.guest)).code, 1);
  assertEquals((await run("rabbitmqadmin delete queue name=none", mq.guest)).code, 1);
});

ifAllowed.test("kafka-topics and rpk manage topics, with a login", async () => {
  await using mq = await start({ users: { app: "pw" } });
  const prelude = `printf '%s\\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN \\
      'sasl.jaas.config=x required username="app" password="pw";' > /tmp/client; cd /tmp
    topics() { /opt/kafka/bin/kafka-topics.sh --bootstrap-server=down:1,mq:9092 --command-config client "$@"; }
    export RPK_USER=app RPK_PASS=pw`;

  const lines = await mq.output(`${prelude}; cub kafka-ready -b mq:9092 -c client 1 60
    topics --create --topic a --replication-factor 1 --config retention.ms=5000
    topics --create --if-not-exists --topic a; topics --alter --topic a --partitions 2
    rpk topic create b long-name -p 3 -X brokers=mq:9092; topics --delete --topic 'long.*'
    topics --delete --if-exists --topic none; topics --list; rpk topic list; topics --describe --topic a`);
  assertEquals(lines.slice(0, 9), [
    "Created topic a.",
    ...["TOPIC      STATUS", "b          OK", "long-name  OK"],
    ...["a", "b"],
    ...["NAME  PARTITIONS  REPLICAS", "a     2           1", "b     3           1"],
  ]);
  assertMatch(
    lines[9]!,
    /^Topic: a\tTopicId: [\w-]{22}\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: retention.ms=5000$/,
  );
  assertEquals(lines[11], "\tTopic: a\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1");

  const failures = {
    "topics --create --topic a": "already exists",
    "topics --create --topic c --replication-factor 3": "Cannot create c",
    "topics --describe --topic none": "does not exist",
    "rpk topic create a": "TOPIC_ALREADY_EXISTS",
  };
  for (const [command, words] of Object.entries(failures)) {
    const { code, stdout, stderr } = await run(`${prelude}; ${command}`, mq.guest);
    assertEquals(code, 1, command);
    assertStringIncludes(stdout + stderr, words);
  }
});

ifAllowed.test("a health check finds a topic only once it exists", async () => {
  await using mq = await start();
  const script = "./kafka-topics.sh --bootstrap-server localhost:9092 --list | grep -q orders";
  const guest = { ...mq.guest, workingDir: "/opt/kafka/bin" };
  const check = () => checkHealth(["sh", "-c", script], guest, { stdout() {}, stderr() {} });

  assertEquals(await check(), 1);
  await mq.output("rpk topic create orders");
  assertEquals(await check(), 0);
});

Deno.test("the brokers' commands that we lack are named before a script runs", () => {
  const cases = {
    "rabbitmqctl -q stop_app": "rabbitmqctl stop_app is not supported",
    "rabbitmq-plugins enable rabbitmq_shovel": "the plug-in rabbitmq_shovel is not supported",
    "rabbitmqadmin declare parameter name=x": "rabbitmqadmin declare parameter is not supported",
    "kafka-topics --zookeeper zk --list": "kafka-topics --zookeeper is not supported",
    "rpk acl create $USER": "rpk acl create is not supported",
    "rabbitmqctl set_parameter $KIND": "rabbitmqctl set_parameter is not supported",
    "rabbitmqctl $COMMAND; rpk topic create $TOPIC": undefined,
  };
  for (const [script, problem] of Object.entries(cases)) {
    assertEquals(
      findUnsupported(["sh", "-c", script], { env: {}, pathOf: () => undefined }),
      problem,
    );
  }
});
