/** Tests that each have a data folder of their own. Runs only in the sandbox; see `container_e2e_test.ts`. */
import { assertEquals, assertLess, assertMatch, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { collectGarbage, heapUsedBytes } from "../../_internal/memory.ts";
import { storeContract } from "../../_internal/testing/store_contract.ts";
import { EngineClient } from "./_engine_client.ts";
import { CLI, execute, makeRootfs, shell } from "./_test_sandbox.ts";
import type { Described } from "./commands/command.ts";
import type { Launcher } from "./engine/container_process.ts";
import { Engine } from "./engine/engine.ts";
import { LogFiles } from "./engine/log_files.ts";
import { pack } from "./images/archive.ts";
import { libc } from "./linux/sys.ts";
import { Container, ContainerError } from "./mod.ts";

const SANDBOX = Deno.env.get("SANDBOX")!, rootfs = `${SANDBOX}/rootfs`;
// Some cases of the contract run this file again.
if (!fs.existsSync(rootfs)) await makeRootfs(rootfs);
libc();

Deno.test("Subnets start where Docker's do, and avoid the machine's routes and name servers", async () => {
  const data = `${SANDBOX}/subnets`;
  await using client = await EngineClient.connect(data);
  const subnetOf = async (name: string) =>
    (await client.call<Described>("GET", `/networks/${name}`)).IPAM.Config[0].Subnet;
  const create = async (Name: string) => {
    await client.call("POST", "/networks/create", { json: { Name } });
    return await subnetOf(Name);
  };
  assertEquals(await create("first"), "172.18.0.0/16");
  await shell(
    "echo nameserver 172.19.0.2 >> /run/resolv.conf; busybox ip route add 172.20.7.0/24 dev lo",
  );
  assertEquals(await create("second"), "172.21.0.0/16");
  const pools = (size: number) =>
    Deno.writeTextFileSync(
      `${data}/daemon.json`,
      JSON.stringify({ "default-address-pools": [{ base: "10.99.0.0/16", size }] }),
    );
  pools(8);
  await assertRejects(() => create("third"), ContainerError, "default-address-pools");
  pools(24);
  assertEquals(await create("third"), "10.99.1.0/24");

  // A stored default network whose subnet contains the machine's name server.
  const old = `${SANDBOX}/old`, IPAM = { Config: [{ Subnet: "10.0.0.0/24", Gateway: "10.0.0.1" }] };
  const networks = [{ Id: "b".repeat(64), Name: "bridge", Driver: "bridge", IPAM, Options: {} }];
  await shell(
    `mkdir ${old}; touch ${old}/engine.lock; echo nameserver 10.0.0.2 >> /run/resolv.conf`,
  );
  Deno.writeTextFileSync(`${old}/networks.json`, JSON.stringify({ format: 1, networks }));
  await using container = await Container.run({
    rootfs,
    command: ["hostname", "-i"],
    data: old,
    network: "bridge",
  });
  assertEquals(await new Response(container.stdout).text(), "172.17.0.2\n");
});

const bytes = (text: string) => new TextEncoder().encode(text);
/** These keys are kept in a network, an image and a container as well as in a volume. */
const EVERYWHERE = /^(?:key17|after)$/;

async function openEngine(folder: string): Promise<Engine> {
  const engine = new Engine(folder, false, { forgetUnclaimed() {} } as Launcher);
  await engine.recover();
  return engine;
}

storeContract({
  name: "The engine",
  fixtures: { folder: new URL("./testdata/folders/engine/", import.meta.url), format: 1 },
  smallDiskMib: 256,
  async open(folder) {
    const engine = await openEngine(folder), { volumes, networks, images } = engine;
    return {
      async put(key, value) {
        const Labels = { value };
        volumes.create(key, Labels);
        if (!EVERYWHERE.test(key)) return;
        networks.create({ Name: key, Labels });
        const header = {
          path: "value",
          kind: "file",
          mode: 0o644,
          mtimeMs: 0,
          sizeBytes: value.length,
        } as const;
        const layer = pack([[header, [bytes(value)]]]);
        images.tag(await images.derive(undefined, { config: {}, layer, createdBy: key }), key);
        await engine.create({ Image: key, Cmd: ["none"], Labels } as never, key);
      },
      async get(key) {
        const value = volumes.list().find(({ Name }) => Name === key)?.Labels.value;
        if (value === undefined || !EVERYWHERE.test(key)) return value;
        await images.mend(images.get(key));
        const file = Deno.readTextFileSync(`${images.lowerFolders(images.get(key))[0]}/value`);
        assertEquals([
          networks.get(key).Labels.value,
          engine.get(key).record.Config.Labels!.value,
          file,
        ], [value, value, value]);
        return value;
      },
      isHealthy: () => true,
      async [Symbol.asyncDispose]() {},
    };
  },
  advice: /containers repair/,
  async repair(folder) {
    fs.writeFileSync(`${folder}/repair`, "");
    await openEngine(folder);
    fs.rmSync(`${folder}/repair`);
  },
  notApplicable: {
    "nothing gone for good": "its records are JSON without checksums; see losses_test.ts",
    "damage after kill": "the engine has no other way to end",
    "held folder": "the supervisor takes the lock",
    "torn tail": "its records are replaced whole; logs have a test of their own",
    "vanished folder": "the supervisor notices that, and has a test of its own",
    "bounded reads": "only logs and archives are large, and logs have a test of their own",
  },
});

Deno.test("What a full disk refuses is not there: networks, names of images and of containers", async () => {
  const folder = `${SANDBOX}/full`;
  await shell(`mkdir ${folder}; mount -t tmpfs -o size=1m tmpfs ${folder}`);
  const engine = await openEngine(folder), { images, networks } = engine;
  const image = await images.derive(undefined, { config: {}, createdBy: "test" });
  const container = await engine.create(
    { Cmd: ["none"], HostConfig: { Rootfs: rootfs } } as never,
    "one",
  );
  const kept = networks.create({ Name: "kept" });
  images.tag(image, "old");
  await shell(`cat /dev/zero > ${folder}/ballast || true`);
  const state = () => structuredClone([networks.list(), images.list(), container.record]),
    before = state();
  for (
    const write of [
      () => networks.create({ Name: "new" }),
      () => networks.remove(kept),
      () => images.tag(image, "new"),
      () => images.remove("old"),
      () => container.update({ RestartPolicy: { Name: "always" } }),
      () => engine.connect(kept, container, undefined),
      () => engine.disconnect(networks.get("bridge"), container),
    ]
  ) {
    await assertRejects(async () => await write());
    assertEquals(state(), before, String(write));
  }
});

Deno.test("`repair` keeps a volume's data, a log says what it has lost, and a vanished folder takes no writes", async () => {
  const [made, data] = [`${SANDBOX}/made`, `${SANDBOX}/damaged`];
  const cli = (...args: string[]) => execute([...CLI, "--data", data, ...args]);
  await using client = await EngineClient.connect(made);
  const json = {
    Cmd: ["sh", "-c", "echo kept | tee /v/file"],
    HostConfig: { Rootfs: rootfs, NetworkMode: "none", Binds: ["v:/v"] },
  };
  const { Id } = await client.call<Described>("POST", "/containers/create", { json });
  await client.call("POST", `/containers/${Id}/start`);
  await client.call("POST", `/containers/${Id}/wait`);
  const labelled = { json: { Labels: { id: 2 ** 60 } } };
  await assertRejects(
    () => client.call("POST", "/volumes/create", labelled),
    ContainerError,
    "must be a string",
  );

  await shell(
    `cp -a ${made} ${data}; rm -r ${made}; cd ${data}; rm engine.lock volumes/v/volume.json containers/*/log.0`,
  );
  await assertRejects(
    () => client.call("POST", "/volumes/create", { json: {} }),
    ContainerError,
    "was deleted",
  );
  await assertRejects(() => client.call("GET", "/_ping"), ContainerError, "was deleted");
  assertEquals(fs.existsSync(made), false);

  await assertRejects(() => EngineClient.connect(data), ContainerError, "v/volume.json is missing");
  assertMatch((await cli("repair")).out, /^Repaired: .*volume.json is missing/);
  assertEquals(Deno.readTextFileSync(`${data}/volumes/v/_data/file`), "kept\n");
  assertMatch((await cli("logs", Id)).err, /some output is lost: .*log.0 has 0 of its 21 bytes/);
});

Deno.test("The last lines of a log take no memory, however many they are", async () => {
  const folder = Deno.makeTempDirSync({ dir: SANDBOX }),
    log = new LogFiles(folder, { "max-size": "40k", "max-file": "100" });
  for (let number = 0; number < 20; number++) {
    log.append(1, bytes(`${"x\n".repeat(15_000)}${number}`));
  }
  const options = { follows: () => false, signal: new AbortController().signal };
  const last = await Array.fromAsync(
    log.lines(options, 2),
    ({ bytes }) => new TextDecoder().decode(bytes),
  );
  assertEquals(last, ["x\n", "19"]);
  collectGarbage();
  const before = heapUsedBytes(), lines = log.lines(options, 15_000 * 19 + 1);
  const first = [(await lines.next()).value.bytes, (await lines.next()).value.bytes];
  collectGarbage();
  assertLess(heapUsedBytes() - before, 5 << 20);
  assertEquals(first, [bytes("0"), bytes("x\n")]);
  await lines.return(undefined);
  log.close();
});
