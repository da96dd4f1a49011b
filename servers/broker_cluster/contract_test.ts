import { assertEquals, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { storeContract } from "../../_internal/testing/store_contract.ts";
import { until } from "../../_internal/testing/until.ts";
import { LogStore } from "../broker/log/mod.ts";
import { Broker } from "../broker/mod.ts";
import { RaftError } from "../../raft/internal.ts";
import { decode, encode } from "../../raft/testdata/group.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RaftReplication } from "./mod.ts";

const SETTINGS = { secret: "s", tickMs: 20 };

storeContract({
  name: "RaftReplication",
  fixtures: { folder: new URL("./testdata/folders/member/", import.meta.url), format: 1 },
  async open(path, log) {
    const peers = { 0: `127.0.0.1:${freePort()}` };
    const member = await RaftReplication.start({ ...SETTINGS, id: 0, peers, path, log });
    member.join("own");
    await until("a leader", () => member.writable("own") !== undefined);
    const own = member.writable("own")!;
    return {
      async put(key, value) {
        own.append([{ key: encode(key), value: encode(value) }]);
        await own.flush();
      },
      get(key) {
        const record = [...member.store.log("own").records(0)].find((one) =>
          decode(one.key!) === key
        );
        return Promise.resolve(record && decode(record.value!));
      },
      isHealthy: () => Promise.race([member.finished, true]).then(Boolean, () => false),
      [Symbol.asyncDispose]: () => member.close(),
    };
  },
  advice: /--from-copy/,
  // A cluster of one has nobody to copy from. The test below follows the advice.
  repair: (folder) => fs.rmSync(folder, { recursive: true }),
  tear(folder) {
    const path = `${folder}/raft/000001.log`;
    fs.appendFileSync(path, new Uint8Array(23).fill(1));
    return { path, sizeBytes: 23 };
  },
  notApplicable: {
    "nothing gone for good": "it has no repair: a damaged member is replaced",
    "refused write": "it refuses all records on a disk with less than 128 MiB free",
    "full disk": "it refuses all records on a disk with less than 128 MiB free",
    "bounded reads": "the broker serves the reads",
  },
});

ifAllowed.test("a cluster routes a delayed message when it is due, after a damaged member was replaced", async () => {
  using folder = temporaryFolder();
  const clock = new ManualClock();
  const peers = Object.fromEntries([0, 1, 2].map((id) => [id, `127.0.0.1:${freePort()}`]));
  const pathOf = (id: number) => `${folder.path}/${id}`;
  const start = async (id: number, fromCopy = false) => {
    const replication = await RaftReplication.start({
      ...SETTINGS,
      id,
      peers,
      path: pathOf(id),
      fromCopy,
    });
    const broker = await Broker.start({ port: 0, replication, clock });
    const close = () => broker.close().then(() => replication.close());
    return { amqp: broker.amqp, replication, [Symbol.asyncDispose]: close };
  };
  {
    await using first = await start(0);
    await using _second = await start(1);
    await using _third = await start(2);
    const settings = { arguments: { "x-delayed-type": "fanout" } };
    await first.amqp.declareExchange("later", "x-delayed-message", settings);
    await first.amqp.publish({ exchange: "later" }, "due", { headers: { "x-delay": 3_000 } });
    await first.replication.catchUp("amqp:queue:delayed");
  }
  fs.truncateSync(`${pathOf(2)}/raft/000001.log`, 20);
  await assertRejects(() => start(2), RaftError, "000001.log");
  fs.rmSync(pathOf(2), { recursive: true });
  fs.cpSync(pathOf(0), pathOf(2), { recursive: true });
  {
    await using second = await start(1);
    await using third = await start(2, true);
    await second.amqp.declareQueue("q");
    await second.amqp.bind({ source: "later", queue: "q" });
    await clock.advance(3_000);
    await until("the message", async () => (await third.amqp.peek("q")).length > 0);
    assertEquals((await third.amqp.peek("q"))[0]!.text(), "due");
  }
  // The advice for the last member that is left.
  fs.rmSync(`${pathOf(2)}/member.json`);
  LogStore.repair(pathOf(2));
  await using single = await Broker.start({ port: 0, dataDir: pathOf(2), clock });
  assertEquals((await single.amqp.peek("q"))[0]!.text(), "due");
});
