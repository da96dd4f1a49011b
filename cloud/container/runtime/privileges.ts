/** Takes from a process what the container must not have. */
import { ContainerError } from "../container_error.ts";
import { addressOf, check, E, raw, sys, words } from "../linux/sys.ts";
import { encodeFilter, type Filter } from "./seccomp.ts";
import type { ProcessSpec } from "./spec.ts";

const named = (names: string): string[] => names.split(/\s+/).map((name) => `CAP_${name}`);

/** In the order of their numbers. */
export const CAPABILITIES: readonly string[] = named(
  `CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID
  KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK
  IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE
  SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE
  MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE`,
);

/** Docker's fourteen. */
export const DEFAULT_CAPABILITIES: readonly string[] = named(`CHOWN DAC_OVERRIDE FOWNER FSETID KILL
  SETGID SETUID SETPCAP NET_BIND_SERVICE NET_RAW SYS_CHROOT MKNOD AUDIT_WRITE SETFCAP`);

const RLIMITS =
  `CPU FSIZE DATA STACK CORE RSS NPROC NOFILE MEMLOCK AS LOCKS SIGPENDING MSGQUEUE NICE
  RTPRIO RTTIME`.split(/\s+/).map((name) => `RLIMIT_${name}`);
const PR = { KEEP_CAPS: 8, READ_BOUND: 23, DROP_BOUND: 24, NO_NEW_PRIVS: 38, AMBIENT: 47 } as const;
const OPEN_FILES = 1_024;

function numberOf(name: string): number {
  const number = CAPABILITIES.indexOf(name);
  if (number < 0) throw new ContainerError("invalid", `Unknown capability ${name}`);
  return number;
}

/** The capabilities that this process can pass on. */
export function availableCapabilities(): string[] {
  return CAPABILITIES.filter((_, number) => raw("prctl", PR.READ_BOUND, number) === 1);
}

function setCapabilities({ capabilities = {} }: ProcessSpec, extra: readonly string[]): void {
  const { effective = [], permitted = [], inheritable = [] } = capabilities;
  const sets = new Uint32Array(6);
  for (
    const [index, names] of [[...effective, ...extra], [...permitted, ...extra], inheritable]
      .entries()
  ) {
    for (const number of names.map(numberOf)) {
      sets[index + 3 * (number >> 5)]! |= 1 << (number & 31);
    }
  }
  check("set the capabilities", raw("capset", Uint32Array.of(0x20080522, 0), sets));
}

/** Sets the limits of another process: inside a user namespace it could not raise them itself. */
export function setLimits(pid: number, { rlimits = [] }: ProcessSpec): void {
  const amount = (value: number): bigint => value < 0 || value >= 2 ** 63 ? -1n : BigInt(value);
  for (const { type, soft, hard } of rlimits) {
    if (!RLIMITS.includes(type)) throw new ContainerError("invalid", `Unknown limit ${type}`);
    // The soft limit of open files comes last of all, since the setup needs descriptors.
    const first = type === "RLIMIT_NOFILE" ? hard : soft;
    check(
      `set ${type}`,
      raw("prlimit64", pid, RLIMITS.indexOf(type), words(amount(first), amount(hard)), 0),
    );
  }
}

/** Changes the user, and keeps beyond the container's capabilities only the one to load a filter. */
export function becomeUser(process: ProcessSpec, canSetGroups: boolean): void {
  const { uid = 0, gid = 0, additionalGids = [] } = process.user ?? {};
  const kept = (process.capabilities?.bounding ?? []).map(numberOf);
  for (let number = 0; number < 64; number++) {
    const result = kept.includes(number) ? 0 : raw("prctl", PR.DROP_BOUND, number);
    if (result === -E.INVAL) break;
    check("drop a capability", result);
  }
  sys("prctl", PR.KEEP_CAPS, 1);
  if (canSetGroups || additionalGids.some((other) => other !== gid)) {
    check(
      "set the groups",
      raw("setgroups", additionalGids.length, Uint32Array.of(...additionalGids, 0)),
    );
  }
  check(`become the group ${gid}`, raw("setresgid", gid, gid, gid));
  check(`become the user ${uid}`, raw("setresuid", uid, uid, uid));
  setCapabilities(process, ["CAP_SYS_ADMIN"]);
}

/** The last step before the program: as little as possible runs under the filter. */
export function lockDown(process: ProcessSpec, filter: Filter | undefined): void {
  const files = words(0, 0);
  sys("prlimit64", 0, RLIMITS.indexOf("RLIMIT_NOFILE"), 0, files);
  const asked = process.rlimits?.findLast(({ type }) => type === "RLIMIT_NOFILE")?.soft ??
    OPEN_FILES;
  if (asked >= 0 && asked < files[1]!) files[0] = BigInt(asked);
  sys("prlimit64", 0, RLIMITS.indexOf("RLIMIT_NOFILE"), files, 0);
  const load = (): void => {
    if (filter === undefined) return;
    const code = encodeFilter(filter);
    check(
      "load the seccomp filter",
      raw("seccomp", 1, filter.flags, words(filter.code.length, addressOf(code)), code),
    );
  };
  if (process.noNewPrivileges) sys("prctl", PR.NO_NEW_PRIVS, 1, 0, 0, 0);
  else load();
  setCapabilities(process, []);
  const { ambient = [], inheritable = [] } = process.capabilities ?? {};
  // runc's own example lists ambient capabilities that are not inheritable, which has no effect.
  for (const name of ambient.filter((name) => inheritable.includes(name))) {
    check(`keep ${name}`, raw("prctl", PR.AMBIENT, 2, numberOf(name), 0, 0));
  }
  if (process.noNewPrivileges) load();
}
