/** A terminal in raw mode, as programs see it: edited lines with a history, and Ctrl-C. */
import { createInterface } from "node:readline";
import { Readable, Writable } from "node:stream";
import { Interrupted } from "./errors.ts";
import { encode } from "./_text.ts";
import type { Keyboard } from "./guest.ts";

const CONTROL_C = "\x03";
/** The keys up to the next one that may end a line. */
// deno-lint-ignore no-control-regex
const KEYS_OF_LINE = /^[^\r\n\x03\x04]*(?:\r\n?|[\n\x03\x04])?/;
const HISTORY_LINES = 500;
/** A prompt is short, whatever was printed before it on its line. */
const MAX_PROMPT_LENGTH = 1_000;

/** A line that a program waits for. */
interface Editing {
  readonly keys: Readable;
  finish(line: string | undefined): void;
}

/** Yields the lines that are typed. A read rejects with {@linkcode Interrupted} at Ctrl-C. */
export class Terminal implements AsyncIterable<Uint8Array>, Disposable {
  readonly #keys: AsyncIterable<Uint8Array>;
  readonly #keyboard: Keyboard;
  readonly #screen: Writable;
  readonly #handlers: (() => void)[] = [];
  #history: string[] = [];
  #prompt = "";
  /** The keys that were typed ahead. Each line of them appears after its own prompt. */
  #typed = "";
  #editing: Editing | undefined;
  #state: "unread" | "reading" | "ended" = "unread";

  constructor(
    keys: AsyncIterable<Uint8Array>,
    keyboard: Keyboard,
    write: (bytes: Uint8Array) => void | Promise<void>,
  ) {
    this.#keys = keys;
    this.#keyboard = keyboard;
    // A screen that is gone shows as the end of the keys.
    const screen = new Writable({
      write(bytes, _, done) {
        Promise.try(write, bytes).catch(() => {});
        done();
      },
    });
    this.#screen = Object.defineProperty(screen, "columns", { get: () => keyboard.columns });
    if (keyboard.setRaw === undefined) this.#startReading();
  }

  /** Notes what a program prints, since editing draws the prompt again. */
  noteOutput(bytes: Uint8Array): void {
    const text = this.#prompt + new TextDecoder().decode(bytes.subarray(-MAX_PROMPT_LENGTH));
    this.#prompt = text.slice(text.lastIndexOf("\n") + 1).slice(-MAX_PROMPT_LENGTH);
  }

  /** Has Ctrl-C call a function while no line is being read. Only the latest such function is called. */
  onInterrupt(handler: () => void): Disposable {
    this.#handlers.push(handler);
    return {
      [Symbol.dispose]: () => void this.#handlers.splice(this.#handlers.indexOf(handler), 1),
    };
  }

  [Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    return {
      next: async () => {
        const line = await this.#readLine();
        return line === undefined ? { done: true, value: line } : { value: encode(`${line}\n`) };
      },
    };
  }

  [Symbol.dispose](): void {
    this.#editing?.finish(undefined);
    if (this.#state !== "unread") this.#keyboard.setRaw?.(false);
    this.#state = "ended";
  }

  #startReading(): void {
    this.#state = "reading";
    this.#keyboard.setRaw?.(true);
    this.#readKeys().catch(() => {}).then(() => {
      this.#state = "ended";
      this.#passKeys();
    });
  }

  async #readKeys(): Promise<void> {
    const decoder = new TextDecoder();
    for await (const bytes of this.#keys) {
      const text = decoder.decode(bytes, { stream: true });
      this.#typed += text;
      if (this.#editing === undefined && text.includes(CONTROL_C)) {
        this.#typed = text.slice(text.lastIndexOf(CONTROL_C) + 1);
        this.#screen.write("^C");
        this.#handlers.at(-1)?.();
      }
      this.#passKeys();
    }
  }

  #passKeys(): void {
    while (this.#editing !== undefined && this.#typed !== "") {
      const [keys] = KEYS_OF_LINE.exec(this.#typed)!;
      this.#typed = this.#typed.slice(keys.length);
      // Node.js takes several keys at once for a paste, and adds that at the end of the line.
      const input = this.#editing.keys;
      for (const key of keys) input.emit("data", key);
    }
    if (this.#state === "ended") this.#editing?.finish(undefined);
  }

  /** Each line has an editor of its own, since Ctrl-D closes it and the terminal lives on. */
  #readLine(): Promise<string | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<string | undefined>();
    const keys = new Readable({ read() {} });
    const editor = createInterface({
      input: keys,
      output: this.#screen,
      terminal: true,
      prompt: this.#prompt,
      history: this.#history,
      historySize: HISTORY_LINES,
    });
    const finish = (line: string | undefined): void => {
      if (this.#editing?.keys !== keys) return;
      this.#editing = undefined;
      this.#prompt = "";
      resolve(line);
      editor.close();
    };

    editor.on("history", (history) => this.#history = history);
    editor.on("line", finish).on("close", () => finish(undefined));
    // Without a listener, Ctrl-Z would suspend this process, which may be that of the servers.
    editor.on("SIGTSTP", () => {});
    editor.on("SIGINT", () => {
      this.#screen.write("^C");
      reject(new Interrupted());
      finish(undefined);
    });

    this.#editing = { keys, finish };
    if (this.#state === "unread") this.#startReading();
    this.#passKeys();
    return promise;
  }
}
