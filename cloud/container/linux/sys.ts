/**
 * System calls through libc's `syscall()`. All of this is synchronous and uses none of Deno's own
 * resources, so it also works in a cloned child.
 */
import { unsupported } from "../container_error.ts";
import { IS_ARM, syscallNumbers } from "./syscall_numbers.ts";

const WORD = "i64";
const SEVEN_WORDS = [WORD, WORD, WORD, WORD, WORD, WORD, WORD] as const;
const SYMBOLS = {
  syscall: { parameters: SEVEN_WORDS, result: WORD },
  /** Its result is not a BigInt, so a call allocates nothing. */
  narrow: { name: "syscall", parameters: SEVEN_WORDS, result: "i32" },
  blocking: { name: "syscall", parameters: SEVEN_WORDS, result: WORD, nonblocking: true },
  __errno_location: { parameters: [], result: "pointer" },
  strerror: { parameters: ["i32"], result: "pointer" },
  calloc: { parameters: [WORD, WORD], result: "pointer" },
  free: { parameters: ["pointer"], result: "void" },
  dlsym: { parameters: [WORD, "buffer"], result: WORD },
  getcontext: { parameters: [WORD], result: "i32" },
  makecontext: { parameters: [WORD, WORD, WORD, ...SEVEN_WORDS], result: "void" },
  clone: { parameters: [WORD, WORD, WORD, WORD], result: "i32" },
} as const;

export const E = {
  PERM: 1,
  NOENT: 2,
  SRCH: 3,
  INTR: 4,
  IO: 5,
  NOEXEC: 8,
  AGAIN: 11,
  ACCES: 13,
  BUSY: 16,
  EXIST: 17,
  NOTDIR: 20,
  ISDIR: 21,
  INVAL: 22,
  NOSYS: 38,
  NOTEMPTY: 39,
  NOTSUP: 95,
  INPROGRESS: 115,
} as const;

export const O = {
  RDONLY: 0,
  WRONLY: 1,
  RDWR: 2,
  CREAT: 0o100,
  EXCL: 0o200,
  NOCTTY: 0o400,
  TRUNC: 0o1000,
  APPEND: 0o2000,
  NONBLOCK: 0o4000,
  CLOEXEC: 0o2000000,
  PATH: 0o10000000,
  DIRECTORY: IS_ARM ? 0o40000 : 0o200000,
  NOFOLLOW: IS_ARM ? 0o100000 : 0o400000,
} as const;

export const CLONE = {
  VM: 0x100,
  FS: 0x200,
  VFORK: 0x4000,
  PARENT: 0x8000,
  PARENT_SETTID: 0x100000,
} as const;

/** The flag of each namespace, by its name in `config.json`. */
export const NAMESPACE = {
  user: 0x10000000,
  ipc: 0x8000000,
  uts: 0x4000000,
  network: 0x40000000,
  pid: 0x20000000,
  mount: 0x20000,
  cgroup: 0x2000000,
} as const;

export const MS = {
  RDONLY: 1,
  NOSUID: 2,
  NODEV: 4,
  NOEXEC: 8,
  REMOUNT: 32,
  BIND: 0x1000,
  REC: 0x4000,
  PRIVATE: 1 << 18,
  SLAVE: 1 << 19,
  SHARED: 1 << 20,
} as const;

/** The kinds of files, as in `st_mode`. */
export const S = {
  MASK: 0o170000,
  SOCKET: 0o140000,
  LINK: 0o120000,
  FILE: 0o100000,
  BLOCK: 0o60000,
  FOLDER: 0o40000,
  CHARACTER: 0o20000,
  FIFO: 0o10000,
} as const;

export const AT = {
  CWD: -100,
  NOFOLLOW: 0x100,
  REMOVEDIR: 0x200,
  EMPTY_PATH: 0x1000,
  RECURSIVE: 0x8000,
} as const;
export const SIGKILL = 9, SIGCHLD = 17;
export const MNT_DETACH = 2;

