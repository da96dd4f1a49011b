/** Asynchronous use of raw descriptors: one thread waits in `epoll` for all of them. */
import { IS_ARM } from "./syscall_numbers.ts";
import { addressOf, check, E, Fd, libc, O, raw, sys, syscallNumber } from "./sys.ts";

const IN = 1, OUT = 4, ERROR_OR_HANG_UP = 0x18, ONE_SHOT = 1 << 30;
/** `epoll_event` is packed on x86-64 only. */
const EVENT_INTS = IS_ARM ? 4 : 3, DATA_AT = EVENT_INTS - 2;
const MAX_EVENTS = 64;
const CHUNK_BYTES = 65_536;

const waiting = new Map<number, { events: number; wake: () => void }[]>();
const scratch = new Uint8Array(CHUNK_BYTES);
let epoll: number | undefined;

function arm(fd: number): boolean {
  const event = new Int32Array(EVENT_INTS);
  event[0] = waiting.get(fd)!.reduce((all, { events }) => all | events, ONE_SHOT);
  event[DATA_AT] = fd;
  return raw("epoll_ctl", epoll!, 3, fd, event) === 0 ||
    raw("epoll_ctl", epoll!, 1, fd, event) === 0;
}

function wake(fd: number, happened: number): void {
  const all = waiting.get(fd) ?? [];
  const rest = all.filter(({ events }) => (happened & (events | ERROR_OR_HANG_UP)) === 0);
  waiting.delete(fd);
  if (rest.length > 0) {
    waiting.set(fd, rest);
    arm(fd);
  }
  for (const waiter of all) if (!rest.includes(waiter)) waiter.wake();
}

/** It never ends, so a program that uses this module leaves by `Deno.exit()`. */
async function dispatch(fd: bigint): Promise<never> {
  const events = new Int32Array(MAX_EVENTS * EVENT_INTS);
  const call = BigInt(syscallNumber("epoll_pwait"));
  for (;;) {
    const count = await libc().blocking(
      call,
      fd,
      addressOf(events),
      BigInt(MAX_EVENTS),
      -1n,
      0n,
      8n,
    );
    for (let at = 0; at < Number(count) * EVENT_INTS; at += EVENT_INTS) {
      wake(events[at + DATA_AT]!, events[at]!);
    }
  }
}

function ready(fd: number, events: number): Promise<void> {
  if (epoll === undefined) dispatch(BigInt(epoll = sys("epoll_create1", O.CLOEXEC)));
  return new Promise((resolve) => {
    waiting.set(fd, [...waiting.get(fd) ?? [], { events, wake: resolve }]);
    // Ordinary files cannot be watched, and are always ready.
    if (!arm(fd)) wake(fd, ERROR_OR_HANG_UP);
  });
}

/** A pipe, terminal, socket or pidfd. Closing it ends the reads and writes that wait. */
export class AsyncFd extends Fd {
  /** A descriptor that other processes use too must stay blocking. */
  constructor(fd: number, isShared = false) {
    super(fd);
    if (!isShared) raw("fcntl", fd, 4, raw("fcntl", fd, 3) | O.NONBLOCK);
  }

  /** Takes over a descriptor. */
  static from(file: Fd): AsyncFd {
    using original = file;
    return new AsyncFd(duplicate(original.fd));
  }

  /** Resolves when a read would not block, and now and then earlier. */
  readable(): Promise<void> {
    return ready(this.fd, IN);
  }

  writable(): Promise<void> {
    return ready(this.fd, OUT);
  }

  /** Returns what is there: nothing yet, or `null` at the end. A terminal ends with an error. */
  readNow(): Uint8Array<ArrayBuffer> | null | undefined {
    const length = raw("read", this.fd, scratch, CHUNK_BYTES);
    return length === -E.AGAIN ? undefined : length <= 0 ? null : scratch.slice(0, length);
  }

  async read(): Promise<Uint8Array<ArrayBuffer> | null> {
    for (;;) {
      await this.readable();
      const bytes = this.readNow();
      if (bytes !== undefined) return bytes;
    }
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const written = raw("write", this.fd, bytes.subarray(at), bytes.length - at);
      if (written === -E.AGAIN) await this.writable();
      else at += check("write to the container", written);
    }
  }

  override close(): void {
    const { fd } = this;
    if (epoll !== undefined) raw("epoll_ctl", epoll, 2, fd, 0);
    super.close();
    wake(fd, ERROR_OR_HANG_UP);
  }
}

export function duplicate(fd: number): number {
  const F_DUPFD_CLOEXEC = 1030;
  return sys("fcntl", fd, F_DUPFD_CLOEXEC, 3);
}
