import { assertEquals, assertMatch } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { unpackFixture } from "../../_internal/testing/store/fixtures.ts";
import { until } from "../../_internal/testing/until.ts";
import { CLI, execute, output } from "./cluster/_test_commands.ts";

/** A stopped node in `data`, which has run the project in `prod` once. */
const FIXTURE = new URL(
  "./testdata/folders/project/format_1_0.1.0-build.2.json.gz",
  import.meta.url,
);

ifAllowed.test({
  name: "A cluster of format 1 keeps its releases, volumes and projects",
  ignore: Deno.build.os !== "linux",
}, async () => {
  using root = temporaryFolder();
  unpackFixture(FIXTURE, root.path);
  const data = `${root.path}/data`;
  const runs = () => fs.readFileSync(`${data}/volumes/data/runs`, "utf8");
  const apply = (name: string) =>
    output(...CLI, "apply", "-f", `${root.path}/${name}`, "--data", data);

  const prod = fs.readFileSync(`${root.path}/prod/compose.yaml`, "utf8");
  fs.mkdirSync(`${root.path}/staging`);
  fs.writeFileSync(`${root.path}/staging/compose.yaml`, prod.replaceAll("prod", "staging"));

  try {
    const ports = [`--port=${freePort()}`, `--etcd-port=${freePort()}`, "--http-port=0"];
    await output(...CLI, "init", "--data", data, ...ports);
    await until("the second run", () => runs() !== "prod\n");

    assertMatch(await apply("staging"), /site is deployed as staging-site/);
    assertMatch(await apply("prod"), /site stays at release 1/);
    assertEquals(runs(), "prod\nprod\n");
  } finally {
    await execute([...CLI, "stop", "--data", data]);
  }
});
