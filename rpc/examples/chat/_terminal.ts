/** A prompt at the foot of a terminal, and lines that appear above it while somebody types. */
import { printable } from "../../../_internal/cli/command_line.ts";

/** Where a chat is shown and typed. */
export interface Screen {
  /** Shows a line. */
  print(line: string): void;
  /** Gives what is typed, line by line. */
  lines(): AsyncIterable<string>;
}

const PROMPT = "> ";
/** To the start of the prompt's line, which is cleared with the empty one above it. */
const ERASE = "\r\x1b[K\x1b[1A\r\x1b[K";
const CONTROL_C = "\x03";
const CONTROL_D = "\x04";
const CONTROL_U = "\x15";

export class TerminalScreen implements Screen {
  readonly #input: AsyncIterable<string>;
  readonly #write: (text: string) => void;
  #typed: string[] = [];
  #hasPrompt = false;

  /** `input` gives keys as they are pressed. */
  constructor(input: AsyncIterable<string>, write: (text: string) => void) {
    this.#input = input;
    this.#write = write;
  }

  print(line: string): void {
    const text = `${printable(line).replaceAll("\n", " ")}\n`;
    if (!this.#hasPrompt) this.#write(text);
    else this.#write(`${ERASE}${text}\n${PROMPT}${this.#typed.join("")}`);
  }

  async *lines(): AsyncGenerator<string> {
    this.#showPrompt();
    for await (const keys of this.#input) {
      // Arrows and the like: there is nothing to move through.
      // deno-lint-ignore no-control-regex -- that is what terminals send
      for (const key of keys.replaceAll(/\x1b(?:\[[0-9;]*[~A-Za-z]|O.)?/g, "")) {
        if (key === CONTROL_C || (key === CONTROL_D && this.#typed.length === 0)) {
          this.#write("\n");
          this.#hasPrompt = false;
          return;
        }
        if (key !== "\r" && key !== "\n") {
          this.#press(key);
          continue;
        }
        const line = this.#typed.join("");
        this.#typed = [];
        this.#write("\n");
        this.#hasPrompt = false;
        yield line;
        this.#showPrompt();
      }
    }
  }

  #press(key: string): void {
    if (key === "\x7f" || key === "\b") this.#typed.pop();
    else if (key === CONTROL_U) this.#typed = [];
    else if (key >= " ") this.#typed.push(key);
    this.#write(`\r\x1b[K${PROMPT}${this.#typed.join("")}`);
  }

  #showPrompt(): void {
    this.#hasPrompt = true;
    this.#write(`\n${PROMPT}`);
  }
}

/** Reads and writes plain lines, for input or output that is not a terminal. */
export class PlainScreen implements Screen {
  readonly #input: AsyncIterable<string>;
  readonly #write: (text: string) => void;

  constructor(input: AsyncIterable<string>, write: (text: string) => void) {
    this.#input = input;
    this.#write = write;
  }

  print(line: string): void {
    this.#write(`${printable(line).replaceAll("\n", " ")}\n`);
  }

  async *lines(): AsyncGenerator<string> {
    let text = "";
    for await (const chunk of this.#input) {
      const lines = (text + chunk).split("\n");
      text = lines.pop()!;
      yield* lines.map((line) => line.replace(/\r$/, ""));
    }
    if (text !== "") yield text;
  }
}
