/** Makes a process of Node.js behave as the command lines expect of Deno. */
import { Console } from "node:console";
import process from "node:process";
import { Writable } from "node:stream";
import { isatty } from "node:tty";
import { isDeno } from "../runtime.ts";
import { hideWarnings } from "./hide_warnings.ts";
import { flushOutput, writeAll } from "./standard_streams.ts";

const STDOUT = 1;
const STDERR = 2;

/** A stream that has written everything when `write()` returns. As in Deno, a closed pipe is not an error. */
function blockingStream(fd: number): Writable {
  return new Writable({
    write(bytes: Uint8Array, _encoding, done): void {
      try {
        writeAll(fd, bytes);
      } catch {
        // Nobody reads any more.
      }
      done();
    },
  });
}

/** Node.js writes to a full pipe in the background, which an exit would cut short. Terminals block. */
function makeConsoleBlock(): void {
  const { log, error } = new Console(blockingStream(STDOUT), blockingStream(STDERR));
  if (!isatty(STDOUT)) Object.assign(console, { log, info: log });
  if (!isatty(STDERR)) Object.assign(console, { error, warn: error });
}

/** Runs a command line as this process's program, and exits with its code. */
export async function runAsProgram(main: () => Promise<number>): Promise<never> {
  if (isDeno()) return process.exit(await main());

  makeConsoleBlock();
  hideWarnings();
  // A write learns of a closed pipe through its callback.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
  const code = await main();
  await flushOutput();
  return process.exit(code);
}
