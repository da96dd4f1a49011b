// deno-lint-ignore-file no-explicit-any
// Needs Deno: it imports the source of earlier releases.
/** Stores, guards and models on this commit and on earlier releases. */
import { dirname, join, toFileUrl } from "@std/path";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { heapFlags } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { until } from "../../../_internal/testing/until.ts";
import { acrossReleases, corrected, type Release, releaseOf } from "./releases.ts";

const bytes = (text: string) => Buffer.from(text);

corrected(
  "After a full disk and a restart, `changes()` skipped writes",
  { now: "c", "0.5.0": "f" },
  async (release) => {
    const { Database, MemoryFileSystem } = await release.load("kv");
    const fileSystem = new MemoryFileSystem();
    let db = await Database.open("/db", { fileSystem });
    await db.put(bytes("a"), bytes("1"));
    fileSystem.fail = ({ name }: any) => name === "append" ? "short" : undefined;
    for (const key of "xyz") await db.put(bytes(key), bytes("1")).catch(() => {});
    const since = db.sequence;
    fileSystem.fail = () => undefined;
    await db.close();

    await using _reopened = db = await Database.open("/db", { fileSystem });
    for (const key of "cdefg") await db.put(bytes(key), bytes("1"));
    for await (const { operations } of db.changes({ since })) {
      return Buffer.from(operations[0].key).toString();
    }
  },
);

corrected(
  "`kv` needed a repair if it could neither begin a new log nor remove it",
  { now: 3, "0.5.0": "CorruptionError" },
  async (release) => {
    const { Database, MemoryFileSystem } = await release.load("kv");
    const fileSystem = new MemoryFileSystem();
    await using db = await Database.open("/db", { fileSystem, memtableBytes: 700_000 });
    const put = (key: string) => db.put(bytes(key), new Uint8Array(300_000), { sync: true });
    for (const key of "ab") await put(key);

    fileSystem.fail = ({ name, path }: any) =>
      path.endsWith("4.log") ? { append: "short", remove: "EIO" }[name as string] : undefined;
    await put("x").catch(() => {});
    await put("c");

    const left = fileSystem.crash((count: number) => count - 1);
    try {
      await using reopened = await Database.open("/db", { fileSystem: left });
      return [...reopened.keys()].length;
    } catch (error) {
      return (error as Error).name;
    }
  },
);

corrected(
  "Redis could not load its own snapshot if one key took over 42% of the heap",
  { now: ["60000", "60000"], "0.5.0": ["60000", "ERR_LOAD"] },
  async ({ flags }) => {
    using folder = temporaryFolder();
    const program = `
      import { RedisServer } from "@groundwork/std/cache/redis";
      import { RedisClient } from "@groundwork/std/cache/redis_client";
      const server = await RedisServer.start({ port: 0, dir: Deno.args[0], log() {} })
        .catch((error) => void console.log(error.code));
      if (server !== undefined) {
        const redis = await RedisClient.connect(server.url, { commandTimeoutMs: 300_000 });
        for (let length = await redis.llen("k"); length < 60_000;) {
          const items = Array.from({ length: 100 }, (_, at) => String(length + at).padStart(1_000));
          length = await redis.rpush("k", ...items);
        }
        console.log(await redis.llen("k"));
        await redis.destroy();
        await server.close({ save: true });
      }`;
    const args = ["eval", ...flags, ...heapFlags(128), program, folder.path];
    const run = async () => {
      const { stdout } = await new Deno.Command(Deno.execPath(), { args }).output();
      return Buffer.from(stdout).toString().trim();
    };
    return [await run(), await run()];
  },
);

