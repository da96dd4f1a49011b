// @ts-nocheck: tests need no type annotations
/** Prometheus and its tools read our folders, and we read theirs. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { eventually } from "../../../_internal/testing/until.ts";
import { TimeSeries } from "../time_series.ts";

const MINUTE = 60_000, HOUR = 60 * MINUTE;
const START = Math.floor(Date.now() / (2 * HOUR)) * 2 * HOUR - 8 * HOUR, END = START + 6 * HOUR;

async function run(program, ...args) {
  const { success, stdout, stderr } = await new Deno.Command(program, { args, stdin: "null" })
    .output();
  const text = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  assertEquals(success, true, text);
  return text;
}

async function testWith(programs, name, fn) {
  const found = await Promise.all(
    programs.map((program) => run(program, "--help").catch(() => false)),
  );
  const ignore = found.includes(false);
  ifAllowed.test({
    name: name + (ignore ? ` (ignored: it needs ${programs.join(" and ")})` : ""),
    ignore,
    fn,
  });
}

async function start(program, argsFor) {
  const address = `127.0.0.1:${freePort()}`;
  const child = new Deno.Command(program, {
    args: argsFor(address),
    stdout: "null",
    stderr: "null",
  }).spawn();
  const get = async (path) => (await fetch(`http://${address}${path}`)).text();
  const query = async (text, timeMs) =>
    JSON.parse(await get(`/api/v1/query?query=${encodeURIComponent(text)}&time=${timeMs / 1000}`))
      .data.result
      .map(({ value }) => Number(value[1]));
  await eventually(() => query("vector(1)", 1000));
  return {
    address,
    get,
    query,
    [Symbol.asyncDispose]: async () => (child.kill("SIGKILL"), void await child.status),
  };
}

async function startPrometheus(folder, config = () => "", ...flags) {
  // Debian's build takes no lock unless it is asked to.
  const lock = /--storage.tsdb.use-lockfile/.exec(await run("prometheus", "--help")) ?? [];
  return await start("prometheus", (address) => {
    Deno.writeTextFileSync(`${folder}/prometheus.yml`, config(address));
    const storage = [`--storage.tsdb.path=${folder}/db`, "--enable-feature=native-histograms"];
    return [
      `--config.file=${folder}/prometheus.yml`,
      `--web.listen-address=${address}`,
      ...storage,
      ...lock,
      ...flags,
    ];
  });
}

/** Six hours, which end in blocks, a checkpoint and the log. */
async function write(path, hasHistograms) {
  await using db = await TimeSeries.open(path);
  for (let i = 1; i <= 360; i++) {
    for (const room of ["hall", "küche", "gone"]) {
      db.append({ __name__: "heat", room }, START + i * MINUTE, i / 10);
    }
    const positive = { indexes: [-2, 1, 2], counts: [i, 2 * i, i] };
    if (hasHistograms) {
      db.append({ __name__: "delay" }, START + i * MINUTE, {
        count: 4 * i,
        sum: i,
        zeroThreshold: 2 ** -128,
        positive,
      });
    }
    if (i % 60 === 0) await db.compact();
  }
  db.append({ __name__: "heat", room: "hall" }, END - 90_000, 1000);
  await db.delete('{room="gone"}', { startMs: START + HOUR });
}

await testWith(
  ["prometheus"],
  "Prometheus opens our folder: blocks, tombstones, the log, late samples and histograms",
  async () => {
    using folder = temporaryFolder();
    await write(`${folder.path}/db`, true);
    await using prometheus = await startPrometheus(folder.path);
    assertEquals(await prometheus.query("sort(count_over_time(heat[7h]))", END), [59, 360, 361]);
    assertEquals(await prometheus.query("sort(max_over_time(heat[7h]))", END), [5.9, 36, 1000]);
    for (const timeMs of [START + HOUR, END]) {
      assertEquals(
        await prometheus.query("histogram_fraction(1, 2, delay) * histogram_count(delay)", timeMs),
        [2 * (timeMs - START) / MINUTE],
      );
    }
  },
);

await testWith(
  ["promtool", "vmctl", "victoria-metrics", "script"],
  "promtool and vmctl read an export",
  async () => {
    using folder = temporaryFolder();
    const copy = `${folder.path}/copy`;
    await write(`${folder.path}/db`, false);
    {
      await using db = await TimeSeries.open(`${folder.path}/db`, { packAfterMs: 0 });
      await db.compact();
      await db.export(copy);
    }
    await using victoria = await start(
      "victoria-metrics",
      (address) => [`-httpListenAddr=${address}`, `-storageDataPath=${folder.path}/vm`],
    );
    // Its progress bar needs a terminal.
    const flags = `--prom-snapshot='${copy}' --vm-addr=http://${victoria.address}`;
    await run("script", "-qec", `vmctl prometheus -s ${flags}`, "/dev/null");
    await eventually(
      async () => (await victoria.get("/internal/force_flush"),
        (await victoria.query("sum(count_over_time(heat[7h]))", END))[0] >= 780),
    );
    assertStringIncludes(await run("promtool", "tsdb", "analyze", copy), "Series: 2");
    const lines = (await run("promtool", "tsdb", "dump", copy)).split("\n");
    assertEquals(lines.filter((line) => line.startsWith("{")).length, 780);
    assertEquals(lines.includes(`{__name__="heat", room="küche"} 0.7 ${START + 7 * MINUTE}`), true);
  },
);

