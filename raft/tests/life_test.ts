// @ts-nocheck: tests need no type annotations
// Slow: it restarts whole stores many times.
import { untilQuiet } from "../../_internal/testing/life/growth.ts";
import { lifeContract } from "../../_internal/testing/life_contract.ts";
import { RaftNode } from "../mod.ts";
import { decode, encode } from "../testdata/group.ts";
import { LOG_WORK, observeRaftDisk, openGroup, REPLICAS } from "./_test_life.ts";

/** A map. A command without a value deletes its key. */
class Table {
  entries = new Map();
  restores = 0;

  apply(entries) {
    return entries.map(({ data }) => {
      const { key, value } = JSON.parse(decode(data));
      return value === undefined ? this.entries.delete(key) : this.entries.set(key, value).size;
    });
  }

  snapshot() {
    return encode(JSON.stringify([...this.entries]));
  }

  restore(data) {
    this.entries = new Map(JSON.parse(decode(data)));
    this.restores++;
  }
}

function propose(members, command) {
  return members.retry(({ node }) => node.propose(encode(JSON.stringify(command))));
}

function put(members, life, key = `k${life.random.below(30)}`) {
  const value = life.text(life.random.pick([5, 600]));
  life.model.set(key, value);
  return propose(members, { key, value });
}

const OPERATIONS = {
  put,
  delete(members, { model, random }) {
    const key = `k${random.below(30)}`;
    model.delete(key);
    return propose(members, { key });
  },
  changeMembership(members, { model, random }) {
    const learner = model.get("learner");
    if (learner) model.delete("learner");
    else model.set("learner", 10 + random.below(2 ** 30));

    const type = learner ? "ConfChangeRemoveNode" : "ConfChangeAddLearnerNode";
    const nodeId = BigInt(learner ?? model.get("learner"));
    return members.retry(({ node }) => node.changeMembership([{ type, nodeId }]));
  },
};

function subjectOf(count) {
  return {
    jumpMs: 60_000,
    restarts: 20,
    rounds: 18,
    begin: () => new Map(),
    async open(life) {
      return await openGroup(life, count, async (options) => {
        const table = new Table();
        const node = await RaftNode.start({ ...options, stateMachine: table });
        table.restores = 0;
        return { node, table, finished: node.finished, close: () => node.close() };
      });
    },
    observe: observeRaftDisk,
    operations: OPERATIONS,
    weights: { put: 8, delete: 4 },
    list: (members, life) =>
      members.retry(async ({ node, table }) => {
        await node.readIndex();
        life.count("received snapshot", table.restores);
        const learners = node.status().members.learners;
        const listing = new Map(table.entries);
        if (learners.length > 0) listing.set("learner", Number(learners.join()));
        return listing;
      }),
    expected: (model) => model,
    work: LOG_WORK,
    steady: {
      async overwrites(members, life) {
        for (let index = 0; index < 8; index++) await put(members, life, `k${index}`);
        await untilQuiet(life.folder);
      },
    },
  };
}

lifeContract({
  ...subjectOf(1),
  name: "A single `RaftNode`",
  fixtures: { folder: new URL("../testdata/lives/node/", import.meta.url), format: 2 },
});
lifeContract({
  ...subjectOf(3),
  name: "A group of `RaftNode`s",
  fixtures: { folder: new URL("../testdata/lives/group/", import.meta.url), format: 2 },
  restarts: 14,
  steady: {},
  replicas: { ...REPLICAS, absenceMs: 86_400_000 },
  work: { ...LOG_WORK, "received snapshot": "counted" },
});
