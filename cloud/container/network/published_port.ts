/** A published port: an ordinary socket whose connections or datagrams are relayed into a container. */
import { messageOf } from "../../../_internal/message_of.ts";
import { closeStream, type Connection, writeAll } from "../../../_internal/net/byte_stream.ts";
import { type Listener, listenSync } from "../../../_internal/net/listen.ts";
import { isSameSecret } from "../../../_internal/net/secret.ts";
import { systemClock } from "../../../_internal/time.ts";
import { ContainerError } from "../container_error.ts";
import { socketIn } from "../linux/call_chain.ts";
import { AsyncFd } from "../linux/poller.ts";
import { check, E, type Fd, raw } from "../linux/sys.ts";
import { parseAddress, socketAddress } from "./addresses.ts";

const MAX_CONNECTIONS = 4_096;
/** A UDP client is forgotten after one to two times this much silence. */
const IDLE_MS = 90_000;
const AF_INET = 2, SOCK_STREAM = 1, SOCK_DGRAM = 2, ADDRESS_BYTES = 16;
const datagram = new Uint8Array(65_536);

export type Port = Pick<Listener, "port" | "close">;

/** An address as it is seen from a network namespace; without one, from the host's. */
export interface Target {
  namespace: Fd | undefined;
  address: string;
  port: number;
  /** The address that connections come from, if not the one that the kernel would choose. */
  source?: string;
  /** If set, a connection must begin with an HTTP GET whose path has this as its first segment, which is removed. */
  secret?: string;
}

function bindSource(socket: Fd, source: string | undefined): void {
  if (source === undefined) return;
  check("bind", raw("bind", socket.fd, socketAddress(parseAddress(source), 0), ADDRESS_BYTES));
}

/** Returns `undefined` if nothing listens there. */
export async function connectTo(
  { namespace, address, port, source }: Target,
): Promise<AsyncFd | undefined> {
  using unconnected = socketIn(namespace, AF_INET, SOCK_STREAM);
  bindSource(unconnected, source);
  const socket = AsyncFd.from(unconnected);
  const error = Int32Array.of(
    -raw("connect", socket.fd, socketAddress(parseAddress(address), port), 16),
  );
  if (error[0] === E.INPROGRESS) {
    await socket.writable();
    raw("getsockopt", socket.fd, 1, 4, error, Int32Array.of(4));
  }
  const TCP = 6, NO_DELAY = 1;
  raw("setsockopt", socket.fd, TCP, NO_DELAY, Int32Array.of(1), 4);
  if (error[0] === 0) return socket;
  socket.close();
  return undefined;
}

/** Reads as many bytes as a text has, and compares them with it in constant time. */
async function beginsWith(client: Connection, text: string): Promise<boolean> {
  const expected = new TextEncoder().encode(text);
  const received = new Uint8Array(expected.length);
  for (let at = 0; at < received.length;) {
    const length = await client.read(received.subarray(at));
    if (length === null) return false;
    at += length;
  }
  return isSameSecret(received, expected);
}

async function relay(client: Connection, target: Target): Promise<void> {
  const { secret } = target;
  if (secret !== undefined && !await beginsWith(client, `GET /${secret}`)) return;
  using socket = await connectTo(target);
  if (socket === undefined) return;
  if (secret !== undefined) await socket.write(new TextEncoder().encode("GET "));

  const inward = async (): Promise<void> => {
    const buffer = new Uint8Array(65_536);
    for (let length; (length = await client.read(buffer)) !== null;) {
      await socket.write(buffer.subarray(0, length));
    }
    raw("shutdown", socket.fd, 1);
  };
  const outward = async (): Promise<void> => {
    for (let bytes; (bytes = await socket.read());) await writeAll(client, bytes);
    await client.closeWrite();
  };
  // A server that stops reading may still have an answer on its way.
  await Promise.all([inward().catch(() => raw("shutdown", socket.fd, 1)), outward()]);
}

/** Returns a UDP socket that is bound or connected to an address. */
function datagramSocket(
  call: "bind" | "connect",
  { namespace, address, port, source }: Target,
): AsyncFd {
  using socket = socketIn(namespace, AF_INET, SOCK_DGRAM);
  bindSource(socket, source);
  check(call, raw(call, socket.fd, socketAddress(parseAddress(address), port), ADDRESS_BYTES));
  return AsyncFd.from(socket);
}

/** Passes on each datagram with its sender until the socket is closed. The bytes are only lent. */
export async function receiveDatagrams(
  socket: AsyncFd,
  take: (bytes: Uint8Array, sender: Uint8Array) => void,
): Promise<void> {
  while (socket.fd >= 0) {
    await socket.readable();
    const sender = new Uint8Array(ADDRESS_BYTES);
    const size = Int32Array.of(ADDRESS_BYTES);
    const length = raw("recvfrom", socket.fd, datagram, datagram.length, 0, sender, size);
    if (length >= 0) take(datagram.subarray(0, length), sender);
  }
}

/** Each client gets a socket of its own towards the container, by which the answers find it. */
function publishDatagrams(address: string, port: number, target: () => Target): Port {
  const outside = datagramSocket("bind", { namespace: undefined, address, port });
  /** The client that has been silent longest comes first. */
  const clients = new Map<string, { socket: AsyncFd; isIdle: boolean }>();
  const forget = (key: string): void => {
    clients.get(key)!.socket.close();
    clients.delete(key);
  };
  const admit = (sender: Uint8Array) => {
    if (clients.size === MAX_CONNECTIONS) forget(clients.keys().next().value!);
    const client = { socket: datagramSocket("connect", target()), isIdle: false };
    receiveDatagrams(client.socket, (answer) => {
      client.isIdle = false;
      raw("sendto", outside.fd, answer, answer.length, 0, sender, ADDRESS_BYTES);
    });
    return client;
  };
  receiveDatagrams(outside, (bytes, sender) => {
    const key = sender.join();
    try {
      const client = clients.get(key) ?? admit(sender);
      client.isIdle = false;
      clients.delete(key);
      clients.set(key, client);
      raw("sendto", client.socket.fd, bytes, bytes.length, 0, 0, 0);
    } catch {
      // Without a route or a descriptor the datagram is lost, as UDP allows.
    }
  });
  const sweeps = systemClock.every(IDLE_MS, () => {
    for (const [key, client] of clients) {
      if (client.isIdle) forget(key);
      client.isIdle = true;
    }
  });
  const bound = new DataView(new ArrayBuffer(ADDRESS_BYTES));
  raw("getsockname", outside.fd, bound, Int32Array.of(ADDRESS_BYTES));
  return {
    port: bound.getUint16(2),
    close() {
      sweeps.cancel();
      outside.close();
      clients.keys().forEach(forget);
      return Promise.resolve();
    },
  };
}

export function publish(hostname: string, port: number, target: () => Target, isUdp = false): Port {
  const clients = new Set<Connection>();
  try {
    if (isUdp) return publishDatagrams(hostname, port, target);
    return listenSync({ hostname, port }, async (client) => {
      if (clients.size < MAX_CONNECTIONS) {
        clients.add(client);
        await relay(client, target()).catch(() => {});
      }
      clients.delete(client);
      closeStream(client);
    });
  } catch (error) {
    throw new ContainerError(
      "in_use",
      `Cannot publish the port ${hostname}:${port}: ${messageOf(error)}`,
    );
  }
}
