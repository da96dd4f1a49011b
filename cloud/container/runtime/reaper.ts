/**
 * The first process of a container with `--init`: it starts the program, passes signals on to it,
 * reaps orphans, and ends with the program's exit code. It must need nothing from the image and next
 * to no memory, so it is a few hundred bytes of machine code.
 */
import { ARGV, assemble, ENVP, type Step } from "../linux/assembler.ts";
import { IS_ARM } from "../linux/syscall_numbers.ts";

/** Places on the stack. */
const SIGNALS = 0, CHILD = 8, SIGNAL = 16, INFO = 32;
const CODE = INFO + 8, PID = INFO + 16, STATUS = INFO + 24;

/** Returns the ELF file. Its arguments are its own name, the program's path, and the program's arguments. */
export function reaperProgram(isArm: boolean = IS_ARM): Uint8Array {
  const SET_MASK = 2, SIGCHLD = 17, TIOCSPGRP = 0x5410, EXITED_NO_HANG = 5, CLD_EXITED = 1;
  const mask = (put: number): Step[] => [
    { put, at: SIGNALS },
    { call: "rt_sigprocmask", args: [SET_MASK, { at: SIGNALS }, 0, 8] },
  ];
  return assemble([
    ...mask(-1),
    { call: "clone", args: [SIGCHLD, 0, 0, 0, 0], store: CHILD },
    { ifEqual: [{ load: CHILD }, 0], go: "child" },
    { label: "reap" },
    { put: 0, at: PID },
    { call: "waitid", args: [0, 0, { at: INFO }, EXITED_NO_HANG, 0], store: SIGNAL },
    { ifEqual: [{ load: SIGNAL, plus: 10 }, 0], go: "failed" },
    { ifEqual: [{ load: PID }, { load: CHILD }], go: "ended" },
    { ifEqual: [{ load: PID }, 0], go: "wait" },
    { ifEqual: [0, 0], go: "reap" },
    { label: "wait" },
    { call: "rt_sigtimedwait", args: [{ at: SIGNALS }, 0, 0, 8], store: SIGNAL },
    { ifEqual: [{ load: SIGNAL }, SIGCHLD], go: "reap" },
    { call: "kill", args: [{ load: CHILD }, { load: SIGNAL }] },
    { ifEqual: [0, 0], go: "wait" },
    { label: "ended" },
    { ifEqual: [{ load: CODE }, CLD_EXITED], go: "exited" },
    { call: "exit_group", args: [{ load: STATUS, plus: 128 }] },
    { label: "exited" },
    { call: "exit_group", args: [{ load: STATUS }] },
    // The program takes the terminal, or Ctrl-C would reach it twice.
    { label: "child" },
    { call: "setpgid", args: [0, 0] },
    { call: "getpid", args: [], store: CHILD },
    { call: "ioctl", args: [0, TIOCSPGRP, { at: CHILD }] },
    ...mask(0),
    {
      call: "execve",
      args: [{ load: ARGV + 8, wide: true }, { at: ARGV + 16 }, { load: ENVP, wide: true }],
    },
    { label: "failed" },
    { call: "exit_group", args: [126] },
  ], isArm);
}