corrected(
  "`XREADGROUP CLAIM` took the deliveries of one millisecond by their IDs",
  { "0.5.0": ["1-0", "2-0"], now: ["2-0", "1-0"] },
  async (release) => {
    const { RedisServer } = await release.load("cache/redis");
    const { RedisClient } = await release.load("cache/redis_client");
    await using server = await RedisServer.start({ port: 0, version: "8", log() {} });
    await using redis = await RedisClient.connect(server.url);
    const send = (line) => redis.command(...line.split(" "));

    await send("XADD s 1-0 a 1");
    await send("XADD s 2-0 a 2");
    await send("XGROUP CREATE s g 0");
    await send("XREADGROUP GROUP g x STREAMS s >");
    await send("XCLAIM s g z 0 2-0 1-0 TIME 1000 JUSTID");
    const claimed = await send("XREADGROUP GROUP g y CLAIM 0 STREAMS s >");
    return Deno.inspect(claimed, { depth: 9 }).match(/\d-0/g);
  },
);

function dumpWithPromtool(folder: string): Promise<Deno.CommandOutput> {
  return new Deno.Command("promtool", { args: ["tsdb", "dump", folder] }).output();
}

const hasPromtool = await Promise.resolve().then(() => dumpWithPromtool("--help"))
  .then(() => true, () => false);

