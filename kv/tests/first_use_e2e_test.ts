import { assertEquals } from "@std/assert";
import { userAfterFirstUse } from "../../_internal/testing/first_use.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const SERVERS = [
  ["LogServer", "../../servers/loki/mod.ts", { port: 0 }],
  ["SearchServer", "../../servers/elasticsearch/mod.ts", { port: 0 }],
  ["TimeSeriesServer", "../../servers/prometheus/mod.ts", { port: 0, config: {} }],
] as const;

for (const [name, path, options] of SERVERS) {
  ifAllowed.test(`\`${name}.start()\` leaves its caller's async context to no later request (Deno)`, async () => {
    const setUp = `import { ${name} } from "${import.meta.resolve(path)}";`;
    const use = `await using server = await ${name}.start(${JSON.stringify(options)});`;
    assertEquals(await userAfterFirstUse(setUp, use), "nobody");
  });
}

ifAllowed.test("`LogAgent.start()` leaves its caller's async context to no later request (Deno)", async () => {
  using folder = temporaryFolder();
  const setUp = `import { LogAgent } from "${
    import.meta.resolve("../../servers/loki/agent/mod.ts")
  }";
    const folder = ${JSON.stringify(folder.path)};`;
  const configs = [
    `{ state_dir: folder, aggregators: ["127.0.0.1:" + port], sources: [{ syslog: 0 }] }`,
    `{ state_dir: folder, aggregators: ["127.0.0.1:" + port], sources: [{ journal: folder }] }`,
    `{
      positions: { filename: folder + "/positions.yaml" },
      clients: [{ url: "http://127.0.0.1:" + port + "/loki/api/v1/push" }],
      scrape_configs: [{ job_name: "a", static_configs: [{ labels: { __path__: folder + "/a.log" } }] }],
    }`,
  ];
  for (const config of configs) {
    const use = `await using agent = await LogAgent.start({ config: ${config} });`;
    assertEquals(await userAfterFirstUse(setUp, use), "nobody", config);
  }
});
