/** The supervisor's side of the launcher, and of the processes that it has made. */
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { ContainerError } from "../container_error.ts";
import { Channel } from "../linux/channel.ts";
import { AsyncFd } from "../linux/poller.ts";
import { findProcess, type ProcessIdentity, signalProcess } from "../linux/processes.ts";
import { AT, exists, type Fd, O, open, pipe, poll, raw, S, SIGKILL } from "../linux/sys.ts";
import { resizeTerminal, type TerminalSize } from "../linux/terminal.ts";
import type { Launch } from "../runtime/init.ts";
import type { ChildChannel } from "../runtime/launch.ts";
import type { Notice, Request } from "./launcher.ts";

/** Takes output: stream 1 or 2. The process waits while the promise is pending. */
export type Sink = (stream: number, bytes: Uint8Array) => unknown;

/** The exit code of a process whose parent was lost. */
const UNKNOWN_EXIT = 255;
/** More than a pipe holds: beyond it, what comes after the exit is from processes left behind. */
const MAX_DRAINED_BYTES = 2 << 20;
const FIFOS = ["stdout", "stderr"];

interface Parts {
  identity: ProcessIdentity;
  ended: Promise<number>;
  terminal: AsyncFd | undefined;
  input: AsyncFd | undefined;
  outputs: AsyncFd[];
  gate?: AsyncFd;
  tell(type: "closeInput" | "forget"): void;
}

export class ContainerProcess {
  readonly identity: ProcessIdentity;
  readonly #parts: Parts;
  readonly #pidfd: Fd | undefined;
  readonly #writing = new Mutex();

  constructor(parts: Parts) {
    this.#parts = parts;
    this.identity = parts.identity;
    this.#pidfd = findProcess(parts.identity);
  }

  /** Lets the program run, and throws if it cannot. */
  async start(): Promise<void> {
    using gate = this.#parts.gate!;
    const channel: ChildChannel = new Channel(gate.fd);
    channel.send({});
    let received;
    while ((received = channel.receive(0)) === "timeout") await gate.readable();
    if (received?.message.step === "failed") {
      throw new ContainerError(received.message.code, received.message.message);
    }
  }

  /** Passes on the output to its end, and returns the exit code. */
  async run(sink: Sink): Promise<number> {
    const { ended, terminal, outputs } = this.#parts;
    const pump = async (source: AsyncFd, index: number): Promise<void> => {
      let isOver = false, wake = (): void => {};
      ended.then(() => {
        isOver = true;
        wake();
      });
      // After the exit nothing is waited for, or a client that does not read would hold it up.
      const wait = (promise: unknown) =>
        isOver || new Promise<void>((resolve) => {
          wake = resolve;
          Promise.resolve(promise).then(() => resolve(), () => resolve());
        });
      for (let left = MAX_DRAINED_BYTES; left > 0;) {
        if (!isOver) await wait(source.readable());
        const bytes = source.readNow();
        if (bytes === null || bytes === undefined && isOver) return;
        if (bytes === undefined) continue;
        if (isOver) left -= bytes.length;
        await wait(sink(index + 1, bytes));
      }
    };
    await Promise.all((terminal ? [terminal] : outputs).map(pump));
    return await ended;
  }

