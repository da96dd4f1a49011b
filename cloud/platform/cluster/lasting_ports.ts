/**
 * Free ports that a folder will remember. The system's own choice does not suit that: it lies in the range of
 * outgoing connections, any of which may hold the port at the next start.
 */
import { closeStream } from "../../../_internal/net/byte_stream.ts";
import { isPortTaken } from "../../../_internal/net/free_port.ts";
import { listenSync } from "../../../_internal/net/listen.ts";

/** Between the ports that lead to applications and those of replicas. */
const FIRST_PORT = 15_500, PORT_COUNT = 4_500, MAX_TRIES = 200;
/** It only moves on, so a process never picks a port again that it has yet to open. */
let cursor = Math.floor(Math.random() * PORT_COUNT);

/** Listens on a port for a moment. @throws {ListenError} */
export async function probePort(hostname: string, port: number): Promise<number> {
  await listenSync({ hostname, port }, closeStream).close();
  return port;
}

/** Opens the preferred port, or if there is none or it is taken, a free one. */
export async function onLastingPort<Server>(
  preferred: number | undefined,
  open: (port: number) => Promise<Server>,
): Promise<Server> {
  for (let tries = 1;; tries++, preferred = undefined) {
    try {
      return await open(preferred ?? FIRST_PORT + cursor++ % PORT_COUNT);
    } catch (error) {
      if (tries === MAX_TRIES || !isPortTaken(error)) throw error;
    }
  }
}

/** Returns the preferred port, or if there is none or it is taken, a free one. */
export function lastingPort(hostname: string, preferred?: number): Promise<number> {
  return onLastingPort(preferred, (port) => probePort(hostname, port));
}
