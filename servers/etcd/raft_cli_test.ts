import { assert, assertEquals, assertMatch } from "@std/assert";
import { findProgram } from "../../_internal/testing/programs.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { main } from "./raft_cli.ts";
import { Flags, serverOptionsOf } from "./_test_internal.ts";
import { EtcdServer } from "./mod.ts";
import { enableAuth, temporaryFolder } from "../../raft/testdata/cluster.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

async function run(
  ...args: string[]
): Promise<{ code: number; output: string[]; error: string[] }> {
  const output: string[] = [];
  const error: string[] = [];
  const streams = {
    output: (line: string) => void output.push(line),
    error: (line: string) => void error.push(line),
  };
  return { code: await main(args, streams), output, error };
}

ifAllowed.test("raft serve, set, get, status and lock, as in the manual (e2e)", async () => {
  const cluster = [freePort(), freePort(), freePort()].map((port) => `localhost:${port}`).join(",");
  const folder = await Deno.makeTempDir();
  const stops = [1, 2, 3].map(() => new AbortController());
  const printed: string[][] = [[], [], []];
  const start = (i: number) => {
    const output = (line: string) => void printed[i]!.push(line);
    const args = ["serve", "--id", `${i + 1}`, "--cluster", cluster, "--data", `${folder}/${i}`];
    return main(args, { output, error: output }, stops[i]!.signal);
  };
  const at = ["--endpoint", cluster];
  // On a busy machine a node can be too slow to be counted, or lose its leader for a moment.
  const prints = (line: string, ...args: string[]) =>
    eventually(async () => (await run(...args, ...at)).output.join() === line);
  const nodes = [start(0)];
  await eventually(() => printed[0]!.length >= 4);
  assertEquals(printed[0]!.slice(0, 4), [
    "Node 1 starting...",
    `Cluster: [${cluster.replaceAll(",", ", ")}]`,
    "[FOLLOWER] Waiting for leader...",
    "[CANDIDATE] Starting election for term 1",
  ]);
  nodes.push(start(1), start(2));
  const leads = () =>
    printed.findIndex((lines) => lines.some((line) => line.startsWith("[LEADER]")));
  await eventually(() => leads() >= 0);
  await prints("OK (committed to 3/3 nodes)", "set", "name", "Alice");
  await prints("Alice", "get", "name");
  await eventually(async () => (await run("get", "name", "--cluster", cluster)).code === 0);
  const status = await eventually(async () => {
    const { output } = await run("status", ...at);
    return output.some((line) => / {2}Node \d: LEADER {4}\(log: \d+ entries\) \*/.test(line))
      ? output
      : undefined;
  });
  assertEquals([status[0], status.length], ["Cluster Status:", 6]);
  stops[0]!.abort();
  assertEquals(await nodes[0], 0);
  await prints("Alice (from node 2)", "get", "name");
  await prints("OK (committed to 2/3 nodes)", "set", "name", "Bob");
  assertEquals((await run("get", "nobody", ...at)).code, 1);
  await eventually(async () =>
    (await run("lock", "door", ...at, "--", "sh", "-c", "exit 7")).code === 7
  );
  stops[0] = new AbortController();
  printed[0] = [];
  nodes[0] = start(0);
  await eventually(() =>
    /Catching up\.{3} \(\d+ log entr\w+\),\[FOLLOWER\] Caught up! Leader is node [23]/.test(
      printed[0]!.join(),
    )
  );
  for (const stop of stops) stop.abort();
  await Promise.all(nodes);
  await Deno.remove(folder, { recursive: true });
});

ifAllowed.test("raft simulate and its usage", async () => {
  const { code, output } = await run("simulate", "--seed", "3", "--runs", "2");
  assertEquals(code, 0);
  assert(output[0]!.startsWith("2 of 2 runs, 0 violations, last trace "), output[0]);
  assertMatch((await run("simulate", "--faults", "fire")).error[0]!, /^There is no fault "fire"/);
  assertEquals((await run("sett", "a", "b")).code, 2);
  assertMatch((await run("get")).error[0]!, /is missing.* raft get --help$/);
  assertMatch((await run("etcd", "--version")).output[0]!, /^etcd Version: 3/);
  assertMatch((await run("etcd", "serv")).error[0]!, /Did you mean "serve"/);
  assertEquals((await run("--help")).code, 0);
});

