import { assertEquals, assertMatch } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { until } from "../../_internal/testing/until.ts";
import { CLI, execute, FREE_PORTS, output } from "./cluster/_test_commands.ts";

const RELEASED = Deno.build.os === "linux" ? Deno.env.get("GROUNDWORK_RELEASED") : undefined;

Deno.test({
  name: `A cluster of version 0.1 keeps its replicas, volumes and projects${
    RELEASED ? "" : " (needs GROUNDWORK_RELEASED)"
  }`,
  ignore: !RELEASED,
}, async () => {
  using root = temporaryFolder();
  const data = `${root.path}/data`, runs = `${data}/volumes/data/runs`;
  const old = [
    Deno.execPath(),
    "run",
    "-A",
    "--no-check",
    `--config=${RELEASED}/deno.json`,
    `--import-map=${RELEASED}/.ci/std_npm.json`,
    `${RELEASED}/cloud/platform/cli.ts`,
  ];
  const apply = (name: string): string[] => {
    const site = {
      command: ["sh", "-c", `echo ${name} >> data/runs; exec sleep 600`],
      volumes: ["data:data"],
      "x-platform": { dir: ".", settle: "0" },
    };
    fs.mkdirSync(`${root.path}/${name}`, { recursive: true });
    fs.writeFileSync(
      `${root.path}/${name}/compose.yaml`,
      JSON.stringify({ name, services: { site }, volumes: { data: {} } }),
    );
    return ["apply", "-f", `${root.path}/${name}`, "--data", data];
  };
  try {
    await output(...old, "init", "--data", data, ...FREE_PORTS);
    await output(...old, ...apply("prod"));
    await until("the first run", () => fs.existsSync(runs));
    await output(...old, "stop", "--keep-replicas", "--data", data);
    await output(...CLI, "init", "--data", data);
    const refusal = await execute([...CLI, ...apply("staging")]);
    assertEquals(refusal.code, 1);
    assertMatch(refusal.text, /the application site belongs to the project prod/);
    assertMatch(await output(...CLI, ...apply("prod")), /site stays at release 1/);
    assertEquals(fs.readFileSync(runs, "utf8"), "prod\n");
  } finally {
    await execute([...CLI, "stop", "--data", data]);
  }
});
