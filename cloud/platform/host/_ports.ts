/**
 * Free ports for processes. They lie below the range that systems give to other sockets. A program binds its port
 * only some time after it was chosen, so a node claims it by listening on the next one, which other nodes then can't.
 */
import { closeStream } from "../../../_internal/net/byte_stream.ts";
import { isPortTaken } from "../../../_internal/net/free_port.ts";
import { type Listener, listenSync } from "../../../_internal/net/listen.ts";

const FIRST_PORT = 20_000, PAIRS = 6_000, MAX_TRIES = 200;

export function tryListen(hostname: string, port: number): Listener | undefined {
  try {
    return listenSync({ hostname, port }, closeStream);
  } catch (error) {
    if (isPortTaken(error)) return undefined;
    throw error;
  }
}

/** Returns the claim on a port, unless another node has it. */
export function claimPort(port: number): Listener | undefined {
  return tryListen("127.0.0.1", port + 1);
}

export async function freePort(hostname: string, claims: Listener[]): Promise<number> {
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    const port = FIRST_PORT + 2 * Math.floor(Math.random() * PAIRS), claim = claimPort(port);
    if (claim === undefined) continue;
    claims.push(claim);
    const probe = tryListen(hostname, port);
    await (probe ?? claim).close();
    if (probe) return port;
    claims.pop();
  }
  throw new Error(`no port from ${FIRST_PORT} to ${FIRST_PORT + 2 * PAIRS} is free`);
}
