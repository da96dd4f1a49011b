/**
 * The line from a test file to its run. Tests seldom may write files, so it is a socket. A thread holds it,
 * since `new WebSocket()` and `Deno.listen()` must have their answer before they return. Deno ends that thread
 * with the test file, which tells the run that the file is done.
 */
import { Worker as NodeWorker } from "node:worker_threads";
import { isPermitted, netPermission } from "../permissions.ts";
import type { Answer } from "../run_folder.ts";

/** As it was before the preload or a test replaced it. */
const { Worker } = globalThis;

const MAX_REPLY_BYTES = 256 * 1024;
const TIMEOUT_MS = 120_000;

/** The listener of a run that answers Deno's test files. */
export interface RelayAddress {
  readonly port: number;
  /** The secret that keeps other programs from asking. */
  readonly token: string;
}

/** A line of JSON to the relay. The first one is `join`. */
export type RelayRequest =
  /** Without `worker`, a test file begins. */
  | { readonly type: "join"; readonly token: string; readonly worker?: string | undefined }
  | { readonly type: "route"; readonly port: number }
  /** Asks for the turn to begin a test file. */
  | { readonly type: "start" }
  /** Asks for the turn at a fixed port. */
  | { readonly type: "listen"; readonly port: number }
  /** Asks to be the only file that runs. */
  | { readonly type: "alone"; readonly reason: string }
  | { readonly type: "change" } & SettingChange;

/** A change of something that all files of the process share, such as its working folder. */
export interface SettingChange {
  readonly setting: string;
  readonly before: string;
  readonly after: string;
}

/** A line of JSON from the relay. It is empty once the run has ended. */
export interface RelayReply {
  readonly worker?: string;
  readonly answer?: Answer | undefined;
  /** Whether it is not the caller's turn yet. The relay has waited a moment, so it may ask again at once. */
  readonly mustWait?: boolean;
}

/** The state that the two threads share. */
interface Mailbox {
  readonly hostname: string;
  readonly port: number;
  /** Has the length of the reply, once that is there. */
  readonly length: Int32Array;
  readonly bytes: Uint8Array;
}

/** A request for the thread, as a line of JSON. */
interface Letter extends Mailbox {
  readonly line: string;
}

interface Thread {
  postMessage(letter: Letter): void;
}

/** Runs on the thread, from its text, so it uses nothing else of this file. */
function createCarrier(): (letter: Letter) => Promise<void> {
  let connection: Deno.Conn | undefined;

  async function exchange({ hostname, port, bytes, line }: Letter): Promise<Uint8Array> {
    const request = new TextEncoder().encode(line);
    connection ??= await Deno.connect({ hostname, port });
    for (let sent = 0; sent < request.length;) {
      sent += await connection.write(request.subarray(sent));
    }

    const reply = new Uint8Array(bytes.length);
    let size = 0;
    while (reply[size - 1] !== "\n".charCodeAt(0)) {
      const count = await connection.read(reply.subarray(size));
      if (!count) throw new Error("The run has ended");
      size += count;
    }
    return reply.subarray(0, size);
  }

  return async (letter) => {
    const reply = await exchange(letter).catch(() => new TextEncoder().encode("{}"));
    letter.bytes.set(reply);
    Atomics.store(letter.length, 0, reply.length);
    Atomics.notify(letter.length, 0);
  };
}

/**
 * Starts a thread that does not keep the program alive. That of `node:worker_threads` takes four times as long to
 * start, but a `Worker` has only a private method for `unref()`, under a symbol without a name.
 */
function startThread(): Thread {
  const urlOf = (code: string) =>
    `data:text/javascript,${
      encodeURIComponent(`// @ts-nocheck\nconst carry = (${createCarrier})();${code}`)
    }`;

  const setRef = Object.getOwnPropertySymbols(Worker.prototype).find((key) => !key.description);
  if (setRef !== undefined) {
    const worker = new Worker(urlOf("onmessage = ({ data }) => carry(data);"), { type: "module" });
    Reflect.apply(Reflect.get(worker, setRef), worker, [false]);
    return worker;
  }

  const code = 'process.getBuiltinModule("node:worker_threads").parentPort.on("message", carry);';
  const worker = new NodeWorker(new URL(urlOf(code)), { env: {} });
  worker.unref();
  return worker;
}

/** Outside `deno test` and `deno bench`, the function is an empty one of another name. */
export function isTestFile(): boolean {
  return Deno.test.name === "test";
}

export class Line {
  readonly #relay: RelayAddress;
  readonly #mailbox: Mailbox;
  #thread: Thread | undefined;
  #worker: string | undefined;

  private constructor(relay: RelayAddress, hostname: string, worker: string | undefined) {
    this.#relay = relay;
    this.#worker = worker;
    this.#mailbox = {
      hostname,
      port: relay.port,
      length: new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)),
      bytes: new Uint8Array(new SharedArrayBuffer(MAX_REPLY_BYTES)),
    };
  }

  /**
   * Returns `undefined` for a program outside the tests, and for one that may not connect to the relay.
   *
   * @param worker The worker to which this process or thread belongs. Without it, this is a new test file.
   */
  static open(relay: RelayAddress, worker: string | undefined): Line | undefined {
    if (worker === undefined && !isTestFile()) return undefined;
    const hostname = ["127.0.0.1", "localhost"]
      .find((host) => isPermitted(netPermission(host, relay.port)));
    if (hostname === undefined) return undefined;

    const line = new Line(relay, hostname, worker);
    // Sanitizers overlook a thread that is older than the first test.
    if (isTestFile()) line.#join();
    if (worker === undefined) line.waitFor({ type: "start" });
    return line;
  }

  /** The name of the worker, unless the run had ended before this file began. */
  get worker(): string | undefined {
    return this.#worker;
  }

  /** Blocks this thread until the relay has answered. */
  ask(request: RelayRequest): RelayReply {
    if (this.#thread === undefined) this.#join();
    const { length, bytes } = this.#mailbox;

    Atomics.store(length, 0, 0);
    this.#thread!.postMessage({ ...this.#mailbox, line: `${JSON.stringify(request)}\n` });
    if (Atomics.wait(length, 0, 0, TIMEOUT_MS) === "timed-out") {
      throw new Error("Cannot reach groundwork run: it does not answer");
    }
    return JSON.parse(new TextDecoder().decode(bytes.slice(0, length[0])));
  }

  /** Blocks this thread until it is its turn, and returns the relay's answer. */
  waitFor(request: RelayRequest): RelayReply {
    let reply = this.ask(request);
    while (reply.mustWait) reply = this.ask(request);
    return reply;
  }

  #join(): void {
    this.#thread = startThread();
    const { worker } = this.ask({ type: "join", token: this.#relay.token, worker: this.#worker });
    this.#worker ??= worker;
  }
}
