/** Compiles seccomp profiles to classic BPF (`seccomp(2)`), and has the default profile. */
import { ContainerError, unsupported } from "../container_error.ts";
import { E, NAMESPACE } from "../linux/sys.ts";
import { IS_ARM, syscallNumbers } from "../linux/syscall_numbers.ts";
import type { Seccomp, SeccompRule } from "./spec.ts";

type Instruction = [code: number, ifTrue: number, ifFalse: number, value: number];

const LOAD = 0x20,
  AND = 0x54,
  JUMP = 0x05,
  EQUAL = 0x15,
  GREATER = 0x25,
  AT_LEAST = 0x35,
  RETURN = 6;
const ERRNO = 0x50000;
const ACTIONS: Readonly<Record<string, number>> = {
  SCMP_ACT_KILL: 0,
  SCMP_ACT_KILL_THREAD: 0,
  SCMP_ACT_KILL_PROCESS: 0x80000000,
  SCMP_ACT_TRAP: 0x30000,
  SCMP_ACT_ERRNO: ERRNO,
  SCMP_ACT_TRACE: 0x7ff00000,
  SCMP_ACT_LOG: 0x7ffc0000,
  SCMP_ACT_ALLOW: 0x7fff0000,
};
const FLAGS: Readonly<Record<string, number>> = {
  // The program starts with one thread.
  SECCOMP_FILTER_FLAG_TSYNC: 0,
  SECCOMP_FILTER_FLAG_LOG: 2,
  SECCOMP_FILTER_FLAG_SPEC_ALLOW: 4,
};
const MAX_INSTRUCTIONS = 4_096;
/** Stands for the distance to the end of the rule until that is known. */
const FAIL = -1;

function invalid(problem: string): ContainerError {
  return new ContainerError("invalid", `Cannot use the seccomp profile: ${problem}`);
}

function returnOf(action: string, errno: number = E.PERM): Instruction {
  if (action === "SCMP_ACT_NOTIFY") throw unsupported("seccomp listeners");
  if (!Object.hasOwn(ACTIONS, action)) throw invalid(`unknown action ${action}`);
  return [RETURN, 0, 0, ACTIONS[action]! + (/ERRNO|TRACE/.test(action) ? errno & 0xffff : 0)];
}

function halves(value: number): [high: number, low: number] {
  // JSON rounds 2^64 - 1 up.
  const exact = value >= 2 ** 64 ? -1n : BigInt(value);
  return [Number(exact >> 32n & 0xffffffffn), Number(exact & 0xffffffffn)];
}

/** Compares an argument of 64 bits half by half, and falls through if the condition holds. */
function compare(
  { index, op, value, valueTwo = 0 }: NonNullable<SeccompRule["args"]>[number],
): Instruction[] {
  if (!(index >= 0 && index < 6)) throw invalid(`a call has no argument ${index}`);
  const [high, low] = halves(value), [high2, low2] = halves(valueTwo);
  const loadHigh: Instruction = [LOAD, 0, 0, 20 + index * 8];
  const loadLow: Instruction = [LOAD, 0, 0, 16 + index * 8];
  switch (op) {
    case "SCMP_CMP_EQ":
      return [loadHigh, [EQUAL, 0, FAIL, high], loadLow, [EQUAL, 0, FAIL, low]];
    case "SCMP_CMP_NE":
      return [loadHigh, [EQUAL, 0, 2, high], loadLow, [EQUAL, FAIL, 0, low]];
    case "SCMP_CMP_MASKED_EQ":
      return [loadHigh, [AND, 0, 0, high], [EQUAL, 0, FAIL, high2], loadLow, [AND, 0, 0, low], [
        EQUAL,
        0,
        FAIL,
        low2,
      ]];
    case "SCMP_CMP_GT":
    case "SCMP_CMP_GE":
      return [loadHigh, [GREATER, 3, 0, high], [EQUAL, 0, FAIL, high], loadLow, [
        op.endsWith("T") ? GREATER : AT_LEAST,
        0,
        FAIL,
        low,
      ]];
    case "SCMP_CMP_LT":
    case "SCMP_CMP_LE":
      return [loadHigh, [GREATER, FAIL, 0, high], [EQUAL, 0, 2, high], loadLow, [
        op.endsWith("T") ? AT_LEAST : GREATER,
        FAIL,
        0,
        low,
      ]];
  }
  throw invalid(`unknown comparison ${op}`);
}

function compileRule(rule: SeccompRule): Instruction[] {
  const args = rule.args ?? [];
  // As in runc, conditions on the same argument are alternatives.
  const areAlternatives = new Set(args.map(({ index }) => index)).size < args.length;
  return (areAlternatives ? args.map((arg) => [arg]) : [args]).flatMap((conditions) => {
    const code = [...conditions.flatMap(compare), returnOf(rule.action, rule.errnoRet)];
    return code.map(([operation, yes, no, value], at): Instruction => {
      const resolve = (jump: number): number => jump === FAIL ? code.length - at - 1 : jump;
      return [operation, resolve(yes), resolve(no), value];
    });
  });
}

/** A filter as four numbers for each instruction, with its flags for `seccomp(2)`. */
export interface Filter {
  code: Instruction[];
  flags: number;
}

/**
 * Calls of other architectures get ENOSYS. So do those that are newer than all in a list of allowed
 * calls, so that libc falls back on older ones.
 */
