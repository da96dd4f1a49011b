/** Stand-ins for the clock, the terminal and single properties, each undone when its stack is disposed. */
import process from "node:process";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { immediate, systemClock, type Timer } from "../../_internal/time.ts";

export const EPOCH_MS: number = Date.UTC(2030, 0, 1);

export function replace(stack: DisposableStack, owner: object, key: string, value: unknown): void {
  const before = Object.getOwnPropertyDescriptor(owner, key);
  Object.defineProperty(owner, key, { value, configurable: true, writable: true });
  stack.defer(() =>
    before ? Object.defineProperty(owner, key, before) : Reflect.deleteProperty(owner, key)
  );
}

/** Returns what a task prints, with `!` before each line of the error output, and its exit code unless that is 0. */
export async function capture(run: () => Promise<unknown>): Promise<string[]> {
  using stack = new DisposableStack();
  const lines: string[] = [];
  for (const [name, mark] of [["log", ""], ["error", "! "]] as const) {
    replace(stack, console, name, (...words: string[]) => {
      lines.push(...words.at(-1)!.split("\n").map((line) => mark + line));
    });
  }
  const code = await run();
  return code ? [...lines, `[exit ${code}]`] : lines;
}

/** Takes the place of `systemClock`, for code that waits for nothing but timers and promises. */
export class VirtualTime implements Disposable {
  nowMs = 0;
  readonly #timers = new Set<{ atMs: number; run(): void }>();
  readonly #real = { ...systemClock };

  constructor() {
    Object.assign(systemClock, {
      now: () => EPOCH_MS + Math.floor(this.nowMs),
      monotonic: () => this.nowMs,
      after: (delayMs: number, run: () => void) => this.#start(delayMs, run, false),
      every: (delayMs: number, run: () => void) => this.#start(delayMs, run, true),
    });
  }

  #start(delayMs: number, task: () => void, repeats: boolean): Timer {
    const entry = {
      atMs: this.nowMs + Math.max(0, delayMs),
      run: () => {
        if (repeats) entry.atMs += delayMs;
        else this.#timers.delete(entry);
        task();
      },
    };
    this.#timers.add(entry);
    const timer: Timer = { cancel: () => void this.#timers.delete(entry), unref: () => timer };
    return timer;
  }

  /** Runs the timers that are due within a time, and after each all that follows from it. */
  async pass(durationMs = 0): Promise<void> {
    const endMs = this.nowMs + durationMs;
    for (let count = 0; count < 20_000; count++) {
      await new Promise<void>(immediate);
      const [next] = [...this.#timers].sort((a, b) => a.atMs - b.atMs);
      this.nowMs = Math.max(this.nowMs, Math.min(endMs, next?.atMs ?? Infinity));
      if (!next || next.atMs > endMs) return;
      next.run();
    }
    throw new Error("The timers never rest");
  }

  [Symbol.dispose](): void {
    Object.assign(systemClock, this.#real);
  }
}

/** Makes the source take this machine for another system. */
export function pretendPlatform(stack: DisposableStack, platform: "darwin" | "win32"): void {
  replace(stack, process, "platform", platform);
  replace(stack, Deno, "build", { ...Deno.build, os: platform === "win32" ? "windows" : platform });
}

/** Sets an environment variable, or without a value removes it. */
export function setVariable(stack: DisposableStack, name: string, value?: string): void {
  const set = (text: string | undefined) =>
    text === undefined ? Deno.env.delete(name) : Deno.env.set(name, text);
  stack.adopt(Deno.env.get(name), set);
  set(value);
}

/** Makes a temporary folder in memory if the system has a place for that: a node's many syncs cost nothing there. */
export function memoryFolder(): Disposable & { readonly path: string } {
  try {
    const path = Deno.makeTempDirSync({ dir: "/dev/shm", prefix: "groundwork-" });
    return { path, [Symbol.dispose]: () => Deno.removeSync(path, { recursive: true }) };
  } catch {
    return temporaryFolder();
  }
}
