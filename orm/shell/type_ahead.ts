import { Readable } from "node:stream";
import type { ReadStream } from "node:tty";

const CONTROL_C = "\x03";

/**
 * The input of a terminal for `node:readline`. It holds back what is pasted or typed while a line runs,
 * so that each line appears after its own prompt.
 */
export class TypeAhead extends Readable implements Disposable {
  /** What readline has not been given yet. */
  waiting = "";
  #isHeld = false;

  /** `interrupt` is called for Ctrl-C while the input is held. */
  constructor(readonly terminal: ReadStream, interrupt: () => void) {
    super({ read() {} });
    terminal.setEncoding("utf8").on("end", () => this.push(null)).on("data", (text: string) => {
      this.waiting += text;
      if (!this.#isHeld) return this.release();
      if (!text.includes(CONTROL_C)) return;
      this.waiting = "";
      interrupt();
    });
  }

  setRawMode(mode: boolean): void {
    this.terminal.setRawMode(mode);
  }

  hold(): void {
    this.#isHeld = true;
  }

  /** Passes the input on, a line at a time, until it is held again. */
  release(): void {
    for (this.#isHeld = false; !this.#isHeld && this.waiting !== "";) {
      const [line] = /^[^\r\n]*\r?\n?/.exec(this.waiting)!;
      this.waiting = this.waiting.slice(line.length);
      this.emit("data", line);
    }
  }

  [Symbol.dispose](): void {
    this.terminal.pause();
  }
}
