/** The container driver's tests, which `containers_e2e_test.ts` runs in the sandbox. */
import { assert, assertEquals, assertMatch, assertNotEquals, assertRejects } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { analyze, readProfile } from "../../profile/mod.ts";
import { serve } from "../../../web/server/mod.ts";
import { EngineClient } from "../../container/internal.ts";
import { addNeighbour, execute, makeRootfs, shell } from "../../container/_test_sandbox.ts";
import { digestOf, MEDIA } from "../../container/_test_internal.ts";
import { Discovery } from "../_discovery.ts";
import { startNode } from "../_test_nodes.ts";
import { CLI } from "../cluster/_test_commands.ts";
import { TestMembers } from "../cluster/_test_members.ts";
import type { Host } from "../contract.ts";
import { writeTree } from "../manifest/_test_projects.ts";
import { readCompose } from "../manifest/compose.ts";
import { Bridge } from "./_bridge.ts";
import { assignment, linesOf, reaches, TestHosts } from "./_test_hosts.ts";

const SANDBOX = Deno.env.get("SANDBOX")!, ROOTFS = `${SANDBOX}/rootfs`;
const { signal } = new AbortController(), JOB = { isJob: true };
const sh = (script: string) => ({ command: ["sh", "-c", script] });
const get = async (address: string) => await (await fetch(`http://${address}/`)).text();
await makeRootfs(ROOTFS);
Deno.writeTextFileSync(
  `${ROOTFS}/start`,
  "#!/bin/sh\necho $INSTANCE >> /tmp/index.html; echo started; exec httpd -f -p $PORT -h /tmp\n",
  { mode: 0o755 },
);

async function outputOf(host: Host, job: ReturnType<typeof assignment>): Promise<string[]> {
  host.run(job);
  const { exitCode, reason } = await reaches(host, job.id, "exited"),
    lines = await linesOf(host, job.app);
  assertEquals(exitCode, 0, `${reason}: ${lines}`);
  return lines;
}

Deno.test("A root file system serves on two nodes of one machine, and is adopted", async () => {
  await using hosts = new TestHosts();
  let one = await hosts.open("one", "container");
  const two = await hosts.open("two", "container");
  assertNotEquals(one.network!.gateway, two.network!.gateway);
  const artifact = await one.store({ kind: "rootfs", path: ROOTFS }, () => {}, signal);
  const first = assignment("web-1", artifact, { memoryBytes: 32 << 20, cpus: 0.5 });
  one.run(first);
  two.run(
    assignment("web-2", artifact, {
      health: { command: ["test", "-e", "/tmp/index.html"], path: "/" },
    }),
  );
  const { listeners: [main] } = await reaches(one, "web-1", "ready");
  assertEquals(main, {
    target: 8_080,
    local: `${one.network!.gateway.slice(0, -1)}2:8080`,
    port: main!.port,
  });
  assertEquals(await get(`${one.network!.replicaHost}:${main!.port}`), "web-1\n");
  assertEquals(await get((await reaches(two, "web-2", "ready")).listeners[0]!.local), "web-2\n");

  const address = await one.network!.addressFor("db", ["db"]);
  await using db = serve({ hostname: address, port: 0 }, () => new Response("from the node"));
  const call = assignment("call", artifact, sh(`wget -qO- http://${address}:${db.port}/`), JOB);
  assertEquals(await outputOf(one, call), ["from the node"]);

  await one.close("leave");
  one = await hosts.open("one", "container");
  assertEquals(one.statuses.get("web-1"), { state: "ready", listeners: [main!], failures: 0 });
  assertEquals(await one.network!.addressFor("db", ["db"]), address);
  assert((await one.usage())[0]!.memoryBytes > 0);
  one.stop("web-1");
  assertEquals((await reaches(one, "web-1", "exited")).exitCode, 143);
  assertEquals(await linesOf(one, "web"), ["started", "started"]);
  assertEquals(hosts.warnings, []);
});

Deno.test("A node that has given out all its addresses takes back that of a removed application", async () => {
  const folder = Deno.makeTempDirSync({ dir: SANDBOX });
  const apps = Array.from({ length: 2_047 }, (_, index) => `app${index}`);
  const state = { format: 1, name: "platform-full", subnet: 0, apps };
  Deno.writeTextFileSync(`${folder}/containers.json`, JSON.stringify(state));
  const bridge = new Bridge(folder, "127.0.0.1"), present = ["app0", "new"];
  try {
    await bridge.client();
    assertMatch(bridge.gateway, /^172\.(?:1[7-9]|2\d)\.0\.1$/);
    const kept = await bridge.addressFor("app0", present);
    const freed = await bridge.addressFor("app1", present);
    assertEquals(await bridge.addressFor("new", present), freed);
    assertEquals(await bridge.addressFor("app0", present), kept);
  } finally {
    await bridge.close(false);
  }
});

