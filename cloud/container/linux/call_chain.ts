/**
 * Runs a fixed list of system calls in a new process, without any JavaScript there: each call is a
 * context of `makecontext(3)` that leads to the next. It relies on glibc alone, so it is safe from a
 * program with any number of threads. Results are not seen: the last call must show success.
 */
import { Channel, rights } from "./channel.ts";
import { reap } from "./processes.ts";
import {
  type Argument,
  AT,
  CLONE,
  cString,
  Fd,
  lastErrno,
  libc,
  NAMESPACE,
  O,
  raw,
  SIGCHLD,
  stat,
  syscallNumber,
  SystemError,
  words,
} from "./sys.ts";

/** Larger than `ucontext_t` on both architectures. */
const CONTEXT_BYTES = 5_120;
const STACK_BYTES = 16_384;
const SIOCGSKNS = 0x894c;

export class CallChain implements Disposable {
  /** V8 hides its own memory from children, so all that the child reads is libc's. */
  readonly #blocks: Deno.PointerValue[] = [];
  readonly #calls: bigint[][] = [];

  #allocate(sizeBytes: number): [address: bigint, bytes: Uint8Array] {
    const pointer = libc().calloc(1n, BigInt(sizeBytes))!;
    this.#blocks.push(pointer);
    const bytes = new Uint8Array(Deno.UnsafePointerView.getArrayBuffer(pointer, sizeBytes));
    return [BigInt(Deno.UnsafePointer.value(pointer)), bytes];
  }

  /** Copies a value to where the child can read it, and returns its address. */
  keep(value: string | ArrayBufferView): bigint {
    const view = typeof value === "string" ? cString(value) : value;
    const [address, bytes] = this.#allocate(view.byteLength);
    bytes.set(new Uint8Array(view.buffer, view.byteOffset, view.byteLength));
    return address;
  }

  call(name: string, ...args: Argument[]): this {
    const values = args.map((value) =>
      typeof value === "number" || typeof value === "bigint" ? BigInt(value) : this.keep(value)
    );
    this.#calls.push([symbol("syscall"), BigInt(syscallNumber(name)), ...values]);
    return this;
  }

  /** Lets the program that the chain executes have a descriptor. */
  inherit(fd: number): this {
    return this.call("fcntl", fd, 2, 0);
  }

  execute(path: string, args: readonly string[], env: readonly string[]): this {
    const listOf = (strings: readonly string[]) => words(...strings.map((s) => this.keep(s)), 0);
    return this.call("execve", path, listOf(args), listOf(env));
  }

  /** Starts `sibling` as another child of this process's parent; its pid is stored at an address. */
  clone(sibling: CallChain, flags: number, pidAddress: bigint): this {
    const all = BigInt(flags | CLONE.PARENT | CLONE.PARENT_SETTID | SIGCHLD);
    const [stack, first] = sibling.#link();
    this.#calls.push([symbol("clone"), symbol("setcontext"), stack, all, first, pidAddress]);
    return this;
  }

  #link(): [stack: bigint, first: bigint] {
    const { getcontext, makecontext } = libc();
    this.call("exit_group", 127);
    let next = 0n;
    for (
      const [target, a = 0n, b = 0n, c = 0n, d = 0n, e = 0n, f = 0n, g = 0n] of this.#calls
        .toReversed()
    ) {
      const [context, bytes] = this.#allocate(CONTEXT_BYTES + STACK_BYTES);
      getcontext(context);
      // uc_link, then uc_stack.
      new BigInt64Array(bytes.buffer, 8, 4).set(
        words(next, context + BigInt(CONTEXT_BYTES), 0, STACK_BYTES),
      );
      makecontext(context, target!, 7n, a, b, c, d, e, f, g);
      next = context;
    }
    return [this.#allocate(STACK_BYTES)[0] + BigInt(STACK_BYTES), next];
  }

  /** Starts the process with these flags of `clone(2)`, and returns its pid. */
  start(flags = 0): number {
    const [stack, first] = this.#link();
    const pid = libc().clone(symbol("setcontext"), stack, BigInt(flags | SIGCHLD), first);
    if (pid < 0) throw new SystemError("create a process in new namespaces", lastErrno());
    return pid;
  }

  /** Starts the process without copying this one, and returns once it has executed or ended. */
  spawn(): number {
    return this.start(CLONE.VM | CLONE.VFORK);
  }

  [Symbol.dispose](): void {
    for (const block of this.#blocks.splice(0)) libc().free(block);
  }
}

const symbols = new Map<string, bigint>();

function symbol(name: string): bigint {
  if (!symbols.has(name)) symbols.set(name, libc().dlsym(0n, cString(name)));
  return symbols.get(name)!;
}

/**
 * Makes a socket in another network namespace, or in this one. A helper process enters it, since
 * without root a thread could not come back.
 */
export function socketIn(
  namespace: Fd | undefined,
  domain: number,
  type: number,
  protocol = 0,
): Fd {
  if (namespace === undefined) {
    const fd = raw("socket", domain, type | O.CLOEXEC, protocol);
    if (fd < 0) throw new SystemError("create a socket", -fd);
    return new Fd(fd);
  }
  const [ours, theirs] = Channel.pair();
  using _ours = ours, _theirs = theirs, chain = new CallChain();
  const control = rights([0]);
  const vector = chain.keep(words(chain.keep("0"), 1));
  chain.call("setns", namespace.fd, NAMESPACE.network)
    .call("close", 0)
    .call("socket", domain, type, protocol)
    .call(
      "sendmsg",
      theirs.fd,
      words(0, 0, vector, 1, chain.keep(control), control.byteLength, 0),
      0,
    );
  reap(chain.spawn());
  const received = ours.receive(0);
  const socket = new Fd(typeof received === "object" ? received.fds[0]! : -1);
  using home = new Fd(raw("ioctl", socket.fd, SIOCGSKNS));
  if (home.fd >= 0 && stat(home.fd)?.identity === stat(namespace.fd)?.identity) return socket;
  socket.close();
  throw new Error("Cannot create a socket in the container's network namespace");
}

/** Makes a network namespace that lives as long as its mount on the file `path`. */
export function createNetworkNamespace(path: string): void {
  using chain = new CallChain();
  chain.call("openat", AT.CWD, path, O.CREAT, 0o600)
    .call("unshare", NAMESPACE.network)
    .call("mount", "/proc/thread-self/ns/net", path, 0, 0x1000, 0);
  reap(chain.spawn());
}
