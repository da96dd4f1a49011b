// @ts-nocheck: tests need no type annotations
/** A relay that puts Kafka's errors into our broker's responses, and sends and reads through it. */
import { closeStream, writeAll } from "../../_internal/net/byte_stream.ts";
import { listen } from "../../_internal/net/listen.ts";
import { readAll, testBroker, text } from "../../servers/broker/kafka/_test_broker.ts";
import { ERROR_TABLE } from "../../servers/broker/kafka/protocol/error_table.ts";
import {
  decodeRequest,
  decodeResponse,
  encodeResponse,
  frame,
  PieceReader,
} from "../../servers/broker/kafka/protocol/frames.ts";
import { int32At } from "../../servers/broker/log/record_batch.ts";
import { faultTaker, runOriginal } from "./_test_comparison.ts";

const VALUES = ["one", "two", "three"];
const SETTINGS = [
  "socket.timeout.ms=120000",
  "api.version.request.timeout.ms=120000",
  "socket.connection.setup.timeout.ms=120000",
  "fetch.wait.max.ms=20",
  "fetch.error.backoff.ms=20",
  "topic.metadata.refresh.interval.ms=1000",
];

async function readFrame(reader) {
  const start = await reader.read(4);
  return start && await reader.read(int32At(start, 0));
}

/** Puts an error wherever the response to a request has its innermost one. */
function withError(api, response, error) {
  if (api === "Metadata") {
    const topics = response.topics.map((topic) => ({ ...topic, error, partitions: [] }));
    return { ...response, topics };
  }
  if (response.topics === undefined || api === "OffsetFetch") return { ...response, error };

  const topics = response.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partition }) => ({ partition, error, offset: -1 })),
  }));
  return { topics };
}

/** Passes a connection's requests to the broker, and changes or drops the responses. */
async function relay(client, server, take) {
  const [requests, responses] = [new PieceReader(client), new PieceReader(server)];
  for (let bytes; (bytes = await readFrame(requests));) {
    const { header, request } = decodeRequest(bytes);
    const isAboutNothing = header.api === "Metadata" && request.topics?.length === 0;
    const fault = isAboutNothing ? undefined : take(header.api);

    let answer;
    if (header.api !== "Produce" || fault === undefined || fault.isLate) {
      await writeAll(server, frame((out) => out.append(bytes)));
      answer = await readFrame(responses);
    }
    if (fault === undefined) {
      await writeAll(client, frame((out) => out.append(answer)));
      continue;
    }

    if (fault.error === "hang_up") return;
    const response = answer === undefined ? request : decodeResponse(header, answer);
    const changed = withError(header.api, response, ERROR_TABLE[fault.error].number);
    await writeAll(client, encodeResponse(header, changed));
  }
}

/** With `-E`, kcat leaves it to librdkafka which errors are final. */
function runKcat(operation, address) {
  const flags = [
    "-E",
    "-m",
    "120",
    "-b",
    address,
    ...SETTINGS.flatMap((setting) => ["-X", setting]),
  ];
  if (operation === "produce") {
    const args = [...flags, "-P", "-t", "t", "-X", "enable.idempotence=true"];
    return runOriginal("kcat", args, { input: VALUES.join("\n") });
  }
  const limit = ["-c", `${VALUES.length}`, "-X", "auto.offset.reset=earliest"];
  return runOriginal("kcat", [...flags, ...limit, "-q", "-G", "g", "t"]);
}

/** Runs a case on a broker of its own. */
export async function runKafka({ operation, isNew, faults }, driver) {
  await using broker = testBroker({ rebalanceDelayMs: 0 });
  if (!isNew) await broker.client.createTopic("t", { partitions: 1 });
  if (operation === "consume") {
    await broker.client.producer().send("t", VALUES.map((value) => ({ value })));
  }

  const take = faultTaker(faults);
  const mapAddress = () => ({ hostname: "127.0.0.1", port: listener.port });
  const listener = await listen({}, (client) => {
    const { stream } = broker.raw({ mapAddress });
    // A client that hangs up ends the relay with an error.
    relay(client, stream, take).catch(() => {}).finally(() =>
      [client, stream].forEach(closeStream)
    );
  });
  const address = `127.0.0.1:${listener.port}`;
  const outcome = driver
    ? await driver.call(operation, { address, values: VALUES, count: VALUES.length })
    : await runKcat(operation, address);
  await listener.close();

  if (operation === "consume") {
    const data = driver ? outcome.value : outcome.value.split("\n").filter(Boolean);
    return { ...outcome, data };
  }
  await broker.client.createTopic("t");
  const data = (await readAll(broker.client, "t")).map(({ value }) => text(value));
  return { ...outcome, data, isDoubled: new Set(data).size < data.length };
}