Deno.test("A node takes its subnet from the engine's pools, and leaves out the machine's name server", async () => {
  const settings = `${SANDBOX}/data/daemon.json`, pools = [{ base: "10.77.0.0/16", size: 22 }];
  Deno.writeTextFileSync(settings, JSON.stringify({ "default-address-pools": pools }));
  Deno.writeTextFileSync("/run/resolv.conf", "nameserver 127.0.0.1\nnameserver 10.77.4.2\n");
  const bridge = new Bridge(Deno.makeTempDirSync({ dir: SANDBOX }), "127.0.0.1");
  try {
    assertEquals([await bridge.addressFor("db", ["db"]), bridge.gateway], [
      "10.77.10.0",
      "10.77.8.1",
    ]);
  } finally {
    await bridge.close(false);
    Deno.removeSync(settings);
    Deno.writeTextFileSync("/run/resolv.conf", "nameserver 127.0.0.1\n");
  }
});

Deno.test("A built image goes to another node, with secrets, volumes and a memory limit", async () => {
  await using hosts = new TestHosts();
  const one = await hosts.open("one", "container"), two = await hosts.open("two", "container");
  Deno.writeTextFileSync(
    `${SANDBOX}/Dockerfile`,
    "FROM scratch\nCOPY rootfs /\nRUN mkdir /data && chown app /data\nUSER app\nEXPOSE 80\nHEALTHCHECK CMD exit 7\n",
  );
  Deno.writeTextFileSync(`${SANDBOX}/.dockerignore`, "*\n!rootfs\n");
  const steps: string[] = [];
  const image = await one.store(
    { kind: "build", path: SANDBOX },
    (line) => steps.push(line),
    signal,
  );
  assertEquals([image.kind, image.exposed], ["image", [80]]);
  const reference = /^Successfully built (\w+)/.exec(steps.at(-1)!)![1]!;
  assertEquals(
    (await two.store({ kind: "image", reference }, () => {}, signal)).digest,
    image.digest,
  );

  const volumes = [{ name: "data", target: "/data" }], value = new TextEncoder().encode("s3cret\n");
  const secrets = [{ name: "key", target: "/etc/key", value }];
  const script = sh("cat $SECRETS_DIR/key /etc/key >> $VOLUME_DATA/file; wc -l < /data/file");
  const job = (id: string) => assignment(id, image, { ...script, volumes }, { ...JOB, secrets });
  assertEquals([await outputOf(two, job("a")), await outputOf(two, job("b"))], [["2"], ["4"]]);
  assertEquals(Deno.statSync(`${hosts.folder.path}/two/volumes/data`).uid, 1_000);
  await one.removeVolume("two", "data");
  assertEquals(await outputOf(two, job("c")), ["2"]);

  two.run(assignment("hog", image, { command: ["tail", "/dev/zero"], memoryBytes: 8 << 20 }, JOB));
  two.run(assignment("missing", image, { command: ["nothing"] }, JOB));
  assertEquals(
    (await reaches(two, "hog", "exited")).reason,
    "killed for exceeding its memory limit",
  );
  assertMatch((await reaches(two, "missing", "exited")).reason!, /^could not start: .*nothing/);

  const worker = { ...sh("sleep 600"), worker: true };
  two.run(assignment("checked", image, worker));
  two.run(assignment("unchecked", image, { ...worker, health: { ignoresImage: true } }));
  await until(() => two.statuses.get("checked")!.reason === "the health check exited with code 7");
  await reaches(two, "unchecked", "ready");
});

Deno.test("A container reaches the etcd of a node on the loopback address", async () => {
  await using members = new TestMembers(), hosts = new TestHosts();
  const member = await members.open(), host = await hosts.open("one", "container");
  const discovery = new Discovery(member, host.network);
  try {
    const { DISCOVERY_ENDPOINTS: url, ...pem } = await discovery.variables();
    const artifact = await hosts.store(host, {
      "main.js": `const { hostname, port } = new URL(Deno.args[0]), env = Deno.env.toObject();
        const tls = { caCerts: [env.DISCOVERY_CA], cert: env.DISCOVERY_CERT, key: env.DISCOVERY_KEY };
        const connection = await Deno.connectTls({ hostname, port: +port, ...tls, alpnProtocols: ["h2"] });
        console.log((await connection.handshake()).alpnProtocol);`,
    });
    const command = [Deno.execPath(), "run", "-A", "main.js", url!];
    const job = assignment("dial", artifact, { command, env: pem }, JOB);
    assertEquals(await outputOf(host, job), ["h2"]);
  } finally {
    await discovery.close();
  }
});

