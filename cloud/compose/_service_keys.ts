/** All keys of a service in the Compose specification, by what they do here. */
import { didYouMean } from "../../_internal/did_you_mean.ts";
import type { Field } from "../compose_file/field.ts";

const READ = [
  "build",
  "command",
  "configs",
  "container_name",
  "depends_on",
  "entrypoint",
  "env_file",
  "environment",
  "extends",
  "healthcheck",
  "hostname",
  "image",
  "labels",
  "links",
  "network_mode",
  "networks",
  "ports",
  "post_start",
  "profiles",
  "restart",
  "secrets",
  "tmpfs",
  "volumes",
  "volumes_from",
  "working_dir",
];

/** These set up the container: its resources, rights, name resolution and logs. No client sees them. */
const HARMLESS = [
  "annotations",
  "attach",
  "blkio_config",
  "cap_add",
  "cap_drop",
  "cgroup",
  "cgroup_parent",
  "cpu_count",
  "cpu_percent",
  "cpu_period",
  "cpu_quota",
  "cpu_rt_period",
  "cpu_rt_runtime",
  "cpu_shares",
  "cpus",
  "cpuset",
  "credential_spec",
  "deploy",
  "develop",
  "device_cgroup_rules",
  "devices",
  "dns",
  "dns_opt",
  "dns_search",
  "domainname",
  "expose",
  "external_links",
  "extra_hosts",
  "gpus",
  "group_add",
  "init",
  "ipc",
  "isolation",
  "label_file",
  "logging",
  "mac_address",
  "mem_limit",
  "mem_reservation",
  "mem_swappiness",
  "memswap_limit",
  "models",
  "oom_kill_disable",
  "oom_score_adj",
  "pid",
  "pids_limit",
  "platform",
  "privileged",
  "pull_policy",
  "pull_refresh_after",
  "read_only",
  "runtime",
  "scale",
  "security_opt",
  "shm_size",
  "stdin_open",
  "stop_grace_period",
  "stop_signal",
  "storage_opt",
  "sysctls",
  "tty",
  "ulimits",
  "use_api_socket",
  "user",
  "userns_mode",
  "uts",
];

/** These run other programs. */
const REFUSED = ["pre_stop", "provider"];

/** Refuses the keys that Compose does not know, and those that cannot be honoured. */
export function checkKeys(service: Field): void {
  const known = [...READ, ...HARMLESS];
  for (const field of service.entries()) {
    const { key } = field;
    if (known.includes(key) || key.startsWith("x-")) continue;
    if (!REFUSED.includes(key)) field.fail(`Compose has no such key.${didYouMean(key, known)}`);
    field.fail(
      "this key is not supported; leave it out, or run this service with Docker",
      "unsupported",
    );
  }
}

/** Returns a service's keys that have no effect. */
export function unreadKeys(service: Field): string[] {
  return service.entries().map(({ key }) => key).filter((key) => HARMLESS.includes(key));
}
