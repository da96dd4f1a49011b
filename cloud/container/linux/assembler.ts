/** Assembles a list of system calls into a static executable, for steps that cannot afford a Deno. */
import { syscallNumbers } from "./syscall_numbers.ts";

/** A number, an address on the stack, or the word stored there plus a number. */
type Operand = number | { at: number } | { load: number; wide?: boolean; plus?: number };

export type Step =
  | { label: string }
  | { call: string; args: Operand[]; store?: number }
  | { put: Operand; at: number }
  | { ifEqual: [Operand, Operand]; go: string };

/** The stack grows by this much below `argc`. A program may use what lies below `ENVP`. */
const FRAME = 256;
/** The places of the first argument's address, and of the environment's. */
export const ARGV: number = FRAME + 8, ENVP: number = FRAME - 8;

/** Encodes the few instructions that are needed. Register 6 holds a call's number and result. */
interface Machine {
  id: number;
  /** Puts the address of the environment into register 6, and grows the stack. */
  start: number[];
  set(register: number, operand: Operand): number[];
  call: number[];
  store(at: number): number[];
  /** Compares registers 0 and 1; the distance counts from the first byte. */
  jumpIfEqual(distance: number): number[];
}

const int = (value: number): number[] => [0, 8, 16, 24].map((shift) => value >> shift & 0xff);

const X86_64: Machine = {
  id: 62,
  start: [
    ...[0x48, 0x8b, 0x04, 0x24], // mov rax, [rsp]
    ...[0x48, 0x8d, 0x44, 0xc4, 16], // lea rax, [rsp + 8 * rax + 16]
    ...[0x48, 0x81, 0xec, ...int(FRAME)], // sub rsp
  ],
  set(register, operand) {
    const number = [7, 6, 2, 10, 8, 9, 0][register]!, low = number & 7, high = number >> 3;
    if (typeof operand === "number") return [0x48 | high, 0xc7, 0xc0 | low, ...int(operand)]; // mov
    const onStack = (
      code: number,
      at: number,
    ) => [0x48 | high << 2, code, 0x84 | low << 3, 0x24, ...int(at)];
    if ("at" in operand) return onStack(0x8d, operand.at); // lea
    const add = [0x48 | high, 0x81, 0xc0 | low, ...int(operand.plus ?? 0)];
    return [...onStack(operand.wide ? 0x8b : 0x63, operand.load), ...add]; // mov or movsxd
  },
  call: [0x0f, 0x05],
  store: (at) => [0x48, 0x89, 0x84, 0x24, ...int(at)],
  jumpIfEqual: (distance) => [0x48, 0x39, 0xf7, 0x0f, 0x84, ...int(distance - 9)],
};

const ARM64: Machine = {
  id: 183,
  start: [
    0xf94003e8, // ldr x8, [sp]
    0x8b286fe8, // add x8, sp, x8, lsl 3
    0x91004108, // add x8, x8, 16
    0xd10003ff | FRAME << 10, // sub sp
  ].flatMap(int),
  set(register, operand) {
    const to = register === 6 ? 8 : register, SP = 31 << 5;
    if (typeof operand === "number") {
      if (operand < 0) return int(0x92800000 | ~operand << 5 | to); // movn
      return [0xd2800000 | (operand & 0xffff) << 5 | to, 0xf2a00000 | operand >> 16 << 5 | to]
        .flatMap(int); // movz, movk
    }
    const add = (from: number, value: number) => [
      ...int(0x91000000 | (value & 0xfff) << 10 | from | to),
      ...int(0x91400000 | value >> 12 << 10 | to << 5 | to),
    ];
    if ("at" in operand) return add(SP, operand.at);
    const load = operand.wide
      ? 0xf9400000 | operand.load / 8 << 10
      : 0xb9800000 | operand.load / 4 << 10; // ldr, ldrsw
    return [...int(load | SP | to), ...add(to << 5, operand.plus ?? 0)];
  },
  call: [...int(0xd4000001), ...int(0xaa0003e8)], // svc; mov x8, x0
  store: (at) => int(0xf90003e8 | at / 8 << 10),
  jumpIfEqual: (
    distance,
  ) => [...int(0xeb01001f), ...int(0x54000000 | (distance / 4 - 1 & 0x7ffff) << 5)],
};

/** Returns the ELF file of a program for arm64 or x86-64. */
export function assemble(steps: readonly Step[], isArm: boolean): Uint8Array {
  const machine = isArm ? ARM64 : X86_64;
  const numbers = syscallNumbers(isArm);
  const labels = new Map<string, number>();
  let code: number[] = [];
  // The first pass finds the labels.
  for (let pass = 0; pass < 2; pass++) {
    code = [...machine.start, ...machine.store(ENVP)];
    for (const step of steps) {
      if ("label" in step) labels.set(step.label, code.length);
      else if ("put" in step) code.push(...machine.set(6, step.put), ...machine.store(step.at));
      else if ("call" in step) {
        code.push(...step.args.flatMap((operand, register) => machine.set(register, operand)));
        code.push(...machine.set(6, numbers.get(step.call)!), ...machine.call);
        if (step.store !== undefined) code.push(...machine.store(step.store));
      } else {
        code.push(...step.ifEqual.flatMap((operand, register) => machine.set(register, operand)));
        code.push(...machine.jumpIfEqual((labels.get(step.go) ?? 0) - code.length));
      }
    }
  }
  const BASE = 0x400000, HEADERS = 120, size = HEADERS + code.length;
  const elfHeader = [
    0x464c457f,
    0x010102,
    0,
    0,
    2 | machine.id << 16,
    1,
    BASE + HEADERS,
    0,
    64,
    0,
    0,
    0,
    0,
    64 | 56 << 16,
    1,
    0,
  ];
  const segment = [1, 5, 0, 0, BASE, 0, BASE, 0, size, 0, size, 0, 0x10000, 0];
  return Uint8Array.from([...[...elfHeader, ...segment].flatMap(int), ...code]);
}
