import { Buffer } from "node:buffer";
import process from "node:process";
import type { Keyboard, Streams } from "./guest.ts";

const KEYBOARD: Keyboard = {
  get columns() {
    return process.stdout.columns;
  },
  setRaw: (isRaw) => void process.stdin.setRawMode(isRaw),
};

/** A reader that has left shows as the error of a write. */
function ignoreError(): void {}

function writerTo(stream: NodeJS.WriteStream): (bytes: Uint8Array) => Promise<void> {
  stream.off("error", ignoreError).on("error", ignoreError);
  return (bytes) =>
    new Promise((resolve, reject) =>
      stream.write(Buffer.from(bytes), (error) => error ? reject(error) : resolve())
    );
}

/** Standard input is opened only for a program that reads it. */
async function* standardInput(): AsyncGenerator<Uint8Array> {
  yield* process.stdin;
}

/**
 * Returns the streams of this process, for a program.
 *
 * @param isPiped Whether a terminal counts as a pipe.
 */
export function standardStreams(isPiped = false): Streams {
  const isTerminal = !isPiped && process.stdout.isTTY === true && process.stdin.isTTY === true;
  return {
    stdin: standardInput(),
    stdout: writerTo(process.stdout),
    stderr: writerTo(process.stderr),
    isTerminal,
    ...isTerminal && { keyboard: KEYBOARD },
  };
}