Deno.test("A tag is resolved at every deploy, unless the image is the node's own", async () => {
  await using hosts = new TestHosts(), engine = await EngineClient.connect(undefined);
  const host = await hosts.open("one", "container"), lines: string[] = [];
  let port = 1, isDown = false;
  await using registry = serve({ port: 0 }, ({ url }) => {
    if (isDown) return new Response(null, { status: 404 });
    const config = JSON.stringify({
      os: "linux",
      config: { ExposedPorts: { [port]: {} } },
      rootfs: { diff_ids: [] },
    });
    if (url.includes("/blobs/")) return new Response(config);
    const descriptor = { mediaType: MEDIA.config, digest: digestOf(config), size: config.length };
    return Response.json({
      schemaVersion: 2,
      mediaType: MEDIA.manifest,
      config: descriptor,
      layers: [],
    });
  });
  const versionOf = async (name: string) => {
    const source = { kind: "image", reference: `127.0.0.1:${registry.port}/${name}` } as const;
    return (await host.store(source, (line) => lines.push(line), signal)).exposed![0];
  };
  assertEquals(await versionOf("app:latest"), 1);
  port = 2;
  assertEquals(await versionOf("app:latest"), 2);
  const query = { repo: `127.0.0.1:${registry.port}/own`, tag: "latest" };
  await engine.call("POST", `/images/127.0.0.1:${registry.port}/app/tag`, { query });
  port = 3;
  assertEquals(await versionOf("own"), 2);
  isDown = true;
  assertEquals(await versionOf("app:latest"), 2);
  assertMatch(lines.at(-1)!, /^Warning: using the node's copy/);
});

Deno.test("Services of a Compose file have their mounts and settings, and every port in their own networks", async () => {
  await using started = await startNode({
    folder: `${SANDBOX}/compose`,
    settings: { driver: "container" },
  });
  const { api } = started.node;
  const project = `${SANDBOX}/shop`;
  const quick =
    "x-platform: { rootfs: ../rootfs, settle: 0s }, deploy: { update_config: { monitor: 0s } }";
  writeTree(project, {
    "www/index.html": "hello\n",
    "compose.yaml": `
services:
  api: {
    command: httpd -f -p 4000 -h /www, volumes: ["./www:/www:ro"], networks: [back], hostname: box, ${quick} }
  front: { command: sleep 600, ${quick} }
  client: {
    command: sleep 600, networks: [back], user: app, working_dir: /www, read_only: true, tmpfs: /run/a,
    volumes: ["./www:/www:ro", /www/cache], sysctls: [net.core.somaxconn=77], shm_size: 1m, labels: { a: b },
    cap_add: [NET_ADMIN], cap_drop: [MKNOD], stdin_open: true, tty: true, ${quick} }
networks: { back: }`,
  });
  Deno.chownSync(`${project}/www`, 1_000, 1_000);
  const services = await readCompose(project, { env: {} });
  // Only a program can ask for a copy that may be written to.
  delete services.find(({ name }) => name === "client")!.binds![0]!.readOnly;
  await api.deploy(services);
  const run = async (app: string, script: string) => {
    const lines: string[] = [];
    await api.run(app, ["sh", "-c", script], { progress: (line) => lines.push(line.trim()) });
    return lines;
  };
  await until(async () => (await run("client", "wget -qO- box:4000"))[0] === "hello");
  const [address, ...rest] = await run(
    "client",
    `nslookup -type=a api | sed -n '/^Name/{n;s/.* //p}'; id -un; touch new /run/a/new && echo *
    cat /proc/sys/net/core/somaxconn; touch /tmp/new 2>&- || echo read-only`,
  );
  assertEquals(rest, ["app", "cache index.html new", "77", "read-only"]);
  const refused =
    `nslookup -type=a api | grep -c ^Name; wget -qO- ${address}:4000 2>&- || echo refused`;
  assertEquals(await run("front", refused), ["0", "refused"]);

  const exec = [...CLI, "exec", "client", "--data", `${SANDBOX}/compose`, "--", "sh", "-c"];
  const script = "stty rows 31 columns 97; " +
    [...exec, "tty; until stty size 2>&- | grep 97; do sleep 0.1; done; read a; exit $a"].map((
      word,
    ) => `'${word}'`).join(" ");
  const { code, out } = await execute(["script", "-qec", script, "/dev/null"], { input: "7\n" });
  assertEquals(code, 7, out);
  assertMatch(out, /\/dev\/pts\/\d[^]*31 97/);
});

const stranger = await addNeighbour("192.0.2"), colleague = await addNeighbour("192.0.3");
await shell(
  `${stranger} ip route add default via 192.0.2.1; ${colleague} ip route add default via 192.0.3.1`,
);

for (const driver of ["process", "container"] as const) {
  Deno.test(`Other machines reach only what is published, with the ${driver} driver`, async () => {
    const outer = "192.0.2.1", folder = `${SANDBOX}/${driver}`, lines: string[] = [];
    await using started = await startNode({
      folder,
      hostname: "0.0.0.0",
      advertise: outer,
      settings: { driver },
    });
    const { member, node: { api, httpUrl } } = started, proxy = new URL(httpUrl).host;
    const server = (name: string, address = "$HOST:$PORT") => ({
      name,
      source: { kind: "rootfs", path: ROOTFS } as const,
      command: ["/bin/busybox", "sh", "-c", `exec busybox httpd -f -p ${address} -h /etc`],
      monitorMs: 0,
    });
    await api.deploy([
      server("db"),
      { ...server("local"), ports: [{ hostname: "127.0.0.1", published: 15_001, target: 8_080 }] },
      { ...server("site"), domains: ["shop.example"] },
      { ...server("open"), public: true },
      server("careless", "$PORT"),
    ], { progress: (line) => lines.push(line) });
    const reaches = async (from: string, address: string, host = "x") => {
      const request = `printf 'GET /passwd HTTP/1.0\\r\\nHost: ${host}\\r\\n\\r\\n'`;
      const { out } = await execute([
        "sh",
        "-c",
        `${request} | ${from} nc -w 1 ${address.replace(":", " ")}`,
      ]);
      return out.includes("root:");
    };
    const { apps } = await api.status(), found: Record<string, boolean[]> = {};
    const addressOf = (app: string) => apps.find(({ name }) => name === app)!.replicas[0]!.address;
    for (const app of ["db", "local", "site", "open"]) {
      found[app] = [
        await reaches("busybox", addressOf(app)),
        await reaches("busybox", proxy.replace(outer, "127.0.0.1"), `${app}.local`),
        await reaches(stranger, addressOf(app).replace(/.*:/, `${outer}:`)),
        await reaches(stranger, proxy, `${app}.local`),
        await reaches(stranger, proxy, `${app}.LOCALHOST.`),
      ];
    }
    assertEquals(found, {
      db: [true, true, false, false, false],
      local: [true, true, false, false, false],
      site: [true, true, false, true, true],
      open: [true, true, true, true, true],
    });
    assertEquals(await reaches(stranger, addressOf("db")), false);
    const balanced = "db.local\\r\\nX-Forwarded-For: 192.0.2.2";
    assertEquals(await reaches("busybox", proxy.replace(outer, "127.0.0.1"), balanced), false);
    assertEquals(
      lines.some((line) => line.includes("listens on all addresses")),
      driver === "process",
    );

    // With a second machine in the cluster, discovery announces a port that only the two may use.
    const own = (await member.etcd.list({ prefix: `${member.prefix}nodes/` }))[0]!.json() as object;
    const other = { ...own, name: "node-2", host: "192.0.3.2", isLost: true };
    await member.etcd.put(`${member.prefix}nodes/node-2`, JSON.stringify(other));
    const announced = await until(async () =>
      (await member.etcd.list({ prefix: `db/http://${outer}` }))[0]?.name.split("//")[1]
    );
    await until(() => reaches(colleague, announced));
    assertEquals(await reaches(stranger, announced), false);
  });

  Deno.test(`A folder runs with the machine's Deno and is profiled, with the ${driver} driver`, async () => {
    await using hosts = new TestHosts();
    const host = await hosts.open("one", driver);
    const artifact = await hosts.store(host, {
      "main.js": `setInterval(function spin() { for (let i = 0; i < 3e6; i++) Math.sqrt(i); }, 20);
        Deno.serve({ port: +Deno.env.get("PORT"), hostname: Deno.env.get("HOST") }, async () =>
          new Response(String((await import("node:inspector")).url())));`,
    });
    host.run(assignment("web-1", artifact, { command: [Deno.execPath(), "run", "-A", "main.js"] }));
    host.run(assignment("other", artifact, { ...sh("sleep 600"), worker: true }));
    const { listeners: [main] } = await reaches(host, "web-1", "ready");
    await until(async () => {
      const { functions } = analyze(readProfile(await host.profile("one", "web-1", 200, signal)));
      return functions.some(({ name }) => name === "spin");
    });
    assertEquals(await get(main!.local), "undefined");
    if (driver === "process") {
      const lines = await linesOf(host, "web");
      assertEquals(lines.filter((line) => line.includes("Debugger listening")), []);
    }
    await assertRejects(() => host.profile("one", "other", 1, signal), Error, "does not run Deno");
  });
}
