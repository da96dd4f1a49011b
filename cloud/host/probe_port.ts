/** Tells whether this machine has a port free, without connecting to it. */
import { listenSockets } from "../../_internal/net/listen.ts";
import { ListenError } from "../../_internal/net/listen_error.ts";
import { HOSTNAME } from "./container_spec.ts";

/** The result of trying to listen on a port. `denied` says nothing about other programs. */
export type PortState = "free" | "in_use" | "denied";

async function tryListening(hostname: string, port: number): Promise<PortState> {
  try {
    await (await listenSockets({ hostname, port }, (socket) => socket.destroy())).close();
    return "free";
  } catch (error) {
    return error instanceof ListenError && error.code === "in_use" ? "in_use" : "denied";
  }
}

/** Tries a port on both loopback addresses, since `localhost` may lead a client to either. */
export async function probePort(port: number): Promise<PortState> {
  const state = await tryListening(HOSTNAME, port);
  return state === "free" && await tryListening("::1", port) === "in_use" ? "in_use" : state;
}
