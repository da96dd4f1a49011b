/** Tries what containers need, and says how to allow what is missing. */
import { formatTable } from "../../../_internal/cli/table.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { EngineClient } from "../_engine_client.ts";
import { ContainerError } from "../container_error.ts";
import { rootlessMaps } from "../linux/id_maps.ts";
import { readFile } from "../linux/sys.ts";
import { isCgroupV2 } from "../runtime/cgroup.ts";
import type { Described } from "./command.ts";

function namespaceAdvice(): string {
  const setting = (name: string): string | undefined =>
    readFile(`/proc/sys/${name.replaceAll(".", "/")}`)?.trim();
  const wanted = [["kernel.apparmor_restrict_unprivileged_userns", "1", "0"], [
    "kernel.unprivileged_userns_clone",
    "0",
    "1",
  ], ["user.max_user_namespaces", "0", "15000"]]
    .filter(([name, bad]) => setting(name!) === bad).map(([name, , good]) =>
      `sudo sysctl ${name}=${good}`
    );
  return wanted.join("; ") ||
    "Use Linux 5.12 or newer, a data folder on ext4, XFS or Btrfs, and inside a container --privileged";
}

/** Sets up a container of an empty folder. If only its program is missing, all else has worked. */
async function tryContainer(client: EngineClient, Rootfs: string, host: object): Promise<void> {
  const json = {
    Cmd: ["/none"],
    HostConfig: { Rootfs, NetworkMode: "none", AutoRemove: true, ...host },
  };
  const { Id } = await client.call<Described>("POST", "/containers/create", {
    json,
    query: { owner: client.owner },
  });
  await client.call("POST", `/containers/${Id}/start`).catch((error) => {
    if (!(error instanceof ContainerError && error.code === "no_program")) throw error;
  });
}

/** Returns 0 if containers can run at all. */
export async function doctor(data: string | undefined, asJson: boolean): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const empty = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path)),
    rows: string[][] = [];
  const isRoot = Deno.uid() === 0;
  let client: EngineClient | undefined;
  const check = (name: string, advice: string, run: () => Promise<unknown>): Promise<boolean> =>
    run().then(
      () => !!rows.push([name, "yes", ""]),
      (error) => !rows.push([name, "no", messageOf(error)], ["", "", advice]),
    );
  const works = await check(
    "Containers",
    namespaceAdvice(),
    async () => tryContainer(client = stack.use(await EngineClient.connect(data)), empty, {}),
  );
  if (works) {
    const delegation = isRoot
      ? "Mount the cgroup controller, writable"
      : isCgroupV2()
      ? "Start in a delegated cgroup: systemd-run --user --scope -p Delegate=yes COMMAND"
      : "Run as root, or boot with cgroups v2";
    await check(
      "Memory limits",
      delegation,
      () => tryContainer(client!, empty, { Memory: 64 << 20 }),
    );
    await check("CPU limits", delegation, () => tryContainer(client!, empty, { NanoCpus: 1e9 }));
    await check(
      "Process limits",
      delegation,
      () => tryContainer(client!, empty, { PidsLimit: 64 }),
    );
    await check(
      "Bridge networks",
      "Load the modules bridge, veth and nf_tables",
      () => tryContainer(client!, empty, { NetworkMode: "bridge" }),
    );
    const { StartMethod } = await client!.call<Described>("GET", "/info");
    const hasIds = isRoot || rootlessMaps().uid.length > 1,
      hasAppArmor = readFile("/sys/module/apparmor/parameters/enabled")?.[0] === "Y";
    rows.push(
      ["Way out of a bridge", isRoot ? "yes" : "no", isRoot ? "" : "Use --network host"],
      [
        "Several users",
        hasIds ? "yes" : "no",
        hasIds
          ? ""
          : "Install newuidmap (package uidmap), and add a range to /etc/subuid and /etc/subgid",
      ],
      [
        "AppArmor",
        hasAppArmor ? "yes" : "no",
        hasAppArmor ? "" : "Needed only for --security-opt apparmor=PROFILE",
      ],
      [
        "Fast start",
        StartMethod === "clone" ? "yes" : "no",
        StartMethod === "clone" ? "" : "Each container starts a Deno of its own",
      ],
    );
  }
  console.log(asJson ? JSON.stringify(findingsOf(rows)) : formatTable(rows));
  return works ? 0 : 1;
}

/** A row without a name continues the one above it. */
function findingsOf(rows: readonly string[][]): object[] {
  return rows.flatMap(([name, answer, note], at) => {
    const advice = rows[at + 1]?.[0] === "" ? rows[at + 1]![2] : undefined;
    return name ? [{ name, works: answer === "yes", note, advice }] : [];
  });
}
