// @ts-nocheck: tests need no type annotations
// Slow: it restarts whole stores many times.
import { assert } from "@std/assert";
import { freePort } from "../../_internal/testing/free_port.ts";
import { replaceMethods } from "../../_internal/testing/life/observe_files.ts";
import { lifeContract } from "../../_internal/testing/life_contract.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { amqpLife } from "../broker/tests/_test_amqp_life.ts";
import { kafkaLife } from "../broker/tests/_test_kafka_life.ts";
import { MultiRaft } from "../multi_raft/internal.ts";
import { RaftReplication } from "./mod.ts";

const IDS = [0, 1, 2];
const LOG_BYTES = 32_768;
const PADDING = "padding";
/** The broker's own logs start a new segment after a week. */
const ABSENCE_MS = 8 * 86_400_000;
/** The `MultiRaft` of each broker that has run in this life. */
const rafts = new Set();

async function replicate(life, id) {
  const replication = await RaftReplication.start({
    id,
    peers: life.model.peers,
    path: `${life.folder}/${id}`,
    secret: "secret",
    clock: life.clock,
    tickMs: 15,
    logBytes: LOG_BYTES,
  });
  replication.join(PADDING);
  return replication;
}

/** Pushes everything out of Raft's log, so that a broker that is away has to copy the logs. */
async function overrun(brokers) {
  for (let round = 0; round < 8; round++) {
    await brokers.retry(async () => {
      const log = brokers.all.map(({ replication }) => replication.writable(PADDING)).find(Boolean);
      assert(log !== undefined, "The padding has no leader");
      log.append([{ value: new Uint8Array(LOG_BYTES / 4) }]);
      await log.flush();
      await log.dropBefore(log.durableOffset);
    });
  }
}

/** Brokers have no command that moves a leader, so the test reaches for their Raft groups. */
function observe(_, life) {
  rafts.clear();
  return replaceMethods(MultiRaft.prototype, (real) => ({
    start(...args) {
      rafts.add(this);
      return real.start.apply(this, args);
    },
    answerSnapshot(request) {
      life.count("copied log");
      return real.answerSnapshot.call(this, request);
    },
  }));
}

function lead(brokers, id) {
  const { replication } = brokers.running.get(id);
  return brokers.retry(() => {
    const groups = [...rafts].flatMap((raft) => [...raft.groups.values()]);
    const others = groups.filter(({ machine }) => replication.leader(machine.stored.name) !== id);
    for (const group of others) group.transferLeadership(id + 1);

    const names = others.map(({ machine }) => machine.stored.name);
    assert(others.length === 0, `Broker ${id} does not lead ${names}`);
  });
}

for (const [name, subjectOf] of [["Kafka", kafkaLife], ["AMQP", amqpLife]]) {
  const subject = subjectOf(IDS.length, replicate);
  lifeContract({
    ...subject,
    name: `A cluster of ${name} brokers`,
    fixtures: {
      folder: new URL(`./testdata/lives/${name.toLowerCase()}/`, import.meta.url),
      format: 1,
    },
    restarts: 7,
    operationsPerRun: 6,
    // Raft's log levels off late, so only the long form has the rounds for this.
    steady: IS_SOAK ? subject.steady : {},
    begin: () => ({
      ...subject.begin(),
      peers: Object.fromEntries(IDS.map((id) => [id, `127.0.0.1:${freePort()}`])),
    }),
    observe,
    work: { ...subject.work, "copied log": "counted", "cut Raft log": /^remove \d\/raft\/.*log$/ },
    replicas: {
      count: IDS.length,
      absenceMs: ABSENCE_MS,
      stop: (brokers, id) => brokers.stop(id),
      start: (brokers, id) => overrun(brokers).then(() => brokers.start(id)),
      lead,
    },
  });
}
