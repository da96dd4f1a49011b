/** JSON messages with descriptors, over a Unix socket that keeps their boundaries. */
import { addressOf, check, E, Fd, memoryFile, O, poll, raw, readText, sys, words } from "./sys.ts";

const AF_UNIX = 1, SOCK_STREAM = 1, SOCK_SEQPACKET = 5;
const MSG_NOSIGNAL = 0x4000, MSG_CMSG_CLOEXEC = 0x40000000;
const MAX_FDS = 16;
/** A longer message travels in a file, as the last descriptor, behind this byte. */
const MAX_INLINE_BYTES = 32_768, IN_FILE = 0;
const inbox = new Uint8Array(MAX_INLINE_BYTES);

/** The control message that passes descriptors (`SCM_RIGHTS`). */
export function rights(fds: readonly number[]): Int32Array {
  const control = new Int32Array(4 + fds.length + fds.length % 2);
  control.set([16 + 4 * fds.length, 0, 1, 1, ...fds]);
  return control;
}

function transfer(
  call: string,
  fd: number,
  bytes: Uint8Array,
  control: Int32Array,
  flags: number,
): number {
  const vector = words(addressOf(bytes), bytes.length);
  const header = words(0, 0, addressOf(vector), 1, addressOf(control), control.byteLength, 0);
  // The last three are passed only so that they outlive the call.
  return raw(call, fd, header, flags, vector, bytes, control);
}

/** Sends a descriptor to whoever listens on a path, as OCI's console socket wants it. */
export function sendDescriptor(path: string, name: string, fd: number): void {
  using socket = new Fd(sys("socket", AF_UNIX, SOCK_STREAM | O.CLOEXEC, 0));
  const encoder = new TextEncoder();
  const address = encoder.encode(`\x01\0${path}\0`);
  check(`connect to ${path}`, raw("connect", socket.fd, address, address.length));
  const sent = transfer("sendmsg", socket.fd, encoder.encode(name), rights([fd]), MSG_NOSIGNAL);
  check(`send the terminal to ${path}`, sent);
}

export class Channel<Incoming = unknown, Outgoing = unknown> extends Fd {
  static pair<Incoming, Outgoing>(): [Channel<Incoming, Outgoing>, Channel<Outgoing, Incoming>] {
    const ends = new Int32Array(2);
    sys("socketpair", AF_UNIX, SOCK_SEQPACKET | O.CLOEXEC, 0, ends);
    return [new Channel(ends[0]!), new Channel(ends[1]!)];
  }

  /** Tells whether the other end was there to take the message. */
  send(message: Outgoing, fds: readonly number[] = []): boolean {
    const bytes = new TextEncoder().encode(JSON.stringify(message));
    if (bytes.length <= MAX_INLINE_BYTES) {
      return transfer("sendmsg", this.fd, bytes, rights(fds), MSG_NOSIGNAL) >= 0;
    }
    using file = memoryFile("message", bytes);
    const control = rights([...fds, file.fd]);
    return transfer("sendmsg", this.fd, Uint8Array.of(IN_FILE), control, MSG_NOSIGNAL) >= 0;
  }

  /** Blocks until a message comes; `undefined` once the other end is closed. */
  receive(timeoutMs = -1): { message: Incoming; fds: number[] } | "timeout" | undefined {
    if (!poll([this.fd], timeoutMs)[0]) return "timeout";
    const bytes = inbox, control = new Int32Array(4 + MAX_FDS);
    let length = transfer("recvmsg", this.fd, bytes, control, MSG_CMSG_CLOEXEC);
    // A reset is reported once, ahead of messages that are still queued.
    if (length < 0 && length !== -E.AGAIN) {
      length = transfer("recvmsg", this.fd, bytes, control, MSG_CMSG_CLOEXEC);
    }
    if (length <= 0) return undefined;
    const fds = [...control.subarray(4, Math.max(4, control[0]! / 4))];
    if (bytes[0] !== IN_FILE) {
      return { message: JSON.parse(new TextDecoder().decode(bytes.subarray(0, length))), fds };
    }
    using file = new Fd(fds.pop()!);
    return { message: JSON.parse(readText(file.fd)), fds };
  }
}
