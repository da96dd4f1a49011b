/**
 * Runs the tests of kafkajs that use a broker, unmodified, against three brokers that are set up like
 * those of its docker-compose.2_4.yml. The arguments are its installed checkout and, if not all, some
 * of its files. The suite has the ports 9092 to 9100 built in, so give it a network of its own:
 *
 * ```sh
 * unshare -rn sh -c 'ip link set lo up && deno task script bench/servers/broker/kafkajs.ts ../kafkajs'
 * ```
 */
import { listen } from "../../../_internal/net/listen.ts";
import { makeCertificates } from "../../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { RaftReplication } from "../../../servers/broker_cluster/raft_replication.ts";
import { KafkaService } from "../../../servers/broker/kafka/mod.ts";

const USES_BROKER = /createCluster|createConnection|onnectionOpts|createTopic|createProducer/;
/** One test runs Docker, and one asks a name server. */
const OUTSIDE = "trigger rebalance if partitions change|#connect PLAINTEXT rejects the Promise";
const PASSWORDS: Record<string, string> = {
  "PLAIN test": "testtest",
  "PLAIN bob": "bobbob",
  "PLAIN alice": "alicealice",
  "SCRAM-SHA-256 testscram": "testtestscram=256",
  "SCRAM-SHA-512 testscram": "testtestscram=512",
};

const [checkout, ...chosen] = Deno.args as [string, ...string[]];

function* specsIn(folder: string): Generator<string> {
  for (const { name, isDirectory } of Deno.readDirSync(`${checkout}/${folder}`)) {
    const path = `${folder}/${name}`;
    if (isDirectory) yield* specsIn(path);
    else if (name.endsWith(".spec.js")) {
      const source = Deno.readTextFileSync(`${checkout}/${path}`);
      if (source.includes("testHelpers") && USES_BROKER.test(source)) yield path;
    }
  }
}

using folder = temporaryFolder();
const { cert, key } = makeCertificates();
const peers = { 0: "127.0.0.1:9110", 1: "127.0.0.1:9111", 2: "127.0.0.1:9112" };
const closers: { close(): Promise<void> }[] = [];
const services = await Promise.all([0, 1, 2].map(async (id) => {
  const path = `${folder.path}/${id}`;
  const replication = await RaftReplication.start({ id, peers, secret: "suite", path });
  const service = new KafkaService({ replication, defaultPartitions: 2 });
  const port = 9092 + 3 * id;
  service.advertised = { hostname: "localhost", port };
  // Plain text, TLS, and SASL over TLS.
  for (const kind of [0, 1, 2]) {
    const tls = kind > 0 ? { cert, key } : undefined;
    const listener = await listen({ port: port + kind, tls }, (stream) => {
      service.serve(stream, {
        passwordOf: kind === 2 ? (user, mechanism) => PASSWORDS[`${mechanism} ${user}`] : undefined,
        mapAddress: (address) => ({ ...address, port: address.port + kind }),
      });
    });
    closers.push(listener);
  }
  closers.push(service, replication);
  return service;
}));
await services[0]!.connect().createTopic("test-topic-already-exists");

const report = `${folder.path}/report.json`;
await new Deno.Command("node", {
  args: [
    ...["node_modules/.bin/jest", "--ci", "--forceExit", "--maxWorkers=3", "--no-watchman"],
    ...["--reporters=default", "--json", `--outputFile=${report}`, "-t", `^(?!.*(${OUTSIDE}))`],
    ...chosen.length > 0 ? chosen : specsIn("src"),
  ],
  cwd: checkout,
  env: { KAFKA_VERSION: "2.4", NODE_ENV: "test", KAFKAJS_DEBUG_PROTOCOL_BUFFERS: "1" },
  stdout: "null",
}).spawn().status;
for (const closer of closers) await closer.close();

const { testResults, numPassedTests, numFailedTests, numPendingTests } = JSON.parse(
  Deno.readTextFileSync(report),
);
for (const { assertionResults } of testResults) {
  for (const { status, fullName } of assertionResults) {
    if (status !== "passed") console.log(`${status}: ${fullName}`);
  }
}
console.log(`${numPassedTests} passed, ${numFailedTests} failed, ${numPendingTests} skipped`);