corrected(
  "Prometheus showed samples that were deleted from a series that had come back",
  { now: ["kept"], "0.5.0": ["deleted", "kept"] },
  async (release) => {
    const { TimeSeries } = await release.load("kv/tsdb");
    using folder = temporaryFolder();
    {
      await using db = await TimeSeries.open(folder.path);
      db.append({ __name__: "kept" }, 1_000, 1);
      for (const timeMs of [2_000, 3_000]) {
        db.append({ __name__: "deleted" }, timeMs, 1);
        await db.delete("deleted");
      }
    }
    const { stdout } = await dumpWithPromtool(folder.path);
    return Buffer.from(stdout).toString().match(/(?<=__name__=")\w+/g)?.sort();
  },
  (name, fn) =>
    Deno.test(hasPromtool ? name : `${name} (needs promtool)`, { ignore: !hasPromtool }, fn),
);

corrected(
  "`repairEtcd()` failed if the database that `CURRENT` names was gone",
  { "0.5.0": ["DatabaseNotFoundError", "DatabaseNotFoundError"], now: [1n, 0n] },
  async (release) => {
    const { EtcdMember, repairEtcd } = await release.load("raft/etcd");
    const remove = (folder, pattern) => {
      for (const { name } of Deno.readDirSync(folder)) {
        if (pattern.test(name)) Deno.removeSync(`${folder}/${name}`);
      }
    };
    const damages = [
      (state) => Deno.writeTextFileSync(`${state}/CURRENT`, "3\n"),
      (state) => remove(`${state}/1`, /./),
    ];

    const counts = [];
    for (const damage of damages) {
      using folder = temporaryFolder();
      const options = { dataDir: folder.path };
      const key = Uint8Array.of(1);
      {
        await using member = await EtcdMember.start(options);
        await member.call("KV", "put", { key });
      }
      remove(`${folder.path}/member/wal`, /\.wal$/);
      damage(`${folder.path}/member/state`);

      const count = async () => {
        await using member = await EtcdMember.start(options);
        return (await member.call("KV", "range", { key })).count ?? 0n;
      };
      counts.push(await repairEtcd(folder.path).then(count, (error) => error.name));
    }
    return counts;
  },
);

corrected(
  "etcd's probes passed although the store could not be read",
  { now: 503, "0.5.0": 200 },
  async (release) => {
    const { EtcdServer } = await release.load("raft/server");
    const source = join(dirname(release.fileOf("raft/server")), "_mvcc_store.ts");
    const { prototype } = (await import(toFileUrl(source).href)).MvccStore;
    await using server = await EtcdServer.start({ port: 0 });
    await server.member.call("KV", "put", { key: bytes("a"), value: bytes("1") });

    const { read } = prototype;
    prototype.read = () => {
      throw new Error("EIO");
    };
    try {
      const response = await fetch(`${server.url}/livez`);
      await response.text();
      return response.status;
    } finally {
      prototype.read = read;
    }
  },
);

corrected(
  "The health checks of RustFS's and LocalStack's images passed after the store had failed",
  { now: 503, "0.5.0": 200 },
  async ({ root }) => {
    const source = join(root, "cloud/services/s3/_status_routes.ts");
    const { withStatusRoutes } = await import(toFileUrl(source).href);
    const store = { failure: new Error("The folder was deleted") };
    const handler = withStatusRoutes(() => Response.error(), { isRustFs: true }, store);
    return (await handler(new Request("http://localhost/health"))).status;
  },
);

corrected(
  "Deleted results of a recording rule came back at the next start",
  { now: false, "0.5.0": true },
  async (release) => {
    const { Monitor, TimeSeries } = await release.load("kv/tsdb");
    using folder = temporaryFolder();
    const startMs = 1_700_000_000_000;
    const clock = new ManualClock(startMs + 100_000);
    {
      await using db = await TimeSeries.open(folder.path, { clock });
      for (let step = 0; step < 7; step++) {
        db.append({ __name__: "one" }, startMs + step * 10_000, 1);
      }
      await db.delete("one", { startMs: startMs + 25_000 });
    }

    await using db = await TimeSeries.open(folder.path, { clock });
    const rules = [{ record: "one", expr: "vector(1)" }];
    const config = { groups: [{ name: "main", interval: "10s", rules }] };
    await using _monitor = await Monitor.start(db, { config });
    const times = async () => [...(await db.query("one[1h]")).result[0].timesMs];
    await until("a missed result", async () => (await times()).at(-1) > startMs + 70_000);
    return (await times()).some((timeMs) => timeMs > startMs + 30_000 && timeMs < startMs + 60_000);
  },
);

corrected(
  "The broker did not notice damage that raised the offset of a log's last batch",
  { now: "damaged", "0.5.0": [0, 65_537] },
  async (release) => {
    const { LogStore } = await release.load("rpc/broker/log");
    using folder = temporaryFolder();
    let lastAt = 0;
    {
      await using store = LogStore.open(folder.path);
      for (const value of "ab") {
        lastAt = store.log("a").sizeBytes;
        store.log("a").append([{ key: null, value: bytes(value) }]);
      }
    }
    const { name } = [...Deno.readDirSync(folder.path)].find(({ isDirectory }) => isDirectory)!;
    const path = `${folder.path}/${name}/${"0".repeat(20)}.log`;
    const stored = Deno.readFileSync(path);
    stored[lastAt + 5]! ^= 1;
    Deno.writeFileSync(path, stored);

    try {
      await using store = LogStore.open(folder.path);
      return [...store.log("a").records(0)].map(({ offset }) => offset);
    } catch (error) {
      return (error as any).code;
    }
  },
);

corrected(
  "In the Git host's access file, a hash written `SHA256:` became the password",
  { now: [true, "challenge"], "0.5.0": ["challenge", true] },
  async (release) => {
    const { accessRules } = await release.load("git/host");
    const hash = `SHA256:${createHash("sha256").update("s3cret").digest("hex")}`;
    return ["s3cret", hash].map((secret) => {
      const headers = { authorization: `Bearer ${secret}` };
      const request = new Request("http://localhost/", { headers });
      return accessRules(`ada ${hash} write *`)({ repository: "a", write: true, request });
    });
  },
);

corrected(
  "The proxy refused a single route for `/` as a duplicate",
  { now: "started", "0.5.0": "refused" },
  async (release) => {
    const { ReverseProxy } = await release.load("web/proxy");
    try {
      const options = { upstreams: ["unix:unused"], routes: [{ path: "/", retries: 0 }] };
      await using _proxy = await ReverseProxy.start(options);
      return "started";
    } catch {
      return "refused";
    }
  },
);

/** Trains on each day of a year, written day first, with its month as the target. */
async function trainOnDays(release: Release): Promise<Uint8Array> {
  const { TableModel } = await release.load("kv/ml");
  const rows = Array.from({ length: 12 * 28 }, (_, index) => {
    const month = 1 + index % 12;
    return { day: `${1 + Math.floor(index / 12)}/${month}/2024`, month };
  });
  return (await TableModel.train(rows, { target: "month" })).model.save();
}

async function predictFirst(release: Release, saved: Uint8Array): Promise<unknown[]> {
  const model = (await release.load("kv/ml")).TableModel.load(saved);
  return [[], ["25/11/2024"], ["11/25/2024"]].map((others) => {
    try {
      return Math.round(model.predict(["03/11/2024", ...others].map((day) => ({ day })))[0].value);
    } catch {
      return "refused";
    }
  });
}

corrected(
  "A model forgot the order of its dates and its decimal separator",
  { now: [11, 11, "refused"], "0.5.0": ["refused", 11, 3] },
  async (release) => await predictFirst(release, await trainOnDays(release)),
);

acrossReleases(
  "A model reads a date that fits only the other order",
  { now: [11, 12], "0.5.0": [11, 12] },
  async (release) => {
    const model = (await release.load("kv/ml")).TableModel.load(await trainOnDays(release));
    return model.predict([{ day: "11/25/2024" }, { day: "12-13-2024" }])
      .map(({ value }) => Math.round(value));
  },
);

corrected(
  "A model that was trained on decimal commas read the string `1,234` in an object as 1234",
  { now: "small", "0.5.0": "large" },
  async (release) => {
    const { Table, TableModel } = await release.load("kv/ml");
    const lines = Array.from({ length: 240 }, (_, i) => `${i},5;${i > 100 ? "large" : "small"}`);
    const table = Table.parse(["x;y", ...lines].join("\n"));
    const { model } = await TableModel.train(table, { target: "y" });
    return model.predict([{ x: "1,234" }])[0].value;
  },
);

const ALL_LARGE = Array(5).fill("large");
acrossReleases(
  "A model that was trained on decimal commas reads `1,234` as 1234 in a batch with decimal points",
  { now: ALL_LARGE, "0.5.0": ALL_LARGE },
  async (release) => {
    const { Table, TableModel } = await release.load("kv/ml");
    const lines = Array.from({ length: 240 }, (_, i) => `${i},5;${i > 100 ? "large" : "small"}`);
    const table = Table.parse(["x;y", ...lines].join("\n"));
    const { model } = await TableModel.train(table, { target: "y" });

    return [
      ...["2,345.5", "1,234,567", "999.5"].map((x) => [{ x: "1,234" }, { x }]),
      [{ x: "1,234", total: "2,345.5" }],
      Table.parse("x;note\n1,234;a\n2,345.5;b"),
    ].map((batch) => model.predict(batch)[0].value);
  },
);

const ALL_SMALL = Array(6).fill("small");
acrossReleases(
  "A model that was trained on decimal commas reads a program's `1.125` as it is, in any batch",
  { now: ALL_SMALL, "0.5.0": ALL_SMALL },
  async (release) => {
    const { Table, TableModel } = await release.load("kv/ml");
    const lines = Array.from({ length: 240 }, (_, i) => `${i},5;${i > 100 ? "large" : "small"}`);
    const table = Table.parse(["x;y", ...lines].join("\n"));
    const { model } = await TableModel.train(table, { target: "y" });

    const batches = [["1.125"], ["1.125", "1.5"], ["1.125", 2]]
      .map((values) => values.map((x) => ({ x })));
    return [...batches, Table.parse("x,note\n1.125,a")]
      .flatMap((rows) => model.predict(rows).map(({ value }) => value));
  },
);

corrected(
  "`accessRules()` refused the first user after a byte order mark",
  { now: true, "0.5.0": "challenge" },
  async (release) => {
    const { accessRules } = await release.load("git/host");
    const headers = { authorization: `Basic ${btoa("ci:secret")}` };
    const request = new Request("http://localhost/", { headers });
    return accessRules("\ufeffci secret read *")({ repository: "a", write: false, request });
  },
);

const previous = releaseOf("0.5.0");
if (previous !== undefined) {
  acrossReleases(
    "A model of version 3 predicts as it did",
    { now: ["refused", 11, 3], "0.5.0": ["refused", 11, 3] },
    async (release) => await predictFirst(release, await trainOnDays(previous)),
  );
}