ifAllowed.test("raft etcd refuses flags that it cannot honour", async () => {
  const cases = {
    "--client-cert-auth": "needs a --trusted-ca-file",
    "--enable-v2": "v2 API is not supported",
    "--cipher-suites=A": "Unknown option",
    "--auto-compaction-retention=1day": "needs a duration",
    "--auth-token=jwt,sign-method=none": "needs a sign-method",
    "--initial-cluster=other=http://127.0.0.1:0": "must have default=",
  };
  for (const [flag, message] of Object.entries(cases)) {
    const { code, error } = await run("etcd", flag);
    assert(code !== 0 && error[0]!.includes(message), error[0]);
  }
});

for (const group of [["etcd"], []]) {
  ifAllowed.test(`${group[0] ?? "raft"} serve takes the options of every server`, async () => {
    using folder = temporaryFolder();
    const password = ["--password-file", `${folder.path}/password`];
    Deno.writeTextFileSync(password[1]!, "sesame\n");
    const lines: string[] = [];
    const output = (line: string) => void lines.push(line);
    const stop = new AbortController();
    const flags = ["--port=0", `--data=${folder.path}/data`, "--log-format=json", ...password];
    if (group.length > 0) flags.push("--bcrypt-cost=4");
    const served = main([...group, "serve", ...flags], { output, error: output }, stop.signal);
    const url = await eventually(() => /Listening on ([^,]+)/.exec(lines.join())?.[1]);
    const ask = (...args: string[]) => run(...group, ...args, "--endpoint", url);
    assertMatch((await ask("set", "a", "1")).error[0]!, /user name is empty/);
    assertEquals((await ask("set", "a", "1", ...password)).code, 0);
    assertEquals(JSON.parse((await ask("members", "--json", ...password)).output[0]!).length, 1);
    assertEquals(
      JSON.parse((await ask("status", "--json", ...password)).output[0]!)[0].endpoint,
      url,
    );
    stop.abort();
    assertEquals(await served, 0);
  });
}

const openssl = findProgram("openssl");

Deno.test(
  `raft etcd takes a certificate's name as the user, unless it is revoked (e2e)${
    openssl ? "" : " (ignored: no openssl)"
  }`,
  { ignore: !openssl },
  async () => {
    using folder = temporaryFolder();
    const at = (name: string) => `${folder.path}/${name}`;
    Deno.writeTextFileSync(at("index"), "");
    Deno.writeTextFileSync(
      at("ca.cnf"),
      "[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n",
    );
    const issue = (name: string) =>
      `req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=${name} -keyout ${name}.key -out ${name}.crt`;
    const leaf =
      "-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1";
    const ca = "ca -config ca.cnf -cert ca.crt -keyfile ca.key";
    const commands = [
      issue("ca"),
      ...["root", "ada", "gone"].map((name) => `${issue(name)} ${leaf}`),
      `${ca} -revoke gone.crt`,
      `${ca} -gencrl -crldays 2 -out crl.pem`,
      "crl -in crl.pem -outform der -out crl",
    ];
    for (const command of commands) {
      assert(
        (await new Deno.Command(openssl!, { args: command.split(" "), cwd: folder.path }).output())
          .success,
        command,
      );
    }
    // Some editors write a byte order mark.
    Deno.writeTextFileSync(at("ca.crt"), `\ufeff${Deno.readTextFileSync(at("ca.crt"))}`);
    await using server = await EtcdServer.start(
      await serverOptionsOf(Flags.parse([
        ...["--listen-client-urls=https://127.0.0.1:0", "--listen-peer-urls=http://127.0.0.1:0"],
        ...["--data-dir", at("data"), "--cert-file", at("root.crt"), "--key-file", at("root.key")],
        ...[
          "--client-cert-auth",
          "--trusted-ca-file",
          at("ca.crt"),
          "--client-crl-file",
          at("crl"),
        ],
      ]) as Flags),
    );
    await enableAuth(server);
    const as = (name: string, ...args: string[]) =>
      run(
        ...args,
        `--endpoint=127.0.0.1:${server.port}`,
        "--cacert",
        at("ca.crt"),
        ...(name ? ["--cert", at(`${name}.crt`), "--key", at(`${name}.key`)] : []),
      );
    await eventually(async () => (await as("root", "set", "a", "1")).code === 0);
    await eventually(async () =>
      (await as("ada", "get", "a")).error[0]!.includes("permission denied")
    );
    await eventually(async () => (await as("ada", "members")).code === 0);
    const statuses = await Promise.all(["gone", ""].map((name) => as(name, "members")));
    assertEquals(statuses.map(({ code }) => code), [1, 1]);
  },
);
