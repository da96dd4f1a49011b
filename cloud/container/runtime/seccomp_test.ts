import { assertEquals, assertThrows } from "@std/assert";
import { ContainerError } from "../container_error.ts";
import { syscallNumbers } from "../linux/syscall_numbers.ts";
import { DEFAULT_CAPABILITIES } from "./privileges.ts";
import { compileSeccomp, defaultSeccomp, type Filter } from "./seccomp.ts";

const ALLOW = 0x7fff0000, EPERM = 0x50001, ENOSYS = 0x50026;
const NUMBERS = syscallNumbers();

/** Interprets a filter as the kernel does. */
function verdict(
  { code }: Filter,
  call: string | number,
  first = 0,
  architecture = code[1]![3],
): number {
  const data = [
    typeof call === "string" ? NUMBERS.get(call)! : call,
    architecture,
    0,
    0,
    first % 2 ** 32,
    Math.floor(first / 2 ** 32),
  ];
  for (let at = 0, value = 0;; at++) {
    const [operation, yes, no, operand] = code[at]!;
    if (operation === 6) return operand;
    if (operation === 0x20) value = data[operand / 4]!;
    else if (operation === 0x54) value = (value & operand) >>> 0;
    else if (operation === 5) at += operand;
    else {at += (operation === 0x15
          ? value === operand
          : operation === 0x25
          ? value > operand
          : value >= operand)
        ? yes
        : no;}
  }
}

Deno.test("`compileSeccomp()` compares all 64 bits of an argument", () => {
  const values = [0, 1, 2, 2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1, 2 ** 33];
  for (const value of values) {
    for (const given of values) {
      const truths = {
        EQ: given === value,
        NE: given !== value,
        LT: given < value,
        LE: given <= value,
        GT: given > value,
        GE: given >= value,
      };
      for (const [op, holds] of Object.entries(truths)) {
        const syscalls = [{
          names: ["read"],
          action: "SCMP_ACT_ERRNO",
          args: [{ index: 0, op: `SCMP_CMP_${op}`, value }],
        }];
        assertEquals(
          verdict(compileSeccomp({ defaultAction: "SCMP_ACT_ALLOW", syscalls }), "read", given),
          holds ? EPERM : ALLOW,
          `${given} ${op} ${value}`,
        );
      }
    }
  }
});

Deno.test("The default profile refuses namespaces, and hides what it does not know", () => {
  const filter = compileSeccomp(defaultSeccomp(DEFAULT_CAPABILITIES));
  assertEquals([
    verdict(filter, "read"),
    verdict(filter, "clone", 17),
    verdict(filter, "socket", 2),
  ], [ALLOW, ALLOW, ALLOW]);
  assertEquals([
    verdict(filter, "mount"),
    verdict(filter, "clone", 0x10000000),
    verdict(filter, "socket", 2 ** 32 + 40),
  ], [EPERM, EPERM, EPERM]);
  assertEquals([
    verdict(filter, "clone3"),
    verdict(filter, 400),
    verdict(filter, 9_999),
    verdict(filter, "read", 0, 3),
  ], Array(4).fill(ENOSYS));
  assertEquals(verdict(compileSeccomp(defaultSeccomp(["CAP_SYS_ADMIN"])), "mount"), ALLOW);
  assertThrows(
    () => compileSeccomp({ defaultAction: "SCMP_ACT_NOTIFY" }),
    ContainerError,
    "seccomp listeners",
  );
});

Deno.test("`compileSeccomp()` takes each argument and known flags, and refuses the rest", () => {
  const compile = (rule: object, flags: string[] = []) =>
    compileSeccomp({
      defaultAction: "SCMP_ACT_ALLOW",
      flags,
      syscalls: [{ names: ["read"], action: "SCMP_ACT_KILL", ...rule }],
    });
  const argument = (index: number) => ({ args: [{ index, op: "SCMP_CMP_EQ", value: 1 }] });
  assertEquals(compile(argument(5), ["SECCOMP_FILTER_FLAG_LOG"]).flags, 2);
  for (const index of [-1, 6]) {
    assertThrows(() => compile(argument(index)), ContainerError, `no argument ${index}`);
  }
  assertThrows(() => compile({ names: "read" }), ContainerError, "a rule has no names");
  assertThrows(() => compile({}, ["OTHER"]), ContainerError, "Not supported: OTHER");
});
