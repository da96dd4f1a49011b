/** A published port: an ordinary listening socket whose connections are relayed into a container. */
import { messageOf } from "../../../_internal/message_of.ts";
import { closeStream, type Connection, writeAll } from "../../../_internal/net/byte_stream.ts";
import { type Listener, listenSync } from "../../../_internal/net/listen.ts";
import { ContainerError } from "../container_error.ts";
import { socketIn } from "../linux/call_chain.ts";
import { AsyncFd } from "../linux/poller.ts";
import { E, type Fd, raw } from "../linux/sys.ts";
import { parseAddress, socketAddress } from "./addresses.ts";

const MAX_CONNECTIONS = 4_096;

/** An address as it is seen from a network namespace; without one, from the host's. */
export interface Target {
  namespace: Fd | undefined;
  address: string;
  port: number;
}

/** Returns `undefined` if nothing listens there. */
export async function connectTo(
  { namespace, address, port }: Target,
): Promise<AsyncFd | undefined> {
  const socket = AsyncFd.from(socketIn(namespace, 2, 1));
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

async function relay(client: Connection, target: Target): Promise<void> {
  using socket = await connectTo(target);
  if (socket === undefined) return;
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

export function publish(hostname: string, port: number, target: () => Target): Listener {
  const clients = new Set<Connection>();
  try {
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
