/** A cluster's first hour, through the command line. As a program, it runs with containers in the sandbox. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { until } from "../../../_internal/testing/until.ts";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { execute, makeRootfs } from "../../container/_test_sandbox.ts";
import type { StatusReport } from "../api.ts";

export interface TranscriptOptions {
  driver?: "process" | "container";
  /** The words that name a program in place of the script `start`. */
  command?: string[];
  /** Default: the program that runs the test. */
  deno?: string;
  /** The words before Deno, such as those that change the user. */
  prefix?: string[];
  /** A module that Deno loads first. Nodes in the background would not, so they then run in the foreground. */
  preload?: string;
  env?: Record<string, string>;
}

const CLI = fromFileUrl(new URL("../cli.ts", import.meta.url));
const FREE_PORTS = ["--port", "0", "--http-port", "0"];
const SERVER =
  `const [instance, port, hostname] = ["INSTANCE", "PORT", "HOST"].map((name) => Deno.env.get(name));
Deno.serve({ port: +port, hostname, onListen() {} }, ({ url }) => {
  console.log("GET", new URL(url).pathname);
  return Response.json({ status: "healthy", instance });
});`;

async function makeApp(path: string, driver: string, deno: string): Promise<void> {
  if (driver === "container") await makeRootfs(path);
  else Deno.mkdirSync(path);
  Deno.writeTextFileSync(`${path}/main.js`, SERVER);
  const start = driver === "container"
    ? `echo '{"status":"healthy","instance":"'$INSTANCE'"}' > health; exec httpd -f -vv -p $PORT`
    : `exec '${deno}' run -A --no-config main.js`;
  Deno.writeTextFileSync(`${path}/start`, `#!/bin/sh\n${start}\n`, { mode: 0o755 });
}

export async function runTranscript(
  folder: string,
  { deno = Deno.execPath(), ...settings }: TranscriptOptions = {},
): Promise<void> {
  const { driver = "process", command = [], prefix = [], preload, env = {} } = settings;
  const flags = ["-A", "--no-check", ...STD_FLAGS, ...preload ? [`--preload=${preload}`] : []];
  const line = (args: string[]) => [...prefix, deno, "run", ...flags, CLI, ...args];
  const options = {
    cwd: folder,
    env: { ...env, NO_COLOR: "1", GROUNDWORK_PLATFORM_DATA: `${folder}/cluster` },
  };
  const cli = async (...args: string[]): Promise<string> => {
    const { code, out, err } = await execute(line(args), options);
    assertEquals(code, 0, `${args.join(" ")}: ${out}${err}`);
    return out;
  };
  await using cleanup = new AsyncDisposableStack();
  /** Starts a command that goes on, and returns a function that waits for a pattern in its output. */
  const start = (...words: string[]): (pattern: RegExp) => Promise<string> => {
    const [program, ...args] = line(words);
    const child = new Deno.Command(program!, { args, ...options, stdout: "piped", stderr: "piped" })
      .spawn();
    let text = "", hasEnded = false;
    const ended = Promise.all([child.stdout, child.stderr].map(async (stream) => {
      for await (const part of stream.pipeThrough(new TextDecoderStream())) text += part;
    })).then(() => hasEnded = true);
    cleanup.defer(async () => {
      if (!hasEnded) child.kill("SIGINT");
      await Promise.all([ended, child.status]);
    });
    return (pattern) =>
      until(() => {
        assert(!hasEnded, text);
        return pattern.test(text) ? text : undefined;
      });
  };
  await makeApp(`${folder}/myapp-rootfs`, driver, deno);

  const init = ["init", ...FREE_PORTS, "--etcd-port", "0", "--driver", driver];
  if (!preload) cleanup.defer(async () => void await execute(line(["stop"]), options));
  const initialized = preload
    ? await start(...init, "--foreground")(/Data: /)
    : await cli(...init, "--nodes", "3");
  assertMatch(
    initialized,
    /initialized\.\n {2}API server: .*\n {2}Scheduler: running\n {2}Controller: running\n {2}etcd \(raft\): /,
  );
  if (preload) {
    Deno.writeTextFileSync(`${folder}/token`, await cli("token", "--join"));
    const server = `https://127.0.0.1:${/API server: \w+:(\d+)/.exec(initialized)![1]}`;
    for (const name of ["node-2", "node-3"]) {
      const own = [
        "--data",
        `${folder}/${name}`,
        "--name",
        name,
        "--etcd-port",
        "0",
        ...FREE_PORTS,
      ];
      await start("join", server, "--password-file", "token", "--foreground", ...own)(/Data: /);
    }
  }

  assertMatch(
    await cli("deploy", "myapp", "--image", "./myapp-rootfs", "--replicas", "3", ...command),
    /^Deploying myapp\.\.\.\n(?: {2}Creating \w+: myapp-[123].*\n){3}(?: {2}Warning: .*\n)? {2}Configuring load balancer\n {2}Registering in service discovery\n[^]*Deployment complete:\n {2}myapp\.local → \[(?:[\d.]+:\d+(?:, |\])){3}/,
  );
  await using http = new HttpClient();
  const proxy = /Proxy: (\S+)/.exec(initialized)![1];
  const reach = async (count: number): Promise<void> => {
    const instances = new Set<string>();
    await until(async () => {
      const response = await http.request(`${proxy}/health`, { headers: { host: "myapp.local" } });
      const { status, instance } = JSON.parse(await response.text());
      assertEquals(status, "healthy");
      return instances.add(instance).size === count;
    });
    assertEquals(
      [...instances].sort(),
      Array.from({ length: count }, (_, at) => `myapp-${at + 1}`),
    );
  };
  await reach(3);

  assertMatch(
    await cli("scale", "myapp", "--replicas", "5"),
    /^Scaling myapp from 3 to 5 replicas\.\.\.\n(?: {2}Creating \w+: myapp-[45].*\n){2} {2}Updating load balancer\nScaled to 5 replicas\.\n$/,
  );
  const logged = start("logs", "myapp", "--follow");
  await logged(/^\[myapp-3\] .*\/health/m);
  await reach(5);
  for (const number of [1, 2, 4, 5]) {
    await logged(new RegExp(`^\\[myapp-${number}\\] .*/health`, "m"));
  }

  assertMatch(
    await cli("metrics"),
    /^Service: myapp\n {2}Replicas: 5\/5 healthy\n {2}Requests\/sec: .*\n {2}Latency p50: .*ms\n {2}Latency p99: .*ms\n {2}CPU: \d+% avg\n {2}Memory: \d+MB avg\n/,
  );
  assertMatch(
    await cli("status"),
    /^Cluster Status:\n {2}Nodes: 3 \(all healthy\)\n {2}Services: 1\n {2}\w+: 5\n {2}Load balancer: active\n {2}Storage: .* used\n/,
  );
  assertMatch(
    await cli("node", "failure", "node-2"),
    /^Simulating node-2 failure\.\.\.\n {2}\w+ on node-2: myapp-.*\n {2}Rescheduling to healthy nodes\.\.\.\n(?: {2}myapp-\d → node-[13]\n)+ {2}Load balancer updated\n {2}Service restored in [\d.]+s\n$/,
  );
  await reach(5);
  const { apps: [app] }: StatusReport = JSON.parse(await cli("status", "--json"));
  assertEquals(
    app!.replicas.filter(({ state, node }) => state === "ready" && node !== "node-2").length,
    5,
  );
}

if (import.meta.main) await runTranscript(Deno.env.get("SANDBOX")!, { driver: "container" });
