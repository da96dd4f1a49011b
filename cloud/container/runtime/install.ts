/**
 * Writes the runtime as an executable: a script, and beside it a sealer in machine code. The sealer
 * takes the usual way of `seal.ts` without starting a Deno for it, and leaves the others to `seal.ts`.
 */
import { ARGV, assemble, ENVP } from "../linux/assembler.ts";
import { resolvePath } from "../linux/paths.ts";
import { AT, MS, O } from "../linux/sys.ts";
import { IS_ARM } from "../linux/syscall_numbers.ts";
import { denoArguments, QUIET } from "./deno_command.ts";

/** Places on the stack. */
const MOUNT = 0, RESULT = 8, EMPTY_TEXT = 16, ATTRIBUTES = 24;
const OPEN_TREE_CLONE = 1;

/**
 * Returns the ELF file of `sealer WORD PROGRAM ARGUMENTS…`. It executes the program from a read-only
 * mount, with `WORD` in place of the argument at `index`; or, if it cannot, just as it is given.
 */
export function sealerProgram(index: number, isArm: boolean = IS_ARM): Uint8Array {
  const word = ARGV + 8, argv = ARGV + 16;
  const path = { load: argv, wide: true }, envp = { load: ENVP, wide: true };
  const mount = [{ load: MOUNT }, { at: EMPTY_TEXT }];
  return assemble([
    { put: 0, at: EMPTY_TEXT },
    ...[MS.RDONLY, 0, 0, 0].map((put, field) => ({ put, at: ATTRIBUTES + 8 * field })),
    { call: "open_tree", args: [AT.CWD, path, OPEN_TREE_CLONE | O.CLOEXEC], store: MOUNT },
    {
      call: "mount_setattr",
      args: [...mount, AT.EMPTY_PATH, { at: ATTRIBUTES }, 32],
      store: RESULT,
    },
    { ifEqual: [{ load: RESULT }, 0], go: "sealed" },
    { call: "execve", args: [path, { at: argv }, envp] },
    { call: "exit_group", args: [126] },
    { label: "sealed" },
    { put: { load: word, wide: true }, at: argv + 8 * (1 + index) },
    { call: "execveat", args: [...mount, { at: argv }, envp, AT.EMPTY_PATH] },
    { call: "exit_group", args: [126] },
  ], isArm);
}

const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/** Writes the script that runs `module` to `path`, and the sealer to `path.seal`. */
export function install(path: string, module: string): void {
  const args = denoArguments(new URL("./seal.ts", import.meta.url).href);
  const sealer = `${resolvePath(path)}.seal`, deno = quoted(Deno.execPath());
  const command = `${deno} ${[...args, module].map(quoted).join(" ")} "$@"`;
  // With a flag in the place of seal.ts, the module behind it is the one that Deno runs.
  Deno.writeFileSync(sealer, sealerProgram(args.length - 1), { mode: 0o755 });
  // Without the sealer the script is only slower. Without Deno, the shell says what is missing.
  const script = `#!/bin/sh
export DENO_NO_UPDATE_CHECK=1
[ -x ${quoted(sealer)} ] && [ -x ${deno} ] && exec ${quoted(sealer)} ${quoted(QUIET)} ${command}
exec ${command}
`;
  Deno.writeTextFileSync(path, script, { mode: 0o755 });
}
