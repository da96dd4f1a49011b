// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { until } from "../../../_internal/testing/until.ts";
import { sleep } from "../../../_internal/time.ts";
import { RedisServer } from "../mod.ts";
import { Wire } from "../_test_wire.ts";
import { emptyModel, HOUR_MS, sweep, Write } from "./_test_model.ts";
import { observe } from "./_test_observe.ts";
import { ALL_WRITES, listingOf, readServer, requestsFor, send } from "./_test_session.ts";

const WITH_LOG = {
  appendonly: "yes",
  appendfsync: "always",
  save: "",
  "auto-aof-rewrite-min-size": "3000",
};

async function infoOf({ wire }, ...sections) {
  const text = await send(wire, ["info", ...sections]);
  return Object.fromEntries(text.split("\r\n").map((line) => line.split(":")));
}

async function startMember(life, dir, parameters) {
  const server = await RedisServer.start({
    port: 0,
    dir,
    version: "8",
    clock: life.clock,
    parameters: { hz: "200", "repl-diskless-sync-delay": "0", ...parameters },
    log: ({ level, message }) => level === "warning" && life.note(message),
  });
  const wire = await Wire.to(server);

  return {
    wire,
    port: server.port,
    async [Symbol.asyncDispose]() {
      life.count("expiry", server.stats().expiredKeys);
      wire[Symbol.dispose]();
      await server[Symbol.asyncDispose]();
    },
  };
}

async function write({ wire }, life, name) {
  const requests = requestsFor(name, new Write(life.model, life.random, life.clock.now()));
  life.note(requests.map((words) => words.join(" ")).join("; "));
  await send(wire, ...requests);
}

/** The commands that each life has yet to run before any runs again. */
const decks = new WeakMap();

function nextCommand(life) {
  const deck = getOrInsert(decks, life, () => []);
  if (deck.length === 0) deck.push(...life.random.shuffled(Object.keys(ALL_WRITES)));
  if (deck.length === 1) life.count("round of all commands");
  return deck.pop();
}

/** Lets the server's timer fire, and waits for the job that it may start. */
async function settle(member) {
  await sleep(10);
  await untilIdle(member);
}

async function untilIdle(member) {
  await until(async () => {
    const info = await infoOf(member, "persistence");
    return info.aof_rewrite_in_progress === "0" && info.rdb_bgsave_in_progress === "0";
  });
}

async function writeSessions({ wire }, life, round) {
  const set = (index) => ["set", `session:${round}:${index}`, life.text(100), "px", HOUR_MS];
  await life.clock.advance(HOUR_MS);
  await send(wire, ...Array.from({ length: 4 }, (_, index) => set(index)));
}

const COMMON = {
  begin: emptyModel,
  observe,
  settle,
  jumpMs: HOUR_MS,
  operationsPerRun: 30,
  operations: {
    command: (store, life) => write(store, life, nextCommand(life)),
    lifetime: (store, life) =>
      write(store, life, life.random.pick(["pexpire", "pexpire", "persist", "hpexpire"])),
    settle,
  },
  weights: { command: 20, lifetime: 8 },
  list: async ({ wire }) => listingOf(await readServer(wire)),
  expected(model, life) {
    sweep(model, life.clock.now());
    return listingOf(model);
  },
  work: { expiry: "counted", "round of all commands": "counted" },
  steady: { "expiring sessions": writeSessions },
};

const LOGGED = {
  ...COMMON,
  operations: {
    ...COMMON.operations,
    async bgrewriteaof(store, life) {
      await untilIdle(store);
      // The reply is an error if the server has just begun a rewrite by itself.
      await store.wire.call("bgrewriteaof");
      if (life.random.chance(0.5)) await untilIdle(store);
    },
  },
  weights: { ...COMMON.weights, bgrewriteaof: 3 },
  work: { ...COMMON.work, rewrite: /^remove .*\.base\.rdb$/ },
};

lifeContract({
  ...LOGGED,
  name: "Redis with an append-only file",
  fixtures: { folder: new URL("../testdata/lives/aof/", import.meta.url), format: 1 },
  open: (life) => startMember(life, life.folder, WITH_LOG),
  restarts: 60,
});

lifeContract({
  ...COMMON,
  name: "Redis with snapshots",
  fixtures: { folder: new URL("../testdata/lives/rdb/", import.meta.url), format: 1 },
  open: (life) => startMember(life, life.folder, { save: "1 1" }),
  // SAVE is refused while a background save runs.
  sync: ({ wire }) => until(async () => await wire.call("save") === "OK"),
  work: { ...COMMON.work, snapshot: /^rename dump\.rdb$/ },
  notApplicable: { "failed removal": "a snapshot replaces the last one by a rename" },
  restarts: 40,
});

/** A primary and its replica. The model remembers which member leads. */
class Pair {
  members = [];

  constructor(life) {
    this.life = life;
  }

  static async open(life) {
    await using stack = new AsyncDisposableStack();
    const pair = stack.use(new Pair(life));
    await pair.start(life.model.leader);
    await pair.start(1 - life.model.leader);
    stack.move();
    return pair;
  }

  get primary() {
    return this.members[this.life.model.leader];
  }

  get wire() {
    return this.primary.wire;
  }

  async start(index) {
    const { life, primary } = this;
    const parameters = { ...WITH_LOG, ...primary && { replicaof: `127.0.0.1 ${primary.port}` } };
    this.members[index] = await startMember(life, `${life.folder}/${index}`, parameters);
    if (primary) await this.catchUp(this.members[index]);
  }

  async catchUp(replica) {
    const goal = await infoOf(this.primary, "replication");
    await until("the replica catches up", async () => {
      const info = await infoOf(replica, "replication");
      return info.master_link_status === "up" &&
        Number(info.master_repl_offset) >= Number(goal.master_repl_offset);
    });
  }

  async lead(index) {
    const [former, next] = [this.primary, this.members[index]];
    if (former === next) return;

    await this.catchUp(next);
    await send(next.wire, ["replicaof", "no", "one"]);
    await send(former.wire, ["replicaof", "127.0.0.1", next.port]);
    this.life.model.leader = index;
    this.life.count("promotion");
  }

  async stop(index) {
    await this.members[index]?.[Symbol.asyncDispose]();
    this.members[index] = undefined;
  }

  async [Symbol.asyncDispose]() {
    await this.stop(1 - this.life.model.leader);
    await this.stop(this.life.model.leader);
  }
}

lifeContract({
  ...LOGGED,
  name: "Redis with a replica",
  fixtures: { folder: new URL("../testdata/lives/replica/", import.meta.url), format: 1 },
  begin: () => ({ ...emptyModel(), leader: 0 }),
  open: Pair.open,
  async list(pair, life) {
    const replica = pair.members[1 - life.model.leader];
    const listing = await COMMON.list(pair);
    await pair.catchUp(replica);
    assertEquals(await COMMON.list(replica), listing, "The replica differs from its primary");
    return listing;
  },
  replicas: {
    count: 2,
    absenceMs: 20 * HOUR_MS,
    async stop(pair, member) {
      await pair.lead(1 - member);
      await pair.stop(member);
    },
    start: (pair, member) => pair.start(member),
    lead: (pair, member) => pair.lead(member),
  },
  work: { ...LOGGED.work, promotion: "counted" },
  restarts: 40,
});
