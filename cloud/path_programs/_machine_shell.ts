import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable } from "node:stream";
import type { Output, Program } from "../programs/internal.ts";

async function pass(from: Readable, to: Output): Promise<void> {
  for await (const chunk of from) await to.write(chunk);
}

/** Runs `sh -c COMMAND` in this machine's shell, for psql's `\!`, backquotes and `PROGRAM`. */
export const machineShell: Program = async (process) => {
  const { args: [, command = ""], env, files, stdin, stdout, stderr } = process;
  const input = stdin.isInMemory ? await stdin.readAll() : undefined;
  const child = spawn(command, {
    shell: true,
    cwd: files.workingDir,
    env,
    stdio: [input ? "pipe" : "inherit", "pipe", "pipe"],
  });
  // The command need not read its input.
  child.stdin?.on("error", () => {}).end(input);

  const [[code]] = await Promise.all([
    once(child, "exit"),
    pass(child.stdout!, stdout),
    pass(child.stderr!, stderr),
  ]);
  return code ?? 1;
};
