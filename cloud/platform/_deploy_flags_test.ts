import { assertEquals, assertThrows } from "@std/assert";
import { writeFileSync } from "node:fs";
import { UsageError } from "../../_internal/cli/command_line.ts";
import type { Given } from "../../_internal/cli/commands.ts";
import { readCommand } from "../../_internal/cli/run_commands.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { DEPLOY_ARGUMENTS, readAutoscaling, readDeployment, readSince } from "./_deploy_flags.ts";

const parse = (...args: string[]) => readCommand(DEPLOY_ARGUMENTS, ["web", ...args]) as Given;
/** Without the fields that are left out. */
const read = (...args: string[]) => JSON.parse(JSON.stringify(readDeployment(parse(...args))));

Deno.test("`readDeployment()` sets what is given, and nothing else", () => {
  const cases: [string[], object][] = [
    [[], {}],
    [["--dir", "my app", "--", "ls", "--dir"], {
      source: { kind: "folder", path: "my app" },
      command: ["ls", "--dir"],
    }],
    [["--image", "./root"], { source: { kind: "rootfs", path: "./root" } }],
    [["--image", "shop:1"], { source: { kind: "image", reference: "shop:1" } }],
    [["--env", "A=b=c", "--env", "B=", "--unset-env", "C"], { env: { A: "b=c", B: "", C: null } }],
    [["--replicas", "0", "--no-worker"], { replicas: 0, worker: false }],
    [["--memory", "64mb", "--cpus", ".5"], { memoryBytes: 64 << 20, cpus: 0.5 }],
    [["--monitor", "1m30s", "--timeout", "30"], { monitorMs: 90_000, timeoutMs: 30_000 }],
    [["--health", "/up", "--health-host", "a"], { health: { path: "/up", host: "a" } }],
    [["--health", "none"], { health: { ignoresImage: true } }],
    [["--settle", "0"], { settleMs: 0 }],
    [["--timeout", "1.5m", "--stop-timeout", "0"], { timeoutMs: 90_000, stopTimeoutMs: 0 }],
    [["--domain", "", "--health", ""], { domains: [], health: {} }],
    [["--publish", "[::1]:80:8080"], { ports: [{ hostname: "::1", published: 80, target: 8080 }] }],
    [["--volume", "data:/data:ro"], {
      volumes: [{ name: "data", target: "/data", readOnly: true }],
    }],
    [["--before", `sh -c 'a && "b"'`], { before: ["sh", "-c", `a && "b"`] }],
  ];
  for (const [args, fields] of cases) {
    assertEquals(read(...args), { name: "web", env: {}, ...fields });
  }
});

ifAllowed.test("`readDeployment()` names the option that is wrong", () => {
  for (
    const args of [
      ["--dir", "a", "--image", "b"],
      ["--worker", "--no-worker"],
      ["--memory", "256"],
      ["--cpus", "500m"],
      ["--timeout", "soon"],
      ["--publish", "80"],
      ["--volume", "data"],
      ["--before", "a && b"],
      ["--env", "GROUNDWORK_NOT_SET"],
      ["--secret", "key=value"],
      ["--secret", "key=@no such file"],
      ["--secret", "key=@."],
    ]
  ) assertThrows(() => read(...args), UsageError, args[0]);
});

ifAllowed.test("`readDeployment()` keeps the bytes of a secret's file", () => {
  using folder = temporaryFolder();
  writeFileSync(`${folder.path}/key`, new Uint8Array([255, 13, 10]));
  const { secrets } = readDeployment(parse("--secret", `key=@${folder.path}/key`));
  assertEquals([...secrets![0]!.value], [255, 13, 10]);
});

Deno.test("`readAutoscaling()` keeps what is not repeated", () => {
  const change = (...args: string[]) => readAutoscaling(parse(...args).text)!;
  const current = { min: 2, max: 4, requests: 20 };
  assertEquals(readAutoscaling(parse().text), undefined);
  assertEquals(change("--max", "6")(undefined), { min: 1, max: 6 });
  assertEquals(change("--max", "6")(current), { min: 2, max: 6, requests: 20 });
  assertEquals(change("--requests", "", "--cpu-percent", "50")(current), {
    min: 2,
    max: 4,
    cpuPercent: 50,
  });
  assertThrows(() => change("--min", "2")(undefined), UsageError, "--max");
  assertThrows(() => change("--max", "2", "--replicas", "3"), UsageError, "--min");
});

Deno.test("`readSince()` takes an age, or a time as `events` prints it", () => {
  assertEquals(readSince("2m", 200_000), 80_000);
  assertEquals(readSince("1970-01-01T00:00:05Z", 200_000), 5_000);
  assertThrows(() => readSince("1970-13-01T00:00:05Z", 0), UsageError, "--since");
});
