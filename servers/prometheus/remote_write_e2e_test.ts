// @ts-nocheck: tests need no type annotations
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { ask, missing, startProgram, writeConfig } from "./http/_test_programs.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const MISSING = missing("prometheus"), SERIES = 500;

ifAllowed.test(`Prometheus gets every sample through a kill of either side${MISSING}`, {
  ignore: MISSING !== "",
}, async () => {
  using folder = temporaryFolder();
  const ports = [freePort(), freePort()],
    queue_config = { batch_send_deadline: "20ms", max_samples_per_send: 300 };
  const config = {
    remote_write: [{ url: `http://127.0.0.1:${ports[1]}/api/v1/write`, queue_config }],
  };
  const source = `import { TimeSeriesServer } from "${import.meta.resolve("./http/server.ts")}";
    await TimeSeriesServer.start(${
    JSON.stringify({ port: ports[0], dataDir: `${folder.path}/ours`, config })
  });`;
  const flags = [
    `--config.file=${writeConfig(folder.path, {})}`,
    `--storage.tsdb.path=${folder.path}/theirs`,
    `--web.listen-address=127.0.0.1:${ports[1]}`,
    "--web.enable-remote-write-receiver",
  ];
  const commands = [[Deno.execPath(), ["eval", ...STD_FLAGS, source]], ["prometheus", flags]];
  const start = (side) => startProgram(...commands[side], ports[side], "/-/ready");
  const running = [], startMs = Date.now() - 60_000;
  let rounds = 0;
  const write = async () => {
    for (let i = 0; i < 10; i++, rounds++) {
      const body = Array.from(
        { length: SERIES },
        (_, n) => `load{n="${n}"} 1 ${startMs + rounds}\n`,
      ).join("");
      await (await fetch(`${running[0].url}/api/v1/import/prometheus`, { method: "POST", body }))
        .text();
      await sleep(5);
    }
  };
  try {
    for (const side of [0, 1]) running.push(await start(side));
    for (const side of [0, 1, 0, 1]) {
      await write();
      await running[side][Symbol.asyncDispose]();
      if (side === 1) await write();
      running[side] = await start(side);
    }
    await until(`${rounds * SERIES} samples`, async () => {
      const { data } = await ask(running[1], "query", { query: "sum(count_over_time(load[1h]))" });
      return Number(data.result[0]?.value[1]) === rounds * SERIES;
    });
  } finally {
    for (const program of running) await program[Symbol.asyncDispose]();
  }
});
