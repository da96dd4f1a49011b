/**
 * The context of a command.
 *
 * @module
 */
import { type ByteString, toByteString, trimSpace } from "../_bytes.ts";
import { writeFile } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { unquotePath } from "../text/quote.ts";
import { Context, die } from "../verbs/context.ts";

/** The context of a verb, with the input and output that only commands need. */
export class Cli extends Context {
  /** Sends standard output to a file from now on. */
  redirect(path: ByteString): void {
    this.flush();
    writeFile(path, "");
    this.capture = (data) => writeFile(path, data, { append: true });
  }

  /** Paths on standard input: ended by NUL, or one a line and possibly quoted. */
  *stdinPaths(nul: boolean): Generator<ByteString> {
    for (const line of this.stdinLines(nul ? "\0" : "\n")) {
      yield nul || !line.startsWith('"')
        ? line
        : unquotePath(line)?.path ?? die("A line of the input has malformed quotes");
    }
  }

  /** Asks a question and reads one line; `undefined` at the end of the input. */
  ask(question: ByteString): ByteString | undefined {
    this.out(question);
    this.flush();
    // Byte by byte: what follows may be meant for a child.
    const byte = new Uint8Array(1);
    let line = "";
    while (currentProcess().read(byte) !== null) {
      if (byte[0] === 10) return trimSpace(line);
      line += toByteString(byte);
    }
    return line === "" ? undefined : line;
  }
}
