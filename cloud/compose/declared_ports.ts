/** The ports that a file gives its services. */
import type { PortState } from "../host/probe_port.ts";

/** A port of a service in a Compose file or a CI job. A service's main port comes first. */
export interface DeclaredPort {
  readonly service: string;
  /** The port in its container. */
  readonly target: number;
  /** The port at which the project expects it on this machine, if that is fixed. */
  readonly expected: number | undefined;
  /** The server that answers for it, and on which of its ports. A skipped service has none. */
  readonly servedBy?: { readonly service: string; readonly port: keyof ServerPorts };
}

/** The ports of a server on this machine. Before its start, 0 stands for any free one. */
export interface ServerPorts {
  readonly port: number;
  readonly secondPort?: number | undefined;
}

export type Probe = (port: number) => Promise<PortState>;

/** Returns the port on this machine that answers for a declared one. */
export function actualPortOf(
  { servedBy }: DeclaredPort,
  running: ReadonlyMap<string, ServerPorts>,
): number | undefined {
  return servedBy && running.get(servedBy.service)?.[servedBy.port];
}