export function compileSeccomp(profile: Seccomp): Filter {
  if (profile.listenerPath) throw unsupported("seccomp listeners");
  const numbers = syscallNumbers();
  const calls = new Map<number, SeccompRule[]>();
  for (const rule of profile.syscalls ?? []) {
    if (!Array.isArray(rule.names)) throw invalid("a rule has no names");
    for (const number of rule.names.flatMap((name) => numbers.get(name) ?? [])) {
      calls.set(number, [...calls.get(number) ?? [], rule]);
    }
  }
  const otherwise = returnOf(profile.defaultAction, profile.defaultErrnoRet);
  const missing: Instruction = [RETURN, 0, 0, ERRNO + E.NOSYS];
  const X32 = 0x40000000;
  const isOpen = /ALLOW|LOG|TRACE/.test(profile.defaultAction);
  const code: Instruction[] = [
    [LOAD, 0, 0, 4],
    [EQUAL, 1, 0, IS_ARM ? 0xc00000b7 : 0xc000003e],
    missing,
    [LOAD, 0, 0, 0],
    [GREATER, 0, 1, isOpen ? X32 - 1 : Math.max(0, ...calls.keys())],
    missing,
  ];
  // Neighbours with the same rules share a test, which makes the filter much cheaper to load.
  const ranges: { first: number; last: number; rules: SeccompRule[] }[] = [];
  for (const [number, rules] of [...calls].sort(([a], [b]) => a - b)) {
    const range = ranges.at(-1);
    const isSame = range?.last === number - 1 && range.rules.length === rules.length &&
      rules.every((rule, index) => rule === range.rules[index]);
    if (isSame) range.last = number;
    else ranges.push({ first: number, last: number, rules });
  }
  for (const { first, last, rules } of ranges) {
    const conditional = rules.filter(({ args }) => args?.length);
    const plain = rules.find(({ args }) => !args?.length);
    const body = [...conditional.flatMap(compileRule), ...plain ? compileRule(plain) : [otherwise]];
    code.push([AT_LEAST, 0, 1, first], [GREATER, 0, 1, last], [JUMP, 0, 0, body.length], ...body);
  }
  if (code.push(otherwise) > MAX_INSTRUCTIONS) throw invalid("it is too large");
  const flags = (profile.flags ?? []).reduce((all, flag) => {
    if (!Object.hasOwn(FLAGS, flag)) throw unsupported(flag);
    return all | FLAGS[flag]!;
  }, 0);
  return { code, flags };
}

/** The instructions as `struct sock_filter`. */
export function encodeFilter({ code }: Filter): Uint32Array {
  return Uint32Array.from(
    code.flatMap(([operation, yes, no, value]) => [operation | yes << 16 | no << 24, value]),
  );
}

/** Calls that reach beyond the container, by the capability that allows them; `""` for none. */
const GUARDED: Readonly<Record<string, string>> = {
  "": `add_key keyctl request_key kexec_load kexec_file_load swapon swapoff userfaultfd uselib ustat
    sysfs _sysctl nfsservctl create_module get_kernel_syms query_module io_uring_setup
    io_uring_enter io_uring_register migrate_pages move_pages modify_ldt vmsplice`,
  CAP_SYS_ADMIN:
    `bpf clone clone3 unshare setns mount umount2 pivot_root fsopen fsconfig fsmount fspick
    move_mount open_tree open_tree_attr mount_setattr fanotify_init lookup_dcookie perf_event_open
    quotactl quotactl_fd sethostname setdomainname lsm_set_self_attr`,
  CAP_SYS_BOOT: "reboot",
  CAP_SYS_MODULE: "init_module finit_module delete_module",
  CAP_SYS_PACCT: "acct",
  CAP_SYS_PTRACE: "kcmp pidfd_getfd process_madvise",
  CAP_SYS_RAWIO: "iopl ioperm",
  CAP_SYS_TIME: "settimeofday clock_settime",
  CAP_SYS_TTY_CONFIG: "vhangup",
  CAP_SYS_NICE: "get_mempolicy set_mempolicy set_mempolicy_home_node mbind",
  CAP_SYSLOG: "syslog",
  CAP_DAC_READ_SEARCH: "open_by_handle_at",
  CAP_BPF: "bpf",
  CAP_PERFMON: "perf_event_open",
};

/** Allows the known calls that stay inside a container with these capabilities. */
export function defaultSeccomp(capabilities: readonly string[]): Seccomp {
  const callsOf = (names: readonly string[]) =>
    names.flatMap((name) => GUARDED[name]?.split(/\s+/) ?? []);
  const granted = new Set(callsOf(capabilities));
  const denied = new Set(callsOf(Object.keys(GUARDED)).filter((name) => !granted.has(name)));
  const action = "SCMP_ACT_ALLOW";
  const namespaces = Object.values<number>(NAMESPACE).reduce((all, flag) => all | flag, 0x80);
  const AF_ALG = 38, AF_VSOCK = 40;
  return {
    defaultAction: "SCMP_ACT_ERRNO",
    defaultErrnoRet: E.NOSYS,
    syscalls: [
      { names: [...syscallNumbers().keys()].filter((name) => !denied.has(name)), action },
      {
        names: ["clone", "unshare"],
        action,
        args: [{ index: 0, op: "SCMP_CMP_MASKED_EQ", value: namespaces }],
      },
      {
        names: ["socket"],
        action: "SCMP_ACT_ERRNO",
        args: [AF_ALG, AF_VSOCK].map((valueTwo) => ({
          index: 0,
          op: "SCMP_CMP_MASKED_EQ",
          value: 0xffffffff,
          valueTwo,
        })),
      },
      // A filter cannot read the flags of clone3. ENOSYS makes libc use clone.
      { names: [...denied].filter((name) => name !== "clone3"), action: "SCMP_ACT_ERRNO" },
    ],
  };
}
