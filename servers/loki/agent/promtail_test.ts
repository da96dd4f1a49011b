import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { createSocket } from "node:dgram";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { recordedCases, separateSteps } from "../../../_internal/testing/recorded_cases.ts";
import { until } from "../../../_internal/testing/until.ts";
import { sortedJson } from "../_test_helpers.ts";
import { LogsError } from "../errors.ts";
import { loadTree } from "./_config.ts";
import { readPromtail } from "./_promtail.ts";
import { setUp } from "./_test_rig.ts";
import { LogAgent } from "./mod.ts";

type Rig = ReturnType<typeof setUp>;

function configOf(rig: Rig, jobs: string, rest = ""): string {
  return `positions: { filename: ${rig.path("positions.yaml")} }
clients: [{ url: "http://${rig.url}/loki/api/v1/push"${rest} }]
scrape_configs:\n${jobs}`;
}

function start(rig: Rig, config: string, expandEnv = false): Promise<LogAgent> {
  return LogAgent.start({ config, expandEnv, log: (entry) => rig.logged.push(entry) });
}

/** Sends some lines through some stages, and returns the entries that arrive. */
async function runStages(input: string): Promise<string> {
  await using rig = setUp();
  const [stages, lines] = input.replaceAll("<ESC>", "\x1b").split("\n\n");
  Deno.writeTextFileSync(rig.path("a.log"), lines === undefined ? "" : `${lines}\n`);
  const job = `- static_configs: [labels: { job: j, __path__: ${rig.path("a.log")} }]
  pipeline_stages:\n${stages!.replace(/^/gm, "  ")}\n  - labeldrop: [filename]\n`;
  try {
    readPromtail(...loadTree(undefined, configOf(rig, job)));
  } catch {
    return "refused";
  }

  await using agent = await start(rig, configOf(rig, job));
  await agent.flush();
  return rig.entries.map(({ labels, ns, line, fields = {} }) => {
    const date = new Date(Number(ns.slice(0, -6)));
    const isNow = Date.now() - +date < 600_000;
    const time = isNow ? "now" : date.toJSON().replace("Z", ns.slice(-6)).replace(/\.?0*$/, "Z");
    return `${time} ${[labels, line, fields].map(sortedJson).join(" ")}`;
  }).sort().join("\n");
}

recordedCases("The stages of a Promtail file do what Promtail's do", {
  folder: new URL("../testdata/", import.meta.url),
  files: /^stages$/,
  startOurs: () => separateSteps(runStages),
});

ifAllowed.test("A Promtail file gives its labels, credentials and offsets", async () => {
  await using rig = setUp();
  Deno.writeTextFileSync(rig.path("a.log"), "sent\nnew\n");
  Deno.writeTextFileSync(rig.path("shorter.log"), "again\n");
  Deno.writeTextFileSync(rig.path("debug.log"), "excluded\n");
  Deno.writeTextFileSync(rig.path("b.txt"), "dropped\n");
  const offsets = `positions: { ${rig.path("a.log")}: "5", ${rig.path("shorter.log")}: "99" }`;
  Deno.writeTextFileSync(rig.path("positions.yaml"), offsets);
  const jobs = `- job_name: files
  static_configs:
  - targets: [web]
    labels: { env: "\${GROUNDWORK_UNSET:-test}", __path__: ${
    rig.path("*.log")
  }, __path_exclude__: ${rig.path("debug*")} }
  - labels: { env: other, __path__: ${rig.path("b.txt")} }
  - labels: { __host__: another-machine, __path__: ${rig.path("b.txt")} }
  relabel_configs:
  - { source_labels: [env], regex: other, action: drop }
  - { source_labels: [__address__], target_label: host }
server: { http_listen_port: 9080 }`;
  const client = ", tenant_id: t, basic_auth: { username: u, password: p }, batchwait: 1s, " +
    "headers: {}, external_labels: { env: outer, region: eu }";
  for (let run = 0; run < 2; run++) {
    await using agent = await start(rig, configOf(rig, jobs, client), true);
    await agent.flush();
  }
  const labels = { env: "test", host: "web", region: "eu" };
  assertEquals(rig.entries.map(({ line, labels }) => [line, labels]).sort(), [
    ["again", { ...labels, filename: rig.path("shorter.log") }],
    ["new", { ...labels, filename: rig.path("a.log") }],
  ]);
  const [headers] = rig.requests;
  assertEquals([headers!.get("x-scope-orgid"), headers!.get("authorization")], ["t", "Basic dTpw"]);
  assertEquals(rig.logged[0]!.keys, "server clients[0].batchwait");
});

ifAllowed.test("All that a Promtail file cannot have is named at once", async () => {
  await using rig = setUp();
  const jobs = `- kubernetes_sd_configs: [role: pod]
  pipeline_stage: []
- pipeline_stages: [metrics: { a: {} }, regex: { expression: "(" }, tenant: { value: a }]
  loki_push_api: { labels: { a: b } }`;
  const config = configOf(rig, jobs, ", tls_config: { insecure_skip_verify: true }");
  const { message } = await assertRejects(() => start(rig, config), LogsError);
  const names =
    "kubernetes_sd_configs pipeline_stages metrics expression: tenant loki_push_api verify";
  for (const name of names.split(" ")) assertStringIncludes(message, name);
  assertEquals(message.split("\n").length, 8);
});

ifAllowed.test("A Promtail job relabels the parts of a syslog message", async () => {
  await using rig = setUp();
  const job = `- syslog: { listen_address: "127.0.0.1:0", listen_protocol: udp, labels: { job: s },
    label_structured_data: true, use_incoming_timestamp: true }
  relabel_configs: [{ action: labelmap, regex: "__syslog_message_(.+)" }]`;
  await using agent = await start(rig, configOf(rig, job));
  const socket = createSocket("udp4");
  const message = '<14>1 2025-01-10T14:00:00Z fw sshd 7 - [x@1 a="b"] in';
  socket.send(message, agent.stats().sources[0]!.port!, "127.0.0.1", () => socket.close());
  await until(() => rig.entries.length > 0);
  const parts = { app_name: "sshd", facility: "user", hostname: "fw", proc_id: "7", sd_x_1_a: "b" };
  const labels = { ...parts, job: "s", severity: "informational" };
  assertEquals(rig.entries, [{ labels, ns: "1736517600000000000", line: "in" }]);
});
