import { listSockets } from "../drivers/socket_owners.ts";
import { probePort } from "./probe_port.ts";

/** Returns the ports on which a program listens. Linux says so without a probe, which takes a port for a moment. */
export async function findTakenPorts(ports: readonly number[]): Promise<number[]> {
  const sockets = ports.length > 0 ? listSockets() : [];
  if (sockets.length > 0) {
    return ports.filter((port) => sockets.some((row) => row.isListening && row.localPort === port));
  }

  const taken: number[] = [];
  for (const port of ports) {
    // The first try may meet that of another run or fork.
    if (await probePort(port) === "in_use" && await probePort(port) === "in_use") taken.push(port);
  }
  return taken;
}