  /** Input that the process no longer takes is dropped. */
  async write(bytes: Uint8Array): Promise<void> {
    await this.#writing.run(() => (this.#parts.terminal ?? this.#parts.input)?.write(bytes)).catch(
      () => {},
    );
  }

  closeInput(): void {
    if (this.#parts.input === undefined) return;
    this.#parts.input.close();
    this.#parts.tell("closeInput");
  }

  resize(size: TerminalSize): void {
    if (this.#parts.terminal) resizeTerminal(this.#parts.terminal.fd, size);
  }

  signal(signal: number): void {
    if (this.#pidfd) signalProcess(this.#pidfd, signal);
  }

  /** Call it once the exit is recorded. */
  close(): void {
    const { terminal, input, outputs, gate, tell } = this.#parts;
    for (const file of [terminal, input, gate, this.#pidfd, ...outputs]) file?.close();
    tell("forget");
  }

  /** Ends a process that was not started. */
  async discard(): Promise<void> {
    this.signal(SIGKILL);
    await this.#parts.ended;
    this.close();
  }
}

export class Launcher {
  /** How the last process was made. */
  method = "clone";
  readonly #link: Channel<Notice, Request>;
  readonly #launching = new Mutex();
  readonly #exits = new Map<string, PromiseWithResolvers<number>>();
  /** The processes from before this supervisor, with what the launcher held for them. */
  readonly #inherited = new Map<string, number | undefined>();
  #answer: ((notice: Notice, fds: number[]) => void) | undefined;

  constructor(fd: number, onLost: () => never) {
    this.#link = new Channel(fd);
    const take = (timeoutMs: number): Notice["type"] | undefined => {
      const received = this.#link.receive(timeoutMs) ?? onLost();
      if (received === "timeout") return undefined;
      const { message, fds } = received;
      if (message.type === "known" || message.type === "launched") {
        this.#exits.set(message.tag, Promise.withResolvers());
      }
      if (message.type === "known") this.#inherited.set(message.tag, fds[0]);
      else if (message.type === "exited") this.#exits.get(message.tag)?.resolve(message.code);
      else this.#answer?.(message, fds);
      return message.type;
    };
    while (take(-1) !== "hello");
    (async (watched) => {
      for (;;) {
        await watched.readable();
        while (take(0));
      }
    })(new AsyncFd(fd, true));
  }

  #teller(tag: string): Parts["tell"] {
    return (type) => {
      this.#link.send({ type, tag });
      if (type === "forget") this.#exits.delete(tag);
    };
  }

  /**
   * Makes a process that waits for its start. With a `folder` its output goes through FIFOs there,
   * which it holds open for reading too: it then outlives every reader.
   */
  async launch(
    tag: string,
    launch: Launch,
    options: { hasInput: boolean; folder?: string; inside?: ProcessIdentity },
  ): Promise<ContainerProcess> {
    using theirs = new DisposableStack(), ours = new DisposableStack();
    const { terminal: hasTerminal } = launch.spec.process, { folder, inside } = options;
    const nothing = theirs.use(open("/dev/null", O.RDWR)).fd, fds = [nothing, nothing, nothing];
    const outputs = (hasTerminal ? [] : FIFOS).map((name, index) => {
      if (folder !== undefined) raw("mknodat", AT.CWD, `${folder}/${name}`, S.FIFO | 0o600, 0);
      const [write, read] = folder === undefined
        ? pipe().reverse()
        : [open(`${folder}/${name}`, O.RDWR), open(`${folder}/${name}`, O.NONBLOCK)];
      fds[index + 1] = theirs.use(write!).fd;
      return ours.use(AsyncFd.from(read!));
    });
    let input: AsyncFd | undefined;
    if (options.hasInput && !hasTerminal) {
      const [read, write] = pipe();
      input = ours.use(AsyncFd.from(write));
      [fds[0], fds[3]] = [theirs.use(read).fd, input.fd];
    }
    const [notice, [gate, terminal]] = await this.#launching.run(() =>
      new Promise<[Notice, number[]]>((resolve) => {
        this.#answer = (...answer) => resolve(answer);
        this.#link.send({ type: "launch", tag, launch, inside }, fds);
      })
    );
    if (notice.type === "failed") throw new ContainerError(notice.code, notice.message);
    const { process: identity, method } = notice as Extract<Notice, { type: "launched" }>;
    this.method = method;
    ours.move();
    return new ContainerProcess({
      identity,
      input,
      outputs,
      ended: this.#exits.get(tag)!.promise,
      tell: this.#teller(tag),
      gate: new AsyncFd(gate!),
      terminal: terminal === undefined ? undefined : new AsyncFd(terminal),
    });
  }

  /** Whether this launcher made the process, for an earlier supervisor. */
  knows(tag: string): boolean {
    return this.#inherited.has(tag);
  }

  /** Takes over a container's first process. If its launcher is gone, so are its terminal and exit code. */
  adopt(
    tag: string,
    identity: ProcessIdentity,
    folder: string,
    hasTerminal: boolean,
  ): ContainerProcess {
    const fd = this.#inherited.get(tag), held = fd === undefined ? undefined : new AsyncFd(fd);
    this.#inherited.delete(tag);
    const watch = async (): Promise<number> => {
      const found = findProcess(identity);
      using pidfd = found && AsyncFd.from(found);
      while (pidfd && !poll([pidfd.fd], 0)[0]) await pidfd.readable();
      return UNKNOWN_EXIT;
    };
    return new ContainerProcess({
      identity,
      tell: this.#teller(tag),
      ended: this.#exits.get(tag)?.promise ?? watch(),
      terminal: hasTerminal ? held : undefined,
      input: hasTerminal ? undefined : held,
      outputs: FIFOS.map((name) => `${folder}/${name}`).filter(exists).map((path) =>
        AsyncFd.from(open(path, O.NONBLOCK))
      ),
    });
  }

  /** Lets go of the inherited processes that no container has claimed, such as those of `exec`. */
  forgetUnclaimed(): void {
    for (const [tag, fd] of this.#inherited) {
      const tell = this.#teller(tag);
      if (fd !== undefined) raw("close", fd);
      tell("closeInput");
      this.#exits.get(tag)!.promise.then(() => tell("forget"));
    }
    this.#inherited.clear();
  }
}
