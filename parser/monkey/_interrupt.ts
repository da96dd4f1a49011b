/**
 * Ctrl-C while a program runs: the thread that runs it hears no signals, so a worker listens and sets a number that both see.
 */
const LISTENER = `onmessage = ({ data }) => {
  Deno.addSignalListener("SIGINT", () => Atomics.store(data, 0, 1));
  postMessage("ready");
};`;

/** Tells whether the user wants a run to end; a program's `signal`. */
export class Interrupt implements Disposable {
  /** Resolves once the worker listens, or has failed to start. */
  readonly ready: Promise<unknown>;
  readonly #flag = new Int32Array(new SharedArrayBuffer(4));
  readonly #worker: Worker;
  readonly #ignore = () => {};

  constructor() {
    const script = `data:application/javascript,${encodeURIComponent(LISTENER)}`;
    this.#worker = new Worker(script, { type: "module" });
    this.#worker.onerror = (event) => event.preventDefault(); // then Ctrl-C does nothing
    this.ready = new Promise((resolve) => {
      for (const type of ["message", "error"]) this.#worker.addEventListener(type, resolve);
    });
    this.#worker.postMessage(this.#flag);
    Deno.addSignalListener("SIGINT", this.#ignore);
  }

  /** A signal that is aborted by the next Ctrl-C. */
  next(): AbortSignal {
    const flag = this.#flag;
    Atomics.store(flag, 0, 0);
    return Object.create(AbortSignal.prototype, {
      aborted: { get: () => Atomics.load(flag, 0) === 1 },
    });
  }

  [Symbol.dispose](): void {
    Deno.removeSignalListener("SIGINT", this.#ignore);
    this.#worker.terminate();
  }
}
