// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts each runtime itself.
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { ERROR_TABLE } from "../../servers/broker/kafka/protocol/error_table.ts";
import { casesOf, compare, drawFaults, testWith } from "./_test_comparison.ts";
import { runKafka } from "./_test_kafka.ts";

const NAMES = Object.keys(ERROR_TABLE);
const RECOVERABLE = NAMES.filter((name) => ERROR_TABLE[name].recovery !== undefined);
const RETRIABLE = NAMES.filter((name) => ERROR_TABLE[name].recovery?.startsWith("retry"));
/** A coordinator's errors are about no partition. */
const OF_COORDINATORS = RETRIABLE.filter((name) =>
  ERROR_TABLE[name].recovery !== "retry_if_listed"
);
const STEPS = {
  produce: ["Produce", "Produce", "Produce", "Metadata", "InitProducerId"],
  consume: ["Fetch", "Fetch", "ListOffsets", "Metadata", "FindCoordinator", "OffsetFetch"],
};

function drawFault(random, operation) {
  const step = random.pick(STEPS[operation]);
  if (random.chance(0.15)) return { step, error: "hang_up", isLate: random.chance(0.5) };
  if (step !== "Produce") {
    const isOfPartitions = ["Fetch", "ListOffsets", "Metadata"].includes(step);
    return { step, error: random.pick(isOfPartitions ? RETRIABLE : OF_COORDINATORS) };
  }

  const error = random.pick(random.chance(0.8) ? RECOVERABLE : NAMES);
  const { recovery, leavesDoubt } = ERROR_TABLE[error];
  return { step, error, isLate: recovery === "stored" || (leavesDoubt && random.chance(0.5)) };
}

function drawCase(random) {
  const operation = random.pick(["produce", "produce", "consume"]);
  const isNew = operation === "produce" && random.chance(0.3);
  const unknown = { step: "Metadata", error: "unknown_topic_or_partition" };
  const creation = Array(isNew ? random.below(4) : 0).fill(unknown);
  const faults = [...creation, ...drawFaults(random, () => drawFault(random, operation))];
  const isRetriable = faults.every(({ error }) => error === "hang_up" || RETRIABLE.includes(error));
  return { operation, isNew, faults, isRetriable };
}

testWith(["kcat"], "`KafkaClient` finishes wherever `kcat` does (seeded)", async () => {
  await compare(casesOf(drawSeeds(12), drawCase), runKafka);
});

testWith(["kcat"], "`KafkaClient` waits for a new topic, and outlasts one error", async () => {
  const errors = [
    ["Produce", "unknown_topic_or_partition"],
    ["Produce", "kafka_storage_error"],
    ["Produce", "replica_not_available"],
    ["Produce", "unknown_producer_id"],
    ["Fetch", "kafka_storage_error"],
    ["Fetch", "replica_not_available"],
    ["ListOffsets", "offset_not_available"],
  ];
  const unknown = { step: "Metadata", error: "unknown_topic_or_partition" };
  const scenes = [
    { operation: "produce", isNew: true, faults: Array(3).fill(unknown) },
    ...errors.map(([step, error]) => ({
      operation: step === "Produce" ? "produce" : "consume",
      faults: [{ step, error }],
    })),
  ];
  await compare(scenes.map((scene) => ({ ...scene, mustFinish: true })).entries(), runKafka);
});