/** A string is passed as a C string, a view as its address. */
export type Argument = number | bigint | string | ArrayBufferView;

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const NUMBERS = syscallNumbers();
let library: Deno.DynamicLibrary<typeof SYMBOLS> | undefined;
let errno: Deno.UnsafePointerView;
/** Keeps the buffers of the call at hand from being collected. */
const pinned: ArrayBufferView[] = [];
const TEXT_BYTES = 1_024;
/** Buffers are used again: in a cloned child, every page that is touched costs a copy. */
const texts: { bytes: Uint8Array; address: bigint }[] = [];
const scratch = new Uint8Array(16_384), status = new DataView(new ArrayBuffer(256));

/** Returns libc's functions, and loads it on first use. */
export function libc(): Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] {
  if (library === undefined) {
    if (Deno.build.os !== "linux") {
      throw unsupported(`containers on ${Deno.build.os}; they need Linux`);
    }
    library = Deno.dlopen("libc.so.6", SYMBOLS);
    errno = new Deno.UnsafePointerView(library.symbols.__errno_location()!);
  }
  return library.symbols;
}

/** A system call failed. */
export class SystemError extends Error {
  override readonly name = "SystemError";
  readonly errno: number;

  constructor(action: string, number: number) {
    const text = Deno.UnsafePointerView.getCString(libc().strerror(number)!);
    super(`Cannot ${action}: ${text[0]!.toLowerCase()}${text.slice(1)}`);
    this.errno = number;
  }
}

export function cString(text: string): Uint8Array<ArrayBuffer> {
  if (text.includes("\0")) throw new TypeError(`${JSON.stringify(text)} contains a NUL character`);
  return encoder.encode(`${text}\0`);
}

export function addressOf(view: ArrayBufferView): bigint {
  return BigInt(Deno.UnsafePointer.value(Deno.UnsafePointer.of(view as Uint8Array<ArrayBuffer>)));
}

/** Copies a short string to the buffer of its position, which takes a quarter of a new buffer's time. */
function placeText(text: string, position: number): bigint | undefined {
  if (text.length * 3 >= TEXT_BYTES || text.includes("\0")) return undefined;
  const { bytes, address } = texts[position] ??= newText();
  bytes[encoder.encodeInto(text, bytes).written] = 0;
  return address;
}

function newText(): (typeof texts)[number] {
  const bytes = new Uint8Array(TEXT_BYTES);
  return { bytes, address: addressOf(bytes) };
}

function word(args: readonly Argument[], position: number): bigint {
  const argument = args[position];
  if (argument === undefined) return 0n;
  if (typeof argument === "number" || typeof argument === "bigint") return BigInt(argument);
  const placed = typeof argument === "string" ? placeText(argument, position) : undefined;
  if (placed !== undefined) return placed;
  const view = typeof argument === "string" ? cString(argument) : argument;
  pinned.push(view);
  return addressOf(view);
}

export function syscallNumber(name: string): number {
  return NUMBERS.get(name)!;
}

/** Makes a system call, and returns its result or the negated `errno`. */
export function raw(name: string, ...args: Argument[]): number {
  const { syscall } = libc();
  for (;;) {
    pinned.length = 0;
    const result = syscall(
      BigInt(syscallNumber(name)),
      word(args, 0),
      word(args, 1),
      word(args, 2),
      word(args, 3),
      word(args, 4),
      word(args, 5),
    );
    if (result !== -1n) return Number(result);
    const number = errno.getInt32();
    if (number !== E.INTR || name === "close") return -number;
  }
}

/** Returns a call's result, or throws "Cannot ACTION: reason". */
export function check(action: string, result: number): number {
  if (result < 0) throw new SystemError(action, -result);
  return result;
}

export function lastErrno(): number {
  return errno.getInt32();
}

