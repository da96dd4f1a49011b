/** Checks the runtime from inside a virtual machine; see `qemu_e2e_test.ts`. */
import assert from "node:assert/strict";
import { reap } from "../linux/processes.ts";
import { checkStarted } from "./launch.ts";
import { OciContainer } from "./oci_container.ts";
import { DEFAULT_CAPABILITIES } from "./privileges.ts";
import { exampleSpec, type Resources } from "./spec.ts";

function start(
  id: string,
  script: string,
  resources: Resources,
  apparmorProfile?: string,
): [OciContainer, number] {
  const spec = exampleSpec(true), all = [...DEFAULT_CAPABILITIES];
  spec.process = {
    args: ["sh", "-ec", script],
    cwd: "/",
    capabilities: { bounding: all, effective: all, permitted: all },
    apparmorProfile,
  };
  spec.linux.resources = resources;
  const [container, { pid, channel }] = OciContainer.create("/state", id, "/", spec, 0);
  container.start();
  checkStarted(channel);
  return [container, pid];
}

function succeeds(...args: Parameters<typeof start>): void {
  const [container, pid] = start(...args);
  assert.equal(reap(pid), 0, args[1]);
  container.delete(false);
  console.log(`ok ${args[0]}`);
}

const limits = { memory: { limit: 16 << 20 }, cpu: { quota: 50_000 }, pids: { limit: 9 } };
succeeds(
  "limits",
  'cd /sys/fs/cgroup; [ "$(cat memory.max cpu.max pids.max | xargs)" = "16777216 50000 100000 9" ]',
  limits,
);
succeeds(
  "devices",
  "echo > /dev/null; mknod /dev/k c 1 11; (: > /dev/k) 2>&1 | grep 'not permitted'",
  {},
);
succeeds("allowed-device", "mknod /dev/k c 1 11; : > /dev/k", {
  devices: [{ allow: true, type: "c", major: 1, minor: 11, access: "w" }],
});
succeeds(
  "apparmor",
  "grep 'confined (enforce)' /proc/self/attr/current; cat /etc/passwd 2>&1 | grep denied",
  {},
  "confined",
);
assert.throws(() => start("unknown", "true", {}, "missing"));

const [hungry, hungryPid] = start("hungry", "exec tail /dev/zero", { memory: limits.memory });
assert.deepEqual([reap(hungryPid), hungry.cgroup.wasOomKilled], [137, true]);
hungry.delete(false);

const [idle] = start("idle", "exec sleep 1000", {});
idle.cgroup.freeze(true);
assert.deepEqual([idle.status, idle.cgroup.usage().processes], ["paused", 1]);
idle.delete(true);
assert.deepEqual(
  [...Deno.readDirSync("/sys/fs/cgroup")].filter(({ isDirectory }) => isDirectory),
  [],
);
console.log("all checks passed");
