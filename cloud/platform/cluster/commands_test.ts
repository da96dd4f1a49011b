import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { UsageError } from "../../../_internal/cli/command_line.ts";
import type { Given } from "../../../_internal/cli/commands.ts";
import { readCommand } from "../../../_internal/cli/run_commands.ts";
import { readNodeOptions } from "./_flags.ts";
import { launchdJob, systemdUnit } from "./_install.ts";
import { clusterCommands } from "./commands.ts";

const COMMANDS = clusterCommands(() => Promise.reject(new Error("No node may start")));

function parse(line: string): Given {
  const [name, ...args] = line.split(" ");
  return readCommand(COMMANDS[name!]!, args) as Given;
}

ifAllowed.test("readNodeOptions() returns only the options that are given", () => {
  const read = (line: string) => ({ ...readNodeOptions(parse(line)), folder: "" });
  assertEquals(read("init --data a"), { folder: "", settings: {} });
  assertEquals(
    read(
      "init --data a --port 0 --label a=b --label c= --cpus 1.5 --memory 2gb --node-timeout 2.5s " +
        "--acme-agree --acme-email ada@example.com",
    ),
    {
      folder: "",
      port: 0,
      settings: {
        labels: { a: "b", c: "" },
        cpus: 1.5,
        memoryBytes: 2 ** 31,
        nodeTimeoutMs: 2_500,
        acme: { agreesToTerms: true, contact: "mailto:ada@example.com" },
      },
    },
  );
  assertEquals(
    read(
      "init --data a --etcd a,b --etcd-prefix /c/ --trusted-proxy none --acme-agree --acme-directory https://a",
    ),
    {
      folder: "",
      etcd: { urls: ["a", "b"], prefix: "/c/" },
      settings: { trustedProxies: [], acme: { agreesToTerms: true, directoryUrl: "https://a" } },
    },
  );
  for (
    const wrong of [
      "--driver docker",
      "--label zone",
      "--memory 512",
      "--cpus 0",
      "--node-timeout soon",
      "--acme-email ada@example.com",
      "--etcd-prefix /a/",
      "--node-timeout 1s",
      "--acme-agree --acme-email ada",
      "--acme-agree --acme-directory nowhere",
    ]
  ) assertThrows(() => read(`init --data a ${wrong}`), UsageError, "--");
});

ifAllowed.test("the cluster's commands refuse options that contradict each other", async () => {
  for (
    const [line, message] of [
      ["init --data a --nodes 11", "from 1 to 10"],
      ["serve --data a --log-format xml", "text or json"],
      ["serve --data a --password-file a", "does not apply"],
      ["stop --data a --server b", "not both"],
      ["token --password-file a", "needs --server"],
      ["install --data a", "add --print"],
      ["install --data a --print --format runit", "systemd or launchd"],
    ]
  ) {
    const { run } = COMMANDS[line!.split(" ")[0]!]!;
    await assertRejects(
      async () => await run(parse(line!), new AbortController().signal),
      UsageError,
      message,
    );
  }
});

ifAllowed.test("service definitions quote their folder, and leave replicas running", () => {
  const folder = "/srv/R&D 100%";
  const command = ["deno", "--data", folder];
  const unit = systemdUnit(folder, command);
  assertStringIncludes(unit, '\nExecStart=deno --data "/srv/R&D 100%%"\n');
  assertStringIncludes(unit, "\nKillMode=process\n");
  const job = launchdJob(folder, command);
  assertStringIncludes(job, "<string>/srv/R&#38;D 100%</string>");
  assertStringIncludes(job, "<key>AbandonProcessGroup</key><true/>");
});