/** Makes a system call that is not expected to fail. */
export function sys(name: string, ...args: Argument[]): number {
  return check(`call ${name}()`, raw(name, ...args));
}

/** Words of 64 bits, of which most of the kernel's structures are made. */
export function words(...values: (number | bigint)[]): BigInt64Array<ArrayBuffer> {
  const all = new BigInt64Array(values.length);
  for (let at = 0; at < values.length; at++) all[at] = BigInt(values[at]!);
  return all;
}

/** A list of C strings that ends in NULL, with the strings behind it in the same buffer. */
export function stringList(strings: readonly string[]): Uint8Array {
  const encoded = strings.map(cString);
  let at = (strings.length + 1) * 8;
  const list = new Uint8Array(encoded.reduce((sum, { length }) => sum + length, at));
  const base = addressOf(list);
  const view = new DataView(list.buffer);
  for (const [index, bytes] of encoded.entries()) {
    view.setBigUint64(index * 8, base + BigInt(at), true);
    list.set(bytes, at);
    at += bytes.length;
  }
  return list;
}

/** A descriptor that `using` closes. */
export class Fd implements Disposable {
  #number: number;

  constructor(number: number) {
    this.#number = number;
  }

  /** -1 once it is closed, so that a late use cannot reach another file. */
  get fd(): number {
    return this.#number;
  }

  /** A path that leads to this very file. */
  get path(): string {
    return `/proc/self/fd/${this.#number}`;
  }