await testWith(["prometheus"], "we open the folder of a Prometheus that was killed", async () => {
  using folder = temporaryFolder();
  const query = "sum(count_over_time(go_gc_duration_seconds[1h]))";
  let timeMs, expected;
  {
    const config = (address) =>
      `scrape_configs: [{job_name: self, scrape_interval: 200ms, static_configs: [{targets: ["${address}"]}]}]`;
    await using prometheus = await startPrometheus(folder.path, config);
    const scrapesSince = async (sinceMs) =>
      (await prometheus.query(`count_over_time(up[${Date.now() - sinceMs}ms])`, Date.now()))[0];
    await eventually(async () => await scrapesSince(START) >= 2);
    timeMs = Date.now();
    await eventually(async () => await scrapesSince(timeMs) >= 2);
    expected = await prometheus.query(query, timeMs);
    assertEquals(
      (await TimeSeries.open(`${folder.path}/db`).catch((error) => error)).code,
      "locked",
    );
  }
  await using db = await TimeSeries.open(`${folder.path}/db`);
  const { result } = await db.query(query, { timeMs });
  assertEquals([result.length, result.map(({ value }) => value)], [1, expected]);
});

await testWith(
  ["prometheus"],
  "our folder opens after Prometheus has removed a block of it",
  async () => {
    using folder = temporaryFolder();
    const path = `${folder.path}/db`, query = 'count_over_time(heat{room="küche"}[7h])';
    await write(path, false);
    const blocks = () =>
      [...Deno.readDirSync(path)].filter(({ name }) => name.length === 26).length;
    const before = blocks();
    {
      await using _prometheus = await startPrometheus(
        folder.path,
        undefined,
        "--storage.tsdb.retention.time=1h",
      );
      await eventually(() => Promise.resolve(blocks() < before));
    }
    await using db = await TimeSeries.open(path);
    assertEquals(
      (await db.query(query, { timeMs: END })).result.map(({ value }) => value),
      [121],
    );
  },
);

await testWith(
  ["prometheus"],
  "Prometheus reads a sample that replaces a deleted one",
  async () => {
    using folder = temporaryFolder();
    {
      await using db = await TimeSeries.open(`${folder.path}/db`);
      db.append({ __name__: "heat" }, END - MINUTE, 1);
      db.append({ __name__: "heat" }, END, 20);
      await db.delete("heat", { startMs: END });
      db.append({ __name__: "heat" }, END, 300);
    }

    await using prometheus = await startPrometheus(folder.path);
    assertEquals(await prometheus.query("sum_over_time(heat[1h])", END), [301]);
  },
);

await testWith(
  ["promtool"],
  "promtool dumps all series after a late sample or an import",
  async () => {
    const additions = [
      (db) => db.append({ __name__: "a" }, END - MINUTE, 1),
      (db) => db.import([{ labels: { __name__: "a" }, timeMs: END + MINUTE, value: 1 }]),
    ];
    for (const add of additions) {
      using folder = temporaryFolder();
      {
        await using db = await TimeSeries.open(folder.path);
        for (const __name__ of ["a", "b"]) db.append({ __name__ }, END, 1);
        db.append({ __name__: "b" }, END + 2 * MINUTE, 1);
        await add(db);
      }

      const dump = await run("promtool", "tsdb", "dump", folder.path);
      assertEquals(dump.match(/(?<=__name__=")\w/g), ["a", "a", "b", "b"]);
    }
  },
);

for (const between of ["nothing", "a restart", "a compaction"]) {
  await testWith(
    ["prometheus"],
    `Prometheus shows no deleted sample of a series that came back after ${between}`,
    async () => {
      using folder = temporaryFolder();
      const open = () => TimeSeries.open(`${folder.path}/db`);
      let db = await open();
      db.append({ __name__: "other" }, START, 0);
      for (let round = 1; round <= 3; round++) {
        for (const name of ["whole", "part"]) db.append({ __name__: name }, END + round, round);
        if (round === 3) db.append({ __name__: "part" }, END + 4, 4);
        await db.delete('{__name__=~"whole|part"}', { endMs: END + round });
        if (between === "a compaction") await db.compact();
        if (between !== "a restart") continue;
        await db.close();
        db = await open();
      }
      await db.close();

      await using prometheus = await startPrometheus(folder.path);
      assertEquals(await prometheus.query("sum_over_time(whole[1d])", END + MINUTE), []);
      assertEquals(await prometheus.query("sum_over_time(part[1d])", END + MINUTE), [4]);
    },
  );
}
