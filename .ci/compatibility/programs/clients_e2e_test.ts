// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { testBroker } from "../../../servers/broker/kafka/_test_broker.ts";
import { serve } from "../../../web/server/mod.ts";
import { testWith, WORDS } from "../../clients/_test_comparison.ts";
import { ROOT, startEtcdServers } from "../../clients/_test_etcd.ts";
import { startGitServers } from "../../clients/_test_git.ts";
import { runKafka } from "../../clients/_test_kafka.ts";
import { call } from "../../clients/testdata/calls.mjs";
import { acrossReleases, corrected } from "./releases.ts";

const withNginx = (name, fn) => testWith(["nginx"], name, fn);
const withGit = (name, fn) => testWith(["nginx", "git"], name, fn);
const withLfs = (name, fn) => testWith(["nginx", "git", "git-lfs"], name, fn);
const driverOf = ({ load }) => ({ call: (name, input) => call(load, name, input) });
const hasFinished = ({ isFinished }) => isFinished;

async function runEach(release, run, scenes, look = hasFinished) {
  const results = [];
  for (const scene of scenes) results.push(look(await run(scene, driverOf(release))));
  return results;
}

const onGit = (scenes, { hasLfs = false, look } = {}) => async (release) => {
  await using servers = await startGitServers({ hasLfs });
  const operation = hasLfs ? "push" : "clone";
  return await runEach(release, servers.run, scenes.map((s) => ({ operation, ...s })), look);
};

const onEtcd = (scenes) => async (release) => {
  await using stack = new AsyncDisposableStack();
  const puts = scenes.map((scene) => ({ operation: "put", ...scene }));
  return await runEach(release, await startEtcdServers(stack), puts);
};

/** The results for some cases that failed, and now finish. */
const mended = (count) => ({ "0.5.0": Array(count).fill(false), now: Array(count).fill(true) });

corrected(
  "LFS could not upload to S3 or GitLab",
  mended(2),
  onGit([{ store: "S3" }, { store: "S3 after a redirect" }], { hasLfs: true }),
  withLfs,
);

corrected(
  "One bad response ended an LFS transfer",
  mended(3),
  onGit([
    { faults: [{ step: "batch", status: 429, retryAfter: 0 }] },
    { faults: [{ step: "object", status: 503 }] },
    { faults: [{ step: "expiry", fields: { expires_in: -1 } }] },
  ], { hasLfs: true }),
  withLfs,
);

corrected(
  "A token in a Git URL never logged in",
  mended(3),
  onGit(["token", "token as password", "bare percent sign"].map((login) => ({ login }))),
  withGit,
);

acrossReleases(
  "a user's name in a Git URL gets its password from a helper",
  { "0.5.0": [true], now: [true] },
  onGit([{ login: "user and helper" }]),
  withGit,
);

corrected(
  "Git gave up on a charset in a content type, or on one lost connection",
  mended(3),
  onGit([
    // This comes first, since Deno repeats a request whose connection it has used before.
    { faults: [{ step: "refs", status: 0 }] },
    { refsType: "TYPE; charset=utf-8" },
    { serviceType: "application/octet-stream" },
  ]),
  withGit,
);

corrected(
  "Git dropped the server's explanation of a refusal",
  mended(2),
  onGit(
    [{ faults: [{ step: "refs", status: 403 }] }, { login: "wrong password" }],
    { look: ({ message }) => message.includes(`remote: ${WORDS}`) },
  ),
  withGit,
);

corrected(
  "Kafka's client gave up on a new topic, and on errors that pass",
  mended(4),
  (release) =>
    runEach(release, runKafka, [
      {
        operation: "produce",
        isNew: true,
        faults: Array(3).fill({ step: "Metadata", error: "unknown_topic_or_partition" }),
      },
      { operation: "produce", faults: [{ step: "Produce", error: "kafka_storage_error" }] },
      { operation: "produce", faults: [{ step: "Produce", error: "unknown_producer_id" }] },
      { operation: "consume", faults: [{ step: "Fetch", error: "replica_not_available" }] },
    ]),
);

/** Makes a program that gets a release's client of a broker. */
const onKafka = (program, { login = "", ...listener } = {}) => async (release) => {
  await using broker = testBroker();
  const { KafkaClient } = await release.load("rpc/broker/client");
  const url = `kafka://${login}127.0.0.1:${await broker.listen(listener)}`;
  try {
    await using client = await KafkaClient.connect(url, { timeoutMs: 120_000 });
    return await program(client);
  } catch (error) {
    return error.code;
  }
};

corrected(
  "Kafka's producer refused small records that it had put in one batch",
  { "0.5.0": "message_too_large", now: 200 },
  onKafka(async (client) => {
    await client.createTopic("small", { configs: { "max.message.bytes": 100_000 } });
    const producer = client.producer();
    const send = () => producer.send("small", { value: "x".repeat(1000) });
    return (await Promise.all(Array.from({ length: 200 }, send))).length;
  }),
);

corrected(
  "A percent sign in a Kafka password looked like a broker that is down",
  { "0.5.0": ["network_exception", "network_exception"], now: [[], []] },
  (release) =>
    Promise.all(["100%", "é%e9"].map((password) => {
      const listener = { login: `ada:${password}@`, passwordOf: () => password };
      return onKafka((client) => client.topics(), listener)(release);
    })),
);

corrected(
  "`EtcdClient` failed where `etcdctl` works",
  mended(4),
  onEtcd([
    { user: ROOT },
    { refuser: "etcd" },
    { refuser: "nginx 403" },
    { members: 2, faults: [{ step: "put", error: "rpc not supported for learner" }] },
  ]),
  withNginx,
);

/** Makes a program that exports a span and closes, and returns the paths that accepted it. */
const exportTo = (path, statuses) => async (release) => {
  const { OtlpExporter, Tracer } = await release.load("web/telemetry");
  const left = [...statuses];
  const accepted = [];
  await using collector = serve({ port: 0 }, ({ url }) => {
    const status = left.shift() ?? 200;
    if (status === 200) accepted.push(new URL(url).pathname);
    return Response.json({}, { status, headers: { "retry-after": "0" } });
  });

  const options = { serviceName: "shop", intervalMs: 600_000, timeoutMs: 600_000, log() {} };
  const exporter = new OtlpExporter({ url: collector.url + path, ...options });
  new Tracer({ exporter }).startSpan("job").end();
  await exporter.close();
  return accepted;
};

corrected(
  "`OtlpExporter` posted to `/v1/traces/v1/traces`",
  { "0.5.0": ["/v1/traces/v1/traces"], now: ["/v1/traces"] },
  exportTo("/v1/traces", []),
);

corrected(
  "`OtlpExporter.close()` lost the last spans to one 429 or 503",
  { "0.5.0": [], now: ["/v1/traces"] },
  exportTo("", [503]),
);
