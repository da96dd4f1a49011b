/**
 * Containers beside runc and dockerd, in alternating turns and by the wall clock: `true` from start to
 * removal, a pull of 300 MB, and the memory of 50 idle containers. It needs root, BusyBox, `runc`,
 * `dockerd`, `docker` and `docker-registry`, and runs them in namespaces and cgroups of its own.
 * It prints one row of `deno task bench` for each figure.
 */
import { setting } from "../../_internal/testing/settings.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { until } from "../../_internal/testing/until.ts";
import { EngineClient } from "../../cloud/container/_engine_client.ts";
import {
  CLI,
  execute,
  inSandbox,
  makeRootfs,
  obstacle,
  shell,
} from "../../cloud/container/_test_sandbox.ts";
import { Container } from "../../cloud/container/mod.ts";
import { IS_WHOLE } from "../_only.ts";

const TURNS = 9, IDLE_CONTAINERS = 50;
const REGISTRY = "127.0.0.1:5000";

function report(group: string, unit: string, ours: number, peer: string, peerValue: number): void {
  console.log(JSON.stringify({ group, unit, ours, peer, peerValue, ratio: peerValue / ours }));
}

/** Returns the median milliseconds of each job. */
async function race(
  turns: number,
  jobs: (() => Promise<unknown>)[],
  between?: () => Promise<unknown>,
): Promise<number[]> {
  const times = jobs.map((): number[] => []);
  for (let turn = 0; turn < turns; turn++) {
    for (const [index, job] of jobs.entries()) {
      const startMs = performance.now();
      await job();
      times[index]!.push(performance.now() - startMs);
    }
    await between?.();
  }
  return times.map((all) => all.sort((a, b) => a - b)[turns >> 1]!);
}

/** The proportional set size of the processes whose command line matches, in MB. */
async function memoryOf(pattern: string): Promise<number> {
  const sizes = await shell(
    `for p in /proc/[0-9]*; do [ $p != /proc/$$ ] && grep -qaE '${pattern}' $p/cmdline && grep ^Pss: $p/smaps_rollup; done 2>&-; true`,
  );
  return sizes.match(/\d+/g)!.reduce((sum, size) => sum + Number(size), 0) / 1_024;
}

async function measure(folder: string): Promise<void> {
  Deno.chdir(folder);
  await makeRootfs(`${folder}/rootfs`);
  await using _client = await EngineClient.connect(undefined, { socket: "/run/ours.sock" });
  Deno.writeTextFileSync(
    "daemon.json",
    JSON.stringify({
      "data-root": `${folder}/dockerd`,
      hosts: ["unix:///run/theirs.sock"],
      "deprecated-key-path": `${folder}/key.json`,
    }),
  );
  Deno.writeTextFileSync(
    "registry.yml",
    JSON.stringify({
      version: 0.1,
      storage: { filesystem: { rootdirectory: `${folder}/registry` } },
      http: { addr: REGISTRY },
    }),
  );
  await shell(
    "mount -t tmpfs tmpfs /opt; dockerd --config-file daemon.json > dockerd.log 2>&1 & docker-registry serve registry.yml > registry.log 2>&1 &",
  );
  const [ours, theirs] = ["ours", "theirs"].map((side) => `docker -H unix:///run/${side}.sock`) as [
    string,
    string,
  ];
  const both = (command: string) =>
    [ours, theirs].map((docker) => () => shell(`${docker} ${command}`));
  await until(async () => (await execute([...theirs.split(" "), "ps"])).code === 0);
  await shell(
    `tar -C rootfs -cf base.tar .; ${ours} import base.tar base; ${theirs} import base.tar base; ${
      CLI.join(" ")
    } runtime --install runtime; runc spec`,
  );
  const spec = JSON.parse(Deno.readTextFileSync("config.json"));
  Deno.writeTextFileSync(
    "config.json",
    JSON.stringify({ ...spec, process: { ...spec.process, terminal: false, args: ["true"] } }),
  );

  const [runtime, runc, library] = await race(TURNS, [
    () => shell("./runtime run a"),
    () => shell("runc run b"),
    async () => {
      await using container = await Container.run({ image: "base", command: ["true"] });
      await container.wait();
    },
  ]);
  report("runtime run", "ms", runtime!, "runc", runc!);
  report("Container.run", "ms", library!, "runc", runc!);
  const [here, there] = await race(TURNS, both("run --rm base true"));
  report("docker run --rm", "ms", here!, "dockerd", there!);
  if (!IS_WHOLE) return;

  for (const docker of [ours, theirs]) {
    await shell(`for i in $(seq ${IDLE_CONTAINERS}); do ${docker} run -d base sleep 9999; done`);
  }
  report(
    "50 idle containers",
    "MB",
    await memoryOf("engine/(launcher|supervisor)"),
    "dockerd",
    await memoryOf("^dockerd|^[^ ]*containerd"),
  );
  for (const docker of [ours, theirs]) await shell(`${docker} rm -f $(${docker} ps -q)`);

  // One layer of 3,000 files, which gzip shrinks by a quarter.
  await shell(`mkdir big; head -c 225000000 /dev/urandom | base64 -w0 | split -b 100000 -a 4 - big/f
    tar -C big -c . | ${theirs} import - ${REGISTRY}/big; ${theirs} push ${REGISTRY}/big; ${theirs} rmi ${REGISTRY}/big; sync`);
  const [pulled, pulledThere] = await race(
    3,
    both(`pull ${REGISTRY}/big`),
    () => Promise.all(both(`rmi ${REGISTRY}/big`).map((job) => job())),
  );
  report("pull of 300 MB", "ms", pulled!, "dockerd", pulledThere!);
}

const sandbox = setting("SANDBOX");
if (Deno.args[0] === "inside" && sandbox !== undefined) {
  await measure(sandbox);
  Deno.exit();
}
const hasPeers = ["runc", "dockerd", "docker", "docker-registry"].map(isInstalled)
  .every(Boolean);
const reason = await obstacle() ??
  (hasPeers ? undefined : "needs runc, dockerd, docker and docker-registry");
if (reason) console.error(`Skipped: the benchmark of containers ${reason}`);
else {
  const { code, out, err } = await inSandbox([
    Deno.execPath(),
    "run",
    "-A",
    ...STD_FLAGS,
    import.meta.filename!,
    "inside",
  ]);
  console.log(out.trimEnd());
  if (code !== 0) throw new Error(err);
}
