import { assertEquals, assertMatch } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { until } from "../../_internal/testing/until.ts";
import { sandboxedTest } from "../container/_test_sandbox.ts";
import { CLI, execute, FREE_PORTS, output, releasedCli } from "./cluster/_test_commands.ts";

const RELEASED = Deno.build.os === "linux" ? setting("GROUNDWORK_V0_1_0_BUILD_2") : undefined;

ifAllowed.test({
  name: `A cluster of version 0.1 keeps its replicas, volumes and projects${
    RELEASED ? "" : " (needs GROUNDWORK_V0_1_0_BUILD_2)"
  }`,
  ignore: !RELEASED,
}, async () => {
  using root = temporaryFolder();
  const data = `${root.path}/data`, runs = `${data}/volumes/data/runs`;
  const old = releasedCli(RELEASED!);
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
    assertMatch(await output(...CLI, ...apply("staging")), /site is deployed as staging-site/);
    assertMatch(await output(...CLI, ...apply("prod")), /site stays at release 1/);
    assertEquals(fs.readFileSync(runs, "utf8"), "prod\n");
  } finally {
    await execute([...CLI, "stop", "--data", data]);
  }
});

const UPGRADE =
  "Three machines of version 0.1 keep names, addresses and volumes through a rolling upgrade";
if (RELEASED && IS_SOAK) {
  await sandboxedTest(UPGRADE, new URL("./_test_upgrade.ts", import.meta.url));
} else {ifAllowed.test(
    `${UPGRADE} (needs GROUNDWORK_V0_1_0_BUILD_2 and GROUNDWORK_SOAK)`,
    { ignore: true },
    () => {},
  );}
