/** Tests that each have a data folder of their own. Runs only in the sandbox; see `container_e2e_test.ts`. */
import { assertEquals, assertRejects } from "@std/assert";
import { EngineClient } from "./_engine_client.ts";
import { makeRootfs, shell } from "./_test_sandbox.ts";
import type { Described } from "./commands/command.ts";
import { Container, ContainerError } from "./mod.ts";

const SANDBOX = Deno.env.get("SANDBOX")!, rootfs = `${SANDBOX}/rootfs`;
await makeRootfs(rootfs);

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

  // The default network as version 0.1 has left it, on a machine whose name server is in it.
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