  close(): void {
    if (this.#number >= 0) raw("close", this.#number);
    this.#number = -1;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

export function open(path: string, flags: number = O.RDONLY, mode = 0o600): Fd {
  return new Fd(check(`open ${path}`, raw("openat", AT.CWD, path, flags | O.CLOEXEC, mode)));
}

export function exists(path: string): boolean {
  return raw("faccessat", AT.CWD, path, 0) === 0;
}

export function writeAll(fd: number, data: Uint8Array | string, name = "a file"): void {
  const bytes = typeof data === "string" ? encoder.encode(data) : data;
  for (let at = 0; at < bytes.length;) {
    at += check(`write ${name}`, raw("write", fd, bytes.subarray(at), bytes.length - at));
  }
}

/** Reads from a descriptor to its end, or to `maxBytes`. */
export function readText(fd: number, maxBytes = 16 << 20): string {
  const stream = new TextDecoder();
  let text = "";
  while (text.length < maxBytes) {
    const length = sys("read", fd, scratch, scratch.length);
    if (length === 0) break;
    text += stream.decode(scratch.subarray(0, length), { stream: true });
  }
  return text;
}

/** Returns a file's text, or `undefined` if it cannot be read. */
export function readFile(path: string): string | undefined {
  try {
    using file = open(path);
    return readText(file.fd);
  } catch {
    return undefined;
  }
}

/** Writes to a file of `/proc` or `/sys`. */
export function writeControl(path: string, value: string | number): void {
  using file = open(path, O.WRONLY);
  writeAll(file.fd, String(value), `${JSON.stringify(value)} to ${path}`);
}

export function readLink(folder: number, name: string): string {
  const buffer = new Uint8Array(4_096);
  const length = check(`read the link ${name}`, raw("readlinkat", folder, name, buffer, 4_096));
  return decoder.decode(buffer.subarray(0, length));
}

export interface Stat {
  kind: number;
  mode: number;
  uid: number;
  gid: number;
  links: number;
  /** Device and inode. */
  identity: string;
  sizeBytes: number;
  mtimeMs: number;
  device: [major: number, minor: number];
}

/** Describes a name in a folder without following a link, or the descriptor itself. */
export function stat(fd: number, name = ""): Stat | undefined {
  const result = raw("statx", fd, name, AT.NOFOLLOW | AT.EMPTY_PATH, 0x7ff, status);
  if (result === -E.NOENT) return undefined;
  check(`inspect ${name}`, result);
  const at = (offset: number): number => status.getUint32(offset, true);
  const mode = status.getUint16(28, true);
  return {
    kind: mode & S.MASK,
    mode: mode & 0o7777,
    links: at(16),
    uid: at(20),
    gid: at(24),
    identity: `${at(136)}:${at(140)}:${status.getBigUint64(32, true)}`,
    sizeBytes: Number(status.getBigUint64(40, true)),
    mtimeMs: Number(status.getBigInt64(112, true)) * 1_000 + Math.floor(at(120) / 1e6),
    device: [at(128), at(132)],
  };
}

export function deviceNumber(major: number, minor: number): number {
  return (minor & 0xff | major << 8 | (minor & ~0xff) << 12) >>> 0;
}

/** Returns the names in a folder as bytes, since they need not be UTF-8. */
export function listBytes(folder: number): Uint8Array[] {
  using file = new Fd(
    check("list a folder", raw("openat", folder, ".", O.DIRECTORY | O.CLOEXEC)),
  );
  const names: Uint8Array[] = [];
  for (let length; (length = sys("getdents64", file.fd, scratch, scratch.length)) > 0;) {
    for (let at = 0; at < length; at += scratch[at + 16]! | scratch[at + 17]! << 8) {
      const name = scratch.slice(at + 19, scratch.indexOf(0, at + 19));
      if (name.length > 2 || name.some((byte) => byte !== 46)) names.push(name);
    }
  }
  return names;
}

/** Returns the names in a folder, sorted. */
export function list(folder: number): string[] {
  return listBytes(folder).map((name) => decoder.decode(name)).sort();
}

/** Returns the names of a path's extended attributes, sorted, without following a link. */
export function xattrNames(path: string): string[] {
  const buffer = new Uint8Array(Math.max(0, raw("llistxattr", path, 0, 0)));
  const length = buffer.length && raw("llistxattr", path, buffer, buffer.length);
  return length > 0 ? decoder.decode(buffer.subarray(0, length - 1)).split("\0").sort() : [];
}

export function pipe(): [read: Fd, write: Fd] {
  const ends = new Int32Array(2);
  sys("pipe2", ends, O.CLOEXEC);
  return [new Fd(ends[0]!), new Fd(ends[1]!)];
}

/** A file in memory that may be executed. */
export function memoryFile(name: string, contents: Uint8Array | string): Fd {
  const CLOEXEC_AND_SEALING = 3, MFD_EXEC = 0x10;
  let fd = raw("memfd_create", name, CLOEXEC_AND_SEALING | MFD_EXEC);
  // Kernels before 6.3 lack the flag, and allow execution without it.
  if (fd === -E.INVAL) fd = raw("memfd_create", name, CLOEXEC_AND_SEALING);
  writeAll(check("create a file in memory", fd), contents);
  sys("lseek", fd, 0, 0);
  return new Fd(fd);
}

/** Waits until some of the descriptors can be read, and tells which. -1 waits without end. */
export function poll(fds: readonly number[], timeoutMs: number): boolean[] {
  const entries = Int32Array.from(fds.flatMap((fd) => [fd, 1]));
  const time = timeoutMs < 0 ? 0 : words(Math.floor(timeoutMs / 1_000), timeoutMs % 1_000 * 1e6);
  sys("ppoll", entries, fds.length, time, 0, 8);
  return fds.map((_, index) => entries[index * 2 + 1]! >> 16 !== 0);
}

/** Whether this process is in a user namespace other than the machine's first. */
export function isInUserNamespace(): boolean {
  return !/^\s*0\s+0\s+4294967295\s*$/.test(readFile("/proc/self/uid_map") ?? "0 0 4294967295");
}

let keepers = 0;

/** For use in someone else's program: libc is closed again afterwards, or `deno test` reports a leak. */
export function keepLibc(): Disposable {
  keepers++;
  return {
    [Symbol.dispose]() {
      if (--keepers > 0) return;
      library?.close();
      library = undefined;
    },
  };
}
