/** Runs programs in namespaces and cgroups of their own, so that containers never touch the machine's. */
import { assert } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { Cgroup, isCgroupV2 } from "./runtime/cgroup.ts";
import { keepLibc } from "./linux/sys.ts";

export const BUSYBOX = "/bin/busybox";
export const CLI: string[] = [
  Deno.execPath(),
  "run",
  "-A",
  "-q",
  "--no-check",
  ...STD_FLAGS,
  new URL("./cli.ts", import.meta.url).pathname,
];

export interface Output {
  code: number;
  out: string;
  err: string;
}

export async function execute(
  [program, ...args]: string[],
  options: { input?: string; env?: Record<string, string>; cwd?: string } = {},
): Promise<Output> {
  const { input = "", ...rest } = options;
  const child = new Deno.Command(program!, {
    args,
    ...rest,
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const [{ code, stdout, stderr }] = await Promise.all([
    child.output(),
    new Blob([input]).stream().pipeTo(child.stdin).catch(() => {}),
  ]);
  return { code, out: new TextDecoder().decode(stdout), err: new TextDecoder().decode(stderr) };
}

export async function shell(script: string, cwd = "."): Promise<string> {
  const { code, out, err } = await execute(["sh", "-ec", script], { cwd });
  if (code !== 0) throw new Error(`${script} ended with ${code}: ${out}${err}`);
  return out;
}

/** Why containers cannot be tested here, if they cannot. */
export async function obstacle(): Promise<string | undefined> {
  if (Deno.build.os !== "linux" || Deno.uid() !== 0) return "needs root on Linux";
  if (!isInstalled(BUSYBOX) || (await execute(["ldd", BUSYBOX])).code === 0) {
    return "needs busybox-static";
  }
  const probe = await execute(["sh", "-c", "unshare -Cmnpuif true && test -w /sys/fs/cgroup"]);
  return probe.code === 0 ? undefined : "needs namespaces and writable cgroups";
}

/** Makes a root file system of BusyBox, with the user `app`. */
export async function makeRootfs(folder: string): Promise<void> {
  await shell(
    `mkdir -p ${folder}; cd ${folder}; mkdir bin etc tmp; chmod 1777 tmp; cp ${BUSYBOX} bin/
    printf 'root:x:0:0::/root:/bin/sh\\napp:x:1000:1000::/tmp:/bin/sh\\n' > etc/passwd`,
  );
  for (const name of (await shell(`${BUSYBOX} --list`)).trim().split("\n")) {
    if (name !== "busybox") Deno.symlinkSync("busybox", `${folder}/bin/${name}`);
  }
}

/**
 * Connects another machine to the sandbox, which gets the first address of a /24 such as `192.0.2`. The machine has
 * the second. Returns the words that run a command there.
 */
export async function addNeighbour(network: string): Promise<string> {
  const ip = `${BUSYBOX} ip`, near = `near${network.replaceAll(".", "")}`;
  const pid = await shell(
    `unshare -n sleep 1000 >&- 2>&- & p=$!; until [ $(readlink /proc/$p/ns/net) != $(readlink /proc/1/ns/net) ]; do sleep 0.02; done
    ${ip} link add ${near} type veth; far=$(${ip} -o link | sed -n 's/.*: \\(.*\\)@${near}:.*/\\1/p'); ${ip} link set $far netns $p
    ${ip} addr add ${network}.1/24 dev ${near}; ${ip} link set ${near} up
    nsenter -t $p -n sh -ec "${ip} addr add ${network}.2/24 dev $far; ${ip} link set $far up"; echo $p`,
  );
  return `nsenter -t ${pid.trim()} -n ${BUSYBOX}`;
}

/** A `/dev` of the sandbox's own: a test that replaces or removes a device must not reach the machine's. */
const OWN_DEVICES = `mkdir /run/dev; mount -t tmpfs -o mode=755 tmpfs /run/dev
  (cd /run/dev; mkdir pts shm; mount -t tmpfs tmpfs shm
  mount -t devpts -o newinstance,ptmxmode=666 devpts pts; ln -s pts/ptmx /proc/self/fd .
  ln -s fd/0 stdin; ln -s fd/1 stdout; ln -s fd/2 stderr
  for node in "null c 1 3" "zero c 1 5" "full c 1 7" "random c 1 8" "urandom c 1 9" "tty c 5 0"; do mknod -m 666 $node; done)
  while umount -l /dev 2>&-; do :; done; mount --move /run/dev /dev; rmdir /run/dev`;

/** Runs a command in the sandbox, with an empty folder as `$SANDBOX`. All that it starts ends with it. */
export async function inSandbox(command: string[]): Promise<Output> {
  using folder = temporaryFolder(), _libc = keepLibc();
  const name = `groundwork-test-${crypto.randomUUID()}`, resources = { cpu: { mems: "0" } };
  const cgroup = Cgroup.locate(name, resources);
  const join = Object.values(cgroup.folders).map((path) => `echo $$ > ${path}/cgroup.procs`).join(
    "\n",
  );
  const cgroups = isCgroupV2()
    ? "mount -t cgroup2 cgroup2 /sys/fs/cgroup; mkdir /sys/fs/cgroup/tests; for pid in $(cat /sys/fs/cgroup/cgroup.procs); do echo $pid > /sys/fs/cgroup/tests/cgroup.procs || true; done"
    : `mount -t tmpfs tmpfs /sys/fs/cgroup; for name in ${
      Object.keys(cgroup.folders).join(" ")
    }; do mkdir /sys/fs/cgroup/$name
      mount -t cgroup -o $(grep -E "[:,]$name[:,]" /proc/self/cgroup | cut -d: -f2) cgroup /sys/fs/cgroup/$name; done`;
  // runc looks for controllers in the table of mounts, so this namespace must not list the outer ones.
  const inside =
    `${BUSYBOX} ip link set lo up; umount -l /sys/fs/cgroup; mount -t sysfs sysfs /sys; ${cgroups}
    mount -t tmpfs tmpfs /run; echo nameserver 127.0.0.1 > /run/resolv.conf; mount --bind /run/resolv.conf "$(realpath -m /etc/resolv.conf)" || true
    ${OWN_DEVICES}
    "$@" & wait $!`;
  try {
    cgroup.create({});
    await Deno.chmod(folder.path, 0o755);
    const env = {
      SANDBOX: folder.path,
      GROUNDWORK_CONTAINER_DATA: `${folder.path}/data`,
      DOCKER_CONFIG: `${folder.path}/docker`,
      NO_COLOR: "1",
      DENO_NO_UPDATE_CHECK: "1",
    };
    return await execute([
      "sh",
      "-ec",
      `${join}\nexec unshare -Cmnpuif --kill-child --mount-proc sh -ec "$@"`,
      "sh",
      inside,
      "sh",
      ...command,
    ], { env });
  } finally {
    cgroup.destroy();
  }
}

/** Runs the tests of a file in the sandbox with a `NAME=VALUE`, and returns Deno's report. */
async function runTests(file: URL, variable: string, filter?: string): Promise<string> {
  const { code, out, err } = await inSandbox([
    ...["env", variable],
    ...[Deno.execPath(), "test", "-A", "--no-check", ...STD_FLAGS],
    ...filter ? ["--filter", filter] : [],
    file.pathname,
  ]);
  if (code !== 0) throw new Error(out + err);
  return out;
}

/** Declares a test that runs the tests of another file in the sandbox. */
export async function sandboxedTest(name: string, file: URL): Promise<void> {
  const reason = await obstacle();
  Deno.test(reason ? `${name} (${reason})` : name, { ignore: reason !== undefined }, async () => {
    const filter = setting("GROUNDWORK_CONTAINER_FILTER");
    // In a soak, the file's generators get their time through `sandboxedGenerator()`.
    const report = await runTests(file, "GROUNDWORK_SECONDS=0", filter);
    if (filter) console.log(report);
  });
}

/**
 * Declares the long form of a generator in another file, whose name contains `test`. The runner
 * cannot watch a loop in the sandbox, so each case is a sandbox with a few of that loop's seeds.
 */
export async function sandboxedGenerator(
  name: string,
  file: URL,
  options: { test: string; seedsPerCase: number; programs?: string[] },
): Promise<void> {
  const { test, seedsPerCase, programs = [] } = options;
  const title = `${name} (seeded)`;
  if (IS_SHORT_FORM) return Deno.test.ignore(`${title} (soak)`, () => {});

  const missing = programs.filter((program) => !isInstalled(program));
  const reason = missing.length > 0 ? `needs ${missing.join(", ")}` : await obstacle();
  if (reason !== undefined) return Deno.test.ignore(`${title} (ignored: ${reason})`, () => {});

  Deno.test(title, async () => {
    for (const seed of drawSeeds(1)) {
      const seeds = `${seed * seedsPerCase + 1}-${(seed + 1) * seedsPerCase}`;
      const report = await runTests(file, `GROUNDWORK_SEEDS=${seeds}`, test);
      assert(report.includes("ok | 1 passed"), report);
    }
  });
}
